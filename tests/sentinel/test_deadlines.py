"""Sentinel's periods and timeouts to the millisecond, by the rules of Redis's sentinel.c."""

from unittest.mock import Mock

import pytest

from redislab.sentinel import failover, failure_detection, requests, timer
from redislab.sentinel.model import FailoverState, Reconf
from tests.sentinel.fake_host import NOW_MS, OWN_ID, FakeHost


@pytest.fixture
def host():
    fake = FakeHost(previous_time=NOW_MS)
    fake.watch.links = Mock()
    return fake


def sent_to(host, instance):
    calls = host.watch.links.send.call_args_list
    return [each.args[1] for each in calls if each.args[0] is instance]


def promoting(host, state, waited):
    """Return a master whose failover has been in a state for a while, and its two replicas."""
    master = host.master(state=state, state_since=NOW_MS - waited, is_forced=True)
    chosen, other = master.replicas.values()
    master.promoted, chosen.is_promoted = chosen, True
    return master, chosen, other


@pytest.mark.parametrize(("gap", "tilts"), [(-1, True), (0, False), (2000, False), (2001, True)])
def test_tilt_begins_when_time_jumps(host, gap, tilts):
    host.now += gap
    timer.run(host.watch)
    assert host.state.tilt == tilts


@pytest.mark.parametrize(("waited", "events"), [(29_999, []), (30_000, ["-tilt", "+sdown"])])
def test_nothing_is_marked_down_until_tilt_ends(host, waited, events):
    host.master(replicas=0, peers=0).link.pending_ping_since = 1
    host.state.tilt, host.state.tilt_since = True, NOW_MS - waited
    timer.run(host.watch)
    assert host.events == events


@pytest.mark.parametrize(
    ("command", "fields", "link", "is_sent"),
    [
        ("INFO", {"info_time": NOW_MS - 10_000}, {}, False),
        ("INFO", {"info_time": NOW_MS - 10_001}, {}, True),
        ("INFO", {"info_time": NOW_MS - 1000, "master_link_down": 1}, {}, False),
        ("INFO", {"info_time": NOW_MS - 1001, "master_link_down": 1}, {}, True),
        ("INFO", {"info_time": 0}, {"pending": 99}, True),
        ("INFO", {"info_time": 0}, {"pending": 100}, False),
        ("PING", {}, {"ping_answered": NOW_MS - 1000}, False),
        ("PING", {}, {"ping_answered": NOW_MS - 1001, "ping_sent": NOW_MS - 500}, False),
        ("PING", {}, {"ping_answered": NOW_MS - 1001, "ping_sent": NOW_MS - 501}, True),
        ("PING", {"down_after": 200}, {"ping_answered": NOW_MS - 201}, True),
    ],
)
def test_periodic_commands_are_sent_when_due(host, command, fields, link, is_sent):
    [replica] = host.master(replicas=1).replicas.values()
    for target, values in ((replica, {"hello_sent": NOW_MS, **fields}), (replica.link, link)):
        for name, value in values.items():
            setattr(target, name, value)
    timer.run(host.watch)
    assert (command in sent_to(host, replica)) == is_sent


def test_silence_counts_from_the_oldest_unanswered_ping(host):
    master = host.master()
    for now in (NOW_MS, NOW_MS + 1000):
        requests.send_ping(host.watch, master, now)
    assert failure_detection.silence_ms(master.link, NOW_MS + 1500) == 1500


def test_recovery_clears_sdown_odown_and_the_script_kill(host):
    master = host.master(s_down=True, o_down=True, kill_sent=True)
    failure_detection.check_subjectively(host.watch, master, NOW_MS)
    failure_detection.check_objectively(host.watch, master, NOW_MS)
    assert host.events == ["-sdown", "-odown"]
    assert not any((master.s_down, master.o_down, master.kill_sent))


@pytest.mark.parametrize(
    ("age", "force", "asks", "remembers"),
    [
        (999, False, False, True),
        (999, True, True, True),
        (1000, False, True, True),
        (5000, False, True, True),
        (5001, False, True, False),
    ],
)
def test_peers_are_asked_every_second_and_answers_last_five(host, age, force, asks, remembers):
    master = host.master(peers=1, s_down=True)
    [peer] = master.peers.values()
    peer.link.is_disconnected = False
    requests.on_master_down_reply(host.watch, peer, [1, OWN_ID.encode(), 1])
    requests.ask_peers(host.watch, master, NOW_MS + age, force=force)
    assert bool(sent_to(host, peer)) == asks
    assert peer.master_down == bool(peer.leader) == remembers


@pytest.mark.parametrize(("waited", "starts"), [(1999, False), (2000, True)])
def test_failover_is_retried_after_twice_its_timeout(host, waited, starts):
    master = host.master(o_down=True, failover_timeout=1000, failover_start=NOW_MS - waited)
    assert failover.start_if_needed(host.watch, master, NOW_MS) == starts
    assert not failover.start_if_needed(host.watch, master, NOW_MS)
    assert sum("Next failover delay" in line for line in host.lines) == (not starts)


@pytest.mark.parametrize(("timeout", "limit"), [(3000, 3000), (180_000, 10_000)])
def test_election_lasts_ten_seconds_or_the_failover_timeout(host, timeout, limit):
    master = host.master(o_down=True, failover_timeout=timeout)
    failover.start_if_needed(host.watch, master, NOW_MS)
    for waited in (limit, limit + 1):
        failover.run(host.watch, master, master.failover_start + waited)
        assert master.in_failover == (waited == limit)


@pytest.mark.parametrize(
    "state", [FailoverState.SEND_REPLICAOF_NOONE, FailoverState.WAIT_PROMOTION]
)
def test_timed_out_promotion_forgets_its_replica(host, state):
    master, chosen, _ = promoting(host, state, 180_000)
    chosen.link.is_disconnected = True
    failover.run(host.watch, master, NOW_MS)
    assert master.state is state
    failover.run(host.watch, master, NOW_MS + 1)
    assert not any((master.in_failover, master.is_forced, master.promoted, chosen.is_promoted))


@pytest.mark.parametrize(
    ("waited", "down", "last_event"),
    [
        (180_000, "", None),
        (180_001, "", "+slave-reconf-sent-be"),
        (180_001, "chosen", None),
        (0, "other", "+failover-end"),
    ],
)
def test_reconfiguration_waits_for_reachable_replicas(host, waited, down, last_event):
    master, chosen, other = promoting(host, FailoverState.RECONF_REPLICAS, waited)
    chosen.s_down, other.s_down = down == "chosen", down == "other"
    other.reconf = Reconf.IN_PROGRESS
    failover.run(host.watch, master, NOW_MS)
    assert host.events[-1:] == ([last_event] if last_event else [])


def test_repeated_warning_is_logged_once_a_minute(host):
    for waited, count in ((0, 1), (59_999, 1), (1, 2), (-1, 3)):
        host.now += waited
        host.watch.warn_rate_limited("again")
        assert len(host.lines) == count
