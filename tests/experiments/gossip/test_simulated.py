"""Compare the gossip model with simulated nodes: message rate, size and detection time."""

import pytest

from redislab import ClusterLab
from redislab.experiments.gossip import analysis
from redislab.experiments.gossip.simulated import seconds_to_fail, traffic
from redislab.worlds.base import WorldError

pytestmark = pytest.mark.end_to_end


def test_model_matches_simulated_nodes():
    nodes, timeout = 9, 2.0
    with ClusterLab(masters=nodes, replicas=0, node_timeout_ms=2000, seed=3) as lab:
        lab.run_for(timeout)
        seen = traffic(lab, 10 * timeout)
        failed = seconds_to_fail(lab, "redis-4")
        lab._world.name = "live"
        with pytest.raises(WorldError, match="tracing every message requires 'sim'"):
            traffic(lab, 1)
    model = analysis.traffic(nodes, timeout, seconds=10 * timeout)
    assert seen.pings == pytest.approx(seen.pongs, abs=nodes)
    assert seen.messages_per_node == pytest.approx(model.messages_per_node, rel=0.1)
    # Occasionally a node's random sample yields no new node for the last gossip entry.
    size = seen.bytes / (seen.pings + seen.pongs)
    assert size == pytest.approx(analysis.message_bytes(nodes), rel=0.01)
    # Both depend on when the node was last pinged.
    times = [analysis.detection(nodes, timeout, seed=seed).failed for seed in range(20)]
    assert min(times) - 0.2 <= failed <= max(times) + 0.2
