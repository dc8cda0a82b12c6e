"""An instructor's private files never reach the website or a catalog, wherever they are."""

import pytest

import redislab
from book.tools import bundle
from book.tools.editions import Edition, translated_files
from book.tools.site import Site
from book.tools.translation.sources import catalog_sources
from tests.book.minimal_book import notebook, write_book
from tests.sheets.submissions import write_files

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


def test_only_the_books_notebooks_get_a_catalog(root):
    names = {path.name for path in catalog_sources(root, "zh")}
    assert names == {"python.po", "javascript.po", "lesson.po"}
