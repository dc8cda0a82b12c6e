"""A CPU cost model for simulations in which a server can be busy.

By default a command takes no virtual time, so a simulated server is never slow. With `Work`, a node
has a single thread, like Redis. It serves connections in the order in which their data arrived: it
reads one, runs its commands, replies and moves on to the next, while the others wait.

The fixed costs are assumptions, and any published result must say so. Their defaults are
tuned so that a GET load matches two redis-benchmark runs on a small machine: 52,110 requests per
second with 3-byte values, and 42,955 with 2,048-byte values. Neither run used pipelining, so the
split between read cost and command cost is a guess.

With `element_scale`, a command also costs time for the elements that it touches, returns or frees,
and so do expiry and eviction. Those costs were measured on real Redis (`redislab.server.costs`). A
command takes effect at once, but the node reads and sends nothing until its time has passed.

A node's timers (its cron) are not delayed, and cost nothing else.
"""

from __future__ import annotations

import math
from dataclasses import dataclass, fields
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from redislab.worlds.sim.hosts import Process
    from redislab.worlds.sim.loop import SimLoop
    from redislab.worlds.sim.transport import SimTransport


@dataclass(frozen=True, slots=True, kw_only=True)
class Work:
    """The CPU cost of serving requests, in virtual seconds.

    Attributes:
        read_seconds: The cost per read and reply on a connection: the wakeup and the system calls.
        command_seconds: The cost per command.
        byte_seconds: The cost per byte received or sent.
        element_scale: With 1, commands also take as long as on real Redis for the elements that
            they handle, and SLOWLOG reports it. With 100, each element or key counts as 100, so
            that a small data set stalls a node like a large one. With 0, elements are free.

    Raises ValueError for a negative cost, or an `element_scale` that is not finite.
    """

    read_seconds: float = 17.9e-6
    command_seconds: float = 1.2e-6
    byte_seconds: float = 2e-9
    element_scale: float = 0.0

    def __post_init__(self) -> None:
        for option in fields(self):
            if getattr(self, option.name) < 0:
                raise ValueError(f"{option.name} cannot be negative: {getattr(self, option.name)}")
        if not math.isfinite(self.element_scale):
            raise ValueError(f"element_scale must be finite, not {self.element_scale}")

    def request_seconds(self, data: bytes) -> float:
        """Return the cost of reading `data` and running the commands in it."""
        return (
            self.read_seconds
            + self.command_seconds * count_commands(data)
            + self.byte_seconds * len(data)
        )

    def reply_seconds(self, written: int) -> float:
        """Return the cost of writing `written` bytes of replies."""
        return self.byte_seconds * written


def count_commands(data: bytes) -> int:
    """Estimate the number of RESP arrays or inline commands in a read; at least one."""
    if data[:1] == b"*":
        return data.count(b"\r\n*") + 1
    return max(data.count(b"\n"), 1)


class Worker:
    """The single thread of a simulated process, with its queue of readable connections."""

    __slots__ = (
        "_busy_until",
        "_deferred_request",
        "_held",
        "_loop",
        "_process",
        "_waiting",
        "_work",
        "busy",
    )

    def __init__(self, work: Work, process: Process, loop: SimLoop) -> None:
        self._work = work
        self._process = process
        self._loop = loop
        # A dict used as an ordered set.
        self._waiting: dict[SimTransport, None] = {}
        self._deferred_request: tuple[SimTransport, bytes] | None = None
        # The end of the work that the node has been charged for, and the output that waits for it.
        self._busy_until = -math.inf
        self._held: dict[SimTransport, None] = {}
        self.busy = False

    @property
    def now(self) -> float:
        """The time that the thread has reached, which is ahead of the loop's after `spend`."""
        return max(self._loop.now, self._busy_until)

    def spend(self, seconds: float) -> None:
        """Keep the thread busy for some more seconds."""
        self._busy_until = self.now + seconds

    def hold(self, transport: SimTransport) -> bool:
        """Return whether a connection must wait before it sends, and if so, wake it later."""
        if self._busy_until <= self._loop.now:
            return False
        if not self._held:
            self._loop.schedule(self._busy_until, self._release_output, None)
        self._held[transport] = None
        return True

    def enqueue(self, transport: SimTransport) -> None:
        """Queue a connection that has data to read."""
        self._waiting.setdefault(transport)
        if not self.busy:
            self._serve_next()

    def resume(self) -> None:
        """Finish the request that was in progress when the process was paused."""
        self._release_output(None)
        if self._deferred_request is not None:
            served, self._deferred_request = self._deferred_request, None
            self._finish_request(served)

    def _serve_next(self) -> None:
        """Read the next queued request, and schedule its execution after its CPU cost."""
        self.busy = False
        while self._waiting and not self._process.suspended:
            transport = next(iter(self._waiting))
            del self._waiting[transport]
            data = transport.read_pending()
            if data:
                self.busy = True
                done = self.now + self._work.request_seconds(data)
                self._loop.schedule(done, self._finish_request, (transport, data))
                return

    def _finish_request(self, served: tuple[SimTransport, bytes]) -> None:
        """Run a request whose CPU time has passed, or defer it if the process is paused."""
        if self._process.state == "dead":
            return
        if self._process.suspended:
            self._deferred_request = served
            return
        transport, data = served
        written = transport.feed(data)
        transport.drain()  # data that arrived meanwhile goes to the back of the queue
        done = self.now + self._work.reply_seconds(written)
        self._loop.schedule(done, self._on_reply_written, None)

    def _release_output(self, _: object) -> None:
        """Send the output that was held; a paused process does so when it resumes."""
        if not self._process.suspended:
            held, self._held = self._held, {}
            for transport in held:
                transport.window_opened()

    def _on_reply_written(self, _: object) -> None:
        self._serve_next()
