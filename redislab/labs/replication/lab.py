"""`ReplicationLab`: a master and its replicas, without automatic failover."""

from __future__ import annotations

import sys
from collections.abc import Callable, Mapping
from dataclasses import asdict, dataclass
from random import Random
from typing import TYPE_CHECKING, Any, Unpack, cast

import redis
import redis.asyncio

from redislab.i18n import tr, tr_noop
from redislab.labs.core import timing
from redislab.labs.core.arguments import WorldName, WorldOptions, check_writable, config_directives
from redislab.labs.core.limits import MAX_REQUESTS, MAX_VALUE_BYTES, check_amount, check_duration
from redislab.labs.core.network import RealNodes, check_can_replicate, is_real
from redislab.labs.core.readiness import wait_for_start
from redislab.labs.core.refusals import refusal, translated_refusal
from redislab.labs.core.snapshot import NodeSnapshot
from redislab.labs.direct import DirectLab
from redislab.labs.lab import NodeRef
from redislab.labs.replication.roles import ReplicationRoles
from redislab.labs.replication.router import Router
from redislab.labs.replication.writer import MasterWriter
from redislab.labs.scenarios.history import suppress_recording
from redislab.labs.scenarios.kinds import NODES_MAX, REPLICATION, non_default_arguments
from redislab.labs.scenarios.validation import require_int
from redislab.wire.resp import bulks
from redislab.worlds.base import CLIENT, NodeHandle, NodeSpec, check_seconds

if TYPE_CHECKING:
    from redislab.views.topologies.replication import BacklogView, TopologyView

# How long a new lab waits for the replicas' initial sync.
_SYNC_SECONDS = 30.0
# The default interval between the write batches of `write_for`.
_REPLAY_DRIFT_SECONDS = 0.001  # polls may delay a replayed action by this much
_STEP_SECONDS = 0.1
# The upper limit for the `keys` argument of `write_for`.
KEYS_MAX = 100_000_000
# The approximate size of a SET from `write_for`, excluding its value.
_SET_OVERHEAD_BYTES = 40
NO_MASTER_MESSAGE = tr_noop("No master is running, so writes fail. Restart or resume the master.")


@dataclass(frozen=True, slots=True)
class ReplicaStatus:
    """The replication state of a replica, combined from its own INFO and its master's.

    Attributes:
        name: The name of the replica.
        master: The name of its master, or the master's address if it is outside the lab.
        link: "up" or "down", as the replica reports. Empty if it does not respond.
        offset: The bytes of the replication stream that it has processed.
        behind: The bytes that its master has written beyond that. None if the master is down.
        lag: Seconds since its last acknowledgment. None if the master does not report it.
        syncing: Whether a full sync is in progress.
    """

    name: str
    master: str
    link: str
    offset: int
    behind: int | None
    lag: int | None
    syncing: bool


@dataclass(frozen=True, slots=True)
class ReplicationSnapshot:
    """The state of a `ReplicationLab` at a point in time.

    Attributes:
        time: The lab time, in seconds.
        nodes: All servers, in start order.
        master: The name of the master. Empty if there is none.
        followers: The status of each server that reports being a replica.
        cuts: The active cuts, as (from, to).
        delays: The active delays, as (a, b, one-way seconds).
    """

    time: float
    nodes: tuple[NodeSnapshot, ...]
    master: str
    followers: tuple[ReplicaStatus, ...]
    cuts: tuple[tuple[str, str], ...] = ()
    delays: tuple[tuple[str, str, float], ...] = ()

    @property
    def in_sync(self) -> bool:
        """Whether all servers but one are connected replicas that have caught up."""
        return len(self.followers) == len(self.nodes) - 1 and all(
            each.link == "up" and each.behind == 0 for each in self.followers
        )

    @property
    def linked(self) -> bool:
        """Whether all servers but one are replicas whose replication link is up."""
        return len(self.followers) == len(self.nodes) - 1 and all(
            each.link == "up" for each in self.followers
        )

    def node(self, name: NodeRef) -> NodeSnapshot:
        """Return the state of a node, given its name or handle.

        Raises:
            KeyError: There is no such node.
        """
        for each in self.nodes:
            if each.name == str(name):
                return each
        raise KeyError(str(name))

    def follower(self, name: NodeRef) -> ReplicaStatus:
        """Return the status of a replica, given its name or handle.

        Raises:
            KeyError: There is no such node, or it is not a replica.
        """
        for each in self.followers:
            if each.name == str(name):
                return each
        raise KeyError(str(name))

    def to_dict(self) -> dict[str, Any]:
        """Return the snapshot as JSON-serializable data."""
        return asdict(self)


class ReplicationLab(DirectLab[MasterWriter]):
    """A master and its replicas, in any world.

    Each server is named after its port, such as `redis-6379`; the first one is the master. When the
    constructor returns, the replicas have completed their initial sync and receive writes.

    Example:
        ```python
        from redislab import ReplicationLab

        with ReplicationLab(replicas=1) as lab:
            replica = lab.replicas[0]
            lab.client().set("greeting", "hello")
            lab.wait_until(lambda now: now.in_sync, timeout=10)
            print(lab.cli("GET greeting", replica))
        ```

    Args:
        world: "sim" runs the nodes in virtual time, "live" on real ports of this machine. "redis"
            runs the real programs.
        seed: The seed for all random choices.
        replicas: The number of replicas, 0 to 50.
        password: The password of the servers. The lab's clients use it automatically, unlike a
            `requirepass` in `config`.
        config: redis.conf directives for every server, such as {"repl-backlog-size": "16kb"}.
        chain: Make each replica replicate from the previous one instead of the master.
        real_servers: Which nodes run a real server: True for all, False for none, or their indexes,
            such as [0, 2]. Index 0 is the first master. None uses the world's default.
        ready: Wait for the initial sync. False returns immediately.
        options: Options for the world; see `WorldOptions`.

    Attributes:
        roles: Which server is the master, and what each of the others should replicate.

    Raises:
        ValueError: The world does not exist, or a number is out of range.
        ProgramMissingError: A real program is missing. The message names the package.
        TimeoutError: The replicas did not sync within 30 seconds.
    """

    _kind = REPLICATION
    _roles_class = ReplicationRoles
    roles: ReplicationRoles

    def __init__(
        self,
        world: WorldName = "sim",
        *,
        replicas: int = 2,
        seed: int = 0,
        password: str | None = None,
        config: Mapping[str, Any] | None = None,
        chain: bool = False,
        real_servers: RealNodes = None,
        ready: bool = True,
        **options: Unpack[WorldOptions],
    ) -> None:
        arguments = {**locals(), **options}
        require_int(replicas, "replicas", 0, NODES_MAX)
        is_real(real_servers, 0)  # raises TypeError for an invalid selection
        directives = config_directives(config, password)
        self._client_password = password or None
        # By default, Redis delays a full sync by five seconds to wait for more replicas.
        directives.setdefault("repl-diskless-sync-delay", "0")
        required = directives.get("requirepass") or None
        if required is not None:
            directives.setdefault("masterauth", required)
        super().__init__(arguments, password=required, **options)
        check_writable(config, replicas)
        self._directives = directives
        self._batch_clients: dict[str, redis.Redis] = {}
        self._written = 0
        with self._starting_up():
            upstream: NodeHandle | None = None
            for index in range(replicas + 1):
                replicaof = (
                    {} if upstream is None else {"replicaof": f"{upstream.host} {upstream.port}"}
                )
                real = is_real(real_servers, index)
                handle = self._start(NodeSpec(config=directives | replicaof, real=real))
                if upstream is not None:
                    check_can_replicate(self, handle, upstream)
                    self.roles.note_role(handle.name, upstream.name)
                if upstream is None or chain:
                    upstream = handle
            if ready:
                wait_for_start(self, _SYNC_SECONDS)

    # -- nodes and roles -------------------------------------------------------------------------

    @property
    def master(self) -> NodeHandle:
        """The current master, according to the servers themselves.

        If several say that they are, it's the one that has replaced a failed master, or else the
        one with the most replicas.

        Raises:
            LookupError: No responding server is a master.
        """
        name = self.snapshot().master
        if not name:
            raise refusal(
                LookupError("no node in this lab reports the master role"), tr(NO_MASTER_MESSAGE)
            )
        return self.nodes[name]

    @property
    def replicas(self) -> list[NodeHandle]:
        """All servers except the master, including unresponsive ones."""
        master = self.snapshot().master
        return [handle for handle in self._changes.current_nodes if handle.name != master]

    def owner(self, key: str | bytes) -> NodeHandle:
        """Return the server that takes the writes for a key, which here is always `master`."""
        return self.master

    def add_replica(self, of: NodeRef | None = None) -> NodeHandle:
        """Start another replica and return its handle.

        Args:
            of: The server to replicate from. None means the master.
        """
        master = self.master if of is None else self.find(of)
        replicaof = {"replicaof": f"{master.host} {master.port}"}
        directives = {**self._directives, **self._changes.config, **replicaof}
        self._check_node_limit()
        with self._recorder.after("add_replica", master.name):
            handle = self._start(NodeSpec(config=directives))
        check_can_replicate(self, handle, master)
        self.roles.note_role(handle.name, master.name)
        return handle

    def remove(self, node: NodeRef) -> None:
        """Stop a replica, and leave it out of snapshots and views. `restart` brings it back.

        Raises:
            ValueError: The node is the master, has replicas of its own, or was already removed.
        """
        name = self.find(node).name
        now = self.snapshot()
        if name in self._changes.removed:
            raise translated_refusal(
                ValueError, tr_noop("{name} has already been removed"), name=name
            )
        if name == self.roles.last_known_master or len(now.nodes) == 1:
            message = tr_noop("{name} is the master, and only a replica can be removed")
            raise translated_refusal(ValueError, message, name=name)
        if any(each.master == name for each in now.followers):
            message = tr_noop("{name} has replicas of its own. Remove those first")
            raise translated_refusal(ValueError, message, name=name)
        with self._recorder.after("remove", name):
            self._changes.retire(name)

    def promote(self, node: NodeRef) -> None:
        """Promote a replica with `REPLICAOF NO ONE`. The other servers are not reconfigured."""
        with self._recorder.before("promote", self.find(node).name):
            self._admin_command(node, "REPLICAOF", "NO", "ONE")
        self.roles.note_role(self.find(node).name, "")

    def follow(self, node: NodeRef, master: NodeRef) -> None:
        """Make a server a replica of another one with `REPLICAOF`."""
        handle = self.find(master)
        check_can_replicate(self, node, handle)
        with self._recorder.before("follow", self.find(node).name, b=handle.name):
            self._admin_command(node, "REPLICAOF", handle.host, str(handle.port))
        self.roles.note_role(self.find(node).name, handle.name)

    def _admin_command(self, node: NodeRef, *words: str) -> None:
        """Send a command from the observer host, which injected faults do not affect."""
        client: Any = self._observer.client(self.find(node).name)
        client.execute_command(*words)

    # -- clients ---------------------------------------------------------------------------------

    def client(
        self, node: NodeRef | None = None, *, at: str = CLIENT, **options: Any
    ) -> redis.Redis:
        """Return a blocking redis-py client for a server.

        Args:
            node: The server. None means the current master; the client does not follow failovers.
            at: The host that the client runs on.
            options: Arguments for `redis.Redis`, such as `decode_responses=True`.
        """
        server = self.master if node is None else node
        return self._recorder.traffic(super().client(server, at=at, **options), str(server), at)

    def async_client(
        self, node: NodeRef | None = None, *, at: str = CLIENT, **options: Any
    ) -> redis.asyncio.Redis:
        """Return an asyncio redis-py client for a server; the arguments are those of `client`.

        In "sim", use it only in coroutines that you pass to `run`. Inside such a coroutine the lab
        cannot query its servers, so the default node is the last known master.
        """
        if node is None:
            try:
                self._world.check_idle()
            except RuntimeError:
                node = self.roles.last_known_master
        return super().async_client(node, at=at, **options)

    def router(self, **options: Any) -> Router:
        """Return a client that writes to the master and reads from the replicas, round-robin."""
        master, replicas = self.master, self.replicas
        return Router(
            self.client(master, **options), [self.client(each, **options) for each in replicas]
        )

    def write_for(
        self,
        seconds: float,
        bytes_per_second: float,
        *,
        value_bytes: int = 100,
        keys: int = 10_000,
        step: float = _STEP_SECONDS,
        on_step: Callable[[], object] | None = None,
    ) -> int:
        """Run the lab while a client writes to the master at a steady rate.

        Args:
            seconds: The duration, in lab time.
            bytes_per_second: The rate at which the SET commands grow the replication stream.
            value_bytes: The size of each value.
            keys: The number of keys. They are written round-robin: `key:00000000` and so on.
            step: Seconds between two batches of writes.
            on_step: A function to call after each batch.

        Returns:
            The number of commands that were sent.

        Raises:
            redis.ConnectionError: The master does not respond.
            LookupError: There is no master.
        """
        running = timing.running_for(self, seconds)
        check_amount(value_bytes, "value_bytes", MAX_VALUE_BYTES)
        check_amount(bytes_per_second, "bytes_per_second", sys.maxsize)
        writes = seconds * bytes_per_second / (value_bytes + _SET_OVERHEAD_BYTES)
        check_amount(writes, "the number of writes", MAX_REQUESTS)
        if seconds > check_seconds(step, "step") * MAX_REQUESTS or not step:
            raise ValueError(f"step is too short: at most {MAX_REQUESTS:,} steps fit in one call")
        require_int(keys, "keys", 1, KEYS_MAX)
        # A replay that stops early runs, and so records, only the batches that fit.
        left = max(0.0, self._horizon - self.now) + _REPLAY_DRIFT_SECONDS
        if seconds > left:
            batch_seconds = seconds / max(1, round(seconds / step))
            seconds = left // batch_seconds * batch_seconds
        kwargs: dict[str, Any] = {
            "seconds": seconds,
            "bytes_per_second": bytes_per_second,
            "value_bytes": value_bytes,
            "keys": keys,
            "step": step,
        }
        options = non_default_arguments(self.write_for, kwargs)
        with running, self._recorder.before("write_for", "", options=options), suppress_recording():
            return self._write_for(on_step=on_step, **kwargs)

    def _write_for(
        self,
        seconds: float,
        bytes_per_second: float,
        value_bytes: int,
        keys: int,
        step: float,
        on_step: Callable[[], object] | None,
    ) -> int:
        """Send the write batches of `write_for` to the master while the lab runs."""
        master = str(self.master)
        if master not in self._batch_clients:
            self._batch_clients[master] = self.client(master)
        # Random digits keep the data set from compressing to almost nothing.
        digits = Random(f"values/{self.seed}").getrandbits(4 * value_bytes)
        value = f"{digits:0{value_bytes}x}".encode()
        command_bytes = len(bulks((b"SET", b"key:%08d" % 0, value)))
        began, before = self.now, self._written
        steps = max(1, round(seconds / step))
        for number in range(1, steps + 1):
            elapsed = seconds * number / steps
            pipeline = self._batch_clients[master].pipeline(transaction=False)
            for _ in range(
                before + round(bytes_per_second * elapsed / command_bytes) - self._written
            ):
                pipeline.set(f"key:{self._written % keys:08d}", value)
                self._written += 1
            pipeline.execute()
            self.run_for(max(0.0, began + elapsed - self.now))
            if on_step is not None:
                on_step()
        return self._written - before

    # -- faults ----------------------------------------------------------------------------------

    def repair(self, timeout: float = _SYNC_SECONDS) -> None:
        """Heal all links, restart or resume all servers, and wait until the replicas reconnect.

        Args:
            timeout: Seconds after which to give up.

        Raises:
            TimeoutError: The replicas did not reconnect in time.
        """
        check_duration(timeout, "timeout")
        self.heal()
        for name in (each.name for each in self._changes.current_nodes):
            state = self._world.state(name)
            if state == "paused":
                self.resume(name)
            elif state != "running":
                self.restart(name)
        self.wait_until_ready(timeout)

    # -- inspection ------------------------------------------------------------------------------

    def view(self, name: str = "") -> TopologyView | BacklogView:
        """Return a view of the servers: live in a notebook, a recording on a page.

        Args:
            name: "topology", the default, shows the replication links and each replica's lag in
                bytes. "backlog" shows the master's replication backlog with each replica's offset.

        Raises:
            ValueError: The lab has no such view.
        """
        return cast("TopologyView | BacklogView", super().view(name))

    def snapshot(self) -> ReplicationSnapshot:
        """Return the current state of the servers. `up` is false for an unresponsive one."""
        nodes = tuple(self._observer.snapshot(handle) for handle in self._changes.current_nodes)
        by_address = {(each.host, each.port): each for each in nodes}
        followers = tuple(
            replica_status(each, by_address) for each in nodes if each.role == "slave"
        )
        master = self.roles.choose_master(
            [each.name for each in nodes if each.role == "master"],
            {each.name: each.master for each in followers},
        )
        return ReplicationSnapshot(
            self.now,
            nodes,
            master,
            followers,
            self.cuts,
            self.delays,
        )

    # -- internals -------------------------------------------------------------------------------

    def _is_ready(self, now: ReplicationSnapshot) -> bool:
        return now.linked and all(each.state == "running" for each in now.nodes)

    @property
    def _replicating_servers(self) -> list[str]:
        return [each.name for each in self._changes.current_nodes]

    def _node_or_default(self, node: NodeRef | None) -> str:
        """Return the name of a node, or of the master if `node` is None."""
        return self._node_name(self.master if node is None else node)

    def _new_writer(self, name: str, **options: Any) -> MasterWriter:
        return MasterWriter(self, self.master, name=name, **options)


def replica_status(
    node: NodeSnapshot, by_address: Mapping[tuple[str, int], NodeSnapshot]
) -> ReplicaStatus:
    """Build a replica's status from its INFO and that of its master in `by_address`."""
    info = node.info
    address = (str(info.get("master_host")), int(info.get("master_port", 0)))
    master = by_address.get(address)
    offset = int(info.get("slave_repl_offset", 0))
    behind = lag = None
    if master is not None and master.up:
        behind = max(0, int(master.info.get("master_repl_offset", 0)) - offset)
        for number in range(int(master.info.get("connected_slaves", 0))):
            row = master.info.get(f"slave{number}")
            if isinstance(row, dict) and int(row.get("port", 0)) == node.port:
                lag = int(row.get("lag", 0))
    return ReplicaStatus(
        name=node.name,
        master=f"{address[0]}:{address[1]}" if master is None else master.name,
        link=str(info.get("master_link_status", "")),
        offset=offset,
        behind=behind,
        lag=lag,
        syncing=bool(int(info.get("master_sync_in_progress", 0))),
    )
