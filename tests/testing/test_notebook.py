"""`run_pytest` in the cells of a page."""

import os
import sys
from pathlib import Path

import pytest

from redislab.testing.notebook import run_pytest
from tests.notebooks.test_exercises import Page

CELL = """
import pytest
from redislab.testing.notebook import run_pytest

def double(number):
    return number + 1

@pytest.fixture
def three():
    return 3

def test_other():
    assert False

def test_double(three, lab_seed):
    assert double(three) == 6
"""


def test_a_test_sees_an_edit_and_prints_the_same_anywhere(monkeypatch):
    page = Page()
    page.run(CELL)
    first = page.run("run_pytest(test_double)")
    assert first.failed == {"test_double": "assert 4 == 6"}
    place = "test_double() failed in line 16 (`assert double(three) == 6`)"
    assert first.located == {"test_double": f"{place}: assert 4 == 6"}
    assert first.failed_in == {"test_double": "test_double"}
    assert "pytest test_cell.py::test_double --redislab-seed=0" in first.output
    assert first.output.endswith("\n1 failed")

    monkeypatch.setenv("PYTEST_ADDOPTS", "-vv")
    monkeypatch.setenv("COLUMNS", "200")
    before = Path.cwd(), dict(os.environ), list(sys.path)
    assert page.run("run_pytest(test_double)") == first
    assert (Path.cwd(), dict(os.environ), sys.path) == before

    page.run("def double(number): return 2 * number")
    assert page.run("run_pytest(test_double, '--redislab-seeds=2')").output == "..\n2 passed"
    page.run("def test_double(): assert double(1) == 3")
    assert page.run("run_pytest(test_double)").failed == {"test_double": "assert 2 == 3"}


@pytest.mark.parametrize(
    ("source", "options", "expected"),
    [
        ("def test_it(failovr): pass", "", "fixture 'failovr' not found"),
        ("def test_it(): {}['a']", "", "in test_it:\n    def test_it(): {}['a']\nE   KeyError"),
        ("async def test_it(): pass", "", "async def functions are not natively supported"),
        ("def test_it(): pass", "--redislab-seeds=0", "expected a count from 1"),
    ],
)
def test_a_mistake_is_in_the_output(source, options, expected):
    page = Page()
    page.run(source)
    run = run_pytest(page.cells.names["test_it"], options)
    assert expected in run.output
    assert not run.passed


def test_an_interrupt_stops_the_cell():
    page = Page()
    page.run("def test_it(): raise KeyboardInterrupt")
    with pytest.raises(KeyboardInterrupt):
        run_pytest(page.cells.names["test_it"])


@pytest.mark.parametrize(
    ("arguments", "message"),
    [(["-q"], "pass a test function"), ([None], "not None"), ([lambda: 1], "must begin with")],
)
def test_other_arguments_are_rejected(arguments, message):
    with pytest.raises((TypeError, ValueError), match=message):
        run_pytest(*arguments)
