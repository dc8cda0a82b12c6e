"""The Sentinel parameter sweeps: their measurements and their timeouts."""

from math import exp
from statistics import mean

import pytest

from redislab import SentinelLab
from redislab.experiments.sentinel_tuning import (
    count_concurrent_sdowns,
    measure_failover,
    measure_replica_resync,
    sweep_failover_times,
    sweep_leader_failures,
)


@pytest.mark.end_to_end
def test_failover_milestones_are_in_order():
    found = sweep_failover_times((1000, 4000), (1, 2))
    assert [each.down_after_ms for each in found] == [1000, 1000, 4000, 4000]
    for each in found:
        milestones = [each.noticed, each.agreed, each.elected, each.promoted, each.switched]
        assert milestones == sorted(milestones)
        assert each.switched <= each.served < each.down_after_ms / 1000 + 3
        # The kernel refuses connections to a killed server, so the timeout starts at once.
        assert 0 <= each.noticed - each.down_after_ms / 1000 < 0.3
    assert found == sweep_failover_times((1000, 4000), (1, 2))


@pytest.mark.end_to_end
def test_hung_master_is_detected_up_to_a_second_later_than_a_killed_one():
    killed = sweep_failover_times((2000,), range(4))
    hung = sweep_failover_times((2000,), range(4), hangs=True)
    assert all(2.0 <= each.noticed < 3.3 for each in hung)
    assert mean(each.noticed for each in hung) > mean(each.noticed for each in killed) + 0.2


@pytest.mark.end_to_end
def test_a_leader_that_dies_costs_twice_the_failover_timeout():
    for setting, found in zip((5_000, 20_000), sweep_leader_failures((5_000, 20_000)), strict=True):
        assert 2 * setting / 1000 < found.elected - found.agreed < 2 * setting / 1000 + 2


@pytest.mark.end_to_end
def test_failover_without_a_replica_times_out():
    quick = {"down_after_ms": 1000, "failover_timeout_ms": 3000}
    with (
        SentinelLab(replicas=0, sentinels=1, quorum=1, **quick) as lab,
        pytest.raises(TimeoutError, match="no failover has completed"),
    ):
        measure_failover(lab)


@pytest.mark.end_to_end
@pytest.mark.parametrize("parallel_syncs", [1, 3])
def test_parallel_syncs_limits_the_unavailable_replicas(parallel_syncs):
    resync = measure_replica_resync(parallel_syncs, replicas=3)
    assert max(resync.away) == parallel_syncs
    assert (resync.away[0], resync.away[-1]) == (0, 0)
    unavailable_seconds = sum(resync.away) / len(resync.away) * resync.times[-1]
    assert unavailable_seconds == pytest.approx(3 * 1.0, rel=0.3)  # each is down for one full sync


@pytest.mark.end_to_end
def test_stalls_cause_concurrent_sdowns_but_independent_link_faults_rarely_do():
    stalls = count_concurrent_sdowns("stalls", 30, seed=1)
    links = count_concurrent_sdowns("all links", 30, calm_seconds=10.0, seed=1)
    # A stall lasts 1.5 s on average. It is detected if it outlasts the wait for the next PING,
    # which is up to a second, by another second. Then all Sentinels usually detect it.
    detected = exp(-1 / 1.5) * 1.5 * (1 - exp(-1 / 1.5))
    assert stalls[0] == pytest.approx(30 * detected, abs=4)
    assert stalls[2] >= 0.7 * stalls[0]
    assert links[0] > 5
    assert links[2] <= links[1] <= 0.4 * links[0]


def test_resync_longer_than_watch_seconds_raises_a_timeout():
    with pytest.raises(TimeoutError, match=r"watch_seconds=0\.01"):
        measure_replica_resync(1, replicas=1, watch_seconds=0.01)
