"""Grading submitted exercise sheets: solved, broken, hostile, and saved by other programs."""

import json
import socket

import pytest

from redislab.sheets.catalog import find_sheet
from redislab.sheets.grader.grading import grade_task
from redislab.sheets.handout import notebooks
from redislab.sheets.roster.classlist import Student
from redislab.sheets.runner.sandbox import Limits
from redislab.sheets.submissions.submission import UnreadableError, read
from tests.sheets.sample_submissions import match_submissions
from tests.sheets.students import COURSE_KEY, sheet_of

QUICK_LIMITS = Limits(seconds=600, cell_seconds=3)
STUDENT_ANN, STUDENT_BO = Student("4711", "Ann"), Student("4712", "Bo")


def notebook_of(student, **answers):
    """Return a student's sheet 1 with the given answer cells filled in."""
    notebook = notebooks.for_student(find_sheet("1"), sheet_of("1", student))
    for cell in notebook["cells"]:
        if (name := notebooks.question_of(cell)) in answers:
            notebooks.set_text(cell, answers[name])
    return notebook


def correct_cell(student, name):
    """Return a line of code that assigns the correct answer."""
    return f"{name} = {sheet_of('1', student).solved(name).answer!r}"


def grade_of(folder, notebook, student=STUDENT_ANN, **options):
    """Save a notebook as a student's submission, grade it, and return the grade."""
    path = folder / f"sheet-1-{student.id}.ipynb"
    path.write_text(notebooks.dumps(notebook), encoding="utf-8")
    (task,) = match_submissions(folder, COURSE_KEY, [STUDENT_ANN, STUDENT_BO]).tasks
    return grade_task(task, QUICK_LIMITS, **options)


def points_by_question(grade):
    return {mark.question: mark.points for mark in grade.marks}


@pytest.mark.end_to_end
def test_failing_cell_costs_only_its_own_points(tmp_path):
    secret = tmp_path / "secret.txt"
    secret.write_text("the key", encoding="utf-8")
    with socket.create_server(("127.0.0.1", 0)) as server:
        server.settimeout(0.1)
        port = server.getsockname()[1]
        notebook = notebook_of(
            4711,
            request=correct_cell(4711, "request"),
            received="import os\nos._exit(1)",
            memory="while True:\n    pass",
            clients=f"import socket\nsocket.socket().connect(('127.0.0.1', {port}))",
            pipeline=f"pipeline = open({str(secret)!r}).read()",
            cache=correct_cell(4711, "cache"),
        )
        grade = grade_of(tmp_path, notebook)
        with pytest.raises(TimeoutError):
            server.accept()
    found = points_by_question(grade)
    assert found.pop("request") == 3
    assert found.pop("cache") == 4
    assert set(found.values()) == {0}
    notes = " ".join(note.text for note in grade.notes)
    for words in ("the process ended", "more than 3 seconds", "socket.connect", "may not open"):
        assert words in notes


@pytest.mark.end_to_end
def test_grading_survives_reordered_cells_and_lost_metadata(tmp_path):
    notebook = notebook_of(
        4711,
        request="request = one",
        received=correct_cell(4711, "received"),
        clients="clients = 1 / 0",
    )
    first = correct_cell(4711, "request").replace("request", "one", 1)
    notebook["cells"].append({"cell_type": "code", "source": first})
    notebook["cells"].reverse()
    for cell in notebook["cells"]:
        cell["metadata"] = {"id": "colab", "outputId": "x"}
        cell.pop("id", None)
    notebook["metadata"] = {"colab": {"provenance": []}}
    remaining = [
        cell for cell in notebook["cells"] if "memory = None" not in notebooks.text_of(cell)
    ]
    notebook["cells"] = remaining
    grade = grade_of(tmp_path, notebook)
    found = points_by_question(grade)
    assert (found["request"], found["received"]) == (3, 3)
    words = {mark.question: mark.words for mark in grade.marks}
    assert words["memory"] == "No answer was found: the notebook never sets `memory`."
    assert "ZeroDivisionError" in " ".join(note.text for note in grade.notes)


@pytest.mark.parametrize(
    "save",
    [
        lambda text: text.encode("utf-8-sig").replace(b"\n", b"\r\n"),
        lambda text: text.encode("utf-16"),
        lambda text: json.dumps(json.loads(text)).encode(),
        lambda text: "\n".join(
            "# %%\n" + notebooks.text_of(cell)
            for cell in json.loads(text)["cells"]
            if cell["cell_type"] == "code"
        ).encode(),
    ],
    ids=["Windows", "UTF-16", "one line", "Python"],
)
def test_notebooks_saved_by_other_programs_are_read(tmp_path, save):
    path = tmp_path / "mine.ipynb"
    path.write_bytes(save(notebooks.dumps(notebook_of("Zoë 7", clients="clients = 12"))))
    work = read(path)
    assert (work.sheet, work.edition, work.student) == ("1", find_sheet("1").edition, "Zoë 7")
    assert any("clients = 12" in cell for cell in work.cells)


@pytest.mark.parametrize(
    ("data", "reason"),
    [
        (b"", "empty"),
        (b'{"cells": [{"cell_ty', "truncated"),
        (b'{"cells": 5}', "not an exercise sheet"),
        (b"\x00\xff\xfe\x01", "not text in a known encoding"),
    ],
)
def test_unreadable_file_is_rejected_with_a_reason(tmp_path, data, reason):
    path = tmp_path / "x.ipynb"
    path.write_bytes(data)
    with pytest.raises(UnreadableError, match=reason):
        read(path)
