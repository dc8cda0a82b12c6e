"""`StackLab`: proxies with a virtual IP in front of replicated shards that Sentinels monitor.

Each shard has one name, "shard-1" and so on. The Sentinels use it as the master name, and the
proxies hash it. After a failover, every Sentinel runs its `client-reconfig-script`, which writes
the new address into each proxy's configuration and reloads the proxy. The shard's name does not
change, so no key maps to a different shard.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import partial
from threading import RLock
from typing import TYPE_CHECKING, Any, Unpack, cast
from weakref import ref

import redis

from redislab.i18n import tr_noop
from redislab.i18n.names import unknown_name
from redislab.i18n.records import tr_record
from redislab.labs.core.arguments import (
    DistributionName,
    HashName,
    WorldName,
    WorldOptions,
    check_writable,
    config_directives,
    warn,
)
from redislab.labs.core.limits import check_nodes, check_sentinels
from redislab.labs.core.lost_writes import MasterTerm
from redislab.labs.core.readiness import READY_SECONDS, wait_for_start
from redislab.labs.core.refusals import translated_refusal
from redislab.labs.core.streams import StreamProbe
from redislab.labs.lab import NodeRef
from redislab.labs.proxy.base import ProxyLab
from redislab.labs.proxy.pool import PoolConfig
from redislab.labs.scenarios.kinds import STACK
from redislab.labs.sentinel.monitors import Monitors, is_sentinel
from redislab.labs.sentinel.snapshot import SentinelStatus, parse_sentinel_event
from redislab.labs.sentinel.writer import master_history_from_logs
from redislab.labs.stack.roles import StackRoles
from redislab.labs.stack.snapshot import (
    ShardGroup,
    StackSnapshot,
    parse_sentinel_masters,
    shard_group,
)
from redislab.labs.stack.virtual_ip import VIRTUAL_IP_NAME, VirtualIp
from redislab.worlds.base import Event, NodeHandle, NodeSpec
from redislab.worlds.nodes import Word, quote
from redislab.worlds.proxies import CLIENT_OPTIONS

if TYPE_CHECKING:
    from redislab.views.topologies.stack import StackView

# Exit codes of the reconfiguration script. After a 1, Sentinel retries in 30 seconds.
_EXIT_OK, _EXIT_RETRY = 0, 1


class StackLab(ProxyLab):
    """Proxies, masters with replicas, and Sentinels that monitor the masters, in any world.

    With three shards and one replica each, the initial masters are `redis-1` to `redis-3` and their
    replicas `redis-4` to `redis-6`. The shards are named `shard-1` and so on, the proxies `proxy-1`
    and so on, and the Sentinels `sentinel-1` and so on. The proxies share a virtual IP.

    Example:
        ```python
        from redislab import StackLab

        with StackLab(shards=2, down_after_ms=1000) as lab:
            writer = lab.writer(rate=10)
            lab.kill(lab.master("shard-1"))
            lab.run_for(10)  # seconds
            print(len(writer.failed), "writes failed")
            print("the new master is", lab.master("shard-1").name)
        ```

    Args:
        world: "sim" runs the nodes in virtual time, "live" on real ports of this machine. "redis"
            runs the real programs.
        proxies: The number of proxies, 1 to 50.
        shards: The number of shards, 1 to 50.
        replicas: The number of replicas per master, 0 to 50. A lab has at most 500 nodes.
        sentinels: The number of Sentinels, 1 to 50. Each one monitors all masters.
        quorum: The number of Sentinels that have to agree that a master is down.
        down_after_ms: Milliseconds without a valid reply after which a Sentinel considers a node
            down.
        failover_timeout_ms: Milliseconds that a step of a failover may take.
        distribution: How a hash is mapped to a shard; see `RingLab`.
        hash: The hash function for keys, by its name in nutcracker. nutcracker's own default,
            "fnv1a_64", gives nearby hashes to keys that differ only in their last digits.
        hash_tag: Two characters such as "{}"; see `RingLab`.
        auto_eject: Temporarily eject a failing shard, so that its keys go to the others.
        server_failure_limit: The number of consecutive failures after which a shard is ejected.
        server_retry_timeout_ms: Milliseconds for which a shard stays ejected.
        timeout_ms: Milliseconds that a shard may take to reply. None sets no limit.
        password: The password of the servers and proxies. The lab's clients use it automatically.
        config: redis.conf directives for every server.
        sentinel_config: sentinel.conf directives for every Sentinel.
        proxy_config: Additional pool settings for nutcracker.yml; see `RingLab`.
        check: Run a health check, so that a host releases the virtual IP if its proxy is down.
        preempt: Let a proxy of higher priority take the virtual IP back when it recovers.
        garp_refresh_s: Seconds between gratuitous ARPs from the host that holds the virtual IP. 0
            disables the refresh, as in keepalived.
        named: Give the shards names in the proxy configuration. With False, the proxies hash
            addresses, so a failover also remaps keys to other shards.
        seed: The seed for all random choices.
        ready: Wait until all nodes have discovered each other. False returns immediately.
        options: Options for the world; see `WorldOptions`.

    Raises:
        ValueError: The world does not exist, or a number or a name is not valid.
        WorldError: nutcracker rejects `proxy_config`. The message contains its error.
        ProgramMissingError: A real program is missing. The message names the package.
        TimeoutError: The nodes did not discover each other within 60 seconds.
    """

    _kind = STACK
    _roles_class = StackRoles
    _ready_poll_seconds = 0.25

    def __init__(
        self,
        world: WorldName = "sim",
        *,
        proxies: int = 2,
        shards: int = 3,
        replicas: int = 1,
        sentinels: int = 3,
        quorum: int = 2,
        down_after_ms: int = 30_000,
        failover_timeout_ms: int = 180_000,
        distribution: DistributionName = "ketama",
        hash: HashName = "md5",  # noqa: A002 - the name in nutcracker.yml
        hash_tag: str = "",
        auto_eject: bool = False,
        server_failure_limit: int = 1,
        server_retry_timeout_ms: int = 2000,
        timeout_ms: int | None = 400,
        password: str | None = None,
        config: Mapping[str, Any] | None = None,
        sentinel_config: Mapping[str, Any] | None = None,
        proxy_config: Mapping[str, Any] | None = None,
        check: bool = True,
        preempt: bool = True,
        garp_refresh_s: int = 0,
        named: bool = True,
        seed: int = 0,
        ready: bool = True,
        **options: Unpack[WorldOptions],
    ) -> None:
        super().__init__({**locals(), **options}, **options)
        if quorum > sentinels:
            warn(
                f"quorum={quorum} with {sentinels} Sentinels: they can never agree that a master"
                " is down, so there will be no automatic failover"
            )
        check_writable(config, replicas)
        self._auto_eject = auto_eject
        # Several Sentinels may run their scripts at once, each in its own thread.
        self._reconfig_lock = RLock()
        self._members: dict[str, list[NodeHandle]] = {}
        self._pools: dict[str, PoolConfig] = {}
        # For each proxy and shard: when the proxy was pointed at which server.
        self._repointings: dict[tuple[str, str], list[tuple[float, str]]] = {}
        with self._starting_up():
            servers = shards * (1 + replicas)
            check_nodes(servers + proxies + sentinels)
            check_sentinels(servers, sentinels)
            self._start_servers(shards, replicas, config_directives(config))
            if ready:  # a Sentinel polls the master for its replicas only every ten seconds
                self._wait_for_links(replicas)
            pool = self._first_pool(
                {name: self._pool_entry(name, each[0]) for name, each in self._members.items()}
            )
            for index in range(proxies):
                name = f"proxy-{index + 1}"
                self._pools[name] = pool
                self._start(NodeSpec(name, pool.directives(), program="proxy"))
            self._virtual_ip = VirtualIp(
                self._world,
                list(self._pools),
                {**CLIENT_OPTIONS, "password": self._password, "retry": self._no_retry()},
                preempts=preempt,
                checks=check,
                refresh=garp_refresh_s,
            )
            masters = {shard: members[0] for shard, members in self._members.items()}
            for index in range(sentinels):
                self._start_sentinel(f"sentinel-{index + 1}", masters)
            if ready:
                # The virtual IP comes up last, and checking it needs no network traffic.
                while not self.holders and self.now < READY_SECONDS:
                    self._run_without_polling(self._ready_poll_seconds)
                wait_for_start(self)

    # -- nodes and roles -------------------------------------------------------------------------

    @property
    def servers(self) -> list[NodeHandle]:
        """The Redis servers, both masters and replicas."""
        return self._monitors.servers

    @property
    def sentinels(self) -> list[NodeHandle]:
        """The Sentinels."""
        return self._monitors.sentinels

    @property
    def shards(self) -> list[str]:
        """The names of the shards."""
        return list(self._members)

    def members(self, shard: str) -> list[NodeHandle]:
        """Return the servers of a shard. The first one is its initial master, until you remove it.

        Raises:
            KeyError: The lab has no such shard. The message lists the existing shards.
        """
        if shard not in self._members:
            raise KeyError(unknown_name("shard", shard, self._members))
        return [each for each in self._members[shard] if each.name not in self._changes.removed]

    def master(self, shard: str) -> NodeHandle:
        """Return the current master of a shard, according to the Sentinels.

        Raises:
            KeyError: The lab has no such shard.
            LookupError: No Sentinel responds.
        """
        self.members(shard)  # raises KeyError for an unknown shard
        with self._recorder.poll("ask"):
            master_name = self._shard_snapshot(
                shard, [], self._sentinel_statuses()
            ).group.master_name
        if not master_name:
            message = tr_noop("cannot find the master: no Sentinel is reachable")
            raise translated_refusal(LookupError, message)
        return self.nodes[master_name]

    def owner(self, key: str | bytes) -> NodeHandle:
        """Return the current master of the shard that owns a key while no shard is ejected.

        Raises:
            LookupError: No Sentinel responds.
        """
        return self.master(self.shard_of(key))

    @property
    def address(self) -> NodeHandle:
        """The virtual IP that the proxies share, as a node handle."""
        return self._virtual_ip.handle

    @property
    def holder(self) -> NodeHandle:
        """The proxy that holds the virtual IP. If several do, the one that acquired it last.

        Raises:
            LookupError: No proxy holds it.
        """
        holders = self.holders
        if not holders:
            raise LookupError("no proxy currently holds the shared address")
        return self.nodes[holders[-1]]

    @property
    def holders(self) -> list[str]:
        """The names of the proxies that hold the virtual IP. More than one is a split brain."""
        return list(self._virtual_ip.holders)

    @property
    def pool(self) -> PoolConfig:
        """The configuration of the first proxy. After a failure, other proxies may differ."""
        return self.pool_of(self.proxies[0])

    def pool_of(self, proxy: NodeRef) -> PoolConfig:
        """Return the current configuration of a proxy."""
        return self._pools[str(proxy)]

    # -- changes to the running lab ---------------------------------------------------------------

    def configure(
        self,
        config: Mapping[str, Any] | None = None,
        *,
        quorum: int | None = None,
        down_after_ms: int | None = None,
        failover_timeout_ms: int | None = None,
    ) -> list[str]:
        """Change settings of the servers and Sentinels; see `SentinelLab.configure`."""
        return self._monitors.configure(
            config=config,
            quorum=quorum,
            down_after_ms=down_after_ms,
            failover_timeout_ms=failover_timeout_ms,
        )

    def add_replica(self, of: NodeRef | None = None) -> NodeHandle:
        """Start a replica, by default of the first shard; see `SentinelLab.add_replica`."""
        return self._monitors.add_replica(of)

    def add_sentinel(self) -> NodeHandle:
        """Start another Sentinel; see `SentinelLab.add_sentinel`."""
        return self._monitors.add_sentinel()

    def remove(self, node: NodeRef) -> list[str]:
        """Stop a replica or a Sentinel; see `SentinelLab.remove`."""
        return self._monitors.remove(node)

    # -- fault injection -------------------------------------------------------------------------

    def power_off(
        self, node: NodeRef | None = None, *, unsynced_fraction: float | None = None
    ) -> None:
        """Cut the power of a node's host, including its keepalived; see `Lab.power_off`."""
        name = self._node_name(node)
        super().power_off(name, unsynced_fraction=unsynced_fraction)
        if name in self._pools:
            self._virtual_ip.crash(name)

    def restart(self, node: NodeRef | None = None, *, wipe: bool = False) -> None:
        """Restart a node, and its keepalived if the host was powered off; see `Lab.restart`."""
        name = self._node_name(node)
        super().restart(name, wipe=wipe)
        if name in self._pools:
            self._virtual_ip.boot(name)

    # -- inspection ------------------------------------------------------------------------------

    def view(self, name: str = "") -> StackView:
        """Return a view of the whole stack: live in a notebook, a recording on a page."""
        return cast("StackView", super().view(name))

    def snapshot(self) -> StackSnapshot:
        """Return the current state of all nodes. `up` is false for an unresponsive one."""
        with self._recorder.poll("look"):
            statuses = self._sentinel_statuses()
            return StackSnapshot(
                self.now,
                tuple(
                    self._shard_snapshot(name, self.members(name), statuses) for name in self.shards
                ),
                self.topology(),
                tuple(self._virtual_ip.holders),
                {name: state.value for name, state in self._virtual_ip.states().items()},
                self.cuts,
                self.delays,
            )

    def log_events(self) -> list[Event]:
        """Return the Sentinel and keepalived log events, and the shard ejections."""
        names = filter(is_sentinel, self.nodes)
        lines = [(name, line) for name in names for line in self.log_lines(name)]
        events = (parse_sentinel_event(name, line) for name, line in lines)
        seen = [event for event in events if event is not None]
        return [*super().log_events(), *self._virtual_ip.events, *seen]

    def master_history(self, shard: str) -> list[MasterTerm]:
        """Return the successive masters of a shard, reconstructed from the logs."""
        self.members(shard)  # raises KeyError for an unknown shard
        members = self._members[shard]
        names = {f"{each.host}:{each.port}": each.name for each in members}
        logs = {each.name: self.log_lines(each.name) for each in members}
        found = [
            (event.time, names[address])
            for event in self.log_events()
            if event.kind == "+promoted-slave" and (address := event.detail.split(" ")[1]) in names
        ]
        return master_history_from_logs(members[0].name, logs, found, names)

    def targets(self, shard: str, since: float, until: float) -> list[str]:
        """Return the servers that any proxy routed a shard's keys to between two lab times."""
        found: dict[str, None] = {}
        for proxy in self._pools:
            target = self._members[shard][0].name
            for at, name in self._repointings.get((proxy, shard), []):
                if at <= until:
                    if at > since:
                        found[target] = None
                    target = name
            found[target] = None
        return list(found)

    # -- internals -------------------------------------------------------------------------------

    @property
    def _default_endpoint(self) -> str:
        return VIRTUAL_IP_NAME

    @property
    def _ejection_enabled(self) -> bool:
        return self._auto_eject

    def _is_ready(self, now: StackSnapshot) -> bool:
        return now.settled and not now.ring.ejected

    def _passes_probes(self, streams: StreamProbe) -> bool:
        return super()._passes_probes(streams) and self._monitors.can_fail_over()

    @property
    def _replicating_servers(self) -> list[str]:
        return [each.name for each in self.servers]

    @property
    def _monitors(self) -> Monitors:
        return Monitors(
            kind=self._kind,
            changes=self._changes,
            observer=self._observer,
            record=self._recorder.after,
            password=self._password,
            services=self.shards,
            nodes=self.nodes,
            find=self.find,
            service_of=self._service_of,
            master_of=self._master_of,
            start_replica=self._start_replica,
            start_sentinel=self._start_sentinel,
            check_node_limit=self._check_node_limit,
        )

    def _node_or_default(self, node: NodeRef | None) -> str:
        """Return the name of a node, or of the virtual IP's holder if `node` is None."""
        holders = self.holders or list(self._pools)
        return holders[-1] if node is None else self.find(node).name

    def _start_servers(self, shards: int, replicas: int, config: Mapping[str, str]) -> None:
        # By default, Redis delays a full sync by five seconds to wait for more replicas.
        directives = {"repl-diskless-sync-delay": "0"}
        if self._password is not None:
            directives |= {"requirepass": Word(self._password), "masterauth": Word(self._password)}
        directives |= config
        self._directives = directives
        number = 0
        for _ in range(1 + replicas):
            for index in range(shards):
                number += 1
                members = self._members.setdefault(f"shard-{index + 1}", [])
                first = members[0] if members else None
                replicaof = {} if first is None else {"replicaof": f"{first.host} {first.port}"}
                members.append(self._start(NodeSpec(f"redis-{number}", directives | replicaof)))

    def _wait_for_links(self, replicas: int) -> None:
        """Wait until each shard's initial master has this many connected replicas."""
        deadline = self.now + READY_SECONDS
        for members in self._members.values():
            while (self._observer.info(members[0].name) or {}).get(
                "connected_slaves", 0
            ) < replicas:
                if self.now > deadline:
                    raise TimeoutError(f"{members[0]} has no replicas after {READY_SECONDS:g} s")
                self._run_without_polling(self._ready_poll_seconds)

    def _service_of(self, server: NodeHandle) -> str:
        return next(shard for shard, members in self._members.items() if server in members)

    def _master_of(self, service: str) -> NodeHandle:
        return self.master(service)

    def _start_replica(self, name: str, master: NodeHandle) -> NodeHandle:
        replicaof = {"replicaof": f"{master.host} {master.port}"}
        spec = NodeSpec(name, {**self._directives, **self._changes.config, **replicaof})
        handle = self._start(spec)
        self._members[self._service_of(master)].append(handle)
        return handle

    def _start_sentinel(self, name: str, masters: Mapping[str, NodeHandle]) -> NodeHandle:
        script = name.replace("sentinel", "reconfigure-proxies")
        program = self._world.provide(script, partial(_reconfigure, ref(self), name))
        lines: list[str] = []
        for shard, master in masters.items():
            lines += self._monitors.monitor_lines(shard, master)
            lines.append(f"client-reconfig-script {shard} {quote(program)}")
        config = self._arguments["sentinel_config"] or {}
        directives = {**config, "sentinel": (*lines, *config.get("sentinel", ()))}
        return self._start(NodeSpec(name, directives, program="sentinel"))

    def _reconfigure(self, sentinel: str, arguments: Sequence[str]) -> int:
        """Point all proxies at a shard's master. This is the Sentinels' `client-reconfig-script`.

        The address comes from the Sentinel, not from the arguments: a failed script is retried
        later with its old arguments, and by then another server may be the master.

        Args:
            sentinel: The name of the Sentinel that runs the script.
            arguments: The script's path, followed by `<master-name> <role> <state> <from-ip>
                <from-port> <to-ip> <to-port>`.

        Returns:
            The exit code. After a 1, the Sentinel retries in 30 seconds.
        """
        shard, client = arguments[1], self._observer.client(sentinel)
        try:
            address: Any = client.sentinel_get_master_addr_by_name(shard)
        except redis.RedisError:
            return _EXIT_RETRY
        node = next(each for each in self._members[shard] if (each.host, each.port) == address)
        reached = [self._repoint_proxy(sentinel, proxy.name, shard, node) for proxy in self.proxies]
        return _EXIT_OK if all(reached) else _EXIT_RETRY

    def _repoint_proxy(self, sentinel: str, proxy: str, shard: str, node: NodeHandle) -> bool:
        """Point a proxy at a shard's new master; return whether its host was reachable."""
        is_cut = not {(sentinel, proxy), (proxy, sentinel)}.isdisjoint(self.cuts)
        if is_cut or self._world.state(proxy) == "crashed":
            return False
        with self._reconfig_lock:
            before = self._pools[proxy]
            server = self._pool_entry(shard, node)
            if before.servers[shard] == server:
                return True
            pool = replace(before, servers={**before.servers, shard: server})
            detail = tr_record("{shard} is at {node}", shard=shard, node=node.name)
            self._repointings.setdefault((proxy, shard), []).append((self.now, node.name))
            self._world.reload([proxy], pool.directives(), detail)
            self._pools[proxy] = pool
            self._ejections.reset(proxy, self.now)
            self.placement = pool.placement(self._random)
        return True

    def _sentinel_statuses(self) -> dict[str, dict[str, SentinelStatus]]:
        """Return each Sentinel's view of each master, by Sentinel and then by shard."""
        names = {(each.host, each.port): each.name for each in self.nodes.values()}
        return {each.name: self._query_sentinel(each, names) for each in self.sentinels}

    def _query_sentinel(
        self, handle: NodeHandle, names: Mapping[tuple[str, int], str]
    ) -> dict[str, SentinelStatus]:
        """Return one Sentinel's view of each master, by shard name."""
        state = self._world.state(handle.name)
        unresponsive = SentinelStatus(handle.name, handle.host, handle.port, up=False, state=state)
        if state == "running":
            client: Any = self._observer.client(handle.name)
            for _ in range(2):  # the connection may predate a restart
                try:
                    return parse_sentinel_masters(unresponsive, client.sentinel_masters(), names)
                except redis.ConnectionError:
                    client.connection_pool.disconnect()
                except redis.RedisError:
                    break
        return dict.fromkeys(self._members, unresponsive)

    def _shard_snapshot(
        self,
        shard: str,
        members: Sequence[NodeHandle],
        statuses: Mapping[str, Mapping[str, SentinelStatus]],
    ) -> ShardGroup:
        """Return a shard's current state. With no `members`, it has only the Sentinels' views."""
        by_address = {(each.host, each.port): each.name for each in self._members[shard]}
        servers = {proxy: pool.servers[shard] for proxy, pool in self._pools.items()}
        return shard_group(
            shard,
            self.now,
            [self._observer.snapshot(each) for each in members],
            [each[shard] for each in statuses.values()],
            {proxy: by_address[each.host, each.port] for proxy, each in servers.items()},
        )

    def _password_of(self, name: str) -> str | None:
        """Return the password that a node requires. The Sentinels have none."""
        return None if name.startswith("sentinel-") else self._password


def _reconfigure(lab: ref[StackLab], sentinel: str, arguments: Sequence[str]) -> int:
    """Run the reconfiguration script through a weak reference, so the lab can be collected."""
    found = lab()
    return _EXIT_RETRY if found is None or found.closed else found._reconfigure(sentinel, arguments)
