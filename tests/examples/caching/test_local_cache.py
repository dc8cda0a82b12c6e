"""What `book/cache-code.md` promises about the local tier, in virtual time."""

import asyncio
from types import SimpleNamespace

import pytest

from examples.cache import clients
from examples.cache.cache import Cache
from examples.cache.local_cache import LocalCache, LocalThreadCache
from examples.cache.thread_cache import ThreadCache
from redislab import SentinelLab, SingleLab
from redislab.worlds.base import CLIENT
from tests.conventions.source_files import ROOT
from tests.examples.caching.database import Database

STEP = 0.05


@pytest.fixture
def lab():
    with SingleLab() as lab:
        yield lab


@pytest.fixture
def db():
    return Database({"tea": 10}, latency=0.01)


def new_process(lab, db, **options):
    return LocalCache(Cache(lab.async_client(**clients.settings()), db, prefix=""), **options)


def staleness(lab, reader, since, seconds=5):
    """Return how long after `since` the last read of the old price began."""
    last, price = None, None
    while lab.now < since + seconds:
        began = lab.now
        if (price := lab.run(reader.get("tea"))) == 10:
            last = began - since
        lab.run_for(STEP)
    assert price == 12
    return last


def test_hot_key_costs_one_lookup_per_ttl(lab, db):
    cache, end = new_process(lab, db), lab.now + 4.9
    while lab.now < end:
        assert lab.run(cache.get("tea")) == 10
        lab.run_for(STEP)
    assert cache.counts["misses"] == sum(cache.cache.counts.values()) == 5
    assert cache.counts["hits"] > 80


@pytest.mark.parametrize(
    "fault",
    [
        pytest.param(lambda _lab: None, id="none"),
        pytest.param(lambda lab: lab.drop(CLIENT, lab.node), id="reconnect"),
        pytest.param(lambda lab: lab.pause(lab.node), id="hung"),
        pytest.param(lambda lab: lab.kill(lab.node), id="dead"),
        pytest.param(lambda lab: lab.delay(CLIENT, lab.node, 0.1), id="slow"),
    ],
)
def test_no_fault_keeps_a_copy_beyond_its_ttl(lab, db, fault):
    reader, writer = new_process(lab, db), new_process(lab, db)
    lab.run(reader.get("tea"))
    lab.run(writer.update("tea", 12))
    fault(lab)
    assert reader.ttl / 2 < staleness(lab, reader, lab.now) < reader.ttl


def test_copy_outlives_an_expired_key_by_less_than_its_ttl(lab, db):
    reader = new_process(lab, db)
    lab.client().set("tea", 10, px=100)
    db.rows["tea"], expires_at = 12, lab.now + 0.1
    assert 0 < staleness(lab, reader, expires_at) < reader.ttl


@pytest.mark.parametrize("is_own_update", [False, True])
def test_fill_that_an_update_overtakes_gets_no_extra_time(lab, db, is_own_update):
    async def update_during_the_fill():
        fill = asyncio.create_task(reader.get("tea"))
        await asyncio.sleep(0.1)
        await writer.update("tea", 12)
        updated_at = lab.now
        assert not fill.done()
        assert await fill == 10
        return updated_at

    reader, db.latency = new_process(lab, db), 0.7
    writer = reader if is_own_update else new_process(lab, db)
    found = staleness(lab, reader, lab.run(update_during_the_fill()))
    assert found is None if is_own_update else found < reader.ttl


@pytest.mark.parametrize("method", ["update", "invalidate"])
def test_process_reads_its_own_write_despite_reads_during_it(lab, db, method):
    async def write_while_reading():
        db.rows["tea"] = 12
        work = cache.update("tea", 12) if method == "update" else cache.invalidate("tea")
        write = asyncio.create_task(work)
        while not write.done():
            await cache.get("tea")
            await asyncio.sleep(0.001)
        return await cache.get("tea")

    cache, db.write = new_process(lab, db), lambda *_: asyncio.sleep(0.1)
    lab.run(cache.get("tea"))
    assert lab.run(write_while_reading()) == 12


@pytest.mark.end_to_end
def test_failover_that_loses_the_delete_stays_within_the_stated_total(db, monkeypatch):
    monkeypatch.setattr("random.uniform", max)  # the longest TTL, since a short one ends too soon
    with SentinelLab() as lab:
        reader, writer = new_process(lab, db), new_process(lab, db)
        lab.run(reader.get("tea"))
        lab.run_for(1)
        for replica in lab.replicas:
            lab.cut(lab.master, replica)
        lab.run(writer.update("tea", 12))
        assert not writer.cache.counts["failed_invalidations"]
        updated_at = lab.now
        lab.kill(lab.master)
        assert 55 < staleness(lab, reader, updated_at, seconds=70) < 68


def test_page_states_the_totals_of_the_defaults():
    lease = Cache.queue_wait + Cache.query_timeout + Cache.redis_wait
    total = lease + Cache.ttl + LocalCache.ttl
    with_threads = ThreadCache.lease_ttl + ThreadCache.ttl + LocalThreadCache.ttl
    page = (ROOT / "book/cache-code.md").read_text(encoding="utf-8")
    assert f"{total} seconds in all, or {with_threads} with threads" in page


def test_least_recently_used_key_is_evicted(lab, db):
    cache = new_process(lab, db, max_keys=2)
    for key in "abacab":
        lab.run(cache.get(key))
    assert cache.counts == {"hits": 2, "misses": 4}


@pytest.mark.parametrize(
    ("options", "hits"),
    [({"max_length": 2}, 1), ({"max_length": 1}, 0), ({"max_keys": 0}, 0), ({"ttl": 0}, 0)],
    ids=str,
)
def test_value_beyond_a_limit_is_returned_but_not_kept(lab, db, options, hits):
    cache = new_process(lab, db, **options)
    assert [lab.run(cache.get("tea")) for _ in range(2)] == [10, 10]
    assert cache.counts["hits"] == hits


@pytest.mark.parametrize("name", ["ttl", "max_keys", "max_length"])
def test_negative_limit_is_refused(lab, db, name):
    with pytest.raises(ValueError, match=name):
        new_process(lab, db, **{name: -1})


def test_caller_that_changes_its_value_affects_nobody_else(lab, db):
    cache, db.rows["tea"] = new_process(lab, db), {"sizes": [1]}
    for _ in range(3):
        value = lab.run(cache.get("tea"))
        assert value == {"sizes": [1]}
        value["sizes"].append(2)
    assert cache.counts["hits"] == 2


def test_error_is_not_kept(lab, db):
    cache = new_process(lab, db, ttl=60)
    cache.cache.db = SimpleNamespace(read=lambda _key: asyncio.sleep(3600))
    with pytest.raises(TimeoutError):
        lab.run(cache.get("tea"))
    cache.cache.db = db
    assert lab.run(cache.get("tea")) == 10
