"""The source notebooks of the exercise sheets, and the variants generated from them."""

import json
import re
from itertools import pairwise

import pytest

from redislab.sheets import Sheet
from redislab.sheets.catalog import SHEETS
from redislab.sheets.handout import notebooks, printing
from tests.conventions.source_files import ROOT

ALL_SHEETS = list(SHEETS.values())


@pytest.mark.parametrize("entry", ALL_SHEETS, ids=lambda each: each.name)
class TestSource:
    """Checks of each exercise sheet's source notebook."""

    def test_shows_the_numbers_of_the_sample_student(self, entry):
        stored = (notebooks.folder() / f"{entry.file}.ipynb").read_text(encoding="utf-8")
        assert notebooks.refreshed_source(entry) == stored

    def test_has_cells_for_each_question_with_its_points(self, entry):
        nbgrader = [
            cell["metadata"]["nbgrader"]
            for cell in notebooks.source(entry)["cells"]
            if "nbgrader" in cell["metadata"]
        ]
        names = [each.name for each in entry.questions()]
        assert [each["grade_id"] for each in nbgrader if each["solution"]] == names
        graded = {each["grade_id"]: each["points"] for each in nbgrader if each["grade"]}
        assert graded == {f"{each.name}-check": each.points for each in entry.questions()}

    def test_gives_students_neither_solutions_nor_hidden_tests(self, entry):
        text = notebooks.dumps(notebooks.for_student(entry, Sheet(entry.name, seed="5")))
        for word in ("SOLUTION", "HIDDEN", "sheet.grade", "given = ", "<!--"):
            assert word not in text
        assert 'seed = \\"5\\"' in text

    def test_fits_into_one_class_period(self, entry):
        questions = entry.questions()
        assert 5 <= len(questions) <= 8
        assert sum(each.minutes for each in questions) <= 75


def cell(kind, text, **metadata):
    return {"cell_type": kind, "metadata": metadata, "source": text}


@pytest.fixture
def edit_source(tmp_path, monkeypatch):
    """Return a function that changes the cells in a copy of sheet 3's source."""
    notebook = notebooks.source(SHEETS["3"])
    monkeypatch.setattr(notebooks, "folder", lambda: tmp_path)

    def edit(change):
        change(notebook["cells"])
        (tmp_path / "sentinel.ipynb").write_text(notebooks.dumps(notebook), encoding="utf-8")
        return len(notebook["cells"])

    return edit


@pytest.mark.parametrize(
    "extra",
    [
        cell("markdown", "A majority.", nbgrader={"grade_id": "why", "solution": True}),
        cell("markdown", "Explain.", nbgrader={"grade_id": "why", "task": True}),
        cell("code", "assert x == 3", nbgrader={"grade_id": "why", "grade": True}),
        cell("markdown", "A majority.", nbgrader={"grade_id": "died", "solution": True}),
        cell("markdown", "Why?\n=== BEGIN MARK SCHEME ===\nA majority."),
        cell("markdown", "### BEGIN SOLUTION\nA majority.\n### END SOLUTION"),
        cell("code", "x = 3  # SOLUTION"),
        cell("raw", "A majority.", tags=["solution"]),
    ],
)
def test_a_solution_that_the_sheet_does_not_know_is_refused(edit_source, extra):
    number = edit_source(lambda cells: cells.append(extra))
    with pytest.raises(ValueError, match=rf"sentinel.ipynb: cell {number} .* of your own"):
        notebooks.source(SHEETS["3"])


@pytest.mark.parametrize("marker", ["### END SOLUTION", "### (BEGIN|END) SOLUTION"])
def test_an_answer_cell_without_its_markers_is_refused(edit_source, marker):
    def remove_marker(cells):
        answer = next(filter(notebooks.question_of, cells))
        notebooks.set_text(answer, re.sub(marker, "", notebooks.text_of(answer)))

    edit_source(remove_marker)
    with pytest.raises(ValueError, match=r'\("died"\) has missing or damaged markers'):
        notebooks.source(SHEETS["3"])


def test_a_source_may_be_reworded_and_saved_with_outputs(edit_source):
    def reword_and_run(cells):
        cells.append(cell("markdown", "## Solutions\n\nWe discuss the solution on Monday."))
        output = {"output_type": "stream", "name": "stdout", "text": "the model answer"}
        next(filter(notebooks.question_of, cells))["outputs"] = [output]

    edit_source(reword_and_run)
    text = notebooks.dumps(notebooks.for_student(SHEETS["3"], Sheet("3")))
    assert ("on Monday" in text, "the model answer" in text) == (True, False)


def test_instructor_edition_has_solutions_mistakes_and_minutes():
    notebook = notebooks.for_instructor(SHEETS["3"], Sheet("3", student="4711", seed="5"))
    text = json.dumps(notebook)
    assert "vote_and_promotion" in text
    assert "Common wrong answers" in text
    assert "3 points, 6 minutes" in text
    assert "HIDDEN" not in text


@pytest.mark.parametrize("entry", ALL_SHEETS, ids=lambda each: each.name)
def test_the_printed_sheet_has_a_name_field_and_needs_no_notebook(entry):
    sheet = Sheet(entry.name)
    page = printing.page(entry, sheet, notebooks.for_student(entry, sheet))
    assert '<p class="name">Name:' in page
    assert page.count('class="answer"') == len(sheet.questions)
    assert re.findall(r"\bcell\b|notebook|sheet\.\w+\(|\bpress\b|install", page) == []


@pytest.mark.parametrize("entry", ALL_SHEETS, ids=lambda each: each.name)
def test_notebook_has_instructions_and_the_cells_it_mentions(entry):
    cells = notebooks.for_student(entry, Sheet(entry.name))["cells"]
    assert "-m venv .venv\n.venv/bin/python -m pip install" in notebooks.text_of(cells[1])
    assert "*Solve a Sheet*" in notebooks.text_of(cells[1])
    assert "**To hand in,**" in notebooks.text_of(cells[1])
    for cell, following in pairwise(cells[2:]):
        assert not notebooks.has_tag(cell, "paper-only")
        if "next cell" in notebooks.text_of(cell):
            assert following["cell_type"] == "code"
            assert not notebooks.question_of(following)


def test_every_question_tests_exactly_one_listed_objective():
    page = (ROOT / "book" / "instructors.md").read_text(encoding="utf-8")
    table = page.partition("## Learning objectives")[2].partition("\n## ")[0]
    rows = [line.split("|")[3] for line in table.splitlines() if line.startswith("|")][2:]
    questions = [
        f"{each.name[0].upper()}.{number}"
        for each in ALL_SHEETS
        for number, _ in enumerate(each.questions(), 1)
    ]
    assert sorted(", ".join(rows).replace(",", " ").split()) == sorted(questions)
