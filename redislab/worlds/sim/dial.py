"""Open a TCP connection on the simulated network: the equivalent of connect().

It follows Linux: a SYN that finds no listener is answered with RST (connection refused). A SYN that
is lost, or dropped by a full backlog, is retransmitted after 1, 3, 7 ... seconds, and connect()
times out after 127 seconds.
"""

from __future__ import annotations

import asyncio
import errno
from collections.abc import Callable
from contextvars import copy_context
from typing import TYPE_CHECKING, Any

from redislab.worlds.sim.errors import os_error
from redislab.worlds.sim.faults import CONNECT_TIMEOUT_SECONDS, SYN_SECONDS
from redislab.worlds.sim.transport import SimTransport, connect_pair

if TYPE_CHECKING:
    from redislab.worlds.sim.hosts import Host, Process
    from redislab.worlds.sim.network import Address, Network


class ConnectAttempt:
    """One connect() call, which retransmits SYN until it is answered or times out."""

    def __init__(self, network: Network, process: Process, local: Address, remote: Address) -> None:
        self.network = network
        self.loop = network.loop
        self.process = process
        # The connection's callbacks run in the caller's context.
        self.context = copy_context()
        self.local = local
        self.remote = remote
        self.floating = network.floating(remote)
        self._set_target(network.owner(remote, process))
        self.future: asyncio.Future[SimTransport] = self.loop.create_future()
        self.finished = False
        self.began = self.loop.now
        self.timer: asyncio.TimerHandle | None = None

    def start(self) -> None:
        """Send the first SYN; each SYN schedules the next."""
        self.forward.packets += 1
        self._send_syn(0)
        self.network.meter.add(self.process.host.name, self.target.name, "connection")

    def cancel(self) -> None:
        """Abandon the attempt, and abort the connection if it is already established."""
        if not self.finished:
            self._finish()
        elif self.future.done() and not self.future.cancelled() and not self.future.exception():
            self.future.result().abort()

    def _set_target(self, target: Host) -> None:
        """Direct further SYNs to the given host."""
        self.target = target
        self.forward = self.network.link(self.process.host, target)
        self.back = self.network.link(target, self.process.host)

    def _finish(self) -> None:
        """Mark the attempt as finished and cancel its timer."""
        self.finished = True
        if self.timer is not None:
            self.timer.cancel()

    def _send_syn(self, attempt: int) -> None:
        if self.finished or self.process.state == "dead":
            return
        if attempt + 1 < len(SYN_SECONDS):
            later = self.began + SYN_SECONDS[attempt + 1]
            self.timer = self.loop.kernel_timer(later, self._send_syn, attempt + 1)
        else:
            later = self.began + CONNECT_TIMEOUT_SECONDS
            self.timer = self.loop.kernel_timer(later, self._time_out, None)
        if self.floating is not None:
            holder = self.network.holder(self.floating, self.process.host)
            if holder is None:
                return
            self._set_target(holder)
        if not self.forward.is_cut and self.network.has_route(self.process.host, self.remote):
            now = self.loop.now
            arrival = now + self.forward.travel_seconds(now, 0)
            self.loop.schedule(arrival, self._syn_arrives, self.forward.cuts)

    def _syn_arrives(self, cuts: int) -> None:
        """Handle a SYN at the target host, whose kernel answers if the return link is up."""
        if self.forward.is_cut or cuts != self.forward.cuts or not self.target.up or self.finished:
            return
        listener = self.network.listener(self.remote, self.target)
        if listener is not None and len(listener.queue) >= listener.backlog:
            return
        if self.back.is_cut:
            return
        now = self.loop.now
        arrival = now + self.back.travel_seconds(now, 0)
        answer: Callable[[Any], object] = (
            self._on_refused if listener is None else self._syn_ack_arrives
        )
        self.loop.schedule(arrival, answer, self.back.cuts)

    def _on_refused(self, cuts: int) -> None:
        if self._reply_is_delivered(cuts):
            self.network.meter.add(self.process.host.name, self.target.name, "refused connection")
            self._fail(ConnectionRefusedError, errno.ECONNREFUSED)

    def _syn_ack_arrives(self, cuts: int) -> None:
        """Establish the connection on this side; the peer follows when the ACK arrives."""
        if not self._reply_is_delivered(cuts):
            return
        self._finish()
        transport = connect_pair(self.network, self.process, self.target, self.local, self.remote)
        transport.set_owner(self.process, self.context)
        transport.flow.floating = self.floating
        self.future.set_result(transport)

    def _reply_is_delivered(self, cuts: int) -> bool:
        """Return whether the reply to a SYN gets through uncut, and the caller still awaits it."""
        return not (self.finished or self.back.is_cut or cuts != self.back.cuts) and (
            not self.future.done() and self.process.state != "dead"
        )

    def _time_out(self, _: object) -> None:
        if not self.finished and not self.future.done():
            self._fail(TimeoutError, errno.ETIMEDOUT)

    def _fail(self, kind: type[OSError], code: int) -> None:
        """End the attempt with an OSError, and release its local port."""
        self._finish()
        self.network.release_port(self.local)
        self.future.set_exception(os_error(kind, code, f"Connect call failed {self.remote!r}"))
