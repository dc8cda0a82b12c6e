"""Sentinel failover: the state table, and simulated runs of its transitions and events."""

import itertools

import pytest

from redislab.sentinel import report
from redislab.sentinel.failover import STATES, Outcome, advance
from redislab.sentinel.model import FailoverState, Reconf
from tests.sentinel.deployment import MASTER_NODE_NAME, Deployment
from tests.sentinel.fake_host import FakeHost

# The events of a real Sentinel that leads a failover, in order.
LEADER_EVENTS = [
    "+sdown",
    "+odown",
    "+new-epoch",
    "+try-failover",
    "+vote-for-leader",
    "+elected-leader",
    "+failover-state-select-slave",
    "+selected-slave",
    "+failover-state-send-slaveof-noone",
    "+failover-state-wait-promotion",
    "+promoted-slave",
    "+failover-state-reconf-slaves",
    "+slave-reconf-sent",
    "+slave-reconf-inprog",
    "+slave-reconf-done",
    "+failover-end",
    "+switch-master",
    "+slave",
    "+slave",
]
FOLLOWER_EVENTS = ["+new-epoch", "+vote-for-leader", "+config-update-from", "+switch-master"]
ABORT_EVENTS = {
    "-failover-abort-not-elected",
    "-failover-abort-no-good-slave",
    "-failover-abort-slave-timeout",
}


def test_table_covers_all_states_outcomes_and_events():
    assert set(STATES) == set(FailoverState)
    transitions = [
        transition for spec in STATES.values() for transition in spec.transitions.values()
    ]
    assert {transition.target for transition in transitions} == set(FailoverState)
    assert {outcome for spec in STATES.values() for outcome in spec.transitions} == set(Outcome)
    lines = {line.kind for transition in transitions for line in transition.lines}
    assert lines >= ABORT_EVENTS
    assert lines - ABORT_EVENTS <= {*LEADER_EVENTS, "+failover-end-for-timeout"}
    aborting = {
        (state, line.kind)
        for state, spec in STATES.items()
        for transition in spec.transitions.values()
        for line in transition.lines
        if line.kind in ABORT_EVENTS and transition.target is FailoverState.NONE
    }
    assert {kind for _, kind in aborting} == ABORT_EVENTS


def test_successful_path_emits_the_events_of_a_real_sentinel():
    emitted, state = [], FailoverState.NONE
    for outcome in (
        Outcome.STARTED,
        Outcome.ELECTED,
        Outcome.SELECTED,
        Outcome.SENT,
        Outcome.PROMOTED,
        Outcome.ALL_RECONFIGURED,
        Outcome.SWITCHED,
    ):
        transition = STATES[state].transitions[outcome]
        emitted += [line.kind for line in transition.lines]
        state = transition.target
    assert state is FailoverState.NONE
    assert emitted == [kind for kind in LEADER_EVENTS if kind in set(emitted)]


def test_failover_cannot_abort_after_promotion():
    for state in (FailoverState.RECONF_REPLICAS, FailoverState.UPDATE_CONFIG):
        assert {
            outcome
            for outcome, transition in STATES[state].transitions.items()
            if transition.target is FailoverState.NONE
        } <= {Outcome.SWITCHED, Outcome.OVERTAKEN}


def without_prefixes(events, *prefixes):
    """Return the events that start with none of the prefixes."""
    return [event for event in events if not event.startswith(prefixes)]


def test_complete_failover():
    with Deployment() as deployment:
        deployment.world.run_for(20)
        deployment.world.kill(MASTER_NODE_NAME)
        deployment.world.run_for(60)
        leader = deployment.leader()
        assert without_prefixes(deployment.events(leader), "-odown") == LEADER_EVENTS
        for follower in deployment.sentinels:
            if follower is leader:
                continue
            events = without_prefixes(
                deployment.events(follower, since=""), "+sdown", "+odown", "-odown", "+slave"
            )
            assert [event for event in events if event in FOLLOWER_EVENTS] == FOLLOWER_EVENTS
        (address,) = {deployment.master_address(each) for each in deployment.sentinels}
        assert address in [(each.host, each.port) for each in deployment.replicas]
        promoted, other = sorted(deployment.replicas, key=lambda each: each.port != address[1])
        assert deployment.call(promoted, "ROLE")[0] == b"master"
        assert deployment.call(other, "ROLE")[:3] == [b"slave", address[0].encode(), address[1]]
        for each in deployment.sentinels:
            assert deployment.describe(each)["config-epoch"] == "1"


@pytest.mark.end_to_end
def test_the_old_master_comes_back_as_a_replica():
    with Deployment(down_after_milliseconds=1000) as deployment:
        deployment.world.run_for(12)
        deployment.world.kill(MASTER_NODE_NAME)
        deployment.wait(
            lambda: all("+sdown slave" in deployment.log(each) for each in deployment.sentinels)
        )
        deployment.world.restart(MASTER_NODE_NAME)
        deployment.world.run_for(20)
        role, host, port, *_ = deployment.call(deployment.master, "ROLE")
        assert (role, host.decode(), port) == (
            b"slave",
            *deployment.master_address(deployment.sentinels[0]),
        )
        assert any(
            "+convert-to-slave slave" in deployment.log(each) for each in deployment.sentinels
        )
        deployment.wait(
            lambda: all("-sdown slave" in deployment.log(each) for each in deployment.sentinels)
        )


def test_replica_of_the_wrong_master_is_reconfigured():
    with Deployment(failover_timeout=5000) as deployment:
        deployment.world.run_for(12)
        first, second = deployment.replicas
        deployment.call(first, "REPLICAOF", second.host, second.port)
        deployment.wait(lambda: deployment.call(first, "ROLE")[2] == deployment.master.port)
        assert any("+fix-slave-config" in deployment.log(each) for each in deployment.sentinels)


def test_manually_promoted_replica_is_converted_back():
    with Deployment() as deployment:
        deployment.world.run_for(12)
        deployment.call(deployment.replicas[0], "REPLICAOF", "NO", "ONE")
        deployment.wait(lambda: deployment.call(deployment.replicas[0], "ROLE")[0] == b"slave")
        assert any("+convert-to-slave" in deployment.log(each) for each in deployment.sentinels)


def test_forced_failover_while_the_master_is_up():
    with Deployment() as deployment:
        deployment.world.run_for(12)
        first = deployment.sentinels[0]
        assert deployment.call(first, "SENTINEL", "FAILOVER", "mymaster")
        deployment.world.run_for(10)
        expected = LEADER_EVENTS[2:]
        assert deployment.events(first, since="+new-epoch") == expected
        assert "Executing user requested FAILOVER of 'mymaster'" in deployment.log(first)
        assert len({deployment.master_address(each) for each in deployment.sentinels}) == 1
        deployment.wait(lambda: deployment.call(deployment.master, "ROLE")[0] == b"slave")


def test_a_minority_is_not_elected():
    with Deployment(failover_timeout=20_000, down_after_milliseconds=1000, quorum=1) as deployment:
        deployment.world.run_for(12)
        first, *others = deployment.sentinels
        for each in (*others, deployment.master):
            deployment.world.kill(each.name)
        deployment.wait_for(first, "-failover-abort-not-elected", 30)
        events = without_prefixes(deployment.events(first), "+sdown")
        assert events == ["+odown", *LEADER_EVENTS[2:5], "-failover-abort-not-elected"]
        assert "Next failover delay: I will not start a failover before" not in deployment.log(
            first
        )
        deployment.world.run_for(1)
        assert (
            deployment.log(first).count("Next failover delay: I will not start a failover before")
            == 1
        )
        assert deployment.describe(first)["flags"] == "s_down,o_down,master,disconnected"
        deployment.wait(lambda: deployment.log(first).count("+try-failover") == 2, 45)


def test_no_odown_without_quorum():
    with Deployment(quorum=3, down_after_milliseconds=1000) as deployment:
        deployment.world.run_for(12)
        deployment.world.kill(deployment.sentinels[2].name)
        deployment.world.kill(MASTER_NODE_NAME)
        deployment.world.run_for(30)
        for each in deployment.sentinels[:2]:
            assert "+sdown master" in deployment.log(each)
            assert "+odown" not in deployment.log(each)


def test_failover_aborts_without_an_eligible_replica():
    with Deployment(config={"replica-priority": "0"}, down_after_milliseconds=1000) as deployment:
        deployment.world.run_for(12)
        deployment.world.kill(MASTER_NODE_NAME)
        leader = deployment.sentinels[0]
        deployment.wait(
            lambda: any(
                "-failover-abort-no-good" in deployment.log(s) for s in deployment.sentinels
            )
        )
        leader = deployment.leader()
        events = without_prefixes(deployment.events(leader), "-odown")
        assert events == [*LEADER_EVENTS[:7], "-failover-abort-no-good-slave"]


def test_failover_aborts_if_the_promotion_times_out():
    settings = {"failover_timeout": 4000, "down_after_milliseconds": 60_000}
    with Deployment(replicas=1, **settings) as deployment:
        deployment.world.run_for(12)
        first = deployment.sentinels[0]
        deployment.call(first, "SENTINEL", "FAILOVER", "mymaster")
        deployment.wait_for(first, "+selected-slave", 5)
        deployment.world.pause(deployment.replicas[0].name)
        deployment.wait_for(first, "-failover-abort-slave-timeout", 30)
        events = deployment.events(first, since="+new-epoch")
        assert events == [*LEADER_EVENTS[2:10], "-failover-abort-slave-timeout"]
        assert deployment.master_address(first)[1] == deployment.master.port
        assert "promoted" not in deployment.describe(first, "REPLICAS")[0]["flags"]


def test_failover_ends_by_timeout_if_a_replica_cannot_sync():
    with Deployment(failover_timeout=8000, down_after_milliseconds=30_000) as deployment:
        deployment.world.run_for(12)
        first = deployment.sentinels[0]
        deployment.call(first, "SENTINEL", "FAILOVER", "mymaster")
        deployment.wait_for(first, "+promoted-slave", 5)
        promoted = f"redis-{deployment.master_address(first)[1]}"
        other = next(each.name for each in deployment.replicas if each.name != promoted)
        # The replica is reconfigured but cannot reach the new master.
        deployment.world.cut(promoted, other)
        deployment.wait_for(first, "+switch-master", 40)
        events = deployment.events(first, since="+slave-reconf-sent")
        assert events[:4] == [
            "+slave-reconf-sent",
            "+slave-reconf-inprog",
            "+failover-end-for-timeout",
            "+failover-end",
        ]


def test_unresponsive_replica_reconfiguration_times_out_after_ten_seconds():
    # With `parallel-syncs 1` and that slot in use, this timeout would never be checked.
    settings = {"failover_timeout": 30_000, "down_after_milliseconds": 60_000, "parallel_syncs": 2}
    with Deployment(**settings) as deployment:
        deployment.world.run_for(12)
        first = deployment.sentinels[0]
        deployment.call(first, "SENTINEL", "FAILOVER", "mymaster")
        deployment.wait_for(first, "+promoted-slave", 5)
        promoted = f"redis-{deployment.master_address(first)[1]}"
        other = next(each for each in deployment.replicas if each.name != promoted)
        deployment.world.pause(other.name)
        deployment.wait_for(first, "+switch-master", 40)
        assert deployment.events(first, since="+slave-reconf-sent")[:4] == [
            "+slave-reconf-sent",
            "-slave-reconf-sent-timeout",
            "+slave-reconf-sent",
            "+failover-end",
        ]


def test_timed_out_replica_is_flagged_reconf_done():
    host = FakeHost()
    replica = next(iter(host.master().replicas.values()))
    replica.reconf, replica.reconf_timed_out = Reconf.SENT, True
    shown = report.instance(host.state, replica, host.now, 2)
    assert b"\r\nslave,reconf_sent,reconf_done\r\n" in shown


@pytest.mark.parametrize("parallel", [1, 3])
def test_parallel_syncs_limits_concurrent_reconfiguration(parallel):
    with Deployment(replicas=4, parallel_syncs=parallel) as deployment:
        deployment.world.run_for(12)
        first = deployment.sentinels[0]
        deployment.call(first, "SENTINEL", "FAILOVER", "mymaster")
        deployment.wait_for(first, "+failover-end", 30)
        in_progress = peak = 0
        for event in deployment.events(first, since="+slave-reconf-sent"):
            in_progress += (event == "+slave-reconf-sent") - (event == "+slave-reconf-done")
            peak = max(peak, in_progress)
        assert peak == parallel


@pytest.mark.end_to_end
@pytest.mark.parametrize("point", ["election", "promotion"])
def test_simulate_failure_crashes_the_leader_after_election_or_promotion(point):
    with Deployment(down_after_milliseconds=2000, failover_timeout=10_000) as deployment:
        deployment.world.run_for(12)
        for each in deployment.sentinels:
            deployment.call(each, "SENTINEL", "SIMULATE-FAILURE", f"crash-after-{point}")
        deployment.world.kill(MASTER_NODE_NAME)
        deployment.wait(
            lambda: any("simulate-failure" in deployment.log(each) for each in deployment.sentinels)
        )
        (dead,) = [
            each for each in deployment.sentinels if deployment.world.state(each.name) == "stopped"
        ]
        *_, event, crash = deployment.log(dead).splitlines()
        assert {"election": "+elected-leader", "promotion": "+promoted-slave"}[point] in event
        assert crash.endswith("# Sentinel CRASH because of SENTINEL simulate-failure")
        # The others complete the failover, with the already promoted replica or another one.
        rest = [each for each in deployment.sentinels if each is not dead]
        for each in rest:
            deployment.call(each, "SENTINEL", "SIMULATE-FAILURE", "HELP")
        deployment.wait(
            lambda: all(deployment.master_address(s)[1] != deployment.master.port for s in rest),
            120,
        )
        deployment.world.run_for(30)
        (address,) = {deployment.master_address(each) for each in rest}
        assert deployment.call(deployment.server(address[1]), "ROLE")[0] == b"master"


def test_clock_jump_causes_tilt():
    with Deployment(down_after_milliseconds=1000) as deployment:
        deployment.world.run_for(12)
        first, second, _ = deployment.sentinels
        deployment.world.jump(first.name, 10)
        deployment.world.run_for(1)
        assert "+tilt #tilt mode entered" in deployment.log(first)
        assert "sdown" not in deployment.log(first)
        assert b"sentinel_tilt:1" in deployment.call(first, "INFO", "sentinel")
        deployment.world.kill(MASTER_NODE_NAME)
        deployment.world.run_for(5)
        assert "+sdown master" in deployment.log(second)
        assert "+sdown" not in deployment.log(first)
        deployment.world.run_for(30)
        assert "-tilt #tilt mode exited" in deployment.log(first)


def test_paused_sentinel_enters_tilt():
    with Deployment() as deployment:
        deployment.world.run_for(5)
        first = deployment.sentinels[0]
        deployment.world.pause(first.name)
        deployment.world.run_for(3)
        deployment.world.resume(first.name)
        deployment.world.run_for(1)
        assert "+tilt #tilt mode entered" in deployment.log(first)


def test_rebooted_master_that_answers_is_not_marked_down():
    settings = {"master_reboot_down_after_period": 1500, "down_after_milliseconds": 60_000}
    with Deployment(**settings) as deployment:
        deployment.world.run_for(12)
        deployment.world.restart(MASTER_NODE_NAME)
        deployment.world.run_for(12)
        for each in deployment.sentinels:
            assert "+reboot master mymaster" in deployment.log(each)
            assert "+sdown" not in deployment.log(each)


@pytest.mark.end_to_end
def test_several_masters_have_one_link_to_each_sentinel():
    with Deployment() as deployment:
        other = deployment.add_replica(6390)
        deployment.call(other, "REPLICAOF", "NO", "ONE")
        for each in deployment.sentinels:
            deployment.call(each, "SENTINEL", "MONITOR", "other", other.host, other.port, 2)
        deployment.world.run_for(12)
        for each in deployment.sentinels:
            peers = deployment.describe(each, "SENTINELS")
            assert [peer["link-refcount"] for peer in peers] == ["2", "2"]
        deployment.world.kill(MASTER_NODE_NAME)
        deployment.world.run_for(60)
        assert {deployment.master_address(each)[1] for each in deployment.sentinels} <= {6380, 6381}
        for each in deployment.sentinels:
            assert "+sdown master other" not in deployment.log(each)
            assert "+switch-master mymaster" in deployment.log(each)


@pytest.mark.end_to_end
def test_histories_are_the_same_for_the_same_seed():
    def failover_history(seed):
        with Deployment(seed=seed, down_after_milliseconds=3000) as deployment:
            deployment.world.run_for(12)
            deployment.world.kill(MASTER_NODE_NAME)
            deployment.world.run_for(20)
            return [deployment.log(each) for each in deployment.sentinels]

    assert failover_history(3) == failover_history(3)
    assert failover_history(3) != failover_history(4)


def test_invalid_transitions_raise():
    host = FakeHost()
    master = host.master()
    for state, outcome in itertools.product(FailoverState, Outcome):
        if outcome not in STATES[state].transitions:
            master.state = state
            with pytest.raises(KeyError):
                advance(host.watch, master, outcome)
