"""Tests of the JSON channel between a lab widget and its JavaScript: frames out, commands in."""

import json

import pytest

from redislab import SentinelLab
from redislab.views.core.channel import Channel
from redislab.views.core.controls import Control, Panel

SCENARIO_META_KEYS = ("scenario", "code")
FAST_FAILOVER = {"down_after_ms": 1000, "failover_timeout_ms": 6000}


def without_scenario(recording):
    """Return a recording as JSON data without the scenario, which is sent only on request."""
    plain = json.loads(recording.to_json())
    return {
        **plain,
        "meta": {k: v for k, v in plain["meta"].items() if k not in SCENARIO_META_KEYS},
    }


class Page:
    """A fake page that handles channel messages the way `redislab-view.js` does."""

    def __init__(self, view):
        self.messages = []
        self.controls = {}
        self.complaint = {}
        self.channel = Channel(view, lambda message: self.on_message(json.dumps(message)))
        opened = json.loads(json.dumps(self.channel.opening()))
        self.set_recording(opened["recording"])
        for row in opened["controls"]["rows"]:
            self.controls |= {each["name"]: each for each in row}

    def on_message(self, text):
        message = json.loads(text)
        self.messages.append(message)
        match message.pop("type"):
            case "grow":
                self.append_update(**message)
            case "all":
                self.set_recording(message["recording"])
            case "control":
                self.controls[message.pop("control")] |= message
            case "complaint":
                self.complaint = message

    def set_recording(self, recording):
        self.recording = recording
        for name in SCENARIO_META_KEYS:
            del recording["meta"][name]

    def append_update(self, frames, kept=None, events=None, meta=None, lists=None):
        for frame in frames:
            before = {} if frame.pop("whole", False) else self.recording["frames"][-1]["state"]
            self.recording["frames"].append({**frame, "state": before | frame["state"]})
        if kept is not None:
            self.recording["frames"] = [x for x in self.recording["frames"] if x["time"] in kept]
        if events is not None:
            self.recording["events"][events["keep"] :] = events["add"]
        self.recording["meta"] |= meta or {}
        for name, delta in (lists or {}).items():
            self.recording["meta"][name][delta["keep"] :] = delta["add"]

    def press(self, control):
        self.channel.take({"type": "press", "control": control})

    def set(self, control, value):
        self.channel.take({"type": "set", "control": control, "value": value})


@pytest.mark.end_to_end
def test_page_controls_the_lab_and_stays_in_sync_with_the_recording():
    with SentinelLab(seed=7, **FAST_FAILOVER) as lab:
        view = lab.view()
        page = Page(view)
        assert page.controls["node"]["value"] == "redis-1"
        page.press("start a client")
        page.press("kill -9")
        page.press("run 10 s")
        assert page.recording["frames"][-1]["state"]["master"] != "redis-1"
        assert page.recording == without_scenario(view.recording)
        page.channel.take({"type": "scenario"})
        assert page.messages[-1]["scenario"] == view.lab.scenario().to_json()
        page.channel.take({"type": "pick", "target": "redis-2"})
        assert page.controls["node"]["value"] == "redis-2"
        page.set("node", "redis-1")
        page.press("restart")
        page.set("speed", 10)
        page.press("play time")
        assert page.controls["play time"]["label"] == "pause time"
        turn = page.messages[-1]["turn"]
        page.channel.take({"type": "step", "turn": turn})
        assert page.messages[-1]["turn"] == turn + 1
        page.press("cut")
        page.channel.take({"type": "fork", "time": 5.0})
        assert page.recording == without_scenario(view.recording)
        view.close()
        view.lab.close()
        page.press("kill -9")
        assert page.complaint["label"] == "kill -9"
        assert "The lab is closed" in page.complaint["text"]
        page.channel.close()
        frames = len(page.messages)
        view.show_message("nobody hears this")
        assert len(page.messages) == frames


def test_updates_contain_only_changes():
    with SentinelLab(seed=7, **FAST_FAILOVER) as lab:
        view = lab.view()
        page = Page(view)
        page.press("run 1 s")
        page.messages.clear()
        page.press("pause")
        grown = [each for each in page.messages if "frames" in each]
        assert [each["add"][0]["kind"] for g in grown if (each := g.get("events"))] == ["pause"]
        assert all("cuts" not in frame["state"] for each in grown for frame in each["frames"])


@pytest.mark.parametrize(
    ("command", "words"),
    [
        ({"type": "press", "control": "self-destruct"}, "no control 'self-destruct'"),
        ({"type": "set", "control": "node", "value": "redis-9"}, "node cannot be 'redis-9'"),
        ({"type": "set", "control": "many", "value": 2.5}, "many cannot be 2.5"),
        ({"type": "set", "control": "many"}, "many cannot be None"),
        ({"type": "set", "control": "yes", "value": 1}, "yes cannot be 1"),
    ],
)
def test_invalid_command_is_rejected(command, words):
    panel = Panel(
        [
            [Control("choice", "node", options=["redis-1", "redis-2"])],
            [Control("number", "many", value=1, minimum=1, maximum=9), Control("check", "yes")],
        ]
    )
    before = panel.to_plain()
    with pytest.raises(ValueError, match=words):
        panel.handle_command(command)
    assert panel.to_plain() == before


def test_field_clamps_numbers_and_keeps_its_selection():
    done = []
    many = Control("number", "many", lambda: done.append(many.value), value=1, minimum=1, maximum=9)
    node = Control("choice", "node", options=["a", "b"], value="b")
    panel = Panel([[many, node]])
    for value in (20, 20, 3.0):
        panel.handle_command({"type": "set", "control": "many", "value": value})
    assert done == [9, 3]
    node.set_options(["b", "c"])
    assert node.value == "b"
    node.set_options(["c", "d"])
    assert node.value == "c"
    with pytest.raises(ValueError, match="two controls are called 'node'"):
        Panel([[node], [Control("button", "node")]])
