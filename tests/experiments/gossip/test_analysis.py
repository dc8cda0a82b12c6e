"""Tests of the cluster bus model's estimates: message size, traffic, detection and discovery."""

import pytest

from redislab.experiments.gossip import analysis
from redislab.experiments.gossip.model import step


@pytest.mark.parametrize(
    ("nodes", "entries"), [(2, 0), (3, 1), (4, 2), (5, 3), (6, 3), (39, 3), (40, 4), (1000, 100)]
)
def test_message_gossips_about_a_tenth_of_the_nodes_and_at_least_three(nodes, entries):
    assert analysis.gossip_entry_count(nodes) == entries
    assert analysis.message_bytes(nodes) == 2256 + 104 * entries


def test_traffic_depends_only_on_the_seed():
    first, same_seed, other_seed = (analysis.traffic(20, 2, seed=seed) for seed in (1, 1, 2))
    assert first == same_seed
    assert first != other_seed


def test_two_nodes_ping_once_per_second_with_a_long_timeout():
    counted = analysis.traffic(2, 15)
    assert counted.pings == 2 * 15
    assert counted.messages_per_node == 2
    assert counted.bytes_per_node == 2 * 2256
    assert counted.bytes_per_second == 2 * counted.bytes_per_node


def test_single_node_bus_is_rejected():
    with pytest.raises(ValueError, match="at least two nodes"):
        analysis.traffic(1)


@pytest.mark.parametrize("nodes", [10, 40])
@pytest.mark.parametrize("timeout", [1, 2, 5, 15])
def test_traffic_stays_within_its_theoretical_bounds(nodes, timeout):
    trusting = analysis.traffic(nodes, timeout)
    untrusting = analysis.traffic(nodes, timeout, trust_gossip=False)
    upper_bound = analysis.max_messages_per_node(nodes, timeout)
    assert 2 <= trusting.messages_per_node <= untrusting.messages_per_node * 1.02
    # A random ping replaces one that would have become due: about a tenth at these sizes.
    assert 0.55 * upper_bound < untrusting.messages_per_node <= upper_bound
    assert untrusting.believed == 0


@pytest.mark.end_to_end
def test_trusting_gossip_saves_more_pings_in_larger_clusters():
    saved = {
        nodes: analysis.traffic(nodes, trust_gossip=False).pings / analysis.traffic(nodes).pings
        for nodes in (12, 50, 100)
    }
    assert saved[12] < saved[50] < saved[100]
    assert saved[100] > 2


@pytest.mark.end_to_end
@pytest.mark.parametrize("nodes", [6, 30, 100])
def test_detection_takes_about_one_and_a_half_timeouts_for_any_cluster_size(nodes):
    for seed in range(3):
        found = analysis.detection(nodes, 5, seed=seed)
        assert 5 <= found.first_suspected <= found.last_suspected
        # Half a timeout until the last ping, a timeout, and some messages.
        assert 5 <= found.failed <= 5 * 1.5 + 1.5
        assert found.first_suspected <= found.failed


def test_fail_in_a_three_node_cluster_needs_both_survivors():
    found = analysis.detection(3, 2)
    assert found.failed >= found.last_suspected


def test_every_node_discovers_a_new_node_starting_with_the_seed_node():
    times = analysis.discovery_times(30, 5)
    assert len(times) == 30
    assert times == sorted(times)
    assert times[0] == 0
    assert 0 < times[-1] < 30


def test_warmed_up_buses_are_independent_copies():
    one, other = (analysis.warmed_up_bus(5, 2, seed=3) for _ in range(2))
    moment = other.now
    step(one)
    assert one.now > other.now == moment
    assert one.nodes[0].pongs is not other.nodes[0].pongs
    step(other)
    assert other.nodes == one.nodes
