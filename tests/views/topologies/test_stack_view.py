"""Tests for the `StackLab` widget: frames with masters, replicas, Sentinels and the virtual IP."""

import json

from redislab import StackLab
from redislab.labs.scenarios.scenario import Scenario


def test_frame_shows_each_nodes_role_and_the_run_is_reproducible():
    with StackLab(seed=5, shards=2, sentinels=1, quorum=1, down_after_ms=1000) as lab:
        view = lab.view()
        view.watch.start_load()
        view.watch.kill("redis-1")
        view.watch.run_for(5)
        state = view.recording.frames[-1].state
        first = state["shards"][0]
        servers = [(each["name"], each["state"], each["role"]) for each in first["servers"]]
        assert servers == [("redis-1", "killed", ""), ("redis-3", "running", "master")]
        assert (first["name"], first["state"]) == ("shard-1", "running")
        proxies = [(each["name"], each["router"], each["holds"]) for each in state["proxies"]]
        assert proxies == [("proxy-1", "MASTER", True), ("proxy-2", "BACKUP", False)]
        assert state["sentinels"] == [{"name": "sentinel-1", "state": "running"}]
        assert json.loads(json.dumps(state)) == state
        assert "shard-1" in view.html
        assert "proxy-1 - proxy-2" in view.panel["link"].values
        scenario = Scenario.from_json(lab.scenario().to_json())
        seen = [(request.key, request.ended, request.error) for request in lab.loads[0].requests]
    with scenario.play() as replayed:
        assert replayed.master("shard-1").name == "redis-3"
        assert [(r.key, r.ended, r.error) for r in replayed.loads[0].requests] == seen
