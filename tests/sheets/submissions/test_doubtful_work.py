"""A grade is held if a file may be a classmate's, or if an answer is right in another reading."""

import pytest

from redislab.sheets.course.outputs import LEDGER_FILE
from redislab.sheets.parsing.forms import Number
from redislab.sheets.parsing.readings import other_readings
from redislab.sheets.roster.classlist import Student
from redislab.sheets.submissions.file_names import safe_filename
from tests.sheets.grader.test_no_silent_zero import graded, typed
from tests.sheets.sample_submissions import (
    gradebook,
    match_and_grade,
    moodle_path,
    notebook_json,
    write_files,
)
from tests.sheets.students import cached_sheet

NAMES = {"4711": "Anna Müller", "4712": "John Smith", "s123": "Mary O'Brien", "jdoe": "Jane Doe"}
NAMES |= {"5001": "欧阳娜娜", "5002": "Jörg Smith"}
CLASS = [Student(*each) for each in NAMES.items()]


def points_for(folder, files):
    return gradebook(match_and_grade(write_files(folder, files), CLASS)[1])


def held(points):
    return {student for student, each in points.items() if each is None}


@pytest.mark.parametrize(
    "paths",
    [
        {"4712 Smith": "4712", "Mueller_4711": "4711"},
        {"Dr Doe/4712": "4712", "Dr Doe/4711": "4711"},
        {"John Smith thanks to Anna": "4712", "4711": "4711"},
    ],
)
def test_a_part_of_a_name_holds_nobody(tmp_path, paths):
    files = {f"{path}.ipynb": notebook_json(owner, "worth 2") for path, owner in paths.items()}
    assert points_for(tmp_path, files) == dict.fromkeys(NAMES, 0) | {"4711": 2, "4712": 2}


@pytest.mark.parametrize(
    "name",
    [
        *("Doe_sheet5.pdf", "scan.pdf", "photo.jpg", "answers", "a.txt", "a.html", ".a.ipynb"),
        moodle_path("Eve Ng", 9, "a.png"),
    ],
)
def test_any_unassigned_file_stops_the_automatic_zero(tmp_path, name):
    files = {"4711.ipynb": notebook_json("4711"), name: b"?"}
    assert held(points_for(tmp_path, files)) == NAMES.keys() - {"4711"}


def test_litter_and_a_students_extra_files_stop_no_zero(tmp_path):
    names = (".DS_Store", "__MACOSX/a", "._4711.ipynb", "Thumbs.db", ".ipynb_checkpoints/a.ipynb")
    files = dict.fromkeys((*names, ".gitignore", LEDGER_FILE, "4711/plot.png"), b"?")
    assert not held(points_for(tmp_path, files | {"4711.ipynb": notebook_json("4711")}))


@pytest.mark.parametrize(
    ("unit", "answer", "code", "meant"),
    [
        ("bytes", 1.5, "1.5  # bytes, I mean MiB", 1.5 * 2**20),
        ("s", 1529, "1529  # ms", 1.529),
        ("s", 1.5, "1.5  # 单位是分钟", 90),
        ("writes", 798.12, "798.12  # 万", 7_981_200),
        ("writes", 7.98, "7.98  # Mio.", 7_980_000),
        ("kB", "2.130 kB", '"2.130 kB"', 2130),
        ("kB", 2.13, "2.130", 2130),
    ],
)
def test_other_readings(unit, answer, code, meant):
    readings = other_readings("x", Number(unit), answer, [f"x = {code}"], f"x = None  # {unit}")
    assert pytest.approx(meant) in list(readings)


def test_the_starters_comment_gives_no_other_reading():
    assert other_readings("x", Number("kB"), 2.13, ["x = 2.13  # kB"], "x = None  # kB") == {}


@pytest.mark.end_to_end
def test_only_a_better_reading_holds_a_grade(tmp_path, monkeypatch):
    sheet = cached_sheet("1", 4711, 1)
    right = {name: sheet.solved(name).answer for name in ("received", "memory", "clients")}
    lines = {
        "received": f"NAME = {right['received'] / 1e6}  # MB",
        "memory": f'NAME = "{right["memory"] / 1000:.3f} kB"',
        "clients": f"NAME = {right['clients']}  # thousand",
        "pipeline": "NAME = 987654321987654  # ms",
        "request": 'NAME = "*1\\r\\n\uff044\\r\\nPING\\r\\n"',
    }

    def edit(name, cell):
        return typed(lines[name])(name, cell) if name in lines else [cell]

    grade, printed = graded(tmp_path, sheet, edit, monkeypatch)
    assert grade.held
    doubted = {each.question for each in grade.holds}
    assert doubted == {"received", "memory", "request"}
    assert [mark.question for mark in grade.marks if mark.points] == ["clients"]
    assert "U+FF04 (fullwidth dollar sign) in place of '$'" in printed


def test_a_wrong_request_with_an_accent_is_understood():
    verdict = cached_sheet("1", 4711, 1).judge("request", "*1\r\n$6\r\nZürich\r\n")
    assert (verdict.share, verdict.is_understood) == (0, True)


@pytest.mark.parametrize("path", ["4712/sheet-5-4711", "John Smith", "sheet-5-4712-really-final"])
def test_a_sheet_with_somebody_elses_numbers_is_held(tmp_path, path):
    files = {f"{path}.ipynb": notebook_json("4711", "worth 2"), "4711.ipynb": notebook_json("4711")}
    assert held(points_for(tmp_path, files)) == {"4712"}


def test_a_second_version_that_names_nobody_may_be_a_copy(tmp_path):
    files = {"Eve Ng.ipynb": notebook_json("4711", "worth 2"), "4711.ipynb": notebook_json("4711")}
    assert held(points_for(tmp_path, files)) == NAMES.keys()


@pytest.mark.parametrize(
    "path",
    [
        *(
            "homework 5 (final)",
            "第五次作业-副本",
            "sheet-5-4711 - Copy",
            "Mueller_hw5",
            "4711/whatever",
        ),
        *("Anna Müller second try", "Anna Müller/whatever", "2026-03-01/Untitled1", "anna4711"),
        *(
            "sheet-5-4711-really-final",
            "NoSQL Tuesday/4711",
            "sheet-5-4711 - Smith",
            "4711真的最终",
        ),
    ],
)
def test_other_words_in_a_path_hold_nobody(tmp_path, path):
    points = points_for(tmp_path, {f"{path}.ipynb": notebook_json("4711", "worth 2")})
    assert points == dict.fromkeys(NAMES, 0) | {"4711": 2}


def test_the_names_that_were_handed_out_hold_nobody(tmp_path):
    ids = ["Participant 501", "Teilnehmer/in502", "i.lund@example.edu", "2024", "jdoe", "B-77"]
    files = {f"sheet-5-{safe_filename(each)}.ipynb": notebook_json(each) for each in ids}
    students = [Student(each, "Bo Berg") for each in ids]
    assert not held(gradebook(match_and_grade(write_files(tmp_path, files), students)[1]))


WITH_YEAR = [Student("2024", "Bo Berg"), *CLASS]


@pytest.mark.parametrize(
    "path",
    ["2024-03-01/x", "Fall 2024/4711", "hw 01.03.2024", "2024年作业", "2024/4711", "hw_2024"],
)
def test_a_date_is_not_an_id(tmp_path, path):
    write_files(tmp_path, {f"{path}.ipynb": notebook_json("4711", "worth 2")})
    points = gradebook(match_and_grade(tmp_path, WITH_YEAR)[1])
    assert (points["4711"], points["2024"]) == (2, 0)


@pytest.mark.parametrize(
    ("mode", "texts"),
    [
        ("single", ["单机", "单机模式", "Standalone"]),
        ("replicas", ["主从复制", "master-replica"]),
        ("sentinel", ["哨兵模式", "Redis Sentinel"]),
        ("cluster", ["Redis集群", "cluster mode"]),
        ("proxy", ["代理", "twemproxy"]),
    ],
)
def test_a_mode_is_read_by_its_synonyms(mode, texts):
    sheet = cached_sheet("6", 4711, 1)
    question, numbers = sheet.question("cheapest"), sheet.numbers("cheapest")
    assert {question.read(numbers, each) for each in texts} == {mode}
    assert not sheet.judge("cheapest", f"{texts[0]}或分片").is_understood
