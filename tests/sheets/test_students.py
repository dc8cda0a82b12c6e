"""Fifty students get distinct exercise sheets, and the solutions are correct for all of them."""

from itertools import combinations

import pytest

from redislab.sheets.catalog import SHEETS
from redislab.sheets.questions import matches
from tests.sheets.students import EDITIONS, cached_sheet, sheet_of, solutions, unanswered
from tests.tiers import sweep

STUDENT_COUNT = 50


@pytest.mark.parametrize("name", SHEETS)
def test_no_two_students_have_the_same_numbers(name):
    sheets = [sheet_of(name, student) for student in range(STUDENT_COUNT)]
    for question in SHEETS[name].questions():
        visible = [
            {k: v for k, v in sheet.numbers(question.name).items() if not k.startswith("_")}
            for sheet in sheets
        ]
        same = [pair for pair in combinations(visible, 2) if pair[0] == pair[1]]
        assert not any(same), question.name


@pytest.mark.end_to_end
@pytest.mark.parametrize("student", sweep(range(STUDENT_COUNT), always=[0]))
@pytest.mark.parametrize(("name", "edition"), sweep(EDITIONS, always=dict(EDITIONS).items()))
def test_the_solutions_get_full_points(name, edition, student):
    sheet = cached_sheet(name, student, edition)
    verdicts = {
        question: sheet.judge(question, answer) for question, answer in solutions(sheet).items()
    }
    assert {name: v for name, v in verdicts.items() if v.share < 1} == {}, student
    for question in sheet.questions.values():
        solved = sheet.solved(question.name)
        if solved.seen is not None:
            assert matches(question.form, solved.seen, solved.answer)


@pytest.mark.parametrize("name", SHEETS)
def test_an_unanswered_sheet_gets_nothing(name):
    sheet = sheet_of(name, "nobody")
    shares = {each: sheet.judge(each, answer).share for each, answer in unanswered(sheet).items()}
    assert shares == dict.fromkeys(shares, 0.0)
