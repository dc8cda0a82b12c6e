"""The suggestions and controls of the replication and Sentinel lessons follow the lab's state."""

import pytest

from redislab import ReplicationLab, SentinelLab
from redislab.lessons.sentinel import manual_failover
from redislab.views import StaleReadMeter
from redislab.views.resume import resume_recording

LOOK = "INFO replication"


def offered(view):
    return [(node, line) for node, line, _ in view.describe_controls()["cli"]["offered"]]


@pytest.mark.end_to_end
def test_second_manual_failover_is_guided_to_the_servers_that_are_left():
    recorded, _ = manual_failover.opening_view(1)
    with recorded.lab:
        view = resume_recording(recorded.recording)
    with view.lab as lab:
        watch = view.watch
        incident = watch.begin(behind="redis-6379")
        assert incident.master == "redis-6380"
        looks = [("redis-6379", LOOK), ("redis-6381", LOOK)]
        assert offered(view) == looks
        watch.look()
        assert offered(view) == [*looks, ("redis-6381", "REPLICAOF NO ONE")]
        watch.promote("redis-6381")
        follow = f"REPLICAOF {lab.nodes['redis-6381'].host} 6381"
        assert offered(view) == [("redis-6381", LOOK), ("redis-6379", follow)]
        watch.follow("redis-6379", "redis-6381")
        assert offered(view) == [("redis-6381", LOOK)]


@pytest.mark.end_to_end
def test_suggestions_move_from_dead_nodes_to_their_successors():
    with SentinelLab(seed=1, down_after_ms=1000) as lab:
        view = lab.view()
        view.suggest(("redis-1", "ROLE"), ("sentinel-1", "PING"))
        view.watch.kill("sentinel-1")
        view.watch.kill("redis-1")
        assert offered(view) == [("sentinel-2", "PING")]
        lab.wait_until(lambda now: now.master_name != "redis-1", 30)
        view.watch.sample()
        assert offered(view) == [(lab.master.name, "ROLE"), ("sentinel-2", "PING")]


@pytest.mark.parametrize(("lag", "rate"), [(0.2, 5), (0.03, 7.5)])
def test_stale_read_sliders_show_the_latest_run(lag, rate):
    with ReplicationLab(seed=1, replicas=1) as lab:
        meter = StaleReadMeter(lab, seconds=0.2, keys=2)
        meter.measure(lag, rate)
        assert (meter.panel["lag"].value, meter.panel["writes to a key"].value) == (lag, rate)
