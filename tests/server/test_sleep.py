"""A node wakes from DEBUG SLEEP even if its timer fires early, as uvloop's do."""

from itertools import chain, repeat

import pytest

from redislab.server.configuration.config import Config
from redislab.server.main import environment
from redislab.server.node import Node


@pytest.mark.parametrize("early_readings", range(5))
def test_node_wakes_whichever_reading_of_the_clock_is_the_first_after_the_sleep(early_readings):
    node, timers = Node(Config(), environment(lambda _: None, "node")), []
    node.call_later = lambda _seconds, call: timers.append(call)
    node.loop_time = lambda: 0.0
    node.sleep(1.0)
    node.loop_time = chain(repeat(0.9995, early_readings), repeat(1.0005)).__next__
    while timers:
        timers.pop()()
    assert not node.asleep
