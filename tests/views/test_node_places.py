"""A server keeps its place in the picture when a failover changes its role."""

from contextlib import ExitStack
from importlib.resources import files

import pytest

from redislab import ClusterLab, ReplicationLab, SentinelLab, StackLab
from redislab.caching import Workload
from redislab.views import ManualFailoverView, ManualFailoverWatch
from redislab.views.caching.view import ApplicationView
from redislab.views.core.assets import modules
from redislab.views.core.static_html import page_html
from redislab.views.lessons.partition import PartitionView
from redislab.views.lessons.partition_rules import QUESTIONS
from redislab.views.topologies.replication import BacklogView, TopologyView
from tests.tiers import sweep
from tests.views.sample_views import FAST_FAILOVER, failover_view, two_level_view

pytestmark = pytest.mark.browser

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


def replicated(kind, keep):
    view = kind.of(lab := keep(ReplicationLab(seed=1)))
    old, new, other = lab.nodes.values()
    lab.cli("REPLICAOF NO ONE", new)
    view.watch.advance_time(0.5)
    for node in (other, old):
        lab.cli(f"REPLICAOF {new.host} {new.port}", node)
        view.watch.advance_time(0.5)
    return view


def failed_over(view, master, run):
    """Kill a master, and bring it back once it has been replaced."""
    run(1)
    view.watch.lab.kill(master)
    run(6)
    view.watch.lab.restart(master)
    run(14)
    return view


def watched(view):
    return failed_over(view, next(iter(view.watch.lab.nodes)), view.watch.advance_time)


def stack(keep):
    lab = keep(StackLab(seed=1, shards=2, **FAST_FAILOVER))
    view = lab.view()
    return failed_over(view, lab.snapshot().shards[0].group.master_name, view.watch.advance_time)


def application(keep):
    lab = keep(SentinelLab(seed=1, **FAST_FAILOVER))
    view = ApplicationView.start(lab, "cache-aside", workload=Workload(rate=2, keys=5))
    return failed_over(view, "redis-1", view.watch.advance_time)


STORIES = {
    "replication": lambda keep: replicated(TopologyView, keep),
    "backlog": lambda keep: replicated(BacklogView, keep),
    "sentinel": lambda keep: watched(keep(SentinelLab(seed=1, **FAST_FAILOVER)).view()),
    "failover": lambda keep: watched(failover_view(keep, 1)),
    "cluster": lambda keep: watched(keep(ClusterLab(seed=1, node_timeout_ms=1000)).view()),
    "proxy": stack,
    "application": application,
    "two-level": lambda keep: watched(two_level_view(keep, 1)),
}
TESTED_ABOVE = {"byhand", "partition"}
WITH_FIXED_ROLES = {"server", "locks", "logins", "on-call"}

EVERY_FRAME = """
const view = document.querySelector('.redislab-view'), seen = {};
const slider = view.querySelector('.rl-slider');
const press = (key) => slider.dispatchEvent(new KeyboardEvent('keydown', {key, bubbles: true}));
press('Home');
for (let frame = 0; frame < arguments[0]; frame += 1, press('ArrowRight')) {
  for (const node of view.querySelectorAll('.rl-net-node')) {
    seen[node.dataset.name] ??= [];
    seen[node.dataset.name].push([node.dataset.role, node.getAttribute('transform')]);
  }
}
return seen;
"""


def test_every_picture_of_a_network_has_a_story():
    names = (each.name for each in files("redislab.views").joinpath("static").iterdir())
    kinds = {name[5:-3] for name in names if name.startswith("kind-")}
    pictures = {kind for kind in kinds if "network.js" in modules(kind)}
    assert pictures == STORIES.keys() | TESTED_ABOVE | WITH_FIXED_ROLES


@pytest.mark.parametrize("kind", sweep(STORIES))
def test_no_node_moves_in_any_frame_while_roles_change(show, kind):
    with ExitStack() as labs:
        recording = STORIES[kind](labs.enter_context).recording
    assert recording.kind == kind
    for width in (360, 900):
        driver = show(page_html(recording), width=width)
        still = {"name": "prefers-reduced-motion", "value": "reduce"}  # or a move would be a glide
        driver.execute_cdp_cmd("Emulation.setEmulatedMedia", {"features": [still]})
        seen = driver.execute_script(EVERY_FRAME, len(recording.frames))
        assert any(len({role for role, _ in frames}) > 1 for frames in seen.values())
        places = {name: {place for _, place in frames} for name, frames in seen.items()}
        assert {name: each for name, each in places.items() if len(each) > 1} == {}
