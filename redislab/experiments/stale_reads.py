"""Experiment: measure the fraction of stale reads from a replica.

A writer writes numbered versions of a few keys to the master at random times, and a reader reads
them from a replica. A read is *stale* if it returns an older version than the latest one that the
master had acknowledged when the read was sent. Both run on the lab's event loop, so the experiment
works the same in every world.

With Poisson writes at `rate` per second and key, and a replica that is `lag` seconds behind, a read
is stale if its key was written in the last `lag` seconds. The probability is 1 - exp(-rate * lag),
which `expected_stale_fraction` computes.
"""

import asyncio
from collections.abc import Callable
from dataclasses import dataclass
from math import exp
from random import Random
from typing import Any, NamedTuple

from redislab.labs.internals import Internals
from redislab.labs.lab import NodeRef
from redislab.labs.replication.lab import ReplicationLab
from redislab.worlds.base import check_rate

WINDOW_SECONDS = 0.25  # the interval between `on_window` calls
RESET_SECONDS = 5.0  # how long a write may take to reach the replica before a run
_POLL_SECONDS = 0.01


class Read(NamedTuple):
    """One GET.

    Attributes:
        key: The key.
        returned: The version that it returned; 0 for none.
        acknowledged: The latest version that had been acknowledged by then; 0 for none.
    """

    key: str
    returned: int
    acknowledged: int


@dataclass(frozen=True, slots=True)
class ReadStats:
    """Stale read statistics for a time interval.

    Attributes:
        seconds: The length of the interval.
        reads: The number of reads.
        stale: The number of stale reads.
        ages: For each stale read, the seconds since a newer value had been acknowledged.
        recent: Whether each read was stale, in order.
        writes: The number of writes acknowledged in the interval.
        example: The last stale read, or else the last read; None without any.
    """

    seconds: float
    reads: int = 0
    stale: int = 0
    ages: tuple[float, ...] = ()
    recent: tuple[bool, ...] = ()
    writes: int = 0
    example: Read | None = None

    @property
    def share(self) -> float:
        """The fraction of reads that were stale, 0 to 1."""
        return self.stale / self.reads if self.reads else 0.0


def expected_stale_fraction(rate: float, lag: float) -> float:
    """Return the expected fraction of stale reads.

    Args:
        rate: Writes per second to each key, at random times.
        lag: The replication lag, in seconds.
    """
    return 1 - exp(-rate * lag)


def stale_reads(
    lab: ReplicationLab,
    *,
    replica: NodeRef | None = None,
    seconds: float = 5.0,
    write_rate: float = 20.0,
    read_rate: float = 400.0,
    keys: int = 10,
    wait: int = 0,
    settle: float = 0.0,
    on_window: Callable[[ReadStats], object] | None = None,
) -> ReadStats:
    """Write to the master, read from a replica, and count the stale reads.

    Args:
        lab: A master and its replicas.
        replica: The replica to read from. None means the first one.
        seconds: How long to read.
        write_rate: Writes per second, spread randomly over time and over the keys.
        read_rate: Reads per second, at a steady rate, of random keys.
        keys: The number of keys.
        wait: If not 0, a write counts as acknowledged once this many replicas have it (WAIT).
        settle: Seconds of writing before the first read. The formula needs at least the lag.
        on_window: Called with the statistics of each `WINDOW_SECONDS` interval as it ends. The last
            call has all the reads that are left.

    Raises:
        redis.RedisError: A node does not respond.
    """
    check_rate(write_rate, "writes")
    check_rate(read_rate, "reads")
    node = lab.replicas[0] if replica is None else lab.find(replica)
    reset_keys(lab, node, keys, RESET_SECONDS + settle)  # a replica that is cut off is read anyway
    experiment = _Experiment(lab.seed, keys, wait, on_window)
    master, reader = _connect(lab, node)
    return lab.run(experiment.run(master, reader, seconds, write_rate, read_rate, settle))


def reset_keys(lab: ReplicationLab, replica: NodeRef, keys: int, timeout: float) -> bool:
    """Delete the experiment's keys, and return whether the replica has caught up with that.

    Writes arrive in order, so nothing older is on its way then, and no earlier delay holds up
    the next write. WAIT can't tell, because any other replica may answer it.

    Args:
        lab: A master and its replicas.
        replica: The replica to wait for.
        keys: The number of keys.
        timeout: How many seconds a write may take to reach the replica.
    """
    writer, reader = _connect(lab, replica)
    marker = _key_name(0)

    async def arrives(value: bytes | None) -> bool:
        loop = asyncio.get_running_loop()
        deadline = loop.time() + timeout
        while await reader.get(marker) != value:
            if loop.time() >= deadline:
                return False
            await asyncio.sleep(_POLL_SECONDS)
        return True

    async def reset() -> bool:
        try:
            await writer.set(marker, 0)  # the DEL of a missing key wouldn't be replicated
            is_connected = await arrives(b"0")
            await writer.delete(*map(_key_name, range(keys)))
            return is_connected and await arrives(None)
        finally:
            await writer.aclose()
            await reader.aclose()

    return lab.run(reset())


def _connect(lab: ReplicationLab, replica: NodeRef) -> list[Any]:
    """Return clients for the master and for a replica."""
    return [Internals(lab).confine(lab.async_client(node)) for node in (lab.master, replica)]


class _Experiment:
    """The state of one stale read experiment: the acknowledged versions and the read results."""

    def __init__(
        self, seed: int, keys: int, wait: int, on_window: Callable[[ReadStats], object] | None
    ) -> None:
        self.random = Random(f"stale reads/{seed}")
        self.keys = keys
        self.wait = wait
        self.on_window = on_window
        # For each key, the acknowledgment time of each version. Version 0 means no value.
        self.acknowledged: list[list[float]] = [[0.0] for _ in range(keys)]
        self.ages: list[float] = []
        self.recent: list[bool] = []
        self.writes = 0
        self.last_reads: dict[bool, Read] = {}  # by whether it was stale
        self.reported = (0, 0, 0)  # the reads, stale reads and writes of the windows so far

    async def run(
        self,
        master: Any,
        replica: Any,
        seconds: float,
        write_rate: float,
        read_rate: float,
        settle: float,
    ) -> ReadStats:
        """Run the writer and the reader, and return the stale read statistics."""
        loop = asyncio.get_running_loop()
        deadline = loop.time() + settle + seconds
        tasks = [asyncio.ensure_future(self._write(master, write_rate, deadline))]
        try:
            await asyncio.sleep(settle)
            self.writes = 0
            tasks.append(asyncio.ensure_future(self._report_windows(loop.time(), deadline)))
            await self._read(replica, read_rate, deadline)
            await asyncio.gather(*tasks)
            self._report_window()
        finally:
            for task in tasks:
                task.cancel()
            await master.aclose()
            await replica.aclose()
        return self._stats_since(0, 0, 0, seconds)

    async def _write(self, master: Any, rate: float, deadline: float) -> None:
        """Write new versions of random keys at random times until the deadline."""
        loop = asyncio.get_running_loop()
        due = loop.time()
        while True:
            due += self.random.expovariate(rate)
            if due >= deadline:
                return
            await asyncio.sleep(max(0.0, due - loop.time()))
            key = self.random.randrange(self.keys)
            version = len(self.acknowledged[key])
            await master.set(_key_name(key), version)
            if self.wait:
                await master.wait(self.wait, 0)
            self.acknowledged[key].append(loop.time())
            self.writes += 1

    async def _read(self, replica: Any, rate: float, deadline: float) -> None:
        """Read random keys at a steady rate until the deadline, and record stale results."""
        loop = asyncio.get_running_loop()
        due = loop.time()
        while due < deadline:
            await asyncio.sleep(max(0.0, due - loop.time()))
            key = self.random.randrange(self.keys)
            ack_times, sent = self.acknowledged[key], loop.time()
            latest = len(ack_times) - 1
            version = int(await replica.get(_key_name(key)) or 0)
            stale = version < latest
            self.recent.append(stale)
            self.last_reads[stale] = Read(_key_name(key), version, latest)
            if stale:
                self.ages.append(sent - ack_times[version + 1])
            due += 1 / rate

    async def _report_windows(self, begun: float, deadline: float) -> None:
        """Report each window as it ends, except the last one, which waits for the last read."""
        loop = asyncio.get_running_loop()
        windows = 0
        while loop.time() < deadline - WINDOW_SECONDS / 2:
            windows += 1
            await asyncio.sleep(max(0.0, begun + windows * WINDOW_SECONDS - loop.time()))
            if loop.time() < deadline - WINDOW_SECONDS / 2:
                self._report_window()

    def _report_window(self) -> None:
        if self.on_window is not None:
            self.on_window(self._stats_since(*self.reported, WINDOW_SECONDS))
        self.reported = len(self.recent), len(self.ages), self.writes

    def _stats_since(self, reads: int, stale: int, writes: int, seconds: float) -> ReadStats:
        """Return the statistics since the counters had the given values."""
        return ReadStats(
            seconds,
            len(self.recent) - reads,
            len(self.ages) - stale,
            tuple(self.ages[stale:]),
            tuple(self.recent[reads:]),
            self.writes - writes,
            self.last_reads[len(self.ages) > stale] if len(self.recent) > reads else None,
        )


def _key_name(key: int) -> str:
    return f"stale:{key}"
