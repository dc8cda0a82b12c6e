"""A cached lesson run is invalidated by changes to what it used, and by nothing else."""

import json
import os
import sys
from dataclasses import replace

import nbformat
import pytest

from book.tools.execute import NEVER_RUN, execute, kept, last_run
from book.tools.lessons import read_lesson
from tests.book.smallbook import notebook

CODE = """
import os, shutil, subprocess, sys
from pathlib import Path

def late():
    import shelf.late
    return Path("shelf/words.txt").read_text()

late()
subprocess.run([sys.executable, "-c", "import shelf.child"], check=True)
Path("made.txt").write_text("by the lesson"); Path("made.txt").read_text()
shutil.which("no-such-server")
subprocess.run([os.environ["TOOL"]], check=True)
try:
    import no_such_package
except ImportError:
    pass
import yaml
"""


@pytest.fixture(scope="module")
def ran(tmp_path_factory):
    """Run a lesson with every kind of dependency, and return its project folder."""
    root = tmp_path_factory.mktemp("project").resolve()
    shelf = root / "shelf"
    shelf.mkdir()
    for name in ("__init__", "late", "child", "unused"):
        (shelf / f"{name}.py").write_text("", encoding="utf-8")
    (shelf / "words.txt").write_text("words", encoding="utf-8")
    (root / "tool").write_text("#!/bin/sh\n", encoding="utf-8")
    (root / "tool").chmod(0o755)
    nbformat.write(notebook(CODE), root / "lesson.ipynb")
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("TOOL", str(root / "tool"))
        assert execute(root, read_lesson(root, "lesson"), "sim").error is None
    return root


def reason(root):
    """Return why the lesson must run again, or "" if its cached run is valid."""
    run, why = kept(root, read_lesson(root, "lesson"), "sim")
    assert (run is None) == bool(why)
    return why


@pytest.mark.notebook
@pytest.mark.parametrize(
    "name", ["shelf/__init__.py", "shelf/late.py", "shelf/child.py", "shelf/words.txt", "tool"]
)
def test_a_change_of_what_a_lesson_read_or_started_runs_it_again(ran, name):
    path = ran / name
    before, times = path.read_text(encoding="utf-8"), path.stat()
    path.write_text(f"{before}\n", encoding="utf-8")
    assert reason(ran).startswith(f"affected by changes to {name}")
    # Restore the content but not the modification time, as `git checkout` does.
    path.write_text(before, encoding="utf-8")
    if name == "tool":
        os.utime(path, ns=(times.st_atime_ns, times.st_mtime_ns))
    assert reason(ran) == ""


@pytest.mark.notebook
def test_a_change_of_anything_else_does_not(ran):
    (ran / "shelf" / "unused.py").write_text("UNUSED = 1\n", encoding="utf-8")
    (ran / "shelf" / "new.py").write_text("NEW = 1\n", encoding="utf-8")
    (ran / "made.txt").unlink()
    assert reason(ran) == ""


@pytest.mark.notebook
def test_the_text_of_a_lesson_may_change_and_its_code_may_not(ran):
    path = ran / "lesson.ipynb"
    book = nbformat.read(path, as_version=4)
    book.cells[0].source += "\n\nA better explanation."
    nbformat.write(book, path)
    assert reason(ran) == ""
    book.cells[-1].source += "\nprint('more')"
    nbformat.write(book, path)
    assert reason(ran) == "with changed code"
    nbformat.write(notebook(CODE), path)


@pytest.mark.notebook
def test_what_was_looked_for_in_vain_may_be_there_the_next_time(ran, monkeypatch, tmp_path):
    needs = last_run(ran, "lesson", "sim").needs
    assert needs.packages["no_such_package"] == "missing"
    assert needs.packages["yaml"].startswith("PyYAML==")
    assert needs.programs["no-such-server"] == "missing"
    assert str(sys.executable) not in needs.programs
    (tmp_path / "no-such-server").write_text("#!/bin/sh\n", encoding="utf-8")
    (tmp_path / "no-such-server").chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path), prepend=os.pathsep)
    assert reason(ran) == "affected by changes to no-such-server"


@pytest.mark.notebook
def test_another_version_of_a_package_and_another_setting_run_it_again(ran, monkeypatch):
    needs = last_run(ran, "lesson", "sim").needs
    older = replace(needs, packages={**needs.packages, "yaml": "PyYAML==5.0"})
    assert older.changes(ran) == ["yaml"]
    monkeypatch.setenv("REDISLAB_SERVER", "valkey-server")
    assert "REDISLAB_SERVER=valkey-server" in reason(ran)


@pytest.mark.notebook
def test_a_run_that_an_earlier_version_kept_is_run_again(ran):
    record = ran / "_build" / "executed" / "sim" / "lesson.json"
    text = record.read_text(encoding="utf-8")
    for old in (
        '{"name": "lesson", "digest": "ab"}',
        "{",
        json.dumps({**json.loads(text), "format": 1}),
    ):
        record.write_text(old, encoding="utf-8")
        assert reason(ran) == NEVER_RUN
    record.write_text(text, encoding="utf-8")
    assert reason(ran) == ""
