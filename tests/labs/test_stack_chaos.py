"""The whole stack under random faults: it recovers, and each lost write has a known cause."""

import pytest

from redislab.chaos.command import carry_out, main
from redislab.chaos.draw import draw
from redislab.chaos.schedule import Action, Schedule, Setup
from redislab.chaos.stackrun import StackRun

SETUP = Setup(lab="stack", shards=1, proxies=2, replicas=1, down_after_ms=1000, writers=1)


def test_a_schedule_for_the_stack_is_read_again_and_harms_proxies_too():
    schedules = [draw(seed, 120, "stack") for seed in range(1, 9)]
    for schedule in schedules:
        assert Schedule.from_json(schedule.to_json()) == schedule
        assert "lab = StackLab(proxies=2, shards=" in schedule.code()
        compile(schedule.code(), "schedule", "exec")
    harmed = {each.a for schedule in schedules for each in schedule.actions if each.do == "kill"}
    assert {name.split("-")[0] for name in harmed} == {"redis", "sentinel", "proxy"}
    with pytest.raises(ValueError, match="there is no lab 'heap', only sentinel, stack"):
        Schedule.from_json('{"seed": 1, "seconds": 1, "setup": {"lab": "heap"}}')


def test_what_a_cut_off_master_has_acknowledged_is_lost_and_explained():
    rack = ("client-1", "proxy-1", "redis-1", "sentinel-1")
    others = ("proxy-2", "redis-2", "sentinel-2", "sentinel-3")
    cuts = tuple(Action(1.0, "cut", a, b) for a in rack for b in others)
    report = carry_out(Schedule(3, 12.0, SETUP, cuts))
    assert report.is_good, report.failures
    # Writes before the promotion were not replicated; later ones went to a second master.
    assert report.lost_by("split brain") > 5
    assert {each.reason for each in report.lost} <= {"split brain", "asynchronous replication"}
    assert [reign.node for reign in report.reigns] == ["redis-1", "redis-2"]


def test_an_address_that_two_have_who_hear_each_other_is_a_failure():
    run = StackRun(Schedule(3, 12.0, SETUP))
    try:
        run.lab._keeper.holders["proxy-2"] = None  # bypasses VRRP, so neither one yields
        run._pass_until(run.lab.now + 9)
        assert [each.what for each in run.failures] == [
            "proxy-1 and proxy-2 hear each other, and both have the address"
        ]
    finally:
        run.close()


@pytest.mark.turns(4)
def test_drawn_schedules_end_well(capsys):
    assert main(["--lab", "stack", "--seeds", "1..4", "--minutes", "1"]) == 0, capsys.readouterr()
