"""Self-contained fragments that a notebook inserts one after the other, in Chromium."""

import pytest

from redislab import ReplicationLab, SingleLab
from redislab.i18n import use_language
from redislab.views.core.static_html import page_html, recording_html
from tests.waiting import until

pytestmark = pytest.mark.browser

# The second fragment arrives while the first one's files are being unpacked.
INSERT_SCRIPT = """
const [first, second] = arguments;
const range = document.createRange();
const insert = (text) => document.body.append(range.createContextualFragment(text));
const Native = DecompressionStream;
window.DecompressionStream = function (format) {
  window.DecompressionStream = Native;
  insert(second);
  return new Native(format);
};
insert(first);
"""


def test_fragment_is_drawn_only_after_its_own_files_are_unpacked(show):
    with SingleLab(world="sim") as single, ReplicationLab(world="sim") as replicated:
        first, second = single.view().recording, replicated.view().recording
    assert first.kind != second.kind
    browser = show(page_html(first))
    browser.execute_script(INSERT_SCRIPT, recording_html(first), recording_html(second))
    until(lambda: len(browser.find_elements("css selector", ".rl-stage:has(*)")) == 3)


@pytest.mark.translated
def test_each_fragment_of_a_page_keeps_its_own_language(show):
    fragments = []
    for language in ("en", "zh", "en"):
        with use_language(language), SingleLab(world="sim") as lab:
            fragments.append(recording_html(lab.view().recording))
    browser = show(f"<!doctype html><meta charset=utf-8>{''.join(fragments)}")
    until(lambda: len(browser.find_elements("css selector", ".rl-more-button")) == 3)
    buttons = browser.find_elements("css selector", ".rl-more-button")
    assert [each.get_property("textContent") for each in buttons] == ["Explore", "探索", "Explore"]
