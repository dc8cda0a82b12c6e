"""The view of an application shows true figures on every topology, and replays its steps."""

import json
import pkgutil
import re
from dataclasses import replace
from importlib import import_module

import pytest

import redislab
from redislab import (
    CacheLab,
    ClusterLab,
    ReplicationLab,
    RingLab,
    SentinelLab,
    SingleLab,
    StackLab,
)
from redislab.attached.backends import Backend
from redislab.caching import Application, Database, Workload
from redislab.caching.strategies import STRATEGIES, strategy
from redislab.experiments.gossip.real import BusLab
from redislab.labs.lab import Lab
from redislab.views import ApplicationView
from redislab.views.core.fallback import fallback_html
from redislab.views.resume import resume_recording
from tests.attached.test_views import ATTACHED_LABS

SMALL = Workload(rate=40, keys=50)


def last(view):
    return view.recorder.last.state


def start(lab, *strategies, workload=SMALL, **options):
    database = Database(workers=1, latency=0.1)
    return ApplicationView.start(lab, *strategies, workload=workload, database=database, **options)


# The arguments of each lab class, and the roles of its nodes.
LABS = {
    SingleLab: ({}, {"master"}),
    ReplicationLab: ({}, {"master", "replica"}),
    SentinelLab: ({}, {"master", "replica", "sentinel"}),
    ClusterLab: ({}, {"master", "replica"}),
    RingLab: ({}, {"master", "proxy"}),
    StackLab: ({}, {"master", "replica", "sentinel", "proxy"}),
    CacheLab: ({"caches": 1}, {"master"}),
    BusLab: ({"nodes": 1}, {"master"}),
}
_REAL_ONLY = [pytest.mark.redis]


def test_every_class_that_an_application_accepts_is_tested():
    names = [each.name for each in pkgutil.walk_packages(redislab.__path__, "redislab.")]
    modules = [import_module(name) for name in names if not name.endswith("__main__")]
    classes = {
        each for module in modules for each in vars(module).values() if isinstance(each, type)
    }
    # `issubclass` finds attached labs too. Their backends are private.
    labs = {each for each in classes if issubclass(each, Lab) and not issubclass(each, Backend)}
    bases = {base for each in labs for base in each.__mro__[1:]} - set(LABS)
    assert labs - bases == {*LABS, *ATTACHED_LABS.values()}


@pytest.mark.end_to_end
@pytest.mark.parametrize(
    "kind", [pytest.param(each, marks=_REAL_ONLY if each is BusLab else ()) for each in LABS]
)
def test_every_topology_shows_its_nodes_and_can_be_flushed(kind):
    arguments, roles = LABS[kind]
    with kind(**arguments) as lab:
        if kind is BusLab:  # it returns before the cluster serves keys
            lab.wait_until(lambda _: "state:ok" in lab.cli("CLUSTER INFO"), timeout=20)
        view = start(lab)
        view.watch.run_for(1)
        nodes = last(view)["nodes"]
        masters = [node["name"] for node in nodes if node["role"] == "master"]
        assert {node["role"] for node in nodes} == roles
        assert all(node["follows"] in masters for node in nodes if node["role"] == "replica")
        assert sum(node["keys"] for node in nodes if node["name"] in masters) == SMALL.keys
        assert last(view)["hit_rate"] == 1
        view.watch.expire()
        view.watch.flush()
        view.watch.run_for(1)
        assert last(view)["hit_rate"] < 0.7


def test_independent_caches_have_menus_and_a_prompt():
    with CacheLab(caches=2) as lab:
        cache = lab.async_client("cache-2", decode_responses=True)
        view = Application(lab, *strategy("cache-aside"), workload=SMALL, cache=cache).view()
        view.watch.run_for(1)
        assert [node["keys"] > 0 for node in last(view)["nodes"]] == [False, True]
        view.take({"type": "cli", "node": "cache-1", "line": "SET a 1"})
        assert view.describe_controls()["cli"]["transcript"][-1]["reply"] == "OK"
        view.take({"type": "act", "target": "client - cache-2", "action": "cut"})
        assert last(view)["caption"].startswith("The application is cut off from cache-2.")
        view.take({"type": "act", "target": "cache-1", "action": "kill"})
        assert last(view)["caption"].startswith("cache-1 is down.")


def test_each_caption_agrees_with_the_charts_of_its_frame():
    with SingleLab(seed=1) as lab:
        view = ApplicationView.start(lab, workload=SMALL, warm=False)
        for _ in range(2):
            view.watch.run_for(2)
            view.watch.flush()
    states = [each.state for each in view.recording.frames if each.state["hit_rate"] is not None]
    routine = [each for each in states if "flush" not in each["caption"]]
    claims = {("most reads" in each["caption"], each["hit_rate"] > 0.5) for each in routine}
    assert claims == {(True, True), (False, False)}
    assert not [each["caption"] for each in routine if re.search(r"\d", each["caption"])]


@pytest.mark.end_to_end
def test_the_counters_agree_with_the_report_and_with_redis():
    with SingleLab(seed=1) as lab:
        view = start(lab, warm=False)
        view.watch.run_for(4)
        view.app.stop()
        view.watch.run_for(15)
        report, totals, (node,) = view.app.report(), last(view)["totals"], last(view)["nodes"]
    assert totals["failed"] == len(report.failures) > 0
    assert totals["arrived"] == len(report.requests) == node["hits"] + node["misses"]
    assert totals["queries"] == totals["rows"] == len(report.queries) == node["misses"]


@pytest.mark.parametrize(
    ("step", "words"),
    [
        (lambda watch: watch.flush(), "The cache was just flushed"),
        (lambda watch: watch.expire(), "The key product:1 has just expired."),
        (lambda watch: watch.warm(), "Every row was just loaded"),
        (lambda watch: watch.cli("redis-6379", "DEL carts"), "“DEL carts” was just sent."),
        (lambda watch: watch.command("DEL carts"), "“DEL carts” was just sent."),
        (lambda watch: watch.deploy("no cache"), "The application has switched to “no cache”."),
        (lambda watch: watch.change(missing=0.3), "Now 30% of the reads"),
        (lambda watch: watch.change(missing=0), "Now all reads ask for rows that exist."),
        (lambda watch: watch.change(latency=0.5), "The settings have changed: latency=0.5."),
    ],
)
def test_a_caption_says_what_was_just_done(step, words):
    with SingleLab(seed=1) as lab:
        view = start(lab)
        view.watch.say("An earlier caption.")
        step(view.watch)
        for _ in range(2):
            assert last(view)["caption"].startswith(words)
            view.watch.run_for(1.1)
        assert words not in last(view)["caption"]


@pytest.mark.end_to_end
def test_captions_follow_an_overload():
    with SingleLab(seed=1) as lab:
        view = start(lab, "cache-aside", "no cache")
        watch = view.watch
        watch.run_for(3)
        assert last(view)["caption"].startswith("The cache answers most reads.")
        watch.deploy("no cache")
        watch.run_for(5)
        assert "answers that nobody reads" in last(view)["caption"]
        assert 0 < last(view)["database"]["abandoned"] < last(view)["database"]["queued"]
        watch.change(queue_limit=3)
        watch.run_for(3)
        assert "answers that nobody reads" in last(view)["caption"]  # the backlog is still there
        watch.run_for(16)
        assert "the queue is limited to 3" in last(view)["caption"]
        watch.say("Look at the queue.", 1)
        watch.run_for(0.5)
        assert last(view)["caption"] == "Look at the queue."
        watch.kill(lab.node)
        assert last(view)["caption"].startswith(f"{lab.node} is down.")
        assert "The cache answers" in fallback_html(view.recording)


@pytest.mark.end_to_end
def test_a_recording_resumes_exactly_with_its_buttons():
    with SingleLab(seed=2) as lab:
        view = start(lab, "cache-aside", "no cache", workload=replace(SMALL, writes=0.1))
        view.add_button("Slow", "change", latency=0.5)
        view.feature("Slow", "strategy")
        watch = view.watch
        watch.zero_clock()
        for step in (watch.flush, watch.expire, watch.warm, lambda: watch.deploy("no cache")):
            watch.run_for(0.6)
            step()
        watch.restart(lab.node)
        watch.run_for(1)
        recording = view.recording
    resumed = resume_recording(recording.to_json())
    with resumed.watch.lab:
        assert resumed.recording.frames == recording.frames
        assert resumed.recording.meta["origin"] == recording.meta["origin"] > 0
        assert resumed.panel["strategy"].value == "no cache"
        resumed.take({"type": "press", "control": "Slow"})
        assert resumed.app.database.latency == 0.5


def test_resuming_at_a_frame_includes_its_step_although_its_time_is_rounded_down():
    with SingleLab() as lab:
        view = start(lab)
        view.watch.advance_to(round(lab.now) + 1.0000004)
        stepped_at = lab.now
        view.watch.change(latency=0.5)
        moment = json.loads(view.recording.to_json())["frames"][-1]["time"]
        view.watch.run_for(1)
        recording = view.recording.to_json()
    assert moment < stepped_at
    resumed = resume_recording(recording, moment)
    with resumed.watch.lab:
        assert resumed.app.database.latency == 0.5


@pytest.mark.parametrize(
    ("changes", "message"),
    [
        ({"view": "os.system"}, "cannot be resumed"),
        ({"buttons": [{"label": "x", "do": "close"}]}, "no step 'close'"),
        ({"steps": [{"at": 0, "do": "deploy", "with": ["mine"]}]}, "no strategy 'mine'"),
    ],
)
def test_a_recording_can_only_name_what_the_package_has(changes, message):
    with SingleLab() as lab:
        recording = start(lab).recording
    script = json.dumps(json.loads(recording.meta["scenario"]) | changes)
    with pytest.raises(ValueError, match=message):
        resume_recording(replace(recording, meta={"scenario": script}))


def test_own_code_is_live_but_not_resumable_and_its_errors_are_shown():
    async def get(cache, db, key):
        return {}[key]

    with SingleLab() as lab:
        view = Application(lab, get, workload=SMALL).view()
        view.watch.run_for(1)
        assert "get() raised KeyError in line" in last(view)["caption"]
        assert "scenario" not in view.recording.meta
        view.take({"type": "set", "control": "traffic", "value": 20})
        assert view.app.workload.rate == 20


def test_an_invalid_change_changes_nothing():
    with SingleLab() as lab:
        view = start(lab)
        with pytest.raises(ValueError, match="workers"):
            view.watch.change(rate=5, workers=0)
        assert (view.app.workload, view.watch.script.steps) == (SMALL, [])


@pytest.mark.parametrize("name", STRATEGIES)
def test_every_named_strategy_serves_reads_and_writes(name):
    with SingleLab() as lab:
        workload = Workload(rate=20, keys=10, writes=0.1)
        report = Application(lab, *strategy(name), workload=workload).run(2)
    assert report.requests
    assert not report.failures


@pytest.mark.parametrize("world", ["live", pytest.param("redis", marks=pytest.mark.redis)])
def test_frames_arrive_in_real_time(world):
    with SingleLab(world) as lab:
        view = start(lab)
        lab.wait_until(lambda _: last(view)["nodes"][0]["hits"] > 0, timeout=20)
        view.take({"type": "press", "control": "flush the cache"})
        lab.wait_until(lambda _: last(view)["totals"]["rows"] > 0, timeout=20)
        view.close()
    assert "flush" in {event.kind for event in view.recording.events}
