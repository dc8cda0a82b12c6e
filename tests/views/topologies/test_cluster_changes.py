"""The events and the suggested commands that a cluster's view derives from hand-made frames."""

from types import SimpleNamespace

import pytest

from redislab.views.topologies.cluster_changes import SLOTS, changes_between, next_steps


def frame(*shares, names="ab", moving=(), **changed):
    def node(name):
        slots = sum(last - first + 1 for first, last, owner in shares if owner == name)
        usual = {"name": name, "state": "running", "role": "master", "master": "", "slots": slots}
        return usual | changed.get(name, {})

    return {"nodes": [node(name) for name in names], "shares": shares, "moving": moving}


WHOLE, MOVED = frame((0, 9, "a")), frame((0, 8, "a"), (9, 9, "b"))
MOVING = frame((0, 9, "a"), moving=[[9, "a", "b"]])
FOLLOWER = {"role": "slave", "master": "a"}


@pytest.mark.parametrize(
    ("frames", "events"),
    [
        ([frame(), WHOLE], ["a assigned 10 slots"]),
        ([WHOLE, MOVING, MOVING, MOVED], ["a migrating slot 9 to b", "b resharded 1 slot from a"]),
        ([WHOLE, frame((0, 8, "a")), MOVED], ["b resharded 1 slot from a"]),
        ([WHOLE, *[frame((0, 9, "a"), b=FOLLOWER)] * 2], ["b replicating a"]),
        ([frame((0, 9, "a"), b=FOLLOWER), frame((0, 9, "b"), a={"master": "b"})], []),  # a failover
        ([WHOLE, frame((0, 9, "b"), a={"state": "killed"})], []),
    ],
)
def test_each_change_is_reported_once(frames, events):
    owners, found = [""] * SLOTS, []
    for at in range(1, len(frames)):
        found += changes_between(frames[at - 1], frames[at], at, owners)
    assert [f"{each.node} {each.kind} {each.detail}" for each in found] == events


def test_next_steps_fill_the_gaps_and_then_spread_the_replicas():
    lab = SimpleNamespace(nodes={"a": SimpleNamespace(host="h", port=1)}, id_of=str.upper)
    shares = [(1, 5460, "a"), (5461, 10922, "b"), (10923, 16382, "c")]
    assert next_steps(lab, frame(*shares, names="abcdef")) == [
        ("a", "CLUSTER ADDSLOTSRANGE 0 0"),
        ("c", "CLUSTER ADDSLOTSRANGE 16383 16383"),
    ]
    complete = frame((0, 0, "a"), *shares, (16383, 16383, "c"), names="abcdef", d=FOLLOWER)
    assert next_steps(lab, complete) == [("e", "CLUSTER REPLICATE B"), ("f", "CLUSTER REPLICATE C")]
