"""What labs with proxies have in common: clients that go through them, and what the proxies tell.

`ring.py` puts proxies before single servers, `stack.py` before masters with replicas.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping, Sequence
from typing import TYPE_CHECKING, Any

import redis
import redis.asyncio
from redis.asyncio.retry import Retry as AsyncRetry
from redis.backoff import NoBackoff

from redislab.labs.base import ASK_SECONDS, Named
from redislab.labs.events import EventTable
from redislab.labs.load import CLIENTS_MAX, KINDS, Kind, Load, listed
from redislab.labs.ringstate import Ejections, ProxyState, proxy_state
from redislab.labs.scenarios.actions import LOOKS
from redislab.labs.scenarios.kinds import unusual
from redislab.labs.scenarios.reading import number, whole
from redislab.labs.scenarios.recorded import RecordedLab
from redislab.labs.scenarios.scenario import Scenario
from redislab.labs.talk import read_all
from redislab.ring.sharding import encoded
from redislab.worlds.base import (
    CLIENT,
    OBSERVER,
    Event,
    NodeHandle,
    check_rate,
    host_name,
)
from redislab.worlds.proxies import CLIENT_OPTIONS, refusal, stats_port

if TYPE_CHECKING:
    from redislab.benchmark import Result
    from redislab.ring.placement import Explanation, Placement

# A client that waits longer than this for a proxy has been forgotten by it.
CLIENT_TIMEOUT_SECONDS = 1.0
# How often a lab looks at statistics while it lets time pass: they tell the last ejection only.
_LOOK_SECONDS = 0.25
# What was told so lately need not be asked for again.
_FRESH_SECONDS = 0.05


class ProxyLab(RecordedLab):
    """Proxies before shards.

    Args:
        arguments: of the lab; see `RecordedLab`.
        password: of shards and proxies.
        retry_ms: for how long a failing shard is left out, in milliseconds.
        options: of the world.

    Attributes:
        placement: where the proxies put each key while no shard is left out.
    """

    placement: Placement

    def __init__(
        self,
        arguments: Mapping[str, Any],
        *,
        password: str | None,
        retry_ms: int,
        **options: Any,
    ) -> None:
        super().__init__(arguments, password=password, **options)
        self._loads: list[Load] = []
        self._ejections = Ejections(retry_ms / 1000)
        self._looked_at = -_FRESH_SECONDS
        # The names of the shards by what a proxy calls them.
        self._labels: dict[str, str] = {}

    # -- who is who ------------------------------------------------------------------------------

    @property
    def proxies(self) -> list[NodeHandle]:
        """The proxies."""
        return [handle for name, handle in self.nodes.items() if _is_proxy(name)]

    def shard_of(self, key: str | bytes) -> str:
        """The name of the shard that has a key as long as all shards are in use."""
        return self._labels[text_of(self.placement.owner(encoded(key)).label)]

    def explain(self, key: str | bytes) -> Explanation:
        """How a key finds its shard: what is hashed, the hash, and the point on the circle."""
        return self.placement.explain(encoded(key))

    # -- clients ---------------------------------------------------------------------------------

    def client(self, node: Named | None = None, *, at: str = CLIENT, **options: Any) -> redis.Redis:
        """A blocking client from redis-py.

        Args:
            node: The proxy or shard to talk to. None means the first proxy.
            at: The host that the client lives on.
            options: Arguments for `redis.Redis`. `socket_timeout` is 1 second by default.
        """
        name = self._reached(node, at, options)
        return self._world.client(name, at, **options)

    def async_client(
        self, node: Named | None = None, *, at: str = CLIENT, **options: Any
    ) -> redis.asyncio.Redis:
        """An asyncio client from redis-py; otherwise like `client`."""
        name = self._reached(node, at, options)
        return self._world.async_client(name, at, **options)

    def shard_client(self, shard: Named, *, at: str = CLIENT, **options: Any) -> redis.Redis:
        """A blocking client that talks to a shard directly."""
        return self.client(shard, at=at, **options)

    def load(
        self,
        kind: Kind = "set",
        *,
        rate: float = 50.0,
        keys: Iterable[str] | int | None = None,
        zipf: float = 0.0,
        clients: int = 1,
        proxy: Named | None = None,
        at: str = CLIENT,
        **options: Any,
    ) -> Load:
        """Start a client that sends requests through a proxy, and records what became of each.

        Args:
            kind: "set" writes. "get" reads. "cache" reads, and writes what it does not find.
            rate: Requests per second.
            keys: The keys, or their number. None uses a new key for each request.
            zipf: How uneven the requests are: the n-th key gets 1/n**zipf as many as the first.
            clients: The number of connections. Each has one request at a time.
            proxy: The proxy. None means what `client` uses.
            at: The host that the client lives on.
            options: Arguments for redis-py.

        Raises:
            ValueError: The kind or a number is not valid.
            TypeError: The keys are not valid, or redis-py has no such argument.
        """
        if kind not in KINDS:
            raise ValueError(f"a client does one of {', '.join(KINDS)}, not {kind!r}")
        check_rate(rate, "requests")
        number(zipf, "zipf")
        whole(clients, "clients", 1, CLIENTS_MAX)
        proxy, at = None if proxy is None else str(proxy), host_name(at)
        asked = listed(keys)
        keys = keys if isinstance(keys, int) else asked
        given = {name: value for name, value in locals().items() if name != "asked"} | options
        with self.done("load", **unusual(ProxyLab.load, given)):
            load = Load(
                self,
                f"{kind}-{len(self._loads) + 1}",
                kind=kind,
                rate=rate,
                keys=asked,
                zipf=zipf,
                clients=clients,
                proxy=str(proxy or self._front),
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

    def writer_of(self, name: str) -> Load:
        """A client that `load` or `writer` has started, by its name. Raises KeyError."""
        loads = {load.name: load for load in self._loads}
        if name not in loads:
            raise KeyError(f"there is no client {name!r}, only {', '.join(loads) or 'none'}")
        return loads[name]

    def stop_load(self, name: str) -> None:
        """Stop such a client by its name. Raises KeyError if there is none."""
        self.writer_of(name).stop()

    def no_retry(self) -> AsyncRetry:
        """What makes a client of redis-py try nothing again."""
        return AsyncRetry(NoBackoff(), 0)

    # -- what it costs ---------------------------------------------------------------------------

    def measure(
        self,
        test: str | Sequence[str | bytes] = "GET",
        node: Named | None = None,
        **options: Any,
    ) -> Result:
        """Load a node, and return the result; see `Lab.measure`. None means the first proxy.

        Make the lab with `relayed=False` for this, or relays between proxy and shards cost time.

        Raises:
            ValueError: A proxy refuses this command. The message says why.
        """
        from redislab.benchmark import settings_for

        name = self._asked(node)
        why = refusal(settings_for(test, **options).workload.request) if _is_proxy(name) else ""
        if why:
            raise ValueError(f"{name} hangs up: {why}")
        return super().measure(test, name, **options)

    def benchmark(self, *words: str, node: Named | None = None) -> str:
        """What `redislab benchmark` prints for a node. None means the first proxy."""
        return super().benchmark(*words, node=self._asked(node))

    def cli(self, command: str, node: Named | None = None, *, password: str | None = None) -> str:
        """What redis-cli prints for a command. None means the first proxy."""
        return super().cli(command, self._asked(node), password=password)

    # -- what can be done to nodes ---------------------------------------------------------------

    def kill(self, node: Named | None = None) -> None:
        """Kill a node, as `kill -9` does. Its process is gone at once; its files stay."""
        name = self._one(node)
        super().kill(name)
        self._ejections.forgotten(name, self.now)

    def restart(self, node: Named | None = None, *, wipe: bool = False) -> None:
        """Start a node again; see `Lab.restart`. A proxy then uses all shards again."""
        name = self._one(node)
        self._ejections.forgotten(name, self.now)
        super().restart(name, wipe=wipe)

    # -- what can be seen ------------------------------------------------------------------------

    def stats(self, proxy: Named | None = None) -> dict[str, Any]:
        """The statistics of a proxy. None means the first one.

        Raises:
            OSError: The proxy does not answer.
            ValueError: The node is not a proxy.
        """
        handle = self.find(self._asked(proxy))
        if not _is_proxy(handle.name):
            raise ValueError(f"{handle.name} is no proxy, and has no such statistics")
        told: dict[str, Any] = json.loads(
            read_all(self._world, OBSERVER, (handle.host, stats_port(handle.port)), ASK_SECONDS)
        )
        return told

    def ask(self) -> tuple[ProxyState, ...]:
        """What the proxies report now, without the shards."""
        with self.looking("ask"):
            proxies = tuple(self._proxy_state(handle) for handle in self.proxies)
        self._ejections.take(proxies)
        self._looked_at = self.now
        return proxies

    @property
    def events(self) -> EventTable:
        """What happened so far, in order: faults, and when a shard was left out."""
        if not self.closed and self.now - self._looked_at > _FRESH_SECONDS:
            self.ask()
        found = [*self.journal.events, *self.told()]
        return EventTable(sorted(found, key=lambda event: event.time))

    def told(self) -> list[Event]:
        """When shards were left out, as far as the statistics have been read."""
        return self._ejections.events(self.now)

    def run_for(self, seconds: float) -> None:
        """Let time pass; see `Lab.run_for`."""
        with self._running_for(seconds):
            ends = self.now + seconds
            while self._ejects and seconds > _LOOK_SECONDS:
                super().run_for(_LOOK_SECONDS)
                self.ask()
                seconds = ends - self.now
            super().run_for(max(0.0, seconds))

    def run_until(self, moment: float) -> None:
        """Let time pass until the lab's clock shows a moment; see `Lab.run_until`."""
        with self._running_until(moment):
            while self._ejects and moment - self.now > _LOOK_SECONDS:
                super().run_for(_LOOK_SECONDS)
                self.ask()
            super().run_until(moment)

    def scenario(self) -> Scenario:
        """How it was made, and what was done to it so far; see `RecordedLab.scenario`."""
        if (
            self.world == "sim"
            and not self.closed
            and not any(each.do in LOOKS for each in self.actions)
        ):
            self.ask()  # a scenario without looks is one that somebody has written by hand
        return super().scenario()

    # -- inside ----------------------------------------------------------------------------------

    def _reached(self, node: Named | None, at: str, options: dict[str, Any]) -> str:
        """The name of the node that a client on a host is for; puts in options."""
        name = self._front if node is None or str(node) == self._front else self.find(node).name
        self.settle_at(at)
        options.setdefault("password", self._password)
        options.setdefault("socket_timeout", CLIENT_TIMEOUT_SECONDS)
        options.setdefault("socket_connect_timeout", CLIENT_TIMEOUT_SECONDS)
        if _is_proxy(name) or name == self._front:
            for option, value in CLIENT_OPTIONS.items():
                options.setdefault(option, value)
        return name

    @property
    def _ejects(self) -> bool:
        """Whether proxies leave out shards that fail, so that the statistics must be read often."""
        return True

    @property
    def _front(self) -> str:
        """The name of what clients connect to."""
        return self.proxies[0].name

    def _asked(self, node: Named | None) -> str:
        """The name of a node; the first proxy for None."""
        return (self.proxies[0] if node is None else self.find(node)).name

    def _proxy_state(self, handle: NodeHandle) -> ProxyState:
        state = self._world.state(handle.name)
        silent = ProxyState(handle.name, handle.host, handle.port, up=False, state=state)
        if state != "running":
            return silent
        try:
            stats = self.stats(handle)
        except (OSError, ValueError):
            return silent
        return proxy_state(
            silent,
            stats,
            lambda label: self._labels.get(label, label),
            began_at=self._world.began_at,
            is_ejected=lambda at: self._ejections.lasts(handle.name, at, self.now),
        )


def _is_proxy(name: str) -> bool:
    return name.startswith("proxy-")


def text_of(label: bytes) -> str:
    """What a proxy calls a server."""
    return label.decode("utf-8", "replace")
