"""`RingLab`: Redis shards behind twemproxy-style proxies that route each key by its hash."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from itertools import count
from typing import TYPE_CHECKING, Any, Unpack, cast

import redis

from redislab.i18n.names import unknown_name
from redislab.i18n.records import tr_record
from redislab.labs.core.arguments import (
    DistributionName,
    HashName,
    WorldName,
    WorldOptions,
    config_directives,
)
from redislab.labs.core.network import RealNodes, is_real
from redislab.labs.lab import NodeRef
from redislab.labs.proxy.base import ProxyLab
from redislab.labs.proxy.pool import PoolChanges, PoolConfig, check_weight
from redislab.labs.proxy.roles import RingRoles
from redislab.labs.proxy.snapshot import RingSnapshot, shard_state
from redislab.labs.scenarios.kinds import RING
from redislab.ring.servers import Server
from redislab.worlds.base import NodeHandle, NodeSpec
from redislab.worlds.nodes import Word

if TYPE_CHECKING:
    from redislab.views.topologies.proxy import ProxyView

# A removed shard gets this long to drain, and as long again to shut down. The second value is the
# polling interval.
_DRAIN_TIMEOUT_SECONDS = 1.0
_DRAIN_POLL_SECONDS = 0.01


class RingLab(ProxyLab):
    """Redis shards behind proxies that route each key to one of them, in any world.

    The shards are named `redis-1`, `redis-2`, and so on, and the proxies `proxy-1`, `proxy-2`, and
    so on. The proxies hash the shard names, so a key maps to the same shard in every world.

    Example:
        ```python
        from redislab import RingLab

        with RingLab(shards=3) as lab:
            lab.client().set("user:7", "Ada")  # through the first proxy
            shard = lab.owner("user:7")
            print(shard.name, lab.cli("GET user:7", shard))
        ```

    Args:
        world: "sim" runs the nodes in virtual time, "live" on real ports of this machine. "redis"
            runs the real programs.
        shards: The number of shards, 1 to 50.
        proxies: The number of proxies, 1 to 50. All have the same configuration.
        distribution: How a hash is mapped to a shard: "ketama", "modula" or "random".
        hash: The hash function for keys, by its name in nutcracker.
        hash_tag: Two characters such as "{}". If a key contains both, only the part between them is
            hashed.
        weights: The weight of each shard, in order. The default is 1 for each.
        auto_eject: Temporarily eject a failing shard, so that its keys go to the others.
        server_failure_limit: The number of consecutive failures after which a shard is ejected.
        server_retry_timeout_ms: Milliseconds for which a shard stays ejected.
        timeout_ms: Milliseconds that a shard may take to reply. None sets no limit.
        password: The password of the shards and proxies. The lab's clients use it automatically.
        config: redis.conf directives for every shard.
        proxy_config: Additional pool settings for nutcracker.yml, and the proxy options
            `stats_interval`, `mbuf_size` and `verbosity`.
        named: Give the shards names in the proxy configuration. With False, the proxies hash
            addresses, as is common, so a key's shard depends on the addresses.
        seed: The seed for all random choices.
        real_servers: Which shards run a real server: True for all, False for none, or their
            indexes, such as [0, 2]. None uses the world's default.
        real_proxies: Which proxies run a real nutcracker, in the same format.
        relayed: Allow fault injection between nodes. In "live" and "redis", their traffic then goes
            through a relay, which adds latency; use False for benchmarks. `kill`, `pause` and
            `restart` work without a relay, and so do faults between a client and a node.
        ready: Accepted as in every lab. It has no effect, because there is nothing to wait for.
        options: Options for the world; see `WorldOptions`.

    Raises:
        ValueError: The world does not exist, or a number or a name is not valid.
        WorldError: nutcracker rejects `proxy_config`. The message contains its error.
        ProgramMissingError: A real program is missing. The message names the package.
    """

    _kind = RING
    _roles_class = RingRoles

    def __init__(
        self,
        world: WorldName = "sim",
        *,
        shards: int = 3,
        proxies: int = 1,
        distribution: DistributionName = "ketama",
        hash: HashName = "fnv1a_64",  # noqa: A002 - the name in nutcracker.yml
        hash_tag: str = "",
        weights: Sequence[int] = (),
        auto_eject: bool = True,
        server_failure_limit: int = 1,
        server_retry_timeout_ms: int = 2000,
        timeout_ms: int | None = 400,
        password: str | None = None,
        config: Mapping[str, Any] | None = None,
        proxy_config: Mapping[str, Any] | None = None,
        named: bool = True,
        seed: int = 0,
        real_servers: RealNodes = None,
        real_proxies: RealNodes = None,
        relayed: bool = True,
        ready: bool = True,
        **options: Unpack[WorldOptions],
    ) -> None:
        self._relayed = relayed
        super().__init__({**locals(), **options}, **options)
        self._real_servers = real_servers
        self._shard_numbers = count(1)
        login = {"requirepass": Word(password)} if password else {}
        self._directives = config_directives(config) | login
        with self._starting_up():
            shard_weights = list(weights) or [1] * shards
            if len(shard_weights) != shards:
                raise ValueError(f"{shards} shards need {shards} weights, not {len(shard_weights)}")
            for weight in shard_weights:
                check_weight(weight)
            self._pool = self._first_pool(
                dict(self._start_shard(self._start, weight) for weight in shard_weights)
            )
            lines = self._pool.directives()
            for index in range(proxies):
                real = is_real(real_proxies, index)
                self._start(NodeSpec(f"proxy-{index + 1}", lines, program="proxy", real=real))

    # -- nodes and roles -------------------------------------------------------------------------

    @property
    def shards(self) -> list[NodeHandle]:
        """The servers among which the proxies divide the keys."""
        nodes = self.nodes
        return [nodes[name] for name in self._pool.servers]

    @property
    def pool(self) -> PoolConfig:
        """The configuration of the proxies."""
        return self._pool

    def owner(self, key: str | bytes) -> NodeHandle:
        """Return the shard that owns a key while no shard is ejected."""
        return self.nodes[self.shard_of(key)]

    # -- changing the pool -----------------------------------------------------------------------

    def reload(self, **changes: Unpack[PoolChanges]) -> None:
        """Change the proxy configuration at run time. Either all changes apply or none.

        redislab proxies keep their client connections. nutcracker 0.5 has to restart, so its
        clients lose their connections and any requests in flight.

        Args:
            changes: New values for arguments of `RingLab`. Here, `weights` is a mapping by shard
                name: {"redis-1": 2}.

        Raises:
            ValueError: A name or a number is not valid.
            WorldError: nutcracker rejects the configuration. The message contains its error.
        """
        settings = dict(changes)
        weights = cast("Mapping[str, int]", settings.pop("weights", {}))
        if not isinstance(weights, Mapping):
            raise TypeError(
                f"weights must be a dict by shard, such as {{'redis-1': 2}}, not {weights!r}"
            )
        servers = dict(self._pool.servers)
        for name, weight in weights.items():
            if name not in servers:
                raise ValueError(unknown_name("shard", name, servers))
            servers[name] = replace(servers[name], weight=check_weight(weight))
        unknown = [name for name in settings if name not in PoolChanges.__annotations__]
        if unknown:
            known = ", ".join(PoolChanges.__annotations__)
            raise ValueError(f"cannot change {', '.join(unknown)}; available: {known}")
        self._kind.check(settings)
        description = ", ".join(f"{name}={value!r}" for name, value in changes.items())
        with self._recorder.after("reload", **changes):
            self._reload(replace(self._pool, servers=servers, **cast("Any", settings)), description)
        self._changes.set_arguments(settings)

    def add_shard(self, weight: int = 1) -> NodeHandle:
        """Start another shard, add it to the proxy configuration, and return its handle.

        No data is migrated: a key that maps to the new shard stays on its old one, where clients no
        longer find it. With ketama and equal weights, all other keys keep their shards.

        Args:
            weight: The weight of the new shard, 1 or more.

        Raises:
            ValueError: The weight is not valid.
        """
        check_weight(weight)
        self._check_node_limit()
        with self._recorder.after("add_shard", weight=weight):
            name, server = self._start_shard(self._world.start, weight)
            servers = {**self._pool.servers, name: server}
            detail = tr_record("{shard} is added", shard=name)
            self._reload(replace(self._pool, servers=servers), detail)
        return self.nodes[name]

    def remove_shard(self, shard: NodeRef) -> None:
        """Remove a shard from the proxy configuration, and stop it. Its data is lost.

        The shard stops once its pending requests have drained.

        Raises:
            ValueError: The pool has no such shard, or it is the last one.
        """
        name = str(shard)
        servers = dict(self._pool.servers)
        if servers.pop(name, None) is None:
            raise ValueError(unknown_name("shard", name, servers))
        if not servers:
            raise ValueError(f"cannot remove {name}: a pool needs at least one shard")
        with self._recorder.after("remove_shard", name):
            detail = tr_record("{shard} is removed", shard=name)
            self._reload(replace(self._pool, servers=servers), detail)
            self._drain_and_stop(name)

    # -- inspection ------------------------------------------------------------------------------

    def view(self, name: str = "") -> ProxyView:
        """Return a view of the proxies and shards: live in a notebook, a recording on a page."""
        return cast("ProxyView", super().view(name))

    def snapshot(self) -> RingSnapshot:
        """Return the current state of shards and proxies. `up` is false for an unresponsive one."""
        with self._recorder.poll("look"):
            proxies = self.topology()
            return RingSnapshot(
                self.now,
                tuple(
                    shard_state(self._observer.snapshot(self.nodes[name]), server.weight, proxies)
                    for name, server in self._pool.servers.items()
                ),
                proxies,
                self.cuts,
                self.delays,
            )

    def _is_ready(self, now: RingSnapshot) -> bool:
        answer = all(each.up for each in now.shards) and all(each.up for each in now.proxies)
        return answer and not now.ejected

    # -- internals -------------------------------------------------------------------------------

    def _start_shard(
        self, start: Callable[[NodeSpec], NodeHandle], weight: int
    ) -> tuple[str, Server]:
        """Start another shard, and return its name and its entry for the proxy configuration."""
        number = next(self._shard_numbers)
        real = is_real(self._real_servers, number - 1)
        node = start(NodeSpec(f"redis-{number}", self._directives, real=real))
        return node.name, self._pool_entry(node.name, node, weight)

    def _reload(self, pool: PoolConfig, description: str) -> None:
        """Apply a new pool configuration to all proxies, and end their active ejections."""
        placement = pool.placement(self._random)
        self._world.reload([proxy.name for proxy in self.proxies], pool.directives(), description)
        self._pool = pool
        self.placement = placement
        for proxy in self.proxies:
            self._ejections.reset(proxy.name, self.now)
        self._ejections.retry_s = pool.server_retry_timeout_ms / 1000

    def _drain_and_stop(self, name: str) -> None:
        """Stop a server as soon as the proxies have disconnected from it."""
        deadline = self.now + _DRAIN_TIMEOUT_SECONDS
        while self.now < deadline and (info := self._observer.info(name)) is not None:
            if info["connected_clients"] <= 1:  # the lab's own connection
                break
            self.run_for(_DRAIN_POLL_SECONDS)
        deadline = self.now + _DRAIN_TIMEOUT_SECONDS
        with suppress(redis.RedisError):
            self._observer.client(name).shutdown()
        while self.now < deadline and self._world.state(name) == "running":
            self.run_for(_DRAIN_POLL_SECONDS)
        if self._world.state(name) in {"running", "paused"}:
            self.kill(name)
        self._injector.ledger.clear({"down"}, name)
