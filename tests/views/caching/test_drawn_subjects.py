"""An application's frames show a row, a slow command and tests as the servers have them."""

import pytest

from redislab import SingleLab, Work
from redislab.caching import Application, Workload
from redislab.caching.strategies import strategy
from redislab.lessons.caching import failed_delete, hot_keys, stampede, test_your_code
from redislab.views import ApplicationView
from redislab.views.caching.followed_row import cache_holders
from redislab.views.resume import resume_recording
from tests.lessons.openings import closed_afterward


def last(view):
    return view.recorder.last.state


def still_frame(make):
    with closed_afterward(make(1)) as view:
        return view.recording.frames[view.recording.meta["open"]].state


def test_a_row_whose_delete_failed_is_followed_until_its_copy_is_gone():
    with SingleLab(seed=1) as lab:
        workload = Workload(rate=40, keys=5, zipf=0, writes=0.5, timeout=0.5, prices=True)
        view = ApplicationView.start(lab, workload=workload)
        watch, server = view.watch, lab.node.name
        watch.follow("product:2")
        watch.sample()
        assert {copy["value"] for copy in last(view)["followed"]["product:2"].values()} == {"$20"}
        watch.cut_for(server, 1)
        watch.run_for(0.9)
        view.app.stop()
        watch.run_for(1)
        key = last(view)["failed_delete"]
        copies = last(view)["followed"][key]
        assert copies[server]["value"] == lab.client(decode_responses=True).get(key)
        assert copies["database"]["value"] == view.app.database.peek(key)
        assert copies[server]["value"] != copies["database"]["value"]
        watch.flush()
        assert "failed_delete" not in last(view)
        assert last(view)["followed"]["product:2"][server] == {"value": None}
        watch.warm()
        assert "failed_delete" not in last(view)


@pytest.mark.parametrize(
    ("retries", "is_own_code", "no_retry"), [(0, False, True), (1, False, False), (0, True, False)]
)
def test_a_failed_delete_has_no_retry_only_if_nothing_can_repeat_it(retries, is_own_code, no_retry):
    with SingleLab(seed=1) as lab:
        workload = Workload(rate=20, keys=2, writes=0.5, timeout=0.2, retries=retries)
        if is_own_code:
            view = ApplicationView(Application(lab, *strategy("cache-aside"), workload=workload))
            view.watch.warm()
        else:
            view = ApplicationView.start(lab, workload=workload)
        view.watch.follow()
        view.watch.cut_for(lab.node.name, 1)
        view.watch.run_for(0.9)
        assert "failed_delete" in last(view)
        assert last(view).get("no_retry", False) == no_retry


def test_a_row_that_is_named_at_the_prompt_is_followed_for_a_while():
    with SingleLab(seed=1) as lab:
        view = ApplicationView.start(lab, workload=Workload(rate=1, keys=5))
        watch, server = view.watch, lab.node.name
        watch.follow()
        watch.cli(server, "SET product:3 banana")
        watch.cli(server, "GET not-a-row")
        assert last(view)["followed"]["product:3"][server] == {"value": "banana"}
        watch.run_for(16)
        watch.cli(server, "DBSIZE")
        assert list(last(view)["followed"]) == ["product:1"]


def test_the_tests_count_the_errors_and_stale_reads_of_the_last_second():
    with SingleLab(seed=1) as lab:
        workload = Workload(rate=30, keys=2, writes=0.2, timeout=0.2)
        view = ApplicationView.start(lab, workload=workload)
        assert "tests" not in last(view)
        view.watch.show_tests()
        view.watch.run_for(0.5)
        assert last(view)["tests"] == {"failures": 0, "stale_reads": 0}
        view.watch.cut_for(lab.node.name, 1)
        view.watch.run_for(1.7)
        recent = [each for each in view.app.report().requests if each.ended > lab.now - 1]
        counts = last(view)["tests"]
        assert 0 < counts["failures"] == sum(bool(each.failure) for each in recent)
        assert 0 < counts["stale_reads"] == sum(bool(each.stale) for each in recent)
        with closed_afterward(resume_recording(view.recording, lab.now)) as resumed:
            assert last(resumed)["tests"] == counts
        view.watch.flush()
        view.watch.run_for(1.5)
        assert last(view)["tests"] == {"failures": 0, "stale_reads": 0}


def test_a_replica_stands_in_for_a_dead_master():
    replicas = [{"name": name, "role": "replica", "state": "running"} for name in "bc"]
    master = {"name": "a", "role": "master", "state": "running"}
    assert cache_holders([master, *replicas]) == ["a"]
    assert cache_holders([master | {"state": "down"}, *replicas]) == ["b"]


def test_the_line_names_only_a_command_that_is_running():
    config = {"enable-debug-command": "yes"}
    with SingleLab(seed=1, work=Work(element_scale=8000), config=config) as lab:
        lab.cli("DEBUG POPULATE 500")
        view = ApplicationView.start(lab, workload=Workload(rate=50, keys=10, timeout=5))
        watch, server = view.watch, lab.node.name
        watch.cli(server, "KEYS nothing*")
        watch.run_for(0.2)
        assert last(view)["line"] == {"command": "KEYS nothing*", "waiting": len(view.app.pending)}
        assert last(view)["p99"] == pytest.approx(lab.now - view.app.pending[0].started, abs=1e-4)
        watch.run_for(2)
        since = len(view.recording.frames)
        for line in ("BLPOP empty 0.3", "CONFIG SET slowlog-log-slower-than -1", "KEYS other*"):
            watch.cli(server, line)
            watch.run_for(0.3)
        assert view.app.pending
        assert not [each for each in view.recording.frames[since:] if "line" in each.state]


@pytest.mark.end_to_end
def test_a_lost_delete_opens_on_the_old_price_and_on_failing_requests():
    state = still_frame(failed_delete.opening_lab)
    assert len({each["value"] for each in state["followed"][state["failed_delete"]].values()}) == 2
    assert state["failure_rate"] > 0.5
    assert state["no_retry"]


@pytest.mark.end_to_end
def test_the_tests_open_after_a_failover_has_failed_both():
    with closed_afterward(test_your_code.opening_lab(1)) as view:
        recording = view.recording
    frames = recording.frames[: recording.meta["open"] + 1]
    shown = [each.state for each in frames if "tests" in each.state]
    assert not any(shown[0]["tests"].values())
    assert all(any(state["tests"][name] for state in shown) for name in shown[0]["tests"])
    assert [each["replaces"] for each in shown[-1]["nodes"] if each["replaces"]] == ["redis-1"]


@pytest.mark.end_to_end
def test_a_stampede_opens_on_the_missing_key_and_its_queue():
    state = still_frame(stampede.opening_view)
    assert state["followed"]["product:1"]["redis-6379"] == {"value": None}
    assert state["database"]["queued"] > state["database"]["workers"]
    assert state["hit_rate"] < 0.9


@pytest.mark.end_to_end
def test_a_slow_command_opens_on_its_line():
    state = still_frame(hot_keys.opening_view)
    assert state["line"]["command"].startswith("KEYS")
    assert state["line"]["waiting"] > 40
    assert state["p99"] > 0.4
