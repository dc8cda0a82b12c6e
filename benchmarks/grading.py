"""Benchmark grading the exercise sheets of a synthetic class, from Moodle files to gradebook.

Every grade is known in advance, and the gradebook is checked against it. Only the command is timed.

    python -m benchmarks grading
    python -m benchmarks.grading --students 20 --sheet 4 --keep DIR
"""

import argparse
import csv
import io
import random
import subprocess
import sys
import tempfile
import time
import unicodedata
import zipfile
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path

from benchmarks.rows import Plan, Row
from redislab import paths
from redislab.sheets import Sheet
from redislab.sheets.catalog import find_sheet
from redislab.sheets.handout import notebooks
from redislab.sheets.parsing.forms import Choice, Number, Program
from redislab.sheets.seeds import seed_of

STUDENT_COUNT = 100
SHEET_NAME = "3"
TARGET_SECONDS = 600
COURSE_KEY = "an invented course"

# In every group of 20 students, the first ones play these parts, and the rest hand in one notebook.
STUDENT_ROLES = (
    "all right",
    "copier",
    "two versions",
    "nothing",
    "nested zip",
    "one notebook",
    "damaged",
)
GROUP_SIZE = 20

# 11 and 13 are coprime, so the first 143 students have different names.
FIRST_NAMES = (
    *("Ada", "Jörg", "小明", "Мария", "ليلى", "Siobhán"),
    *("Νίκος", "प्रिया", "민준", "Jean-Luc", "Thị Hương"),
)
LAST_NAMES = (
    *("Okafor", "Müller", "王", "Иванова", "حداد", "O'Neil", "Παππάς"),
    *("शर्मा", "김", "de la Vega", "Nguyễn", "Kowalski", "佐藤"),
)

Points = Mapping[str, float | None]
"""Points by student ID. None is a student whom the gradebook's import leaves out."""


@dataclass(frozen=True)
class GradingResult:
    """The expected and actual points of a grading run, with its output and its duration.

    The points are those after the command was repeated, which took `seconds_again`.
    """

    expected: Points
    found: Points
    seconds: float
    seconds_again: float
    output: str

    @property
    def mismatches(self) -> list[str]:
        """A message for each student whose points differ from the expected ones."""
        return [
            f"{student}: expected {expected}, found {found}"
            for student in sorted({*self.expected, *self.found})
            if (expected := self.expected.get(student, "no row"))
            != (found := self.found.get(student, "no row"))
        ]


def grading_rows(plan: Plan) -> Iterator[Row]:
    """Measure the time to grade a synthetic class, and count the wrong grades."""
    students = GROUP_SIZE if plan.quick else STUDENT_COUNT
    with tempfile.TemporaryDirectory(prefix="redislab-class-") as folder:
        outcome = run(Path(folder), students, SHEET_NAME)
    yield Row(f"grading a class of {students}", outcome.seconds, TARGET_SECONDS, "at most", "s")
    yield Row("grading it again", outcome.seconds_again / outcome.seconds, 0.2, "at most", "x")
    wrong = outcome.mismatches
    yield Row("grades that differ from the plan", len(wrong), 0, "at most", "", "; ".join(wrong))


def run(folder: Path, students: int, sheet: str) -> GradingResult:
    """Generate a class in `folder`, grade it twice with the command, and read the gradebook."""
    expected = generate_class(folder, students, sheet)
    command = [sys.executable, "-m", "redislab", "sheets", "grade", "download.zip"]
    command += ["--students", "roster.csv", "--out", "grades.csv", "--gradebook", "import.csv"]
    seconds = []
    for _ in range(2):
        start = time.perf_counter()
        done = subprocess.run(command, cwd=folder, stdout=subprocess.PIPE, check=True)
        seconds.append(time.perf_counter() - start)
    with (folder / "import.csv").open(encoding="utf-8-sig", newline="") as file:
        cells = {row["ID number"]: row[_gradebook_column(sheet)] for row in csv.DictReader(file)}
    found = dict.fromkeys(expected) | {student: float(cell) for student, cell in cells.items()}
    return GradingResult(
        expected, found, seconds[0], seconds[1], done.stdout.decode(errors="replace")
    )


def generate_class(folder: Path, students: int, sheet_name: str) -> Points:
    """Write course.key, roster.csv and download.zip, and return the grades that they deserve."""
    rng = random.Random(students)
    heading = ["First name", "Last name", "ID number", "Institution", "Department", "Email address"]
    roster = [[*heading, _gradebook_column(sheet_name), "Last downloaded from this course"]]
    download: dict[str, bytes] = {}
    expected: dict[str, float | None] = {}
    copied = b""
    for number in range(students):
        student = f"{26_001 + number:07}"
        first, last = FIRST_NAMES[number % len(FIRST_NAMES)], LAST_NAMES[number % len(LAST_NAMES)]
        roster.append([first, last, student, "", "", f"s{number}@example.edu", "-", "1766698000"])
        name = unicodedata.normalize("NFD" if number % 2 else "NFC", f"{first} {last}")
        prefix = f"{name}_{501 + number}_assignsubmission_file/"
        role = (
            STUDENT_ROLES[number % GROUP_SIZE]
            if number % GROUP_SIZE < len(STUDENT_ROLES)
            else "one notebook"
        )
        sheet = Sheet(sheet_name, student=student, seed=seed_of(COURSE_KEY, sheet_name, student))
        if role == "nothing":
            expected[student] = None
        elif role == "copier":
            download[f"{prefix}sheet.ipynb"], expected[student] = copied, None
        elif role == "damaged":
            download[f"{prefix}sheet.ipynb"], expected[student] = copied[:500], None
        else:
            data, expected[student] = _notebook(sheet, rng, 1 if role == "all right" else 0.7)
            if role == "all right":
                copied = data
            elif role == "two versions":
                expected[student] = None  # held, because no name says which one is the last
                download[f"{prefix}{rng.choice(['draft', 'v2'])}.ipynb"] = _notebook(sheet, rng, 0)[
                    0
                ]
            if role == "nested zip":
                download[f"{prefix}work.zip"] = _zipped(
                    {"work/sheet.ipynb": data, "a.pdf": b"%PDF"}
                )
            else:
                download[f"{prefix}sheet.ipynb"] = data
    (folder / "course.key").write_text(COURSE_KEY, encoding="utf-8")
    with (folder / "roster.csv").open("w", encoding="utf-8", newline="") as file:
        csv.writer(file).writerows(roster)
    (folder / "download.zip").write_bytes(_zipped(download))
    return expected


def _gradebook_column(sheet: str) -> str:
    return f"Assignment: {find_sheet(sheet).label} (Real)"


def _notebook(sheet: Sheet, rng: random.Random, chance: float) -> tuple[bytes, float]:
    """Return a notebook in which each answer is right with this chance, and its points."""
    notebook = notebooks.for_student(sheet.entry, sheet)
    points = 0
    for cell in notebook["cells"]:
        if not (name := notebooks.question_of(cell)):
            continue
        question = sheet.question(name)
        if rng.random() < chance:
            answer = sheet.solved(name).answer
            points += question.points
            if isinstance(question.form, Program):
                notebooks.set_text(cell, f"import time\n\nimport redis\n{answer}")
                continue
        else:
            answer = _wrong_answer(sheet, name) if rng.random() < 0.7 else None
        notebooks.set_text(cell, f"{name} = {answer!r}")
    return notebooks.dumps(notebook).encode(), points


def _wrong_answer(sheet: Sheet, name: str) -> object:
    """Return an answer that is worth nothing, without asking the grader."""
    question, right = sheet.question(name), sheet.solved(name).answer
    if question.trial is not None:
        return None  # a trial may give partial credit
    if isinstance(question.form, Choice):
        return next(each for each in question.form.options if each != right)
    if isinstance(question.form, Number):
        return round(right) * 7 + 12_345
    accepted = (right, *sheet.solved(name).also)  # an unknown word would go to review
    return next(each for each in question.names(sheet.numbers(name)) if each not in accepted)


def _zipped(files: Mapping[str, bytes]) -> bytes:
    out = io.BytesIO()
    with zipfile.ZipFile(out, "w", zipfile.ZIP_DEFLATED) as archive:
        for name, data in files.items():
            archive.writestr(name, data)
    return out.getvalue()


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m benchmarks.grading", description=__doc__)
    parser.add_argument("--students", type=int, default=STUDENT_COUNT, help="default %(default)s")
    parser.add_argument("--sheet", default=SHEET_NAME, help="default %(default)s")
    parser.add_argument("--keep", type=paths.expand, metavar="DIR", help="keep all files in DIR")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="redislab-class-") as scratch:
        folder = options.keep or Path(scratch)
        folder.mkdir(parents=True, exist_ok=True)
        if any(folder.iterdir()):
            parser.error(f"{folder} is not empty")
        outcome = run(folder, options.students, find_sheet(options.sheet).name)
    print(outcome.output, *outcome.mismatches, sep="\n")
    print(
        f"{options.students} students graded in {outcome.seconds:.1f} s, and again in"
        f" {outcome.seconds_again:.1f} s ({outcome.seconds_again / outcome.seconds:.2f} of that);"
        f" {len(outcome.mismatches)} grades differ from the plan"
    )
    return 1 if outcome.mismatches else 0


if __name__ == "__main__":
    raise SystemExit(main())
