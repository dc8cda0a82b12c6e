"""Tests of the replies that clients get while a slow script in the AOF is replayed.

Before 7.0, Redis wrote the scripts themselves to the AOF.
"""

import contextlib
from pathlib import Path

import pytest

from redislab.wire.resp import request
from tests.persistence.server_process import SERVER_KINDS, Server, ServerKind
from tests.tiers import sweep
from tests.waiting import until

pytestmark = [pytest.mark.redis, pytest.mark.timeout(120)]

SERVER_OPTIONS = ("--save", "", "--appendonly", "yes", "--busy-reply-threshold", "20")
SLOW_SCRIPT = (
    b"redis.call('SET', KEYS[1], 'y'); local n = 0; for i = 1, %d do n = n + i end; return n"
)
SCRIPT_ITERATIONS = {"ours": 150_000_000, "real": 150_000_000}  # a second or so each
# The expected error codes during loading: LOADING for most commands, and BUSY for those that are
# normally allowed while loading. The script cannot be killed.
EXPECTED_ERRORS = {
    "GET x": "LOADING",
    "PING": "LOADING",
    "EVAL return 0": "LOADING",
    "SCRIPT KILL": "LOADING",
    "FUNCTION KILL": "LOADING",
    "INFO": "BUSY",
    "CONFIG GET save": "BUSY",
    "DISCARD": "ERR",  # DISCARD without MULTI, as usual
    "SHUTDOWN": "BUSY",
}


def with_slow_script(kind: ServerKind, folder: Path, *, in_transaction: bool) -> Server:
    """Start a server on an AOF with a slow script, and wait until it detects the script."""
    script = request((b"EVAL", SLOW_SCRIPT % SCRIPT_ITERATIONS[kind], b"1", b"x"))
    if in_transaction:
        script = request((b"MULTI",)) + script + request((b"EXEC",))
    (folder / "appendonly.aof").write_bytes(
        request((b"SELECT", b"0"))
        + request((b"SET", b"before", b"1"))
        + script
        + request((b"INCR", b"before"))
    )
    server = Server(kind, folder, list(SERVER_OPTIONS))
    server.launch()
    until(lambda: "Slow script detected" in server.log(), server.log)
    return server


@pytest.mark.parametrize("in_transaction", sweep([False, True]))
@pytest.mark.parametrize("kind", sweep(SERVER_KINDS))
def test_clients_get_loading_or_busy_during_slow_replay(kind, in_transaction, tmp_path):
    server = with_slow_script(kind, tmp_path, in_transaction=in_transaction)
    try:
        errors = {}
        with server.connect() as wire:
            for line in EXPECTED_ERRORS:
                reply = wire.call(*line.encode().split())
                errors[line] = (reply.text or b"").split()[0].decode()
        assert errors == EXPECTED_ERRORS

        def answers_ping():
            with contextlib.suppress(OSError):
                return server.call("PING").text == b"PONG"

        until(answers_ping, server.log, seconds=60)
        assert (server.text("GET", "x"), server.text("GET", "before")) == ("y", "2")
        assert server.text("EVAL", "return 7", "0") == "7"
        assert "Slow script detected: still in execution after " in server.log()
    finally:
        server.kill()


@pytest.mark.parametrize("kind", SERVER_KINDS)
def test_shutdown_nosave_ends_slow_replay(kind, tmp_path):
    """Only SHUTDOWN NOSAVE can end the script, and it leaves the AOF intact."""
    server = with_slow_script(kind, tmp_path, in_transaction=False)
    try:
        with contextlib.suppress(ConnectionError):
            server.call("SHUTDOWN", "NOSAVE")
        assert server.process is not None
        assert server.process.wait() == 0
    finally:
        server.kill()
    (file,) = (tmp_path / "appendonlydir").glob("appendonly.aof")
    assert b"before" in file.read_bytes()
