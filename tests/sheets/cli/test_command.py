"""End-to-end tests of `redislab sheets` (exercise sheets), from student roster to grades."""

import json
import os
import shutil

import pytest

from benchmarks import grading as benchmark
from book.tools.runtime import bundle
from redislab.cli import main
from redislab.sheets.course.outputs import LEDGER_FILE
from redislab.sheets.course.settings import Settings
from redislab.sheets.handout import notebooks, printing, repository
from redislab.sheets.handout.printing import find_browser
from redislab.sheets.handout.unedited import is_unedited
from redislab.sheets.sheet import Sheet
from redislab.sheets.submissions.submission import read
from tests.sheets.handout.test_repository import ADDRESS
from tests.sheets.sample_submissions import moodle_path, notebook_json, write_files
from tests.sheets.students import COURSE_KEY
from tests.sheets.test_frozen_editions import frozen_sheet_path


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    """A temporary working directory with a three-student roster, `class.csv`."""
    monkeypatch.chdir(tmp_path)
    (tmp_path / "class.csv").write_text("Nr;Name\n0042;=Ann\n43;Bo\n44;Cy\n", encoding="utf-8")
    return tmp_path


@pytest.fixture
def _two_keys(folder):
    for key in ("one", "two"):
        (folder / f"{key}.key").write_text(key, encoding="utf-8")


def run_sheets_command(capsys, *args):
    code = main(["sheets", *args])
    captured = capsys.readouterr()
    return code, captured.out + captured.err


@pytest.mark.end_to_end
def test_a_class_gets_sheets_and_grades(folder, capsys):
    assert (
        run_sheets_command(capsys, "make", "5", "--students", "class.csv", "--out", "sheets")[0]
        == 0
    )
    generated = sorted(path.name for path in (folder / "sheets").glob("[!.]*"))
    assert generated == ["sheet-5-0042.ipynb", "sheet-5-43.ipynb", "sheet-5-44.ipynb"]

    solved = folder / "sheets" / "sheet-5-0042.ipynb"
    work = read(solved)
    sheet = Sheet("5", student=work.student, seed=work.seed)
    text = json.loads(solved.read_text(encoding="utf-8"))
    for cell in text["cells"]:
        if name := notebooks.question_of(cell):
            notebooks.set_text(cell, f"{name} = {sheet.solved(name).answer!r}")
    solved.write_text(notebooks.dumps(text), encoding="utf-8")
    (folder / "sheets" / "sheet-5-44.ipynb").unlink()

    code, output = run_sheets_command(
        capsys, "grade", "sheets", "--students", "class.csv", "--out", "grades.csv", "--jobs", "2"
    )
    assert code == 0, output
    assert ".gitignore" not in output
    rows = (folder / "grades.csv").read_text(encoding="utf-8-sig").splitlines()
    assert rows[1].startswith('"=""0042""";"=""=Ann""";5;15;15;2;2;')
    assert rows[2].startswith("43;Bo;5;;15;")  # it is as `make` wrote it
    assert rows[3].endswith("nothing was handed in")
    pages = sorted(path.name for path in (folder / "feedback").glob("[!.]*"))
    assert pages == ["sheet-5-0042.html"]
    assert "15 of 15 points" in (folder / "feedback" / pages[0]).read_text(encoding="utf-8")


@pytest.mark.usefixtures("_two_keys")
def test_sheet_is_deterministic_and_depends_on_the_key(folder, capsys):
    for key, out in (("one.key", "a"), ("one.key", "b"), ("two.key", "c")):
        run_sheets_command(capsys, "make", "1", "--student", "0042", "--key", key, "--out", out)
    first, same_key, other = (
        (folder / out / "sheet-1-0042.ipynb").read_bytes() for out in ("a", "b", "c")
    )
    assert first == same_key != other
    output = run_sheets_command(capsys, "answers", "1", "--student", "42", "--key", "one")[1]
    assert (
        f"{Sheet('1', seed=read(folder / 'a/sheet-1-0042.ipynb').seed).numbers('request')['key']}"
        in output
    )


@pytest.mark.browser
def test_a_sheet_can_be_printed(folder, capsys):
    assert run_sheets_command(capsys, "make", "1", "--student", "7", "--print")[0] == 0
    page = (folder / "sheet-1-7.html").read_text(encoding="utf-8")
    assert "How much memory will it take?" in page
    assert "sheet.check" not in page
    if find_browser() is not None:
        assert (folder / "sheet-1-7.pdf").read_bytes().startswith(b"%PDF")
        pdf = folder / "sheet-1-7.pdf"
        assert pdf.stat().st_mode & 0o777 == 0o600
        sheet = Sheet("1", student="7", seed=read(folder / "sheet-1-7.ipynb").seed)
        assert is_unedited(pdf, sheet)
        pdf.write_bytes(pdf.read_bytes() + b"1 0 obj\n<</Type /Annot>>\nendobj\n%%EOF\n")
        assert not is_unedited(pdf, sheet)


@pytest.mark.parametrize(
    ("words", "message"),
    [
        (["make", "9", "--student", "7"], "unknown sheet '9'; available: 1 (Measure)"),
        (["grade", "."], "there is no course.key here"),
        (["grade", "nowhere"], "no such folder or zip file: nowhere"),
        (["make", "1", "--students", "none.csv"], "none.csv: No such file"),
        (["make", "1", "--student", "7", "--key", "coursekey"], "save it in a file"),
        (
            ["answers", "1", "--student", "7", "--key", "class.csv", "--out", "class.csv"],
            "class.csv is the course key",
        ),
        (["make", "1", "--student", " "], "--student is empty"),
        (["grade", ".", "--key", "k", "--students", "class.csv"], "no notebooks found in ."),
        (["grade", ".", "--gradebook", "x.csv"], "--gradebook needs --students"),
        (["make", "1", "--student", "7", "--edition", "99"], "has no edition 99"),
        (["make", "1", "--student", "7", "--id-column", "1"], "add --students"),
        (
            ["grade", ".", "--key", "k", "--students", "class.csv", "--out", "./class.csv"],
            "class.csv is already an input",
        ),
    ],
)
def test_usage_errors_are_reported(capsys, words, message):
    code, output = run_sheets_command(capsys, *words)
    assert code == 2
    assert message in output


@pytest.mark.parametrize(
    "command",
    [["make", "5", "--student", "7"], ["answers", "5", "--student", "7", "--out", "mine.ipynb"]],
)
@pytest.mark.usefixtures("_two_keys")
def test_an_edited_notebook_is_not_overwritten(folder, capsys, command):
    command = [*command, "--key", "two.key"]
    assert run_sheets_command(capsys, *command)[0] == 0
    assert run_sheets_command(capsys, *command)[0] == 0
    (path,) = folder.glob("*.ipynb")
    fresh = path.read_text(encoding="utf-8")
    edited = json.loads(fresh)
    notebooks.set_text(next(filter(notebooks.question_of, edited["cells"])), "answer = 12")
    for text in (notebooks.dumps(edited), fresh[:300], "[]"):
        path.write_text(text, encoding="utf-8")
        code, output = run_sheets_command(capsys, *command)
        assert (code, path.read_text(encoding="utf-8")) == (2, text)
        assert f"would replace {path.name}" in output
    assert run_sheets_command(capsys, *command, "--force")[0] == 0
    assert path.read_text(encoding="utf-8") == fresh


def contents(folder):
    paths = set(folder.rglob("*")) - set(folder.glob("hand-ins/.*"))  # the lock
    return {path: path.read_bytes() for path in paths if path.is_file()}


@pytest.mark.parametrize("has_ledger", [True, False])
@pytest.mark.usefixtures("_two_keys")
def test_sheets_are_replaced_only_with_the_same_numbers(folder, capsys, monkeypatch, has_ledger):
    monkeypatch.setattr(printing, "find_browser", lambda: None)
    make = ("make", "5", "--students", "class.csv", "--print", "--out", str(folder / "sheets"))
    assert run_sheets_command(capsys, *make)[0] == 0
    if not has_ledger:
        (folder / "sheets" / LEDGER_FILE).unlink()
    with (folder / "class.csv").open("a", encoding="utf-8") as file:
        file.write("45;Di\n")
    before = contents(folder)
    for other in (("--key", "one.key"), ("--edition", "1")):
        code, output = run_sheets_command(capsys, *make, *other)
        assert (code, "--force" in output, contents(folder)) == (2, True, before)
    (folder / "elsewhere").mkdir()
    with monkeypatch.context() as patch:
        patch.chdir(folder / "elsewhere")
        code, output = run_sheets_command(capsys, "make", "5", "--student", "9", *make[-2:])
    assert (code, "with --key" in output, contents(folder)) == (2, True, before)
    assert run_sheets_command(capsys, *make)[0] == 0
    assert (folder / "sheets/sheet-5-45.html").exists()


def test_answers_leave_a_page_beside_their_pdf_alone(folder, capsys):
    (folder / "week1.html").write_text("My slides", encoding="utf-8")
    before = contents(folder)
    code, output = run_sheets_command(
        capsys, "answers", "5", "--student", "7", "--key", "k", "--out", "week1.pdf"
    )
    assert (code, "would replace week1.html" in output, contents(folder)) == (2, True, before)


@pytest.mark.usefixtures("_two_keys")
def test_the_edition_is_recorded_for_a_class_and_its_key(folder, capsys):
    make = ("make", "5", "--key", "one.key")
    run_sheets_command(capsys, *make, "--students", "class.csv", "--edition", "1", "--out", "a")
    assert run_sheets_command(capsys, *make, "--student", "7", "--out", "b")[0] == 0
    (folder / "one.key").rename("old.key")
    asked = [("old.key", "5"), ("old.key", "3"), ("two.key", "5"), ("one", "5"), (None, "5")]
    editions = [Settings.of(key).read(sheet).get("edition") for key, sheet in asked]
    assert editions == [1, None, None, 1, None]  # "one" is the same key, typed


def test_only_the_owner_can_read_keys_sheets_and_solutions(folder, capsys):
    files = [folder / name for name in ("course.key", "a/b/sheet-5-7.ipynb", "right.html")]
    umask = os.umask(0)
    try:
        for _ in ("new", "replaced"):
            run_sheets_command(capsys, "make", "5", "--student", "7", "--out", "a/b")
            with pytest.MonkeyPatch.context() as patch:
                patch.setattr(printing, "find_browser", lambda: None)
                run_sheets_command(capsys, "answers", "5", "--student", "7", "--out", "right.html")
            assert {path.stat().st_mode & 0o777 for path in files} == {0o600}
            for path in files:
                path.chmod(0o644)
    finally:
        os.umask(umask)
    assert {(folder / name).stat().st_mode & 0o777 for name in ("a", "a/b")} == {0o700}


def test_a_blank_sheet_with_earlier_steps_to_install_is_replaced(folder, capsys):
    command = ("make", "5", "--student", "7")
    run_sheets_command(capsys, *command)
    path = folder / "sheet-5-7.ipynb"
    fresh = path.read_text(encoding="utf-8")
    old, frozen = json.loads(fresh), json.loads(frozen_sheet_path("5", 2).read_bytes())
    assert "venv" not in notebooks.text_of(frozen["cells"][1])
    old["cells"][:2] = notebooks.source(Sheet("5").entry)["cells"][0], frozen["cells"][1]
    del old["metadata"]["redislab"]["name"]
    path.write_text(notebooks.dumps(old), encoding="utf-8")
    assert run_sheets_command(capsys, *command)[0] == 0
    assert path.read_text(encoding="utf-8") == fresh


@pytest.mark.translated
@pytest.mark.parametrize("language", ["en", "zh"])
def test_a_blank_sheet_is_replaced_after_the_names_are_repaired(folder, capsys, language):
    for name, owner in (("??", "`7`"), ("王芳", "`王芳 (7)`")):
        (folder / "class.csv").write_text(f"ID,Name\n7,{name}\n", encoding="utf-8")
        code, output = run_sheets_command(
            capsys, "make", "5", "--students", "class.csv", "--language", language
        )
        assert (code, "CSV UTF-8" in output) == (0, name == "??")
        assert owner in (folder / "sheet-5-7.ipynb").read_text("utf-8")


@pytest.mark.parametrize("addresses", [(None, ADDRESS), (ADDRESS, None)])
def test_a_blank_sheet_is_replaced_after_the_address_changes(
    folder, capsys, monkeypatch, addresses
):
    for address in addresses:
        monkeypatch.setattr(repository, "repository_url", lambda address=address: address)
        assert run_sheets_command(capsys, "make", "5", "--student", "7")[0] == 0
        assert ("git clone" in (folder / "sheet-5-7.ipynb").read_text("utf-8")) == bool(address)


def test_every_command_refuses_a_source_with_an_unknown_question(folder, capsys, monkeypatch):
    write_files(folder / "in", {"a.ipynb": notebook_json("43")})
    (folder / "course.key").write_text(COURSE_KEY, encoding="utf-8")
    entry = Sheet("5").entry
    source = notebooks.source(entry)
    nbgrader = {"grade_id": "why", "solution": True}
    source["cells"].append({"cell_type": "markdown", "metadata": {"nbgrader": nbgrader}})
    shutil.copytree(notebooks.folder(), folder / "sources")
    write_files(folder / "sources", {f"{entry.file}.ipynb": notebooks.dumps(source).encode()})
    monkeypatch.setattr(notebooks, "folder", lambda: folder / "sources")
    before = contents(folder)
    for words in ("make 5 --student 43", "answers 5 --student 43", "grade in --out grades.csv"):
        code, output = run_sheets_command(capsys, *words.split())
        assert (code, '("why")' in output, contents(folder)) == (2, True, before)
    with pytest.raises(ValueError, match='"why"'):
        bundle.sheet_templates()


def test_a_wrong_key_writes_no_grades(folder, capsys):
    write_files(folder / "in", {"a.ipynb": notebook_json("43")})
    code, output = run_sheets_command(capsys, "grade", "in", "--key", "typo", "--out", "grades.csv")
    assert code == 2
    assert "was made with this course key" in output
    assert not (folder / "grades.csv").exists()


def test_overrides_reach_the_table_and_feedback_and_notebooks_cannot_read_secrets(folder, capsys):
    (folder / "secret.txt").write_text(COURSE_KEY, encoding="utf-8")
    (folder / "overrides.csv").write_text(
        "student;sheet;question;points;reason\n43;5;1;1,5;Right idea\n44;5;;7;Oral exam\n",
        encoding="utf-8",
    )
    secrets = [folder / name for name in ("secret.txt", "overrides.csv", "in.zip", "class.csv")]
    cells = [f"open({str(path)!r}, 'rb')" for path in secrets]
    write_files(folder, {"in.zip": {moodle_path("Bo", 1): notebook_json("43", *cells)}})
    code, output = run_sheets_command(
        capsys,
        "grade",
        "in.zip",
        "--key",
        "secret.txt",
        "--students",
        "class.csv",
        "--out",
        "g.csv",
    )
    assert code == 0, output
    _, _, bo, cy, _ = (folder / "g.csv").read_bytes().decode("utf-8-sig").split("\r\n")
    assert [path for path in secrets if f"may not open {path}" not in bo] == []
    assert bo.startswith("43;Bo;5;1,5;")
    assert cy.startswith("44;Cy;5;7;")
    for row, student, reason in ((bo, 43, "Right idea"), (cy, 44, "Oral exam")):
        assert reason in row
        assert reason in (folder / f"feedback/sheet-5-{student}.html").read_text(encoding="utf-8")


@pytest.mark.end_to_end
def test_synthetic_class_gets_the_expected_grades(folder, capfd):
    outcome = benchmark.run(folder, len(benchmark.STUDENT_ROLES), "5")
    assert outcome.mismatches == []
    assert list(outcome.found.values()).count(None) == 4  # one handed in nothing
    assert len(set(outcome.found.values()) - {None}) > 1
    assert outcome.output.partition("Needs your attention:")[2].count("has no grade yet") == 3
    assert "6 of 6 graded" in capfd.readouterr().err
