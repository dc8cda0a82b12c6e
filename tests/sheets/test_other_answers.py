"""Every code or configuration question tells plausible wrong answers from unusual right ones.

`other_answers/` has a file for each sheet. Its answers were written from the question's text alone.
Each is a cell that can use `given`; those of the drill can also use `best` and `behind`. A wrong
one must lose points or fail its audit. `audited` lists the editions in which it keeps full points.
"""

import re
from pathlib import Path

import pytest
import yaml

from redislab.sheets.audits import AUDITS
from redislab.sheets.catalog import SHEETS
from redislab.sheets.parsing.forms import Data, Program, Text
from tests.sheets.students import EDITIONS, cached_sheet
from tests.tiers import sweep

FOLDER = Path(__file__).parent / "other_answers"
ANSWERS = {
    (name, question): answers
    for name, entry in SHEETS.items()
    if (path := FOLDER / f"{entry.file}.yml").exists()
    for question, answers in yaml.safe_load(path.read_text(encoding="utf-8")).items()
}
QUESTIONS = [
    (name, edition, question.name)
    for name, edition in EDITIONS
    for question in SHEETS[name].questions(edition)
    if isinstance(question.form, Data | Program | Text)
]
CASES = [
    (name, edition, question, at)
    for name, edition, question in QUESTIONS
    for at in range(len(ANSWERS.get((name, question), ())))
]
AUDITED = [
    case for case in CASES if case[1] in ANSWERS[case[0], case[2]][case[3]].get("audited", ())
]


def value_of(sheet, question, code):
    names = {"given": sheet.given(question)}
    if question == "drill":
        steps = sheet.solved(question).answer
        names["best"] = re.search(r"promote (\S+)", steps)[1]
        names["behind"] = re.findall(r"follow (\S+)", steps)
    exec(code, names)
    return names[question]


def test_every_question_has_three_wrong_answers_and_a_right_one():
    assert {(name, question) for name, _, question in QUESTIONS} == set(ANSWERS)
    for question, answers in ANSWERS.items():
        right = sum(each.get("right", False) for each in answers)
        assert right >= 1, question
        assert len(answers) - right >= 3, question


def test_every_audit_has_an_answer_that_only_it_catches():
    assert {(name, question) for name, _, question, _ in AUDITED} == set(AUDITS)


@pytest.mark.end_to_end
@pytest.mark.parametrize(
    ("name", "edition", "question", "at"),
    sweep(CASES, always={(case[0], *case[2:]): case for case in AUDITED}.values()),
)
def test_other_answer_is_judged_correctly(name, edition, question, at):
    sheet, answer = cached_sheet(name, 4711, edition), ANSWERS[name, question][at]
    value = value_of(sheet, question, answer["code"])
    verdict = sheet.judge(question, value)
    assert verdict.is_understood, verdict.words
    if answer.get("right"):
        assert (verdict.share, sheet.audit(question, value)) == (1, ""), verdict.words
    elif edition in answer.get("audited", ()):
        assert verdict.share == 1, "a question that was handed out keeps its points"
        assert answer["says"] in sheet.audit(question, value)
    else:
        assert verdict.share < 1


@pytest.mark.end_to_end
@pytest.mark.parametrize("student", sweep(range(2), always=[0]))
@pytest.mark.parametrize(
    ("name", "edition", "question"), [each for each in QUESTIONS if each[::2] in AUDITS]
)
def test_our_solution_passes_its_audit(name, edition, question, student):
    sheet = cached_sheet(name, student, edition)
    answer = sheet.solved(question).answer
    if isinstance(sheet.question(question).form, Program):
        answer = value_of(sheet, question, f"import time, redis\n{answer}")
    assert sheet.audit(question, answer) == ""
