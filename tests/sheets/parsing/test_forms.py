"""Parsing exercise sheet answers as students type them."""

from decimal import Decimal
from fractions import Fraction

import pytest
from hypothesis import given
from hypothesis import strategies as st

from redislab.sheets.catalog import SHEETS
from redislab.sheets.parsing.forms import Choice, FormError, Name, Number, Text
from tests.sheets.students import EDITIONS

SECONDS_FORM, MS_FORM = Number("s"), Number("ms")
WRITES_FORM, BYTES_FORM = Number("writes", share=0.3, whole=True), Number("bytes", whole=True)
PORT_FORM = Number("port", whole=True)
CHOICE_FORM = Choice({"up": "It stays up.", "down": "It goes down."})
NUMBER_FORMS = {
    question.form
    for name, edition in EDITIONS
    for question in SHEETS[name].questions(edition)
    if isinstance(question.form, Number)
}


@pytest.mark.parametrize(
    ("form", "answer", "read"),
    [
        *(
            (SECONDS_FORM, each, 13)
            for each in ("13 seconds", "13s", "13 sec.", "about 13 s", "~13")
        ),
        *((SECONDS_FORM, each, 13) for each in ("\uff11\uff13", "13000 ms", Decimal(13), b"13")),
        *((SECONDS_FORM, each, 7.5) for each in ("7,5 s", "7.5", Fraction(15, 2), "0.125 min")),
        (SECONDS_FORM, ".5", 0.5),
        (MS_FORM, "0,125", 0.125),
        (MS_FORM, "8 s", 8000),
        (MS_FORM, "2,264 ms", 2264),
        (WRITES_FORM, "36,844 pages (90%)", 36_844),
        (BYTES_FORM, "1961*928 = 1819808", 1_819_808),
        (MS_FORM, "8000 milliseconds", 8000),
        (WRITES_FORM, 93.3, 93.3),
        *(
            (WRITES_FORM, each, 1250)
            for each in ("1,250 writes", "1 250 orders", "1.25k", "1.25e3")
        ),
        *((WRITES_FORM, each, 1_200_000) for each in ("1.2 million writes", "1.200.000")),
        (BYTES_FORM, "1mb", 2**20),
        (BYTES_FORM, "1 MB", 10**6),
        (Number("kB"), "2.3 MB", 2300),
        (Number("requests a second"), "900/s", 900),
        *(
            (PORT_FORM, each, 7002)
            for each in ("7002", "port 7002", "127.0.0.1:7002", "redis-7002")
        ),
    ],
)
def test_numbers_are_parsed_with_units_and_separators(form, answer, read):
    assert form.read(answer) == pytest.approx(read)


@pytest.mark.parametrize(
    ("form", "answer", "cause"),
    [
        (SECONDS_FORM, "13 writes", "must be in s"),
        (WRITES_FORM, "13 seconds", "must be in writes"),
        (SECONDS_FORM, "12 or 13", "not a number"),
        (SECONDS_FORM, "12-13", "not a number"),
        (SECONDS_FORM, "1,250", "two ways"),
        (SECONDS_FORM, (7, 3), "write 7.3"),
        (SECONDS_FORM, 10**400, "too large"),
        (PORT_FORM, 7002.5, "whole number"),
        (CHOICE_FORM, "a or b", "a letter"),
        (CHOICE_FORM, "a) It goes down.", "a letter"),
    ],
    ids=lambda each: str(each)[:20],
)
def test_ambiguous_answer_is_rejected_with_the_cause(form, answer, cause):
    with pytest.raises(FormError, match=cause):
        form.read(answer)


def test_choices_and_names_ignore_surrounding_punctuation():
    for answer in ("B", "(b)", "b.", "option b", "b) It goes down.", "b) It goes", "it goes down"):
        assert CHOICE_FORM.read(answer) == "down"
    assert Name("a server").read(" `Basil`. ") == "basil"
    assert Text("names").read(["a", "b"]) == "a\nb\n"


def test_formatted_numbers_parse_back_to_the_same_value():
    for form in NUMBER_FORMS:
        assert form.read(form.show(750)) == 750, form


@given(
    st.sampled_from([SECONDS_FORM, WRITES_FORM, BYTES_FORM, PORT_FORM]),
    st.text("0123456789.,e-: kmsB/(", max_size=9),
)
def test_any_text_gives_a_number_or_a_form_error(form, text):
    try:
        number = form.read(text)
    except FormError:
        return
    assert isinstance(number, float)
