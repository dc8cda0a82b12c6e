"""Lint rules for the book's sources, which keep the pages self-contained and consistent."""

import json
import re

import pytest

from book.tools.lessons import GENERATED_PAGES, lessons, pages
from tests.conventions.source_files import ROOT, project_files, relative_name

# Split in halves, so that a search for these names does not match this file.
CDN_NAMES = tuple(
    "".join(halves)
    for halves in (
        ("jsde", "livr"),
        ("unp", "kg"),
        ("cdn", "js"),
        ("google", "apis"),
        ("gsta", "tic"),
        ("esm", ".sh"),
        ("sky", "pack"),
        ("require", ".min.js"),
    )
)
COLUMNS_MAX = 78

NOTEBOOKS = project_files(".ipynb", under="notebooks")


def read_notebook(path):
    return json.loads(path.read_text(encoding="utf-8"))


def source_of(cell):
    return "".join(cell["source"])


def code_cells(path):
    return [cell for cell in read_notebook(path)["cells"] if cell["cell_type"] == "code"]


def test_no_source_of_the_site_references_a_cdn():
    sources = project_files(".md", ".ipynb", ".py", ".js", ".css", ".svg", ".html", under="book")
    sources += project_files(".ipynb", under="notebooks")
    sources += project_files(".py", ".js", ".css", under="redislab/views")
    sources += [ROOT / "_config.yml", ROOT / "_toc.yml"]
    named = [
        f"{relative_name(path)}: {host}"
        for path in sources
        for host in CDN_NAMES
        if host in path.read_text(encoding="utf-8").lower()
    ]
    assert named == []


def test_every_notebook_is_in_the_table_of_contents():
    listed = {f"{page}.ipynb" for page in pages(ROOT)}
    unlisted = [relative_name(path) for path in NOTEBOOKS if relative_name(path) not in listed]
    # Exercise sheets contain their solutions, so they must stay off the website.
    assert [path for path in unlisted if not path.startswith("notebooks/sheets/")] == []
    assert [page for page in pages(ROOT) if page.startswith("notebooks/sheets/")] == []


def test_every_page_of_the_table_of_contents_exists():
    missing = [
        page
        for page in pages(ROOT)
        if page not in GENERATED_PAGES
        and not (ROOT / f"{page}.md").exists()
        and not (ROOT / f"{page}.ipynb").exists()
    ]
    assert missing == []
    assert lessons(ROOT), "a book has lessons"


def test_page_names_use_hyphens():
    others = [page for page in pages(ROOT) if not re.fullmatch(r"[a-z0-9/-]+", page)]
    assert others == ["CHANGELOG"]


@pytest.mark.parametrize("path", NOTEBOOKS, ids=relative_name)
class TestNotebook:
    def test_has_no_outputs_in_git(self, path):
        run = [
            source_of(cell)[:40]
            for cell in code_cells(path)
            if cell["outputs"] or cell["execution_count"] is not None
        ]
        assert run == []

    def test_has_one_parameters_cell_with_world_and_seed(self, path):
        tagged = [
            source_of(cell)
            for cell in read_notebook(path)["cells"]
            if "parameters" in cell["metadata"].get("tags", [])
        ]
        assert len(tagged) == 1
        assert re.search(r"^world = ", tagged[0], re.MULTILINE)
        assert re.search(r"^seed = ", tagged[0], re.MULTILINE)

    def test_has_code_that_fits_a_printed_page(self, path):
        wide = [
            line
            for cell in code_cells(path)
            for line in source_of(cell).splitlines()
            if len(line) > COLUMNS_MAX
        ]
        assert wide == []

    def test_uses_the_default_python3_kernel(self, path):
        assert read_notebook(path)["metadata"]["kernelspec"]["name"] == "python3"

    def test_has_exactly_one_title_at_the_top(self, path):
        titles = [
            line
            for cell in read_notebook(path)["cells"]
            if cell["cell_type"] == "markdown"
            for line in re.sub(r"(?ms)^```.*?^```", "", source_of(cell)).splitlines()
            if line.startswith("# ")
        ]
        first = read_notebook(path)["cells"][0]
        assert len(titles) == 1
        assert source_of(first).startswith(titles[0])
