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


FAILURES = """
import os, sys
import pytest

test_data = [1]

class TestElse:
    def test_it(self): assert False

def helper():
    raise ValueError(object())

def hidden():
    __tracebackhide__ = True
    raise AssertionError("my words")

@pytest.fixture
def breaks_later():
    yield
    raise OSError

def test_helper():
    helper()

def test_hidden():
    hidden()

def test_setup(missing): pass

def test_teardown(breaks_later): pass

def test_skipped(): pytest.skip()

def test_text(): raise ValueError("assert nothing")

def test_isolated():
    assert test_data and sys.dont_write_bytecode and "CI" not in os.environ
    assert os.environ["COLUMNS"] == "78" and __name__ == "test_cell"
"""


def test_each_failure_has_its_message_and_its_line_in_the_cell(monkeypatch):
    monkeypatch.setenv("CI", "1")
    monkeypatch.setattr(sys, "dont_write_bytecode", False)
    page = Page()
    page.run(FAILURES)
    names = ("helper", "hidden", "setup", "teardown", "skipped", "text", "isolated")
    run = run_pytest(*(page.cells.names[f"test_{name}"] for name in names))
    assert run.passed == ("test_teardown", "test_isolated")
    assert run.located == {
        "test_helper": "helper() failed in line 11 (`raise ValueError(object())`):"
        " ValueError: <object object>",
        "test_hidden": "test_hidden() failed in line 26 (`hidden()`): AssertionError: my words",
        "test_setup": "test_setup() in line 28 could not run: fixture 'missing' not found",
        "test_teardown": "breaks_later() failed in line 20 (`raise OSError`): OSError",
        "test_text": 'test_text() failed in line 34 (`def test_text(): raise ValueError("assert'
        ' nothing")`): ValueError: assert nothing',
    }
    assert repr(run) == run.output
    with pytest.raises(AttributeError):
        run.passed = ()


def test_the_last_seed_fails_if_none_has_called_the_fault():
    page = Page()
    page.run("def test_it(freeze): pass")
    run = run_pytest(page.cells.names["test_it"], "--redislab-topology=single --redislab-seeds=2")
    assert run.passed == ("test_it[seed0]",)
    assert "never calls it" in run.failed["test_it[seed1]"]
    assert run.located.keys() == run.failed_in.keys() == run.failed.keys()
