"""Tests of `pytest --again`, which reruns failed tests alone and accepts those that then pass."""

import subprocess
import sys

from tests.conventions.source_files import ROOT
from tests.rerun import FILES_MAX
from tests.waiting import SCALE_ENV_VAR

FLAKY_SUITE = """
import sys
import time

import pytest

CROWDED = not any(word.startswith("--tell-outcomes") for word in sys.argv)

@pytest.fixture
def server():
    assert not CROWDED, "no server beside others"
    yield
    assert not CROWDED

@pytest.fixture
def slow_to_stop():
    yield
    assert not CROWDED, "did not stop beside others"

@pytest.fixture(scope="module")
def shared():
    pass

@pytest.mark.parametrize("n", range(5))
def test_good(n):
    pass

@pytest.mark.parametrize("name", ["a", "b@c"])
def test_crowded(name, shared):
    assert not CROWDED or name == "a", "crowded"

def test_setup(server):
    pass

def test_teardown(slow_to_stop):
    pass

@pytest.mark.timeout(3)
def test_late():
    time.sleep(30 if CROWDED else 0)
"""

BROKEN_SUITE = """
import os
import pytest

def test_wrong():
    assert 1 + 1 == 3

@pytest.fixture
def broken():
    raise OSError("no such thing")

def test_of_a_broken_fixture(broken):
    pass

def test_that_takes_its_process_along():
    os._exit(3)

def test_that_took_it_along_once():
    if "PYTEST_XDIST_WORKER" in os.environ:
        os._exit(3)

def test_good():
    pass
"""


def run(folder, *options, **files):
    """Run pytest on these files; return the exit code, the rerun summary, and the full output."""
    for name, text in files.items():
        (folder / f"test_{name}.py").write_text(text, encoding="utf-8")
    (folder / "pytest.ini").write_text("[pytest]\nmarkers = slow", encoding="utf-8")
    pytest = [sys.executable, "-m", "pytest", "-q", "-p", "tests.conftest", "--again"]
    done = subprocess.run(
        [*pytest, "-p", "no:cacheprovider", *options],
        cwd=folder,
        env={"PATH": "", "PYTHONPATH": str(ROOT), SCALE_ENV_VAR: "1"},
        capture_output=True,
        text=True,
        check=False,
    )
    output = done.stdout + done.stderr
    return done.returncode, output.partition("rerun alone ===")[2].splitlines()[1:], output


def outcomes(lines):
    """Parse the rerun summary into the first and second outcome of each test, by name."""
    starts = [index for index, line in enumerate(lines) if line.startswith("test_")]
    return {
        lines[index].partition("::")[2]: tuple(lines[index + 1 : index + 3]) for index in starts
    }


def test_flaky_tests_pass_on_rerun_and_are_listed(tmp_path):
    code, summary, output = run(tmp_path, client_limit=FLAKY_SUITE)
    assert code == 0, output
    assert summary[-1].startswith("10 passed, 4 rerun in "), output
    assert {second for _, second in outcomes(summary).values()} == {"    rerun:     passed"}
    assert {name: first for name, (first, _) in outcomes(summary).items()} == {
        "test_crowded[b@c]": "    first run: failed (AssertionError: crowded)",
        "test_setup": "    first run: failed (AssertionError: no server beside others)",
        "test_teardown": "    first run: failed (AssertionError: did not stop beside others)",
        "test_late": "    first run: failed (Failed: Timeout (>3.0s) from pytest-timeout.)",
    }


def test_failing_again_on_rerun_fails_the_run(tmp_path):
    options = ("-n2", "--dist=loadgroup", "--no-loadscope-reorder")
    code, summary, output = run(tmp_path, *options, broken=BROKEN_SUITE)
    assert code == 1, output
    assert summary[-1].startswith("2 failed, 2 passed, 1 error, 1 rerun in "), output
    rerun_failed = "    rerun:     failed"
    assert {name: second for name, (_, second) in outcomes(summary).items()} == {
        "test_wrong": f"{rerun_failed} (assert (1 + 1) == 3)",
        "test_of_a_broken_fixture": f"{rerun_failed} (OSError: no such thing)",
        "test_that_takes_its_process_along": f"{rerun_failed} (the test process crashed)",
        "test_that_took_it_along_once": "    rerun:     passed",
    }


def test_failures_in_too_many_files_are_not_rerun(tmp_path):
    failing_files = {f"of_file_{n}": "def test_wrong(): assert 0" for n in range(FILES_MAX + 1)}
    code, _, output = run(tmp_path, **failing_files)
    assert code == 1
    assert "Tests failed in 13 files, too many to be flaky. None were rerun." in output
    assert output.splitlines()[-1].startswith("13 failed in ")
