"""Tests of `recommend()`: its plans must be ones that an operator would accept."""

import math

import pytest

from redislab.choosing import PRODUCTION_RULES, choose, recommend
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


@pytest.mark.parametrize("lost_writes", [1000, "any"])
def test_no_plan_has_more_servers_than_the_limit(lost_writes):
    huge = recommend(data_gb="900 PB", lost_writes=lost_writes)
    assert huge.best is None
    assert "200 million servers. Your limit is 2,000 servers" in huge["proxy_sentinel"].ruled_out
    large = {"data_gb": "100 TB", "lost_writes": lost_writes}
    servers = recommend(large, max_servers=10**6).best["servers"]
    assert recommend(large, max_servers=servers).fits
    assert not recommend(large, max_servers=servers - 1).fits


def test_a_table_says_what_its_costs_assume_except_on_a_sheet():
    choice = recommend(server_price=250, server_gb=64)
    note = "Costs are in your own currency, at 250 a month for each server with 64 GB."
    assert str(choice).endswith(note)
    assert note in choice._repr_html_()
    assert "currency" not in str(choose()) + choose()._repr_html_()


@pytest.mark.end_to_end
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


@pytest.mark.end_to_end
def test_every_mode_is_charged_for_the_same_failures(choices):
    for plan in (plan for choice in choices for plan in choice.plans):
        names, outages, losses = zip(*plan.failures, strict=True)
        assert names == ("Process crash", "Server lost", "Network partition")
        assert (plan["down_s"], plan["lost"]) == (max(outages), max(losses))


@pytest.mark.end_to_end
def test_sharded_modes_add_shards_until_each_one_fits(choices):
    for choice in choices:
        for mode in ("cluster", "cluster_cache", "proxy", "proxy_sentinel"):
            plan = choice[mode]
            if plan["key_gb"] > plan["key_room_gb"] or plan["key_load"] > plan["able"]:
                assert not plan.fits  # no number of shards can help
                continue
            for figure, limit in (("memory_gb", "room_gb"), ("load", "able")):
                assert plan[figure] <= plan[limit] * (1 + 1e-9), (mode, choice.needs)


@pytest.mark.end_to_end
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
        if "nodes" in plan.figures:
            assert math.ceil(plan["masters"] / plan["servers"]) < plan["masters"] / 2


def test_measured_memory_is_taken_as_it_is():
    needs = {"data_gb": 18, "value_bytes": 100}
    assert recommend(needs, measured=True)["single"]["all_gb"] == 18
    assert recommend(needs)["single"]["all_gb"] == pytest.approx(18 * 156 / 100)


def test_job_queue_is_never_sharded():
    queue = {"writes": "40k", "lost_writes": "1M", "budget": 1e6}
    assert recommend(queue).best.mode == "cluster"
    assert recommend(queue, multi_key=True).fits == []
    assert recommend(queue, blocking=True).fits == ["cluster"]


def test_one_leaderboard_is_not_spread_over_shards():
    board = {"data_gb": 4, "data_year_gb": 4, "reads": "80k", "lost_writes": "1M", "budget": 1e6}
    choice = recommend(board, largest_key_gb="4 GB")
    assert (choice.best.mode, choice.best["replicas"]) == ("sentinel", 5)
    assert "One key would get" in choice["cluster"].ruled_out
    assert recommend(board, largest_key_gb=4, stale_reads=False).fits == []
    assert "can't split" in recommend(data_gb=100, largest_key_gb=30)["cluster"].ruled_out


def test_large_cache_gets_cluster_unless_its_clients_force_a_proxy():
    cache = {"data_gb": 200, "lost_writes": "any", "budget": 1e6}
    assert recommend(cache).best.mode == "cluster"
    assert recommend(cache, outage_s="30 min").best.mode == "cluster_cache"
    assert recommend(cache, cluster_clients=False).best.mode == "proxy"


@pytest.mark.end_to_end
def test_twemproxy_is_recommended_only_if_nothing_else_fits(choices):
    forced = [each for each in choices if each.best and "proxies" in each.best.figures]
    assert forced
    assert all(set(each.fits) <= {"proxy", "proxy_sentinel"} for each in forced)


def test_plan_names_the_server_that_would_avoid_sharding():
    needs = {"data_gb": 5, "writes": 3000, "value_bytes": 2000, "lost_writes": 1e5, "budget": 1e4}
    plan = recommend(needs, server_gb=8).best
    assert plan.mode == "cluster"
    assert f"Three servers with {plan['unsharded_gb']:.0f} GB" in plan.notes[0]
    assert recommend(needs, server_gb=plan["unsharded_gb"]).best.mode == "sentinel"


def test_a_few_more_shards_are_used_if_they_save_servers():
    needs = {"data_gb": 200, "writes": 6000, "value_bytes": 2000, "measured": True}
    plan = recommend(needs, server_gb=64, server_cores=8)["cluster"]
    assert (plan["masters"], plan["servers"]) == (11, 11)  # ten masters would take twenty


def test_only_a_budget_that_was_given_rules_a_plan_out():
    assert recommend(data_gb=64).best.mode == "cluster"
    assert "budget" not in str(recommend(data_gb=64))
    assert "Your budget is 500" in recommend(data_gb=64, budget=500)["cluster"].ruled_out


def test_busiest_key_above_all_traffic_rules_out_every_mode_and_names_both_rates():
    needs = {"reads": 2000, "writes": 200}
    assert recommend(needs, hot_key_rate=2200).best
    for plan in recommend(needs, hot_key_rate=50_000).plans:
        assert plan.limit == "traffic"
        assert "50,000" in plan.reason
        assert "2,200" in plan.reason


def test_outage_just_over_the_limit_is_given_in_seconds():
    outage = round(recommend()["replicas"]["down_s"])
    reason = recommend(outage_s=outage - 1)["replicas"].reason
    assert f"{outage} seconds. You allow {outage - 1} seconds" in reason
