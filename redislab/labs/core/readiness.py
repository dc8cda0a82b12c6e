"""`ReadyLab`: what "ready" means for a lab, and the one way to wait for it.

Each kind of lab defines it in `_is_ready`, as a function of a snapshot. In real time, a snapshot
can look healthy while a connection that it doesn't show is still being set up, so there the nodes
must also pass `_passes_probes`. A simulation sends no probes, because a scenario could not replay
them.
"""

from __future__ import annotations

from abc import abstractmethod
from typing import Any

import redis

from redislab.labs.core.arguments import warn
from redislab.labs.core.streams import StreamProbe
from redislab.labs.core.timing import POLL_SECONDS, TimedLab

READY_SECONDS = 60.0


class ReadyLab(TimedLab):
    """The methods of `Lab` that wait until it is ready."""

    # Changing this changes when a simulated lab's constructor returns, and so every stored history.
    _ready_poll_seconds = POLL_SECONDS

    def wait_until_ready(self, timeout: float = READY_SECONDS) -> None:
        """Run the lab until it is as healthy as a new one. This ends no fault and restarts no node.

        A lab is ready when all of these hold for the nodes that you haven't removed:

        - Every node runs, and every replica receives its master's writes.
        - The Sentinels know each other and all replicas, and agree on the master.
        - Cluster nodes agree on the slots, roles and epochs, and none suspects another.
        - The proxies answer and have no shard ejected, and one of them holds the virtual IP.
        - In real time, each Sentinel also has a working connection to every node.

        Args:
            timeout: Seconds after which to give up, at most 30 days.

        Raises:
            TimeoutError: The lab was not ready in time. The message shows the last snapshot.
        """
        is_simulated = self._world_record.name == "sim"
        streams = StreamProbe()

        def is_ready(now: Any) -> bool:
            try:
                return self._is_ready(now) and (is_simulated or self._passes_probes(streams))
            except (redis.ConnectionError, redis.TimeoutError):
                return False

        every = self._ready_poll_seconds if is_simulated else POLL_SECONDS
        self.wait_until(is_ready, timeout, every=every)

    def _wait_for_start(self, timeout: float = READY_SECONDS) -> None:
        """Wait until a new lab is ready, but only warn if just its probes fail.

        A configuration can break a connection on purpose, as a wrong `replica-announce-port` does.
        """
        try:
            self.wait_until_ready(timeout)
        except TimeoutError:
            if self._world_record.name == "sim" or not self._is_ready(self.snapshot()):
                raise
            warn(f"after {timeout:g} s, some nodes of the lab still can't reach each other")

    def _is_ready(self, now: Any) -> bool:
        """Return whether a snapshot shows a ready lab. A server that has started answers."""
        world = self._world_record
        return all(world.state(name) == "running" for name in world.nodes)

    def _passes_probes(self, streams: StreamProbe) -> bool:
        """Query the nodes for what a snapshot doesn't show."""
        return streams.has_arrived(map(self._observer, self._replicating_servers))

    @property
    def _replicating_servers(self) -> list[str]:
        """The names of the masters and replicas, in a lab that has replication."""
        return []

    @abstractmethod
    def _observer(self, name: str) -> redis.Redis:
        """Return the lab's own client for a node."""
