"""`Monitors`: the part of a `SentinelLab` or a `StackLab` that manages its Sentinels."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any
from weakref import proxy

from redislab import redis_adapter
from redislab.i18n import tr_noop
from redislab.labs.core.limits import check_sentinels
from redislab.labs.core.refusals import translated_refusal
from redislab.worlds.base import NodeHandle
from redislab.worlds.nodes import quote

if TYPE_CHECKING:
    from redislab.labs.lab import NodeRef
    from redislab.labs.sentinel.lab import SentinelLab
    from redislab.labs.stack.lab import StackLab

# The name in sentinel.conf of each lab argument that can change at run time.
_SENTINEL_SETTINGS = {
    "quorum": "quorum",
    "down_after_ms": "down-after-milliseconds",
    "failover_timeout_ms": "failover-timeout",
}


class Monitors:
    """Adds and removes nodes, and changes settings, while the Sentinels keep watching.

    `SentinelLab` documents these operations. The lab says which master names it has (`_services`),
    which one a server belongs to (`_service_of`) and who its master is (`_master_of`), and it
    starts the nodes (`_start_replica`, `_start_sentinel`).
    """

    def __init__(self, lab: SentinelLab | StackLab) -> None:
        self._lab: SentinelLab | StackLab = proxy(lab)

    @property
    def servers(self) -> list[NodeHandle]:
        """The Redis servers, both masters and replicas."""
        others = ("sentinel-", "proxy-")
        return [
            each for each in self._lab._changes.current_nodes if not each.name.startswith(others)
        ]

    @property
    def sentinels(self) -> list[NodeHandle]:
        """The Sentinels."""
        return [each for each in self._lab._changes.current_nodes if is_sentinel(each.name)]

    def configure(self, arguments: Mapping[str, Any]) -> list[str]:
        """Change settings, given the `locals()` of the lab's `configure`."""
        given = {k: v for k, v in arguments.items() if k != "self" and v is not None}
        self._lab._kind.check(given)
        changed = {name: given[name] for name in _SENTINEL_SETTINGS if name in given}
        words = [word for k, v in changed.items() for word in (_SENTINEL_SETTINGS[k], v)]
        with self._lab._record_after("configure", **given):
            missed = self._lab._changes.set_config(self.servers, given.get("config") or {})
            if changed:
                commands = [("SENTINEL", "SET", service, *words) for service in self._lab._services]
                missed += self._lab._observer.send_to_each(self.sentinels, *commands)
        self._lab._changes.arguments = {**self._lab._changes.arguments, **changed}
        return missed

    def add_replica(self, of: NodeRef | None) -> NodeHandle:
        """Start a replica of a server; None means the first master."""
        master = self._lab._master_of(self._lab._services[0]) if of is None else self._lab.find(of)
        if master not in self.servers:
            message = tr_noop("{master} is not a server, so it cannot have a replica")
            raise translated_refusal(ValueError, message, master=master)
        self._check_room(servers=1)
        with self._lab._record_after("add_replica", master.name):
            return self._lab._start_replica(self._next_name("redis"), master)

    def add_sentinel(self) -> NodeHandle:
        """Start a Sentinel that monitors the current masters."""
        self._check_room(sentinels=1)
        with self._lab._record_after("add_sentinel"):
            masters = {service: self._lab._master_of(service) for service in self._lab._services}
            return self._lab._start_sentinel(self._next_name("sentinel"), masters)

    def remove(self, node: NodeRef) -> list[str]:
        """Stop a replica or a Sentinel, and return the Sentinels that still know it."""
        handle = self._lab.find(node)
        if handle not in (*self.servers, *self.sentinels):
            message = tr_noop("{node} is not one of the replicas or Sentinels")
            raise translated_refusal(ValueError, message, node=handle)
        if self.sentinels == [handle]:
            message = tr_noop("{node} is the only Sentinel, and clients need one")
            raise translated_refusal(ValueError, message, node=handle)
        with self._lab._record_after("remove", handle.name):
            pattern = "*" if is_sentinel(handle.name) else self._lab._service_of(handle)
            if pattern != "*" and self._lab._master_of(pattern) == handle:
                message = tr_noop("{node} is a master. Replace it by a failover first")
                raise translated_refusal(ValueError, message, node=handle)
            self._lab._changes.retire(handle.name)
            return self._lab._observer.send_to_each(self.sentinels, ("SENTINEL", "RESET", pattern))

    def can_fail_over(self) -> bool:
        """Return whether each Sentinel has the connections and the INFO that a failover needs."""
        return all(
            _can_fail_over(self._lab._observer.client(sentinel.name), service)
            for sentinel in self.sentinels
            for service in self._lab._services
        )

    def monitor_lines(self, service: str, master: NodeHandle) -> list[str]:
        """Return the `sentinel` lines that monitor one master with the lab's current settings."""
        settings = self._lab._changes.current_arguments
        return monitor_directives(
            service,
            master,
            settings["quorum"],
            self._lab._password,
            down_after_milliseconds=settings["down_after_ms"],
            failover_timeout=settings["failover_timeout_ms"],
            parallel_syncs=settings.get("parallel_syncs", 1),
        )

    def _next_name(self, program: str) -> str:
        """Return the name for another node. A removed node keeps its number."""
        return f"{program}-{1 + sum(name.startswith(f'{program}-') for name in self._lab.nodes)}"

    def _check_room(self, servers: int = 0, sentinels: int = 0) -> None:
        self._lab._check_node_limit()
        check_sentinels(len(self.servers) + servers, len(self.sentinels) + sentinels)


def monitor_directives(
    service: str, master: NodeHandle, quorum: int, password: str | None, **settings: object
) -> list[str]:
    """Return the `sentinel` lines of sentinel.conf that monitor one master.

    Args:
        service: The master name.
        master: The master.
        quorum: The number of Sentinels that have to agree that it is down.
        password: The password of the master and its replicas.
        settings: Further sentinel.conf settings, with underscores instead of hyphens.
    """
    lines = [f"monitor {service} {master.host} {master.port} {quorum}"]
    lines += [f"{name.replace('_', '-')} {service} {value}" for name, value in settings.items()]
    return [*lines, f"auth-pass {service} {quote(password)}"] if password else lines


def is_sentinel(name: str) -> bool:
    """Return whether a node's name is that of a Sentinel."""
    return name.startswith("sentinel-")


def _can_fail_over(sentinel: Any, service: str) -> bool:
    """Return whether a Sentinel is connected to its peers, and has each replica's INFO.

    It counts a replica as soon as the master lists it, but won't promote it before that.
    """
    replicas = sentinel.sentinel_slaves(service)
    peers = redis_adapter.sentinel_peers(sentinel, service)
    return all(each["runid"] for each in replicas) and not any(
        each["is_disconnected"] or each["is_sdown"] for each in (*replicas, *peers)
    )
