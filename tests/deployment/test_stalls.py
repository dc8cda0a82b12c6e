"""A stall of the test's process, or of a Sentinel, doesn't break a later fault."""

import os
import signal
import time

import pytest
import redis

from redislab import SentinelLab
from redislab.deployment import Deployment
from redislab.deployment.topologies import with_defaults
from redislab.worlds.real.running_clock import RunningClock
from tests.waiting import until

STALL_SECONDS = 2.2  # TILT begins at 2


def is_in_tilt(lab):
    return lab.roles.info("sentinel-1")["sentinel_tilt"] == 1


def test_a_sentinels_clock_skips_a_stall_but_not_a_fault():
    times = iter([100.0, 100.1, 105.1, 105.2, 110.2, 110.3])
    clock = RunningClock(times.__next__)
    assert [clock(), clock()] == pytest.approx([100.1, 100.4])
    clock.set_paused(is_paused=True)
    clock.set_paused(is_paused=False)
    assert clock() == pytest.approx(105.6)


@pytest.mark.integration
def test_a_stall_of_the_servers_thread_causes_no_tilt_and_a_frozen_sentinel_does():
    with Deployment(down_after_ms=1500) as deployment:
        lab, faults = deployment.lab, deployment.faults
        lab.backend.background().run_callback(lambda: time.sleep(STALL_SECONDS))
        with faults.freeze():  # which Sentinel has to notice by itself
            until(lambda: faults.masters() == ["redis-2"])
        assert "+tilt" not in lab.log("sentinel-1")
        faults.heal()

        with faults.freeze("sentinel-1"):
            lab.run_for(STALL_SECONDS)
        until(lambda: is_in_tilt(lab))
        assert "+tilt" in lab.log("sentinel-1")
        with faults.latency(0):
            assert is_in_tilt(lab)
        faults.failover()
        assert faults.masters() == ["redis-1"]


@pytest.mark.integration
@pytest.mark.redis
def test_a_real_sentinel_that_has_stalled_acts_in_the_same_test_and_in_the_next():
    def stall():
        process = deployment.lab.backend.process_id("sentinel-1")
        os.kill(process, signal.SIGSTOP)
        time.sleep(STALL_SECONDS)
        os.kill(process, signal.SIGCONT)
        until(lambda: is_in_tilt(deployment.lab))

    with Deployment(world="redis", down_after_ms=1500) as deployment:
        stall()
        deployment.reset()
        assert not is_in_tilt(deployment.lab)
        stall()
        with deployment.faults.freeze():
            assert not is_in_tilt(deployment.lab)
            until(lambda: deployment.faults.masters() == ["redis-2"])
        with redis.from_url(deployment.url) as client:
            assert client.set("k", 1)


@pytest.mark.integration
@pytest.mark.redis
def test_a_real_cluster_works_after_a_stall_of_the_relays_and_a_reset():
    with Deployment("cluster", "redis", replicas=0) as deployment:
        until(lambda: deployment.is_calm)
        deployment.lab.backend.background().run_callback(lambda: time.sleep(STALL_SECONDS))
        deployment.reset()
        client = redis.RedisCluster.from_url(deployment.url)
        try:
            states = client.cluster_info(target_nodes="primaries")
        finally:
            client.disconnect_connection_pools()  # `close` leaves those of `from_url` open
        assert {each["cluster_state"] for each in states.values()} == {"ok"}
        assert deployment.is_calm


@pytest.mark.end_to_end
@pytest.mark.parametrize("cause", ["TILT", "0 of 1 run", "-failover-abort-no-good-slave"])
def test_a_failover_that_times_out_names_the_cause(cause):
    with SentinelLab(**with_defaults("sentinel", {})) as lab:
        if cause == "TILT":
            for seconds in range(0, 140, 20):
                lab.after(seconds, lab.jump, "sentinel-1", -1)
            lab.run_for(1)
        elif cause == "0 of 1 run":
            lab.kill("sentinel-1")
        else:
            lab.cut("sentinel-1", "redis-2")
            lab.run_for(5)
        with pytest.raises(TimeoutError, match=f"did not replace redis-1. .*{cause}"):
            lab.faults.failover()
