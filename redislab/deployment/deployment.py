"""`Deployment`: a lab on real sockets, whose addresses stay the same when it is reset."""

from __future__ import annotations

import socket
from collections.abc import Callable, Mapping
from contextlib import ExitStack, suppress
from dataclasses import dataclass
from itertools import count
from threading import RLock
from typing import TYPE_CHECKING, Any, Self, cast
from urllib.parse import quote

import redis

from redislab import paths
from redislab.deployment.access import Access
from redislab.deployment.baseline import Baseline
from redislab.deployment.kept_keys import KeptKeys
from redislab.deployment.topologies import TOPOLOGIES, sets_timeout, with_defaults
from redislab.labs.core.arguments import WorldName
from redislab.labs.core.faults.counts import FaultCounts as FaultCounts  # noqa: PLC0414
from redislab.labs.core.faults.faults import Fault as Fault  # noqa: PLC0414 - the package exports it
from redislab.labs.core.faults.faults import Faults as Faults  # noqa: PLC0414
from redislab.labs.internals import Internals
from redislab.labs.lab import Lab
from redislab.worlds.base import Address, NodeHandle
from redislab.worlds.real.endpoint import Endpoint
from redislab.worlds.real.ports import LOCALHOST, reusing_ports
from redislab.worlds.real.workspace import Workspace

if TYPE_CHECKING:
    from redislab.worlds.real.world import RealWorld

_PROBE_SECONDS = 30


@dataclass(frozen=True)
class Addresses:
    """Where clients connect.

    Attributes:
        url: The `redis://` or `rediss://` URL of `host` and `port`, without a database number.
        host: The host of the address that follows the master. In a cluster it leads to a running
            node, in a ring or a stack to the proxy, and among caches to the first one.
        port: Its port.
        sentinels: The (host, port) of each Sentinel.
        service: The name under which the Sentinels know the master; "" if there is no single one.
        nodes: The (host, port) of each server, such as the startup nodes of a cluster.
        reader_url: A URL whose connections go to the running replicas in turn, or else where those
            of `url` go, as they do in a cluster and behind a proxy.
        username: The ACL user, or "".
        password: Its password, or "".
        ca_file: The path of the certificate that clients must trust; "" without TLS.
        sentinel_password: The password of the Sentinels, or "".
    """

    url: str
    host: str
    port: int
    sentinels: tuple[Address, ...]
    service: str
    nodes: tuple[Address, ...]
    reader_url: str = ""
    username: str = ""
    password: str = ""
    ca_file: str = ""
    sentinel_password: str = ""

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
        reader_port: The port of the reader URL.
        tls: Require TLS at the URLs, with a new CA, and accept it at the nodes' own addresses.
        user: An ACL user, who gets the password instead of the default user.
        acl: That user's rules, such as "~app:* +@all -@dangerous". None allows everything.
        bind: The IPv4 address of the URLs. Any other than loopback needs a password.
        arguments: Arguments for the lab, such as `replicas=2`, `password=...`, `config={...}` or,
            in the world "redis", `program="valkey"`. With `down_after_ms` or `node_timeout_ms`, a
            replica takes over during an outage by itself; see `Faults`.

    Attributes:
        topology: The name of the current topology.
        lab: The current lab, which `reset` may replace.
        faults: The faults for that lab.
        endpoint: What listens at the URL.
        kept_keys: The keys, scripts and functions of pytest's wider fixtures, for each `reset`.

    Raises:
        OSError: The port is in use.
        ProgramMissingError: A real program is missing. The message names the package.
        ValueError: There is no such topology, the options don't fit it, or the world is "sim",
            which has no sockets.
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
        reader_port: int = 0,
        tls: bool = False,
        user: str | None = None,
        acl: str | None = None,
        bind: str = LOCALHOST,
        **arguments: Any,
    ) -> None:
        if world == "sim":
            raise ValueError("the world 'sim' has no sockets; use 'live' or 'redis'")
        settings = with_defaults(topology, _with_absolute_program(arguments))
        self._world, self._access = world, Access(bind, user or "", acl or "")
        self._access.lab_arguments(topology, settings)  # refuse before anything listens
        self._ports: dict[str, dict[str, int]] = {}
        self._settings: dict[str, Any] = {}
        self._is_closed = self._is_serving = False
        self._replacing = RLock()  # a new connection waits for the next lab
        self._reader_turns = count()
        self.kept_keys = KeptKeys()
        with ExitStack() as resources:
            self._tls, self._ca_file = None, ""
            if tls:
                resources.callback((workspace := Workspace()).close)
                path = workspace.ensure_directory("tls") / "ca.pem"
                self._tls, self._ca_file = self._access.make_tls(path), str(path)
            self.endpoint = Endpoint(self._master, port, host=bind, tls=self._tls)
            resources.callback(self.endpoint.close)
            self._reader_port = self.endpoint.listen(self._reader, reader_port)[1]
            self._start(topology, settings)
            self._begin_test(has_timeout=sets_timeout(arguments))
            self._resources = resources.pop_all()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()

    @property
    def url(self) -> str:
        """The URL that follows the master."""
        return self._url(self.endpoint.address[1])

    @property
    def addresses(self) -> Addresses:
        """All addresses that clients need."""

        def of(*prefixes: str) -> tuple[Address, ...]:
            nodes = self.lab.nodes.values()
            return tuple((each.host, each.port) for each in nodes if each.name.startswith(prefixes))

        return Addresses(
            self.url,
            self._access.host,
            self.endpoint.address[1],
            of("sentinel"),
            getattr(self.lab, "service", ""),
            of("redis", "cache"),
            self._url(self._reader_port),
            self._access.user,
            self._settings.get("password") or "",
            self._ca_file,
            self._settings.get("sentinel_password") or "",
        )

    @property
    def is_calm(self) -> bool:
        """Whether the nodes see each other as in a new lab, even if this process has stalled."""
        return self._baseline.is_calm

    def reset(self, topology: str | None = None, **arguments: Any) -> None:
        """Continue with an empty, healthy lab at the same addresses.

        Keys, settings, users and scripts are removed in place, and connections stay open. After a
        fault, or a change that can't be undone, all connections close and the lab is replaced. A
        cluster takes seconds to form, so it is healed instead if its slots are unchanged, and its
        nodes may keep the roles that a failover gave them.

        Args:
            topology: Start this topology, with only the given arguments. None keeps both.
            arguments: Arguments for the lab.
        """
        arguments = _with_absolute_program(arguments)
        settings = with_defaults(topology, arguments) if topology else self._settings | arguments
        has_timeout = sets_timeout(arguments) or (not topology and self._has_timeout)
        topology = topology or self.topology
        self._access.lab_arguments(topology, settings)
        with self._replacing:
            is_same = (topology, settings) == (self.topology, self._settings)
            if is_same and not self.lab.closed and self._restore():
                self.faults = Faults(self.lab)
            else:
                self.endpoint.disconnect()
                self.lab.close()
                self.endpoint.interceptors = ()
                self._start(topology, settings)
            self._begin_test(has_timeout=has_timeout)

    def close(self) -> None:
        """Stop the lab and release the URL's port. This method is idempotent."""
        self._is_closed = True
        self.lab.close()  # first, which ends any waiting of a `reset` in another thread
        with self._replacing:
            self.lab.close()
        self._resources.close()

    def _begin_test(self, *, has_timeout: bool) -> None:
        self._has_timeout = has_timeout
        Internals(self.lab).injector.takeovers.set_manual(is_on=not has_timeout)
        self.kept_keys.write(self.lab)

    def _restore(self) -> bool:
        """Make the current lab as new, and return whether that has worked."""
        if self._baseline.has_faults:
            if self.topology != "cluster":
                return False
            self.endpoint.disconnect()
            try:
                self.faults.heal()
                for name in self.lab.roles.servers():
                    for kind in ("normal", "pubsub"):
                        self.lab.roles.send(name, "CLIENT", "KILL", "TYPE", kind)
            except redis.RedisError, TimeoutError, RuntimeError:
                return False
        return self._baseline.restore()

    def _start(self, topology: str, settings: Mapping[str, Any]) -> None:
        create: Callable[..., Lab] = TOPOLOGIES[topology].lab_class
        with self._replacing, reusing_ports(self._ports.setdefault(topology, {})):
            if self._is_closed:
                raise RuntimeError("the deployment is closed")
            self._is_serving = False
            self.lab = create(self._world, **self._access.lab_arguments(topology, settings))
            try:
                self._prepare_lab()
            except BaseException:
                self.lab.close()
                raise
            self.topology, self._settings, self._is_serving = topology, dict(settings), True

    def _prepare_lab(self) -> None:
        if self._access.is_exposed and not _asks_for_password(self.lab.roles.entry()):
            raise ValueError("the settings turn the password off, but other hosts could connect")
        if self._tls is not None:
            cast("RealWorld", self.lab.backend).accept_tls(self._tls)
        self.faults = Faults(self.lab, self.endpoint)
        self._baseline = Baseline(self.lab)

    def _url(self, port: int) -> str:
        password = self._settings.get("password")
        user, host = quote(self._access.user, safe=""), self._access.host
        login = f"{user}:{quote(password, safe='')}@" if password else ""
        return f"{'rediss' if self._tls else 'redis'}://{login}{host}:{port}"

    def _master(self) -> Address | None:
        return self._choose(lambda: [self.lab.roles.entry()], 0)

    def _reader(self) -> Address | None:
        return self._choose(lambda: self.lab.roles.readers(), next(self._reader_turns))  # noqa: PLW0108 - the lab may be replaced meanwhile

    def _choose(self, candidates: Callable[[], list[NodeHandle]], turn: int) -> Address | None:
        """Return the address for a new connection, or None if there is none at the moment."""
        with self._replacing, suppress(LookupError, RuntimeError):
            if self._is_serving:
                nodes = candidates()
                node = nodes[turn % len(nodes)]
                return node.host, node.port
        return None


def _with_absolute_program(arguments: dict[str, Any]) -> dict[str, Any]:
    """Locate the program now, because `reset` may start it again from another folder."""
    name = arguments.get("program")
    return arguments | {"program": paths.program(name)} if name else arguments


def _asks_for_password(node: NodeHandle) -> bool:
    with socket.create_connection((node.host, node.port), _PROBE_SECONDS) as probe:
        probe.sendall(b"*2\r\n$3\r\nGET\r\n$1\r\nk\r\n")
        return probe.recv(64).startswith(b"-NOAUTH")
