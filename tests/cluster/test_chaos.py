"""Fault schedules for a cluster: what is drawn, what the checks see, and one that goes well."""

import pytest

from redislab.chaos.clusterchecks import ClusterChecks, Sight
from redislab.chaos.command import carry_out
from redislab.chaos.draw import draw
from redislab.chaos.schedule import Action, ClusterSetup, Schedule
from redislab.worlds.base import LogLine

A, B = "a" * 40, "b" * 40


def test_a_schedule_for_a_cluster_moves_slots_and_survives_json():
    schedule = draw(7, 300.0, "cluster")
    assert schedule == draw(7, 300.0, "cluster") != draw(8, 300.0, "cluster")
    assert Schedule.from_json(schedule.to_json()) == schedule
    assert schedule.setup.lab == "cluster"
    done = {action.do for seed in range(5) for action in draw(seed, 300.0, "cluster").actions}
    assert {"reshard", "failover", "kill", "cut", "pause"} <= done
    with pytest.raises(ValueError, match="masters: of Setup there is"):
        Schedule.from_json('{"seed": 1, "seconds": 2, "setup": {"masters": 3}}')


def test_two_votes_and_two_winners_in_an_epoch_are_seen():
    checks = ClusterChecks()

    def told(name, text):
        checks.line(name, LogLine(1.0, f"7:M 01 Jan 2025 00:00:01.000 # {text}"))
        return [failure.what for failure in checks.failures]

    assert told("one", f"Failover auth granted to {A} for epoch 7") == []
    assert told("two", f"Failover auth granted to {B} for epoch 7") == []
    assert told("one", f"Failover auth granted to {B} for epoch 8") == []
    assert told("one", f"Failover auth granted to {B} for epoch 7") == [
        f"one votes for {B} in epoch 7, after {A}"
    ]
    assert len(told("one", "configEpoch set to 7 after successful failover")) == 1
    assert told("two", "configEpoch set to 7 after successful failover")[1:] == [
        "two is elected in epoch 7, in which one was"
    ]


def test_an_epoch_that_goes_back_and_a_key_that_is_nobodys_are_seen():
    checks = ClusterChecks()
    one = Sight("one", is_master=True, epoch=5, config_epoch=5, vote_epoch=4, slots=0b0011)
    two = one._replace(name="two", config_epoch=3, slots=0b1100)
    assert checks.look(1.0, [one, two]) == [(one, 0b0011), (two, 0b1100)]
    assert checks.look(2.0, [one, two._replace(slots=0b1110, config_epoch=6)])[0][1] == 0b0010
    checks.ended("one")
    checks.look(3.0, [one._replace(epoch=4, config_epoch=4)])  # heard of, and not in its file
    assert not checks.failures
    checks.look(4.0, [one._replace(epoch=3, config_epoch=4)])
    assert checks.failures.pop().what == "the epoch of one goes back from 4 to 3"
    checks.ended("one")
    checks.look(5.0, [one._replace(vote_epoch=3)])
    assert checks.failures.pop().what == "the vote_epoch of one goes back from 4 to 3"

    checks.keys(6.0, one, used=0b0111, given=0b0100, inherited=0)
    assert not checks.failures
    checks.keys(7.0, one, used=0b0111, given=0, inherited=0)
    assert checks.failures.pop().what == "one has keys in slot 2, which it does not serve"


def test_two_owners_in_an_epoch_are_noted_once():
    checks = ClusterChecks()
    one = Sight("one", is_master=True, epoch=5, config_epoch=5, vote_epoch=4, slots=0b0011)
    two = one._replace(name="two", slots=0b0110)
    for time in (1.0, 2.0):
        checks.look(time, [one, two._replace(epoch=5 + int(time))])
    assert [note.what for note in checks.notes] == [
        "one and two both serve slot 1 in epoch 5",
    ]


def test_a_cluster_comes_through_a_failover_while_slots_move():
    setup = ClusterSetup(node_timeout_ms=1000, write_rate=10.0)
    slots = list(range(0, 16384, 400))
    actions = (
        Action(1.0, "reshard", "redis-2", options={"slots": slots}),
        Action(2.0, "kill", "redis-2"),
        Action(2.5, "reshard", "redis-1", options={"slots": slots[:9]}),
        Action(6.0, "restart", "redis-2"),
    )
    schedule = Schedule(7, 8.0, setup, actions)
    report = carry_out(schedule)
    assert report.is_good, report.failures
    assert report.failovers == 1
    assert 0.5 < report.acknowledged / report.writes < 1
