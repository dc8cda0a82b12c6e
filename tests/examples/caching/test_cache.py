"""What `book/cache-code.md` promises about `examples/cache`, in virtual time and with defaults."""

import asyncio
import functools
from itertools import combinations

import pytest

from examples.cache import clients, thread_cache
from examples.cache.cache import CLAIM, FILL, LEASE, Cache, OverloadedError
from redislab import ClusterLab, RingLab, SentinelLab, SingleLab, caching
from redislab.caching import Application, StaleAtMost, Workload, find_stale_read
from redislab.worlds.base import CLIENT
from tests.conventions.source_files import ROOT
from tests.examples.caching.database import Database
from tests.tiers import sweep

MISSING, FAILING, SLOW, CRASHED, UNREACHABLE = FAULTS = (
    "missing row",
    "failing query",
    "slow query",
    "crashed holder",
    "unreachable Redis",
)
LABS = [
    SingleLab,
    *(
        pytest.param(each, marks=pytest.mark.end_to_end)
        for each in (ClusterLab, SentinelLab, RingLab)
    ),
]


class FlakyDatabase(Database):
    is_failing = False

    async def read(self, key):
        value = await super().read(key)
        if self.is_failing:
            raise ConnectionError("the query failed")
        return value


@pytest.fixture
def lab():
    with SingleLab() as lab:
        yield lab


@pytest.fixture
def db():
    return FlakyDatabase({"tea": 10}, latency=0.2)


def new_cache(lab, db, prefix="", **options):
    return Cache(lab.async_client(**clients.settings(**options)), db, prefix=prefix)


def run(lab, calls, every=0):
    """Start calls at an interval. Return their results or errors, and the longest duration."""

    async def timed(number, call):
        await asyncio.sleep(number * every)
        start = lab.now
        [result] = await asyncio.gather(call, return_exceptions=True)
        return result, lab.now - start

    async def run_all():
        return await asyncio.gather(*(timed(*each) for each in enumerate(calls)))

    results, durations = zip(*lab.run(run_all()), strict=True)
    return list(results), max(durations)


@pytest.mark.parametrize(
    "faults", [(), *combinations(FAULTS, 1), *combinations(FAULTS, 2)], ids=str
)
def test_faults_alone_and_in_pairs(lab, db, faults):
    cache, key = new_cache(lab, db), "unknown" if MISSING in faults else "tea"
    db.is_failing, db.latency = FAILING in faults, 2 if SLOW in faults else 0.2
    if CRASHED in faults:
        lab.client().set(key, "lease:other")
    if UNREACHABLE in faults:
        lab.cut(CLIENT, lab.node)
    results, slowest = run(lab, [cache.get(key) for _ in range(50)], every=0.04)
    expected = "the query failed" if FAILING in faults else str(db.rows.get(key))
    assert set(map(str, results)) == {expected}
    assert db.most_running == 1
    if {FAILING, UNREACHABLE} & set(faults):
        assert slowest < 2 * (0.6 + db.latency)
    else:
        assert slowest < 0.1 + db.latency + (CRASHED in faults) * cache.lease_wait
        assert db.queries == 1

    lab.heal()
    db.is_failing, db.queries = False, 0
    lab.run(cache.update(key, 12))
    assert [lab.run(cache.get(key)) for _ in range(2)] == [12, 12]
    assert db.queries == 1


@pytest.mark.parametrize(("latency", "queries"), [(0.2, 1), (2, 4)])
def test_processes_share_a_query_unless_it_is_slow(lab, db, latency, queries):
    db.latency, caches = latency, [new_cache(lab, db) for _ in range(4)]
    assert run(lab, [cache.get("tea") for cache in caches * 20], every=0.05)[0] == [10] * 80
    assert db.queries == queries


def test_update_voids_a_shared_lease_and_later_readers_join_no_earlier_query(lab, db):
    reader, writer, db.latency = new_cache(lab, db), new_cache(lab, db), 3
    lab.client().set("tea", "lease:other")
    calls = [reader.get("tea"), writer.update("tea", 12), reader.get("tea")]
    assert run(lab, calls, every=1)[0] == [10, None, 12]


def test_claim_that_is_sent_again_does_not_bring_a_deleted_lease_back(lab):
    client, claim = lab.client(), (CLAIM, 1, "tea", "lease:ours", 1000)
    lease = client.eval(*claim)
    assert client.eval(*claim) == lease
    client.delete("tea")
    assert client.eval(*claim) != lease


@pytest.mark.parametrize("is_dead", [False, True])
def test_tenants_with_the_same_key_get_their_own_rows(lab, is_dead):
    caches = [new_cache(lab, Database({"tea": name}), f"{name}:") for name in ("Ada", "Bo")]
    if is_dead:
        lab.kill(lab.node)
    assert run(lab, [cache.get("tea") for cache in caches])[0] == ["Ada", "Bo"]


@pytest.mark.parametrize("pool", [5, 100])
def test_burst_of_hits_sends_no_query_and_logs_nothing(lab, db, pool, caplog):
    cache = new_cache(lab, db, max_connections=pool)
    lab.client().mset({n: n for n in range(1000)})
    assert run(lab, [cache.get(str(n)) for n in range(1000)])[0] == list(range(1000))
    assert not db.queries
    assert not caplog.records


@pytest.mark.parametrize("burst_wait", [10, 1])
def test_long_burst_of_hits_waits_for_a_healthy_redis_up_to_a_limit(lab, db, burst_wait):
    cache = new_cache(lab, db)
    cache.burst_wait = burst_wait
    lab.client().mset({n: n for n in range(600)})
    lab.delay(CLIENT, lab.node, 0.05)
    _, slowest = run(lab, [cache.get(str(n)) for n in range(600)])
    assert (slowest > 3 * cache.redis_wait) == (burst_wait == 10)
    assert bool(db.queries) == (burst_wait == 1)


@pytest.mark.parametrize(
    "options", [{"prefix": "tenant1"}, {"prefix": "a:b:"}, {"decode_responses": False}], ids=str
)
def test_ambiguous_prefix_and_client_for_bytes_are_refused(lab, db, options):
    with pytest.raises(ValueError, match=next(iter(options))):
        new_cache(lab, db, **options)


def test_update_of_a_numeric_key_deletes_its_cached_copy(lab, db):
    cache = new_cache(lab, db)
    assert lab.run(cache.get(42)) is None
    lab.run(cache.update(42, "new"))
    assert lab.run(cache.get(42)) == "new"


@pytest.mark.parametrize("fault", ["kill", "pause", "delay"])
def test_load_is_bounded_and_logged_while_redis_is_gone_or_slow(lab, db, fault, caplog):
    cache, start = new_cache(lab, db), lab.now
    if fault == "delay":
        lab.delay(CLIENT, lab.node, 0.2)
    else:
        getattr(lab, fault)(lab.node)
    results, _ = run(lab, [cache.get(str(n)) for n in range(300)], every=0.005)
    assert db.most_running == cache.max_queries
    assert {type(each) for each in results} == {type(None), OverloadedError}
    assert results.count(None) == db.queries  # no query was wasted
    assert {record.levelname for record in caplog.records} == {"WARNING"}
    for warning in ("Redis failed on GET", "refusing reads"):
        assert 1 <= caplog.text.count(warning) <= 1 + lab.now - start


def test_hung_database_times_out_and_the_key_is_still_deleted(lab, db):
    cache, db.latency, db.write = new_cache(lab, db), 3600, lambda *_: asyncio.sleep(3600)
    lab.client().set("tea", 10)
    results, slowest = run(lab, [cache.get("milk"), cache.update("tea", 12)])
    assert {type(each) for each in results} == {TimeoutError}
    assert slowest == pytest.approx(cache.query_timeout, abs=0.1)
    assert not lab.client().exists("tea")


def test_query_and_write_take_effect_after_their_callers_have_left(lab, db):
    async def slow_write(key, value):
        db.rows[key] = await asyncio.sleep(0.2, value)

    cache, db.write = new_cache(lab, db), slow_write
    for call, cached in ((cache.get("tea"), b"10"), (cache.update("tea", 12), None)):
        with pytest.raises(TimeoutError):
            lab.run(asyncio.wait_for(call, 0.1))
        lab.run_for(1)
        assert lab.client().get("tea") == cached
    assert db.rows["tea"] == 12


@pytest.mark.parametrize("lab_class", LABS)
def test_update_without_redis_is_read_back_at_once_and_invalidates_later(db, lab_class):
    with lab_class() as lab:
        writer, other = new_cache(lab, db), new_cache(lab, db)
        lab.run(writer.get("tea"))
        for node in lab.nodes:
            lab.cut(CLIENT, node)
        for price in (11, 12):
            lab.run(writer.update("tea", price))
        lab.heal()
        assert lab.run(writer.get("tea")) == 12
        lab.run_for(3)
        assert [lab.run(cache.get("tea")) for cache in (other, writer)] == [12, 12]
        assert db.queries <= 3


def test_refused_delete_is_bypassed_and_closing_reports_it(lab, db, caplog):
    cache = new_cache(lab, db)
    lab.run(cache.get("tea"))
    lab.cli("CONFIG SET min-replicas-to-write 1")
    lab.run(cache.update("tea", 12))
    assert lab.run(cache.get("tea")) == 12
    assert run(lab, [cache.aclose()]) == ([None], pytest.approx(cache.query_timeout, abs=0.1))
    assert "closed with 1 keys still to delete" in caplog.text


@pytest.mark.parametrize("value", ["", "lease:1", "null", 0, None, {"a": [1]}], ids=repr)
def test_any_json_value_is_cached_with_a_ttl(lab, db, value):
    cache, db.rows["tea"] = new_cache(lab, db), value
    assert [lab.run(cache.get("tea")) for _ in range(2)] == [value, value]
    assert db.queries == 1
    ttl = cache.missing_ttl if value is None else cache.ttl
    assert 490 * ttl < lab.client().pttl("tea") <= 1000 * ttl


def handlers(cache_for):
    async def get(cache, db, key):
        return await cache_for(cache, db, prefix="").get(key)

    async def update(cache, db, key, value):
        await cache_for(cache, db, prefix="").update(key, value)

    return get, update


@pytest.mark.end_to_end
@pytest.mark.parametrize("seed", sweep(range(3)))
def test_hot_row_with_updates_neither_times_out_nor_goes_stale(seed):
    workload = Workload(keys=1, timeout=1, rate=50, writes=0.05)
    with SingleLab(seed=seed) as lab:
        code, database = handlers(functools.cache(Cache)), caching.Database(latency=0.2)
        report = Application(lab, *code, workload=workload, database=database).run(20)
    assert not report.failures + report.stale_reads
    assert len(report.queries) < len(report.requests) / 4


@pytest.mark.end_to_end
@pytest.mark.parametrize(
    "options", [{}, {"expect": StaleAtMost(60.5), "faults": True, "seeds": 30}], ids=str
)
def test_search_finds_no_broken_promise_with_a_process_for_each_request(options):
    find_stale_read(*handlers(Cache), **options).raise_if_failed()


def test_invalidation_takes_effect_after_its_caller_has_left(lab, db):
    cache = new_cache(lab, db)
    lab.client().set("tea", 10)
    lab.delay(CLIENT, lab.node, 0.05)
    with pytest.raises(TimeoutError):
        lab.run(asyncio.wait_for(cache.invalidate("tea"), 0.01))
    lab.run_for(2)
    assert not lab.client().exists("tea")


def test_invalidation_that_closing_cancels_is_logged(lab, db, caplog):
    cache = new_cache(lab, db)
    cache.query_timeout = 0.1
    lab.pause(lab.node)
    run(lab, [cache.invalidate("tea"), cache.aclose()], every=0.01)
    assert "could not invalidate 'tea'" in caplog.text


def test_other_reads_finish_during_a_burst_on_a_large_value(lab, db):
    async def read():
        burst = [asyncio.create_task(cache.get("large")) for _ in range(10)]
        await asyncio.wait(burst, return_when=asyncio.FIRST_COMPLETED)
        assert await cache.get("tea") == 10
        assert not all(each.done() for each in burst)
        return await asyncio.gather(*burst)

    cache, db.latency, db.rows["large"] = new_cache(lab, db), 0, ["x" * 600_000]
    lab.client().set("tea", 10)
    values = lab.run(read())
    assert values == [db.rows["large"]] * 10
    assert len(set(map(id, values))) == 10


@pytest.mark.parametrize("example", ["django", "flask"])
def test_example_has_an_exact_copy_of_the_thread_cache(example):
    copy, original = (ROOT / "examples" / each / "thread_cache.py" for each in (example, "cache"))
    assert copy.read_bytes() == original.read_bytes(), f"copy {original} to {copy}"


def test_both_modules_have_the_same_scripts():
    assert (thread_cache.LEASE, thread_cache.CLAIM, thread_cache.FILL) == (LEASE, CLAIM, FILL)
