"""Each test command has a fixed meaning."""

import pytest

from tests.tiers import DETERMINISTIC_TIERS, OTHER_PROGRAMS, TIERS, sweep

SAMPLE_TESTS = """
import pytest
from tests.tiers import sweep

@pytest.fixture
def real_redis(): ...

def test_plain(): ...

@pytest.mark.node
def test_script(): ...

@pytest.mark.end_to_end
@pytest.mark.parametrize("world", ["sim", "live"])
def test_story(world): ...

@pytest.mark.redis
def test_marked(): ...

@pytest.mark.redis
@pytest.mark.browser
def test_page(): ...

def test_fixture(real_redis): ...

@pytest.mark.redis
@pytest.mark.parametrize("seed", sweep([1, 2], always=[1]))
def test_sweep(seed): ...
"""
SAMPLE_TESTS_BY_TIER = {
    "unit": ["test_plain", "test_script"],
    "end_to_end": ["test_story[sim]"],
    "integration": ["test_story[live]", "test_marked", "test_fixture", "test_sweep[1]"],
    "browser": ["test_page"],
    "exhaustive": ["test_sweep[2]"],
}


@pytest.fixture
def run(pytester):
    """Return a function that runs some source with the plugin, and returns the result."""
    pytester.makeini("[pytest]\nfilterwarnings = ignore")

    def run(source, *options):
        pytester.makepyfile(test_sample=source)
        return pytester.inline_run("-p", "tests.tiers", "-p", "no:anyio", *options)

    return run


@pytest.mark.parametrize("tier", TIERS)
def test_each_test_is_in_exactly_one_tier(run, tier):
    passed, _, _ = run(SAMPLE_TESTS, "--tier", tier).listoutcomes()
    assert [each.head_line for each in passed] == SAMPLE_TESTS_BY_TIER[tier]


def test_without_a_tier_every_test_runs(run):
    run(SAMPLE_TESTS).assertoutcome(passed=9)


def test_later_tiers_are_not_collected(run, pytester):
    pytester.makepyfile(
        test_later="import pytest\npytestmark = [\n    pytest.mark.redis,\n]\nraise SystemError"
    )
    result = run(SAMPLE_TESTS, "--tier", "unit")
    assert result.ret == pytest.ExitCode.OK
    built = [call.item.name for call in result.getcalls("pytest_itemcollected")]
    assert built == ["test_plain", "test_script", "test_fixture"]
    assert run(SAMPLE_TESTS, "--tier", "integration").ret != pytest.ExitCode.OK


def test_the_mark_of_one_case_does_not_hide_its_file(run):
    source = """
import pytest
pytestmark = pytest.mark.parametrize("world", ["sim", pytest.param("x", marks=pytest.mark.redis)])
def test_it(world): ...
"""
    run(source, "--tier", "unit").assertoutcome(passed=1)


@pytest.mark.parametrize("tier", DETERMINISTIC_TIERS)
def test_a_deterministic_test_cannot_run_a_lab_in_real_time(run, tier):
    source = f"""
import pytest, redislab

@pytest.mark.{tier}
def test_lab():
    redislab.SingleLab(world="live").close()
"""
    [failure] = run(source, "--tier", tier).getfailures()
    assert "started a lab in real time" in failure.longreprtext


def test_a_unit_test_cannot_start_another_program(run):
    source = f"""
import subprocess

def test_programs():
    for program in {OTHER_PROGRAMS}:
        done = subprocess.run([program, "--version"], capture_output=True, text=True)
        assert done.returncode == 127 and f"test started {{program}}." in done.stderr
"""
    run(source, "--tier", "unit").assertoutcome(passed=1)


def test_a_state_leak_fails_the_run(run):
    source = "leaked = []\ndef test_leaks(): leaked.append(1)\ndef test_victim(): assert not leaked"
    result = run(source, "--tier", "unit")
    result.assertoutcome(passed=1, failed=1)
    assert result.ret == pytest.ExitCode.TESTS_FAILED


def test_a_sweep_rejects_a_fixed_case_that_it_does_not_have():
    with pytest.raises(AssertionError, match="not all among the cases"):
        sweep([1, 2], always=[3])
