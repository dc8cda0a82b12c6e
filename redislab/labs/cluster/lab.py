"""`ClusterLab`: a Redis Cluster of masters that share the hash slots, and their replicas."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import cached_property, partial
from typing import TYPE_CHECKING, Any, ClassVar, Unpack, cast, overload

import redis
import redis.asyncio

from redislab.cluster.slots import key_slot
from redislab.i18n import tr_noop
from redislab.labs.cluster import formation, migration
from redislab.labs.cluster import reshard as plans
from redislab.labs.cluster.log_events import parse_cluster_event
from redislab.labs.cluster.manager.main import run_manager
from redislab.labs.cluster.migration import (
    MIGRATE_BATCH_SIZE as MIGRATE_BATCH_SIZE,  # noqa: PLC0414
)
from redislab.labs.cluster.migration import MIGRATE_TIMEOUT_SECONDS
from redislab.labs.cluster.resharding import Resharding
from redislab.labs.cluster.roles import ClusterRoles
from redislab.labs.cluster.slot_client import Address, SlotClient
from redislab.labs.cluster.snapshot import ClusterSnapshot, Member, NodeView, parse_cluster_nodes
from redislab.labs.cluster.writer import ClusterWriter, shard_master_history
from redislab.labs.core.arguments import WorldName, WorldOptions, warn
from redislab.labs.core.events import LogParser
from redislab.labs.core.limits import MAX_CLUSTER_NODES, check_nodes
from redislab.labs.core.network import RealNodes, is_real
from redislab.labs.core.observer import Observer
from redislab.labs.core.refusals import translated_refusal
from redislab.labs.core.snapshot import NodeSnapshot
from redislab.labs.direct import DirectLab
from redislab.labs.lab import NodeRef
from redislab.labs.prompt.resp_client import Mode
from redislab.labs.scenarios.kinds import CLUSTER
from redislab.labs.scenarios.validation import require_number
from redislab.worlds.base import CLIENT, OBSERVER, Event, LogLine, NodeHandle, NodeSpec
from redislab.worlds.cluster_client import async_cluster_client, cluster_client
from redislab.worlds.nodes import Word

if TYPE_CHECKING:
    from redislab.labs.core.lost_writes import MasterTerm
    from redislab.views.topologies.cluster import ClusterView

CLIENT_TIMEOUT_SECONDS = 1.0
_CLIENT_TIMEOUT_OPTIONS = dict.fromkeys(
    ("socket_timeout", "socket_connect_timeout"), CLIENT_TIMEOUT_SECONDS
)


class _RawObserver(Observer):
    """An observer whose clients leave the replies to CLUSTER commands unparsed."""

    def _connect(self, name: str, **options: Any) -> redis.Redis:
        client = super()._connect(name, **options)
        callbacks: Any = client.response_callbacks
        for words in [key for key in callbacks if key.startswith("CLUSTER")]:
            del callbacks[words]
        return client


class ClusterLab(DirectLab[ClusterWriter]):
    """A Redis Cluster in any world.

    The nodes are named `redis-1`, `redis-2`, and so on: first the masters, then their replicas.
    When the constructor returns, all nodes agree on the slot assignment. `cli` also runs
    `redis-cli --cluster`, as in `lab.cli("--cluster check redis-1")`.

    Example:
        ```python
        from redislab import ClusterLab

        with ClusterLab(node_timeout_ms=2000) as lab:
            client = lab.client()  # a stock redis-py RedisCluster
            client.set("greeting", "hello")
            lab.run_for(1)  # seconds, for the write to reach the replica
            lab.kill(lab.owner("greeting"))
            lab.run_for(10)
            print(lab.cli("GET greeting", lab.owner("greeting")))
        ```

    Args:
        world: "sim" runs the nodes in virtual time, "live" on real ports of this machine. "redis"
            runs the real programs.
        masters: The number of masters, 1 to 50. With fewer than three, no replica can be elected.
        replicas: The number of replicas per master. A cluster has at most 120 nodes.
        seed: The seed for all random choices.
        node_timeout_ms: `cluster-node-timeout`: milliseconds without a reply after which a node
            considers another one down.
        password: The password of all nodes. The lab's clients use it automatically.
        config: redis.conf directives for every node.
        real_servers: Which nodes run a real server: True for all, False for none, or their indexes,
            such as [0, 2]. Index 0 is the first master. None uses the world's default.
        ready: Form the cluster and wait until it is up. False starts unconnected nodes.
        options: Options for the world; see `WorldOptions`.

    Attributes:
        node_timeout: `cluster-node-timeout`, in seconds.
        resharding: The progress of the latest `start_reshard`; None before the first.

    Raises:
        ValueError: The world does not exist, or a number is out of range.
        ProgramMissingError: The real program is missing. The message names the package.
        TimeoutError: The cluster did not come up within 60 seconds.
    """

    _kind = CLUSTER
    _roles_class = ClusterRoles
    _observer_class: ClassVar[type[Observer]] = _RawObserver
    _ready_poll_seconds = formation.POLL_SECONDS
    resharding: Resharding | None = None

    def __init__(
        self,
        world: WorldName = "sim",
        *,
        masters: int = 3,
        replicas: int = 1,
        seed: int = 0,
        node_timeout_ms: int = 15_000,
        password: str | None = None,
        config: Mapping[str, Any] | None = None,
        real_servers: RealNodes = None,
        ready: bool = True,
        **options: Unpack[WorldOptions],
    ) -> None:
        super().__init__({**locals(), **options}, password=password, **options)
        if masters < 3 and replicas and ready:
            warn(
                f"masters={masters}: if one fails, the rest are not a majority and cannot elect its"
                " replica; an automatic failover needs masters=3 or more"
            )
        self._ids: dict[str, str] = {}
        self._migrate_clients: dict[tuple[str, float], redis.Redis] = {}
        self.node_timeout = node_timeout_ms / 1000
        directives: dict[str, Any] = {
            "cluster-enabled": "yes",
            "cluster-node-timeout": str(node_timeout_ms),
            "repl-diskless-sync-delay": "0",
        }
        if password:
            directives |= {"requirepass": Word(password), "masterauth": Word(password)}
        self._directives = directives | dict(config or {})
        with self._starting_up():
            check_nodes(masters * (1 + replicas), MAX_CLUSTER_NODES)
            for index in range(masters * (1 + replicas)):
                self._start_node(real=is_real(real_servers, index))
            if ready:
                formation.create_cluster(self, masters)

    # -- nodes and roles -------------------------------------------------------------------------

    @property
    def masters(self) -> list[NodeHandle]:
        """The nodes that currently report serving slots. `faults.masters` has names, in any lab."""
        return [self.nodes[name] for name in self.topology().claims()]

    def owner(self, key: str | bytes | int) -> NodeHandle:
        """Return the node that serves a key, or a slot given by its number.

        Raises:
            LookupError: No responding node serves the slot.
            ValueError: The slot number is out of range.
        """
        if isinstance(key, str | bytes | bytearray | memoryview):
            slot = key_slot(key.encode() if isinstance(key, str) else bytes(key))
        else:
            slot = plans.validate_slot(key)
        name = self.topology().owner(slot)
        if not name:
            raise LookupError(f"no reachable node serves slot {slot}")
        return self.nodes[name]

    def replicas_of(self, master: NodeRef) -> list[NodeHandle]:
        """Return the nodes that currently report being replicas of a master."""
        name = self.find(master).name
        return [
            self.nodes[each.node.name]
            for each in self.topology().members
            if each.myself is not None and each.myself.master == name
        ]

    # -- clients ----------------------------------------------------------------------------------

    @overload  # type: ignore[override]
    def client(
        self, node: None = None, *, first: NodeRef | None = None, at: str = CLIENT, **options: Any
    ) -> redis.RedisCluster: ...
    @overload
    def client(self, node: NodeRef, *, at: str = CLIENT, **options: Any) -> redis.Redis: ...
    def client(
        self,
        node: NodeRef | None = None,
        *,
        first: NodeRef | None = None,
        at: str = CLIENT,
        **options: Any,
    ) -> redis.RedisCluster | redis.Redis:
        """Return a blocking redis-py `RedisCluster` client.

        Args:
            node: Connect to this node only. The client then does not follow redirects.
            first: The seed node to fetch the slot map from. None means the first running node.
            at: The host that the client runs on.
            options: Arguments for redis-py.
        """
        self._recorder.register_host(at)
        options.setdefault("password", self._password)
        if node is not None:
            return self._world.client(self.find(node).name, at, **options)
        start, options = self._seed_node(first), _CLIENT_TIMEOUT_OPTIONS | options
        retry = options.pop("retry", None)
        connection = self._world.connection_class(at, options)
        client: redis.RedisCluster = cluster_client(
            connection, start.host, start.port, options, retry
        )
        self._world.register_client(client)
        return client

    @overload  # type: ignore[override]
    def async_client(
        self, node: None = None, *, first: NodeRef | None = None, at: str = CLIENT, **options: Any
    ) -> redis.asyncio.RedisCluster: ...
    @overload
    def async_client(
        self, node: NodeRef, *, at: str = CLIENT, **options: Any
    ) -> redis.asyncio.Redis: ...
    def async_client(
        self,
        node: NodeRef | None = None,
        *,
        first: NodeRef | None = None,
        at: str = CLIENT,
        **options: Any,
    ) -> redis.asyncio.RedisCluster | redis.asyncio.Redis:
        """Return an asyncio redis-py `RedisCluster` client; the arguments are those of `client`.

        Like the lab's other asyncio clients, it retries once unless you pass `retry`. In "sim", use
        it only in coroutines that you pass to `run`.
        """
        self._recorder.register_host(at)
        options.setdefault("password", self._password)
        if node is not None:
            return self._world.async_client(self.find(node).name, at, **options)
        start, options = self._seed_node(first), _CLIENT_TIMEOUT_OPTIONS | options
        connection = self._world.async_connection_class(at, options)
        client: redis.asyncio.RedisCluster = async_cluster_client(
            connection, start.host, start.port, options, self.seed
        )
        self._world.register_client(client)
        return client

    def slot_client(self, *, at: str = CLIENT, **options: Any) -> SlotClient:
        """Return an asyncio client that exposes its slot map and counts redirects."""
        options = {"password": self._password, **_CLIENT_TIMEOUT_OPTIONS, **options}
        names = {(each.host, each.port): each.name for each in self.nodes.values()}

        def connect(address: Address) -> redis.asyncio.Redis:
            if address not in names:
                names.update({(each.host, each.port): each.name for each in self.nodes.values()})
            if address not in names:  # such as ":0", for a master whose address a node has lost
                raise redis.ConnectionError(f"no node is at {address[0]}:{address[1]}")
            return self._world.async_client(names[address], at, **options)

        return SlotClient(connect, list(names))

    async def read_all(self, keys: Sequence[str]) -> list[str | None]:
        """Return the values of keys, read from the nodes that currently own them.

        Raises:
            redis.RedisError: A slot is not served.
        """
        client = self.slot_client(at=OBSERVER, decode_responses=True)
        try:
            return [(await client.execute(key, "GET", key))[0] for key in keys]
        finally:
            await client.aclose()

    # -- cluster administration ------------------------------------------------------------------

    def reshard(
        self,
        target: NodeRef,
        slots: int | Iterable[int],
        source: NodeRef | None = None,
        *,
        timeout: float = MIGRATE_TIMEOUT_SECONDS,
    ) -> None:
        """Migrate slots and their keys while the cluster runs, like `redis-cli --cluster reshard`.

        It finishes the migration, whereas `faults.reshard` holds one halfway.

        Args:
            target: The master that receives the slots.
            slots: The number of slots to migrate, or a list of slot numbers.
            source: The master to take them from. None takes from all others, proportionally.
            timeout: The timeout of each MIGRATE, in seconds. Large keys need longer.

        Raises:
            ValueError: The source or target is not a responding master, the source lacks the slots,
                the masters disagree about an owner, or a slot is migrating to a third node.
            redis.RedisError: A node returns an error or times out. Migrated slots stay migrated.
        """
        to, origin = self.find(target).name, None if source is None else self.find(source).name
        requested = plans.validate_slots(slots)
        require_number(timeout, "timeout")
        extra = {} if timeout == MIGRATE_TIMEOUT_SECONDS else {"timeout": timeout}
        with self._recorder.after("reshard", to, slots=requested, source=origin, **extra):
            now = self.topology()
            login = () if self._password is None else (self._password,)
            options = migration.MigrateOptions(timeout, login)
            masters = list(now.claims())
            for slot, owner in self._reshard_plan(now, to, requested, origin):
                ends = self.nodes[owner], self.nodes[to]
                move = migration.Move(slot, *ends, self.id_of(owner), self.id_of(to))
                steps = migration.migrate_slot(move, masters, options)
                migration.run_blocking(steps, partial(self._send_request, timeout=timeout))

    def rebalance(
        self,
        weights: Mapping[Any, float] | None = None,
        *,
        use_empty_masters: bool = False,
        threshold: float = plans.THRESHOLD_PERCENT,
    ) -> list[tuple[str, str, int]]:
        """Even out the slots among the masters, like `redis-cli --cluster rebalance`.

        Args:
            weights: Weights by master, such as `{"redis-1": 2}`. The default is 1; 0 empties one.
            use_empty_masters: Also give slots to masters that have none.
            threshold: Do nothing if every master is within this percentage of its share. 0 evens
                out any difference, unlike in redis-cli, where 0 means "never".

        Returns:
            The migrations performed, as (source name, target name, number of slots).

        Raises:
            ValueError: A weight is invalid, or a master does not respond.
            redis.RedisError: As for `reshard`.
        """
        if not isinstance(weights, Mapping | None):
            raise TypeError(f"weights must be a dict, such as {{'redis-1': 2}}, not {weights!r}")
        counts = {
            own.name: own.count
            for each in self.topology().members
            if (own := each.myself) and (own.slots or (use_empty_masters and not own.master))
        }
        named = {self.find(node).name: weight for node, weight in (weights or {}).items()}
        moves = plans.rebalance_plan(counts, named, threshold)
        for source, target, slots in moves:
            self.reshard(target, slots, source)
        return moves

    def start_reshard(
        self, target: NodeRef, slots: int | Iterable[int], source: NodeRef | None = None
    ) -> Resharding:
        """Start to migrate slots in the background, at up to 100 per second, and return at once.

        The arguments are those of `reshard`. If you stop the migration or a node fails, a slot
        usually stays open until `lab.cli("--cluster fix redis-1")` closes it. Don't use
        redis-cli's own `--cluster fix` for that, which can delete keys on Redis 8 and Valkey 9.

        Raises:
            ValueError: As for `reshard`, or a slot is open or unserved, or this is already running.
        """
        to, origin = self.find(target).name, None if source is None else self.find(source).name
        requested = plans.validate_slots(slots)
        if self.resharding is not None and self.resharding.state == "running":
            message = tr_noop("slots are already moving: wait, or stop that resharding")
            raise translated_refusal(ValueError, message)
        with self._recorder.after("start_reshard", to, slots=requested, source=origin):
            now = self.topology()
            plan = self._reshard_plan(now, to, requested, origin)
            resharding = Resharding(self, to, [slot for slot, _ in plan])
            resharding._start(now)
        self.resharding = resharding
        return resharding

    def stop_reshard(self) -> None:
        """Interrupt `start_reshard`, like Ctrl-C in redis-cli. Does nothing if it has ended."""
        if self.resharding is not None and self.resharding.state == "running":
            with self._recorder.after("stop_reshard"):
                self.resharding._stop()

    def resume_reshard(self) -> None:
        """Continue `start_reshard` after it was stopped or has failed.

        Raises:
            ValueError: There is nothing to continue, or as for `start_reshard`.
        """
        if self.resharding is None or self.resharding.state in {"running", "done"}:
            raise translated_refusal(
                ValueError, tr_noop("there is no interrupted resharding to resume")
            )
        with self._recorder.after("resume_reshard"):
            self.resharding._start(self.topology())

    def start_node(self, *, real: bool | None = None) -> NodeHandle:
        """Start an empty node outside the cluster, for `--cluster add-node` or CLUSTER MEET."""
        self._check_node_limit(MAX_CLUSTER_NODES)
        with self._recorder.after("start_node", **_real_option_if_set(real)):
            return self._start_node(real=real)

    def add_master(self, *, real: bool | None = None) -> NodeHandle:
        """Add an empty master, like `redis-cli --cluster add-node`. Use `reshard` to fill it."""
        with self._recorder.after("add_master", **_real_option_if_set(real)):
            handle = self._add_to_cluster(self.topology(), real=real)
            formation.wait_until_serving(self, handle.name)
        return handle

    def add_replica(self, master: NodeRef, *, real: bool | None = None) -> NodeHandle:
        """Add a replica, like `redis-cli --cluster add-node --cluster-slave`."""
        name = self.find(master).name
        with self._recorder.after("add_replica", name, **_real_option_if_set(real)):
            now = self.topology()
            plans.check_master(now, name, tr_noop("get a replica"))
            handle = self._add_to_cluster(now, real=real)
            self.cluster_command(handle, "REPLICATE", self.id_of(name))
            formation.wait_until_settled(self)
        return handle

    def remove(self, node: NodeRef) -> None:
        """Remove a node from the cluster, like `redis-cli --cluster del-node`, and stop it.

        Its replicas move to the master with the fewest replicas. A down node is only forgotten.

        Raises:
            ValueError: The node still has slots, or has already been removed.
        """
        name = self.find(node).name
        with self._recorder.after("remove", name):
            before = self.topology()
            plans.check_removable(before, name)
            node_id = self.id_of(name)
            for replica in self.replicas_of(name):
                now = self.topology()
                followed = [own.master for each in now.members if (own := each.myself)]
                neediest = min(now.claims(), key=followed.count)
                self.cluster_command(replica, "REPLICATE", self.id_of(neediest))
            peers = [each.node.name for each in before.members if name in each.sights]
            for other in peers:
                if other != name:
                    self.cluster_command(other, "FORGET", node_id)
            if name in peers:
                self.cluster_command(name, "RESET")
            self._changes.retire(name)

    def configure(
        self, config: Mapping[str, Any] | None = None, *, node_timeout_ms: int | None = None
    ) -> list[str]:
        """Change settings with `CONFIG SET` and `CONFIG REWRITE` on every node, and on later ones.

        Args:
            config: redis.conf directives, such as {"cluster-require-full-coverage": "no"}.
            node_timeout_ms: The new `cluster-node-timeout`.

        Returns:
            The names of the nodes that did not answer, which keep their old settings.

        Raises:
            redis.ResponseError: A node rejects a directive or its value.
        """
        arguments: dict[str, Any] = {"config": config, "node_timeout_ms": node_timeout_ms}
        given = {name: value for name, value in arguments.items() if value is not None}
        self._kind.check(given)
        timeout = {} if node_timeout_ms is None else {"cluster-node-timeout": node_timeout_ms}
        with self._recorder.after("configure", **given):
            missed = self._changes.set_config(
                self._changes.current_nodes, {**(config or {}), **timeout}
            )
        self._directives = {**self._directives, **self._changes.config}
        if node_timeout_ms is not None:
            self.node_timeout = node_timeout_ms / 1000
            self._changes.set_arguments({"node_timeout_ms": node_timeout_ms})
        return missed

    def failover(self, replica: NodeRef, how: str = "") -> None:
        """Promote a replica with `CLUSTER FAILOVER`. Without `how`, no write is lost.

        It kills nothing, whereas `faults.failover` kills the master.

        Args:
            replica: The replica.
            how: "force" if the master is down, "takeover" if most masters are down.

        Raises:
            ValueError: `how` is not one of these values.
            redis.ResponseError: The node is not a replica, or its master is down.
            redis.ConnectionError: The replica is down.
        """
        name = self.find(replica).name
        if how and str(how).lower() not in {"force", "takeover"}:
            raise ValueError(f"how must be 'force', 'takeover' or omitted, not {how!r}")
        with self._recorder.before("failover", name, options={"how": how} if how else {}):
            try:
                self.cluster_command(name, "FAILOVER", *([how] if how else []))
            except redis.RedisError as refusal:
                if advice := plans.failover_advice(name, self._world.state(name), str(refusal)):
                    raise type(refusal)(advice) from refusal
                raise

    # -- inspection ------------------------------------------------------------------------------

    def master_history(self, slot: int) -> list[MasterTerm]:
        """Return the successive masters of a slot, reconstructed from the logs.

        Only the shard that owns the slot now is covered, not those that it migrated from.
        """
        logs = {name: self.log_lines(name) for name in self.nodes}
        names = {f"{each.host}:{each.port}": each.name for each in self.nodes.values()}
        return shard_master_history(self.snapshot().owner(slot), logs, names)

    def log_events(self) -> list[Event]:
        """Return the failure detection and failover events from the nodes' logs."""
        names = {node_id: name for name, node_id in self._ids.items()}
        return [
            Event(time, name, kind, names.get(about, words))
            for name in self.nodes
            for time, kind, about, words in self._log_parser.parse(name, self.log_lines(name))
        ]

    @cached_property
    def _log_parser(self) -> LogParser[tuple[float, str, str, str]]:
        def parse(_node: str, line: LogLine) -> tuple[float, str, str, str] | None:
            parsed = parse_cluster_event(line.text)
            return parsed and (line.time, *parsed)

        return LogParser(parse)

    def view(self, name: str = "") -> ClusterView:
        """Return a view of the cluster: live in a notebook, a recording on a page."""
        return cast("ClusterView", super().view(name))

    def snapshot(self) -> ClusterSnapshot:
        """Return the current state of every node and its view of the cluster."""
        with self._recorder.poll("look"):
            members = tuple(self._member_snapshot(handle) for handle in self.nodes.values())
            return ClusterSnapshot(self.now, members, self.cuts, self.delays)

    def topology(self) -> ClusterSnapshot:
        """Return every node's current view of the cluster (CLUSTER NODES), without INFO."""
        with self._recorder.poll("ask"):
            members = tuple(
                Member(self._local_snapshot(handle), None, self._node_views(handle.name))
                for handle in self.nodes.values()
            )
            return ClusterSnapshot(self.now, members)

    def id_of(self, node: NodeRef) -> str:
        """Return a node's cluster ID, 40 hexadecimal digits."""
        name = self.find(node).name
        if name not in self._ids:
            self._ids[name] = self.cluster_command(name, "MYID")
        return self._ids[name]

    def cluster_command(self, node: NodeRef, *args: Any) -> Any:
        """Send a CLUSTER subcommand to a node: `lab.cluster_command("redis-1", "MYID")`.

        The call is not recorded in the scenario. Use `cli` for a change that a fork should include.

        Returns:
            The reply, as redis-py returns it.

        Raises:
            redis.RedisError: The node returns an error or does not respond.
        """
        client: Any = self._observer.client(self.find(node).name)
        return client.execute_command("CLUSTER", *args)

    def wait_until(
        self,
        condition: Callable[[ClusterSnapshot], object],
        timeout: float,
        *,
        every: float = formation.POLL_SECONDS,
    ) -> ClusterSnapshot:
        """Run the lab until a condition holds, and return the snapshot that satisfies it.

        Args:
            condition: A function that takes a snapshot and returns whether to stop.
            timeout: Seconds after which to give up, at most 30 days.
            every: Seconds between two snapshots.

        Raises:
            TimeoutError: The condition did not hold in time. Its note shows the last snapshot.
        """
        return super().wait_until(condition, timeout, every=every)

    # -- internals -------------------------------------------------------------------------------

    @property
    def _cli_modes(self) -> Mapping[bytes, Mode]:
        return {b"--cluster": partial(run_manager, is_simulated=self.world == "sim")}

    def _is_ready(self, now: ClusterSnapshot) -> bool:
        return formation.is_ready(now, self._changes.removed)

    @property
    def _replicating_servers(self) -> list[str]:
        return [each.name for each in self._changes.current_nodes]

    def _node_or_default(self, node: NodeRef | None) -> str:
        """Return the name of a node, or of the default seed node if `node` is None."""
        return self._node_name(self._seed_node(None) if node is None else node)

    def _new_writer(self, name: str, **options: Any) -> ClusterWriter:
        return ClusterWriter(self, name, **options)

    def _seed_node(self, first: NodeRef | None) -> NodeHandle:
        """Return the node from which a client fetches its initial slot map."""
        running = [name for name in self.nodes if self._world.state(name) == "running"]
        return self.find(first or next(iter(running or self.nodes)))

    @staticmethod
    def _reshard_plan(
        now: ClusterSnapshot, target: str, slots: int | list[int], source: str | None
    ) -> list[tuple[int, str]]:
        """Return the slots to migrate with their owners; raise ValueError as `reshard` does."""
        plans.check_master(now, target, tr_noop("take slots"))
        if source is not None:
            plans.check_master(now, source, tr_noop("give slots"))
        plan = plans.reshard_plan(slots, target, source, now.claims())
        plans.check_ownership_agreed(now, plan, target)
        return plan

    def _send_request(self, request: migration.Request, timeout: float) -> Any:
        """Send a command of a slot migration, and return its reply."""
        if request.words[0] != "MIGRATE":
            try:
                return self.cluster_command(request.node, *request.words[1:])
            except redis.TimeoutError as error:
                raise redis.TimeoutError(
                    f"{request.node} did not answer CLUSTER {request.words[1]} in time. It is"
                    " frozen, or it is Valkey, which waits for its replicas before it moves a slot"
                ) from error
        client: Any = self._migrate_client(request.node, timeout)
        return client.execute_command(*request.words)

    def _migrate_client(self, name: str, timeout: float) -> redis.Redis:
        """Return a cached client whose socket timeout is long enough for MIGRATE."""
        client = self._migrate_clients.get((name, timeout))
        if client is None:
            client = self._migrate_clients[name, timeout] = self._world.client(
                name,
                OBSERVER,
                password=self._password,
                socket_timeout=timeout + formation.POLL_SECONDS,
            )
        return client

    def _start_node(self, *, real: bool | None) -> NodeHandle:
        name = f"redis-{len(self.nodes) + 1}"
        handle = self._start(NodeSpec(name, self._directives, real=real))
        self.id_of(handle)  # cache the ID, which the logs use instead of the name
        return handle

    def _add_to_cluster(self, now: ClusterSnapshot, *, real: bool | None) -> NodeHandle:
        """Start a new node, MEET a seed node, and wait until all nodes know each other."""
        self._check_node_limit(MAX_CLUSTER_NODES)
        seed_node = self.nodes[plans.choose_seed_node(now)]
        handle = self._start_node(real=real)
        self.cluster_command(handle, "MEET", seed_node.host, seed_node.port)
        formation.wait_until_meshed(self)
        return handle

    def _node_views(self, name: str) -> dict[str, NodeView]:
        """Return a node's parsed CLUSTER NODES, or an empty dict if it does not respond."""
        if self._world.state(name) != "running":
            return {}
        names = {f"{each.host}:{each.port}": each.name for each in self.nodes.values()}
        names[f":{self.nodes[name].port}"] = name  # it may not have learned its own IP address yet
        client: Any = self._observer.client(name)
        for _ in range(2):
            try:
                return parse_cluster_nodes(client.execute_command("CLUSTER", "NODES"), names)
            except redis.ConnectionError:
                # The connection may predate a restart of the node.
                client.connection_pool.disconnect()
            except redis.RedisError:
                break
        return {}

    def _local_snapshot(self, handle: NodeHandle) -> NodeSnapshot:
        """Return a snapshot from the lab's own records, without querying the node."""
        state = self._world.state(handle.name)
        return NodeSnapshot(handle.name, handle.host, handle.port, state == "running", state)

    def _member_snapshot(self, handle: NodeHandle) -> Member:
        node = self._observer.snapshot(handle)
        if not node.up:
            return Member(node, None, {})
        views = self._node_views(handle.name)
        return Member(node, self._is_ok(handle.name), views)

    def _is_ok(self, name: str) -> bool | None:
        """Return whether a node reports `cluster_state:ok`, or None if it does not respond."""
        try:
            return "cluster_state:ok" in str(self.cluster_command(name, "INFO"))
        except redis.RedisError:
            return None


def _real_option_if_set(real: bool | None) -> dict[str, Any]:
    """Return `real=` as the options of an action. A scenario omits default values."""
    return {} if real is None else {"real": real}
