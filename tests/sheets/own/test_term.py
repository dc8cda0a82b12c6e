"""A term with an instructor's own sheet: every run follows the rules of a simple model."""

import csv
import io
import json
import re
import shutil
import sys
from collections import defaultdict
from contextlib import chdir, redirect_stdout
from pathlib import Path
from random import Random
from typing import NamedTuple

import pytest

from redislab.sheets.cli.command import main
from tests.sheets.own.own_notebooks import answer, check, edit, hidden, text, top, words, write
from tests.sheets.own.term_model import CLASS, HELD, WORK, Row, Term
from tests.sheets.sample_submissions import moodle_path, notebook_json, write_files, zipped
from tests.sheets.students import COURSE_KEY
from tests.tiers import sweep

pytestmark = pytest.mark.end_to_end

NAMES = {"1001": "Ada Lee", "1002": "Ben Roy", "1003": "Cy Kay"}
SENDERS = ("1001", "1002")  # Cy never hands in
STEADY = "1002"  # always has a notebook that counts, since the command refuses a class without any
# A sheet as it was handed out, with a corrected test, and without its last question.
EDITIONS = {"first": ("x == 1", True), "corrected": ("x in (1, 2)", True), "cut": ("x == 1", False)}
WORDS = Path("quiz-words.csv")
HAND_INS = Path("hand-ins")
DROPPED = HAND_INS / "sheet-quiz" / "dropped"
BACKUP = ("course.key", "hand-ins", "overrides*", "quiz.ipynb", "quiz-words*")
TABLES = ("overrides.csv", "overrides-5.csv")
NAMED_TABLE = f"--overrides {TABLES[1]}"
ROWS = {
    "oral": Row("total", 3),
    "copied": Row("total", 0),
    "close": Row("question", 2),
    "late": Row("add", -1),
    "canceled": Row("question", 3),
    "bonus": Row("add", 1),
}
PLATFORMS = ("Canvas", "Blackboard", "Moodle")
UNGRADED = {"PDF": ".pdf", "HTML": ".html", "damaged": ".ipynb", "other sheet": ".ipynb"}
STATUSES = {
    "submitted": "Submitted for grading",
    "draft": "Draft (not submitted)",
    "removed": "No submission",
}
# The steps that put another one to the test, and so follow it more often.
SEQUELS = {
    "drop": {"move_back", "repeat", "merge", "share"},
    "move_back": {"repeat", "merge"},
    "delete": {"repeat", "merge"},
    "share": {"move_back", "drop"},
    "override_file": {"upload", "download"},
    "merge": {"merge", "move_back", "restore", "take_back"},
}
STEPS = 10  # the zip files' days allow up to 13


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


def override(*rows, path="overrides.csv"):
    text = "\n".join(["student,sheet,question,points,file,reason,add", *rows])
    Path(path).write_text(text, "utf-8")


def result():
    """Return each student's points in the table and the gradebook, or None if they are held."""
    return [
        None if "NEEDS REVIEW" in row["notes"] else (row["points"], row["of"], cell["quiz"])
        for row, cell in zip(rows_of("g.csv"), rows_of("i.csv"), strict=True)
    ]


def login(student):
    return "".join(reversed(NAMES[student].lower().split()))


def file_name(student, attempt):
    """Return the name that Canvas gives an upload, or that of a file without a platform."""
    if not attempt:
        return f"sheet-quiz-{student}.ipynb"
    return f"{login(student)}_{student}_{70000 + attempt}_x-{attempt}.ipynb"


class Platform:
    """Keeps the students' attempts, and the download that it offered after each of them."""

    def __init__(self, name, notebooks):
        self.name, self.contents = name, dict(notebooks)
        self.attempts, self.downloads = [], []

    def upload(self, student, work, extra):
        number = len(self.attempts) + 1
        if self.name != "Moodle" and extra in {"draft", "removed"}:
            extra = ""
        names = {work if work in WORK else f"{work} {number}": "x" + UNGRADED.get(work, ".ipynb")}
        if extra == "with a PDF":
            names[f"printout {number}"] = "printout.pdf"
        for content in names.keys() - WORK.keys():
            data = f"{student}: {content}".encode()
            if content.startswith("other sheet"):
                data = notebook_json(student, f"# {content}")
            self.contents[student, content] = data
        status = extra if extra in STATUSES else "submitted"
        self.attempts.append(Attempt(student, number, status, {} if extra == "removed" else names))
        self.downloads.append([*(self.attempts if self.name == "Blackboard" else self.last())])

    def last(self):
        return {each.student: each for each in self.attempts}.values()

    def zip_file(self, at):
        files = {}
        for attempt in self.downloads[at]:
            for place, (content, name) in enumerate(attempt.names.items()):
                files[self._path(attempt, place, name)] = self.contents[attempt.student, content]
            if self.name == "Blackboard":
                start = self._path(attempt, 0, "")
                files[start.removesuffix("_") + ".txt"] = receipt(attempt, start)
        return zipped(files, day=2 * (at + 1) + 1)  # the day after the last upload

    def _path(self, attempt, place, name):
        student, number = attempt.student, attempt.number
        if self.name == "Moodle":
            return moodle_path(NAMES[student], int(student) - 500, name)
        if self.name == "Blackboard":
            return f"Quiz_{student}_attempt_2026-05-{2 * number:02}-09-30-00_{name}"
        name = name.replace(".", f"-{number}.")
        return f"{login(student)}_{student}_{70000 + 10 * number + place}_{name}"

    def export(self, term):
        """Write a fresh class list."""
        if self.name != "Moodle":
            export(term.cells)
            return
        term.worksheet = {each.student: (each.number, each.status) for each in self.last()}
        rows = []
        for student, name in NAMES.items():
            number, status = term.worksheet.get(student, (0, "removed"))
            time = "-" if status == "removed" else f"{2 * number} May 2026, 9:30 AM"
            rows.append(
                {
                    "Identifier": f"Participant {int(student) - 500}",
                    "Full name": name,
                    "ID number": student,
                    "Status": STATUSES[status],
                    "Grade": term.cells.get(student, ""),
                    "Maximum Grade": term.maximum,
                    "Grade can be changed": "Yes",
                    "Last modified (submission)": time,
                    "Last modified (grade)": "-",
                }
            )
        save("class.csv", rows)

    def imported(self, cells):
        """Return the gradebook's cells after an import of the last run's file."""
        student, grade = ("ID number", "Grade") if self.name == "Moodle" else ("ID", "quiz")
        return cells | {row[student]: row[grade] for row in rows_of("i.csv")}


class Attempt(NamedTuple):
    student: str
    number: int
    status: str
    names: dict[str, str]  # of its files, by their content


def receipt(attempt, start):
    """Return the note that Blackboard adds to an attempt whose files' names have this start."""
    lines = [f"Name: {NAMES[attempt.student]} ({attempt.student})", "Assignment: Quiz", "Files:"]
    for name in attempt.names.values():
        lines += [f"\tOriginal filename: {name}", f"\tFilename: {start}{name}"]
    return "\n".join(lines).encode()


class Instructor:
    """Does each step of a term both to the course in the current folder and to the model."""

    def __init__(self, platform, folder, assistant=None):
        self.platform, self.folder, self.assistant = platform, folder, assistant
        self.term, self.options = Term(), []
        self.tables = defaultdict(dict)

    def upload(self, student, work, extra):
        if student == STEADY:
            work, extra = work if work in WORK else "silent", "" if extra == "removed" else extra
        self.platform.upload(student, work, extra)

    def download(self, *upload):
        """Pass the newest download, which may have a new upload."""
        if upload:
            self.upload(*upload)
        self.repeat(-1)

    def repeat(self, number):
        """Pass any of the downloads, even one that is older than the last one."""
        at = number % len(self.platform.downloads)
        self.platform.export(self.term)
        for attempt in self.platform.downloads[at]:
            for content in attempt.names:
                self.term.receive((attempt.student, content), attempt.number)
        Path("../download.zip").write_bytes(self.platform.zip_file(at))
        self.grade("../download.zip")

    def email(self, student, work):
        path = Path("..", file_name(student, 0))
        path.write_bytes(self.platform.contents[student, work])
        self.term.receive((student, work), 0)
        self.grade(str(path))

    def _copies(self, file):
        found = sorted(x for x in DROPPED.parent.rglob("*") if x.is_file())
        return [path for path in found if path.read_bytes() == self.platform.contents[file]]

    def _pick(self, files, number):
        """Return one of the files, if there are any. The newest comes first."""
        newest = sorted(sorted(files), key=lambda file: -max(self.term.attempts[file]))
        return newest[number % len(newest) :][:1] if newest else []

    def _removable(self):
        return {file for file in self.term.files - self.term.dropped if file[0] != STEADY}

    def drop(self, number):
        for file in self._pick(self._removable(), number):
            DROPPED.mkdir(exist_ok=True)
            self._copies(file)[0].move_into(DROPPED)  # and so every other copy
            self.term.dropped.add(file)

    def move_back(self, number):
        for file in self._pick(self.term.dropped, number):
            folder = DROPPED.with_name(f"{file[0]} {NAMES[file[0]]}")
            folder.mkdir(exist_ok=True)
            for path in self._copies(file):
                if path.is_relative_to(DROPPED):
                    path.move_into(folder)
            self.term.dropped.remove(file)

    def delete(self, number):
        # A file that comes back may have another name, so one that a row names stays.
        for file in self._pick(self._removable() - self.term.named, number):
            self.term.files.remove(file)
            for path in self._copies(file):
                path.unlink()

    def override(self, table, student, kind):
        self._decide(table, student, ROWS[kind])

    def override_file(self, table, number):
        notebooks = {file for file in self.term.files - self.term.dropped if file[1] in WORK}
        for file in self._pick(notebooks, number):
            self._decide(table, file[0], Row("total", 1, file[1]), self._copies(file)[0])

    def _decide(self, table, student, row, file=""):
        if self.assistant is None and student in self.tables[table]:
            return  # the rules don't say whether a second merge takes back an assistant's row
        points, add = ("", row.points) if row.action == "add" else (row.points, "")
        question = "1" * (row.action == "question")
        reason = f"{self.folder.name} {table}: {row.action} {row.points}"  # no two are alike
        self.tables[table][student] = f"{student},quiz,{question},{points},{file},{reason},{add}"
        self.term.tables[table][student] = row
        override(*self.tables[table].values(), path=table)

    def take_back(self, number):
        rows = [(table, student) for table in self.tables for student in self.tables[table]]
        if rows:
            table, student = rows[number % len(rows)]
            del self.tables[table][student], self.term.tables[table][student]
            override(*self.tables[table].values(), path=table)

    def share(self):
        shutil.copytree(HAND_INS, self.assistant.folder / HAND_INS, dirs_exist_ok=True)
        self.assistant.term.copy_hand_ins(self.term)

    def merge(self, how, *steps):
        """Let the assistant grade the newest download and take some steps, and merge her work."""
        theirs = self.assistant
        with chdir(theirs.folder):
            theirs.download()
            for method, *arguments in steps:
                getattr(theirs, method)(*arguments)
        if how == "cp -R":
            shutil.copytree(theirs.folder / HAND_INS, HAND_INS, dirs_exist_ok=True)
            self.term.copy_hand_ins(theirs.term)
        else:
            self.term.merge(theirs.term)
            self.grade(f"../{theirs.folder.name}")

    def restore(self):
        """Lose all that isn't in the backup that the page names."""
        for path in Path().iterdir():
            if not any(map(path.match, BACKUP)):
                shutil.rmtree(path) if path.is_dir() else path.unlink()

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
        if Path("i.csv").exists():
            self.term.cells = self.platform.imported(self.term.cells)

    def type_cell(self, student, cell):
        self.term.cells[student] = cell

    def next_run(self, *options):
        self.options = options

    def grade(self, *source):
        """Run the command, and judge what it writes and says by the model."""
        term, options = self.term, self.options
        self.platform.export(term)
        term.choose(options)
        if "--overrides" in options:  # as version 3.0 needed it for a further table
            at = options.index("--overrides")
            options = options if Path(options[at + 1]).exists() else options[:at]
        with redirect_stdout(io.StringIO()) as output:
            run(*source, *options)
        sys.stdout.write(output.getvalue())
        cells, found = self.platform.imported(term.cells), {}
        for student, row in zip(NAMES, rows_of("g.csv"), strict=True):
            grade = HELD if "NEEDS REVIEW" in row["notes"] else row["points"]
            found[student] = grade, cells.get(student, "")
            assert found[student] in term.expected(student, options), f"{student}'s grade is wrong"
        _, closing = output.getvalue().split("The hand-ins are in")
        for student, old, new in term.changes(found):
            now = {HELD: "a grade that needs review", "": "no grade"}.get(new, rf"{new} of \d")
            assert shows(closing, student, rf"had {old} of \d, and now has {now}: \S.*")
        for student, old, new in term.replacements(found):
            assert shows(closing, student, f"had {old}, and now has {new}")
        assert not ("Nothing needs" in closing and term.needs_attention(found))
        term.remember(found)
        self.options = []


def shows(closing, student, pattern):
    return re.search(f"(?m){student} {NAMES[student]} {pattern}$", closing)


def random_term(seed):
    """Return a platform, and steps that are each the name of a method with its arguments."""
    draw = Random(seed)

    def pick(*values):
        return draw.choice(values)

    def upload():
        work = pick(*WORK, *WORK, *UNGRADED)
        extra = pick("", "", "", "", "with a PDF", "with a PDF", "draft", "removed")
        return pick(SENDERS[0], *SENDERS), work, extra

    def row():
        if draw.random() < 0.2:
            return CLASS, pick("canceled", "bonus")
        return pick(*[SENDERS[0]] * 4, *NAMES), pick("oral", "copied", "close", "late", "late")

    def number():
        return pick(0, 0, 1, 2, 3, 4)

    def assistants():
        steps = [("drop", number()), ("override", TABLES[0], *row()), ("words",)]
        return draw.sample(steps, draw.randint(1, 3))

    def any_options():
        zero = pick("--missing-zero", "--no-missing-zero", *[""] * 6)
        return f"{zero} {pick('--replace-grades', '')} {pick(*[''] * 4, NAMED_TABLE)}".split()

    def any_step(previous):
        if previous in SEQUELS and draw.random() < 0.6:
            return pick(*(step for step in all_steps() if step[0] in SEQUELS[previous]))
        return pick(*all_steps())

    def all_steps():
        return (
            ("upload", *upload()),
            *[("download", *upload())] * 3,
            ("repeat", draw.randrange(9)),
            ("email", pick(*SENDERS), pick(*WORK)),
            *[("drop", number())] * 2,
            ("move_back", number()),
            ("delete", number()),
            *[("override", pick(*TABLES), *row())] * 4,
            ("override_file", pick(*TABLES), number()),
            ("take_back", number()),
            ("share",),
            *[("merge", pick("grade", "grade", "cp -R"), *assistants())] * 2,
            ("restore",),
            ("questions", pick(*EDITIONS)),
            *[("words",)] * 2,
            ("import_grades",),
            ("type_cell", pick(*NAMES), pick("1", "1", "EX", "Needs Grading")),
        )

    steps = [("upload", SENDERS[1], pick(*WORK), ""), ("download", SENDERS[0], pick(*WORK), "")]
    steps.append(step := pick(("words",), ("words",), ("import_grades",)))
    for _ in range(STEPS):
        options, step = any_options(), any_step(step[0])
        steps += [("next_run", *options)] * bool(options) + [step]
        if step[0] not in {"download", "repeat", "email", "merge"} and draw.random() < 0.4:
            steps.append(("grade",))
    return PLATFORMS[seed % len(PLATFORMS)], [*steps, ("grade",)]


def check_term(handout, notebooks, folder, platform, steps):
    """Play the steps in a new course. `Instructor.grade` judges each run."""
    platform = Platform(platform, notebooks)
    assistant = Instructor(platform, start_course(handout, folder / "theirs"))
    instructor = Instructor(platform, start_course(handout, folder / "mine"), assistant)
    with chdir(instructor.folder):
        for step in steps:
            sys.stdout.write(f"Step on {platform.name}: {step}\n")
            getattr(instructor, step[0])(*step[1:])


@pytest.mark.timeout(900)
@pytest.mark.parametrize("terms", sweep([12, 200], always=[12]))
def test_every_run_of_a_term_agrees_with_the_model(handout, notebooks, tmp_path, capsys, terms):
    for seed in sorted({*range(terms), 51, 56, 135}):  # these once gave a wrong grade
        capsys.readouterr()  # so that a failure shows the steps and the output of its own term
        check_term(handout, notebooks, tmp_path / str(seed), *random_term(seed))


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
