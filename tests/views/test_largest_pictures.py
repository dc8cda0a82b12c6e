"""No node or label covers another one at the largest counts that the playground offers."""

from itertools import combinations

import pytest

from book.tools.generated.playground import TOPOLOGIES
from redislab.views.core.static_html import page_html
from tests.book.generated.test_playground import BY_TITLE, HIGHEST, extremes, opened, use
from tests.tiers import sweep
from tests.waiting import until

pytestmark = pytest.mark.browser

COUNTS = {"replicas", "sentinels", "masters", "shards", "proxies", "nodes"}
BOXES = """
return [...document.querySelectorAll('.rl-net-node')].flatMap((node) =>
  [...node.querySelectorAll('.rl-net-body, .rl-net-name, .rl-net-status')]
    .map((part) => [node.dataset.name, part.getBoundingClientRect().toJSON()])
    .filter(([, box]) => box.width));
"""
TO_THE_END = """
document.querySelector('.redislab-view').dispatchEvent(new KeyboardEvent('keydown', {key: 'End'}));
"""
UNPROTECTED_LABELS = """
const routine = [...document.querySelectorAll('.rl-net-line, .rl-net-arrow, .rl-net-message')]
  .filter((each) => !each.textContent);
return [...document.querySelectorAll('.rl-net-node')].flatMap((node) =>
  [...node.querySelectorAll('text')].filter((text, line) => {
    const backing = node.querySelectorAll('.rl-net-backing')[line];
    const isAbove = (each) =>
      backing.compareDocumentPosition(each) & Node.DOCUMENT_POSITION_FOLLOWING;
    return backing.getBBox().width < 0.75 * text.getBBox().width || routine.some(isAbove);
  }).map((text) => text.textContent));
"""
TOUCHING_PX = 2  # a text's box is a little larger than its letters


def overlap(a, b):
    sides = (("left", "right"), ("top", "bottom"))
    return min(min(a[end], b[end]) - max(a[start], b[start]) for start, end in sides) > TOUCHING_PX


@pytest.mark.usefixtures("each_language")
@pytest.mark.parametrize("topology", sweep(TOPOLOGIES), ids=lambda each: each.title)
def test_nothing_overlaps(show, topology):
    counts = {key: value for key, value in extremes(topology, HIGHEST).items() if key in COUNTS}
    with opened(topology, **counts) as view:
        use(view, "run 1 s")
        page = page_html(view.recording)
    for width in (390, 620, 900):
        boxes = show(page, width=width).execute_script(BOXES)
        assert len({name for name, _ in boxes}) > max(counts.values(), default=1)
        pairs = combinations(boxes, 2)
        assert {(a, b) for (a, one), (b, other) in pairs if a != b and overlap(one, other)} == set()
        assert [name for name, box in boxes if box["left"] < 0 or box["right"] > width] == []


@pytest.mark.usefixtures("each_language")
@pytest.mark.parametrize("title", sweep(["Sentinel", "Cluster"]))
def test_links_and_routine_messages_pass_behind_the_labels(show, title):
    with opened(BY_TITLE[title], sentinels=5, masters=5) as view:
        use(view, "run 1 s")
        page = page_html(view.recording)
    browser = show(page, width=390)
    browser.execute_script(TO_THE_END)
    until(lambda: browser.execute_script("return document.querySelector('.rl-net-message')"))
    assert browser.execute_script(UNPROTECTED_LABELS) == []
