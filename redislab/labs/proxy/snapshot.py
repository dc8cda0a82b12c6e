"""Snapshots of proxies and shards, built from INFO and the proxy statistics.

A proxy serves its statistics as JSON on a separate port. They include the traffic per server and
the time of its last ejection, but not whether it is still ejected. That is derived from the elapsed
time and `server_retry_timeout`, as in the proxy itself.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import asdict, dataclass
from typing import Any

from redislab.i18n.records import tr_record
from redislab.labs.core.snapshot import NodeSnapshot
from redislab.worlds.base import Event
from redislab.worlds.proxies import POOL_NAME

_US_PER_SECOND = 1e6


@dataclass(frozen=True, slots=True)
class ServerStats:
    """A proxy's counters for one of its servers, since the proxy started.

    Attributes:
        name: The shard's name in the lab.
        requests: The number of requests sent to it.
        responses: The number of responses received.
        errors: The number of connections that ended with an error.
        timeouts: The number of connections closed because a reply exceeded `timeout`.
        ends: The number of connections that the server closed (EOF).
        connections: The number of open connections.
        waiting: The number of queued requests that have not been sent yet.
        under_way: The number of requests in flight.
        ejected_at: The lab time of its last ejection, in seconds; None if it was never ejected.
        ejected: Whether it is still ejected, as derived from that time.
    """

    name: str
    requests: int
    responses: int
    errors: int
    timeouts: int
    ends: int
    connections: int
    waiting: int
    under_way: int
    ejected_at: float | None
    ejected: bool

    @property
    def failures(self) -> int:
        """The number of connections that ended by an error, a timeout or EOF."""
        return self.errors + self.timeouts + self.ends


@dataclass(frozen=True, slots=True)
class ProxyState:
    """The state of a proxy at a point in time.

    Attributes:
        name: The proxy's name in the lab.
        host: Its IP address.
        port: Its port.
        up: Whether it returned its statistics.
        state: Its process state: "running", "paused", "killed" and so on.
        clients: The number of client connections.
        ejections: The number of ejections since it started.
        forward_errors: The number of requests that it could not forward and answered with an error.
        fragments: The number of fragments of split requests. nutcracker 0.5 does not count them.
        servers: Its counters for each server.
    """

    name: str
    host: str
    port: int
    up: bool
    state: str
    clients: int = 0
    ejections: int = 0
    forward_errors: int = 0
    fragments: int = 0
    servers: tuple[ServerStats, ...] = ()

    def server(self, name: object) -> ServerStats:
        """Return the proxy's counters for a shard; raise KeyError if it is unknown."""
        return _find_by_name(self.servers, name)


@dataclass(frozen=True, slots=True)
class ShardState:
    """The state of a shard at a point in time. Request counts are summed over all proxies.

    Attributes:
        name: The shard's name in the lab.
        host: Its IP address.
        port: Its port.
        up: Whether it responded to the lab.
        state: Its process state.
        weight: Its weight in the pool.
        keys: The number of keys; 0 if it does not respond.
        ejected: The proxies that currently have it ejected.
        requests: The number of requests sent to it.
        responses: The number of responses received from it.
        failures: The number of connections to it that ended by an error, a timeout or EOF.
    """

    name: str
    host: str
    port: int
    up: bool
    state: str
    weight: int
    keys: int
    ejected: tuple[str, ...]
    requests: int
    responses: int
    failures: int


@dataclass(frozen=True, slots=True)
class RingSnapshot:
    """The state of a lab's shards and proxies at a point in time.

    Attributes:
        time: The lab time, in seconds.
        shards: All shards, in start order.
        proxies: All proxies, in start order.
        cuts: The active cuts, as (from, to).
        delays: The active delays, as (a, b, one-way seconds).
    """

    time: float
    shards: tuple[ShardState, ...]
    proxies: tuple[ProxyState, ...]
    cuts: tuple[tuple[str, str], ...] = ()
    delays: tuple[tuple[str, str, float], ...] = ()

    @property
    def ejected(self) -> tuple[str, ...]:
        """The names of the shards that at least one proxy currently has ejected."""
        return tuple(shard.name for shard in self.shards if shard.ejected)

    @property
    def keys(self) -> int:
        """The total number of keys on all responding shards."""
        return sum(shard.keys for shard in self.shards)

    def shard(self, name: object) -> ShardState:
        """Return a shard's state by name or handle; raise KeyError if it is unknown."""
        return _find_by_name(self.shards, name)

    def proxy(self, name: object) -> ProxyState:
        """Return a proxy's state by name or handle; raise KeyError if it is unknown."""
        return _find_by_name(self.proxies, name)

    def to_dict(self) -> dict[str, Any]:
        """Return the snapshot as JSON-serializable data."""
        return asdict(self)


def _find_by_name[Named: (ServerStats, ProxyState, ShardState)](
    items: Sequence[Named], name: object
) -> Named:
    for each in items:
        if each.name == str(name):
            return each
    raise KeyError(str(name))


def proxy_state(
    known: ProxyState,
    stats: Mapping[str, Any],
    names: Callable[[str], str],
    *,
    began_at: float,
    is_ejected: Callable[[float], bool],
) -> ProxyState:
    """Build a proxy's state from its statistics.

    Args:
        known: The proxy's name, address and process state.
        stats: The parsed JSON statistics.
        names: Maps a proxy's server label to the shard's name in the lab.
        began_at: The Unix time at which the lab started.
        is_ejected: Returns whether an ejection at the given lab time is still in effect.
    """
    pool = stats[POOL_NAME]
    servers = []
    for label, counters in pool.items():
        if not isinstance(counters, Mapping):
            continue
        ejected_us = int(counters["server_ejected_at"])
        ejected_at = ejected_us / _US_PER_SECOND - began_at if ejected_us else None
        servers.append(
            ServerStats(
                name=names(label),
                requests=int(counters["requests"]),
                responses=int(counters["responses"]),
                errors=int(counters["server_err"]),
                timeouts=int(counters["server_timedout"]),
                ends=int(counters["server_eof"]),
                connections=int(counters["server_connections"]),
                waiting=int(counters["in_queue"]),
                under_way=int(counters["out_queue"]),
                ejected_at=ejected_at,
                ejected=ejected_at is not None and is_ejected(ejected_at),
            )
        )
    return ProxyState(
        known.name,
        known.host,
        known.port,
        up=True,
        state=known.state,
        clients=int(pool["client_connections"]),
        ejections=int(pool["server_ejects"]),
        forward_errors=int(pool["forward_error"]),
        fragments=int(pool["fragments"]),
        servers=tuple(sorted(servers, key=lambda each: each.name)),
    )


def shard_state(node: NodeSnapshot, weight: int, proxies: Sequence[ProxyState]) -> ShardState:
    """Build a shard's state from its own snapshot and the proxies' counters for it."""
    stats = [
        (proxy.name, server)
        for proxy in proxies
        for server in proxy.servers
        if server.name == node.name
    ]
    return ShardState(
        node.name,
        node.host,
        node.port,
        up=node.up,
        state=node.state,
        weight=weight,
        keys=node.keys,
        ejected=tuple(proxy for proxy, server in stats if server.ejected),
        requests=sum(server.requests for _, server in stats),
        responses=sum(server.responses for _, server in stats),
        failures=sum(server.failures for _, server in stats),
    )


class EjectionTracker:
    """The history of shard ejections, accumulated from proxy statistics.

    A proxy reports only the last ejection of each server, so the statistics must be polled often
    enough. A proxy that reloads or restarts forgets its ejections.

    Attributes:
        retry_s: `server_retry_timeout` in seconds, applied to future ejections.
    """

    def __init__(self, retry_s: float) -> None:
        self.retry_s = retry_s
        # By proxy and shard: the start, the configured duration, and the end of each ejection.
        self._times: dict[tuple[str, str], list[tuple[float, float, float]]] = {}
        self._reset_at: dict[str, float] = {}

    def update(self, proxies: Sequence[ProxyState]) -> None:
        """Record any new ejections in the proxies' current statistics."""
        for proxy in proxies:
            for server in proxy.servers:
                if server.ejected_at is None:
                    continue
                times = self._times.setdefault((proxy.name, server.name), [])
                # The same timestamp may be reported with a different last digit.
                if not times or server.ejected_at > times[-1][0] + 1e-4:
                    at = server.ejected_at
                    times.append((at, self.retry_s, at + self.retry_s))

    def reset(self, proxy: str, now: float) -> None:
        """End a proxy's active ejections, because it was killed, restarted or reloaded."""
        self._reset_at[proxy] = now
        for (name, _), times in self._times.items():
            if name == proxy and times and times[-1][2] > now:
                times[-1] = (*times[-1][:2], now)

    def is_active(self, proxy: str, at: float, now: float) -> bool:
        """Return whether a proxy's latest ejection of a shard, at time `at`, is still in effect."""
        return self._reset_at.get(proxy, -1.0) < at and now < at + self.retry_s

    def periods(self) -> list[tuple[str, float, float]]:
        """Return the shard, the start and the end of each ejection, by any proxy."""
        return [
            (shard, at, end) for (_, shard), times in self._times.items() for at, _, end in times
        ]

    def events(self, now: float) -> list[Event]:
        """Return an "eject" event for each ejection, and a "return" event if it has ended."""
        found = []
        for (proxy, server), times in self._times.items():
            for at, retry_s, ends in times:
                detail = tr_record("{server} for {seconds:g} s", server=server, seconds=retry_s)
                found.append(Event(at, proxy, "eject", detail))
                if ends <= now:
                    detail = tr_record("{server} gets its keys again", server=server)
                    found.append(Event(ends, proxy, "return", detail))
        return sorted(found, key=lambda event: event.time)
