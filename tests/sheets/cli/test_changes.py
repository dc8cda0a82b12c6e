"""The closing section names each final grade that a run changes, with both grades and the cause."""

import json
import re
import shutil
import tarfile
from contextlib import chdir
from dataclasses import replace
from pathlib import Path

import pytest

from redislab.sheets.cli import report
from redislab.sheets.cli.command import main
from tests.sheets.sample_submissions import judge_all, notebook_json, write_files
from tests.sheets.students import COURSE_KEY

CLASS = "ID,Name\n41,Ada Lund\n42,Ben Roy\n"
NOTHING = "Nothing needs your attention"
RECORDS = "hand-ins/.redislab-sheet-5.*.json"


@pytest.fixture(autouse=True)
def _course(tmp_path, monkeypatch):
    (tmp_path / "ours").mkdir()
    monkeypatch.chdir(tmp_path / "ours")
    Path("course.key").write_text(COURSE_KEY, "utf-8")
    Path("class.csv").write_text(CLASS, "utf-8")


@pytest.fixture
def grade(capsys):
    """Run the command, and return its closing section."""

    def run(*words, sheet="5", code=0, grader=judge_all):
        options = ["--sheet", sheet, "--students", "class.csv", "--out", f"g{sheet}.csv"]
        returned = main(["grade", *options, *words], grader=grader)
        output = "".join(capsys.readouterr())
        assert returned == code, output
        return output.rpartition("The hand-ins are in")[2]

    return run


def upload(worth, attempt=0, sheet="5"):
    """Write one of Ada's attempts as Canvas names it."""
    name = f"lundada_41_{700 + attempt}_work{f'-{attempt}' if attempt else ''}.ipynb"
    write_files(Path(), {name: notebook_json("41", f"# worth {worth}", sheet=sheet)})
    return name


def override(*rows):
    text = "\n".join(["student,sheet,question,points,file,reason,add", *rows])
    Path("overrides.csv").write_text(text, "utf-8")


def changes(output):
    """Return each change, with the sheet's maximum and the files' folders left out."""
    lines = re.findall(r"(?m)^ +(.* had .*)", output)
    assert not (lines and "Nothing needs" in output)
    return [
        re.sub(r" of 15|hand-ins/\S+ \w+ \w+/lundada_41_|_work\S*\.ipynb", "", x) for x in lines
    ]


def delete(pattern):
    (path,) = Path().glob(pattern)
    path.unlink()


def test_another_file_is_told_once_and_so_is_its_deletion(grade):
    assert NOTHING in grade(upload(2))
    assert changes(grade(upload(4, 1))) == [
        "41 Ada Lund had 2, and now has 4: another file counts, 701 in place of 700"
    ]
    assert NOTHING in grade()
    shutil.rmtree("hand-ins/sheet-5/41 Ada Lund")
    assert changes(grade()) == ["41 Ada Lund had 4, and now has no grade: 701 no longer counts"]
    assert len(list(Path().glob(RECORDS))) == 1


def test_a_first_grade_and_a_file_with_the_same_points_are_no_change(grade):
    grade(upload(2))
    override("42,5,,9,,Oral exam,")
    assert NOTHING in grade(upload(2, 1))


def test_a_hold_is_told_with_its_reason(grade):
    grade(upload(2))
    write_files(Path(), {"41.ipynb": notebook_json("41", "# worth 4")})
    (line,) = changes(grade("41.ipynb"))
    assert re.match("41 Ada Lund had 2, and now has a grade that needs review: their .*last", line)


def test_overrides_are_told_as_they_come_and_go(grade):
    grade(upload(4))
    told = []
    for rows in (["41,5,,,,Late,-1"], ["41,5,1,0,,Copied,"], []):
        override(*rows)
        told += changes(grade())
    assert [line.removeprefix("41 Ada Lund had ") for line in told] == [
        "4, and now has 3: an override came (add -1, Late)",
        (
            "3, and now has 0: an override went (add -1, Late);"
            " an override came (question 1, set to 0, Copied)"
        ),
        "0, and now has 4: an override went (question 1, set to 0, Copied)",
    ]


@pytest.mark.parametrize(
    ("text", "cause"),
    [("", "questions or the grader changed"), ("Why", "points for words changed")],
)
def test_other_points_for_the_same_file_are_told(grade, text, cause):
    def giving(points):
        def grader(tasks, **options):
            for each in judge_all(tasks, **options):
                first = replace(each.marks[0], points=points, in_words=text)
                yield replace(each, marks=(first, *each.marks[1:]), is_repeatable=False)

        return grader

    grade(upload(2), grader=giving(2))
    (line,) = changes(grade(grader=giving(1)))
    assert re.fullmatch(f"41 Ada Lund had 2, and now has 1: [^;]*{cause}", line)


def test_a_student_who_left_the_list_and_a_zero_that_went_are_told(grade):
    Path("class.csv").write_text(f"{CLASS}43,Cy Kay\n", "utf-8")
    write_files(Path(), {"43.ipynb": notebook_json("43", "# worth 1")})
    grade("43.ipynb")
    grade(upload(2), "--missing-zero")
    Path("class.csv").write_text("ID,Name\n42,Ben Roy\n43,Cy Kay\n", "utf-8")
    assert [line.partition(" had ")[::2] for line in changes(grade("--no-missing-zero"))] == [
        ("41 Ada Lund", "2, and now has no grade: they are no longer in the class list"),
        (
            "42 Ben Roy",
            "0, and now has no grade: they have no hand-in, and this run doesn't give 0 for that",
        ),
    ]


def test_a_replaced_value_is_told(grade):
    Path("class.csv").write_text("ID,Name,Sheet 5\n41,Ada Lund,7\n", "utf-8")
    output = grade(upload(2), "--gradebook", "i.csv", "--replace-grades")
    assert changes(output) == ["41 Ada Lund had 7, and now has 2"]
    assert "--replace-grades replaces" in output


def test_a_grade_that_moodle_will_skip_needs_attention(grade):
    headings = "Identifier,Full name,ID number,Grade,Maximum,Editable,Last modified (grade)"
    Path("class.csv").write_text(f"{headings}\nParticipant 7,Ada Lund,41,,15,No,-", "utf-8")
    write_files(Path(), {"41.ipynb": notebook_json("41", "# worth 4")})
    output = grade("41.ipynb", "--gradebook", "i.csv")
    assert "locked" in output.partition("Needs your attention")[2]


def test_other_output_names_and_other_sheets_hide_nothing(grade):
    grade(upload(2))
    assert NOTHING in grade(upload(3, sheet="6"), sheet="6")
    assert "had 2, and now has 4" in changes(grade(upload(4, 1), "--out", "late/g.csv"))[0]
    assert NOTHING in grade()


class TestCopies:
    def merge(self):
        shutil.copytree("../theirs/hand-ins", "hand-ins", dirs_exist_ok=True)

    def test_a_change_that_only_the_assistant_saw_is_told(self, grade):
        grade(upload(2))
        with chdir(shutil.copytree(".", "../theirs")):
            grade(upload(4, 1))
        self.merge()
        assert [line[:32] for line in changes(grade())] == ["41 Ada Lund had 2, and now has 4"]
        self.merge()
        assert NOTHING in grade()

    def test_an_override_that_stayed_behind_is_told(self, grade):
        grade(upload(2))
        with chdir(shutil.copytree(".", "../theirs")):
            override("41,5,,9,,Oral exam,")
            grade()
        grade()
        self.merge()
        output = grade()
        assert changes(output) == [
            "41 Ada Lund had 9, and now has 2: an override went (set to 9, Oral exam)"
        ]
        assert "in another copy" in output

    def test_an_old_copy_brings_back_no_old_grade(self, grade):
        grade(upload(2))
        shutil.copytree(".", "../theirs")
        grade(upload(4, 1))
        grade()
        self.merge()
        assert NOTHING in grade()

    def test_a_backup_has_the_record(self, grade):
        grade(upload(2))
        ignore = shutil.ignore_patterns("g5*", "feedback", ".redislab-outputs.json")
        with chdir(shutil.copytree(".", "../restored", ignore=ignore)):
            assert "had 2, and now has 4" in changes(grade(upload(4, 1)))[0]


class TestFailedRuns:
    def test_a_run_that_wrote_nothing_gave_no_grade(self, grade):
        grade(upload(2))
        Path("feedback/sheet-5-41.html").write_text("Well done", "utf-8")
        grade(upload(4, 1), code=2)
        (line,) = changes(grade(upload(6, 2), "--force"))
        assert "had 2, and now has 6" in line

    @pytest.mark.parametrize(("worth", "had"), [(4, ["2"]), (2, ["4"]), (6, ["2", "4"])])
    def test_tables_without_a_report_count_too(self, grade, monkeypatch, worth, had):
        def fail(*_):
            raise OSError("the terminal is gone")

        grade(upload(2))
        with monkeypatch.context() as patch:
            patch.setattr(report, "summary", fail)
            grade(upload(4, 1), code=1)
        assert sorted(re.findall(r"had (\d)", grade(upload(worth, 2)))) == had
        assert NOTHING in grade()


class TestWithoutRecord:
    @pytest.mark.parametrize("separator", ",;")
    @pytest.mark.parametrize("options", [[], ["--plain"]])
    def test_the_old_table_stands_in(self, grade, separator, options):
        Path("class.csv").write_text(f"{CLASS}0043,Cy Kay".replace(",", separator), "utf-8")
        override("0043,5,,2.5,,Oral exam,")
        grade(upload(2), *options)
        delete(RECORDS)
        override()
        told = changes(grade(upload(4, 1)))
        assert told[0].endswith("had 2, and now has 4: another file counts, 701 in place of 700")
        assert told[1].startswith("0043 Cy Kay had 2.5, and now has no grade")

    @pytest.mark.parametrize("content", [None, "{", "[]", '{"format": 2}'])
    def test_nothing_is_promised_and_the_grades_are_the_same(self, grade, content):
        grade(upload(2))
        (record,) = Path().glob(RECORDS)
        record.unlink()
        if content:
            record.write_text(content, "utf-8")
        output = grade("--out", "new.csv")
        assert "no readable record" in output.partition("Needs your attention")[2]
        assert Path("new.csv").read_bytes() == Path("g5.csv").read_bytes()
        assert NOTHING in grade()


def test_the_table_of_version_3_0_stands_in(grade):
    with tarfile.open(Path(__file__).parents[2] / "stored/files/course-3.tar.xz") as archive:
        archive.extractall(filter="data")
    Path("overrides.csv").unlink()
    assert "4712 李明 had 9, and now has a grade that needs review" in "".join(
        changes(grade("--out", "grades.csv"))
    )


def test_a_record_of_format_1_is_read(grade):
    entry = {"student": "41 Ada Lund", "points": 9, "possible": 15, "file": "", "digest": ""}
    entry |= {"overrides": ["set to 9, Oral exam"], "earned": {}, "words": {}}
    run = {"format": 1, "label": "the run of 2027-01-10 09:30", "folder": 7, "replaces": []}
    text = json.dumps(run | {"grades": {"41": entry}})
    write_files(Path(), {RECORDS.replace("*", "0a1b2c3d4e5f"): text.encode()})
    assert changes(grade(upload(2))) == [
        (
            "41 Ada Lund had 9, and now has 2: a file came, 700;"
            " an override went (set to 9, Oral exam)"
        )
    ]
