"""The Sentinel and cluster invariants of a chaos run, on hand-made logs and observations."""

from dataclasses import replace
from types import SimpleNamespace

import pytest

from redislab.chaos.checks import SentinelChecks, ineligibility_reason
from redislab.chaos.clusterchecks import ClusterChecks, NodeObservation
from redislab.chaos.observations import SentinelObservation
from redislab.worlds.base import LogLine

OK, FAILURE, NOTE = (0, 0), (1, 0), (0, 1)
SENTINEL = SentinelObservation("s1", 5, 5, 5, "s1", "a:1")
NODE = NodeObservation("a", True, 5, 5, 5, 0b01)
WON = "configEpoch set to 5 after successful failover"


def outcome(checks):
    return len(checks.failures), len(checks.notes)


def feed(checks, lines):
    for line in lines:
        name, _, text = line.partition(" ")
        checks.on_log_line(name, LogLine(0, f"1:X - # {text}"))
    return checks


def candidacy(name, epoch):
    return [f"{name} +new-epoch {epoch}", f"{name} +try-failover"]


def granted(voter, candidate, epoch=5):
    return f"{voter} Failover auth granted to {candidate * 40} for epoch {epoch}"


@pytest.mark.parametrize(
    ("lines", "expected"),
    [
        (["s1 +vote-for-leader x 1", "s1 +vote-for-leader x 1", "s2 +vote-for-leader y 1"], OK),
        (["s1 +vote-for-leader x 1", "s1 +vote-for-leader y 2"], OK),
        (["s1 +vote-for-leader x 1", "s1 +vote-for-leader y 1"], FAILURE),
        ([*candidacy("s2", 2), "s2 +elected-leader"], OK),
        ([*candidacy("s2", 1), "s2 +elected-leader"], FAILURE),
        ([*candidacy("s2", 1), "s2 +new-epoch 2", "s2 +elected-leader"], NOTE),
    ],
)
def test_sentinel_epoch_has_one_vote_per_voter_and_one_leader(lines, expected):
    checks = feed(SentinelChecks(), [*candidacy("s1", 1), "s1 +elected-leader", *lines])
    assert outcome(checks) == expected


@pytest.mark.parametrize(
    ("change", "restarts", "expected"),
    [
        ({"epoch": 4}, True, FAILURE),
        ({"leader_epoch": 0}, True, FAILURE),
        ({"leader_epoch": -1}, False, OK),  # it could not be observed
        ({"config_epoch": 4}, False, FAILURE),
        ({"config_epoch": 4}, True, NOTE),
        ({"config_epoch": 4, "master": "b:1"}, True, FAILURE),
        ({"config_epoch": 6, "master": "b:1"}, False, OK),
        ({"name": "s2", "master": "b:1"}, False, FAILURE),
        ({"name": "s2", "master": ""}, False, OK),
    ],
)
def test_sentinel_epochs_never_decrease_and_have_one_master(change, restarts, expected):
    checks = SentinelChecks()
    checks.check_states(0, [SENTINEL])
    if restarts:
        checks.on_exit("s1")
    for time in (1, 2):
        checks.check_states(time, [replace(SENTINEL, **change)])
    assert outcome(checks) == expected


def replica(*, last_available=0, has_commands=True, **fields):
    link = SimpleNamespace(has_commands=has_commands, last_available=last_available)
    usual = {"name": "r", "s_down": False, "priority": 100, "offset": 10, "run_id": "b"}
    return SimpleNamespace(**usual | {"info_time": 0, "master_link_down": 0} | fields, link=link)


@pytest.mark.parametrize(
    ("is_down", "field", "eligible", "ineligible"),
    [
        (False, "s_down", False, True),
        (False, "has_commands", True, False),
        (False, "priority", 1, 0),
        (False, "last_available", -5000, -5001),
        (False, "info_time", -30_000, -30_001),
        (True, "info_time", -5000, -5001),
        (False, "master_link_down", 10_000, 10_001),
        (True, "master_link_down", 10_700, 10_701),
    ],
)
def test_replica_is_eligible_up_to_each_limit(is_down, field, eligible, ineligible):
    master = SimpleNamespace(down_after=1000, s_down=is_down, s_down_since=-700)
    assert not ineligibility_reason(master, replica(**{field: eligible}), 0)
    assert ineligibility_reason(master, replica(**{field: ineligible}), 0)


@pytest.mark.parametrize(
    ("rival", "expected"),
    [
        (replica(priority=99, offset=0), FAILURE),
        (replica(priority=101, offset=99), OK),
        (replica(offset=11, run_id="c"), FAILURE),
        (replica(offset=11, s_down=True), OK),
        (replica(run_id="a"), FAILURE),
        (replica(run_id="C"), OK),
        (replica(run_id=""), OK),
    ],
)
def test_selected_replica_must_rank_first(rival, expected):
    master = SimpleNamespace(down_after=1, s_down=False, replicas={"r:1": replica(), "r:2": rival})
    checks = SentinelChecks()
    checks.check_selection(0, "s1", "slave r:1 r 1", SimpleNamespace(masters={"m": master}), 0)
    assert outcome(checks) == expected


@pytest.mark.parametrize(
    ("lines", "expected"),
    [
        ([granted("a", "b"), granted("a", "c", 6), granted("d", "c")], OK),
        ([granted("a", "b"), granted("a", "c")], FAILURE),
        ([f"a {WON}", granted("c", "b"), f"b {WON}"], FAILURE),
        ([f"a {WON}", granted("a", "b"), f"b {WON}"], NOTE),
    ],
)
def test_cluster_epoch_has_one_vote_per_master_and_one_winner(lines, expected):
    assert outcome(feed(ClusterChecks(), lines)) == expected


@pytest.mark.parametrize(
    ("change", "restarts", "expected"),
    [
        ({"epoch": 4}, False, FAILURE),
        ({"config_epoch": 4}, False, FAILURE),
        ({"config_epoch": 4, "is_master": False}, False, OK),
        ({"epoch": 4, "config_epoch": 4}, True, OK),
        ({"vote_epoch": 4}, True, FAILURE),
    ],
)
def test_cluster_epochs_never_decrease_while_a_node_runs(change, restarts, expected):
    checks = ClusterChecks()
    checks.check_states(0, [NODE])
    if restarts:
        checks.on_exit("a")
    checks.check_states(1, [NODE._replace(**change)])
    assert outcome(checks) == expected
    checks.check_states(2, [NODE._replace(**change)._replace(epoch=0)])
    assert "goes back" in checks.failures[-1].what
    assert checks.failures[-1].time == 2  # a restart excuses only one step


@pytest.mark.parametrize(
    ("slots", "bumped", "expected"),
    [(0, False, OK), (0b10, False, FAILURE), (0b10, True, OK), (0b11, True, NOTE)],
)
def test_masters_share_an_epoch_only_after_a_bump_without_consensus(slots, bumped, expected):
    checks = feed(ClusterChecks(), ["b New configEpoch set to 5"] * bumped)
    checks.check_states(0, [NODE, NODE._replace(name="b", slots=slots)])
    assert outcome(checks) == expected


def test_only_newly_gained_slots_are_returned():
    checks, grown = ClusterChecks(), NODE._replace(slots=0b11)
    gains = [checks.check_states(0, [each]) for each in (NODE, grown, NODE)]
    assert gains == [[(NODE, 0b01)], [(grown, 0b10)], []]


def test_keys_in_a_foreign_slot_are_reported_once():
    checks = ClusterChecks()
    for time in (0, 1):
        checks.check_keys(time, NODE, used=0b1111, importing=0b0010, inherited=0b0100)
    assert outcome(checks) == (1, 1)
    assert "slot 3" in checks.failures[0].what
