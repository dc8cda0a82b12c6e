"""Old links keep working: moved pages redirect to their new URLs, including section anchors."""

import re

import pytest

from book.tools.lessons import LessonError
from book.tools.moved import moved_pages
from tests.book.conftest import ROOT

LINKS = ROOT / "tests" / "book" / "links.txt"
"""Links to the pages and sections of an earlier version of the website."""


@pytest.fixture
def book(tmp_path):
    """Return a function that writes a moved.yml into a small book and builds its redirects."""

    def moved(lines):
        (tmp_path / "book").mkdir(exist_ok=True)
        (tmp_path / "_toc.yml").write_text("root: book/new\n", encoding="utf-8")
        (tmp_path / "book" / "moved.yml").write_text(lines, encoding="utf-8")
        return moved_pages(tmp_path)

    return moved


def test_an_old_address_leads_to_the_new_one_from_its_own_folder(book):
    [(name, page)] = book("notebooks/old/lesson: book/new#part\n").items()
    assert name == "notebooks/old/lesson.html"
    assert 'url=../../book/new.html#part"' in page
    assert book("# none\n") == {}


@pytest.mark.parametrize(
    ("line", "message"),
    [
        ("book/new: book/new", "_toc.yml lists it"),
        ("book/old: book/gone", "redirects to book/gone"),
    ],
)
def test_a_wrong_entry_is_named(book, line, told):
    with pytest.raises(LessonError, match=told):
        book(line)


@pytest.mark.site
def test_links_of_an_earlier_website_still_lead_somewhere(site):
    places = {}
    for link in LINKS.read_text(encoding="utf-8").split():
        places.setdefault(link.partition("#")[0], []).append(link)
    broken = []
    for name, links in places.items():
        page = site / name
        text = page.read_text(encoding="utf-8") if page.exists() else ""
        if moved := re.search(r'http-equiv="refresh" content="0; url=([^"#]+)', text):
            text = (page.parent / moved[1]).read_text(encoding="utf-8")
        known = {name, *(f"{name}#{one}" for one in re.findall(r'\sid="([^"]+)"', text))}
        broken += [link for link in links if not text or link not in known]
    assert broken == []
