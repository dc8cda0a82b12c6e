"""The opening lab of the lesson on locks."""

import re
from contextlib import closing

import pytest

from redislab.views.caching.locks import LockView
from redislab.views.resume import resume_recording


@pytest.fixture
def view():
    with closing(LockView(seed=1)) as view:
        view.watch.advance_time(1.8)
        yield view


def state_of(view):
    return view.watch.recorder.last.state


def most_holders(view):
    frames = view.recording.frames
    return max(sum(worker["holds"] for worker in frame.state["workers"]) for frame in frames)


@pytest.mark.parametrize(("fencing", "is_damaged"), [("off", True), ("on", False)])
def test_frozen_holder_damages_the_counter_unless_it_is_fenced(view, fencing, is_damaged):
    view.watch.set_fencing(fencing)
    assert most_holders(view) == 1
    view.watch.freeze_holder()
    view.watch.advance_time(6)
    state = state_of(view)
    assert most_holders(view) == 2
    assert (state["value"] < state["acknowledged"]) == is_damaged
    assert state["refused"] == (not is_damaged)


@pytest.mark.end_to_end
def test_lost_update_says_in_which_direction_the_counter_had_moved(view):
    for _ in range(3):
        view.watch.freeze_holder()
        view.watch.advance_time(6)
    log = "\n".join(event.detail for event in view.recording.events)
    updates = re.findall(r"writes (\d+), but the counter (\D+) (\d+)", log)
    directions = {(words, int(counter) >= int(written)) for written, words, counter in updates}
    assert directions == {("was already", True), ("had gone back to", False)}


@pytest.mark.parametrize(("is_cut", "holders"), [(True, 2), (False, 1)])
def test_failover_gives_two_holders_only_if_the_replica_lacks_the_lock(view, is_cut, holders):
    watch = view.watch
    if is_cut:
        watch.cut(*watch.lab.nodes)
    watch.advance_time(2.5)
    jobs = len(watch.workers.holds)
    while len(watch.workers.holds) == jobs:
        watch.advance_time(0.1)
    watch.fail_over()
    watch.advance_time(3)
    assert most_holders(view) == holders
    assert [server["is_master"] for server in state_of(view)["servers"]] == [False, True]


def test_workers_continue_after_a_command_at_the_prompt_breaks_the_key(view):
    view.watch.cli("redis-6379", "DEL lock")
    view.watch.cli("redis-6379", "LPUSH lock x")
    view.watch.advance_time(2)
    before = state_of(view)["acknowledged"]
    view.watch.cli("redis-6379", "DEL lock")
    view.watch.advance_time(2)
    assert state_of(view)["acknowledged"] > before


@pytest.mark.end_to_end
def test_resumed_recording_continues_exactly_like_the_original(view):
    watch = view.watch
    watch.freeze_holder()
    watch.advance_time(1)
    watch.set_fencing("on")
    watch.cli("redis-6379", "DEL lock")
    watch.signal("worker-3", "restart")
    watch.fail_over()
    watch.restart("redis-6380")
    watch.advance_time(0.73)
    with closing(resume_recording(view.recording.to_json(), watch.lab.now)) as resumed:
        assert resumed.panel["fencing tokens"].value == "on"
        for each in (view, resumed):
            each.watch.advance_time(4)
        assert resumed.watch.workers.events == watch.workers.events
        assert state_of(resumed) == state_of(view)


def test_two_workers_are_resumed_as_two():
    with closing(LockView(seed=1, workers=2)) as view:
        view.watch.freeze_holder()
        with closing(resume_recording(view.recording.to_json(), view.watch.lab.now)) as resumed:
            assert list(resumed.watch.workers.members) == ["worker-1", "worker-2"]
            assert resumed.watch.workers.events == view.watch.workers.events


def test_a_lock_needs_two_or_three_workers():
    with pytest.raises(ValueError, match="workers must be 2 or 3, not 1"):
        LockView(workers=1)


def test_signal_that_cannot_apply_is_refused(view):
    with pytest.raises(ValueError, match="Can't resume worker-1: it is running"):
        view.watch.signal("worker-1", "resume")


def test_the_losses_of_the_overwrites_add_up_to_the_total(view):
    for _ in range(3):
        view.watch.freeze_holder()
        view.watch.advance_time(6)
    counts = [count for _, count in view.recording.meta["losses"]]
    assert min(counts) < 0 < sum(counts) == state_of(view)["acknowledged"] - state_of(view)["value"]


@pytest.mark.parametrize(
    ("line", "seconds"),
    [("PING", None), ("PEXPIRE lock 500", 0.5), ("SET other 1 PX 100", None), ("DEL lock", 0)],
)
def test_a_lock_is_marked_as_expired_only_when_its_ttl_runs_out(view, line, seconds):
    watch = view.watch
    watch.freeze_holder()
    (holder,) = watch.workers.holders
    time = holder.hold.start + 2 if seconds is None else watch.lab.now + seconds
    watch.cli("redis-6379", line)
    watch.advance_time(3)
    expected = [] if line == "DEL lock" else [[pytest.approx(time, abs=0.02), holder.name]]
    assert view.recording.meta["expiries"] == expected


def test_suggestions_follow_the_master_after_a_takeover(view):
    with closing(resume_recording(view.recording.to_json())) as resumed:
        resumed.watch.fail_over()
        assert resumed.describe_controls()["cli"]["suggestions"][0] == ["redis-6380", "GET lock"]


@pytest.mark.parametrize("is_cut", [False, True])
def test_a_failover_says_whether_the_replica_had_the_holders_key(view, is_cut):
    watch = view.watch
    if is_cut:
        watch.cut(*watch.lab.nodes)
        watch.advance_time(2.5)  # until the replica's last copy has expired
    watch.freeze_holder()
    watch.advance_time(0.1)
    (holder,) = watch.workers.holders
    watch.fail_over()
    assert state_of(view)["failover"] == {"holder": holder.name, "has_copy": not is_cut}
    watch.advance_time(0.5)
    assert (watch.workers.holds[-1].worker != holder.name) == is_cut
