"""Cluster chaos testing: schedule generation, invariant checks and complete runs."""

from contextlib import closing

import pytest

from redislab.chaos.clusterchecks import ClusterChecks, NodeObservation
from redislab.chaos.clusterrun import ClusterRun
from redislab.chaos.command import run_schedule
from redislab.chaos.generate import generate_schedule
from redislab.chaos.schedule import Action, ClusterSetup, Schedule
from redislab.cluster import election
from redislab.cluster.slots import key_slot
from redislab.worlds.base import LogLine
from tests.chaos.bugs import migrate_deletes_its_keys_after_a_failed_transfer

NODE_ID_A, NODE_ID_B = "a" * 40, "b" * 40


def test_cluster_schedule_has_reshards_and_round_trips_through_json():
    schedule = generate_schedule(7, 300.0, "cluster")
    assert (
        schedule == generate_schedule(7, 300.0, "cluster") != generate_schedule(8, 300.0, "cluster")
    )
    assert Schedule.from_json(schedule.to_json()) == schedule
    assert schedule.setup.lab == "cluster"
    kinds = {
        action.do
        for seed in range(5)
        for action in generate_schedule(seed, 300.0, "cluster").actions
    }
    assert {"reshard", "failover", "kill", "cut", "pause"} <= kinds
    with pytest.raises(ValueError, match="unknown fields masters; Setup has"):
        Schedule.from_json('{"seed": 1, "seconds": 2, "setup": {"masters": 3}}')


def test_double_vote_and_two_winners_in_one_epoch_are_detected():
    checks = ClusterChecks()

    def failures_after_log_line(name, text):
        checks.on_log_line(name, LogLine(1.0, f"7:M 01 Jan 2025 00:00:01.000 # {text}"))
        return [failure.what for failure in checks.failures]

    assert failures_after_log_line("one", f"Failover auth granted to {NODE_ID_A} for epoch 7") == []
    assert failures_after_log_line("two", f"Failover auth granted to {NODE_ID_B} for epoch 7") == []
    assert failures_after_log_line("one", f"Failover auth granted to {NODE_ID_B} for epoch 8") == []
    assert failures_after_log_line("one", f"Failover auth granted to {NODE_ID_B} for epoch 7") == [
        f"one votes for {NODE_ID_B} in epoch 7 after voting for {NODE_ID_A}"
    ]
    assert (
        len(failures_after_log_line("one", "configEpoch set to 7 after successful failover")) == 1
    )
    assert failures_after_log_line("two", "configEpoch set to 7 after successful failover")[1:] == [
        "two is elected in epoch 7, which one already won"
    ]


def test_epoch_regression_and_keys_in_unowned_slots_are_detected():
    checks = ClusterChecks()
    one = NodeObservation(
        "one", is_master=True, epoch=5, config_epoch=5, vote_epoch=4, slots=0b0011
    )
    two = one._replace(name="two", config_epoch=3, slots=0b1100)
    assert checks.check_states(1.0, [one, two]) == [(one, 0b0011), (two, 0b1100)]
    assert (
        checks.check_states(2.0, [one, two._replace(slots=0b1110, config_epoch=6)])[0][1] == 0b0010
    )
    checks.on_exit("one")
    checks.check_states(3.0, [one._replace(epoch=4, config_epoch=4)])  # gossiped, never saved
    assert not checks.failures
    checks.check_states(4.0, [one._replace(epoch=3, config_epoch=4)])
    assert checks.failures.pop().what == "the epoch of one goes back from 4 to 3"
    checks.on_exit("one")
    checks.check_states(5.0, [one._replace(vote_epoch=3)])
    assert checks.failures.pop().what == "the vote_epoch of one goes back from 4 to 3"

    checks.check_keys(6.0, one, used=0b0111, importing=0b0100, inherited=0)
    assert not checks.failures
    checks.check_keys(7.0, one, used=0b0111, importing=0, inherited=0)
    assert checks.failures.pop().what == "one has keys in slot 2, which it does not serve"


MASTER_OBSERVATION = NodeObservation(
    "one", is_master=True, epoch=5, config_epoch=5, vote_epoch=4, slots=0b0011
)
REPLICA_OBSERVATION = MASTER_OBSERVATION._replace(
    name="two", is_master=False, config_epoch=2, slots=0
)


def check_shared_epoch(before, logged, slots):
    """Return the failures and notes when a node takes the config epoch of `MASTER_OBSERVATION`."""
    checks = ClusterChecks()
    checks.check_states(1.0, [MASTER_OBSERVATION, before])
    for text in logged:
        checks.on_log_line("two", LogLine(1.5, f"7:M 01 Jan 2025 00:00:01.500 # {text}"))
    for time in (2, 3):
        checks.check_states(
            time,
            [
                MASTER_OBSERVATION,
                MASTER_OBSERVATION._replace(name="two", slots=slots, epoch=5 + time),
            ],
        )
    return [each.what for each in checks.failures], [each.what for each in checks.notes]


@pytest.mark.parametrize("logged", [[], ["configEpoch set to 5 after successful failover"]])
def test_two_masters_elected_with_one_epoch_is_a_failure(logged):
    assert check_shared_epoch(REPLICA_OBSERVATION, logged, 0b0110) == (
        ["one and two both serve slot 1 in epoch 5"],
        [],
    )
    assert check_shared_epoch(REPLICA_OBSERVATION, logged, 0b1100) == (
        ["one and two both have epoch 5"],
        [],
    )


@pytest.mark.parametrize(
    ("before", "logged"),
    [
        (REPLICA_OBSERVATION, ["New configEpoch set to 5"]),
        (REPLICA_OBSERVATION, ["configEpoch set to 4 after successful failover"]),
        (REPLICA_OBSERVATION._replace(is_master=True, slots=0b0100), []),
    ],
)
def test_epoch_taken_without_a_vote_may_be_shared(before, logged):
    assert check_shared_epoch(before, logged, 0b0110) == (
        [],
        ["one and two both serve slot 1 in epoch 5"],
    )
    assert check_shared_epoch(before, logged, 0b1100) == ([], [])


@pytest.mark.end_to_end
def test_replica_winning_without_a_new_epoch_fails_the_schedule(monkeypatch):
    win = election._win

    def win_with_masters_epoch(membership, *more):
        cluster = membership.cluster
        cluster.election.epoch = cluster.myself.master.config_epoch
        cluster.myself.config_epoch = 0
        win(membership, *more)

    monkeypatch.setattr(election, "_win", win_with_masters_epoch)
    actions = (Action(1.0, "failover", "redis-4"),)
    report = run_schedule(Schedule(7, 2.0, ClusterSetup(), actions))
    assert report.failures[0].what == "redis-1 and redis-4 both serve slot 0 in epoch 1"


@pytest.mark.end_to_end
def test_cluster_survives_a_failover_during_resharding():
    setup = ClusterSetup(node_timeout_ms=1000, write_rate=10.0)
    slots = list(range(0, 16384, 400))
    actions = (
        Action(1.0, "reshard", "redis-2", options={"slots": slots}),
        Action(2.0, "kill", "redis-2"),
        Action(2.5, "reshard", "redis-1", options={"slots": slots[:9]}),
        Action(6.0, "restart", "redis-2"),
    )
    schedule = Schedule(7, 8.0, setup, actions)
    report = run_schedule(schedule)
    assert report.is_good, report.failures
    assert report.failovers == 1
    assert 0.5 < report.acknowledged / report.writes < 1


def test_second_winner_is_only_a_note_if_the_first_voted_for_it():
    checks = ClusterChecks()
    for name, text in [
        ("one", "configEpoch set to 5 after successful failover"),
        ("one", f"Failover auth granted to {NODE_ID_B} for epoch 5"),
        ("two", "configEpoch set to 5 after successful failover"),
    ]:
        checks.on_log_line(name, LogLine(1.0, f"7:M 01 Jan 2025 00:00:01.000 # {text}"))
    checks.check_states(
        2.0, [MASTER_OBSERVATION, MASTER_OBSERVATION._replace(name="two", slots=0b1100)]
    )
    assert not checks.failures
    assert checks.notes[0].what.endswith("which one already won, with the vote of one")
    checks.check_states(
        3.0, [MASTER_OBSERVATION, MASTER_OBSERVATION._replace(name="two", slots=0b1110)]
    )
    assert checks.failures[0].what == "one and two both serve slot 1 in epoch 5"


# The slots of the first few writes that belong to the first master.
SLOTS = [slot for number in range(9) if (slot := key_slot(b"write-1:%d" % number)) < 5461]


@pytest.mark.end_to_end
@pytest.mark.parametrize("were_moved", [True, False])
def test_stale_claim_explains_a_loss_only_in_a_moved_slot(were_moved):
    moves = [
        Action(0.9, "reshard", name, options={"slots": SLOTS}) for name in ("redis-2", "redis-1")
    ]
    actions = (
        *(moves if were_moved else ()),
        Action(2.0, "kill", "redis-1"),
        # The old master must send its claim before it learns of the failover.
        *(Action(6.0, "cut", "redis-1", f"redis-{number}") for number in (2, 3, 5, 6)),
        Action(6.0, "pause", "redis-4"),
        Action(6.0, "restart", "redis-1"),
        Action(6.4, "resume", "redis-4"),
    )
    schedule = Schedule(1, 9.0, ClusterSetup(node_timeout_ms=1000, write_rate=10.0), actions)
    with closing(ClusterRun(schedule)) as run:

        def mark_slots_unclaimed_on_kill(action):
            if action.do == "kill":  # as late pings would
                run.lab.backend.running("redis-4").cluster.unclaimed = sum(1 << n for n in SLOTS)

        report = run.run(mark_slots_unclaimed_on_kill)
    assert report.is_good == were_moved, report.failures
    assert {each.reason for each in report.lost} == {"stale claim" if were_moved else "unexplained"}


@pytest.mark.end_to_end
def test_key_lost_by_a_buggy_migrate_is_reported_as_unexplained(monkeypatch):
    actions = (
        Action(1.0, "cut", "redis-1", "redis-2"),
        Action(1.0, "reshard", "redis-2", options={"slots": SLOTS[:1], "timeout": 0.5}),
    )
    schedule = Schedule(7, 2.0, ClusterSetup(node_timeout_ms=5000, write_rate=10.0), actions)
    report = run_schedule(schedule)
    assert (report.failures, report.lost) == ((), ())
    migrate_deletes_its_keys_after_a_failed_transfer(monkeypatch)
    report = run_schedule(schedule)
    (lost,) = report.lost
    assert lost.reason == "unexplained"
    assert report.failures[0].what == f"redis-1 drops {lost.key}, which MIGRATE has not delivered"


@pytest.mark.end_to_end
def test_link_cut_during_a_slow_migration_loses_nothing():
    actions = (
        Action(1.0, "delay", "redis-1", "redis-2", seconds=0.2),
        Action(1.0, "reshard", "redis-2", options={"slots": SLOTS, "timeout": 1.0}),
        Action(1.5, "cut", "redis-1", "redis-2"),
    )
    schedule = Schedule(7, 3.0, ClusterSetup(node_timeout_ms=5000, write_rate=10.0), actions)
    with closing(ClusterRun(schedule)) as run:
        report = run.run()
        assert run.refused == 1
    assert (report.failures, report.lost) == ((), ())


@pytest.mark.end_to_end
def test_key_stranded_by_failovers_mid_migration_is_attributed_to_the_moved_slot():
    slot = SLOTS[0]
    actions = (
        *(Action(1.0, "reshard", f"redis-{n}", options={"slots": [slot]}) for n in (2, 1)),
        Action(2.0, "heal"),
        Action(2.5, "failover", "redis-4"),
        Action(3.5, "failover", "redis-5"),
    )
    with closing(ClusterRun(Schedule(7, 5.0, ClusterSetup(write_rate=10.0), actions))) as run:
        lab, moved = run.lab, []

        def leave_migration_open(action):
            if action.do == "heal":
                target = lab.nodes["redis-2"]
                lab.cluster_command(target, "SETSLOT", slot, "IMPORTING", lab.id_of("redis-1"))
                lab.cluster_command("redis-1", "SETSLOT", slot, "MIGRATING", lab.id_of(target))
                moved.extend(lab.cluster_command("redis-1", "GETKEYSINSLOT", slot, 1))
                lab.client("redis-1").migrate(target.host, target.port, moved, 0, 1000)

        report = run.run(leave_migration_open)
    assert report.is_good, report.failures
    assert [(each.key, each.reason) for each in report.lost] == [(moved[0], "moved slot")]
