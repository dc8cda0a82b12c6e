"""An answer that is still as it was handed out counts as not answered."""

import ast

import pytest

from redislab.sheets.catalog import SHEETS
from redislab.sheets.handout import notebooks
from redislab.sheets.sheet import Sheet


def untouched_texts(entry, sheet):
    """Yield the name and the value of each answer whose starter code assigns a text."""
    for cell in notebooks.for_student(entry, sheet)["cells"]:
        if cell["cell_type"] == "code":
            match ast.parse(notebooks.text_of(cell)).body:
                case [ast.Assign([ast.Name(name)], ast.Constant(str(text)))]:
                    yield name, text


def test_untouched_text_is_not_answered_and_earns_no_points():
    results = []
    for name, entry in SHEETS.items():
        sheet = Sheet(name)
        for question, text in untouched_texts(entry, sheet):
            results.append((sheet.check(question, text).state, sheet.judge(question, text).share))
    assert len(results) >= 7
    assert set(results) == {("not answered", 0)}


@pytest.mark.parametrize("answer", [7, ["maxmemory", 1]])
def test_configuration_that_is_no_text_has_the_wrong_form(answer):
    assert Sheet("1").check("cache", answer).state == "wrong form"
