"""A replica's connection to its master: a single attempt, from connect to disconnect.

`handshake.py` defines the state transitions. This module sends the commands and writes the log
lines of `syncWithMaster`, `slaveTryPartialResynchronization` and `readSyncBulkPayload` in
`src/replication.c` of Redis 7.0.
"""

from __future__ import annotations

import asyncio
import os
import socket
from enum import Enum
from typing import TYPE_CHECKING, cast

from redislab.server.replication.handshake import (
    HANDSHAKE_STATES,
    HandshakeEvent,
    ReplState,
    advance,
    classify,
)
from redislab.server.replication.history import NO_ID, OFFSET_MAX
from redislab.server.replication.payload import Payload, PayloadError
from redislab.wire.resp import bulks

if TYPE_CHECKING:
    from redislab.server.replication.replicaside import ReplicaSide

# The maximum length of a handshake line (`PROTO_INLINE_MAX_SIZE` in Redis).
_LINE_MAX = 64 * 1024
# The most stream bytes to buffer while they cannot be applied; the rest waits in the kernel.
_MAX_BUFFERED_BYTES = 1024 * 1024
_MAX_OFFSET_DIGITS = 19
# The REPLCONF option whose reply each state awaits; the master may reject these.
_OPTIONAL_REPLCONF = {
    ReplState.RECEIVE_PORT: "listening-port",
    ReplState.RECEIVE_IP: "ip-address",
    ReplState.RECEIVE_CAPA: "capa",
}
_NO_RESPONSE_LOG = "Master did not respond to command during SYNC handshake"
_LOST_IN_TRANSFER_LOG = "I/O error trying to sync with MASTER: connection lost"


class CloseReason(Enum):
    """The reason a link was closed, which affects the next attempt."""

    LOST = "the connection is gone, or not wanted any more"
    FAILED = "something went wrong on the way"
    PROTOCOL_ERROR = "the master has sent what makes no sense"


class MasterLink(asyncio.Protocol):
    """A single connection to a master.

    Attributes:
        step: The handshake state.
        last_io: The loop time at which data last arrived from the master.
        payload: The RDB payload being received.
    """

    def __init__(self, side: ReplicaSide) -> None:
        self.side = side
        self.node = side.node
        self.step = ReplState.CONNECT
        self.last_io = self.node.loop_time()
        self.transport: asyncio.Transport | None = None
        self.payload: Payload | None = None
        self._line = bytearray()
        self._buffered = bytearray()
        self._connect_task: asyncio.Task[None] | None = None
        self._closed = self._psync_sent = self._paused = self._ping_deferred = (
            self._close_deferred
        ) = False

    # -- the connection --------------------------------------------------------------------------

    def dial(self, host: str, port: int) -> None:
        """Start connecting in the background; `step` reflects the progress."""
        self.step = advance(self.step, HandshakeEvent.YES)
        is_name = not _is_ip_address(host)
        if not is_name:
            self.node.log.notice("MASTER <-> REPLICA sync started")
        work = self._dial(host, port, is_name=is_name)
        self._connect_task = self.node.loop.create_task(work, name="dial the master")

    async def _dial(self, host: str, port: int, *, is_name: bool) -> None:
        """Resolve the master's host if it is a name, and connect to one of its addresses."""
        loop, log = self.node.loop, self.node.log
        addresses = [(host, port)]
        if is_name:
            try:
                found = await loop.getaddrinfo(host, port, type=socket.SOCK_STREAM)
            except OSError as failure:
                log.warning(f"Unable to connect to MASTER: {failure.strerror or failure}")
                self.close(CloseReason.FAILED)
                return
            log.notice("MASTER <-> REPLICA sync started")
            addresses = [(str(address[0]), int(address[1])) for *_, address in found]
        source = self.node.config.bind_source_addr
        local_addr = (source, 0) if source else None
        context = self.node.tls.outgoing(enabled=self.node.config.tls_replication)
        reason = ""
        for target in addresses:
            try:
                await loop.create_connection(
                    lambda: self, *target, local_addr=local_addr, ssl=context
                )
            except OSError as failure:
                reason = os.strerror(failure.errno) if failure.errno else str(failure)
            else:
                return
        log.warning(f"Error condition on socket for SYNC: {reason}")
        self.close(CloseReason.FAILED)

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        """Start the handshake, or defer it while the node is suspended."""
        self.transport = cast("asyncio.Transport", transport)
        if self._closed:
            self.transport.abort()
        elif self.node.asleep:
            self._ping_deferred = True
        else:
            self._start_handshake()

    def _start_handshake(self) -> None:
        """Send the initial PING."""
        self.last_io = self.node.loop_time()
        self.node.log.notice("Non blocking connect for SYNC fired the event.")
        self.step = advance(self.step, HandshakeEvent.OPENED)
        self.send_command(b"PING")

    def connection_lost(self, exc: Exception | None) -> None:
        """Log the disconnect and close the link, unless received data is still unprocessed."""
        if self._closed:
            return
        if self.side.loading_task is not None or (self._buffered and self.node.asleep):
            # The received data may be the last copy. Redis, too, sees EOF only after reading it.
            self._close_deferred = True
            return
        log, close_reason = self.node.log, CloseReason.LOST
        if self.step in HANDSHAKE_STATES:
            reason = os.strerror(exc.errno or 0) if isinstance(exc, OSError) else "connection lost"
            log.warning(f"Failed to read response from the server: {reason}")
            if self.step is ReplState.RECEIVE_PSYNC:
                log.warning("Master did not reply to PSYNC, will try later")
            else:
                log.warning(_NO_RESPONSE_LOG)
            close_reason = CloseReason.FAILED
        elif self.step is ReplState.TRANSFER:
            log.warning(_LOST_IN_TRANSFER_LOG)
        self.close(close_reason)

    def close(self, reason: CloseReason) -> None:
        """Close the link and notify the replica side, only once."""
        if self._closed:
            return
        self._closed = True
        previous_step = self.step
        self.step = ReplState.CONNECT
        if self._connect_task is not None and self.transport is None:
            self._connect_task.cancel()
        if self.transport is not None:
            self.transport.abort()
        if self.payload is not None:
            self.payload.discard()
        self.side.link_lost(self, previous_step, reason)

    @property
    def closed(self) -> bool:
        """Whether the link is closed."""
        return self._closed

    def send_command(self, *words: bytes) -> None:
        """Send a command to the master."""
        self.write(bulks(words))

    def write(self, data: bytes) -> None:
        """Send raw bytes to the master."""
        if self.transport is not None and not self.transport.is_closing():
            self.transport.write(data)

    # -- incoming data ---------------------------------------------------------------------------

    def data_received(self, data: bytes) -> None:
        """Process bytes from the master, or buffer them while the node cannot."""
        self.last_io = self.node.loop_time()
        self.side.bytes_in += len(data)
        if not self._buffered and not self.side.must_wait(self):
            self._process(data)
            return
        self._buffered += data
        if len(self._buffered) > _MAX_BUFFERED_BYTES:
            self.pause(paused=True)

    def resume(self) -> None:
        """Process deferred input if the node is able to again."""
        if self._closed or self.side.must_wait(self):
            return
        if self._ping_deferred:
            self._ping_deferred = False
            self._start_handshake()
        if self._buffered:
            held, self._buffered = bytes(self._buffered), bytearray()
            self._process(held)
        if self.payload is None or self.side.loading_task is None:
            self.pause(paused=False)
        if self._close_deferred:
            self.connection_lost(None)

    def resume_after_load(self, data: bytes) -> None:
        """Resume reading after the RDB load, starting with the stream bytes that followed it."""
        self._buffered[:0] = data
        self.pause(paused=False)
        self.resume()

    @property
    def buffered_bytes(self) -> int:
        """The number of bytes received but not yet processed."""
        return len(self._buffered)

    def _process(self, data: bytes) -> None:
        """Route received bytes by link state: handshake reply, RDB payload or stream."""
        rest = data
        while rest and not self._closed:
            if self.step is ReplState.CONNECTED:
                self.side.receive(self, rest)
                return
            if self.step is ReplState.TRANSFER and self.payload is not None and self.payload.begun:
                self._feed_payload(rest)
                return
            line, rest = self._read_line(rest)
            if line is None:
                return
            if line:
                self._handle_reply(line)

    def _read_line(self, data: bytes) -> tuple[bytes | None, bytes]:
        """Return the next line and the remaining bytes; the line is None while incomplete."""
        end = data.find(b"\n")
        if end < 0:
            self._line += data
            if len(self._line) > _LINE_MAX:
                self.node.log.warning("Failed to read response from the server: line too long")
                self.close(CloseReason.PROTOCOL_ERROR)
            return None, b""
        line = bytes(self._line) + data[:end]
        self._line.clear()
        return line.rstrip(b"\r"), data[end + 1 :]

    def _handle_reply(self, line: bytes) -> None:
        if self.step is ReplState.TRANSFER:
            self._begin_payload(line)
            return
        step, answer = self.step, classify(self.step, line)
        text = line.decode("utf-8", "replace")
        self.step = advance(step, answer)
        if step is ReplState.RECEIVE_PING:
            if answer is HandshakeEvent.NO:
                self.node.log.warning(f"Error reply to PING from master: '{text}'")
                self.close(CloseReason.FAILED)
                return
            self.node.log.notice("Master replied to PING, replication can continue...")
            self._send_auth_and_replconf()
        elif step is ReplState.RECEIVE_AUTH and answer is HandshakeEvent.NO:
            self.node.log.warning(f"Unable to AUTH to MASTER: {text}")
            self.close(CloseReason.FAILED)
        elif step is ReplState.RECEIVE_PSYNC:
            self._handle_psync_reply(answer, text)
        elif answer is HandshakeEvent.UNKNOWN_OPTION:
            option = _OPTIONAL_REPLCONF[step]
            self.node.log.notice(
                f"(Non critical) Master does not understand REPLCONF {option}: {text}"
            )
        self._skip_unused_states()

    def _send_auth_and_replconf(self) -> None:
        """Pipeline AUTH and the REPLCONF commands; the replies arrive in state order."""
        config = self.node.config
        if config.masterauth:
            user = [config.masteruser.encode()] if config.masteruser else []
            self.send_command(b"AUTH", *user, config.masterauth.encode())
        own_port = (config.tls_replication and config.tls_port) or config.port
        port = config.replica_announce_port or own_port
        self.send_command(b"REPLCONF", b"listening-port", b"%d" % port)
        if config.replica_announce_ip:
            self.send_command(b"REPLCONF", b"ip-address", config.replica_announce_ip.encode())
        self.send_command(b"REPLCONF", b"capa", b"eof", b"capa", b"psync2")

    def _skip_unused_states(self) -> None:
        """Skip the states whose command was not sent, and send PSYNC on reaching its state."""
        config = self.node.config
        if self.step is ReplState.RECEIVE_AUTH and not config.masterauth:
            self.step = advance(self.step, HandshakeEvent.YES)
        if self.step is ReplState.RECEIVE_IP and not config.replica_announce_ip:
            self.step = advance(self.step, HandshakeEvent.YES)
        if self.step is ReplState.RECEIVE_PSYNC and not self._psync_sent:
            self._psync_sent = True
            self.send_command(*self.side.psync_command())

    def _handle_psync_reply(self, answer: HandshakeEvent, text: str) -> None:
        log, failover = self.node.log, self.node.replication.failover
        words = text.split()
        if answer is HandshakeEvent.CONTINUE and self.side.has_cached_master:
            failover.on_psync_reply(accepted=True)
            self.side.on_partial_resync(self, words[1] if len(words) > 1 else "")
        elif answer is HandshakeEvent.FULL:
            if not _is_valid_fullresync(words):
                log.warning("Master replied with wrong +FULLRESYNC syntax.")
                self.close(CloseReason.PROTOCOL_ERROR)
                return
            log.notice(f"Full resync from master: {words[1]}:{words[2]}")
            failover.on_psync_reply(accepted=True)
            self.payload = Payload(self.node, words[1], int(words[2]))
        elif answer is HandshakeEvent.CONTINUE:
            log.warning(f"Unexpected reply to PSYNC from master: {text}")
            self.close(CloseReason.PROTOCOL_ERROR)
        elif answer is HandshakeEvent.LATER:
            log.notice(f"Master is currently unable to PSYNC but should be in the future: {text}")
            if not failover.on_psync_reply(accepted=False):
                self.close(CloseReason.FAILED)
        else:
            if text.startswith("-ERR"):
                log.notice(f"Master does not support PSYNC or is in error state (reply: {text})")
            else:
                log.warning(f"Unexpected reply to PSYNC from master: {text}")
            if failover.on_psync_reply(accepted=False):
                return
            log.notice("Retrying with SYNC...")
            self.payload = Payload(self.node, "", 0)
            self.write(b"SYNC\r\n")

    # -- the RDB payload -------------------------------------------------------------------------

    def _begin_payload(self, line: bytes) -> None:
        assert self.payload is not None
        try:
            self.payload.begin(line)
        except PayloadError as error:
            self.abort_transfer(error)
        else:
            self.side.begin_load(self.payload)

    def _feed_payload(self, data: bytes) -> None:
        payload = self.payload
        assert payload is not None
        try:
            is_complete = payload.feed(data)
        except PayloadError as error:
            self.abort_transfer(error)
            return
        if is_complete:
            self.side.load(self, payload)

    def abort_transfer(self, error: PayloadError) -> None:
        """Log the error and close the link, abandoning this full sync."""
        self.node.log.warning(str(error))
        self.close(CloseReason.PROTOCOL_ERROR if error.is_masters_fault else CloseReason.FAILED)

    def on_loaded(self) -> None:
        """Switch to the replication stream once the data set is loaded."""
        self.step = advance(self.step, HandshakeEvent.LOADED)
        self.payload = None

    def pause(self, *, paused: bool) -> None:
        """Pause or resume reading; the kernel buffers incoming data meanwhile."""
        if self.transport is None or self.transport.is_closing() or paused == self._paused:
            return
        self._paused = paused
        if paused:
            self.transport.pause_reading()
        else:
            self.transport.resume_reading()

    @property
    def in_handshake(self) -> bool:
        """Whether the link is waiting for a handshake reply."""
        return self.step in HANDSHAKE_STATES


def _is_valid_fullresync(words: list[str]) -> bool:
    """Return whether a +FULLRESYNC reply has a valid replication ID and offset."""
    if len(words) != 3 or len(words[1]) != len(NO_ID) or not words[2].isdigit():
        return False
    return len(words[2]) <= _MAX_OFFSET_DIGITS and int(words[2]) <= OFFSET_MAX


def _is_ip_address(host: str) -> bool:
    """Return whether the host is an IP address rather than a name to resolve."""
    for family in (socket.AF_INET, socket.AF_INET6):
        try:
            socket.inet_pton(family, host)
        except OSError, ValueError:
            continue
        return True
    return False
