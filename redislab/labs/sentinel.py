"""`SentinelLab`: a master, its replicas, and the Sentinels that monitor them."""

from __future__ import annotations

import warnings
from collections.abc import Mapping
from typing import Any, Unpack

import redis
import redis.asyncio
import redis.asyncio.sentinel
import redis.sentinel

from redislab.labs.arguments import WorldName, WorldOptions, check_writable, warn
from redislab.labs.base import Named
from redislab.labs.failover import FailoverLab
from redislab.labs.network import Which, check_following, is_real, why_not_following
from redislab.labs.refusals import refusal
from redislab.labs.replication import follower
from redislab.labs.scenarios.kinds import SENTINEL
from redislab.labs.sentinelstate import Opinion, SentinelSnapshot, log_event, opinion
from redislab.labs.writer import Reign, Writer, reigns_of
from redislab.worlds.base import (
    CLIENT,
    Event,
    NodeHandle,
    NodeSpec,
)

# How long the nodes of a new lab may take to discover each other.
_READY_SECONDS = 60.0
_READY_STEP = 0.25
# Without a timeout, a client would wait on a hung master and never query the Sentinels again.
CLIENT_TIMEOUT_SECONDS = 1.0
SENTINEL_TIMEOUT_SECONDS = 0.5

# These redis-py classes have no type annotations.
_BLOCKING: Any = redis.sentinel.Sentinel
_ASYNC: Any = redis.asyncio.sentinel.Sentinel


class SentinelLab(FailoverLab[Writer]):
    """A master with replicas, and Sentinels that monitor them, in any world.

    The servers are named `redis-1` (the initial master), `redis-2`, and so on. The Sentinels are
    named `sentinel-1`, `sentinel-2`, and so on. When the constructor returns, all nodes have
    discovered each other.

        with SentinelLab(down_after_ms=1000) as lab:
            lab.kill(lab.master)
            lab.run_for(30)  # seconds
            print(lab.master.name)

    Args:
        replicas: The number of replicas, 0 to 50.
        sentinels: The number of Sentinels, 1 to 50.
        quorum: The number of Sentinels that have to agree that the master is down.
        world: "sim" runs the nodes in virtual time, "live" on real ports of this machine. "redis"
            runs the real programs.
        seed: The seed for all random choices.
        down_after_ms: Milliseconds without a valid reply after which a Sentinel considers a node
            down.
        failover_timeout_ms: Milliseconds that a step of a failover may take. A Sentinel waits twice
            as long before it retries.
        parallel_syncs: The number of replicas that may sync with a new master at the same time.
        password: The password of the servers. The Sentinels and the lab's clients use it.
        sentinel_password: The password of the Sentinels. The lab's clients use it automatically.
        service: The master name in the Sentinel configuration.
        config: redis.conf directives for every server.
        sentinel_config: sentinel.conf directives for every Sentinel. Use a tuple to repeat a
            directive: {"sentinel": ("monitor ...", "auth-pass ...")}.
        real_servers: Which nodes run a real server: True for all, False for none, or their indexes,
            such as [0, 2]. Index 0 is the first master. None uses the world's default.
        real_sentinels: Which Sentinels are real ones, in the same format.
        ready: Wait until all nodes have discovered each other. False returns immediately.
        options: Options for the world; see `redislab.labs.arguments.WorldOptions`.

    Attributes:
        service: The master name in the Sentinel configuration.

    Raises:
        ValueError: The world does not exist, or a number is out of range.
        ProgramMissingError: A real program is missing. The message names the package.
        TimeoutError: The nodes did not discover each other within 60 seconds.
    """

    kind = SENTINEL

    def __init__(
        self,
        *,
        replicas: int = 2,
        sentinels: int = 3,
        quorum: int = 2,
        world: WorldName = "sim",
        seed: int = 0,
        down_after_ms: int = 30_000,
        failover_timeout_ms: int = 180_000,
        parallel_syncs: int = 1,
        password: str | None = None,
        sentinel_password: str | None = None,
        service: str = "mymaster",
        config: Mapping[str, Any] | None = None,
        sentinel_config: Mapping[str, Any] | None = None,
        real_servers: Which = None,
        real_sentinels: Which = None,
        ready: bool = True,
        **options: Unpack[WorldOptions],
    ) -> None:
        super().__init__({**locals(), **options}, password=password, **options)
        if quorum > sentinels:
            warn(
                f"quorum={quorum} with {sentinels} Sentinels: they can never agree that the master"
                " is down, so there will be no automatic failover"
            )
        check_writable(config, replicas)
        self.service = service
        self._sentinel_password = sentinel_password
        # Sentinel IDs by name, and names by ID. A Sentinel keeps its ID across restarts.
        self._ids: dict[str, str] = {}
        self._names: dict[str, str] = {}
        # The master address that each Sentinel last reported.
        self._told_of: dict[str, tuple[str, str]] = {}
        # By default, Redis delays a full sync by five seconds to wait for more replicas.
        directives: dict[str, Any] = {"repl-diskless-sync-delay": "0"}
        if password is not None:
            directives |= {"requirepass": password, "masterauth": password}
        # Applied last, because replicas may use their own user and password.
        directives |= config or {}
        with self._making():
            first: NodeHandle | None = None
            for place in range(replicas + 1):
                where = {} if first is None else {"replicaof": f"{first.host} {first.port}"}
                real = is_real(real_servers, place)
                handle = self._start(NodeSpec(f"redis-{place + 1}", directives | where, real=real))
                first = first or handle
            assert first is not None, "there is a master"
            self._first = first
            for server in self.servers[1:]:
                check_following(self, server, first)
            for server in self.servers[1:]:
                if refusal := why_not_following(self, first, server):
                    warnings.warn(f"after a failover, {refusal}", stacklevel=2)
            if ready:
                # A Sentinel polls the master for its replicas only every ten seconds.
                self.wait_until(
                    lambda now: len(now.followers) == replicas == _up(now), _READY_SECONDS
                )
            watched = dict(sentinel_config or {})
            lines = monitoring(
                service,
                first,
                quorum,
                password,
                down_after_milliseconds=down_after_ms,
                failover_timeout=failover_timeout_ms,
                parallel_syncs=parallel_syncs,
            )
            if sentinel_password is not None:
                watched["requirepass"] = sentinel_password
                lines.append(f"sentinel-pass {sentinel_password}")
            watched["sentinel"] = (*lines, *watched.get("sentinel", ()))
            for place in range(sentinels):
                real = is_real(real_sentinels, place)
                self._start(
                    NodeSpec(f"sentinel-{place + 1}", watched, program="sentinel", real=real)
                )
            if ready:
                self.wait_until(lambda now: now.settled, timeout=_READY_SECONDS, every=_READY_STEP)

    # -- nodes and roles -------------------------------------------------------------------------

    @property
    def servers(self) -> list[NodeHandle]:
        """The Redis servers, both masters and replicas."""
        return [handle for name, handle in self.nodes.items() if not _is_sentinel(name)]

    @property
    def sentinels(self) -> list[NodeHandle]:
        """The Sentinels."""
        return [handle for name, handle in self.nodes.items() if _is_sentinel(name)]

    @property
    def master(self) -> NodeHandle:
        """The current master, according to the Sentinels.

        Raises:
            LookupError: No Sentinel responds, or they report a server outside the lab.
        """
        name = self.ask().named
        if not name:
            raise refusal(LookupError("no Sentinel answers, and only they name the master"))
        if name not in self.nodes:
            raise refusal(LookupError(f"the Sentinels name no server of this lab, but {name}"))
        return self.nodes[name]

    @property
    def replicas(self) -> list[NodeHandle]:
        """All servers except the master that the Sentinels report."""
        named = self.ask().named
        return [handle for handle in self.servers if handle.name != named]

    def failover(self, sentinel: Named | None = None) -> None:
        """Force a failover with `SENTINEL FAILOVER`, which needs no election.

        Args:
            sentinel: The Sentinel that performs it. None means the first one.

        Raises:
            ValueError: The node is not a Sentinel.
            redis.ResponseError: No replica is suitable, or a failover is in progress.
        """
        name = self.sentinels[0].name if sentinel is None else self.find(sentinel).name
        if not _is_sentinel(name):
            there = ", ".join(each.name for each in self.sentinels)
            raise ValueError(f"{name} is a server, and a Sentinel does a failover: {there}")
        client: Any = self._observer(name)
        with self.doing("failover", name):
            client.execute_command("SENTINEL", "FAILOVER", self.service)

    # -- clients ---------------------------------------------------------------------------------

    def client(self, node: Named | None = None, *, at: str = CLIENT, **options: Any) -> redis.Redis:
        """Return a blocking redis-py client that discovers the master through the Sentinels.

        Args:
            node: Connect to this node instead. The client then does not follow failovers.
            at: The host that the client runs on.
            options: Arguments for `redis.Redis`. After `socket_timeout` seconds without a reply (1
                by default), the client queries the Sentinels again.
        """
        if node is not None:
            return self._client_of(node, at, options)
        return self._follow(at, options, is_master=True)

    def replica_client(self, *, at: str = CLIENT, **options: Any) -> redis.Redis:
        """Return a blocking client for the replicas that the Sentinels report, round-robin."""
        return self._follow(at, options, is_master=False)

    def sentinel_client(
        self, sentinel: Named | None = None, *, at: str = CLIENT, **options: Any
    ) -> redis.Redis:
        """Return a blocking client for a Sentinel. None means the first one."""
        return self._client_of(self.sentinels[0] if sentinel is None else sentinel, at, options)

    def async_client(
        self, node: Named | None = None, *, at: str = CLIENT, **options: Any
    ) -> redis.asyncio.Redis:
        """Return an asyncio redis-py client; the arguments are those of `client`."""
        self.settle_at(at)
        if node is not None:
            options.setdefault("password", self._password_of(str(node)))
            return self._world.async_client(str(self.find(node)), at, **options)
        finder: Any = _ASYNC([])
        finder.sentinels = [
            self._world.async_client(each.name, at, **self._asking()) for each in self.sentinels
        ]
        self._complete(options)
        connection = self._world.async_connections(at, options)
        managed = type(
            "Followed", (redis.asyncio.sentinel.SentinelManagedConnection, connection), {}
        )
        client: redis.asyncio.Redis = finder.master_for(
            self.service, connection_class=managed, **options
        )
        self._world.keep(client)
        return client

    # -- inspection ------------------------------------------------------------------------------

    def told(self) -> list[Event]:
        """Return the events from the Sentinels' logs, such as `+sdown` and `+switch-master`."""
        lines = [(each.name, line) for each in self.sentinels for line in self.log_lines(each.name)]
        found = (log_event(name, line) for name, line in lines)
        return [event for event in found if event is not None]

    def reigns(self) -> list[Reign]:
        """Return the successive masters, reconstructed from the logs."""
        logs = {each.name: self.log_lines(each.name) for each in self.servers}
        promotions = [
            (event.time, self.name_in(event.detail))
            for event in self.told()
            if event.kind == "+promoted-slave"
        ]
        return reigns_of(self._first.name, logs, promotions, self._addresses())

    def name_in(self, detail: str) -> str:
        """Return the server name for a Sentinel event detail such as "slave 127.0.0.1:6380 ..."."""
        address = detail.split(" ")[1]
        return self._addresses().get(address, address)

    def _addresses(self) -> dict[str, str]:
        """Return the server names by "host:port"."""
        return {f"{each.host}:{each.port}": each.name for each in self.servers}

    def snapshot(self) -> SentinelSnapshot:
        """Return the state of all servers and Sentinels. `up` is false for an unresponsive one."""
        with self.looking("look"):
            nodes = tuple(self._snapshot_of(handle) for handle in self.servers)
            by_address = {(each.host, each.port): each for each in nodes}
            return SentinelSnapshot(
                self.now,
                nodes,
                tuple(follower(each, by_address) for each in nodes if each.role == "slave"),
                self._opinions(),
                self.cuts,
                self.delays,
            )

    def ask(self) -> SentinelSnapshot:
        """Return the Sentinels' current view of the master, without querying the servers."""
        with self.looking("ask"):
            return SentinelSnapshot(self.now, (), (), self._opinions())

    # -- internals -------------------------------------------------------------------------------

    def _new_writer(self, name: str, **options: Any) -> Writer:
        return Writer(self, name, **options)

    def _opinions(self) -> tuple[Opinion, ...]:
        return tuple(self._opinion(handle) for handle in self.sentinels)

    def _opinion(self, handle: NodeHandle) -> Opinion:
        state = self._world.state(handle.name)
        silent = Opinion(handle.name, handle.host, handle.port, up=False, state=state)
        if state != "running":
            return silent
        client: Any = self._observer(handle.name)
        for _ in range(2):
            try:
                return self._ask_opinion(client, silent)
            except redis.ConnectionError:
                # The connection may predate a restart of the Sentinel.
                client.connection_pool.disconnect()
            except redis.RedisError:
                break
        return silent

    def _ask_opinion(self, client: Any, known: Opinion) -> Opinion:
        names = {(each.host, each.port): each.name for each in self.servers}
        own_id = self._ids.get(known.name)
        if own_id is None:
            own_id = self._ids[known.name] = client.execute_command("SENTINEL", "MYID")
            self._names[own_id] = known.name
        # Pipeline three queries, assuming the master address that this Sentinel last reported.
        before = self._told_of.get(known.name, ("127.0.0.1", "0"))
        with client.pipeline(transaction=False) as questions:
            questions.sentinel_master(self.service)
            questions.execute_command(*_vote_of(before, own_id))
            questions.info("sentinel")
            master, vote, info = questions.execute()
        where = self._told_of[known.name] = (str(master["ip"]), str(master["port"]))
        if where != before:
            vote = client.execute_command(*_vote_of(where, own_id))
        answering = Opinion(
            known.name, known.host, known.port, up=True, state=known.state, id=own_id
        )
        return opinion(answering, master, vote, info, names, self._names)

    def _client_of(self, node: Named, at: str, options: dict[str, Any]) -> redis.Redis:
        self.settle_at(at)
        options.setdefault("password", self._password_of(str(node)))
        return self._world.client(str(self.find(node)), at, **options)

    def _follow(self, at: str, options: dict[str, Any], *, is_master: bool) -> redis.Redis:
        self.settle_at(at)
        finder: Any = _BLOCKING([])
        finder.sentinels = [
            self._world.client(each.name, at, **self._asking()) for each in self.sentinels
        ]
        self._complete(options)
        connection = self._world.connections(at, options)
        managed = type("Followed", (redis.sentinel.SentinelManagedConnection, connection), {})
        find: Any = finder.master_for if is_master else finder.slave_for
        client: redis.Redis = find(self.service, connection_class=managed, **options)
        pool: Any = client.connection_pool
        # redis-py would pick the first replica with the global RNG, which breaks determinism.
        pool.proxy.slave_rr_counter = -1
        self._world.keep(client)
        return client

    def _complete(self, options: dict[str, Any]) -> None:
        options.setdefault("password", self._password)
        options.setdefault("socket_timeout", CLIENT_TIMEOUT_SECONDS)
        options.setdefault("socket_connect_timeout", CLIENT_TIMEOUT_SECONDS)

    def _asking(self) -> dict[str, Any]:
        """Return the options for a client's connections to the Sentinels."""
        return {
            "password": self._sentinel_password,
            "socket_timeout": SENTINEL_TIMEOUT_SECONDS,
            "socket_connect_timeout": SENTINEL_TIMEOUT_SECONDS,
        }

    def _password_of(self, name: str) -> str | None:
        """Return the password that a node requires."""
        return self._sentinel_password if _is_sentinel(name) else self._password


def _vote_of(master: tuple[str, str], own_id: str) -> tuple[object, ...]:
    """Return a command that reads a Sentinel's last vote. Epoch 0 never triggers a new vote."""
    return ("SENTINEL", "IS-MASTER-DOWN-BY-ADDR", *master, 0, own_id)


def monitoring(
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
    return lines if password is None else [*lines, f"auth-pass {service} {password}"]


def _up(now: SentinelSnapshot) -> int:
    """Return the number of replicas whose replication link is up."""
    return sum(each.link == "up" for each in now.followers)


def _is_sentinel(name: str) -> bool:
    return name.startswith("sentinel-")
