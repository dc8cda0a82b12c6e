"""Which students get a feedback page, and what an instructor's total replaces."""

from redislab.sheets.grader.grades import write_pages
from redislab.sheets.roster.classlist import Student
from redislab.sheets.submissions.records import Grade, Mark

MARKS = (Mark("cache", 2, 3),)


def test_page_exists_only_for_a_graded_notebook_or_an_override(tmp_path):
    (tmp_path / "sheet-1-cy.html").write_text("from an earlier run", encoding="utf-8")
    graded = Grade(Student("ada"), "1", 3, MARKS)
    overridden = Grade(Student("bo"), "1", 3, override=0)
    write_pages([graded, overridden, Grade(Student("cy"), "1", 3)], tmp_path)
    assert {path.name for path in tmp_path.glob("[!.]*")} == {"sheet-1-ada.html", "sheet-1-bo.html"}


def test_override_of_zero_replaces_the_marks():
    grade = Grade(Student("ada"), "1", 3, MARKS, override=0)
    assert (grade.points, grade.is_decided) == (0, True)


def test_grade_is_decided_only_if_every_question_is_overridden():
    fixed = (Mark("ring", 1, 1, overridden=True),)
    grades = [Grade(Student("ada"), "1", 4, marks) for marks in ((), MARKS + fixed, fixed)]
    assert [grade.is_decided for grade in grades] == [False, False, True]
