"""Chaos testing: track every copy of every key in `sim`, and record why each copy disappears.

The final state of a run cannot show this: a key that a master drops by mistake is missing after the
next failover, just like one that was not replicated in time. So a copy may disappear only with
evidence about that key, collected when it happens:

- A running server loses a key through a deletion with a known cause (`monitor.py` finds it), or
  through a full resynchronization.
- A restart loses only keys that were written just before the server went down. After a crash, these
  are the keys still in the append-only file's buffer (Redis postpones a write while an fsync runs;
  `flushAppendOnlyFile` in `src/aof.c` of Redis 7.0). After a power failure, they are the keys not
  yet synced. The exception is a server that went down after a full sync but before its new
  append-only file was complete: it restarts from the old file.
- Servers at the same offset of the same replication history have the same keys, whenever each of
  them gets there. All copies of a key have the same value.

The clients of a schedule delete nothing, and their keys do not expire. `losses.py` reads these
records to explain a lost write.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from typing import Literal, NamedTuple

from redislab.chaos.checks import Failure
from redislab.labs.core.lost_writes import UNSYNCED_SECONDS

_MAX_SECONDS_WITHOUT_AOF = 5.0

StreamPosition = tuple[str, int]
"""A replication ID and an offset."""
# The reasons why a copy of a key can disappear from a server.
Cause = Literal[
    "migrated",
    "replicated",
    "claimed",
    "stale claim",
    "resync",
    "power failure",
    "process crash",
    "dropped",
]


class Removal(NamedTuple):
    """The reason why a copy of a key disappeared.

    Attributes:
        cause: The cause; "dropped" means that there is no valid one.
        other: The node that received the key or claimed its slot.
        history: The replication ID of the claimant, or the one adopted in a resync.
    """

    cause: Cause
    other: str = ""
    history: str = ""


class NodeKeys(NamedTuple):
    """The keys and replication state of a server at one moment.

    Attributes:
        name: The server's name.
        process: A number that changes with each start.
        values: Its keys and their values.
        changes: Its change counter, which shows whether the keys must be compared again.
        place: Its replication ID and offset.
        is_replica: Whether it replicates a master.
        is_durable: Whether its append-only file represents this data.
        claim_on: Returns the claim on a key's slot that lets this master delete the key, if any.
        buffered: The number of bytes not yet written to its append-only file.
        clock: Its own clock, in seconds; None while it is paused or stalled.
    """

    name: str
    process: int
    values: Mapping[bytes, object]
    changes: int
    place: StreamPosition
    is_replica: bool
    is_durable: bool
    claim_on: Callable[[bytes], Removal | None]
    buffered: int = 0
    clock: float | None = None


@dataclass(slots=True)
class Copy:
    """One key on one server, from its arrival to its removal.

    Attributes:
        node: The server's name.
        since, until: Seconds of the lab's clock; `until` is infinite while the copy exists.
        uptime: The server's uptime when the copy arrived, or when the server last started.
        master_since: When the server last began to hold it as a master; None if it never did.
        history: The server's replication ID at that time.
        position: The replication stream position just before a client sent the key; None for a copy
            that came from a master or a file, or that entered no stream.
        is_written: Whether a client's SET created it.
        sent_to: The latest copy that MIGRATE made of it, with this server's uptime at that time.
        removal: The reason why it was removed.
    """

    node: str
    since: float
    uptime: float
    until: float = float("inf")
    master_since: float | None = None
    history: str = ""
    position: StreamPosition | None = None
    is_written: bool = False
    sent_to: tuple[Copy, float] | None = None
    removal: Removal | None = None


class History(NamedTuple):
    """The origin of a replication ID.

    Attributes:
        node: The server that created it.
        master_since: When that server became a master; None if it was a replica.
        parent: The server's previous replication ID.
        fork: The parent's offset at which the server was promoted; None if it was not a promotion.
    """

    node: str
    master_since: float | None
    parent: str
    fork: int | None


@dataclass(slots=True)
class ServerRecord:
    """The tracked state of one server.

    Attributes:
        last, seen_at: Its latest observed state, and the lab's time of that observation.
        copies: The keys that it holds.
        digest: An order-independent hash of those keys.
        uptime: The seconds in which it could run its timers. A clock that was set back does not
            count until it has caught up, because Redis times its fsync by the wall clock.
        clock: The latest time that its clock has shown.
        master_since: When it became a master; None for a replica.
        flushed_at: When its append-only file's buffer was last seen empty.
        durable_at: Its uptime when it last had a complete append-only file.
        has_lost_power: Whether it has lost power since it last ran.
    """

    last: NodeKeys
    seen_at: float
    copies: dict[bytes, Copy] = field(default_factory=dict)
    digest: int = 0
    uptime: float = 0.0
    clock: float = float("-inf")
    master_since: float | None = None
    flushed_at: float = 0.0
    durable_at: float = 0.0
    has_lost_power: bool = False


class KeyLossChecker:
    """Tracks the keys of all servers, and reports keys that disappear without a valid cause.

    Args:
        failures: The list to append violations to.

    Attributes:
        records: The record of each server, by name.
        copies: The current and past copies of each key, in order of arrival.
        histories: The origin of each replication ID.
    """

    def __init__(self, failures: list[Failure]) -> None:
        self.failures = failures
        self.records: dict[str, ServerRecord] = {}
        self.copies: dict[bytes, list[Copy]] = {}
        self.histories: dict[str, History] = {}
        self._values: dict[bytes, object] = {}
        self._places: dict[StreamPosition, tuple[str, int, float]] = {}  # server, digest and time
        self._diverged: set[str] = set()

    def power_off(self, name: str) -> None:
        """Record that a server loses what it has not synced to its disk."""
        if name in self.records:
            self.records[name].has_lost_power = True

    def check_servers(
        self, time: float, servers: Iterable[NodeKeys], *, resynced: str = ""
    ) -> None:
        """Compare the servers' current keys with the records, and update the records.

        Args:
            time: The lab's time, in seconds.
            servers: The running servers.
            resynced: The server that has just loaded its master's data, if any.
        """
        for now in servers:
            record = self.records.setdefault(now.name, ServerRecord(now, time))
            last, record.last = record.last, now
            self._track_role(time, record, last)
            mark = (now.process, now.changes, now.place[0], len(now.values))
            is_same = mark == (last.process, last.changes, last.place[0], len(record.copies))
            if now.name == resynced or not is_same:
                self._track_keys(time, record, last, is_resync=now.name == resynced)
            self._track_disk(time, record, last)
            self._compare(time, record, now.place)

    def add(self, time: float, name: str, key: bytes, value: object) -> Copy:
        """Record that a server has a key, and return its copy."""
        record = self.records[name]
        copy = record.copies.get(key)
        if copy is None:
            copy = record.copies[key] = Copy(name, time, record.uptime)
            self.copies.setdefault(key, []).append(copy)
            record.digest ^= hash(key)
        if record.master_since is not None:
            copy.master_since, copy.history = time, record.last.place[0]
        self._check_value(time, name, key, value)
        return copy

    def remove(self, time: float, name: str, key: bytes, removal: Removal) -> None:
        """Record that a server no longer has a key."""
        record = self.records[name]
        copy = record.copies.pop(key, None)
        if copy is not None:
            copy.until, copy.removal = time, removal
            record.digest ^= hash(key)

    def lineage(self, replication_id: str) -> Iterator[tuple[str, History]]:
        """Yield a history and its ancestors, the newest first."""
        while replication_id in self.histories:
            yield replication_id, self.histories[replication_id]
            replication_id = self.histories[replication_id].parent

    def _track_role(self, time: float, record: ServerRecord, last: NodeKeys) -> None:
        """Record when a server became a master, and the origin of a new replication ID."""
        now = record.last
        if now.is_replica:
            record.master_since = None
        elif record.master_since is None:
            record.master_since = time
            for key, copy in record.copies.items():
                if key in now.values:
                    copy.master_since, copy.history = time, now.place[0]
        replication_id, offset = now.place
        if replication_id in self.histories:
            return
        is_promoted = last.is_replica and not now.is_replica and last.process == now.process
        parent = "" if last.place[0] == replication_id else last.place[0]
        self.histories[replication_id] = History(
            now.name, record.master_since, parent, offset if is_promoted else None
        )

    def _track_keys(
        self, time: float, record: ServerRecord, last: NodeKeys, *, is_resync: bool
    ) -> None:
        """Record the keys that a server has gained or lost, and report unexplained losses."""
        now = record.last
        has_restarted = now.process != last.process
        if now.values.keys() != record.copies.keys():
            missing_keys = record.copies.keys() - now.values.keys()
            if has_restarted:
                removals = _lost_in_restart(missing_keys, record, last)
            else:
                cause: Cause = "resync" if is_resync else "dropped"
                removals = dict.fromkeys(missing_keys, Removal(cause, history=now.place[0]))
            if wrong := {key for key, each in removals.items() if each.cause == "dropped"}:
                verb = "restarts without" if has_restarted else "drops"
                self._fail(time, f"{now.name} {verb} {_describe_keys(wrong)}")
            for key, removal in removals.items():
                self.remove(time, now.name, key, removal)
            for key in sorted(now.values.keys() - record.copies.keys()):
                self.add(time, now.name, key, now.values[key])
        if has_restarted or is_resync:
            for key, value in now.values.items():
                self._check_value(time, now.name, key, value)

    def _track_disk(self, time: float, record: ServerRecord, last: NodeKeys) -> None:
        """Update a server's uptime, and the times when its AOF was last flushed and durable."""
        now = record.last
        if now.process != last.process:
            record.has_lost_power, record.clock = False, float("-inf")
            # What the previous process left in the page cache is synced with the next write only.
            for copy in record.copies.values():
                if record.uptime - copy.uptime <= UNSYNCED_SECONDS:
                    copy.uptime = float("inf")
        elif now.clock is not None and last.clock is not None:
            record.uptime += max(0.0, min(now.clock - record.clock, time - record.seen_at))
        if now.clock is not None:
            record.clock = max(record.clock, now.clock)
        record.seen_at = time
        if not now.buffered:
            record.flushed_at = time
        if now.is_durable:
            record.durable_at = record.uptime
        elif record.uptime - record.durable_at > _MAX_SECONDS_WITHOUT_AOF:
            record.durable_at = float("inf")
            self._fail(
                time, f"{now.name} has had no append-only file for {_MAX_SECONDS_WITHOUT_AOF:g} s"
            )

    def _compare(self, time: float, record: ServerRecord, place: StreamPosition) -> None:
        """Check a server's keys against those of the last server at the same stream position."""
        name, (replication_id, offset) = record.last.name, place
        other, digest, when = self._places.setdefault(place, (name, record.digest, time))
        if other == name:  # the offset of a master without a backlog stays where it is
            self._places[place] = (name, record.digest, time)
        elif digest != record.digest and replication_id not in self._diverged:
            self._diverged.add(replication_id)
            other_keys = {
                key
                for key, copies in self.copies.items()
                if any(each.node == other and each.since <= when < each.until for each in copies)
            }
            message = f"{other} and {name} are at offset {offset} of the same history but differ in"
            self._fail(time, f"{message} {_describe_keys(other_keys ^ record.copies.keys())}")

    def _check_value(self, time: float, name: str, key: bytes, value: object) -> None:
        first = self._values.setdefault(key, value)
        if value != first:
            self._fail(time, f"{name} has {value!r} in {key.decode()}, which was set to {first!r}")

    def _fail(self, time: float, message: str) -> None:
        """Record a violated invariant."""
        self.failures.append(Failure(time, message))


def _lost_in_restart(
    missing_keys: set[bytes], record: ServerRecord, last: NodeKeys
) -> dict[bytes, Removal]:
    """Find the cause for each key that a server lacks after a restart."""
    now, copies = record.last, record.copies
    crash = Removal("power failure" if record.has_lost_power else "process crash")
    newest_kept = max((copies[key].since for key in copies.keys() - missing_keys), default=0.0)

    def classify_removal(key: bytes) -> Removal:
        copy = copies[key]
        if not last.is_durable:
            return crash
        # A master receives cluster bus messages while it loads, and may already have lost the slot.
        if not now.is_replica and (claim := now.claim_on(key)) is not None:
            return claim
        if record.has_lost_power:
            was_unsaved = copy.since >= newest_kept
        else:
            was_unsaved = copy.since > record.flushed_at
        is_new = record.uptime - copy.uptime <= UNSYNCED_SECONDS
        return crash if was_unsaved and is_new else Removal("dropped")

    return {key: classify_removal(key) for key in missing_keys}


def _describe_keys(keys: set[bytes]) -> str:
    first = min(keys, default=b"their keys").decode()
    return first if len(keys) <= 1 else f"{first} and {len(keys) - 1} more"
