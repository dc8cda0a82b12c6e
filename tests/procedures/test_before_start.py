"""What the guides' services decide before a server starts."""

import os
import re
import shutil
import subprocess
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest

from book.tools.shell_functions import DOWNLOAD
from redislab import ReplicationLab
from tests.book.stack.deployment import STACK_FOLDER
from tests.procedures.functions import FUNCTIONS
from tests.procedures.lab_shell import blocks
from tests.procedures.replication import wait_for_sync
from tests.procedures.sentinel_hosts import booted_hosts
from tests.procedures.test_functions import bash
from tests.versions.advice import VALKEY, on_every_server

pytestmark = [pytest.mark.integration, pytest.mark.needs("bash")]

MASTER = "appendonly yes\nmin-replicas-to-write 1"


class Service:
    """A data folder, with a configuration file outside it."""

    def __init__(self, folder, settings, data=None):
        self.config, self.data = folder / "6379.conf", data or folder / "data"
        self.data.mkdir(exist_ok=True)
        self.config.write_text(f'dir "{self.data}"\n{settings}\n')

    def start(self):
        command = ["bash", DOWNLOAD, "--before-start", self.config]
        return subprocess.run(command, capture_output=True, text=True, check=False)

    def start_with(self, text):
        (self.data / "temp").write_text(text)
        (self.data / "temp").replace(self.data / "dump.rdb")
        done = self.start()
        assert (done.returncode, done.stderr) == (0, "")

    def copies(self):
        return sorted(self.data.glob("kept/*"))

    def kept(self):
        return [(copy / "dump.rdb").read_text() for copy in self.copies()]

    def let_pass(self, **time):
        for copy in self.copies():
            then = datetime.fromisoformat(copy.name).astimezone(UTC) - timedelta(**time)
            os.utime(copy, (then.timestamp(),) * 2)
            copy.rename(copy.with_name(f"{then:%FT%T.%f}"[:-3] + "Z"))


@pytest.mark.parametrize(
    ("settings", "starts"),
    [
        (MASTER, False),
        ('save ""\nappendonly yes', False),
        ('save ""\nmin-replicas-to-write 1', False),
        ("save 60 1", False),
        ("", False),
        ('save ""\ncluster-enabled yes', False),
        (f"{MASTER}\nreplicaof 10.0.0.1 6379", True),
        ('save ""', True),
    ],
)
def test_a_master_starts_empty_only_the_first_time(settings, starts, tmp_path):
    service = Service(tmp_path, settings)
    assert service.start().returncode == 0
    shutil.rmtree(service.data)
    service.data.mkdir()
    assert (service.start().returncode == 0) == starts
    if not starts:
        Path(re.search(r"delete (\S+)\.$", service.start().stderr)[1]).unlink()
        assert service.start().returncode == 0


def test_a_failed_first_start_can_be_repeated(tmp_path):
    service = Service(tmp_path, MASTER)
    assert [service.start().returncode for _ in range(2)] == [0, 0]


def test_a_snapshot_that_the_server_would_ignore_is_not_its_data(tmp_path):
    service = Service(tmp_path, MASTER)
    service.start_with("ignored")
    (service.data / "appendonly.aof").unlink()
    assert "has lost its data" in service.start().stderr


@pytest.mark.parametrize("is_demoted_first", [False, True])
@pytest.mark.parametrize("hours", [0, 20])
def test_a_crash_loop_keeps_a_masters_last_copy(tmp_path, hours, is_demoted_first):
    service = Service(tmp_path, "")
    for number in range(5):
        service.start_with(f"planned restart {number}")
        service.let_pass(hours=0 if number == 4 else 22)
    if is_demoted_first:
        service = Service(tmp_path, "replicaof 10.0.0.1 6379")
    service.start_with("power cut")
    service = Service(tmp_path, "replicaof 10.0.0.1 6379")
    for number in range(6):
        service.let_pass(hours=hours)
        service.start_with(f"loop {number}")
    assert len(service.kept()) <= 5
    assert "power cut" in service.kept()
    assert service.kept()[-1] == "loop 5"


def test_a_replicas_copy_between_two_crash_loops_stays_for_a_week(tmp_path):
    service = Service(tmp_path, "replicaof 10.0.0.1 6379")
    for text in [*["loop"] * 6, "power cut", *["loop"] * 6]:
        service.let_pass(minutes=15 if text == "power cut" else 2)
        service.start_with(text)
    assert service.kept() == ["loop", "power cut", "loop"]
    service.let_pass(days=8)
    service.start_with("later")
    assert service.kept() == ["later"]


@pytest.mark.redis
@on_every_server()
@pytest.mark.parametrize("appendonly", ["yes", "no"])
def test_kept_files_survive_a_full_sync(appendonly, tmp_path):
    with ReplicationLab("redis", replicas=1, config={"appendonly": appendonly}) as lab:
        master, replica = lab.nodes.values()
        wait_for_sync(lab)
        client = lab.client(replica)
        lab.cli("REPLICAOF NO ONE", replica)
        client.set("only-here", "kept")
        busy = ("aof_rewrite_in_progress", "aof_rewrite_scheduled")
        lab.wait_until(lambda _: not any(map(client.info().get, busy)), timeout=30)
        client.save()
        data = tmp_path / client.config_get("dir")["dir"]
        service = Service(tmp_path, f"appendonly {appendonly}", data)
        assert service.start().returncode == 0
        lab.cli(f"REPLICAOF {master.host} {master.port}", replica)
        wait_for_sync(lab)
        lab.wait_until(lambda _: not any(map(client.info().get, busy)), timeout=30)
        client.save()
        assert not client.exists("only-here")
        [kept] = service.copies()
        shutil.copytree(kept, tmp_path / "c")
    read = "aof_to_snapshot $PWD/c && read_copy c/dump.rdb GET only-here"
    assert run(tmp_path, read).endswith("kept\n")


def run(folder, script):
    done = bash(f"PATH={os.environ['PATH']}; cd {folder}\n{FUNCTIONS}{script}")
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


@on_every_server()
def test_the_stacks_drop_in_keeps_the_files_as_the_user_redis(advice_server, tmp_path):
    drop_in = (STACK_FOLDER / "redis-server.override.conf").read_text(encoding="utf-8")
    [command] = re.findall(r"(?m)^ExecStartPre=\+(.*)", drop_in)
    with booted_hosts(advice_server, tmp_path) as (host, *_):
        shutil.copy(DOWNLOAD, host.home)
        shutil.copy(STACK_FOLDER / "redis.conf", host.home)
        kept = host.run(f"""id redis > /dev/null || useradd --system --user-group redis
            install -d -o redis -g redis /etc/redis /var/lib/redis
            install -m 644 redis-functions.sh /etc; install -m 640 -o redis redis.conf /etc/redis
            {command}; echo data > /var/lib/redis/appendonly.aof; {command}
            stat -c '%U %h' /var/lib/redis/kept/*/appendonly.aof; rm -r /var/lib/redis/*
            {command} 2>&1 || echo refused""")
        assert re.fullmatch(r"redis 2\nStopped: .* has lost its data.*\nrefused\n", kept)


@on_every_server()
def test_an_accident_right_after_a_rewrite_can_be_undone(tmp_path):
    _, find, truncate, _ = blocks("replication", "Undo an accident")
    (tmp_path / "c").mkdir()
    script = """AOF_COPY=$PWD/c; ask() { "$CLI" -s c/socket "$@"; }
        is_rewritten() { ask INFO | grep aof_rewrite_in_progress:0; }
        flush() { ask SET a 1; ask BGREWRITEAOF; wait_until is_rewritten; ask FLUSHALL; }
        with_spare $PWD/c $'appendonly yes\\naof-timestamp-enabled yes' flush > /dev/null
    """
    script += f"""({truncate}) && exit 1
        MOMENT=$(($({find.strip()} | tr -dc 0-9) - 1))
        {truncate.strip()} && read_copy "$BACKUP_FILE" KEYS '*'"""
    assert run(tmp_path, script).endswith("\na\n")


@pytest.mark.redis
@pytest.mark.parametrize("advice_server", [VALKEY], indirect=True)
def test_a_comparison_notices_a_field_that_has_lost_its_ttl(advice_server, tmp_path):
    with ReplicationLab("redis", replicas=0) as lab:
        node = f"{lab.master.host}:{lab.master.port}"
        compare = f"compare_with_backup {node} backup.rdb"
        script = f"""cli {node} HSET h a 1 b 2; cli {node} HEXPIRE h 1000 FIELDS 1 b
            back_up {node} backup.rdb && {compare} && cli {node} HPERSIST h FIELDS 1 b &&
            ! {compare}"""
        assert "differs in the value or TTL of 1 " in run(tmp_path, script)
