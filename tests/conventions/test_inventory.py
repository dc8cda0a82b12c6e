"""Rules about all tests together: CI's core is complete, and a tier collects only what it runs."""

import json
import re
import subprocess
import sys
from collections import Counter

import pytest

from tests import core
from tests.conventions.source_files import ROOT
from tests.tiers import TIERS, tier_of_file

pytestmark = pytest.mark.end_to_end
SLOW_TIERS = ("end_to_end", "integration", "browser")


@pytest.fixture(scope="module")
def cases(tmp_path_factory):
    file = tmp_path_factory.mktemp("inventory") / "cases.json"
    subprocess.run([sys.executable, "-m", "tests.inventory", file], cwd=ROOT, check=True)
    return json.loads(file.read_text(encoding="utf-8"))


def file_of(case):
    return case["test"].partition("::")[0]


@pytest.fixture(scope="module")
def slow_tests(cases):
    return [case["test"] for case in cases if case["tier"] in SLOW_TIERS]


def test_every_line_of_the_core_selects_a_slow_test(slow_tests):
    known = set().union(*map(core.names_of, slow_tests))
    assert [name for name in core.NAMES if name not in known] == []


def test_the_core_has_a_test_from_every_folder_with_slow_tests(slow_tests):
    def folders(tests):
        return {test.partition("::")[0].rpartition("/")[0] for test in tests}

    assert sorted(folders(slow_tests) - folders(filter(core.is_listed, slow_tests))) == []


def test_the_core_has_every_test_of_a_stored_format(slow_tests):
    guide = ROOT / "tests/stored/README.md"
    # A path in its tables is relative to the guide, or to `tests/`.
    named = re.findall(r"`(?:\.\./)?([\w/]*test_\w+\.py)`", guide.read_text(encoding="utf-8"))
    files = {f"tests/{name}" if "/" in name else f"tests/stored/{name}" for name in named}
    assert files
    assert all((ROOT / file).exists() for file in files)
    tests = [test for test in slow_tests if test.partition("::")[0] in files]
    assert [test for test in tests if not core.is_listed(test)] == []


def test_make_test_imports_only_files_with_unit_tests(cases):
    imported = {file for file in set(map(file_of, cases)) if tier_of_file(ROOT / file) == "unit"}
    with_unit_tests = {file_of(case) for case in cases if case["tier"] == "unit"}
    assert sorted(imported - with_unit_tests) == [], "name their tier in `pytestmark`"
    assert sorted(with_unit_tests - imported) == []


def test_each_tier_imports_every_file_that_has_its_tests(cases):
    needed = {(file_of(case), case["tier"]) for case in cases}
    first_tiers = {file: TIERS.index(tier_of_file(ROOT / file)) for file, _ in needed}
    assert sorted((file, x) for file, x in needed if TIERS.index(x) < first_tiers[file]) == []


def test_every_package_has_unit_tests(cases):
    counts = Counter(file_of(case).split("/")[1] for case in cases if case["tier"] == "unit")
    packages = [path.parent.name for path in ROOT.glob("redislab/*/__init__.py")]
    assert packages
    assert [package for package in packages if counts[package] < 20] == []
