"""Refuse a redis-py connection of the application's own to the address of a simulated node.

That address exists only in the simulation, so the client would hang. Loopback with a node's port is
refused too: it means the node inside the simulation, but may be the developer's Redis outside it.
`blocking.py` installs these wrappers together with its own, for as long as a simulation is open.
"""

import asyncio
import socket
from collections.abc import Callable, Iterable
from contextlib import suppress
from functools import lru_cache, wraps
from inspect import iscoroutinefunction
from ipaddress import ip_address
from typing import Any

import redis.asyncio.connection
import redis.connection

from redislab import redis_adapter
from redislab.worlds.base import NeedsLiveError
from redislab.worlds.sim.loop import SimLoop
from redislab.worlds.sim.transport import SimTransport

# Sending is included for connections that were opened before the simulation.
METHODS: list[tuple[type, str]] = [
    (owner, name)
    for owner in (redis.connection.AbstractConnection, redis.asyncio.connection.AbstractConnection)
    for name in ("connect", "connect_check_health", "send_packed_command")
]
# The base classes of every lab's connections, including those of `attach`.
_LAB_CONNECTIONS = (redis_adapter.Connection, redis_adapter.AsyncConnection)


def guarded(
    original: Callable[..., Any], simulations: Callable[[], Iterable[object]]
) -> Callable[..., Any]:
    """Wrap one of `METHODS`, so that it refuses the addresses of the open simulations."""

    def call(self: Any, *args: Any, **kwargs: Any) -> Any:
        if not isinstance(self, _LAB_CONNECTIONS):
            _check_address(self, simulations())
        return original(self, *args, **kwargs)

    async def call_async(self: Any, *args: Any, **kwargs: Any) -> Any:
        if isinstance(self, _LAB_CONNECTIONS) or _is_simulated(self):
            return await original(self, *args, **kwargs)
        return await call(self, *args, **kwargs)

    return wraps(original)(call_async if iscoroutinefunction(original) else call)


def _is_simulated(connection: Any) -> bool:
    """Return whether an asyncio connection uses the simulated network, as it does in `lab.run`."""
    transport = redis_adapter.transport_of(connection)
    if transport is None:
        return isinstance(asyncio.get_running_loop(), SimLoop)
    return isinstance(transport, SimTransport)


def _check_address(connection: Any, simulations: Iterable[object]) -> None:
    """Raise NeedsLiveError if a simulated node has the connection's address."""
    host, port = getattr(connection, "host", None), getattr(connection, "port", None)
    name, number = str(host or "localhost"), int(port or 0)

    def has_address(loop: SimLoop) -> bool:
        if (name, number) in loop.addresses:
            return True
        return (loop.network.plan.host, number) in loop.addresses and _is_this_machine(name)

    owners = [each for each in simulations if isinstance(each, SimLoop) and has_address(each)]
    if owners:
        error = NeedsLiveError(
            f"{host}:{port} is a simulated node, which only the lab's clients can reach. For a"
            " client of your own, use world='live', or the fixture redis_url in a test. For a real"
            " server at this address, use redislab.attach(url), or close the simulation first."
        )
        for loop in owners:
            loop.refusals.add(error)
        raise error


@lru_cache(maxsize=64)
def _is_this_machine(host: str) -> bool:
    """Return whether a host is another way to write the loopback address, such as 0.0.0.0."""
    if host.lower() == "localhost":  # a browser can't look it up
        return True
    with suppress(OSError, ValueError):
        found = [ip_address(each[4][0]) for each in socket.getaddrinfo(host, None)]
        plain = [getattr(each, "ipv4_mapped", None) or each for each in found]
        return any(each.is_loopback or each.is_unspecified for each in plain)
    return False
