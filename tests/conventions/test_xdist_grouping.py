"""Tests of xdist scheduling: groups share a worker, slow tests go first, and IDs stay runnable."""

import subprocess
import sys

from tests.conventions.source_files import ROOT

SAMPLE_SUITE = """
import os
import pytest

def note(what):
    with open("notes", "a") as notes:
        notes.write(f"{what} {os.environ['PYTEST_XDIST_WORKER']}\\n")

@pytest.fixture(scope="module")
def server():
    note("server")

@pytest.mark.parametrize("n", range(8))
def test_shared(server, n):
    note("shared")
    assert n != 7

@pytest.mark.parametrize("n", range(8))
def test_apart(n):
    note("apart")

@pytest.mark.xdist_group("marked")
@pytest.mark.parametrize("n", range(8))
def test_marked(n):
    note("marked")

@pytest.mark.slow
@pytest.mark.parametrize("n", range(2))
def test_long(n):
    note("long")
"""


def test_groups_share_a_worker_slow_tests_go_first_and_ids_have_no_suffix(tmp_path):
    (tmp_path / "test_sample.py").write_text(SAMPLE_SUITE, encoding="utf-8")
    (tmp_path / "pytest.ini").write_text("[pytest]\nmarkers = slow", encoding="utf-8")
    command = [sys.executable, "-m", "pytest", "-q", "-p", "tests.conftest", "-n", "2"]
    command += ["--dist", "loadgroup", "--no-loadscope-reorder", "-p", "no:cacheprovider"]
    done = subprocess.run(
        [*command, tmp_path / "test_sample.py"],
        cwd=tmp_path,
        env={"PATH": "", "PYTHONPATH": str(ROOT)},
        capture_output=True,
        text=True,
        check=False,
    )
    assert "1 failed, 25 passed" in done.stdout, done.stdout + done.stderr
    assert "FAILED test_sample.py::test_shared[7] - " in done.stdout

    ungrouped = {"apart", "long"}
    notes = [line.split() for line in (tmp_path / "notes").read_text().splitlines()]
    workers = {
        label: {worker for noted_label, worker in notes if noted_label == label}
        for label, _ in notes
    }
    assert {
        label: len(worker_ids) for label, worker_ids in workers.items() if label not in ungrouped
    } == {
        "server": 1,
        "shared": 1,
        "marked": 1,
    }
    first = {worker: label for label, worker in reversed(notes)}
    assert set(first.values()) == {"long"}
