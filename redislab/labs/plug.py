"""Durability experiment: which acknowledged writes survive a process crash or a power failure.

A client increments a counter with sequential INCRs and records when each was acknowledged. Then the
process is killed or, in "sim", the machine loses power. The counter's value after a restart shows
exactly which writes survived. `durability_offsets` reports how far the writes have progressed
meanwhile: to the server's memory, the page cache, or the disk.
"""

from __future__ import annotations

import asyncio
import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from posixpath import basename
from random import Random
from typing import Any, Literal, get_args

from redislab.labs.arguments import WorldName
from redislab.labs.single import SingleLab
from redislab.wire.rdb.faults import RdbError
from redislab.wire.rdb.opcodes import MAGICS
from redislab.wire.rdb.reader import RdbReader
from redislab.wire.resp import bulks
from redislab.worlds.base import check_rate, check_span

Fault = Literal["kill -9", "power failure"]

COUNTER = b"writes"
_ONE = bulks((b"INCRBY", COUNTER, b"1"))
_LOOK_SECONDS = 0.25
# Every five seconds, the kernel writes back pages that have been dirty for thirty.
_KERNEL_SECONDS = 35.0
# `appendfsync everysec`: up to a second, plus the next cron tick, plus the fsync itself.
_EVERYSEC_SECONDS = 1.2
# While an fsync is in progress, Redis postpones the write this long but still acknowledges.
_POSTPONED_SECONDS = 2.0


@dataclass(frozen=True, slots=True)
class Mode:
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

    def promise(self, fault: Fault) -> float:
        """Return the maximum age of a write that the fault may lose; infinity means no bound."""
        return self.killed if fault == "kill -9" else self.unplugged


def modes(save_seconds: int = 10) -> tuple[Mode, ...]:
    """Return all persistence modes, from no persistence to an fsync for every write.

    Args:
        save_seconds: The snapshot interval of the RDB mode.
    """

    def appending(policy: str, unplugged: float, killed: float = 0.0) -> Mode:
        config = {"save": "", "appendonly": "yes", "appendfsync": policy}
        return Mode(f"AOF, {policy}", config, killed, unplugged)

    # Once a snapshot is due, the next cron tick has to start it, and saving takes time.
    snapshot = save_seconds + 0.5
    return (
        Mode("nothing", {"save": "", "appendonly": "no"}, float("inf"), float("inf")),
        Mode("RDB", {"save": f"{save_seconds} 1", "appendonly": "no"}, snapshot, snapshot),
        appending("no", _KERNEL_SECONDS),
        appending("everysec", _EVERYSEC_SECONDS, _POSTPONED_SECONDS),
        appending("always", 0.0),
    )


@dataclass(frozen=True, slots=True)
class Plug:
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
    def kept_promise(self) -> bool:
        """Whether the loss is within the guarantee of the persistence mode."""
        return self.age <= self.promised


@dataclass(frozen=True, slots=True)
class Whereabouts:
    """The number of the latest write that has reached each level of durability.

    Attributes:
        acknowledged: Acknowledged to the client, so in the server's memory.
        cached: Written to a file, so at least in the page cache.
        stored: Synced to the disk.
    """

    acknowledged: int
    cached: int
    stored: int


def pull_the_plug(
    mode: Mode,
    fault: Fault,
    moment: float,
    *,
    world: WorldName = "sim",
    seed: int = 0,
    rate: float = 20.0,
    kept: float | None = None,
    sync_seconds: float | None = None,
    on_look: Callable[[SingleLab, Whereabouts], object] | None = None,
) -> Plug:
    """Write for a while, crash the process or the machine, and count the lost writes.

    Args:
        mode: The persistence mode.
        fault: The kind of crash. A power failure requires "sim".
        moment: The seconds of writing before the crash.
        world: The world to run in.
        seed: The seed for all random choices.
        rate: Writes per second.
        kept: See `Lab.power_off`.
        sync_seconds: In "sim", the duration of an fsync. None means a millisecond.
        on_look: In "sim", called four times per second with the lab and its durability offsets.

    Raises:
        ValueError: The fault is unknown, or a number is invalid.
        WorldError: A power failure was requested outside "sim".
    """
    if fault not in get_args(Fault):
        raise ValueError(f"there are the faults {', '.join(get_args(Fault))}, not {fault!r}")
    check_rate(rate, "writes")
    check_span(moment, "moment")
    with SingleLab(world, seed=seed, config=dict(mode.config)) as lab:
        if sync_seconds is not None:
            lab.disk().sync_seconds = sync_seconds
        times: list[float] = []
        lab.run(_write(lab, times, moment, rate, on_look), timeout=moment + 60)
        if on_look is not None:
            on_look(lab, where_writes_are(lab, len(times)))
        died_at = lab.now
        if fault == "kill -9":
            lab.kill()
        else:
            lab.power_off(kept=kept)
        lab.restart()
        recovered = int(lab.client().get(COUNTER) or 0)
        if on_look is not None:
            on_look(lab, Whereabouts(recovered, recovered, recovered))
    lost = max(0, len(times) - recovered)
    age = died_at - times[recovered] if lost else 0.0
    return Plug(mode.name, fault, moment, len(times), recovered, lost, age, mode.promise(fault))


async def _write(
    lab: SingleLab,
    times: list[float],
    seconds: float,
    rate: float,
    on_look: Callable[[SingleLab, Whereabouts], object] | None,
) -> None:
    """Increment the counter at a steady rate, appending each acknowledgment time to `times`."""
    loop = asyncio.get_running_loop()
    client: Any = lab.async_client()
    begun = loop.time()
    look = asyncio.ensure_future(_look(lab, times, on_look)) if on_look is not None else None
    try:
        while (due := len(times) / rate) < seconds:
            await asyncio.sleep(max(0.0, begun + due - loop.time()))
            await client.incr(COUNTER)
            times.append(lab.now)
        await asyncio.sleep(max(0.0, begun + seconds - loop.time()))
    finally:
        if look is not None:
            look.cancel()
        await client.aclose()


async def _look(
    lab: SingleLab, times: list[float], on_look: Callable[[SingleLab, Whereabouts], object]
) -> None:
    while True:
        on_look(lab, where_writes_are(lab, len(times)))
        await asyncio.sleep(_LOOK_SECONDS)


def where_writes_are(lab: SingleLab, acknowledged: int) -> Whereabouts:
    """Return the durability offsets of a lab in "sim", given the acknowledged write count."""
    disk = lab.disk()
    return Whereabouts(acknowledged, counted(disk.files()), counted(disk.medium()))


def counted(files: Mapping[str, bytes]) -> int:
    """Return the counter value that a server would load from these files.

    That is the value in the AOF base file or in `dump.rdb`, plus one for each write in the
    incremental files. Before Redis 7.0, the base and the increments are a single file.
    """
    manifest = next((data for path, data in files.items() if path.endswith(".manifest")), None)
    by_name = {basename(path): data for path, data in files.items()}
    if manifest is None:
        return _in_file(by_name.get("appendonly.aof") or by_name.get("dump.rdb", b""))
    value = 0
    for name in re.findall(rb"^file (\S+) seq", manifest, re.MULTILINE):
        value += _in_file(by_name.get(name.decode(), b""))
    return value


def _in_file(data: bytes) -> int:
    """Return a file's part of the counter: the RDB value plus one for each appended write.

    A truncated or corrupt RDB counts as 0.
    """
    if not data.startswith(MAGICS):
        return data.count(_ONE)
    found = _Counter()
    try:
        reader = RdbReader(found)
        reader.feed(data)
        reader.finish()
    except RdbError:
        return 0
    return found.value + reader.rest.count(_ONE)


class _Counter:
    """An RDB handler that extracts the counter's value and ignores everything else."""

    def __init__(self) -> None:
        self.value = 0

    def select(self, database: int) -> None:
        """Ignore a database selector."""

    def key(self, key: bytes, kind: int, value: Any, *_: Any, **__: Any) -> None:
        """Store the value if the key is the counter."""
        if key == COUNTER:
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
