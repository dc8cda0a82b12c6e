"""A server keeps its place in the picture when a failover changes its role."""

import shutil

import pytest

from redislab import ReplicationLab, SentinelLab
from redislab.views import ManualFailoverView, ManualFailoverWatch
from redislab.views.core.static_html import page_html
from redislab.views.lessons.partition import QUESTIONS, PartitionView
from tests.views.sample_views import FAST_FAILOVER

pytestmark = [
    pytest.mark.browser,
    pytest.mark.exhaustive,
    pytest.mark.skipif(shutil.which("chromedriver") is None, reason="no chromedriver"),
]

PLACES = """
return Object.fromEntries([...document.querySelectorAll('.rl-net-node')].map(
  (node) => [node.dataset.name, node.getAttribute('transform')]));
"""


def manual_failover():
    """Return the pages of a manual failover before the promotion and after the client has moved."""
    with ReplicationLab(seed=1) as lab:
        view = ManualFailoverView(ManualFailoverWatch(lab, rate=5))
        view.watch.begin(behind="redis-6381", behind_seconds=0.5)
        view.watch.think(0.5)
        before = page_html(view.recording)
        view.watch.promote("redis-6380")
        view.watch.point("redis-6380")
        view.watch.think(0.5)
        return before, page_html(view.recording)


def partition():
    """Return the pages of a partition before the cut and after it has healed."""
    with SentinelLab(seed=1, **FAST_FAILOVER) as lab:
        view = PartitionView(lab)
        view.watch.put("B", *lab.nodes, "client-2")
        view.watch.put("A", "redis-1", "sentinel-1", "client-1")
        before = page_html(view.recording)
        view.watch.answer(**dict.fromkeys(QUESTIONS, "both"))
        view.watch.split()
        view.watch.heal()
        assert lab.master.name != "redis-1"
        return before, page_html(view.recording)


@pytest.mark.parametrize("story", [manual_failover, partition])
def test_no_node_moves_in_a_failover(show, story):
    pages = story()
    for width in (360, 900):
        before, after = (show(page, width=width).execute_script(PLACES) for page in pages)
        assert len(set(before.values())) == len(before) > 3
        assert after == before
