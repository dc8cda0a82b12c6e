"""An instructor's private files never reach the website or a catalog, wherever they are."""

import shutil
import subprocess

import nbformat
import pytest
from nbformat.v4 import new_markdown_cell

import redislab
from book.tools.editions import Edition, translated_files
from book.tools.lessons import pages
from book.tools.published import (
    LESSON_FILES,
    lesson_files,
    matching_files,
    page_files,
    withheld_files,
)
from book.tools.runtime import bundle
from book.tools.translation.sources import catalog_sources
from book.tools.website.site import Site
from redislab.sheets.course.outputs import Outputs
from tests.book.minimal_book import notebook, write_book
from tests.conventions.source_files import ROOT
from tests.sheets.sample_submissions import write_files

SECRET = b"a private file of the course"
PRIVATE_FILES = (
    *("course.key", "secret.txt", "key", "marks.csv", "marks.json", "class.xlsx", "all.zip"),
    *("answers.html", "answers.pdf", "answers.ipynb", "pages/sheet-3-43.html", "in/Bo.ipynb"),
)
FOLDERS = (
    *(".", "book", "book/alive", "book/extensions", "book/images", "book/static"),
    *("redislab", "redislab/sheets", "redislab/views/static", "notebooks/sheets"),
    *("notebooks/01-a", "notebooks/06-choosing/stack", "notebooks/08-on-call/alerts"),
)
NAMED_FILES = ("data/rows.csv", "helper.py", "picture.png")


@pytest.fixture
def root(tmp_path, monkeypatch):
    chapter = tmp_path / "notebooks/01-a"
    write_files(chapter, {**dict.fromkeys(NAMED_FILES, b"public"), "in/Bo.py": SECRET})
    lesson = notebook('import helper\nopen("data/rows.csv")', "# ![](picture.png)")
    write_book(tmp_path, {"notebooks/01-a/lesson": lesson})
    write_files(tmp_path, {f"{x}/{name}": SECRET for x in FOLDERS for name in PRIVATE_FILES})
    monkeypatch.setattr(redislab, "__file__", str(tmp_path / "redislab/__init__.py"))
    return tmp_path


@pytest.mark.parametrize(
    "collect",
    [
        pytest.param(bundle.own_files, id="runtime"),
        pytest.param(lambda root: Site(root, [], {})._assets(), id="Sphinx's sources"),
        pytest.param(lambda root: translated_files(Edition(root, "zh")), id="translated edition"),
    ],
)
def test_a_lessons_files_are_published_and_private_ones_are_not(root, collect):
    files = collect(root)
    assert [name for name, content in files.items() if content == SECRET] == []
    assert {f"notebooks/01-a/{name}" for name in NAMED_FILES} <= files.keys()


@pytest.mark.parametrize("in_git", [True, False])
def test_keys_and_ignored_files_are_withheld_and_reported_if_a_lesson_uses_them(tmp_path, in_git):
    if in_git:
        subprocess.run(["git", "init", "-q", tmp_path], check=True)
    chapter = tmp_path / "notebooks/01-a"
    files = dict.fromkeys(("course.key", "course.key.bak", "grades.csv", "out/a.csv"), SECRET)
    files |= {"renamed": b"0123456789abcdef" * 2 + b"\n"}
    write_files(chapter, files | {"rows.csv": b"", "mentioned.csv": SECRET, "old.key": SECRET})
    write_files(tmp_path, {".gitignore": b"grades*.csv\nout/\n/_build/\n"})
    (chapter / "link.csv").symlink_to("grades.csv")
    used = sorted([*files, "marks.csv", "link.csv"])
    lesson = notebook(*(f'open("{name}")' for name in (*used, "rows.csv")))
    lesson.cells.append(new_markdown_cell('Keep "old.key" and "mentioned.csv" to yourself.'))
    page = "notebooks/01-a/lesson"
    write_book(tmp_path, {page: lesson})
    for name in ("marks.csv", "marks.png"):
        Outputs("grade", "sheet 3", force=False).write(chapter / name, SECRET)
    assert lesson_files(tmp_path) == page_files(tmp_path, page) == [chapter / "rows.csv"]
    assert matching_files(chapter, ["*.png"]) == []
    assert withheld_files(tmp_path) == [f"notebooks/01-a/{name} (in {page})" for name in used]
    # A translated edition's sources are in a folder that Git ignores as a whole.
    edition = tmp_path / "_build/zh"
    write_files(edition, {"notebooks/01-a/rows.csv": b""})
    shutil.copy(chapter / "lesson.ipynb", edition / "notebooks/01-a")
    assert page_files(edition, page) == [edition / "notebooks/01-a/rows.csv"]


def test_only_the_books_notebooks_get_a_catalog(root):
    names = {path.name for path in catalog_sources(root, "zh")}
    assert names == {"python.po", "javascript.po", "lesson.po"}


@pytest.mark.parametrize(
    ("text", "is_used"),
    [
        ("![a](图%201.png)", True),
        ('[a](<./图 1.png> "A title")', True),
        ("![a](../mine/图%201.png)", True),
        ("![a](/notebooks/mine/图%201.png)", True),
        ("![a][b]\n\n[b]: 图%201.png", True),
        ('<img src="图%201.png">', True),
        (":::{figure} 图 1.png\n:::", True),
        ("```{note}\n![a](图%201.png)\n```", True),
        ("{download}`a <图 1.png>`", True),
        ("Draw 图 1.png, or `![a](图%201.png)`.", False),
        ("[a](../../course.key), [b](.secret), [c](draft.md)", False),
    ],
)
def test_a_file_is_published_however_a_lesson_links_to_it(tmp_path, text, is_used):
    folder = tmp_path / "notebooks" / "mine"
    write_files(folder, dict.fromkeys(("图 1.png", ".secret", "draft.md"), b""))
    write_files(tmp_path, {"course.key": SECRET, "_toc.yml": b"root: notebooks/mine/lesson"})
    lesson = notebook()
    lesson.cells.append(new_markdown_cell(text))
    nbformat.write(lesson, folder / "lesson.ipynb")
    assert lesson_files(tmp_path) == [folder / "图 1.png"] * is_used


@pytest.mark.parametrize("kept", LESSON_FILES)
def test_a_lessons_listed_files_are_published_only_with_that_lesson(tmp_path, kept):
    assert f"notebooks/{kept}" in pages(ROOT)
    notebooks = tmp_path / "notebooks"
    shutil.copytree(ROOT / "notebooks", notebooks, ignore=shutil.ignore_patterns("node_modules"))
    assert all(matching_files(notebooks, [pattern]) for pattern in LESSON_FILES[kept])
    (tmp_path / "_toc.yml").write_text(f"root: notebooks/{kept}", encoding="utf-8")
    assert set(lesson_files(tmp_path)) >= set(matching_files(notebooks, LESSON_FILES[kept]))
    (tmp_path / "_toc.yml").write_text("root: notebooks/01-measure/first-server", encoding="utf-8")
    assert lesson_files(tmp_path) == []


def test_a_page_publishes_a_lessons_file_that_it_links_to_without_that_lesson(tmp_path):
    (tmp_path / "_toc.yml").write_text("format: jb-book\nroot: book/page\n", encoding="utf-8")
    for name in ("book/page.md", "notebooks/rules.yml", "private.yml"):
        (tmp_path / name).parent.mkdir(exist_ok=True)
        links = "[a](../notebooks/rules.yml) [b](../private.yml)"
        (tmp_path / name).write_text(links, encoding="utf-8")
    assert lesson_files(tmp_path) == [tmp_path / "notebooks/rules.yml"]
