"""`Session`: the asyncio protocol that parses a client's requests, runs them and replies.

This is the hot path. Each chunk from the socket is parsed at once, its commands run in order, and
their replies go out in one write. That is why pipelining pays off, and why a request costs at most
two system calls. For a client in no special state (`Client.plain`), data commands
(`Node.quick_commands`) skip the checks in `dispatch`; they cannot change that state, so nothing is
rechecked between them. All other requests go through `dispatch`. A single, unpipelined data command
also skips the setup of the batch loop.

Follows `readQueryFromClient` and `processInputBuffer` in `src/networking.c` of Redis 7.0.
"""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, cast

from redislab.engine.errors import CommandError
from redislab.server.clients.client import Client
from redislab.server.clients.limits import REPLY_BUFFER_BYTES
from redislab.server.dispatch import dispatch
from redislab.server.eviction import (
    SMALL_REPLY_BYTES,
    UNBOUNDED_GROWTH_COMMANDS,
    extra_growth,
    growth_bound,
)
from redislab.wire.requests import ProtocolError, RequestParser
from redislab.wire.resp import error

if TYPE_CHECKING:
    from redislab.server.commands import Command
    from redislab.server.node import Node

# The input processed per loop iteration before other clients get a turn.
READ_CHUNK_BYTES = 64 * 1024
# Output buffer limits are checked above this much unsent data (see Node.check_output).
SLOW_READER_BYTES = 16 * 1024


class Session(asyncio.Protocol):
    """A client's connection."""

    def __init__(self, node: Node) -> None:
        self.node = node
        self.parser = RequestParser(node.config.proto_max_bulk_len)
        # Replies of the commands being run; None between chunks.
        self.out: list[bytes] | None = None
        # The size and number of those replies counted so far; only tracked under a limit.
        self.reply_bytes = self._replies_counted = 0
        # Commands received while the client was blocked or paused, and their approximate size.
        self.pending: list[list[bytes]] = []
        self.pending_bytes = 0
        self.waiting = False
        self.protocol_error: str | None = None
        self.slow_reader = False
        # Whether a reply has exceeded the output buffer limit, and the connection is about to end.
        self.drops_output = False
        self.eof_pending = False

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        """Refuse the connection, or create its client."""
        self.transport = cast("asyncio.Transport", transport)
        self.client: Client | None = None
        refusal = self.node.refusal_reason(self.transport)
        if refusal is not None:
            self.transport.write(error(refusal))
            self.transport.close()
            return
        self.transport.set_write_buffer_limits(high=SLOW_READER_BYTES)
        self.client = self.node.admit(self)

    def connection_lost(self, exc: Exception | None) -> None:
        """Clean up after either side closes the connection."""
        if self.client is not None:
            self.node.forget(self.client)
            self.client = None
        self.pending.clear()

    def eof_received(self) -> bool:
        """Reply to the outstanding requests and then close, as Redis does."""
        if self._is_postponed:
            # A stalled Redis reads nothing, so it sees the EOF only after the requests.
            self.eof_pending = True
            return True
        outbox = self.node.outbox
        if not outbox.holding:
            return False
        outbox.hold_end(self)
        return True

    def data_received(self, data: bytes) -> None:
        """Process received data, splitting a large chunk across loop iterations."""
        args = self.parser.parse_single(data)
        if args is not None and self._run_single(args, data):
            return
        if len(data) <= READ_CHUNK_BYTES:
            self._process_chunk(data, args)
            return
        cut = data.rfind(b"\r\n*", 0, READ_CHUNK_BYTES) + 2  # at a request boundary, if possible
        if cut < 2:
            cut = READ_CHUNK_BYTES
        self._process_chunk(data[:cut])
        if not self.transport.is_closing():
            self.transport.pause_reading()
            self.node.loop.call_soon(self._process_remainder, data[cut:])

    def _run_single(self, args: list[bytes], data: bytes) -> bool:
        """Run a single data command on the fast path; return False if it does not qualify."""
        client, node = self.client, self.node
        if client is None or not client.plain or self.waiting or self.protocol_error is not None:
            return False
        entry, serves = node.quick_commands.get(args[0]), node.serves_locally
        unbounded = False
        if entry is None:
            entry = node.bounded_commands.get(args[0])
            if entry is None or not node.eviction.has_room_for(growth_bound([args])):
                return False
            unbounded = entry.name in UNBOUNDED_GROWTH_COMMANDS
        if not entry.min_arity <= len(args) <= entry.max_arity:
            return False
        if serves is not None and not serves(client, args):
            return False
        node.bytes_in += len(data)
        node.reads += 1
        node.current, client.executing = client, entry
        client.last_used = node.loop_time()
        clock, engine = node.clock, node.engine
        out: list[bytes] = []
        self.out = out
        started = clock()
        try:
            out.append(entry.handler(client, args))
        except CommandError as failed:
            out.append(node.failure_reply(entry, failed, args))
        except Exception as bug:
            out.append(node.crash_reply(args, bug))
        seconds = clock() - started
        entry.times.append(seconds)
        if seconds >= node.slow_seconds:
            node.record_slow_command(client, args, seconds)
        if engine.propagating and not node.propagation.propagate_raw(client, data):
            node.propagate(client, entry, args)
        if engine.ready:
            node.blocking.serve_ready()
        if unbounded:
            node.eviction.charge(extra_growth(entry.name, client.db, args))
        self.flush()
        return True

    def _process_remainder(self, data: bytes) -> None:
        """Process the part of a chunk that was deferred to this loop iteration."""
        if self.client is not None and not self.transport.is_closing():
            self.transport.resume_reading()
            self.data_received(data)

    def _process_chunk(self, data: bytes, single: list[bytes] | None = None) -> None:
        """Parse and run a chunk of requests; `single` is its only request, if already parsed."""
        client = self.client
        if client is None or self.protocol_error is not None:
            return
        node = self.node
        node.bytes_in += len(data)
        node.reads += 1
        client.last_used = node.loop_time()
        try:
            commands = self.parser.feed(data) if single is None else [single]
        except ProtocolError as exc:
            self.protocol_error, commands = exc.args
        node.client_memory.changed[client] = None
        if self.waiting:
            self.pending += commands
            self.pending_bytes += len(data)
            node.check_query(self)
            return
        is_single = single is not None or (len(commands) == 1 and self.parser.canonical)
        self.run(commands, data if is_single else None)
        if self.parser.restricted or self.parser.buffered:
            self._run_buffered()

    def run(self, commands: list[list[bytes]], canonical: bytes | None = None) -> None:
        """Run commands in order and send their replies in one write.

        Args:
            commands: The parsed requests.
            canonical: The raw bytes of a single request, if they can go to replicas unchanged.
        """
        client, node = self.client, self.node
        if client is None or self.drops_output:
            return
        engine, clock, ready = node.engine, node.clock, node.engine.ready
        slow_seconds = node.slow_seconds
        out: list[bytes] = []
        self.out = out
        node.current = client
        quick, propagating = node.quick_commands if client.plain else {}, engine.propagating
        growth, eviction, changed = 0, node.eviction, node.client_memory.changed
        if node.bounded_commands and client.plain:
            growth = growth_bound(commands)
            quick = node.bounded_commands if eviction.has_room_for(growth) else {}
        serves = node.serves_locally
        propagate_raw = node.propagation.propagate_raw
        # Consecutive calls of the same command are counted together.
        counted: Command | None = None
        calls = 0
        began = started = clock()
        rest = iter(commands)
        for args in rest:
            entry = quick.get(args[0])
            if (
                entry is not None
                and entry.min_arity <= len(args) <= entry.max_arity
                and (serves is None or serves(client, args))
            ):
                if entry is not counted:
                    if counted is not None:
                        counted.count(calls, started - began)
                    client.executing = counted = entry
                    calls, began = 0, started
                try:
                    out.append(entry.handler(client, args))
                except CommandError as failed:
                    out.append(node.failure_reply(entry, failed, args))
                except Exception as bug:
                    out.append(node.crash_reply(args, bug))
                now = clock()
                if now - started >= slow_seconds:
                    node.record_slow_command(client, args, now - started)
                started = now
                calls += 1
                if propagating and not (canonical and propagate_raw(client, canonical)):
                    node.propagate(client, entry, args)
                if ready:
                    node.blocking.serve_ready()
                if growth and (
                    len(out[-1]) > SMALL_REPLY_BYTES or entry.name in UNBOUNDED_GROWTH_COMMANDS
                ):
                    extra = len(out[-1]) + extra_growth(entry.name, client.db, args)
                    if not eviction.charge(extra):
                        self._count_replies(client, out)
                        quick = quick if eviction.has_room_for(growth) else {}
                continue
            if counted is not None:
                counted.count(calls, started - began)
                counted = None
            if out and node.config.maxmemory:
                self._count_replies(client, out)
            reply = dispatch(client, args)
            changed[client] = None
            if isinstance(reply, bytes):
                out.append(reply)
                if len(reply) > SMALL_REPLY_BYTES:
                    eviction.charge(len(reply))
            else:
                node.blocking.block(client, reply, args)
            if ready:
                node.blocking.serve_ready()
            if node.config.client_output_buffer_limit[0].hard_bytes:
                self._count_replies(client, out)
                node.limits.check_new_output(self, self.reply_bytes)
            if self.waiting or client.close_after_reply or self.drops_output:
                self.pending += rest
                break
            # The command may have changed any state, so recompute it.
            quick, propagating = node.quick_commands if client.plain else {}, engine.propagating
            if growth and client.plain and node.bounded_commands and args is not commands[-1]:
                self._count_replies(client, out)
                quick = node.bounded_commands if eviction.has_room_for(growth) else {}
            slow_seconds = node.slow_seconds
            started = clock()
        if counted is not None:
            counted.count(calls, started - began)
        if self.protocol_error is not None and not self.waiting and not client.close_after_reply:
            out.append(error("ERR " + self.protocol_error))
            node.note_protocol_error(client, self.protocol_error)
            client.close_after_reply = True
        self.reply_bytes = self._replies_counted = 0
        changed[client] = None
        self.flush()

    def _count_replies(self, client: Client, out: list[bytes]) -> None:
        """Count the pipeline's replies so far toward `maxmemory` and the output buffer limit."""
        self.reply_bytes += sum(map(len, out[self._replies_counted :]))
        self._replies_counted = len(out)
        self.node.client_memory.changed[client] = None

    def flush(self) -> None:
        """Write the buffered replies, and close the connection if a command requested it."""
        out, self.out = self.out, None
        self.node.current = None
        if out:
            payload = out[0] if len(out) == 1 else b"".join(out)
            if payload:
                self.write(payload)
        if self.client is not None and self.client.close_after_reply:
            self._close_after_output()

    def send(self, data: bytes) -> None:
        """Send out-of-band data; while commands are running, queue it among their replies."""
        if self.out is not None:
            self.out.append(data)
        elif data and not self.transport.is_closing():  # asyncio would log a warning
            self.write(data)

    def write(self, payload: bytes) -> None:
        """Write to the transport or the outbox, and enforce the output buffer limit."""
        node = self.node
        if len(payload) > REPLY_BUFFER_BYTES:
            node.limits.check_new_output(self, len(payload))
        if self.drops_output:
            return
        node.bytes_out += len(payload)
        node.writes += 1
        if node.outbox.holding:
            node.outbox.hold(self, payload)
            return
        self.transport.write(payload)
        if self.slow_reader:
            node.check_output(self)

    def resume(self) -> None:
        """Run the commands that queued up while the client was blocked."""
        if self.waiting or self.client is None:
            return
        pending, self.pending = self.pending, []
        self.pending_bytes = 0
        if pending or self.protocol_error is not None:
            self.run(pending)
        if not self.waiting:
            self._run_buffered()
        if self.eof_pending and not self._is_postponed:
            self._close_after_output()

    def pause_writing(self) -> None:
        """Mark the client as a slow reader and check its output buffer."""
        self.slow_reader = True
        self.node.check_output(self)

    def resume_writing(self) -> None:
        """Clear the slow reader state once the client has caught up."""
        self.slow_reader = False
        if self.client is not None:
            self.client.soft_limit_since = None
            self.node.client_memory.changed[self.client] = None

    @property
    def _is_postponed(self) -> bool:
        """Whether the client is waiting for a sleeping or suspended node."""
        return self.client is not None and self.client.postponed and self.node.asleep

    def _close_after_output(self) -> None:
        """Close the connection after all earlier output has been sent."""
        if self.node.outbox.holding:
            self.node.outbox.hold_end(self)
        else:
            self.transport.close()

    def _run_buffered(self) -> None:
        """Run the complete commands left in the parser, then check the query buffer limit.

        Until the client authenticates, the parser is `restricted` and returns one command at a
        time, because an AUTH lifts the size limits for the commands after it.
        """
        while self.client is not None and not self.waiting and self.protocol_error is None:
            if self.client.close_after_reply:
                return
            try:
                commands = self.parser.feed(b"")
            except ProtocolError as exc:
                self.protocol_error, commands = exc.args
            if not commands and self.protocol_error is None:
                break
            self.run(commands)
        if self.client is not None and self.parser.buffered:
            self.node.check_query(self)
