"""What the marks of an instructor's own questions tell the instructor, and what they hold."""

from dataclasses import replace

import pytest

from redislab.sheets.grader.marks import FailedTest
from redislab.sheets.own.reading import read_own_sheet
from redislab.sheets.parsing.forms import TEXT_MAX
from tests.sheets.own.hand_ins import handed_out, marks_of
from tests.sheets.own.own_notebooks import answer, check, edit, hidden, top, words, write

pytestmark = pytest.mark.end_to_end


@pytest.fixture
def marks(tmp_path):
    def mark(cells, **answers):
        own = read_own_sheet(write([*top(), *cells], tmp_path / "quiz.ipynb"))
        return marks_of(own, edit(handed_out(own), **answers))

    return mark


def test_only_the_instructor_learns_why_each_test_failed(marks):
    cells = [
        answer("x", "x = 2"),
        check("passes", "assert x"),
        check("unseen", hidden("y = 2\nassert x == y, 'SECRET' * 999")),
        check("partly", hidden("x / 2 + 0.25")),
    ]
    ((mark, doubt),) = marks(cells, x="x = 1")
    unseen, partly = mark.failed_tests
    assert (unseen.cell, unseen.line) == ("unseen", "assert x == y, 'SECRET' * 999")
    assert unseen.message.startswith("AssertionError: SECRET")
    assert len(unseen.message) <= 300
    assert partly == FailedTest("partly", "", "It gave 0.75 of 1 points")
    assert "SECRET" not in f"{replace(mark, failed_tests=())} {doubt}"


def test_failed_test_names_the_error_of_the_answer(marks):
    ((mark, _),) = marks([answer("x", "x = 2"), check("t", "assert x")], x="x = 1 / 0")
    assert mark.failed_tests[0].message == (
        "NameError: name 'x' is not defined"
        " (after the student's cell failed with ZeroDivisionError: division by zero)"
    )


def test_answer_in_words_is_kept_whole(marks):
    long = "word " * (TEXT_MAX // 4) + "end"
    found = marks([words(name, "Because.") for name in "abc"], a=long, b=" \n")
    assert [mark.in_words for mark, _ in found] == [long, "", ""]


def test_partial_credit_stays_within_the_points_of_its_test(marks):
    cells = [answer("x", "x = 1"), check("up", "x"), check("down", "2 - x", 2)]
    ((mark, _),) = marks(cells, x="x = 9")
    assert mark.points == 1


def test_number_with_a_unit_or_commas_is_held_but_a_wrong_answer_is_not(marks):
    # The solution, the student's answer, and whether it is held.
    cases = [
        ("144.67", "'144.67 MB'", True),
        ("12000", "'约1.2万次'", True),
        ("5616971", "5,616,971", True),
        ("144.67", "150", False),
        ("'7 MB'", "'8 MB'", False),
        ("1, 2", "2, 1", False),
    ]
    cells = []
    for at, (right, _, _) in enumerate(cases):
        cells += [answer(f"q{at}", f"x = {right}"), check(f"t{at}", f"assert x == ({right})")]
    found = marks(cells, **{f"q{at}": f"x = {each[1]}" for at, each in enumerate(cases)})
    assert [("plain number" in doubt, x.points) for x, doubt in found] == [(x[2], 0) for x in cases]
