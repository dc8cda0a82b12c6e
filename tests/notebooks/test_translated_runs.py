"""Every translated lesson runs under papermill, with the same answers as the English one.

As in `test_runs.py`, the website build's runs are reused.
"""

import re
from functools import cache

import nbformat
import pytest

from book.tools.build import SAMPLE_LESSONS
from book.tools.editions import Edition, write_project
from book.tools.lessons import lessons, read_lesson
from book.tools.node import prepare_lessons
from book.tools.running.execute import execute, executed_path
from book.tools.translation.agreement import numbers_in
from redislab.i18n import ENGLISH, languages
from tests.conventions.source_files import ROOT
from tests.notebooks.answers import check_results
from tests.tiers import sweep

pytestmark = pytest.mark.integration

LESSONS = {lesson.name: lesson for lesson in lessons(ROOT)}


@cache
def project(language):
    edition = Edition(ROOT, language)
    write_project(edition)
    prepare_lessons(edition.folder)
    return edition.folder


def answers(folder, lesson):
    """Return each prediction's answer as a number, or as the index of a choice."""
    results = check_results(executed_path(folder, lesson.name, lesson.world))
    return {
        name: check["choices"].index(check["answer"]) if check["choices"] else check["answer"]
        for name, check in results.items()
    }


def printed_numbers(folder, lesson):
    """Return the numbers in the text output of each cell that needs no real machine."""
    notebook = nbformat.read(executed_path(folder, lesson.name, lesson.world), as_version=4)
    return {
        cell.id: {
            number
            for output in cell.outputs
            for text in [output.get("text") or output.get("data", {}).get("text/plain", "")]
            for number in numbers_in(text)
        }
        for cell in notebook.cells
        if cell.cell_type == "code"
        and not {"needs-machine", "injected-parameters"} & {*cell.metadata.get("tags", [])}
    }


def exercise_outcomes(folder, lesson):
    text = executed_path(folder, lesson.name, lesson.world).read_text(encoding="utf-8")
    return re.findall(r'data-outcome=\\"([a-z ]+)', text)


@pytest.mark.notebook
@pytest.mark.timeout(900)
@pytest.mark.parametrize("language", [each for each in languages() if each != ENGLISH])
@pytest.mark.parametrize("name", sweep(LESSONS, always=SAMPLE_LESSONS))
def test_translation_runs_and_gives_the_same_results(name, language):
    lesson, folder = LESSONS[name], project(language)
    english = execute(ROOT, lesson, lesson.world, brief=True)
    translated = execute(folder, read_lesson(folder, lesson.name), lesson.world, brief=True)
    assert translated.error is None
    assert answers(folder, lesson) == answers(ROOT, lesson)
    assert exercise_outcomes(folder, lesson) == exercise_outcomes(ROOT, lesson)
    assert exercise_outcomes(folder, lesson).count("right") >= lesson.exercises
    if lesson.world == "sim" and translated.brief == english.brief:
        # A translation may add digits for numbers that the English spells out.
        shown = printed_numbers(folder, lesson)
        lost = {cell: each - shown[cell] for cell, each in printed_numbers(ROOT, lesson).items()}
        assert {cell: numbers for cell, numbers in lost.items() if numbers} == {}
