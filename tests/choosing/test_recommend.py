"""Tests of `recommend()`: its plans must be ones that an operator would accept."""

import math

import pytest

from redislab.choosing import PRODUCTION_RULES, recommend
from tests.choosing.samples import random_needs

ZHIHU = {
    "data_gb": "40 TB",
    "reads": "18M/s",
    "writes": "2M/s",
    "value_bytes": "1 kB",
    "server_gb": 256,
    "server_cores": 32,
    "budget": "10M",
}


@pytest.fixture(scope="module")
def choices():
    return [recommend(needs, budget=1e12) for needs in random_needs(PRODUCTION_RULES, 400)]


@pytest.fixture(scope="module")
def fitting(choices):
    """Every plan that fits, with its needs."""
    found = [(each.needs, plan) for each in choices for plan in each.plans if plan.fits]
    assert {plan.mode for _, plan in found} == set(PRODUCTION_RULES.modes)
    return found


def test_shop_gets_sentinel_with_two_replicas_and_every_setting():
    plan = recommend().best
    assert (plan.mode, plan["servers"], plan["replicas"]) == ("sentinel", 3, 2)
    assert {
        "maxmemory 6379mb",
        "maxmemory-policy noeviction",
        "appendonly yes",
        "min-replicas-to-write 1",
        "min-replicas-max-lag 3",
        "sentinel down-after-milliseconds mymaster 10000",
        "RestartSec=59",
    } <= set(plan.describe().splitlines())


def test_shard_size_resync_time_and_fan_out_are_limited_and_adjustable():
    large = {"data_gb": 500, "server_gb": "1 TB", "budget": 1e6}
    assert "would hold 556 GB" in recommend(large)["sentinel"].ruled_out
    assert "full resync would take" in recommend(large, max_shard_gb=600)["sentinel"].ruled_out
    assert recommend(large, max_shard_gb=600, max_resync_s="4 h")["sentinel"].fits
    busy = {"reads": "4M", "budget": 1e6}
    assert "feed 163 replicas" in recommend(busy)["sentinel"].ruled_out
    assert recommend(busy, max_replicas=200)["sentinel"].fits
    wide = recommend(value_bytes="100 kB", reads=100, writes=2000, server_gb=256, budget=1e6)
    assert "MB/s to its replicas" in wide["sentinel"].ruled_out


def test_zhihu_needs_proxies_and_as_a_store_sentinel_too():
    assert recommend(ZHIHU, lost_writes="1M").fits == ["proxy_sentinel"]
    assert recommend(ZHIHU, lost_writes="1M")["cluster"]["nodes"] == 4224
    assert recommend(ZHIHU, lost_writes="any").fits == ["proxy", "proxy_sentinel"]


@pytest.mark.integration
def test_tight_loss_limit_does_not_favor_manual_failover(choices):
    for choice in choices:
        if choice["replicas"].fits and choice.needs["lost_writes"] < 1e12:
            assert "would be lost" not in choice["sentinel"].ruled_out
    assert recommend(lost_writes=100, outage_s="1 day", budget=1e6).fits == []


def test_durable_disk_saves_the_aof_of_a_single_server():
    assert recommend()["single"].failures[1].lost == 200 * 3600
    assert recommend(durable_disk=True)["single"]["lost"] == 200 * 2
    strict = {"lost_writes": 0, "outage_s": "1 h", "durable_disk": True}
    assert recommend(strict).fits == ["single"]
    assert recommend(strict).best.config["redis.conf"]["appendfsync"] == "always"
    assert "appendfsync always" in recommend(strict, writes="10k")["single"].ruled_out


def test_every_mode_is_charged_for_the_same_failures(choices):
    for plan in (plan for choice in choices for plan in choice.plans):
        names, outages, losses = zip(*plan.failures, strict=True)
        assert names == ("Process crash", "Server lost", "Network partition")
        assert (plan["down_s"], plan["lost"]) == (max(outages), max(losses))


def test_sharded_modes_add_shards_until_each_one_fits(choices):
    for choice in choices:
        for mode in ("cluster", "proxy", "proxy_sentinel"):
            plan = choice[mode]
            for figure, limit in (("memory_gb", "room_gb"), ("load", "able")):
                assert plan[figure] <= plan[limit] * (1 + 1e-9), (mode, choice.needs)


def test_every_plan_that_fits_has_safe_settings(fitting):
    for needs, plan in fitting:
        config = plan.config["redis.conf"]
        maxmemory_gb = int(config["maxmemory"].removesuffix("mb")) * 2**20 / 1e9
        assert plan["shard_gb"] < maxmemory_gb < needs["server_gb"]
        is_cache = needs["lost_writes"] >= 1e12
        assert config["maxmemory-policy"] == ("allkeys-lru" if is_cache else "noeviction")
        assert is_cache or config["appendonly"] == "yes"
        assert "min-replicas-to-write" not in config or plan["replicas"] >= 2
        assert ("min-replicas-to-write" in config) == bool(plan.figures.get("guard"))
        assert plan["servers"] > plan["replicas"]
        if plan["replicas"] and config["appendonly"] == "no":
            assert int(plan.config["redis.service"]["RestartSec="]) > plan["down_s"]
        if plan.mode == "cluster":
            assert math.ceil(plan["masters"] / plan["servers"]) < plan["masters"] / 2
