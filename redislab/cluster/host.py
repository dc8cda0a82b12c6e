"""The interface through which the cluster logic uses the server that it runs in.

The cluster logic depends only on `ClusterHost`, which `node.py` implements.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Protocol

from redislab.server.host import Host

if TYPE_CHECKING:
    from redislab.server.configuration.config import Config
    from redislab.server.cron import Cron
    from redislab.server.environment import Environment
    from redislab.server.tls import Tls


class ClusterHost(Host, Protocol):
    """The server that hosts a cluster member."""

    @property
    def config(self) -> Config:
        """The node's configuration."""
        ...

    @property
    def environment(self) -> Environment:
        """The services that the outside world provides to the node."""
        ...

    @property
    def asleep(self) -> bool:
        """Whether the node is suspended and processes no input."""
        ...

    @property
    def cron(self) -> Cron:
        """The server cron, which may be paused."""
        ...

    @property
    def defers_messages(self) -> bool:
        """Whether bus messages must wait until the node has loaded its data."""
        ...

    @property
    def is_busy(self) -> bool:
        """Whether a load or slow script is running: pings are answered, but timers do not fire."""
        ...

    @property
    def tls(self) -> Tls:
        """The node's TLS contexts."""
        ...

    def stream_offset(self) -> int:
        """Return the node's replication offset."""
        ...

    def master_silence_ms(self) -> int:
        """Return the milliseconds since the last contact with the master's replication stream."""
        ...

    def follow(self, host: str, port: int) -> None:
        """Start replicating from this master."""
        ...

    def is_replicating(self) -> bool:
        """Return whether the node is replicating from a master."""
        ...

    def stop_replicating(self) -> None:
        """Stop replicating and become a master, keeping the data."""
        ...

    def flush_data(self) -> None:
        """Delete all data."""
        ...

    def pause_writes(self, until_ms: int) -> None:
        """Pause writing clients, at most until the given Unix time in milliseconds."""
        ...

    def unpause_writes(self) -> None:
        """End the pause of writing clients."""
        ...

    def count_keys(self, slot: int) -> int:
        """Return the number of keys in a slot."""
        ...

    def delete_keys(self, slot: int) -> None:
        """Delete all keys in a slot, and propagate the deletions."""
        ...

    def close_shard_channels(self, slot_mask: int) -> None:
        """Unsubscribe all clients from the shard channels in these slots."""
        ...

    def deliver_published(self, channel: bytes, payload: bytes, *, shard: bool) -> None:
        """Deliver a message that was published on another node to local subscribers."""
        ...

    def redirect_blocked_clients(self) -> None:
        """Redirect the clients that are blocked on a key that this node no longer serves."""
        ...

    def save_nodes(self, *, sync: bool) -> None:
        """Write the cluster state to `nodes.conf`; the node exits if that fails."""
        ...
