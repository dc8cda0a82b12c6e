"""Route connections in the real worlds, so that faults can be injected between any two hosts.

Everything runs on one machine's loopback interface, where hosts are indistinguishable. Three
designs were considered:

- A relay for each ordered pair of hosts, each on its own port, and `replicaof 127.0.0.1 PORT` with
  the pair's port. This fails when nodes exchange addresses, as Sentinel, Cluster and INFO do,
  because a node would need a different address for each recipient.
- An address from 127.0.0.0/8 for each node, used to listen and to connect, and visible to all. But
  Redis's protected mode only treats 127.0.0.1 as the loopback, and refuses other addresses.
- The design used here. A node's public address is 127.0.0.1 and its port, as in `sim` and on a
  reader's own machine, and a relay listens there. The node listens on the same port of a private
  address (127.1.0.1, 127.1.0.2 ...) and connects from it (`bind-source-addr`), which identifies it
  to the relay. The relay connects onward from 127.0.0.1. So the addresses that are seen, announced
  and configured all agree, and external programs (redis-cli, clients in other languages) appear as
  the host "client". Only nodes that announce an address read from a socket need extra
  configuration, which is added here: cluster nodes (`cluster-announce-ip`) and Sentinels (`sentinel
  announce-ip`). MIGRATE ignores `bind-source-addr`, so the relay asks the system which process is
  connecting.

So there is one relay per node port, and one `Link` per ordered pair of hosts. macOS has only
127.0.0.1 unless aliases are added (`sudo ifconfig lo0 alias 127.1.0.1`). There, a node listens on
another port and announces the public one (`replica-announce-port`, `cluster-announce-port`); the
relay identifies redislab's connections by source port, and asks the system about all others
(`dialers.py`).

A single-node lab has none of this overhead: its node listens on its public address and connections
are direct, so measurements without faults do not include a relay. The first fault between a client
and the node starts a relay; their existing connections are broken once, and reconnect through it.
"""

from __future__ import annotations

import asyncio
import contextlib
import errno
import os
import socket
import time
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from random import Random
from typing import TYPE_CHECKING, Any, Literal
from weakref import WeakSet

from redislab.worlds.base import CLIENT, OBSERVER, Address, NodeHandle, WorldError
from redislab.worlds.dialers import Finder
from redislab.worlds.floating import Floating
from redislab.worlds.ports import BUS_PORT_OFFSET, LOCALHOST, free_port, source_port
from redislab.worlds.relay import Passage, Relay, Way

if TYPE_CHECKING:
    from redislab.worlds.background import Background


@dataclass(slots=True)
class Site:
    """A node's addresses and relays.

    Attributes:
        public_address: The address that clients and other nodes connect to.
        private_address: The address that the node itself listens on.
        directives: The configuration it needs, besides `port` and `bind`, to be reachable.
        relays: The relays that listen on its behalf.
        is_up: Whether it is believed to be listening.
        direct_connections: The connections that bypass the relays, by source host.
    """

    known: Address
    own: Address
    directives: dict[str, str | tuple[str, ...]] = field(default_factory=dict)
    relays: list[Relay] = field(default_factory=list)
    is_up: bool = False
    straight: dict[str, WeakSet[Any]] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class Dialing:
    """The parameters for connecting from a host to a node.

    Attributes:
        address: The address to connect to.
        local: The source address to bind, or None for any.
        on_connect: Must be called with the new socket, or a transport that has one.
    """

    address: Address
    local: Address | None
    opened: Callable[[Any], None]


class Routes:
    """A world's routing table: its hosts, node addresses and the links between hosts.

    Args:
        random: The random source for jitter.
        background: Returns the thread that relays run in; not called until one is needed.
        relayed: Whether every node is behind a relay from the start.
        own_addresses: Whether each host has its own address; None enables that if supported.
    """

    def __init__(
        self,
        random: Random,
        background: Callable[[], Background],
        *,
        relayed: bool = False,
        own_addresses: bool | None = None,
    ) -> None:
        self.relayed = relayed
        self._random = random
        self._background = background
        self._own_addresses = own_addresses
        self._sites: dict[str, Site] = {}
        self._ways: dict[tuple[str, str], Way] = {}
        self._addresses: dict[str, str] = {}
        self._names: dict[str, str] = {}
        self._floating: dict[str, tuple[Floating, Relay]] = {}
        # If hosts share an address: the host of each source port, and a fallback that asks the
        # system.
        self._ports: dict[int, str] = {}
        self._find_process: Finder = lambda _near, _far: None
        # The link for traffic to a floating address that no host holds.
        self._nowhere = Way(random)
        self._nowhere.is_cut = True

    # -- nodes ---------------------------------------------------------------------------------

    def add(
        self, name: str, known: Address, *, with_bus: bool = False, is_sentinel: bool = False
    ) -> Site:
        """Register a node before it is started, and set up its relays.

        Args:
            name: Its host name.
            known: Its public address.
            with_bus: Whether it also listens on a cluster bus port.
            is_sentinel: Whether it is a Sentinel, which reads its own address from its sockets.

        Raises:
            OSError: If the address is in use.
        """
        site = Site(known, known)
        self._sites[name] = site
        if not self.relayed:
            return site
        offsets = (0, BUS_PORT_OFFSET) if with_bus else (0,)
        if self.has_own_addresses:
            site.own = (self._address_of(name), known[1])
            site.directives["bind-source-addr"] = site.own[0]
            if with_bus:
                site.directives["cluster-announce-ip"] = known[0]
        else:
            site.own = (LOCALHOST, free_port(with_bus=with_bus))
            if not is_sentinel:
                site.directives["replica-announce-ip"] = known[0]
                site.directives["replica-announce-port"] = str(known[1])
            if with_bus:
                site.directives["cluster-announce-ip"] = known[0]
                site.directives["cluster-announce-port"] = str(known[1])
                site.directives["cluster-announce-bus-port"] = str(known[1] + BUS_PORT_OFFSET)
        if is_sentinel:
            site.directives["sentinel"] = (
                f"announce-ip {known[0]}",
                f"announce-port {known[1]}",
            )
        for offset in offsets:
            here, there = (known[0], known[1] + offset), (site.own[0], site.own[1] + offset)
            site.relays.append(self._relay(name, there, here))
        try:
            for relay in site.relays:
                self._background().call(relay.listen())
        except BaseException:
            self.remove(name)
            raise
        return site

    def remove(self, name: str) -> None:
        """Unregister a node that failed to start, and stop its relays."""
        site = self._sites.pop(name)
        for relay in site.relays:
            self._background().do(relay.stop)

    def site(self, name: str) -> Site:
        """Return a node's addresses and relays."""
        return self._sites[name]

    def mark(self, name: str, *, up: bool) -> None:
        """Record whether a node is listening, and update its relays."""
        site = self._sites[name]
        site.is_up = up
        if site.relays and self.relayed:
            self._background().settle(self._tend(name, site))

    def find_processes_by(self, find: Finder) -> None:
        """Set the function that finds a connection's owner when its address is ambiguous."""
        self._find_process = find

    # -- floating addresses -------------------------------------------------------------------

    def add_floating(self, name: str) -> Floating:
        """Create a floating address and its relay."""

        def ways(peer: Address) -> Passage:
            source = self._who(peer, relay.address)
            holder = floating.route(source, self.reaches, time.monotonic())

            def fate() -> Literal["passes", "silent", "reset"]:
                now = floating.route(source, self.reaches, time.monotonic())
                return "silent" if not now else "passes" if now == holder else "reset"

            if not holder:
                return Passage(self._nowhere, self._nowhere, None, fate)
            there, back = self._way(source, holder), self._way(holder, source)
            return Passage(there, back, self._sites[holder].own, fate)

        relay = Relay((LOCALHOST, 0), ways)
        self._background().call(relay.listen())
        floating = Floating(NodeHandle(name, *relay.address))
        self._floating[name] = floating, relay
        return floating

    def announce(self, name: str, host: str, hosts: Iterable[str]) -> None:
        """Send gratuitous ARP from `host` to the hosts it can reach. Call on the loop."""
        floating, relay = self._floating[name]
        hearers = [each for each in hosts if self.reaches(host, each)]
        floating.announce(host, hearers, time.monotonic())
        for connection in list(relay.connections):
            connection.send_again()

    def reaches(self, source: str, target: str) -> bool:
        """Return whether two hosts can reach each other in both directions."""
        return not any(
            way is not None and way.is_cut
            for way in (self._ways.get((source, target)), self._ways.get((target, source)))
        )

    def send(self, source: str, target: str, data: bytes, arrived: Callable[[bytes], None]) -> None:
        """Send a datagram. Must be called on the loop."""
        way = self._way(source, target)
        if not way.is_cut:

            def arrive() -> None:
                if not way.is_cut:
                    arrived(data)

            asyncio.get_running_loop().call_later(way.hold_seconds(), arrive)

    # -- faults --------------------------------------------------------------------------------

    def cut(self, source: str, target: str) -> None:
        """Block traffic from `source` to `target`, regardless of which one connected."""
        self._divert(source, target)
        self._background().do(self._way(source, target).cut)
        self._tend_all()

    def delay(self, source: str, target: str, seconds: float, jitter: float) -> None:
        """Delay traffic from `source` to `target`."""
        self._divert(source, target)
        way = self._way(source, target)
        way.delay_seconds, way.jitter_seconds = seconds, jitter

    def drop(self, a: str, b: str) -> None:
        """Break every connection between two hosts, and discard its in-flight data."""
        for source, target in ((a, b), (b, a)):
            site = self._sites.get(target)
            for connection in site.straight.pop(source, ()) if site is not None else ():
                _shut(connection)
            way = self._ways.get((source, target))
            if way is not None:
                self._background().do(way.drop)

    def heal(self) -> None:
        """Remove all cuts and delays. The relays stay in place."""
        for way in list(self._ways.values()):
            self._background().do(way.heal)
        self._tend_all()

    def heal_one(self, source: str, target: str) -> None:
        """Remove the cut and the delay from `source` to `target`."""
        way = self._ways.get((source, target))
        if way is not None:
            self._background().do(way.heal)
            self._tend_all()

    def close(self) -> None:
        """Stop the relays."""
        relays = [relay for site in self._sites.values() for relay in site.relays]
        for relay in [*relays, *(relay for _, relay in self._floating.values())]:
            with contextlib.suppress(RuntimeError, TimeoutError):
                self._background().do(relay.stop)

    # -- connecting ----------------------------------------------------------------------------

    def dial(self, source: str, host: str, port: int) -> Dialing | None:
        """Return the route from a host to an address, or None if it is not a node's address."""
        for floating, relay in self._floating.values():
            if (host, port) == (floating.handle.host, floating.handle.port):
                return Dialing(relay.address, self._local_address(source), _forget)
        found = self._find(host, port)
        if found is None:
            return None
        name, offset = found
        site = self._sites[name]
        if source in {OBSERVER, name}:
            return Dialing((site.own[0], site.own[1] + offset), None, _forget)
        if not site.relays:
            return Dialing(
                (site.own[0], site.own[1] + offset),
                None,
                site.straight.setdefault(source, WeakSet()).add,
            )
        relay = site.relays[1 if offset and len(site.relays) > 1 else 0]
        return Dialing(relay.address, self._local_address(source), _forget)

    @property
    def has_own_addresses(self) -> bool:
        """Whether each host has its own loopback address."""
        if self._own_addresses is None:
            self._own_addresses = _has_address(_own_address(0))
        return self._own_addresses

    # -- internals ----------------------------------------------------------------------------

    def _way(self, source: str, target: str) -> Way:
        way = self._ways.get((source, target))
        if way is None:
            way = self._ways[source, target] = Way(self._random)
        return way

    def _relay(self, name: str, target: Address, address: Address) -> Relay:
        def ways(peer: Address) -> tuple[Way, Way]:
            source = self._who(peer, relay.address)
            return self._way(source, name), self._way(name, source)

        def refused() -> None:
            # The node has exited on its own, so let the kernel refuse further connections.
            if self.relayed and not self._has_cut(name):
                for relay in self._sites[name].relays:
                    relay.refuse()

        relay = Relay(target, ways, address=address, refused=refused)
        return relay

    def _divert(self, source: str, target: str) -> None:
        """Route a directly connected node's connections through a relay."""
        if self.relayed:
            return
        nodes = [name for name in (source, target) if name in self._sites]
        if len(nodes) == 2:
            raise WorldError(
                "this world was made for one node: nothing can be put between two of its nodes."
                " Create it with relayed=True"
            )
        for name in nodes:
            site = self._sites[name]
            if not site.relays:
                site.relays.append(self._relay(name, site.own, (LOCALHOST, 0)))
                self._background().call(site.relays[0].listen())
            for connection in site.straight.pop(target if name == source else source, ()):
                _shut(connection)

    async def _tend(self, name: str, site: Site) -> None:
        """Listen if the node is up, or if a cut hides that it is down; otherwise refuse."""
        for relay in site.relays:
            if site.is_up or self._has_cut(name):
                await relay.listen()
            else:
                relay.refuse()

    def _tend_all(self) -> None:
        if self.relayed:
            for name, site in self._sites.items():
                if not site.is_up:
                    self._background().settle(self._tend(name, site))

    def _has_cut(self, name: str) -> bool:
        return any(way.is_cut and name in pair for pair, way in list(self._ways.items()))

    def _find(self, host: str, port: int) -> tuple[str, int] | None:
        """Return the node at an address and the offset from its client port, or None."""
        for name, site in self._sites.items():
            if host in {site.known[0], LOCALHOST, "localhost"}:
                if port == site.known[1]:
                    return name, 0
                if len(site.relays) > 1 and port == site.known[1] + BUS_PORT_OFFSET:
                    return name, BUS_PORT_OFFSET
        return None

    def _who(self, peer: Address, here: Address) -> str:
        """Return the host behind a peer address; unknown peers count as the client host."""
        name = self._names.get(peer[0]) or self._ports.pop(peer[1], None)
        if name is None:
            name = self._find_process(peer, here)
        return name or CLIENT

    def _local_address(self, source: str) -> Address:
        """Return a source address that identifies the host to a relay."""
        if self.has_own_addresses:
            return self._address_of(source), 0
        port = source_port()
        self._ports[port] = source
        return LOCALHOST, port

    def _address_of(self, name: str) -> str:
        address = self._addresses.get(name)
        if address is None:
            address = self._addresses[name] = _own_address(len(self._addresses))
            self._names[address] = name
        return address


def is_taken(failure: BaseException) -> bool:
    """Return whether a node failed to start because its port is in use."""
    if isinstance(failure, OSError) and failure.errno == errno.EADDRINUSE:
        return True
    return "Address already in use" in str(failure)


def _own_address(number: int) -> str:
    return f"127.1.{number // 250}.{number % 250 + 1}"


def _has_address(address: str) -> bool:
    with socket.socket() as probe:
        try:
            probe.bind((address, 0))
        except OSError:
            return False
        return True


def _forget(_connection: Any) -> None:
    """Do nothing: relayed and observer connections do not need to be tracked."""


def _shut(connection: Any) -> None:
    """Shut down a connection, from any thread."""
    if not isinstance(connection, socket.socket):
        if connection.is_closing():
            return
        connection = connection.get_extra_info("socket")
    # Use a duplicate descriptor, because the original belongs to a loop that may run in another
    # thread.
    with contextlib.suppress(OSError, ValueError), _twin(connection) as twin:
        twin.shutdown(socket.SHUT_RDWR)


def _twin(connection: Any) -> socket.socket:
    """Return a duplicate socket for a connection."""
    try:
        twin: socket.socket = connection.dup()
    except TypeError:  # uvloop's socket only wraps a file descriptor
        return socket.socket(fileno=os.dup(connection.fileno()))
    return twin
