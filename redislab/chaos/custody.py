"""Which server has which key, from step to step in `sim`: no key may vanish without a cause.

The end of a run cannot tell this. A key that a master drops by mistake is missing at the next
failover, just like one that was not replicated in time. So each key is followed as it goes:

- A master keeps its keys, except for those of a slot that it gives away or has lost.
- A server that starts again has the keys that it had, except for those of a slot that it has lost
  while loading. After a power failure, the newest may be missing. If it ended between a full sync
  and its new append-only file, it is back at the old one. What still waited in the file's buffer is
  gone as well: a write is put off while an fsync runs (`flushAppendOnlyFile` in `src/aof.c` of
  Redis 7.0).
- Two servers at the same offset of the same replication history have the same keys.

The clients of a schedule delete nothing, and their keys do not expire.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from collections.abc import Set as AbstractSet
from dataclasses import dataclass, field
from functools import partial
from typing import Any, NamedTuple

from redislab.chaos.checks import Failure
from redislab.cluster.node import ClusterNode
from redislab.cluster.slots import key_slot
from redislab.server.node import Node
from redislab.server.persistence.appendfile import State


class Holding(NamedTuple):
    """The data of a server at one moment.

    Attributes:
        name: which server.
        process: a number that changes with each start.
        keys: those that it has.
        changes: its count of changes, which tells whether the keys need another look.
        place: its replication ID and offset.
        is_replica: whether it takes its data from a master.
        is_durable: whether its append-only file stands for these data.
        answers_for: whether a key is one that it must keep as a master.
        buffered: bytes that it has yet to write to its append-only file.
    """

    name: str
    process: int
    keys: AbstractSet[bytes]
    changes: int
    place: tuple[str, int]
    is_replica: bool
    is_durable: bool
    answers_for: Callable[[bytes], bool]
    buffered: int = 0


def holdings(lab: Any) -> Iterator[Holding]:
    """The data of each server of a lab in `sim` that runs and has read its files."""
    for name in lab.nodes:
        node = lab.place.running(name)
        if not isinstance(node, Node) or not node.config.appendonly:
            continue
        if node.persistence.loading.running:
            continue
        history = node.replication.history
        yield Holding(
            name,
            node.environment.process_id,
            node.engine.databases[0].values.keys(),
            node.engine.dirty,
            (history.id, history.offset),
            node.replication.is_replica,
            node.persistence.aof.state is State.ON,
            partial(_answers_for, node),
            node.persistence.aof.buffered,
        )


def _answers_for(node: Node, key: bytes) -> bool:
    if not isinstance(node, ClusterNode):
        return True
    cluster, slot = node.cluster, key_slot(key)
    return cluster.owners[slot] is cluster.myself and slot not in cluster.migrating


@dataclass(slots=True)
class _Account:
    """What is remembered of one server."""

    last: Holding
    keys: set[bytes] = field(default_factory=set)
    came: dict[bytes, float] = field(default_factory=dict)
    went: dict[bytes, list[tuple[float, float]]] = field(default_factory=dict)  # from, until
    written_at: float = 0.0  # when its buffer was last seen empty
    has_lost_power: bool = False


class Custody:
    """Follows the keys of all servers.

    Args:
        failures: the list to which it adds what is wrong.
    """

    def __init__(self, failures: list[Failure]) -> None:
        self.failures = failures
        self._accounts: dict[str, _Account] = {}
        self._diverged: set[str] = set()

    def power_off(self, name: str) -> None:
        """A node loses what it has not synced to its disk."""
        if name in self._accounts:
            self._accounts[name].has_lost_power = True

    def look(self, time: float, seen: Iterable[Holding]) -> None:
        """The servers as they are at a time of the lab's clock, in seconds."""
        first: dict[tuple[str, int], tuple[str, bool]] = {}
        for now in seen:
            has_changed = self._follow(time, now)
            if not now.buffered:
                self._accounts[now.name].written_at = time
            other, other_has_changed = first.setdefault(now.place, (now.name, has_changed))
            if other != now.name:
                self._compare(time, other, now, whole=has_changed or other_has_changed)

    def dropped(self, name: str, key: str, *, before: float) -> bool:
        """Whether a server has had a key, and did not have it any more just before a moment."""
        account, word = self._accounts[name], key.encode()
        if account.came.get(word, before) < before:
            return False
        ends = [until for since, until in account.went.get(word, ()) if since < before]
        return bool(ends) and ends[-1] < before

    def went(self, name: str, key: str) -> float | None:
        """When a server was last seen to lose a key; None if it never was."""
        spans = self._accounts[name].went.get(key.encode())
        return spans[-1][1] if spans else None

    def _follow(self, time: float, now: Holding) -> bool:
        """Book what has come and gone; tell whether there can be any such thing."""
        account = self._accounts.get(now.name)
        if account is None:
            account = self._accounts[now.name] = _Account(now)
        last, account.last = account.last, now
        mark = (now.process, now.changes, now.place[0], len(now.keys))
        if mark == (last.process, last.changes, last.place[0], len(account.keys)):
            return False
        keys = set(now.keys)
        fresh = keys - account.keys
        if len(keys) - len(fresh) < len(account.keys):
            gone = account.keys - keys
            if wrong := _without_cause(gone, last, account):
                how = "drops" if now.process == last.process else "starts again without"
                self.failures.append(Failure(time, f"{now.name} {how} {_some(wrong)}"))
            for key in gone:
                account.went.setdefault(key, []).append((account.came.pop(key), time))
        account.keys = keys
        account.came.update(dict.fromkeys(fresh, time))
        account.has_lost_power &= now.process == last.process
        return True

    def _compare(self, time: float, other: str, now: Holding, *, whole: bool) -> None:
        history, offset = now.place
        one, two = self._accounts[other].keys, self._accounts[now.name].keys
        if (one != two if whole else len(one) != len(two)) and history not in self._diverged:
            self._diverged.add(history)
            told = f"{other} and {now.name} are at offset {offset} of one history, but differ in"
            self.failures.append(Failure(time, f"{told} {_some(one ^ two)}"))


def _without_cause(gone: set[bytes], last: Holding, account: _Account) -> set[bytes]:
    """Those of the keys that are gone since the last look which the server should still have."""
    now = account.last
    if now.process == last.process:
        if last.is_replica or now.is_replica:
            return set()
        return set(filter(now.answers_for, gone))
    if not last.is_durable:
        return set()
    kept = account.keys - gone
    if not now.is_replica:  # it hears the bus while it loads, and may have lost slots already
        gone = {key for key in gone if now.answers_for(key) or not last.answers_for(key)}
    if not account.has_lost_power:
        return {key for key in gone if account.came[key] <= account.written_at}
    newest_kept = max((account.came[key] for key in kept), default=0.0)
    return {key for key in gone if account.came[key] < newest_kept}


def _some(keys: set[bytes]) -> str:
    first = min(keys).decode()
    return first if len(keys) == 1 else f"{first} and {len(keys) - 1} more"
