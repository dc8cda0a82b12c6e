"""A lab checks its writes by itself, without changing its run, and gives each episode a verdict."""

import pytest

from redislab import SentinelLab, attach
from redislab.labs.core.writer import Write
from redislab.views.core.audit import WriteAudit
from redislab.views.core.deletions import typed_deletions
from redislab.views.core.write_results import Outage, outage_of, verdict
from redislab.views.resume import resume_recording, resume_scenario
from tests.waiting import until

FAST = {"down_after_ms": 1000, "failover_timeout_ms": 6000}


def result_of(view):
    return view.recorder.last.state["result"]


def lose_writes(view):
    """Let the master take writes that no replica gets, and kill it."""
    view.watch.run_for(1)
    for replica in ("redis-2", "redis-3"):
        view.watch.cut("redis-1", replica)
    view.watch.run_for(1)
    view.watch.kill("redis-1")
    view.watch.heal()
    view.watch.run_for(8)


@pytest.mark.parametrize(("between", "errors", "periods"), [("", 2, (1, 1)), ("x", 3, (9,))])
def test_a_write_that_gets_through_ends_an_outage(between, errors, periods):
    times = [(0, 0.5, "old"), (1, 2, "x"), (3, 4, between), (9, 10, "x"), (10, 12, "")]
    writes = [Write("k", 0, sent, ended, error=error) for sent, ended, error in times]
    outage = outage_of([*writes, Write("pending", 0, 12)], since=0.5)
    assert outage == Outage(errors, attempts=3, seconds=9, periods=periods, longest_wait=2)


def test_mixed_failures_and_successes_have_no_periods():
    alternating = [Write("k", 0, at, at + 0.5, error="x" * (at % 2)) for at in range(9)]
    assert outage_of(alternating, since=0) == Outage(4, 7, 6.5, (), 0.5)
    overlapping = [Write("k", 0, 1, 5, error="x"), Write("k", 0, 2, 3)]
    assert outage_of(overlapping, since=0) == Outage(1, 2, 4, (), 1)


CALM = Outage(0, 0, 0, (), 0.1)


@pytest.mark.parametrize(
    ("outage", "lost", "before", "text"),
    [
        (CALM, 0, 0, "The client noticed nothing: no write failed or was lost."),
        (CALM, 5, 5, "No write failed. No further write was lost."),
        (CALM, 5, 0, "No write failed. 5 acknowledged writes were lost. Why."),
        (Outage(0, 0, 0, (), 4), 0, 0, "No write failed, but one waited 4.0 s. Every acknowledged"),
        (Outage(9, 9, 2, (2,), 0), 7, 5, "Writes failed for 2.0 s. Another 2 acknowledged"),
        (Outage(9, 30, 8.3, (3.2, 3.9), 0), 0, 0, "Writes failed 2 times, for 3.2 s and 3.9 s. "),
        (Outage(9, 30, 2, (), 0), 0, 0, "Within 2.0 s, 9 of 30 writes failed. Every acknowledged"),
    ],
)
def test_verdict(outage, lost, before, text):
    assert verdict(outage, lost, before, "Why.").startswith(text)


@pytest.mark.end_to_end
def test_the_check_changes_neither_the_run_nor_its_scenario(monkeypatch):
    def run():
        with SentinelLab(seed=3, **FAST) as lab:
            view, writer = lab.view(), lab.writer(rate=10)
            lose_writes(view)
            return view.recorder.last.state.get("result"), writer.writes, lab.scenario().to_json()

    result, *checked = run()
    monkeypatch.setattr(WriteAudit, "update", lambda *_: {})
    assert result["lost"] > 0
    assert run() == (None, *checked)


@pytest.mark.end_to_end
def test_a_fork_and_a_link_arrive_at_the_same_verdict():
    with SentinelLab(seed=3, **FAST) as lab:
        view = lab.view()
        lab.writer(rate=10)
        lose_writes(view)
        recording, expected = view.recording, result_of(view)
    during = next(x.time for x in reversed(recording.frames) if x.state["result"]["lost"] is None)
    for resumed in (
        resume_recording(recording),
        resume_recording(recording, during - 3),
        resume_scenario("sentinel", recording.meta["scenario"]),
    ):
        with resumed.lab:
            resumed.watch.run_for(5)
            assert result_of(resumed)["text"] == expected["text"]


@pytest.mark.end_to_end
def test_a_deletion_that_no_view_has_seen_is_found():
    with SentinelLab(seed=3, **FAST) as lab:
        view = lab.view()
        lab.writer(rate=10)
        view.watch.run_for(1)
        lab.client().delete("write-1:2")
        view.refresh()
        assert result_of(view)["lost"] == 1


@pytest.mark.parametrize("world", ["live", pytest.param("redis", marks=pytest.mark.redis)])
def test_own_servers_are_checked_by_themselves_and_attached_ones_on_request(world):
    with SentinelLab(world, replicas=1, sentinels=1, quorum=1) as lab:
        view, writer = lab.view(), lab.writer(rate=50)
        until(lambda: len(writer.acknowledged) > 5)
        lab.client().delete("write-1:2", "write-1:3")
        until(lambda: view.recorder.last.state.get("result", {}).get("lost") == 2)
        view.close()

        sentinel = lab.sentinels[0]
        with attach(f"redis://{sentinel.host}:{sentinel.port}") as attached:
            view, writer = attached.view(), attached.writer()
            until(lambda: writer.acknowledged)
            view.watch.sample()
            assert (result_of(view)["lost"], result_of(view)["is_automatic"]) == (None, False)
            view.watch.find_lost()
            assert result_of(view)["lost"] == 0
            assert result_of(view)["as_of"] is not None
            view.close()


def test_a_command_that_was_interrupted_before_its_reply_is_no_deletion():
    with SentinelLab(seed=1) as lab:
        view = lab.view()
        lab.cut("client", "redis-1")
        for line in ("FLUSHALL", "DBSIZE"):
            view.take({"type": "cli", "node": "redis-1", "line": line})
        assert typed_deletions(lab) == []
        lab.heal()
        view.take({"type": "cli", "node": "redis-1", "line": "FLUSHDB"})
        lab.run_for(5)
        assert [each.command for each in typed_deletions(lab)] == ["FLUSHDB"]
