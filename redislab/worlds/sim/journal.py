"""The journal of a simulation: its messages and events, with virtual timestamps.

All events are kept. The oldest messages are evicted once their number or total size exceeds the
journal's limits (by default `MESSAGES_MAX` and `BYTES_MAX`).

Space-time diagrams are drawn from the journal, and two runs with the same seed must produce it byte
for byte. A message is one segment of a connection: the data of one `write()`, split as required by
the receiver's window or `SEGMENT_BYTES_MAX` (see `flow.py`).
"""

import json
from collections import deque
from collections.abc import Callable, Iterator
from dataclasses import asdict, dataclass
from itertools import islice
from typing import Literal

from redislab.worlds.base import Event

SegmentKind = Literal["open", "data", "fin", "rst", "datagram"]

MESSAGES_MAX = 100_000
BYTES_MAX = 64 * 1024 * 1024


@dataclass(frozen=True, slots=True)
class Message:
    """One message on the network.

    Attributes:
        sent: The time at which it was sent, in seconds.
        delivered: The time at which it reached the receiving host; None if in flight or lost.
        source: The name of the sending host.
        target: The name of the receiving host.
        connection: The connection's number.
        kind: "open" (connection established), "data", "fin", "rst", or "datagram", which has no
            connection.
        data: The payload.
        lost: The number of times that it was lost.
    """

    sent: float
    delivered: float | None
    source: str
    target: str
    connection: int
    kind: SegmentKind
    data: bytes
    lost: int


class Segment:
    """The mutable, in-flight form of a `Message`."""

    __slots__ = (
        "connection",
        "cuts",
        "data",
        "delivered",
        "kind",
        "lost",
        "number",
        "sent",
        "source",
        "target",
    )

    def __init__(
        self, source: str, target: str, connection: int, kind: SegmentKind, data: bytes
    ) -> None:
        self.source = source
        self.target = target
        self.connection = connection
        self.kind = kind
        self.data = data
        self.sent = 0.0
        self.delivered: float | None = None
        self.lost = 0
        # The link's cut count when it was sent; if that changes in flight, the segment is lost.
        self.cuts = 0
        self.number = 0  # its sequence number within its direction of the connection

    def message(self) -> Message:
        """Return an immutable snapshot of the segment."""
        return Message(
            self.sent,
            self.delivered,
            self.source,
            self.target,
            self.connection,
            self.kind,
            self.data,
            self.lost,
        )


class Journal:
    """Messages and events in chronological order.

    Args:
        clock: Returns the virtual time.
        messages_max: The maximum number of recent messages to keep; None keeps all.
        bytes_max: The maximum total size of those messages; None keeps all.
    """

    def __init__(
        self,
        clock: Callable[[], float],
        messages_max: int | None = MESSAGES_MAX,
        bytes_max: int | None = BYTES_MAX,
    ) -> None:
        self._clock = clock
        self._messages_max = messages_max if messages_max is not None else float("inf")
        self._bytes_max = bytes_max if bytes_max is not None else float("inf")
        self._segments: deque[Segment] = deque()
        self._bytes_held = 0
        self.messages_forgotten = 0
        # Each with the number of messages that were sent before it.
        self._events: list[tuple[int, Event]] = []

    def __len__(self) -> int:
        return len(self._segments) + len(self._events)

    def __iter__(self) -> Iterator[Message | Event]:
        events = deque(self._events)
        for sent, segment in enumerate(self._segments, self.messages_forgotten):
            while events and events[0][0] <= sent:
                yield events.popleft()[1]
            yield segment.message()
        for _, event in events:
            yield event

    def __repr__(self) -> str:
        forgotten = f", {self.messages_forgotten} forgotten" if self.messages_forgotten else ""
        messages, events = len(self._segments), len(self._events)
        return f"<Journal of {messages} messages{forgotten} and {events} events>"

    @property
    def messages(self) -> list[Message]:
        """The messages, in the order in which they were sent."""
        return [segment.message() for segment in self._segments]

    @property
    def events(self) -> list[Event]:
        """The events, in the order in which they happened."""
        return [event for _, event in self._events]

    def segments_since(self, position: int) -> tuple[list[Segment], int]:
        """Read the messages incrementally, without copying the older ones.

        Args:
            position: 0, or the position that the previous call returned.

        Returns:
            The segments sent since then, except evicted ones, and the new position. A segment's
            `delivered` and `lost` keep changing while it is in flight.
        """
        total = self.messages_forgotten + len(self._segments)
        return list(islice(reversed(self._segments), total - position))[::-1], total

    def event(self, node: str, kind: str, detail: str = "") -> None:
        """Record an event at the current time."""
        sent = self.messages_forgotten + len(self._segments)
        self._events.append((sent, Event(self._clock(), node, kind, detail)))

    def record_segment(self, segment: Segment) -> None:
        """Record a sent segment. Its delivery status is read from it later."""
        self._segments.append(segment)
        self._bytes_held += len(segment.data)
        if len(self._segments) > self._messages_max or self._bytes_held > self._bytes_max:
            self._evict_oldest()

    def to_json(self) -> str:
        """Serialize the journal as a JSON array, one entry per line, with bytes as Latin-1."""
        lines = []
        for entry in self:
            fields = asdict(entry)
            if isinstance(entry, Message):
                fields["data"] = entry.data.decode("latin-1")
            lines.append(json.dumps(fields, separators=(",", ":")))
        return "[" + ",\n".join(lines) + "]"

    def _evict_oldest(self) -> None:
        """Drop the oldest tenth of the messages. Events are few, so they are all kept."""
        messages, size = 0.9 * self._messages_max, 0.9 * self._bytes_max
        while len(self._segments) > max(1, messages) or (
            self._bytes_held > size and len(self._segments) > 1
        ):
            self._bytes_held -= len(self._segments.popleft().data)
            self.messages_forgotten += 1
