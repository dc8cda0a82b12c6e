"""The `get` and `update` at the end of lesson 7.2, as its cell has them, against six faults.

A fault lasts for the first `FAULT_SECONDS` of a run, in which one row gets 50 reads a second.
"""

import asyncio
from itertools import combinations
from types import SimpleNamespace

import pytest

from book.tools.solutions import read_notebook
from redislab import ClusterLab, RingLab, SentinelLab, SingleLab
from redislab.caching import (
    Application,
    Arrival,
    Database,
    StaleAtMost,
    Workload,
    find_stale_read,
)
from redislab.worlds.base import CLIENT
from tests.conventions.source_files import ROOT
from tests.tiers import sweep

MISSING, FAILING, SLOW, CRASHED, STUCK, UNREACHABLE = FAULTS = (
    "missing row",
    "failing query",
    "slow query",
    "crashed holder",
    "endless wait",
    "unreachable Redis",
)
CASES = [(), *combinations(FAULTS, 1), *combinations(FAULTS, 2)]
RATE, FAULT_SECONDS, QUERY_SECONDS, SLOW_SECONDS = 50, 3, 0.2, 2.0
KEY = "product:1"
LABS = [
    SingleLab,
    *(
        pytest.param(each, marks=pytest.mark.end_to_end)
        for each in (ClusterLab, SentinelLab, RingLab)
    ),
]


def load_cell(**settings):
    """Run the cell alone, as a reader who copies it would, and then change these constants."""
    cells = read_notebook(ROOT / "notebooks/07-caching/stampede.ipynb").cells
    (source,) = (cell.source for cell in cells if "async def invalidate(" in cell.source)
    names = {"__name__": "lesson"}
    exec(compile(source, "<lesson>", "exec"), names)
    names.update(settings)
    return SimpleNamespace(**names)


@pytest.fixture
def code():
    return load_cell()


class FlakyDatabase(Database):
    is_failing = False

    async def read(self, key, *, primary=False):
        value = await super().read(key, primary=primary)
        if self.is_failing:
            raise ConnectionError("the query failed")  # an OSError, like some errors of Redis
        return value


def shop(lab, code, latency=QUERY_SECONDS, timeout=30, **traffic):
    database = FlakyDatabase(workers=1000, latency=latency)
    workload = Workload(keys=1, timeout=timeout, **traffic)
    return Application(lab, code.get, code.update, workload=workload, database=database)


def reads(key, seconds, rate=RATE):
    return [Arrival(number / rate, "get", key) for number in range(round(seconds * rate))]


def longest_read(code, query):
    return code.WAIT + code.GATHER + query + 0.1


def run_with(faults, code, world):
    """Return the reads that began during the faults, their queries, and the later requests."""
    key = "product:404" if MISSING in faults else KEY
    with SingleLab(world) as lab:
        app = shop(lab, code, SLOW_SECONDS if SLOW in faults else QUERY_SECONDS)
        app.database.is_failing = FAILING in faults
        if CRASHED in faults:
            app.submit(Arrival(0, "get", key, crash_before=3))  # while its query runs
            lab.wait_until(lambda _: app.database.queries, timeout=30, every=0.01)
        if STUCK in faults:  # a holder elsewhere, who keeps renewing and never finishes
            lab.client().set(key, "lease:other")
        if UNREACHABLE in faults:
            lab.cut(CLIENT, lab.node)
        start, during = lab.now, []
        for arrival in reads(key, FAULT_SECONDS):
            app.advance(max(start + arrival.at - lab.now, 0))
            during.append(app.submit(arrival))
        queries = len(app.database.queries)
        lab.heal()
        app.database.is_failing, app.database.latency = False, QUERY_SECONDS
        if STUCK in faults:
            lab.client().delete(key)
        lab.wait_until(lambda _: not app.pending and not code.tasks, timeout=30)
        plan = [Arrival(0, "get", key), Arrival(0, "get", key), Arrival(0, "update", key)]
        after = [app.play([each]).requests[-1] for each in (*plan, *plan[:2])]
        assert lab.client().ttl(key) > 0
    return during, queries, after


def assert_answers_and_recovers(faults, during, after):
    for read in during:
        assert not read.stale
        if read.failure:
            assert FAILING in faults, read.failure
            assert read.failure.detail == "the query failed"
    assert not any(each.failure or each.stale for each in after)
    assert after[1].is_hit
    assert after[4].is_hit
    assert after[4].value == after[2].value


@pytest.mark.end_to_end
@pytest.mark.parametrize("faults", CASES, ids=str)
def test_faults_alone_and_in_pairs(code, faults):
    during, queries, after = run_with(faults, code, "sim")
    assert_answers_and_recovers(faults, during, after)
    query = SLOW_SECONDS if SLOW in faults else QUERY_SECONDS
    slowest = max(read.latency for read in during)
    assert slowest <= longest_read(code, query)
    if UNREACHABLE in faults:
        assert slowest <= code.REDIS_TIMEOUT + code.GATHER + query + 0.01
        assert queries <= FAULT_SECONDS / code.GATHER
    elif STUCK in faults or FAILING in faults:
        assert queries <= FAULT_SECONDS / query + 1 + FAULT_SECONDS / code.GATHER
    elif SLOW in faults or CRASHED in faults:
        uncached = (CRASHED in faults) * code.LEASE_TTL + query
        assert queries <= (CRASHED in faults) + 1 + uncached / code.GATHER
    else:
        assert slowest <= query + 0.1
        assert queries == 1


@pytest.mark.redis
@pytest.mark.parametrize(
    "faults", sweep([(each,) for each in CASES], always=[((MISSING, CRASHED),)]), ids=str
)
def test_faults_alone_and_in_pairs_on_real_redis(code, faults):
    during, _, after = run_with(faults, code, "redis")
    assert_answers_and_recovers(faults, during, after)


@pytest.mark.end_to_end
def test_row_that_is_updated_faster_than_it_can_be_read(code):
    updates = [Arrival(number / 5, "update", KEY) for number in range(50)]
    with SingleLab() as lab:
        report = shop(lab, code, latency=0.3).play([*reads(KEY, 10), *updates])
    assert not report.failures + report.stale_reads
    assert max(read.latency for read in report.reads) <= longest_read(code, 0.3)
    queries = [query for query in report.queries if query.kind == "read"]
    assert len(queries) <= len(updates) + 1 + 10 / code.GATHER


@pytest.mark.end_to_end
def test_every_reader_of_a_hot_row_gets_the_error_of_a_failing_query(code):
    with SingleLab() as lab:
        app = shop(lab, code)
        app.database.is_failing = True
        report = app.play(reads(KEY, 10, rate=100))
    assert {read.failure.detail for read in report.reads} == {"the query failed"}
    assert max(read.latency for read in report.reads) <= longest_read(code, QUERY_SECONDS)
    assert len(report.queries) <= 11 / QUERY_SECONDS + 11 / code.GATHER


def test_hung_writes_hold_up_no_reader_and_end_at_the_deadline(code):
    async def hang(key, value):
        await asyncio.Event().wait()

    with SingleLab() as lab:
        app = shop(lab, code)
        app.database.write = hang
        lab.client().set(KEY, "lease:other")
        updates = [Arrival(0, "update", f"product:{number}") for number in range(2, 10)]
        report = app.play([*updates, Arrival(0.1, "get", KEY)])
        app.advance(code.WAIT)
        assert not code.tasks
        assert not code.shared
    assert len(report.failures) == len(updates)
    assert report.reads[0].latency <= longest_read(code, QUERY_SECONDS)


def test_every_call_ends_at_the_deadline_if_the_database_hangs(code):
    with SingleLab() as lab:
        app = shop(lab, code, latency=3600)
        report = app.play([*reads(KEY, 1, rate=8), Arrival(0, "update", KEY)])
    assert {each.failure.problem for each in report.requests} == {"raised TimeoutError"}
    assert max(each.latency for each in report.requests) == pytest.approx(code.DEADLINE, abs=0.01)


def test_query_and_write_take_effect_after_their_callers_have_left(code):
    with SingleLab() as lab:
        app = shop(lab, code, latency=1.5, timeout=1)
        assert app.play([Arrival(0, "get", KEY)]).failures
        assert app.play([Arrival(1, "get", KEY)]).hit_rate == 1
        assert app.play([Arrival(0, "update", KEY)]).failures
        app.advance(1)
        assert not lab.client().exists(KEY)


@pytest.mark.parametrize("lab_class", LABS)
def test_update_without_redis_is_saved_and_invalidates_later(code, lab_class):
    with lab_class() as lab:
        app = shop(lab, code, timeout=1)
        app.warm()
        for node in lab.nodes:
            lab.cut(CLIENT, node)
        report = app.play([Arrival(0, "update", KEY), Arrival(8, "get", KEY)])
        lab.heal()
        healed = app.play([Arrival(3, "get", KEY), Arrival(4, "get", KEY)])
    assert not report.failures + report.stale_reads + healed.failures + healed.stale_reads
    assert healed.reads[-1].is_hit


@pytest.mark.parametrize("lab_class", LABS)
def test_requests_succeed_when_every_node_is_dead(code, lab_class):
    with lab_class() as lab:
        app = shop(lab, code, timeout=1, rate=20, writes=0.1)
        app.run(1)
        for node in lab.nodes:
            lab.kill(node)
        report = app.run(4)
    assert len(report.requests) > 50
    assert not report.failures


@pytest.mark.end_to_end
@pytest.mark.parametrize("seed", sweep(range(3), always=[0]))
def test_hot_row_with_updates_neither_times_out_nor_goes_stale(code, seed):
    with SingleLab(seed=seed) as lab:
        report = shop(lab, code, timeout=1, rate=RATE, writes=0.05).run(20)
    assert not report.failures + report.stale_reads
    assert len(report.queries) < len(report.requests) / 4


@pytest.mark.parametrize("value", ["", "lease:1", "null"])
def test_value_that_looks_like_a_marker_is_cached(code, value):
    with SingleLab() as lab:
        app = Application(lab, code.get, database=Database(rows={"k": value}))
        report = app.play([Arrival(0, "get", "k"), Arrival(1, "get", "k")])
    assert [(read.value, read.is_hit) for read in report.reads] == [(value, False), (value, True)]


@pytest.mark.end_to_end
@pytest.mark.parametrize(
    "options", [{}, {"expect": StaleAtMost(60.5), "faults": True, "seeds": 30}], ids=str
)
def test_search_finds_no_broken_promise(code, options):
    find_stale_read(code.get, code.update, **options).raise_if_failed()
