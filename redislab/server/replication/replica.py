"""A master's record of one replica (`SLAVE_STATE_...` in `src/server.h` of Redis 7.0)."""

from __future__ import annotations

from enum import Enum
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from redislab.server.clients.client import Client
    from redislab.server.session import Session


class State(Enum):
    """The sync state of a replica, as seen by its master."""

    NONE = "none"  # has sent REPLCONF, but not PSYNC
    WAIT_START = "wait for an image to be begun"
    WAIT_END = "wait for the image to be made"  # or sent, in a diskless sync
    SENDING = "is sent the image from the disk"
    TRANSMITTED = "has the image and wants no more"
    ONLINE = "online"


# The names of these states in INFO (`replstateToString`).
_INFO_NAMES = {
    State.WAIT_START: "wait_bgsave",
    State.WAIT_END: "wait_bgsave",
    State.SENDING: "send_bulk",
    State.ONLINE: "online",
}


class Replica:
    """A master's record of one replica.

    Attributes:
        announced_host, port: The listening address from REPLCONF; "" and 0 until announced.
        supports_eof: Whether it can read a payload of unknown length (capa eof).
        supports_psync2: Whether it accepts `+CONTINUE` with a new replication ID (capa psync2).
        psync: Whether it used PSYNC rather than the legacy SYNC, and so will send ACKs.
        only_rdb: Whether it wants only the RDB payload (`redis-cli --rdb`).
        excluded: The parts to filter out of the payload: "data", "functions".
        streaming: Whether the stream is sent to it directly instead of being buffered.
        first_offset: The replication offset of the snapshot that it is sent.
        acked: The highest offset that it has acknowledged.
        acked_at: The loop time of its last ACK.
        sync_requested_at: The loop time at which it requested a sync.
        stuck_since: The loop time since which it has not read the payload; None if it keeps up.
    """

    def __init__(self, client: Client) -> None:
        self.client = client
        self.state = State.NONE
        self.announced_host = ""
        self.port = 0
        self.supports_eof = self.supports_psync2 = False
        self.psync = True
        self.only_rdb = False
        self.excluded: frozenset[str] = frozenset()
        self.streaming = False
        self.first_offset = 0
        self.acked = 0
        self.acked_at = self.sync_requested_at = client.node.loop_time()
        self.stuck_since: float | None = None
        self._buffered: list[bytes] = []
        self.buffered_bytes = 0

    @property
    def session(self) -> Session:
        """The replica's connection."""
        session = self.client.session
        assert session is not None, "a replica has a connection"
        return session

    @property
    def host(self) -> str:
        """The replica's announced host, or else the peer address of its connection."""
        announced = self.client.node.environment.canonical_host(self.announced_host)
        return announced or self.client.address.rpartition(":")[0].strip("[]")

    @property
    def address(self) -> str:
        """The replica's host and port as written in the log (`replicationGetSlaveName`)."""
        if not self.port:
            return f"{self.host}:<unknown-replica-port>"
        host = f"[{self.host}]" if ":" in self.host else self.host
        return f"{host}:{self.port}"

    @property
    def info_state(self) -> str:
        """The state name in INFO; empty if INFO omits this replica."""
        return _INFO_NAMES.get(self.state, "")

    @property
    def last_seen_at(self) -> float:
        """The loop time of the replica's last input; it sends newlines while loading."""
        return max(self.acked_at, self.client.last_used)

    def has_address(self, host: str, port: int) -> bool:
        """Return whether the replica listens on this host and port."""
        host = self.client.node.environment.canonical_host(host)
        return self.host.lower() == host.lower() and self.port == port

    @property
    def receives_stream(self) -> bool:
        """Whether the replica gets the stream: its snapshot has started and it is not RDB-only."""
        return not self.only_rdb and self.state is not State.WAIT_START

    def buffer(self, data: bytes) -> None:
        """Buffer a part of the stream until the replica is ready for it."""
        self._buffered.append(data)
        self.buffered_bytes += len(data)

    def copy_buffer_from(self, other: Replica) -> None:
        """Copy another replica's buffered stream."""
        self._buffered = list(other._buffered)
        self.buffered_bytes = other.buffered_bytes

    def drain_buffer(self) -> bytes:
        """Return the buffered stream and clear the buffer."""
        held, self._buffered = b"".join(self._buffered), []
        self.buffered_bytes = 0
        return held

    @property
    def unread_bytes(self) -> int:
        """The number of stream bytes that the replica has not read yet."""
        return self.buffered_bytes + self.session.transport.get_write_buffer_size()

    def lag(self, now: float) -> int:
        """Return the whole seconds since the replica's last input, or 0 if it is not online."""
        return int(now - self.last_seen_at) if self.state is State.ONLINE else 0

    def __repr__(self) -> str:
        return f"<Replica {self.address} {self.state.value} at {self.acked}>"
