"""The proxy's request batches, which put the servers' replies back into the client's request order.

A `Batch` holds the requests from one chunk of client input, with a reply slot for each. Different
servers reply in any order. The server connection records each request's position in the batch, so
the reply lands in the right slot, and the client is sent the leading run of filled slots. A request
that is split across servers is a `SplitRequest`: a batch with one slot per fragment, which fills a
single slot of its parent batch.
"""

from __future__ import annotations

import errno
import os
from typing import TYPE_CHECKING, Final

from redislab.ring.proxy.commands import Command
from redislab.wire.resp import request

if TYPE_CHECKING:
    from redislab.ring.proxy.session import Session

_CRLF: Final = b"\r\n"


class ProxyErrorReply(bytes):
    """The proxy's own error reply to a request that no server answered, without the CRLF."""

    __slots__ = ()

    @classmethod
    def from_errno(cls, number: int) -> ProxyErrorReply:
        """Build the reply for an errno value; 0 means an unknown error."""
        return cls(b"-ERR " + (os.strerror(number).encode() if number else b"unknown"))


_UNKNOWN_ERROR_REPLY: Final = ProxyErrorReply.from_errno(0)
# The reply when the replies to a split request cannot be merged.
EINVAL_REPLY: Final = ProxyErrorReply.from_errno(errno.EINVAL)


class Batch:
    """A group of one client's requests and their replies.

    Attributes:
        session: The client's session.
        replies: Each reply without its final CRLF, or None if it has not arrived.
        count, missing: The number of requests, and the number still without a reply.
        written: The number of replies already written to the client.
        size: The total size of the requests in bytes.
    """

    __slots__ = ("count", "missing", "replies", "session", "size", "written")

    def __init__(self, session: Session, count: int, size: int) -> None:
        self.session = session
        self.replies: list[bytes | None] = [None] * count
        self.count = self.missing = count
        self.written = 0
        self.size = size

    def answer(self, position: int, reply: bytes) -> None:
        """Store the reply to the request at `position`."""
        self.replies[position] = reply
        self.missing -= 1
        self.on_reply()

    def fail(self, position: int, failure: ProxyErrorReply) -> None:
        """Store a proxy error as the reply, and count a forwarding error."""
        self.session.pool.forward_errors += 1
        self.answer(position, failure)

    def on_reply(self) -> None:
        """Schedule the session's replies to be written at the end of this loop iteration."""
        session = self.session
        if not session.flush_scheduled:
            session.flush_scheduled = True
            session.pool.write_batch.sessions.append(session)
            session.pool.write_batch.schedule()


class SplitRequest(Batch):
    """A multi-key request that is split into one fragment per server.

    Args:
        command: The command's spec.
        words: The request's arguments, including the command name.
        parent: The batch that contains the request.
        position: The request's position in `parent`.
        targets: The server index of each key.

    Attributes:
        parts: The fragments, as pairs of server index and encoded request.
        targets: For each key, the index of its fragment in `parts`.
    """

    __slots__ = ("command", "parent", "parts", "position", "targets")

    def __init__(
        self, command: Command, words: list[bytes], parent: Batch, position: int, targets: list[int]
    ) -> None:
        # Sort by server index, the order in which twemproxy sends fragments.
        servers = sorted(set(targets))
        super().__init__(parent.session, len(servers), 0)
        self.command = command
        self.parent = parent
        self.position = position
        part_indexes = {server: number for number, server in enumerate(servers)}
        self.targets = [part_indexes[target] for target in targets]
        step = command.step
        part_words = [[command.name] for _ in servers]
        for at, number in enumerate(self.targets):
            part_words[number] += words[1 + at * step : 1 + (at + 1) * step]
        self.parts = list(zip(servers, map(request, part_words), strict=True))

    def fail(self, position: int, failure: ProxyErrorReply) -> None:
        """Store a proxy error for a fragment; only the whole request counts as an error."""
        self.answer(position, failure)

    def on_reply(self) -> None:
        """Answer the parent batch once the last fragment's reply has arrived."""
        if self.missing:
            return
        joined = self._merge_replies()
        if isinstance(joined, ProxyErrorReply):
            self.parent.fail(self.position, joined)
        else:
            self.parent.answer(self.position, joined)

    def _merge_replies(self) -> bytes:
        replies = [reply or b"" for reply in self.replies]
        join = self.command.join
        # An error reply from a server is not a proxy failure, so the client gets the generic
        # INVALID.
        errors = [
            reply if isinstance(reply, ProxyErrorReply) else EINVAL_REPLY
            for reply in replies
            if reply[:1] == b"-"
        ]
        if errors:
            return next(
                (each for each in errors if each != _UNKNOWN_ERROR_REPLY), _UNKNOWN_ERROR_REPLY
            )
        if join == "ok":
            return b"+OK" if all(reply == b"+OK" for reply in replies) else EINVAL_REPLY
        if join == "sum":
            if not all(reply[:1] == b":" and reply[1:].isdigit() for reply in replies):
                return EINVAL_REPLY
            return b":%d" % sum(int(reply[1:]) for reply in replies)
        values = [_array_elements(reply) for reply in replies]
        expected_counts = [0] * len(values)
        for target in self.targets:
            expected_counts[target] += 1
        if [len(each) for each in values] != expected_counts:
            return EINVAL_REPLY
        iterators = [iter(each) for each in values]
        return _CRLF.join([b"*%d" % len(self.targets), *(next(iterators[t]) for t in self.targets)])


def _array_elements(reply: bytes) -> list[bytes]:
    """Return an array's encoded bulk strings without their final CRLF; [] for other replies."""
    if reply[:1] != b"*":
        return []
    values = []
    position = reply.find(_CRLF) + 2
    while 1 < position < len(reply):
        end = reply.find(_CRLF, position)
        if reply[position : position + 1] != b"$":
            return []
        if end < 0:  # only a final null has no CRLF left
            values.append(reply[position:])
            break
        length = int(reply[position + 1 : end])
        if length >= 0:
            end += 2 + length
        values.append(reply[position:end])
        position = end + 2
    return values
