"""A cached lesson run is invalidated by changes to its inputs, and by nothing else."""

import json
import os
import shutil

import nbformat
import pytest

from book.tools.lessons import read_lesson
from book.tools.running import execute
from book.tools.running.execute import NEVER_RUN_REASON, cached_run, executed_path, run_notebook
from tests.book.minimal_book import notebook

CLIENT = "notebooks/01/client"
FILES = {
    "redislab/node.py": "",
    "redislab/rules.toml": "",
    f"{CLIENT}/writer.cjs": "",
    f"{CLIENT}/package.json": '{"dependencies": {"ioredis": "1"}}',
    f"{CLIENT}/package-lock.json": "{}",
}


def write(path, text="changed"):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text, encoding="utf-8")
    return path


def run_without_a_kernel(root, monkeypatch, during=lambda: None):
    def copy_notebook(root, lesson, world, *_):
        during()
        shutil.copy(lesson.path, executed_path(root, lesson.name, world))

    monkeypatch.setattr(execute, "_run_papermill", copy_notebook)
    run_notebook(root, read_lesson(root, "lesson"), "sim", {})


@pytest.fixture
def project(tmp_path, monkeypatch):
    """Return a project folder with a cached run of its lesson."""
    monkeypatch.delenv("REDISLAB_SERVER", raising=False)
    for name, text in FILES.items():
        write(tmp_path / name, text)
    nbformat.write(notebook("print(1)"), tmp_path / "lesson.ipynb")
    run_without_a_kernel(tmp_path, monkeypatch)
    return tmp_path


def rerun_reason(root):
    """Return why the lesson must run again, or "" if its cached run is valid."""
    run, reason = cached_run(root, read_lesson(root, "lesson"), "sim")
    assert (run is None) == bool(reason)
    return reason


@pytest.mark.parametrize(
    ("name", "changed"),
    [
        ("redislab/node.py", "the package"),
        ("redislab/rules.toml", "the package"),
        ("redislab/views/new.py", "the package"),
        (f"{CLIENT}/writer.cjs", "the lessons' files"),
        (f"{CLIENT}/node_modules/ioredis/package.json", "the lessons' files"),
    ],
)
def test_changing_a_file_invalidates_the_run_until_its_content_is_restored(project, name, changed):
    path = write(project / name)
    assert rerun_reason(project) == f"affected by changes to {changed}"
    if name in FILES:
        write(path, FILES[name])
    else:
        path.unlink()
    assert rerun_reason(project) == ""


def test_scripts_bytecode_and_other_lessons_keep_the_run_valid(project):
    for name in (
        "redislab/views/static/shell.js",
        "redislab/__pycache__/node.pyc",
        "redislab/.node.py.swp",
        "notebooks/01/other.ipynb",
        "notebooks/01/.ipynb_checkpoints/data.json",
        "book/welcome.md",
    ):
        write(project / name)
    assert rerun_reason(project) == ""


def test_file_that_changes_during_a_run_invalidates_it(project, monkeypatch):
    run_without_a_kernel(project, monkeypatch, lambda: write(project / "redislab/node.py"))
    assert rerun_reason(project) == "affected by changes to the package"


def test_editing_code_invalidates_the_run_but_editing_prose_does_not(project):
    path = project / "lesson.ipynb"
    book = nbformat.read(path, as_version=4)
    book.cells[0].source += "\n\nA better explanation."
    nbformat.write(book, path)
    assert rerun_reason(project) == ""
    book.cells[-1].source += "\nprint('more')"
    nbformat.write(book, path)
    assert rerun_reason(project) == "with changed code"


@pytest.mark.parametrize(
    ("program", "changed"),
    [("redis-server", "the real server"), ("nutcracker", "nutcracker"), ("node", "Node.js")],
)
def test_installing_or_upgrading_a_program_invalidates_the_run(
    project, monkeypatch, program, changed
):
    script = "#!/bin/sh\necho Redis server v=7.0.15\n"
    write(project / "bin" / program, script).chmod(0o755)
    monkeypatch.setenv("PATH", str(project / "bin"), prepend=os.pathsep)
    assert rerun_reason(project) == f"affected by changes to {changed}"
    run_without_a_kernel(project, monkeypatch)
    assert rerun_reason(project) == ""
    write(project / "bin" / program, f"{script}\n")
    assert rerun_reason(project) == f"affected by changes to {changed}"


def test_upgrading_a_python_package_invalidates_the_run(project, monkeypatch):
    installed = project / "site-packages" / "hiredis-1.dist-info"
    installed.mkdir(parents=True)
    monkeypatch.syspath_prepend(installed.parent)
    run_without_a_kernel(project, monkeypatch)
    installed.rename(installed.with_name("hiredis-2.dist-info"))
    assert rerun_reason(project) == "affected by changes to Python or its packages"


def test_only_our_own_environment_variables_invalidate_the_run(project, monkeypatch):
    monkeypatch.setenv("EDITOR", "another")
    assert rerun_reason(project) == ""
    monkeypatch.setenv("REDISLAB_SETTING", "1")
    assert rerun_reason(project) == "affected by changes to the REDISLAB_* variables"


def test_cached_run_in_an_old_or_corrupt_format_is_ignored(project):
    record = executed_path(project, "lesson", "sim").with_suffix(".json")
    text = record.read_text(encoding="utf-8")
    for old in (
        '{"name": "lesson", "digest": "ab"}',
        "{",
        json.dumps({**json.loads(text), "format": 2}),
    ):
        record.write_text(old, encoding="utf-8")
        assert rerun_reason(project) == NEVER_RUN_REASON
    record.write_text(text, encoding="utf-8")
    assert rerun_reason(project) == ""
