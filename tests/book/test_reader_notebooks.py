"""The notebooks that readers open in Jupyter: downloads, the index, and a translation's copies."""

import os
import re
import subprocess
import sys
from urllib.parse import unquote

import nbformat
import pytest
from nbclient import NotebookClient
from nbformat.v4 import new_code_cell, new_output

from book.tools.editions import Edition, write_for_reader
from book.tools.lessons import lessons, read_lesson
from book.tools.reader_notebooks import INDEX_FILE, downloaded_notebook, write_index
from redislab.i18n import languages
from tests.book.minimal_book import notebook
from tests.conventions.source_files import ROOT
from tests.tiers import sweep

LESSONS = {lesson.path.stem: lesson for lesson in lessons(ROOT)}
RELATIVE_LINK = re.compile(r"\]\((?![a-z]+:|#)([^)#\s]+)")


def download(lesson, address=None):
    return nbformat.reads(downloaded_notebook(lesson, address).decode(), as_version=4)


@pytest.mark.parametrize("name", LESSONS)
def test_download_is_the_lesson_with_a_note_on_what_to_install(name):
    first, note, *others = download(LESSONS[name]).cells
    stored = nbformat.read(LESSONS[name].path, as_version=4).cells
    for cell in stored:
        cell.metadata.pop("redislab", None)  # the key of a reader's edit, for the website only
    assert [first, *others] == stored
    assert 'pip install ".[book,fast,scripts]"' in note.source
    assert "Shift+Enter" in note.source
    assert ("also uses" in note.source) == (name in {"clients-and-passwords", "clients"})


def test_download_of_a_saved_run_has_no_outputs_and_names_the_repository_and_the_data(tmp_path):
    saved = notebook('open("stock.csv")')
    saved.cells[2].outputs = [new_output("stream", text="the answer")]
    saved.cells[2].metadata.tags = ["hide-input"]
    nbformat.write(saved, tmp_path / "mine.ipynb")
    (tmp_path / "stock.csv").touch()
    address = "https://example.org/a/b"
    cells = download(read_lesson(tmp_path, "mine"), address).cells
    assert f"git clone {address} redislab" in cells[1].source
    assert "`stock.csv`" in cells[1].source
    assert cells[3].outputs == []
    assert cells[3].metadata.jupyter.source_hidden


@pytest.fixture(scope="module")
def installed(tmp_path_factory):
    """Return a folder into which the package's wheel is installed."""
    folder = tmp_path_factory.mktemp("installed")
    pip = [sys.executable, "-m", "pip", "--quiet", "install", "--no-deps", "--no-compile"]
    subprocess.run([*pip, "--target", folder, ROOT], check=True)
    return folder


@pytest.mark.notebook
@pytest.mark.timeout(900)
@pytest.mark.parametrize("name", sweep(LESSONS, always=["what-to-watch"]))
def test_download_runs_in_an_empty_folder_with_the_installed_package(name, installed, tmp_path):
    downloaded = nbformat.reads(downloaded_notebook(LESSONS[name], None).decode(), as_version=4)
    downloaded.cells.append(new_code_cell("import redislab; print(redislab.__file__)"))
    (folder := tmp_path / "empty").mkdir()
    variables = {**os.environ, "PYTHONPATH": str(installed), "IPYTHONDIR": str(tmp_path)}
    NotebookClient(downloaded, timeout=300).execute(cwd=folder, env=variables)
    assert downloaded.cells[-1].outputs[0].text.startswith(str(installed))
    assert (
        re.findall(r'data-outcome=\\"([a-z ]+)', nbformat.writes(downloaded))
        == ["not answered"] * 3
    )


def test_index_links_to_every_lesson_in_order(tmp_path):
    write_index(tmp_path, ROOT, lessons(ROOT))
    [cell] = nbformat.read(tmp_path / INDEX_FILE, as_version=4).cells
    assert RELATIVE_LINK.findall(cell.source) == [f"{each.name}.ipynb" for each in lessons(ROOT)]
    assert "## 3 · Sentinel\n\n- [3.1 " in cell.source
    assert "Shift+Enter" in cell.source


def test_index_follows_the_book_unless_a_reader_has_added_cells(tmp_path):
    path = tmp_path / INDEX_FILE
    write_index(tmp_path, ROOT, lessons(ROOT))
    write_index(tmp_path, ROOT, lessons(ROOT)[:1])
    index = nbformat.read(path, as_version=4)
    assert len(RELATIVE_LINK.findall(index.cells[0].source)) == 1
    index.cells.append(new_code_cell("my_work = 1"))
    nbformat.write(index, path)
    write_index(tmp_path, ROOT, lessons(ROOT))
    assert nbformat.read(path, as_version=4) == index


@pytest.mark.end_to_end
@pytest.mark.parametrize("language", languages())
def test_edition_for_jupyter_has_every_linked_file_and_no_solution_cell(language, tmp_path):
    folder = ROOT if language == "en" else tmp_path
    if folder != ROOT:
        write_for_reader(Edition(ROOT, language), folder)
    for lesson in LESSONS.values():
        path = folder / f"{lesson.name}.ipynb"
        cells = nbformat.read(path, as_version=4).cells
        assert not [cell for cell in cells if "hide-cell" in cell.metadata.get("tags", [])]
        text = "\n".join(cell.source for cell in cells if cell.cell_type == "markdown")
        assert text.count("</summary>\n\n```python\n") >= 3
        links = map(unquote, RELATIVE_LINK.findall(text))
        assert [link for link in links if not (path.parent / link).exists()] == [], path
    assert (folder / "notebooks/03-sentinel/ioredis/package-lock.json").exists()
