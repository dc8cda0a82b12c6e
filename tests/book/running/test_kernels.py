"""Forked kernels behave like ordinary ones, and never run an outdated package."""

import os

import nbformat
import pytest

from book.tools.lessons import read_lesson
from book.tools.running.execute import executed_path, run_notebook
from book.tools.running.kernels import FORK_IS_SAFE, ForkServer
from tests.book.minimal_book import notebook

pytestmark = [pytest.mark.notebook, pytest.mark.skipif(not FORK_IS_SAFE, reason="needs fork")]

IS_FORKED = "import sys; print('redislab.views' in sys.modules)"


@pytest.fixture
def server():
    server = ForkServer()
    yield server
    server.close()


def run(root, server, *sources):
    """Run a lesson with these cells, and return its error and the words that it printed."""
    nbformat.write(notebook(*sources), root / "lesson.ipynb")
    error = run_notebook(root, read_lesson(root, "lesson"), "sim", {}, server).error
    cells = nbformat.read(executed_path(root, "lesson", "sim"), as_version=4).cells
    texts = [output.get("text", "") for cell in cells for output in cell.get("outputs", ())]
    return error, "".join(texts).split()


def test_each_kernel_has_its_own_state_folder_and_environment(tmp_path, server, monkeypatch):
    cell = (
        "import os, subprocess, redislab\n"
        "print(hasattr(redislab, 'leak'), os.getcwd(), os.environ['COLOR'])\n"
        "print(subprocess.run('exit 3', shell=True).returncode)\n"
        "redislab.leak = 1"
    )
    for color in ("red", "blue"):
        monkeypatch.setenv("COLOR", color)
        words = ["True", "False", str(tmp_path), color, "3"]
        assert run(tmp_path, server, IS_FORKED, cell) == (None, words)


def test_dead_kernel_fails_only_its_own_lesson(tmp_path, server):
    error, _ = run(tmp_path, server, "import os; os._exit(1)")
    assert "DeadKernelError" in error
    assert run(tmp_path, server, IS_FORKED) == (None, ["True"])


def test_ordinary_kernel_is_used_after_the_package_has_changed(tmp_path, server):
    assert run(tmp_path, server, IS_FORKED) == (None, ["True"])
    (tmp_path / "redislab").mkdir()
    (tmp_path / "redislab" / "node.py").touch()
    assert run(tmp_path, server, IS_FORKED) == (None, ["False"])


def test_ordinary_kernel_is_used_after_the_server_has_died(tmp_path, server):
    run(tmp_path, server, "import os; os.kill(os.getppid(), 9)")
    assert run(tmp_path, server, IS_FORKED) == (None, ["False"])


def test_background_kernel_has_a_lower_priority_in_the_same_session(tmp_path, server):
    expected = min(os.nice(0) + 8, 19), os.getsid(0)
    cell = f"import os; assert (os.nice(0), os.getsid(0)) == {expected}"
    nbformat.write(notebook(cell), tmp_path / "lesson.ipynb")
    lesson = read_lesson(tmp_path, "lesson")
    assert run_notebook(tmp_path, lesson, "sim", {}, server, niceness=8).error is None
