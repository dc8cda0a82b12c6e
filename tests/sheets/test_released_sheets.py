"""The exercise sheets of every release run unchanged against today's package.

`released/` has an archive for each release whose sheets differ from those before it. Never edit
one. To add a release:

    git archive --format=tar COMMIT notebooks/sheets | xz -9 > tests/sheets/released/COMMIT.tar.xz
"""

import json
import re
import tarfile
from pathlib import Path

import nbformat
import pytest

from book.tools.lessons import read_lesson
from book.tools.running.execute import executed_path, run_notebook
from redislab.i18n.catalog import Catalog
from redislab.sheets import Sheet
from redislab.sheets.handout import notebooks
from redislab.sheets.translation import translate_source
from tests.notebooks.answers import deprecation_warnings
from tests.tiers import sweep

IMPORT = re.compile(
    r"\b(?:from redislab[\w.]* import (?:\([^)]*\)|[\w, ]*\w)|import redislab[\w.]*)"
)


def read_archives():
    """Return the text of each released file, by release and path."""
    files = {}
    for path in sorted(Path(__file__).with_name("released").glob("*.tar.xz")):
        release = path.name.removesuffix(".tar.xz")
        with tarfile.open(path) as archive:
            for each in filter(tarfile.TarInfo.isfile, archive):
                name = each.name.removeprefix("notebooks/sheets/")
                files[f"{release}/{name}"] = archive.extractfile(each).read().decode()
    return files


FILES = read_archives()
SHEETS = {name: json.loads(text) for name, text in FILES.items() if name.endswith(".ipynb")}


def code_of(notebook):
    cells = (each for each in notebook["cells"] if each["cell_type"] == "code")
    return tuple(map(notebooks.text_of, cells))


def translations():
    """Yield each translated sheet, as its release made it from a catalog."""
    for name, text in FILES.items():
        if found := re.fullmatch(r"(\w+)/locale/(\w+)/(\w+)\.po", name):
            release, language, sheet = found.groups()
            source = SHEETS[f"{release}/{sheet}.ipynb"]
            yield translate_source(source, Catalog.parse(text), language)


def test_every_import_in_the_code_and_prose_of_a_sheet_resolves():
    current = [json.loads(each.read_bytes()) for each in notebooks.folder().rglob("*.ipynb")]
    statements = set()
    for notebook in (*SHEETS.values(), *translations(), *current):
        found = IMPORT.findall("\n".join(map(notebooks.text_of, notebook["cells"])))
        assert "from redislab.sheets import Sheet" in found
        statements.update(found)
    assert "from redislab.labs.cluster import ClusterLab" in statements  # only prose has it
    for statement in sorted(statements):
        exec(statement, {})


# Sheets that differ only in their prose need one run.
SHEET_BY_CODE = {code_of(notebook): name for name, notebook in SHEETS.items()}
FIRST_SHEET = SHEET_BY_CODE[code_of(SHEETS["c9c7d44/choose.ipynb"])]


@pytest.mark.notebook
@pytest.mark.timeout(900)
@pytest.mark.parametrize("name", sweep(SHEET_BY_CODE.values(), always=[FIRST_SHEET]))
def test_solutions_of_released_sheet_earn_full_points(name, tmp_path):
    (tmp_path / "sheet.ipynb").write_text(FILES[name], encoding="utf-8")
    lesson = read_lesson(tmp_path, "sheet")
    assert run_notebook(tmp_path, lesson, "sim", lesson.brief_parameters("sim")).error is None
    notebook = nbformat.read(executed_path(tmp_path, "sheet", "sim"), as_version=4)
    assert deprecation_warnings(executed_path(tmp_path, "sheet", "sim")) == []
    earned, possible = {}, {}
    for cell in notebook.cells:
        grading = cell.metadata.get("nbgrader", {})
        if grading.get("grade"):
            question = grading.grade_id.removesuffix("-check")
            earned[question] = float(cell.outputs[-1].data["text/plain"])
            possible[question] = grading.points
    assert earned == possible
    edition = int(re.search(r"\bedition=(\d+)", "".join(code_of(notebook)))[1])
    assert list(earned) == list(Sheet(notebook.metadata.redislab.sheet, edition=edition).questions)
