"""Tests of the replies that clients get while a slow script in the AOF is replayed.

Before 7.0, Redis wrote the scripts themselves to the AOF.
"""

from __future__ import annotations

import contextlib
from pathlib import Path

import pytest

from redislab.wire.resp import request
from tests.patience import until
from tests.persistence.programs import KINDS, Kind, Server

pytestmark = [pytest.mark.redis, pytest.mark.timeout(120)]

OPTIONS = ("--save", "", "--appendonly", "yes", "--busy-reply-threshold", "20")
SLOW = b"redis.call('SET', KEYS[1], 'y'); local n = 0; for i = 1, %d do n = n + i end; return n"
TURNS = {"ours": 150_000_000, "real": 150_000_000}  # a second or so each
# The expected error codes during loading: LOADING for most commands, and BUSY for those that are
# normally allowed while loading. The script cannot be killed.
ASKED = {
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


def with_slow_script(kind: Kind, folder: Path, *, in_transaction: bool) -> Server:
    """Start a server on an AOF with a slow script, and wait until it detects the script."""
    script = request((b"EVAL", SLOW % TURNS[kind], b"1", b"x"))
    if in_transaction:
        script = request((b"MULTI",)) + script + request((b"EXEC",))
    (folder / "appendonly.aof").write_bytes(
        request((b"SELECT", b"0"))
        + request((b"SET", b"before", b"1"))
        + script
        + request((b"INCR", b"before"))
    )
    found = Server(kind, folder, list(OPTIONS))
    found.launch()
    until(lambda: "Slow script detected" in found.log(), found.log)
    return found


@pytest.mark.turns(4)
@pytest.mark.parametrize("in_transaction", [False, True])
@pytest.mark.parametrize("kind", KINDS)
def test_others_are_answered(kind, in_transaction, tmp_path):
    found = with_slow_script(kind, tmp_path, in_transaction=in_transaction)
    try:
        told = {}
        with found.wire() as wire:
            for line in ASKED:
                reply = wire.call(*line.encode().split())
                told[line] = (reply.text or b"").split()[0].decode()
        assert told == ASKED

        def serves():
            with contextlib.suppress(OSError):
                return found.call("PING").text == b"PONG"

        until(serves, found.log, seconds=60)
        assert (found.text("GET", "x"), found.text("GET", "before")) == ("y", "2")
        assert found.text("EVAL", "return 7", "0") == "7"
        assert "Slow script detected: still in execution after " in found.log()
    finally:
        found.kill()


@pytest.mark.parametrize("kind", KINDS)
def test_it_can_be_ended(kind, tmp_path):
    """Only SHUTDOWN NOSAVE can end the script, and it leaves the AOF intact."""
    found = with_slow_script(kind, tmp_path, in_transaction=False)
    try:
        with contextlib.suppress(ConnectionError):
            found.call("SHUTDOWN", "NOSAVE")
        assert found.process is not None
        assert found.process.wait() == 0
    finally:
        found.kill()
    (file,) = (tmp_path / "appendonlydir").glob("appendonly.aof")
    assert b"before" in file.read_bytes()
