"""Check what the appendix on later versions says against those servers."""

import re
import socket
import ssl
import subprocess
from contextlib import contextmanager

import pytest
import redis

from tests.conventions.source_files import ROOT
from tests.prerequisites import needs
from tests.servers import HOST, free_port, started
from tests.tiers import sweep
from tests.versions.advice import VALKEY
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
    folder.mkdir()
    port = free_port()
    options = ["--dir", str(folder), "--logfile", "log", "--repl-diskless-sync-delay", "0"]
    argv = [needs(name), "--bind", HOST, "--port", str(port), "--save", "", *options]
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


def test_page_lists_every_default_that_has_changed(tmp_path):
    settings = []
    for name in SERVERS:
        with running(name, tmp_path / name) as (client, _):
            # The asterisk leaves out hidden settings.
            settings.append(client.config_get("*") | client.config_get("repl-rdb-channel"))
    old, redis_8, valkey = settings
    ignored = {"port", "dir", "syslog-ident", "slave-lazy-flush"}  # the last one is an alias
    in_redis, in_valkey = (
        {name: new[name] for name in old.keys() & new.keys() - ignored if new[name] != old[name]}
        for new in (redis_8, valkey)
    )
    section = APPENDIX.split("## Changed defaults")[1].split("\n## ")[0]
    lazy = dict.fromkeys(re.findall(r"`([a-z-]*lazy[a-z-]*)`", section), "yes")
    assert (in_redis, in_valkey) == ({}, lazy | {"repl-backlog-size": str(10 * 2**20)})
    assert redis_8["repl-rdb-channel"] == "yes"
    assert valkey["dual-channel-replication-enabled"] == "no"


@pytest.mark.parametrize("name", SERVERS)
def test_tracking_without_redirect_sends_invalidations_only_in_resp3(name, tmp_path):
    with running(name, tmp_path / "server") as (client, port):
        for protocol in (2, 3):
            with socket.create_connection((HOST, port)) as reader, reader.makefile("rb") as replies:
                reader.sendall(b"HELLO %d\r\nCLIENT TRACKING ON\r\nGET k\r\nPING\r\n" % protocol)
                assert b"+OK\r\n" in list(iter(replies.readline, b"+PONG\r\n"))
                client.set("k", protocol)
                reader.sendall(b"PING\r\n")
                lines = list(iter(replies.readline, b"+PONG\r\n"))
                assert (b"invalidate\r\n" in lines) == (protocol == 3)


@pytest.mark.parametrize("advice_server", [VALKEY], indirect=True)
def test_valkeys_sentinel_reloads_its_certificate(advice_server, tmp_path):
    certificate, key, config = (tmp_path / name for name in ("crt", "key", "sentinel.conf"))

    def renew():
        request = "openssl req -x509 -newkey ed25519 -nodes -subj /CN=host"
        subprocess.run([*request.split(), "-keyout", key, "-out", certificate], check=True)
        return certificate.read_text()

    first, port = renew(), free_port()
    config.write_text(
        f"bind {HOST}\nport 0\ntls-port {port}\ntls-cert-file {certificate}\ntls-key-file {key}\n"
        f"tls-auth-clients no\ntls-auto-reload-interval 1\ndir {tmp_path}\n"
    )
    with started(["redis-server", str(config), "--sentinel"], port):
        assert ssl.get_server_certificate((HOST, port)) == first
        second = renew()
        until(lambda: ssl.get_server_certificate((HOST, port)) == second)
