"""A run that differs from the text gives a reader a note, and fails a build."""

import sys

import nbformat
import pytest

from book.tools.lessons import read_lesson
from book.tools.running.execute import run_notebook
from redislab.views import expect
from tests.book.minimal_book import notebook
from tests.conventions.source_files import ROOT
from tests.notebooks.kernel import kernel_for


def test_difference_raises_in_a_script():
    expect(True)
    with pytest.raises(AssertionError, match=r"differs from the lesson's text\. It levels off"):
        expect(False, "It levels off.")


def test_difference_is_printed_in_a_browser(monkeypatch, capsys):
    with monkeypatch.context() as patch:
        patch.setattr(sys, "platform", "emscripten")
        expect(True, "It rises.")
        expect(False, "It levels off.")
    assert capsys.readouterr().out.startswith("This run didn't go as expected. Normally: It levels")


@pytest.mark.notebook
def test_difference_fails_the_build(tmp_path):
    cells = ("from redislab.views import expect\nexpect(True)", "expect(False, 'It levels off.')")
    nbformat.write(notebook(*cells), tmp_path / "lesson.ipynb")
    error = run_notebook(tmp_path, read_lesson(tmp_path, "lesson"), "sim", {}).error
    assert "AssertionError: this run differs from the lesson's text. It levels off." in error


@pytest.mark.notebook
def test_changed_value_gets_a_note_instead_of_an_error(tmp_path):
    lesson = read_lesson(ROOT, "notebooks/04-cluster/failure-and-consistency")
    cells = nbformat.read(lesson.path, as_version=4).cells
    question, experiment, answer = (
        next(cell.source for cell in cells if text in cell.source)
        for text in ("link_guess = ", "node_timeout_ms=3000", "link_guess, ")
    )
    with kernel_for(lesson, tmp_path) as kernel:
        kernel.run("from redislab import ClusterLab\nfrom redislab.views import *")
        kernel.run(f"world, seed = 'sim', 1\n{question}")
        for timeout, differs in (("3000", False), ("15000", True)):
            assert not kernel.run(experiment.replace("3000", timeout)).error
            run = kernel.run(answer)
            assert not run.error
            assert run.text.startswith("This run differs from the text.") == differs
