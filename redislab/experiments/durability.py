"""Durability experiment: which acknowledged writes survive a process crash or a power failure.

A client increments a counter with sequential INCRs and records when each was acknowledged. Then the
process is killed or, in "sim", the machine loses power. The counter's value after a restart shows
exactly which writes survived. `durability_offsets` reports how far the writes have progressed
meanwhile: to the server's memory, the page cache, or the disk.
"""

import asyncio
import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from posixpath import basename
from random import Random
from typing import Any, Literal, get_args

from redislab.i18n import (
    tr_noop,
)
from redislab.i18n.names import unknown_name
from redislab.labs.core.arguments import WorldName
from redislab.labs.single import SingleLab
from redislab.wire.rdb.faults import RdbError
from redislab.wire.rdb.opcodes import MAGICS
from redislab.wire.rdb.reader import RdbReader
from redislab.wire.resp import bulks
from redislab.worlds.base import check_rate, check_seconds

Fault = Literal["kill -9", "power failure"]

COUNTER_KEY = b"writes"
_INCR_COMMAND = bulks((b"INCRBY", COUNTER_KEY, b"1"))
_OFFSET_SAMPLE_INTERVAL_SECONDS = 0.25
# Every five seconds, the kernel writes back pages that have been dirty for thirty.
_WRITEBACK_SECONDS = 35.0
# `appendfsync everysec`: up to a second, plus the next cron tick, plus the fsync itself.
_EVERYSEC_SECONDS = 1.2
# While an fsync is in progress, Redis postpones the write this long but still acknowledges.
_WRITE_POSTPONE_SECONDS = 2.0


@dataclass(frozen=True, slots=True)
class PersistenceMode:
    """A persistence configuration and its durability guarantee.

    Attributes:
        name: The label for tables.
        config: The redis.conf directives.
        killed: The maximum age of a write that is lost when the process is killed, in seconds.
        unplugged: The maximum age of a write that is lost in a power failure, in seconds.
    """

    name: str
    config: Mapping[str, str]
    killed: float
    unplugged: float

    def max_loss_seconds(self, fault: Fault) -> float:
        """Return the maximum age of a write that the fault may lose; infinity means no bound."""
        return self.killed if fault == "kill -9" else self.unplugged


def persistence_modes(save_seconds: int = 10) -> tuple[PersistenceMode, ...]:
    """Return all persistence modes, from no persistence to an fsync for every write.

    Args:
        save_seconds: The snapshot interval of the RDB mode.
    """

    def aof_mode(policy: str, unplugged: float, killed: float = 0.0) -> PersistenceMode:
        config = {"save": "", "appendonly": "yes", "appendfsync": policy}
        return PersistenceMode(f"AOF, {policy}", config, killed, unplugged)

    # Once a snapshot is due, the next cron tick has to start it, and saving takes time.
    snapshot = save_seconds + 0.5
    return (
        PersistenceMode(
            tr_noop("nothing"), {"save": "", "appendonly": "no"}, float("inf"), float("inf")
        ),
        PersistenceMode(
            "RDB", {"save": f"{save_seconds} 1", "appendonly": "no"}, snapshot, snapshot
        ),
        aof_mode("no", _WRITEBACK_SECONDS),
        aof_mode("everysec", _EVERYSEC_SECONDS, _WRITE_POSTPONE_SECONDS),
        aof_mode("always", 0.0),
    )


@dataclass(frozen=True, slots=True)
class CrashResult:
    """The data loss from one crash.

    Attributes:
        mode: The name of the persistence mode.
        fault: The kind of crash.
        moment: The seconds of writing before the crash.
        acknowledged: The number of writes that the client got a reply to.
        recovered: The value of the counter after the restart.
        lost: The number of acknowledged writes that were lost.
        age: The age of the oldest lost write at the crash, in seconds; 0 if none was lost.
        promised: The maximum `age` that the mode guarantees.
    """

    mode: str
    fault: Fault
    moment: float
    acknowledged: int
    recovered: int
    lost: int
    age: float
    promised: float

    @property
    def within_guarantee(self) -> bool:
        """Whether the loss is within the guarantee of the persistence mode."""
        return self.age <= self.promised


@dataclass(frozen=True, slots=True)
class DurabilityOffsets:
    """The number of the latest write that has reached each level of durability.

    Attributes:
        acknowledged: Acknowledged to the client, so in the server's memory.
        cached: Written to a file, so at least in the page cache.
        stored: Synced to the disk.
    """

    acknowledged: int
    cached: int
    stored: int


def measure_crash_loss(
    mode: PersistenceMode,
    fault: Fault,
    moment: float,
    *,
    world: WorldName = "sim",
    seed: int = 0,
    rate: float = 20.0,
    unsynced_fraction: float | None = None,
    sync_seconds: float | None = None,
    on_sample: Callable[[SingleLab, DurabilityOffsets], object] | None = None,
) -> CrashResult:
    """Write for a while, crash the process or the machine, and count the lost writes.

    Args:
        mode: The persistence mode.
        fault: The kind of crash. A power failure requires "sim".
        moment: The seconds of writing before the crash.
        world: The world to run in.
        seed: The seed for all random choices.
        rate: Writes per second.
        unsynced_fraction: See `Lab.power_off`.
        sync_seconds: In "sim", the duration of an fsync. None means a millisecond.
        on_sample: In "sim", called four times per second with the lab and its durability offsets.

    Raises:
        ValueError: The fault is unknown, or a number is invalid.
        WorldError: A power failure was requested outside "sim".
    """
    with SingleLab(world, seed=seed, config=dict(mode.config)) as lab:
        return crash_and_restart(
            lab,
            mode,
            fault,
            moment,
            rate=rate,
            unsynced_fraction=unsynced_fraction,
            sync_seconds=sync_seconds,
            on_sample=on_sample,
        )


def crash_and_restart(
    lab: SingleLab,
    mode: PersistenceMode,
    fault: Fault,
    moment: float,
    *,
    rate: float = 20.0,
    unsynced_fraction: float | None = None,
    sync_seconds: float | None = None,
    on_sample: Callable[[SingleLab, DurabilityOffsets], object] | None = None,
) -> CrashResult:
    """Do what `measure_crash_loss` does, on a new lab with `mode.config`, and leave it running."""
    if fault not in get_args(Fault):
        raise ValueError(unknown_name("fault", fault, get_args(Fault)))
    check_rate(rate, "writes")
    check_seconds(moment, "moment")
    if sync_seconds is not None:
        lab.disk().sync_seconds = sync_seconds
    times: list[float] = []
    lab.run(_write(lab, times, moment, rate, on_sample), timeout=moment + 60)
    if on_sample is not None:
        on_sample(lab, durability_offsets(lab, len(times)))
    died_at = lab.now
    if fault == "kill -9":
        lab.kill()
    else:
        lab.power_off(unsynced_fraction=unsynced_fraction)
    lab.restart()
    recovered = int(lab.client().get(COUNTER_KEY) or 0)
    if on_sample is not None:
        on_sample(lab, DurabilityOffsets(recovered, recovered, recovered))
    lost = max(0, len(times) - recovered)
    age = died_at - times[recovered] if lost else 0.0
    return CrashResult(
        mode.name, fault, moment, len(times), recovered, lost, age, mode.max_loss_seconds(fault)
    )


async def _write(
    lab: SingleLab,
    times: list[float],
    seconds: float,
    rate: float,
    on_sample: Callable[[SingleLab, DurabilityOffsets], object] | None,
) -> None:
    """Increment the counter at a steady rate, appending each acknowledgment time to `times`."""
    loop = asyncio.get_running_loop()
    client: Any = lab.async_client()
    begun = loop.time()
    sampler = (
        asyncio.ensure_future(_sample_offsets(lab, times, on_sample))
        if on_sample is not None
        else None
    )
    try:
        while (due := len(times) / rate) < seconds:
            await asyncio.sleep(max(0.0, begun + due - loop.time()))
            await client.incr(COUNTER_KEY)
            times.append(lab.now)
        await asyncio.sleep(max(0.0, begun + seconds - loop.time()))
    finally:
        if sampler is not None:
            sampler.cancel()
        await client.aclose()


async def _sample_offsets(
    lab: SingleLab, times: list[float], on_sample: Callable[[SingleLab, DurabilityOffsets], object]
) -> None:
    """Pass the durability offsets to `on_sample` at a fixed interval, until canceled."""
    while True:
        on_sample(lab, durability_offsets(lab, len(times)))
        await asyncio.sleep(_OFFSET_SAMPLE_INTERVAL_SECONDS)


def durability_offsets(lab: SingleLab, acknowledged: int) -> DurabilityOffsets:
    """Return the durability offsets of a lab in "sim", given the acknowledged write count."""
    disk = lab.disk()
    return DurabilityOffsets(
        acknowledged, counter_in_files(disk.files()), counter_in_files(disk.medium())
    )


def counter_in_files(files: Mapping[str, bytes]) -> int:
    """Return the counter value that a server would load from these files.

    That is the value in the AOF base file or in `dump.rdb`, plus one for each write in the
    incremental files. Before Redis 7.0, the base and the increments are a single file.
    """
    manifest = next((data for path, data in files.items() if path.endswith(".manifest")), None)
    by_name = {basename(path): data for path, data in files.items()}
    if manifest is None:
        return _counter_in_file(by_name.get("appendonly.aof") or by_name.get("dump.rdb", b""))
    value = 0
    for name in re.findall(rb"^file (\S+) seq", manifest, re.MULTILINE):
        value += _counter_in_file(by_name.get(name.decode(), b""))
    return value


def _counter_in_file(data: bytes) -> int:
    """Return a file's part of the counter: the RDB value plus one for each appended write.

    A truncated or corrupt RDB counts as 0.
    """
    if not data.startswith(MAGICS):
        return data.count(_INCR_COMMAND)
    found = _CounterFinder()
    try:
        reader = RdbReader(found)
        reader.feed(data)
        reader.finish()
    except RdbError:
        return 0
    return found.value + reader.rest.count(_INCR_COMMAND)


class _CounterFinder:
    """An RDB handler that extracts the counter's value and ignores everything else."""

    def __init__(self) -> None:
        self.value = 0

    def select(self, database: int) -> None:
        """Ignore a database selector."""

    def key(self, key: bytes, kind: int, value: Any, *_: Any, **__: Any) -> None:
        """Store the value if the key is the counter."""
        if key == COUNTER_KEY:
            self.value = int(value)

    def empty(self, key: bytes) -> None:
        """Ignore a key with an empty value."""

    def aux(self, name: bytes, value: bytes) -> None:
        """Ignore an auxiliary field."""

    def resize(self, keys: int, expiring: int) -> None:
        """Ignore a database size hint."""

    def library(self, source: bytes) -> str | None:
        """Ignore a function library."""
        return None


def random_moments(seed: int, count: int, earliest: float, latest: float) -> list[float]:
    """Return `count` times drawn uniformly between `earliest` and `latest`, in seconds."""
    random = Random(f"moments/{seed}")
    return [round(random.uniform(earliest, latest), 3) for _ in range(count)]
