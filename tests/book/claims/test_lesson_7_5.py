"""Lesson 7.5's strategies, taken from its notebook, against their formulas and on real Redis.

Statistical checks allow four standard deviations, which chance exceeds once in 16,000 times.
"""

import math
import random
from statistics import fmean
from types import SimpleNamespace

import pytest

from redislab import SingleLab
from redislab.caching import Application, Arrival, Database, StaleAtMost, Workload, find_stale_read
from redislab.caching.strategies import strategy as named_strategy
from redislab.caching.strategies import write_then_delete
from redislab.experiments.overload import run_avalanche, run_penetration, run_stampede
from tests.examples.caching.snippets import find
from tests.notebooks.definitions import lesson_code, load_definitions
from tests.tiers import sweep

SIGMAS = 4
SCRAPER = 1_000_000

SOURCES = [*lesson_code("07-caching/stampede"), find("stampede", "def xfetch(").source]

lesson = SimpleNamespace(**load_definitions(SOURCES))
BLOOM = {"missing_keys": SCRAPER, "prepare": lesson.add_to_filter}

# The scenario, the strategy, the options, and a part of the problem that it must have, if any.
VERDICTS = {
    "stampede": (run_stampede, "cache_aside", {}, "Each recomputation"),
    "single-flight": (run_stampede, "single_flight", {}, None),
    "serve-stale": (run_stampede, "serve_stale", {}, None),
    "never-wait": (run_stampede, "never_wait", {}, None),
    "xfetch": (run_stampede, "xfetch", {}, None),
    "dead-links": (run_penetration, "cache_aside", {}, "don't exist"),
    "negative-caching": (run_penetration, "negative_caching", {}, None),
    "scraper": (run_penetration, "negative_caching", {"missing_keys": SCRAPER}, "don't exist"),
    "bloom-without-insert": (run_penetration, "bloom_filter", BLOOM, "out of date"),
    "bloom": (run_penetration, "bloom_filter", {**BLOOM, "update": lesson.insert}, None),
    "avalanche": (run_avalanche, "cache_aside", {}, "were waiting"),
    "avalanche-single-flight": (run_avalanche, "single_flight", {}, "were waiting"),
    "ttl-jitter": (run_avalanche, "ttl_jitter", {}, None),
}


def assert_verdict(case, seed):
    scenario, strategy, options, problem = VERDICTS[case]
    outcome = scenario(getattr(lesson, strategy), seed=seed, **options)
    if problem is None:
        assert not outcome.problems, seed
    else:
        assert problem in " ".join(outcome.problems), seed


def test_every_strategy_in_the_lesson_has_a_verdict():
    strategies = {
        name
        for name, item in vars(lesson).items()
        if hasattr(item, "__code__") and item.__code__.co_varnames[:3] == ("cache", "db", "key")
    }
    helpers = {"refresh", "insert"}
    assert strategies - helpers == {strategy for _, strategy, _, _ in VERDICTS.values()}


@pytest.mark.end_to_end
@pytest.mark.parametrize("case", VERDICTS)
def test_broken_strategy_is_caught_and_correct_one_passes(case):
    assert_verdict(case, seed=0)


@pytest.mark.exhaustive
@pytest.mark.parametrize("case", VERDICTS)
@pytest.mark.parametrize("first_seed", range(1, 101, 10))
def test_verdict_holds_for_100_seeds(case, first_seed):
    for seed in range(first_seed, first_seed + 10):
        assert_verdict(case, seed)


@pytest.mark.parametrize(
    ("name", "cell"),
    [
        ("cache-aside", "cache_aside"),
        ("single flight", "single_flight"),
        ("TTL jitter", "ttl_jitter"),
    ],
)
def test_opening_lab_runs_the_strategies_that_the_cells_show(name, cell):
    def history(get):
        with SingleLab(seed=1) as lab:
            workload = Workload(rate=40, keys=3, missing=0.1)
            app = Application(lab, get, workload=workload, database=Database(latency=0.2))
            reads = app.run(5).reads
        # One says EX 3 where the other says PX 3000.
        commands = [[step.command.replace("PX 3000", "EX 3") for step in r.steps] for r in reads]
        return commands, [round(read.latency, 3) for read in reads]

    assert history(named_strategy(name, lesson.TTL).get) == history(getattr(lesson, cell))


@pytest.mark.end_to_end
@pytest.mark.parametrize(
    ("rate", "query_seconds"), sweep([(10, 3.0), (100, 0.2), (400, 0.05)], always=[(100, 0.2)])
)
def test_stampede_size_is_rate_times_recompute_time(rate, query_seconds):
    # The first miss is followed by a Poisson number of others, whose variance equals their mean.
    expected, trials = rate * query_seconds, 30
    with SingleLab(seed=1) as lab:
        workload = Workload(rate=rate, keys=1, timeout=60)
        database = Database(workers=1000, latency=query_seconds)
        app = Application(lab, lesson.cache_aside, workload=workload, database=database)
        sizes = []
        for _ in range(trials):
            lab.cli("DEL product:1")
            start = lab.now
            app.run(1.5 * query_seconds)
            app.stop()
            app.advance(1.5 * query_seconds)
            sizes.append(len(app.report(start).queries))
    assert fmean(sizes) - 1 == pytest.approx(expected, abs=SIGMAS * math.sqrt(expected / trials))


@pytest.mark.parametrize(
    ("gap", "delta", "beta"), [(2, 2, 1), (0.1, 0.2, 1), (1, 0.2, 1), (1, 0.2, 2), (1, 1, 0.5)]
)
def test_xfetch_probability_matches_the_formula(gap, delta, beta, monkeypatch):
    monkeypatch.setattr(random, "random", random.Random(1).random)
    expected, draws = math.exp(-gap / (delta * beta)), 100_000
    measured = sum(lesson.should_recompute(gap, delta, beta) for _ in range(draws)) / draws
    deviation = math.sqrt(expected * (1 - expected) / draws)  # binomial
    assert measured == pytest.approx(expected, abs=SIGMAS * deviation)


@pytest.mark.end_to_end
@pytest.mark.parametrize("rate", sweep([75, 300]))
def test_xfetch_takes_e_queries_per_refresh_at_any_rate(rate):
    # The size is geometric, with a mean of e and a variance of e * (e - 1).
    bursts = run_stampede(lesson.xfetch, rate=rate, seconds=200).bursts
    deviation = math.sqrt(math.e * (math.e - 1) / len(bursts))
    assert fmean(bursts) == pytest.approx(math.e, abs=SIGMAS * deviation)


@pytest.mark.end_to_end
def test_xfetch_takes_more_queries_if_the_ttl_is_not_much_longer_than_the_query():
    outcome = run_stampede(lesson.xfetch, rate=1000, query_seconds=0.5)
    assert outcome.mean_burst > 1.5 * math.e


@pytest.mark.end_to_end
def test_missing_row_times_out_most_reads_with_single_flight_and_none_without():
    def success_rate(get):
        with SingleLab() as lab:
            app = Application(lab, get, database=Database(workers=20, latency=0.2))
            return app.play([Arrival(n / 50, "get", "deleted") for n in range(100)]).success_rate

    assert success_rate(lesson.single_flight) < 0.5
    assert success_rate(lesson.cache_aside) == 1


@pytest.mark.end_to_end
@pytest.mark.parametrize("seeds", sweep([10, 100]))
def test_jitter_of_the_solution_keeps_its_deadline_even_with_its_longest_ttl(monkeypatch, seeds):
    monkeypatch.setattr(random, "randint", max)

    async def get(cache, db, key):
        if (value := await cache.get(key)) is None:
            await cache.set(key, value := await db.read(key), px=lesson.ttl_ms())
        return value

    limits = {"expect": StaleAtMost(4), "max_pause": 0.47}
    find_stale_read(get, write_then_delete, seeds=seeds, **limits).raise_if_failed()


@pytest.mark.parametrize("strategy", ["serve_stale", "xfetch"])
def test_strategy_that_needs_an_old_value_stampedes_on_a_cold_key(strategy):
    with SingleLab() as lab:
        app = Application(lab, getattr(lesson, strategy), database=Database(latency=0.2))
        report = app.play([Arrival(read / 100, "get", "product:1") for read in range(20)])
    assert len(report.queries) == 20


@pytest.mark.parametrize("world", ["sim", pytest.param("redis", marks=pytest.mark.redis)])
def test_eight_bit_filter_passes_its_two_products_and_seven_false_positives(world):
    names = {"world": world, "seed": 1}
    exec(find("stampede", 'setbit("tiny"').source, names)
    row = names["row"]
    passed = {10 * tens + ones for tens in range(8) for ones in range(8) if row[tens] and row[ones]}
    assert passed == {14, 46} | {11, 16, 41, 44, 61, 64, 66}


# The rows are from the documentation of BF.RESERVE.
@pytest.mark.end_to_end
@pytest.mark.parametrize(
    ("expected", "bits_per_key", "hashes"), [(0.01, 9.585, 7), (0.001, 14.378, 10)]
)
def test_bloom_filter_error_rate_matches_the_table(expected, bits_per_key, hashes):
    keys, probes = 10_000, 200_000
    bits = round(keys * bits_per_key)
    ones = {bit for key in range(keys) for bit in lesson.positions(f"product:{key}", bits, hashes)}
    others = (lesson.positions(f"other:{key}", bits, hashes) for key in range(probes))
    measured = sum(map(ones.issuperset, others)) / probes
    # The probes are binomial. The number of set bits varies too, with a variance of 0.077 * bits
    # when half are set, and the rate is their share to the power of `hashes`.
    from_probes = math.sqrt(expected / probes)
    from_fill = expected * hashes * math.sqrt(0.077 * bits) / (bits / 2)
    assert measured == pytest.approx(expected, abs=SIGMAS * math.hypot(from_probes, from_fill))


# Real time has noise, so these compare strategies, and leave the verdicts to "sim".


@pytest.mark.redis
def test_one_query_replaces_the_stampede_on_real_redis():
    plain, locked, stale = (
        run_stampede(get, "redis", seconds=4)
        for get in (lesson.cache_aside, lesson.single_flight, lesson.serve_stale)
    )
    assert plain.bursts[0] - 1 == pytest.approx(20, abs=SIGMAS * math.sqrt(20))
    assert locked.bursts == stale.bursts == (1,)


@pytest.mark.redis
def test_xfetch_refreshes_before_the_expiry_on_real_redis(monkeypatch):
    # Only "sim" seeds the module `random`, and by chance 1% of the refreshes end later than this.
    monkeypatch.setattr(random, "random", random.Random(1).random)
    outcome = run_stampede(lesson.xfetch, "redis")
    assert outcome.mean_burst < 10
    assert 0 < outcome.staleness < lesson.TTL - 0.1


@pytest.mark.redis
def test_only_the_bloom_filter_stops_a_scraper_on_real_redis():
    dead_links = run_penetration(lesson.negative_caching, "redis", seconds=2)
    scraped = run_penetration(lesson.negative_caching, "redis", seconds=2, missing_keys=SCRAPER)
    filtered = run_penetration(lesson.bloom_filter, "redis", seconds=2, **BLOOM)
    assert dead_links.missing_queries < 0.2 * dead_links.missing_reads
    assert scraped.missing_queries > 0.95 * scraped.missing_reads
    assert filtered.missing_queries < 0.05 * filtered.missing_reads
    assert filtered.extra_keys == 1
    assert filtered.staleness > 1  # nobody added the new row to the filter


@pytest.mark.redis
def test_jitter_prevents_the_avalanche_on_real_redis(monkeypatch):
    monkeypatch.setattr(random, "uniform", random.Random(1).uniform)
    plain, spread = (
        run_avalanche(get, "redis", seconds=5) for get in (lesson.cache_aside, lesson.ttl_jitter)
    )
    assert plain.longest_queue > 40
    assert spread.longest_queue < plain.longest_queue / 3
