"""The procedures of book/runbooks-cluster.md for failures, slots and nodes."""

import tempfile
import warnings
from contextlib import contextmanager
from pathlib import Path

import pytest

from redislab import ClusterLab
from redislab.experiments.cluster_commands import send_commands
from redislab.labs.cluster.writer import ClusterWriter
from tests.procedures.cluster_shell import TIMEOUT, BlockError, Shell, blocks
from tests.procedures.harness import (
    Outcome,
    count_existing_keys,
    longest_gap,
    procedure,
    slow_snapshots,
    store_existing_keys,
)
from tests.versions.advice import REDIS_7, REDIS_8

# Every write goes to this one slot of redis-1, so that each step of a procedure meets traffic.
TAG, SLOT = "{sale}", 1974
NODE_TIMEOUT_MS = 5000
# The lab's default is 0. With Redis's default, a new replica stays empty for five seconds.
SLOW_SYNC = {"repl-diskless-sync-delay": 5}
AS_DEPLOYED = {"appendonly": "yes", "cluster-allow-replica-migration": "no"}
LOSES_UNREPLICATED = "Writes that hadn't reached the replica are lost"
SLOT_KEYS = [TAG.encode() + b" \"'\\\n\0\xff$* %d" % number for number in range(40)]
"""Keys of the writer's slot, with names that a shell could mangle."""


def cluster(world, **options):
    with warnings.catch_warnings(action="ignore"):  # about having fewer than three masters
        return ClusterLab(world, node_timeout_ms=NODE_TIMEOUT_MS, **options)


def send(lab, node, command, pause=0):
    problem = send_commands(lab, [(node, command)], pause)
    assert not problem, problem


def wait_for_role(lab, node, role):
    lab.wait_until(lambda _: f'"{role}"' in lab.cli("ROLE", node), timeout=60)


def wait(lab, condition):
    lab.wait_until(condition, timeout=TIMEOUT, every=0.5)


@contextmanager
def operated(world, pause, *, replicas=0, config=None, **options):
    """Yield a new cluster and its `Operator`."""
    config = AS_DEPLOYED | slow_snapshots(world) | (config or {})
    with (
        tempfile.TemporaryDirectory() as folder,
        cluster(world, replicas=replicas, config=config, **options) as lab,
    ):
        yield lab, Operator(lab, Path(folder), pause)


class Operator(Shell):
    """Follows the page with `pause` seconds after each block, while clients write."""

    def __init__(self, lab, folder, pause):
        super().__init__(lab, folder)
        self.pause, self.writers = pause, []

    def follow(self, title, *numbers, may_skip=(), **variables):
        """Run the blocks of a section that have these numbers, or all, and return their output."""
        output = ""
        for number, block in enumerate(blocks(title), 1):
            if number in numbers or not numbers:
                output += self.run(block, may_skip=may_skip, **variables)
                self.lab.run_for(self.pause)
        return output

    def check(self):
        """Wait for what `check_cluster` asks, but allow the lab's masters without a replica."""
        self.run("""
            is_healthy() { ! cluster_is_whole | grep -v 'no connected replica'; }
            wait_until is_healthy && wait_until nodes_agree && wait_until try_writes""")

    def refuses(self, title, *numbers, **variables):
        """Run blocks that must fail, and return the output of the one that did."""
        with pytest.raises(BlockError) as failure:
            self.follow(title, *numbers, **variables)
        return failure.value.output

    def start_writer(self, tag=TAG):
        """Start a client that writes to one slot. The first call also stores the existing keys."""
        if not self.writers:
            store_existing_keys(self.lab.client(socket_timeout=TIMEOUT))
        rate = 1 if self.pause else 10
        self.writers.append(ClusterWriter(self.lab, tag, rate=rate, socket_timeout=TIMEOUT))
        self.wait_for_writes()
        return self.writers[-1]

    def wait_for_writes(self):
        enough = len(self.writers[-1].acknowledged) + 3
        wait(self.lab, lambda _: len(self.writers[-1].acknowledged) >= enough)

    def finish(self, *, has_outage=False):
        """Check that the cluster is healthy and takes writes, and read everything back."""
        self.check()
        self.wait_for_writes()
        for writer in self.writers:
            writer.stop()
            assert has_outage or not writer.failed, writer.failed
        client = self.lab.client(first=self.variables["SEED_NODE"], socket_timeout=TIMEOUT)
        return Outcome(
            sum(len(writer.acknowledged) for writer in self.writers),
            sum(len(writer.missing()) for writer in self.writers),
            count_existing_keys(client),
            max(longest_gap(x.ended for x in writer.acknowledged) for writer in self.writers),
        )


def wait_for_replication(lab, master):
    """Wait until a master's replica has everything that was written so far."""
    replica = lab.client(*lab.replicas_of(master))
    offset = lab.client(master).info()["master_repl_offset"]
    wait(lab, lambda _: replica.info()["slave_repl_offset"] >= offset)


def crash_and_recover(operator, masters, recover):
    """Kill masters while redis-4 lags behind redis-1, and check that only that lag is lost."""
    lab, writer = operator.lab, operator.start_writer()
    replicated = writer.acknowledged
    for master in masters:
        wait_for_replication(lab, master)
    lab.cut("redis-1", "redis-4")
    operator.wait_for_writes()
    for master in masters:
        operator.crash(master)
    crashed = lab.now
    lab.drop("redis-1", "redis-4")
    lab.heal()
    lab.run_for(operator.pause)
    recover()
    outcome = operator.finish(has_outage=True)
    assert outcome.lost, "the replica wasn't behind"
    assert all(each.sent <= crashed and each not in replicated for each in writer.missing())
    return outcome


def rejoin_empty(operator, dead, master):
    operator.follow("A crash", 3, 4, DEAD_NODE=dead, DEAD_ID=operator.lab.id_of(dead))
    operator.follow("Add a node", NEW_NODE=dead, MASTER=master)


@procedure("cluster-restart-crashed-master", warning=LOSES_UNREPLICATED)
def restart_crashed_master(world, pause, *, has_files=True):
    with operated(world, pause) as (lab, operator):
        lab.add_replica("redis-1")

        def recover():
            operator.follow("A crash", 1, REPLICA="redis-4")
            if has_files:
                operator.follow("A crash", 2, DEAD_NODE="redis-1")
            else:
                lab.restart("redis-1", wipe=True)
                rejoin_empty(operator, "redis-1", "redis-4")

        return crash_and_recover(operator, ["redis-1"], recover)


@procedure("cluster-switchover")
def switchover(world, pause):
    with operated(world, pause) as (lab, operator):
        lab.add_replica("redis-1")
        lab.delay("redis-1", "redis-4", 0.2)
        operator.start_writer()
        operator.follow("Planned switchover", 1, MASTER="redis-1", REPLICA="redis-4")
        assert lab.client("redis-4").info()["sync_full"] == 0
        operator.wait_for_writes()
        lab.heal()
        operator.follow("Planned switchover", 2, 3)
        return operator.finish()


def move_slot(operator, source, target):
    output = operator.follow("Close an open slot", 2, SLOT=SLOT, TARGET_MASTER=target)
    assert f"from {operator.address(source)} to" in output
    assert operator.lab.owner(SLOT).name == str(target)


def interrupt_migration(lab):
    """Leave a slot open with most of its keys on the target, where redis-cli's fix loses keys."""
    source, target = lab.client("redis-1"), lab.find("redis-2")
    source.mset(dict.fromkeys(SLOT_KEYS, 1))
    send(lab, "redis-2", f"CLUSTER SETSLOT {SLOT} IMPORTING <redis-1>")
    send(lab, "redis-1", f"CLUSTER SETSLOT {SLOT} MIGRATING <redis-2>")
    source.migrate(target.host, target.port, SLOT_KEYS[:30], 0, timeout=30_000)


def close_slot(operator, source, target):
    assert f"[{SLOT}-" in operator.follow("Close an open slot", 1)
    move_slot(operator, source, target)
    assert operator.lab.client(target).exists(*SLOT_KEYS) == len(SLOT_KEYS)


@procedure("cluster-close-open-slot", in_ci=[REDIS_8])
def close_open_slot(world, pause):
    with operated(world, pause) as (lab, operator):
        operator.start_writer()
        interrupt_migration(lab)
        close_slot(operator, "redis-1", "redis-2")
        return operator.finish()


@procedure("cluster-fix-after-failover", in_ci=[REDIS_8])
def fix_after_failover(world, pause, *, dead="redis-1"):
    """Recover a slot that has keys on both nodes when one of them dies."""
    with operated(world, pause) as (lab, operator):
        lab.add_replica(dead)
        operator.variables["SEED_NODE"] = "redis-3"
        operator.start_writer()
        interrupt_migration(lab)
        operator.wait_for_writes()
        send(lab, dead, "CLIENT PAUSE 600000 WRITE")  # so that the crash itself loses nothing
        wait_for_replication(lab, dead)
        lab.kill(dead)
        operator.run("wait_until all_see_as master $NEW_NODE", NEW_NODE="redis-4")
        is_remembered = f"[{SLOT}-" in lab.cli("CLUSTER NODES", "redis-4")
        assert is_remembered == (lab.server.name == "Valkey")
        close_slot(operator, *("redis-4" if x == dead else x for x in ("redis-1", "redis-2")))
        rejoin_empty(operator, dead, "redis-4")
        return operator.finish(has_outage=True)


@procedure("cluster-add-master")
def add_master(world, pause):
    with operated(world, pause, masters=2, config=SLOW_SYNC) as (lab, operator):
        operator.start_writer()
        master, replica = lab.start_node(), lab.start_node()
        operator.follow("Add a node", 1, NEW_NODE=master)
        operator.follow("Add a node", NEW_NODE=replica, MASTER=master)
        move_slot(operator, "redis-1", master)
        assert lab.replicas_of(master) == [replica]
        return operator.finish()


@procedure("cluster-rebalance", in_ci=[REDIS_7])
def rebalance(world, pause):
    """Give one of two empty masters a small share of the slots, and drain it again."""
    with operated(world, pause, masters=2) as (lab, operator):
        new, other = lab.add_master(), lab.add_master()
        # The new master gets the first slots of redis-1, and this tag is in slot 0.
        operator.start_writer("{06S}")
        for weight in (0.002, 0):
            operator.check()
            operator.follow("Rebalance", MASTER=new, WEIGHT=weight)
            assert (lab.owner(0) == new) == bool(weight)
            assert not operator.run("claimed_by $OTHER", OTHER=other)
        operator.check()
        operator.follow("Rebalance", MASTER="redis-1", WEIGHT=1)
        assert not operator.run("claimed_by $DRAINED", DRAINED=new)
        return operator.finish()


def remove_node(operator, leaving):
    """Remove a node that has no slots, and then start it again at its address."""
    lab = operator.lab
    operator.wait_for_writes()
    operator.run("wait_until all_up")
    operator.follow("Remove a node", LEAVING_NODE=leaving)
    operator.start(leaving)
    lab.run_for(2)
    for member in lab.topology().members:
        assert (leaving in member.sights) == (member.node.name == leaving)


@procedure("cluster-remove-replica")
def remove_replica(world, pause):
    with operated(world, pause) as (lab, operator):
        replica = lab.add_replica("redis-1")
        operator.start_writer()
        remove_node(operator, replica.name)
        return operator.finish()


@procedure("cluster-remove-master")
def remove_master(world, pause):
    with operated(world, pause, masters=2) as (lab, operator):
        leaving = lab.add_master()
        lab.wait_until_ready()
        lab.reshard(leaving, [SLOT])
        operator.start_writer()
        operator.check()
        operator.follow("Rebalance", MASTER=leaving, WEIGHT=0)
        remove_node(operator, leaving.name)
        return operator.finish()


@procedure("cluster-replace-master")
def replace_master(world, pause):
    with operated(world, pause, config=SLOW_SYNC) as (lab, operator):
        operator.start_writer()
        operator.follow("Add a node", NEW_NODE=lab.start_node(), MASTER="redis-1")
        operator.follow("Planned switchover", 1, REPLICA="redis-4")
        remove_node(operator, "redis-1")
        return operator.finish()


def form_two_clusters(lab):
    """Make a cluster of redis-1 and its replica redis-2, and a newer one of redis-3 and redis-4."""
    for master, replica, epoch in [("redis-1", "redis-2", 1), ("redis-3", "redis-4", 9)]:
        send(lab, master, f"CLUSTER SET-CONFIG-EPOCH {epoch}")
        lab.cluster_command(master, "ADDSLOTS", *range(16384))
        meet(lab, replica, master)
        send(lab, replica, f"CLUSTER REPLICATE <{master}>")
    lab.wait_until(lambda now: now.ok, timeout=60)


def meet(lab, node, member):
    send(lab, node, f"CLUSTER MEET {lab.find(member).host} {lab.find(member).port}")
    lab.wait_until(lambda _: lab.id_of(member) in lab.cli("CLUSTER NODES", node), timeout=60)


@procedure("cluster-reuse-node")
def reuse_node(world, pause):
    with operated(world, pause, masters=4, ready=False) as (lab, operator):
        form_two_clusters(lab)
        operator.run(
            "wait_until is_ready_replica $LEAVING_NODE", SEED_NODE="redis-1", LEAVING_NODE="redis-2"
        )
        operator.start_writer()
        remove_node(operator, "redis-2")
        operator.follow("Add a node", SEED_NODE="redis-3", NEW_NODE="redis-2", MASTER="redis-3")
        assert list(lab.topology().members[0].sights) == ["redis-1"]
        operator.variables["SEED_NODE"] = "redis-1"
        return operator.finish()
