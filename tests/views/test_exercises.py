"""Exercise checkers turn placeholders, wrong answers and exceptions into feedback."""

import pytest

from redislab.views import exercise, require
from redislab.views.exercises import round_away


@exercise
def check_doubling(double):
    require(callable(double), "Pass the function itself, not <its result>.")
    require(double(2) == 4, f"double(2) is {double(2)}, not 4.")
    return "It doubles."


def empty_body(number): ...


def test_a_right_answer_gets_the_checkers_sentence():
    assert repr(check_doubling(lambda number: number * 2)) == "Correct. It doubles."


def test_a_wrong_answer_gets_the_first_failed_requirement():
    assert repr(check_doubling(lambda number: number + 1)) == "Not yet. double(2) is 3, not 4."


@pytest.mark.parametrize("answer", [..., "", " ", [1, ...], {"a": ...}, lambda _: ..., empty_body])
def test_a_placeholder_is_not_checked(answer):
    assert check_doubling(answer).outcome == "not answered"


def test_a_placeholder_that_the_compiler_drops_is_found():
    def double(number):
        result = number * 2  # the compiler keeps a function's first constant, even if it is unused
        if ...:
            return result
        return 0

    assert ... not in double.__code__.co_consts
    assert check_doubling(double).outcome == "not answered"


def test_dots_in_text_and_types_are_not_placeholders():
    def double(number: int | tuple[int, ...]):
        """Double it, if ...: and so on..."""
        return number * 2  # or ...

    assert check_doubling(double).outcome == "right"


def test_an_exception_names_the_readers_function_and_line():
    def double(number):
        return number / 0

    feedback = check_doubling(double)
    assert feedback.outcome == "wrong"
    assert feedback.message.startswith("double() raised ZeroDivisionError")
    assert feedback.message.endswith(": return number / 0")


def test_messages_are_escaped():
    assert "&lt;its result&gt;" in check_doubling(4)._repr_html_()


@pytest.mark.parametrize(
    ("value", "limit", "digits", "expected"),
    [
        (0.946, 0.95, 2, 0.94),
        (1.79, 1.8, 1, 1.7),
        (8.02, 8, 1, 8.1),
        (12.45, 12.4, 0, 13),
        (8, 8, 1, 8),
        (7.26, 8, 1, 7.3),
        (8.74, 8, 1, 8.7),
    ],
)
def test_a_rounded_number_stays_on_its_side_of_the_limit(value, limit, digits, expected):
    assert round_away(value, limit=limit, digits=digits) == expected
