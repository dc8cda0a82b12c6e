"""Compare the gossip model with simulated nodes: message rate, size and detection time."""

from collections import Counter

import pytest

from redislab import ClusterLab
from redislab.experiments.gossip import analysis
from redislab.wire.bus import BusReader, MessageType
from redislab.worlds.sim.journal import Message

pytestmark = pytest.mark.end_to_end


def traffic(lab, seconds):
    began = lab.now
    lab.run_for(seconds)
    sent = [
        raw
        for each in lab.journal
        if isinstance(each, Message) and each.sent >= began and each.kind == "data"
        if each.source in lab.nodes and each.data.startswith(b"RCmb")
        for raw in BusReader().feed(each.data)
    ]
    types = Counter(int.from_bytes(raw[12:14], "big") for raw in sent)
    pings, pongs, size = types[MessageType.PING], types[MessageType.PONG], sum(map(len, sent))
    return analysis.Traffic(len(lab.nodes), lab.node_timeout, seconds, pings, pongs, size)


def seconds_to_fail(lab, name):
    def agreed():
        return [each for each in lab.log_events() if (each.kind, each.detail) == ("failed", name)]

    began = lab.now
    lab.partition([name])
    lab.wait_until(lambda _: agreed(), timeout=6 * lab.node_timeout, every=0.1)
    return min(each.time for each in agreed()) - began


def test_model_matches_simulated_nodes():
    nodes, timeout = 9, 2.0
    with ClusterLab(masters=nodes, replicas=0, node_timeout_ms=2000, seed=3) as lab:
        lab.run_for(timeout)
        seen = traffic(lab, 10 * timeout)
        failed = seconds_to_fail(lab, "redis-4")
    model = analysis.traffic(nodes, timeout, seconds=10 * timeout)
    assert seen.pings == pytest.approx(seen.pongs, abs=nodes)
    assert seen.messages_per_node == pytest.approx(model.messages_per_node, rel=0.1)
    # Occasionally a node's random sample yields no new node for the last gossip entry.
    size = seen.bytes / (seen.pings + seen.pongs)
    assert size == pytest.approx(analysis.message_bytes(nodes), rel=0.01)
    # Both depend on when the node was last pinged.
    times = [analysis.detection(nodes, timeout, seed=seed).failed for seed in range(20)]
    assert min(times) - 0.2 <= failed <= max(times) + 0.2
