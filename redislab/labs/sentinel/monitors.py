"""`Monitors`: the part of a `SentinelLab` or a `StackLab` that manages its Sentinels."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from contextlib import AbstractContextManager
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from redislab.i18n import tr_noop
from redislab.labs.core.limits import check_sentinels
from redislab.labs.core.refusals import translated_refusal
from redislab.worlds.base import NodeHandle
from redislab.worlds.nodes import quote

if TYPE_CHECKING:
    from redislab.labs.core.changes import Changes
    from redislab.labs.core.observer import Observer
    from redislab.labs.lab import NodeRef
    from redislab.labs.scenarios.kinds import LabKind

# The name in sentinel.conf of each lab argument that can change at run time.
_SENTINEL_SETTINGS = {
    "quorum": "quorum",
    "down_after_ms": "down-after-milliseconds",
    "failover_timeout_ms": "failover-timeout",
}


@dataclass(kw_only=True, slots=True)
class Monitors:
    """Adds and removes nodes, and changes settings, while the Sentinels keep watching.

    `SentinelLab` documents these operations. A lab makes a new instance for each of them, because
    one that it kept would form a reference cycle through the lab's methods.

    Attributes:
        kind: Validates the settings.
        changes: The lab's current nodes and settings.
        observer: Sends commands to the nodes.
        record: Returns a context that records its block as one action.
        password: The password of the servers.
        services: The master names.
        nodes: The handles by name, including those of removed nodes.
        find: Returns the handle of a node.
        service_of: Returns the master name that a server belongs to.
        master_of: Returns the current master for a master name.
        start_replica: Starts a server, given its name and its master.
        start_sentinel: Starts a Sentinel, given its name and the master for each master name.
        check_node_limit: Raises ValueError if the lab has no room for another node.
    """

    kind: LabKind
    changes: Changes
    observer: Observer
    record: Callable[..., AbstractContextManager[None]]
    password: str | None
    services: Sequence[str]
    nodes: Mapping[str, NodeHandle]
    find: Callable[[NodeRef], NodeHandle]
    service_of: Callable[[NodeHandle], str]
    master_of: Callable[[str], NodeHandle]
    start_replica: Callable[[str, NodeHandle], NodeHandle]
    start_sentinel: Callable[[str, Mapping[str, NodeHandle]], NodeHandle]
    check_node_limit: Callable[[], None]

    @property
    def servers(self) -> list[NodeHandle]:
        """The Redis servers, both masters and replicas."""
        others = ("sentinel-", "proxy-")
        return [each for each in self.changes.current_nodes if not each.name.startswith(others)]

    @property
    def sentinels(self) -> list[NodeHandle]:
        """The Sentinels."""
        return [each for each in self.changes.current_nodes if is_sentinel(each.name)]

    def configure(self, **arguments: Any) -> list[str]:
        """Change the settings that the lab's `configure` takes, except those that are None."""
        given = {k: v for k, v in arguments.items() if v is not None}
        self.kind.check(given)
        changed = {name: given[name] for name in _SENTINEL_SETTINGS if name in given}
        words = [word for k, v in changed.items() for word in (_SENTINEL_SETTINGS[k], v)]
        with self.record("configure", **given):
            missed = self.changes.set_config(self.servers, given.get("config") or {})
            if changed:
                commands = [("SENTINEL", "SET", service, *words) for service in self.services]
                missed += self.observer.send_to_each(self.sentinels, *commands)
        self.changes.set_arguments(changed)
        return missed

    def add_replica(self, of: NodeRef | None) -> NodeHandle:
        """Start a replica of a server; None means the first master."""
        master = self.master_of(self.services[0]) if of is None else self.find(of)
        if master not in self.servers:
            message = tr_noop("{master} is not a server, so it cannot have a replica")
            raise translated_refusal(ValueError, message, master=master)
        self._check_room(servers=1)
        with self.record("add_replica", master.name):
            return self.start_replica(self._next_name("redis"), master)

    def add_sentinel(self) -> NodeHandle:
        """Start a Sentinel that monitors the current masters."""
        self._check_room(sentinels=1)
        with self.record("add_sentinel"):
            masters = {service: self.master_of(service) for service in self.services}
            return self.start_sentinel(self._next_name("sentinel"), masters)

    def remove(self, node: NodeRef) -> list[str]:
        """Stop a replica or a Sentinel, and return the Sentinels that still know it."""
        handle = self.find(node)
        if handle not in (*self.servers, *self.sentinels):
            message = tr_noop("{node} is not one of the replicas or Sentinels")
            raise translated_refusal(ValueError, message, node=handle)
        if self.sentinels == [handle]:
            message = tr_noop("{node} is the only Sentinel, and clients need one")
            raise translated_refusal(ValueError, message, node=handle)
        with self.record("remove", handle.name):
            pattern = "*" if is_sentinel(handle.name) else self.service_of(handle)
            if pattern != "*" and self.master_of(pattern) == handle:
                message = tr_noop("{node} is a master. Replace it by a failover first")
                raise translated_refusal(ValueError, message, node=handle)
            self.changes.retire(handle.name)
            return self.observer.send_to_each(self.sentinels, ("SENTINEL", "RESET", pattern))

    def can_fail_over(self) -> bool:
        """Return whether each Sentinel has the connections and the INFO that a failover needs."""
        return all(
            _can_fail_over(self.observer.client(sentinel.name), service)
            for sentinel in self.sentinels
            for service in self.services
        )

    def monitor_lines(self, service: str, master: NodeHandle) -> list[str]:
        """Return the `sentinel` lines that monitor one master with the lab's current settings."""
        settings = self.changes.current_arguments
        return monitor_directives(
            service,
            master,
            settings["quorum"],
            self.password,
            down_after_milliseconds=settings["down_after_ms"],
            failover_timeout=settings["failover_timeout_ms"],
            parallel_syncs=settings.get("parallel_syncs", 1),
        )

    def _next_name(self, program: str) -> str:
        """Return the name for another node. A removed node keeps its number."""
        return f"{program}-{1 + sum(name.startswith(f'{program}-') for name in self.nodes)}"

    def _check_room(self, servers: int = 0, sentinels: int = 0) -> None:
        self.check_node_limit()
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
    peers = sentinel.sentinel_sentinels(service)
    return all(each["runid"] for each in replicas) and not any(
        each["is_disconnected"] or each["is_sdown"] for each in (*replicas, *peers)
    )
