"""A cached lesson run is invalidated by changes to what it used, and by nothing else."""

import json
import os
import sys
from dataclasses import replace

import nbformat
import pytest

from book.tools.execute import NEVER_RUN_REASON, cached_run, execute, last_run
from book.tools.lessons import read_lesson
from tests.book.minimal_book import notebook

LESSON_CODE = """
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
def executed_project(tmp_path_factory):
    """Run a lesson with every kind of dependency, and return its project folder."""
    root = tmp_path_factory.mktemp("project").resolve()
    shelf = root / "shelf"
    shelf.mkdir()
    for name in ("__init__", "late", "child", "unused"):
        (shelf / f"{name}.py").write_text("", encoding="utf-8")
    (shelf / "words.txt").write_text("words", encoding="utf-8")
    (root / "tool").write_text("#!/bin/sh\n", encoding="utf-8")
    (root / "tool").chmod(0o755)
    nbformat.write(notebook(LESSON_CODE), root / "lesson.ipynb")
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("TOOL", str(root / "tool"))
        assert execute(root, read_lesson(root, "lesson"), "sim").error is None
    return root


def rerun_reason(root):
    """Return why the lesson must run again, or "" if its cached run is valid."""
    run, reason = cached_run(root, read_lesson(root, "lesson"), "sim")
    assert (run is None) == bool(reason)
    return reason


@pytest.mark.notebook
@pytest.mark.parametrize(
    "name", ["shelf/__init__.py", "shelf/late.py", "shelf/child.py", "shelf/words.txt", "tool"]
)
def test_changing_a_used_file_or_program_invalidates_the_run(executed_project, name):
    path = executed_project / name
    before, times = path.read_text(encoding="utf-8"), path.stat()
    path.write_text(f"{before}\n", encoding="utf-8")
    assert rerun_reason(executed_project).startswith(f"affected by changes to {name}")
    # Restore the content but not the modification time, as `git checkout` does.
    path.write_text(before, encoding="utf-8")
    if name == "tool":
        os.utime(path, ns=(times.st_atime_ns, times.st_mtime_ns))
    assert rerun_reason(executed_project) == ""


@pytest.mark.notebook
def test_changing_unused_files_keeps_the_run_valid(executed_project):
    (executed_project / "shelf" / "unused.py").write_text("UNUSED = 1\n", encoding="utf-8")
    (executed_project / "shelf" / "new.py").write_text("NEW = 1\n", encoding="utf-8")
    (executed_project / "made.txt").unlink()
    assert rerun_reason(executed_project) == ""


@pytest.mark.notebook
def test_editing_code_invalidates_the_run_but_editing_prose_does_not(executed_project):
    path = executed_project / "lesson.ipynb"
    book = nbformat.read(path, as_version=4)
    book.cells[0].source += "\n\nA better explanation."
    nbformat.write(book, path)
    assert rerun_reason(executed_project) == ""
    book.cells[-1].source += "\nprint('more')"
    nbformat.write(book, path)
    assert rerun_reason(executed_project) == "with changed code"
    nbformat.write(notebook(LESSON_CODE), path)


@pytest.mark.notebook
def test_installing_a_previously_missing_program_invalidates_the_run(
    executed_project, monkeypatch, tmp_path
):
    needs = last_run(executed_project, "lesson", "sim").needs
    assert needs.packages["no_such_package"] == "missing"
    assert needs.packages["yaml"].startswith("PyYAML==")
    assert needs.programs["no-such-server"] == "missing"
    assert str(sys.executable) not in needs.programs
    (tmp_path / "no-such-server").write_text("#!/bin/sh\n", encoding="utf-8")
    (tmp_path / "no-such-server").chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path), prepend=os.pathsep)
    assert rerun_reason(executed_project) == "affected by changes to no-such-server"


@pytest.mark.notebook
def test_changed_package_version_or_environment_variable_invalidates_the_run(
    executed_project, monkeypatch
):
    needs = last_run(executed_project, "lesson", "sim").needs
    older = replace(needs, packages={**needs.packages, "yaml": "PyYAML==5.0"})
    assert older.changes(executed_project) == ["yaml"]
    monkeypatch.setenv("REDISLAB_SERVER", "valkey-server")
    assert "REDISLAB_SERVER=valkey-server" in rerun_reason(executed_project)


@pytest.mark.notebook
def test_cached_run_in_an_old_or_corrupt_format_is_ignored(executed_project):
    record = executed_project / "_build" / "executed" / "sim" / "lesson.json"
    text = record.read_text(encoding="utf-8")
    for old in (
        '{"name": "lesson", "digest": "ab"}',
        "{",
        json.dumps({**json.loads(text), "format": 1}),
    ):
        record.write_text(old, encoding="utf-8")
        assert rerun_reason(executed_project) == NEVER_RUN_REASON
    record.write_text(text, encoding="utf-8")
    assert rerun_reason(executed_project) == ""
