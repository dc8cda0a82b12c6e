"""A redislab replica of a server other than Redis 7.0 receives its data set and stream."""

import os
import time
from contextlib import suppress
from pathlib import Path

import pytest

from redislab.worlds.base import ProgramMissingError
from redislab.worlds.programs import PACKAGED, SERVER_ENV_VAR, real_server
from tests.persistence.rdb_fixtures import EXPECTED_READS, call, fill
from tests.prerequisites import needs
from tests.servers import HOST, Address, Wire, free_port, our_server, started

pytestmark = [pytest.mark.redis, pytest.mark.timeout(120)]

LINK_TIMEOUT_S = 60.0


def other_server() -> str:
    """Return the path of the server named by REDISLAB_SERVER, or else of a Valkey server."""
    for choice in (os.environ.get(SERVER_ENV_VAR), "valkey-server", PACKAGED):
        if choice:
            with suppress(ProgramMissingError):
                return real_server(str(choice)).path
    return needs("valkey-9.1")


def wait_for_link(replica: Wire) -> None:
    deadline = time.monotonic() + LINK_TIMEOUT_S
    while b"master_link_status:up" not in call(replica, ("INFO", "replication")):
        assert time.monotonic() < deadline, call(replica, ("INFO", "replication")).decode()
        time.sleep(0.05)


def test_replicates_from_another_server_version(tmp_path: Path) -> None:
    port = free_port()
    options = ("--save", "", "--dir", str(tmp_path), "--repl-diskless-sync-delay", "0")
    with started([other_server(), "--port", str(port), *options], port) as master:
        with Wire(master) as wire:
            fill(wire, functions=b"redis_version:6" not in call(wire, ("INFO", "server")))
        check_replica(master, tmp_path)


def check_replica(master: Address, folder: Path) -> None:
    """Start our replica of `master`; assert that it gets the data set and later writes."""
    options = ("--dir", str(folder), "--dbfilename", "ours.rdb", "--replica-read-only", "no")
    link = ("--replicaof", f"{HOST} {master.port}")
    with our_server(*options, *link) as replica, Wire(replica) as wire, Wire(master) as writer:
        wait_for_link(wire)
        assert [(words, call(wire, words)) for words, _ in EXPECTED_READS] == list(EXPECTED_READS)
        call(writer, ("SPOP", "words", 2))
        call(writer, ("SETRANGE", "text", 1, "a"))
        call(writer, ("XREADGROUP", "GROUP", "group", "bob", "COUNT", 1, "STREAMS", "stream", ">"))
        assert call(writer, ("WAIT", 1, 30_000)) == 1
        assert call(wire, ("GET", "text")) == b"hallo"
        for words in (("SORT", "words", "ALPHA"), ("XPENDING", "stream", "group")):
            assert call(wire, words) == call(writer, words)
