"""The virtual IP of a lab's proxies, managed by a keepalived model on each proxy's host.

All worlds use the VRRP routers from `redislab/ring/vrrp/`. Their advertisements travel between the
proxy hosts, so cutting the link between two hosts blocks them. Once per second, each host checks
its own proxy with PING, like the keepalived script in lesson 6.2.
"""

import asyncio
from collections.abc import Mapping, Sequence
from functools import partial
from typing import Any

from redislab import unmocked
from redislab.ring.vrrp import Event as Happening
from redislab.ring.vrrp import Router, Settings, State
from redislab.worlds.address_plans import current_plan
from redislab.worlds.base import OBSERVER, Event, NodeHandle, World

VIRTUAL_IP_NAME = "address"
"""The name that refers to the virtual IP in a lab."""

HEALTH_CHECK_SECONDS = 1.0
FALL, RISE = 2, 2
"""The consecutive failed (FALL) or successful (RISE) checks that change a proxy's health."""
# The routers have addresses of their own, because the lab's hosts all share one.
_FIRST_HOST_OCTET, _VIRTUAL_OCTET = 11, 100


def priority_of(index: int) -> int:
    """Return the VRRP priority of the proxy at an index.

    The first proxy is far ahead: when two start at once, the second must receive its advertisement
    before it claims the address itself.
    """
    return 101 - index if index else 150


class _Host:
    """The interface through which a VRRP router acts on its proxy's host."""

    def __init__(self, virtual_ip: VirtualIp, name: str) -> None:
        self._virtual_ip = virtual_ip
        self.name = name

    def send(self, data: bytes) -> None:
        """Send an advertisement to all other routers."""
        self._virtual_ip.broadcast(self.name, data)

    def add_address(self) -> None:
        """Assign the virtual IP to this host."""
        self._virtual_ip.holders[self.name] = None
        self._virtual_ip.world.hold(VIRTUAL_IP_NAME, self.name, holds=True)

    def remove_address(self) -> None:
        """Remove the virtual IP from this host."""
        self._virtual_ip.holders.pop(self.name, None)
        self._virtual_ip.world.hold(VIRTUAL_IP_NAME, self.name, holds=False)

    def announce(self) -> None:
        """Send gratuitous ARP."""
        self._virtual_ip.world.announce(VIRTUAL_IP_NAME, self.name)

    def log(self, text: str) -> None:
        """Record a keepalived log line as an event."""
        self._virtual_ip.events.append(
            Event(self._virtual_ip.world.now, self.name, "keepalived", text)
        )


class VirtualIp:
    """A virtual IP that fails over between proxies with VRRP.

    Args:
        world: The world that the proxies run in.
        proxies: The proxy names. The first one has the highest priority.
        options: redis-py options for the health check clients.
        preempts: Whether a proxy of higher priority takes the address back.
        checks: Whether the host of an unresponsive proxy releases the address.
        refresh: Seconds between gratuitous ARPs; 0 disables the refresh.

    Attributes:
        handle: The virtual IP as a node handle.
        events: The routers' log events.
        holders: The proxies that hold the address, in the order in which they acquired it.
    """

    def __init__(
        self,
        world: World,
        proxies: Sequence[str],
        options: Mapping[str, Any],
        *,
        preempts: bool,
        checks: bool,
        refresh: float,
    ) -> None:
        self.world = world
        self.events: list[Event] = []
        self.holders: dict[str, None] = {}
        self.handle: NodeHandle = world.add_address(VIRTUAL_IP_NAME, proxies)
        self._routers: dict[str, Router] = {}
        self._sources: dict[str, str] = {}
        self._crashed: dict[str, None] = {}
        self._tasks: list[asyncio.Task[None]] = []
        self._clients: dict[str, Any] = {}
        network = current_plan().routers
        for index, name in enumerate(proxies):
            source = self._sources[name] = f"{network}.{_FIRST_HOST_OCTET + index}"
            settings = Settings(
                source,
                f"{network}.{_VIRTUAL_OCTET}",
                priority_of(index),
                preempts=preempts,
                refresh=refresh,
            )
            self._routers[name] = Router(settings, _Host(self, name))
            if checks:
                self._clients[name] = world.async_client(name, OBSERVER, **options)
        world.run(self._start())

    def states(self) -> dict[str, State]:
        """Return the VRRP state of each router, by proxy name."""
        return {name: router.state for name, router in self._routers.items()}

    def crash(self, name: str) -> None:
        """Stop the router of a host that lost power, and release its address."""
        self._crashed[name] = None
        self._routers[name].crash()
        if name in self.holders:
            del self.holders[name]
            self.world.hold(VIRTUAL_IP_NAME, name, holds=False)

    def boot(self, name: str) -> None:
        """Restart the router of a host, if it had lost power."""
        if name in self._crashed:
            del self._crashed[name]
            self.world.run(self._boot(name))

    def broadcast(self, source: str, data: bytes) -> None:
        """Send an advertisement from one router to all others."""
        for name in self._routers:
            if name != source:
                self.world.send(source, name, data, partial(self._deliver, name, source))

    # -- internals -------------------------------------------------------------------------------

    async def _start(self) -> None:
        """Start every VRRP router and the health checks of the proxies."""
        for name, router in self._routers.items():
            router.handle_event(Happening.STARTED)
            if name in self._clients:
                task = asyncio.get_running_loop().create_task(
                    self._health_check_loop(name), name="check"
                )
                self._tasks.append(task)

    async def _boot(self, name: str) -> None:
        """Start one host's VRRP router."""
        self._routers[name].handle_event(Happening.STARTED)

    def _deliver(self, name: str, source: str, data: bytes) -> None:
        """Pass an advertisement to a router, unless its host has crashed."""
        if name not in self._crashed:
            self._routers[name].receive(data, self._sources[source])

    async def _health_check_loop(self, name: str) -> None:
        """Ping a proxy periodically, and notify its router when the proxy's health changes."""
        client, router = self._clients[name], self._routers[name]
        loop = asyncio.get_running_loop()
        due, streak, healthy = loop.time(), 0, True
        while True:
            responded = await self._ping(client)
            streak = streak + 1 if responded != healthy else 0
            if streak >= (RISE if responded else FALL):
                healthy, streak = responded, 0
                if name not in self._crashed:
                    router.handle_event(Happening.RECOVERED if healthy else Happening.FAILED)
            due = max(due + HEALTH_CHECK_SECONDS, loop.time())
            await unmocked.asyncio_sleep(due - loop.time())

    async def _ping(self, client: Any) -> bool:
        try:
            async with asyncio.timeout(HEALTH_CHECK_SECONDS):
                await client.ping()
        except Exception:  # any error is a failed check
            return False
        finally:
            # Use a new connection for each check, like redis-cli.
            await client.connection_pool.disconnect()
        return True
