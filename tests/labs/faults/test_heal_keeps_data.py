"""`heal` doesn't bring back an empty or stale node that would wipe the one with the data."""

import pytest

from redislab import ReplicationLab
from redislab.labs.cluster.nodes_file import step_down

OLD, HEIR, OTHER, SECOND = (letter * 40 for letter in "abcd")


def line(node, flags, epoch, slots="", master="-"):
    return f"{node} 127.0.0.1:7000@17000 {flags} {master} 0 0 {epoch} connected {slots}".strip()


def files(epoch=1, slots="0-1"):
    old = [line(OLD, "myself,master", epoch, slots), line(HEIR, "slave", epoch, master=OLD)]
    return {
        "old": "\n".join([*old, "vars currentEpoch 3 lastVoteEpoch 0"]),
        "heir": line(HEIR, "myself,master", 4, "0-1"),
        "other": line(OTHER, "myself,master", 3, "5-9"),
    }


@pytest.mark.parametrize(
    "given", [files(slots=f"0-1 [5-<-{OTHER}]"), files(epoch=3), files(epoch=4), files(epoch=5)]
)
def test_a_master_that_could_outrank_its_successor_starts_as_its_replica(given):
    own, heir, variables = step_down("old", given, imports_count=True).splitlines()
    assert own.split()[2:4] + own.split()[8:] == ["myself,slave", HEIR]
    assert heir == line(HEIR, "master", 4, "0 1")
    assert variables == "vars currentEpoch 3 lastVoteEpoch 0"


def test_it_keeps_a_slot_that_nobody_else_claims():
    text = step_down("old", files(epoch=5, slots="0-2"), imports_count=True)
    assert text.splitlines()[0] == line(OLD, "myself,master", 5, "2")


@pytest.mark.parametrize(("epoch", "newest"), [(2, HEIR), (6, SECOND)])
def test_of_two_promoted_replicas_it_follows_the_one_with_the_higher_epoch(epoch, newest):
    given = files(epoch=7) | {"second": line(SECOND, "myself,master", epoch, "0-1")}
    given["old"] += "\n" + line(SECOND, "slave", 7, master=OLD)
    own = step_down("old", given, imports_count=True).splitlines()[0]
    assert own == line(OLD, "myself,slave", 7, master=newest)


def test_its_other_replicas_follow_the_successor_and_those_of_other_masters_stay():
    given = files(epoch=5)
    unrelated = line("e" * 40, "slave", 3, master=OTHER)
    given["old"] += f"\n{line(SECOND, 'slave', 5, master=OLD)}\n{unrelated}"
    replicas = step_down("old", given, imports_count=True).splitlines()[-2:]
    assert replicas == [line(SECOND, "slave", 5, master=HEIR), unrelated]


def test_other_nodes_return_as_they_are():
    assert step_down("old", files(), imports_count=True) is None
    assert step_down("heir", files(epoch=5), imports_count=True) is None
    not_replaced = files(epoch=3) | {"heir": line(HEIR, "myself,slave", 3, master=OLD)}
    assert step_down("old", not_replaced, imports_count=True) is None


@pytest.mark.end_to_end
@pytest.mark.parametrize("is_saved_last", [False, True])
def test_a_cut_off_master_starts_from_the_newer_of_its_file_and_its_replica(is_saved_last):
    with ReplicationLab(replicas=1) as lab:
        [master] = lab.faults.masters()
        lab.cli("SAVE", master)
        lab.cli("SET replicated 1", master)
        lab.run_for(1)
        lab.faults.partition("replicas")
        lab.cli("SET held-back 1", master)
        if is_saved_last:
            lab.cli("SAVE", master)
        lab.kill(master)
        lab.faults.heal()
        assert lab.roles.send(master, "DBSIZE") == 1 + is_saved_last


@pytest.mark.end_to_end
def test_only_the_replica_has_an_append_only_file():
    with ReplicationLab(replicas=1) as lab:
        master, replica = lab.nodes
        lab.cli("CONFIG SET appendonly yes", replica)
        lab.cli("SET k 1", master)
        lab.run_for(1)
        lab.kill(master)
        lab.faults.heal()
        assert lab.roles.send(master, "GET", "k") == "1"


@pytest.mark.end_to_end
def test_a_master_stays_down_if_its_replica_cannot_save():
    with ReplicationLab(replicas=1) as lab:
        master, replica = lab.nodes
        lab.cli("SET k 1", master)
        lab.run_for(1)
        lab.kill(master)
        lab.backend.limit_disk(replica, 0)
        with pytest.raises(RuntimeError, match=f"{master} can't come back safely"):
            lab.faults.heal()
        assert lab.roles.send(replica, "GET", "k") == "1"
