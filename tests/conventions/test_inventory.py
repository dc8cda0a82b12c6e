"""Rules about all tests together: CI leaves out only repetition, and collects only what it runs."""

import json
import subprocess
import sys
from collections import Counter

import pytest

from tests.conventions.source_files import ROOT
from tests.tiers import may_have_tier, tier_of_file

pytestmark = pytest.mark.end_to_end


@pytest.fixture(scope="module")
def cases(tmp_path_factory):
    file = tmp_path_factory.mktemp("inventory") / "cases.json"
    subprocess.run([sys.executable, "-m", "tests.inventory", file], cwd=ROOT, check=True)
    return json.loads(file.read_text(encoding="utf-8"))


def file_of(case):
    return case["test"].partition("::")[0]


def test_every_test_has_a_case_in_ci_or_repeats_a_test_that_has(cases):
    in_ci = {case["test"] for case in cases if case["tier"] != "exhaustive"}

    def is_covered(case):
        repeats = case["repeats"] or ""
        return bool({case["test"], repeats, f"{file_of(case)}::{repeats}"} & in_ci)

    assert sorted({case["test"] for case in cases if not is_covered(case)}) == []


def test_make_test_imports_only_files_with_unit_tests(cases):
    imported = {file for file in set(map(file_of, cases)) if tier_of_file(ROOT / file) == "unit"}
    with_unit_tests = {file_of(case) for case in cases if case["tier"] == "unit"}
    assert sorted(imported - with_unit_tests) == [], "name their tier in `pytestmark`"
    assert sorted(with_unit_tests - imported) == []


def test_each_tier_imports_every_file_that_has_its_tests(cases):
    needed = {(file_of(case), case["tier"]) for case in cases}
    assert sorted(each for each in needed if not may_have_tier(ROOT / each[0], each[1])) == []


def test_every_package_has_unit_tests(cases):
    counts = Counter(file_of(case).split("/")[1] for case in cases if case["tier"] == "unit")
    packages = [path.parent.name for path in ROOT.glob("redislab/*/__init__.py")]
    assert packages
    assert [package for package in packages if counts[package] < 20] == []
