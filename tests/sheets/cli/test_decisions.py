"""A decision lasts until it is taken back: through later runs, downloads, merges and a backup."""

import csv
import json
import shutil
from contextlib import chdir
from pathlib import Path

import openpyxl
import pytest

from redislab.sheets.cli.command import main
from tests.sheets.own.own_notebooks import edit, text, top, words, write
from tests.sheets.sample_submissions import judge_all, moodle_path, notebook_json, write_files
from tests.sheets.students import COURSE_KEY

OPTIONS = ["--sheet", "5", "--students", "class.csv", "--out", "g.csv", "--gradebook", "i.csv"]
SHEET = Path("hand-ins/sheet-5")
THEIRS = "../anna"
EARLY, LATE = "lundada_41_70001_x.ipynb", "lundada_41_70002_x-1.ipynb"


@pytest.fixture(autouse=True)
def _course(tmp_path, monkeypatch):
    (tmp_path / "course").mkdir()
    monkeypatch.chdir(tmp_path / "course")
    Path("course.key").write_text(COURSE_KEY, "utf-8")
    Path("class.csv").write_text("ID,Name\n41,Ada Lund\n42,Ben Roy\n43,Cy Kay\n", "utf-8")
    hand_in("41", 6, EARLY)
    hand_in("42", 4, "royben_42_70003_x.ipynb")


@pytest.fixture
def grade(capsys):
    def run(*words, code=0, grader=judge_all):
        returned = main(["grade", *OPTIONS, *map(str, words)], grader=grader)
        output = "".join(capsys.readouterr())
        assert returned == code, output
        return output

    return run


def hand_in(student, worth, name, folder="../in", **more):
    write_files(Path(folder), {name: notebook_json(student, f"# worth {worth}", **more)})
    return Path(folder, name)


def rows_of(path):
    return list(csv.DictReader(Path(path).read_text("utf-8-sig").splitlines()))


def points():
    return ["held" if "NEEDS REVIEW" in x["notes"] else x["points"] for x in rows_of("g.csv")]


def override(*rows, name="overrides.csv"):
    lines = ["student,sheet,question,points,file,reason,add", *rows]
    Path(name).write_text("\n".join(lines), "utf-8")


def move(pattern, folder, *, with_about=False):
    (file,) = SHEET.glob(f"{pattern}*.ipynb")
    (SHEET / folder).mkdir(exist_ok=True)
    for each in [file, *(file.parent.glob(f"{file.name}.*") if with_about else ())]:
        each.rename(SHEET / folder / each.name)


def copy_for_assistant():
    shutil.copytree(".", THEIRS)


def restore_backup():
    """Keep only the key, `hand-ins` without its hidden files, and the tables beside the key."""
    for path in [*Path().rglob(".*"), *Path().glob("[gi].csv"), *Path().glob("*-questions.csv")]:
        shutil.rmtree(path) if path.is_dir() else path.unlink()
    shutil.rmtree("feedback", ignore_errors=True)


class TestDropping:
    @pytest.mark.parametrize("with_about", [False, True])
    @pytest.mark.parametrize("way", ["download", "email", "merge", "hand-ins", "cp -R"])
    def test_a_file_stays_dropped_until_it_is_moved_back(self, grade, way, with_about):
        hand_in("41", 15, LATE)
        grade("../in")
        copy_for_assistant()
        move("41*/*x-1", "dropped", with_about=with_about)
        if way == "cp -R":
            shutil.copytree(f"{THEIRS}/hand-ins", "hand-ins", dirs_exist_ok=True)
        source = {
            "download": "../in",
            "email": hand_in("41", 15, "sheet-5-41.ipynb", "../mail"),
            "merge": THEIRS,
            "hand-ins": f"{THEIRS}/hand-ins",
            "cp -R": "hand-ins",
        }[way]
        assert "Dropped: hand-ins/sheet-5/dropped/" in grade(source)
        assert points() == ["6", "4", ""]
        move("dropped/", "41 Ada Lund")
        grade(source)
        assert points() == ["15", "4", ""]

    def test_a_classmates_copy_is_dropped_without_the_original(self, grade):
        for name in ("Ada Lund/x.ipynb", "Cy Kay/x.ipynb"):
            hand_in("41", 6, name, "../mail")
        grade("../mail")
        copy_for_assistant()
        move("43*/", "dropped")
        for source in ("../mail", THEIRS):
            grade(source)
            assert points() == ["6", "", ""]
        shutil.copytree(f"{THEIRS}/hand-ins", "hand-ins", dirs_exist_ok=True)
        assert "is the same as hand-ins/sheet-5/dropped/" in grade()
        assert points() == ["held", "", "held"]

    def test_a_dropped_file_of_unknown_origin_holds_its_twin(self, grade):
        grade("../in")
        shutil.copy(f"../in/{EARLY}", SHEET / "dropped/too late.ipynb")
        assert "drop both, or delete that one" in grade()
        assert points() == ["held", "4", ""]

    def test_a_whole_folder_with_any_kind_of_file_can_be_dropped(self, grade):
        write_files(Path("../in"), {"kaycy_43_70004_x.pdf": b"%PDF", "kaycy_43_70005_y.zip": b"?"})
        hand_in("43", 1, "kaycy_43_70006_z.ipynb", sheet="6")
        grade("../in")
        shutil.move(SHEET / "43 Cy Kay", SHEET / "dropped")
        grade("../in")
        assert points() == ["6", "4", ""]
        other = hand_in("41", 1, "41.ipynb", "../six", sheet="6")
        assert main(["grade", str(other)], judge_all) == 0


class TestTables:
    def test_every_table_beside_the_key_counts_but_no_lock_file(self, grade):
        override("41,5,,14,,Oral", name="overrides-5.csv")
        override("42,5,,0,,Copied", name="Anna's Overrides.csv")
        for name in ("~$overrides.xlsx", ".~lock.overrides-5.csv#", "._overrides-5.csv"):
            Path(name).write_bytes(b"\x01\x02lock")
        grade("../in")
        assert points() == ["14", "0", ""]

    @pytest.mark.parametrize("name", ["mine.csv", "../overrides.csv"])
    def test_a_named_table_is_followed_and_is_in_the_backup(self, grade, name):
        override("41,5,,,,Late,-1", name=name)
        grade("../in", "--overrides", name)
        override("41,5,,,,Late,-2", name=name)
        for more in ([], ["--overrides", Path(name).resolve()]):
            assert "is gone" not in grade(*more)
            assert points()[0] == "4"
        Path(name).unlink()
        restore_backup()
        assert ("is gone, so its copy" in grade(), points()[0]) == (True, "4")
        (copy,) = Path("hand-ins/settings").glob("overrides-*")
        copy.unlink()
        assert ("is gone" in grade(), points()[0]) == (False, "6")

    def test_a_workbook_beside_its_csv_file_doubles_nothing(self, grade):
        override("41,5,,,,Late,-1", "42,5,,9,,Oral")
        book = openpyxl.Workbook()
        for row in csv.reader(Path("overrides.csv").read_text("utf-8").splitlines()):
            book.active.append(row)
        book.save("overrides.xlsx")
        assert "Both overrides.csv and overrides.xlsx count" in grade("../in")
        assert points() == ["held", "9", ""]

    @pytest.mark.parametrize(
        ("first", "second", "expected"),
        [
            ("41,5,,9,,Oral", "41,5,,8,,Oral", "held"),
            ("41,5,,9,,Oral", "41,5,,9,,Exam", "9"),
            ("41,5,1,1,,Close", "41,5,remapped,2,,Right", "held"),
            ("41,5,,,,Late,-2", "41,5,,-2,,A day late", "held"),
            ("41,5,,,,Late,-2", "41,5,,,,late,-1", "held"),
            ("41,5,,,,Late,-2", "41,5,,4,,Late", "held"),
            ("41,5,,,,Late,-2", "41,5,,,,Copied a part,-3", "1"),
            ("41,5,,,,Late,-2\n41,5,,,,Late,-2", "", "2"),
            ("41,5,,9,,Oral\n41,5,,8,,Oral", "", "held"),
            ("all,5,2,2,,Canceled", "41,5,2,1,,Close", "held"),
            ("all,5,2,2,,Canceled", "41,5,2,1,,Close\n41,5,,3,,Settled", "3"),
            (f"41,5,,,{EARLY},Hers", f"41,5,,,{EARLY},Really", "6"),
            (f"nobody,5,,,{EARLY},A test", f"41,5,,,{EARLY},Hers", "held"),
        ],
    )
    def test_rows_that_conflict_hold_only_that_grade(self, grade, first, second, expected):
        override(first)
        override(second, name="overrides-5.csv")
        grade("../in")
        assert (points()[0], points()[1].isdigit()) == (expected, True)

    @pytest.mark.parametrize("row", ["all,5,2,2,,Canceled", "*,5,,,,Too hard,2"])
    def test_a_row_for_the_class_gives_no_grade_and_lifts_no_hold(self, grade, row):
        override(row)
        grade("../in")
        assert points() == ["8", "6", ""]
        grade("--missing-zero")
        assert points() == ["8", "6", "0"]
        grade(hand_in("41", 6, "kaycy_43_70004_x.ipynb"))
        assert points()[2] == "held"

    def test_a_total_for_the_class_and_an_output_named_like_overrides_are_refused(self, grade):
        assert "would be read as overrides" in grade("../in", "--out", "overrides.csv", code=2)
        override("all,5,,2,,The question is missing")
        assert "needs a question" in grade("../in", code=2)


class TestMerging:
    def test_an_assistants_files_and_decisions_come_once(self, grade):
        hand_in("41", 15, LATE)
        override("42,5,,,,Late,-1")
        grade("../in")
        copy_for_assistant()
        with chdir(THEIRS):
            grade(hand_in("43", 5, "homework.ipynb", "../mail"))
            move("41*/*x-1", "dropped")
            override("42,5,,,,Late,-1", '43,5,,,,"=Late, sorry",-0.5', "all,5,2,1,,Canceled")
            grade()
        mine = Path("overrides.csv").read_bytes()
        for is_repeat in (False, True):
            assert ("nothing was new" in grade(THEIRS)) == is_repeat
            assert points() == ["7", "4", "5.5"]
        assert Path("overrides.csv").read_bytes() == mine
        (table,) = Path().glob("overrides-from-anna-*")
        assert (rows_of(table)[0]["reason"][:2], table.stat().st_mode & 0o777) == ('="', 0o600)
        assert ": =Late, sorry" in rows_of("g.csv")[2]["notes"]

        table.unlink()
        override()
        move("dropped/", "41 Ada Lund")
        restore_backup()
        grade(shutil.copytree(THEIRS, "../anna (1)"))
        assert points() == ["15", "4", "5"]

    def test_an_older_copy_brings_back_nothing_that_was_changed_since(self, grade):
        override("41,5,,,,Late,-2")
        grade("../in")
        move("42*/", "dropped")
        grade()
        copy_for_assistant()
        override("41,5,,,,Late,-1")
        move("dropped/", "42 Ben Roy")
        grade(THEIRS)
        assert points() == ["5", "4", ""]

    def test_what_the_assistant_changes_later_is_held_or_listed(self, grade):
        grade("../in")
        copy_for_assistant()
        for rows in (["41,5,,,,Late,-2", "42,5,,9,,Oral"], ["41,5,,,,Late,-1"]):
            with chdir(THEIRS):
                override(*rows)
                grade()
            output = grade(THEIRS)
        for row in (2, 3):
            assert f"Row {row} of overrides-from-anna-1.csv still counts here, but" in output
        assert ("yours" in output, points()) == (False, ["held", "9", ""])
        Path("overrides-from-anna-1.csv").unlink()
        assert ("still counts" in grade(THEIRS), points()) == (False, ["5", "4", ""])

    @pytest.mark.parametrize("is_stored_path", [False, True])
    @pytest.mark.parametrize("way", ["download", "email"])
    def test_a_file_that_our_row_names_is_not_dropped(self, grade, way, is_stored_path):
        grade("../in")
        copy_for_assistant()
        grade(late := hand_in("41", 15, LATE))
        with chdir(THEIRS):
            grade(late if way == "download" else hand_in("41", 15, "x-1.ipynb", "../mail"))
            move("41*/*x-1", "dropped")
        (stored,) = SHEET.glob("41*/*x-1*.ipynb")
        override(row := f"41,5,,14,{stored if is_stored_path else LATE},Late but excused")
        for _ in range(2):
            assert f"as it is: row 2 of overrides.csv names {stored}, which" in grade(THEIRS)
            assert points()[0] == "14"
        override()
        grade(THEIRS)
        assert points()[0] == "6"
        override(row)
        assert "wasn't used: its file is dropped, as hand-ins/sheet-5/dropped/" in grade()

    def test_their_row_that_excludes_a_file_with_our_points_holds_the_grade(self, grade):
        hand_in("41", 15, LATE)
        grade("../in")
        copy_for_assistant()
        override(f"41,5,,14,{LATE},Late but excused")
        override(f"nobody,5,,,{LATE},Late", name=f"{THEIRS}/overrides.csv")
        assert "assign the same file differently" in grade(THEIRS)
        assert points() == ["held", "4", ""]

    def test_copying_an_older_folder_over_ours_does_not_make_a_drop_new_again(self, grade):
        grade("../in")
        copy_for_assistant()
        with chdir(THEIRS):
            move("42*/", "dropped")
        grade(THEIRS)
        shutil.copytree(f"{THEIRS}/hand-ins", "hand-ins", dirs_exist_ok=True)
        move("dropped/", "42 Ben Roy")
        grade(THEIRS)
        assert points() == ["6", "4", ""]

    @pytest.mark.parametrize("is_dropped_here", [False, True])
    def test_a_move_is_brought_unless_ours_is_moved_too(self, grade, is_dropped_here):
        source = hand_in("43", 5, moodle_path("Eve Ng", 9))
        grade("../in")
        copy_for_assistant()
        with chdir(THEIRS):
            move("unassigned/", "43", with_about=True)
        if is_dropped_here:
            move("unassigned/", "dropped")
        assert ("left yours as it is" in grade(THEIRS)) == is_dropped_here
        grade(source)
        assert points() == ["6", "4", "" if is_dropped_here else "5"]

    def test_another_key_or_a_packed_course_is_refused(self, grade):
        grade("../in")
        copy_for_assistant()
        for source in (shutil.make_archive("../all", "zip", THEIRS), THEIRS / SHEET):
            assert "name that course's own folder" in grade(source, code=2)
        Path(THEIRS, "course.key").write_text("another", "utf-8")
        assert "another course key" in grade(THEIRS, code=2)

    @pytest.mark.end_to_end
    def test_points_for_words_are_merged_and_corrections_stay_accepted(self, capsys):
        def run(*more, code=0):
            assert main(["grade", *OPTIONS, "--sheet", "quiz.ipynb", *more]) == code
            return capsys.readouterr().out

        def enter(*given):
            rows = zip(rows_of("quiz-words.csv"), given, strict=True)
            lines = [f"{points},Fine,{row['text id']}" for row, points in rows]
            Path("quiz-words.csv").write_text("\n".join(["points,reason,text id", *lines]), "utf-8")

        write([*top(), text("## Why?"), words("why", "So.")])
        assert main(["make", "quiz.ipynb", "--students", "class.csv", "--out", "../out"]) == 0
        for student in ("41", "42", "43"):
            notebook = json.loads(Path(f"../out/sheet-quiz-{student}.ipynb").read_bytes())
            edit(notebook, why=f"Because {student}.")
            folder = Path("../late" if student == "43" else "../quiz")
            write_files(folder, {f"{student}.ipynb": json.dumps(notebook).encode()})
        run("../quiz")
        copy_for_assistant()
        enter("2", "")
        with chdir(THEIRS):
            run("../late")
            enter("0", "1.5", "1")
        for _ in range(2):
            assert "gives 2 points, but row 2" in run(THEIRS)
            assert points() == ["2", "1.5", "1"]

        write([*top(), text("## Why?"), words("why", "Corrected.")])
        run("--accept-changes")
        run()
        write([*top(), text("## Why?"), words("why", "Corrected again.")])
        run(code=2)


class TestOptions:
    @pytest.mark.parametrize("command", ["make", "grade", "assistant"])
    def test_the_edition_is_in_the_backup(self, grade, command):
        source = hand_in("41", 6, "41.ipynb", "../old", edition=1)
        if command == "grade":
            grade(source, "--edition", "1")
        else:
            copy_for_assistant()
            with chdir(THEIRS if command == "assistant" else "."):
                make = ["make", "5", "--students", "class.csv", "--edition", "1", "--out", "../out"]
                assert main(make) == 0
        restore_backup()
        grade(source)
        grade(*[THEIRS] * (command == "assistant"))
        assert points() == ["6", "", ""]

    def test_a_restored_table_of_grades_is_not_called_edited(self, grade):
        grade("../in")
        Path(".redislab-outputs.json").unlink()
        assert "as after restoring a backup" in grade(code=2)
        grade("--force")
        grade()

    def test_zeros_stay_until_they_are_taken_back(self, grade):
        grade("../in", "--missing-zero")
        assert ("--no-missing-zero" in grade(), points()[2]) == (True, "0")
        for more in (["--no-missing-zero"], []):
            grade(*more)
            assert points()[2] == ""

    def test_columns_and_the_time_limit_are_remembered(self, grade):
        def grader(tasks, limits, **_):
            assert limits.cpu_seconds == 200
            return judge_all(tasks)

        def export(*headings):
            cells = {"ID": "7", "Code": "41", "Name": "Ada Lund", "Week 5": "", "Exam": ""}
            rows = [",".join(headings), ",".join(map(cells.get, headings))]
            Path("class.csv").write_text("\n".join(rows), "utf-8")

        export("ID", "Code", "Name", "Week 5", "Exam")
        assert main(["make", "5", "--students", "class.csv", "--id-column", "2"]) == 0
        source = hand_in("41", 6, "x.ipynb", "../mail")
        grade(source, "--gradebook-column", "4", "--seconds", "200", grader=grader)
        export("Code", "ID", "Name", "Exam", "Week 5")
        restore_backup()
        grade(grader=grader)
        assert rows_of("i.csv")[0]["Week 5"] == "6"
