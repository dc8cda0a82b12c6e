"""Differential harness: run a replication scenario on real Redis and on redislab, and compare.

A scenario is a function that takes a `ServerGroup`. It starts servers, sends commands and records
notes; `compare_both` runs it against both implementations and diffs the notes. Values that vary
between runs are normalized: ports become server names, and replication IDs are numbered in order of
appearance.
"""

import difflib
import re
import shlex
import tempfile
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager, ExitStack, contextmanager
from pathlib import Path
from typing import Any

from redislab.wire.replies import Reply
from tests.differential.harness import show
from tests.servers import HOST, Address, Wire, our_server, real_server
from tests.waiting import until

# The timeout for a condition that a scenario waits for.
WAIT_S = 20.0
# No periodic PINGs, so that only the scenario adds to the stream.
QUIET_OPTIONS = ("--repl-diskless-sync-delay", "0", "--repl-ping-replica-period", "3600")
_HEX_ID_PATTERN = re.compile(r"\b(?!0{39})[0-9a-fA-F]{39,40}\b")
_CLIENT_INFO_PATTERN = re.compile(r"id=\d+ addr=\S+ .* resp=\d")
# Patterns and replacements that mask values that vary between runs.
_NORMALIZATIONS = (
    (re.compile(r"lag=[0-2]\b"), "lag=soon"),
    (re.compile(r"(master_last_io_seconds_ago|master_sync_last_io_seconds_ago):[0-4]\b"), r"\1:s"),
    (re.compile(r"(master_link_down_since_seconds):[0-4]\b"), r"\1:soon"),
    (re.compile(r"(pid|Killing process) \d+"), r"\1 N"),
    (re.compile(r"receiving \d+ bytes"), "receiving N bytes"),
    (re.compile(r"RDB age \d+"), "RDB age N"),
    (re.compile(r"when created [0-9.]+ Mb"), "when created N Mb"),
    (re.compile(r"(\$EOF:|master_sync_perc:)\S+"), r"\1x"),
)
_LOG_LINE = re.compile(r"^\d+:(\w) \d+ \w+ \d+ [\d:.]+ ([.\-*#]) (.*)$")
# Log lines to ignore: those of forked children and of startup, and those that redislab logs at a
# different point because it keeps the old data until the new data is loaded (see `payload.py`).
_IGNORED_LOG_LINES = re.compile(
    r"^C .*|.*(Flushing old data|Discarding previously|overcommit|WARNING|Server initialized).*"
)


class ServerGroup:
    """A group of servers of one implementation, with the observations recorded about them.

    Attributes:
        notes: The normalized observations.
        servers: The server addresses by name.
    """

    def __init__(self, kind: str, stack: ExitStack) -> None:
        self._make = real_server if kind == "real" else our_server
        self._stack = stack
        self._folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        self._logs: dict[str, int] = {}
        self._ids: dict[str, str] = {}
        self.notes: list[str] = []
        self.servers: dict[str, Address] = {}
        self._wires: dict[str, Wire] = {}

    # -- servers ---------------------------------------------------------------------------------

    def start(self, name: str, *options: str) -> None:
        """Start a server."""
        folder = self._folder / name
        folder.mkdir()
        path_options = ("--dir", str(folder), "--logfile", str(folder / "log"))
        self.servers[name] = self._stack.enter_context(
            self._make(*QUIET_OPTIONS, *path_options, *options)
        )
        self._logs[name] = 0

    def start_replica(self, name: str, of: str, *options: str) -> None:
        """Start a replica of another server, and wait until its link is up."""
        self.start(name, "--replicaof", f"{HOST} {self.servers[of].port}", *options)
        self.until_linked(name)

    def folder(self, name: str) -> Path:
        """Return a server's data directory."""
        return self._folder / name

    def wire(self, name: str, protocol: int = 2) -> Wire:
        """Open a new connection to a server."""
        return self._stack.enter_context(Wire(self.servers[name], protocol))

    def query(self, name: str, line: str) -> Reply:
        """Send a command over a cached connection, without recording the reply."""
        wire = self._wires.get(name)
        if wire is None:
            wire = self._wires[name] = self.wire(name)
        return wire.call(*self._words(line))

    def call(self, name: str, line: str) -> Reply:
        """Send a command and record its reply."""
        reply = self.query(name, line)
        self.note(f"{name}> {line}: {show(reply)}")
        return reply

    def _words(self, line: str) -> list[bytes]:
        """Split a command line into arguments, replacing `@name` with that server's port."""
        words = shlex.split(line)
        return [
            b"%d" % self.servers[word[1:]].port if word[1:] in self.servers else word.encode()
            for word in words
        ]

    # -- ordering events -------------------------------------------------------------------------

    @contextmanager
    def cron_paused(self, name: str) -> Iterator[None]:
        """Suspend a server's periodic tasks, such as reconnecting and reaping a fork child."""
        self._configure(name, "DEBUG PAUSE-CRON 1")
        try:
            yield
        finally:
            self._configure(name, "DEBUG PAUSE-CRON 0")

    @contextmanager
    def slow_snapshots(self, name: str) -> Iterator[None]:
        """Make snapshots take ten seconds per key.

        Redis's fork child keeps the delay after the block, so its snapshot has to be aborted.
        """
        self._configure(name, "CONFIG SET rdb-key-save-delay 10000000")
        try:
            yield
        finally:
            self._configure(name, "CONFIG SET rdb-key-save-delay 0")

    def snapshot_held(self, name: str) -> AbstractContextManager[None]:
        """Keep a disk snapshot in progress until the block ends, and then let it finish.

        For Redis it is in progress until the cron reaps the child; redislab has no child.
        """
        return self.cron_paused(name) if self._make is real_server else self.slow_snapshots(name)

    def _configure(self, name: str, line: str) -> None:
        reply = self.query(name, line)
        assert reply.text == b"OK", f"{name}> {line}: {show(reply)}"

    # -- waiting ---------------------------------------------------------------------------------

    def until(self, condition: Callable[[], Any], message: str) -> None:
        """Wait until a condition is true."""
        until(condition, lambda: "\n".join([message, *self.notes]), WAIT_S)

    def until_logged(self, name: str, text: str, times: int = 1) -> None:
        """Wait for a text in the log lines that have been neither recorded nor skipped."""
        self.until(
            lambda: sum(text in line for line in self.read_log(name)[self._logs[name] :]) >= times,
            f"{name} did not log {text!r}",
        )

    def until_linked(self, *names: str) -> None:
        """Wait until the master links of these replicas are up."""
        for name in names:
            self.until(
                lambda name=name: self.field(name, "master_link_status") == "up",
                f"{name} has no link",
            )

    def until_online(self, master: str, index: int = 0) -> None:
        """Wait until a master reports a replica as online."""
        slave = f"slave{index}"
        self.until(lambda: "state=online" in self.field(master, slave), f"{slave} is not online")

    def until_same(self, field: str, *names: str) -> None:
        """Wait until the servers report the same value for an INFO field."""
        self.until(
            lambda: len({self.field(name, field) for name in names}) == 1,
            f"{names} differ in {field}",
        )

    def until_same_offset(self, *names: str) -> None:
        """Wait until the servers have the same replication offset."""
        self.until_same("master_repl_offset", *names)

    def field(self, name: str, field: str) -> str:
        """Return a field of a server's INFO, or an empty string if it is missing."""
        text = (self.query(name, "INFO everything").text or b"").decode()
        found = re.search(rf"^{field}:(.*?)\r$", text, re.MULTILINE)
        return "" if found is None else found[1]

    def until_acknowledged(self, name: str) -> None:
        """Wait until all replicas of a server are online and have acknowledged its offset."""

        def replicas_caught_up() -> bool:
            text = (self.query(name, "INFO replication").text or b"").decode()
            end = re.search(r"(?m)^master_repl_offset:(\d+)", text)
            replicas = re.findall(r"(?m)^slave\d+:.*,state=(\w+),offset=(\d+),", text)
            return end is not None and all(each == ("online", end[1]) for each in replicas)

        self.until(replicas_caught_up, f"a replica of {name} does not acknowledge")

    # -- notes -----------------------------------------------------------------------------------

    def note(self, text: str) -> None:
        """Record an observation in normalized form."""
        self.notes.append(self._normalize(text))

    def note_info(self, *names: str, acknowledged: bool = True) -> None:
        """Record the servers' INFO replication and ROLE.

        Replicas send an ACK once per second, so this waits for it first, unless `acknowledged` is
        false because the scenario has a replica that never sends one.
        """
        for name in names:
            if acknowledged:
                self.until_acknowledged(name)
            text = (self.query(name, "INFO replication").text or b"").decode()
            self.note(f"{name}: {text}")
            self.call(name, "ROLE")

    def note_log(self, *names: str, only: str = "") -> None:
        """Record the log lines since the last call that match the pattern `only`."""
        for name in names:
            lines = self.read_log(name)
            for line in lines[self._logs[name] :]:
                found = _LOG_LINE.match(line)
                if found is None or _IGNORED_LOG_LINES.match(f"{found[1]} {found[3]}"):
                    continue
                if re.search(only, found[3]):
                    self.note(f"{name} log {found[2]} {found[3]}")
            self._logs[name] = len(lines)

    def skip_log(self, *names: str) -> None:
        """Skip everything that the servers have logged so far."""
        for name in names:
            self._logs[name] = len(self.read_log(name))

    def read_log(self, name: str) -> list[str]:
        """Return all lines of a server's log."""
        return (self.folder(name) / "log").read_text().splitlines()

    def _normalize(self, text: str) -> str:
        text = _CLIENT_INFO_PATTERN.sub("<client>", text)
        text = text.replace(str(self._folder), "<folder>")
        for found in _HEX_ID_PATTERN.findall(text):
            self._ids.setdefault(found, f"id-{len(self._ids) + 1}")
        text = _HEX_ID_PATTERN.sub(lambda found: self._ids[found[0]], text)
        for pattern, replacement in _NORMALIZATIONS:
            text = pattern.sub(replacement, text)
        # Ports come last, because a size or a process ID can happen to equal one.
        for name, address in self.servers.items():
            text = re.sub(rf"\b{address.port}\b", f"@{name}", text)
        return text


@contextmanager
def server_group(kind: str) -> Iterator[ServerGroup]:
    """Provide a `ServerGroup` of one kind, "real" or "ours", for the duration of the block."""
    with ExitStack() as stack:
        yield ServerGroup(kind, stack)


def compare_both(scenario: Callable[[ServerGroup], None]) -> None:
    """Run a scenario concurrently on real Redis and on redislab, and compare the notes."""

    def run_scenario(kind: str) -> list[str]:
        with server_group(kind) as group:
            scenario(group)
            return [line for note in group.notes for line in note.splitlines()]

    with ThreadPoolExecutor(2) as pool:
        real, ours = pool.map(run_scenario, ("real", "ours"))
    differences = list(difflib.unified_diff(real, ours, "real", "ours", lineterm="", n=2))
    assert not differences, "\n".join(differences)
