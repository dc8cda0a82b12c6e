"""Old links keep working: moved pages redirect to their new URLs, including section anchors."""

import json
import re
import subprocess
from urllib.parse import urljoin

import pytest

from book.tools.editions import Edition
from book.tools.lessons import LessonError, pages
from book.tools.website.redirects import redirect_pages
from book.tools.website.site import index_pages
from tests.book.released import LINKS, read_list
from tests.conventions.source_files import ROOT
from tests.conventions.test_anchor_links import dead_links

# The sections that pages had when they moved, apart from those whose subject is gone.
MOVED_SECTIONS = LINKS.with_name("moved_sections.txt")
RUN_SCRIPTS = """
const visits = JSON.parse(require("node:fs").readFileSync(0, "utf8"));
const follow = ([script, hash]) =>
  require("node:vm").runInNewContext(script, { location: { hash, replace: (url) => url } });
console.log(JSON.stringify(visits.map(follow)));
"""


def follow(redirects, addresses):
    """Run the script of the redirect at each address, and return where each one leads."""
    visits = [
        (re.search(r"(?s)<script>(.*)</script>", redirects[page])[1], hash_ + anchor)
        for page, hash_, anchor in (address.partition("#") for address in addresses)
    ]
    output = subprocess.check_output(["node", "-e", RUN_SCRIPTS], input=json.dumps(visits).encode())
    return {old: urljoin(old, new) for old, new in zip(addresses, json.loads(output), strict=True)}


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


@pytest.mark.node
def test_a_link_keeps_its_anchor_unless_that_section_has_moved(build_redirects):
    lines = "a/old: book/new#part\na/old#renamed: book/new#other\na/older: book/new\n"
    expected = {
        "a/old.html": "book/new.html#part",
        "a/old.html#same": "book/new.html#same",
        "a/old.html#renamed": "book/new.html#other",
        "a/older.html#renamed": "book/new.html#renamed",
    }
    assert follow(build_redirects(lines), expected) == expected


@pytest.mark.node
def test_every_released_address_leads_to_a_page_and_its_section():
    current = {f"{page}.html" for page in pages(ROOT)}
    old = [x for x in read_list(LINKS) if x not in current and not x.endswith("/index.html")]
    found = follow(redirect_pages(ROOT), old + read_list(MOVED_SECTIONS))
    assert {new.partition("#")[0] for new in found.values()} <= current
    assert list(dead_links(" ".join(found.values()), ROOT / "_toc.yml")) == []
    # The alert rules of 2.1.0 name this section when a master has restarted empty.
    assert found["book/runbooks.html#back-up-and-restore"].endswith("#restore-a-backup")


@pytest.mark.parametrize(
    ("line", "message"),
    [
        ("book/new: book/new", "_toc.yml lists it"),
        ("book/new#part: book/new", "_toc.yml lists it"),
        ("book/old#part: book/new", "no line for book/old itself"),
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
