"""What the snapshots of Sentinel and cluster labs conclude from hand-made node states."""

from dataclasses import replace
from types import SimpleNamespace

import pytest

from redislab.labs.cluster.snapshot import ClusterSnapshot, Member, parse_cluster_nodes
from redislab.labs.core.snapshot import NodeSnapshot, node_snapshot
from redislab.labs.sentinel.snapshot import SentinelSnapshot, SentinelStatus

A, B = "a" * 40, "b" * 40


def node(name, role="master", **info):
    return node_snapshot(name, "127.0.0.1", 1, "running", {"role": role, **info})


def sentinel(master="a", **fields):
    status = SentinelStatus("s", "127.0.0.1", 1, True, "running", replicas=1, others=1)
    return replace(status, master=master, **fields)


def follower(master="a", link="up"):
    return SimpleNamespace(master=master, link=link)


HEALTHY = SentinelSnapshot(0, (node("a"), node("b", "slave")), (follower(),), (sentinel(),) * 2)


def test_keys_of_all_databases_are_counted():
    assert node("a", db0={"keys": 2}, db3={"keys": 5}, dbfilename="x").keys == 7


@pytest.mark.parametrize(
    ("sentinels", "master"),
    [
        ([sentinel("b", config_epoch=1), sentinel(), sentinel()], "a"),
        ([sentinel(), sentinel("b", config_epoch=1)], "b"),
        ([sentinel("b", config_epoch=2), sentinel(), sentinel(config_epoch=1), sentinel("b")], "b"),
        ([sentinel(up=False), sentinel(up=False), sentinel("b")], "b"),
        ([sentinel(up=False)], ""),
    ],
)
def test_master_is_chosen_by_majority_and_then_by_epoch(sentinels, master):
    assert replace(HEALTHY, sentinels=sentinels).master.name == master


@pytest.mark.parametrize(
    "change",
    [
        {"nodes": (node("a"), node("b"))},
        {"followers": ()},
        {"followers": (follower(link="down"),)},
        {"followers": (follower("c"),)},
        {"sentinels": (sentinel(), sentinel("b"))},
        {"sentinels": (sentinel(), sentinel(up=False))},
        {"sentinels": (sentinel(), sentinel(others=0))},
        {"sentinels": (sentinel(), sentinel(replicas=0))},
        {"sentinels": (sentinel(), sentinel(flags=("s_down",)))},
        {"sentinels": (sentinel(), sentinel(flags=("o_down",)))},
        {"sentinels": (sentinel(), sentinel(failover="wait_start"))},
        {"sentinels": (sentinel(), sentinel(tilt=True))},
    ],
)
def test_any_flaw_keeps_a_sentinel_deployment_from_being_settled(change):
    assert HEALTHY.settled
    assert not replace(HEALTHY, **change).settled


def member(name, a="0-9", b="10-19", *, ok=True, epochs=(1, 2), **info):
    """Return a node of a cluster of the masters "a" and "b", which it believes have these slots."""
    lines = [
        f"{each * 40} {each}:1@2 {'myself,' * (each == name)}master - 0 0 {epoch} connected {slots}"
        for each, epoch, slots in zip("ab", epochs, (a, b), strict=True)
        if slots is not None
    ]
    views = parse_cluster_nodes("\n".join(lines), {"a:1": "a", "b:1": "b"})
    return Member(node(name, **info), ok, views)


@pytest.mark.parametrize(
    ("epochs", "ranges"),
    [
        ((1, 2), ((0, 4, "a"), (5, 12, "b"), (14, 14, "b"))),
        ((3, 2), ((0, 9, "a"), (10, 12, "b"), (14, 14, "b"))),
    ],
)
def test_highest_epoch_wins_a_contested_slot(epochs, ranges):
    now = ClusterSnapshot(0, (member("a", epochs=epochs), member("b", b="5-12 14", epochs=epochs)))
    assert now.slot_ranges() == ranges
    assert all(now.owner(first) == now.owner(last) == name for first, last, name in ranges)
    assert now.owner(13) == ""
    assert now.claims() == {"a": 0b11111_11111, "b": 0b10111_11111_00000}


def test_migration_is_listed_once_whichever_end_reports_it():
    source = member("a", a=f"0-9 [3->-{B}] [4->-{B}]")
    target = member("b", b=f"10-19 [4-<-{A}] [5-<-{A}]")
    expected = tuple((slot, "a", "b") for slot in (3, 4, 5))
    assert ClusterSnapshot(0, (source, target)).migrations() == expected


SILENT = Member(NodeSnapshot("b", "127.0.0.1", 1, False, "killed"), None, {})


@pytest.mark.parametrize(
    ("other", "ok", "meshed", "settled"),
    [
        (member("b"), True, True, True),
        (SILENT, True, True, True),
        (member("b", ok=False), False, True, False),
        (member("b", a="0-8"), True, True, False),
        (member("b", a=None), True, False, False),
        (member("b", master_link_status="down"), True, True, False),
    ],
)
def test_cluster_is_judged_by_the_nodes_that_respond(other, ok, meshed, settled):
    now = ClusterSnapshot(0, (member("a"), other))
    assert (now.ok, now.fully_meshed, now.settled) == (ok, meshed, settled)
    assert not ClusterSnapshot(0, (SILENT,)).ok
