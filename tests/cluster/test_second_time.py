"""What a member remembers between two failovers, and what it makes of a message's header."""

import pytest

from redislab.cluster import claims, election, manual_failover, slots
from redislab.cluster.model import Todo
from redislab.wire.bus import Flag, MessageFlag, MessageType
from tests.cluster.fake_member import NOW_MS, FakeMembership


def test_second_manual_failover_waits_for_a_new_offset():
    view = FakeMembership("d")
    for offset, can_start in ((100, True), (150, False)):
        manual_failover.begin(view)
        for reported in (offset, 100):  # only the first report counts
            view.deliver(
                view.a, MessageType.PONG, {"marks": MessageFlag.PAUSED, "offset": reported}
            )
        manual_failover.handle_manual_failover(view)
        handover = view.cluster.manual_failover
        assert (handover.offset, handover.can_start) == (offset, can_start)


def test_only_the_own_masters_pause_and_own_replicas_request_count():
    replica, master = FakeMembership("d"), FakeMembership("b")
    manual_failover.begin(replica)
    replica.deliver(replica.b, MessageType.PONG, {"marks": MessageFlag.PAUSED})
    master.deliver(master.d, MessageType.MFSTART)
    assert replica.cluster.manual_failover.offset == -1
    master.host.pause_writes.assert_not_called()


def test_epochs_never_go_back_but_an_offset_does():
    view = FakeMembership()
    for epoch, offset in ((9, 500), (5, 20)):
        header = {"current_epoch": epoch, "config_epoch": epoch, "offset": offset}
        view.deliver(view.b, MessageType.PONG, header)
        assert (view.cluster.current_epoch, view.b.config_epoch, view.b.offset) == (9, 9, offset)
    assert view.cluster.todo & Todo.SYNC


def test_second_fail_message_keeps_the_time_of_the_first():
    view = FakeMembership()
    for sender in (view.b, view.f):
        view.deliver(sender, MessageType.FAIL, about=view.c.name)
        view.now += 100
    assert (view.c.has_failed, view.c.failed_at) == (True, NOW_MS)


def test_sibling_counts_for_the_rank_only_while_it_may_fail_over():
    view, ranks = FakeMembership("d"), []
    for flags in (0, Flag.NOFAILOVER, 0):
        view.deliver(view.e, MessageType.PONG, {"flags": Flag.REPLICA | flags, "offset": 101})
        ranks.append(election.rank(view))
    assert ranks == [1, 0, 1]


def test_replica_is_listed_under_its_latest_master_only():
    view = FakeMembership("c")
    for master in (view.b, view.b, view.f):
        view.deliver(view.d, MessageType.PONG, {"master": master.name, "slots": master.slots})
    assert (view.a.replicas, view.b.replicas, view.f.replicas) == ([view.e], [], [view.d])


def test_slot_that_is_being_imported_is_not_taken_by_gossip():
    view = FakeMembership("f")
    view.cluster.importing[0] = view.a
    claims.apply_claim(view, view.b, 9, view.b.slots | 0b11)
    assert view.cluster.owners[:3] == [view.a, view.b, view.a]


@pytest.mark.parametrize(
    ("allowed", "whole_shard", "follows"),
    [(True, False, True), (False, False, False), (False, True, True)],
)
def test_master_without_slots_follows_if_allowed_or_replaced(allowed, whole_shard, follows):
    view = FakeMembership("a", cluster_allow_replica_migration=allowed)
    winner = view.f if whole_shard else view.b
    claims.apply_claim(view, winner, 9, winner.slots | view.a.slots)
    assert (view.a.slots, view.a.master is winner) == (0, follows)


def test_master_that_starts_to_follow_closes_its_open_slots():
    view = FakeMembership("f")
    view.cluster.importing[0] = view.a
    view.follow(view.b)
    assert (view.cluster.importing, view.header().master) == ({}, view.b.name)
    assert (view.header().config_epoch, list(slots.ranges(view.header().slots))) == (
        2,
        [(5461, 10922)],
    )
