"""What the cluster's part of a node needs of the rest of it.

The decisions know no node: they are handed a `ClusterHost`, which `node.py` is.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Protocol

from redislab.server.host import Host

if TYPE_CHECKING:
    from redislab.server.configuration.config import Config
    from redislab.server.cron import Cron
    from redislab.server.tls import Tls


class ClusterHost(Host, Protocol):
    """A node that belongs to a cluster."""

    @property
    def config(self) -> Config:
        """Its directives."""
        ...

    @property
    def asleep(self) -> bool:
        """Whether it stands still, and hears nobody."""
        ...

    @property
    def cron(self) -> Cron:
        """Its own periodic work, which may be paused."""
        ...

    @property
    def defers_messages(self) -> bool:
        """Whether messages of other nodes have to wait until its data are loaded."""
        ...

    @property
    def is_busy(self) -> bool:
        """Whether it loads data or runs a slow script: it answers pings, but no timer goes off."""
        ...

    @property
    def tls(self) -> Tls:
        """What its encrypted connections are made with."""
        ...

    def stream_offset(self) -> int:
        """How far it is in the replication stream, in bytes."""
        ...

    def silence_ms(self) -> int:
        """How long it has heard nothing of its master's stream."""
        ...

    def follow(self, host: str, port: int) -> None:
        """Copy the data of this master from now on."""
        ...

    def follows_somebody(self) -> bool:
        """Whether it copies a master's data."""
        ...

    def lead(self) -> None:
        """Keep the data, and copy nobody's any more."""
        ...

    def empty(self) -> None:
        """Delete all data."""
        ...

    def hold_writes(self, until_ms: int) -> None:
        """Let clients wait that want to write, until a time at most."""
        ...

    def let_writes_go(self) -> None:
        """Hold them back no longer."""
        ...

    def count_keys(self, slot: int) -> int:
        """How many keys of a slot it has."""
        ...

    def delete_keys(self, slot: int) -> None:
        """Delete all keys of a slot, and tell replicas."""
        ...

    def leave_channels(self, some: int) -> None:
        """End the subscriptions to the shard channels of these slots."""
        ...

    def take_published(self, channel: bytes, payload: bytes, *, shard: bool) -> None:
        """Hand a message on that was published at another node."""
        ...

    def release_waiting(self) -> None:
        """Send on clients that wait for a key which lies elsewhere now."""
        ...

    def save_nodes(self, *, sync: bool) -> None:
        """Write what is known of the cluster into its file; the node ends if that fails."""
        ...
