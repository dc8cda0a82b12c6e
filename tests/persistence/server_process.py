"""Start, stop and restart redislab or real Redis as a process with its own data directory.

Either kind of server can then read the files that the other one wrote.
"""

import contextlib
import re
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import Literal

import pytest

from redislab.wire.replies import Reply
from tests.prerequisites import needs
from tests.servers import HOST, Wire, free_port
from tests.waiting import TIMEOUT_SCALE, until

ServerKind = Literal["ours", "real"]
SERVER_KINDS: tuple[ServerKind, ...] = ("ours", "real")
START_TIMEOUT_S = 60.0  # on a busy machine
# A killed Redis child writes its last log line in pieces, which its parent's lines may interleave
# with.
_SIGNAL_HANDLER_FRAGMENT = re.compile(
    r"^\d+:signal-handler \((?:\d+\) )?(?=\d+:[A-Z] )", re.MULTILINE
)
_LOG_LINE_PATTERN = re.compile(r"^\d+:([A-Z]) \d+ \w+ \d+ \d\d:\d\d:\d\d\.\d{3} ([.\-*#]) (.*)$")


@dataclass(frozen=True)
class Address:
    """The host and port that `Wire` needs."""

    port: int
    host: str = HOST


@dataclass
class Server:
    """A server process and its data directory.

    Attributes:
        options: Command-line options besides the port and the directory.
    """

    kind: ServerKind
    folder: Path
    options: list[str] = field(default_factory=list)
    port: int = 0
    process: subprocess.Popen[bytes] | None = None

    @property
    def log_path(self) -> Path:
        return self.folder / "server.log"

    def launch(self) -> subprocess.Popen[bytes]:
        """Start the process, without waiting for anything."""
        self.port = free_port()
        argv = (
            [needs("redis-server")]
            if self.kind == "real"
            else [sys.executable, "-m", "redislab", "server"]
        )
        argv += ["--port", str(self.port), "--enable-debug-command", "yes", *self.options]
        with self.log_path.open("ab") as sink:
            self.process = subprocess.Popen(argv, cwd=self.folder, stdout=sink, stderr=sink)
        return self.process

    def start(self) -> Server:
        """Start the server and wait until it answers PING."""
        process = self.launch()
        deadline = time.monotonic() + START_TIMEOUT_S * TIMEOUT_SCALE
        while time.monotonic() < deadline and process.poll() is None:
            with contextlib.suppress(OSError, ConnectionError), self.connect() as wire:
                if wire.call(b"PING").text == b"PONG":
                    return self
            time.sleep(0.02)
        code = process.poll()
        self.kill()
        pytest.fail(f"{self.kind} did not start (exit code {code}):\n{self.log()}")

    def run_until_exit(self) -> int:
        """Start the server, wait for it to exit by itself, and return its exit code."""
        process = self.launch()
        try:
            return process.wait(START_TIMEOUT_S)
        except subprocess.TimeoutExpired:
            self.kill()
            pytest.fail(f"{self.kind} did not exit:\n{self.log()}")

    def stop(self, number: int = signal.SIGTERM) -> int:
        """Stop the server gracefully with a signal and return its exit code."""
        assert self.process is not None
        self.process.send_signal(number)
        return self.process.wait(START_TIMEOUT_S)

    def kill(self) -> None:
        """Kill the server with SIGKILL."""
        if self.process is not None and self.process.poll() is None:
            self.process.kill()
            self.process.wait()

    def connect(self, timeout_s: float = 20.0) -> Wire:
        return Wire(Address(self.port), timeout_s=timeout_s)  # type: ignore[arg-type]

    def call(self, *words: str | bytes) -> Reply:
        """Send one request on a new connection."""
        with self.connect() as wire:
            return wire.call(*(w if isinstance(w, bytes) else w.encode() for w in words))

    def text(self, *words: str | bytes) -> str:
        """Send one request and return the text of its reply."""
        return (self.call(*words).text or b"").decode("utf-8", "replace")

    def info(self, name: str) -> str:
        """One field of INFO."""
        for line in self.text("INFO", "everything").splitlines():
            key, _, value = line.partition(":")
            if key == name:
                return value
        raise KeyError(name)

    def wait_for(self, name: str, value: str, timeout_s: float = 20.0) -> None:
        """Wait until a field of INFO has a value."""
        until(
            lambda: self.info(name) == value,
            lambda: f"{name} is {self.info(name)}, never {value}",
            timeout_s,
        )

    def debug_digest(self) -> str:
        return self.text("DEBUG", "DIGEST")

    def log(self) -> str:
        return self.log_path.read_text(errors="replace")

    def lines(self) -> list[str]:
        """The log without times and process ids: role, level and message of each line."""
        found = []
        for line in _SIGNAL_HANDLER_FRAGMENT.sub("", self.log()).splitlines():
            match = _LOG_LINE_PATTERN.match(line)
            found.append("{} {} {}".format(*match.groups()) if match else line)
        return found


@contextlib.contextmanager
def server(kind: ServerKind, folder: Path, *options: str) -> Iterator[Server]:
    """Yield a server that is not started yet, and kill it when the block ends."""
    folder.mkdir(parents=True, exist_ok=True)
    instance = Server(kind, folder, list(options))
    try:
        yield instance
    finally:
        instance.kill()
