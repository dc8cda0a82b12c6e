"""Clocks of hosts that run fast, slow, or were set."""

from random import Random

from redislab import SingleLab
from redislab.worlds.sim.hosts import HostClock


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
