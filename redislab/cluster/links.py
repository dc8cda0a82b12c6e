"""The connections of the bus.

Each node makes one connection to each other one, on which it sends its pings and hears their pongs.
So between two nodes there are two, and each answers for one direction. What is said in a turn
leaves at its end, in one piece; on a connection that is still being made it waits. A connection on
which something comes that is none of the bus is closed; one that is lost is made anew at the next
look, a tenth of a second later. Follows the part "CLUSTER communication link" of `src/cluster.c` of
Redis 7.0.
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
    InvalidError,
    Kind,
    Message,
    decode,
    encode,
    kind_of,
)

if TYPE_CHECKING:
    from redislab.cluster.membership import Membership
    from redislab.cluster.model import Member

_KINDS = frozenset(Kind)


class Links:
    """All connections of a node to others."""

    def __init__(self, membership: Membership) -> None:
        self.membership = membership
        self.all: dict[Link, None] = {}
        self._servers: list[asyncio.AbstractServer] = []
        self._addresses: list[tuple[str, int]] = []
        self._unsent: dict[Link, None] = {}

    async def open(self, host: str, port: int) -> None:
        """Listen for other nodes.

        Raises:
            OSError: that address cannot be had.
        """
        node = self.membership.host
        context = node.tls.contexts.nodes if node.config.tls_cluster and node.tls.contexts else None
        server = await node.loop.create_server(lambda: Link(self, None), host, port, ssl=context)
        self._servers.append(server)
        self._addresses.append((host, port))

    def listen_anew(self) -> None:
        """Take new connections as the directives about TLS say now."""
        self._anew = self.membership.host.loop.create_task(self._listen_anew())

    async def _listen_anew(self) -> None:
        servers, self._servers = self._servers, []
        addresses, self._addresses = self._addresses, []
        for server in servers:
            server.close()
        for address in addresses:
            await self.open(*address)

    def connect(self, member: Member) -> None:
        """Begin a connection to a member."""
        link = member.link = Link(self, member)
        host = self.membership.host
        source = host.config.bind_source_addr
        local = (source, 0) if source else None
        context = host.tls.outgoing(wanted=host.config.tls_cluster)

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
                self.lost(link)

        link.dialing = host.loop.create_task(dial())

    def send(self, link: Link | None, message: Message) -> None:
        """Say something on a connection, if there is one or one is being made."""
        if link is not None:
            link.outgoing.append(encode(message))
            self._unsent[link] = None
            sent = self.membership.cluster.sent
            sent[message.kind] = sent.get(message.kind, 0) + 1
            self.membership.end_turn_soon()

    def flush(self) -> None:
        """Send what was said; what waits for a connection leaves with the greeting on it."""
        unsent, self._unsent = self._unsent, {}
        for link in unsent:
            if link.transport is not None and link.outgoing:
                link.transport.write(b"".join(link.outgoing))
                link.outgoing.clear()

    def close(self, link: Link | None) -> None:
        """Hang up."""
        if link is None:
            return
        self.lost(link)
        if link.transport is not None:
            link.transport.abort()
        elif link.dialing is not None:
            link.dialing.cancel()

    def lost(self, link: Link) -> None:
        """A connection is there no more."""
        self.all.pop(link, None)
        self._unsent.pop(link, None)
        member, link.member = link.member, None
        if member is not None:
            if member.link is link:
                member.link = None
            if member.inbound is link:
                member.inbound = None

    def resume(self) -> None:
        """The node has stood still, and serves again."""
        for link in list(self.all):
            link.resume()

    def stop(self) -> None:
        """The node ends."""
        for server in self._servers:
            server.close()
        for member in self.membership.cluster.members.values():
            self.close(member.link)
        for link in list(self.all):
            self.close(link)


class Link(asyncio.Protocol):
    """One connection.

    Attributes:
        member: who is at the other end; None until an inbound one has said so.
        is_inbound: whether the other end has made it.
        created: when, in milliseconds since the epoch.
        outgoing: what was said in this turn, or since it began to be made.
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
        self._has_greeted = False
        self._held = b""  # what has come while the node stood still

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        """Somebody has connected, or this node has."""
        self.transport = cast("asyncio.Transport", transport)
        self.links.all[self] = None
        if not self.links.membership.host.asleep:
            self._greet()

    def resume(self) -> None:
        """The node serves again: see what has come meanwhile."""
        if self.transport is None or self.transport.is_closing():
            return
        # The other end may have hung up: uvloop refuses then, and tells of the end a turn later.
        with suppress(RuntimeError):
            self.transport.resume_reading()
        self._greet()
        held, self._held = self._held, b""
        if held:
            self.data_received(held)

    def _greet(self) -> None:
        """Introduce this node at once: a ping that waits is what a failure is seen by."""
        member = self.member
        if member is None or self.is_inbound or self._has_greeted:
            return
        self._has_greeted = True
        waiting = member.ping_sent
        kind = Kind.MEET if member.flags & Flag.MEET else Kind.PING
        send_ping(self.links.membership, self, kind)
        member.ping_sent = waiting or member.ping_sent
        member.flags &= ~Flag.MEET

    def connection_lost(self, exc: Exception | None) -> None:
        """It has ended."""
        if self._reader.missing and self in self.links.all:
            self.links.membership.host.log.notice(
                f"A message of the Cluster bus was cut short: {self._reader.missing} bytes are "
                "missing."
            )
        self.links.lost(self)

    def data_received(self, data: bytes) -> None:
        """Messages, or a part of one."""
        membership = self.links.membership
        if membership.host.asleep or membership.host.defers_messages:
            self._held += data
            if self.transport is not None:
                self.transport.pause_reading()
            return
        try:
            for raw in self._reader.feed(data):
                self._take(raw)
                if self not in self.links.all:
                    return
        except BusError as garbage:
            membership.host.log.warning(str(garbage))
            self.links.close(self)

    def _take(self, raw: bytes) -> None:
        """One message; one that makes no sense is counted and logged, and ends the connection."""
        membership = self.links.membership
        kind, received = kind_of(raw), membership.cluster.received
        if kind in _KINDS:
            received[kind] = received.get(kind, 0) + 1
        if kind == membership.deaf_to:
            membership.host.log.warning("Dropping packet that matches debug drop filter")
            return
        try:
            message = decode(raw)
        except InvalidError as invalid:
            # Real ones go on. But whoever sends this is no node, or one that cannot be followed.
            membership.host.log.warning(str(invalid))
            self.links.close(self)
            return
        receive(membership, self, message)

    def name(self, which: str) -> str:
        """The IP address of an end: "peername" or "sockname"; empty if that is not known."""
        address: Any = self.transport and self.transport.get_extra_info(which)
        return str(address[0]) if address else ""

    @property
    def unsent_bytes(self) -> int:
        """How much of what was said the other end has not taken."""
        waiting = sum(map(len, self.outgoing))
        return waiting + (self.transport.get_write_buffer_size() if self.transport else 0)
