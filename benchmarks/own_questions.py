"""Time `make` and `grade` on the example of an instructor's own questions, for two class sizes.

python -m benchmarks own-questions
"""

import csv
import json
import shutil
import subprocess
import sys
import tempfile
import time
import zipfile
from collections.abc import Iterator
from pathlib import Path

from benchmarks.rows import Plan, Row
from redislab.sheets.handout import notebooks

EXAMPLE = Path(__file__).parent.parent / "examples" / "own-questions" / "week-5.ipynb"
ANSWERS = {
    "remapped = None": "g = sheet.given('remapped')\nremapped = g.keys * (1 - 1 / (g.servers + 1))",
    "joined = None": "g = sheet.given('joined')\njoined = g.keys / (g.servers + 1)",
    "def touch": "def touch(client, key):\n    return client.getex(key, ex=idle_seconds)",
    "YOUR ANSWER HERE": "Some of them are logged out.",
}
POINTS = "8"  # all but one, which the overrides keep back


def own_question_rows(plan: Plan) -> Iterator[Row]:
    """Compare the time per student in a class, and in one that is ten times as large."""
    small = 3 if plan.quick else 30
    first, second = (_time_class(size) for size in (small, 10 * small))
    for command in ("make", "grade"):
        few, many = first[command], second[command]
        detail = f"{many:.1f} s for {10 * small}, {few:.1f} s for {small}"
        yield Row(f"{command}, time per student", many / 10 / few, 1.1, "at most", "x", detail)
    detail = f"{second['again']:.1f} s for {10 * small}"
    yield Row("grade again", second["again"] / second["grade"], 0.2, "at most", "x", detail)


def _time_class(size: int) -> dict[str, float]:
    """Take a class from Moodle's worksheet to its gradebook, and return each command's seconds."""
    students = {f"{26_001 + n:07}": (501 + n, f"Student {_letters(n)}") for n in range(size)}
    with tempfile.TemporaryDirectory(prefix="redislab-class-") as scratch:
        folder = Path(scratch)
        shutil.copy(EXAMPLE, folder)
        rows = [f"Participant {n},{name},{id_},,,9,-" for id_, (n, name) in students.items()]
        heading = "Identifier,Full name,ID number,Status,Grade,Maximum Grade,Last modified (grade)"
        (folder / "class.csv").write_text("\n".join([heading, *rows]), encoding="utf-8")
        rows = ["student,sheet,question,points,reason", *(f"{x},week-5,4,1,Good" for x in students)]
        (folder / "overrides.csv").write_text("\n".join(rows), encoding="utf-8")
        made = _timed(folder, f"make {EXAMPLE.name} --out sheets --moodle-zip sheets.zip")
        with zipfile.ZipFile(folder / "download.zip", "w") as download:
            for student, (number, name) in students.items():
                file = folder / "sheets" / f"sheet-week-5-{student}.ipynb"
                download.writestr(f"{name}_{number}_assignsubmission_file/x.ipynb", _solved(file))
        outputs = "--out grades.csv --gradebook import.csv --moodle-zip feedback.zip"
        command = f"grade download.zip --sheet {EXAMPLE.name} {outputs}"
        graded, again = _timed(folder, command), _timed(folder, command)
        table = csv.DictReader((folder / "import.csv").read_text("utf-8-sig").splitlines())
        if (points := [row["Grade"] for row in table]) != [POINTS] * size:
            raise RuntimeError(f"expected {POINTS} points for everyone, not {set(points)}")
    return {"make": made, "grade": graded, "again": again}


def _letters(number: int) -> str:
    return "".join("bcdfghjklm"[int(digit)] + "a" for digit in f"{number:03}").title()


def _solved(file: Path) -> str:
    notebook = json.loads(file.read_bytes())
    for cell in notebook["cells"]:
        for start, answer in ANSWERS.items():
            if notebooks.text_of(cell).startswith(start):
                notebooks.set_text(cell, answer)
    return notebooks.dumps(notebook)


def _timed(folder: Path, words: str) -> float:
    command = [sys.executable, "-m", "redislab", "sheets", *words.split()]
    start = time.perf_counter()
    subprocess.run(
        [*command, "--students", "class.csv"], cwd=folder, capture_output=True, check=True
    )
    return time.perf_counter() - start
