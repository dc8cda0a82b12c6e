"""Matching hand-ins to students, and the table of grades."""

import csv
import os

from redislab.sheets import notebooks
from redislab.sheets.catalog import entry
from redislab.sheets.classlist import Student
from redislab.sheets.grades import as_text, file_part, page, table
from redislab.sheets.grading import Grade, graded, sort_out
from redislab.sheets.sandbox import Limits
from tests.sheets.classes import KEY, sheet_of

QUICK = Limits(seconds=600, cell_seconds=3)
ANN, BO = Student("4711", "Ann"), Student("4712", "Bo")


def notebook_of(student, **answers):
    """A sheet 1 as a student hands it in, with the texts of some answers."""
    made = notebooks.for_student(entry("1"), sheet_of("1", student))
    for cell in made["cells"]:
        if (name := notebooks.question_of(cell)) in answers:
            notebooks.put(cell, answers[name])
    return made


def right(student, name):
    """A line with the right answer."""
    return f"{name} = {sheet_of('1', student).solved(name).answer!r}"


def grade_of(folder, made, student=ANN, **options):
    path = folder / f"sheet-1-{student.id}.ipynb"
    path.write_text(notebooks.dumps(made), encoding="utf-8")
    (task,) = sort_out(folder, KEY, [ANN, BO]).tasks
    return graded(task, QUICK, [folder], **options)


def test_a_copied_sheet_is_judged_by_the_numbers_of_who_hands_it_in(tmp_path):
    made = notebook_of(4711, received=right(4711, "received"))
    grade = grade_of(tmp_path, made, BO)
    assert grade.student == BO
    assert grade.points == 0
    assert "this is the sheet of 4711" in grade.notes[0]


def test_the_latest_of_two_files_counts_and_strangers_are_named(tmp_path):
    for number, name in enumerate(("old/a.ipynb", "new/a.ipynb")):
        path = tmp_path / name
        path.parent.mkdir()
        path.write_text(notebooks.dumps(notebook_of(4711)), encoding="utf-8")
        os.utime(path, (1000 + number, 1000 + number))
    (tmp_path / "who.ipynb").write_text(notebooks.dumps(notebook_of(99)), encoding="utf-8")
    pile = sort_out(tmp_path, KEY, [ANN, BO])
    assert [task.work.path.parent.name for task in pile.tasks] == ["new"]
    assert "old/a.ipynb is older" in pile.tasks[0].notes[0]
    assert "no student '99'" in pile.strays["who.ipynb"]


def test_a_spreadsheet_shows_names_and_numbers_as_they_are():
    students = [Student("0042", '=HYPERLINK("x")'), Student("7", "@Bo"), Student("1e5", "Cy")]
    text = table([Grade(each, "1", 20) for each in students], separator=";")
    rows = list(csv.reader(text.splitlines(), delimiter=";"))
    assert rows[1][:2] == ['="0042"', '="=HYPERLINK(""x"")"']
    assert rows[2][:2] == ["7", '="@Bo"']
    assert rows[3][0] == '="1e5"'
    assert as_text("Jean-Luc") == "Jean-Luc"
    plain = table([Grade(students[0], "1", 20)], plain=True)
    assert plain.splitlines()[1].startswith("0042,")


def test_pages_and_file_names_take_any_name():
    grade = Grade(Student("../a<b>", "<script>"), "1", 20)
    assert "<script>" not in page(grade)
    assert "/" not in file_part(grade.student.id)
    assert file_part("a b") != file_part("a/b")


def test_a_sheet_of_a_later_edition_is_not_guessed_at(tmp_path):
    text = notebooks.dumps(notebook_of(4711)).replace("edition=1", "edition=9")
    text = text.replace('"edition": 1', '"edition": 9')
    (tmp_path / "x.ipynb").write_text(text, encoding="utf-8")
    pile = sort_out(tmp_path, KEY, [ANN])
    assert pile.tasks == []
    assert "install a newer one" in pile.strays["x.ipynb"]
