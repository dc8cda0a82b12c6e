"""Old links keep working: moved pages redirect to their new URLs, including section anchors."""

import re

import pytest

from book.tools.editions import Edition
from book.tools.lessons import LessonError
from book.tools.website.redirects import redirect_pages
from book.tools.website.site import index_pages


@pytest.fixture
def build_redirects(tmp_path):
    """Return a function that writes a moved.yml into a small book and builds its redirects."""

    def build_redirects(lines):
        (tmp_path / "book").mkdir(exist_ok=True)
        (tmp_path / "_toc.yml").write_text("root: book/new\n", encoding="utf-8")
        (tmp_path / "book" / "moved.yml").write_text(lines, encoding="utf-8")
        return redirect_pages(tmp_path)

    return build_redirects


def test_redirect_uses_a_url_relative_to_the_old_page(build_redirects):
    [(name, page)] = build_redirects("notebooks/old/lesson: book/new#part\n").items()
    assert name == "notebooks/old/lesson.html"
    assert 'url=../../book/new.html#part"' in page
    assert build_redirects("# none\n") == {}


@pytest.mark.parametrize(
    ("line", "message"),
    [
        ("book/new: book/new", "_toc.yml lists it"),
        ("book/old: book/gone", "redirects to book/gone"),
    ],
)
def test_invalid_redirect_entry_is_rejected(build_redirects, line, message):
    with pytest.raises(LessonError, match=message):
        build_redirects(line)


@pytest.mark.parametrize(
    ("title", "language", "expected"),
    [
        ("Caches & <Queues>", "en", "Caches &amp; &lt;Queues&gt;"),
        ("Caches 101", "zh", "Caches 101"),
        pytest.param("The Redis Lab", "zh", "Redis 实验室", marks=pytest.mark.translated),
    ],
)
def test_a_folders_index_has_the_title_of_the_course(tmp_path, title, language, expected):
    (tmp_path / "_config.yml").write_text(f"title: {title}\n", encoding="utf-8")
    (tmp_path / "_toc.yml").write_text("root: book/new\n", encoding="utf-8")
    (tmp_path / "book").mkdir()
    (tmp_path / "book" / "new.html").touch()
    found = index_pages(Edition(tmp_path, language), tmp_path)
    assert found.keys() == {"index.html", "book/index.html"}
    for page in found.values():
        assert re.findall(r">([^<>\n]+)</", page.decode()) == [expected, expected]
