"""redis-cli's help and hints, which come from COMMAND DOCS, match those of real Redis."""

import os
import re
import select
import subprocess

import pytest

from tests.clients.terminal import redis_cli_path, start_redis_cli
from tests.servers import Address, Wire

pytestmark = pytest.mark.redis

TERMINAL_WAIT_S = 5.0
_ANSI_COLORS = re.compile(rb"\x1b\[[0-9;]*m")


def help_of(address: Address, names: list[str]) -> list[str]:
    """Return redis-cli's `help` output for commands, without the summaries, which we reword."""
    script = "".join(f"help {name}\n" for name in names)
    done = subprocess.run(
        [redis_cli_path(), "-p", str(address.port)],
        input=script,
        capture_output=True,
        text=True,
        check=True,
    )
    return [line for line in done.stdout.split("\n") if "summary:" not in line]


def test_help_of_every_command_matches_redis(real_redis: Address, our_redis: Address) -> None:
    with Wire(our_redis) as wire:
        listed = wire.call(b"COMMAND", b"LIST").items or ()
    names = [(item.text or b"").decode().replace("|", " ") for item in listed]
    assert len(names) > 200
    # For a container command, redis-cli prints every subcommand, and ours may have fewer.
    names = [name for name in names if not any(other.startswith(f"{name} ") for other in names)]
    got = help_of(our_redis, names)
    assert len(got) > 3 * len(names)
    assert got == help_of(real_redis, names)


def test_help_shows_our_summary(our_redis: Address) -> None:
    done = subprocess.run(
        [redis_cli_path(), "-p", str(our_redis.port)],
        input="help getrange\n",
        capture_output=True,
        text=True,
        check=True,
    )
    assert "GETRANGE" in done.stdout
    assert "Return part of a string." in done.stdout


def hints(address: Address, typed: str) -> list[bytes]:
    """Type into redis-cli, and return the displayed line with its hint after each keystroke."""
    process, terminal = start_redis_cli(address, columns=200)
    try:
        prompt = b""
        while not prompt.endswith(b"> "):
            prompt += read_terminal(terminal)
        lines = []
        for at, key in enumerate(typed):
            os.write(terminal, key.encode())
            lines.append(wait_for_line(terminal, b"> " + typed[: at + 1].encode()))
        os.write(terminal, b"\x03")
        return lines
    finally:
        os.close(terminal)
        process.wait()


def read_terminal(terminal: int) -> bytes:
    """Return the next bytes that redis-cli writes to its terminal."""
    ready, _, _ = select.select([terminal], [], [], TERMINAL_WAIT_S)
    assert ready, "redis-cli wrote no output"
    return os.read(terminal, 65536)


def wait_for_line(terminal: int, awaited: bytes) -> bytes:
    """Return the last line drawn, once it contains `awaited` and the cursor is positioned."""
    seen = b""
    while True:
        seen += read_terminal(terminal)
        *_, line, cursor = (b"\r" + _ANSI_COLORS.sub(b"", seen)).split(b"\r")
        if awaited in line and re.fullmatch(rb"\x1b\[\d+C", cursor):
            return line.split(b"> ", 1)[1].replace(b"\x1b[0K", b"")


@pytest.mark.parametrize(
    ("typed", "expected"),
    [
        ("set a b ex 5 ", b"[NX|XX] [GET]"),
        ("lpush k ", b"element [element ...]"),
        ("config get ", b"parameter [parameter ...]"),
        ("zadd z ", b"[NX|XX] [GT|LT] [CH] [INCR] score member"),
        ("xread ", b"STREAMS key [key ...] id [id ...]"),
    ],
)
def test_hints_appear_while_typing(
    typed: str, expected: bytes, real_redis: Address, our_redis: Address
) -> None:
    shown = hints(our_redis, typed)
    assert expected in shown[-1]
    assert shown == hints(real_redis, typed)
