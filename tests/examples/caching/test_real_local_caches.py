"""Local caches on real servers: ours with each kind of client, and those that lesson 7.10 lists."""

import asyncio
import json
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, aclosing, closing
from itertools import product

import pytest

from benchmarks.clients import programs
from benchmarks.local_caches import caches, trial
from examples.cache.cache import Cache
from examples.cache.local_cache import LocalCache, LocalThreadCache
from examples.cache.thread_cache import ThreadCache
from redislab.lessons.caching.local_cache_results import results_table
from tests.conventions.source_files import ROOT
from tests.examples.caching.database import Database
from tests.examples.caching.trials import KINDS, LONG, Deployment
from tests.installs import not_installed
from tests.tiers import sweep
from tests.versions.advice import ADVICE_SERVERS, REDIS_8, use_server

STORED = json.loads((ROOT / "redislab/lessons/caching/local_cache_results.json").read_bytes())
SHORT_TTL = 0.1


@pytest.mark.redis
@pytest.mark.timeout(200)
@pytest.mark.parametrize(
    ("kind", "advice_server"),
    sweep(list(product(KINDS, ADVICE_SERVERS)), always=zip(KINDS, ADVICE_SERVERS, strict=True)),
    indirect=["advice_server"],
)
def test_local_tiers_serve_hits_and_see_each_others_writes(kind, advice_server):
    async def check(threads):
        async with (
            deployment.client(LONG) as client,
            aclosing(Cache(client, db, prefix="prices:", redis_wait=LONG)) as cache,
        ):
            slow, quick = LocalCache(cache, ttl=3600), LocalCache(cache, ttl=SHORT_TTL)
            slow_threads = LocalThreadCache(threads, ttl=3600)
            quick_threads = LocalThreadCache(threads, ttl=SHORT_TTL)

            async def prices(tier, thread_tier):
                with ThreadPoolExecutor(4) as pool:
                    return await tier.get("tea"), *set(pool.map(thread_tier.get, ["tea"] * 20))

            assert await prices(slow, slow_threads) == (10, 10)
            assert await prices(quick, quick_threads) == (10, 10)
            await slow.update("tea", 12)
            assert await prices(slow, slow_threads) == (12, 10)
            await asyncio.sleep(2 * SHORT_TTL)  # the bound itself, which a delay only helps
            assert await prices(quick, quick_threads) == (12, 12)
            db.rows["tea"] = 13
            assert slow_threads.invalidate("tea") is True
            assert await prices(slow, slow_threads) == (12, 13)

    db = Database({"tea": 10})
    with closing(Deployment(kind)) as deployment, ExitStack() as stack:
        client = deployment.blocking_client(stack, LONG)
        asyncio.run(check(ThreadCache(client, db.rows.get, prefix="prices:", lookup_wait=LONG)))


@pytest.mark.integration
@pytest.mark.timeout(600)
@pytest.mark.parametrize("fault", sweep(trial.FAULTS, always=["reconnect"]))
def test_libraries_stay_stale_where_the_stored_results_say_so(fault, monkeypatch):
    use_server(REDIS_8, monkeypatch)
    if not programs.is_built("Redisson"):
        not_installed("the program for Redisson")
    with caches.run_java() as java_port:
        for cache in ("redis-py", "Redisson", "Redisson/clear"):
            stays_stale = STORED["caches"][cache][fault][0]["staleness"] is None
            result = asyncio.run(trial.run(cache, fault, java_port, 3 if stays_stale else 120))
            assert (result["staleness"] is None) == stays_stale, (cache, result)
            assert (result["recovery"] is None) == stays_stale, (cache, result)


def test_stored_results_have_every_case_and_the_table_their_longest():
    assert {cache: tuple(runs) for cache, runs in STORED["caches"].items()} == dict.fromkeys(
        caches.CACHES, trial.FAULTS
    )
    assert STORED["versions"]["Redisson"] == programs.versions()["Redisson"]
    rows = dict(zip(trial.FAULTS, results_table().rows, strict=True))
    longest = max(run["staleness"] for run in STORED["caches"]["Redisson/clear"]["reconnect"])
    assert rows["reconnect"][2:4] == (f">{trial.LIMIT_SECONDS:g}", f"{longest:.1f}")
