"""Tests for the Cluster widget: the slot map, failure flags, and the client's slot map."""

import re
from dataclasses import replace
from itertools import pairwise

import pytest

from redislab import ClusterLab
from redislab.labs.cluster.snapshot import parse_cluster_nodes, to_slot_ranges
from redislab.lessons.cluster.build_a_cluster import opening_view
from redislab.views import slot_migration
from redislab.views.core.fallback import fallback_html
from redislab.views.core.static_html import page_html
from redislab.views.resume import resume_recording
from redislab.views.topologies.cluster_changes import SLOTS, changes_between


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
        resharded = view.recorder.last
        watch.run_for(2.5)
        yield {"recording": view.recording, "resharded": resharded}


def node_state(frame, name):
    return next(each for each in frame.state["nodes"] if each["name"] == name)


@pytest.mark.end_to_end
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


@pytest.mark.end_to_end
def test_dead_node_is_marked_failed_by_all_peers(run):
    seen = [node_state(frame, "redis-1") for frame in run["recording"].frames]
    assert any(len(each["failed_by"]) == 5 for each in seen)
    assert seen[-1]["state"] == "killed"
    assert seen[0]["failed_by"] == ()


@pytest.mark.end_to_end
def test_client_slot_map_becomes_stale(run):
    state = run["resharded"].state
    assert state["client"]["table"] != state["shares"]


@pytest.mark.end_to_end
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


@pytest.mark.end_to_end
@pytest.mark.node
def test_restart_after_a_resharding_ends_with_the_writes_that_it_lost(captions):
    with ClusterLab(replicas=0) as lab:
        view = lab.view()
        writer = view.watch.start_writer()
        view.watch.reshard("redis-1", 50)
        view.watch.run_for(2.5)
        assert "0 found lost" in fallback_html(view.recording)
        view.take({"type": "act", "target": "redis-2", "action": "restart"})
        assert "found lost" not in fallback_html(view.recording)
        view.watch.run_for(5)
        caption, verdict = captions.read(view)
        assert caption.startswith("redis-2 is back as a master.")
        assert f" {len(writer.missing())} acknowledged writes were lost." in caption
        assert verdict == "bad"


def test_frames_say_when_a_client_has_stopped():
    with ClusterLab(replicas=0) as lab:
        view = lab.view()
        writer = view.watch.start_writer()
        assert view.recorder.last.state["client"]["stopped"] == []
        view.watch.do(writer.stop)
        assert view.recorder.last.state["client"]["stopped"] == ["client"]


def changes(recording, kind):
    return [(each.node, each.detail) for each in recording.events if each.kind == kind]


@pytest.mark.end_to_end
def test_resharding_is_logged_and_a_failover_is_not_mistaken_for_it(run):
    expected = [("redis-2", "150 slots from redis-3"), ("redis-2", "150 slots from redis-4")]
    assert sorted(changes(run["recording"], "resharded")) == expected
    assert changes(run["recording"], "assigned") == []
    resumed = resume_recording(run["recording"].to_json())
    with resumed.lab:
        assert sorted(changes(resumed.recording, "resharded")) == expected


@pytest.mark.end_to_end
def test_slot_that_one_frame_misses_still_counts_as_resharded(run):
    first = run["recording"].frames[0].state
    rest = [[1, 5460, "redis-1"], *first["shares"][1:]]
    states = [first, {**first, "shares": rest}, {**first, "shares": [[0, 0, "redis-2"], *rest]}]
    owners = [""] * SLOTS
    events = [each for pair in pairwise(states) for each in changes_between(*pair, 0, owners)]
    assert [(each.kind, each.detail) for each in events] == [("resharded", "1 slot from redis-1")]


@pytest.mark.end_to_end
def test_each_node_suspects_the_master_when_its_timer_runs_out(run):
    def flagged_by(frame):  # PFAIL can turn into FAIL between two frames
        state = node_state(frame, "redis-1")
        return [*state["suspected_by"], *state["failed_by"]]

    frames = run["recording"].frames
    assert frames[0].state["timers"] == {}
    checked = set()
    for before, after in pairwise(frames):
        for name in flagged_by(after):
            if name not in flagged_by(before):
                expires = sum(before.state["timers"][name])
                assert before.time - 0.11 < expires < after.time  # the cron runs every 0.1 s
                checked.add(name)
    assert checked


def test_migrated_key_is_a_labeled_message():
    with ClusterLab(replicas=0) as lab:
        lab.cli("SET city Paris", "redis-3")
        watch = lab.view().watch
        watch.do(lambda: lab.reshard("redis-1", [11479]))
    moves = [(row.source, row.target, row.text) for row in watch.traffic.rows if row.label]
    assert ("redis-3", "redis-1", "RESTORE-ASKING city (the value)") in moves


@pytest.fixture(scope="module")
def building():
    """The recording that opens lesson 4.1."""
    return opening_view(seed=1).recording


@pytest.mark.end_to_end
def test_opening_cluster_of_lesson_4_1_can_be_resumed(building):
    with ClusterLab.from_scenario(building.meta["scenario"]) as replayed:
        assert [node.name for node in replayed.masters] == ["redis-1", "redis-2", "redis-3"]


@pytest.mark.end_to_end
@pytest.mark.parametrize(
    ("own_commands", "commands_needed"),
    [
        ([], 11),
        ([("redis-2", "CLUSTER ADDSLOTS 7"), ("redis-5", "CLUSTER MEET 127.0.0.1 6382")], 11),
    ],
)
def test_reader_builds_the_cluster_by_typing_the_suggestions(
    building, own_commands, commands_needed
):
    view = resume_recording(building.to_json(), building.frames[0].time)

    def prompt():
        return view.describe_controls()["cli"]

    def type_line(node, line):
        view.take({"type": "cli", "node": node, "line": line})
        reply = prompt()["transcript"][-1]["reply"]
        view.watch.run_for(2)
        return reply

    with view.lab:
        assert prompt()["suggestions"] == building.meta["controls"]["cli"]["suggestions"]
        assert "cluster_known_nodes:1\n" in type_line("redis-6", "CLUSTER INFO").replace("\r", "")
        for each in own_commands:
            assert type_line(*each) == "OK"
        for _ in range(commands_needed):
            assert type_line(*prompt()["suggestions"][0]) == "OK"
        view.watch.run_for(3)
        assert "cluster_state:ok" in type_line(*prompt()["suggestions"][0])
        assert [len(view.lab.replicas_of(each)) for each in view.lab.masters] == [1, 1, 1]


def caption_of(driver):
    return driver.find_element("css selector", ".rl-net-caption").text


def nodes_of(driver):
    found = driver.find_elements("css selector", ".rl-net-node")
    return {each.get_attribute("data-name"): each for each in found}


def opened_at(show, recording, index, width=390):
    meta = {**recording.meta, "open": index % len(recording.frames)}
    return show(page_html(replace(recording, meta=meta)), width=width)


def test_caption_says_what_the_new_cluster_still_needs(show, building):
    frames = building.frames
    moments = {
        "CLUSTER MEET": 0,
        "10,923 slots have no owner": next(i for i, f in enumerate(frames) if f.state["shares"]),
        "CLUSTER REPLICATE": next(i for i, f in enumerate(frames) if len(f.state["shares"]) == 3),
        "one cluster of 3 masters and 3 replicas": -1,
    }
    for words, index in moments.items():
        assert words in caption_of(opened_at(show, building, index))


def test_drawing_shows_which_node_suspects_which(show):
    with ClusterLab(masters=2, replicas=0, node_timeout_ms=1000) as lab:
        view = lab.view()
        view.watch.start_writer()
        view.watch.kill("redis-1")
        view.watch.run_for(3)
        driver = opened_at(show, view.recording, -1, width=340)
    assert caption_of(driver).startswith("Only 1 of the 2 masters is running")
    texts = {each.text for each in driver.find_elements("css selector", ".rl-stage svg text")}
    assert {"killed · PFAIL", "suspects redis-1", "writes fail"} <= texts
    assert not any("…" in text for text in texts)


def test_nodes_keep_their_positions_through_a_failover(show):
    with ClusterLab() as lab:
        view = lab.view()
        view.watch.failover("redis-4")
        view.watch.run_for(2)
    before, after = (
        {
            name: node.get_attribute("transform")
            for name, node in nodes_of(opened_at(show, view.recording, index)).items()
        }
        for index in (0, -1)
    )
    assert len(set(before.values())) == 6
    assert after == before


@pytest.mark.end_to_end
def test_caption_ends_with_the_verdict_on_the_run(show, run):
    ending = run["recording"].frames[-1].state["result"]["text"]
    assert re.fullmatch(
        r"Within \S+ s, \d+ of \d+ writes failed. Every acknowledged write is still there.", ending
    )
    assert caption_of(opened_at(show, run["recording"], -1)).endswith(ending)


def test_selected_node_and_link_survive_resuming():
    with ClusterLab("sim", replicas=0) as lab:
        view = lab.view()
        view.take({"type": "pick", "target": "redis-3"})
        view.take({"type": "pick", "target": "client - redis-2"})
        recording = view.recording.to_json()
    resumed = resume_recording(recording)
    with resumed.lab:
        assert (resumed.node, resumed.link) == ("redis-3", ("client", "redis-2"))
