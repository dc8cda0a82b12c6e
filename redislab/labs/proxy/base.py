"""`ProxyLab`: the base class of labs with proxies; provides clients, load generators and stats.

`ring_lab.py` puts proxies in front of single servers, and `labs/stack/lab.py` in front of
replicated masters.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import fields
from random import Random
from typing import TYPE_CHECKING, Any, ClassVar

import redis
import redis.asyncio
from redis.asyncio.retry import Retry as AsyncRetry
from redis.backoff import NoBackoff

from redislab.i18n.names import unknown_name
from redislab.labs.core import timing
from redislab.labs.core.events import EventTable
from redislab.labs.core.observer import QUERY_TIMEOUT_SECONDS
from redislab.labs.lab import Lab, NodeRef
from redislab.labs.prompt.resp_client import read_until_eof
from redislab.labs.proxy.load import CLIENTS_MAX, LOAD_KINDS, Load, LoadKind, key_list
from redislab.labs.proxy.pool import PoolConfig
from redislab.labs.proxy.snapshot import EjectionTracker, ProxyState, proxy_state
from redislab.labs.scenarios.actions import POLL_ACTIONS
from redislab.labs.scenarios.kinds import LabKind, non_default_arguments
from redislab.labs.scenarios.scenario import Scenario
from redislab.labs.scenarios.validation import require_int, require_number
from redislab.ring.servers import Server
from redislab.ring.sharding import encode_key
from redislab.worlds.base import (
    CLIENT,
    OBSERVER,
    Event,
    NodeHandle,
    check_rate,
    host_name,
)
from redislab.worlds.proxies import CLIENT_OPTIONS, rejection_reason, stats_port

if TYPE_CHECKING:
    from redislab.benchmark import Result
    from redislab.ring.placement import Explanation, Placement

# A reply that takes a proxy longer than this is assumed to be lost.
CLIENT_TIMEOUT_SECONDS = 1.0
# How often a running lab polls the statistics, which show only the latest ejection.
_POLL_SECONDS = 0.25
# Statistics younger than this are not fetched again.
_STATS_CACHE_SECONDS = 0.05


class ProxyLab(Lab):
    """A lab with proxies in front of shards.

    Args:
        arguments: `locals()` at the start of a subclass's constructor, plus its extra options.
        options: Options for the world.

    Attributes:
        placement: The proxies' key-to-shard mapping while no shard is ejected.
    """

    _kind: ClassVar[LabKind]
    placement: Placement

    def __init__(self, arguments: Mapping[str, Any], **options: Any) -> None:
        self._keep_arguments(arguments)
        world, seed = arguments["world"], arguments["seed"]
        super().__init__(world, seed, password=arguments["password"], **options)
        self._random = Random(f"owner/{seed}")
        self._loads: list[Load] = []
        self._ejections = EjectionTracker(arguments["server_retry_timeout_ms"] / 1000)
        self._polled_at = -_STATS_CACHE_SECONDS
        # Shard names by the label that the proxies use for them.
        self._labels: dict[str, str] = {}

    # -- nodes and roles -------------------------------------------------------------------------

    @property
    def proxies(self) -> list[NodeHandle]:
        """The proxies."""
        return [handle for name, handle in self.nodes.items() if _is_proxy(name)]

    def shard_of(self, key: str | bytes) -> str:
        """Return the name of the shard that owns a key while no shard is ejected."""
        return self._labels[decode_label(self.placement.owner(encode_key(key)).label)]

    def explain(self, key: str | bytes) -> Explanation:
        """Explain how a key maps to its shard: the hashed part, the hash, and the ring point."""
        return self.placement.explain(encode_key(key))

    # -- clients ---------------------------------------------------------------------------------

    def client(
        self, node: NodeRef | None = None, *, at: str = CLIENT, **options: Any
    ) -> redis.Redis:
        """Return a blocking redis-py client.

        Args:
            node: The proxy or shard to connect to. None means the first proxy, or the virtual IP in
                a `StackLab`.
            at: The host that the client runs on.
            options: Arguments for `redis.Redis`. `socket_timeout` is 1 second by default.
        """
        name = self._prepare_client(node, at, options)
        return self._world.client(name, at, **options)

    def async_client(
        self, node: NodeRef | None = None, *, at: str = CLIENT, **options: Any
    ) -> redis.asyncio.Redis:
        """Return an asyncio redis-py client; the arguments are those of `client`."""
        name = self._prepare_client(node, at, options)
        return self._world.async_client(name, at, **options)

    def shard_client(self, shard: NodeRef, *, at: str = CLIENT, **options: Any) -> redis.Redis:
        """Return a blocking client that connects directly to a shard, bypassing the proxies."""
        return self.client(shard, at=at, **options)

    def load(
        self,
        kind: LoadKind = "set",
        *,
        rate: float = 50.0,
        keys: Iterable[str] | int | None = None,
        zipf: float = 0.0,
        clients: int = 1,
        proxy: NodeRef | None = None,
        at: str = CLIENT,
        **options: Any,
    ) -> Load:
        """Start a client that sends requests through a proxy and records the outcome of each.

        Args:
            kind: "set" writes. "get" reads. "cache" reads, and writes the key on a miss.
            rate: Requests per second.
            keys: The keys, or their number. None uses a new key for each request.
            zipf: The Zipf exponent: the n-th key gets 1/n**zipf as many requests as the first.
            clients: The number of connections. Each has one request in flight at a time.
            proxy: The proxy. None uses the same default as `client`.
            at: The host that the client runs on.
            options: Arguments for redis-py.

        Raises:
            ValueError: The kind or a number is not valid.
            TypeError: The keys are not valid, or redis-py has no such argument.
        """
        if kind not in LOAD_KINDS:
            raise ValueError(f"kind must be one of {', '.join(LOAD_KINDS)}, not {kind!r}")
        check_rate(rate, "requests")
        require_number(zipf, "zipf")
        require_int(clients, "clients", 1, CLIENTS_MAX)
        proxy, at = None if proxy is None else str(proxy), host_name(at)
        key_names = key_list(keys)
        keys = keys if isinstance(keys, int) else key_names
        given: dict[str, Any] = {"kind": kind, "rate": rate, "keys": keys, "zipf": zipf}
        given |= {"clients": clients, "proxy": proxy, "at": at, **options}
        with self._recorder.after("load", **non_default_arguments(ProxyLab.load, given)):
            load = Load(
                self,
                f"{kind}-{len(self._loads) + 1}",
                kind=kind,
                rate=rate,
                keys=key_names,
                zipf=zipf,
                clients=clients,
                proxy=str(proxy or self._default_endpoint),
                at=at,
                **options,
            )
        self._loads.append(load)
        return load

    def writer(self, *, rate: float = 50.0, at: str = CLIENT, **options: Any) -> Load:
        """Start a client that writes numbered keys; `options` are those of `load`."""
        return self.load("set", rate=rate, at=at, **options)

    @property
    def loads(self) -> list[Load]:
        """The clients that `load` and `writer` have started."""
        return list(self._loads)

    @property
    def writers(self) -> tuple[Load, ...]:
        """The clients that only write: those from `writer` and from `load("set")`, in order."""
        return tuple(load for load in self._loads if load.kind == "set")

    def writer_of(self, name: str) -> Load:
        """Return a client started by `load` or `writer`, by name; raise KeyError if unknown."""
        loads = {load.name: load for load in self._loads}
        if name not in loads:
            raise KeyError(unknown_name("client", name, loads))
        return loads[name]

    def stop_load(self, name: str) -> None:
        """Stop a client started by `load` or `writer`, by name; raise KeyError if unknown."""
        self.writer_of(name).stop()

    def _no_retry(self) -> AsyncRetry:
        """Return a redis-py asyncio retry policy that never retries."""
        return AsyncRetry(NoBackoff(), 0)

    # -- benchmarks and commands -----------------------------------------------------------------

    def measure(
        self,
        test: str | Sequence[str | bytes] = "GET",
        node: NodeRef | None = None,
        **options: Any,
    ) -> Result:
        """Benchmark a node, by default the first proxy; see `Lab.measure`.

        Create the lab with `relayed=False` for this, or the relays to the shards add latency.

        Raises:
            ValueError: The proxy does not support this command. The message says why.
        """
        from redislab.benchmark import settings_for

        name = self._node_or_default(node)
        reason = (
            rejection_reason(settings_for(test, **options).workload.request)
            if _is_proxy(name)
            else ""
        )
        if reason:
            raise ValueError(f"{name} would close the connection: {reason}")
        return super().measure(test, name, **options)

    def benchmark(self, *args: str, node: NodeRef | None = None) -> str:
        """Run `redislab benchmark` and return its output. The default node is the first proxy."""
        return super().benchmark(*args, node=self._node_or_default(node))

    # -- fault injection -------------------------------------------------------------------------

    def kill(self, node: NodeRef | None = None) -> None:
        """Kill a node, like `kill -9`. The process ends immediately; its files remain.

        It stays down until `restart`, whereas `faults.crash` restarts it when the fault ends.
        """
        name = self._node_name(node)
        super().kill(name)
        self._ejections.reset(name, self.now)

    def restart(self, node: NodeRef | None = None, *, wipe: bool = False) -> None:
        """Restart a node; see `Lab.restart`. A restarted proxy forgets its ejections."""
        name = self._node_name(node)
        self._ejections.reset(name, self.now)
        super().restart(name, wipe=wipe)

    # -- inspection ------------------------------------------------------------------------------

    def stats(self, proxy: NodeRef | None = None) -> dict[str, Any]:
        """Return the statistics of a proxy. None means the first one.

        Raises:
            OSError: The proxy does not respond.
            ValueError: The node is not a proxy.
        """
        handle = self.find(self._node_or_default(proxy))
        if not _is_proxy(handle.name):
            raise ValueError(f"{handle.name} is not a proxy, so it has no proxy statistics")
        data: dict[str, Any] = json.loads(
            read_until_eof(
                self._world, OBSERVER, (handle.host, stats_port(handle.port)), QUERY_TIMEOUT_SECONDS
            )
        )
        return data

    def topology(self) -> tuple[ProxyState, ...]:
        """Return the current state of the proxies, without querying the shards."""
        with self._recorder.poll("ask"):
            proxies = tuple(self._proxy_state(handle) for handle in self.proxies)
        self._ejections.update(proxies)
        self._polled_at = self.now
        return proxies

    @property
    def events(self) -> EventTable:
        """The injected faults and the shard ejections, in time order."""
        if not self.closed and self.now - self._polled_at > _STATS_CACHE_SECONDS:
            self.topology()
        return super().events

    def log_events(self) -> list[Event]:
        """Return the ejection and return events known from the proxy statistics read so far."""
        return self._ejections.events(self.now)

    @property
    def ejections(self) -> list[tuple[str, float, float]]:
        """The ejections in the statistics read so far, as (shard, start, end) in lab time."""
        return self._ejections.periods()

    def run_for(self, seconds: float) -> None:
        """Run the lab for a number of seconds, polling for ejections; see `Lab.run_for`."""
        with timing.running_for(self, seconds):
            ends = self.now + seconds
            while self._ejection_enabled and seconds > _POLL_SECONDS:
                super().run_for(_POLL_SECONDS)
                self.topology()
                seconds = ends - self.now
            super().run_for(max(0.0, seconds))

    def run_until(self, moment: float) -> None:
        """Run the lab until a given lab time, polling for ejections; see `Lab.run_until`."""
        with timing.running_until(self, moment):
            while self._ejection_enabled and moment - self.now > _POLL_SECONDS:
                super().run_for(_POLL_SECONDS)
                self.topology()
            super().run_until(moment)

    def scenario(self) -> Scenario:
        """Return the lab's arguments and actions so far; see `Lab.scenario`."""
        if (
            self.world == "sim"
            and not self.closed
            and not any(each.do in POLL_ACTIONS for each in self.actions)
        ):
            self.topology()  # replay treats a scenario without polls as handwritten
        return super().scenario()

    # -- internals -------------------------------------------------------------------------------

    def _first_pool(self, servers: Mapping[str, Server]) -> PoolConfig:
        """Return the pool that the constructor's arguments describe, and set `placement`."""
        settings = self._arguments.keys() & {each.name for each in fields(PoolConfig)}
        given = {name: self._arguments[name] for name in settings}
        given["proxy_config"] = given["proxy_config"] or {}
        pool = PoolConfig(servers, **given)
        self.placement = pool.placement(self._random)
        return pool

    def _pool_entry(self, shard: str, node: NodeHandle, weight: int = 1) -> Server:
        """Return a shard's entry in the pool, and remember the label that proxies use for it."""
        server = Server(node.host, node.port, weight, shard if self._arguments["named"] else "")
        self._labels[decode_label(server.label)] = shard
        return server

    def _prepare_client(self, node: NodeRef | None, at: str, options: dict[str, Any]) -> str:
        """Resolve a new client's target, register its host, and add defaults to `options`."""
        name = (
            self._default_endpoint
            if node is None or str(node) == self._default_endpoint
            else self.find(node).name
        )
        self._recorder.register_host(at)
        options.setdefault("password", self._password)
        options.setdefault("socket_timeout", CLIENT_TIMEOUT_SECONDS)
        options.setdefault("socket_connect_timeout", CLIENT_TIMEOUT_SECONDS)
        if _is_proxy(name) or name == self._default_endpoint:
            for option, value in CLIENT_OPTIONS.items():
                options.setdefault(option, value)
        return name

    @property
    def _ejection_enabled(self) -> bool:
        """Whether the proxies eject failing shards, which requires polling their statistics."""
        return True

    @property
    def _default_endpoint(self) -> str:
        """The name of the node or address that clients connect to by default."""
        return self.proxies[0].name

    def _node_or_default(self, node: NodeRef | None) -> str:
        """Return the name of a node, or of the first proxy if `node` is None."""
        return (self.proxies[0] if node is None else self.find(node)).name

    def _proxy_state(self, handle: NodeHandle) -> ProxyState:
        """Build a proxy's state from its statistics; `up` is false if it does not respond."""
        state = self._world.state(handle.name)
        unresponsive = ProxyState(handle.name, handle.host, handle.port, up=False, state=state)
        if state != "running":
            return unresponsive
        try:
            stats = self.stats(handle)
        except OSError, ValueError:
            return unresponsive
        return proxy_state(
            unresponsive,
            stats,
            lambda label: self._labels.get(label, label),
            began_at=self._world.began_at,
            is_ejected=lambda at: self._ejections.is_active(handle.name, at, self.now),
        )


def _is_proxy(name: str) -> bool:
    return name.startswith("proxy-")


def decode_label(label: bytes) -> str:
    """Decode the label that a proxy uses for a server."""
    return label.decode("utf-8", "replace")
