"""Tests of turning a recorded simulation into an interactive widget again, at any moment."""

import json

import pytest

from redislab import ClusterLab, ReplicationLab, RingLab, SentinelLab, SingleLab, StackLab
from redislab.labs.scenarios import history
from redislab.labs.scenarios.scenario import Scenario
from redislab.views import GossipView, ManualFailoverView, ManualFailoverWatch, RingView
from redislab.views.core.recording import Recording
from redislab.views.lessons.failover_demo import FailoverView, FailoverWatch
from redislab.views.lessons.partition import PartitionView
from redislab.views.resume import resume_recording, resume_scenario
from redislab.worlds.base import OBSERVER
from tests.tiers import sweep
from tests.views.monkey import Monkey

FAST_FAILOVER = {"down_after_ms": 1000, "failover_timeout_ms": 6000}


def run_and_kill(view, kill, start=None):
    """Run a lab for a second under its view, kill a node, and run a little longer."""
    if start is not None:
        start(view.watch)
    view.watch.run_for(1.0)
    view.watch.kill(kill)
    view.watch.run_for(1.5)
    return view


def server_view():
    view = SingleLab(seed=3).view()
    view.watch.lab.client().set("greeting", "hello")
    view.watch.write_keys(2000)
    view.watch.run_for(0.5)
    view.watch.kill()
    view.watch.run_for(0.5)
    return view


def replication_view(kind):
    view = ReplicationLab(seed=3, replicas=1).view(kind)
    view.watch.run_for(1.0, 20_000)
    view.watch.cut("redis-6379", "redis-6380")
    view.watch.run_for(1.0, 20_000)
    return view


def failover_view():
    lab = SentinelLab(seed=3, replicas=1, **FAST_FAILOVER)
    lab.writer(rate=20)
    return run_and_kill(FailoverView(FailoverWatch(lab)), "redis-1")


def partition_view():
    view = PartitionView(SentinelLab(seed=3, replicas=1, **FAST_FAILOVER))
    view.watch.put("A", "sentinel-2")
    view.watch.split(2.0)
    return view


def manual_failover_view():
    watch = ManualFailoverWatch(ReplicationLab(seed=3, config={"appendonly": "yes"}))
    watch.begin("redis-6381", 0.5)
    watch.promote("redis-6380")
    watch.point("redis-6380")
    watch.think(0.5)
    watch.finish()
    return ManualFailoverView(watch)


def ring_view():
    view = RingView("ABC", sample=500)
    view.add("D", 2)
    view.find("user:7")
    view.remove("A")
    return view


def gossip_view():
    view = GossipView(6, 2.0, seed=3)
    view.run_for(1)
    view.silence("n4")
    view.run_for(4)
    return view


VIEW_FACTORIES = {
    "server": server_view,
    "replication": lambda: replication_view("topology"),
    "backlog": lambda: replication_view("backlog"),
    "sentinel": lambda: run_and_kill(
        SentinelLab(seed=3, replicas=1, **FAST_FAILOVER).view(),
        "redis-1",
        lambda w: w.start_writer(),
    ),
    "failover": failover_view,
    "cluster": lambda: run_and_kill(
        ClusterLab(seed=3, replicas=0).view(), "redis-2", lambda w: w.start_writer()
    ),
    "proxy": lambda: run_and_kill(RingLab(seed=3).view(), "redis-2", lambda w: w.start_load()),
    "stack": lambda: run_and_kill(StackLab(seed=3, shards=1, **FAST_FAILOVER).view(), "redis-1"),
    "partition": partition_view,
    "byhand": manual_failover_view,
    "ring": ring_view,
    "gossip": gossip_view,
}


@pytest.mark.end_to_end
@pytest.mark.parametrize("name", VIEW_FACTORIES)
def test_recording_can_be_resumed_at_any_frame(name):
    """The resumed view has the same state as the recording."""
    view = VIEW_FACTORIES[name]()
    recording = Recording.from_json(view.recording.to_json())
    for frame in (recording.frames[len(recording.frames) * 2 // 3], recording.frames[-1]):
        resumed = resume_recording(recording.to_json(), frame.time)
        assert type(resumed) is type(view)
        if name == "failover":  # its events are recorded by the view, not by the lab
            assert len(resumed.recording.events) == 1
        frames, shown = (
            comparable_frames(resumed.recording),
            comparable_frames(resumed.recording)[-1],
        )
        if name in {"partition", "byhand"}:  # a step that has started runs to completion
            assert shown["time"] >= frame.time - 1e-6
        else:
            before = [each for each in comparable_frames(recording) if each["time"] <= frame.time]
            assert frames[: len(before) - 1] == before[:-1]
            assert shown["time"] == pytest.approx(frame.time, abs=0.01)
            assert shown["state"] == before[-1]["state"]
        resumed.close()


@pytest.mark.parametrize("name", sweep(VIEW_FACTORIES))
def test_recording_can_be_resumed_at_its_first_frame(name):
    view = VIEW_FACTORIES[name]()
    resumed = resume_recording(view.recording, view.recording.frames[0].time)
    assert type(resumed) is type(view)
    Monkey(resumed, seed=0).finish()
    resumed.close()


def comparable_frames(recording):
    """Return the frames as JSON data, without the fields that depend on sampling times."""
    frames = json.loads(recording.to_json())["frames"]
    for frame in frames:
        state = frame["state"]
        for name in ("commands", "ops", "links"):
            state.pop(name, None)
        for node in (*state.get("shards", ()), *state.get("proxies", ())):
            del node["rate"]
    return frames


def test_resumed_view_diverges_without_changing_the_original():
    view = VIEW_FACTORIES["replication"]()
    began = view.recording.frames[2].time
    resumed = resume_recording(view.recording, began)
    resumed.watch.kill("redis-6380")
    resumed.watch.run_for(0.5)
    assert [event.kind for event in resumed.recording.events][-1] == "kill"
    assert [event.kind for event in view.recording.events][-1] == "cut"


def test_invalid_recording_or_script_is_rejected():
    view = VIEW_FACTORIES["ring"]()
    with pytest.raises(ValueError, match="the kind 'wire' cannot be resumed"):
        resume_scenario("wire", "{}")
    with pytest.raises(ValueError, match="not a view script"):
        resume_scenario("ring", '{"version": 1}')
    script_data = json.loads(view.recording.meta["scenario"])
    script_data["steps"][0]["do"] = "close"
    with pytest.raises(ValueError, match="has no step 'close'"):
        resume_scenario("ring", json.dumps(script_data))
    wrong = type(view.recording)("ring", "A ring", view.recording.frames)
    with pytest.raises(ValueError, match="has no scenario to replay: A ring"):
        resume_recording(wrong)


@pytest.mark.parametrize("make", [SingleLab, ReplicationLab])
def test_client_traffic_is_replayed_byte_for_byte(make):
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
        replayed = Scenario.from_json(text).play()
        assert len(text) < 8000
        assert json.loads(text)["version"] == 7
        assert network_traffic(replayed) == network_traffic(lab)
        assert len(network_traffic(lab)) > 20
        assert replayed.scenario().to_json() == text
        replayed.close()


def test_run_with_too_many_commands_is_not_recorded(monkeypatch):
    monkeypatch.setattr(history, "TRAFFIC_SENDS_MAX", 20)
    with SingleLab() as lab:
        view = lab.view()
        client = lab.client()
        assert "scenario" in view.recording.meta
        for _ in range(20):
            client.ping()
        assert "scenario" not in view.recording.meta
        assert lab.actions == ()
        with pytest.raises(ValueError, match="too much client traffic to record"):
            lab.scenario()


def network_traffic(lab):
    """Return all network messages except the lab's own queries."""
    messages = [m for m in lab.journal.messages if OBSERVER not in {m.source, m.target}]
    return [(m.sent, m.source, m.target, m.kind, m.data) for m in messages]
