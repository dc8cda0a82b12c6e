"""The state of stream consumer groups (`streamCG` and related types in `src/stream.h`, 7.0).

A group stores the ID of its last delivered entry and, for each delivered but unacknowledged entry,
its owner, delivery time and delivery count. Each such `Pending` is in two maps ordered by ID: the
group's and its consumer's.
"""

from dataclasses import dataclass, field

from sortedcontainers import SortedDict

from redislab.engine.sizes import string_bytes
from redislab.engine.stream_ids import MIN_ID, StreamId


@dataclass(slots=True, eq=False)
class Consumer:
    """A member of a consumer group.

    Attributes:
        seen_ms: The time of its last request, in milliseconds since the epoch.
        pending: Its unacknowledged entries, as `Pending` by ID, in order.
    """

    name: bytes
    seen_ms: int
    pending: SortedDict = field(default_factory=SortedDict)


@dataclass(slots=True, eq=False)
class Pending:
    """An entry that was delivered but not acknowledged.

    Attributes:
        consumer: The owner; briefly None while XCLAIM FORCE creates the entry.
        delivered_ms: The time of the last delivery.
        delivery_count: The number of deliveries.
    """

    consumer: Consumer | None
    delivered_ms: int
    delivery_count: int = 1


@dataclass(slots=True, eq=False)
class Group:
    """A consumer group.

    Attributes:
        last_id: The ID of the last delivered entry.
        entries_read: The number of stream entries up to that ID, or None if unknown.
        name_bytes: The bytes that Redis would allocate for the consumers' names.
    """

    last_id: StreamId
    entries_read: int | None = None
    consumers: dict[bytes, Consumer] = field(default_factory=dict)
    pending: SortedDict = field(default_factory=SortedDict)
    name_bytes: int = 0

    def add_consumer(self, name: bytes, seen_ms: int) -> Consumer:
        """Add a consumer that is not a member yet."""
        consumer = self.consumers[name] = Consumer(name, seen_ms)
        self.name_bytes += _name_bytes(name)
        return consumer

    def assign(self, entry: StreamId, pending: Pending, consumer: Consumer) -> None:
        """Assign a pending entry to a consumer, removing it from its previous owner."""
        if pending.consumer is not consumer:
            if pending.consumer is not None:
                del pending.consumer.pending[entry]
            pending.consumer = consumer
            consumer.pending[entry] = pending
        self.pending[entry] = pending

    def drop(self, entry: StreamId) -> bool:
        """Remove a pending entry and return whether it existed."""
        pending: Pending | None = self.pending.pop(entry, None)
        if pending is None:
            return False
        if pending.consumer is not None:
            del pending.consumer.pending[entry]
        return True

    def remove_consumer(self, name: bytes) -> int | None:
        """Remove a consumer and its pending entries; return their number, or None if not found."""
        consumer = self.consumers.pop(name, None)
        if consumer is None:
            return None
        self.name_bytes -= _name_bytes(name)
        for entry in consumer.pending:
            del self.pending[entry]
        return len(consumer.pending)

    def copy(self) -> Group:
        """Return an independent copy of the group."""
        twin = Group(self.last_id, self.entries_read)
        for name, consumer in self.consumers.items():
            twin.add_consumer(name, consumer.seen_ms)
        for entry, pending in self.pending.items():
            own = Pending(None, pending.delivered_ms, pending.delivery_count)
            twin.assign(entry, own, twin.consumers[pending.consumer.name])
        return twin


def _name_bytes(name: bytes) -> int:
    """Redis keeps a name twice: in the consumer, and as its key in the group's radix tree."""
    return string_bytes(name) + len(name)


@dataclass(frozen=True, slots=True)
class Counters:
    """A stream's length, entries-added count and boundary IDs, which account for deletions."""

    length: int
    added: int
    first_id: StreamId
    last_id: StreamId
    max_deleted_id: StreamId

    def has_holes_after(self, entry: StreamId) -> bool:
        """Whether something was deleted at an id or after it (`streamRangeHasTombstones`)."""
        deleted = self.max_deleted_id
        return bool(self.length) and MIN_ID != deleted >= self.first_id and entry <= deleted

    def read_up_to(self, entry: StreamId) -> int | None:
        """Return the number of entries ever added up to an ID, or None if it cannot be known.

        Follows `streamEstimateDistanceFromFirstEverEntry`.
        """
        if not self.added:
            return 0
        if (not self.length and entry <= self.last_id) or entry == self.last_id:
            return self.added
        if entry > self.last_id:
            return None
        deleted = self.max_deleted_id
        if deleted == MIN_ID or deleted < self.first_id:
            if entry < self.first_id:
                return self.added - self.length
            if entry == self.first_id:
                return self.added - self.length + 1
        return None

    def lag_of(self, group: Group) -> int | None:
        """Return the number of entries that a group has yet to read, or None if unknown."""
        if not self.added:
            return 0
        read = group.entries_read
        if read is None or self.has_holes_after(group.last_id):
            read = self.read_up_to(group.last_id)
        return None if read is None else self.added - read

    def advance(self, group: Group, entry: StreamId) -> None:
        """Advance a group's last ID to an entry, and update its entries-read count if possible."""
        if entry <= group.last_id:
            return
        if group.entries_read is not None and not self.has_holes_after(entry):
            group.entries_read += 1
        elif self.added:
            group.entries_read = self.read_up_to(entry)
        group.last_id = entry
