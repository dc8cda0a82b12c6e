"""Replication IDs and offsets: which write stream a node's data comes from, and up to where.

A replication ID names a history: the sequence of bytes that one master has sent to its replicas. An
offset counts these bytes. A promoted replica starts a new history but remembers the previous ID and
the offset at which it diverged, so its siblings, which know only that ID, can continue without a
full resynchronization (PSYNC2). Follows `replicationCron`, `shiftReplicationId` and
`masterTryPartialResynchronization` in `src/replication.c` of Redis 7.0.
"""

from dataclasses import dataclass
from random import Random

NO_ID = "0" * 40
# An upper bound on offsets: more than a century of traffic at a gigabyte per second.
OFFSET_MAX = 2**62


def new_id(random: Random) -> str:
    """Return a random replication ID of 40 hexadecimal digits."""
    return f"{random.getrandbits(160):040x}"


@dataclass(slots=True)
class History:
    """A node's replication IDs and offsets.

    Attributes:
        id: The current replication ID.
        offset: The number of bytes of that history that the node has processed.
        second_id: The replication ID before the last promotion; all zeros if none.
        second_offset: The first offset that the node lacks under `second_id`; -1 if none.
    """

    id: str
    offset: int = 0
    second_id: str = NO_ID
    second_offset: int = -1

    def begin_new(self, random: Random) -> None:
        """Generate a new replication ID and clear the secondary one, as the data is unrelated."""
        self.id = new_id(random)
        self.clear_second_id()

    def shift_id(self, random: Random) -> None:
        """Generate a new replication ID on promotion, keeping the old one as the secondary ID.

        `second_offset` is the offset plus one, because it names the first byte of the new history.
        """
        self.second_id, self.second_offset = self.id, self.offset + 1
        self.id = new_id(random)

    def adopt(self, replication_id: str, offset: int) -> None:
        """Take the master's replication ID and offset after a full sync."""
        self.id, self.offset = replication_id, offset
        self.clear_second_id()

    def rename(self, replication_id: str) -> None:
        """Switch to the ID of a newly promoted master, keeping the old one as the secondary ID."""
        self.second_id, self.second_offset = self.id, self.offset + 1
        self.id = replication_id

    def clear_second_id(self) -> None:
        """Clear the secondary replication ID and its offset."""
        self.second_id, self.second_offset = NO_ID, -1

    def psync_refusal_reason(
        self, requested_id: str, requested_offset: int, replica: str
    ) -> str | None:
        """Return the log message that explains why a partial resync is impossible, or None.

        Args:
            requested_id: The replica's replication ID, or "?" if it has none.
            requested_offset: The offset of the next byte that the replica needs.
            replica: The replica's address, for the log.
        """
        requested_id = requested_id.lower() if len(requested_id) == len(NO_ID) else requested_id
        if requested_id == self.id or (
            requested_id == self.second_id and requested_offset <= self.second_offset
        ):
            return None
        if requested_id.startswith("?"):
            return f"Full resync requested by replica {replica}"
        if requested_id == self.second_id:
            reason = (
                f"Requested offset for second ID was {requested_offset}, but I can reply "
                f"up to {self.second_offset}"
            )
        else:
            reason = (
                f"Replication ID mismatch (Replica asked for "
                f"'{requested_id}', my replication IDs are "
                f"'{self.id}' and '{self.second_id}')"
            )
        return f"Partial resynchronization not accepted: {reason}"
