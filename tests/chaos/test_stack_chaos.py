"""A `StackLab` under random faults: it recovers, and each lost write has a known cause."""

import pytest

from redislab.chaos.command import main, run_schedule
from redislab.chaos.generate import generate_schedule
from redislab.chaos.schedule import Action, Schedule, Setup
from redislab.chaos.stackrun import StackRun
from tests.tiers import sweep

STACK_SETUP = Setup(lab="stack", shards=1, proxies=2, replicas=1, down_after_ms=1000, writers=1)


def test_stack_schedule_round_trips_and_includes_proxy_faults():
    schedules = [generate_schedule(seed, 120, "stack") for seed in range(1, 9)]
    for schedule in schedules:
        assert Schedule.from_json(schedule.to_json()) == schedule
        assert "lab = StackLab(proxies=2, shards=" in schedule.code()
        compile(schedule.code(), "schedule", "exec")
    killed = {each.a for schedule in schedules for each in schedule.actions if each.do == "kill"}
    assert {name.split("-")[0] for name in killed} == {"redis", "sentinel", "proxy"}
    with pytest.raises(ValueError, match="unknown lab 'heap'; available: sentinel, stack"):
        Schedule.from_json('{"seed": 1, "seconds": 1, "setup": {"lab": "heap"}}')


@pytest.mark.end_to_end
def test_writes_to_a_partitioned_master_are_lost_and_explained():
    rack = ("client-1", "proxy-1", "redis-1", "sentinel-1")
    others = ("proxy-2", "redis-2", "sentinel-2", "sentinel-3")
    cuts = tuple(Action(1.0, "cut", a, b) for a in rack for b in others)
    report = run_schedule(Schedule(3, 12.0, STACK_SETUP, cuts))
    assert report.is_good, report.failures
    # Writes before the promotion were not replicated; later ones went to a second master.
    assert report.lost_by("split brain") > 5
    assert {each.reason for each in report.lost} <= {"split brain", "asynchronous replication"}
    assert [term.node for term in report.reigns] == ["redis-1", "redis-2"]


def test_two_connected_holders_of_the_virtual_ip_are_a_failure():
    run = StackRun(Schedule(3, 12.0, STACK_SETUP))
    try:
        run.lab._virtual_ip.holders["proxy-2"] = None  # bypasses VRRP, so neither one yields
        run._run_until(run.lab.now + 9)
        assert [each.what for each in run.failures] == [
            "proxy-1 and proxy-2 are connected, but both hold the address"
        ]
    finally:
        run.close()


@pytest.mark.end_to_end
@pytest.mark.parametrize("seeds", sweep(["1..1", "2..4"]))
def test_chaos_command_finds_no_failure_in_random_stack_schedules(capsys, seeds):
    assert main(["--lab", "stack", "--seeds", seeds, "--minutes", "1"]) == 0, capsys.readouterr()
