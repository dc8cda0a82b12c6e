"""The table of exercise sheet grades and the results per question."""

import csv
import io
from pathlib import Path

from redislab.sheets.catalog import SHEETS
from redislab.sheets.cli.report import summary
from redislab.sheets.grader.feedback import page
from redislab.sheets.grader.grades import (
    as_text,
    by_question,
    question_table,
    table,
)
from redislab.sheets.grader.marks import Grade, Mark, Note
from redislab.sheets.grader.results import Outcome, finalize_grades, versions_of
from redislab.sheets.roster.classlist import Student
from redislab.sheets.submissions.file_names import safe_filename
from redislab.sheets.submissions.overrides import Overrides
from redislab.sheets.submissions.records import Flag, SubmissionBatch, Task
from redislab.sheets.submissions.submission import Submission


def test_grade_table_escapes_formulas_and_leading_zeros():
    students = [Student("0042", '=HYPERLINK("x")'), Student("7", "@Bo"), Student("1e5", "Cy")]
    text = table([Grade(each, "1", 20) for each in students], separator=";")
    rows = list(csv.reader(text.splitlines(), delimiter=";"))
    assert rows[1][:2] == ['="0042"', '="=HYPERLINK(""x"")"']
    assert rows[2][:2] == ["7", '="@Bo"']
    assert rows[3][0] == '="1e5"'
    assert as_text("Jean-Luc") == "Jean-Luc"
    plain = table([Grade(students[0], "1", 20)], plain=True)
    assert plain.splitlines()[1].startswith("0042,")


def test_pages_and_file_names_sanitize_student_names():
    grade = Grade(Student("../a<b>", "<script>"), "1", 20)
    assert "<script>" not in page(grade)
    assert "/" not in safe_filename(grade.student.id)
    assert safe_filename("a b") != safe_filename("a/b")


def test_held_grade_is_not_exported_as_zero_and_remarks_stay_private():
    marks = (Mark("request", 2, 3),)
    copier = Grade(Student("1"), "1", 3, marks).held_for("copied from Ada")
    unreadable = Grade(Student("2"), "1", 3).held_for("damaged")
    assert table([copier, unreadable]).splitlines()[1:] == [
        "1,,1,2,3,2,,,NEEDS REVIEW: copied from Ada",
        "2,,1,,3,,,,NEEDS REVIEW: damaged",
    ]
    assert table([copier], plain=True).splitlines()[1].startswith("1,,1,,3,,")
    assert "Ada" not in page(copier)


def test_lateness_stays_text_and_leaves_the_last_columns_in_place():
    grades = [Grade(Student("1"), sheet, 3, file="x.ipynb") for sheet in "12"]
    assert table(grades, {("2", Student("1")): "=late"}).splitlines() == [
        "student,name,sheet,points,of,late,file,notes",
        "1,,1,0,3,,x.ipynb,",
        '1,,2,0,3,"=""=late""",x.ipynb,',
    ]


def test_late_students_are_counted():
    batch, grades = small_class()
    batch.late[Student("bo")] = "2 hours late"
    assert "1 student handed in late: bo." in summary([Outcome(batch, grades)], "x.csv")


def test_results_per_question_count_only_graded_notebooks():
    def make_grade(points, answer, **more):
        return Grade(Student("1"), "1", 4, (Mark("cache", points, 4, answer),), **more)

    grades = [
        make_grade(4, "x"),
        make_grade(1, "x"),
        make_grade(0, "x"),
        make_grade(0, ""),
        make_grade(4, "x", holds=(Note("Unclear."),), open_questions=("cache",)),
    ]
    results = by_question([*grades, Grade(Student("2"), "1", 4)])
    assert question_table(results, separator=";").splitlines()[1:] == ["1;1;cache;1,25;4;1;1;1;1;1"]


def small_class(overrides=None):
    """Return the batch and the grades of three students, who have a point for every question."""
    notes = {
        "ann": (),
        "bo": (
            Note("Question 2 (joined): Unclear.", "joined", is_doubt=True),
            Note("A cell\nfailed."),
        ),
        "cy": (),
    }
    batch, graded = SubmissionBatch("5", 2), []
    marks = tuple(Mark(each.name, 1, each.points, "x") for each in SHEETS["5"].questions(2))
    for name, own in notes.items():
        work = Submission(Path(name), (), sheet="5", edition=2, student=name, seed="")
        batch.students.append(Student(name))
        batch.tasks.append(Task(work, Student(name), "", name=name))
        graded.append(Grade(Student(name), "5", sum(x.possible for x in marks), marks, name, own))
    batch.flags += [
        Flag(Student("bo"), "another edition"),
        Flag(Student("cy"), "=copy.ipynb may be a copy", "always"),
    ]
    return batch, finalize_grades(batch, versions_of(batch, graded), overrides=overrides)


def test_a_question_counts_every_final_answer_to_it(tmp_path):
    def counts(*rows):
        path = tmp_path / "overrides.csv"
        path.write_text("\n".join(["student,sheet,question,points,reason", *rows]), "utf-8")
        results = by_question(small_class(Overrides(path))[1])[:2]
        return [(each.mean, each.full + each.partial, each.review) for each in results]

    assert counts() == [(1, 2, 1), (1, 1, 2)]
    assert counts("bo,5,2,2,Right") == [(1, 2, 1), (1.5, 2, 1)]
    assert counts("cy,5,,6,Own work") == [(1, 3, 0), (1, 2, 1)]
    assert counts("bo,5,,7,Oral exam") == counts(), "a total doesn't judge the unclear answer"
    assert (
        question_table(by_question(small_class()[1][2:])).splitlines()[1].endswith(",,2,0,0,0,0,1")
    )


def test_decisions_come_before_remarks_with_one_item_on_each_line():
    batch, grades = small_class()
    rows = csv.DictReader(io.StringIO(table(grades), newline=""))
    assert [row["notes"].splitlines() for row in rows] == [
        [],
        ["NEEDS REVIEW: Question 2 (joined): Unclear.", "another edition", "A cell failed."],
        ["NEEDS REVIEW: =copy.ipynb may be a copy"],
    ]
    remarks, _, needed = "\n".join(summary([Outcome(batch, grades)], "x.csv")).partition(
        "Needs your attention"
    )
    assert "another edition" in remarks
    assert "another edition" not in needed
    assert "bo has no grade yet:\n      Question 2 (joined): Unclear.\n" in needed
    assert "bo,5,2,POINTS,bo,REASON" in needed
    formula = Grade(Student("1"), "5", 15, remarks=(Note("=x.ipynb is late"), Note("too")))
    assert table([formula]).endswith('"=""=x.ipynb is late too"""\r\n')
