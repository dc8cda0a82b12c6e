"""Elections, manual failovers, epochs and replica migration, one step at a time on one member."""

import pytest

from redislab.cluster import claims, election, manual_failover, replica_migration
from redislab.cluster.model import ElectionState, ManualFailover, Todo, attach
from redislab.wire.bus import Flag, MessageFlag, MessageType, Update
from tests.cluster.fake_member import NOW_MS, FakeMembership


def orphan(**config):
    """Return the replica `d`, whose master has failed."""
    node = FakeMembership("d", **config)
    node.a.flags |= Flag.FAIL
    return node


def step(node, at=None):
    node.now = at or node.now
    election.handle_replica_failover(node)
    return node.cluster.election.stage


def candidate():
    """Return the replica `d`, which has just asked for votes."""
    node = orphan()
    step(node)
    step(node, node.cluster.election.starts_at)
    return node


# -- elections -------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("offset", "flags", "rank"), [(100, 0, 0), (101, 0, 1), (101, Flag.NOFAILOVER, 0)]
)
def test_each_better_sibling_delays_the_election_by_a_second(offset, flags, rank):
    node = orphan()
    node.e.offset = offset
    node.e.flags |= flags
    step(node)
    assert 500 <= node.cluster.election.starts_at - NOW_MS - 1000 * rank < 1000
    assert node.receivers(MessageType.PONG) == "e"


def test_delay_grows_once_when_a_sibling_turns_out_better():
    node = orphan()
    step(node)
    planned, node.e.offset = node.cluster.election.starts_at, 101
    assert step(node, planned) is step(node, planned + 999) is ElectionState.DELAYED
    assert step(node, planned + 1000) is ElectionState.VOTING
    assert (node.cluster.current_epoch, node.receivers(MessageType.AUTH_REQUEST)) == (4, "abcef")


@pytest.mark.parametrize(("before", "after", "added"), [(1, 2, 1000), (0, 2, 2000), (2, 1, 0)])
def test_delay_grows_by_the_change_of_rank_and_never_shrinks(before, after, added):
    node = orphan()
    attach(node.f, node.a)

    def start_with_rank(rank):
        node.e.offset, node.f.offset = 100 + (rank >= 1), 100 + (rank >= 2)
        step(node)
        return node.cluster.election.starts_at

    planned = start_with_rank(before)
    assert start_with_rank(after) == planned + added
    assert node.cluster.election.rank == max(before, after)


@pytest.mark.parametrize(
    ("late", "stage"), [(2000, ElectionState.VOTING), (2001, ElectionState.EXPIRED)]
)
def test_replica_that_misses_its_start_by_the_timeout_asks_for_no_votes(late, stage):
    node = orphan()
    step(node)
    assert step(node, node.cluster.election.starts_at + late) is stage
    assert bool(node.receivers(MessageType.AUTH_REQUEST)) == (stage is ElectionState.VOTING)


@pytest.mark.parametrize(
    ("config", "silence", "runs"),
    [
        ({}, 21_000, True),  # the timeout, the ping period, and ten more timeouts
        ({}, 21_001, False),
        ({"cluster_replica_validity_factor": 0}, 10**9, True),
        ({"cluster_replica_no_failover": True}, 0, False),
    ],
)
def test_stale_or_unwilling_replica_does_not_run(config, silence, runs):
    node = orphan(**config)
    node.host.master_silence_ms.return_value = silence
    assert (step(node) is ElectionState.DELAYED) == runs


@pytest.mark.parametrize(
    ("voters", "epoch", "waited", "wins"),
    [
        ("bc", 4, 2000, True),
        ("bc", 4, 2001, False),
        ("bc", 3, 0, False),
        ("b", 4, 0, False),
        ("bef", 4, 0, False),
    ],
)
def test_winner_needs_timely_votes_of_most_masters_with_slots(voters, epoch, waited, wins):
    node = candidate()
    for letter in voters:
        node.deliver(getattr(node, letter), MessageType.AUTH_ACK, {"current_epoch": epoch})
    step(node, node.now + waited)
    assert node.d.is_master == node.host.stop_replicating.called == wins
    assert (node.cluster.owners[0], node.d.config_epoch) == ((node.d, 4) if wins else (node.a, 0))


def test_lost_election_is_retried_after_twice_its_timeout_without_its_votes():
    node = candidate()
    began = node.now
    node.deliver(node.b, MessageType.AUTH_ACK)
    assert step(node, began + 4000) is ElectionState.EXPIRED
    assert (step(node, began + 4001), node.cluster.election.votes) == (ElectionState.DELAYED, 0)
    assert [election.timeout_ms(each) for each in (100, 1001)] == [2000, 2002]


def test_vote_is_synced_to_disk_and_not_repeated_for_two_timeouts():
    node = FakeMembership("b")
    node.a.flags |= Flag.FAIL
    node.deliver(node.d, MessageType.AUTH_REQUEST, {"current_epoch": 4})
    node.before_sleep()
    node.host.save_nodes.assert_called_once_with(sync=True)
    for waited, epoch, voted in ((1999, 5, "d"), (1, 6, "de"), (5000, 6, "de")):
        node.now += waited
        node.deliver(node.e, MessageType.AUTH_REQUEST, {"current_epoch": epoch})
        assert node.receivers(MessageType.AUTH_ACK) == voted


def test_busy_node_is_not_promoted():
    node = orphan()
    node.host.is_busy = True
    node.do_before_sleep(Todo.FAILOVER)
    node.before_sleep()
    assert node.cluster.election.stage is ElectionState.NONE


# -- manual failovers ------------------------------------------------------------------------------


def test_master_pauses_writes_until_the_manual_failover_times_out():
    node = FakeMembership()
    node.deliver(node.b, MessageType.MFSTART)  # not one of its replicas
    node.deliver(node.d, MessageType.MFSTART)
    node.host.pause_writes.assert_called_once_with(NOW_MS + 10_000)
    for waited, is_paused in ((5000, True), (1, False)):
        node.now += waited
        manual_failover.check_timeout(node)
        assert bool(node.header().marks & MessageFlag.PAUSED) == is_paused
        assert node.host.unpause_writes.called != is_paused


def test_replaced_master_follows_the_winner_and_unpauses_writes():
    node = FakeMembership()
    node.cluster.migrating[0] = node.b
    node.deliver(node.d, MessageType.MFSTART)
    node.deliver(node.d, MessageType.PONG, {"master": "", "config_epoch": 4})
    assert (node.a.master, node.cluster.owners[0], node.cluster.migrating) == (node.d, node.d, {})
    node.host.follow.assert_called_once_with(node.d.host, node.d.port)
    node.host.unpause_writes.assert_called_once()


def test_manual_election_starts_at_once_at_the_masters_paused_offset():
    node = FakeMembership("d")
    manual_failover.begin(node)
    paused = {"marks": MessageFlag.PAUSED}
    for sender, header in (
        (node.a, {"offset": 100}),
        (node.b, {"offset": 100, **paused}),
        (node.a, {"offset": 150, **paused}),
        (node.a, {"offset": 100, **paused}),  # only the first counts
    ):
        node.deliver(sender, MessageType.PONG, header)
        manual_failover.handle_manual_failover(node)
        assert step(node) is ElectionState.NONE
    node.host.stream_offset.return_value = 150
    manual_failover.handle_manual_failover(node)
    assert [step(node), step(node)] == [ElectionState.DELAYED, ElectionState.VOTING]
    assert node.sent[-1][1].header.marks == MessageFlag.FORCE_ACK
    election.replace_master(node)
    assert node.cluster.manual_failover == ManualFailover()


# -- epochs and slots ------------------------------------------------------------------------------


@pytest.mark.parametrize(("me", "other", "epoch"), [("a", "b", 4), ("b", "a", 2)])
def test_smaller_id_takes_a_new_epoch_in_a_collision(me, other, epoch):
    node = FakeMembership(me)
    node.a.config_epoch = 2
    node.deliver(getattr(node, other), MessageType.PONG)
    assert node.cluster.myself.config_epoch == epoch


@pytest.mark.parametrize(("me", "epoch"), [("a", 4), ("c", 3)])
def test_epoch_is_bumped_unless_it_is_the_greatest(me, epoch):
    node = FakeMembership(me)
    assert (claims.bump_epoch(node), node.cluster.myself.config_epoch) == (epoch == 4, epoch)


def test_master_deletes_the_keys_of_a_slot_that_it_lost():
    node = FakeMembership()
    node.host.count_keys.return_value = 1
    node.deliver(node.b, MessageType.PONG, {"slots": node.b.slots | 1 << 7})
    assert (node.cluster.owners[7], node.a.is_master) == (node.b, True)
    node.host.delete_keys.assert_called_once_with(7)
    node.host.close_shard_channels.assert_called_once_with(1 << 7)


def test_stale_claim_is_answered_with_an_update():
    node = FakeMembership()
    node.deliver(node.b, MessageType.PONG, {"slots": node.b.slots | 1 << 16383})
    [(receiver, message)] = node.sent
    assert (receiver, message.update) == (node.b, Update(node.c.name, 3, node.c.slots))


@pytest.mark.parametrize(("epoch", "is_applied"), [(2, False), (4, True)])
def test_update_applies_only_with_a_newer_epoch(epoch, is_applied):
    node = FakeMembership()
    node.deliver(node.c, MessageType.UPDATE, update=Update(node.b.name, epoch, node.b.slots | 1))
    assert (node.cluster.owners[0] is node.b) == is_applied


def test_master_that_became_a_replica_loses_its_slots():
    node = FakeMembership()
    node.deliver(node.b, MessageType.PONG, {"master": node.c.name, "slots": node.c.slots})
    assert (node.b.is_replica, node.c.replicas, node.cluster.owners[6000]) == (True, [node.b], None)


# -- replica migration -----------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("me", "barrier", "waited", "moves"),
    [("d", 1, 5001, True), ("d", 1, 5000, False), ("d", 2, 5001, False), ("e", 1, 5001, False)],
)
def test_one_spare_replica_moves_to_an_orphan_after_five_seconds(me, barrier, waited, moves):
    node = FakeMembership(me, cluster_migration_barrier=barrier)
    attach(node.make_member(Flag.REPLICA | Flag.FAIL), node.b)
    replica_migration.move_to_orphan(node)
    node.now += waited
    replica_migration.move_to_orphan(node)
    assert (node.cluster.myself.master is node.b) == moves


def test_orphans_wait_starts_again_after_its_replica_was_back():
    node = FakeMembership("d")
    lost = node.make_member(Flag.REPLICA | Flag.FAIL)
    attach(lost, node.b)
    for _ in range(3):
        replica_migration.move_to_orphan(node)
        lost.flags ^= Flag.FAIL
        node.now += 3000
    assert node.d.master is node.a
