"""A safety copy has a server's data in any state, and the steps that replace data take one."""

import os
import re
import shutil
import subprocess
from contextlib import contextmanager
from pathlib import Path

import pytest

from redislab import ReplicationLab
from tests.procedures.functions import FUNCTIONS
from tests.procedures.harness import EXISTING_KEYS
from tests.procedures.lab_shell import address, lab_shell, wait
from tests.procedures.replication import (
    AOF,
    INCR_FILE,
    data_folder,
    fill,
    section,
    send,
    wait_for_key,
)
from tests.versions.advice import on_every_server

pytestmark = [pytest.mark.redis, pytest.mark.timeout(600)]

CONFIG = AOF | {"appendfsync": "always", "repl-diskless-sync-delay": 0, "save": ""}
KEYS = len(EXISTING_KEYS) + 1
ELSEWHERE = "is_local_address() { false; }\n"
FULL_DISK = "df() { printf 'header\\ndisk 9 9 0\\n'; }\n"


@pytest.fixture
def bash(tmp_path):
    """Run a script with the real `cli`, because a lab's shell passes only text."""
    functions = tmp_path / "functions.sh"
    functions.write_text(FUNCTIONS.replace("/etc/", f"{tmp_path}/etc/"), encoding="utf-8")

    def run(script, *, succeeds=True):
        done = subprocess.run(
            ["bash", "-uc", f"source {functions}\n{script}"],
            env=os.environ | {"SAFETY_DIR": str(tmp_path / "safety copies")},
            capture_output=True,
            text=True,
            check=False,
        )
        assert (done.returncode == 0) == succeeds, done.stdout + done.stderr
        return done.stdout + done.stderr

    return run


@contextmanager
def servers(replicas=1, config=CONFIG):
    with ReplicationLab("redis", replicas=replicas, config=config) as lab:
        nodes = list(lab.nodes.values())
        fill(lab, nodes)
        yield lab, *nodes


def reader(output):
    """Return the last command for reading a copy that was printed."""
    return re.findall(r"To read them: (.*)", output)[-1]


def script_calls(client):
    stats = client.info("commandstats")
    return sum(stats[name]["calls"] for name in stats if re.match("cmdstat_(eval|fcall)", name))


@on_every_server()
@pytest.mark.parametrize("place", ["", ELSEWHERE], ids=["this host", "another host"])
def test_running_servers_are_copied_whole(place, bash):
    with servers() as (lab, master, replica):
        lab.client(master).set(b"binary\0\r\n\xff", b"\0\r\n\xfe")
        lab.client(master, db=3).set("expiring", 1, ex=3600)
        send(lab, master, "HSET last a 1")
        wait_for_key(lab, [replica], "last")

        def check(node):
            scripts = script_calls(lab.client(node))
            output = bash(f"{place}safety_copy {address(node)}")
            assert script_calls(lab.client(node)) == scripts
            assert f"Copied {address(node)}: {KEYS + 3} keys" in output
            assert 0 < int(bash(f"{reader(output)} -n 3 TTL expiring")) <= 3600
            compare = reader(output).replace("read_copy", f"compare_with_backup {address(node)}")
            assert f"has all {KEYS + 3} keys" in bash(compare)
            return reader(output)

        syncs = lab.client(master).info("stats")["sync_full"]
        copies = {check(master), check(replica)}
        # A sync shows in the master's INFO, where Sentinels look for replicas.
        assert lab.client(master).info("stats")["sync_full"] == syncs
        assert not Path(data_folder(lab, master), "dump.rdb").exists()
        lab.kill(master)
        wait(lab, lambda _: lab.client(replica).info()["master_link_status"] == "down")
        assert len(copies | {check(replica)}) == 3


@on_every_server()
def test_a_stopped_server_is_copied_whatever_its_files(bash, tmp_path):
    with servers(replicas=0) as (lab, server):
        data, config = Path(data_folder(lab, server)), lab.client(server).info()["config_file"]
        copy = f"safety_copy {address(server)}"
        lab.kill(server)
        assert "isn't on this host" in bash(copy, succeeds=False)
        (tmp_path / "etc/redis").mkdir(parents=True)
        (data / "nodes.conf").write_text("myself")
        for name in ("redis.conf", f"{server.port}.conf"):  # the stack's path, and the guide's
            shutil.copy(config, tmp_path / "etc/redis" / name)
            output = bash(copy)
            assert f": {KEYS} keys" in output
            assert bash(f"echo DBSIZE | {reader(output)}") == f"{KEYS}\n"
            (tmp_path / "etc/redis" / name).rename(tmp_path / "conf")

        copy = f"NODE={address(server)} CONF={config} DIR={data}\n{copy}"
        assert "no room" in bash(FULL_DISK + copy, succeeds=False)
        damaged = (data / INCR_FILE).read_bytes() + b"*1\r\n?damage\r\n"
        (data / INCR_FILE).write_bytes(damaged)
        output = bash(copy)
        assert "keys were not counted" in output
        [files] = Path(output.partition("SAFETY_COPY=")[2].strip()).glob("*/files")
        assert (files / INCR_FILE).read_bytes() == damaged
        assert (files / "nodes.conf").read_text() == "myself"

        shutil.rmtree(data / "appendonlydir")
        (data / "nodes.conf").unlink()
        assert "0 keys" in bash(copy)


@on_every_server()
def test_a_copy_keeps_the_snapshot_that_it_replaces_and_needs_the_password(bash):
    with servers(replicas=0) as (lab, server):
        send(lab, server, "SAVE", "FLUSHDB")
        command = reader(bash(f"safety_copy {address(server)}"))
        assert bash(f"{command} DBSIZE") == "0\n"
        assert bash(f"{command.replace('dump.rdb', 'earlier.rdb')} DBSIZE") == f"{KEYS}\n"
        send(lab, server, "CONFIG SET requirepass secret")
        assert "NOAUTH" in bash(f"safety_copy {address(server)}", succeeds=False)


@contextmanager
def restoring(config=CONFIG):
    """Yield a master that has one key more than its backup, and the blocks that restore it."""
    with servers(config=config) as (lab, master, replica), lab_shell(lab, 0) as shell:
        back_up, *blocks = section("Back up and restore")
        shell.locate([master, replica])
        shell.set(SERVERS=[master, replica], BACKUP_SOURCE=master, BACKUP_FILE="backup.rdb")
        shell.step(back_up)
        send(lab, master, "SET newer 1")
        wait_for_key(lab, [replica], "newer")
        yield lab, shell, master, blocks


@on_every_server()
@pytest.mark.parametrize("appendonly", ["yes", "no"])
def test_the_undo_of_a_repeated_restore_has_the_newer_data(appendonly):
    with restoring(CONFIG | {"appendonly": appendonly}) as (lab, shell, master, blocks):
        replace, start, undo = blocks
        assert "Warning" not in shell.step(replace, on=master)
        shell.step(replace, on=master, may_skip=["SHUTDOWN"])
        for block in (start, replace, start):
            shell.step(block, on=master)
        assert not lab.client(master).exists("newer")
        released_undo = 'aof_to_snapshot "$BEFORE"'
        file = shell.step(released_undo, on=master).strip()
        output = shell.step(f"unset BEFORE SAFETY_COPY\n{undo}", on=master)
        assert re.search(rf"will restore the {KEYS + 1} keys of {file}, from \d{{4}}-", output)
        for block in (replace, start):
            shell.step(block, on=master)
        assert lab.client(master).exists("newer")


@on_every_server()
def test_a_restore_without_room_changes_nothing_unless_the_copy_is_skipped():
    with restoring() as (lab, shell, master, (replace, start, undo)):
        ok, output = shell.run(FULL_DISK + replace, on=master)
        assert not ok
        assert re.search("Stopped: .*no room.*SKIP_SAFETY_COPY=yes", output)
        assert lab.client(master).exists("newer")
        shell.set(SKIP_SAFETY_COPY="yes")
        assert "No safety copy" in shell.step(replace, on=master)
        shell.step(start, on=master)
        assert "took no safety copy" in shell.run(undo, on=master)[1]


@on_every_server()
def test_a_restore_copies_a_replica_that_has_the_only_data():
    with restoring() as (lab, shell, master, (replace, _, _)):
        data = Path(data_folder(lab, master))
        lab.kill(master)
        shutil.rmtree(data / "appendonlydir")
        output = shell.step(replace, on=master, may_skip=["SHUTDOWN"])
        assert shell.step(f"{reader(output)} GET newer") == "1\n"


@on_every_server()
def test_a_restore_warns_of_another_deployments_snapshot(tmp_path):
    with restoring() as (_, shell, master, (replace, _, _)):
        with servers() as (other, stranger, _):
            send(other, stranger, "SAVE")
            file = shutil.copy(Path(data_folder(other, stranger), "dump.rdb"), tmp_path)
        shell.set(BACKUP_FILE=file)
        assert "is from another deployment" in shell.step(replace, on=master)


@on_every_server()
def test_a_manual_failover_refuses_an_empty_replica_and_copies_what_it_gives_up():
    fence, _, promote, _, rejoin = section("A crash")
    with servers(replicas=3) as (lab, old, empty, behind, ahead), lab_shell(lab, 0) as shell:
        shell.locate([old])
        send(lab, behind, "CONFIG SET masterauth wrong", "CLIENT KILL TYPE master")
        send(lab, old, "SET newer 1")
        wait_for_key(lab, [ahead], "newer")
        shell.step(fence, on=old)
        lab.client(behind).config_set("masterauth", "")  # or the last check would fail
        lab.kill(empty)
        lab.restart(empty, wipe=True)
        shell.set(SERVERS=[old, behind, ahead], NEW_MASTER=empty)
        assert "never finished a sync" in shell.run(promote)[1]
        assert lab.client(empty).info()["role"] == "slave"

        shell.set(NEW_MASTER=behind)
        assert f"has {KEYS} keys, at offset" in shell.step(promote)
        repointed = shell.step(f'repoint {address(ahead)} "$NEW_MASTER" discard')
        for output in (repointed, shell.step(rejoin, on=old)):
            assert shell.step(f"{reader(output)} GET newer") == "1\n"
        assert not lab.client(old).exists("newer")
