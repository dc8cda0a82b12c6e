"""Simulated host clocks that drift or jump."""

from random import Random

import pytest

from redislab import ClusterLab, SentinelLab, SingleLab
from redislab.worlds.base import MAX_CLOCK_JUMP_AHEAD, MAX_CLOCK_JUMP_BACK, MAX_CLUSTER_JUMP_AHEAD
from redislab.worlds.sim.hosts import HostClock
from redislab.worlds.sim.world import EPOCH


def test_waiting_for_the_remaining_time_reaches_the_deadline():
    random = Random(1)
    for _ in range(2000):
        clock, now = HostClock(), random.uniform(0, 600)
        clock.adjust(now, rate=random.uniform(0.95, 1.05), jump=random.uniform(-60, 60))
        due = clock.to_local(now) + random.uniform(0, 10)
        now = clock.timer_deadline(due, clock.timer_deadline(due, now))
        assert 0 <= clock.to_local(now) - due < 1e-6


def test_node_starts_with_its_clock_set_before_the_lab_began():
    with SingleLab(world="sim") as lab:
        (node,) = lab.nodes
        lab.kill(node)
        lab.jump(node, -60)
        lab.restart(node)
        assert lab.client(socket_timeout=1).ping()


@pytest.mark.parametrize("ahead", [True, False])
@pytest.mark.parametrize("make", [SingleLab, SentinelLab, ClusterLab])
def test_nodes_run_at_the_jump_limit_and_larger_jumps_are_rejected(make, ahead, caplog):
    furthest = MAX_CLUSTER_JUMP_AHEAD if make is ClusterLab else MAX_CLOCK_JUMP_AHEAD
    limit = furthest if ahead else -MAX_CLOCK_JUMP_BACK
    with make() as lab:
        first, last = lab.find(), list(lab.nodes)[-1]
        for node in sorted({first.name, last}):
            lab.jump(node, limit)
        for seconds in (limit / 1e6, limit * 1e9, limit * 10**400):
            with pytest.raises(ValueError, match="total jumps are limited to"):
                lab.jump(first, seconds)
        lab.run_for(2)
        lab.restart(first)
        lab.run_for(1)
        assert lab.client(first).time()[0] == pytest.approx(EPOCH + limit + lab.now, abs=2)
    assert not caplog.records
