"""Tests of the state machine by which the proxy ejects a failing server from its pool."""

from redislab.ring.proxy.ejection import TRANSITIONS, Action, Event, Health, State


def test_every_possible_state_and_event_has_a_rule() -> None:
    lines = {(rule.state, rule.event) for rule in TRANSITIONS}
    assert len(lines) == len(TRANSITIONS)
    # A live server has no retry timer.
    every = {(state, event) for state in State for event in Event}
    assert every - lines == {(State.LIVE, Event.TIME_UP)}


def test_only_eject_and_return_change_the_state() -> None:
    for rule in TRANSITIONS:
        if Action.EJECT in rule.actions:
            assert rule.leads_to is State.EJECTED
        elif Action.RETURN in rule.actions:
            assert rule.leads_to is State.LIVE
        else:
            assert rule.leads_to is rule.state


def test_only_consecutive_failures_eject() -> None:
    health = Health(3)
    for event in (Event.FAILURE, Event.FAILURE, Event.REPLY, Event.FAILURE, Event.FAILURE):
        assert Action.EJECT not in health.handle_event(event)
    assert health.failures == 2
    assert Action.EJECT in health.handle_event(Event.FAILURE)
    assert (health.state, health.failures) == (State.EJECTED, 0)


def test_returned_server_needs_the_full_failure_limit_again() -> None:
    health = Health(2)
    health.handle_event(Event.FAILURE)
    health.handle_event(Event.FAILURE)
    assert health.handle_event(Event.TIME_UP) == (Action.RETURN,)
    assert health.state is State.LIVE
    assert Action.EJECT not in health.handle_event(Event.FAILURE)
    assert Action.EJECT in health.handle_event(Event.FAILURE)


def test_late_failures_eject_an_ejected_server_again() -> None:
    """As in twemproxy, this restarts the retry timeout."""
    health = Health(1)
    assert Action.EJECT in health.handle_event(Event.FAILURE)
    assert Action.EJECT in health.handle_event(Event.FAILURE)
    assert health.state is State.EJECTED
