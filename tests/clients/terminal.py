"""Run redis-cli in a pseudo-terminal and capture its screen output."""

import contextlib
import errno
import fcntl
import os
import pty
import re
import select
import signal
import struct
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


class Terminal:
    """A context manager that runs redis-cli in a pseudo-terminal.

    Args:
        server: The server to connect to.
        options: The command-line arguments after the port.
    """

    def __init__(self, server: Address, *options: str) -> None:
        argv = [redis_cli_path(), "-p", str(server.port), *options]
        self._port = server.port
        self.pid, self._fd = pty.fork()
        if self.pid == 0:
            # Set the size first; otherwise redis-cli queries the terminal for the cursor position.
            size = struct.pack("HHHH", ROWS, COLUMNS, 0, 0)
            fcntl.ioctl(0, termios.TIOCSWINSZ, size)
            os.environ.update(TERM="xterm", HOME="/nonexistent", LC_ALL="C")
            os.execv(argv[0], argv)
        self._output = b""
        self._search_from = 0

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        with contextlib.suppress(ProcessLookupError):
            os.kill(self.pid, signal.SIGKILL)
        with contextlib.suppress(ChildProcessError):
            os.waitpid(self.pid, 0)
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
            if os.waitpid(self.pid, os.WNOHANG)[0]:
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
