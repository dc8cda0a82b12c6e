"""The procedures of book/runbooks-cluster.md for upgrades, restores and passwords."""

import os
import tempfile
from contextlib import contextmanager
from pathlib import Path

import pytest

from redislab.worlds.programs import SERVER_ENV_VAR, real_server
from tests.prerequisites import needs
from tests.procedures.cluster import TAG, operated, wait
from tests.procedures.harness import procedure
from tests.procedures.upgrade import install
from tests.versions.advice import REDIS_7, REDIS_8, VALKEY

AOF = {"appendonly": "yes"}
REWRITING = ("aof_rewrite_in_progress", "aof_rewrite_scheduled")
SHARD_TAGS = (TAG, "{user:1}", "{city}")
ORIGINAL_PATH = os.environ["PATH"]
UPGRADES = {7: (REDIS_7, "valkey-9.1"), 8: (REDIS_7, REDIS_8), 9: (VALKEY, "valkey-9.1")}
"""The old and the new server, by the major version of the server under test."""


def info(lab, node):
    with lab.client(node) as client:
        return client.info()


def shut_down(lab, node, how="SAVE"):
    # After a full sync, Redis refuses to exit until it has written its first AOF.
    wait(lab, lambda _: not any(map(info(lab, node).get, REWRITING)))
    lab.cli(f"SHUTDOWN {how}", node)
    wait(lab, lambda _: lab.backend.state(str(node)) != "running")


def is_up(lab, node):
    return "cluster_state:ok" in lab.cli("CLUSTER INFO", node)


def wait_for_link(lab, replica):
    wait(lab, lambda _: "master_link_status:up" in lab.cli("INFO replication", replica))


def slots_of(lab, node):
    [line] = [each for each in lab.cli("CLUSTER NODES", node).splitlines() if "myself" in each]
    return line.split()[8:]


def move(lab, old):
    """Start a stopped node's files at a new address."""
    return start_from(lab, lab.files(old), spare_node(lab))


def spare_node(lab):
    node = lab.start_node()
    lab.kill(node)
    return node


def start_from(lab, files, node):
    lab.put_files(files, node)
    lab.restart(node)
    return node


@contextmanager
def package_upgrade(world):
    """Yield a function that installs a newer server. The simulation has only one version."""
    if world == "sim":
        yield lambda: None
        return
    with packages(*UPGRADES[real_server().release[0]]) as (upgrade, _):
        yield upgrade


@contextmanager
def packages(*names):
    """Install the first of two servers. Yield functions that install the second, and the first."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("PATH", ORIGINAL_PATH)  # the server under test hides the machine's Redis 7.0
        old, new = map(needs, names)
    with tempfile.TemporaryDirectory() as folder, pytest.MonkeyPatch.context() as patch:
        launcher = Path(folder, "redis-server")
        install(launcher, old)
        patch.setenv(SERVER_ENV_VAR, str(launcher))
        yield lambda: install(launcher, new), lambda: install(launcher, old)


def prepare_upgrade(operator):
    """Follow step 1, with `etc` linked to the real servers' configuration files."""
    lab = operator.lab
    (operator.folder / "etc").mkdir(exist_ok=True)
    for node in lab.nodes.values():
        path = operator.folder / f"etc/{node.port}.conf"
        path.unlink(missing_ok=True)  # the stand-in of a node that has crashed
        if lab.world == "sim":
            path.touch()
        else:
            path.symlink_to(info(lab, node)["config_file"])
    operator.follow("Back up and restore", 1, BACKUP_FOLDER="backup")
    operator.follow("Rolling upgrade", 1)


@procedure("cluster-rolling-upgrade", in_ci=[REDIS_7])
def rolling_upgrade(world, pause):
    with package_upgrade(world) as upgrade, operated(world, pause, replicas=1) as (lab, operator):
        old_build = info(lab, "redis-1").get("redis_build_id")
        operator.check()
        prepare_upgrade(operator)
        upgrade()
        for master, tag in zip(lab.masters, SHARD_TAGS, strict=True):
            for writer in operator.writers:
                writer.stop()
            operator.start_writer(tag)
            [replica] = lab.replicas_of(master)
            operator.follow("Rolling upgrade", 2, 3, MASTER=master, REPLICA=replica)
            operator.wait_for_writes()
            operator.follow("Rolling upgrade", 4)
            assert '"no"' in lab.cli("CONFIG GET cluster-replica-no-failover", master)
        assert world == "sim" or all(info(lab, x)["redis_build_id"] != old_build for x in lab.nodes)
        version = operator.run("version_of $REPLICA").strip()
        assert "OK: all 6 nodes run" in operator.follow("Rolling upgrade", 5, NEW_VERSION=version)
        assert (
            operator.refuses("Rolling upgrade", 5, NEW_VERSION="valkey-1.0").count("PROBLEM") == 6
        )
        return operator.finish()


def add_replica(operator, node, master):
    operator.start(node)
    operator.follow("Add a node", NEW_NODE=node, MASTER=master)


def restore(operator, saved_by_master, old_nodes):
    """Follow steps 1 to 4 of the restore, and return the output of the last two."""
    title, output = "Back up and restore", ""
    operator.follow(title, 2)
    for node in old_nodes:
        operator.follow(title, 3, NODE_TO_EMPTY=node)
    for master, saved in saved_by_master.items():
        output += operator.follow(
            title, 4, RESTORED_MASTER=master, SAVED_MASTER=saved, SEED_NODE=master
        )
    masters = " ".join(saved_by_master)
    unneeded = ["CLUSTER MEET"] if len(saved_by_master) == 1 else []
    return output + operator.follow(title, 5, RESTORED_MASTERS=masters, may_skip=unneeded)


@procedure(
    "cluster-backup-and-restore",
    warning="A restore loses every write that a shard accepted after its snapshot began.",
)
def backup_and_restore(world, pause):
    """Restore on the same nodes, each with another shard than it had."""
    title, masters = "Back up and restore", ["redis-1", "redis-2", "redis-3"]
    with operated(world, pause) as (lab, operator):
        lab.reshard("redis-1", [6000, 12_000, 12_001])  # no longer the layout of a new cluster
        replica = lab.add_replica("redis-1")
        writer = operator.start_writer()
        began = lab.now
        operator.follow(title, 1, BACKUP_FOLDER="backup")
        operator.wait_for_writes()
        assert not writer.failed
        for node in (replica, *masters):
            operator.follow(title, 2, 3, NODE_TO_EMPTY=node)
        emptied = lab.now
        for index, master in enumerate(masters):
            operator.follow(title, 4, RESTORED_MASTER=master, SAVED_MASTER=masters[index - 1])
        operator.follow(title, 5, RESTORED_MASTERS=" ".join(masters))
        add_replica(operator, replica, "redis-1")
        outcome = operator.finish(has_outage=True)
        assert outcome.lost
        assert all(began <= each.ended <= emptied for each in writer.missing())
        return outcome


@procedure("cluster-password-change")
def change_password(world, pause):
    """Change the nodes' own password to the one that the lab logs in with."""
    with operated(world, pause, masters=1, replicas=1, password="new") as (lab, operator):
        operator.start_writer()
        for node in lab.nodes:
            with lab.client(node) as client:
                client.config_set("masterauth", "old", "requirepass", "old")
                client.config_rewrite()
        title = "Change a password"
        operator.follow(title, 1, ACCOUNT="default", NEW_PASSWORD="new", ADMIN_PASSWORD="old")
        operator.follow(title, 2, 3, ADMIN_PASSWORD="new")
        for garbled in ("two words", "it's", 'a"b'):
            for number in (1, 2, 3):
                assert "a password needs" in operator.refuses(title, number, NEW_PASSWORD=garbled)
            assert "a password needs" in operator.run(
                '! on_all CONFIG SET masterauth "$NEW_PASSWORD"'
            )
        operator.stop("redis-2")
        output = operator.refuses(
            title, 1, SEED_NODE="redis-1", NEW_PASSWORD="newer"
        )  # before it's flagged
        assert f"PROBLEM: {operator.address('redis-2')} is down" in output
        assert "PONG" not in lab.cli("PING", "redis-1", password="newer")
        operator.start("redis-2")
        assert not any("PONG" in lab.cli("PING", node, password="old") for node in lab.nodes)
        return operator.finish()
