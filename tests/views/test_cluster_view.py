"""Tests for the cluster view: the slot map, failure flags, and the client's slot map."""

import json
import shutil

import pytest

from redislab import ClusterLab
from redislab.labs.clusterstate import in_shares, read_sights
from redislab.views import slot_migration
from redislab.views.fallback import fallback_html
from redislab.views.static import page_html
from tests.tidy.tree import ROOT

in_browser = pytest.mark.skipif(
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


def node(frame, name):
    return next(each for each in frame.state["nodes"] if each["name"] == name)


def test_the_map_changes_hands(run):
    frames = run["recording"].frames
    assert frames[0].state["shares"] == [
        [0, 5460, "redis-1"],
        [5461, 10922, "redis-2"],
        [10923, 16383, "redis-3"],
    ]
    owners = {name for _, _, name in frames[-1].state["shares"]}
    assert owners == {"redis-2", "redis-3", "redis-4"}
    assert node(frames[-1], "redis-2")["slots"] == 5462 + 300


def test_a_dead_node_is_suspected_first_and_failed_then(run):
    seen = [node(frame, "redis-1") for frame in run["recording"].frames]
    assert any(len(each["failed_by"]) == 5 for each in seen)
    assert seen[-1]["state"] == "killed"
    assert seen[0]["failed_by"] == ()


def test_the_clients_table_grows_stale(run):
    state = run["recording"].frames[-1].state
    assert state["client"]["table"] != state["shares"]
    assert state["client"]["lost"] == len(run["lost"]) == 0


def test_a_page_without_scripts_has_the_nodes(run):
    text = fallback_html(run["recording"])
    assert "redis-4" in text
    assert "killed" in text


def test_nodes_are_read_off_the_reply():
    one, other = "a" * 40, "b" * 40
    text = (
        f"{one} 127.0.0.1:1@2 myself,master - 0 0 3 connected 0-5 7 [7->-{other}]\n"
        f"{other} 127.0.0.1:3@4,db.example slave,fail? {one} 1 0 3 disconnected\n"
    )
    sights = read_sights(text, {"127.0.0.1:1": "redis-1", "127.0.0.1:3": "redis-2"})
    assert sights["redis-1"].slots == ((0, 5), (7, 7))
    assert sights["redis-1"].migrating == ((7, "redis-2"),)
    assert sights["redis-2"].master == "redis-1"
    assert sights["redis-2"].suspected
    assert not sights["redis-2"].linked


def test_a_table_of_slots_is_told_in_shares():
    assert in_shares({3: "a", 1: "a", 2: "a", 5: "a", 6: "b"}) == (
        (1, 3, "a"),
        (5, 5, "a"),
        (6, 6, "b"),
    )


def test_a_slot_is_on_its_way_as_soon_as_one_end_says_so():
    with ClusterLab(replicas=0) as lab:
        view = lab.view()
        for name, form, other in (
            ("redis-2", "IMPORTING", "redis-1"),
            ("redis-1", "MIGRATING", "redis-2"),
        ):
            lab.tell(name, "SETSLOT", 7, form, lab.id_of(other))
            view.watch.sample()
            assert view.recording.frames[-1].state["moving"] == [[7, "redis-1", "redis-2"]]


def test_the_picture_of_a_move_has_the_ways_of_one_end():
    assert slot_migration("target").recording.meta["edges"] == [
        ["elsewhere", "IMPORTING", "importing"],
        ["importing", "NODE itself", "owned"],
        ["importing", "STABLE", "elsewhere"],
    ]
    with pytest.raises(ValueError, match="'source' and 'target', not 'old'"):
        slot_migration("old")


def test_no_write_is_called_safe_before_somebody_has_looked():
    with ClusterLab(replicas=0) as lab:
        view = lab.view()
        view.watch.start_writer()
        view.watch.run_for(0.5)
        assert "found lost" not in fallback_html(view.recording)
        view.watch.find_lost()
        assert "0 found lost" in fallback_html(view.recording)


def words_at_the_end(show, view):
    """Return the drawing's texts at phone width, and the caption under it."""
    view.open_at(view.recording.frames[-1].time)
    driver = show(page_html(view.recording), width=340)
    texts = [each.text for each in driver.find_elements("css selector", ".rl-stage svg text")]
    assert not any("…" in text for text in texts)
    return texts, driver.find_element("css selector", ".rl-explain").text


@in_browser
def test_the_picture_names_who_suspects_whom(show):
    with ClusterLab(masters=2, replicas=0, node_timeout_ms=1000) as lab:
        view = lab.view()
        view.watch.start_writer()
        view.watch.kill("redis-1")
        view.watch.run_for(3)
        texts, sentence = words_at_the_end(show, view)
    assert sentence == "redis-2 suspects redis-1 (PFAIL)."
    assert {"PFAIL at 1 node", "says: cluster down"} <= set(texts)
    assert "up to date" not in texts


@in_browser
def test_a_shard_stays_in_its_place_through_a_failover(show):
    with ClusterLab() as lab:
        view = lab.view()
        view.watch.failover("redis-4")
        view.watch.run_for(2)
        texts, _ = words_at_the_end(show, view)
    assert [text for text in texts if text.startswith("follows")] == [
        "follows redis-4",
        "follows redis-2",
        "follows redis-3",
    ]


def test_the_cluster_that_opens_lesson_4_1_can_be_taken_over():
    notebook = json.loads((ROOT / "notebooks/04-cluster/build-a-cluster.ipynb").read_text())
    names = {"seed": 1}
    exec("".join(notebook["cells"][2]["source"]), names)
    with ClusterLab.from_scenario(names["view"].recording.meta["scenario"]) as again:
        assert [node.name for node in again.masters] == ["redis-1", "redis-2", "redis-3"]
