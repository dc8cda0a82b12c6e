"""The layout of state machine diagrams in Chromium."""

from itertools import combinations

import pytest

from redislab.views import StatesView, election, failover, handshake, slot_migration
from redislab.views.core.static_html import page_html
from redislab.views.topologies.stack import vrrp
from tests.tiers import sweep

pytestmark = pytest.mark.browser

# The middle of each line of text, because the boxes of consecutive lines touch.
TEXT_BOXES = """
return [...document.querySelectorAll(".rl-stage svg text")].map((text) => {
  const {x, y, width, height} = text.getBBox();
  return [text.textContent, x, x + width, y + 3, y + height - 3];
}).filter(([text]) => text);
"""


def fully_connected():
    """Return a diagram in which states have several arrows on the same side."""
    machine = {a: {f"something leads from {a} to {b}": b for b in "ABCD" if b != a} for a in "ABCD"}
    return StatesView(machine, title="Every transition")


@pytest.mark.usefixtures("each_language")
@pytest.mark.parametrize("width", sweep([390, 900]))
def test_no_label_covers_another(show, width):
    views = [make() for make in (fully_connected, election, failover, handshake, vrrp)]
    for view in (*views, slot_migration("source"), slot_migration("target")):
        boxes = show(page_html(view.recording), width=width).execute_script(TEXT_BOXES)
        assert len(boxes) > 3
        overlapping = [
            (a[0], b[0])
            for a, b in combinations(boxes, 2)
            if a[1] < b[2] and b[1] < a[2] and a[3] < b[4] and b[3] < a[4]
        ]
        assert overlapping == [], view.recording.title
