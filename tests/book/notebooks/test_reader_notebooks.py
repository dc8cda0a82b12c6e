"""The notebooks that readers open in Jupyter: downloads, the index, and a translation's copies."""

import base64
import os
import re
import subprocess
import sys
from urllib.parse import unquote

import nbformat
import pytest
from nbclient import NotebookClient
from nbformat.v4 import new_code_cell, new_markdown_cell, new_output

from book.tools.editions import Edition, write_for_reader
from book.tools.lessons import lessons, read_lesson
from book.tools.notebooks.downloads import FILE_BYTES_MAX, downloaded_notebook
from book.tools.notebooks.reader_notebooks import INDEX_FILE, write_index
from redislab import __version__
from redislab.i18n import languages
from tests.book.minimal_book import notebook
from tests.conventions.source_files import ROOT
from tests.tiers import sweep

LESSONS = {lesson.path.stem: lesson for lesson in lessons(ROOT)}
RELATIVE_LINK = re.compile(r"\]\((?![a-z]+:|#)([^)#\s]+)")
LINK_MARKUP = re.compile(r"\]\([^)]*\)|\[")
FILES = {
    "shelf.png": b"\x89PNG\r\n",
    "stock.csv": b"item,count\r\npen,3\r\n",
    "data/价格.bin": bytes(range(256)),
    "large.bin": bytes(FILE_BYTES_MAX + 1),
    "../shared.csv": b"shared",
    "grades.csv": b"private",
}


def download(lesson, *addresses):
    content = downloaded_notebook(lesson, *addresses or [None])
    return nbformat.reads(content.decode(), as_version=4)


@pytest.fixture
def write_lesson(tmp_path):
    """Return a function that writes an instructor's lesson, beside files that it may use."""
    folder = tmp_path / "notebooks" / "mine"
    for name, content in FILES.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_bytes(content)
    (tmp_path / "_toc.yml").write_text("root: book/run\nchapters: [file: notebooks/mine/a b]")

    def write(content):
        nbformat.write(content, folder / "stock.ipynb")
        return read_lesson(tmp_path, "notebooks/mine/stock")

    return write


def with_prose(text, *code):
    content = notebook(*code)
    content.cells.append(new_markdown_cell(text))
    return content


@pytest.mark.parametrize("name", LESSONS)
def test_download_has_the_lessons_cells_a_note_and_no_dead_link(name):
    cells = {cell.id: cell for cell in download(LESSONS[name]).cells}
    note, files = cells.pop("what-to-install"), cells.pop("write-files", {"source": ""})
    cells.pop("about-files", None)
    originals = nbformat.read(LESSONS[name].path, as_version=4).cells
    for cell, original in zip(cells.values(), originals, strict=True):
        original.metadata.pop("redislab", None)  # the key of a reader's edit, for the website only
        if original.cell_type == "markdown" and RELATIVE_LINK.search(original.source):
            assert all(f"'{x}': " in files["source"] for x in RELATIVE_LINK.findall(cell.source))
            assert LINK_MARKUP.sub("", cell.source) == LINK_MARKUP.sub("", original.source)
        else:
            assert cell == original
    assert 'pip install ".[notebook,fast,scripts]"' in note.source
    assert f"needs redislab {__version__}," in note.source
    assert "Shift+Enter" in note.source
    assert ("also uses" in note.source) == (name == "clients")


def test_download_of_a_saved_run_has_no_outputs_and_names_the_repository(write_lesson):
    saved = notebook("print(42)")
    saved.cells[2].outputs = [new_output("stream", text="the answer")]
    saved.cells[2].metadata.tags = ["hide-input"]
    address = "https://example.org/a/b"
    _, note, _, cell = download(write_lesson(saved), address).cells
    assert f"git clone {address} redislab" in note.source
    assert cell.outputs == []
    assert cell.metadata.jupyter.source_hidden


def test_download_links_to_its_page_if_the_website_has_an_address():
    lesson = LESSONS["meet-redis"]
    link = "(https://x.org/zh/notebooks/01-measure/meet-redis.html)"
    assert link in download(lesson, None, "https://x.org/zh/").cells[1].source
    assert "](" not in download(lesson).cells[1].source


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        (
            ":::{warning}\nOne.\n\nTwo.\n:::\nAfter.",
            "> **Warning**\n>\n> One.\n>\n> Two.\n\nAfter.",
        ),
        ("```{admonition} Why?\n:class: tip\nSo.\n```", "> **Why?**\n>\n> So.\n"),
        ("- :::{tip} One.\n  Two.\n  :::", "- > **Note**\n  >\n  > One.\n  > Two.\n  "),
        (
            "::::{note}\n:::{danger}\nNo.\n:::\n::::",
            "> **Note**\n>\n> > **Warning**\n> >\n> > No.\n",
        ),
        ("````md\n```{note}\nAn example.\n```\n````", None),
    ],
)
def test_download_has_an_admonition_as_a_quote(write_lesson, text, expected):
    assert download(write_lesson(with_prose(text))).cells[-1].source == (expected or text)


@pytest.mark.parametrize("text", ["{}", "A shelf: {} Look.", "<center>\n{}\n</center>"])
def test_download_attaches_an_html_image(write_lesson, text):
    tag = '<img width="200" src="shelf.png">'
    cells = download(
        write_lesson(with_prose(text.format(tag) + '\n\n`<img src="shelf.png">`'))
    ).cells
    [cell] = [each for each in cells if "attachments" in each]
    [name] = cell.attachments
    assert tag.replace("shelf.png", f"attachment:{name}") in cell.source
    assert '`<img src="shelf.png">`' in cell.source


def test_download_writes_the_files_that_it_uses_and_keeps_a_readers_own(write_lesson, tmp_path):
    code = 'open("stock.csv"), open("large.bin"), open("../shared.csv")'
    lesson = write_lesson(with_prose("![A shelf](shelf.png) [prices](data/价格.bin)", code))
    _, install, note, writer, *_ = download(lesson).cells
    assert "also uses `large.bin` and `../shared.csv`" in install.source
    assert "writes `data/价格.bin` and `stock.csv` into" in note.source
    assert writer.source.startswith("# Write the lesson's files\n")
    assert writer.metadata.jupyter.source_hidden
    (empty := tmp_path / "empty").mkdir()

    def run():
        subprocess.run([sys.executable, "-"], input=writer.source.encode(), cwd=empty, check=True)
        return {x.relative_to(empty).as_posix(): x.read_bytes() for x in empty.rglob("*.*")}

    assert run() == {name: FILES[name] for name in ("data/价格.bin", "stock.csv")}
    (empty / "stock.csv").write_bytes(b"mine")
    assert run()["stock.csv"] == b"mine"


@pytest.mark.parametrize("code", ["", 'open("shelf.png")'])
def test_download_attaches_an_image_and_also_writes_it_if_code_reads_it(write_lesson, code):
    cells = download(write_lesson(with_prose("[![A shelf](shelf.png)](gone.md)", code))).cells
    [(name, bundle)] = cells[-1].attachments.items()
    assert cells[-1].source == f"![A shelf](attachment:{name})"
    assert base64.b64decode(bundle["image/png"]) == FILES["shelf.png"]
    assert any("'shelf.png': " in cell.source for cell in cells) == bool(code)


@pytest.mark.parametrize(
    ("text", "without_website", "with_website"),
    [
        ("[`a[0]`](../../book/run.md#top)", "`a[0]`", "[`a[0]`](https://x.org/book/run.html#top)"),
        ("[](/book/run)", "/book/run", "[](https://x.org/book/run.html)"),
        (
            "> x\r\n> [a\r\n> b][c]\r\n\r\n[c]: <a b.ipynb>",
            "> x\r\n> a\r\n> b\r\n\r\n[c]: <a b.ipynb>",
            "> x\r\n> [a\r\n> b](https://x.org/notebooks/mine/a%20b.html)\r\n\r\n[c]: <a b.ipynb>",
        ),
        (":::{note}\n[a](dropped.ipynb) [b](large.bin)\n:::", *["> **Note**\n>\n> a b\n"] * 2),
        ("[a](stock.csv) [b](#b) [c](https://redis.io) `[d](d.md)`\n```\n[e](e.md)\n```",) * 3,
    ],
)
def test_download_links_to_the_website_or_has_plain_text(
    write_lesson, text, without_website, with_website
):
    lesson = write_lesson(with_prose(text))
    assert download(lesson).cells[-1].source == without_website
    assert download(lesson, None, "https://x.org/").cells[-1].source == with_website


def test_download_in_an_older_format_is_valid_and_writes_files_before_any_code(write_lesson):
    old = with_prose("# Stock", 'open("stock.csv")')
    old.nbformat_minor, old.cells = 4, old.cells[2:]
    for cell in old.cells:
        del cell["id"]
    cells = download(write_lesson(old)).cells
    assert not [cell for cell in cells if "id" in cell]
    assert [cell.source[:7] for cell in cells[2:]] == ["# Write", 'open("s', "# Stock"]


@pytest.mark.parametrize(
    ("setting", "expected"), [("", ""), ("https://x.org/redis", "https://x.org/redis/zh/")]
)
def test_editions_address_follows_the_configuration(tmp_path, setting, expected):
    (tmp_path / "_config.yml").write_text(f"html:\n  baseurl: {setting}\n")
    assert Edition(tmp_path, "zh").website == expected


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
        re.findall(r' data-outcome=\\"([a-z ]+)', nbformat.writes(downloaded))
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
        assert text.count("</summary>\n\n```python\n") >= lesson.exercises > 0
        links = map(unquote, RELATIVE_LINK.findall(text))
        assert [link for link in links if not (path.parent / link).exists()] == [], path
    assert (folder / "notebooks/03-sentinel/ioredis/package-lock.json").exists()
