"""Run a fault schedule on a cluster, with slots migrating while nodes fail and clients write.

After the faults, interrupted migrations are repaired, as `redis-cli --cluster fix` does. Then all
nodes must agree on who serves which slot, every slot must have a master, no two masters may share
an epoch, and clients must be able to write again.
"""

from collections.abc import Awaitable, Callable, Iterable, Iterator
from contextlib import contextmanager
from dataclasses import replace
from typing import Any, cast

import redis

from redislab.chaos.checks import Failure
from redislab.chaos.clusterchecks import ClusterChecks, NodeObservation, observe_node
from redislab.chaos.clustermonitor import ClusterMonitor
from redislab.chaos.monitor import Monitor
from redislab.chaos.run import SERVER_CONFIG, SETTLE_STEP_SECONDS, Run
from redislab.chaos.schedule import REPL_TIMEOUT_S, Action, ClusterSetup
from redislab.cluster.model import Cluster
from redislab.cluster.slots import iter_slots, key_slot, lowest
from redislab.labs.cluster.lab import ClusterLab
from redislab.labs.cluster.migration import MIGRATE_BATCH_SIZE
from redislab.labs.cluster.snapshot import ClusterSnapshot
from redislab.labs.core.arguments import WorldName
from redislab.labs.core.lost_writes import LostWrite, MasterTerm
from redislab.wire.bus import SLOTS

_MOVE_TIMEOUT_MS = 5_000
# Instantaneous faults, which can therefore be injected in the middle of a command.
_INSTANT_FAULTS = frozenset({"cut", "delay", "heal", "kill", "power_off", "pause", "resume"})


class ClusterRun(Run):
    """The execution of a schedule on a `ClusterLab`.

    Attributes:
        refused: The number of reshard and failover actions that were rejected.
    """

    lab: ClusterLab

    def _make_lab(self, options: dict[str, Any]) -> None:
        setup = self.schedule.setup
        assert isinstance(setup, ClusterSetup), "the schedule is for a cluster"
        self.checks = ClusterChecks()
        self.failures, self.notes = self.checks.failures, self.checks.notes
        self.refused = 0
        self._elections: list[MasterTerm] = []
        self._dirty: dict[str, tuple[int, int]] = {}
        self._replicas: set[str] = set()  # as of the last check
        self._inherited: dict[str, int] = {}  # the slots in which each had keys when it was elected
        self._marked_unclaimed: dict[str, int] = {}  # per node, its shard's slots marked unclaimed
        self._given_up = 0  # those of them that a master has yielded
        self.lab = ClusterLab(
            masters=setup.masters,
            replicas=setup.replicas,
            node_timeout_ms=setup.node_timeout_ms,
            world=cast("WorldName", self._world),
            seed=self.schedule.seed,
            config=SERVER_CONFIG,
            **options,
        )

    def _make_monitor(self) -> Monitor:
        world: Any = self.lab.backend
        world.log_watchers.append(self.checks.on_log_line)
        return ClusterMonitor(self.lab, self.failures)

    def _start_clients(self) -> None:
        self._start_writers_and_readers(self._make_read_client)

    def _make_read_client(self, host: str) -> tuple[Any, Callable[[str], Awaitable[Any]]]:
        client = self.lab.slot_client(at=host, decode_responses=True)

        async def get(key: str) -> Any:
            return (await client.execute(key, "GET", key))[0]

        return client, get

    @property
    def _failovers(self) -> int:
        """The number of elections won."""
        if self._world == "sim":
            return len(self.checks.winners)
        return sum(event.kind == "elected" for event in self.lab.log_events())

    def _master_history(self) -> tuple[MasterTerm, ...]:
        return tuple(self._elections)

    # -- checks at each step ---------------------------------------------------------------------

    def _check_nodes(self) -> None:
        """Check the nodes' internal state without messages; real nodes are checked at the end."""
        if self._world != "sim":
            return
        now = self.lab.now
        nodes = {name: node for name in self.lab.nodes if (node := self._node(name)) is not None}
        seen = {name: observe_node(name, node.cluster) for name, node in nodes.items()}
        for each, _ in self.checks.check_states(now, seen.values()):
            if each.name in self._replicas:
                self._elections.append(MasterTerm(now, each.name))
                self._inherited[each.name] = _slot_bitmap(nodes[each.name].key_slots.used())
        for name, node in nodes.items():
            self._track_unclaimed(now, seen[name], node.cluster)
            if not seen[name].is_master:
                self._replicas.add(name)
                continue
            self._replicas.discard(name)
            cluster, state = node.cluster, (node.engine.dirty, seen[name].slots)
            if self._dirty.get(name) != state:
                self._dirty[name] = state
                owners, keys = cluster.owners, node.engine.databases[0].values
                foreign = {
                    slot for slot in map(key_slot, keys) if owners[slot] is not cluster.myself
                }
                importing, inherited = _slot_bitmap(cluster.importing), self._inherited.get(name, 0)
                self.checks.check_keys(
                    now, seen[name], _slot_bitmap(foreign), importing, inherited=inherited
                )

    def _track_unclaimed(self, now: float, observation: NodeObservation, cluster: Cluster) -> None:
        """Note when a master loses a slot that it had marked as unclaimed.

        A reordered ping makes a replica believe that its master has given up a slot. Redis 7.0
        keeps that mark across an election, and the winner yields the slot to a claim of any epoch
        (`owner_not_claiming_slot` in `src/cluster.c`), such as that of its old master.
        """
        released_slots = self._marked_unclaimed.get(observation.name, 0) & ~observation.slots
        if released_slots and observation.is_master:
            self._given_up |= released_slots
            message = (
                f"{observation.name} gives up slot {lowest(released_slots)},"
                f" which it marked unclaimed"
            )
            self.notes.append(Failure(now, message))
        # A replica counts too: it can win and yield the slot between two checks.
        self._marked_unclaimed[observation.name] = cluster.unclaimed & cluster.my_master.slots

    def _act(self, action: Action) -> None:
        """Apply an action, including reshards and manual failovers, which nodes may refuse."""
        if action.do in {"kill", "power_off", "restart"}:
            self.checks.on_exit(action.a)
        if action.do not in {"reshard", "failover"}:
            super()._act(action)
            return
        try:
            with self._checking_in_background():
                if action.do == "reshard":
                    self._reshard(action)
                else:
                    action.apply(self.lab)
        except redis.RedisError, LookupError, ValueError:
            self.refused += 1  # by a node that is down, cut off or not a replica
        self._check()

    @contextmanager
    def _checking_in_background(self) -> Iterator[None]:
        """Keep checking and injecting faults while a command waits, as a slow MIGRATE does."""
        waits = self._world == "sim"

        def on_step(loop: Any) -> None:
            if waits:
                self._check()
                while self._due and self._due[0].do in _INSTANT_FAULTS:
                    if self._begun + self._due[0].at > loop.now:
                        break
                    self._act_next()
                loop.schedule(loop.now + self._step, on_step, loop)

        if waits:
            world: Any = self.lab.backend
            world.loop.schedule(self.lab.now + self._step, on_step, world.loop)
        try:
            yield
        finally:
            waits = False

    def _reshard(self, action: Action) -> None:
        """Move slots to the master of a node's shard, skipping those that it already has."""
        now = self.lab.topology()
        own = next(each.myself for each in now.members if each.node.name == action.a)
        target = own.master or action.a if own is not None else action.a
        slots = [slot for slot in action.options["slots"] if now.owner(slot) not in {"", target}]
        if isinstance(self._monitor, ClusterMonitor):
            self._monitor.moved |= _slot_bitmap(set(slots))
        if slots:
            replace(action, a=target, options={**action.options, "slots": slots}).apply(self.lab)

    # -- final checks ----------------------------------------------------------------------------

    def _recovery_problem(self, since: float) -> str:
        now = self.lab.snapshot()
        orphans = [slot for slot in iter_slots(self._given_up) if not now.owner(slot)]
        if (now.migrations() or orphans) and _is_fully_connected(now):
            try:
                cluster_fix(self.lab, now, orphans)
            except redis.RedisError as failure:
                return f"slot migrations are still open and cannot be fixed: {failure}"
            return f"slots are still migrating or have no owner: {now.migrations() or orphans}"
        if not now.settled or now.migrations() or not _is_fully_connected(now):
            return f"the cluster has not recovered: {_summary(now)}"
        # A link to a master that has restarted looks up until the replica notices.
        histories = {each.node.name: each.node.info.get("master_replid") for each in now.members}
        for each in now.members:
            own = each.myself
            if own is not None and own.master and histories[own.master] != histories[own.name]:
                return f"{own.name} is not in the replication history of {own.master}"
        if unserved := SLOTS - sum(last - first + 1 for first, last, _ in now.slot_ranges()):
            return f"{unserved} slots have no master"
        views = [each.myself for each in now.members if each.myself is not None]
        epochs = [each.epoch for each in views if "master" in each.flags]
        if len(set(epochs)) < len(epochs):
            return f"masters have the same epoch: {epochs}"
        return self._stalled_writer(since)

    def _lost_writes(self) -> list[LostWrite]:
        found: list[LostWrite] = []
        try:
            for writer in self.writers:
                missing = writer.missing()
                if self._world == "sim":
                    found += [self._explain(write) for write in missing]
                else:
                    found += writer.lost() if missing else []
        except redis.RedisError as failure:
            self._fail(f"a slot is not served after recovery: {failure}")
        for each in found:
            # Only the simulation knows where a slot was at each moment.
            if each.reason == "unexplained" and self._world == "sim":
                self._fail(str(each))
        return found

    def _check_replicas(self) -> None:
        """Check, after writes have stopped, that every replica has as many keys as its master."""
        lab = self.lab

        def key_count_mismatches() -> list[str]:
            sizes = {name: lab.client(name).dbsize() for name in lab.nodes}
            return [
                f"{replica.name} has {sizes[replica.name]} keys, {master.name} {sizes[master.name]}"
                for master in lab.masters
                for replica in lab.replicas_of(master)
                if sizes[replica.name] != sizes[master.name]
            ]

        ends = lab.now + REPL_TIMEOUT_S
        while found := key_count_mismatches():
            if lab.now > ends:
                self._fail("; ".join(found))
                return
            lab.run_for(SETTLE_STEP_SECONDS)


def cluster_fix(lab: ClusterLab, snapshot: ClusterSnapshot, orphans: Iterable[int] = ()) -> None:
    """Close all open slot migrations, as `redis-cli --cluster fix` does.

    Keys of such a slot that are on other nodes are moved to the slot's owner.

    Args:
        lab: The cluster.
        snapshot: Its current snapshot, in which all nodes can reach each other.
        orphans: Slots without an owner, which are also assigned one.

    Raises:
        redis.RedisError: A node rejects a command.
    """
    masters = [own.name for each in snapshot.members if (own := each.myself) and not own.master]
    owners = {slot: snapshot.owner(slot) for slot, _, _ in snapshot.migrations()} | dict.fromkeys(
        orphans, ""
    )
    # A node that imports a slot has missed every change of its owner, and may therefore refuse all
    # keys.
    for slot, owner in owners.items():
        if not owner:
            counts = {name: lab.cluster_command(name, "COUNTKEYSINSLOT", slot) for name in masters}
            owners[slot] = max(masters, key=counts.__getitem__)
        for name in masters:
            lab.cluster_command(name, "SETSLOT", slot, "NODE", lab.id_of(owners[slot]))
    for slot, owner in owners.items():
        lab.cluster_command(owner, "SETSLOT", slot, "STABLE")
        migrate_args = (
            lab.nodes[owner].host,
            lab.nodes[owner].port,
            "",
            0,
            _MOVE_TIMEOUT_MS,
            "REPLACE",
        )
        for name in [name for name in masters if name != owner]:
            while keys := lab.cluster_command(name, "GETKEYSINSLOT", slot, MIGRATE_BATCH_SIZE):
                lab.cluster_command(name, "SETSLOT", slot, "IMPORTING", lab.id_of(owner))
                client: Any = lab.client(name)
                client.execute_command("MIGRATE", *migrate_args, "KEYS", *keys)
            lab.cluster_command(name, "SETSLOT", slot, "STABLE")


def _is_fully_connected(now: ClusterSnapshot) -> bool:
    """Return whether all nodes answer, none is flagged as down, and all agree on the roles."""
    roles = [{name: seen.master for name, seen in each.sights.items()} for each in now.members]
    views = [seen for each in now.members for seen in each.sights.values()]
    is_down = any(seen.suspected or seen.failed for seen in views)
    return not is_down and all(each == roles[0] for each in roles)


def _slot_bitmap(slots: Iterable[int]) -> int:
    return sum(1 << slot for slot in slots)


def _summary(now: ClusterSnapshot) -> str:
    """Return a one-line summary of each node's own view of its state."""
    parts = []
    for each in now.members:
        own = each.myself
        if own is None:
            parts.append(f"{each.node.name}: {each.node.state}")
            continue
        role = f"of {own.master}" if own.master else f"{own.count} slots, epoch {own.epoch}"
        link = each.node.info.get("master_link_status", "")
        bad = [name for name, seen in each.sights.items() if seen.suspected or seen.failed]
        down = f", {'/'.join(bad)} down" if bad else ""
        parts.append(f"{each.node.name}: {'ok' if each.ok else 'fail'} {role} {link}{down}".strip())
    return "; ".join(parts)
