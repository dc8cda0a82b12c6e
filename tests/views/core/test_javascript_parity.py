"""Tests that the widgets' JavaScript predicts partitions and backlog overflow as Python does."""

import json
import subprocess
from itertools import product

import pytest

from redislab.views.core.channel import Channel
from redislab.views.core.display import View
from redislab.views.core.recording import Recorder
from redislab.views.lessons.partition_rules import Rules, Side, expected_answers
from tests.conventions.source_files import ROOT

SERVERS, SENTINELS = ["redis-1", "redis-2", "redis-3"], ["sentinel-1", "sentinel-2", "sentinel-3"]
HOSTS = [*SERVERS, *SENTINELS, "client-1"]

pytestmark = pytest.mark.node


JS_PRELUDE = """
import { scriptLoader } from "./tests/views/static/loader.mjs";
let text = "";
for await (const piece of process.stdin) text += piece;
const { file, data } = JSON.parse(text);
const kind = await scriptLoader()(file);
const say = (answer) => console.log(JSON.stringify(answer));
"""


def run(kind, script, data, file=None):
    """Run a script against a kind's JavaScript module; it reads `data` and replies with `say`."""
    done = subprocess.run(
        ["node", "--input-type=module", "--eval", JS_PRELUDE + script],
        input=json.dumps({"file": file or f"kind-{kind}.js", "data": data}),
        capture_output=True,
        cwd=ROOT,
        text=True,
        check=True,
        timeout=60,
    )
    return json.loads(done.stdout)


def side_of(sides, side):
    """Return the `Side` that summarizes the hosts on one side of a partition."""
    here = {host for host, host_side in sides.items() if host_side == side}
    return Side(
        sentinels=len(here & set(SENTINELS)),
        replicas=len(here & set(SERVERS[1:])),
        has_master="redis-1" in here,
        has_client="client-1" in here,
    )


def test_javascript_predicts_every_partition_like_python():
    kinds = ["replica"] * 3 + ["Sentinel"] * 3 + ["client"]
    hosts = [{"name": name, "kind": kind} for name, kind in zip(HOSTS, kinds, strict=True)]
    cases, expected = [], []
    for sides in product("AB", repeat=len(HOSTS)):
        placed = dict(zip(HOSTS, sides, strict=True))
        for quorum, min_replicas in ((1, 0), (2, 1), (3, 0)):
            cases.append([placed, {"voters": 3, "quorum": quorum, "min_replicas": min_replicas}])
            rules = Rules(voters=3, quorum=quorum, min_replicas=min_replicas)
            expected.append(expected_answers(side_of(placed, "A"), side_of(placed, "B"), rules))
    script = "say(data.cases.map(([s, r]) => kind.expectedAnswers(data.hosts, s, 'redis-1', r)))"
    assert run("partition", script, {"hosts": hosts, "cases": cases}) == expected


def test_javascript_backlog_has_room_until_the_missed_bytes_exceed_its_size():
    place = {"name": "redis-2", "offset": 500, "room": 1000, "cut": False, "connected": True}
    state = {"active": True, "size": 1000, "first": 1, "length": 500, "offset": 500}
    script = "say(data.missed.map((bytes) => kind.afterOutage(data.state, bytes)))"
    at_limit, over_limit = run(
        "backlog", script, {"state": {**state, "replicas": [place]}, "missed": [1000, 1001]}
    )
    assert (at_limit["first"], at_limit["length"], at_limit["offset"]) == (501, 1000, 1500)
    assert at_limit["replicas"][0]["room"] == 0 > over_limit["replicas"][0]["room"]
    assert over_limit["first"] == place["offset"] + 2  # the next byte of the replica is gone


def test_list_deltas_rebuild_the_metadata():
    recorder = Recorder("server", "", now=lambda: 0.0, sample=dict, meta={"writes": [*range(50)]})
    messages = []
    opening = Channel(View(recorder), messages.append).opening()
    for writes in ([*range(49), -1, -2], [*range(30)], [7]):
        recorder.set_meta(writes=writes)
        recorder.sample()
    assert ["lists" in each for each in messages] == [True, True, False]
    script = """say(data.messages.map((message) => {
      kind.grow(data.recording, message);
      return data.recording.meta.writes;
    }));"""
    data = {"recording": opening["recording"], "messages": messages}
    assert run("", script, data, "redislab-view.js") == [[*range(49), -1, -2], [*range(30)], [7]]
