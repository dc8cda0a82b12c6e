"""Tests for resuming a simulation's recording as a live view at any of its moments."""

import json

import pytest

from redislab import ClusterLab, ReplicationLab, RingLab, SentinelLab, SingleLab, StackLab
from redislab.labs.scenarios import history
from redislab.labs.scenarios.scenario import Scenario
from redislab.views import GossipView, HandView, HandWatch, RingView
from redislab.views.alive import revive, take_over
from redislab.views.failover import FailoverView, FailoverWatch
from redislab.views.partition import PartitionView
from redislab.views.recording import Recording
from redislab.worlds.base import OBSERVER
from tests.views.monkey import Monkey

QUICK = {"down_after_ms": 1000, "failover_timeout_ms": 6000}


def live(view, kill, start=None):
    """Run a lab for a second under its view, kill a node, and run a little longer."""
    if start is not None:
        start(view.watch)
    view.watch.run_for(1.0)
    view.watch.kill(kill)
    view.watch.run_for(1.5)
    return view


def of_server():
    view = SingleLab(seed=3).view()
    view.watch.lab.client().set("greeting", "hello")
    view.watch.write_keys(2000)
    view.watch.run_for(0.5)
    view.watch.kill()
    view.watch.run_for(0.5)
    return view


def of_replication(kind):
    view = ReplicationLab(seed=3, replicas=1).view(kind)
    view.watch.run_for(1.0, 20_000)
    view.watch.cut("redis-6379", "redis-6380")
    view.watch.run_for(1.0, 20_000)
    return view


def of_failover():
    lab = SentinelLab(seed=3, replicas=1, **QUICK)
    lab.writer(rate=20)
    return live(FailoverView(FailoverWatch(lab)), "redis-1")


def of_partition():
    view = PartitionView(SentinelLab(seed=3, replicas=1, **QUICK))
    view.watch.put("A", "sentinel-2")
    view.watch.split(2.0)
    return view


def of_hands():
    hands = HandWatch(ReplicationLab(seed=3, config={"appendonly": "yes"}))
    hands.begin("redis-6381", 0.5)
    hands.promote("redis-6380")
    hands.point("redis-6380")
    hands.think(0.5)
    hands.finish()
    return HandView(hands)


def of_ring():
    view = RingView("ABC", sample=500)
    view.add("D", 2)
    view.find("user:7")
    view.remove("A")
    return view


def of_gossip():
    view = GossipView(6, 2.0, seed=3)
    view.run_for(1)
    view.silence("n4")
    view.run_for(4)
    return view


VIEWS = {
    "server": of_server,
    "replication": lambda: of_replication("topology"),
    "backlog": lambda: of_replication("backlog"),
    "sentinel": lambda: live(
        SentinelLab(seed=3, replicas=1, **QUICK).view(), "redis-1", lambda w: w.start_writer()
    ),
    "failover": of_failover,
    "cluster": lambda: live(
        ClusterLab(seed=3, replicas=0).view(), "redis-2", lambda w: w.start_writer()
    ),
    "proxy": lambda: live(RingLab(seed=3).view(), "redis-2", lambda w: w.start_load()),
    "stack": lambda: live(StackLab(seed=3, shards=1, **QUICK).view(), "redis-1"),
    "partition": of_partition,
    "byhand": of_hands,
    "ring": of_ring,
    "gossip": of_gossip,
}


@pytest.mark.parametrize("name", VIEWS)
def test_a_recording_comes_alive_at_any_moment(name):
    """The resumed view has the same state as the recording."""
    view = VIEWS[name]()
    recording = Recording.from_json(view.recording.to_json())
    for frame in (recording.frames[len(recording.frames) * 2 // 3], recording.frames[-1]):
        taken = take_over(recording.to_json(), frame.time)
        assert type(taken) is type(view)
        if name == "failover":  # its events are recorded by the view, not by the lab
            assert len(taken.recording.events) == 1
        frames, shown = plain(taken.recording), plain(taken.recording)[-1]
        if name in {"partition", "byhand"}:  # a step that has started runs to completion
            assert shown["time"] >= frame.time - 1e-6
        else:
            before = [each for each in plain(recording) if each["time"] <= frame.time]
            assert frames[: len(before) - 1] == before[:-1]
            assert shown["time"] == pytest.approx(frame.time, abs=0.01)
            assert shown["state"] == before[-1]["state"]
        taken.close()


@pytest.mark.parametrize("name", VIEWS)
def test_a_recording_can_be_taken_over_at_its_first_frame(name):
    view = VIEWS[name]()
    taken = take_over(view.recording, view.recording.frames[0].time)
    assert type(taken) is type(view)
    Monkey(taken, seed=0).finish()
    taken.close()


def plain(recording):
    """Return the frames as JSON data, without the fields that depend on sampling times."""
    frames = json.loads(recording.to_json())["frames"]
    for frame in frames:
        state = frame["state"]
        for name in ("commands", "ops", "links"):
            state.pop(name, None)
        for node in (*state.get("shards", ()), *state.get("proxies", ())):
            del node["rate"]
    return frames


def test_a_reader_does_otherwise_from_there():
    view = VIEWS["replication"]()
    began = view.recording.frames[2].time
    taken = take_over(view.recording, began)
    taken.watch.kill("redis-6380")
    taken.watch.run_for(0.5)
    assert [event.kind for event in taken.recording.events][-1] == "kill"
    assert [event.kind for event in view.recording.events][-1] == "cut"


def test_what_cannot_come_alive_says_so():
    view = VIEWS["ring"]()
    with pytest.raises(ValueError, match="the kind 'wire' cannot be resumed"):
        revive("wire", "{}")
    with pytest.raises(ValueError, match="not a view script"):
        revive("ring", '{"version": 1}')
    told = json.loads(view.recording.meta["scenario"])
    told["steps"][0]["do"] = "close"
    with pytest.raises(ValueError, match="has no step 'close'"):
        revive("ring", json.dumps(told))
    wrong = type(view.recording)("ring", "A ring", view.recording.frames)
    with pytest.raises(ValueError, match="has no scenario to replay: A ring"):
        take_over(wrong)


@pytest.mark.parametrize("make", [SingleLab, ReplicationLab])
def test_what_clients_say_is_part_of_the_run_byte_for_byte(make):
    """Cover a pipeline, a transaction, binary data, a server restart, and a second client host."""
    with make(seed=5) as lab:
        first = next(iter(lab.nodes))
        client = lab.client()
        with client.pipeline() as pipe:
            for number in range(300):
                pipe.set(f"key:{number}", b"\xff\x00")
            pipe.execute()
        lab.client(at="laptop").incr("visits")
        lab.cli("INCR visits", first)
        lab.run_for(1.0)
        lab.kill(first)
        with pytest.raises(Exception, match="Error 111"):
            client.get("visits")
        lab.restart(first)
        lab.client(first).set("back", "é")
        text = lab.scenario().to_json()
        again = Scenario.from_json(text).play()
        assert len(text) < 8000
        assert json.loads(text)["version"] == 2
        assert said(again) == said(lab)
        assert len(said(lab)) > 20
        assert again.scenario().to_json() == text
        again.close()


def test_a_run_with_very_many_commands_is_not_written_down(monkeypatch):
    monkeypatch.setattr(history, "SPOKEN_TIMES_MAX", 20)
    with SingleLab() as lab:
        view = lab.view()
        client = lab.client()
        assert "scenario" in view.recording.meta
        for _ in range(20):
            client.ping()
        assert "scenario" not in view.recording.meta
        assert lab.actions == ()
        with pytest.raises(ValueError, match="sent too much to write it down"):
            lab.scenario()


def said(lab):
    """Return all network messages except the lab's own queries."""
    messages = [m for m in lab.journal.messages if OBSERVER not in {m.source, m.target}]
    return [(m.sent, m.source, m.target, m.kind, m.data) for m in messages]
