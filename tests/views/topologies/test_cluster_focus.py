"""Which shard of a cluster gets the lanes, and which writes belong in them."""

import pytest

from redislab import ClusterLab
from redislab.lessons.on_call.changing_a_running_system import opening_view
from redislab.views.topologies.cluster_focus import shard_in_focus, shard_slots

MASTERS = {"a": "", "b": "", "c": "", "a2": "a", "b2": "b", "c2": "c"}


def state(*, down="", cuts=(), lanes="", owners="a b c", **masters):
    nodes = [
        {"name": name, "master": master, "state": "killed" if name == down else "running"}
        for name, master in (MASTERS | masters).items()
    ]
    return {
        "nodes": nodes,
        "shares": [[0, 0, owner] for owner in owners.split()],
        "cuts": [list(each) for a, b in cuts for each in ((a, b), (b, a))],
        **({"holdings": {"lanes": dict.fromkeys(lanes.split())}} if lanes else {}),
    }


@pytest.mark.parametrize(
    ("before", "now", "shown"),
    [
        ({}, state(), "a a2"),
        (state(lanes="b b2"), state(), "b b2"),
        (state(lanes="a a2"), state(down="c", owners="a b"), "c c2"),
        (state(down="c2"), state(down="c2"), "c c2"),
        (state(lanes="a a2"), state(cuts=[("a", "b"), ("b", "b2")]), "b b2"),
        (state(lanes="a a2"), state(cuts=[("c", "a"), ("c", "b")]), "c c2"),
        (state(lanes="b b2", down="b"), state(down="b", b2="", owners="a b2 c"), "b b2"),
        (state(lanes="b b2"), state(b2="c"), "c b2 c2"),
        ({}, state(a2="", b2="", c2=""), ""),
    ],
)
def test_lanes_follow_the_shard_in_which_something_last_happened(before, now, shown):
    assert shard_in_focus(before, now) == shown.split()


def test_shard_keeps_its_slots_while_its_master_is_down():
    with ClusterLab(seed=1) as lab:
        lab.kill("redis-2")
        slots = shard_slots(lab.topology(), ["redis-2", "redis-5"])
    assert [slot for slot in (5460, 5461, 10922, 10923) if slot in slots] == [5461, 10922]


@pytest.mark.end_to_end
def test_both_servers_hold_every_write_after_a_rolling_restart():
    view = opening_view(1)
    with view.lab:
        lanes = view.recording.frames[-1].state["holdings"]["lanes"]
    assert [*lanes] == ["redis-1", "redis-4"]
    assert [[each[3] for each in lane] for lane in lanes.values()] == [["held"], ["held"]]
