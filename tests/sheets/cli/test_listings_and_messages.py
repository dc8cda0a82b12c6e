"""The listings of exercise sheets, the text that students see, and the notebook-reading helpers."""

import ast

import pytest

from redislab.sheets.bridge.messages import pack
from redislab.sheets.catalog import SHEETS
from redislab.sheets.cli.command import main
from redislab.sheets.grader import grading
from redislab.sheets.handout import notebooks
from redislab.sheets.parsing.forms import Data, Name, Program, Text
from redislab.sheets.runner.cellcode import is_leftover, parse
from redislab.sheets.runner.sandbox import Sandbox
from redislab.sheets.sheet import Note, Sheet
from redislab.sheets.submissions.records import Student, Task
from redislab.sheets.submissions.submission import read
from tests.sheets.sample_submissions import notebook_json, write_files


def test_list_has_a_line_for_each_sheet(capsys):
    assert main(["list"]) == 0
    lines = capsys.readouterr().out.splitlines()
    for line, entry in zip(lines, SHEETS.values(), strict=True):
        assert line.split()[0] == entry.name
        assert f"{len(entry.questions())} questions" in line


def test_examples_show_a_solved_question_of_each_sheet():
    sections = f"\n{notebooks.examples()}".split("\n## ")[1:]
    for section, entry in zip(sections, SHEETS.values(), strict=True):
        assert section.startswith(f"{entry.label}: {entry.title}\n")
        assert entry.questions()[0].name in section.partition("```python\n")[2]
        assert "<!--" not in section


def test_refresh_rewrites_the_source_of_each_sheet(tmp_path, monkeypatch):
    monkeypatch.setattr(notebooks, "folder", lambda: tmp_path)
    monkeypatch.setattr(notebooks, "refreshed_source", lambda entry: entry.title)
    notebooks.main()
    written = {path.stem: path.read_text(encoding="utf-8") for path in tmp_path.iterdir()}
    assert written == {entry.file: entry.title for entry in SHEETS.values()}


def test_note_is_escaped_in_html():
    note = Note("q1", "wrong form", "Expected <int>.")
    assert str(note) == "q1: wrong form. Expected <int>."
    assert ">q1: wrong form. Expected &lt;int&gt;.</p>" in note._repr_html_()


@pytest.mark.parametrize(
    ("form", "expected"),
    [
        (Text("a sentinel.conf"), "the text of a sentinel.conf"),
        (Name("a server"), "the name of a server"),
        (Data(), "bytes"),
        (Program("client, key"), "a function of (client, key)"),
    ],
)
def test_form_describes_the_expected_answer(form, expected):
    assert form.expected == expected


def test_unsupported_value_cannot_be_sent_to_the_lab():
    with pytest.raises(TypeError, match="not object"):
        pack([object()])


@pytest.mark.parametrize(
    ("code", "leftover"),
    [
        ("for x in range(3): print(x)", True),
        ("for x in range(3):\n    if x: break", False),
        ("for x in range(3): x = x * 2", False),
        ("for y in range(3): print(x)", False),
        ("x = 3", False),
    ],
)
def test_is_leftover_detects_only_the_variable_of_a_finished_loop(code, leftover):
    assert is_leftover(ast.parse(code).body[0], "x") is leftover


@pytest.mark.parametrize(
    ("cell", "statements"),
    [
        ("%%time\nx = 1\n", ["x = 1"]),
        ("%%timeit -n 3 y = 2\nx = y\n", ["y = 2", "x = y"]),
        ("%%capture out\nx = 1\n", ["out = get_ipython().run_line_magic('capture', '')", "x = 1"]),
        ("%%html\n<b>", ["get_ipython().run_cell_magic('html', '', '<b>')"]),
        ("get_ipython().run_cell_magic('time', '', 'x = 1\\n')\n", ["x = 1"]),
    ],
)
def test_cell_magic_is_translated_to_python(cell, statements):
    assert [ast.unparse(each.node) for each in parse(cell).statements] == statements


def test_grader_failure_asks_for_a_review(tmp_path, monkeypatch):
    def fail(*_):
        raise OSError("no space left")

    monkeypatch.setattr(Sandbox, "start", fail)
    write_files(tmp_path, {"work.ipynb": notebook_json("ada", "x = 1")})
    task = Task(read(tmp_path / "work.ipynb"), Student("ada"), "seed")
    grade = grading.grade_task(task, grading.Limits())
    assert grade.points == 0 < grade.possible
    (note,) = grade.notes
    assert note.is_doubt
    assert "no space left" in note.text


@pytest.mark.end_to_end
def test_recorded_manual_failover_steps_earn_the_drill_questions_points():
    sheet = Sheet("3", edition=2)
    best = sheet.solved("drill").answer.split("promote ")[1].split()[0]
    board = sheet.stage("drill")
    watch = board.watch
    with watch.lab:
        assert board.record.startswith("Nothing has happened yet")
        watch.begin()
        others = [each.name for each in watch.lab.snapshot().nodes if each.up and each.name != best]
        watch.think(2)
        watch.promote(best)
        watch.think(1)
        watch.point(best)
        for name in others:
            watch.think(1)
            watch.follow(name, best)
        record = board.record
    assert record.split()[1:3] == ["promote", best]
    assert sheet.grade("drill", record) == sheet.question("drill").points
