"""The simulated network: hosts, addresses, links, listeners and connection setup.

Hosts are identified by name. By default they share one address (`address_plans.py`) and differ by
port, as on a reader's own machine, and loopback is another name for that address. The network
remembers which host owns a port even while nothing listens on it, because cuts depend on that.
Only a container has an address of its own (`containers.py`).

`link.py` models message transit, `flow.py` and `transport.py` model TCP connections, and `dial.py`
and `listeners.py` model connection setup.
"""

from __future__ import annotations

import asyncio
import errno
import os
import socket
from collections.abc import Callable, Iterable
from math import isfinite
from random import Random
from typing import TYPE_CHECKING

from redislab.i18n.names import unknown_name
from redislab.worlds.address_plans import current_plan
from redislab.worlds.base import OBSERVER
from redislab.worlds.floating_ip import FloatingAddress
from redislab.worlds.meter import Meter
from redislab.worlds.sim.dial import ConnectAttempt
from redislab.worlds.sim.faults import NetworkSettings
from redislab.worlds.sim.hosts import CURRENT_PROCESS, Host, Process
from redislab.worlds.sim.journal import Journal, Segment
from redislab.worlds.sim.link import Link
from redislab.worlds.sim.listeners import Listener, SimServer
from redislab.worlds.sim.transport import SimTransport

if TYPE_CHECKING:
    from redislab.worlds.sim.loop import SimLoop

Address = tuple[str, int]

# Linux's default ip_local_port_range.
EPHEMERAL_PORTS = range(32768, 61000)
# The latency from a host to itself.
LOOPBACK_SECONDS = 0.000_02
_ANY_ADDRESS = ("", "0.0.0.0", "*")
_LOOPBACK = ("127.0.0.1", "localhost")
_ANY_ADDRESS_6 = ("::", "::1", "::0")
_FIRST_PROCESS_ID = 1000


class Network:
    """The simulated hosts and the links between them."""

    def __init__(
        self, loop: SimLoop, seed: int | str, faults: NetworkSettings, journal: Journal
    ) -> None:
        self.loop = loop
        self.plan = current_plan()
        self.faults = faults
        self.journal = journal
        # A string seed is hashed with SHA-512, so it is the same in every interpreter.
        self.random = Random(f"network/{seed}")
        self.hosts: dict[str, Host] = {}
        self.connections = 0
        self.meter = Meter()
        self._links: dict[tuple[str, str], Link] = {}
        self._listeners: dict[Address, Listener] = {}
        self._bound_as: dict[Address, str | None] = {}  # the name that each listener asked for
        # The host that owns each address, even while nothing listens there; cuts depend on it.
        self._owners: dict[Address, Host] = {}
        # Floating addresses, each with the address of the program behind it on each host.
        self._floating: dict[Address, tuple[FloatingAddress, dict[str, Address]]] = {}
        # Published ports, each with the host and the port that it leads to.
        self.published: dict[Address, tuple[Host, int]] = {}
        # The hosts that have no route to the containers, and reach only published ports.
        self.outsiders: set[Host] = set()
        self._used_ports: dict[Address, None] = {}
        self._next_port = EPHEMERAL_PORTS.start
        self._next_process = _FIRST_PROCESS_ID

    # -- hosts and processes -------------------------------------------------------------------

    def host(self, name: str, ip: str | None = None) -> Host:
        """Return the host with this name, creating it on first use."""
        host = self.hosts.get(name)
        if host is None:
            host = self.hosts[name] = Host(name, ip or self.plan.host)
            if self.faults.clock_drift_max and name != OBSERVER:
                drift = self.random.uniform(-1, 1) * self.faults.clock_drift_max
                self.set_clock(name, rate=1.0 + drift)
        return host

    def process(self, name: str) -> Process:
        """Return the process running on a host, starting a new one if there is none."""
        host = self.host(name)
        if host.process is None or host.process.state == "dead":
            host.up = True
            host.process = Process(host, self._next_process)
            self._next_process += 1
        return host.process

    def assign_address(self, address: Address, name: str) -> None:
        """Assign an address to a host before anything listens on it."""
        self._owners[address] = self.host(name)

    def kill(self, name: str) -> None:
        """Kill a host's process like `kill -9`; its kernel closes the connections."""
        self._end_process(self._existing_host(name), by_power=False)

    def crash(self, name: str) -> None:
        """Cut a host's power; its connections disappear without notifying the peers."""
        host = self._existing_host(name)
        host.up = False
        self._end_process(host, by_power=True)

    def boot(self, name: str) -> None:
        """Restore a host's power; its kernel responds again but knows no old connections."""
        self._existing_host(name).up = True

    def pause(self, name: str) -> None:
        """Suspend a host's process like `SIGSTOP`; its kernel keeps running."""
        process = self._existing_host(name).process
        if process is not None and process.state == "running":
            process.state = "paused"
            process.suspended = True

    def resume(self, name: str) -> None:
        """Resume a host's process like `SIGCONT`, running deferred events and pending reads."""
        process = self._existing_host(name).process
        if process is None or process.state != "paused":
            return
        process.state = "running"
        process.suspended = False
        self.loop.resume_process(process)
        self.loop.schedule(self.loop.now, self._deliver_pending_io, process)

    def set_clock(self, name: str, *, rate: float | None = None, jump: float = 0.0) -> None:
        """Change the rate of a host's clock, or make it jump by some seconds."""
        if rate is not None and not 0 < rate < float("inf"):
            raise ValueError(f"a clock's rate must be positive (1.0 is normal), not {rate!r}")
        if not isfinite(jump):
            raise ValueError(f"a clock jump must be a number of seconds, not {jump!r}")
        self._existing_host(name).clock.adjust(self.loop.now, rate=rate, jump=jump)
        self.loop.skewed = True

    def close(self) -> None:
        """End all processes without notifying their peers."""
        for host in self.hosts.values():
            if host.process is not None:
                self._end_process(host, by_power=True)

    # -- links ---------------------------------------------------------------------------------

    def link(self, source: Host, target: Host) -> Link:
        """Return the link from one host to another, creating it on first use."""
        link = self._links.get((source.name, target.name))
        if link is None:
            if source is target or OBSERVER in {source.name, target.name}:
                faults = NetworkSettings(latency_seconds=LOOPBACK_SECONDS, jitter_seconds=0.0)
            else:
                faults = self.faults
            link = self._links[source.name, target.name] = Link(source, target, faults, self.random)
        return link

    def packets_from(self, hosts: set[str]) -> int:
        """Return the number of SYNs and data segments that some hosts have sent."""
        return sum(link.packets for (source, _), link in self._links.items() if source in hosts)

    def cut(self, source: str, target: str) -> None:
        """Block traffic from `source` to `target`, including data in flight."""
        link = self.link(self.host(source), self.host(target))
        link.is_cut = True
        link.cuts += 1

    def delay(self, source: str, target: str, seconds: float, jitter: float) -> None:
        """Add latency from one host to the other."""
        link = self.link(self.host(source), self.host(target))
        link.extra_seconds = seconds
        link.extra_jitter = jitter

    def drop(self, a: str, b: str) -> None:
        """Discard in-flight data between two hosts, and reset both ends of their connections."""
        near, far = self.host(a), self.host(b)
        for link in (self.link(near, far), self.link(far, near)):
            link.cuts += 1
        for one, other in ((near, far), (far, near)):
            if one.process is not None:
                for transport in list(one.process.transports):
                    if transport.peer.host is other:
                        self.loop.schedule(self.loop.now, transport.receive_reset, None)
                        self.loop.schedule(self.loop.now, transport.peer.receive_reset, None)

    def heal(self) -> None:
        """Remove all cuts and delays. Lost data is delivered at TCP's next retransmission."""
        for link in self._links.values():
            link.heal()

    def heal_one(self, source: str, target: str) -> None:
        """Remove the cut and the delay from `source` to `target`."""
        self.link(self.host(source), self.host(target)).heal()

    def send(
        self, source: str, target: str, data: bytes, on_arrival: Callable[[bytes], None]
    ) -> None:
        """Send a datagram, which is not retransmitted if it is lost."""
        link, loop = self.link(self.host(source), self.host(target)), self.loop
        segment = Segment(source, target, 0, "datagram", data)
        segment.sent = loop.now
        self.journal.record_segment(segment)
        cuts, loss = link.cuts, link.faults.loss_probability
        if link.is_cut or not link.source.up or (loss and self.random.random() < loss):
            segment.lost = 1
            return

        def deliver_segment(_: object) -> None:
            if link.is_cut or cuts != link.cuts or not link.target.up:
                segment.lost = 1
                return
            segment.delivered = loop.now
            on_arrival(data)

        loop.schedule(loop.now + link.travel_seconds(loop.now, len(data)), deliver_segment, None)

    # -- addresses -----------------------------------------------------------------------------

    def resolve(self, name: str | None) -> str:
        """Return a host's IP address; raise socket.gaierror for an unknown name."""
        if name in self.hosts:
            return self.hosts[name].ip
        if name is None or name in _LOOPBACK or name in _ANY_ADDRESS:
            return self.plan.host
        if name in _ANY_ADDRESS_6:
            return "::1"
        if name.replace(".", "").isdigit():
            return name
        raise socket.gaierror(socket.EAI_NONAME, "Name or service not known")

    def serve(
        self,
        factory: Callable[[], asyncio.BaseProtocol],
        hosts: str | Iterable[str] | None,
        port: int,
        backlog: int,
        start_serving: bool,
    ) -> SimServer:
        """Listen as the current process; raise OSError if an address cannot be bound."""
        process = self._current_process()
        server = SimServer(self, self.loop)
        names = [hosts] if isinstance(hosts, str) or hosts is None else list(hosts)
        for name in names:
            if self._listens_under_alias(process, name, port):
                continue
            address = self._bind(process.host, name, port)
            self._bound_as[address] = name
            listener = Listener(address, process, factory, backlog, server)
            server.listeners.append(listener)
            process.listeners[listener] = None
            self._listeners[address] = listener
            self._owners[address] = process.host
            port = port or address[1]
        if start_serving:
            server.start_accepting()
        return server

    def unlisten(self, listener: Listener) -> None:
        """Close a listening socket, and reset the connections in its backlog."""
        listener.process.listeners.pop(listener, None)
        if self._listeners.get(listener.address) is listener:
            del self._listeners[listener.address]
        for transport in listener.queue:
            transport.close_orphaned(reset=True)
        listener.queue.clear()

    def listener(self, address: Address, host: Host) -> Listener | None:
        """Return the listener at an address, resolving a floating address on `host`, or None."""
        floating = self._floating.get(address)
        if floating is not None:
            address = floating[1].get(host.name, address)
        elif address in self.published:
            container, port = self.published[address]
            address = container.ip, port
        return self._listeners.get(address)

    def add_floating(self, floating: FloatingAddress, backends: dict[str, Address]) -> None:
        """Add a floating address; `backends` maps each host to its program's listen address."""
        self._floating[floating.handle.host, floating.handle.port] = floating, backends

    def floating(self, address: Address) -> FloatingAddress | None:
        """Return the floating address at `address`, or None."""
        found = self._floating.get(address)
        return None if found is None else found[0]

    def holder(self, floating: FloatingAddress, source: Host) -> Host | None:
        """Return the host that receives what `source` sends to a floating address, or None."""
        name = floating.route(source.name, self.reaches, self.loop.now)
        return self.hosts[name] if name else None

    def reaches(self, source: str, target: str) -> bool:
        """Return whether two hosts can reach each other in both directions."""
        near, far = self.host(source), self.host(target)
        return far.up and not (self.link(near, far).is_cut or self.link(far, near).is_cut)

    def has_route(self, source: Host, address: Address) -> bool:
        """Return whether a host's packets can get to an address at all."""
        return source not in self.outsiders or address in self.published

    def release_port(self, address: Address) -> None:
        """Release a connection's local port."""
        self._used_ports.pop(address, None)

    # -- connecting ----------------------------------------------------------------------------

    async def connect(
        self, host: str, port: int, local_addr: tuple[str, int] | None = None
    ) -> SimTransport:
        """Connect as the current process, and return a transport that has no protocol yet.

        Raises:
            ConnectionRefusedError: If nothing listens at the address.
            TimeoutError: If there is no answer within 127 seconds.
            socket.gaierror: If the host is unknown.
        """
        process = self._current_process()
        remote = (self.resolve(host), port)
        local_ip = local_addr[0] if local_addr else process.host.ip
        if local_ip == "127.0.0.1":
            local_ip = self.plan.host
        local = (local_ip, self._ephemeral_port(local_ip, local_addr))
        attempt = ConnectAttempt(self, process, local, remote)
        attempt.start()
        try:
            return await attempt.future
        except BaseException:
            attempt.cancel()
            raise

    def owner(self, address: Address, process: Process) -> Host:
        """Return the host that owns an address; an unassigned port belongs to the caller's host."""
        owner = self._owners.get(address)
        if owner is not None:
            return owner
        for host in self.hosts.values():
            if host.ip == address[0] and host.ip != self.plan.host:
                return host
        return process.host

    def _listens_under_alias(self, process: Process, name: str | None, port: int) -> bool:
        """Return whether a process binds both loopback and the shared address, one socket here."""
        listener = self._listeners.get((self.plan.host, port))
        if listener is None or listener.process is not process:
            return False
        earlier = self._bound_as[listener.address]
        return name != earlier and {name, earlier} == {"127.0.0.1", self.plan.host}

    def _bind(self, host: Host, name: str | None, port: int) -> Address:
        ip = host.ip if name is None or name in _ANY_ADDRESS else self.resolve(name)
        if ip not in {host.ip, "::1", self.plan.host}:
            raise OSError(
                errno.EADDRNOTAVAIL,
                f"error while attempting to bind on address ({ip!r}, {port}): "
                f"{os.strerror(errno.EADDRNOTAVAIL).lower()}",
            )
        if port == 0:
            port = self._ephemeral_port(ip, None)
        if (ip, port) in self._listeners:
            raise OSError(
                errno.EADDRINUSE,
                f"error while attempting to bind on address ({ip!r}, {port}): "
                f"{os.strerror(errno.EADDRINUSE).lower()}",
            )
        return ip, port

    def _ephemeral_port(self, ip: str, requested: tuple[str, int] | None) -> int:
        if requested is not None and requested[1]:
            return requested[1]
        for _ in EPHEMERAL_PORTS:
            port = self._next_port
            self._next_port += 1
            if self._next_port >= EPHEMERAL_PORTS.stop:
                self._next_port = EPHEMERAL_PORTS.start
            address = (ip, port)
            if address not in self._used_ports and address not in self._owners:
                self._used_ports[address] = None
                return port
        raise OSError(errno.EADDRNOTAVAIL, os.strerror(errno.EADDRNOTAVAIL))

    def _current_process(self) -> Process:
        process = CURRENT_PROCESS.get()
        return process if process is not None else self.process("client")

    def _existing_host(self, name: str) -> Host:
        try:
            return self.hosts[name]
        except KeyError:
            raise KeyError(unknown_name("host", name, self.hosts)) from None

    def _end_process(self, host: Host, *, by_power: bool) -> None:
        """Kill a host's process and close its sockets; with `by_power`, peers are not notified."""
        process = host.process
        if process is None or process.state == "dead":
            return
        process.state = "dead"
        process.suspended = True
        for listener in list(process.listeners):
            listener.server._serving = False
            if by_power:
                listener.queue.clear()
            self.unlisten(listener)
        for transport in list(process.transports):
            transport.close_orphaned(silent=by_power)
        self.loop.discard_process(process)

    def _deliver_pending_io(self, process: Process) -> None:
        """Give a resumed process the connections and data that arrived while it was paused."""
        if process.worker is not None:
            process.worker.resume()
        for listener in list(process.listeners):
            listener.accept()
        for transport in list(process.transports):
            transport.drain()
