"""`SentinelLab`: a master, its replicas, and the Sentinels that monitor them."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from functools import cached_property
from typing import TYPE_CHECKING, Any, Literal, Unpack, cast

import redis
import redis.asyncio
import redis.asyncio.sentinel
import redis.sentinel

from redislab.i18n import tr_noop
from redislab.labs.core.arguments import WorldName, WorldOptions, check_writable, warn
from redislab.labs.core.events import LogParser
from redislab.labs.core.lost_writes import MasterTerm
from redislab.labs.core.network import (
    RealNodes,
    check_can_replicate,
    is_real,
    replication_incompatibility,
)
from redislab.labs.core.readiness import READY_SECONDS, wait_for_start
from redislab.labs.core.refusals import translated_refusal
from redislab.labs.core.streams import StreamProbe
from redislab.labs.direct import DirectLab
from redislab.labs.lab import NodeRef
from redislab.labs.replication.lab import replica_status
from redislab.labs.scenarios.kinds import SENTINEL
from redislab.labs.sentinel.containers import Orchestrator, check_containers
from redislab.labs.sentinel.monitors import Monitors, is_sentinel
from redislab.labs.sentinel.roles import SentinelRoles
from redislab.labs.sentinel.snapshot import (
    SentinelSnapshot,
    SentinelStatus,
    parse_sentinel_event,
    parse_sentinel_status,
)
from redislab.labs.sentinel.writer import SentinelWriter, master_history_from_logs
from redislab.worlds.base import (
    CLIENT,
    Event,
    NodeHandle,
    NodeSpec,
)
from redislab.worlds.nodes import Word, quote

if TYPE_CHECKING:
    from redislab.views.topologies.sentinel import SentinelView

# Without a timeout, a client would wait on a hung master and never query the Sentinels again.
CLIENT_TIMEOUT_SECONDS = 1.0
SENTINEL_TIMEOUT_SECONDS = 0.5

# These redis-py classes have no type annotations.
_BLOCKING_SENTINEL: Any = redis.sentinel.Sentinel
_ASYNC_SENTINEL: Any = redis.asyncio.sentinel.Sentinel


class SentinelLab(DirectLab[SentinelWriter]):
    """A master with replicas, and Sentinels that monitor them, in any world.

    The servers are named `redis-1` (the initial master), `redis-2`, and so on. The Sentinels are
    named `sentinel-1`, `sentinel-2`, and so on. When the constructor returns, all nodes have
    discovered each other.

    Example:
        ```python
        from redislab import SentinelLab

        with SentinelLab(down_after_ms=1000) as lab:
            lab.kill(lab.master)
            lab.run_for(10)  # seconds
            print("the new master is", lab.master.name)
        ```

    Args:
        world: "sim" runs the nodes in virtual time, "live" on real ports of this machine. "redis"
            runs the real programs.
        replicas: The number of replicas, 0 to 50.
        sentinels: The number of Sentinels, 1 to 50.
        quorum: The number of Sentinels that have to agree that the master is down.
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
        containers: In "sim", give each node an IP address of its own, for `faults.reschedule`.
            With "ips" the nodes know each other by address, and with "names" by name.
        options: Options for the world; see `WorldOptions`.

    Attributes:
        service: The master name in the Sentinel configuration.
        containers: "ips" or "names" if the nodes are containers, and otherwise "".

    Raises:
        ValueError: The world does not exist, or a number is out of range.
        ProgramMissingError: A real program is missing. The message names the package.
        TimeoutError: The nodes did not discover each other within 60 seconds.
    """

    _kind = SENTINEL
    _roles_class = SentinelRoles
    _ready_poll_seconds = 0.25

    def __init__(
        self,
        world: WorldName = "sim",
        *,
        replicas: int = 2,
        sentinels: int = 3,
        quorum: int = 2,
        seed: int = 0,
        down_after_ms: int = 30_000,
        failover_timeout_ms: int = 180_000,
        parallel_syncs: int = 1,
        password: str | None = None,
        sentinel_password: str | None = None,
        service: str = "mymaster",
        config: Mapping[str, Any] | None = None,
        sentinel_config: Mapping[str, Any] | None = None,
        real_servers: RealNodes = None,
        real_sentinels: RealNodes = None,
        ready: bool = True,
        containers: Literal["", "ips", "names"] = "",
        **options: Unpack[WorldOptions],
    ) -> None:
        check_containers(containers, world)
        super().__init__({**locals(), **options}, password=password, **options)
        if quorum > sentinels:
            warn(
                f"quorum={quorum} with {sentinels} Sentinels: they can never agree that the master"
                " is down, so there will be no automatic failover"
            )
        check_writable(config, replicas)
        self.service = service
        self.containers = containers
        self._sentinel_password = sentinel_password or None
        # Sentinel IDs by name, and names by ID. A Sentinel keeps its ID across restarts.
        self._ids: dict[str, str] = {}
        self._names: dict[str, str] = {}
        # The master address that each Sentinel last reported.
        self._reported_masters: dict[str, tuple[str, str]] = {}
        # By default, Redis delays a full sync by five seconds to wait for more replicas.
        directives: dict[str, Any] = {"repl-diskless-sync-delay": "0"}
        if password:
            directives |= {"requirepass": Word(password), "masterauth": Word(password)}
        # Applied last, because replicas may use their own user and password.
        directives |= config or {}
        self._directives = directives
        with self._starting_up():
            first: NodeHandle | None = None
            for index in range(replicas + 1):
                replicaof = {} if first is None else {"replicaof": f"{first.host} {first.port}"}
                real = is_real(real_servers, index)
                spec = NodeSpec(f"redis-{index + 1}", directives | replicaof, real=real)
                handle = self._start(spec)
                first = first or handle
            assert first is not None, "there is a master"
            self._first = first
            for server in self.servers[1:]:
                check_can_replicate(self, server, first)
            for server in self.servers[1:]:
                if reason := replication_incompatibility(self, first, server):
                    warn(f"after a failover, {reason}")
            if ready:
                # A Sentinel polls the master for its replicas only every ten seconds.
                self.wait_until(
                    lambda now: len(now.followers) == replicas == _linked_replicas(now),
                    READY_SECONDS,
                )
            for index in range(sentinels):
                self._start_sentinel(f"sentinel-{index + 1}", {service: first})
            if ready:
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
    def master(self) -> NodeHandle:
        """The current master, according to the Sentinels.

        Raises:
            LookupError: No Sentinel responds, or they report a server outside the lab.
        """
        now = self.topology()
        name = now.master_name
        if not name and any(each.unmonitored for each in now.sentinels):
            message = tr_noop("cannot find the master: no reachable Sentinel monitors it")
            raise translated_refusal(LookupError, message)
        if not name:
            message = tr_noop("cannot find the master: no Sentinel is reachable")
            raise translated_refusal(LookupError, message)
        if name not in self.nodes:
            message = tr_noop("the Sentinels report a master outside this lab: {name}")
            raise translated_refusal(LookupError, message, name=name)
        return self.nodes[name]

    @property
    def replicas(self) -> list[NodeHandle]:
        """All servers except the master that the Sentinels report."""
        master_name = self.topology().master_name
        return [handle for handle in self.servers if handle.name != master_name]

    def owner(self, key: str | bytes) -> NodeHandle:
        """Return the server that takes the writes for a key, which here is always `master`."""
        return self.master

    # -- changes to the running lab ---------------------------------------------------------------

    def configure(
        self,
        config: Mapping[str, Any] | None = None,
        *,
        quorum: int | None = None,
        down_after_ms: int | None = None,
        failover_timeout_ms: int | None = None,
    ) -> list[str]:
        """Change settings with `CONFIG SET` on every server and `SENTINEL SET` on every Sentinel.

        The settings survive a restart, and nodes that you add later get them too.

        Args:
            config: redis.conf directives, such as {"min-replicas-to-write": 1}.
            quorum: The number of Sentinels that have to agree that a master is down.
            down_after_ms: Milliseconds without a valid reply after which a node counts as down.
            failover_timeout_ms: Milliseconds that a step of a failover may take.

        Returns:
            The names of the nodes that did not answer, which keep their old settings.

        Raises:
            ValueError: A number is out of range.
            redis.ResponseError: A node rejects a setting.
        """
        return self._monitors.configure(
            config=config,
            quorum=quorum,
            down_after_ms=down_after_ms,
            failover_timeout_ms=failover_timeout_ms,
        )

    def add_replica(self, of: NodeRef | None = None) -> NodeHandle:
        """Start another replica and return its handle. The Sentinels find it within ten seconds.

        Args:
            of: The server to replicate from. None means the master.

        Raises:
            LookupError: No Sentinel responds.
            ValueError: The node is not a server.
        """
        return self._monitors.add_replica(of)

    def add_sentinel(self) -> NodeHandle:
        """Start another Sentinel and return its handle. The quorum stays as it is.

        Raises:
            LookupError: No Sentinel responds, so the master is unknown.
        """
        return self._monitors.add_sentinel()

    def remove(self, node: NodeRef) -> list[str]:
        """Stop a replica or a Sentinel, and make the Sentinels forget it with `SENTINEL RESET`.

        They forget the other replicas too, and need up to ten seconds to find them again through
        the master. The lab resets all Sentinels at once; in production, wait 30 seconds between
        two. `restart` brings the node back.

        Returns:
            The names of the Sentinels that did not answer, which still know the node.

        Raises:
            ValueError: The node is the master or the last Sentinel, or was already removed.
            LookupError: No Sentinel responds, so the master is unknown.
        """
        return self._monitors.remove(node)

    def failover(self, sentinel: NodeRef | None = None) -> None:
        """Force a failover with `SENTINEL FAILOVER`, which needs no election.

        It returns at once. `faults.force_failover` also waits for the replicas and the new master,
        and `faults.failover` kills the master instead.

        Args:
            sentinel: The Sentinel that performs it. None means the first one.

        Raises:
            ValueError: The node is not a Sentinel.
            redis.ResponseError: No replica is suitable, or a failover is in progress.
        """
        name = self.sentinels[0].name if sentinel is None else self.find(sentinel).name
        if not is_sentinel(name):
            available = ", ".join(each.name for each in self.sentinels)
            raise ValueError(f"failover needs a Sentinel, but {name} is a server: {available}")
        client: Any = self._observer.client(name)
        with self._recorder.before("failover", name):
            client.execute_command("SENTINEL", "FAILOVER", self.service)

    # -- clients ---------------------------------------------------------------------------------

    def client(
        self, node: NodeRef | None = None, *, at: str = CLIENT, **options: Any
    ) -> redis.Redis:
        """Return a blocking redis-py client that discovers the master through the Sentinels.

        Args:
            node: Connect to this node instead. The client then does not follow failovers.
            at: The host that the client runs on.
            options: Arguments for `redis.Redis`. After `socket_timeout` seconds without a reply (1
                by default), the client queries the Sentinels again.
        """
        if node is not None:
            return self._direct_client(node, at, options)
        return self._discovering_client(at, options, is_master=True)

    def replica_client(self, *, at: str = CLIENT, **options: Any) -> redis.Redis:
        """Return a blocking client for the replicas that the Sentinels report, round-robin."""
        return self._discovering_client(at, options, is_master=False)

    def sentinel_client(
        self, sentinel: NodeRef | None = None, *, at: str = CLIENT, **options: Any
    ) -> redis.Redis:
        """Return a blocking client for a Sentinel. None means the first one."""
        return self._direct_client(self.sentinels[0] if sentinel is None else sentinel, at, options)

    def async_client(
        self, node: NodeRef | None = None, *, at: str = CLIENT, **options: Any
    ) -> redis.asyncio.Redis:
        """Return an asyncio redis-py client; the arguments are those of `client`."""
        self._recorder.register_host(at)
        if node is not None:
            options.setdefault("password", self._password_of(str(node)))
            return self._world.async_client(str(self.find(node)), at, **options)
        manager: Any = _ASYNC_SENTINEL([])
        manager.sentinels = [
            self._world.async_client(each.name, at, **self._sentinel_options())
            for each in self.sentinels
        ]
        self._add_default_options(options)
        connection = self._world.async_connection_class(at, options)
        managed = type(
            "Followed", (redis.asyncio.sentinel.SentinelManagedConnection, connection), {}
        )
        client: redis.asyncio.Redis = manager.master_for(
            self.service, connection_class=managed, **options
        )
        self._world.register_client(client)
        return client

    # -- inspection ------------------------------------------------------------------------------

    def log_events(self) -> list[Event]:
        """Return the events from the Sentinels' logs, such as `+sdown` and `+switch-master`."""
        parse = self._log_parser.parse
        names = filter(is_sentinel, self.nodes)
        return [event for name in names for event in parse(name, self.log_lines(name))]

    @cached_property
    def _log_parser(self) -> LogParser[Event]:
        return LogParser(parse_sentinel_event)

    def master_history(self) -> list[MasterTerm]:
        """Return the successive masters, reconstructed from the logs."""
        logs = {name: self.log_lines(name) for name in self._names_by_address().values()}
        promotions = [
            (event.time, self._event_server(event.detail))
            for event in self.log_events()
            if event.kind == "+promoted-slave"
        ]
        return master_history_from_logs(
            self._first.name, logs, promotions, self._names_by_address()
        )

    def _event_server(self, detail: str) -> str:
        """Return the server name for a Sentinel event detail such as "slave 127.0.0.1:6380 ..."."""
        address = detail.split(" ")[1]
        return self._names_by_address().get(address, address)

    def _names_by_address(self) -> dict[str, str]:
        """Return the server names by "host:port", including removed servers and old addresses."""
        servers = (each for each in self.nodes.values() if not is_sentinel(each.name))
        handles = (*self._orchestrator.former_servers, *servers)
        return {f"{each.host}:{each.port}": each.name for each in handles}

    def view(self, name: str = "") -> SentinelView:
        """Return a view of the servers and Sentinels: live in a notebook, a recording on a page."""
        return cast("SentinelView", super().view(name))

    def snapshot(self) -> SentinelSnapshot:
        """Return the state of all servers and Sentinels. `up` is false for an unresponsive one."""
        with self._recorder.poll("look"):
            nodes = tuple(self._observer.snapshot(handle) for handle in self.servers)
            by_address = {(each.host, each.port): each for each in nodes}
            return SentinelSnapshot(
                self.now,
                nodes,
                tuple(replica_status(each, by_address) for each in nodes if each.role == "slave"),
                self._sentinel_statuses(),
                self.cuts,
                self.delays,
            )

    def topology(self) -> SentinelSnapshot:
        """Return the Sentinels' current view of the master, without querying the servers."""
        with self._recorder.poll("ask"):
            return SentinelSnapshot(self.now, (), (), self._sentinel_statuses())

    # -- internals -------------------------------------------------------------------------------

    def _is_ready(self, now: SentinelSnapshot) -> bool:
        return now.settled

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
            services=[self.service],
            nodes=self.nodes,
            find=self.find,
            service_of=self._service_of,
            master_of=self._master_of,
            start_replica=self._start_replica,
            start_sentinel=self._start_sentinel,
            check_node_limit=self._check_node_limit,
        )

    def _node_or_default(self, node: NodeRef | None) -> str:
        """Return the name of a node, or of the master if `node` is None."""
        return self._node_name(self.master if node is None else node)

    def _service_of(self, server: NodeHandle) -> str:
        return self.service

    def _master_of(self, service: str) -> NodeHandle:
        return self.master

    @cached_property
    def _orchestrator(self) -> Orchestrator:
        return Orchestrator(self)

    def _forget_sentinel_id(self, name: str) -> None:
        self._ids.pop(name, None)

    def _start(self, spec: NodeSpec) -> NodeHandle:
        return super()._start(self._orchestrator.as_container(spec))

    def _start_replica(self, name: str, master: NodeHandle) -> NodeHandle:
        replicaof = {"replicaof": f"{master.host} {master.port}"}
        spec = NodeSpec(name, {**self._directives, **self._changes.config, **replicaof})
        handle = self._start(spec)
        check_can_replicate(self, handle, master)
        return handle

    def _start_sentinel(self, name: str, masters: Mapping[str, NodeHandle]) -> NodeHandle:
        directives = dict(self._arguments["sentinel_config"] or {})
        lines = self._monitors.monitor_lines(self.service, masters[self.service])
        if self._sentinel_password:
            directives["requirepass"] = Word(self._sentinel_password)
            lines.append(f"sentinel-pass {quote(self._sentinel_password)}")
        directives["sentinel"] = (*lines, *directives.get("sentinel", ()))
        real = is_real(self._arguments["real_sentinels"], sum(map(is_sentinel, self.nodes)))
        return self._start(NodeSpec(name, directives, program="sentinel", real=real))

    def _new_writer(self, name: str, **options: Any) -> SentinelWriter:
        return SentinelWriter(self, name, **options)

    def _sentinel_statuses(self) -> tuple[SentinelStatus, ...]:
        return tuple(self._sentinel_status(handle) for handle in self.sentinels)

    def _sentinel_status(self, handle: NodeHandle) -> SentinelStatus:
        state = self._world.state(handle.name)
        unresponsive = SentinelStatus(handle.name, handle.host, handle.port, up=False, state=state)
        if state != "running" or self._orchestrator.is_stalled(handle.name):
            return unresponsive
        client: Any = self._observer.client(handle.name)
        for _ in range(2):
            try:
                return self._query_sentinel(client, unresponsive)
            except redis.ConnectionError:
                # The connection may predate a restart of the Sentinel.
                client.connection_pool.disconnect()
            except redis.RedisError as error:
                return replace(unresponsive, unmonitored="No such master" in str(error))
        return unresponsive

    def _query_sentinel(self, client: Any, known: SentinelStatus) -> SentinelStatus:
        """Fetch a Sentinel's view of the master, its last vote and its INFO as a status."""
        names = {(each.host, each.port): each.name for each in self.servers}
        own_id = self._ids.get(known.name)
        if own_id is None:
            own_id = self._ids[known.name] = client.execute_command("SENTINEL", "MYID")
            self._names[own_id] = known.name
        # Pipeline three queries, assuming the master address that this Sentinel last reported.
        before = self._reported_masters.get(known.name, ("127.0.0.1", "0"))
        with client.pipeline(transaction=False) as pipe:
            pipe.sentinel_master(self.service)
            pipe.execute_command(*_vote_query(before, own_id))
            pipe.info("sentinel")
            master, vote, info = pipe.execute()
        address = self._reported_masters[known.name] = (str(master["ip"]), str(master["port"]))
        if address != before:
            vote = client.execute_command(*_vote_query(address, own_id))
        answering = SentinelStatus(
            known.name, known.host, known.port, up=True, state=known.state, id=own_id
        )
        return parse_sentinel_status(answering, master, vote, info, names, self._names)

    def _direct_client(self, node: NodeRef, at: str, options: dict[str, Any]) -> redis.Redis:
        """Return a blocking client for one node, without discovery through the Sentinels."""
        self._recorder.register_host(at)
        options.setdefault("password", self._password_of(str(node)))
        return self._world.client(str(self.find(node)), at, **options)

    def _discovering_client(
        self, at: str, options: dict[str, Any], *, is_master: bool
    ) -> redis.Redis:
        """Return a blocking client that finds the master or a replica through the Sentinels."""
        self._recorder.register_host(at)
        manager: Any = _BLOCKING_SENTINEL([])
        manager.sentinels = [
            self._world.client(each.name, at, **self._sentinel_options()) for each in self.sentinels
        ]
        self._add_default_options(options)
        connection = self._world.connection_class(at, options)
        managed = type("Followed", (redis.sentinel.SentinelManagedConnection, connection), {})
        find: Any = manager.master_for if is_master else manager.slave_for
        client: redis.Redis = find(self.service, connection_class=managed, **options)
        pool: Any = client.connection_pool
        # redis-py would pick the first replica with the global RNG, which breaks determinism.
        pool.proxy.slave_rr_counter = -1
        self._world.register_client(client)
        return client

    def _add_default_options(self, options: dict[str, Any]) -> None:
        options.setdefault("password", self._password)
        options.setdefault("socket_timeout", CLIENT_TIMEOUT_SECONDS)
        options.setdefault("socket_connect_timeout", CLIENT_TIMEOUT_SECONDS)

    def _sentinel_options(self) -> dict[str, Any]:
        """Return the options for a client's connections to the Sentinels."""
        return {
            "password": self._sentinel_password,
            "socket_timeout": SENTINEL_TIMEOUT_SECONDS,
            "socket_connect_timeout": SENTINEL_TIMEOUT_SECONDS,
        }

    def _password_of(self, name: str) -> str | None:
        """Return the password that a node requires."""
        return self._sentinel_password if is_sentinel(name) else self._password


def _vote_query(master: tuple[str, str], own_id: str) -> tuple[object, ...]:
    """Return a command that reads a Sentinel's last vote. Epoch 0 never triggers a new vote."""
    return ("SENTINEL", "IS-MASTER-DOWN-BY-ADDR", *master, 0, own_id)


def _linked_replicas(now: SentinelSnapshot) -> int:
    """Return the number of replicas whose replication link is up."""
    return sum(each.link == "up" for each in now.followers)
