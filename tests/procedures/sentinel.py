"""The procedures of book/runbooks-sentinel.md, which run that page's own command blocks."""

import re
from contextlib import contextmanager
from functools import partial
from pathlib import Path

from redislab import SentinelLab
from tests.procedures.harness import (
    Outcome,
    count_existing_keys,
    longest_gap,
    procedure,
    slow_snapshots,
)
from tests.procedures.lab_shell import blocks, lab_shell, wait
from tests.procedures.replication import (
    GUARDED,
    NEEDS_FILES,
    RATE,
    crash_and_restart,
    fill,
    full_syncs,
    patient_writer,
    send,
    wait_for_key,
    wait_for_writes,
)
from tests.versions.advice import REDIS_7, VALKEY

LESSON_TIMES = {"down_after_ms": 5000, "failover_timeout_ms": 10_000}  # those of lesson 3.2

section = partial(blocks, "sentinel")


@contextmanager
def operated(world, pause, config=None, **options):
    """Yield a healthy lab that has data, and a shell with the page's variables and functions."""
    config = GUARDED | (slow_snapshots(world) if config is None else config)
    with (
        SentinelLab(world, config=config, **(LESSON_TIMES | options)) as lab,
        lab_shell(lab, pause) as shell,
    ):
        fill(lab, lab.servers)
        shell.set(
            SERVERS=list(lab.servers),
            SENTINELS=list(lab.sentinels),
            S=lab.sentinels[-1],
            ADMIN_PASSWORD=options.get("password", ""),
            SENTINEL_PASSWORD=options.get("sentinel_password", ""),
        )
        shell.locate(lab.servers)
        check(lab, shell)
        yield lab, shell


def start_writer(lab):
    writer = lab.writer(rate=RATE)
    wait_for_writes(lab, writer)
    return writer


def check(lab, shell):
    wait(lab, lambda state: state.settled)  # cheaper than polling with the shell
    ok, output = shell.run("wait_until check_sentinel")
    assert ok, output


def assert_refused(shell, block, reason, on=None):
    ok, output = shell.run(block, on)
    assert not ok, output
    assert re.search(f"Stopped: .*{reason}", output), output


def finish(lab, shell, *writers):
    check(lab, shell)
    wait_for_writes(lab, writers[0])
    for writer in writers:
        writer.stop()
    acknowledged = [write for each in writers for write in each.acknowledged]
    return Outcome(
        len(acknowledged),
        sum(len(each.missing()) for each in writers),
        min(count_existing_keys(lab.client(node)) for node in lab.servers),
        longest_gap(write.ended for write in acknowledged),
    )


def lose_hosts(lab, writer, count):
    """Kill the first hosts. Return a check that a write may be lost, since no replica had it."""
    replicated = writer.acknowledged[-1]
    wait_for_key(lab, lab.servers, replicated.key)
    for node in (*lab.servers[:count], *lab.sentinels[:count]):
        lab.kill(node)
    crashed = lab.now
    return lambda write: replicated.sent < write.sent <= crashed


def edit_config(lab, node, path, edit):
    if lab.world == "sim":
        disk = lab.disk(node)
        disk.put({path: edit(disk.files()[path].decode()).encode()})
    else:
        Path(path).write_text(edit(Path(path).read_text(encoding="utf-8")), encoding="utf-8")


@procedure("sentinel-switchover", in_ci=[REDIS_7])
def sentinel_switchover(world, pause):
    *handover, maintain = section("Planned switchover")
    with operated(world, pause) as (lab, shell):
        old, _, new = lab.servers
        writers = start_writer(lab), lab.writer(rate=1, socket_timeout=None)
        # The successor lacks acknowledged writes, and Sentinel would prefer the other replica.
        lab.delay(old, new, 0.2)
        syncs = full_syncs(lab, lab.servers)
        shell.set(NEW_MASTER=new)
        for block in handover:
            shell.step(block)
        check(lab, shell)
        assert full_syncs(lab, lab.servers) == syncs
        lab.heal()
        direct = patient_writer(lab, new, name="direct")
        shell.step(maintain, on=old)
        shell.step(section("A crash")[1], on=old)
        assert lab.client(old).info()["role"] == "slave"
        outcome = finish(lab, shell, *writers, direct)
        assert not direct.failed
        assert lab.master == new
        return outcome


@procedure("sentinel-crash", warning="Writes that had not reached that replica are lost.")
def sentinel_crash(world, pause):
    with operated(world, pause) as (lab, shell):
        old, writer = lab.master, start_writer(lab)
        *steps, discard_aof = section("A crash")
        assert_refused(shell, discard_aof, "no server other than", on=old)
        may_be_lost = lose_hosts(lab, writer, 1)
        for block in steps:
            shell.step(block, on=old)
        if world in NEEDS_FILES:
            lab.kill(old)
            shell.step(discard_aof, on=old)
        outcome = finish(lab, shell, writer)
        assert lab.master != old
        assert all(map(may_be_lost, writer.missing()))
        return outcome


@procedure("sentinel-replace-host")
def sentinel_replace_host(world, pause):
    find_master, forget = section("Replace a host")
    with operated(world, pause) as (lab, shell):
        server, sentinel = host = lab.servers[0], lab.sentinels[0]
        paths = {node.name: lab.client(node).info()["config_file"] for node in host}
        old_id = lab.cli("SENTINEL MYID", sentinel)
        for node in host:
            lab.kill(node)
        # Before the failover, the new host would be an empty master.
        assert_refused(shell, find_master, "Wait for the failover", on=server)
        assert_refused(shell, forget, "doesn't answer")
        shell.step(section("A crash")[0])
        wait(lab, lambda state: state.master_name != server.name)  # the leader switches last
        master = lab.master
        writer = patient_writer(lab, master)
        shell.step(find_master, on=server)
        target = f"{shell.step('printf %s $HOST1')} {master.port}"

        def new_sentinel(text):
            text = re.sub(r"(?m)^sentinel (myid|known-|\w+-epoch).*\n", "", text)
            return re.sub(r"(monitor mymaster) \S+ \d+", rf"\1 {target}", text)

        edit_config(lab, server, paths[server.name], lambda text: f"{text}\nreplicaof {target}\n")
        edit_config(lab, sentinel, paths[sentinel.name], new_sentinel)
        lab.restart(server, wipe=True)
        lab.restart(sentinel)
        assert lab.client(server).info()["role"] == "slave"
        assert lab.cli("SENTINEL MYID", sentinel) != old_id
        check(lab, shell)
        shell.step(forget)
        assert not writer.failed
        return finish(lab, shell, writer)


@procedure(
    "sentinel-restore",
    warning="A restore loses every write made after the snapshot began.",
    worlds=NEEDS_FILES,
    in_ci=[VALKEY],
)
def sentinel_restore(world, pause):
    verify, stop, replace, start, compare, _ = section("Back up and restore")
    with operated(world, pause) as (lab, shell):
        master, *replicas = lab.servers
        writer = start_writer(lab)
        saved = writer.acknowledged[-1]
        wait_for_key(lab, replicas, saved.key)
        shell.set(BACKUP_SOURCE=replicas[0], BACKUP_FILE="backup.rdb")
        shell.step(blocks("replication", "Back up and restore")[0])
        send(lab, master, "DEL existing:1 existing:2")
        assert_refused(shell, verify, "is not the Sentinels' working master", on=replicas[0])
        assert_refused(shell, replace, "stop the replica", on=master)
        shell.step(verify, on=master)
        for replica in replicas:
            shell.step(stop, on=replica)
        shell.step(replace, on=master)
        restored = lab.now
        for replica in replicas:
            shell.step(start, on=replica)
        assert "OK: " in shell.step(compare, on=master)
        outcome = finish(lab, shell, writer)
        assert lab.master == master
        assert all(saved.sent < write.sent < restored for write in writer.missing())
        return outcome


@procedure("sentinel-upgrade")
def sentinel_upgrade(world, pause):
    """Take the steps with one version. `test_sentinel_history.py` changes it, and goes back."""
    save, upgrade, switch_over, upgrade_last, *_ = section("Upgrade")
    with operated(world, pause) as (lab, shell):
        old, *replicas = lab.servers
        writer = start_writer(lab)
        if world == "sim":  # which has no program to ask for its version
            version = lab.client(old).info()["redis_version"]
            shell.step(f"echo 'echo Redis server v={version}' > server; chmod +x server")
            upgrade, upgrade_last = (
                block.replace("=redis-server CLI=redis-cli", "=./server CLI=true")
                for block in (upgrade, upgrade_last)
            )
        run_ids = {lab.client(node).info()["run_id"] for node in lab.nodes}
        assert_refused(shell, upgrade, "run step 1", on=replicas[0])
        for node in lab.servers:
            shell.step(save, on=node)
        assert_refused(shell, upgrade, "must be a running replica", on=old)
        for replica in replicas:
            shell.step(upgrade, on=replica)
        shell.set(NEW_MASTER=replicas[0])
        shell.step(switch_over)
        shell.step(upgrade_last, on=old)
        assert run_ids.isdisjoint(lab.client(node).info()["run_id"] for node in lab.nodes)
        return finish(lab, shell, writer)


@procedure("sentinel-password-rotation")
def sentinel_password_rotation(world, pause):
    *changes, remove_old, disconnect = section("Change a password")
    # The lab inspects its nodes with the passwords that it was given, so those are the final ones.
    passwords = ("admin", "sentry", "app", "exporter")
    with operated(world, pause, password="admin", sentinel_password="sentry") as (lab, shell):
        master, _, replica = lab.servers
        assert "Use the shell of step 2" in shell.run(f"(unset PASSWORD; {remove_old})")[1]
        for password in ("two words", 'a"quote'):
            shell.set(PASSWORD=password)
            for block in changes:
                assert_refused(shell, block, "a password needs")
        shell.set(PASSWORD="old")
        users = "servers ACL SETUSER app on allkeys +@all && sentinels ACL SETUSER app on"
        users += " && servers ACL SETUSER exporter on && sentinels ACL SETUSER exporter on"
        for block in (users, *changes, remove_old):
            assert shell.run(block)[0], block
        before = patient_writer(lab, master, name="before", username="app", password="old")
        for block, password in zip(changes, passwords, strict=True):
            shell.set(PASSWORD=password)
            shell.step(block)
        for node in (replica, lab.sentinels[0]):
            crash_and_restart(lab, node)
        check(lab, shell)
        assert all(lab.cli("AUTH app old", node).strip() == "OK" for node in lab.nodes)
        after = patient_writer(lab, master, username="app", password="app")
        before.stop()
        for password in passwords:
            # As on a host whose file has missed an earlier change, which must not be undone.
            stale = "" if password == "app" else "APP_PASSWORD=stale; "
            shell.set(PASSWORD=password)
            shell.step(f"({stale}{remove_old})")
        assert before.failed == after.failed == []
        for account in ("default", "app", "exporter"):
            shell.set(ACCOUNT=account)
            shell.step(disconnect)
            assert all("WRONGPASS" in lab.cli(f"AUTH {account} old", node) for node in lab.nodes)
        assert all(lab.cli("AUTH exporter exporter", node).strip() == "OK" for node in lab.nodes)
        outcome = finish(lab, shell, after, before)
        assert lab.master == master
        return outcome


@procedure("sentinel-quorum-change")
def sentinel_quorum_change(world, pause):
    change = section("Change a setting")[0]
    with operated(world, pause, quorum=3) as (lab, shell):
        repaired, *survivors = lab.sentinels
        writer = patient_writer(lab, lab.master)
        lab.kill(repaired)
        shell.set(SENTINELS=survivors)
        shell.step(change)
        lab.restart(repaired)
        shell.set(SENTINELS=list(lab.sentinels))
        shell.step(change)
        for node in lab.sentinels:
            assert "quorum\n2\n" in lab.cli("--raw SENTINEL MASTER mymaster", node)
        assert not writer.failed
        return finish(lab, shell, writer)


@procedure("sentinel-live-settings")
def sentinel_live_settings(world, pause):
    with operated(world, pause) as (lab, shell):
        master, _, backup = lab.servers
        writer = patient_writer(lab, master)
        shell.set(REPLICA=backup)
        for block in section("Change a setting")[1:]:
            shell.step(block)
        crash_and_restart(lab, backup)
        outcome = finish(lab, shell, writer)
        assert not writer.failed
        assert lab.client(backup).info()["slave_priority"] == 0
        return outcome


@procedure(
    "failover-drill",
    warning="loses every write that the old master accepts between the promotion and its demotion",
)
def failover_drill(world, pause):
    with operated(world, pause) as (lab, shell):
        old, writer = lab.master, start_writer(lab)
        began = lab.now
        shell.step(*section("Rehearse a failover"), on=old)
        wait(lab, lambda state: state.master_name != old.name)
        outcome = finish(lab, shell, writer)
        lost = writer.missing()
        assert lost
        assert all(write.node == old.name and write.ended > began - 1 for write in lost)
        return outcome
