"""What an instructor's course may do beyond the guide: dropped pages, odd lessons, and Chinese."""

import base64
import json
import shutil
import subprocess
from contextlib import closing
from urllib.parse import unquote

import nbformat
import pytest
import yaml
from bs4 import BeautifulSoup
from nbformat.v4 import new_code_cell, new_markdown_cell, new_notebook

from book.tools.editions import Edition, translated_files, write_for_reader, write_project
from book.tools.lessons import LessonError, lessons, pages
from book.tools.website.course_notices import course_notices
from book.tools.website.dropped import dropped_script_targets, is_dropped
from book.tools.website.edition_settings import settings_files
from book.tools.website.redirects import redirect_pages
from book.tools.website.site import Site
from tests.book.conftest import ROOT
from tests.book.minimal_book import notebook, png_picture, write_book
from tests.sheets.sample_submissions import write_files

LESSON = "notebooks/my course/第 1.5 课"
PICTURE = png_picture()
LINKS = """# Welcome

[**unlisted**](book/unlisted.md#part), [deleted](/book/deleted), [staged](book/staged.ipynb),
{doc}`generated <book/command-line>`, {term}`slots <slot>`, {py:class}`redislab.SentinelLab`,
[renamed](book/old-name.md), [dead](book/never.md)
"""


def git(folder, *arguments):
    identity = ["-c", "user.name=Ada", "-c", "user.email=ada@example.org"]
    subprocess.run(["git", *identity, *arguments], cwd=folder, check=True, capture_output=True)


@pytest.fixture
def course(tmp_path):
    """A clone with a lesson that has none of our metadata, and pages dropped in every way."""
    (tmp_path / LESSON).parent.mkdir(parents=True)
    cells = [
        new_markdown_cell("# 库存 | Stock\n\n今天用 `GET` 读取库存。"),
        new_code_cell("'a pen'"),
    ]
    write_book(tmp_path, {LESSON: new_notebook(cells=cells)})
    names = ("unlisted.md", "glossary.md", "deleted.md", "staged.ipynb", "old-name.md")
    write_files(tmp_path / "book", {name: f"# {name}".encode() for name in names})
    git(tmp_path, "init")
    git(tmp_path, "add", *(f"book/{name}" for name in names))
    git(tmp_path, "commit", "-m", "Add pages")
    git(tmp_path, "rm", "book/deleted.md")
    git(tmp_path, "mv", "book/old-name.md", "book/new-name.md")
    git(tmp_path, "commit", "-m", "Drop a page")
    git(tmp_path, "rm", "book/staged.ipynb")
    return tmp_path


def notices(root):
    return "\n".join(course_notices(Site(root, [], {})))


@pytest.mark.integration
def test_links_to_dropped_pages_become_text_and_dead_links_are_problems(course):
    (course / "welcome.md").write_text(LINKS, encoding="utf-8")
    lesson = nbformat.read(course / f"{LESSON}.ipynb", as_version=4)
    lesson.metadata["language_info"] = {"name": "python"}
    pasted = {"a b.png": {"image/png": base64.b64encode(PICTURE).decode()}}
    images = '![pasted](attachment:a%20b.png)\n\n<img src="../图 1.png">\n\n![](<../图 1.png>)'
    lesson.cells.append(new_markdown_cell(images, attachments=pasted))
    nbformat.write(lesson, course / f"{LESSON}.ipynb")
    (course / "notebooks" / "图 1.png").write_bytes(PICTURE)
    with closing(Site(course, lessons(course), {LESSON: "sim"})) as site:
        renamed, dead = site.update({})
    assert "book/old-name.md" in renamed
    assert "book/never.md" in dead
    welcome, page, status = (
        BeautifulSoup((site.html / f"{name}.html").read_bytes(), "html.parser")
        for name in ("welcome", LESSON, "book/status")
    )
    plain = {each["data-dropped-page"]: each for each in welcome.select("[data-dropped-page]")}
    assert {name: each.text for name, each in plain.items()} == {
        "book/unlisted": "unlisted",
        "book/deleted": "deleted",
        "book/staged": "staged",
        "book/command-line": "generated",
        "book/glossary": "slots",
        "book/api-*": "redislab.SentinelLab",
    }
    assert plain["book/unlisted"].strong
    assert not any(each.find_parent("a") or each.a for each in plain.values())
    assert all(f"\n    {name}\n" in notices(course) for name in plain)
    embedded, *shared = (unquote(each["src"]) for each in page.select("article img"))
    assert embedded.startswith("data:image/png;base64,")
    assert [(site.html / LESSON).parent.joinpath(x).read_bytes() for x in shared] == [PICTURE] * 2
    assert status.select_one("article td a").text == "库存 | Stock"
    # This clone has no remote.
    assert page.select("a[href^=http]") == []


def test_a_redirect_to_a_dropped_page_is_left_out_with_a_notice(course):
    (course / "book" / "moved.yml").write_text("a: book/deleted#x\nb: welcome\n", encoding="utf-8")
    assert list(redirect_pages(course)) == ["b.html"]
    assert "their new pages:\n    a\n" in notices(course)


def test_a_copy_without_git_knows_the_pages_that_it_still_has(course):
    shutil.rmtree(course / ".git")
    assert is_dropped(course, "book/unlisted")
    assert not is_dropped(course, "book/deleted")
    assert not is_dropped(course, "welcome")


def test_our_book_has_every_page_that_scripts_link_to():
    assert dropped_script_targets(ROOT) == []


@pytest.mark.site
def test_our_book_has_no_link_that_became_text(site):
    marked = [path for path in site.rglob("*.html") if b"data-dropped-page=" in path.read_bytes()]
    assert marked == []


def test_a_table_of_contents_may_have_extensions_and_emptied_parts(course):
    parts = [{"caption": "Dropped", "chapters": None}, {"chapters": [{"file": f"{LESSON}.ipynb"}]}]
    contents = {"format": "jb-book", "root": "welcome.md", "parts": parts}
    (course / "_toc.yml").write_text(yaml.safe_dump(contents), encoding="utf-8")
    assert pages(course) == ["welcome", LESSON]
    files = settings_files(Edition(course, "zh"), [])
    assert yaml.safe_load(files["_toc.yml"])["parts"] == parts[1:]
    assert b"show_navbar_depth" not in files["_config.yml"]  # or the sidebar would lack that part


@pytest.mark.parametrize(
    ("contents", "message"),
    [
        ("root: [", "not a valid table of contents"),
        ("", "not a valid table of contents"),
        ("root: notebooks/C#", "Rename it"),
        ("root: welcome\nchapters:\n- glob: notebooks/*", "List each page"),
        ("root: book/staged", "has no .md or .ipynb file"),
        ("root: empty", r"empty\.ipynb is not a valid notebook"),
        ("root: magic", "must be plain Python"),
    ],
)
def test_a_mistake_gets_a_message(tmp_path, contents, message):
    magic = notebook()
    magic.cells[1].source = "%pip list"
    nbformat.write(magic, tmp_path / "magic.ipynb")
    write_files(tmp_path, {"_toc.yml": contents.encode(), "empty.ipynb": b""})
    with pytest.raises(LessonError, match=message):
        lessons(tmp_path)


def test_a_lesson_outside_the_notebooks_folder_gets_a_notice(tmp_path):
    write_book(tmp_path, {"mine": notebook()})
    assert "Move them into notebooks/:\n    mine\n" in notices(tmp_path)
    assert "into _toc.yml:\n    book/credits" in notices(tmp_path)


def test_a_chinese_lesson_is_copied_even_if_it_has_a_catalog(course):
    write_files(course, {"book/locale/zh/my course/第 1.5 课.po": b""})
    cells = json.loads(translated_files(Edition(course, "zh"))[f"{LESSON}.ipynb"])["cells"]
    assert [cell["source"] for cell in cells] == [
        "# 库存 | Stock\n\n今天用 `GET` 读取库存。",
        'from redislab import set_language\nset_language("zh")',
        "'a pen'",
    ]


def test_only_the_english_passages_of_a_translated_page_are_marked(course):
    text = "# Welcome\n\nThe course 缓存 is where this book comes from.\n\n周五在 B2 教室上课。\n"
    write_files(course, {"book/news.md": text.encode(), "book/locale/zh/news.po": b""})
    (course / "_toc.yml").write_text("root: book/news\n", encoding="utf-8")
    translated = translated_files(Edition(course, "zh"))["book/news.md"].decode()
    assert "\n[EN] The course" in translated
    assert "\n周五在 B2 教室上课。" in translated


def test_an_edit_in_the_translated_copies_gets_a_notice_until_it_is_in_the_book(course):
    edition = Edition(course, "zh")
    folder = course / edition.reader_folder
    write_for_reader(edition, folder)
    assert "translations/" not in notices(course)
    for name in (LESSON, "notebooks/new"):
        nbformat.write(notebook(title="改过的课"), folder / f"{name}.ipynb")
        assert f"\n    translations/zh/{name}.ipynb" in notices(course)
        shutil.copy(folder / f"{name}.ipynb", course / f"{name}.ipynb")
        assert "translations/" not in notices(course)


@pytest.mark.parametrize(
    ("url", "has_buttons"),
    [
        ("", False),
        ("https://git.example.org/me/course", False),
        ("https://github.example.org/me/course", True),
        ("git@gitlab.example.org:me/course.git", True),
    ],
)
def test_buttons_need_a_service_that_the_theme_knows(tmp_path, url, has_buttons):
    config = yaml.safe_load((ROOT / "_config.yml").read_text(encoding="utf-8"))
    config["repository"]["url"] = url
    write_files(tmp_path, {"_config.yml": yaml.safe_dump(config).encode(), "_toc.yml": b"root: a"})
    made = yaml.safe_load(settings_files(Edition(tmp_path), [])["_config.yml"])
    assert made["html"]["use_repository_button"] == ("launch_buttons" in made) == has_buttons
    assert made["repository"]["url"].endswith("example.org/me/course") == has_buttons


HUB = "https://hub.example.org"
ON_BINDER = "https://mybinder.org/v2/gh/me/course/main?urlpath=lab/tree/{}lesson.ipynb"
ON_HUB = (
    f"{HUB}/hub/user-redirect/git-pull?repo=https%3A//{{}}/me/course"
    "&urlpath=lab/tree/course/lesson.ipynb&branch=main"
)


@pytest.mark.integration
@pytest.mark.parametrize(
    ("service", "language", "expected"),
    [
        ("github.com", "en", [ON_BINDER.format(""), ON_HUB.format("github.com")]),
        ("github.com", "zh", [ON_BINDER.format("translations/zh/"), ON_HUB.format("github.com")]),
        ("gitee.com", "en", [ON_HUB.format("gitee.com")]),
    ],
    ids=["github", "translated", "gitee"],
)
def test_launch_buttons_open_a_notebook_that_exists_there(tmp_path, service, language, expected):
    write_book(tmp_path, {"lesson": notebook()})
    config = yaml.safe_load((ROOT / "_config.yml").read_text(encoding="utf-8"))
    config["repository"]["url"] = f"https://{service}/me/course"
    config["launch_buttons"]["jupyterhub_url"] = HUB
    contents = "format: jb-book\nroot: book/how-to-run\nchapters: [{file: lesson}]"
    files = {"_config.yml": yaml.safe_dump(config), "_toc.yml": contents}
    files |= {"book/how-to-run.md": "# How to Run", "book/moved.yml": "a: lesson"}
    write_files(tmp_path, {name: text.encode() for name, text in files.items()})
    edition = Edition(tmp_path, language)
    if language != "en":
        write_project(edition)
    with closing(Site(tmp_path, lessons(edition.folder), {"lesson": "sim"}, edition)) as site:
        site.update({})
    page = BeautifulSoup((site.html / "lesson.html").read_bytes(), "html.parser")
    assert [link["href"] for link in page.select(".dropdown-launch-buttons a")] == expected
