"""The rules of the gossip model: pings, trusted pong times, discovery, PFAIL and FAIL."""

import pytest

from redislab.labs.busmodel import add, make_bus, run, silence, step, wake


def settled(nodes, timeout, **options):
    bus = make_bus(nodes, timeout, **options)
    run(bus, timeout)
    return bus


def pairs(bus):
    return [(node, other) for node in bus.nodes for other in node.known if other != node.number]


def of(bus, what):
    return [event for event in bus.events if event.what == what]


@pytest.mark.parametrize("trusts", [True, False])
def test_nobody_is_out_of_touch_for_longer_than_half_a_timeout_and_a_look(trusts):
    bus = settled(9, 3.0, trusts=trusts)
    for _ in range(60):
        step(bus)
        assert max(bus.now - node.pongs[other] for node, other in pairs(bus)) <= 1.5 + 0.2


def test_a_pong_is_had_to_the_tenth_and_believed_in_whole_seconds():
    bus = settled(12, 10.0)
    told = [(node, other) for node, other in pairs(bus) if node.source[other] != node.number]
    assert len(told) > 20
    for node, other in told:
        assert node.pongs[other] == int(node.pongs[other])
        # The gossiping node received the pong itself, or learned of it through gossip.
        assert node.pongs[other] <= max(one.pongs[other] for one in bus.nodes if one.knows[other])
    doubting = settled(12, 10.0, trusts=False)
    assert doubting.believed == 0
    assert all(node.source[other] == node.number for node, other in pairs(doubting))


def test_what_was_sent_is_what_was_counted():
    bus = settled(7, 2.0)
    bus.sent, pings, pongs = [], bus.pings, bus.pongs
    silence(bus, 3)
    run(bus, 1.5)
    assert len(bus.sent) == bus.pings - pings
    assert sum(one.answered for one in bus.sent) == bus.pongs - pongs
    unanswered = [one for one in bus.sent if not one.answered]
    # Each other node pings once, and not again until it gets a pong.
    assert {one.sender for one in unanswered} <= {0, 1, 2, 4, 5, 6}
    assert len({one.sender for one in unanswered}) == len(unanswered)
    assert {one.why for one in bus.sent} <= {"random", "due"}


def test_a_new_node_is_told_of_by_those_who_know_it():
    bus = settled(15, 4.0)
    new = add(bus, known_to=4)
    assert [node.number for node in bus.nodes if node.knows[new]] == [4, new]
    run(bus, 30)
    assert all(node.knows[other] for node in bus.nodes for other in range(16))
    # A node gossips about the new one only after discovering it.
    heard = {}
    for event in of(bus, "hears"):
        if event.about == new:
            assert event.node == 4 or heard[event.source] <= event.time
            heard[event.node] = event.time
    assert sorted(heard) == list(range(15))
    # The new node has received a pong from every node that it knows.
    assert all(bus.now - bus.nodes[new].pongs[other] < 3 for other in range(15))


def test_a_verdict_takes_a_majority_and_goes_to_everybody_at_once():
    bus = settled(9, 2.0)
    silence(bus, 8)
    began = bus.now
    run(bus, 6)
    verdicts = of(bus, "fail")
    judge = next(event for event in verdicts if event.node == event.source)
    assert {(event.time, event.source) for event in verdicts} == {(judge.time, judge.node)}
    assert sorted(event.node for event in verdicts) == list(range(8))
    before = [event for event in of(bus, "fail?") if event.time <= judge.time]
    assert len(before) >= 5
    assert judge.node in {event.node for event in before}
    # Up to half a timeout until the ping, and a full timeout until it expires.
    assert all(2.0 <= event.time - began <= 3.3 for event in before)
    assert all(8 in node.failed and 8 not in node.suspects for node in bus.nodes[:8])


def test_a_minority_suspects_and_comes_to_no_verdict():
    bus = settled(7, 1.0)
    for number in (3, 4, 5, 6):
        silence(bus, number)
    run(bus, 8)
    assert of(bus, "fail") == []
    assert all(sorted(node.suspects) == [3, 4, 5, 6] for node in bus.nodes[:3])


def test_who_talks_again_before_the_verdict_is_well_and_after_it_only_two_timeouts_later():
    bus = settled(6, 2.0)
    silence(bus, 5)
    while not of(bus, "fail?"):
        step(bus)
    wake(bus, 5)
    run(bus, 6)
    assert of(bus, "fail") == []
    suspecting = {event.node for event in of(bus, "fail?")}
    assert {event.node for event in of(bus, "well")} == suspecting
    assert not any(node.suspects or node.pinged for node in bus.nodes)

    silence(bus, 5)
    while not of(bus, "fail"):
        step(bus)
    verdict = bus.now
    wake(bus, 5)
    run(bus, 3.5)
    assert all(5 in node.failed for node in bus.nodes[:5])
    run(bus, 4)
    assert not any(node.failed for node in bus.nodes)
    assert min(event.time for event in of(bus, "well") if event.time > verdict) > verdict + 4 - 0.1


def test_a_bus_that_was_disturbed_comes_to_rest():
    bus = settled(6, 2.0)
    add(bus)
    silence(bus, 2)
    run(bus, 1)
    assert not bus.calm
    wake(bus, 2)
    run(bus, 10)
    assert bus.calm
    assert max(bus.now - node.pongs[other] for node, other in pairs(bus)) <= 1.2
