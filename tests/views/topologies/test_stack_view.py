"""Tests for the `StackLab` widget: frames with masters, replicas, Sentinels and the virtual IP."""

import json

import pytest

from redislab import StackLab
from redislab.labs.scenarios.scenario import Scenario
from redislab.views.core.static_html import page_html
from tests.tiers import sweep
from tests.views.topologies.test_proxy_view import OVERLAPPING_TEXTS_JS, messages_of, text_at

pytestmark = pytest.mark.end_to_end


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


@pytest.fixture(scope="module")
def split_view():
    """The view of a run in which the racks are split and rejoined, and writes are lost."""
    with StackLab(seed=7, shards=2, down_after_ms=2000, failover_timeout_ms=10_000) as lab:
        view = lab.view()
        lab.writer(rate=10)
        view.watch.run_for(1)
        view.watch.split_racks()
        view.watch.run_for(6)
        view.watch.heal()
        lab.wait_until(lambda now: now.settled, timeout=90, every=1)
        view.watch.run_for(3)
        yield view


def event_time(recording, node, kind):
    return next(each.time for each in recording.events if (each.node, each.kind) == (node, kind))


@pytest.mark.parametrize(("node", "kind"), [("proxy-2", "hold"), ("sentinel-2", "+sdown")])
def test_timers_run_out_when_their_node_acts(split_view, node, kind):
    recording = split_view.recording
    acted = event_time(recording, node, kind)
    since, seconds = [each for each in recording.frames if each.time < acted][-1].state["timers"][
        node
    ]
    assert since + seconds == pytest.approx(acted, abs=0.12)  # a Sentinel checks every 0.1 s


def test_messages_include_vrrp_and_votes_but_no_sentinel_pings(split_view):
    rows = messages_of(split_view.recording)
    assert {row.fate for row in rows if row.text.startswith("VRRP")} == {"", "lost"}
    assert {"vote", "replication"} <= {row.category for row in rows}
    assert all(row.label for row in rows if row.source.startswith("sentinel-"))


def test_lost_writes_are_counted_again_after_an_import(split_view):
    lost = split_view.recording.frames[-1].state["result"]["lost"]
    assert lost > 40
    with StackLab(shards=1) as lab:
        view = lab.view()
        view.load(split_view.lab.scenario())
        assert view.recording.frames[-1].state["result"]["lost"] == lost


def test_only_the_useful_one_of_splitting_and_healing_is_offered(split_view):
    offered = {
        (bool(x.state["cuts"]), *x.state["unavailable"]) for x in split_view.recording.frames
    }
    assert offered == {(False, "heal all"), (True, "split the racks")}


def test_the_client_keeps_a_working_proxy_and_the_current_master_when_the_racks_split():
    with StackLab(seed=5, shards=1, down_after_ms=1000) as lab:
        watch = lab.view().watch
        watch.kill("redis-1")
        watch.kill("proxy-1")
        watch.run_for(4)
        watch.split_racks()
        near = [name for name in lab.nodes if ("client", name) not in lab.cuts]
        assert sorted(near) == ["proxy-2", "redis-2", "sentinel-1"]


@pytest.mark.browser
@pytest.mark.parametrize("width", sweep([390, 900]))
def test_page_shows_two_racks_and_ends_with_the_lost_writes(split_view, show, width):
    recording = split_view.recording
    driver = show(page_html(recording), width=width)
    healed = next(each.time for each in recording.events if each.kind == "heal")
    assert text_at(driver, recording, healed - 0.3, ".rl-net-caption").startswith("Split brain")
    assert len(driver.find_elements("css selector", ".rl-net-side")) == 2
    assert driver.execute_script(OVERLAPPING_TEXTS_JS) == []
    assert driver.execute_script("return document.documentElement.scrollWidth") <= width
    result = recording.frames[-1].state["result"]
    verdict = result["text"]
    assert verdict.startswith(f"No write failed. {result['lost']} acknowledged writes were lost.")
    assert "had already been replaced" in verdict
    assert f"{result['lost']} lost" in text_at(driver, recording, 999, ".rl-tally")
    assert text_at(driver, recording, 999, ".rl-net-caption").endswith(verdict)
