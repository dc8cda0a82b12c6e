"""The workload that `lab.needs()` estimates from two INFO samples of each server."""

import pytest

from redislab.attached.keyspace import CommandInfo
from redislab.attached.usage import KEY_BYTES, measure_usage
from redislab.worlds.base import WorldError


def info(role, gets, sets, keys=0, used=0):
    fields = {"role": role, "used_memory": 1000 + used, "used_memory_startup": 1000}
    fields |= {"cmdstat_get": {"calls": gets}, "cmdstat_set": {"calls": sets}}
    return fields | {"cmdstat_config|get": {"calls": gets}, "db0": {"keys": keys}}


def test_a_replica_adds_its_reads_but_not_its_writes_or_keys():
    used = 10 * (KEY_BYTES + 100)
    before = {"m": info("master", 100, 10), "r": info("slave", 50, 10)}
    after = {"m": info("master", 140, 30, 10, used), "r": info("slave", 70, 30, 10, used)}
    expected = {"reads": 30, "writes": 10, "value_bytes": 100, "data_gb": 1e-6}
    assert measure_usage(before, after, 2, None) == pytest.approx(expected | {"data_year_gb": 1e-6})


def test_subcommands_and_later_commands_are_counted():
    calls = {"xgroup|create": 1, "xinfo|stream": 2, "json.set": 4}
    after = {f"cmdstat_{name}": {"calls": count} for name, count in calls.items()}
    described = {"json.set": CommandInfo("json.set", -4, ["write"], 1, 1, 1)}
    assert measure_usage({"m": {}}, {"m": after}, 1, described.get) == {"reads": 2, "writes": 5}


@pytest.mark.parametrize(
    "before",
    [{}, {"m": info("master", 900, 900)}, {"m": info("master", 1, 1) | {"run_id": "old"}}],
    ids=["did not respond", "counters were reset", "restarted"],
)
def test_samples_that_cannot_be_compared_are_an_error(before):
    with pytest.raises(WorldError, match="measure again"):
        measure_usage(before, {"m": info("master", 40, 20)}, 1, None)
