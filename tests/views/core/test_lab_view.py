"""The menus, selectors, frames, forks and imports of a view of a small lab."""

import json
from itertools import pairwise
from threading import Event

import pytest

from redislab import ReplicationLab, SentinelLab, SingleLab
from redislab.views.core import watch
from redislab.views.core.channel import Channel
from redislab.views.core.recording import Frame, Recorder
from redislab.views.core.repairs import REPAIR, Damage, damage_of
from redislab.views.core.scenarios import IMPORT_SECONDS_MAX, first_poll
from redislab.views.core.script import Script
from redislab.views.core.scripted_lab import ScriptedLabWatch
from redislab.views.core.traffic import SLOW_RATE
from redislab.views.core.writers import write_refusal

MASTER, REPLICA = "redis-6379", "redis-6380"
LINK = f"{MASTER} - {REPLICA}"


@pytest.fixture
def view():
    with ReplicationLab(replicas=1) as lab:
        yield lab.view()


@pytest.fixture
def single():
    with SingleLab() as lab:
        yield lab.view()


def act(view, target, action):
    view.take({"type": "act", "target": target, "action": action})
    return view.panel.last_error[1]


def answers(view, **command):
    """Send a command, and return the last message of each type that answers it."""
    sent = []
    Channel(view, sent.append).take(command)
    return {each["type"]: each for each in sent}


def test_a_menu_action_that_would_change_nothing_says_why(single):
    for action, problem in [
        ("resume", "is not frozen."),
        ("end faults.full_disk", "doesn't have this fault."),
        ("pause", ""),
        ("pause", "is already frozen."),
        ("faults.full_disk", "is frozen. Resume it first."),
        ("restart", ""),
        ("faults.full_disk", ""),
        ("faults.full_disk", "already has this fault."),
        ("end faults.full_disk", ""),
        ("kill", ""),
        ("kill", "is not running. Restart it first."),
    ]:
        assert act(single, MASTER, action).removeprefix(f"{MASTER} ") == problem, action


@pytest.mark.parametrize(
    ("target", "action"),
    [(LINK, "kill"), (MASTER, "cut"), (f"{MASTER} - {MASTER}", "cut"), (f"{MASTER} - x", "cut")],
)
def test_a_menu_action_needs_its_kind_of_target(view, target, action):
    assert act(view, target, action) == "The lab has no such node or link."


def test_a_click_selects_a_node_or_a_link_in_either_direction_and_a_recording_keeps_both(view):
    assert view.panel["link"].values == [LINK, f"client - {MASTER}", f"client - {REPLICA}"]
    for target in (f"{REPLICA} - client", REPLICA, "unknown"):
        view.take({"type": "pick", "target": target})
    assert (view.node, view.link) == (REPLICA, ("client", REPLICA))
    stored, live = view.recording.meta["controls"], view.describe_controls()
    assert stored["selected"] == [REPLICA, f"client - {REPLICA}"]
    assert (stored["forks"], live["forks"], live["real_time"]) == (False, True, False)
    assert "selected" not in live
    assert [view.panel[name].caption for name in ("restart", "pause")] == ["", "Freeze"]


def test_the_repair_undoes_every_kind_of_damage(view):
    act(view, REPLICA, "faults.full_disk")
    assert view.recorder.last.state["faults"][0]["caption"].startswith(f"The disk of {REPLICA}")
    view.watch.cut(REPLICA, MASTER)
    view.watch.pause(REPLICA)
    ends = (("end faults.full_disk", REPLICA),)
    assert damage_of(view.lab) == Damage((("resume", REPLICA),), ends, ((MASTER, REPLICA),))
    assert view.next_step() == ""
    view.watch.kill(MASTER)
    assert damage_of(view.lab).is_total
    assert (act(view, "", REPAIR), view.lab.faults.active) == ("", [])


def test_the_repair_ends_the_delay_of_a_link(view):
    view.watch.delay(REPLICA, MASTER, 5)
    assert act(view, "", REPAIR) == ""
    view.lab.cli("SET a 1", MASTER)
    view.watch.run_for(0.1)
    assert (view.lab.cli("GET a", REPLICA), view.lab.delays) == ('"1"', ())


@pytest.mark.parametrize(
    ("fault", "unavailable", "step"),
    [
        ((LINK, "cut"), ["cut"], "drop"),
        ((LINK, "cut"), ["cut", "drop"], REPAIR),
        ((REPLICA, "kill"), ["cut"], REPAIR),
        ((LINK, "heal"), ["cut", "drop"], ""),
    ],
)
def test_the_repair_is_the_next_step_if_a_node_is_down_or_nothing_else_works(
    view, fault, unavailable, step
):
    view.feature("cut", "drop")
    act(view, *fault)
    view.recorder.add(Frame(view.lab.now, {"unavailable": unavailable}))
    assert view.next_step() == step
    assert "No server is running" not in view.describe_controls().get("hint", "")


def test_a_button_reopens_a_closed_lab_unless_the_view_is_closed_too(view):
    original = view.lab
    original.close()
    assert view.is_over
    assert act(view, MASTER, "pause") == ""
    assert (view.lab is original, view.is_over) == (False, False)
    view.close()
    assert (view.lab.closed, view.controls()) == (True, [])
    assert act(view, MASTER, "resume") == "The lab is closed; run its cell again."
    with pytest.raises(RuntimeError, match="this view is closed"):
        view.fork()


def test_a_fork_has_the_actions_and_frames_up_to_its_moment_and_outlives_the_view(view):
    view.watch.run_for(1)
    moment, frames = view.lab.now, view.recording.frames
    view.watch.run_for(1)
    view.watch.kill(MASTER)
    answers(view, type="fork", time=moment)
    assert (view.lab.now, view.lab.faults.active) == (pytest.approx(moment, abs=0.01), [])
    assert view.recording.frames[: len(frames)] == frames
    view.close()
    assert (view.is_over, view.lab.closed) == (True, False)


def test_an_exported_run_can_be_imported(view):
    view.watch.run_for(1)
    view.watch.pause(MASTER)
    view.watch.run_for(0.5)
    exported, original = answers(view, type="scenario"), view.lab
    assert "tell" not in exported
    imported = answers(view, type="load", text=exported["scenario"]["scenario"])
    assert imported["tell"]["text"].startswith("Imported a scenario")
    assert view.lab is not original
    assert view.lab.faults.active == [("pause", (MASTER,))]


@pytest.mark.parametrize(
    ("change", "problem"),
    [
        ({"seconds": None}, "null"),
        ({"seconds": IMPORT_SECONDS_MAX + 1}, "longer than a day"),
        ({"setup": {"config": {"maxmemory": "much"}}}, "Redis rejects its configuration"),
    ],
)
def test_a_file_that_cannot_be_played_is_refused_in_its_own_terms(view, change, problem):
    original, text = view.lab, json.dumps(json.loads(view.lab.scenario().to_json()) | change)
    assert problem in answers(view, type="load", text=text)["tell"]["text"]
    assert view.lab is original


def test_a_run_that_no_view_watched_gets_frames_and_one_just_before_a_node_goes_silent(view):
    with ReplicationLab(replicas=1) as lab:
        began = lab.now
        lab.run_for(1.2)
        lab.kill(REPLICA)
        killed_at = lab.now
        lab.run_for(1)
        scenario = lab.scenario()
    assert first_poll(scenario) is None
    view.load(scenario)
    times = [each.time for each in view.recording.frames if each.time >= began]
    assert pytest.approx(killed_at, abs=0.02) in times
    assert max(b - a for a, b in pairwise(times)) < 2 * watch.SAMPLE_SECONDS


@pytest.fixture
def sentinel():
    with SentinelLab(replicas=1, sentinels=1, quorum=1) as lab:
        yield lab.view()


def test_a_fork_at_the_start_of_a_client_has_that_client(sentinel):
    sentinel.watch.run_for(0.5)
    before = sentinel.lab.now
    sentinel.watch.start_writer()
    started = sentinel.recorder.last.time
    sentinel.watch.run_for(0.5)
    assert len(sentinel.fork(started - 0.005).writers) == 1
    assert sentinel.fork(before - 0.1).writers == ()


def test_writes_to_a_dead_master_are_drawn_as_refused_from_the_clients_host(sentinel):
    sentinel.take({"type": "press", "control": "find lost writes"})
    assert sentinel.panel.last_error[1].startswith("No client has written yet")
    sentinel.watch.kill("redis-1")
    sentinel.lab.writer(rate=5)
    sentinel.lab.writer(rate=5, at="app")
    sentinel.watch.run_for(1)
    refused = {(x.source, x.target) for x in sentinel.watch.traffic.rows if x.fate == "refused"}
    assert refused == {("client", "redis-1"), ("app", "redis-1")}


def test_a_loss_that_is_found_later_changes_the_earlier_spans(sentinel):
    writer = sentinel.lab.writer(rate=5)
    sentinel.watch.run_for(1.1)
    sentinel.lab.client().delete(f"{writer.name}:1")
    sentinel.take({"type": "press", "control": "find lost writes"})
    spans = [(x["outcome"], x["count"], x["node"]) for x in sentinel.recorder.meta["writes"]]
    rest = len(writer.acknowledged) - 2
    assert spans == [
        ("acknowledged", 1, "redis-1"),
        ("lost", 1, "redis-1"),
        ("acknowledged", rest, "redis-1"),
    ]


@pytest.mark.parametrize(
    ("error", "text"),
    [
        ("TimeoutError: late", ""),
        ("ResponseError: MISCONF No disk. More.", "“MISCONF No disk”."),
        ("OutOfMemoryError: full.", "“OOM full”. That lasts until maxmemory is raised"),
    ],
)
def test_only_an_error_reply_is_quoted_as_a_refusal(error, text):
    sentence = write_refusal(error)
    assert (text in sentence, bool(sentence)) == (True, bool(text))


class Clock(ScriptedLabWatch):
    """A watch whose frames never differ."""

    def __init__(self, lab):
        super().__init__(lab)
        self.began, self.script = lab.now, Script(lambda: lab.now, {})
        self.recorder = Recorder("server", "", now=lambda: lab.now, sample=dict)

    def sample(self):
        self.add(self.recorder, Frame(round(self.lab.now - self.began, 3), {}))

    @property
    def times(self):
        return [each.time for each in self.recorder.recording.frames]


@pytest.fixture
def clock(monkeypatch):
    monkeypatch.setattr(
        watch, "TICK_WORK_SECONDS", 1000
    )  # a busy machine must not cut a step short
    with SingleLab() as lab:
        clock = Clock(lab)
        clock.sample()
        yield clock


@pytest.mark.parametrize(
    ("method", "seconds", "times"),
    [
        ("tick", 0.01, [0.01]),
        ("tick", 0.5, [0.25, 0.5]),
        ("tick", 4, [1, 2, 3, 4]),
        ("advance_time", 0.01, []),
        ("advance_time", 0.75, [0.25, 0.5, 0.75]),
    ],
)
def test_time_passes_in_equal_parts_and_only_playback_records_close_equal_frames(
    clock, method, seconds, times
):
    getattr(clock, method)(seconds)
    clock.sample()
    clock.advance_time(0.01)
    assert clock.times == [0, *times]


def test_a_step_that_takes_too_much_work_ends_after_its_first_part(clock, monkeypatch):
    monkeypatch.setattr(watch, "TICK_WORK_SECONDS", -1)
    clock.tick(4)
    assert clock.times == [0, 1]


def test_a_script_advances_only_to_a_later_moment(clock):
    clock.lab.run_for(1)
    clock.advance_to(clock.lab.now)
    clock.advance_to(clock.lab.now + 0.25)
    assert clock.times == [0, 1.25]


def test_a_frame_is_recorded_only_if_it_differs_or_enough_time_has_passed(clock):
    for time, state in [(0.125, {}), (0.126, {}), (0.127, {"new": 1}), (0.128, {"new": 1})]:
        clock.add(clock.recorder, Frame(time, state))
    clock.lab.close()
    clock.add(clock.recorder, Frame(9, {}))
    assert clock.times == [0, 0.126, 0.127]


@pytest.mark.parametrize("what", ["view", "lab"])
def test_sampling_in_real_time_ends_with_the_view_or_with_the_lab(clock, monkeypatch, what):
    closed, samples = Event(), []

    def sample():
        samples.append(clock.lab.now)
        if len(samples) == 2:
            (closed.set if what == "view" else clock.lab.close)()
        if len(samples) > 2:
            pytest.fail("it kept sampling")

    monkeypatch.setattr(watch, "SAMPLE_SECONDS", 0)
    monkeypatch.setattr(clock, "sample", sample)
    clock.keep_sampling(closed)
    assert len(samples) == 2


@pytest.mark.parametrize(("seconds", "share"), [(0.2, SLOW_RATE), (0.25, 1)])
def test_only_slow_playback_shows_a_decisive_message_in_slow_motion(view, seconds, share):
    view.watch.sample()
    view.lab.cli("REPLICAOF NO ONE", REPLICA)
    view.watch.sample()
    began = view.lab.now
    view.pass_time(seconds)
    assert view.lab.now - began == pytest.approx(seconds * share, abs=0.005)


def test_a_view_without_forks_says_so(single):
    assert "forks" not in single.describe_controls()
    with pytest.raises(TypeError, match="ServerView cannot fork"):
        single.fork()


def test_a_view_of_a_closed_lab_shows_what_was_recorded(view):
    view.watch.run_for(0.5)
    frames = view.recording.frames
    view.lab.close()
    view.refresh()
    assert type(view).of(view.lab).recording.frames == frames


def test_a_fork_of_a_fork_still_has_one_frame_for_each_moment(view):
    view.watch.run_for(1)
    view.fork()
    view.watch.run_for(1)
    moment, frames = view.recording.frames[-2].time, view.recording.frames[:-1]
    view.fork(moment)
    assert view.recording.frames == frames
