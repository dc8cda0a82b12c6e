"""The rules of the gossip model: pings, trusted pong times, discovery, PFAIL and FAIL."""

import pytest

from redislab.experiments.gossip.model import add_node, make_bus, run, silence, step, wake


def warmed_up_bus(nodes, timeout, **options):
    bus = make_bus(nodes, timeout, **options)
    run(bus, timeout)
    return bus


def known_node_pairs(bus):
    return [(node, other) for node in bus.nodes for other in node.known if other != node.number]


def events_of(bus, kind):
    return [event for event in bus.events if event.kind == kind]


@pytest.mark.parametrize("trusts", [True, False])
def test_pong_age_never_exceeds_half_the_timeout_plus_a_tick(trusts):
    bus = warmed_up_bus(9, 3.0, trust_gossip=trusts)
    for _ in range(60):
        step(bus)
        assert (
            max(bus.now - node.pongs[other] for node, other in known_node_pairs(bus)) <= 1.5 + 0.2
        )


def test_gossiped_pong_times_are_whole_seconds():
    bus = warmed_up_bus(12, 10.0)
    gossiped = [
        (node, other) for node, other in known_node_pairs(bus) if node.source[other] != node.number
    ]
    assert len(gossiped) > 20
    for node, other in gossiped:
        assert node.pongs[other] == int(node.pongs[other])
        # The gossiping node received the pong itself, or learned of it through gossip.
        assert node.pongs[other] <= max(
            peer.pongs[other] for peer in bus.nodes if peer.knows[other]
        )
    untrusting = warmed_up_bus(12, 10.0, trust_gossip=False)
    assert untrusting.believed == 0
    assert all(node.source[other] == node.number for node, other in known_node_pairs(untrusting))


def test_message_log_matches_the_counters():
    bus = warmed_up_bus(7, 2.0)
    bus.sent, pings, pongs = [], bus.pings, bus.pongs
    silence(bus, 3)
    run(bus, 1.5)
    assert len(bus.sent) == bus.pings - pings
    assert sum(message.answered for message in bus.sent) == bus.pongs - pongs
    unanswered = [message for message in bus.sent if not message.answered]
    # Each other node pings once, and not again until it gets a pong.
    assert {message.sender for message in unanswered} <= {0, 1, 2, 4, 5, 6}
    assert len({message.sender for message in unanswered}) == len(unanswered)
    assert {message.reason for message in bus.sent} <= {"random", "due"}


def test_new_node_is_discovered_through_gossip():
    bus = warmed_up_bus(15, 4.0)
    new = add_node(bus, known_to=4)
    assert [node.number for node in bus.nodes if node.knows[new]] == [4, new]
    run(bus, 30)
    assert all(node.knows[other] for node in bus.nodes for other in range(16))
    # A node gossips about the new one only after discovering it.
    discovered_at = {}
    for event in events_of(bus, "hears"):
        if event.about == new:
            assert event.node == 4 or discovered_at[event.source] <= event.time
            discovered_at[event.node] = event.time
    assert sorted(discovered_at) == list(range(15))
    # The new node has received a pong from every node that it knows.
    assert all(bus.now - bus.nodes[new].pongs[other] < 3 for other in range(15))


def test_fail_needs_a_majority_and_is_broadcast_at_once():
    bus = warmed_up_bus(9, 2.0)
    silence(bus, 8)
    began = bus.now
    run(bus, 6)
    fail_events = events_of(bus, "fail")
    broadcaster = next(event for event in fail_events if event.node == event.source)
    assert {(event.time, event.source) for event in fail_events} == {
        (broadcaster.time, broadcaster.node)
    }
    assert sorted(event.node for event in fail_events) == list(range(8))
    before = [event for event in events_of(bus, "fail?") if event.time <= broadcaster.time]
    assert len(before) >= 5
    assert broadcaster.node in {event.node for event in before}
    # Up to half a timeout until the ping, and a full timeout until it expires.
    assert all(2.0 <= event.time - began <= 3.3 for event in before)
    assert all(8 in node.failed and 8 not in node.suspects for node in bus.nodes[:8])


def test_minority_flags_pfail_but_never_fail():
    bus = warmed_up_bus(7, 1.0)
    for number in (3, 4, 5, 6):
        silence(bus, number)
    run(bus, 8)
    assert events_of(bus, "fail") == []
    assert all(sorted(node.suspects) == [3, 4, 5, 6] for node in bus.nodes[:3])


def test_pfail_clears_at_once_but_fail_only_after_two_timeouts():
    bus = warmed_up_bus(6, 2.0)
    silence(bus, 5)
    while not events_of(bus, "fail?"):
        step(bus)
    wake(bus, 5)
    run(bus, 6)
    assert events_of(bus, "fail") == []
    suspecting = {event.node for event in events_of(bus, "fail?")}
    assert {event.node for event in events_of(bus, "well")} == suspecting
    assert not any(node.suspects or node.pinged for node in bus.nodes)

    silence(bus, 5)
    while not events_of(bus, "fail"):
        step(bus)
    failed_at = bus.now
    wake(bus, 5)
    run(bus, 3.5)
    assert all(5 in node.failed for node in bus.nodes[:5])
    run(bus, 4)
    assert not any(node.failed for node in bus.nodes)
    assert (
        min(event.time for event in events_of(bus, "well") if event.time > failed_at)
        > failed_at + 4 - 0.1
    )


def test_bus_becomes_healthy_again_after_a_disturbance():
    bus = warmed_up_bus(6, 2.0)
    add_node(bus)
    silence(bus, 2)
    run(bus, 1)
    assert not bus.healthy
    wake(bus, 2)
    run(bus, 10)
    assert bus.healthy
    assert max(bus.now - node.pongs[other] for node, other in known_node_pairs(bus)) <= 1.2
