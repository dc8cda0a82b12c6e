"""The clock, controls, channel and widgets that every view has, on a view without a lab."""

import asyncio
import threading

import pytest

from redislab.views.core.channel import LIST_PREFIX_MIN, Channel
from redislab.views.core.controls import Control
from redislab.views.core.display import View
from redislab.views.core.recording import Frame, Recorder
from redislab.views.core.timed import Playback
from redislab.worlds.base import Event, WorldError


class Plain(View):
    """A view with a clock, a game that ends at a given time, and any other controls."""

    is_over = is_broken = False

    def __init__(self, *rows, ends_at=99, **clock):
        self.now, self.state, self.sent, self._rows = 0.0, {}, [], rows
        super().__init__(Recorder("server", "", now=lambda: self.now, sample=lambda: self.state))
        self._playback = Playback(self, has_outcome=lambda: self.now >= ends_at, **clock)
        self.channel = Channel(self, self.sent.append)

    def rows(self):
        return self._rows or [self.time_controls()]

    def pass_time(self, seconds):
        if self.is_broken:
            raise WorldError("broken")
        self.now += seconds

    @property
    def turn(self):
        return self.greeting()["turn"]

    def step(self):
        self.take({"type": "step", "turn": self.turn})

    def frame(self, **state):
        """Record a frame, and return the types of the messages that this sends."""
        self.state, count = state, len(self.sent)
        self.recorder.sample()
        return [each["type"] for each in self.sent[count:]]


def buttons(names):
    return [Control("button", name) for name in names]


@pytest.mark.parametrize(("speed", "seconds"), [(None, 0.1), (5.0, 0.5)])
def test_a_step_runs_once_at_the_chosen_speed_and_only_during_playback(speed, seconds):
    view = Plain()
    view.step()
    view.play(speed)
    turn = view.turn
    for _ in range(2):
        view.take({"type": "step", "turn": turn})
    assert (view.now, view.turn, view.panel["play time"].label) == (seconds, turn + 1, "pause time")
    view.hold()
    view.step()
    assert (view.now, view.turn, view.panel["play time"].label) == (seconds, None, "play time")
    view.play()
    assert view.turn > turn + 1


def test_the_end_of_a_game_pauses_playback_once():
    view = Plain(ends_at=0.15)
    view.play()
    view.step()
    assert view.turn is not None
    view.step()
    assert view.turn is None
    view.play()
    view.step()
    assert view.turn is not None


@pytest.mark.parametrize(("state", "error"), [("is_over", ""), ("is_broken", "broken.")])
def test_a_step_that_cannot_run_pauses_playback(state, error):
    view = Plain()
    view.play()
    setattr(view, state, True)
    view.step()
    assert (view.now, view.turn, view.panel.last_error[1]) == (0, None, error)


def test_playback_keeps_a_buttons_error_and_the_next_button_clears_it():
    view = Plain()
    view.panel.set_error("kill", "No.")
    view.take({"type": "play"})
    view.step()
    assert view.panel.last_error == ("kill", "No.")
    assert view.run_action("restart", list) is True
    assert view.panel.last_error == ("", "")


def test_playback_needs_a_known_speed_an_open_lab_and_virtual_time():
    closed, real_time = Plain(), Plain(steps_time=False)
    with pytest.raises(ValueError, match="the speed must be one of"):
        closed.play(3)
    closed.is_over = True
    for view in (closed, real_time):
        with pytest.raises(RuntimeError, match="cannot let time run"):
            view.play()
    assert real_time.time_controls() == []


def test_a_view_without_clock_controls_plays_at_normal_speed():
    view = Plain(buttons("a"))
    view.play(5.0)
    view.step()
    assert view.now == 0.1


def test_a_view_refuses_what_it_has_no_clock_or_prompt_for():
    view = View(Plain().recorder)
    for kind in ("step", "play", "cli", "other"):
        with pytest.raises(ValueError, match="unexpected message"):
            view.take({"type": kind})
    with pytest.raises(ValueError, match="unexpected message"):
        Plain().take({"type": "other"})
    with pytest.raises(RuntimeError, match="no clock"):
        view.play()
    with pytest.raises(ValueError, match="no prompt"):
        view.suggest()
    assert view.controls() == []


@pytest.mark.parametrize(
    ("rows", "featured"), [(["abcd"], "abcd"), (["abcde"], ""), (["a", "b"], "")]
)
def test_one_short_row_is_featured_by_itself(rows, featured):
    assert Plain(*map(buttons, rows)).describe_controls()["featured"] == [*featured]


def test_four_controls_can_be_featured_and_a_recording_without_any_keeps_them():
    view = Plain(buttons("abcde"))
    view.feature(*"edcb")
    view.restore_controls({})
    assert view.describe_controls()["featured"] == [*"edcb"]
    view.restore_controls({"controls": {"featured": ["gone", "a"]}})
    assert view.describe_controls()["featured"] == ["a"]


def test_the_next_step_is_the_first_button_that_works_while_the_main_one_does_not():
    view = Plain([Control("text", "field"), *buttons("abc")])
    view.describe_controls()
    for unavailable, step, is_news in [
        ("b", "", 0),
        ("ab", "c", 1),
        ("ab", "c", 0),
        ("abc", "", 1),
    ]:
        assert view.frame(unavailable=[*unavailable]) == ["grow", *["controls"] * is_news]
        assert view.next_step() == step


@pytest.mark.parametrize(("time", "index"), [(0, 0), (2, 1), (2.5, 1), (9, 2)])
def test_a_view_opens_at_the_last_frame_up_to_a_time(time, index):
    view = Plain()
    for moment in (1, 2, 3):
        view.recorder.add(Frame(moment, {}))
    view.open_at(time)
    assert (view.recorder.meta["open"], view.opens_rewound) == (index, False)


def test_a_front_end_that_opens_gets_everything_and_one_that_has_closed_nothing():
    view, without_controls = Plain(), []
    other = Channel(view, without_controls.append, controls=False)
    view.channel.take({"type": "hello"})
    assert [each["type"] for each in view.sent] == ["all", "controls", "clock"]
    assert "controls" not in other.opening()
    view.channel.close()
    view.play()
    assert (len(view.sent), [each["type"] for each in without_controls]) == (3, ["clock"])


def test_a_frame_is_sent_whole_only_if_its_keys_change():
    view = Plain()
    for state in ({"a": 1, "b": 1}, {"a": 1, "b": 2}, {"a": 1}):
        view.frame(**state)
    frames = [each["frames"][0] for each in view.sent if each["type"] == "grow"]
    assert [(each["state"], each.get("whole", False)) for each in frames] == [
        ({"a": 1, "b": 1}, True),
        ({"b": 2}, False),
        ({"a": 1}, True),
    ]


@pytest.mark.parametrize(
    ("kept", "added", "is_delta"),
    [(LIST_PREFIX_MIN - 1, ["x"], False), (LIST_PREFIX_MIN, ["x"], True), (25, [], True)],
)
def test_a_long_list_is_sent_from_its_first_change_on(kept, added, is_delta):
    view, new = Plain(), [*range(kept), *added]
    view.recorder.set_meta(items=[*range(30)], same=1, other=[1])
    view.channel.opening()
    view.recorder.set_meta(items=new, other=None)
    view.frame()
    lists = {"items": {"keep": kept, "add": added}} if is_delta else None
    meta = {"other": None} | ({} if is_delta else {"items": new})
    assert (view.sent[0].get("lists"), view.sent[0]["meta"]) == (lists, meta)


def test_only_events_from_the_first_change_on_are_sent():
    view, (a, b, c) = Plain(), (Event(0, "node", kind, "") for kind in "abc")
    for events in ([a, b], [a, b], [a, c]):
        view.recorder.sync_events(events)
        view.frame()
    deltas = [each.get("events") for each in view.sent if each["type"] == "grow"]
    assert [each and (each["keep"], len(each["add"])) for each in deltas] == [(0, 2), None, (1, 1)]


def test_a_field_says_whether_it_acts_and_what_it_takes():
    view = Plain([Control("check", "c", list), Control("text", "t"), Control("number", "n")])
    assert [each.get("acts") for each in view.panel.to_plain()["rows"][0]] == [True, None, None]
    assert (view.panel["c"].accept(True), view.panel["t"].accept("a\ud800")) == (True, "a?")
    for name, error in [("n", "takes a whole number."), ("c", "does not offer that value.")]:
        view.run_action(name, lambda name=name: view.panel[name].accept("x"))
        assert view.panel.last_error[1].endswith(error)


def test_ipywidgets_follow_their_controls_without_echoing_the_changes():
    calls = []
    button = Control("button", "go", lambda: calls.append("go"), hint="Hint", width="9px")
    choice = Control("choice", "c", lambda: calls.append(choice.value), options=["a", ("B", "b")])
    number = Control("number", "n", value=3, minimum=2, maximum=5)
    progress = Control("progress", "p", value=0.0, maximum=1)
    view = Plain([button, choice, number, progress])
    row, error_line = view.controls()
    go, dropdown, field, bar = row.children
    assert (go.tooltip, go.layout.width, field.value, field.min, field.max) == (
        "Hint",
        "9px",
        3,
        2,
        5,
    )
    assert (dropdown.options, error_line.value) == ((("a", "a"), ("B", "b")), "")
    dropdown.value = "b"
    choice.set_options("cb")
    button.label, bar.value = "stop", 0.5
    assert (dropdown.options, dropdown.value, go.description) == (("c", "b"), "b", "stop")
    dropdown.value = "c"
    go.click()
    assert calls == ["b", "c", "go"]
    view.panel.set_error("go", "<no>")
    assert "<b>go</b>: &lt;no&gt;" in error_line.value


def test_widgets_that_fail_are_not_reported_as_missing(monkeypatch):
    monkeypatch.setattr(Plain, "widget", property(lambda _: 1 / 0))
    page = Plain().bundle()["text/html"]
    assert "widgets failed: <code>ZeroDivisionError" in page
    assert "%pip install" not in page


@pytest.mark.parametrize("cell_thread_only", [False, True])
def test_another_threads_command_waits_for_the_cell_thread_only_if_the_view_needs_that(
    cell_thread_only,
):
    threads = []
    view = Plain([Control("button", "go", lambda: threads.append(threading.current_thread()))])
    view.cell_thread_only = cell_thread_only
    other = threading.Thread(target=view.take, args=[{"type": "press", "control": "go"}])

    async def cell():
        assert view.widget is view.widget
        other.start()
        other.join()
        view.take({"type": "press", "control": "go"})
        assert len(threads) == 2 - cell_thread_only
        await asyncio.sleep(0)

    asyncio.run(cell())
    cell_thread = threading.current_thread()
    assert threads == [cell_thread if cell_thread_only else other, cell_thread]
