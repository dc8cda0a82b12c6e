"""No style sheet makes the browser restyle a whole page whenever a lab changes."""

import re

import pytest

from tests.conventions.source_files import project_files, relative_name

# After a change inside an element that `:has()` was asked of, Chromium restyles each descendant
# that any rule with `:has()` could match. A playing lab changes in every frame.
PAGE_HAS = re.compile(
    r"(?<![\w.#-])(html|body|main|article|section|:root|\.bd-(main|content|article(-container)?))"
    r"(?![\w-])(\([^()]*\)|[^\s,{>~+])*?:has\("
)


@pytest.mark.parametrize(
    ("selector", "is_found"),
    [
        ("body:has(.lab-living) button", True),
        ("html[data-drawing] .bd-content:not(:has(> aside))", True),
        (".bd-article section.wide:has(> dl) > h2", True),
        (".bd-article h2:has(~ dl)", False),
        (".bd-header-article:has(~ .bd-article .sheet)", False),
    ],
)
def test_the_search_for_page_wide_has_finds_it(selector, is_found):
    assert bool(PAGE_HAS.search(selector)) == is_found


def test_no_rule_asks_has_of_a_page_or_a_section():
    sheets = project_files(".css")
    assert sheets
    found = [
        f"{relative_name(path)}: {match[0]}"
        for path in sheets
        for match in PAGE_HAS.finditer(path.read_text(encoding="utf-8"))
    ]
    assert found == []
