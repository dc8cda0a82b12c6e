"""`Deployment`: a lab on real sockets, whose addresses stay the same when it is reset."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass
from threading import RLock
from typing import Any, Self
from urllib.parse import quote

import redis

from redislab.deployment.endpoint import Endpoint
from redislab.deployment.faults import Faults
from redislab.deployment.topologies import TOPOLOGIES, with_defaults
from redislab.labs.core.arguments import WorldName
from redislab.labs.core.lab import Lab
from redislab.worlds.base import Address
from redislab.worlds.real.ports import reusing_ports


@dataclass(frozen=True)
class Addresses:
    """Where clients connect.

    Attributes:
        url: The `redis://` URL of `host` and `port`, without a database number.
        host: The host of the address that follows the master. In a cluster it leads to a running
            node, in a ring or a stack to the proxy, and among caches to the first one.
        port: Its port.
        sentinels: The (host, port) of each Sentinel.
        service: The name under which the Sentinels know the master; "" if there is no single one.
        nodes: The (host, port) of each server, such as the startup nodes of a cluster.
    """

    url: str
    host: str
    port: int
    sentinels: tuple[Address, ...]
    service: str
    nodes: tuple[Address, ...]

    def as_text(self) -> dict[str, str]:
        """Return each field as text, with a list as "host:port,host:port"."""
        return {
            name: ",".join(f"{host}:{port}" for host, port in value)
            if isinstance(value, tuple)
            else str(value)
            for name, value in vars(self).items()
        }


class Deployment:
    """A lab that any Redis client can connect to, with a URL that follows the master.

    Args:
        topology: "sentinel" (a master, a replica and a Sentinel), "cluster", "single",
            "replication", "ring", "stack" or "caches".
        world: "live" for redislab's servers, or "redis" for the real programs.
        port: The port of the URL; 0 picks a free one.
        arguments: Arguments for the lab, such as `replicas=2`, `password=...` or `seed=7`.

    Attributes:
        topology: The name of the current topology.
        lab: The current lab, which `reset` may replace.
        faults: The faults for that lab.
        endpoint: What listens at the URL.

    Raises:
        OSError: The port is in use.
        ProgramMissingError: A real program is missing. The message names the package.
        ValueError: There is no such topology, or the world is "sim", which has no sockets.
    """

    topology: str
    lab: Lab
    faults: Faults

    def __init__(
        self,
        topology: str = "sentinel",
        world: WorldName = "live",
        *,
        port: int = 0,
        **arguments: Any,
    ) -> None:
        if world == "sim":
            raise ValueError("the world 'sim' has no sockets; use 'live' or 'redis'")
        self._world = world
        self._ports: dict[str, dict[str, int]] = {}
        self._settings: dict[str, Any] = {}
        self._config: dict[str, Any] = {}
        self._is_closed = False
        self._replacing = RLock()  # a new connection waits for the next lab
        self.endpoint = Endpoint(self._entry, port)
        try:
            self._start(topology, with_defaults(topology, arguments))
        except BaseException:
            self.endpoint.close()
            raise

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()

    @property
    def url(self) -> str:
        """The URL that follows the master."""
        password = self._settings.get("password")
        login = f":{quote(password, safe='')}@" if password else ""
        return "redis://{}{}:{}".format(login, *self.endpoint.address)

    @property
    def addresses(self) -> Addresses:
        """All addresses that clients need."""

        def of(*prefixes: str) -> tuple[Address, ...]:
            nodes = self.lab.nodes.values()
            return tuple((each.host, each.port) for each in nodes if each.name.startswith(prefixes))

        service = getattr(self.lab, "service", "")
        host, port = self.endpoint.address
        return Addresses(self.url, host, port, of("sentinel"), service, of("redis", "cache"))

    def reset(self, topology: str | None = None, **arguments: Any) -> None:
        """Close all connections, and continue with an empty, healthy lab at the same addresses.

        A cluster takes seconds to form, so it is repaired and emptied instead of replaced. Its
        nodes may keep the roles that a failover gave them.

        Args:
            topology: Start this topology, with only the given arguments. None keeps both.
            arguments: Arguments for the lab.
        """
        settings = with_defaults(topology, arguments) if topology else self._settings | arguments
        topology = topology or self.topology
        with self._replacing:
            self.endpoint.disconnect()
            is_same = (topology, settings) == (self.topology, self._settings)
            if not (is_same and topology == "cluster" and self._repair_cluster()):
                self.lab.close()
                self.faults.end_all()
                self._start(topology, settings)

    def close(self) -> None:
        """Stop the lab and release the URL's port. This method is idempotent."""
        self._is_closed = True
        self.lab.close()  # first, which ends any waiting of a `reset` in another thread
        with self._replacing:
            self.lab.close()
        self.endpoint.close()

    def _start(self, topology: str, settings: Mapping[str, Any]) -> None:
        create: Any = TOPOLOGIES[topology].lab_class
        with self._replacing, reusing_ports(self._ports.setdefault(topology, {})):
            if self._is_closed:
                raise RuntimeError("the deployment is closed")
            self.lab = create(self._world, **settings)
            self.topology, self._settings = topology, dict(settings)
            self.faults = Faults(self.lab, self.endpoint)
            if topology == "cluster":
                self._config = self._cluster_state()

    def _entry(self) -> Address | None:
        with self._replacing, suppress(AttributeError, LookupError, RuntimeError):
            node = self.faults._topology.entry()
            return node.host, node.port
        return None

    def _cluster_state(self) -> dict[str, Any]:
        """Return each node's settings and users, without those that depend on its role."""
        state = {}
        for name in self.lab.nodes:
            client: Any = self.lab._observer(name)
            config = client.config_get("*") | {"replicaof": "", "slaveof": ""}
            state[name] = config, client.acl_list()
        return state

    def _repair_cluster(self) -> bool:
        """Heal and empty the cluster. Return False if that isn't enough to make it as new."""
        if self.lab.closed:
            return False
        send = self.faults._topology.send
        try:
            self.faults.heal()
            if self._cluster_state() != self._config:
                return False
            for name in self.lab.nodes:
                for kind in ("normal", "pubsub"):
                    send(name, "CLIENT", "KILL", "TYPE", kind)
                send(name, "SCRIPT", "FLUSH")
                send(name, "CONFIG", "RESETSTAT")
            self.faults.cold_cache()
            for name in self.faults.masters() if self.lab.server.version >= (7, 0) else ():
                send(name, "FUNCTION", "FLUSH")
        except (redis.RedisError, TimeoutError, RuntimeError):
            return False
        return True
