"""Tests of the messages when Node.js is missing or too old."""

import os
import shutil
import subprocess
import sys

import pytest

from book.tools import node
from tests.book.minimal_book import notebook, write_book
from tests.conventions.source_files import ROOT

NEEDS = "redislab needs Node.js 26 or newer with npm, but "


def fake_node_path(folder, version=None, *, npm=True):
    """Return a PATH with a shell, and with a `node` that only reports this version."""
    folder.mkdir()
    (folder / "sh").symlink_to(shutil.which("sh"))
    for name in ["node", "npm"][: 1 + npm] if version else []:
        (folder / name).write_text(f"#!/bin/sh\necho {version}\n", encoding="utf-8")
        (folder / name).chmod(0o755)
    return str(folder)


@pytest.mark.parametrize(
    ("version", "npm", "problem"),
    [
        ("v26.0.0", True, ""),
        ("v100.1.0", True, ""),
        (None, False, NEEDS + "it is not installed."),
        ("v24.19.0", True, NEEDS + "{folder}/node is v24.19.0."),
        ("nonsense", True, NEEDS + "{folder}/node does not run."),
        ("v26.0.0", False, NEEDS + "npm is not installed."),
    ],
)
def test_an_unusable_node_gets_one_line(version, npm, problem, tmp_path, monkeypatch):
    monkeypatch.setenv("PATH", fake_node_path(tmp_path / "bin", version, npm=npm))
    assert node.node_problem() == problem.format(folder=tmp_path / "bin")


@pytest.mark.end_to_end
@pytest.mark.timeout(600)
def test_a_build_without_labs_fails_and_says_why_in_its_last_lines(tmp_path):
    root = tmp_path / "book"
    write_book(root, {"good": notebook("print('all is well')")})
    shutil.copytree(ROOT / "book" / "alive", root / "book" / "alive")
    done = subprocess.run(
        [sys.executable, "-m", "book.tools.build", "--root", root],
        cwd=ROOT,
        env=os.environ | {"PATH": fake_node_path(tmp_path / "bin")},
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        check=False,
    )
    *_, summary, reason = done.stdout.splitlines()
    assert summary.startswith("The labs could not be built."), done.stdout
    assert reason == NEEDS + "it is not installed."
    assert "is complete" not in done.stdout
    assert done.returncode == 1
    assert "all is well" in (root / "_build/html/good.html").read_text(encoding="utf-8")
