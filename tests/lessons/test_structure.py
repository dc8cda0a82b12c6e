"""A notebook holds the lesson, and its helpers are in the package."""

import ast
import inspect
import re
from importlib import import_module

import nbformat
import pytest

from book.alive.syntax import to_python
from book.tools.lessons import lessons
from redislab.views.predictions import split_code
from redislab.worlds.address_plans import DOCUMENTATION, LOOPBACK
from tests.conventions.source_files import ROOT

HIDDEN_LINES_PER_LESSON_MAX = 110
# Numbers and signs, the names of nodes and data, and a function that is also a word.
READS_AS_PROSE = re.compile(r"[^a-zA-Z]+|\w+-\d|v\d|Paris|billing|cached")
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
        assert re.match(r"# .+\n(?!#)", cell.source), cell.source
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


def test_a_simulated_lesson_that_shows_a_loopback_config_names_the_address_of_its_lab():
    explained = {}
    for lesson in LESSONS:
        cells = nbformat.read(lesson.path, as_version=4).cells
        text = "\n\n".join(cell.source for cell in cells).partition("## Try it on real Redis")[0]
        if lesson.world == "sim" and re.search(r"(?m)^```text\n[^`]*127\.0\.0\.1", text):
            explained[lesson.name] = names_both_addresses(lesson)
    assert explained
    assert all(explained.values()), explained


def test_a_chapter_that_begins_on_real_ports_explains_both_addresses():
    """The published outputs have one address, and a run in the browser prints the other."""
    for chapter in ("01-measure", "02-replication"):
        on_real_ports = (each for each in LESSONS if each.world == "live")
        assert names_both_addresses(next(each for each in on_real_ports if chapter in each.name))


def names_both_addresses(lesson):
    cells = nbformat.read(lesson.path, as_version=4).cells
    paragraphs = (line for cell in cells for line in cell.source.splitlines())
    return any(f"`{LOOPBACK.host}`" in x and f"`{DOCUMENTATION.host}`" in x for x in paragraphs)


@each_lesson
def test_predictions_set_as_code_what_the_prose_always_does(lesson):
    cells = nbformat.read(lesson.path, as_version=4).cells
    prose = "\n".join(cell.source for cell in cells if cell.cell_type == "markdown")
    prose = re.sub(r"(?s)```.*?```|\]\(.*?\)|<a .*?>", "", prose)
    parts = re.split(r"`([^`\n]+)`", prose)
    plain = " ".join(parts[::2]).lower()
    predictions = " | ".join(
        part
        for cell in code_cells(lesson)
        for call in calls(syntax_nodes(cell), "predict", "check")
        for node in ast.walk(call)
        if isinstance(node, ast.Constant) and isinstance(node.value, str) and " " in node.value
        for part in split_code(node.value)[::2]
    )

    def has(text, name):
        return re.search(rf"(?<![\w-]){re.escape(name)}(?![\w-])", text)

    names = {name for name in parts[1::2] if not READS_AS_PROSE.fullmatch(name)}
    assert not {name for name in names if has(predictions, name) and not has(plain, name.lower())}
