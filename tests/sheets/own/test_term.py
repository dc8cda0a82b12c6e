"""A term with an instructor's own sheet: its last run gives the grades of one fresh run."""

import csv
import hashlib
import json
import shutil
from contextlib import chdir
from dataclasses import replace
from pathlib import Path

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from redislab.sheets.cli import command_grade
from redislab.sheets.cli.command import main
from redislab.sheets.grader.grading import grade_task
from redislab.sheets.own.proof import prove
from tests.sheets.own.own_notebooks import answer, check, edit, hidden, text, top, words, write
from tests.sheets.sample_submissions import write_files, zipped
from tests.sheets.students import COURSE_KEY
from tests.tiers import sweep

pytestmark = pytest.mark.end_to_end

NAMES = {"1001": "Ada Lee", "1002": "Ben Roy", "1003": "Cy Kay"}
WORK = {
    "short": {"x": "x = 1", "why": "Too little."},
    "long": {"x": "x = 2", "why": '=SUM(1;2), "really"\n+ 为什么'},
    "silent": {"x": "x = 2"},
}
# A sheet as it was handed out, with a corrected test, and without its last question.
EDITIONS = {"first": ("x == 1", True), "corrected": ("x in (1, 2)", True), "cut": ("x == 1", False)}
WORDS = Path("quiz-words.csv")


def write_questions(edition):
    test, has_words = EDITIONS[edition]
    cells = [
        text("## X\n\nSet `x`."),
        answer("x", "x = 1"),
        check("t", hidden(f"assert {test}, x"), 3),
    ]
    write([*top(), *cells, *[text("## Why?"), words("why", "So.")] * has_words])


def start_course(folder):
    folder.mkdir(exist_ok=True)
    (folder / "course.key").write_text(COURSE_KEY, "utf-8")
    rows = ["ID,Name", *map(",".join, NAMES.items())]
    (folder / "class.csv").write_text("\n".join(rows), "utf-8")
    with chdir(folder):
        write_questions("first")
    return folder


@pytest.fixture(scope="module")
def notebooks(tmp_path_factory):
    """Return each student's versions. The real grader runs each of them once per edition."""
    found, graded = {}, {}
    with chdir(start_course(tmp_path_factory.mktemp("handout"))):
        assert main(["make", "quiz.ipynb", "--students", "class.csv"]) == 0
        for student in NAMES:
            for name, answers in WORK.items():
                notebook = json.loads(Path(f"sheet-quiz-{student}.ipynb").read_text("utf-8"))
                edit(notebook, **answers)
                found[student, name] = json.dumps(notebook).encode()

    def grade(tasks, *, jobs, limits):
        for task in tasks:
            key = (task.work.layout, task.student.id, repr(task.own))
            graded[key] = graded.get(key) or grade_task(task, limits)
            yield replace(graded[key], file=task.name, student=task.student)

    def prove_once(own):
        if repr(own) not in graded:
            graded[repr(own)] = prove(own)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(command_grade, "grade", grade)
        patch.setattr(command_grade, "prove", prove_once)
        yield found


def run(source, results=".", code=0):
    options = f"--sheet quiz.ipynb --accept-changes --students class.csv --out {results}/g.csv"
    assert main(["grade", source, *options.split(), "--gradebook", f"{results}/i.csv"]) == code


def rows_of(path):
    with Path(path).open(encoding="utf-8-sig", newline="") as lines:
        return list(csv.DictReader(lines))


def save(path, rows, encoding="utf-8", **dialect):
    with Path(path).open("w", encoding=encoding, newline="") as lines:
        writer = csv.DictWriter(lines, rows[0], **dialect)
        writer.writeheader()
        writer.writerows(rows)


def override(*rows):
    text = "\n".join(["student,sheet,question,points,file,reason,add", *rows])
    Path("overrides.csv").write_text(text, "utf-8")


def result():
    """Return each student's points in the table and the gradebook, or None if they are held."""
    return [
        None if "NEEDS REVIEW" in row["notes"] else (row["points"], row["of"], cell["quiz"])
        for row, cell in zip(rows_of("g.csv"), rows_of("i.csv"), strict=True)
    ]


def file_name(student, attempt):
    """Return the name that Canvas gives an upload, or that of a file without a platform."""
    login = "".join(reversed(NAMES[student].lower().split()))
    return (
        f"{login}_{student}_{70000 + attempt}_x.ipynb" if attempt else f"sheet-quiz-{student}.ipynb"
    )


STUDENTS = st.sampled_from(sorted(NAMES))
DOWNLOADS = st.dictionaries(
    st.tuples(STUDENTS, st.integers(0, 3)), st.sampled_from(sorted(WORK)), min_size=1, max_size=3
)
ROWS = st.sampled_from([",3,,Oral", "1,2,,Close", ",-1,,Late", ",,,Bonus,1"])
STEPS = st.one_of(
    st.tuples(st.just("download"), DOWNLOADS),
    st.tuples(st.just("repeat"), st.integers(0, 9)),
    st.tuples(st.just("override"), st.dictionaries(STUDENTS, ROWS)),
    st.tuples(st.just("leave out"), st.integers(0, 9)),
    st.tuples(st.just("questions"), st.sampled_from(sorted(EDITIONS))),
    st.tuples(st.sampled_from(["words", "import"]), st.none()),
)


@pytest.mark.timeout(900)
@pytest.mark.parametrize("terms", sweep([12, 200], always=[12]))
def test_any_order_of_runs_ends_like_one_fresh_run(notebooks, tmp_path_factory, terms):
    @settings(max_examples=terms, suppress_health_check=list(HealthCheck), deadline=None)
    @given(
        DOWNLOADS, st.lists(st.tuples(STEPS, st.sampled_from([".", "b"])), min_size=4, max_size=8)
    )
    def play(first, steps):
        downloads, left_out, rows = [], set(), []
        with chdir(start_course(tmp_path_factory.mktemp("term"))):
            for (kind, what), results in [(("download", first), "."), *steps]:
                number = len(downloads) - 1
                if kind == "download":
                    files = {file_name(*x): notebooks[x[0], work] for x, work in what.items()}
                    downloads.append(files)
                    number += 1
                    Path(f"{number}.zip").write_bytes(zipped(files))
                elif kind == "repeat":
                    number = what % len(downloads)
                elif kind == "override":
                    rows = [f"{student},quiz,{row}" for student, row in what.items()]
                elif kind == "leave out":
                    name, data = min(downloads[what % len(downloads)].items())
                    version = hashlib.sha256(data).hexdigest()[:6]
                    left_out ^= {f"nobody,quiz,,,{name} #{version},Not this one"}
                elif kind == "questions":
                    write_questions(what)
                elif kind == "words" and WORDS.exists() and (table := rows_of(WORDS)):
                    save(WORDS, [row | {"points": len(row["answer"]) % 3} for row in table])
                elif kind == "import":
                    shutil.copy("i.csv", "class.csv")
                override(*rows, *left_out)
                run(f"{number}.zip", results)
            run(f"{number}.zip")
            last, fresh = result(), start_course(tmp_path_factory.mktemp("fresh"))
            for path in filter(Path.exists, map(Path, ("quiz.ipynb", "overrides.csv", WORDS))):
                shutil.copy(path, fresh)
        with chdir(fresh):
            write_files(Path("all"), {f"{n}.zip": each for n, each in enumerate(downloads)})
            run("all")
            assert last == result()

    play()


@pytest.fixture
def hand_in(notebooks, tmp_path, monkeypatch):
    monkeypatch.chdir(start_course(tmp_path))

    def grade_upload(student, work, attempt=1, code=0):
        Path(name := file_name(student, attempt)).write_bytes(notebooks[student, work])
        run(name, code=code)
        return result()[sorted(NAMES).index(student)]

    return grade_upload


def test_a_corrected_test_reaches_everyone_and_only_the_instructor_sees_why_it_failed(hand_in):
    assert hand_in("1001", "silent") == ("0", "5", "0")
    (failed,) = rows_of("g-tests.csv")
    assert [*failed.values()] == [
        "1001",
        "Ada Lee",
        "1",
        "t",
        "assert x == 1, x",
        "AssertionError: 2",
    ]
    assert "x == 1" not in Path("feedback/sheet-quiz-1001.html").read_text("utf-8")
    write_questions("corrected")
    hand_in("1002", "silent")
    assert result()[:2] == [("3", "5", "3")] * 2
    assert rows_of("g-tests.csv") == []


@pytest.mark.parametrize(
    ("encoding", "mark"), [("utf-8", ","), ("utf-16", "\t"), ("utf-8-sig", ";")]
)
def test_points_belong_to_the_text_that_they_were_given_for(hand_in, encoding, mark):
    assert hand_in("1001", "short") is None
    (row,) = rows_of(WORDS)
    assert (row["answer"], row["of"], row["points"], row["reason"]) == ("Too little.", "2", "", "")
    filled = row | {"points": "0,5", "reason": "Too short", "mine": "Ask her"}
    save(WORDS, [filled], encoding, delimiter=mark)
    assert hand_in("1001", "short") == ("3.5", "5", "3.5")
    assert "Too short" in Path("feedback/sheet-quiz-1001.html").read_text("utf-8")

    assert hand_in("1001", "long", attempt=2) is None
    assert "Too short" not in Path("feedback/sheet-quiz-1001.html").read_text("utf-8")
    with WORDS.open(encoding="utf-8-sig", newline="") as lines:
        old, new = csv.DictReader(lines, delimiter=mark)
    assert (old, new["answer"]) == (filled, f"'{WORK['long']['why']}")
    save(WORDS, [new | {"points": "3"}, old])
    hand_in("1001", "short", code=2)
    save(WORDS, [new | {"points": "2"}, old])
    assert hand_in("1001", "short") == ("2", "5", "2")


def test_an_override_does_not_pass_to_the_question_that_takes_its_number(hand_in, capsys):
    first, second = ([text(f"## {name}?"), words(name, "So.")] for name in ("how", "why"))
    write([*top(), *first, *second])
    assert main(["make", "quiz.ipynb", "--student", "1001", "--out", "in"]) == 0
    Path("in/sheet-quiz-1001.ipynb").rename("1001.ipynb")
    override("1001,quiz,1,1,,About how")
    run("1001.ipynb")
    write([*top(), *second])
    run("1001.ipynb", code=2)
    assert "the numbers have changed since the handout" in capsys.readouterr().err
    override("1001,quiz,why,1,,About why")
    run("1001.ipynb")
    assert result()[0] == ("1", "2", "1")


def test_an_override_for_words_does_not_pass_to_a_new_text(hand_in, capsys):
    override("1001,quiz,2,1,,Too short")
    assert hand_in("1001", "short") == ("4", "5", "4")
    assert hand_in("1001", "long", attempt=2) is None
    override("1001,quiz,2,1,,Too short", f"nobody,quiz,,,{file_name('1001', 1)},Replaced")
    capsys.readouterr()
    assert hand_in("1001", "long", attempt=2) is None
    assert "Row 2 of overrides.csv wasn't used" in capsys.readouterr().out
