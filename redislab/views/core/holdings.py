"""`Holdings`, which reads from the servers which of the acknowledged writes each of them has.

A watch adds the result to its frames, and `static/holdings.js` draws it as a lane for each server:

    state |= self._holdings.read(snapshot.nodes, master=snapshot.master_name)

A server holds a write if it has the write's key, so only clients that use each key once are shown.
In `sim` the keys come from the node's memory, which takes no lab time. In real time they are
sampled with KEYS. Someone else's servers are never asked.
"""

import re
from collections.abc import Callable, Container, Hashable, Iterable, Iterator, Sequence
from itertools import batched, compress
from typing import Any, NamedTuple

import redis

from redislab.labs.core.snapshot import NodeSnapshot
from redislab.labs.internals import Internals
from redislab.labs.lab import Lab
from redislab.views.core.audit import has_numbered_keys, writes_of
from redislab.views.core.prompt import owns_its_servers
from redislab.views.core.recording import Json
from redislab.views.core.write_results import AnyWrite

WRITES_MAX = 20_000  # only a client's latest are looked up, which bounds the work for a frame
STRETCHES_MAX = 12  # for each server and client
SAMPLE_SECONDS = 0.5  # between two readings in real time
SAMPLED_KEYS_MAX = 100_000  # KEYS would stall a larger server
TIME_DIGITS = 2

HELD, MISSING, AT_RISK, MIXED = "held", "missing", "at risk", "mixed"
_ACKNOWLEDGED, _HERE, _NOT_ON_MASTER = 1, 2, 4
_KIND_BY_FLAGS = {
    _ACKNOWLEDGED: MISSING,
    _ACKNOWLEDGED | _HERE: HELD,
    _ACKNOWLEDGED | _HERE | _NOT_ON_MASTER: AT_RISK,
}
_SAME_FLAGS = re.compile(b"|".join(re.escape(bytes([each])) + b"+" for each in _KIND_BY_FLAGS))


class Stretch(NamedTuple):
    """Consecutive acknowledged writes of one client that are in the same state on one server.

    Attributes:
        since: When the first of them was sent, in seconds.
        until: When the last of them was acknowledged.
        held: How many of them the server has.
        kind: `HELD`, `MISSING`, `MIXED`, or `AT_RISK` if the server has them and the master
            doesn't, so that its next full sync deletes them.
        client: The client's position among the lab's writers.
    """

    since: float
    until: float
    held: int
    kind: str
    client: int


class _Ledger:
    """A client's latest finished writes, in parallel lists that a frame goes through in C."""

    def __init__(self) -> None:
        self.writes: list[AnyWrite] = []
        self.keys: list[bytes] = []
        self.groups: list[Hashable] = []
        self.acknowledged = bytearray()
        self._finished = 0

    def extend(self, writes: Sequence[AnyWrite], group_of: Callable[[str], Hashable]) -> None:
        for write in writes[self._finished :]:
            if write.ended is None:
                break
            self._finished += 1
            self.writes.append(write)
            self.keys.append(write.key.encode())
            self.groups.append(group_of(write.key))
            self.acknowledged.append(not write.error)
        for each in (self.writes, self.keys, self.groups, self.acknowledged):
            del each[:-WRITES_MAX]


class Holdings:
    """Reads which of a lab's acknowledged writes its servers have.

    Args:
        lab: The lab.
        group_of: With several shards, returns what decides a key's shard, such as its slot. The
            result is cached, so it must never change.
    """

    def __init__(self, lab: Lab, group_of: Callable[[str], Hashable] = lambda _: None) -> None:
        self._lab, self._group_of = lab, group_of
        self._ledgers: dict[str, _Ledger] = {}
        self._sample: tuple[float, object, dict[str, Json]] = (0.0, None, {})

    def read(
        self,
        servers: Iterable[NodeSnapshot],
        master: str = "",
        groups: Container[Hashable] | None = None,
        writers: Iterable[Any] | None = None,
    ) -> dict[str, Json]:
        """Return `{"holdings": {"master": name, "lanes": {server: stretches}}}`, or {} without any.

        A server that doesn't answer has None instead of its stretches. With `groups`, the result
        also has `is_shard`, so that the picture says that it shows only a part of the writes.

        Args:
            servers: Those that get a lane, usually one shard.
            master: The one whose data counts, because the others will copy it; "" for none.
            groups: The results of `group_of` whose writes belong on these servers; None for all.
            writers: The clients, if they aren't the lab's `writers`.
        """
        lab, servers = self._lab, list(servers)
        if len(servers) < 2 or not owns_its_servers(lab):
            return {}
        # The time, and who is asked: a change of roles must not wait for the next sample.
        sampled_at, sampled_of, sample = self._sample
        asked = (master, [(each.name, each.up) for each in servers])
        if lab.world != "sim" and asked == sampled_of and lab.now < sampled_at + SAMPLE_SECONDS:
            return sample
        ledgers = self._update_ledgers(getattr(lab, "writers", ()) if writers is None else writers)
        if not ledgers:
            return {}
        keys = {each.name: self._keys_of(each) for each in servers}
        lanes: dict[str, Any] = {name: None if keys[name] is None else [] for name in keys}
        for client, ledger in enumerate(ledgers):
            for name, found in _stretches(ledger, client, keys, master, groups):
                lanes[name] += map(list, coarsen(found))
        shard: dict[str, Json] = {} if groups is None else {"is_shard": True}
        sample = {"holdings": {"master": master, "lanes": lanes, **shard}}
        self._sample = (lab.now, asked, sample)
        return sample

    def _update_ledgers(self, writers: Iterable[Any]) -> list[_Ledger]:
        ledgers = []
        for writer in writers:
            if (writes := writes_of(writer)) and has_numbered_keys(writer.name, writes):
                ledgers.append(self._ledgers.setdefault(writer.name, _Ledger()))
                ledgers[-1].extend(writes, self._group_of)
        return ledgers

    def _keys_of(self, server: NodeSnapshot) -> Container[bytes] | None:
        """Return a server's keys; None if it doesn't answer."""
        if not server.up:
            return None
        world: Any = self._lab.backend
        if self._lab.world == "sim":
            node = world.running(server.name)
            return None if node is None or node.engine.loading else node.engine.databases[0].values
        if server.keys > SAMPLED_KEYS_MAX:
            return None
        client: Any = Internals(self._lab).observer.client(server.name)
        try:
            return set(client.execute_command("KEYS", "*", NEVER_DECODE=True))
        except redis.RedisError:
            return None


def coarsen(stretches: Sequence[Stretch]) -> Iterator[Stretch]:
    """Merge neighbors until at most `STRETCHES_MAX` are left, keeping the count of held writes."""
    size = -(-len(stretches) // STRETCHES_MAX) or 1
    for part in batched(stretches, size, strict=False):
        kind = part[0].kind if len({each.kind for each in part}) == 1 else MIXED
        yield part[0]._replace(until=part[-1].until, held=sum(x.held for x in part), kind=kind)


def _stretches(
    ledger: _Ledger,
    client: int,
    keys_by_server: dict[str, Container[bytes] | None],
    master: str,
    groups: Container[Hashable] | None,
) -> Iterator[tuple[str, list[Stretch]]]:
    """Yield each answering server with its stretches of one client's writes."""
    writes, keys, acknowledged = ledger.writes, ledger.keys, bytes(ledger.acknowledged)
    if groups is not None:
        is_shown = bytes(map(groups.__contains__, ledger.groups))
        writes, keys = list(compress(writes, is_shown)), list(compress(keys, is_shown))
        acknowledged = bytes(compress(acknowledged, is_shown))
    # A byte of flags for each write, in one integer, so that no loop in Python visits the writes.
    wanted = int.from_bytes(acknowledged)
    held = {
        name: wanted & int.from_bytes(bytes(map(stored.__contains__, keys)))
        for name, stored in keys_by_server.items()
        if stored is not None
    }
    for name, here in held.items():
        at_risk = here & ~held.get(master, here)
        flags = (wanted | here * _HERE | at_risk * _NOT_ON_MASTER).to_bytes(len(keys))
        found = []
        for match in _SAME_FLAGS.finditer(flags):
            first, last = writes[match.start()], writes[match.end() - 1]
            since, until = round(first.sent, TIME_DIGITS), round(last.ended or 0.0, TIME_DIGITS)
            kind = _KIND_BY_FLAGS[flags[match.start()]]
            found.append(Stretch(since, until, len(match[0]) * (kind != MISSING), kind, client))
        yield name, found
