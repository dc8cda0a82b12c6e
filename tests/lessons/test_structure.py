"""A notebook holds the lesson, and its helpers are in the package."""

import ast
import re
from importlib import import_module

import nbformat
import pytest

from book.alive.syntax import to_python
from book.tools.lessons import lessons
from tests.conventions.source_files import ROOT

HIDDEN_LINES_MAX = 4000
LESSONS = lessons(ROOT)
each_lesson = pytest.mark.parametrize("lesson", LESSONS, ids=lambda lesson: lesson.path.stem)


def code_cells(lesson):
    cells = nbformat.read(lesson.path, as_version=4).cells
    return [cell for cell in cells if cell.cell_type == "code"]


def collapsed_cells(lesson):
    return [cell for cell in code_cells(lesson) if "hide-input" in cell.metadata.get("tags", [])]


def module_name(lesson):
    chapter = lesson.path.parent.name.partition("-")[2]
    return f"redislab.lessons.{chapter}.{lesson.path.stem}".replace("-", "_")


@each_lesson
def test_module_exports_exactly_what_its_notebook_imports(lesson):
    imported = {
        (node.module, alias.name)
        for cell in code_cells(lesson)
        if not cell.source.startswith("%%")
        for node in ast.walk(ast.parse(to_python(cell.source)))
        if isinstance(node, ast.ImportFrom) and node.module.startswith("redislab.lessons")
        for alias in node.names
    }
    name = module_name(lesson)
    assert imported == {(name, each) for each in import_module(name).__all__}


@each_lesson
def test_collapsed_cell_begins_with_a_comment_of_one_line(lesson):
    for cell in collapsed_cells(lesson):
        assert re.match(r"# [A-Z].{8,60}\n(?!#)", cell.source), cell.source
        assert cell.metadata.jupyter.source_hidden


@each_lesson
def test_notebook_has_no_checker_and_no_solution_cell(lesson):
    for cell in code_cells(lesson):
        assert "@exercise" not in cell.source
        assert "hide-cell" not in cell.metadata.get("tags", [])


def test_notebooks_hide_little_code():
    cells = [cell for lesson in LESSONS for cell in collapsed_cells(lesson)]
    assert sum(len(cell.source.splitlines()) for cell in cells) < HIDDEN_LINES_MAX
