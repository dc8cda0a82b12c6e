"""After any `redislab sheets` command, `git add -A` stages nothing private."""

import shutil
import subprocess

import pytest

from redislab.cli import main
from tests.conventions.source_files import ROOT
from tests.sheets.sample_submissions import notebook_json, write_files
from tests.sheets.students import COURSE_KEY

CHAPTER = "notebooks/01-a [b]"
CLASS = b"ID,Name\n43,Bo\n"


def git(folder, *arguments):
    done = subprocess.run(["git", *arguments], cwd=folder, capture_output=True, check=True)
    return done.stdout.decode()


def added(folder):
    git(folder, "add", "-A")
    return set(git(folder, "ls-files", "-z").split("\0")) - {"", f"{CHAPTER}/lesson.ipynb"}


def sheets(*words):
    assert main(["sheets", *words]) == 0


@pytest.fixture(autouse=True)
def _outside_any_repository(tmp_path, monkeypatch):
    monkeypatch.setenv("GIT_CONFIG_GLOBAL", str(tmp_path / "none"))
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path / "none"))
    monkeypatch.setenv("GIT_CEILING_DIRECTORIES", str(tmp_path.parent))
    for name in ("GIT_DIR", "GIT_INDEX_FILE", "GIT_WORK_TREE"):
        monkeypatch.delenv(name, raising=False)
    monkeypatch.chdir(tmp_path)


@pytest.fixture
def clone(tmp_path):
    """A repository with one lesson, and no `.gitignore` to help."""
    write_files(tmp_path, {f"{CHAPTER}/lesson.ipynb": b"{}"})
    git(tmp_path, "init")
    assert added(tmp_path) == set()
    return tmp_path


@pytest.mark.end_to_end
@pytest.mark.parametrize(
    ("where", "source", "file"),
    [
        (".", "mail", "mail/Bo.ipynb"),
        (CHAPTER, "all.zip", "all.zip"),
        (CHAPTER, ".", "late/all.zip"),
    ],
)
def test_a_whole_course_with_custom_names(clone, monkeypatch, capsys, where, source, file):
    monkeypatch.chdir(clone / where)
    work = notebook_json("43")
    inputs = {
        "secret.txt": COURSE_KEY.encode(),
        "名单 [1].csv": CLASS,
        "mine.csv": b"student,sheet,question,points,reason\n43,5,,7,Oral exam\n",
        file: {"Bo.ipynb": work} if file.endswith(".zip") else work,
    }
    write_files(clone / where, inputs)
    common = ("--key", "secret.txt", "--students", "名单 [1].csv")
    outputs = ("--out", "out/#marks.csv", "--gradebook", "!lms.csv", "--feedback", ".")
    sheets("grade", source, *common, "--overrides", "mine.csv", *outputs)
    sheets("make", "5", *common)
    sheets("answers", "5", "--student", "43", "--key", "secret.txt", "--out", "right.ipynb")
    write_files(clone / where, {"new-lesson.ipynb": b"{}", "out/data.csv": b""})
    prefix = "" if where == "." else f"{where}/"
    assert added(clone) == {f"{prefix}new-lesson.ipynb", f"{prefix}out/data.csv"}
    assert ("warning" in capsys.readouterr().err) == (source == ".")


def test_new_key_is_ignored_and_found_again(clone, capsys):
    sheets("make", "5", "--student", "43")
    key, rules = (clone / "course.key").read_bytes(), (clone / ".git/info/exclude").read_bytes()
    sheets("make", "5", "--student", "43")
    assert (clone / "course.key").read_bytes() == key
    assert (clone / ".git/info/exclude").read_bytes() == rules
    assert (added(clone), capsys.readouterr().err) == (set(), "")


@pytest.mark.parametrize("has_git", [True, False])
def test_files_from_before_git_init_are_ignored(tmp_path, monkeypatch, has_git):
    (tmp_path / ".gitignore").write_text("*.log", encoding="utf-8")
    (tmp_path / "my.log").touch()
    with monkeypatch.context() as patch:
        if not has_git:
            patch.setenv("PATH", str(tmp_path))
        sheets("make", "5", "--student", "43")
    git(tmp_path, "init")
    assert added(tmp_path) == {".gitignore"}
    assert "43" not in (tmp_path / ".gitignore").read_text(encoding="utf-8")


def test_new_folder_is_ignored_wherever_it_goes(clone):
    sheets("make", "5", "--student", "43", "--out", "week 3")
    (clone / "week 3").rename(clone / CHAPTER / "moved")
    assert added(clone) == set()


@pytest.mark.parametrize("cause", ["tracked", "taken back"])
def test_key_that_git_sees_gives_answers_but_no_new_sheets(clone, capsys, cause):
    (clone / "course.key").write_text(COURSE_KEY, encoding="utf-8")
    if cause == "tracked":
        git(clone, "add", "course.key")
    else:
        (clone / ".gitignore").write_text("!*.key\n", encoding="utf-8")
    assert main(["sheets", "make", "5", "--student", "43"]) == 2
    assert "course.key, which must stay private" in capsys.readouterr().err
    assert not list(clone.glob("sheet-*"))
    sheets("answers", "5", "--student", "43")
    assert f"warning: Git tracks or would add {clone / 'course.key'}" in capsys.readouterr().err
    assert (clone / "course.key").read_text(encoding="utf-8") == COURSE_KEY


@pytest.mark.parametrize("rule", ["!*.ipynb", "!*.key", "!*.json"])
def test_nothing_is_written_that_git_would_add(clone, capsys, rule):
    (clone / ".gitignore").write_text(rule, encoding="utf-8")
    before = set(clone.iterdir())
    assert main(["sheets", "make", "5", "--student", "43", "--force"]) == 2
    assert "Git tracks or would add" in capsys.readouterr().err
    assert set(clone.iterdir()) == before


def test_our_gitignore_covers_the_files_that_an_earlier_release_left(clone):
    shutil.copy(ROOT / ".gitignore", clone)
    names = (
        *("course.key", "class.csv", "overrides.csv", "download.zip", "solutions.ipynb"),
        *("grades.csv", "grades-questions.csv", "import.csv", "feedback/sheet-3-43.html"),
        *("sheets/sheet-3-43.ipynb", "sheet-3-43.pdf", "submitted/43/sheet-3/sentinel.ipynb"),
        *("hand-ins/sheet-3/43 Bo/x.ipynb", "overrides.xlsx", "week-5-words.xlsx"),
    )
    write_files(clone, {f"{folder}/{name}": b"" for folder in (".", CHAPTER) for name in names})
    assert added(clone) == {".gitignore"}
