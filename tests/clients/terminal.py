"""Run redis-cli in a pseudo-terminal and capture its screen output."""

import errno
import os
import re
import select
import subprocess
import termios
import time
from typing import Self

import pytest

from tests.prerequisites import needs
from tests.servers import Address
from tests.waiting import TIMEOUT_SCALE

ROWS, COLUMNS = 40, 120
TIMEOUT_S = 10.0 * TIMEOUT_SCALE
CONTROL_C, CONTROL_D, ENTER = b"\x03", b"\x04", b"\r"


def redis_cli_path() -> str:
    return needs("redis-cli")


def start_redis_cli(
    server: Address, *options: str, columns: int = COLUMNS
) -> tuple[subprocess.Popen, int]:
    """Start redis-cli in a pseudo-terminal, and return its process and the terminal's master.

    `pty.fork` would be shorter, but it isn't safe in a process with threads.
    """
    master, slave = os.openpty()
    # Set the size first; otherwise redis-cli queries the terminal for the cursor position.
    termios.tcsetwinsize(slave, (ROWS, columns))
    # A terminal that a new session opens becomes its controlling one, so Ctrl-C sends SIGINT.
    shell = ["sh", "-c", 'exec "$@" <>"$0"', os.ttyname(slave)]
    process = subprocess.Popen(
        [*shell, redis_cli_path(), "-p", str(server.port), *options],
        stdout=slave,
        stderr=slave,
        env=os.environ | {"TERM": "xterm", "HOME": "/nonexistent", "LC_ALL": "C"},
        start_new_session=True,
    )
    os.close(slave)
    return process, master


class Terminal:
    """A context manager that runs redis-cli in a pseudo-terminal.

    Args:
        server: The server to connect to.
        options: The command-line arguments after the port.
    """

    def __init__(self, server: Address, *options: str) -> None:
        self._port = server.port
        self._process, self._fd = start_redis_cli(server, *options)
        self._output = b""
        self._search_from = 0

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._process.kill()
        self._process.wait()
        os.close(self._fd)

    def press(self, keys: bytes) -> None:
        """Send keystrokes."""
        os.write(self._fd, keys)

    def wait_for(self, pattern: bytes) -> None:
        """Wait until the output after the previous match matches a pattern.

        Args:
            pattern: A regular expression.
        """
        deadline = time.monotonic() + TIMEOUT_S
        while True:
            found = re.search(pattern, self._output[self._search_from :])
            if found is not None:
                self._search_from += found.end()
                return
            if time.monotonic() > deadline:
                pytest.fail(f"not shown: {pattern!r}; but: {self._output[self._search_from :]!r}")
            self._read(0.1)

    def wait_for_end(self) -> None:
        """Wait until the program exits."""
        deadline = time.monotonic() + TIMEOUT_S
        while time.monotonic() < deadline:
            self._read(0.02)
            if self._process.poll() is not None:
                while self._read(0):
                    pass
                return
        pytest.fail(f"still running; output: {self._output!r}")

    def enter(self, line: bytes) -> None:
        """Type a line, and wait for the next prompt."""
        self.press(line + ENTER)
        # The prompt is redrawn on every key, but only once after the reply.
        self.wait_for(re.escape(line) + rb"\r\x1b\[\d+C\r\n")
        self.wait_for(rb"(?:^|\n)[^\r\n]*> $")

    @property
    def output(self) -> bytes:
        """All output so far, with the port replaced by "<port>".

        It lacks the duration that redis-cli adds to a reply that took over half a second.
        """
        output = re.sub(rb"(?m)^\(\d+\.\d\ds\)\r\n", b"", self._output)
        return re.sub(rb"(?<!\d)%d(?!\d)" % self._port, b"<port>", output)  # not in a timestamp

    def _read(self, wait_s: float) -> bool:
        if not select.select([self._fd], [], [], wait_s)[0]:
            return False
        try:
            data = os.read(self._fd, 65536)
        except OSError as error:
            if error.errno != errno.EIO:  # the other side is closed
                raise
            return False
        self._output += data
        return bool(data)
