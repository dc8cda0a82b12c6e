"""The roles in a `ClusterLab`, whose nodes elect their masters."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import partial
from itertools import islice
from typing import TYPE_CHECKING, Any

import redis

from redislab.cluster.slots import key_slot
from redislab.labs.cluster import migration
from redislab.labs.cluster.reshard import validate_slot
from redislab.labs.cluster.snapshot import OwnedRange, overlay_ranges
from redislab.labs.core.faults.roles import Roles
from redislab.worlds.base import NodeHandle

if TYPE_CHECKING:
    from redislab.labs.cluster.lab import ClusterLab

_OPEN_SLOTS_MAX = 100
_KEYS_MAX = 10_000  # that are looked at, or moved before the end


class ClusterRoles(Roles["ClusterLab"]):
    """Masters that own slots, and their replicas."""

    is_replicated = redirects_clients = True

    def __init__(self, lab: ClusterLab) -> None:
        super().__init__(lab)
        self._replicas: dict[str, list[str]] = {}

    def entry(self) -> NodeHandle:
        """Return a running node, from which a cluster client learns of the others."""
        return self.lab.find(next(filter(self.is_running, self.servers()), None))

    def masters(self) -> list[str]:
        """Return the owners of the slots, in slot order."""
        return list(dict.fromkeys(name for _, _, name in self._ranges()))

    def replicas_of(self, master: str) -> list[str]:
        """Return the nodes that say that they replicate a master."""
        self._replicas[master] = [each.name for each in self.lab.replicas_of(master)]
        return self._replicas[master]

    def heirs_of(self, server: str) -> list[str]:
        """Return a master's replicas; in "sim", as they were when a fault last asked."""
        if self.lab.world != "sim":
            return self.replicas_of(server)
        return self._replicas.get(server, [])

    def replace(self, master: str, *, wait: bool) -> None:
        """Wait until every running node has other owners for all slots."""
        own_id = self.lab.id_of(master)

        def has_moved_on(node: str) -> bool:
            slots = str(self.lab.cluster_command(node, "SLOTS"))
            return own_id not in slots and bool(self.lab._is_ok(node))

        if wait:
            running = list(filter(self.is_running, self.servers()))
            self.wait(lambda: all(map(has_moved_on, running)), f"no replica replaced {master}")

    def switch(self, master: str, replica: str) -> None:
        """Use `CLUSTER FAILOVER`, after which the old master redirects with `MOVED`."""
        self.lab.failover(replica)
        self.wait(
            lambda: master in self.replicas_of(replica) and self.lab.snapshot().settled,
            f"{replica} did not take over from {master}",
        )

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
        for slot in (each for each in slots if each not in already_open):
            source = _owner(ranges, slot)
            target = masters[(masters.index(source) + 1) % len(masters)]
            owned = (x for a, b, name in ranges if name == target for x in range(a, b + 1))
            anchors[slot] = next((x for x in owned if x not in slots), slot)
            self._move_half(self._open(slot, source, target))
        return partial(self._finish, anchors)

    def _finish(self, anchors: dict[int, int]) -> bool:
        ranges = self._ranges()
        if not all(self.is_running(name) for _, _, name in ranges):
            return False
        moves: dict[str, list[int]] = {}
        try:
            for slot, anchor in anchors.items():
                source, target = _owner(ranges, slot), _owner(ranges, anchor)
                if source != target:
                    self._open(slot, source, target)  # again, in case either has been replaced
                    moves.setdefault(target, []).append(slot)
            for target, slots in moves.items():
                self.lab.reshard(target, slots)
        except (ValueError, redis.RedisError):  # the masters disagree, or can't reach each other
            return False
        return True

    def _open(self, slot: int, source: str, target: str) -> migration.Move:
        lab = self.lab
        ids = lab.id_of(source), lab.id_of(target)
        move = migration.Move(slot, lab.find(source), lab.find(target), *ids)
        migration.run_blocking(migration.open_slot(move), self._send_request)
        return move

    def _move_half(self, move: migration.Move) -> None:
        with self.patient_client(move.source.name) as client:
            keys: Any = client.execute_command("CLUSTER", "GETKEYSINSLOT", move.slot, _KEYS_MAX)
        if keys:
            password = self.lab._password
            options = migration.MigrateOptions(login=[password] if password else [])
            self._send_request(migration.migrate_request(move, options, sorted(keys)[::2]))

    def _send_request(self, request: migration.Request) -> Any:
        return self.lab._send_request(request, migration.MIGRATE_TIMEOUT_SECONDS)

    def _slots_with_keys(self, masters: list[str]) -> list[int]:
        slots: set[int] = set()
        for name in masters:
            with self.patient_client(name) as client:
                slots.update(map(key_slot, islice(client.scan_iter(count=1000), _KEYS_MAX)))
        return sorted(slots)[:_OPEN_SLOTS_MAX]

    def _ranges(self) -> tuple[OwnedRange, ...]:
        """Return the owners of all slots. The newest claim that any node knows wins."""
        claims = sorted(
            (view.epoch, view.name, first, last)
            for member in self.lab.topology().members
            for view in member.sights.values()
            for first, last in view.slots
        )
        return overlay_ranges([(first, last, name) for _, name, first, last in claims])


def _owner(ranges: tuple[OwnedRange, ...], slot: int) -> str:
    return next((name for first, last, name in ranges if first <= slot <= last), "")
