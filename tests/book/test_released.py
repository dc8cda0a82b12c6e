"""Released links still lead to their places, and a reader's stored work still finds its cells."""

import pytest

from book.tools.lessons import lessons
from tests.book.conftest import ROOT
from tests.book.released import (
    LINKS,
    STORED,
    forwarded_links,
    links,
    moved_keys,
    read_list,
    stored_keys,
)


@pytest.mark.site
@pytest.mark.parametrize(
    "edition", ["", pytest.param("zh/", marks=pytest.mark.translated)], ids=["en", "zh"]
)
def test_released_links_still_resolve(site, edition):
    listed = (link.removeprefix(edition) for link in read_list(LINKS))
    released = {link for link in listed if not link.startswith("zh/")}
    pages = {link.partition("#")[0] for link in released}
    current = {link for page in pages for link in links(site / edition, page)}
    assert sorted(released - current - forwarded_links(site / edition)) == [], (
        'Keep an old anchor as <a id="..."></a>, and add glossary terms after the released ones.'
    )


def test_stored_answers_and_edits_still_find_their_cells():
    current = {key for lesson in lessons(ROOT) for key in stored_keys(lesson)}
    assert sorted(set(read_list(STORED)) - current - set(moved_keys(ROOT))) == [], (
        "Give a changed cell its released_source. If a cell is gone on purpose, remove its line "
        "from stored.txt; the page then shows the reader's edit at its end."
    )


def test_numbered_anchor_that_has_moved_is_another_link(tmp_path):
    def links_with(*terms):
        entries = (f'<dt id="term-{at}"><dt id="{term}">' for at, term in enumerate(terms))
        page = f'<article class="bd-article">{"".join(entries)}</article>'
        (tmp_path / "page.html").write_text(page, encoding="utf-8")
        return set(links(tmp_path, "page.html"))

    assert links_with("slot") < links_with("slot", "key")
    assert links_with("slot") - links_with("key", "slot") == {"page.html#term-0 slot"}
