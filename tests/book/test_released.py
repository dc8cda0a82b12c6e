"""Released pages keep their addresses, and a reader's stored work still finds its cells."""

import pytest

from book.tools.lessons import lessons
from tests.book.conftest import ROOT
from tests.book.released import LINKS, STORED, moved_keys, read_list, stored_keys


@pytest.mark.site
@pytest.mark.parametrize(
    "edition", ["", pytest.param("zh/", marks=pytest.mark.translated)], ids=["en", "zh"]
)
def test_released_pages_keep_their_addresses(site, edition):
    gone = [page for page in read_list(LINKS) if not (site / edition / page).is_file()]
    assert gone == [], "List a page that has moved in book/moved.yml."


def test_stored_answers_and_edits_still_find_their_cells():
    current = {key for lesson in lessons(ROOT) for key in stored_keys(lesson)}
    assert sorted(set(read_list(STORED)) - current - set(moved_keys(ROOT))) == [], (
        "Give a changed cell its released_source. If a cell is gone on purpose, remove its line "
        "from stored.txt; the page then shows the reader's edit at its end."
    )
