"""What holds for every generated schedule, checked without running it."""

import pytest

from redislab.chaos.generate import generate_schedule
from redislab.chaos.schedule import LABS, Action, Schedule

REPAIRS = {"kill": "restart", "power_off": "restart", "pause": "resume"}


@pytest.mark.parametrize("lab", LABS)
def test_schedule_ends_in_time_and_repairs_each_node_before_its_next_fault(lab):
    for seed in range(8):
        schedule = generate_schedule(seed, 120, lab)
        assert Schedule.from_json(schedule.to_json()) == schedule
        assert all(0 <= action.at <= 120 for action in schedule.actions)
        for node in schedule.setup.nodes:
            own = [each.do for each in schedule.actions if each.a == node]
            own = [do for do in own if do in {*REPAIRS, *REPAIRS.values()}]
            assert [REPAIRS[fault] for fault in own[::2]] == own[1::2]


def test_repairs_do_not_count_as_faults():
    repairs = [Action(0, do, "redis-1") for do in ("restart", "resume", "heal", "drift")]
    faults = [Action(0, "kill", "redis-1"), Action(0, "drift", "redis-1", rate=1.01)]
    assert Schedule(0, 1, actions=(*repairs, *faults)).faults == 2
