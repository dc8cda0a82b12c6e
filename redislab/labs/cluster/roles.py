"""The roles in a `ClusterLab`, whose nodes elect their masters."""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from itertools import islice
from typing import TYPE_CHECKING, Any

import redis

from redislab.cluster.slots import key_slot
from redislab.labs.cluster import migration, nodes_file, recovery
from redislab.labs.cluster.reshard import validate_slot
from redislab.labs.cluster.snapshot import ClusterSnapshot, OwnedRange, overlay_ranges
from redislab.labs.core import readiness
from redislab.labs.core.faults.roles import RETURN_SECONDS, Roles
from redislab.labs.core.faults.servers import Override
from redislab.worlds.base import NodeHandle

if TYPE_CHECKING:
    from redislab.labs.cluster.lab import ClusterLab

_OPEN_SLOTS_MAX = 100
_KEYS_MAX = 10_000  # that are looked at, or moved before the end


class ClusterRoles(Roles["ClusterLab"]):
    """Masters that own slots, and their replicas.

    In "sim", every query is part of the run. So that stored scenarios replay as they were recorded,
    a decision uses the replies that are already there, and a repair is sent only where it's needed.
    """

    is_replicated = redirects_clients = True

    def __init__(self, lab: ClusterLab) -> None:
        super().__init__(lab)
        self._replicas: dict[str, list[str]] = {}
        self._last_seen = ClusterSnapshot(0.0, ())

    def entry(self) -> NodeHandle:
        """Return a running node, from which a cluster client learns of the others."""
        return self.lab.find(next(filter(self.is_running, self.servers()), None))

    def masters(self) -> list[str]:
        """Return the owners of the slots, in slot order."""
        return list(dict.fromkeys(name for _, _, name in self._ranges()))

    def replicas_of(self, master: str) -> list[str]:
        """Return the nodes that say that they replicate a master."""
        views = (each.myself for each in self._topology().members)
        self._replicas[master] = [own.name for own in views if own and own.master == master]
        return self._replicas[master]

    def heirs_of(self, server: str) -> list[str]:
        """Return a master's replicas; in "sim", as they were when a fault last asked."""
        if self.lab.world != "sim":
            return self.replicas_of(server)
        return self._replicas.get(server, [])

    def replace(self, master: str, *, wait: bool) -> None:
        """Wait until every node that can learn of the successor has other owners for all slots."""
        own_id, informed = self.lab.id_of(master), set()

        def has_moved_on(node: str) -> bool:
            if own_id in str(self.lab.cluster_command(node, "SLOTS")):
                return False
            informed.add(node)
            return bool(self.lab._is_ok(node))

        if not wait:
            return
        witnesses = self._witnesses(master, self._replicas.get(master, []))
        if self.try_waiting(lambda: all(map(has_moved_on, witnesses))):
            return
        # Another fault can keep the cluster down, although this failover has worked.
        if not informed and (self.lab.world == "sim" or master in self.masters()):
            raise self.timed_out(f"no replica replaced {master}")

    def hold_takeover(self, master: str) -> Callable[[], None] | None:
        """Bar a master's replicas from elections, and keep the other shards up meanwhile."""
        changes, replicas = self.lab._changes, self.replicas_of(master)
        timeouts = {int(self.setting(name, "cluster-node-timeout")) for name in replicas}
        usual = changes.current_arguments["node_timeout_ms"]
        if not replicas or "node_timeout_ms" in changes.arguments or timeouts != {usual}:
            return None
        no_failover = Override(self, {"cluster-replica-no-failover": "yes"})
        partial_coverage = Override(self, {"cluster-require-full-coverage": "no"})
        for name in self.servers():
            partial_coverage.apply(name)
            if name in replicas:
                no_failover.apply(name)

        def is_heard() -> bool:
            if master not in self.masters():
                return True
            views = [x.sights[master] for x in self._last_seen.members if master in x.sights]
            return all(x.linked and not (x.suspected or x.failed) for x in views)

        def release() -> None:
            self.poll(is_heard, RETURN_SECONDS)  # or a replica would act on the old FAIL flag
            no_failover.lift()
            partial_coverage.lift()

        return release

    def force_failover(self, master: str) -> None:
        """Send `CLUSTER FAILOVER FORCE` to the replica that has the most data."""
        replicas = filter(self.is_running, self.replicas_of(master))
        best = max(replicas, key=lambda name: self.info(name).get("master_repl_offset", 0))
        self.send(best, "CLUSTER", "FAILOVER", "FORCE")

    def wait_for_successor(self, master: str) -> None:
        """Wait as for a failover that the nodes have begun by themselves."""
        self.replace(master, wait=True)

    def switch(self, master: str, replica: str) -> None:
        """Use `CLUSTER FAILOVER`, after which the old master redirects with `MOVED`."""
        witnesses = self._witnesses(master, [replica])

        def has_settled() -> bool:
            if master not in self.replicas_of(replica):
                return False
            now = self.lab.snapshot()
            members = tuple(each for each in now.members if each.node.name in witnesses)
            return replace(now, members=members).settled

        try:
            self.lab.failover(replica)
        except (redis.ResponseError, redis.BusyLoadingError) as refusal:
            problem = f"{replica} is not in sync with {master} yet, so it can't take over"
            raise RuntimeError(problem) from refusal
        if not self.try_waiting(has_settled) and replica not in self._last_seen.claims():
            raise self.timed_out(f"{replica} did not take over from {master}")

    def prepare_return(self, nodes: Collection[str]) -> None:
        """Make each replaced master that could outrank its successor start as its replica.

        One that is only frozen or cut off is restarted, because it would act on the first gossip.
        """
        lab, world = self.lab, self.lab.backend
        if not (returning := [each for each in self.servers() if each in nodes]):
            return
        path = str(lab._directives.get("cluster-config-file", "nodes.conf"))
        files = {x: world.files(x).get(path, b"").decode() for x in self.servers()}
        for name in returning:
            if text := nodes_file.step_down(name, files, imports_count=lab.world != "sim"):
                if was_alive := not self.is_dead(name):
                    world.kill(name)
                world.put_files(name, {path: text.encode()})
                files[name] = text
                if was_alive:
                    lab.restart(name)

    def wait_until_recovered(self) -> None:
        """Wait until the cluster is ready, and correct the nodes that can't get there alone."""
        try:
            readiness.wait_until_ready(self.lab, self.timeout, self._correct_imports)
        except TimeoutError:
            left = recovery.what_is_left(self._last_seen, self.lab._changes.removed)
            raise self.timed_out(f"the cluster has not recovered: {left}") from None

    def slots_to_move(self, key: str | None, slots: Sequence[int] | None) -> list[int]:
        """Return the given slots, or else that of a key, or else some that have keys."""
        given = [validate_slot(each) for each in slots or ()]
        masters = self.masters()
        if len(masters) < 2:
            raise ValueError("slots can only move between several masters")
        for name in masters:
            self.require_working(name, "can't move keys")
            if self.setting(name, "maxmemory") == "1" or any(self.is_cut(name, x) for x in masters):
                raise RuntimeError(f"{name} is out of memory or cut off, so it can't move keys")
        if given or key is not None:
            return given or [key_slot(str(key).encode())]
        if found := self._slots_with_keys(masters):
            return found
        raise RuntimeError("the cluster has no keys; write some first, or name a key")

    def open_slots(self, slots: list[int]) -> Callable[[], bool]:
        """Migrate slots halfway, and return the function that finishes, if the nodes are up."""
        ranges, masters = self._ranges(), self.masters()
        already_open = {slot for slot, _, _ in self.lab.topology().migrations()}
        # A failover may replace the target, so it's remembered by a slot that it keeps.
        anchors: dict[int, int] = {}
        sources = {slot: _owner(ranges, slot) for slot in slots if slot not in already_open}
        targets = {x: masters[(masters.index(x) + 1) % len(masters)] for x in sources.values()}
        self._require_replicas_of_valkey(sorted({*targets, *targets.values()}))
        for slot, source in sources.items():
            target = targets[source]
            owned = (x for a, b, name in ranges if name == target for x in range(a, b + 1))
            anchors[slot] = next((x for x in owned if x not in slots), slot)
            move = self._open(slot, source, target)
            self.wait(partial(self._move_half, move), f"{target} still answers CLUSTERDOWN")
        return partial(self._finish, anchors)

    def _require_replicas_of_valkey(self, masters: list[str]) -> None:
        """Raise RuntimeError if `CLUSTER SETSLOT` would wait for a replica, as since Valkey 8."""
        for name in masters if self.lab.world == "redis" else ():
            if any(self.is_cut(name, each) for each in self.replicas_of(name)):
                version = str(self.send(name, "INFO", "server").get("valkey_version", 0))
                if int(version.partition(".")[0]) >= 8:
                    raise RuntimeError(
                        f"{name} is cut off from a replica, and Valkey moves a slot only once the"
                        " replicas know of it. Call reshard before the partition"
                    )

    def _finish(self, anchors: dict[int, int]) -> bool:
        ranges = self._ranges()
        if not all(self.is_running(name) for _, _, name in ranges):
            return False
        self._correct_imports(self._last_seen)
        moves: dict[str, list[migration.Move]] = {}
        try:
            for slot, anchor in anchors.items():
                source, target = _owner(ranges, slot), _owner(ranges, anchor)
                if source != target:
                    # It's opened again, in case either has been replaced.
                    moves.setdefault(target, []).append(self._open(slot, source, target))
            for target, own_moves in moves.items():
                self._move_rest(target, own_moves)
        except (ValueError, redis.RedisError) as error:  # such as masters that disagree
            self.undo_error = str(error)
            return False
        return True

    def _move_rest(self, target: str, moves: list[migration.Move]) -> None:
        """Finish migrations. If both ends have a key, the source's is the one that clients see.

        A source's successor doesn't know of the migration, so it accepts keys that have moved.
        """
        try:
            self.lab.reshard(target, [move.slot for move in moves])
        except redis.ResponseError as refusal:
            if "BUSYKEY" not in str(refusal):
                raise
            now, options = self._topology(), replace(self._migrate_options, replace=True)
            rest = [move for move in moves if now.owner(move.slot) != target]
            for move in rest:
                migration.run_blocking(migration.move_keys(move, options), self._send_request)
            self.lab.reshard(target, [move.slot for move in rest])

    def _correct_imports(self, now: ClusterSnapshot) -> None:
        """Tell each importing master of a source's successor. The slot stays open."""
        self._last_seen = now
        for target, slot, owner in recovery.stale_imports(now):
            with suppress(redis.RedisError):  # it hasn't heard yet that the owner is a master
                for form in ("NODE", "IMPORTING"):
                    self.lab.cluster_command(target, "SETSLOT", slot, form, self.lab.id_of(owner))

    def _witnesses(self, master: str, heirs: list[str]) -> list[str]:
        """Return the running nodes that will accept a master's successor without a repair."""
        now = self._last_seen
        stuck = {target for target, _, owner in recovery.imports(now) if owner == master}
        stuck |= {target for target, _, _ in recovery.stale_imports(now)}
        return [
            name
            for name in filter(self.is_running, self.servers())
            if name not in stuck and not (heirs and all(self.is_cut(name, x) for x in heirs))
        ]

    def _open(self, slot: int, source: str, target: str) -> migration.Move:
        lab = self.lab
        ids = lab.id_of(source), lab.id_of(target)
        move = migration.Move(slot, lab.find(source), lab.find(target), *ids)
        migration.run_blocking(migration.open_slot(move), self._send_request)
        return move

    def _move_half(self, move: migration.Move) -> bool:
        """Return False if the target can't take keys yet, as for two seconds after a restart."""
        with self.patient_client(move.source.name) as client:
            keys: Any = client.execute_command("CLUSTER", "GETKEYSINSLOT", move.slot, _KEYS_MAX)
        if keys:
            half = sorted(keys)[::2]
            try:
                self._send_request(migration.migrate_request(move, self._migrate_options, half))
            except redis.ResponseError as refusal:
                if "CLUSTERDOWN" not in str(refusal):
                    raise
                return False
        return True

    @property
    def _migrate_options(self) -> migration.MigrateOptions:
        return migration.MigrateOptions(login=[self.lab._password] if self.lab._password else [])

    def _send_request(self, request: migration.Request) -> Any:
        return self.lab._send_request(request, migration.MIGRATE_TIMEOUT_SECONDS)

    def _slots_with_keys(self, masters: list[str]) -> list[int]:
        slots: set[int] = set()
        for name in masters:
            with self.patient_client(name) as client:
                slots.update(map(key_slot, islice(client.scan_iter(count=1000), _KEYS_MAX)))
        return sorted(slots)[:_OPEN_SLOTS_MAX]

    def _topology(self) -> ClusterSnapshot:
        self._last_seen = self.lab.topology()
        return self._last_seen

    def _ranges(self) -> tuple[OwnedRange, ...]:
        """Return the owners of all slots. The newest claim that any node knows wins."""
        claims = sorted(
            (view.epoch, view.name, first, last)
            for member in self._topology().members
            for view in member.sights.values()
            for first, last in view.slots
        )
        return overlay_ranges([(first, last, name) for _, name, first, last in claims])


def _owner(ranges: tuple[OwnedRange, ...], slot: int) -> str:
    return next((name for first, last, name in ranges if first <= slot <= last), "")
