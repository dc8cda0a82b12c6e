"""Tests of eviction policies on redislab, on real Redis and in a simulation."""

import time
from collections.abc import Iterator

import pytest

from redislab.labs.single import SingleLab
from redislab.server.eviction import Eviction
from tests.servers import Address, Wire, our_server, real_server

HOT_KEYS = [b"hot:%d" % number for number in range(100)]
EVICTION_POLICIES = [
    *(f"{keys}-{rule}" for keys in ("allkeys", "volatile") for rule in ("lru", "lfu", "random")),
    *("volatile-ttl", "noeviction"),
]
# How far above the current memory use the tests set `maxmemory`.
HEADROOM_BYTES = 400_000
WRITE_MANY_KEYS_LUA = (
    "for i = 1, 1500 do redis.call('set', 'k' .. i, ('x'):rep(100), 'ex', 1000 + i) end"
)


@pytest.fixture(params=["ours", pytest.param("real", marks=pytest.mark.redis)])
def server(request: pytest.FixtureRequest) -> Iterator[Address]:
    start = our_server if request.param == "ours" else real_server
    with start("--lfu-log-factor", "1") as address:
        yield address


def used_memory(wire: Wire) -> int:
    text = wire.call(b"INFO", b"memory").text or b""
    return int(text.split(b"used_memory:")[1].split(b"\r\n")[0])


def send_pipelined(wire: Wire, requests: list[tuple[bytes, ...]]) -> None:
    for at in range(0, len(requests), 500):
        some = requests[at : at + 500]
        for words in some:
            wire.send(*words)
        for _ in some:
            assert not wire.read().is_error


def fill(wire: Wire, count: int = 8000) -> int:
    """Write more keys than fit in memory; return how many of the `HOT_KEYS` keys survive."""
    wire.call(b"CONFIG", b"SET", b"maxmemory", b"%d" % (used_memory(wire) + HEADROOM_BYTES))
    send_pipelined(wire, [(b"SET", b"cold:%d" % number, b"x" * 100) for number in range(count)])
    stats = wire.call(b"INFO", b"stats").text or b""
    assert int(stats.split(b"evicted_keys:")[1].split(b"\r\n")[0]) > count / 3
    return int(wire.call(b"EXISTS", *HOT_KEYS).text or 0)


def test_lfu_keeps_frequently_used_keys(server: Address) -> None:
    with Wire(server) as wire:
        wire.call(b"CONFIG", b"SET", b"maxmemory-policy", b"allkeys-lfu")
        send_pipelined(wire, [(b"SET", key, b"x" * 100) for key in HOT_KEYS])
        send_pipelined(wire, [(b"GET", key) for key in HOT_KEYS for _ in range(30)])
        assert fill(wire) >= 90


@pytest.mark.integration
def test_lru_evicts_idle_keys(server: Address) -> None:
    with Wire(server) as wire:
        wire.call(b"CONFIG", b"SET", b"maxmemory-policy", b"allkeys-lru")
        send_pipelined(wire, [(b"SET", key, b"x" * 100) for key in HOT_KEYS])
        time.sleep(1.2)  # the LRU clock of real Redis has a resolution of one second
        assert fill(wire) <= 10


def test_random_policy_evicts_any_key(server: Address) -> None:
    with Wire(server) as wire:
        wire.call(b"CONFIG", b"SET", b"maxmemory-policy", b"allkeys-random")
        send_pipelined(wire, [(b"SET", key, b"x" * 100) for key in HOT_KEYS])
        assert 10 <= fill(wire, 4000) <= 70


def test_eviction_invalidation_precedes_the_next_reply(server: Address) -> None:
    with Wire(server, protocol=3) as wire:
        wire.call(b"CLIENT", b"TRACKING", b"ON")
        wire.call(b"CONFIG", b"SET", b"maxmemory-policy", b"volatile-random")
        wire.call(b"CONFIG", b"SET", b"maxmemory", b"%d" % (used_memory(wire) + 100_000))
        wire.call(b"SETEX", b"volatile", b"10000", b"x")
        wire.call(b"GET", b"volatile")
        wire.call(b"SETBIT", b"large", b"1600000", b"0")
        push = wire.call(b"GETBIT", b"large", b"0")
        assert push.items is not None
        assert (push.items[0].text, push.items[1].items[0].text) == (b"invalidate", b"volatile")
        assert wire.read().text == b"0"


def test_lfu_counter_grows_logarithmically() -> None:
    with SingleLab(world="sim", seed=5) as lab:
        lab.cli("CONFIG SET maxmemory-policy allkeys-lfu lfu-log-factor 10")
        lab.cli("SET k value")
        seen = []
        for _ in range(2):
            lab.cli("EVAL \"for i = 1, 1000 do redis.call('get', 'k') end\" 0")
            seen.append(int(lab.cli("OBJECT FREQ k").removeprefix("(integer) ")))
    first, second = seen
    assert 12 <= first <= 30  # 18 after 1000 accesses, according to redis.conf
    assert 0 < second - first < first


def test_lfu_counter_decays_over_time() -> None:
    with SingleLab(world="sim") as lab:
        lab.cli("CONFIG SET maxmemory-policy volatile-lfu lfu-log-factor 0 lfu-decay-time 2")
        lab.cli("SET k value")
        lab.cli("EVAL \"for i = 1, 15 do redis.call('get', 'k') end\" 0")
        assert lab.cli("OBJECT FREQ k") == "(integer) 20"
        lab.run_for(11 * 60)
        assert lab.cli("OBJECT FREQ k") == "(integer) 15"
        lab.run_for(3600)
        assert lab.cli("OBJECT FREQ k") == "(integer) 0"
        lab.cli("CONFIG SET lfu-decay-time 0")
        assert lab.cli("OBJECT FREQ k") == "(integer) 20"


def test_idle_time_covers_keys_written_before_the_first_query() -> None:
    with SingleLab(world="sim") as lab:
        lab.run_for(100)
        lab.cli("SET old value")
        lab.run_for(10)
        assert lab.cli("OBJECT IDLETIME old") == "(integer) 10"
        lab.cli("SET new value")
        lab.run_for(5)
        assert lab.cli("OBJECT IDLETIME new") == "(integer) 5"
        assert lab.cli("OBJECT IDLETIME old") == "(integer) 15"
        lab.cli("GET old")
        lab.cli("RENAME new newer")
        lab.run_for(1)
        assert lab.cli("OBJECT IDLETIME old") == "(integer) 1"
        assert lab.cli("OBJECT IDLETIME newer") == "(integer) 1"
        lab.cli("FLUSHALL")
        lab.run_for(7)
        lab.cli("SET old value")
        assert lab.cli("OBJECT IDLETIME old") == "(integer) 0"


def test_keys_used_within_one_second_are_equally_old() -> None:
    with SingleLab(world="sim", config={"maxmemory-policy": "allkeys-lru"}) as lab:
        client = lab.client()
        halves = [[f"{half}:{number}" for number in range(200)] for half in ("early", "late")]
        for keys in halves:
            lab.run_for(0.3)
            client.mset(dict.fromkeys(keys, "x" * 1000))
        client.config_set("maxmemory", client.info("memory")["used_memory"] - 200_000)
        assert all(70 < client.exists(*keys) < 140 for keys in halves)


def test_idle_time_is_tracked_per_key() -> None:
    with SingleLab(world="sim") as lab:
        lab.run_for(0.5)  # avoid a clock tick boundary
        lab.cli("MSET written x read x")
        lab.cli("RPUSH list x")
        for command in ("PING", "GET read", "LLEN list", "PING"):
            lab.run_for(1)
            lab.cli(command)
            lab.cli("INCR busy")
        keys = ("written", "read", "list", "busy")
        assert [lab.client().object("idletime", key) for key in keys] == [4, 2, 1, 0]


@pytest.mark.parametrize("policy", EVICTION_POLICIES)
def test_policy_evicts_only_eligible_keys_from_every_database(policy: str) -> None:
    with SingleLab(world="sim", config={"maxmemory-policy": policy}) as lab:
        clients = [lab.client(db=number) for number in (0, 3)]
        for client in clients:
            client.eval(WRITE_MANY_KEYS_LUA.replace("1500", "100"), 0)
            client.persist("k1")
        lab.cli("CONFIG SET maxmemory 1")
        lab.run_for(1)
        left = {"allkeys": 0, "volatile": 1, "noeviction": 100}[policy.partition("-")[0]]
        assert [client.dbsize() for client in clients] == [left, left]
        assert lab.cli("SET more x").startswith("(error) OOM")


@pytest.mark.parametrize("policy", [each for each in EVICTION_POLICIES if each != "noeviction"])
def test_eviction_is_deterministic_for_a_seed(policy: str) -> None:
    def eviction_history() -> str:
        with SingleLab(world="sim", seed=11) as lab:
            lab.cli(f"CONFIG SET maxmemory-policy {policy} maxmemory 1000000")
            lab.cli(f'EVAL "{WRITE_MANY_KEYS_LUA}" 0')
            lab.cli("SET one more EX 5")
            return lab.cli("KEYS *") + lab.cli("INFO stats")

    first = eviction_history()
    assert "evicted_keys:0\r" not in first
    assert first == eviction_history()


@pytest.mark.parametrize("command", ["BLPOP", "BZPOPMIN"])
def test_blocking_pop_far_below_the_limit_skips_the_memory_check(
    command: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    checked: list[int] = []

    def make_room(self: Eviction, request_bytes: int = 0) -> bool:
        checked.append(request_bytes)
        return True

    with SingleLab("sim", config={"maxmemory": "100mb"}) as lab:
        client = lab.client()
        client.ping()
        monkeypatch.setattr(Eviction, "make_room", make_room)
        client.execute_command(command, "missing", 0.01)
        assert not any(checked)  # periodic checks have no request
