"""Each test command has a fixed meaning, and `make test` reaches every package."""

import re
import subprocess
import sys
from collections import Counter

import pytest

from tests.conventions.source_files import ROOT
from tests.tiers import OTHER_PROGRAMS, TIERS, sweep

SAMPLE_TESTS = """
import pytest
from tests.tiers import sweep

@pytest.fixture
def real_redis(): ...

def test_plain(): ...

@pytest.mark.redis
def test_marked(): ...

def test_fixture(real_redis): ...

@pytest.mark.redis
@pytest.mark.parametrize("seed", sweep([1, 2], always=[1]))
def test_sweep(seed): ...
"""
SAMPLE_TESTS_BY_TIER = {
    "unit": ["test_plain"],
    "integration": ["test_marked", "test_fixture", "test_sweep[1]"],
    "exhaustive": ["test_sweep[2]"],
}
PACKAGES = sorted(path.parent.name for path in ROOT.glob("redislab/*/__init__.py"))


@pytest.fixture
def run(pytester):
    """Return a function that runs some source with the plugin, and returns the result."""
    pytester.makeini("[pytest]\nmarkers =\n redis\n exhaustive\nfilterwarnings = ignore")

    def run(source, *options):
        pytester.makepyfile(test_sample=source)
        return pytester.inline_run("-p", "tests.tiers", "-p", "no:anyio", *options)

    return run


@pytest.mark.parametrize("tier", TIERS)
def test_each_test_is_in_exactly_one_tier(run, tier):
    passed, _, _ = run(SAMPLE_TESTS, "--tier", tier).listoutcomes()
    assert [each.head_line for each in passed] == SAMPLE_TESTS_BY_TIER[tier]


def test_without_a_tier_every_test_runs(run):
    run(SAMPLE_TESTS).assertoutcome(passed=5)


def test_a_unit_test_cannot_start_another_program(run):
    source = f"""
import subprocess

def test_programs():
    for program in {OTHER_PROGRAMS}:
        done = subprocess.run([program, "--version"], capture_output=True, text=True)
        assert done.returncode == 127 and f"A unit test started {{program}}." in done.stderr
"""
    run(source, "--tier", "unit").assertoutcome(passed=1)


def test_a_state_leak_fails_the_run(run):
    source = "leaked = []\ndef test_leaks(): leaked.append(1)\ndef test_victim(): assert not leaked"
    result = run(source, "--tier", "unit")
    result.assertoutcome(passed=1, failed=1)
    assert result.ret == pytest.ExitCode.TESTS_FAILED


@pytest.mark.parametrize(
    ("marks", "exit_code"),
    [
        (["redis", "flaky(reruns=1, reason='depends on timing')"], pytest.ExitCode.OK),
        (["redis", "flaky(reruns=1)"], pytest.ExitCode.USAGE_ERROR),
        (["flaky(reruns=1, reason='depends on timing')"], pytest.ExitCode.USAGE_ERROR),
    ],
)
def test_only_a_real_time_test_with_a_reason_is_retried(run, marks, exit_code):
    decorators = "".join(f"@pytest.mark.{mark}\n" for mark in marks)
    test = "def test_second_try():\n    tries.append(1)\n    assert len(tries) == 2"
    assert run(f"import pytest\ntries = []\n{decorators}{test}").ret == exit_code


def test_a_sweep_rejects_a_fixed_case_that_it_does_not_have():
    with pytest.raises(AssertionError, match="not all among the cases"):
        sweep([1, 2], always=[3])


@pytest.mark.exhaustive
def test_every_package_has_unit_tests():
    folders = [f"tests/{package}" for package in PACKAGES]
    command = [sys.executable, "-m", "pytest", "-q", "--collect-only", "--tier", "unit", *folders]
    listed = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=True).stdout
    counts = Counter(re.findall(r"(?m)^tests/(\w+)/\S+::", listed))
    assert PACKAGES
    assert [package for package in PACKAGES if counts[package] < 20] == []
