"""Interactive redis-cli sessions with a lab's nodes, recorded in the lab's scenario.

Unlike `lab.cli`, a session keeps its connection, so MULTI, SELECT, AUTH and WAIT work. Sending a
command never waits: the reply arrives while the lab runs. A command is recorded as a "cli" action
whose "b" is the host that holds the connection, as in a "say" action. Ctrl-C is the line "^C".

A command that prints as it goes, such as MONITOR, is a *stream*. It runs until it ends or is
interrupted, while later commands run beside it, as if in another terminal.
"""

from __future__ import annotations

import asyncio
import math
from collections import deque
from collections.abc import Callable
from contextlib import AbstractContextManager, nullcontext, suppress
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from redislab import unmocked
from redislab.i18n import tr
from redislab.labs.prompt.line import CliError, error_line, parse_line
from redislab.labs.prompt.resp_client import CliConnection, cli_connection
from redislab.worlds.base import CLIENT

if TYPE_CHECKING:
    from redislab.labs.lab import Lab
    from redislab.labs.scenarios.actions import Action

TRANSCRIPT_ENTRIES_MAX = 40
REPLY_CHARACTERS_MAX = 100_000
STREAM_CHARACTERS_MAX = 20_000  # a stream keeps its latest lines
STREAMS_MAX = 4
INTERRUPT = "^C"
"""The line for Ctrl-C. It may be followed by the line of the command to stop."""
# A replay in another world can get ahead of a reply, which must not count as an interruption.
GRACE_SECONDS = 0.25
_NOTIFY_SECONDS = 0.2  # the most often that a stream's output is announced
_DELIVERY_SECONDS = 0.01  # how much later than its reply a command may show up in a stream
# After these, a connection carries the replication stream, which is not made of replies.
_REPLICATION_COMMANDS = frozenset({"SYNC", "PSYNC"})
_FAILURE_PREFIXES = ("(error)", "Error:", "Could not connect", "Invalid argument")


@dataclass
class CliEntry:
    """One command of a session.

    Attributes:
        node: The node that the command was sent to.
        line: The command line.
        reply: What redis-cli has printed; None while the command waits for its reply.
        is_streaming: Whether the command has printed something and is still running.
        ends_with_latest: Whether the reply grew over time, like a log, so its end matters most.
        was_interrupted: Whether it was given up before any reply, so it may or may not have run.
    """

    node: str
    line: str
    reply: str | None = None
    is_streaming: bool = False
    ends_with_latest: bool = False
    was_interrupted: bool = False

    @property
    def has_succeeded(self) -> bool:
        """Whether the node has replied, and not with an error."""
        return self.reply is not None and not (self.failed or self.was_interrupted)

    @property
    def failed(self) -> bool:
        """Whether the reply is an error, from the node or from the connection."""
        return (self.reply or "").startswith(_FAILURE_PREFIXES)


@dataclass
class _Job:
    """A command that was sent. `has_replied` is set once it has ended or begun to stream."""

    entry: CliEntry
    task: asyncio.Task[None] = field(init=False)
    has_replied: asyncio.Event = field(default_factory=asyncio.Event)


def is_session_command(action: Action) -> bool:
    """Return whether a recorded action is a command of a session."""
    return action.do == "cli" and action.b == CLIENT


class CliSessions:
    """A lab's sessions, one for each node, and their common transcript.

    Attributes:
        transcript: The latest commands, oldest first.
        listeners: Called after output has arrived, on the lab's event loop.
    """

    def __init__(self, lab: Lab) -> None:
        self._lab = lab
        self.transcript: deque[CliEntry] = deque(maxlen=TRANSCRIPT_ENTRIES_MAX)
        self.listeners: list[Callable[[], object]] = []
        self._connections: dict[str, CliConnection] = {}
        self._latest: dict[str, _Job] = {}
        self._streams: list[_Job] = []
        self._notification: asyncio.TimerHandle | None = None
        self._closer: asyncio.Task[None] | None = None

    @classmethod
    def of(cls, lab: Lab) -> CliSessions:
        """Return a lab's sessions, creating them on first use."""
        sessions: CliSessions = lab._attachment(cls, lab)
        return sessions

    @property
    def entries(self) -> list[CliEntry]:
        """The transcript, after any streams that are older than it."""
        recent = list(self.transcript)
        streams = [job.entry for job in list(self._streams)]
        return [x for x in streams if not any(x is entry for entry in recent)] + recent

    def send(self, node: str, line: str) -> CliEntry:
        """Send a command without waiting. This interrupts one that still waits for its reply.

        The session itself answers "^C", "clear" and "log".

        Raises:
            KeyError: The lab has no such node.
        """
        handle, entry = self._lab.find(node), CliEntry(node, line)
        if node not in self._connections:
            self._connections[node] = cli_connection(self._lab, handle)
            self._connections[node].timeout_s = None
        with self._recording(node, line):
            if command_words(line) == ("LOG", ""):
                entry.reply, entry.ends_with_latest = self._log(node), True
            elif command_words(line) == ("CLEAR", ""):
                entry.reply = ""  # the front end hides what came before
            elif line.partition(" ")[0] == INTERRUPT:
                self._lab.run(self._interrupt(entry))
            else:
                self._lab.run(self._start(entry))
                return entry
            self.transcript.append(entry)
        return entry

    def wait(self, node: str, seconds: float) -> None:
        """Run the lab until a node has replied, but at most for some seconds."""
        last = next((x for x in reversed(list(self.transcript)) if x.node == node), None)
        if (job := self._latest.get(node)) is not None and job.entry is last:
            self._lab.run(self._wait(job, seconds))

    def finish(self) -> str:
        """Wait briefly for outstanding replies, and return the transcript as text."""
        for job in self._latest.values():
            self._lab.run(self._wait(job, GRACE_SECONDS))
        missing = tr("(no reply)")
        return "\n".join(
            f"{entry.node}> {entry.line}\n{missing if entry.reply is None else entry.reply}"
            for entry in self.entries
        )

    async def _start(self, entry: CliEntry) -> None:
        if self._closer is None and self._lab.world != "sim":  # its sockets close with its world
            self._closer = asyncio.create_task(_close_when_canceled(self._connections))
        if (previous := self._latest.get(entry.node)) and previous.entry.reply is None:
            await _wait_for_reply(previous, GRACE_SECONDS)
            if previous.entry.reply is None:
                await self._stop(previous)
        self.transcript.append(entry)
        job = self._latest[entry.node] = _Job(entry)
        job.task = asyncio.create_task(self._execute(job))

    async def _wait(self, job: _Job, seconds: float) -> None:
        await _wait_for_reply(job, seconds)
        if self._streams:
            await unmocked.asyncio_sleep(_DELIVERY_SECONDS)

    async def _interrupt(self, entry: CliEntry) -> None:
        """Stop the node's newest unfinished command, or the one that the entry names."""
        named = entry.line.removeprefix(INTERRUPT).strip()
        entry.reply = ""
        for job in (self._latest.get(entry.node), *reversed(self._streams)):
            if job is None or job.task.done() or job.entry.node != entry.node:
                continue
            if named in {"", job.entry.line}:
                await self._stop(job)
                return

    async def _stop(self, job: _Job) -> None:
        if job.entry.is_streaming:
            self._print(job, INTERRUPT)
        else:
            job.entry.reply = tr("(interrupted; the connection was closed)")
            job.entry.was_interrupted = True
        job.task.cancel()
        await asyncio.wait([job.task])
        job.has_replied.set()

    async def _execute(self, job: _Job) -> None:
        entry, connection = job.entry, self._connections[job.entry.node]
        try:
            reply = await connection.run_line(entry.line, lambda text: self._print(job, text))
        except ValueError:
            reply = error_line(tr("the node sent something that is not a reply"))
        finally:
            entry.is_streaming = False
            self._streams = [other for other in self._streams if other is not job]
        if entry.reply is not None:
            entry.reply = _latest_lines(f"{entry.reply}\n{reply}" if reply else entry.reply)
        elif len(reply) > REPLY_CHARACTERS_MAX:
            cut = tr("(only the first {count:,} characters are shown)", count=REPLY_CHARACTERS_MAX)
            entry.reply = f"{reply[:REPLY_CHARACTERS_MAX]}\n{cut}"
        else:
            entry.reply = reply
        if reply == "OK" and (seconds := _client_pause_seconds(entry.line)):
            self._lab._observer.note_pause(entry.node, seconds)
        if command_words(entry.line)[0] in _REPLICATION_COMMANDS and not entry.failed:
            await connection.close()
            note = tr("(this prompt does not show replication; the connection was closed)")
            job.entry.was_interrupted = True
            entry.reply += f"\n{note}"
        job.has_replied.set()
        self._notify()

    def _print(self, job: _Job, text: str) -> None:
        """Add output to a running command, which makes it a stream."""
        entry = job.entry
        if entry.reply is None:
            if len(self._streams) >= STREAMS_MAX:
                problem = tr(
                    "{count} commands are running; stop one with Ctrl-C", count=STREAMS_MAX
                )
                raise CliError(error_line(problem))
            entry.is_streaming = entry.ends_with_latest = True
            self._streams.append(job)
            job.has_replied.set()
        entry.reply = _latest_lines(text if entry.reply is None else f"{entry.reply}\n{text}")
        if self._notification is None:
            loop = asyncio.get_running_loop()
            self._notification = loop.call_later(_NOTIFY_SECONDS, self._notify)

    def _notify(self) -> None:
        if self._notification is not None:
            self._notification.cancel()
            self._notification = None
        for listener in list(self.listeners):
            listener()

    def _recording(self, node: str, line: str) -> AbstractContextManager[None]:
        if self._lab._is_attached:  # it has no scenario
            return nullcontext()
        return self._lab._recorder.before("cli", node, b=CLIENT, options={"command": line})

    def _log(self, node: str) -> str:
        text = self._lab.log(node).rstrip()
        return _latest_lines(text, REPLY_CHARACTERS_MAX) or tr("(the log is empty)")


async def _wait_for_reply(job: _Job, seconds: float) -> None:
    with suppress(TimeoutError):
        await asyncio.wait_for(job.has_replied.wait(), seconds)


def _latest_lines(text: str, characters_max: int = STREAM_CHARACTERS_MAX) -> str:
    """Return the end of a text, in whole lines unless the last one alone is too long."""
    if len(text) <= characters_max:
        return text
    end = text[-characters_max:]
    whole_lines = end.partition("\n")[2]
    return "\n".join([tr("(earlier lines are not shown)"), whole_lines or end])


async def _close_when_canceled(connections: dict[str, CliConnection]) -> None:
    """Close connections together with their lab, which cancels its tasks when it closes."""
    try:
        await unmocked.asyncio_sleep(math.inf)
    finally:
        for connection in connections.values():
            await connection.close()


def _client_pause_seconds(line: str) -> float:
    """Return for how long a command makes its server ignore all clients, in seconds."""
    match [word.upper() for word in request_words(line)]:
        case [b"CLIENT", b"PAUSE", ms] | [b"CLIENT", b"PAUSE", ms, b"ALL"] if ms.isdigit():
            return int(ms) / 1000
    return 0.0


def request_words(line: str) -> list[bytes]:
    """Return a line's command or mode, without the options before it; [] if it is invalid."""
    try:
        parsed = parse_line(line)
    except CliError:
        return []
    return parsed.command or parsed.mode


def command_words(line: str) -> tuple[str, str]:
    """Return the command and the subcommand of a line in upper case; "" for a missing one."""
    words = [*request_words(line), b"", b""]
    return words[0].decode(errors="replace").upper(), words[1].decode(errors="replace").upper()
