"""The view of a cluster: the map of slots, who is down, and what a client believes."""

import pytest

from redislab import ClusterLab
from redislab.labs.clusterstate import in_shares, read_sights
from redislab.views import slot_migration
from redislab.views.fallback import fallback_html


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
        yield {"recording": view.recording, "lost": watch.find_lost(), "lab": lab}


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
