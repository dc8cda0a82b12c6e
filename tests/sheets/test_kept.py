"""Regression tests that sheets already handed out keep their numbers and answers.

`kept/` has a solved sheet of each edition, with literal answers. If one loses points here, a change
has altered that edition's numbers or answers: keep the old question, and put the new one into a new
edition (`redislab/sheets/catalog.py`).

`python -m tests.sheets.test_frozen_editions` writes the missing sheets.
"""

import json
import re

import pytest

from redislab.sheets import Sheet, notebooks
from redislab.sheets.catalog import SHEETS
from redislab.sheets.forms import Program
from redislab.sheets.handedin import read
from tests.sheets.classes import EDITIONS, sheet_of
from tests.tidy.tree import ROOT

KEPT = ROOT / "tests" / "sheets" / "kept"


def path_of(name, edition):
    return KEPT / f"sheet-{name}-edition-{edition}.json"


@pytest.mark.turns(3)
@pytest.mark.parametrize(("name", "edition"), EDITIONS)
def test_a_kept_sheet_has_its_points(name, edition):
    work = read(path_of(name, edition))
    assert (work.sheet, work.edition) == (name, edition)
    sheet = Sheet(work.sheet, student=work.student, seed=work.seed, edition=work.edition)
    names = {}
    for cell in work.cells:
        if "sheet.check" not in cell and "board" not in cell:
            exec(cell, names)
    shares = {each: sheet.judge(each, names[each]).share for each in sheet.questions}
    assert shares == dict.fromkeys(shares, 1.0)


@pytest.mark.turns(3)
@pytest.mark.parametrize(("name", "edition"), EDITIONS)
def test_a_kept_sheet_still_shows_the_same_numbers(name, edition):
    kept = json.loads(path_of(name, edition).read_text(encoding="utf-8"))
    about = kept["metadata"]["redislab"]
    sheet = Sheet(name, student=about["student"], seed=about["seed"], edition=edition)
    assert numbers_in(notebooks.for_student(SHEETS[name], sheet)) == numbers_in(kept)


def numbers_in(notebook):
    texts = [notebooks.text_of(each) for each in notebook["cells"] if each["cell_type"] != "code"]
    return re.findall(r"\d+", "".join(text for text in texts if text.startswith("## ")))


def write(name, edition):
    """Save a sheet from the current code, with the correct answers filled in."""
    sheet = sheet_of(name, "a student of today", edition)
    made = notebooks.for_student(SHEETS[name], sheet)
    for cell in made["cells"]:
        if question := notebooks.question_of(cell):
            answer = sheet.solved(question).answer
            is_program = isinstance(sheet.question(question).form, Program)
            code = f"import time\n\nimport redis\n{answer}" if is_program else answer
            notebooks.put(cell, code if is_program else f"{question} = {answer!r}")
    text = notebooks.dumps(made).replace(notebooks.repository(), "ADDRESS")
    path_of(name, edition).write_text(text, encoding="utf-8")


if __name__ == "__main__":
    for each in EDITIONS:
        if not path_of(*each).exists():
            write(*each)
