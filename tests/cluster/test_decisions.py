"""Unit tests of the cluster's decision functions over plain state."""

from itertools import pairwise
from random import Random

import pytest

from redislab.cluster import claims, election, nodesfile, orphans, routing, slots, state, votes
from redislab.cluster.model import Cluster, Member, Stage
from redislab.cluster.routing import Elsewhere, Request, Rules
from redislab.wire.bus import Flag, Header, Mark

TIMEOUT = 1000


def member(letter, flags=Flag.MASTER, **facts):
    return Member(
        letter * 40, flags, created=0, host="127.0.0.1", port=7000, bus_port=17000, **facts
    )


def town(*, shares=((0, 5460), (5461, 10922), (10923, 16383))):
    """Return a cluster and its masters `a`, `b` and `c`; `a` is this node."""
    found = [member("a", Flag.MASTER | Flag.MYSELF, config_epoch=1)]
    found += [member(each, config_epoch=at + 2) for at, each in enumerate("bc")]
    cluster = Cluster(found[0], {each.name: each for each in found}, current_epoch=3, is_ok=True)
    cluster.size = 3
    for each, (first, last) in zip(found, shares, strict=True):
        slots.give(cluster, each, (1 << last + 1) - (1 << first))
    return cluster, *found


# -- slots -----------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("key", "slot"),
    [
        (b"foo", 12182),
        (b"", 0),
        (b"{user1000}.following", 3443),
        (b"{user1000}.followers", 3443),
        (b"foo{}{bar}", 8363),  # empty hash tag: the whole key is hashed
        (b"foo{{bar}}zap", 4015),  # the tag is `{bar`
        (b"foo{bar}{zap}", 5061),
    ],
)
def test_a_key_has_the_slot_that_the_specification_says(key, slot):
    assert slots.key_slot(key) == slot


def test_a_set_of_slots_is_told_in_ranges():
    random = Random(4)
    for _ in range(50):
        chosen = sorted(random.sample(range(200), random.randrange(200)))
        some = sum(1 << slot for slot in chosen)
        assert list(slots.numbers(some)) == chosen
        runs = slots.ranges(some)
        assert [slot for first, last in runs for slot in range(first, last + 1)] == chosen
        assert all(after[0] > before[1] + 1 for before, after in pairwise(runs))


# -- routing ---------------------------------------------------------------------------------------


def route(cluster, *keys, has=(), rules=None, **facts):
    return routing.route(cluster, Request(keys, **facts), rules or Rules(), set(has).__contains__)


def test_a_request_is_served_where_its_slot_is():
    cluster, _, b, c = town()
    assert cluster.owners[6000] is b
    assert route(cluster, b"{user1000}a") is None
    assert route(cluster, b"foo") == Elsewhere("MOVED", 12182, c)
    assert route(cluster) is None
    assert route(cluster, b"foo", b"{user1000}a") == routing.CROSSSLOT
    slots.give(cluster, None, 1 << 12182)
    assert route(cluster, b"foo") == routing.NOT_SERVED


def test_a_slot_that_leaves_is_served_as_far_as_its_keys_are_there():
    cluster, _, b, _ = town()
    cluster.migrating[3443] = b
    one, other = b"{user1000}1", b"{user1000}2"
    assert route(cluster, one, has=[one]) is None
    assert route(cluster, one) == Elsewhere("ASK", 3443, b)
    assert route(cluster, one, other, has=[one]) == routing.TRYAGAIN
    assert route(cluster, one, other, has=[one, other]) is None
    assert route(cluster, one, moves_keys=True) is None


def test_a_slot_that_comes_is_served_to_who_says_asking():
    cluster, _, _, c = town()
    cluster.importing[12182] = c
    assert route(cluster, b"foo") == Elsewhere("MOVED", 12182, c)
    assert route(cluster, b"foo", asking=True) is None
    assert route(cluster, b"foo", b"{foo}2", asking=True, has=[b"foo"]) == routing.TRYAGAIN
    assert route(cluster, b"foo", b"foo", asking=True) is None


def test_what_is_served_while_the_cluster_is_down():
    cluster, *_ = town()
    cluster.is_ok = False
    key = b"{user1000}"
    assert route(cluster, key) == routing.DOWN
    reads = Rules(reads_when_down=True)
    assert route(cluster, key, rules=reads) is None
    assert route(cluster, key, rules=reads, writes=True) == routing.DOWN_FOR_WRITES
    assert route(cluster, key, for_channels=True) is None
    closed = Rules(channels_when_down=False)
    assert route(cluster, key, rules=closed, for_channels=True) == routing.DOWN


def test_a_replica_serves_reads_to_who_says_readonly():
    cluster, a, _, c = town(shares=((0, -1), (0, 10922), (10923, 16383)))
    a.flags, a.master = Flag.REPLICA | Flag.MYSELF, c
    assert route(cluster, b"foo") == Elsewhere("MOVED", 12182, c)
    assert route(cluster, b"foo", reads_replicas=True) is None
    moved = route(cluster, b"foo", reads_replicas=True, writes=True)
    assert moved == Elsewhere("MOVED", 12182, c)


# -- claims ----------------------------------------------------------------------------------------


def test_the_greater_epoch_has_the_slot():
    cluster, _, b, c = town()
    some = 1 << 0 | 1 << 12182
    assert claims.judge(cluster, b, 1, some | b.slots).won == 0
    verdict = claims.judge(cluster, b, 2, some | b.slots)
    assert verdict.won == verdict.lost_by_us == 1 << 0  # c has epoch 3
    assert claims.judge(cluster, b, 4, some | b.slots).won == some
    cluster.importing[0] = c
    assert claims.judge(cluster, b, 4, some | b.slots).won == 1 << 12182


def test_a_slot_that_its_owner_does_not_claim_is_anybodys():
    cluster, _, b, c = town()
    assert claims.judge(cluster, c, 3, c.slots & ~(1 << 12182)).dropped == 1 << 12182
    cluster.unclaimed = 1 << 12182
    assert claims.judge(cluster, b, 0, 1 << 12182 | b.slots).won == 1 << 12182


# -- votes -----------------------------------------------------------------------------------------


def asked(cluster, candidate, *, epoch=4, now=100_000, marks=0, **facts):
    request = Header(candidate.name, candidate.flags, current_epoch=epoch, marks=marks, **facts)
    return votes.refusal(cluster, candidate, request, timeout=TIMEOUT, now=now)


def test_a_master_votes_for_one_replica_of_a_failed_master_in_an_epoch():
    cluster, a, b, _ = town()
    replica = member("d", Flag.REPLICA, master=b)
    cluster.current_epoch = 4
    facts = {"slots": b.slots, "config_epoch": b.config_epoch}
    assert asked(cluster, replica, **facts) == "its master is up"
    assert asked(cluster, replica, marks=Mark.FORCE_ACK, **facts) is None
    b.flags |= Flag.FAIL
    assert asked(cluster, replica, **facts) is None
    assert asked(cluster, replica, epoch=3, **facts) == "reqEpoch (3) < curEpoch(4)"
    assert asked(cluster, b, **facts) == "it is a master node"
    old = {**facts, "config_epoch": 1}
    assert asked(cluster, replica, **old) == "slot 5461 epoch (2) > reqEpoch (1)"
    b.voted_at = 99_500
    late = "can't vote about this master before 1500 milliseconds"
    assert asked(cluster, replica, **facts) == late
    cluster.last_vote_epoch = 4
    assert asked(cluster, replica, **facts) == "already voted for epoch 4"
    replica.master = None
    cluster.last_vote_epoch = 3
    assert asked(cluster, replica, **facts) == "I don't know its master"
    a.flags = Flag.REPLICA | Flag.MYSELF
    assert asked(cluster, replica, **facts) == ""  # a replica denies silently


# -- elections, orphans, state ---------------------------------------------------------------------


def test_every_way_of_an_election_leads_to_a_stage_of_the_table():
    assert set(election.TABLE) == set(Stage)
    reached = {way for step in election.TABLE.values() for way in step.ways.values()}
    assert reached == set(Stage)


def test_the_cluster_covers_all_slots_while_their_masters_work():
    cluster, _, b, _ = town()
    assert state.covers_all(cluster)
    b.flags |= Flag.PFAIL
    assert state.covers_all(cluster)
    b.flags |= Flag.FAIL
    assert not state.covers_all(cluster)
    b.flags = Flag.MASTER
    slots.give(cluster, None, 1 << 7)
    assert not state.covers_all(cluster)


def test_the_replica_with_the_smallest_name_leaves_the_largest_shard():
    cluster, a, b, c = town()
    a.replicas = [member("h", Flag.REPLICA, master=a), member("f", Flag.REPLICA, master=a)]
    b.replicas = [member("d", Flag.REPLICA, master=b)]
    cluster.myself = a.replicas[0]
    assert orphans.candidate(cluster) is a.replicas[1]
    a.replicas[1].flags |= Flag.FAIL
    assert orphans.candidate(cluster) is b.replicas[0]
    c.flags |= Flag.MIGRATE_TO
    assert [orphans.is_orphan(each) for each in (a, b, c)] == [False, False, True]


# -- nodes.conf ------------------------------------------------------------------------------------


def test_the_file_is_read_as_it_was_written():
    cluster, _, b, c = town()
    replica = member("d", Flag.REPLICA, config_epoch=0, hostname="db.example")
    cluster.members[replica.name] = replica
    replica.master = b
    b.replicas.append(replica)
    cluster.migrating[7], cluster.importing[12182], cluster.last_vote_epoch = b, c, 2
    text = nodesfile.write(cluster)
    again = nodesfile.read(text, now=5)
    assert nodesfile.write(again) == text
    assert again.members["d" * 40].master is again.members["b" * 40]
    assert again.migrating[7] is again.members["b" * 40]


@pytest.mark.parametrize(
    "text",
    [
        b"abc\n",
        b"%b 127.0.0.1:1@2 master - 0 0 1 connected\n" % (b"a" * 40),  # no "myself"
        b"%b 127.0.0.1 myself,master - 0 0 1 connected\n" % (b"a" * 40),
        b"%b 127.0.0.1:1@2 myself,king - 0 0 1 connected\n" % (b"a" * 40),
        b"%b 127.0.0.1:1@2 myself,master - 0 0 1 connected 16384\n" % (b"a" * 40),
        b"%b 127.0.0.1:1@2 myself,master - 0 0 1 connected [1->-x]\n" % (b"a" * 40),
        b"%b 127.0.0.1:1@2 myself,master x 0 0 1 connected\n" % (b"a" * 40),
        b"%b 127.0.0.1:1@2 myself,master - 0 0 1 connected\nvars currentEpoch\n" % (b"a" * 40),
        b'%b 127.0.0.1:1@2 "myself,master - 0 0 1 connected\n' % (b"a" * 40),
    ],
)
def test_a_damaged_file_is_refused(text):
    with pytest.raises(nodesfile.CorruptError):
        nodesfile.read(text, now=5)
