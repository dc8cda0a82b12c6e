"""Pages load neither the search index nor icons that the book doesn't show."""

import re

import pytest

from book.extensions.icon_subset import ICON_ENTRY, ICONS, SCRIPT
from redislab.i18n import languages

pytestmark = pytest.mark.site

ICON_STYLES = {"solid", "regular", "brands", "lg", "fw"}


def test_only_the_search_page_loads_the_search_scripts(site):
    script = re.compile(r'<script src="[^"]*(searchindex|searchtools|language_data)\.js')
    pages = [page.name for page in site.rglob("*.html") if script.search(page.read_text("utf-8"))]
    assert pages == ["search.html"] * len(languages())


def test_icon_script_has_every_icon_in_use_and_no_others(site):
    files = [*site.rglob("*.html"), *site.glob("_static/scripts/*theme.js")]
    pattern = re.compile(r"""["' ]fa-([a-z-]+)""")
    used = {name for file in files for name in pattern.findall(file.read_text("utf-8"))}
    assert used - ICON_STYLES - ICONS == set()
    script = (site / SCRIPT).read_text("utf-8")
    assert set(ICON_ENTRY.findall(script)) == ICONS
    assert len(script) < 100_000
