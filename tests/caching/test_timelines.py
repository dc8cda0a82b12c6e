"""Lock trials and overload runs draw what happened, whatever the reader's code does."""

import asyncio
from dataclasses import replace
from functools import partial

import pytest
from bs4 import BeautifulSoup

from redislab.caching.locks import FAULTS, Hold, LockReport, LockStrategy, run_trial
from redislab.caching.locks.picture import trial_timeline
from redislab.caching.strategies import strategy
from redislab.caching.timeline import NOTES_MAX
from redislab.experiments._overload_picture import run_timeline
from redislab.experiments.overload import run_stampede
from redislab.worlds.base import Event
from tests.caching import lock_lesson

MARKUP = '<img src="x">'


def drawn(result):
    """Parse a result's picture, and check that nothing in it leaves the axis."""
    page = BeautifulSoup(result._repr_html_(), "html.parser")
    for mark in page.select("[x], [cx]"):
        left = float((mark.get("x") or mark["cx"]).rstrip("%"))
        assert 0 <= left <= left + float(mark.get("width", "0").rstrip("%")) < 100.5
    return page


def texts(page, selector):
    return [each.text for each in page.select(selector)]


@pytest.mark.parametrize("fault", FAULTS)
def test_bars_agree_with_the_log_and_the_verdict(fault):
    report = run_trial(lock_lesson.strategy("careful"), fault, seed=1)
    spans = [(lane.label, span) for lane in trial_timeline(report).lanes for span in lane.spans]
    jobs = {(worker, span.end) for worker, span in spans if span.lines}
    assert jobs == {(each.node, each.time) for each in report.events if "write" in each.kind}
    red = {worker for worker, span in spans if span.tone == "red"}
    assert red == {hold.worker for pair in report.overlaps for hold in pair}
    page = drawn(report)
    assert ("mid-job" in page.text) == bool(report.overlaps)
    assert str(report) == f"{page.select_one('details:not([open]) div').text}\n{report.summary}"


@pytest.mark.parametrize("fault", FAULTS)
def test_damage_before_the_fault_is_drawn_too(fault):
    async def acquire(cache, _db, owner):
        return await cache.set("lock", owner, nx=True, px=300)

    report = run_trial(replace(lock_lesson.strategy("simple"), acquire=acquire), fault, seed=1)
    first, second = report.overlaps[0]
    note = f"{second.worker} gets the lock, while {first.worker} is mid-job"
    assert note in texts(drawn(report), "li")
    assert sum("write" in each.kind for each in report.events) == report.acknowledged


def test_numbered_moments_tell_the_story():
    report = run_trial(lock_lesson.strategy("careful"), "late release", seed=1)
    assert texts(drawn(report), "li") == [
        "worker-1 freezes",
        "worker-2 gets the lock",
        "worker-1 wakes up and finishes its release",
        "worker-3 gets the lock, while worker-2 is mid-job",
        "worker-3 writes 3, but the counter was already 3",
    ]


def test_bar_is_red_exactly_while_another_overlaps_it():
    holds = (Hold("a", 10), Hold("b", 11, end=14), Hold("c", 12, end=13), Hold("c", 15, end=16))
    report = LockReport("none", 0, holds, 0, stuck=False, events=(), start=10, end=17)
    spans = [(s.start, s.end, s.tone) for s in trial_timeline(report).lanes[0].spans if s.tone]
    assert spans == [(0, 1, "teal"), (1, 4, "red"), (4, 5, "teal"), (5, 6, "red"), (6, 7, "teal")]


def test_lock_that_nobody_gets_has_empty_lanes_and_says_so():
    async def refuse(_cache, _db, _owner):
        return False

    page = drawn(run_trial(LockStrategy(refuse, refuse), "pause"))
    assert texts(page, "[role=img] > span")[:3] == ["worker-1", "worker-2", "worker-3"]
    assert "No worker ever got the lock." in page.text
    assert not page.select("details, ol")


def test_many_workers_get_a_lane_each_and_their_names_stay_text():
    names = [f"{MARKUP}{number}" for number in range(40)]
    holds = tuple(Hold(name, at, token=10**30) for at, name in enumerate(names))
    events = (Event(300, names[0], "freeze", MARKUP),) * 40
    page = drawn(LockReport(MARKUP, 0, holds, 0, stuck=True, events=events))
    assert set(texts(page, "[role=img] > span")) >= set(names)
    assert len({each["cx"] for each in page.select("circle")}) == NOTES_MAX
    assert "The log has the rest." in page.text
    assert not page.select("img")


def test_stampede_shows_the_size_of_each_burst_and_prints_no_history():
    outcome = run_stampede(strategy("cache-aside", 1).get, seconds=3)
    assert len(outcome.bursts) == 2
    assert texts(drawn(outcome), "g text") == [str(size) for size in outcome.bursts]
    assert sum(outcome.history.slow) == outcome.slow_reads
    assert sum(outcome.history.fast) == outcome.reads - outcome.slow_reads
    assert str(outcome).endswith(f"problems={outcome.problems}, caveat='')")
    assert replace(outcome, history=None)._repr_html_() is None


@pytest.mark.parametrize("pause", [0.05, 0.9])
def test_picture_shows_how_long_reads_wait(pause):
    pauses = iter([0, pause, 0.03])  # the warm-up comes first

    async def get(_cache, db, key):
        await asyncio.sleep(next(pauses, 0))
        return db.peek(key)

    outcome = run_stampede(get, seconds=1)
    (bar,) = run_timeline(outcome, outcome.history).lanes[1].spans
    assert bar.end - bar.start == pytest.approx(pause, abs=0.03)
    assert f"The slowest read took {1000 * pause:.0f} ms." in drawn(outcome).text


def test_missing_await_is_reported_in_a_well_formed_sentence():
    async def get(_cache, db, key):
        return db.read(key)

    outcome = run_stampede(get, rate=1100, seconds=1)
    assert outcome.problems[0].startswith(f"1,{outcome.reads - 1000:03} of the calls")
    assert outcome.problems[0].endswith("(is an `await` missing?).")


def test_get_that_raises_shows_failed_reads_and_its_error_as_text():
    async def get(_cache, _db, _key):
        raise ValueError(MARKUP)

    outcome = run_stampede(partial(get), seconds=0.5)
    page = drawn(outcome)
    assert sum(outcome.history.failed) == outcome.reads > 0
    assert MARKUP in page.text
    assert not page.select("img")


@pytest.mark.parametrize(("rate", "seconds"), [(0.001, 1), (2, 100), (3000, 0.1)])
def test_picture_stays_small_for_any_traffic(rate, seconds):
    outcome = run_stampede(strategy("cache-aside", 0.05).get, rate=rate, seconds=seconds)
    assert sum(outcome.history.queries) == outcome.queries
    assert len(str(drawn(outcome))) < 20_000
