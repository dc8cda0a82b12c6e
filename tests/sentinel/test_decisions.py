"""Unit tests of failure detection, leader election and replica selection over plain state."""

import pytest

from redislab.sentinel import failure_detection, replica_selection, votes
from redislab.sentinel.model import Address, Reconf, Role
from redislab.sentinel.timing import Timing
from tests.sentinel.fake_host import MASTER_ADDRESS, NOW_MS, OWN_ID, FakeHost

DEFAULT_TIMING = Timing()
RUN_ID_A, RUN_ID_B, RUN_ID_C = "b" * 40, "c" * 40, "d" * 40

# -- failure detection -----------------------------------------------------------------------------

SDOWN_CASES = [
    ("it answers", {}, {}, False),
    ("PING pending within the limit", {}, {"pending_ping_since": NOW_MS - 30_000}, False),
    ("PING pending past the limit", {}, {"pending_ping_since": NOW_MS - 30_001}, True),
    (
        "disconnected past the limit",
        {},
        {"is_disconnected": True, "last_available": NOW_MS - 30_001},
        True,
    ),
    (
        "recently disconnected",
        {},
        {"is_disconnected": True, "last_available": NOW_MS - 9},
        False,
    ),
    ("long silence with no PING pending", {}, {"last_available": NOW_MS - 99_999}, False),
    (
        "reports the replica role past the limit",
        {"role_reported": Role.REPLICA, "role_reported_time": NOW_MS - 50_001},
        {},
        True,
    ),
    (
        "reports the replica role within the limit",
        {"role_reported": Role.REPLICA, "role_reported_time": NOW_MS - 50_000},
        {},
        False,
    ),
    (
        "no reply in time after a restart",
        {"rebooted": True, "rebooted_since": NOW_MS - 1001, "reboot_down_after": 1000},
        {},
        True,
    ),
    (
        "just restarted",
        {"rebooted": True, "rebooted_since": NOW_MS - 1000, "reboot_down_after": 1000},
        {},
        False,
    ),
]


@pytest.mark.parametrize(
    ("fields", "link", "expected"),
    [case[1:] for case in SDOWN_CASES],
    ids=[c[0] for c in SDOWN_CASES],
)
def test_a_master_is_subjectively_down(fields, link, expected):
    master = FakeHost().master(**fields)
    master.link.is_disconnected = False
    for name, value in link.items():
        setattr(master.link, name, value)
    assert failure_detection.is_subjectively_down(master, NOW_MS, DEFAULT_TIMING) is expected


def test_replica_reporting_the_master_role_is_not_down():
    replica = next(iter(FakeHost().master().replicas.values()))
    replica.role_reported, replica.role_reported_time = Role.MASTER, 0
    assert not failure_detection.is_subjectively_down(replica, NOW_MS, DEFAULT_TIMING)


@pytest.mark.parametrize(
    ("s_down", "agree", "quorum", "expected"),
    [
        (False, 2, 1, False),
        (True, 0, 1, True),
        (True, 0, 2, False),
        (True, 1, 2, True),
        (True, 1, 3, False),
        (True, 2, 3, True),
    ],
)
def test_a_master_is_objectively_down(s_down, agree, quorum, expected):
    master = FakeHost().master(quorum=quorum, s_down=s_down)
    for peer in list(master.peers.values())[:agree]:
        peer.master_down = True
    assert failure_detection.is_objectively_down(master) is expected


@pytest.mark.parametrize(
    ("quorum", "lost", "expected"),
    [
        (2, 0, (3, True, True)),
        (2, 1, (2, True, True)),
        (2, 2, (1, False, False)),
        (1, 2, (1, True, False)),
        (3, 1, (2, False, True)),
    ],
)
def test_quorum_and_majority_reachability(quorum, lost, expected):
    master = FakeHost().master(quorum=quorum)
    for peer in list(master.peers.values())[:lost]:
        peer.s_down = True
    assert failure_detection.check_quorum(master) == expected


def test_command_connection_is_stale_after_half_of_down_after():
    link = FakeHost().master().link
    link.has_commands, link.commands_since = True, NOW_MS - 15_001
    link.pending_ping_since = link.ping_answered = NOW_MS - 15_001
    assert failure_detection.commands_are_stale(link, 30_000, NOW_MS, DEFAULT_TIMING)
    for field, value in (
        ("has_commands", False),
        ("commands_since", NOW_MS - 15_000),
        ("pending_ping_since", 0),
        ("pending_ping_since", NOW_MS - 15_000),
        ("ping_answered", NOW_MS - 15_000),
    ):
        before = getattr(link, field)
        setattr(link, field, value)
        assert not failure_detection.commands_are_stale(link, 30_000, NOW_MS, DEFAULT_TIMING), (
            field,
            value,
        )
        setattr(link, field, before)


def test_pubsub_is_stale_when_hellos_do_not_come_back():
    link = FakeHost().master().link
    link.has_pubsub, link.pubsub_since, link.pubsub_last_activity = (
        True,
        NOW_MS - 15_001,
        NOW_MS - 6001,
    )
    assert failure_detection.pubsub_is_stale(link, NOW_MS, DEFAULT_TIMING)
    link.pubsub_last_activity = NOW_MS - 6000
    assert not failure_detection.pubsub_is_stale(link, NOW_MS, DEFAULT_TIMING)
    link.pubsub_last_activity, link.pubsub_since = 0, NOW_MS - 15_000
    assert not failure_detection.pubsub_is_stale(link, NOW_MS, DEFAULT_TIMING)


# -- votes -----------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("voted", "current", "requested_epoch", "expected"),
    [
        (0, 0, 1, True),
        (1, 1, 1, False),  # already voted in this epoch
        (1, 1, 2, True),
        (2, 2, 1, False),  # a past epoch
        (0, 2, 1, False),  # a higher epoch is known
        (0, 1, 1, True),
    ],
)
def test_one_vote_per_epoch(voted, current, requested_epoch, expected):
    master = FakeHost().master(leader_epoch=voted)
    assert votes.may_vote(master, current, requested_epoch) is expected


def test_first_candidate_gets_the_vote():
    host = FakeHost()
    master = host.master()
    assert votes.vote(host.watch, master, 1, RUN_ID_A) == (RUN_ID_A, 1)
    assert votes.vote(host.watch, master, 1, RUN_ID_B) == (RUN_ID_A, 1)
    assert votes.vote(host.watch, master, 2, RUN_ID_B) == (RUN_ID_B, 2)
    assert votes.vote(host.watch, master, 1, RUN_ID_C) == (RUN_ID_B, 2)
    assert host.events == ["+new-epoch", "+vote-for-leader"] * 2
    assert host.published[1] == ("+vote-for-leader", f"{RUN_ID_A} 1")
    assert host.saved == 4
    # After voting for another Sentinel, this one delays its own attempt.
    assert NOW_MS <= master.failover_start < NOW_MS + 1000


def test_voting_for_itself_adds_no_delay():
    host = FakeHost()
    master = host.master()
    assert votes.vote(host.watch, master, 1, OWN_ID) == (OWN_ID, 1)
    assert master.failover_start == 0


# The others' votes, our earlier vote (None if not cast), voters, quorum, and the expected leader.
ELECTION_CASES = [
    ([], None, 1, 1, OWN_ID),
    ([], None, 3, 2, ""),
    ([OWN_ID], None, 3, 2, OWN_ID),
    ([OWN_ID], None, 3, 3, ""),  # a majority, and less than the quorum
    ([OWN_ID, OWN_ID], None, 3, 3, OWN_ID),
    ([RUN_ID_A], None, 3, 2, RUN_ID_A),  # our vote goes to the front-runner
    ([RUN_ID_A, RUN_ID_B], None, 4, 2, ""),  # on a tie, to the first: 2 of 4
    ([RUN_ID_A, RUN_ID_B, RUN_ID_A], None, 4, 2, RUN_ID_A),
    ([RUN_ID_B, RUN_ID_A, RUN_ID_A], None, 4, 2, RUN_ID_A),
    ([RUN_ID_A], OWN_ID, 3, 2, ""),
    ([RUN_ID_A, RUN_ID_A], OWN_ID, 3, 2, RUN_ID_A),
    ([OWN_ID], RUN_ID_A, 3, 2, ""),
    ([OWN_ID, RUN_ID_A], OWN_ID, 5, 2, ""),  # enough for the quorum, not for a majority
    ([OWN_ID, RUN_ID_A, OWN_ID], OWN_ID, 5, 2, OWN_ID),
]


@pytest.mark.parametrize(("others", "own", "voters", "quorum", "expected"), ELECTION_CASES)
def test_leader_election(others, own, voters, quorum, expected):
    host = FakeHost(current_epoch=7)
    master = host.master(peers=voters - 1, quorum=quorum)
    for peer, leader in zip(master.peers.values(), others, strict=False):
        peer.leader, peer.leader_epoch = leader, 7
    if own is not None:
        master.leader, master.leader_epoch = own, 7
    assert votes.find_leader(host.watch, master, 7) == expected


def test_votes_of_another_epoch_do_not_count():
    host = FakeHost(current_epoch=7)
    master = host.master()
    for peer in master.peers.values():
        peer.leader, peer.leader_epoch = OWN_ID, 6
    assert votes.count(master, 7) == {}
    assert votes.find_leader(host.watch, master, 7) == ""


def test_is_master_down_by_addr_reply():
    host = FakeHost()
    master = host.master()
    is_master_down = votes.answer_is_master_down
    assert is_master_down(host.watch, MASTER_ADDRESS, 0, "*") == (False, "*", 0)
    master.s_down = True
    assert is_master_down(host.watch, MASTER_ADDRESS, 0, "*") == (True, "*", 0)
    assert is_master_down(host.watch, Address("10.0.0.1", 1), 5, RUN_ID_A) == (False, "*", 0)
    assert is_master_down(host.watch, MASTER_ADDRESS, 5, RUN_ID_A) == (True, RUN_ID_A, 5)
    assert is_master_down(host.watch, MASTER_ADDRESS, 5, RUN_ID_B) == (True, RUN_ID_A, 5)
    host.state.tilt = True
    assert is_master_down(host.watch, MASTER_ADDRESS, 6, RUN_ID_B) == (False, RUN_ID_B, 6)


@pytest.mark.parametrize(
    ("epoch", "candidate"),
    [(-1, RUN_ID_A), (2**63 - 1, RUN_ID_A), (3, "x\ny"), (3, ""), (3, "a" * 41)],
)
def test_malformed_vote_request_gets_no_vote(epoch, candidate):
    host = FakeHost()
    master = host.master(s_down=True)
    assert votes.answer_is_master_down(host.watch, MASTER_ADDRESS, epoch, candidate) == (
        True,
        "*",
        0,
    )
    assert (master.leader, host.state.current_epoch, host.published) == ("", 0, [])
    assert len(host.lines) == 1


# -- replica selection -----------------------------------------------------------------------------

INELIGIBLE_CASES = [
    ("it is down", {"s_down": True}),
    ("it is disconnected", {"is_disconnected": True}),
    ("it has not replied to PING recently", {"last_available": NOW_MS - 5001}),
    ("its priority is 0", {"priority": 0}),
    ("its last INFO reply is too old", {"info_time": NOW_MS - 30_001}),
    ("its master link was down for too long", {"master_link_down": 300_001}),
]
ELIGIBLE_CASES = [
    {},
    {"last_available": NOW_MS - 5000},
    {"priority": 1},
    {"info_time": NOW_MS - 30_000},
    {"master_link_down": 300_000},
    {"reconf": Reconf.DONE},
]


def _make_replica(host, fields):
    replica = next(iter(host.master(replicas=1).replicas.values()))
    for name, value in fields.items():
        setattr(replica.link if hasattr(replica.link, name) else replica, name, value)
    return replica


@pytest.mark.parametrize(
    ("reason", "fields"), INELIGIBLE_CASES, ids=[case[0] for case in INELIGIBLE_CASES]
)
def test_reasons_a_replica_is_ineligible(reason, fields):
    replica = _make_replica(FakeHost(), fields)
    assert replica_selection.ineligibility_reason(replica, NOW_MS, DEFAULT_TIMING) == reason
    assert replica_selection.select_replica(replica.master, NOW_MS, DEFAULT_TIMING) is None


@pytest.mark.parametrize("fields", ELIGIBLE_CASES, ids=str)
def test_replica_is_eligible_at_the_limits(fields):
    replica = _make_replica(FakeHost(), fields)
    assert replica_selection.ineligibility_reason(replica, NOW_MS, DEFAULT_TIMING) == ""
    assert replica_selection.select_replica(replica.master, NOW_MS, DEFAULT_TIMING) is replica


def test_sdown_master_tightens_info_age_and_relaxes_link_downtime():
    replica = _make_replica(FakeHost(), {"info_time": NOW_MS - 5001, "master_link_down": 340_000})
    replica.master.s_down, replica.master.s_down_since = True, NOW_MS - 40_000
    assert (
        replica_selection.ineligibility_reason(replica, NOW_MS, DEFAULT_TIMING)
        == "its last INFO reply is too old"
    )
    replica.info_time = NOW_MS - 5000
    assert replica_selection.ineligibility_reason(replica, NOW_MS, DEFAULT_TIMING) == ""
    replica.master_link_down = 340_001
    assert (
        replica_selection.ineligibility_reason(replica, NOW_MS, DEFAULT_TIMING)
        == "its master link was down for too long"
    )


# The priority, offset and run ID of each replica; the last one is the best.
RANKING_CASES = [
    [(100, 5, "a"), (99, 0, "b")],  # the smaller priority, whatever the offset
    [(100, 5, "a"), (-1, 0, "b")],
    [(100, 5, "a"), (100, 6, "b")],  # the greater offset, whatever the run id
    [(100, 5, "b"), (100, 5, "a")],  # the smaller run id
    [(100, 5, "B"), (100, 5, "a")],  # case-insensitively
    [(100, 5, ""), (100, 5, "f")],  # a known run ID first
    [(100, 5, "b"), (100, 5, "c"), (50, 1, "b"), (50, 1, ""), (50, 2, "z")],
]


@pytest.mark.parametrize("replicas", RANKING_CASES, ids=str)
@pytest.mark.parametrize("is_reversed", [False, True])
def test_replica_ranking(replicas, is_reversed):
    master = FakeHost().master(replicas=len(replicas))
    found = list(master.replicas.values())
    if is_reversed:
        found.reverse()
    for replica, (priority, offset, run_id) in zip(found, replicas, strict=True):
        replica.priority, replica.offset, replica.run_id = priority, offset, run_id
    assert replica_selection.select_replica(master, NOW_MS, DEFAULT_TIMING) is found[-1]


def test_first_replica_wins_a_tie():
    master = FakeHost().master()
    for replica in master.replicas.values():
        replica.run_id = ""
    assert replica_selection.select_replica(master, NOW_MS, DEFAULT_TIMING) is next(
        iter(master.replicas.values())
    )


def test_ineligible_replica_is_skipped_despite_a_higher_offset():
    master = FakeHost().master()
    first, second = master.replicas.values()
    first.offset, first.priority = 100, 0
    assert replica_selection.select_replica(master, NOW_MS, DEFAULT_TIMING) is second
