"""`redislab sheets grade` keeps the hand-ins, and computes all grades from them in every run."""

import csv
import json
import re
import shutil
import sys
import threading
from contextlib import chdir
from pathlib import Path

import pytest

from redislab.sheets.catalog import SHEETS
from redislab.sheets.cli.command import main
from redislab.sheets.seeds import seed_of
from redislab.sheets.sheet import Sheet
from redislab.sheets.submissions.hand_ins import HandIns
from tests.sheets.sample_submissions import (
    judge_all,
    moodle_path,
    notebook_json,
    write_files,
    zipped,
)
from tests.sheets.students import COURSE_KEY

NAMES = {"41": "Ada Lund", "42": "Ben Roy", "43": "Cy Kay"}


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("course.key").write_text(COURSE_KEY, "utf-8")
    export()
    return tmp_path


@pytest.fixture
def runs():
    """The tasks of each run that had to grade a notebook."""
    return []


def export(*cells, names=NAMES):
    """Write the class list, with these cells in the column of sheet 5."""
    pairs = zip(names.items(), cells or [""] * len(names), strict=True)
    rows = [f"{student},{name},{cell}" for (student, name), cell in pairs]
    Path("class.csv").write_text("\n".join(["ID,Name,Sheet 5", *rows]), "utf-8")


def hand_in(place, student, code, sheet="5"):
    notebook = notebook_json(student, f"# {code}", sheet=sheet)
    write_files(Path(place), {f"sheet-{sheet}-{student}.ipynb": notebook})


def override(*rows):
    text = "\n".join(["student,sheet,question,points,file,reason", *rows])
    Path("overrides.csv").write_text(text, "utf-8")


def column(file, heading):
    with Path(file).open(encoding="utf-8-sig", newline="") as lines:
        return [row[heading] for row in csv.DictReader(lines)]


def page(student, sheet="5"):
    return Path(f"feedback/sheet-{sheet}-{student}.html")


def points(sheet="5"):
    return column(f"import{sheet}.csv", f"Sheet {sheet}")


def everything():
    """Return all files, but not those that taking the lock leaves."""
    paths = set(Path().rglob("*")) - {Path("hand-ins/.lock"), Path("hand-ins/.gitignore")}
    return {path: path.read_bytes() for path in paths if path.is_file()}


def stored(pattern="*"):
    return sorted(Path("hand-ins/sheet-5").glob(f"{pattern}/*.ipynb"))


def move(file, folder):
    target = Path("hand-ins/sheet-5", folder)
    target.mkdir(exist_ok=True)
    return file.rename(target / file.name)


def attention(output):
    return output.partition("Needs your attention")[2]


def offered(output, points="0"):
    """Return the rows that the command offers."""
    rows = output.partition("student,sheet,question,points,file,reason,add\n")[2]
    return [row.strip().replace("POINTS", points) for row in rows.splitlines()]


@pytest.fixture
def grade(capsys, runs):
    def grader(tasks, **_):
        runs.append(tasks)
        return judge_all(tasks)

    def run(source, *more, sheet="5", code=0, is_real=False):
        files = ["--out", f"grades{sheet}.csv", "--gradebook", f"import{sheet}.csv"]
        words = ["grade", *filter(None, [source]), "--students", "class.csv", *files, *more]
        returned = main(words) if is_real else main(words, grader)
        output = "".join(capsys.readouterr())
        assert returned == code, output
        return output

    return run


@pytest.mark.end_to_end
def test_a_term_with_the_real_grader(grade):
    def solve(sheet, student, place):
        own = Sheet(sheet, seed=seed_of(COURSE_KEY, sheet, student))
        cells = [f"{name} = {own.solved(name).answer!r}" for name in own.questions]
        notebook = notebook_json(student, *cells, sheet=sheet, edition=own.edition)
        write_files(Path(place), {f"{student}.ipynb": notebook})

    for sheet in ("5", "6"):
        assert main(["make", sheet, "--students", "class.csv", "--out", "sheets"]) == 0
        solve(sheet, "41", f"in{sheet}")
        output = grade(f"in{sheet}", sheet=sheet, is_real=True)
        assert "No hand-in, so no grade: 42 Ben Roy, 43 Cy Kay." in output
    full, other = column("grades5.csv", "of")[0], points("6")
    assert points() == column("grades5.csv", "points") == [full, "", ""]
    assert other == [column("grades6.csv", "of")[0], "", ""]
    adas, table = page("41").read_bytes(), Path("grades5.csv").read_bytes()
    assert "Grading" not in grade("in5", is_real=True)
    assert Path("grades5.csv").read_bytes() == table

    export(full, "", "4")  # imported, and Cy got points by hand
    solve("5", "42", "late")
    grade("late", is_real=True)
    assert points() == [full, full, "4"]
    assert set(column("grades5-questions.csv", "full")) == {"2"}
    assert page("41").read_bytes() == adas

    export(full, full, "4")
    override("41,5,,9,,Copied a part")
    assert f"41 Ada Lund has {full}, but earned 9" in attention(grade("in5", is_real=True))
    grade("in5", "--replace-grades", "--missing-zero", is_real=True)
    assert points() == ["9", full, "4"]
    assert points("6") == other
    assert len(list(Path("feedback").glob("*.html"))) == 3


@pytest.fixture
def _hand_ins():
    hand_in("in", "41", "worth 2")
    hand_in("late", "42", "worth 1")


@pytest.mark.usefixtures("_hand_ins")
class TestFolder:
    def test_the_table_names_the_file_that_counted(self, grade):
        grade("in")
        (file,) = stored("41 Ada Lund")
        assert column("grades5.csv", "file") == [str(file), "", ""]
        assert file.read_bytes() == Path("in/sheet-5-41.ipynb").read_bytes()

    def test_a_deleted_file_leaves_no_grade_and_no_page(self, grade):
        grade("in")
        stored()[0].unlink()
        assert "had 2 of 15, and now has no grade" in grade("hand-ins")
        assert (points(), page("41").exists()) == (["", "", ""], False)
        grade("in")
        assert points() == ["2", "", ""]

    @pytest.mark.parametrize("target", ["41", "41 Ada Lund", "Lund, Ada"])
    @pytest.mark.parametrize("takes_about", [False, True])
    def test_a_moved_file_stays_moved(self, grade, target, takes_about):
        write_files(Path("mail"), {moodle_path("Eve Ng", 9): notebook_json("41", "# worth 2")})
        assert "was not matched" in grade("mail")
        for file in list(Path("hand-ins/sheet-5/unassigned").iterdir()):
            if takes_about or file.suffix == ".ipynb":
                move(file, target)
        for source in ("hand-ins/sheet-5", "mail"):
            assert "Nothing needs your attention" in grade(source)
            assert (points(), len(stored())) == (["2", "", ""], 1)

    @pytest.mark.parametrize(
        ("target", "reason"),
        [("unassigned", "was moved there"), ("43", "is the sheet of 41"), ("34", "rename it")],
    )
    def test_a_file_that_is_moved_away_stops_counting(self, grade, target, reason):
        grade("in")
        move(stored()[0], target)
        assert reason in grade("in")
        assert points() == ["", "", ""]

    def test_an_edited_file_is_not_overwritten_and_counts_as_it_is(self, grade):
        grade("in")
        stored()[0].write_bytes(notebook_json("41", "# worth 1"))
        grade("in")
        assert (points()[0], len(stored())) == ("1", 1)

    def test_two_copies_merge(self, grade):
        grade("in")
        Path("hand-ins").rename("other")
        hand_in("late", "41", "worth 1")
        grade("late")
        shutil.copytree("other", "hand-ins", dirs_exist_ok=True)
        assert "unknown which is the last" in grade("hand-ins")
        assert (points(), len(stored())) == (["", "1", ""], 3)

    def test_another_copy_can_be_given_like_a_download(self, grade):
        grade("in")
        Path("hand-ins").rename("other")
        grade("late")
        assert "Nothing needs your attention" in grade("other")
        assert points() == ["2", "1", ""]

    def test_an_unassigned_file_is_matched_once_its_student_is_listed(self, grade):
        hand_in("in", "44", "worth 1")
        assert "no student '44'" in grade("in")
        export(names=NAMES | {"44": "Di Fox"})
        assert "Nothing needs your attention" in grade("hand-ins")
        assert points() == ["2", "", "", "1"]

    def test_a_second_run_waits(self, capsys):
        words = ["grade", "in", "--students", "class.csv"]
        other = threading.Thread(target=main, args=(words, judge_all))
        with HandIns(Path()).locked(pytest.fail):
            other.start()
            output = ""
            while "Waiting for another run" not in output and other.is_alive():
                other.join(0.01)
                output += capsys.readouterr().out
            assert (other.is_alive(), stored()) == (True, [])
        other.join()
        assert len(stored()) == 1

    def test_where_the_files_lie_and_the_results_go_makes_no_difference(self, grade, folder, runs):
        grade("in")
        grade("late", "--out", "results-late/grades.csv", "--gradebook", "results-late/import.csv")
        assert column("results-late/import.csv", "Sheet 5") == ["2", "1", ""]
        Path("all").mkdir()
        Path("in").rename("all/in")
        shutil.rmtree("late")
        moved = shutil.copytree(folder, folder.with_name(f"{folder.name}-renamed"))
        with chdir(moved):
            shutil.copy("all/in/sheet-5-41.ipynb", "homework.ipynb")
            for source in ("all", "all/in/sheet-5-41.ipynb", "homework.ipynb", None):
                output = grade(source, "--sheet", "5")
                assert "Nothing needs your attention" in output
                assert "versions" not in output
                assert (points(), len(stored())) == (["2", "1", ""], 2)
        assert [len(tasks) for tasks in runs] == [1, 1]

    def test_an_exact_copy_beside_its_original_is_one_file(self, grade):
        shutil.copy("in/sheet-5-41.ipynb", "in/homework.ipynb")
        assert "Nothing needs your attention" in grade("in")
        assert (points()[0], len(stored())) == ("2", 1)

    def test_a_copy_of_a_stored_file_from_another_sender_is_held(self, grade):
        grade("in")
        shutil.copytree("in", "late/Cy Kay")
        Path("late/Cy Kay/sheet-5-41.ipynb").rename("late/Cy Kay/work.ipynb")
        assert "is the sheet of 41 Ada Lund" in grade("late")
        assert points() == ["2", "1", ""]

    def test_a_stored_file_keeps_its_encoding(self, grade, runs):
        notebook = notebook_json("41", "# worth 2, WORD").replace(b"WORD", "Łódź".encode("cp1250"))
        write_files(Path("in"), {"sheet-5-41.ipynb": notebook})
        for encoding, word in (("cp1252", "£ódŸ"), ("cp1250", "Łódź")):
            grade("in", "--encoding", encoding)
            shutil.rmtree("hand-ins/.cache")
            grade("hand-ins")
            assert runs[-1][0].work.cells == (f"# worth 2, {word}",)

    def test_a_stored_file_with_solutions_stays_held(self, grade):
        notebook = json.loads(notebook_json("41", "# worth 2"))
        notebook["metadata"]["redislab"]["edition_for"] = "instructor"
        write_files(Path("in"), {"sheet-5-41.ipynb": json.dumps(notebook).encode()})
        for source in ("in", "hand-ins"):
            assert "is the instructor's edition" in attention(grade(source))

    def test_a_folder_that_was_called_hand_ins_already_is_graded(self, grade):
        Path("in").rename("hand-ins")
        for _ in range(2):
            assert "0 files not graded" in grade("hand-ins")
            assert points() == ["2", "", ""]

    def test_the_folder_of_blank_sheets_is_not_graded(self, grade):
        assert main(["make", "5", "--students", "class.csv", "--out", "sheets"]) == 0
        assert "only the blank sheets" in grade("sheets", code=2)
        shutil.copy("in/sheet-5-41.ipynb", "sheets")
        assert "Nothing needs your attention" in grade("sheets")

    @pytest.mark.parametrize(
        ("pattern", "content", "reason"),
        [
            ("*/*/*.about", "{", "damaged"),
            ("*/*/*.about", json.dumps({"format": 2}), "later release"),
            (".cache/*", "[]", ""),
        ],
    )
    def test_a_damaged_file_of_ours_is_refused_unless_it_is_cached(
        self, grade, pattern, content, reason
    ):
        grade("in")
        (file,) = Path("hand-ins").glob(pattern)
        file.write_text(content, "utf-8")
        assert reason in grade("in", code=2 if reason else 0)
        assert points() == ["2", "", ""]

    def test_a_table_has_the_sheets_that_were_named(self, capsys):
        hand_in("in", "41", "worth 3", sheet="6")
        for source, code in (("late", 0), ("in", 0), ("late", 2), ("hand-ins", 0)):
            assert main(["grade", source, "--out", "all.csv"], judge_all) == code
        assert "all.csv is the table of sheets 5,6" in capsys.readouterr().err
        assert column("all.csv", "points") == ["2", "1", "3"]


@pytest.mark.usefixtures("_hand_ins")
class TestClassList:
    def test_a_student_without_a_notebook_keeps_the_gradebooks_points(self, grade):
        export("", "", "6")
        assert "43 Cy Kay has 6" in grade("in", "--missing-zero", "--replace-grades")
        assert (points(), column("grades5.csv", "points")) == (["2", "0", "6"], ["2", "0", ""])
        assert (page("42").exists(), page("43").exists()) == (True, False)

    def test_nobody_gets_a_zero_while_a_file_is_unassigned(self, grade):
        write_files(Path("in"), {"scan.pdf": b"%PDF"})
        grade("in")
        assert "scan" in attention(grade("late", "--missing-zero"))
        assert points() == ["2", "1", ""]
        (scan,) = Path("hand-ins/sheet-5/unassigned").glob("*.pdf")
        scan.unlink()
        assert "Nothing needs your attention" in grade("late", "--missing-zero")
        assert points() == ["2", "1", "0"]

    @pytest.mark.parametrize("path", ["Ada Lund/x.ipynb", moodle_path("Ada Lund", 7)])
    def test_a_changed_surname_needs_nothing(self, grade, path):
        write_files(Path("mail"), {path: notebook_json("41", "# worth 2")})
        grade("mail")
        export(names={"41": "Ada Berg"})
        assert not attention(grade("mail"))
        assert points() == ["2"]

    def test_a_surname_that_only_the_platform_has_changed_is_a_remark(self, grade):
        write_files(Path("mail"), {moodle_path("Ada Berg", 7): notebook_json("41", "# worth 2")})
        output = grade("mail")
        assert ("another name, Ada Berg" in output, attention(output)) == (True, "")
        assert points()[0] == "2"

    def test_last_years_hand_in_is_held_whatever_last_years_overrides_say(self, grade):
        override("41,5,,9,,Oral exam")
        grade("in")
        export(names={"41": "LUND Áda", "42": "Ben Roy"})
        assert "Nothing needs your attention" in grade("late")
        export(names={"41": "Di Fox", "42": "Ben Roy"})
        for source in ("late", "in"):
            assert "41 is now Di Fox" in grade(source)
            assert points() == ["", "1"]
            assert "<section><header>" not in page("41").read_text("utf-8")
        stored("41*")[0].parent.rename("hand-ins/sheet-5/41 Di Fox")
        grade("late")
        assert points() == ["9", "1"]

    def test_a_student_who_has_left_stops_nothing(self, grade):
        override("41,5,,9,,Oral exam", "41,6,,9,,Another sheet")
        grade("in")
        export(names={"42": "Ben Roy", "43": "Cy Kay"})
        output = grade("late", "--missing-zero")
        assert "41 Ada Lund is no longer in the class list" in output
        assert re.findall(r"Row (\d) of overrides.csv wasn't used", output) == ["2"]
        assert points() == column("grades5.csv", "points") == ["1", "0"]

    @pytest.mark.parametrize("by_row", [False, True])
    def test_a_changed_id_keeps_its_numbers(self, grade, runs, by_row):
        grade("in")
        export(names={"49": "Ada Lund", "42": "Ben Roy"})
        grade("late", "--missing-zero")
        assert points() == ["", "1"]
        if by_row:
            override("49,5,,,sheet-5-41.ipynb,A new ID")
        else:
            stored("41*")[0].parent.rename("hand-ins/sheet-5/49 Ada Lund")
        assert "Nothing needs your attention" in grade("in")
        assert (points(), runs[-1][0].seed) == (["2", "1"], seed_of(COURSE_KEY, "5", "41"))


@pytest.mark.usefixtures("_hand_ins")
class TestOverrides:
    @pytest.mark.parametrize("source", ["mail", "mail/x.ipynb", "."])
    def test_an_override_may_name_the_folder_that_was_given(self, grade, source):
        write_files(Path("mail"), {"x.ipynb": notebook_json("43", "# worth 2")})
        shutil.rmtree("in")
        override("41,5,,,mail/x.ipynb,Sent by email")
        grade(source)
        grade("late")
        assert points()[:2] == ["2", "1"]

    def test_an_earlier_hold_stays_open_until_an_override_decides(self, grade):
        hand_in("in", "41", "worth 2, unclear")
        grade("in")
        output = grade("late")
        assert points() == ["", "1", ""]
        assert offered(output, "1") == [f"41,5,2,1,{stored('41*')[0]},REASON"]
        override(*offered(output, "1"))
        for _ in range(2):
            assert "Nothing needs your attention" in grade("late")
            assert points() == ["3", "1", ""]
            assert not re.search("Needs review|provisional", page("41").read_text("utf-8"))
        override()
        grade("late")
        assert points() == ["", "1", ""]

    def test_the_row_for_a_damaged_file_does_not_hide_a_good_one(self, grade):
        write_files(Path("bad"), {"Ada Lund/x.ipynb": b"{"})
        override(*offered(grade("bad", "--sheet", "5")))
        assert "Nothing needs your attention" in grade("late")
        assert points()[0] == "0"
        output = grade("in")
        assert ("Row 2 of overrides.csv wasn't used" in output, points()[0]) == (True, "")
        override(*offered(output))
        assert "Nothing needs your attention" in grade("in")
        assert points()[0] == "2"

    @pytest.mark.parametrize(
        ("row", "expected", "warning"),
        [
            ("41,5,,0,,Damaged", "0", "lowers the 2 points"),
            ("41,5,1,1,,Guessed", "1", "lowers the 2 points"),
            ("nobody,5,,,sheet-5-41.ipynb,A test", "", "leaves out hand-ins/"),
            ("41,5,,0,gone.ipynb,Damaged", "2", "have no file gone.ipynb"),
            ("41,5,,0,FILE,Copied", "0", ""),
            ("nobody,5,,,FILE,A test", "", ""),
            ("41,5,,9,,Oral exam", "9", ""),
            ("41,5,,-1,,Late", "1", ""),
        ],
    )
    def test_a_row_that_may_hide_a_file_is_listed(self, grade, row, expected, warning):
        grade("in")
        override(row.replace("FILE", stored()[0].name))
        grade("in")  # this run lists the changed grade too
        listed = attention(grade("in"))
        assert (points()[0], bool(listed), warning in listed) == (expected, bool(warning), True)

    def test_a_corrected_override_takes_the_points_back(self, grade):
        override("42,5,,7,,Oral exam")
        grade("in")
        override("43,5,,7,,Oral exam")
        grade(shutil.copytree("in", "download (1)"))
        assert points() == ["2", "", "7"]

    def test_the_overrides_beside_the_key_count_from_another_folder(self, grade):
        override("41,5,,9,,Oral exam")
        shutil.copy("class.csv", "late")
        with chdir("late"):
            grade("../in", "--key", "../course.key")
            assert points()[0] == "9"


class TestVersions:
    def test_versions_of_unknown_order_are_held_until_one_is_left_out(self, grade):
        for code in ("worth 2", "worth 1"):
            hand_in("in", "41", code)
            output = grade("in")
        assert ("unknown which is the last" in output, points()[0]) == (True, "")
        assert [output.count(file.name) for file in stored()] == [2, 2]  # as a change, and a hold
        override("nobody,5,,,sheet-5-41.ipynb,Which one?")
        assert "2 files are called sheet-5-41.ipynb" in grade("in", code=2)
        override("41,5,,2,,Whichever")
        assert "sets the points in place of" in attention(grade("in"))
        (first,) = (file for file in stored() if b"worth 2" in file.read_bytes())
        override(f"nobody,5,,,{first},An earlier version")
        assert "had 2 of 15, and now has 1 of 15" in grade("in")
        assert points()[0] == "1"

    @pytest.mark.parametrize("order", ["aba", "bab", "ba", "cab"])
    def test_the_last_upload_to_canvas_counts_in_any_order_of_runs(self, grade, order):
        uploads = {"a": "700_sheet-5-41", "b": "800_sheet-5-41-1", "c": "900_sheet-5-41-2"}
        for each in order:
            file = Path(f"lundada_41_{uploads[each]}.ipynb")
            file.write_bytes(notebook_json("41", f"# worth {1 if each == 'b' else 2}"))
            grade(str(file))
        assert points()[0] == ("2" if "c" in order else "1")

    @pytest.mark.parametrize(
        ("downloads", "expected"),
        [
            ("a1 b2", "1"),
            ("b2 a1", "1"),
            ("a1 a2 b2", "1"),
            ("a1 b2 a2", "1"),
            ("a1 b2 a3", "2"),
            ("a1 b1", ""),
            ("a1 b2 a3 b3", ""),
        ],
    )
    def test_the_last_upload_to_moodle_counts(self, grade, downloads, expected):
        """A download such as b2 has version b, and comes with the worksheet of day 2."""
        for version, day in downloads.split():
            Path("class.csv").write_text(
                "Identifier,Full name,ID number,Grade,Maximum Grade,Last modified (submission),"
                f'Last modified (grade)\nParticipant 7,Ada Lund,41,,15,"{day} May 2026, 9:30 AM",-',
                "utf-8",
            )
            notebook = notebook_json("41", f"# worth {1 if version == 'b' else 2}")
            Path("all.zip").write_bytes(zipped({moodle_path("Ada Lund", 7): notebook}, int(day)))
            grade("all.zip")
        export()  # the times don't depend on today's class list
        grade("hand-ins")
        assert points()[0] == expected


@pytest.mark.parametrize("file", ["grades5.csv", "grades5-questions.csv", "import5.csv", page(41)])
def test_an_edited_file_is_replaced_only_with_force(grade, file):
    hand_in("in", "41", "worth 2")
    grade("in")
    Path(file).write_bytes(Path(file).read_bytes() + b"my note")
    override("41,5,,9,,Oral exam")
    before = everything()
    assert "was edited" in grade("in", code=2)
    assert everything() == before
    grade("in", "--force")
    assert b"my note" not in Path(file).read_bytes()


def test_another_sheets_table_is_not_replaced(grade, runs):
    hand_in("in", "41", "worth 2")
    hand_in("next", "41", "worth 2", sheet="6")
    grade("in")
    assert "grades5.csv is sheet 5's table" in grade("next", code=2)
    assert len(runs) == 1


def test_own_files_are_private_and_no_hand_ins(grade):
    hand_in(".", "41", "worth 2")
    before = everything()
    assert all("0 files not graded" in grade(".") for _ in range(2))
    written = {path for path in everything().keys() - before if path.name != ".gitignore"}
    assert {path.stat().st_mode & 0o777 for path in written} == {0o600}
    assert {x.stat().st_mode & 0o777 for x in Path("hand-ins").glob("**/")} == {0o700}


@pytest.mark.parametrize("package", ["lupa", "greenlet"])
def test_sheets_with_code_are_refused_without_a_package(grade, runs, monkeypatch, package):
    monkeypatch.setitem(sys.modules, package, None)
    for sheet in SHEETS:
        hand_in(f"in{sheet}", "41", "worth 1", sheet=sheet)
        has_code = sheet not in {"1", "5", "6"}
        output = grade(f"in{sheet}", sheet=sheet, code=2 * has_code)
        assert (f"pip install {package}" in output) == has_code
    assert len(runs) == 3


@pytest.mark.parametrize("name", ["scan.pdf", "work.rar", "work.ipynb~"])
@pytest.mark.parametrize("form", ["folder", "zip", "file"])
def test_a_file_that_is_no_notebook_can_be_moved_and_deleted(grade, name, form):
    write_files(Path("in"), {f"Ada Lund {name}": b"first"})
    source = {
        "folder": "in",
        "zip": shutil.make_archive("all", "zip", "in"),
        "file": f"in/Ada Lund {name}",
    }
    for _ in range(2):
        assert "41 Ada Lund has no grade yet" in grade(source[form], "--sheet", "5")
    (copy,) = Path("hand-ins/sheet-5").glob("41*/*[!t]")
    assert copy.read_text("utf-8") == "first"
    assert copy.suffix == Path(name).suffix.replace("ipynb~", "file")
    moved = move(copy, "42")
    output = grade(source[form], "--sheet", "5")
    assert "42 Ben Roy has no grade yet" in output
    assert "41 Ada Lund has no grade yet" not in output
    moved.unlink()
    assert "Nothing needs your attention" in grade(None, "--sheet", "5")


def test_other_files_are_all_copied_and_hide_no_notebook(grade):
    hand_in("in", "41", "worth 2")
    shutil.copy("in/sheet-5-41.ipynb", "in/sheet-5-41.bak")
    for text in ("first", "second"):
        write_files(Path("in"), {"41.pdf": text.encode()})
        grade("in")
    assert points() == ["2", "", ""]
    assert {x.read_text("utf-8") for x in Path("hand-ins").rglob("*.pdf")} == {"first", "second"}


def test_a_file_that_is_too_large_to_copy_is_listed_and_costs_no_grade(grade):
    hand_in("in", "41", "worth 2")
    with Path("in/41.mp4").open("wb") as video:
        video.truncate(50_000_001)
    assert "not a notebook" in grade(shutil.make_archive("all", "zip", "in"))
    assert points() == ["2", "", ""]
    assert not list(Path("hand-ins").rglob("*.mp4"))
