"""`StackLab`: failures of servers and proxies, and their effect on clients."""

import pytest
import redis

from redislab import StackLab
from redislab.worlds.floating_ip import ARP_TIMEOUT_SECONDS

KEYS = [f"user:{n}" for n in range(999)]
FAST_STACK_OPTIONS = {"down_after_ms": 1000, "failover_timeout_ms": 5000, "shards": 2}


def outages(load, since, min_seconds=0.5):
    """Return the gaps without a reply, as (start in seconds after `since`, duration)."""
    found, last = [], since
    for each in load.answered:
        if each.ended - last > min_seconds:
            found.append((last - since, each.ended - last))
        last = max(last, each.ended)
    return found


@pytest.mark.end_to_end
def test_proxy_switches_to_a_new_master_without_dropping_clients():
    with StackLab(seed=3, **FAST_STACK_OPTIONS) as lab:
        key = next(key for key in KEYS if lab.shard_of(key) == "shard-1")
        client = lab.client(single_connection_client=True)
        client.set(key, "before")
        load = lab.load(rate=50, clients=3)
        lab.run_for(1)
        lab.kill("redis-1")
        is_repointed = lambda now: set(now.shard("shard-1").targets.values()) == {"redis-3"}  # noqa: E731
        lab.wait_until(is_repointed, timeout=30, every=0.5)
        assert lab.master("shard-1").name == "redis-3"
        # The same connection and key reach the new server, because the shard's name is hashed.
        assert client.get(key) == b"before"
        assert client.set(key, "after")
        assert lab.client("redis-3").get(key) == b"after"
        assert lab.stats()["alpha"]["client_connections"] == 4
        # These errors come from the proxy. A dropped client would see a ConnectionError.
        assert set(load.errors) <= {"Connection refused", "Connection reset by peer", "unknown"}
        # A failed script is retried with its old arguments, so it must not trust them.
        before = ["script", "shard-1", "leader", "start", "192.0.2.1", "6381", "192.0.2.1", "6379"]
        assert lab._reconfigure("sentinel-1", before) == 0
        reloads = [event.detail for event in lab.events if event.kind == "reload"]
        assert reloads == ["shard-1 is at redis-3"] * 2
        lab.restart("redis-1")
        lab.wait_until_ready()
        assert lab.client("redis-1").info("replication")["role"] == "slave"


@pytest.fixture(scope="module")
def lab_with_writer():
    """A lab with a client that writes through the virtual IP."""
    with StackLab(seed=3, replicas=0, sentinels=1, quorum=1, shards=1) as lab:
        yield lab, lab.writer(rate=10)


def test_virtual_ip_fails_over_when_a_proxy_or_its_host_dies(lab_with_writer):
    lab, load = lab_with_writer
    since = lab.now
    lab.kill("proxy-1")
    lab.run_for(6)
    assert lab.holders == ["proxy-2"]
    lab.restart("proxy-1")
    lab.run_for(8)
    assert lab.holders == [lab.holder.name] == ["proxy-1"]
    # Two failed checks, then the skew time, because its keepalived resigned.
    [(at, seconds)] = outages(load, since)
    assert at < 0.2
    assert 1 < seconds < 3.6
    since = lab.now
    lab.power_off("proxy-1")
    lab.run_for(8)
    # Three advertisement intervals and the skew time, plus the client's pending timeout.
    [(at, seconds)] = outages(load, since)
    assert 2.5 < seconds < 5
    lab.restart("proxy-1")
    lab.run_for(8)
    assert lab.holders == ["proxy-1"]


@pytest.mark.parametrize("late", [False, True])
def test_virtual_ip_split_brain_can_cause_an_outage_after_healing(lab_with_writer, late):
    lab, load = lab_with_writer
    since = lab.now
    lab.cut("proxy-1", "proxy-2")
    lab.run_for(6)
    assert lab.holders == ["proxy-1", "proxy-2"]
    acquired_at = next(each.time for each in reversed(lab.events) if each.kind == "hold")
    # If proxy-1 advertises first, proxy-2 releases the address, but no ARP announces proxy-1.
    adverts = [
        each.sent
        for each in lab.journal.messages
        if each.kind == "datagram" and each.source == "proxy-1"
    ]
    phases = {"proxy-1": adverts[-1] % 1, "proxy-2": acquired_at % 1}
    first, second = ("proxy-1", "proxy-2") if late else ("proxy-2", "proxy-1")
    gap = (phases[first] - phases[second]) % 1
    lab.run_until(int(lab.now) + 2 + phases[second] + gap / 2)
    assert not outages(load, since)
    healed = lab.now
    lab.heal()
    lab.run_for(ARP_TIMEOUT_SECONDS + 5)
    assert lab.holders == ["proxy-1"]
    assert bool(outages(load, healed)) == late
    if late:
        assert outages(load, healed)[0][1] == pytest.approx(ARP_TIMEOUT_SECONDS, abs=2)


@pytest.mark.integration
@pytest.mark.parametrize(
    "world", ["live", pytest.param("redis", marks=[pytest.mark.redis, pytest.mark.nutcracker])]
)
def test_failover_works_with_real_sockets_and_real_programs(world):
    with StackLab(world=world, seed=3, password="secret", **FAST_STACK_OPTIONS) as lab:
        load = lab.load(rate=50)
        lab.wait_until(lambda _: len(load.answered) > 20, timeout=60, every=0.5)
        # The load may miss a restart, which can fit between two of its requests.
        held = lab.client().connection_pool.get_connection()
        lab.kill("redis-1")
        is_repointed = lambda now: set(now.shard("shard-1").targets.values()) == {"redis-3"}  # noqa: E731
        lab.wait_until(is_repointed, timeout=60, every=0.5)
        # The redislab proxy reloads with the client connected; nutcracker is restarted.
        if world == "redis":
            with pytest.raises(redis.ConnectionError):
                held.can_read(timeout=60)
        else:
            held.send_command("PING")
            assert held.read_response() == b"PONG"
            assert not [each for each in load.failed if each.error.startswith("ConnectionError")]
        lab.kill("proxy-1")
        lab.wait_until(lambda now: now.holders == ("proxy-2",), timeout=60, every=0.5)
        moved = lab.now
        lab.wait_until(lambda _: load.answered[-1].sent > moved, timeout=60, every=0.5)
        load.stop()
        key = load.answered[-1].key
        assert lab.client().get(key) == lab.client(lab.master(lab.shard_of(key))).get(key)
        lab.restart("proxy-1")
        lab.restart("redis-1")
        lab.wait_until_ready(90)


def test_closed_stack_rejects_operations_but_stays_readable():
    lab = StackLab(shards=1, replicas=0, sentinels=1, quorum=1)
    lab.kill("proxy-2")
    lab.close()
    for act in (
        lambda: lab.kill("redis-1"),
        lambda: lab.restart("proxy-2"),
        lambda: lab.master("shard-1"),
        lab.snapshot,
        lab.client,
        lab.writer,
        lab.view,
    ):
        with pytest.raises(RuntimeError, match=r"^the lab is closed; create a new one"):
            act()
    assert [event.node for event in lab.events if event.kind == "kill"] == ["proxy-2"]
    assert lab.holder.name == "proxy-1"
    assert "lab.kill('proxy-2')" in lab.scenario().code()
    assert "StackLab" in repr(lab)


def test_unknown_shard_missing_sentinel_and_bad_quorum_are_reported():
    with StackLab(shards=1, replicas=0, sentinels=1, quorum=1) as lab:
        with pytest.raises(KeyError, match="unknown shard 'shard-2'; available: shard-1"):
            lab.master("shard-2")
        lab.kill("sentinel-1")
        with pytest.raises(LookupError, match="no Sentinel is reachable"):
            lab.master("shard-1")
        with pytest.warns(UserWarning, match="quorum=3 with 2 Sentinels"):
            StackLab(shards=1, replicas=0, sentinels=2, quorum=3).close()
