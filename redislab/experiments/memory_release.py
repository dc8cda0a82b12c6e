"""Experiment: measure how much memory a server releases when keys are deleted.

`used_memory` tracks the data, while resident memory tracks the pages that hold it. The allocator
can return a page to the operating system only when nothing on it is in use, so deleting most keys
has a very different effect from deleting all of them.
"""

from dataclasses import dataclass, replace

from redislab.i18n import tr, tr_noop
from redislab.labs.single import SingleLab
from redislab.worlds.programs import server_here

_FILL_SCRIPT = """
for number = 0, ARGV[1] - 1 do
  redis.call("SET", string.format("user:%07d", number), ARGV[2])
end
"""
_DELETE_MOST_SCRIPT = """
for number = 0, ARGV[1] - 1 do
  if number % 10 > 0 then redis.call("DEL", string.format("user:%07d", number)) end
end
"""
_RSS_SAMPLE_WAIT_SECONDS = 0.3  # the server samples its resident memory ten times per second


@dataclass(frozen=True, slots=True)
class MemoryStep:
    """The memory usage of a server after one step of the experiment.

    Attributes:
        after: A description of the step.
        used_mb: `used_memory`, in millions of bytes.
        resident_mb: `used_memory_rss`, in millions of bytes.
        ratio: Resident memory divided by used memory.
    """

    after: str
    used_mb: float
    resident_mb: float
    ratio: float


# Saved results, which `measure_memory_release` returns if there is no real server.
RECORDED_STEPS = (
    MemoryStep(tr_noop("no keys"), 1.0, 12.3, 12.8),
    MemoryStep(tr_noop("100,000 keys"), 19.7, 31.3, 1.6),
    MemoryStep(tr_noop("nine in ten deleted"), 3.0, 31.6, 10.7),
    MemoryStep(tr_noop("all deleted"), 1.1, 18.0, 16.6),
)
"""Saved results from Redis 7.0.15 on Linux, with jemalloc and 100-byte values."""


def measure_memory_release(
    *, keys: int = 100_000, value_bytes: int = 100
) -> tuple[MemoryStep, ...]:
    """Fill a real server, delete 90% of the keys, then all, and return the memory per step.

    Lua scripts write and delete the keys on the server. Returns `RECORDED_STEPS` if no real server
    is installed.
    """
    if server_here() is None:
        return tuple(replace(step, after=tr(step.after)) for step in RECORDED_STEPS)
    with SingleLab("redis", config={"save": ""}) as lab:
        client = lab.client(socket_timeout=60)

        def sample_memory(after: str) -> MemoryStep:
            lab.run_for(_RSS_SAMPLE_WAIT_SECONDS)
            info = client.info("memory")
            used, resident = int(info["used_memory"]), int(info["used_memory_rss"])
            return MemoryStep(
                after, round(used / 1e6, 1), round(resident / 1e6, 1), round(resident / used, 1)
            )

        steps = [sample_memory(tr("no keys"))]
        client.eval(_FILL_SCRIPT, 0, keys, "x" * value_bytes)
        steps.append(sample_memory(tr("{keys:,} keys", keys=keys)))
        client.eval(_DELETE_MOST_SCRIPT, 0, keys)
        steps.append(sample_memory(tr("nine in ten deleted")))
        # Valkey's default is ASYNC.
        client.execute_command("FLUSHALL", "SYNC")  # type: ignore[no-untyped-call]
        steps.append(sample_memory(tr("all deleted")))
    return tuple(steps)
