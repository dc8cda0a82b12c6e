"""Tests for the JSON channel between a view and its front end: frames out, commands in."""

import json

import pytest

from redislab import SentinelLab
from redislab.views.channel import Channel
from redislab.views.controls import Control, Panel

LATE = ("scenario", "code")
QUICK = {"down_after_ms": 1000, "failover_timeout_ms": 6000}


def whole(recording):
    """Return a recording as JSON data without the scenario, which is sent only on request."""
    plain = json.loads(recording.to_json())
    return {**plain, "meta": {k: v for k, v in plain["meta"].items() if k not in LATE}}


class Page:
    """A fake page that handles channel messages the way `redislab-view.js` does."""

    def __init__(self, view):
        self.told = []
        self.controls = {}
        self.complaint = {}
        self.channel = Channel(view, lambda message: self.hear(json.dumps(message)))
        opened = json.loads(json.dumps(self.channel.opening()))
        self.keep(opened["recording"])
        for row in opened["controls"]["rows"]:
            self.controls |= {each["name"]: each for each in row}

    def hear(self, text):
        message = json.loads(text)
        self.told.append(message)
        match message.pop("type"):
            case "grow":
                self.grow(**message)
            case "all":
                self.keep(message["recording"])
            case "control":
                self.controls[message.pop("control")] |= message
            case "complaint":
                self.complaint = message

    def keep(self, recording):
        self.recording = recording
        for name in LATE:
            del recording["meta"][name]

    def grow(self, frames, events=None, meta=None):
        for frame in frames:
            before = {} if frame.pop("whole", False) else self.recording["frames"][-1]["state"]
            self.recording["frames"].append({**frame, "state": before | frame["state"]})
        if events is not None:
            self.recording["events"][events["keep"] :] = events["add"]
        self.recording["meta"] |= meta or {}

    def press(self, control):
        self.channel.take({"type": "press", "control": control})

    def set(self, control, value):
        self.channel.take({"type": "set", "control": control, "value": value})


def test_a_page_kills_the_master_and_has_the_whole_run():
    with SentinelLab(seed=7, **QUICK) as lab:
        view = lab.view()
        page = Page(view)
        assert page.controls["node"]["value"] == "redis-1"
        page.press("start a client")
        page.press("kill -9")
        page.press("run 10 s")
        assert page.recording["frames"][-1]["state"]["master"] != "redis-1"
        assert page.recording == whole(view.recording)
        page.channel.take({"type": "scenario"})
        assert page.told[-1]["scenario"] == view.lab.scenario().to_json()
        page.channel.take({"type": "pick", "target": "redis-2"})
        assert page.controls["node"]["value"] == "redis-2"
        page.set("node", "redis-1")
        page.press("restart")
        page.set("speed", 10)
        page.press("play time")
        assert page.controls["play time"]["label"] == "pause time"
        turn = page.told[-1]["turn"]
        page.channel.take({"type": "step", "turn": turn})
        assert page.told[-1]["turn"] == turn + 1
        page.press("cut")
        page.channel.take({"type": "fork", "time": 5.0})
        assert page.recording == whole(view.recording)
        view.close()
        view.lab.close()
        page.press("kill -9")
        assert page.complaint["label"] == "kill -9"
        assert "The lab is closed" in page.complaint["text"]
        page.channel.close()
        frames = len(page.told)
        view.tell("nobody hears this")
        assert len(page.told) == frames


def test_what_is_sent_is_what_is_new():
    with SentinelLab(seed=7, **QUICK) as lab:
        view = lab.view()
        page = Page(view)
        page.press("run 1 s")
        page.told.clear()
        page.press("pause")
        grown = [each for each in page.told if "frames" in each]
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
def test_a_command_that_makes_no_sense_is_refused(command, words):
    panel = Panel(
        [
            [Control("choice", "node", options=["redis-1", "redis-2"])],
            [Control("number", "many", value=1, least=1, most=9), Control("check", "yes")],
        ]
    )
    before = panel.to_plain()
    with pytest.raises(ValueError, match=words):
        panel.obey(command)
    assert panel.to_plain() == before


def test_a_field_takes_what_fits_and_keeps_what_is_chosen():
    done = []
    many = Control("number", "many", lambda: done.append(many.value), value=1, least=1, most=9)
    node = Control("choice", "node", options=["a", "b"], value="b")
    panel = Panel([[many, node]])
    for told in (20, 20, 3.0):
        panel.obey({"type": "set", "control": "many", "value": told})
    assert done == [9, 3]
    node.offer(["b", "c"])
    assert node.value == "b"
    node.offer(["c", "d"])
    assert node.value == "c"
    with pytest.raises(ValueError, match="two controls are called 'node'"):
        Panel([[node], [Control("button", "node")]])
