"""Measure what `server_retry_timeout` costs when a shard behind a proxy is down for a while."""

from dataclasses import dataclass

from redislab.labs.proxy.ring_lab import RingLab

_WRITES_PER_SECOND = 10
# Between two writes, so that every error comes from a retry of the dead shard.
_KILL_AT_SECONDS = 5.5 / _WRITES_PER_SECOND


@dataclass(frozen=True, slots=True)
class ShardOutage:
    """The cost of one outage.

    Attributes:
        errors: The number of writes that failed.
        idle: The seconds for which the shard was running again, but still ejected.
    """

    errors: int
    idle: float


def shard_outage(retry_timeout_ms: int, seconds: float, *, seed: int = 0) -> ShardOutage:
    """Kill a simulated shard while a client writes to it, and restart it after `seconds`."""
    with RingLab(server_retry_timeout_ms=retry_timeout_ms, seed=seed) as lab:
        shard = lab.owner("test")
        writes = lab.load("set", rate=_WRITES_PER_SECOND, keys=["test"])
        lab.run_for(_KILL_AT_SECONDS)
        lab.kill(shard)
        lab.run_for(seconds)
        writes.stop()
        lab.restart(shard)
        restarted = lab.now
        lab.run_for(retry_timeout_ms / 1000)
        returned = max(event.time for event in lab.events if event.kind == "return")
        return ShardOutage(len(writes.failed), max(0.0, returned - restarted))
