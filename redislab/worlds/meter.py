"""Count what clients send to each node and what they get back, in any world.

The counts only grow, so a fault's share is the difference between two copies. Parsing takes time,
so nothing is counted until someone turns the meter on.
"""

from collections import Counter
from collections.abc import Callable
from typing import Literal, NamedTuple

from redislab.wire.replies import ReplyParser
from redislab.wire.requests import ProtocolError, RequestParser

Sender = Literal["client", "proxy"]
Kind = Literal[
    "command",
    "error",
    "message",
    "connection",
    "refused connection",
    "broken",
    "interrupted",
    "closed",
    "waiting",
]

WAITING, SUBSCRIBED = "WAITING", "SUBSCRIBED"

_DETAIL_BYTES_MAX = 32


class Item(NamedTuple):
    """One thing that is counted.

    Attributes:
        sender: Who has opened the connection. A proxy's connections carry its clients' commands.
        node: Where it leads.
        kind: What has happened. A connection is "broken" by the node, and "closed" by the sender.
            A sender is "interrupted" if it uses a broken one. A "message" is data for a subscriber.
        detail: The name of a command, or the code of an error. A broken or waiting connection has
            `WAITING` or `SUBSCRIBED` if it was.
    """

    sender: Sender
    node: str
    kind: Kind
    detail: str = ""


class Meter:
    """A world's counts.

    Args:
        sender_of: Returns what a host is, or None if its traffic isn't the clients'.

    Attributes:
        is_on: Whether it counts.
        counts: The counts so far. Another thread may be adding to them, so use `read`.
        taps: The taps of the open connections that have sent something.
        scripts: Set it to a list to collect the scripts that clients send. Redis can't list them.
    """

    def __init__(self, sender_of: Callable[[str], Sender | None] = lambda _host: None) -> None:
        self.is_on = False
        self.counts: dict[Item, int] = {}
        self.taps: dict[Tap, None] = {}
        self.scripts: list[bytes] | None = None
        self._sender_of = sender_of

    def read(self) -> Counter[Item]:
        """Return a copy of the counts."""
        return Counter(self.counts.copy())

    def waiting(self) -> Counter[Item]:
        """Return the connections that are now waiting for a reply, or are subscribed."""
        items = (tap.as_waiting() for tap in self.taps.copy())
        return Counter(item for item in items if item.detail)

    def tap(self, host: str, node: str) -> Tap | None:
        """Return the tap for a connection from a host to a node, or None if it doesn't count."""
        sender = self._sender_of(host)
        return Tap(self, sender, node) if sender and host != node else None

    def add(self, host: str, node: str, kind: Kind) -> None:
        """Count something that has happened without an open connection."""
        if self.is_on and (tap := self.tap(host, node)):
            tap.add(kind)

    def add_refusal(self, host: str, node: str) -> None:
        """Count a connection to a dead node, which no tap has seen."""
        self.add(host, node, "connection")
        self.add(host, node, "refused connection")


class Tap:
    """Reads one connection. The meter may be turned on in the middle of a message."""

    def __init__(self, meter: Meter, sender: Sender, node: str) -> None:
        self._meter, self._sender, self._node = meter, sender, node
        self._requests: RequestParser | None = None
        self._replies: ReplyParser | None = None
        self._has_ended = self._is_waiting = False
        self._last_request = b""

    def add(self, kind: Kind, detail: bytes = b"") -> None:
        """Count one thing."""
        if self._meter.is_on:
            text = detail[:_DETAIL_BYTES_MAX].decode(errors="replace").upper()
            item, counts = Item(self._sender, self._node, kind, text), self._meter.counts
            counts[item] = counts.get(item, 0) + 1

    def feed(self, data: bytes, *, is_request: bool) -> None:
        """Count the commands in the sender's data, or the errors in the node's."""
        self._is_waiting = is_request
        if is_request:
            if self._has_ended:
                self.add("interrupted")
            if not (self._last_request or self._has_ended):
                self._meter.taps[self] = None
            self._last_request = data[:_DETAIL_BYTES_MAX]
        scripts = self._meter.scripts
        if not self._meter.is_on and (scripts is None or not is_request):
            if is_request:
                self._requests = None  # it would wait for the data that it misses now
            return
        try:
            if is_request:
                self._requests = self._requests or RequestParser()
                for words in self._requests.feed(data):
                    self.add("command", words[0])
                    if scripts is not None:
                        scripts += _scripts_in(words)
            else:
                if self._state() == SUBSCRIBED:
                    self.add("message")
                self._replies = self._replies or ReplyParser()
                for reply in self._replies.feed(data):
                    if reply.is_error:
                        self.add("error", (reply.text or b"").partition(b" ")[0])
        except ProtocolError, ValueError, RecursionError:
            self._requests = self._replies = None

    def end(self, *, by_sender: bool) -> None:
        """Count the end of the connection, for the side that was first."""
        if self._has_ended:
            return
        self._has_ended = True
        self._meter.taps.pop(self, None)
        if by_sender:
            self.add("closed")
        else:
            self.add("broken", self._state().encode())

    def as_waiting(self) -> Item:
        """Describe what the connection is waiting for; the detail is "" if it is idle."""
        return Item(self._sender, self._node, "waiting", self._state())

    def _state(self) -> str:
        if b"SUBSCRIBE\r\n" in self._last_request.upper():
            return SUBSCRIBED
        return WAITING * self._is_waiting


def _scripts_in(words: list[bytes]) -> list[bytes]:
    """Return the script that a command puts into a server's cache, if there is one."""
    name = words[0].upper()
    if name == b"SCRIPT" and b"".join(words[1:2]).upper() == b"LOAD":
        return words[2:3]
    return words[1:2] if name in {b"EVAL", b"EVAL_RO"} else []
