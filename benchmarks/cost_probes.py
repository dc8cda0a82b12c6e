"""The commands that `benchmarks.costs` times, and how it times them on any server."""

from collections.abc import Callable
from dataclasses import dataclass
from functools import lru_cache
from typing import Any, Literal

from redislab.wire.resp import bulks

BATCH = 500  # elements per command, where a probe takes many commands
VALUE = b"v" * 16
BYTES_PER_UNIT = 10  # a string of size n has this many times n bytes


@dataclass(frozen=True)
class Probe:
    """One command on one kind of data.

    Attributes:
        name: The rate that the probe calibrates, or a label if it only checks the model.
        data: What the server holds: a type for the key "big", or "keys" for many small keys.
        command: The command line; empty for the expire cycle.
        timed: What is timed: one call, the calls that fill the key, calls that name every key, a
            full iteration, or the expiry of all keys. Each handles every element once, because
            repeating a few would measure the CPU's cache.
        changes_data: Whether the data must be loaded again afterward.
    """

    name: str
    data: str
    command: str
    timed: Literal["call", "filling", "every key", "iteration", "expiry"] = "call"
    changes_data: bool = False


FITTED = (
    Probe("lookup", "keys", "EXISTS", "every key"),
    Probe("keys_skip", "keys", "KEYS other:*"),
    Probe("keys_return", "keys", "KEYS *"),
    Probe("scan", "keys", "SCAN", "iteration"),
    Probe("flush", "keys", "FLUSHALL SYNC", changes_data=True),
    Probe("expire", "expiring", "", "expiry", changes_data=True),
    Probe("hash_read", "hash", "HGETALL big"),
    Probe("hash_scan", "hash", "HSCAN big", "iteration"),
    Probe("hash_write", "hash", "HSET", "filling"),
    Probe("hash_free", "hash", "DEL big", changes_data=True),
    Probe("set_read", "set", "SMEMBERS big"),
    Probe("set_combine", "set", "SUNIONSTORE result big", changes_data=True),
    Probe("set_scan", "set", "SSCAN big", "iteration"),
    Probe("set_write", "set", "SADD", "filling"),
    Probe("set_free", "set", "DEL big", changes_data=True),
    Probe("zset_read", "zset", "ZRANGE big 0 -1"),
    Probe("zset_combine", "zset", "ZUNIONSTORE result 1 big", changes_data=True),
    Probe("zset_scan", "zset", "ZSCAN big", "iteration"),
    Probe("zset_write", "zset", "ZADD", "filling"),
    Probe("zset_free", "zset", "DEL big", changes_data=True),
    Probe("list_read", "list", "LRANGE big 0 -1"),
    Probe("list_search", "list", "LPOS big missing"),
    Probe("sort", "list", "SORT_RO big ALPHA"),
    Probe("list_write", "list", "RPUSH", "filling"),
    Probe("list_free", "list", "DEL big", changes_data=True),
    Probe("string_read", "string", "GET big"),
    Probe("string_count", "string", "BITCOUNT big"),
)
"""The probes that the rates come from, one for each rate."""

UNFITTED = (
    Probe("HKEYS", "hash", "HKEYS big"),
    Probe("HVALS", "hash", "HVALS big"),
    Probe("COPY of a hash", "hash", "COPY big result", changes_data=True),
    Probe("SET over a hash", "hash", "SET big small", changes_data=True),
    Probe("FLUSHDB with a set", "set", "FLUSHDB SYNC", changes_data=True),
    Probe("SDIFFSTORE", "set", "SDIFFSTORE result big missing", changes_data=True),
    Probe("ZRANGEBYSCORE", "zset", "ZRANGEBYSCORE big -inf +inf"),
    Probe("ZREMRANGEBYRANK", "zset", "ZREMRANGEBYRANK big 1 -1", changes_data=True),
    Probe("LREM", "list", "LREM big 0 missing"),
    Probe("KEYS with some matches", "keys", "KEYS element:1*"),
)
"""Commands that no rate comes from, which the model has to predict from related ones."""


def load(client: Any, data: str, size: int) -> None:
    """Replace a server's content with `size` elements or keys of one kind."""
    client.execute_command("FLUSHALL", "SYNC")
    connection = client.connection_pool.get_connection()
    try:
        requests = _requests(data, size)
        connection.send_packed_command([b"".join(requests)])
        for _ in requests:
            connection.read_response()
    finally:
        client.connection_pool.release(connection)


def command_microseconds(client: Any, line: str, *, cap_by_cpu: bool = False) -> float:
    """Run a command, and return its duration according to INFO commandstats.

    With `cap_by_cpu`, return the server's CPU time around the command if that is less, as it is
    when another process interrupted the server.
    """
    words = line.split()
    client.config_resetstat()
    with client.pipeline(transaction=True) as pipeline:
        before, _, after = pipeline.info("cpu").execute_command(*words).info("cpu").execute()
    duration = float(client.info("commandstats")[f"cmdstat_{words[0].lower()}"]["usec"])
    return min(duration, _cpu_microseconds(before, after)) if cap_by_cpu else duration


def series_microseconds(client: Any, probe: Probe, size: int, *, cap_by_cpu: bool = False) -> float:
    """Run a probe that takes many calls, and return their total like `command_microseconds`."""
    words = probe.command.split()
    client.config_resetstat()
    before = client.info("cpu")
    if probe.timed == "filling":
        load(client, probe.data, size)
    elif probe.timed == "every key":
        for start in range(0, size, BATCH):
            client.execute_command(*words, *(f"element:{n}" for n in range(start, start + BATCH)))
    else:
        cursor = None
        while cursor != 0:
            cursor, _ = client.execute_command(*words, cursor or 0, "COUNT", BATCH)
    after = client.info("cpu")
    duration = float(client.info("commandstats")[f"cmdstat_{words[0].lower()}"]["usec"])
    return min(duration, _cpu_microseconds(before, after)) if cap_by_cpu else duration


def expiry_microseconds(
    client: Any, size: int, sleep: Callable[[float], object], *, cap_by_cpu: bool = False
) -> float:
    """Let `size` keys expire at once, and return the time that the expire cycle takes."""
    rounds = max(30_000 // size, 1)  # INFO reports whole milliseconds
    cpu = 0.0
    client.config_resetstat()
    for _ in range(rounds):
        client.execute_command("DEBUG", "SET-ACTIVE-EXPIRE", 0)
        load(client, "expiring", size)
        before = client.info("cpu")
        client.execute_command("DEBUG", "SET-ACTIVE-EXPIRE", 1)
        while client.dbsize():
            sleep(0.05)
        cpu += _cpu_microseconds(before, client.info("cpu"))
    duration = 1000.0 * client.info("stats")["expire_cycle_cpu_milliseconds"]
    return float(min(duration, cpu) if cap_by_cpu else duration) / rounds


def _cpu_microseconds(before: dict[str, float], after: dict[str, float]) -> float:
    return 1e6 * sum(after[name] - before[name] for name in ("used_cpu_sys", "used_cpu_user"))


@lru_cache(maxsize=1)
def _requests(data: str, size: int) -> list[bytes]:
    """Return the encoded commands that create the data."""
    if data == "string":
        return [bulks([b"SET", b"big", b"v" * (BYTES_PER_UNIT * size)])]
    names = [b"element:%d" % number for number in range(size)]
    if data == "expiring":
        return [bulks([b"SET", name, VALUE, b"PX", b"1"]) for name in names]
    head = {"keys": b"MSET", "hash": b"HSET big", "set": b"SADD big", "zset": b"ZADD big"}
    requests = []
    for start in range(0, size, BATCH):
        words = head.get(data, b"RPUSH big").split()
        for number, name in enumerate(names[start : start + BATCH], start):
            if data == "zset":
                words.append(b"%d" % number)
            words.append(name)
            if data in {"keys", "hash"}:
                words.append(VALUE)
        requests.append(bulks(words))
    return requests
