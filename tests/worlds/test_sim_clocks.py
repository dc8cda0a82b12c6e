"""Simulated host clocks that drift or jump."""

from random import Random

import pytest

from redislab import ClusterLab, SentinelLab, SingleLab
from redislab.worlds.base import MAX_CLUSTER_JUMP_AHEAD, MAX_JUMP_AHEAD, MAX_JUMP_BACK
from redislab.worlds.sim.hosts import HostClock
from redislab.worlds.sim.world import EPOCH


def test_who_waits_again_for_the_rest_of_a_time_comes_to_its_end():
    random = Random(1)
    for _ in range(2000):
        clock, now = HostClock(), random.uniform(0, 600)
        clock.adjust(now, rate=random.uniform(0.95, 1.05), jump=random.uniform(-60, 60))
        due = clock.local(now) + random.uniform(0, 10)
        now = clock.due(due, clock.due(due, now))
        assert 0 <= clock.local(now) - due < 1e-6


def test_a_node_starts_on_a_clock_that_was_set_back_before_the_beginning():
    with SingleLab(world="sim") as lab:
        (node,) = lab.nodes
        lab.kill(node)
        lab.jump(node, -60)
        lab.restart(node)
        assert lab.client(socket_timeout=1).ping()


@pytest.mark.parametrize("ahead", [True, False])
@pytest.mark.parametrize("make", [SingleLab, SentinelLab, ClusterLab])
def test_nodes_run_at_the_limit_of_jumps_and_no_jump_passes_it(make, ahead, caplog):
    furthest = MAX_CLUSTER_JUMP_AHEAD if make is ClusterLab else MAX_JUMP_AHEAD
    limit = furthest if ahead else -MAX_JUMP_BACK
    with make() as lab:
        first, last = lab.find(), list(lab.nodes)[-1]
        for node in sorted({first.name, last}):
            lab.jump(node, limit)
        for seconds in (limit / 1e6, limit * 1e9, limit * 10**400):
            with pytest.raises(ValueError, match="add up to at most"):
                lab.jump(first, seconds)
        lab.run_for(2)
        lab.restart(first)
        lab.run_for(1)
        assert lab.client(first).time()[0] == pytest.approx(EPOCH + limit + lab.now, abs=2)
    assert not caplog.records
