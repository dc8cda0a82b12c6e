"""The procedures of book/runbooks-replication.md, which run that page's own command blocks."""

import re
from contextlib import contextmanager
from functools import partial
from pathlib import Path

from redislab import FixedWriter, ReplicationLab
from tests.procedures.harness import (
    Outcome,
    count_existing_keys,
    longest_gap,
    procedure,
    slow_snapshots,
    store_existing_keys,
)
from tests.procedures.lab_shell import address, blocks, lab_shell, wait

RATE = 5
INCR_FILE = "appendonlydir/appendonly.aof.1.incr.aof"
AOF = {"appendonly": "yes", "aof-timestamp-enabled": "yes"}
GUARDED = AOF | {"min-replicas-to-write": 1}
NEEDS_FILES = ("redis",)
"""The worlds for blocks that work on a server's files."""

section = partial(blocks, "replication")


def send(lab, node, *commands, password=None):
    for command in commands:
        reply = lab.cli(command, node, password=password)
        assert not reply.startswith("(error)"), (node, command, reply)


def wait_for_sync(lab):
    wait(lab, lambda state: state.linked and state.in_sync)


def wait_for_writes(lab, writer):
    """Wait until more writes are acknowledged, which shows that the client has a master."""
    count = len(writer.acknowledged)
    wait(lab, lambda _: len(writer.acknowledged) >= count + RATE)


def wait_for_key(lab, nodes, key):
    for node in nodes:
        client = lab.client(node)
        wait(lab, lambda _, client=client: client.exists(key))


def restart_cleanly(lab, node):
    lab.cli("SHUTDOWN SAVE", node)
    wait(lab, lambda state: not state.node(node).up)
    lab.restart(node)


def crash_and_restart(lab, node):
    lab.kill(node)
    lab.restart(node)


def full_syncs(lab, nodes):
    return sum(lab.client(node).info("stats")["sync_full"] for node in nodes)


def data_folder(lab, node):
    return lab.client(node, decode_responses=True).config_get("dir")["dir"]


def fill(lab, servers):
    """Store the existing keys on the first server, and wait until all of them have the keys."""
    client = lab.client(servers[0])
    wait(lab, lambda _: client.info("replication").get("min_slaves_good_slaves", 1))
    store_existing_keys(client)
    client.set("filled", 1)
    wait_for_key(lab, servers, "filled")


def patient_writer(lab, node, **options):
    """Start a writer whose failures are the server's doing, and never those of a busy machine."""
    timeouts = {"socket_timeout": 60, "socket_connect_timeout": 60}
    writer = FixedWriter(lab, node, rate=RATE, **timeouts, **options)
    wait_for_writes(lab, writer)
    return writer


@contextmanager
def operated(world, pause, replicas, config):
    """Yield a lab that has data, a shell that is set up for its master, and a writer."""
    with (
        ReplicationLab(world, replicas=replicas, config=slow_snapshots(world) | config) as lab,
        lab_shell(lab, pause) as shell,
    ):
        master = lab.master
        fill(lab, list(lab.nodes.values()))
        shell.locate(lab.nodes.values())
        shell.set(SERVERS=list(lab.nodes.values()), OLD_MASTER=master)
        shell.set(BACKUP_SOURCE=master, BACKUP_FILE="backup.rdb")
        yield lab, shell, patient_writer(lab, master)


def finish(lab, *writers):
    """Count what any server lacks, once all of them follow the first writer's master."""
    wait_for_writes(lab, writers[0])
    for writer in writers:
        writer.stop()
    wait_for_sync(lab)
    assert all(each.master == writers[0].address for each in lab.snapshot().followers)
    return Outcome(
        sum(len(each.acknowledged) for each in writers),
        len({write.key for each in writers for node in lab.nodes for write in each.missing(node)}),
        min(count_existing_keys(lab.client(node)) for node in lab.nodes),
        longest_gap(write.ended for write in writers[0].acknowledged),
    )


def restart_replica(shell, replica):
    for block in section("Restart a replica"):
        shell.step(block, on=replica)


def switch_over(lab, shell, writer):
    """Make the last server the master, without a full sync."""
    _, other, new = lab.nodes.values()
    hand_over, repoint = section("Planned switchover")
    syncs = full_syncs(lab, lab.nodes)
    shell.set(NEW_MASTER=new, OTHER_REPLICA=other)
    shell.step(hand_over)
    writer.point_at(new)
    shell.step(repoint)
    assert full_syncs(lab, lab.nodes) == syncs


def restore(lab, shell):
    _, replace, start, _ = section("Back up and restore")
    master = next(iter(lab.nodes.values()))
    shell.step(replace, on=master)
    assert "Their values are the same" in shell.step(start, on=master)


@procedure("restart-a-replica")
def restart_a_replica(world, pause):
    with operated(world, pause, 1, {"save": ""}) as (lab, shell, writer):
        master, replica = lab.nodes.values()
        syncs = full_syncs(lab, [master])
        restart_replica(shell, replica)
        assert full_syncs(lab, [master]) == syncs
        assert not writer.failed
        return finish(lab, writer)


@procedure("master-restart-with-aof", worlds=NEEDS_FILES)
def master_restart_with_aof(world, pause):
    # With everysec, a disk that other tests keep busy could cost writes, as the page says.
    with operated(world, pause, 1, GUARDED | {"appendfsync": "always"}) as (lab, shell, writer):
        master = lab.master
        lab.kill(master)
        for block in section("Restart a master"):
            shell.step(block, on=master)
        return finish(lab, writer)


@procedure("failover-command")
def failover_command(world, pause):
    with operated(world, pause, 2, GUARDED) as (lab, shell, writer):
        forgotten = FixedWriter(lab, lab.master, name="job", rate=1)
        switch_over(lab, shell, writer)
        outcome = finish(lab, writer, forgotten)
        assert_roles_survive_restarts(lab)
        return outcome


def assert_roles_survive_restarts(lab):
    for node in lab.nodes:
        master_port = lab.client(node).info().get("master_port")
        crash_and_restart(lab, node)
        assert lab.client(node).info().get("master_port") == master_port


@procedure(
    "manual-failover",
    warning="Writes that had reached neither replica are lost.",
    worlds=NEEDS_FILES,
)
def manual_failover(world, pause):
    fence, compare, promote, repoint, rejoin = section("A crash")
    with operated(world, pause, 2, AOF) as (lab, shell, writer):
        old, *replicas = lab.nodes.values()
        forgotten = FixedWriter(lab, old, name="job", rate=1)
        for replica in replicas:  # so that it matters which replica is promoted
            lab.cut(old, replica)
            wait_for_writes(lab, writer)
        lab.kill(old)
        for replica in replicas:
            lab.drop(old, replica)
        lab.heal()
        shell.step(fence, on=old)
        shell.set(REPLICAS=replicas)
        offsets = dict(re.findall(r"(\S+) has \d+ keys, at offset (\d+)", shell.step(compare)))
        other, new = sorted(replicas, key=lambda node: int(offsets[address(node)]))
        unreplicated = len(writer.missing(replicas[-1])) + len(forgotten.missing(replicas[-1]))
        shell.set(NEW_MASTER=new, OTHER_REPLICA=other)
        shell.step(promote)
        shell.step(repoint)
        writer.point_at(new)
        shell.step(rejoin, on=old)
        outcome = finish(lab, writer, forgotten)
        assert outcome.lost == unreplicated > 0
        assert_roles_survive_restarts(lab)
        return outcome


@procedure(
    "enable-the-aof",
    warning="Until you've done both, a crash loses every write since the last snapshot",
)
def enable_the_aof(world, pause):
    config = {"appendonly": "no", "appendfsync": "always"}
    with operated(world, pause, 0, config) as (lab, shell, writer):
        for block in section("Turn on the AOF"):
            shell.step(block, on=lab.master)
        assert not writer.failed
        crash_and_restart(lab, lab.master)
        outcome = finish(lab, writer)
        assert outcome.lost == 0  # the warning is only about a crash between the steps
        return outcome


@procedure(
    "restore-a-snapshot",
    warning="A restore loses every write made after the snapshot began",
    worlds=NEEDS_FILES,
)
def restore_a_snapshot(world, pause):
    """Restore a server without an AOF. `point_in_time_recovery` restores one that has an AOF."""
    with operated(world, pause, 1, {"appendonly": "no"}) as (lab, shell, writer):
        began = lab.now
        shell.step(section("Back up and restore")[0])
        assert not writer.failed
        send(lab, lab.master, "DEL existing:1 existing:2")
        compare = shell.run('compare_with_backup "$BACKUP_SOURCE" "$BACKUP_FILE"')
        assert not compare[0]
        assert "lacks 2 of the backup's keys" in compare[1]
        replace = section("Back up and restore")[1]
        assert "is a replica" in shell.run(replace, on=lab.replicas[0])[1]
        for file, reason in (("missing", 'no backup "missing"'), ("", "set BACKUP_FILE")):
            assert reason in shell.run(f"(BACKUP_FILE={file}; {replace})", on=lab.master)[1]
        restore(lab, shell)
        restored = lab.now - pause
        outcome = finish(lab, writer)
        assert all(write.ended > began and write.sent < restored for write in writer.missing())
        return outcome


@procedure(
    "point-in-time-recovery",
    warning="Truncating loses every write after that timestamp: all those since the accident, and"
    " up to a second of those before it.",
    worlds=NEEDS_FILES,
)
def point_in_time_recovery(world, pause):
    copy, find, truncate, allow_rewrites = section("Undo an accident")
    with operated(world, pause, 0, AOF | {"appendfsync": "always"}) as (lab, shell, writer):
        lab.run_for(2)
        accident = lab.now
        lab.client().flushall()
        shell.step(copy, on=lab.master)
        shell.set(MOMENT=int(shell.step(find).removeprefix("#TS:")) - 1)
        shell.step(truncate)
        shell.step(allow_rewrites, on=lab.master)
        assert list(lab.client().config_get("auto-aof-rewrite-percentage").values()) == ["100"]
        restore(lab, shell)
        restored = lab.now - pause
        wait_for_writes(lab, writer)
        crash_and_restart(lab, lab.master)  # the old AOF must not come back
        outcome = finish(lab, writer)
        assert all(each.ended > accident - 1 and each.sent < restored for each in writer.missing())
        return outcome


@procedure(
    "repair-the-aof",
    warning="It discards everything after the first damage, including the intact commands.",
    worlds=NEEDS_FILES,
)
def repair_the_aof(world, pause):
    with operated(world, pause, 0, AOF) as (lab, shell, writer):
        server = lab.master
        file = Path(data_folder(lab, server), INCR_FILE)
        wait_for_writes(lab, writer)
        key = writer.acknowledged[RATE].key.encode()
        wait(lab, lambda _: key in file.read_bytes())
        lab.kill(server)
        wait(lab, lambda _: writer.failed)
        aof, writes = file.read_bytes(), writer.acknowledged
        damage = aof.rindex(b"*", 0, aof.index(key))
        file.write_bytes(aof[:damage] + b"?" + aof[damage + 1 :])
        for block in section("Repair the AOF"):
            shell.step(block, on=server)
        outcome = finish(lab, writer)
        assert writer.missing() == writes[RATE:]
        return outcome
