"""Tests for the Cluster widget: the slot map, failure flags, and the client's slot map."""

import json
import shutil

import pytest

from redislab import ClusterLab
from redislab.labs.cluster.snapshot import parse_cluster_nodes, to_slot_ranges
from redislab.views import slot_migration
from redislab.views.core.fallback import fallback_html
from redislab.views.core.static_html import page_html
from tests.conventions.source_files import ROOT

needs_chromium = pytest.mark.skipif(
    not (shutil.which("chromium") and shutil.which("chromedriver")), reason="needs chromium"
)


@pytest.fixture(scope="module")
def run():
    """A master dies, a replica takes over, and then slots move while a client writes."""
    with ClusterLab(node_timeout_ms=1000, seed=1) as lab:
        view = lab.view()
        watch = view.watch
        watch.start_writer(rate=50)
        watch.run_for(1)
        watch.kill("redis-1")
        watch.run_for(4)
        watch.reshard("redis-2", 300)
        lost = watch.find_lost()
        yield {"recording": view.recording, "lost": lost, "lab": lab}


def node_state(frame, name):
    return next(each for each in frame.state["nodes"] if each["name"] == name)


def test_slot_map_follows_failover_and_resharding(run):
    frames = run["recording"].frames
    assert frames[0].state["shares"] == [
        [0, 5460, "redis-1"],
        [5461, 10922, "redis-2"],
        [10923, 16383, "redis-3"],
    ]
    owners = {name for _, _, name in frames[-1].state["shares"]}
    assert owners == {"redis-2", "redis-3", "redis-4"}
    assert node_state(frames[-1], "redis-2")["slots"] == 5462 + 300


def test_dead_node_is_marked_failed_by_all_peers(run):
    seen = [node_state(frame, "redis-1") for frame in run["recording"].frames]
    assert any(len(each["failed_by"]) == 5 for each in seen)
    assert seen[-1]["state"] == "killed"
    assert seen[0]["failed_by"] == ()


def test_client_slot_map_becomes_stale(run):
    state = run["recording"].frames[-1].state
    assert state["client"]["table"] != state["shares"]
    assert state["client"]["lost"] == len(run["lost"]) == 0


def test_fallback_lists_the_nodes(run):
    text = fallback_html(run["recording"])
    assert "redis-4" in text
    assert "killed" in text


def test_cluster_nodes_reply_is_parsed():
    one, other = "a" * 40, "b" * 40
    text = (
        f"{one} 127.0.0.1:1@2 myself,master - 0 0 3 connected 0-5 7 [7->-{other}]\n"
        f"{other} 127.0.0.1:3@4,db.example slave,fail? {one} 1 0 3 disconnected\n"
    )
    views = parse_cluster_nodes(text, {"127.0.0.1:1": "redis-1", "127.0.0.1:3": "redis-2"})
    assert views["redis-1"].slots == ((0, 5), (7, 7))
    assert views["redis-1"].migrating == ((7, "redis-2"),)
    assert views["redis-2"].master == "redis-1"
    assert views["redis-2"].suspected
    assert not views["redis-2"].linked


def test_slot_map_is_grouped_into_ranges():
    assert to_slot_ranges({3: "a", 1: "a", 2: "a", 5: "a", 6: "b"}) == (
        (1, 3, "a"),
        (5, 5, "a"),
        (6, 6, "b"),
    )


def test_slot_is_shown_as_migrating_once_either_end_reports_it():
    with ClusterLab(replicas=0) as lab:
        view = lab.view()
        for name, form, other in (
            ("redis-2", "IMPORTING", "redis-1"),
            ("redis-1", "MIGRATING", "redis-2"),
        ):
            lab.cluster_command(name, "SETSLOT", 7, form, lab.id_of(other))
            view.watch.sample()
            assert view.recording.frames[-1].state["moving"] == [[7, "redis-1", "redis-2"]]


def test_slot_migration_diagram_has_the_transitions_of_one_end():
    assert slot_migration("target").recording.meta["edges"] == [
        ["elsewhere", "IMPORTING", "importing"],
        ["importing", "NODE itself", "owned"],
        ["importing", "STABLE", "elsewhere"],
    ]
    with pytest.raises(ValueError, match="'source' and 'target', not 'old'"):
        slot_migration("old")


def test_lost_count_is_hidden_until_find_lost_is_called():
    with ClusterLab(replicas=0) as lab:
        view = lab.view()
        view.watch.start_writer()
        view.watch.run_for(0.5)
        assert "found lost" not in fallback_html(view.recording)
        view.watch.find_lost()
        assert "0 found lost" in fallback_html(view.recording)


def last_frame_texts(show, view):
    """Return the drawing's texts at phone width, and the caption under it."""
    view.open_at(view.recording.frames[-1].time)
    driver = show(page_html(view.recording), width=340)
    texts = [each.text for each in driver.find_elements("css selector", ".rl-stage svg text")]
    assert not any("…" in text for text in texts)
    return texts, driver.find_element("css selector", ".rl-explain").text


@needs_chromium
def test_drawing_shows_which_node_suspects_which(show):
    with ClusterLab(masters=2, replicas=0, node_timeout_ms=1000) as lab:
        view = lab.view()
        view.watch.start_writer()
        view.watch.kill("redis-1")
        view.watch.run_for(3)
        texts, sentence = last_frame_texts(show, view)
    assert sentence == "redis-2 suspects redis-1 (PFAIL)."
    assert {"PFAIL at 1 node", "says: cluster down"} <= set(texts)
    assert "up to date" not in texts


@needs_chromium
def test_shard_keeps_its_position_through_a_failover(show):
    with ClusterLab() as lab:
        view = lab.view()
        view.watch.failover("redis-4")
        view.watch.run_for(2)
        texts, _ = last_frame_texts(show, view)
    assert [text for text in texts if text.startswith("follows")] == [
        "follows redis-4",
        "follows redis-2",
        "follows redis-3",
    ]


def test_opening_cluster_of_lesson_4_1_can_be_resumed():
    notebook = json.loads((ROOT / "notebooks/04-cluster/build-a-cluster.ipynb").read_text())
    names = {"seed": 1}
    exec("".join(notebook["cells"][2]["source"]), names)
    with ClusterLab.from_scenario(names["view"].recording.meta["scenario"]) as replayed:
        assert [node.name for node in replayed.masters] == ["redis-1", "redis-2", "redis-3"]
