"""The table of exercise sheet grades and the results per question."""

import csv

from redislab.sheets.classlist import Student
from redislab.sheets.grades import as_text, by_question, page, question_table, safe_filename, table
from redislab.sheets.records import Grade, Mark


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
    copier = Grade(Student("1"), "1", 3, marks, remarks=("copied from Ada",), held=True)
    unreadable = Grade(Student("2"), "1", 3, remarks=("damaged",), held=True)
    assert table([copier, unreadable]).splitlines()[1:] == [
        "1,,1,2,3,2,NEEDS REVIEW: copied from Ada",
        "2,,1,,3,,NEEDS REVIEW: damaged",
    ]
    assert table([copier], plain=True).splitlines()[1].startswith("1,,1,,3,,")
    assert "Ada" not in page(copier)


def test_results_per_question_count_only_graded_notebooks():
    def make_grade(points, answer, **more):
        return Grade(Student("1"), "1", 4, (Mark("cache", points, 4, answer),), **more)

    grades = [
        make_grade(4, "x"),
        make_grade(1, "x"),
        make_grade(0, "x"),
        make_grade(0, ""),
        make_grade(4, "x", held=True),
    ]
    results = by_question([*grades, Grade(Student("2"), "1", 4)])
    assert question_table(results, separator=";").splitlines()[1:] == ["1;1;cache;1,25;4;1;1;1;1"]
