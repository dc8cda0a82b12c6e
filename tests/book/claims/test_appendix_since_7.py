"""Check what the appendix on later versions says against those servers."""

import re
from contextlib import contextmanager

import pytest
import redis

from tests.conventions.source_files import ROOT
from tests.servers import HOST, free_port, started
from tests.tiers import sweep
from tests.versions.packages import server_path
from tests.waiting import until

pytestmark = pytest.mark.redis

APPENDIX = (ROOT / "book" / "appendix-since-7.md").read_text(encoding="utf-8")
SERVERS = ("redis-7.0", "redis-8.8", "valkey-9.1")
REPLICATION_TABLE = {
    (f"{name.lower()}-{version}", replica): answer == "yes"
    for name, version, answers in re.findall(r"(?m)^\| (Redis|Valkey) (\S+) \|(.*)\|$", APPENDIX)
    for replica, answer in zip(SERVERS, re.findall(r"yes|no", answers), strict=True)
}


@contextmanager
def running(name, folder):
    """Start a server with its files in a new folder, and yield a client and the port."""
    path = server_path(name)
    if path is None:
        pytest.skip(f"{name} is not installed")
    folder.mkdir()
    port = free_port()
    options = ["--dir", str(folder), "--logfile", "log", "--repl-diskless-sync-delay", "0"]
    argv = [str(path), "--bind", HOST, "--port", str(port), "--save", "", *options]
    with started(argv, port), redis.Redis(HOST, port) as client:
        yield client, port


@pytest.mark.parametrize(
    ("master", "replica"),
    sweep(
        [(master, replica) for master in SERVERS for replica in SERVERS],
        always=[("redis-8.8", "valkey-9.1"), ("redis-7.0", "valkey-9.1")],
    ),
)
def test_table_says_who_can_replicate_from_whom(master, replica, tmp_path):
    with (
        running(master, tmp_path / "master") as (source, port),
        running(replica, tmp_path / "replica") as (target, _),
    ):
        source.set("city", "Paris")
        target.replicaof(HOST, port)
        log = tmp_path / "replica" / "log"
        outcomes = "Finished with success|Can't handle RDB format"
        until(lambda: re.search(outcomes, log.read_text(encoding="utf-8")))
        if REPLICATION_TABLE[master, replica]:
            assert target.get("city") == b"Paris"
        else:
            assert "Can't handle RDB format" in log.read_text(encoding="utf-8")


@pytest.mark.parametrize(
    ("name", "header", "features"),
    [
        ("redis-7.0", b"REDIS0010", set()),
        ("redis-8.8", b"REDIS0014", {"SET", "DELEX", "HEXPIRE", "HOTKEYS", "CONFIG", "INCREX"}),
        ("valkey-9.1", b"VALKEY080", {"SET", "DELIFEQ", "HEXPIRE"}),
    ],
)
def test_rdb_format_and_caching_commands(name, header, features, tmp_path):
    commands = (
        *("SET lock b IFEQ a", "DELEX lock IFEQ a", "DELIFEQ lock a", "HEXPIRE h 9 FIELDS 1 f"),
        *("HOTKEYS GET", "CONFIG SET maxmemory-policy allkeys-lrm", "INCREX visits EX 60"),
    )
    with running(name, tmp_path / "server") as (client, _):
        client.save()
        pipeline = client.pipeline(transaction=False)
        for command in commands:
            pipeline.execute_command(*command.split())
        replies = pipeline.execute(raise_on_error=False)
    assert (tmp_path / "server" / "dump.rdb").read_bytes().startswith(header)
    assert features == {
        command.split()[0]
        for command, reply in zip(commands, replies, strict=True)
        if not isinstance(reply, redis.ResponseError)
    }
