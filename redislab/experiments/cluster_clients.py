"""Experiment: put redis-py's `RedisCluster` and ioredis through one resharding and one failover.

Both libraries keep their default retry settings, and pause for the same time after each write.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from pathlib import Path

import redis
from redis.exceptions import RedisClusterException

from redislab.cluster.slots import key_slot
from redislab.experiments.external_writer import ExternalWriter
from redislab.labs.cluster.lab import ClusterLab
from redislab.labs.core.arguments import WorldName
from redislab.labs.core.writer import Write

_PAUSE_MS = 50
_NODE_TIMEOUT_MS = 3000
_TIMEOUT_SECONDS = 120.0
# Each client is this many writes away from the first key whose slot moves, and from the last.
_MOVED_AHEAD = range(20, 35)
# Enough writes in a row to have reached every master.
_RECOVERED_WRITES = 20


@dataclass(frozen=True, slots=True)
class ClientImpact:
    """What an application saw through one client library.

    Attributes:
        library: The library's name.
        resharding_errors: The number of writes that failed before the master was killed.
        failover_errors: The number of writes that failed afterward.
        slowest_call: The longest time that one write took, including retries, in seconds.
    """

    library: str
    resharding_errors: int
    failover_errors: int
    slowest_call: float


def compare_clients(script: Path, world: WorldName = "live", seed: int = 0) -> list[ClientImpact]:
    """Move slots and kill a master while both clients write; return redis-py's result first.

    Args:
        script: The path of the ioredis program, `cluster.cjs`.
        world: "live" or "redis", because Node.js needs real sockets.
        seed: The seed of the lab.

    Raises:
        RuntimeError: Node.js or ioredis is missing.
        TimeoutError: The clients did not recover from the failover.
    """
    with ClusterLab(world=world, seed=seed, node_timeout_ms=_NODE_TIMEOUT_MS) as lab:
        python = _RedisPyWriter(lab)
        node = ExternalWriter(lab, script, {"pauseMs": _PAUSE_MS})
        try:
            killed_at = _reshard_and_fail_over(lab, python, node)
        finally:
            node.stop()
    return [
        _summarize(f"redis-py {redis.__version__}", python.writes, killed_at),
        _summarize("ioredis", node.writes, killed_at),
    ]


class _RedisPyWriter:
    """Writes numbered keys with a blocking `RedisCluster`, in the calling thread."""

    name = "redis-py"

    def __init__(self, lab: ClusterLab) -> None:
        self.writes: list[Write] = []
        self._lab = lab
        self._client = lab.client()

    def write_until(self, condition: Callable[[], bool]) -> None:
        """Write until a condition holds, or raise TimeoutError."""
        deadline = self._lab.now + _TIMEOUT_SECONDS
        while not condition():
            if self._lab.now > deadline:
                raise TimeoutError(f"the clients made no progress in {_TIMEOUT_SECONDS:g} s")
            number = len(self.writes)
            write = Write(f"{self.name}:{number}", number, self._lab.now)
            try:
                write.acknowledged = bool(self._client.set(write.key, number))
            except (redis.RedisError, RedisClusterException) as error:
                write.error = f"{type(error).__name__}: {error}"
            write.ended = self._lab.now
            self.writes.append(write)
            self._lab.run_for(_PAUSE_MS / 1000)


def _reshard_and_fail_over(lab: ClusterLab, python: _RedisPyWriter, node: ExternalWriter) -> float:
    """Run both phases, and return the time at which the master was killed."""
    writers: list[_RedisPyWriter | ExternalWriter] = [python, node]

    def succeed(count: int) -> None:
        """Write until each client has `count` new successes in a row."""
        starts = [len(writer.writes) for writer in writers]
        python.write_until(
            lambda: all(
                len(writer.writes) >= start + count
                and all(write.acknowledged for write in writer.writes[-count:])
                for writer, start in zip(writers, starts, strict=True)
            )
        )

    owner = lab.topology().owner
    upcoming = [
        key_slot(f"{writer.name}:{len(writer.writes) + ahead}".encode())
        for writer in writers
        for ahead in _MOVED_AHEAD
    ]
    lab.reshard("redis-2", [slot for slot in upcoming if owner(slot) != "redis-2"])
    succeed(_MOVED_AHEAD.stop)
    killed_at = lab.now
    lab.kill("redis-1")
    succeed(_RECOVERED_WRITES)
    return killed_at


def _summarize(library: str, writes: Sequence[Write], killed_at: float) -> ClientImpact:
    """Count a client's errors in each phase, and find its slowest call."""
    failures = [write.ended or write.sent for write in writes if not write.acknowledged]
    before = sum(ended <= killed_at for ended in failures)
    slowest = max((write.ended or write.sent) - write.sent for write in writes)
    return ClientImpact(library, before, len(failures) - before, slowest)
