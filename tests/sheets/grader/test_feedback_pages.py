"""What a student's feedback page shows, and what an instructor's total replaces."""

from dataclasses import replace

import pytest

from redislab.i18n import tr, use_language
from redislab.sheets.grader.feedback import page
from redislab.sheets.grader.marks import Grade, Mark, Note
from redislab.sheets.roster.classlist import Student

MARKS = (Mark("cache", 2, 3),)


def test_every_kind_of_grade_has_a_page():
    graded = Grade(Student("ada"), "1", 3, MARKS)
    overridden = Grade(Student("bo"), "1", 3, override=0)
    missing = Grade(Student("cy"), "1", 3, is_missing=True)
    held = Grade(Student("di"), "1", 3).held_for("it may be Ada's file")
    ada, bo, cy, di = map(page, (graded, overridden, missing, held))
    assert "2 of 3 points" in ada
    assert "0 of 3 points" in bo
    assert "0 of 3 points" in cy
    assert "We received nothing" in cy
    assert "no grade yet" in di
    assert not any(each in di for each in ("points", "Ada"))


def test_override_of_zero_replaces_the_marks():
    grade = Grade(Student("ada"), "1", 3, MARKS, override=0)
    assert (grade.points, grade.is_decided) == (0, True)


def test_grade_is_decided_only_if_every_question_is_overridden():
    fixed = (Mark("ring", 1, 1, overridden=True),)
    grades = [Grade(Student("ada"), "1", 4, marks) for marks in ((), MARKS + fixed, fixed)]
    assert [grade.is_decided for grade in grades] == [False, False, True]


@pytest.mark.parametrize("language", ["en", "zh"])
def test_page_asks_for_a_review_only_of_what_is_still_open(language):
    with use_language(language):
        label = tr("Needs review by the instructor: {note}", note="")
        words = tr(
            "This answer could not be graded automatically. Your instructor has to review it."
        )
    marks = (Mark("cache", 0, 3, words=words, is_pending=True), Mark("memory", 0, 3))
    grade = Grade(Student("ada"), "1", 6, marks, language=language).held_for("Unclear.")
    grade = replace(grade, notes=tuple(Note("Unclear.", x.question, is_doubt=True) for x in marks))
    one_decided = replace(grade, marks=(marks[0], replace(marks[1], overridden=True)))
    pages = [page(each) for each in (grade, one_decided, replace(grade, holds=(), override=4))]
    assert [(each.count(label), words in each) for each in pages] == [
        (2, True),
        (1, True),
        (0, False),
    ]
