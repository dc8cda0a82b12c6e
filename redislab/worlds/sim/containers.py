"""Containers on the simulated network: addresses that change, published ports, and slow lookups.

A container is a host with an IP address of its own. Its name always resolves to its current
address, so there is no DNS cache, and an address that it has left refuses connections.
"""

from __future__ import annotations

from collections.abc import Callable
from ipaddress import IPv4Address
from typing import TYPE_CHECKING

from redislab.worlds.base import Address, WorldError

if TYPE_CHECKING:
    from redislab.worlds.sim.network import Network

# The machine whose ports lead to the containers. RFC 5737 reserves the address for examples.
PUBLIC_IP = "203.0.113.7"


class Containers:
    """Assigns the containers' addresses, publishes their ports, and stalls their processes.

    Args:
        network: The network.
        may_run: Returns whether a node is neither dead nor frozen.
    """

    def __init__(self, network: Network, may_run: Callable[[str], bool]) -> None:
        self._network = network
        self._may_run = may_run
        self._assigned = 0
        self._stalled_until: dict[str, float] = {}

    def assign(self, name: str, port: int, ip: str | None = None) -> str:
        """Give a host an IP address, by default one that was never used, and return it.

        Raises:
            WorldError: Another host has that address.
        """
        taken = {host.ip for host in self._network.hosts.values()}
        if ip in taken:
            raise WorldError(f"the address {ip} is in use")
        while ip is None or ip in taken:
            self._assigned += 1
            ip = str(IPv4Address(self._network.plan.containers) + self._assigned)
        self._network.host(name).ip = ip
        self._network.assign_address((ip, port), name)
        return ip

    def publish(self, name: str, port: int, public_port: int) -> Address:
        """Forward a port of `PUBLIC_IP` to a container, like `docker run -p`, and return it."""
        address = PUBLIC_IP, public_port
        self._network.published[address] = self._network.host(name), port
        self._network.assign_address(address, name)
        return address

    def put_outside(self, name: str) -> None:
        """Let a host reach only the published ports. Its other packets vanish."""
        self._network.outsiders.add(self._network.host(name))

    def stall(self, name: str, seconds: float) -> None:
        """Block a node's process for a while, as a blocking call does."""
        network, until = self._network, self._network.loop.now + seconds
        if not self._may_run(name) or (self.is_stalled(name) and until < self._stalled_until[name]):
            return

        def wake_up(_: object) -> None:
            if self._stalled_until[name] == until and self._may_run(name):
                network.resume(name)

        self._stalled_until[name] = until
        network.pause(name)
        network.loop.schedule(until, wake_up, None)

    def is_stalled(self, name: str) -> bool:
        """Return whether a node's process is blocked by `stall`."""
        process = self._network.host(name).process
        return self._may_run(name) and process is not None and process.suspended
