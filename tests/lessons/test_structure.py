"""A notebook holds the lesson, and its helpers are in the package."""

import ast
import inspect
import re
from importlib import import_module

import nbformat
import pytest

from book.alive.syntax import to_python
from book.tools.lessons import lessons
from tests.conventions.source_files import ROOT

HIDDEN_LINES_PER_LESSON_MAX = 110
LESSONS = lessons(ROOT)
each_lesson = pytest.mark.parametrize("lesson", LESSONS, ids=lambda lesson: lesson.path.stem)


def code_cells(lesson):
    cells = nbformat.read(lesson.path, as_version=4).cells
    return [cell for cell in cells if cell.cell_type == "code"]


def collapsed_cells(lesson):
    return [cell for cell in code_cells(lesson) if "hide-input" in cell.metadata.get("tags", [])]


def syntax_nodes(cell):
    is_python = not cell.source.startswith("%%")
    return list(ast.walk(ast.parse(to_python(cell.source)))) if is_python else []


def calls(nodes, *names):
    """Return the calls of functions or methods with one of these names."""
    return [
        node
        for node in nodes
        if isinstance(node, ast.Call) and ast.unparse(node.func).rpartition(".")[2] in names
    ]


def module_name(lesson):
    chapter = lesson.path.parent.name.partition("-")[2]
    return f"redislab.lessons.{chapter}.{lesson.path.stem}".replace("-", "_")


@each_lesson
def test_module_exports_exactly_what_its_notebook_imports(lesson):
    imported = {
        (node.module, alias.name)
        for cell in code_cells(lesson)
        for node in syntax_nodes(cell)
        if isinstance(node, ast.ImportFrom) and node.module.startswith("redislab.lessons")
        for alias in node.names
    }
    name = module_name(lesson)
    assert imported == {(name, each) for each in vars(import_module(name))["__all__"]}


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


@each_lesson
def test_hidden_code_uses_expect_instead_of_assert(lesson):
    nodes = [node for cell in collapsed_cells(lesson) for node in syntax_nodes(cell)]
    nodes += ast.walk(ast.parse(inspect.getsource(import_module(module_name(lesson)))))
    asserted = [ast.unparse(node.test) for node in nodes if isinstance(node, ast.Assert)]
    assert [test for test in asserted if not test.endswith(" is not None")] == []  # for mypy


@each_lesson
def test_no_claim_is_spelled_out_while_a_prediction_is_open(lesson):
    unchecked = 0
    for cell in code_cells(lesson):
        nodes = syntax_nodes(cell)
        unchecked += len(calls(nodes, "predict"))
        if unchecked:
            assert not calls(nodes, "Finding"), cell.source
            for call in calls(nodes, "expect"):
                assert len(call.args) + len(call.keywords) == 1, cell.source
        unchecked -= len(calls(nodes, "check"))


@each_lesson
def test_no_cell_polls_without_a_limit(lesson):
    for cell in code_cells(lesson):
        nodes = syntax_nodes(cell)
        # The experiment that runs a reader's coroutine also ends it.
        coroutines = [node for node in nodes if isinstance(node, ast.AsyncFunctionDef)]
        limited = {node for coroutine in coroutines for node in ast.walk(coroutine)}
        for loop in nodes:
            if isinstance(loop, ast.While) and loop not in limited:
                waits = calls(ast.walk(loop), "run_for", "run_until", "wait_until", "sleep")
                is_endless = isinstance(loop.test, ast.Constant)
                assert not waits, f"use lab.wait_until:\n{cell.source}"
                assert not is_endless, cell.source


def test_notebooks_hide_little_code():
    cells = [cell for lesson in LESSONS for cell in collapsed_cells(lesson)]
    lines = sum(len(cell.source.splitlines()) for cell in cells)
    assert lines / len(LESSONS) < HIDDEN_LINES_PER_LESSON_MAX


@each_lesson
def test_no_run_is_forced_into_a_choice(lesson):
    """Each choice that a run can give has a condition of its own, so that none may fit."""
    nodes = [node for cell in code_cells(lesson) for node in syntax_nodes(cell)]
    has_choices = {
        node.targets[0].id
        for node in nodes
        if isinstance(node, ast.Assign) and calls([node.value], "predict")
        if node.value.args[1:] or "choices" in {each.arg for each in node.value.keywords}
    }
    for call in calls(nodes, "check"):
        seen = next((each.value for each in call.keywords if each.arg == "seen"), None)
        if seen is None or ast.unparse(call.args[0]) not in has_choices:
            continue
        if isinstance(seen, ast.IfExp) and ast.unparse(seen.body) == "None":  # there was no run
            seen = seen.orelse
        assert isinstance(seen, ast.Dict | ast.DictComp), ast.unparse(call)
        conditions = seen.values if isinstance(seen, ast.Dict) else [seen.value]
        assert not any(isinstance(each, ast.Constant) for each in conditions), ast.unparse(call)
