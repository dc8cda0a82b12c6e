"""What the animations and figures of chapter 4 show, without their notebooks."""

from itertools import groupby

import pytest

from redislab import ClusterLab
from redislab.experiments.big_key import MigrationStall
from redislab.lessons.cluster import (
    build_a_cluster,
    clients,
    failure_and_consistency,
    maintenance,
    slots_and_redirection,
)
from redislab.lessons.cluster.common import type_at_prompt
from tests.lessons.openings import taken_over
from tests.tiers import sweep


def replayed(view):
    """Return a lab in the state in which an animation ends."""
    return ClusterLab.from_scenario(view.recording.meta["scenario"])


def still_and_last(view):
    """Return the states of an opening's still frame and of its last frame."""
    recording = view.recording
    return recording.frames[recording.meta["open"]].state, recording.frames[-1].state


def lane_kinds(state):
    """Return the kinds of each lane's stretches; None for a server that doesn't answer."""
    lanes = state["holdings"]["lanes"]
    return {name: lane and [each[3] for each in lane] for name, lane in lanes.items()}


@pytest.mark.end_to_end
def test_six_strangers_end_as_three_masters_with_a_replica_each():
    view = build_a_cluster.opening_view(1)
    still, last = still_and_last(view)
    assert still == last
    with replayed(view) as lab:
        assert [len(lab.replicas_of(master)) for master in lab.masters] == [1, 1, 1]


def test_gossip_connects_every_node_that_was_introduced():
    outcomes = build_a_cluster.meet_figure(1).outcomes
    assert [len(each.marks[0].links) for each in outcomes.values()] == [0, 1, 3, 6, 10, 15]
    assert "15 of 15 pairs: 5 introduced by you (blue), and 10 by gossip" in outcomes[5,].sentence
    assert [each.good for each in outcomes.values()] == [None] * 5 + [True]


@pytest.mark.end_to_end
@pytest.mark.parametrize(
    ("lesson", "masters"),
    sweep([(slots_and_redirection, "123"), (maintenance, "123"), (clients, "123")]),
)
def test_opening_replays_to_its_last_masters(lesson, masters):
    with replayed(lesson.opening_view(1)) as lab:
        assert {node.name for node in lab.masters} == {f"redis-{each}" for each in masters}


@pytest.mark.end_to_end
def test_opening_of_finding_a_key_stands_still_on_a_first_try_and_only_that_is_served():
    view = slots_and_redirection.opening_view(1)
    still, _ = still_and_last(view)
    assert (still["served"]["node"], still["served"]["slot"]) == ("redis-3", 11479)
    assert still["followed"] == {"city": {"redis-3": {"value": "Paris"}}}
    with taken_over(view.recording, view.recording.frames[-1]) as live:
        for node, line, is_served in (
            ("redis-3", "TTL city", True),
            ("redis-1", "GET city", False),
            ("redis-3", "GET city", False),  # the second try
            ("redis-3", "INCR city", False),
            ("redis-1", "GET age", False),  # no longer followed
        ):
            type_at_prompt(live, node, line)
            assert ("served" in live.recorder.last.state) == is_served, line


@pytest.mark.end_to_end
def test_opening_of_maintenance_stands_still_once_the_new_server_has_come_and_gone():
    recording = maintenance.opening_view(1).recording
    *past, still = (frame.state for frame in recording.frames[: recording.meta["open"] + 1])
    slots = [x["slots"] for state in past for x in state["nodes"] if x["name"] == "redis-4"]
    assert (slots[0], max(slots), slots[-1]) == (0, 200, 0)
    assert "redis-4" in {owner for state in past for _, _, owner in state["client"]["table"]}
    assert recording.frames[-1].time < 20  # it doesn't wait long for the client's slot map
    assert (len(still["nodes"]), still["client"]["failed"], still["result"]["lost"]) == (3, 0, 0)
    assert "redis-4" not in {owner for _, _, owner in still["client"]["table"]}
    assert recording.meta["opening"] == {"growth": True, "omit": ["slots", "routine", "legend"]}


@pytest.mark.end_to_end
def test_opening_of_clients_stands_still_on_a_refused_mget_and_a_fork_keeps_its_keys():
    view = clients.opening_view(1)
    still, _ = still_and_last(view)
    assert (still["cross_slot"]["command"], len({*still["key_slots"].values()})) == ("MGET", 2)
    assert [[*holders] for holders in still["followed"].values()] == [["redis-1"], ["redis-3"]]
    with view.fork(view.recording.frames[1].time):
        assert view.watch.followed_keys == ("user:3", "user:4")


def test_target_serves_no_key_until_the_slot_is_reassigned():
    outcomes = slots_and_redirection.migration_figure(1).outcomes
    source, target, ends = zip(*(each.marks for each in outcomes.values()), strict=True)
    assert [node.status for node in ends[1].nodes] == ["holds b, c, d", "holds a"]
    assert [row.text for row in source] == [f"serves {count}" for count in (4, 3, 2, 1, 0, 0)]
    assert [row.text for row in target] == ["serves 0"] * 5 + ["serves 4"]
    assert [text for text, _ in source[2].boxes] == ["a: ASK", "b: ASK", "c: value", "d: value"]


@pytest.mark.end_to_end
def test_animated_migration_moves_both_keys_and_closes_the_slot():
    view = slots_and_redirection.migration_view(1)
    steps = [
        (*(" ".join(x) for x in state["followed"].values()), (state["redirect"] or {}).get("code"))
        for state in (frame.state for frame in view.recording.frames)
    ]
    assert [step for step, _ in groupby(steps)] == [
        ("redis-3", "redis-3", None),
        ("redis-1", "redis-3", None),
        ("redis-1", "redis-3", "ASK"),
        ("redis-1", "redis-1", None),
        ("redis-1", "redis-1", "MOVED"),
    ]
    with replayed(view) as lab, ClusterLab(replicas=0) as fresh:
        owner = lab.owner("paris")
        assert owner.name != fresh.owner("paris").name
        assert lab.client(owner).mget("{paris}:hotels", "{paris}:trains") == [b"1600", b"7"]
        assert not lab.topology().migrations()


@pytest.mark.end_to_end
def test_writer_of_the_opening_crash_can_be_asked_for_its_lost_writes():
    view, writer = failure_and_consistency.opening_crash(1)
    still, last = still_and_last(view)
    alive = [x.state for x in view.recording.frames if x.state["nodes"][0]["state"] == "running"]
    assert lane_kinds(alive[-1]) == {"redis-1": ["held"], "redis-4": ["held", "missing"]}
    assert (still["holdings"]["master"], still["result"]["lost"]) == ("redis-4", len(writer.lost()))
    assert lane_kinds(last) == {"redis-1": None, "redis-4": ["held", "missing", "held"]}
    assert 3 <= len(writer.lost()) <= 9


@pytest.mark.end_to_end
def test_opening_crash_with_one_shard_loses_the_writes_of_the_gap():
    view, writer = failure_and_consistency.opening_crash(1, 1.5, one_shard=True)
    assert {write.node for write in writer.acknowledged} == {"redis-1", "redis-4"}
    assert 13 <= still_and_last(view)[0]["result"]["lost"] == len(writer.lost()) <= 17
    with replayed(view) as lab:
        assert lab.writers[0].missing() == writer.missing()
    assert '"version": 7' in view.recording.meta["scenario"]


@pytest.mark.end_to_end
def test_only_the_detection_waits_for_the_node_timeout():
    for (timeout,), outcome in failure_and_consistency.failover_figure(1).outcomes.items():
        outage, _, suspicion, _, election = outcome.marks
        assert outage.value == pytest.approx(election.start + election.value)
        assert suspicion.value == pytest.approx(timeout, abs=0.3)
        assert election.value < 1.5


def test_stall_figure_shows_milliseconds_and_names_the_server():
    moves = [
        MigrationStall("live", "sorted set", 800, 24_000, took=0.004, source=0.003, target=0.001),
        MigrationStall("live", "sorted set", 4000, 120_000, took=0.02, source=0.019, target=0.01),
    ]
    figure = maintenance.stall_figure(moves)
    assert [bar.text for bar in figure.outcomes[4000,].marks] == ["20 ms", "19 ms"]
    assert "120 kB" in figure.outcomes[4000,].sentence
    assert "on the server of redislab" in figure.recording.meta["source"]


def test_more_retries_trade_errors_for_waiting():
    outcomes = clients.retries_figure(1).outcomes
    assert outcomes[0,].sentence.startswith("A call gives up at once")
    assert outcomes[16,].sentence.startswith("A call gives up after 1.6 s")
    attempts, wait, failover = outcomes[100,].marks
    assert (attempts.text, wait.value) == ("no errors", failover.value)


def test_comparison_without_the_ioredis_program_says_which_folder_it_needs(tmp_path):
    impacts, report = clients.compare_libraries(str(tmp_path / "cluster.cjs"), "sim", 1)
    assert impacts == []
    assert "notebooks/03-sentinel/ioredis" in report
