"""`ReadLoad`: clients that read at a steady rate, and each server's count of its requests."""

from collections.abc import Sequence
from contextlib import suppress
from typing import Any

import redis

from redislab.labs.replication.lab import ReplicationLab
from redislab.views.core.recording import Json
from redislab.views.topologies.replication_info import command_counts

READS_PER_SECOND = 63  # nine for each of the seven writes that make 1 kB/s
_BATCH_SECONDS = 0.999  # every batch is an action of the scenario, so they are few
_BACKLOG_SECONDS_MAX = 10.0
_KEY = "key:00000000"  # the first of `write_for`


class ReadLoad:
    """Sends a batch of GETs once a second, and then takes the servers' counters.

    Args:
        lab: A lab in `sim`.
        counted: The latest `counted` of a run that this one continues.

    Attributes:
        counted: The time `at` which the counters were taken, and the `counts` of `command_counts`.
    """

    def __init__(self, lab: ReplicationLab, counted: Any = None) -> None:
        self._lab = lab
        self._clients: dict[str, redis.Redis] = {}
        self.counted: dict[str, Any] = counted or self._count()

    def send_if_due(self, servers: Sequence[str]) -> None:
        """Spread the reads since the last batch evenly over some servers."""
        seconds = self._lab.now - self.counted["at"]
        if seconds < _BATCH_SECONDS:
            return
        reads = READS_PER_SECOND * min(seconds, _BACKLOG_SECONDS_MAX)
        for name in servers:
            if name not in self._clients:
                self._clients[name] = self._lab.client(name)
            pipeline = self._clients[name].pipeline(transaction=False)
            for _ in range(round(reads / len(servers))):
                pipeline.get(_KEY)
            with suppress(redis.RedisError):  # the counters show that it didn't answer them
                pipeline.execute()
        self.counted = self._count()

    def _count(self) -> dict[str, Json]:
        return {"at": round(self._lab.now, 4), "counts": command_counts(self._lab, self._lab.nodes)}
