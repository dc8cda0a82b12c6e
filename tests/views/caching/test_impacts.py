"""After a step, the application's caption comes to that step's result, and keeps it."""

import pytest

from redislab import SentinelLab, SingleLab
from redislab.caching import Database, Workload
from redislab.lessons.caching import hot_keys
from redislab.views import ApplicationView
from redislab.views.resume import resume_recording
from tests.views.caption_claims import false_claims


def start(lab, *strategies, writes=0.0):
    workload = Workload(rate=30, keys=10, zipf=2, writes=writes, timeout=1)
    database = Database(workers=8, latency=0.2)
    return ApplicationView.start(lab, *strategies, workload=workload, database=database)


def last(view):
    return view.recorder.last.state


def caption_after(view, seconds):
    """Run, check each caption against the lab, and return the last."""
    for _ in range(2 * seconds):
        view.watch.run_for(0.5)
        assert not false_claims(view, last(view)["caption"], last(view)["verdict"])
    return last(view)["caption"]


@pytest.mark.parametrize(
    ("strategy", "words"),
    [("cache-aside", "Each request that missed sent its own"), ("single flight", "got 1 query")],
)
def test_an_expiry_ends_with_its_queries_and_their_reason(strategy, words):
    with SingleLab(seed=1) as lab:
        view = start(lab, strategy)
        view.watch.expire()
        result = caption_after(view, 3)
        assert words in result
        assert caption_after(view, 2) == result
        view.watch.change(rate=20)
        assert caption_after(view, 3).startswith("The cache answers most reads.")


@pytest.mark.parametrize("step", ["expire", "flush"])
def test_a_result_counts_the_requests_that_a_queue_limit_refused(step):
    with SingleLab(seed=1) as lab:
        view = start(lab)
        view.watch.change(workers=1, queue_limit=0)
        getattr(view.watch, step)()
        caption_after(view, 6)
        frame = next(x for x in view.recording.frames if x.state["caption"].startswith("In the"))
        failed = sum(each.ended <= frame.time for each in view.app.report().failures)
        assert frame.state["caption"].endswith(f"Meanwhile, {failed} requests failed.")
        assert frame.state["verdict"] == "bad"


def test_an_expiry_during_a_stampede_says_so_and_the_result_covers_all_of_it():
    with SingleLab(seed=1) as lab:
        view = start(lab)
        view.watch.expire()
        view.watch.run_for(0.15)
        view.watch.expire()
        assert "wasn't cached" in last(view)["caption"]
        result = caption_after(view, 3)
        assert f"got {len(view.app.database.queries)} queries" in result


def test_a_flush_is_unavailable_and_changes_nothing_while_the_cache_is_unused():
    with SingleLab(seed=1) as lab:
        view = start(lab, "no cache", "cache-aside")
        view.watch.flush()
        assert "flush the cache" in last(view)["unavailable"]
        assert last(view)["caption"].startswith("That changes nothing")
        assert "cache" not in caption_after(view, 3)
        view.watch.deploy("cache-aside")
        view.watch.flush()
        assert not last(view)["unavailable"]
        assert "reads missed" in caption_after(view, 3)


@pytest.mark.end_to_end
def test_a_timed_cut_can_be_extended_and_resumed_and_never_quotes_the_strategy():
    with SingleLab(seed=1) as lab:
        view = start(lab, writes=0.2)
        for _ in range(2):
            view.watch.cut_for(lab.node.name, 1.5)
            caption_after(view, 1)
        assert lab.cuts
        result = caption_after(view, 5)
        assert result.startswith(f"{len(view.app.report().failures)} requests failed")
        assert "their deletes failed" in result
        view.watch.cli(lab.node.name, "CONFIG SET maxmemory 1")
        view.watch.flush()
        assert "fail: command not allowed" in caption_after(view, 3)
        recording = view.recording
    resumed = resume_recording(recording.to_json())
    with resumed.watch.lab:
        assert last(resumed) == recording.frames[-1].state


@pytest.mark.end_to_end
def test_the_master_can_be_killed_until_no_replica_is_left():
    with SentinelLab(seed=1, replicas=2, down_after_ms=500, failover_timeout_ms=1500) as lab:
        view = start(lab)
        view.add_button("kill", "kill_master")
        view.suggest_on_master("ROLE")
        view.watch.kill("sentinel-3")
        assert caption_after(view, 2) == "sentinel-3 is down. No request has failed."
        for _ in range(2):
            view.watch.kill_master()
            assert "kill" in last(view)["unavailable"]
            assert "the application has no master" in last(view)["caption"]
            result = caption_after(view, 6)
            ((master, _),) = view.describe_controls()["cli"]["suggestions"]
            assert f"{master} is the new master" in result
            assert "requests failed in" in result
            assert not last(view)["unavailable"]
        view.watch.kill_master()
        assert "No replica is left" in caption_after(view, 1)
        with pytest.raises(ValueError, match="No master is running"):
            view.watch.kill_master()


def test_a_result_says_whether_another_action_overlapped_it():
    with SingleLab(seed=1) as lab:
        view = start(lab)
        view.watch.expire()
        view.watch.flush()
        assert "This overlapped" in caption_after(view, 4)
        view.watch.flush()
        assert "overlapped" not in caption_after(view, 4)
        view.watch.cut_for(lab.node.name, 1.5)
        view.watch.cli(lab.node.name, "FLUSHALL")
        assert "This overlapped" in caption_after(view, 6)


@pytest.mark.end_to_end
def test_a_stall_is_blamed_on_the_command_in_the_slow_log():
    opening = hot_keys.opening_view(seed=1)
    with opening.watch.lab:
        recording = opening.recording
    view = resume_recording(recording, recording.frames[recording.meta["open"]].time)

    def result_of(*buttons):
        for name in buttons:
            view.take({"type": "press", "control": name})
        return caption_after(view, 4)

    with view.watch.lab:
        blame = "The slow log blames “KEYS session:123*”, not “UNLINK wishlists”."
        assert result_of("UNLINK wishlists").endswith(blame)
        assert result_of("KEYS").endswith("Redis runs only one command at a time.")
        assert result_of("KEYS", "DEL carts").endswith("“KEYS session:123*” and “DEL carts”.")
        assert result_of("SCAN").endswith("Nobody had to wait long.")
