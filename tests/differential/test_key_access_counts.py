"""The data commands in `calls/` access each key as many times as they do in real Redis.

With `lfu-log-factor 0`, a key's LFU counter counts every lookup, so OBJECT FREQ shows the accesses.
"""

from collections.abc import Iterator

import pytest

from tests.differential.harness import Case, read_cases
from tests.servers import Address, Wire, our_server, real_server

pytestmark = pytest.mark.redis

# With a `maxmemory`, Redis does not share small integers, and their counters, between keys.
LFU_SERVER_OPTIONS = (
    *("--maxmemory", "10gb", "--maxmemory-policy", "allkeys-lfu"),
    *("--lfu-log-factor", "0", "--lfu-decay-time", "0"),
)
COMMAND_FAMILIES = (
    *("bitmaps", "dump", "expiry", "geo", "hashes", "hyperloglog", "keys", "lists", "scan"),
    *("sets", "sort", "sorted_sets", "streams", "strings", "transactions"),
)
READ_COUNTERS_LUA = b"""
local found = {}
for _, key in ipairs(redis.call('keys', '*')) do
  found[#found + 1] = key
  found[#found + 1] = redis.call('object', 'freq', key)
end
return found
"""


@pytest.fixture(scope="module")
def servers() -> Iterator[tuple[Address, Address]]:
    with real_server(*LFU_SERVER_OPTIONS) as real, our_server(*LFU_SERVER_OPTIONS) as ours:
        yield real, ours


def lfu_counters(wire: Wire) -> dict[bytes, int]:
    items = wire.call(b"EVAL", READ_COUNTERS_LUA, b"0").items
    pairs = zip(items[::2], items[1::2], strict=True)
    return {key.text: int(count.text) for key, count in pairs if count.text}


def counter_changes(case: Case, address: Address) -> list[dict[bytes, int]]:
    """Return each call's change to every key's LFU counter; a new key starts from 0."""
    changes, before = [], {}
    with Wire(address) as wire, Wire(address) as observer:
        wire.call(b"FLUSHALL")
        for call in case.calls:
            if call.protocol != 3:
                wire.call(*call.words)
            after = lfu_counters(observer)
            changes.append({key: count - before.get(key, 0) for key, count in after.items()})
            before = after
    return changes


def counter_differences(case: Case, servers: tuple[Address, Address]) -> list[str]:
    real, ours = (counter_changes(case, address) for address in servers)
    found = []
    for call, expected, got in zip(case.calls, real, ours, strict=True):
        if expected.keys() != got.keys():
            break  # a short expiry or a random choice made the servers diverge
        if expected != got:
            found.append(f"{case} line {call.line} {call.words}: real {expected}, ours {got}")
    return found


@pytest.mark.parametrize("family", COMMAND_FAMILIES)
def test_listed_calls_touch_keys_as_often_as_in_redis(family: str, servers) -> None:
    cases = [case for case in read_cases() if case.family == family]
    found = [line for case in cases for line in counter_differences(case, servers)]
    assert cases
    assert not found, "\n".join(found)


@pytest.mark.parametrize(
    ("wait", "write"),
    [
        ("BLPOP k 0", "RPUSH k a b c"),
        ("BLMPOP 0 1 k LEFT", "RPUSH k a b c"),
        ("BLMOVE k other LEFT LEFT 0", "RPUSH k a b c"),
        ("BZPOPMIN k 0", "ZADD k 1 a 2 b 3 c"),
        ("BZMPOP 0 1 k MIN", "ZADD k 1 a 2 b 3 c"),
        ("XREAD BLOCK 0 STREAMS k $", "XADD k * f v"),
    ],
)
def test_serving_blocked_clients_touches_keys_as_in_redis(wait: str, write: str, servers) -> None:
    def counters_after_serving_waiters(address: Address) -> dict[bytes, int]:
        with Wire(address) as writer, Wire(address) as first, Wire(address) as second:
            writer.call(b"FLUSHALL")
            for waiter in (first, second):
                waiter.send(*wait.encode().split())
            while b"blocked_clients:2" not in writer.call(b"INFO", b"clients").text:
                pass
            writer.call(*write.encode().split())
            first.read()
            second.read()
            return lfu_counters(writer)

    real, ours = map(counters_after_serving_waiters, servers)
    assert ours == real
