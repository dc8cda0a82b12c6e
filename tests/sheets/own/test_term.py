"""A term with an instructor's own sheet: every run gives the grades of a simple model."""

import csv
import json
import shutil
from contextlib import chdir
from pathlib import Path

import pytest
from hypothesis import HealthCheck, Phase, given, settings
from hypothesis import strategies as st

from redislab.sheets.cli.command import main
from tests.sheets.own.own_notebooks import answer, check, edit, hidden, text, top, words, write
from tests.sheets.own.term_model import HELD, WORK, Term
from tests.sheets.sample_submissions import write_files, zipped
from tests.sheets.students import COURSE_KEY
from tests.tiers import sweep

pytestmark = pytest.mark.end_to_end

NAMES = {"1001": "Ada Lee", "1002": "Ben Roy", "1003": "Cy Kay"}
SENDERS = ("1001", "1002")  # Cy never hands in
# A sheet as it was handed out, with a corrected test, and without its last question.
EDITIONS = {"first": ("x == 1", True), "corrected": ("x in (1, 2)", True), "cut": ("x == 1", False)}
WORDS = Path("quiz-words.csv")
HAND_INS = Path("hand-ins")


def write_questions(edition):
    test, has_words = EDITIONS[edition]
    cells = [
        text("## X\n\nSet `x`."),
        answer("x", "x = 1"),
        check("t", hidden(f"assert {test}, x"), 3),
    ]
    write([*top(), *cells, *[text("## Why?"), words("why", "So.")] * has_words])


def export(cells):
    rows = [f"{student},{name},{cells.get(student, '')}" for student, name in NAMES.items()]
    Path("class.csv").write_text("\n".join(["ID,Name,quiz", *rows]), "utf-8")


@pytest.fixture(scope="module")
def handout(tmp_path_factory):
    """Return a course with each student's work, which the real grader has run in each edition."""
    with chdir(tmp_path_factory.mktemp("handout")):
        Path("course.key").write_text(COURSE_KEY, "utf-8")
        export({})
        write_questions("first")
        assert main(["make", "quiz.ipynb", "--students", "class.csv"]) == 0
        for student in SENDERS:
            for name, answers in WORK.items():
                notebook = json.loads(Path(f"sheet-quiz-{student}.ipynb").read_text("utf-8"))
                edit(notebook, **answers)
                write_files(Path("all"), {f"{student}/{name}.ipynb": json.dumps(notebook).encode()})
        for edition in reversed(EDITIONS):
            write_questions(edition)
            run("all")
        return Path.cwd()


@pytest.fixture(scope="module")
def notebooks(handout):
    return {(x.parent.name, x.stem): x.read_bytes() for x in handout.glob("all/*/*.ipynb")}


def start_course(handout, folder):
    """Start without hand-ins, but with the cache, so that no notebook runs twice."""
    shutil.copytree(handout / HAND_INS / ".cache", folder / HAND_INS / ".cache")
    for name in ("course.key", "class.csv", "quiz.ipynb"):
        shutil.copy(handout / name, folder)
    return folder


def run(*more, code=0):
    options = "--sheet quiz.ipynb --accept-changes --students class.csv --out g.csv"
    assert main(["grade", *more, *options.split(), "--gradebook", "i.csv"]) == code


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
    if not attempt:
        return f"sheet-quiz-{student}.ipynb"
    return f"{login}_{student}_{70000 + attempt}_x-{attempt}.ipynb"


class Instructor:
    """Does each step of a term both to the course in the current folder and to the model."""

    def __init__(self, notebooks, assistant):
        self.notebooks, self.assistant = notebooks, assistant
        self.term, self.assistants_term = Term(), Term()
        self.downloads, self.rows = [], {}

    def download(self, uploads, runs=1):
        self.downloads.append(uploads)
        for start in range(min(runs, len(uploads))):
            self._give(self.term, dict([*uploads.items()][start::runs]))

    def repeat(self, number):
        self._give(self.term, self.downloads[number % len(self.downloads)])

    def _give(self, term, uploads):
        files = {file_name(*x): self.notebooks[x[0], work] for x, work in uploads.items()}
        Path("download.zip").write_bytes(zipped(files))
        run("download.zip")
        for (student, attempt), work in uploads.items():
            term.receive(student, work, attempt)

    def _copies(self, file):
        found = sorted(HAND_INS.rglob("*.ipynb"))
        return [path for path in found if path.read_bytes() == self.notebooks[file]]

    def _pick(self, number):
        return sorted(self.term.files)[number % len(self.term.files)]

    def delete(self, number):
        if len(self.term.files) > 1:
            self.term.files.remove(file := self._pick(number))
            for path in self._copies(file):
                path.unlink()

    def back_up(self):
        shutil.copytree(HAND_INS, self.assistant / HAND_INS, dirs_exist_ok=True)
        self.assistants_term.merge(self.term)

    def merge(self, uploads):
        with chdir(self.assistant):
            self._give(self.assistants_term, uploads)
        shutil.copytree(self.assistant / HAND_INS, HAND_INS, dirs_exist_ok=True)
        self.term.merge(self.assistants_term)

    def override(self, student, kind):
        row = {"total": ",3,,Oral", "question": "1,2,,Close", "late": ",,,Late,-1"}[kind]
        self._decide(student, row, kind)

    def override_file(self, number):
        student, work = file = self._pick(number)
        self._decide(student, f",1,{self._copies(file)[0]},This one", work)

    def _decide(self, student, row, meaning):
        self.rows[student], self.term.overrides[student] = row, meaning
        override(*(f"{each},quiz,{cells}" for each, cells in self.rows.items()))

    def questions(self, edition):
        write_questions(edition)
        self.term.edition = edition

    def words(self):
        if WORDS.exists() and (table := rows_of(WORDS)):
            for row in table:
                work = "short" if row["answer"] == WORK["short"]["why"] else "long"
                row["points"] = self.term.words[row["student"], work] = len(work) % 3
            save(WORDS, table)

    def import_grades(self):
        self.term.cells = dict(zip(NAMES, (row["quiz"] for row in rows_of("i.csv")), strict=True))
        export(self.term.cells)

    def type_cell(self, student, cell):
        self.term.cells[student] = cell
        export(self.term.cells)

    def check(self, options):
        run(*options)
        found = [
            (HELD if "NEEDS REVIEW" in row["notes"] else row["points"], cell["quiz"])
            for row, cell in zip(rows_of("g.csv"), rows_of("i.csv"), strict=True)
        ]
        assert found == [self.term.expected(student, options) for student in NAMES]


def step(method, *arguments):
    return st.tuples(st.just(method), st.tuples(*arguments))


STUDENTS, NUMBERS = st.sampled_from(sorted(NAMES)), st.integers(0, 8)
UPLOADS = st.dictionaries(
    st.tuples(st.sampled_from(SENDERS), st.integers(0, 3)),
    st.sampled_from(sorted(WORK)),
    min_size=1,
    max_size=4,
)
STEPS = st.one_of(
    step("download", UPLOADS, st.integers(1, 3)),
    step("repeat", NUMBERS),
    step("delete", NUMBERS),
    step("back_up"),
    step("merge", UPLOADS),
    step("override", STUDENTS, st.sampled_from(["total", "question", "late"])),
    step("override_file", NUMBERS),
    step("questions", st.sampled_from(sorted(EDITIONS))),
    step("words"),
    step("import_grades"),
    step("type_cell", STUDENTS, st.sampled_from(["1", "EX", "Needs Grading"])),
)
OPTIONS = st.lists(st.sampled_from(["--missing-zero", "--replace-grades"]), unique=True)


@pytest.mark.timeout(900)
@pytest.mark.parametrize("terms", sweep([12, 200], always=[12]))
def test_every_run_of_a_term_agrees_with_the_model(handout, notebooks, tmp_path_factory, terms):
    @settings(
        max_examples=terms,
        suppress_health_check=list(HealthCheck),
        deadline=None,
        phases=[Phase.generate],  # shrinking a term takes minutes
    )
    @given(UPLOADS, st.lists(st.tuples(STEPS, OPTIONS), min_size=4, max_size=8))
    def play(first, steps):
        course, copy = (start_course(handout, tmp_path_factory.mktemp("term")) for _ in range(2))
        with chdir(course):
            instructor = Instructor(notebooks, copy)
            instructor.download(first)
            for (method, arguments), options in steps:
                getattr(instructor, method)(*arguments)
                instructor.check(options)

    play()


@pytest.fixture
def hand_in(handout, notebooks, tmp_path, monkeypatch):
    monkeypatch.chdir(start_course(handout, tmp_path))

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
