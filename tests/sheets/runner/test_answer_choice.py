"""Which of a variable's values counts as the answer, and how it compares with the solution."""

import pytest

from redislab.sheets.parsing.forms import Number
from redislab.sheets.questions import Mistake, Solution, compare
from redislab.sheets.runner.answers import choose_answer
from redislab.sheets.runner.sandbox import Value

CODE_CELLS = 5


def recovered(answer, cell):
    return Value(answer, cell, is_recovered=True)


@pytest.mark.parametrize(
    ("values", "answer", "rival"),
    [
        ([Value(1, 0), Value(0, 0)], 0, None),
        ([Value(1, 0), Value(2, 0), Value(3, 1)], 3, 2),
        ([Value(1, 0), Value("1 s", 1)], "1 s", None),
        ([Value(0, 0), Value(None, 1), Value(9, 2, is_starter=True)], 0, None),
        ([Value(1, 0), Value([2], 1)], 1, None),
        ([Value(1, 0), Value(2, 1, is_leftover=True)], 1, 2),
        ([Value(2, 1, is_leftover=True)], 2, None),
        ([Value([1], 0), Value([2], 1), Value(None, 2)], [2], None),
        ([Value(1, 0), recovered(2, 1)], 1, None),
        ([recovered(1, 4), recovered(2, 4), recovered(3, CODE_CELLS)], 2, None),
        ([recovered(1, 3), recovered(2, 4)], None, 2),
    ],
)
def test_last_deliberate_answer_counts(values, answer, rival):
    chosen = choose_answer("x", Number("s"), values, CODE_CELLS)
    assert [each and each.answer for each in (chosen.value, chosen.rival)] == [answer, rival]


@pytest.mark.parametrize(
    ("unit", "answer", "share", "words"),
    [
        ("s", 22, 1, "Right"),  # 10% is more than the absolute tolerance
        ("s", 17.9, 0, "not the right answer"),
        ("s", 3, 1, "Right"),  # the absolute tolerance is more than 10% of the other solution
        ("s", 3.1, 0, "not the right answer"),
        ("s", 40, 0, "Doubled"),
        ("s", 20_000, 0, "right in milliseconds"),
        ("ms", 0.02, 0, "right in seconds"),
    ],
)
def test_answer_is_compared_within_the_larger_tolerance(unit, answer, share, words):
    solution = Solution(20, also=(2,), mistakes=(Mistake(40, "Doubled."),))
    verdict = compare(Number(unit, within=1, share=0.1), answer, solution)
    assert verdict.share == share
    assert words in verdict.words
