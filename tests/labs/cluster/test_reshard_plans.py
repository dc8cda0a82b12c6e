"""Which slots a reshard or a rebalance moves, and the history of a shard's masters."""

import pytest

from redislab.labs.cluster.reshard import rebalance_plan, reshard_plan, validate_slot
from redislab.labs.cluster.writer import shard_master_history
from redislab.labs.core.lost_writes import MasterTerm
from redislab.worlds.base import LogLine

OWNED = {"a": 0b00_111111, "b": 0b11_000000, "c": 1 << 8}


@pytest.mark.parametrize(
    ("counts", "weights", "threshold", "moves"),
    [
        ((8300, 8084), {}, 2, []),
        ((8300, 8084), {}, 1, [("a", "b", 108)]),
        ((8192, 8192), {}, 0, []),
        ((8192, 8192), {"a": 3}, 2, [("b", "a", 4096)]),
        ((8192, 8192), {"a": 0}, 2, [("a", "b", 8192)]),
        # The slot that is left over by rounding goes to the receiver.
        ((6000, 10_384, 0), {}, 2, [("b", "c", 4923), ("a", "c", 539)]),
    ],
)
def test_rebalance_gives_each_master_its_share(counts, weights, threshold, moves):
    assert rebalance_plan(dict(zip("abc", counts, strict=False)), weights, threshold) == moves


@pytest.mark.parametrize(
    ("slots", "source", "plan"),
    [
        (4, None, [(0, "a"), (1, "a"), (2, "a"), (6, "b")]),
        (2, "b", [(6, "b"), (7, "b")]),
        ([7, 0, 7], None, [(7, "b"), (0, "a")]),
    ],
)
def test_reshard_takes_the_lowest_slots_in_proportion(slots, source, plan):
    assert reshard_plan(slots, "c", source, OWNED) == plan


@pytest.mark.parametrize(
    ("slots", "source", "message"),
    [
        (0, None, "1 to 8 slots"),
        (3, "b", "1 to 2 slots"),
        ([8], None, "already owns"),
        ([0], "b", "belongs to a"),
        ([9], None, "no reachable node"),
    ],
)
def test_impossible_reshard_is_rejected(slots, source, message):
    with pytest.raises(ValueError, match=message):
        reshard_plan(slots, "c", source, OWNED)


def test_slots_are_numbered_from_0_to_16383():
    assert [validate_slot(each) for each in (0, 16383)] == [0, 16383]
    for invalid in (-1, 16384, True):
        with pytest.raises(ValueError, match="from 0 to 16383"):
            validate_slot(invalid)


def test_shard_history_follows_the_latest_election_of_each_master():
    won, follows = "Failover election won", "Connecting to MASTER {}:1".format
    logs = {
        "a": [LogLine(12, follows("b")), LogLine(20, won)],
        "b": [(1, follows("c")), (2, follows("a")), (10, won), (22, follows("a")), (30, won)],
    }
    logs["b"] = [LogLine(*each) for each in logs["b"]]
    assert shard_master_history("b", logs, {"a:1": "a", "b:1": "b"}) == [
        MasterTerm(0, "a", 10, "b"),
        MasterTerm(10, "b", 20, "a"),
        MasterTerm(20, "a", 30, "b"),
        MasterTerm(30, "b"),
    ]
