"""Network partitions: reachability between the sides is the same in every world."""

import pytest
import redis

from redislab import ReplicationLab, SentinelLab
from redislab.labs.core.network import partition_sides
from tests.servers import WORLDS

# Timeouts of the WAIT command: a short one that may expire, and a long one that should not.
WAIT_MS = 400
LONG_WAIT_MS = 20_000


def assert_reachable(lab, at, expected):
    """Assert that a client on a host gets replies from exactly the expected nodes."""
    found = []
    for name in lab.nodes:
        seconds = 10 if name in expected else 0.3
        client = lab.client(name, at=at, socket_timeout=seconds, socket_connect_timeout=seconds)
        try:
            client.ping()
        except redis.TimeoutError, redis.ConnectionError:
            continue
        found.append(name)
    assert found == expected


def acknowledging_replicas(lab, at_least):
    """Write from the observer host, and return the number of replicas that acknowledge it.

    Reachable replicas get extra time, because the machine may be busy.
    """
    master = lab.client(next(iter(lab.nodes)), at="observer")
    master.incr("writes")
    master.execute_command("WAIT", at_least, LONG_WAIT_MS)
    return master.execute_command("WAIT", 2, WAIT_MS)


@pytest.mark.parametrize("world", WORLDS)
def test_nothing_crosses_a_partition_until_it_is_healed(world):
    with ReplicationLab(world, replicas=2, seed=7) as lab:
        one, two, three = names = list(lab.nodes)
        lab.client(two, at="elsewhere")
        assert acknowledging_replicas(lab, 2) == 2
        lab.partition([lab.find(one), two, "client"], [three], between="elsewhere")
        assert acknowledging_replicas(lab, 1) == 1
        assert_reachable(lab, "client", [one, two])
        assert_reachable(lab, "elsewhere", names)
        assert set(lab.snapshot().cuts) == {
            link for name in (one, two, "client") for link in ((name, three), (three, name))
        }
        lab.heal()
        assert not lab.cuts
        assert_reachable(lab, "client", names)
        lab.wait_until_ready()
        assert acknowledging_replicas(lab, 2) == 2
        # The hosts that are not listed form one more side.
        lab.partition(two)
        assert acknowledging_replicas(lab, 1) == 1
        for host in ("client", "elsewhere"):
            assert_reachable(lab, host, [one, three])
        details = [event.detail for event in lab.events if event.kind == "partition"]
        assert details == [f"{three} | the others", f"{two} | the others"]
        assert "cut" not in {event.kind for event in lab.events}


@pytest.mark.parametrize("world", WORLDS)
def test_invalid_partition_cuts_nothing(world):
    with ReplicationLab(world, replicas=1, seed=7) as lab:
        one, two = lab.nodes
        with pytest.raises(ValueError, match="no host 'redis-9'; available: cl"):
            lab.partition([one], ["redis-9"])
        with pytest.raises(ValueError, match=f"{one} appears more than once in the partition"):
            lab.partition([one, "client"], [two, one])
        with pytest.raises(ValueError, match="client appears more than once"):
            lab.partition(["client"], between=["client"])
        with pytest.raises(ValueError, match="no host 'observer'"):
            lab.partition(["observer"])
        assert not lab.cuts
        assert_reachable(lab, "client", [one, two])


HOSTS = ("client", "a", "b", "c", "d")


@pytest.mark.parametrize(
    ("sides", "between", "expected"),
    [
        ([["a", "client"]], (), [["a", "client"], ["b", "c", "d"]]),
        ([["a"], ["b"]], (), [["a"], ["b"], ["client", "c", "d"]]),
        ([["a"], "b"], ["client"], [["a"], ["b"], ["c", "d"]]),
        ([["a", "a"], ["b", "c", "d", "client"]], (), [["a"], ["b", "c", "d", "client"], []]),
        ([], (), [list(HOSTS)]),
        ([[], iter(["d"])], "c", [[], ["d"], ["client", "a", "b"]]),
    ],
)
def test_every_host_is_on_one_side(sides, between, expected):
    assert partition_sides(HOSTS, sides, between) == expected


@pytest.mark.end_to_end
def test_sentinel_minority_cannot_fail_over():
    quick = {"down_after_ms": 1000, "failover_timeout_ms": 6000}
    with SentinelLab(seed=7, **quick) as lab:
        lab.partition(["redis-1", "redis-2", "sentinel-1", "sentinel-2"])
        lab.run_for(10)
        assert "+odown" not in {event.kind for event in lab.log_events()}
        lab.heal()
        lab.wait_until_ready()
        lab.partition(["redis-1", "sentinel-1"])
        lab.run_for(10)
        assert {each.master for each in lab.snapshot().sentinels[1:]} < {"redis-2", "redis-3"}
        assert lab.snapshot().sentinel("sentinel-1").master == "redis-1"
