"""The workload that `lab.needs()` estimates from two INFO samples of each server."""

import pytest

from redislab.attached.usage import KEY_BYTES, measure_usage


def info(role, gets, sets, keys=0, used=0):
    fields = {"role": role, "used_memory": 1000 + used, "used_memory_startup": 1000}
    fields |= {"cmdstat_get": {"calls": gets}, "cmdstat_set": {"calls": sets}}
    return fields | {"cmdstat_config|get": {"calls": gets}, "db0": {"keys": keys}}


def test_a_replica_adds_its_reads_but_not_its_writes_or_keys():
    used = 10 * (KEY_BYTES + 100)
    before = {"m": info("master", 100, 10), "r": info("slave", 50, 10)}
    after = {"m": info("master", 140, 30, 10, used), "r": info("slave", 70, 30, 10, used)}
    expected = {"reads": 30, "writes": 10, "value_bytes": 100, "data_gb": 1e-6}
    assert measure_usage(before, after, 2) == pytest.approx(expected | {"data_year_gb": 1e-6})


@pytest.mark.parametrize(
    "before", [{}, info("master", 900, 900)], ids=["did not respond", "counters were reset"]
)
def test_a_server_without_comparable_samples_adds_no_load(before):
    usage = measure_usage({"m": before}, {"m": info("master", 40, 20)}, 1)
    assert usage == {"reads": 0, "writes": 0}
