"""An application in front of a lab: its traffic, its report and its stale reads."""

import asyncio
import random
import time
from collections import Counter
from dataclasses import replace

import pytest

import redislab
from redislab import CacheLab, SentinelLab, SingleLab
from redislab.caching import Application, Arrival, Database, Workload
from redislab.caching import application as application_module

LABS = [getattr(redislab, name) for name in redislab.__all__ if name.endswith("Lab")]
WORLDS = ["sim", "live", pytest.param("redis", marks=pytest.mark.redis)]


async def get(cache, db, key):
    value = await cache.get(key)
    if value is None:
        value = await db.read(key)
        if value is not None:
            await cache.set(key, value, ex=30)
    return value


async def update(cache, db, key, value):
    await db.write(key, value)
    await cache.delete(key)


async def get_from_database(cache, db, key):
    return await db.read(key)


@pytest.fixture
def lab():
    with SingleLab(seed=3) as lab:
        yield lab


@pytest.mark.parametrize("lab_class", LABS, ids=lambda each: each.__name__)
def test_every_topology_serves_traffic_from_its_cache(lab_class):
    with lab_class() as lab:
        cache = (
            lab.async_client("cache-1", decode_responses=True) if lab_class is CacheLab else None
        )
        app = Application(lab, get, update, workload=Workload(keys=20, writes=0.05), cache=cache)
        report = app.run(3)
    assert not report.failures
    assert 0.7 < report.hit_rate < 1
    misses = sum(not each.is_hit for each in report.requests)
    assert len(report.queries) == pytest.approx(misses, abs=3)  # some are still pending


@pytest.mark.parametrize("world", WORLDS)
def test_slow_reader_leaves_a_stale_value_in_every_world(world):
    with SingleLab(world) as lab:
        app = Application(lab, get, update, workload=Workload(timeout=60))
        updated = []

        async def hold_set_until_updated(request, step):
            if step.command.startswith("SET"):
                updated.append(None)
                while not any(each.kind == "update" for each in app.requests):  # noqa: ASYNC110
                    await asyncio.sleep(0.01)

        app.before_step = hold_set_until_updated
        reader = app.submit(Arrival(0, "get", "product:1"))
        lab.wait_until(lambda _: updated, timeout=60)
        app.play([Arrival(0, "update", "product:1", "new")])
        lab.wait_until(lambda _: reader.ended, timeout=60)
        [stale] = app.play([Arrival(0.01, "get", "product:1")]).stale_reads
    assert reader.stale is None, "it overlapped the update"
    assert [step.command.split()[0] for step in reader.steps] == ["GET", "read", "SET"]
    assert (stale.read.value, stale.missed.value) == ("product:1 edit 0", "new")
    assert stale.age == pytest.approx(stale.read.started - stale.missed.ended, abs=0.01)


@pytest.mark.end_to_end
def test_stale_reads_agree_with_a_brute_force_check(lab):
    workload = Workload(rate=300, keys=3, writes=0.1)
    app = Application(lab, get, update, workload=workload, database=Database(replica_lag=0.05))
    report = app.run(4)
    updates = [each for each in report.requests if each.kind == "update"]
    version = {(each.key, each.value): each.version for each in updates}
    expected = [
        read
        for read in report.reads
        if any(
            each.key == read.key
            and each.ended < read.started
            and each.version > version.get((read.key, read.value), 1)
            for each in updates
        )
    ]
    assert 50 < len(expected) < len(report.reads)
    assert [each.read for each in report.stale_reads] == expected


def test_reads_from_the_database_are_never_stale(lab):
    app = Application(lab, get_from_database, update, workload=Workload(keys=2, writes=0.3))
    report = app.run(5)
    assert (report.stale_reads, report.failures, report.hit_rate) == ((), (), 0)


def test_update_that_times_out_after_its_write_makes_reads_stale(lab):
    app = Application(
        lab, get, update, workload=Workload(keys=1, timeout=0.1), database=Database(latency=0.5)
    )
    app.warm()
    plan = [
        Arrival(0, "update", "product:1"),
        *(Arrival(at, "get", "product:1") for at in (0.3, 1)),
    ]
    report = app.play(plan)
    assert [bool(each.stale) for each in report.reads] == [False, True]


def test_cached_value_that_the_database_refused_is_stale(lab):
    async def cache_first(cache, db, key, value):
        await cache.set(key, value)
        await db.write(key, value)

    app = Application(lab, get, cache_first)
    lab.run(app.database.restart(1))
    report = app.play([Arrival(0, "update", "product:1"), Arrival(2, "get", "product:1")])
    assert "the update that cached it had failed" in repr(report.stale_reads[0])


@pytest.mark.end_to_end
def test_traffic_keeps_its_pace_while_the_cache_hangs(lab):
    app = Application(lab, get, workload=Workload(rate=200, timeout=0.5))
    app.run(1)
    lab.pause()
    app.run(1)
    report = app.run(2)
    assert len(report.failures) == len(report.requests) == pytest.approx(400, rel=0.15)
    assert report.percentile(50) == pytest.approx(0.5)
    assert report.causes[0][0].source == "value = await cache.get(key)"
    lab.resume()
    app.run(1)
    assert app.run(1).success_rate == 1


def test_retries_multiply_the_load_but_count_as_one_user(lab):
    app = Application(
        lab, get, workload=Workload(rate=50, retries=2), database=Database(queue_limit=0)
    )
    lab.run(app.database.restart(100))
    app.run(2)
    app.stop()
    app.advance(1)
    report = app.report()
    attempts = Counter(each.attempt for each in report.requests)
    assert attempts[1] == attempts[2] == attempts[3] > 50
    assert len(report.queries) == len(report.requests)
    assert report.success_rate == 0


def test_popularity_follows_zipf():
    workload, source = Workload(keys=100, zipf=1.2, writes=0.25, missing=0.2), random.Random(1)
    draws = [workload.draw(source) for _ in range(20_000)]
    counts = Counter(key for _, key in draws)
    existing = sum(counts[key] for key in workload.all_keys())
    total_weight = sum(rank**-1.2 for rank in range(1, 101))
    for rank in (1, 2, 10):
        share = counts[f"product:{rank}"] / existing
        assert share == pytest.approx(rank**-1.2 / total_weight, abs=0.01)
    assert sum(kind == "update" for kind, _ in draws) / 20_000 == pytest.approx(0.25, abs=0.01)
    assert 1 - existing / 20_000 == pytest.approx(0.75 * 0.2, abs=0.01)


def test_database_finishes_only_its_capacity_and_refuses_beyond_its_queue(lab):
    database = Database(workers=2, latency=0.1, queue_limit=5)
    report = Application(lab, get_from_database, database=database).run(10)
    assert len(report.requests) - len(report.failures) == pytest.approx(200, abs=3)
    assert report.longest_queue == 5
    assert [cause.problem for cause, _ in report.causes] == ["raised DatabaseBusyError"]


def test_database_works_on_queries_whose_users_gave_up(lab):
    database = Database(workers=1, latency=0.1)
    app = Application(lab, get_from_database, database=database)
    app.run(5)
    assert app.run(2).success_rate == 0
    assert database.queue_length > 500


@pytest.mark.end_to_end
def test_application_follows_a_failover():
    with SentinelLab(down_after_ms=1000) as lab:
        app = Application(lab, get, workload=Workload(rate=30, keys=10))
        app.run(1)
        lab.kill(lab.master)
        assert app.run(8).failures
        assert app.run(2).hit_rate == 1


def test_same_seed_repeats_a_run_that_uses_time_and_random():
    async def jittery(cache, db, key):
        await asyncio.sleep(random.random() / 10)
        await cache.set("last", time.time())
        return await db.read(key)

    def history(seed):
        with SingleLab(seed=seed) as lab:
            app = Application(lab, jittery)
            requests = app.run(0.5).requests + app.run(0.5).requests
        return [(each.ended, each.steps[0].arguments) for each in requests]

    state = random.getstate()
    assert history(1) == history(1) != history(2)
    assert random.getstate() == state


def test_pipelines_and_watches_are_steps(lab):
    async def watched(cache, db, key):
        async with cache.pipeline() as pipe:
            await pipe.watch(key)
            pipe.multi()
            await pipe.set(key, "x").execute()
        return await db.read(key)

    [read] = Application(lab, watched).play([Arrival(0, "get", "product:1")]).requests
    commands = [step.command for step in read.steps]
    assert commands == ["WATCH product:1", "SET product:1 x", "read product:1"]


def test_windows_cover_a_report_exactly(lab):
    report = Application(lab, get).run(2.5)
    windows = report.windows(1)
    assert [each.seconds for each in windows] == pytest.approx([1, 1, 0.5])
    assert sum((each.requests for each in windows), ()) == report.requests
    assert sum((each.queries for each in windows), ()) == report.queries


def test_new_workload_and_code_take_effect_while_running(lab):
    app = Application(lab, get_from_database, workload=Workload(rate=0.001, keys=5))
    assert not app.run(1).requests
    app.workload = replace(app.workload, rate=100)
    assert app.run(1).database_load > 50
    app.deploy(get)
    app.run(1)
    assert app.run(1).hit_rate == 1


def test_long_run_forgets_old_requests_and_says_so(lab, monkeypatch):
    app = Application(lab, get)
    app.start()
    monkeypatch.setattr(application_module, "REQUESTS_MAX", 50)
    app.advance(5)
    report = app.report(0)
    assert 50 <= len(report.requests) <= 100
    assert report.start > 3


@pytest.mark.parametrize(
    ("make", "message"),
    [
        (lambda _: Workload(rate=0), "rate must be above zero"),
        (lambda _: Workload(rate="100"), "rate must be a number"),
        (lambda _: Workload(writes=5), "writes must be at most 1"),
        (lambda _: Workload(keys=10**9), "keys must be an integer from 1 to 1,000,000"),
        (lambda _: Database(latency=float("nan")), "latency must be a number"),
        (lambda lab: Application(lab, get).run(10**6), "the limit for a run is 200,000"),
        (lambda lab: Application(lab, get, workload=Workload(writes=0.1)), "need an `update`"),
        (lambda lab: Application(lab, get, cache=lab.client()), "from `lab.async_client"),
        (lambda _: Application(get, update), "lab must be a Lab"),
        (lambda lab: Application(lab, get).warm("product:1"), "must be a list of keys"),
    ],
)
def test_bad_arguments_name_their_cause(lab, make, message):
    with pytest.raises((ValueError, TypeError), match=message):
        make(lab)
