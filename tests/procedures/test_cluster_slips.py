"""The runbooks for Cluster stop when an operator names the wrong node, or skips a step."""

import re

import pytest
import redis

from tests.conventions.source_files import ROOT
from tests.procedures.changing import restore
from tests.procedures.cluster import SLOT, SLOT_KEYS, TAG, interrupt_migration, operated, send
from tests.procedures.cluster_events import STRAY_KEY, strand_a_key
from tests.procedures.cluster_shell import PAGE, BlockError, blocks
from tests.procedures.functions import FUNCTIONS

pytestmark = pytest.mark.end_to_end

CLUSTER_FUNCTIONS = "".join(x for x in FUNCTIONS.split("\n# ---- ") if x.startswith("Cluster"))


def test_a_slot_stays_open_if_another_master_is_taken_for_its_target():
    with operated("sim", 0) as (lab, operator):
        interrupt_migration(lab)
        before = operator.run("slots")
        for wrong in ("redis-1", "redis-3"):
            assert "is importing" in operator.refuses(
                "Close an open slot", 2, SLOT=SLOT, TARGET_MASTER=wrong
            )
        assert operator.run("slots") == before
        operator.follow("Close an open slot", 2, TARGET_MASTER="redis-2")
        assert "already owns" in operator.refuses("Close an open slot", 2)


def test_a_move_that_missed_its_last_command_is_finished():
    with operated("sim", 0, masters=2) as (lab, operator):
        send(lab, "redis-2", f"CLUSTER SETSLOT {SLOT} IMPORTING <redis-1>")
        send(lab, "redis-1", f"CLUSTER SETSLOT {SLOT} MIGRATING <redis-2>")
        send(lab, "redis-2", f"CLUSTER SETSLOT {SLOT} NODE <redis-2>")
        lab.run_for(5)
        done = [
            "CLUSTER GETKEYSINSLOT",
            "MIGRATE",
            "CLUSTER SETSLOT 741 IM",
            "CLUSTER SETSLOT 741 MI",
        ]
        operator.follow("Close an open slot", 2, SLOT=SLOT, TARGET_MASTER="redis-2", may_skip=done)
        assert "[" not in operator.run("slots")


def test_a_rebalance_stops_for_stray_keys_until_their_move_is_finished():
    with operated("sim", 0, masters=2) as (lab, operator):
        strand_a_key(operator)
        output = operator.refuses("Rebalance", MASTER="redis-2", WEIGHT=2)
        assert f"{operator.address('redis-2')} has stray keys in slot {SLOT}" in output
        assert "has stray keys" in operator.refuses("Close an open slot", 1)
        assert "a restore drops stray keys" in operator.follow(
            "Back up and restore", 1, BACKUP_FOLDER="b"
        )
        operator.follow(
            "Close an open slot", 2, SLOT=SLOT, TARGET_MASTER="redis-2", may_skip=["MIGRATE"]
        )
        assert lab.client("redis-2").get(STRAY_KEY) == b"1"


def test_an_empty_master_of_the_cluster_is_offered_and_added_as_a_replica():
    with operated("sim", 0, masters=2) as (lab, operator):
        new = lab.add_master()
        operator.run('wait_until all_see_as master "$NEW_NODE"', NEW_NODE=new)
        assert f"{operator.address(new)} has no slots" in operator.refuses("Check the deployment")
        operator.follow("Add a node", 1, 2, MASTER="redis-1")
        assert lab.client(new).info("replication")["master_link_status"] == "up"


def test_the_check_names_a_runbook_for_each_problem():
    def advice():
        output = operator.refuses("Check the deployment")
        return re.findall(r'(?m)^PROBLEM: (\w+).*?[Ss]ee "(.*?)"', output)

    with operated("sim", 0, masters=2, replicas=1) as (lab, operator):
        assert operator.follow("Check the deployment").startswith(
            "writes: OK\nOK: all 4 nodes answer"
        )
        interrupt_migration(lab)
        assert advice() == [("slot", "Close an open slot")]
        for title, number in [("Back up and restore", 1), ("Rolling upgrade", 2), ("Rebalance", 1)]:
            names = {
                "BACKUP_FOLDER": "backup",
                "REPLICA": "redis-3",
                "MASTER": "redis-1",
                "WEIGHT": 2,
            }
            assert "is open" in operator.refuses(title, number, **names)
        operator.follow("Close an open slot", 2, SLOT=SLOT, TARGET_MASTER="redis-2")
        lab.kill("redis-3")
        assert [title for _, title in advice()] == ["A crash", "Add a node"]
        lab.kill("redis-1")
        found = advice()
        assert {("some", "Lost quorum"), ("1", "Lost quorum"), ("the", "Lost quorum")} <= {*found}
        assert "A crash" not in dict(found).values()
        lab.kill("redis-2")  # which is the node that the check asks
        assert [title for _, title in advice()] == ["A crash"]
    assert "PROBLEM" not in CLUSTER_FUNCTIONS
    titles = re.findall(r'problem_line .*" "([A-Z][a-z ]+)"', CLUSTER_FUNCTIONS)
    assert titles
    pages = PAGE + "".join(
        (ROOT / "book" / x).read_text("utf-8") for x in ("runbooks.md", "alerts.md")
    )
    assert [title for title in titles if f"## {title}\n" not in pages] == []


def test_the_check_reports_a_setting_that_an_upgrade_has_left():
    with operated("sim", 0, masters=1, replicas=2) as (lab, operator):
        operator.variables["SEED_NODE"] = "redis-1"
        operator.follow("Rolling upgrade", 3, MASTER="redis-1", REPLICA="redis-2")
        operator.run("wait_until is_ready_replica $MASTER && wait_until cluster_is_whole")
        output = operator.refuses("Check the deployment")
        assert f"{operator.address('redis-1')} has cluster-replica-no-failover yes" in output
        send(lab, "redis-1", "CONFIG SET cluster-replica-no-failover no")
        operator.run("wait_until check_cluster")


def test_a_running_master_is_not_forgotten():
    with operated("sim", 0, masters=2, replicas=1) as (lab, operator):
        master, replica = lab.id_of("redis-1"), lab.id_of("redis-3")
        lab.kill("redis-3")
        assert "which is running" in operator.refuses("A crash", 3, DEAD_ID=master)
        assert f"\n{master} " in "\n" + operator.run("cluster_members")
        operator.follow("A crash", 3, DEAD_ID=replica)
        assert replica not in operator.run("cluster_members")


def test_a_master_starts_before_its_failover_only_if_its_replica_is_dead_too():
    with operated("sim", 0, masters=2, replicas=1) as (lab, operator):
        lab.client("redis-1").mset(dict.fromkeys(SLOT_KEYS, 1))
        operator.stop("redis-1")
        assert "no replica has replaced" in operator.refuses("A crash", 2, DEAD_NODE="redis-1")
        operator.crash("redis-3")
        operator.follow("A crash", 2, DEAD_NODE="redis-1")
        operator.follow("A crash", 2, DEAD_NODE="redis-3")
        assert lab.client("redis-1").mget(SLOT_KEYS) == [b"1"] * len(SLOT_KEYS)


def test_an_interrupted_restore_has_said_how_to_resume_writes():
    title, masters = "Back up and restore", {"redis-1": "redis-1", "redis-2": "redis-2"}
    with operated("sim", 0, masters=2) as (lab, operator):
        operator.follow(title, 1, BACKUP_FOLDER="backup")
        output = restore(operator, masters, masters)
        assert len(re.findall(r"Giving .* from \d{4}-\d\d-\d\d ", output)) == len(masters)
        with pytest.raises(BlockError) as interrupted:
            operator.run("compare_with_backup() { kill -INT $$; }\n" + blocks(title)[4])
        with pytest.raises(redis.TimeoutError):
            lab.client("redis-1", socket_timeout=1).set(SLOT_KEYS[0], 1)
        operator.run(re.search(r"resume them with:\n(.*)", interrupted.value.output)[1])
        assert lab.client("redis-1", socket_timeout=1).set(SLOT_KEYS[0], 1)


def test_a_restore_stops_for_a_wrong_backup_or_master():
    title, both = "Back up and restore", "redis-1 redis-2"
    with operated("sim", 0, masters=2) as (lab, operator):
        lab.client("redis-1").mset(dict.fromkeys(SLOT_KEYS, 1))
        assert "no complete slot map" in operator.refuses(title, 2, BACKUP_FOLDER="backup")
        operator.follow(title, 1)
        assert "has files" in operator.refuses(
            title, 4, RESTORED_MASTER="redis-1", SAVED_MASTER="redis-1"
        )
        for node in lab.nodes:
            operator.follow(title, 3, 4, NODE_TO_EMPTY=node, RESTORED_MASTER=node)
        assert "exactly one master" in operator.refuses(title, 5, RESTORED_MASTERS=both)
        operator.follow(title, 3, 4, SAVED_MASTER="redis-2")
        send(lab, "redis-2", f"CLUSTER ADDSLOTS {SLOT}")
        assert "aren't those of the saved map" in operator.refuses(title, 5)


def test_a_member_is_emptied_only_with_a_backup_which_earlier_blocks_name_in_a_variable():
    with operated("sim", 0, masters=2, replicas=1) as (lab, operator):
        for member in ("redis-1", "redis-3"):
            assert "still in the cluster" in operator.refuses(
                "Remove a node", 2, LEAVING_NODE=member
            )
        operator.follow("Back up and restore", 1, BACKUP_FOLDER="backup")
        assert "still in the cluster" in operator.refuses("Remove a node", 2)
        output = operator.refuses(
            "Back up and restore", 3, NODE_TO_EMPTY="redis-3", BACKUP_FOLDER="b"
        )
        assert "no complete slot map" in output
        assert all(lab.client(node).ping() for node in lab.nodes)
        output = operator.run('empty_node "$OLD" "$FOLDER"', OLD="redis-3", FOLDER="backup")
        assert "which is a replica with 0 keys, because backup is a complete backup" in output


def test_a_slot_with_a_big_key_moves_only_with_a_higher_limit():
    with operated("sim", 0, masters=2) as (lab, operator):
        values = dict.fromkeys(SLOT_KEYS, b"1") | {f"{TAG} big": b"x" * 1_500_000}
        lab.client("redis-1").mset(values)
        before = operator.run("slots")
        output = operator.refuses(
            "Close an open slot", 2, SLOT=SLOT, TARGET_MASTER="redis-2", BIG_KEY_MB=1
        )
        assert f'1 MB: "{TAG} big"\nStopped:' in output
        assert operator.run("slots") == before
        assert operator.run("batch_size $MASTER $SLOT", MASTER="redis-1", BIG_KEY_MB=4) == "2\n"
        assert "with 41 keys" in operator.follow("Close an open slot", 2)
        assert lab.client("redis-2").mget(list(values)) == list(values.values())


def test_functions_fail_on_the_wrong_host_and_without_a_node_to_ask():
    with operated("sim", 0, masters=2) as (lab, operator):
        assert "not on this host" in operator.run("! empty_node $SEED_NODE", ME="another-host")
        assert lab.client("redis-2").ping()
        lab.kill("redis-2")
        assert "set SEED_NODE to another node" in operator.run("! on_all CONFIG REWRITE")
