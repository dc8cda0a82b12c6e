"""One direction of a simulated TCP connection, from a write to the receiver's kernel.

This implements TCP's guarantee: bytes arrive in order and exactly once, or the connection breaks.
It also has TCP's limitation: a partitioned peer looks like a slow one until a timeout expires.

- At most `WINDOW_BYTES` that the receiving *program* has not read are in flight or in its kernel.
- A segment that meets a cut link or a powered-off host is lost. It and all later segments are
  retransmitted after 0.2 s, 0.4 s ... 120 s (RFC 6298, as in Linux), until it is delivered or about
  15 minutes have passed, when the connection fails with ETIMEDOUT.
- Acknowledgments are not separate messages, but a cut of the return link blocks them, which stalls
  a sender whose window is full.
"""

from __future__ import annotations

import errno
from collections import deque
from collections.abc import Callable
from typing import TYPE_CHECKING

from redislab.i18n.records import tr_record
from redislab.worlds.sim.faults import (
    RETRANSMISSION_DEADLINE_SECONDS,
    RETRANSMISSION_SECONDS_MAX,
    RETRANSMISSION_SECONDS_MIN,
)
from redislab.worlds.sim.journal import Segment, SegmentKind

if TYPE_CHECKING:
    from redislab.worlds.floating_ip import FloatingAddress
    from redislab.worlds.meter import Tap
    from redislab.worlds.sim.transport import SimTransport

# The most bytes per direction that can be sent but not yet read.
WINDOW_BYTES = 256 * 1024
# The maximum segment size: a long write arrives in pieces, as on a real network.
SEGMENT_BYTES_MAX = 64 * 1024


class Flow:
    """One direction of a connection, from a write to the receiver's kernel."""

    __slots__ = (
        "attempts",
        "floating",
        "is_request",
        "last_arrival",
        "link",
        "lost",
        "network",
        "number",
        "probes",
        "receiver",
        "sender",
        "sent",
        "silent_since",
        "tap",
        "unacknowledged",
        "unread",
    )

    def __init__(self, number: int, sender: SimTransport, receiver: SimTransport) -> None:
        self.network = sender.network
        self.number = number
        self.sender = sender
        self.receiver = receiver
        self.link = self.network.link(sender.host, receiver.host)
        # What counts a client's connection, and whether this is its direction to the node.
        self.tap: Tap | None = None
        self.is_request = False
        # The floating address that it is addressed to, if any.
        self.floating: FloatingAddress | None = None
        # Bytes sent that the receiving program has not read, as far as the sender knows.
        self.unread = 0
        self.last_arrival = 0.0
        self.sent = 0  # segments so far
        # The retransmission queue: lost segments and those written after them, in order.
        self.lost: deque[Segment] = deque()
        self.attempts = 0
        self.silent_since = 0.0
        # Bytes that were read while the return link was cut, and the number of window probes.
        self.unacknowledged = 0
        self.probes = 0

    def send(self, kind: SegmentKind, data: bytes) -> None:
        """Send a segment."""
        link = self.link
        segment = Segment(link.source.name, link.target.name, self.number, kind, data)
        segment.sent = self.network.loop._now
        segment.number = self.sent
        self.sent += 1
        link.packets += kind == "data"
        if self.tap is not None:
            if kind == "data":
                self.tap.feed(data, is_request=self.is_request)
            elif kind == "fin":
                self.tap.end(by_sender=self.is_request)
        self.unread += len(data)
        self.network.journal.record_segment(segment)
        if self.lost:
            self.lost.append(segment)
        else:
            self._transmit(segment)

    def reset(self) -> None:
        """Send RST, which is never retransmitted, and discard the retransmission queue."""
        link, loop = self.link, self.network.loop
        self.lost.clear()
        if self.tap is not None:
            self.tap.end(by_sender=self.is_request)
        segment = Segment(link.source.name, link.target.name, self.number, "rst", b"")
        segment.sent = loop._now
        self.network.journal.record_segment(segment)
        if link.is_cut or not link.source.up:
            segment.lost = 1
            return
        segment.cuts = link.cuts
        self._schedule(segment, self._reset_arrives)

    def acknowledge(self, size: int) -> None:
        """Open the sender's window by `size` bytes, which the receiving program has read.

        A blocked sender is notified when the acknowledgment arrives. Otherwise the window is
        updated immediately, which saves one event per message.
        """
        back, loop = self.receiver.flow.link, self.network.loop
        if back.is_cut:
            self.unacknowledged += size
            if not self.probes:
                self._probe_later(loop._now)
        elif self.sender.wants_window:
            arrival = loop._now + back.travel_seconds(loop._now, 0)
            loop.schedule(arrival, self._window_update, size)
        else:
            self.unread -= size

    def _probe_later(self, since: float) -> None:
        """Schedule a window probe with backoff, while acknowledgments are being lost."""
        loop = self.network.loop
        loop.schedule(loop._now + _timeout(self.probes), self._probe_window, since)
        self.probes += 1

    def _probe_window(self, since: float) -> None:
        """Retry a lost acknowledgment, or time out the connection if the cut lasts too long."""
        if self.sender.is_aborted:
            return
        if not self.receiver.flow.link.is_cut:
            size, self.unacknowledged, self.probes = self.unacknowledged, 0, 0
            self.acknowledge(size)
        elif self.network.loop._now - since >= RETRANSMISSION_DEADLINE_SECONDS:
            self.sender.fail(errno.ETIMEDOUT)
        else:
            self._probe_later(since)

    def _window_update(self, size: int) -> None:
        """Handle an acknowledgment at the sender, which frees `size` bytes of its window."""
        self.unread -= size
        self.sender.window_opened()

    def _transmit(self, segment: Segment) -> None:
        """Put a segment on the link, where a cut may lose it or a fault reset the connection."""
        link = self.link
        if self.floating is not None and self._is_misrouted(segment):
            return
        if link.is_cut:
            self._lose(segment)
            return
        if link.should_reset():
            segment.lost += 1
            detail = tr_record(
                "connection {number} to {host} broke", number=self.number, host=link.target.name
            )
            self.network.journal.event(link.source.name, "reset", detail)
            loop = self.network.loop
            loop.schedule(loop._now, self.sender.receive_reset, None)
            loop.schedule(loop._now, self.receiver.receive_reset, None)
            return
        segment.cuts = link.cuts
        self._schedule(segment, self._arrive)

    def _is_misrouted(self, segment: Segment) -> bool:
        """Return whether the floating address has left the connection's host, and handle it.

        The new holder does not know the connection, and answers with RST. A host that has released
        the address does not answer.
        """
        assert self.floating is not None, "only called for a floating address"
        holder = self.network.holder(self.floating, self.link.source)
        if holder is self.link.target:
            return False
        if holder is None:
            self._lose(segment)
            return True
        loop, sender = self.network.loop, self.sender.host
        forward, back = self.network.link(sender, holder), self.network.link(holder, sender)
        seconds = forward.travel_seconds(loop.now, len(segment.data)) + back.travel_seconds(
            loop.now, 0
        )
        segment.lost += 1
        loop.schedule(loop.now + seconds, self.sender.receive_reset, None)
        return True

    def _schedule(self, segment: Segment, arrive: Callable[[Segment], None]) -> None:
        """Schedule `arrive(segment)` after the link's transit time, preserving the order."""
        loop = self.network.loop
        now = loop._now
        arrival = now + self.link.travel_seconds(now, len(segment.data))
        # Jitter does not reorder: a byte that overtook another waits for it in the kernel.
        self.last_arrival = arrival = max(arrival, self.last_arrival)
        loop.schedule(arrival, arrive, segment)

    def _arrive(self, segment: Segment) -> None:
        """Deliver a segment to the receiver, or queue it for retransmission if it was lost."""
        link = self.link
        if link.is_cut or segment.cuts != link.cuts or not link.target.up or self.lost:
            self._lose(segment)
            return
        self.attempts = 0
        segment.delivered = self.network.loop._now
        self.receiver.receive_segment(segment)

    def _reset_arrives(self, segment: Segment) -> None:
        link = self.link
        if link.is_cut or segment.cuts != link.cuts or not link.target.up:
            segment.lost += 1
            return
        segment.delivered = self.network.loop._now
        self.receiver.receive_reset(None)

    def _lose(self, segment: Segment) -> None:
        """Queue an undelivered segment, and schedule its retransmission."""
        segment.lost += 1
        if self.sender.is_aborted:
            return
        if not self.lost:
            if not self.attempts:
                self.silent_since = self.network.loop._now
            self._schedule_retransmission()
        # A segment that was in flight at the cut goes before those that were never sent.
        index = len(self.lost)
        while index and self.lost[index - 1].number > segment.number:
            index -= 1
        self.lost.insert(index, segment)

    def _schedule_retransmission(self) -> None:
        loop = self.network.loop
        loop.schedule(loop._now + _timeout(self.attempts), self._retransmit, None)
        self.attempts += 1

    def _retransmit(self, _: object) -> None:
        if not self.lost or self.sender.is_aborted:
            self.lost.clear()
            return
        silent = self.network.loop._now - self.silent_since
        if silent >= RETRANSMISSION_DEADLINE_SECONDS:
            self.lost.clear()
            self.sender.fail(errno.ETIMEDOUT)
        elif self.floating is None and (self.link.is_cut or not self.link.target.up):
            self._schedule_retransmission()
        else:
            segments, self.lost = self.lost, deque()
            for segment in segments:
                self._transmit(segment)


def _timeout(attempts: int) -> float:
    """Return the retransmission timeout after the given number of attempts."""
    return min(RETRANSMISSION_SECONDS_MIN * 2.0 ** min(attempts, 20), RETRANSMISSION_SECONDS_MAX)
