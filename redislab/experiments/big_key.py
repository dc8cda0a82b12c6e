"""Experiment: measure how long MIGRATE of a large key blocks both servers.

MIGRATE serializes a key, sends it, waits until the target has restored it, and deletes it. Neither
server runs other commands during its part of that work, so their clients wait (`migrateCommand` in
`src/cluster.c` of Redis 7.0). One client pings each server continuously and reports its worst
latency.
"""

import threading
import time
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from itertools import batched
from typing import Any, Literal, Self

import redis

from redislab.labs.core.arguments import WorldName
from redislab.labs.single import SingleLab

ValueType = Literal["list", "sorted set"]

BIG_KEY_NAME = "big"
ELEMENT_BYTES = 20
_ELEMENTS_PER_COMMAND = 10_000
_TIMEOUT_SECONDS = 60
_PING_INTERVAL_SECONDS = 0.001
# How long the latency probes run before and after a migration.
_SETTLE_SECONDS = 0.05


@dataclass(frozen=True, slots=True)
class MigrationStall:
    """The timings of one key migration, in seconds.

    Attributes:
        world: The world that the servers ran in.
        kind: The type of the value.
        elements: The number of elements, 20 bytes each.
        payload: The serialized size of the key, in bytes.
        took: The duration of MIGRATE.
        source: The worst client latency on the source server.
        target: The worst client latency on the target server.
    """

    world: WorldName
    kind: ValueType
    elements: int
    payload: int
    took: float
    source: float
    target: float


class ServerPair:
    """Two servers between which a large key is migrated.

    Args:
        world: "live" or "redis". In "sim", commands take no time.
        options: Additional arguments for `SingleLab`, such as `own_process=True`.

    Attributes:
        world: The world that runs the servers: "live" or "redis".

    Raises:
        ValueError: The world is "sim".
    """

    def __init__(self, world: WorldName = "redis", **options: Any) -> None:
        if world == "sim":
            raise ValueError("commands take no time in 'sim': measure in 'live' or 'redis'")
        self.world = world
        self._labs: list[SingleLab] = []
        try:
            for _ in range(2):
                self._labs.append(SingleLab(world, relayed=False, **options))
        except BaseException:
            self.close()
            raise

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()

    def close(self) -> None:
        """Stop both servers."""
        for lab in self._labs:
            lab.close()

    def move(self, kind: ValueType, elements: int, *, times: int = 1) -> MigrationStall:
        """Create a large key, migrate it, and measure the client latency on both servers.

        Args:
            kind: The type of the value.
            elements: The number of elements, at least 1.
            times: The number of migrations, back and forth, to filter out noise from other
                processes. The run with the median latency on the source is returned.
        """
        runs = self.move_in_turn(kind, [elements], times=times)
        return sorted(runs, key=lambda run: run.source)[times // 2]

    def move_in_turn(
        self, kind: ValueType, sizes: Iterable[int], *, times: int
    ) -> list[MigrationStall]:
        """Create one key of each size, and return the timings of all their migrations.

        The keys take turns, and each goes back and forth, so it is filled only once.
        """
        source, target = self._labs
        client: Any = source.client(socket_timeout=_TIMEOUT_SECONDS)
        keys = {size: f"{BIG_KEY_NAME}:{size}" for size in sizes}
        for size, key in keys.items():
            for words in _fill_commands(kind, key, size):
                client.execute_command(*words)
        payloads = {size: len(client.dump(key)) for size, key in keys.items()}
        runs = []
        for _ in range(times):
            for size, key in keys.items():
                timings = _time_migration(source, target, key)
                runs.append(MigrationStall(self.world, kind, size, payloads[size], *timings))
            source, target = target, source
        source.client(socket_timeout=_TIMEOUT_SECONDS).unlink(*keys.values())
        return runs


def _time_migration(
    source_lab: SingleLab, target_lab: SingleLab, key: str
) -> tuple[float, float, float]:
    """Return the duration of MIGRATE and the worst source and target latencies, in seconds."""
    client = source_lab.client(socket_timeout=_TIMEOUT_SECONDS)
    with _LatencyProbe(source_lab) as source, _LatencyProbe(target_lab) as target:
        time.sleep(_SETTLE_SECONDS)
        source.worst = target.worst = 0.0
        began = time.perf_counter()
        client.migrate(target_lab.node.host, target_lab.node.port, key, 0, _TIMEOUT_SECONDS * 1000)
        took = time.perf_counter() - began
        time.sleep(_SETTLE_SECONDS)
    return took, source.worst, target.worst


def _fill_commands(kind: ValueType, key: str, elements: int) -> Iterator[list[Any]]:
    """Yield the commands that create the key."""
    for numbers in batched(range(elements), _ELEMENTS_PER_COMMAND, strict=False):
        names = [f"{number:0{ELEMENT_BYTES}d}" for number in numbers]
        if kind == "list":
            yield ["RPUSH", key, *names]
        else:
            scored = [word for pair in zip(numbers, names, strict=True) for word in pair]
            yield ["ZADD", key, *scored]


class _LatencyProbe:
    """A background thread that sends PING about 1,000 times per second.

    Attributes:
        worst: The highest latency so far, in seconds.
    """

    def __init__(self, lab: SingleLab) -> None:
        self.worst = 0.0
        self._client = redis.Redis(lab.node.host, lab.node.port, socket_timeout=_TIMEOUT_SECONDS)
        self._stopped = threading.Event()
        self._thread = threading.Thread(target=self._ping_loop, daemon=True)

    def __enter__(self) -> Self:
        self._thread.start()
        return self

    def __exit__(self, *exception: object) -> None:
        self._stopped.set()
        self._thread.join(_TIMEOUT_SECONDS)
        self._client.close()

    def _ping_loop(self) -> None:
        while not self._stopped.wait(_PING_INTERVAL_SECONDS):
            began = time.perf_counter()
            self._client.ping()
            self.worst = max(self.worst, time.perf_counter() - began)
