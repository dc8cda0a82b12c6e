"""Hand-ins, grades and incidents that students and instructors stored with earlier releases."""

import csv
import shutil
import tarfile
from pathlib import Path

import pytest

from redislab.cli import main
from redislab.incidents import Game
from redislab.incidents.loading import load_incident
from redislab.incidents.trials import trials
from tests.sheets.students import COURSE_KEY
from tests.tiers import sweep

pytestmark = pytest.mark.end_to_end

FILES = Path(__file__).with_name("files")


@pytest.mark.parametrize("language", sweep(["chinese", "english"]))
def test_solved_sheet_is_graded_with_full_points(language, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    shutil.copy(FILES / "sheets" / f"{language}.json", "sheet-5-4711.ipynb")
    command = ["sheets", "grade", "sheet-5-4711.ipynb", "--key", COURSE_KEY, "--out", "grades.csv"]
    # One notebook of the first edition can't vouch for its class's edition.
    assert main([*command, *(["--edition", "1"] if language == "english" else [])]) == 0
    (row,) = csv.DictReader(Path("grades.csv").read_text(encoding="utf-8-sig").splitlines())
    assert (row["student"], row["points"], row["of"], row["notes"]) == ("4711", "15", "15", "")


def test_sheet_with_own_questions_is_unchanged_and_earns_its_points(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    shutil.copy(FILES / "sheets" / "own-source.json", "week-5.ipynb")
    shutil.copy(FILES / "sheets" / "own.json", "sheet-week-5-4711.ipynb")
    command = ["sheets", "grade", "sheet-week-5-4711.ipynb", "--sheet", "week-5.ipynb"]
    assert main([*command, "--key", COURSE_KEY, "--out", "grades.csv"]) == 0
    (row,) = csv.DictReader(Path("grades.csv").read_text(encoding="utf-8-sig").splitlines())
    assert [row[f"question {number}"] for number in "1234"] == ["2", "2", "3", "0"]
    assert row["notes"] == "NEEDS REVIEW: Question 4 (sessions): It is graded by hand."


def unpack(name):
    with tarfile.open(FILES / name) as archive:
        for each in filter(tarfile.TarInfo.isfile, archive):
            Path(each.name).parent.mkdir(parents=True, exist_ok=True)
            Path(each.name).write_bytes(archive.extractfile(each).read())


def test_folder_of_hand_ins_gives_the_grades_that_it_gave(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    unpack("course-3.tar.xz")
    options = "--sheet 5 --students class.csv --out grades.csv --gradebook import.csv"
    assert main(["sheets", "grade", *options.split()]) == 0
    lines = Path("import.csv").read_text(encoding="utf-8-sig").splitlines()
    assert lines[1:] == ["4711,王芳,15", "4712,李明,9"]
    assert "unassigned/scan-e23884.pdf was not matched" in capsys.readouterr().out


def test_decisions_and_the_last_run_are_remembered(tmp_path, monkeypatch, capsys):
    """Version 3.1 has graded with `--missing-zero`, a dropped file, and a penalty for 4711."""
    monkeypatch.chdir(tmp_path)
    unpack("course-4.tar.xz")

    def graded():
        options = "--sheet 5 --students class.csv --out grades.csv --gradebook import.csv"
        assert main(["sheets", "grade", *options.split()]) == 0
        return Path("import.csv").read_text(encoding="utf-8-sig").splitlines()[1:]

    assert graded() == ["4711,王芳,13", "4712,李明,9", "4713,Ada,0"]
    assert "Nothing needs your attention" in capsys.readouterr().out
    unpack("course-4.tar.xz")
    Path("overrides-5.csv").unlink()
    assert graded()[0] == "4711,王芳,15"
    assert "4711 王芳 had 13 of 15, and now has 15 of 15" in capsys.readouterr().out


def test_store_is_converted_once_and_stays_untouched(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    unpack("course-2.tar.xz")

    def graded():
        options = "--sheet week-5.ipynb --students class.csv --gradebook import.csv"
        assert main(["sheets", "grade", *options.split()]) == 0
        return Path("import.csv").read_text(encoding="utf-8-sig").splitlines()[1:]

    def store():
        return {x: x.read_bytes() for x in Path("course-store").rglob("*") if x.is_file()}

    before = store()
    assert graded() == ["4711,王芳,7.5", "4712,李明,"]
    (notebook,) = Path("hand-ins/sheet-week-5/4711 王芳").glob("*.ipynb")
    assert (notebook.read_bytes() in before.values(), store()) == (True, before)
    shutil.rmtree("hand-ins/sheet-week-5/4711 王芳")
    assert graded() == ["4711,王芳,", "4712,李明,"]


def test_recorded_grade_is_a_version_until_it_is_deleted(tmp_path, monkeypatch):
    """Version 2.0 has graded `first`, and then a better notebook of 4711 in `second`.

    It held 4711 for that. A later notebook of 4712 has replaced the one that is in `old`.
    """
    monkeypatch.chdir(tmp_path)
    unpack("course-1-regraded.tar.xz")

    def graded(*source):
        options = ["--sheet", "5", "--students", "class.csv", "--gradebook", "import.csv"]
        assert main(["sheets", "grade", *source, *options]) == 0
        lines = Path("import.csv").read_text(encoding="utf-8-sig").splitlines()
        return [row["Sheet 5"] for row in csv.DictReader(lines)]

    assert graded() == ["", "2"]
    (recorded,) = Path("hand-ins/sheet-5").glob("4711*/*")
    assert graded("second") == ["", "2"]
    recorded.unlink()
    assert graded() == graded("first/4712.ipynb") == ["2", "2"]
    assert graded("old") == ["2", ""]


@pytest.mark.parametrize("results", [".", "elsewhere"])
def test_late_hand_in_joins_the_grades_of_a_stored_course(tmp_path, monkeypatch, capsys, results):
    monkeypatch.chdir(tmp_path)
    unpack("course-1.tar.xz")
    page = Path("feedback/sheet-5-4712.html")
    feedback = page.read_bytes()
    table = Path(results, "grades.csv")
    # The last import is today's export, with the 0 that the late hand-in replaces.
    shutil.copy("import.csv", "class.csv")
    options = ["--students", "class.csv", "--out", str(table), "--gradebook", "import.csv"]
    assert main(["sheets", "grade", "sheets", *options]) != 0
    assert "only the blank sheets" in capsys.readouterr().err

    # The ledgers vouch for the files and the edition, and the record has the other grades.
    shutil.copy(FILES / "sheets" / "english.json", "sheet-5-4711.ipynb")
    assert main(["sheets", "grade", "sheet-5-4711.ipynb", *options, "--replace-grades"]) == 0
    rows = list(csv.DictReader(table.read_text(encoding="utf-8-sig").splitlines()))
    assert [(row["name"], row["points"], row["question 1"]) for row in rows] == [
        ("Ada Lovelace", "15", "2"),
        ("Ben Miller", "1.5", "1.5"),
        ("王芳", "12", ""),
    ]
    assert rows[0]["notes"] == ""
    assert "Right idea" in rows[1]["notes"]
    assert page.read_bytes() == feedback
    assert "4711,Ada Lovelace,15" in Path("import.csv").read_text(encoding="utf-8-sig")

    # Today's overrides apply to a recorded grade, and nothing reads the record again.
    Path(".redislab-grades.json").write_text("damaged", encoding="utf-8")
    Path("overrides.csv").write_text("student,sheet,points,reason", encoding="utf-8")
    for source in ("sheet-5-4711.ipynb", "submitted"):
        assert main(["sheets", "grade", source, *options]) == 0
        rows = list(csv.DictReader(table.read_text(encoding="utf-8-sig").splitlines()))
        assert [(x["points"], x["question 1"]) for x in rows] == [("15", "2"), ("0", "0"), ("", "")]
        assert not any("REVIEW" in row["notes"] for row in rows)


@pytest.mark.parametrize(
    "name", sweep(["fix close_connections", "story", "shortcut stop_the_reports"])
)
def test_incident_file_passes_its_trial(name, tmp_path):
    leak = load_incident(str(shutil.copy(FILES / "leak.py.txt", tmp_path / "leak.py")))
    assert leak.title == "The shop can't connect after a deploy"
    (trial,) = (each for each in trials(leak) if each.name == name)
    assert trial.run(leak, 1) == ""


@pytest.mark.parametrize(("file", "host"), [("leak", "127.0.0.1"), ("leak-2", "192.0.2.1")])
@pytest.mark.end_to_end
def test_incident_file_has_the_addresses_of_its_format(file, host, tmp_path):
    leak = load_incident(str(shutil.copy(FILES / f"{file}.py.txt", tmp_path / "leak.py")))
    with Game(leak, seed=1) as game:
        assert game.lab.node.host == host
