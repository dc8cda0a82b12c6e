"""A client session: route requests to their keys' servers and return the replies in order.

This file is the hot path. A single plain request with nothing ahead of it, the most common case,
takes the fast path: its bytes go straight to the server and the reply straight back. Otherwise a
chunk of requests is split as a whole, and each server is sent its own requests unchanged and in one
piece. At the end of the loop iteration, each connection's pending requests or replies go out in a
single write. Memory is bounded: reading pauses for a client that has too much in flight or does not
read its replies, and a client with too much unread output is disconnected. Follows
`src/nc_client.c`, `src/nc_request.c` and `src/nc_response.c` of twemproxy 0.5.0.
"""

from __future__ import annotations

import asyncio
import traceback
from collections import deque
from collections.abc import Sequence
from enum import IntEnum
from itertools import repeat
from typing import TYPE_CHECKING, Final, cast

from redislab.ring.proxy import refusals
from redislab.ring.proxy.batches import Batch, Failure, Split
from redislab.ring.proxy.commands import NO_KEY, Command, find, keys
from redislab.ring.proxy.requests import BrokenError, Request, RequestReader, cut, glued
from redislab.ring.proxy.servers import Connection
from redislab.ring.proxy.strings import CRLF

if TYPE_CHECKING:
    from redislab.ring.proxy.plain import Aim
    from redislab.ring.proxy.pool import Pool

# The window limits a client's requests in flight (plus one chunk). It starts small because reply
# sizes are unknown, and grows with each flush while the client keeps up. It shrinks when the client
# reads slowly, because replies then pile up.
WINDOW: Final = 512
FIRST_WINDOW: Final = 64
WINDOW_STEP: Final = 8
SLOW_WINDOW: Final = 16
# The bytes of input processed per request of the window before yielding to other clients.
REQUEST_BYTES: Final = 32
# The limit on a client's requests in flight, in bytes.
UNDER_WAY_BYTES: Final = 1024 * 1024
# Unsent output above the first limit pauses reading; above the second, the client is disconnected.
SLOW_READER_BYTES: Final = 64 * 1024
UNREAD_BYTES: Final = 256 * 1024 * 1024
_PONG: Final = b"+PONG"
_OK: Final = b"+OK"
_WRONG_PASSWORD: Final = b"-ERR invalid password"
_NO_PASSWORD: Final = b"-ERR Client sent AUTH, but no password is set"
_NOT_AUTHENTICATED: Final = b"-NOAUTH Authentication required"


class Stage(IntEnum):
    """The lifecycle state of a client connection, which only moves forward."""

    ASKING = 0  # requests are read and answered
    ENDED = 1  # half-closed: answer the requests received so far, then close
    QUIT = 2  # like EOF, but ignore any input after the QUIT
    GONE = 3  # closed by either side: no more reading or writing


class Way(IntEnum):
    """The state that decides whether a client's next request can take the fast path."""

    FREE = 0  # nothing in flight: one plain request may take the fast path
    ALONE = 1  # one fast-path request is in flight, and nothing else
    QUEUED = 2  # slow path: requests in flight are in `batches`, and one may be partly read


# Module-level aliases, because an enum attribute lookup costs more than the comparison.
ASKING, ENDED, QUIT, GONE = Stage
FREE, ALONE, QUEUED = Way


class Session(asyncio.Protocol):
    """A client's connection to a pool.

    Attributes:
        pool: The pool that the client is connected to.
        flush_scheduled: Whether the session is registered in the write batch.
        batches: The requests whose replies have not been written yet, oldest first.
        authenticated: Whether the client may send commands. Always true without `redis_auth`.
    """

    def __init__(self, pool: Pool) -> None:
        self.pool = pool
        self.touched = False
        self.batches: deque[Batch] = deque()
        self.authenticated = not pool.config.redis_auth
        self._reader = RequestReader(pool.goes, pool.fits)
        self._under_way = 0  # bytes of the requests in `batches`
        self._asked = 0  # number of requests in `batches`
        self._window = FIRST_WINDOW
        self._rest = b""  # input received but not yet processed
        self._is_paused = self._is_slow = False
        self._stage = ASKING
        self._is_faulty = False  # disconnected because of a client error
        self._way = FREE if self.authenticated else QUEUED
        # The batch that represents the fast-path request once other requests queue behind it.
        self._first: Batch | None = None
        # With several connections per server: the one that the requests in flight were sent on.
        self._used: dict[int, Connection] = {}

    # -- the connection ------------------------------------------------------------------------

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        """Register the client with the pool, which may reject it if there are too many."""
        self._transport = cast("asyncio.Transport", transport)
        self._transport.set_write_buffer_limits(high=SLOW_READER_BYTES)
        self.pool.came(self, self._transport)

    def connection_lost(self, exc: Exception | None) -> None:
        """Unregister the client; replies to its pending requests are discarded."""
        self._forget()
        self._rest = b""
        self.pool.left(self, failed=self._is_faulty or exc is not None)

    def _forget(self) -> None:
        """Mark the session as closed and drop its pending requests."""
        self._stage = GONE
        self._way = QUEUED
        self._first = None
        self.batches.clear()

    def eof_received(self) -> bool:
        """Handle a half-close: keep the connection open until the pending replies are written."""
        self._leave_short_way()
        self._stage = max(self._stage, ENDED)
        return bool(self.batches or self._rest)

    def pause_writing(self) -> None:
        """Shrink the window, because the client is reading its replies too slowly."""
        self._is_slow = True
        self._leave_short_way()
        self._window = SLOW_WINDOW

    def resume_writing(self) -> None:
        """Resume reading, because the client has caught up."""
        self._is_slow = False
        if self._is_paused:
            self.pool.loop.call_soon(self._go_on)

    def close(self) -> None:
        """Abort the connection immediately."""
        self._forget()
        self._transport.abort()

    # -- requests ----------------------------------------------------------------------------

    def data_received(self, data: bytes) -> None:
        """Handle client input, using the fast path if it is a single plain request.

        A fast-path request has no batch. The session itself waits for the reply and receives it
        through `answer`.
        """
        if self._way is FREE:
            pool = self.pool
            index = pool.routes.of_chunk(data)
            if index is not None:
                self._way = ALONE
                connection = pool.only[index] or self._connection(index)
                connection.waiting.append((self, 0))
                connection.unsent.append(data)
                if not connection.touched:
                    connection.touch()
                return
        self._leave_short_way()
        self._receive(data)

    def _leave_short_way(self) -> None:
        """Switch to the slow path, moving any fast-path request in flight into a batch."""
        if self._way is ALONE:
            self._first = Batch(self, 1, 0)
            self.batches.append(self._first)
            self._asked += 1
        self._way = QUEUED

    def _receive(self, data: bytes) -> None:
        """Process client input on the slow path, at most one window's worth at a time."""
        if self._stage >= QUIT:
            return
        if self._rest:
            self._rest += data
            return
        most = self._window * REQUEST_BYTES
        if len(data) > most and not self._reader.unfinished:
            at = data.rfind(b"\r\n*", 0, most) + 2  # split before a request if possible
            if at > 1:
                self._rest = data[at:]
                data = data[:at]
        self._take(data)
        if self._rest or self._is_full:
            self._pause()

    @property
    def _is_full(self) -> bool:
        """Whether the client has reached its limit of requests in flight, or reads too slowly."""
        return self._is_slow or self._asked > self._window or self._under_way > UNDER_WAY_BYTES

    def _pause(self) -> None:
        """Pause reading from the client."""
        if self._stage < GONE:
            self._transport.pause_reading()
            self._is_paused = True
            if self._rest and not self._is_full:
                self.pool.loop.call_soon(self._go_on)

    def _go_on(self) -> None:
        """Resume reading, unless too much is still in flight."""
        if self._stage is GONE or not self._is_paused or self._is_full:
            return
        self._is_paused = False
        rest, self._rest = self._rest, b""
        self._transport.resume_reading()
        if rest:
            self._receive(rest)

    def _take(self, data: bytes) -> None:
        """Dispatch a chunk's complete, well-formed requests, then pass the rest to the parser."""
        pieces = [] if self._reader.unfinished else cut(data)
        if pieces:
            aims = self.pool.routes.aims(pieces)
            rest = glued(pieces[len(aims) :]) if len(aims) < len(pieces) else b""
            self._run(aims, pieces, len(data) - len(rest))
            if not rest or self._stage >= QUIT:
                return
            data = rest
        try:
            parsed = self._reader.feed(data)
        except BrokenError as broken:
            self._run_parsed(broken.before, len(data))
            if self._stage >= QUIT:
                return
            if broken.refused:
                self.pool.refused(broken.refused)
            self._hang_up()
        else:
            self._run_parsed(parsed, len(data))

    def _run_parsed(self, parsed: list[Request], size: int) -> None:
        """Dispatch the requests from the slower incremental parser."""
        self._run([words for words, _ in parsed], [raw[1:-2] for _, raw in parsed], size)

    def _run(self, aims: Sequence[Aim], pieces: list[bytes], size: int) -> None:
        """Send requests to their keys' servers, in order.

        Args:
            aims: For each request, its server index or its arguments.
            pieces: The bytes of each request, in the format of `split_requests`.
            size: The total size of the requests in bytes.
        """
        if not aims:
            return
        if self._used and not self.batches:
            self._used.clear()
        batch = Batch(self, len(aims), size)
        self.batches.append(batch)
        self._under_way += size
        self._asked += len(aims)
        groups: dict[int, tuple[list[int], list[bytes]]] = {}
        for place, aim in enumerate(aims):
            if isinstance(aim, int):
                if not self.authenticated:
                    batch.answer(place, _NOT_AUTHENTICATED)
                    continue
                group = groups.get(aim)
                if group is None:
                    groups[aim] = ([place], [pieces[place]])
                else:
                    group[0].append(place)
                    group[1].append(pieces[place])
                continue
            # Other requests may go to any server, so send the earlier requests first.
            self._send(groups, batch)
            groups = {}
            if not self._run_other(aim, pieces[place], batch, place):
                return
        self._send(groups, batch)

    def _send(self, groups: dict[int, tuple[list[int], list[bytes]]], batch: Batch) -> None:
        """Queue requests on their servers' connections.

        Args:
            groups: By server index, the requests' positions in the batch and their bytes.
            batch: The batch that contains the requests.
        """
        only = self.pool.only
        for index, (places, pieces) in groups.items():
            connection = only[index] or self._connection(index)
            connection.waiting.extend(zip(repeat(batch), places))
            connection.unsent.append(glued(pieces))
            if not connection.touched:
                connection.touch()

    def _connection(self, index: int) -> Connection:
        """Pick a connection to a server, keeping the same one while requests are in flight."""
        if self._way is ALONE:  # nothing else is in flight
            self._used.clear()
        connection = self._used.get(index)
        if connection is None or connection.shard is not self.pool.shards[index]:
            connection = self._used[index] = self.pool.shards[index].next_connection()
        return connection

    # -- requests that are not plain -------------------------------------------------------------

    def _run_other(self, words: list[bytes], piece: bytes, batch: Batch, place: int) -> bool:
        """Handle a request that is not a plain one.

        Args:
            words: The request's arguments.
            piece: The request's bytes, in the format of `split_requests`.
            batch: The batch that contains the request.
            place: The request's position in the batch.

        Returns:
            Whether to continue with the following requests.
        """
        pool = self.pool
        command = find(words)
        if command is None or any(len(key) > pool.key_max for key in keys(command, words)):
            if pool.config.explain_refusals:
                why = (
                    refusals.why(words)
                    if command is None
                    else refusals.too_long(words, pool.key_max)
                )
                batch.answer(place, b"-" + why.encode())
                return True
            pool.refused(words[0])
            self._hang_up()
            return False
        if command.name == b"quit":
            self._end_at(batch, place)
            return False
        if command.name == b"auth":
            batch.answer(place, self._authenticate(words[1]))
        elif not self.authenticated:
            batch.answer(place, _NOT_AUTHENTICATED)
        elif command.how == "answer":
            batch.answer(place, _PONG)
        elif command.how == "split" and len(words) > 1 + command.step:
            self._split(command, words, batch, place)
        else:
            self._forward(words[command.key] if command.key else NO_KEY, piece, batch, place)
        return True

    def _forward(self, key: bytes, piece: bytes, batch: Batch, place: int) -> None:
        """Send a request to a key's server."""
        try:
            index = self.pool.index_of(key)
        except LookupError:
            self.pool.nobody(batch, place)
            return
        self._send({index: ([place], [piece])}, batch)

    def _split(self, command: Command, words: list[bytes], batch: Batch, place: int) -> None:
        """Split a multi-key request and send each server its fragment."""
        pool = self.pool
        try:
            targets = [pool.index_of(key) for key in words[1 :: command.step]]
        except LookupError:
            pool.nobody(batch, place)
            return
        split = Split(command, words, batch, place, targets)
        pool.fragments += len(split.parts)
        for number, (index, part) in enumerate(split.parts):
            connection = pool.only[index] or self._connection(index)
            connection.send(part, split, number)

    def _authenticate(self, password: bytes) -> bytes:
        wanted = self.pool.config.redis_auth
        if not wanted:
            return _NO_PASSWORD
        self.authenticated = password == wanted
        return _OK if self.authenticated else _WRONG_PASSWORD

    def _end_at(self, batch: Batch, place: int) -> None:
        """Handle QUIT: drop the requests from this position on, then close the connection."""
        left = len(batch.replies) - place
        del batch.replies[place:]
        batch.missing -= left
        batch.count -= left
        self._asked -= left
        self._stage = QUIT
        self._rest = b""
        batch.touch()

    def _hang_up(self) -> None:
        """Close the connection and count it as a client error."""
        self._is_faulty = True
        self.close()

    # -- replies -----------------------------------------------------------------------------

    def answer(self, place: int, reply: bytes) -> None:
        """Deliver the reply to the fast-path request, whose position is always 0."""
        if self._way is ALONE:
            self._way = FREE
            try:
                self._transport.write(reply + CRLF)
            except Exception:
                self.give_up()
        elif self._first is not None:
            first, self._first = self._first, None
            first.answer(place, reply)

    def fail(self, place: int, failure: Failure) -> None:
        """Deliver a proxy error for the fast-path request, and count a forwarding error."""
        self.pool.forward_errors += 1
        self.answer(place, failure)

    def give_up(self) -> None:
        """Log an unexpected exception (a bug or MemoryError) and close only this session."""
        self.pool.log.problem(traceback.format_exc())
        self.close()

    def flush(self) -> None:
        """Write the replies that are ready, up to the first missing one."""
        self.touched = False
        if self._stage is GONE:
            return
        batches = self.batches
        out: list[bytes] = []
        while batches:
            batch = batches[0]
            if batch.missing:
                _take_first(batch, out)
                break
            batches.popleft()
            self._under_way -= batch.size
            self._asked -= batch.count
            out += batch.replies[batch.written :] if batch.written else batch.replies  # type: ignore[arg-type]
        if out:
            if self._is_slow and self._transport.get_write_buffer_size() > UNREAD_BYTES:
                self.pool.log.notice("a client leaves too much unread, and is hung up on")
                self._hang_up()
                return
            self._transport.write(b"%b\r\n" % CRLF.join(out))
        self._flushed()

    def _flushed(self) -> None:
        """Close the connection if it is finished; otherwise grow the window and resume reading."""
        if self._stage is not ASKING:
            if not self.batches and not self._rest:
                self._transport.close()
        elif not self._is_slow:
            if self._window < WINDOW:
                self._window = min(self._window + WINDOW_STEP, WINDOW)
            if self._is_paused:
                self._go_on()
            elif self.authenticated and not self.batches and not self._reader.unfinished:
                self._way = FREE


def _take_first(batch: Batch, out: list[bytes]) -> None:
    """Move a batch's replies to `out`, up to the first missing one."""
    replies = batch.replies
    at = batch.written
    while (reply := replies[at]) is not None:
        out.append(reply)
        replies[at] = b""  # release the memory
        at += 1
    batch.written = at
