"""PFAIL, FAIL, gossip and the cluster state at their limits, by the rules of Redis's cluster.c."""

import pytest

from redislab.cluster import cron, failure_detection, gossip, state
from redislab.cluster.model import Todo
from redislab.cluster.timing import gossip_entry_count
from redislab.wire.bus import Flag, Gossip, MessageType
from tests.cluster.fake_member import NOW_MS, TIMEOUT_MS, FakeMembership


def entry(member, flags=Flag.MASTER, **changes):
    known = Gossip(member.name, 0, 0, member.host, member.port, member.bus_port, flags)
    return (known._replace(**changes),)


def run_cron(node, after_ms=0):
    node.now += after_ms
    cron.run_once(node, ping_random_node=False)


# -- the cron --------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("hz", "ms"), [(1, 1000), (3, 333), (10, 100), (15, 66), (25, 80), (500, 100)]
)
def test_cron_period_is_a_multiple_of_the_server_tick(hz, ms):
    assert cron.period_s(hz) == pytest.approx(ms / 1000, abs=0.001)


def test_ping_is_due_after_half_the_timeout_and_is_not_repeated():
    node = FakeMembership()
    run_cron(node, 500)
    assert node.receivers(MessageType.PING) == ""
    run_cron(node, 1)
    run_cron(node, 100)
    assert (node.receivers(MessageType.PING), node.b.ping_sent) == ("bcdef", NOW_MS + 501)
    node.deliver(node.b, MessageType.PONG)
    assert (node.b.ping_sent, node.b.pong_received) == (0, node.now)


@pytest.mark.parametrize(
    ("waited", "silent", "expected"), [(1001, 1001, True), (1000, 5000, False), (5000, 1000, False)]
)
def test_pfail_needs_an_overdue_ping_and_no_other_data(waited, silent, expected):
    node = FakeMembership()
    node.b.ping_sent, node.b.data_received = NOW_MS - waited, NOW_MS - silent
    run_cron(node)
    assert node.b.is_suspected == bool(node.cluster.todo & Todo.UPDATE_STATE) == expected
    node.deliver(node.b, MessageType.PONG)
    assert not node.b.is_suspected


@pytest.mark.parametrize(
    ("age", "waited", "silent", "is_closed"),
    [
        (1001, 501, 501, True),
        (1000, 501, 501, False),
        (1001, 500, 501, False),
        (1001, 501, 500, False),
    ],
)
def test_old_silent_link_is_reopened(age, waited, silent, is_closed):
    node = FakeMembership()
    node.b.link.created = NOW_MS - age
    node.b.ping_sent, node.b.data_received = NOW_MS - waited, NOW_MS - silent
    run_cron(node)
    run_cron(node)
    assert (node.b.link is None) == node.links.connect.called == is_closed


@pytest.mark.parametrize(("unsent", "dropped"), [(100, 0), (101, 1)])
def test_link_over_the_send_buffer_limit_is_closed(unsent, dropped):
    node = FakeMembership(cluster_link_sendbuf_limit=100)
    node.b.link.unsent_bytes = unsent
    run_cron(node)
    assert node.cluster.dropped_links == (node.b.link is None) == dropped


@pytest.mark.parametrize(("timeout", "limit"), [(100, 1000), (3000, 3000)])
def test_handshake_is_given_up_after_the_timeout_but_at_least_a_second(timeout, limit):
    node = FakeMembership()
    node.host.config.cluster_node_timeout = timeout
    stranger = node.make_member(Flag.HANDSHAKE)
    run_cron(node, limit)
    assert stranger.name in node.cluster.members
    run_cron(node, 1)
    assert stranger.name not in node.cluster.members


# -- FAIL ------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("me", "suspects", "reporters", "fails"),
    [
        ("a", True, "b", True),
        ("a", False, "bf", False),
        ("a", True, "de", False),  # replicas' reports don't count
        ("d", True, "bb", False),  # nor does a replica's own opinion
        ("d", True, "ab", True),
    ],
)
def test_fail_needs_our_suspicion_and_a_majority_of_masters(me, suspects, reporters, fails):
    node = FakeMembership(me)
    node.c.flags |= Flag.PFAIL if suspects else 0
    for letter in reporters:
        node.deliver(getattr(node, letter), MessageType.PONG, gossip=entry(node.c, Flag.PFAIL))
    assert node.c.has_failed == ("b" in node.receivers(MessageType.FAIL)) == fails
    assert (node.c.is_suspected, node.c.failed_at) == (suspects and not fails, fails * NOW_MS)


def test_failure_report_is_renewed_expires_and_can_be_withdrawn():
    node = FakeMembership()

    def report(flags):
        gossip.process_gossip(node, node.b, entry(node.c, flags))

    for _ in range(2):
        report(Flag.FAIL)
        node.now += 2 * TIMEOUT_MS
    assert failure_detection.count_reports(node, node.c) == 1
    node.now += 1
    assert failure_detection.count_reports(node, node.c) == 0
    report(Flag.PFAIL)
    report(Flag.MASTER)
    assert failure_detection.count_reports(node, node.c) == 0


@pytest.mark.parametrize(
    ("letter", "failed_for", "is_cleared"),
    [("d", 0, True), ("f", 0, True), ("b", 2000, False), ("b", 2001, True)],
)
def test_pong_clears_fail_unless_a_replica_may_still_take_over(letter, failed_for, is_cleared):
    node = FakeMembership()
    member = getattr(node, letter)
    node.deliver(node.c, MessageType.FAIL, about=member.name)
    assert member.has_failed
    node.now += failed_for
    node.deliver(node.c, MessageType.FAIL, about=member.name)  # doesn't restart the wait
    node.deliver(member, MessageType.PONG)
    assert member.has_failed != is_cleared


def test_node_never_believes_that_it_has_failed():
    node = FakeMembership()
    node.deliver(node.b, MessageType.FAIL, about=node.a.name)
    node.deliver(node.b, MessageType.PONG, gossip=entry(node.a, Flag.FAIL))
    assert (node.a.has_failed, node.a.reports) == (False, {})


# -- gossip ----------------------------------------------------------------------------------------


def test_gossip_covers_a_tenth_of_the_nodes_and_at_least_three():
    sizes = (1, 2, 3, 5, 39, 40, 1000)
    assert [gossip_entry_count(each) for each in sizes] == [0, 0, 1, 3, 3, 4, 100]


def test_every_ping_reports_the_suspects_and_no_handshakes():
    node = FakeMembership()
    node.c.flags |= Flag.PFAIL
    node.f.flags |= Flag.HANDSHAKE
    node.f.created = NOW_MS
    run_cron(node)
    for _ in range(10):
        gossip.send_ping(node, node.b.link, MessageType.PING)
        letters = [each.name[0] for each in node.sent[-1][1].gossip]
        assert len(letters) == len(set(letters))
        assert {"c"} <= set(letters) <= set("bcde")


@pytest.mark.parametrize(
    ("known", "ahead_ms", "ping_sent", "is_adopted"),
    [(-1, 500, 0, True), (-1, 501, 0, False), (-1, 0, 1, False), (1, 0, 0, False)],
)
def test_reported_pong_time_is_adopted_if_newer_and_plausible(
    known, ahead_ms, ping_sent, is_adopted
):
    node = FakeMembership()
    node.now -= ahead_ms
    node.c.pong_received, node.c.ping_sent = NOW_MS + known, ping_sent
    gossip.process_gossip(node, node.b, entry(node.c, pong_received=NOW_MS // 1000))
    assert (node.c.pong_received == NOW_MS) == is_adopted


@pytest.mark.parametrize(
    ("ours", "theirs", "moves"),
    [
        (Flag.PFAIL, 0, True),
        (0, 0, False),
        (Flag.FAIL, Flag.PFAIL, False),
        (Flag.FAIL, Flag.NOADDR, False),
    ],
)
def test_gossip_moves_only_a_node_that_we_cannot_reach(ours, theirs, moves):
    node = FakeMembership()
    node.c.flags |= ours
    gossip.process_gossip(node, node.d, entry(node.c, theirs, port=1))
    assert (node.c.port == 1) == (node.c.link is None) == moves


def test_forgotten_node_is_learned_again_after_a_minute_from_a_known_sender():
    node = FakeMembership()
    node.forget(node.f)
    for waited, sender, is_known in ((60_000, node.b, False), (1, None, False), (0, node.b, True)):
        node.now += waited
        gossip.process_gossip(node, sender, entry(node.f))
        assert (node.f.name in node.cluster.members) == is_known


def test_removed_member_leaves_no_references():
    node = FakeMembership("b")
    cluster = node.cluster
    cluster.importing[0], cluster.migrating[6000], cluster.migrating[6001] = node.a, node.a, node.c
    node.c.reports[node.a] = NOW_MS
    node.remove(node.e)
    assert node.a.replicas == [node.d]
    node.remove(node.a)
    assert (cluster.importing, cluster.migrating, node.c.reports) == ({}, {6001: node.c}, {})
    assert (cluster.owners[0], node.d.master, node.a.link) == (None, None, None)


def test_another_node_at_a_members_address_invalidates_the_address():
    node = FakeMembership()
    node.deliver(node.b, MessageType.PONG, {"sender": "9" * 40})
    assert (node.b.flags & Flag.NOADDR, node.b.host, node.b.link) == (Flag.NOADDR, "", None)


# -- the cluster state -----------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("b", "c", "full_coverage", "is_ok"),
    [
        (Flag.PFAIL, 0, True, True),
        (Flag.FAIL, 0, True, False),
        (Flag.FAIL, 0, False, True),
        (Flag.PFAIL, Flag.PFAIL, False, False),
    ],
)
def test_cluster_is_down_without_coverage_or_a_majority(b, c, full_coverage, is_ok):
    node = FakeMembership(cluster_require_full_coverage=full_coverage)
    node.b.flags |= b
    node.c.flags |= c
    state.update_state(node)
    assert (node.cluster.is_ok, node.cluster.size) == (is_ok, 3)


@pytest.mark.parametrize(
    ("me", "timeout", "since", "delay"),
    [
        ("a", 1000, "first_update_at", 2000),
        ("a", 100, "minority_at", 500),
        ("a", 1000, "minority_at", 1000),
        ("a", 15_000, "minority_at", 5000),
        ("d", 1000, "first_update_at", 0),
        ("d", 1000, "minority_at", 0),
    ],
)
def test_only_a_master_waits_before_it_serves_again(me, timeout, since, delay):
    for waited in {max(delay - 1, 0), delay}:
        node = FakeMembership(me)
        node.host.config.cluster_node_timeout = timeout
        node.cluster.is_ok, node.cluster.first_update_at = False, 1
        setattr(node.cluster, since, NOW_MS - waited)
        state.update_state(node)
        assert node.cluster.is_ok == (waited == delay)
