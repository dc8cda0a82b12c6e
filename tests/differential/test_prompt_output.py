"""The prompt prints what the real redis-cli prints on a terminal."""

import os
import pty
import re
import subprocess
from contextlib import contextmanager

import pytest

from redislab import SingleLab
from redislab.labs import CliSessions
from redislab.labs.prompt.help import command_specs
from redislab.server.command_specs import COMMANDS
from tests.differential.test_cli_help import help_of, read_terminal, redis_cli_path
from tests.servers import Address

pytestmark = pytest.mark.redis

# Colors, and the time that a slow command took.
DECORATION = re.compile(r"\x1b\[[0-9;]*m|\r|\(\d+\.\d+s\)\r\n")
MONITOR_SOURCE = re.compile(r"^\d+\.\d{6} \[(\d+) (?:127\.0\.0|192\.0\.2)\.1:\d+\]", re.MULTILINE)
PROMPT = re.compile(r"127\.0\.0\.1:\d+(\[\d+\])?> $")
# For these, redis-cli 7.0.15 prints an older syntax than its own server reports in COMMAND DOCS.
OLDER_SYNTAX = {"BITFIELD", "BITFIELD_RO", "REPLICAOF", "SLAVEOF"}


@pytest.fixture(scope="module")
def real():
    with SingleLab("redis") as lab:
        yield lab


class Terminal:
    """The real redis-cli on a pseudo-terminal."""

    def __init__(self, descriptor):
        self._descriptor = descriptor
        self.read_until(PROMPT.search)

    def read_until(self, is_complete):
        data = b""
        while not is_complete(text := DECORATION.sub("", data.decode(errors="replace"))):
            data += read_terminal(self._descriptor)
        return text

    def type(self, keys, is_complete=PROMPT.search):
        os.write(self._descriptor, keys.encode())
        return PROMPT.sub("", self.read_until(is_complete))


@contextmanager
def redis_cli(lab, *options):
    ours, theirs = pty.openpty()
    # setsid makes it the terminal's foreground process, so that Ctrl-C reaches it.
    command = ["setsid", "--ctty", redis_cli_path(), "-p", str(lab.node.port), *options]
    environment = {**os.environ, "TERM": "dumb", "HOME": "/nonexistent"}
    with subprocess.Popen(command, stdin=theirs, stdout=theirs, env=environment) as process:
        try:
            yield Terminal(ours)
        finally:
            process.kill()
            os.close(ours)
            os.close(theirs)


def enter(lab, line):
    sessions = CliSessions.of(lab)
    entry = sessions.send(lab.node.name, line)
    sessions.wait(lab.node.name, 1)
    return entry


@pytest.mark.parametrize("mode", ["--raw", "--no-raw"])
def test_replies(real, mode):
    lines = ["FLUSHALL", r'RPUSH list "\xc3\xa9" "a b"', "LRANGE list 0 -1", "LRANGE none 0 -1"]
    lines += ["GET none", "INCR list", "SCAN 0", "HSET hash a 1 b 2", "HGETALL hash", "NOPE"]
    lines += ["XADD stream 1-1 a b", "XRANGE stream - +", "MGET none none", "MONITOR x"]
    with redis_cli(real, mode) as terminal, SingleLab("sim") as lab:
        enter(lab, mode)
        for line in lines:
            assert f"{line}\n{enter(lab, line).reply}\n" == terminal.type(f"{line}\n")


@pytest.mark.parametrize("mode", ["--raw", "--no-raw"])
@pytest.mark.parametrize(
    ("line", "begun", "other"),
    [
        ("SUBSCRIBE a b", "2\n", "PUBLISH b"),
        ("PSUBSCRIBE a*", "1\n", "PUBLISH ab"),
        ("SSUBSCRIBE a", "1\n", "SPUBLISH a"),
        ("MONITOR", "OK\n", "SET a"),
    ],
)
def test_streams(real, mode, line, begun, other):
    other += ' "é end"'
    with redis_cli(real, mode) as terminal, real.client() as client:
        client.ping()  # so that MONITOR doesn't show its handshake
        expected = terminal.type(f"{line}\n", lambda text: text.endswith(begun))
        client.execute_command(*other.split()[:2], "é end")
        expected += terminal.read_until(re.compile(r'end"?\n').search)
        expected += terminal.type("\x03")
    with SingleLab("sim") as lab:
        entry = enter(lab, f"{mode} {line}")
        enter(lab, other)
        enter(lab, "^C")
    printed = f"{line}\n{entry.reply}"
    assert MONITOR_SOURCE.sub(r"\1", printed) == MONITOR_SOURCE.sub(r"\1", expected)


def test_help_of_every_command(real):
    names = [
        name
        for name, spec in command_specs().items()
        if spec.name in COMMANDS and not spec.subcommands and name not in OLDER_SYNTAX
    ]
    theirs = help_of(Address(real.node.host, real.node.port), names)
    with SingleLab("sim") as lab:
        ours = "\n".join(lab.cli(f"help {name}") for name in names).splitlines()
    expected = [text for line in theirs if (text := DECORATION.sub("", line).rstrip())]
    assert [line for line in ours if "summary:" not in line] == expected
