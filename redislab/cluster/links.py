"""The TCP links of the cluster bus.

Each node opens one link to every other node, on which it sends pings and receives pongs, so each
pair of nodes has two links. Messages queued in one event loop iteration are written together at its
end, or held until a connecting link is up. A link that receives invalid data is closed, and the
next cron run, 100 ms later, reopens a lost link. Follows the "CLUSTER communication link" section
of `src/cluster.c` of Redis 7.0.
"""

from __future__ import annotations

import asyncio
from contextlib import suppress
from typing import TYPE_CHECKING, Any, cast

from redislab.cluster.gossip import send_ping
from redislab.cluster.receive import receive
from redislab.wire.bus import (
    BusError,
    BusReader,
    Flag,
    InvalidMessageError,
    Message,
    MessageType,
    decode,
    encode,
    kind_of,
)

if TYPE_CHECKING:
    from redislab.cluster.membership import Membership
    from redislab.cluster.model import Member

_MESSAGE_KINDS = frozenset(MessageType)


class Links:
    """All bus links and bus listeners of a node."""

    def __init__(self, membership: Membership) -> None:
        self.membership = membership
        self.all: dict[Link, None] = {}
        self._servers: list[asyncio.AbstractServer] = []
        self._addresses: list[tuple[str, int]] = []
        self._unsent: dict[Link, None] = {}

    async def open(self, host: str, port: int) -> None:
        """Listen for connections from other nodes.

        Raises:
            OSError: The address cannot be bound.
        """
        node = self.membership.host
        context = node.tls.contexts.nodes if node.config.tls_cluster and node.tls.contexts else None
        server = await node.loop.create_server(lambda: Link(self, None), host, port, ssl=context)
        self._servers.append(server)
        self._addresses.append((host, port))

    def restart_listeners(self) -> None:
        """Reopen the listeners, so that new connections use the current TLS configuration."""
        self._restart_task = self.membership.host.loop.create_task(self._restart_listeners())

    async def _restart_listeners(self) -> None:
        servers, self._servers = self._servers, []
        addresses, self._addresses = self._addresses, []
        for server in servers:
            server.close()
        for address in addresses:
            await self.open(*address)

    def connect(self, member: Member) -> None:
        """Start opening an outbound link to a member."""
        link = member.link = Link(self, member)
        host = self.membership.host
        source = host.config.bind_source_addr
        local = (source, 0) if source else None
        context = host.tls.outgoing(enabled=host.config.tls_cluster)

        async def dial() -> None:
            try:
                await host.loop.create_connection(
                    lambda: link, member.host, member.bus_port, local_addr=local, ssl=context
                )
            except OSError as failure:
                host.log.verbose(
                    f"Connection with Node {member.name} at {member.host}:{member.bus_port} "
                    f"failed: {failure.strerror or failure}"
                )
                self.unregister(link)

        link.dialing = host.loop.create_task(dial())

    def send(self, link: Link | None, message: Message) -> None:
        """Queue a message on a link that is open or connecting; do nothing if `link` is None."""
        if link is not None:
            link.outgoing.append(encode(message))
            self._unsent[link] = None
            sent = self.membership.cluster.sent
            sent[message.kind] = sent.get(message.kind, 0) + 1
            self.membership.schedule_before_sleep()

    def flush(self) -> None:
        """Write the queued messages; those on a connecting link go out with its first ping."""
        unsent, self._unsent = self._unsent, {}
        for link in unsent:
            if link.transport is not None and link.outgoing:
                link.transport.write(b"".join(link.outgoing))
                link.outgoing.clear()

    def close(self, link: Link | None) -> None:
        """Close a link, if there is one."""
        if link is None:
            return
        self.unregister(link)
        if link.transport is not None:
            link.transport.abort()
        elif link.dialing is not None:
            link.dialing.cancel()

    def unregister(self, link: Link) -> None:
        """Remove a closed link from the registry and from its member."""
        self.all.pop(link, None)
        self._unsent.pop(link, None)
        member, link.member = link.member, None
        if member is not None:
            if member.link is link:
                member.link = None
            if member.inbound is link:
                member.inbound = None

    def resume(self) -> None:
        """Resume all links after the node was suspended."""
        for link in list(self.all):
            link.resume()

    def stop(self) -> None:
        """Close all listeners and links at shutdown."""
        for server in self._servers:
            server.close()
        for member in self.membership.cluster.members.values():
            self.close(member.link)
        for link in list(self.all):
            self.close(link)


class Link(asyncio.Protocol):
    """One cluster bus connection.

    Attributes:
        member: The peer; None until the peer of an inbound link has identified itself.
        is_inbound: Whether the peer opened the connection.
        created: The creation time, in Unix milliseconds.
        outgoing: The messages queued in this loop iteration, or while connecting.
    """

    def __init__(self, links: Links, member: Member | None) -> None:
        self.links = links
        self.member = member
        self.is_inbound = member is None
        self.created = links.membership.host.now_ms()
        self.outgoing: list[bytes] = []
        self.transport: asyncio.Transport | None = None
        self.dialing: asyncio.Task[None] | None = None
        self._reader = BusReader()
        self._first_ping_sent = False
        self._buffered = b""  # received while the node was suspended

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        """Register the link and, if it is outbound, send the first ping."""
        self.transport = cast("asyncio.Transport", transport)
        self.links.all[self] = None
        if not self.links.membership.host.asleep:
            self._send_first_ping()

    def resume(self) -> None:
        """Resume reading, and process the data received while the node was suspended."""
        if self.transport is None or self.transport.is_closing():
            return
        # If the peer has disconnected, uvloop raises here and reports the close in the next
        # iteration.
        with suppress(RuntimeError):
            self.transport.resume_reading()
        self._send_first_ping()
        held, self._buffered = self._buffered, b""
        if held:
            self.data_received(held)

    def _send_first_ping(self) -> None:
        """Send the first PING or MEET, keeping an older pending ping's time for the timeout."""
        member = self.member
        if member is None or self.is_inbound or self._first_ping_sent:
            return
        self._first_ping_sent = True
        old_ping_sent = member.ping_sent
        kind = MessageType.MEET if member.flags & Flag.MEET else MessageType.PING
        send_ping(self.links.membership, self, kind)
        member.ping_sent = old_ping_sent or member.ping_sent
        member.flags &= ~Flag.MEET

    def connection_lost(self, exc: Exception | None) -> None:
        """Unregister the link, and log if a message was truncated."""
        if self._reader.missing and self in self.links.all:
            self.links.membership.host.log.notice(
                f"A message of the Cluster bus was cut short: {self._reader.missing} bytes are "
                "missing."
            )
        self.links.unregister(self)

    def data_received(self, data: bytes) -> None:
        """Parse and process bus messages, or buffer them while the node cannot."""
        membership = self.links.membership
        if membership.host.asleep or membership.host.defers_messages:
            self._buffered += data
            if self.transport is not None:
                self.transport.pause_reading()
            return
        try:
            for raw in self._reader.feed(data):
                self._process_message(raw)
                if self not in self.links.all:
                    return
        except BusError as error:
            membership.host.log.warning(str(error))
            self.links.close(self)

    def _process_message(self, raw: bytes) -> None:
        """Count and process one message; an invalid one is logged and closes the link."""
        membership = self.links.membership
        kind, received = kind_of(raw), membership.cluster.received
        if kind in _MESSAGE_KINDS:
            received[kind] = received.get(kind, 0) + 1
        if kind == membership.drop_packet_filter:
            membership.host.log.warning("Dropping packet that matches debug drop filter")
            return
        try:
            message = decode(raw)
        except InvalidMessageError as invalid:
            # Redis keeps the link open, but such a peer is either not a node or incompatible.
            membership.host.log.warning(str(invalid))
            self.links.close(self)
            return
        receive(membership, self, message)

    def ip_address(self, which: str) -> str:
        """Return the IP address for "peername" or "sockname"; empty if unknown."""
        address: Any = self.transport and self.transport.get_extra_info(which)
        return str(address[0]) if address else ""

    @property
    def unsent_bytes(self) -> int:
        """The number of bytes that are queued or still in the transport's write buffer."""
        waiting = sum(map(len, self.outgoing))
        return waiting + (self.transport.get_write_buffer_size() if self.transport else 0)
