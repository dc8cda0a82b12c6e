"""Regression tests that exercise sheets already handed out keep their numbers and answers.

An edition is a published version of a sheet's questions (`redislab/sheets/catalog.py`). `frozen/`
has a solved sheet of each edition, with literal answers. If one loses points here, a change has
altered that edition's numbers or answers: keep the old question, and put the new one into a new
edition.

`python -m tests.sheets.test_frozen_editions` writes the sheets that are missing from `frozen/`.
"""

import json
import re

import pytest

from redislab.sheets import Sheet
from redislab.sheets.catalog import SHEETS
from redislab.sheets.handout import notebooks
from redislab.sheets.parsing.forms import Choice, Program
from redislab.sheets.submissions.submission import read
from redislab.worlds.address_plans import LOOPBACK, current_plan
from redislab.worlds.sim import network
from tests.conventions.source_files import ROOT
from tests.sheets.students import EDITIONS, sheet_of

FROZEN_SHEETS = ROOT / "tests" / "sheets" / "frozen"


def frozen_sheet_path(name, edition):
    return FROZEN_SHEETS / f"sheet-{name}-edition-{edition}.json"


@pytest.mark.end_to_end
@pytest.mark.parametrize(("name", "edition"), EDITIONS)
def test_frozen_sheet_still_earns_full_points(name, edition, monkeypatch):
    plans, create = [], network.Network.__init__

    def record_plan(self, *arguments, **keywords):
        create(self, *arguments, **keywords)
        plans.append(self.plan)

    monkeypatch.setattr(network.Network, "__init__", record_plan)
    work = read(frozen_sheet_path(name, edition))
    assert (work.sheet, work.edition) == (name, edition)
    sheet = Sheet(work.sheet, student=work.student, seed=work.seed, edition=work.edition)
    names = {}
    for cell in work.cells:
        if "sheet.check" not in cell and "board" not in cell:
            exec(cell, names)
    shares = {each: sheet.judge(each, names[each]).share for each in sheet.questions}
    assert shares == dict.fromkeys(shares, 1.0)
    assert set(plans) == {LOOPBACK}


@pytest.mark.parametrize("edition", [1, 2])
def test_lab_of_a_hands_on_question_has_the_address_that_was_handed_out(edition):
    view = Sheet("3", edition=edition).stage("drill")
    with view.watch.lab as lab:
        assert {node.host for node in lab.nodes.values()} == {"127.0.0.1"}
    view.close()
    assert current_plan() != LOOPBACK


@pytest.mark.parametrize(("name", "edition"), EDITIONS)
def test_frozen_sheet_still_shows_the_same_numbers(name, edition):
    frozen = json.loads(frozen_sheet_path(name, edition).read_text(encoding="utf-8"))
    metadata = frozen["metadata"]["redislab"]
    sheet = Sheet(name, student=metadata["student"], seed=metadata["seed"], edition=edition)
    assert numbers_in(notebooks.for_student(SHEETS[name], sheet)) == numbers_in(frozen)


@pytest.mark.parametrize(("name", "edition"), EDITIONS)
def test_choice_copied_from_a_frozen_sheet_still_means_the_same_letter(name, edition):
    frozen = json.loads(frozen_sheet_path(name, edition).read_text(encoding="utf-8"))
    text = "\n".join(map(notebooks.text_of, frozen["cells"]))
    printed = re.findall(r"^- \*\*([a-h])\*\* (.*)", text, re.MULTILINE)
    forms = [each.form for each in SHEETS[name].questions(edition) if isinstance(each.form, Choice)]
    options = [(form, option) for form in forms for option in form.options]
    for (form, option), (letter, old) in zip(options, printed, strict=True):
        for answer in (letter, old, f"{letter}) {old}", f"{letter}: {old[:20]}…"):
            assert form.read(answer) == option
        assert form.read(form.options[option]) == option


def numbers_in(notebook):
    texts = [notebooks.text_of(each) for each in notebook["cells"] if each["cell_type"] != "code"]
    return re.findall(r"\d+", "".join(text for text in texts if text.startswith("## ")))


def write_frozen_sheet(name, edition):
    """Save a sheet from the current code, with the correct answers filled in."""
    sheet = sheet_of(name, "a student of today", edition)
    notebook = notebooks.for_student(SHEETS[name], sheet)
    for cell in notebook["cells"]:
        if question := notebooks.question_of(cell):
            answer = sheet.solved(question).answer
            is_program = isinstance(sheet.question(question).form, Program)
            code = f"import time\n\nimport redis\n{answer}" if is_program else answer
            notebooks.set_text(cell, code if is_program else f"{question} = {answer!r}")
    text = re.sub(r"git clone \S+", "git clone ADDRESS", notebooks.dumps(notebook))
    frozen_sheet_path(name, edition).write_text(text, encoding="utf-8")


if __name__ == "__main__":
    for each in EDITIONS:
        if not frozen_sheet_path(*each).exists():
            write_frozen_sheet(*each)
