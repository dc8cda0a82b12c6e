"""Tests of what clients see when servers are down, hang, die mid-reply or send garbage.

Our proxy and real nutcracker use the same servers and must give the same replies.
"""

from __future__ import annotations

import asyncio
from collections.abc import Iterator

import pytest

from redislab.worlds.ports import free_port
from tests.patience import PATIENCE
from tests.ring.proxy.proxies import HOST, Proxy, ask, both, call, our_proxy, request, stats
from tests.ring.proxy.shards import (
    Manner,
    Visit,
    resets,
    says,
    says_and_hangs_up,
    shard,
    silent,
    well,
)

AT_ONCE = 6
GET = request(b"GET", b"a")
MANNERS: dict[str, Manner] = {
    "says nothing": silent,
    "hangs up": says_and_hangs_up(b""),
    "dies in a reply": says_and_hangs_up(b"$5\r\nab"),
    "dies after a reply, in the next": says_and_hangs_up(b"+OK\r\n$5\r\nab"),
    "resets": resets,
    "says what is no reply": says(b"hello\r\n"),
    "begins what is no reply": says(b"$j"),
    "says a number that is none": says(b":1 2\r\n"),
    "has half a line end in a line": says(b"+a\rb\r\n"),
    "says a reply, and then what is none": says(b"+OK\r\nhello\r\n"),
    "speaks RESP3": says(b"_\r\n"),
    "says more than it announced": says(b"$2\r\nabc\r\n"),
    "says what nobody asked for": says(b"+OK\r\n+OK\r\n"),
    "is loading": says(b"-LOADING Redis is loading the dataset in memory\r\n"),
    "is out of memory": says(b"-OOM command not allowed\r\n"),
    "is busy": says(b"-BUSY Redis is busy\r\n"),
    "has the key already": says(b"-BUSYKEY Target key name already exists.\r\n"),
    "says arrays in arrays": says(b"*2\r\n*1\r\n:1\r\n*2\r\n$1\r\na\r\n$-1\r\n"),
    "says no array": says(b"*-1\r\n"),
    "is well": well,
}
STATS_S = 0.12 * PATIENCE
"""The maximum age of real nutcracker's stats."""

COUNTED = ("server_eof", "server_err", "server_timedout")
COUNTED += ("requests", "request_bytes", "responses", "response_bytes")


@pytest.fixture(autouse=True)
def judge() -> Iterator[None]:
    """Skip the test if nutcracker is not installed."""
    from tests.ring.nutcracker import nutcracker

    nutcracker()
    return


def timeout(manner: str) -> str:
    """Return a short timeout only for the silent server; others may be slow on a busy machine."""
    return f"timeout: {100 * PATIENCE if manner == 'says nothing' else 5000 * PATIENCE:.0f}"


async def _counted(proxy: Proxy) -> list[object]:
    """Return a proxy's forwarding errors and the counters of its first server."""
    await asyncio.sleep(STATS_S)
    pool = (await stats(proxy))["alpha"]
    assert isinstance(pool, dict)
    server = pool["shard-0"]
    return [pool["forward_error"], *(server[name] for name in COUNTED)]


def test_clients_are_told_the_same() -> None:
    gate = asyncio.Semaphore(AT_ONCE)

    async def compare(name: str) -> None:
        async with (
            gate,
            shard(MANNERS[name]) as server,
            both([server.port], timeout(name)) as proxies,
        ):
            heard = [await ask(proxy, GET + GET, lines=2) for proxy in proxies]
            assert heard[0] == heard[1], name
            assert heard[0].data.count(b"\r\n") >= 2, name
            assert not heard[0].is_closed, name
            assert await _counted(proxies[0]) == await _counted(proxies[1]), name

    async def compare_all() -> None:
        await asyncio.gather(*map(compare, MANNERS))

    asyncio.run(compare_all())


def test_nobody_listens() -> None:
    """This also holds for the fragments of a split request."""

    async def compare() -> None:
        async with both([free_port(), free_port()], "timeout: 5000") as proxies:
            for proxy in proxies:
                for words in ([b"GET", b"a"], [b"DEL", b"a", b"b", b"c", b"d"]):
                    heard = await asyncio.wait_for(call(proxy, *words), 1 * PATIENCE)
                    assert heard == b"-ERR Connection refused\r\n"
            # One error per request, not per fragment.
            counted = [await _counted(proxy) for proxy in proxies]
            assert counted[0] == counted[1]
            assert counted[0][0] == 2

    asyncio.run(compare())


@pytest.mark.parametrize("host", ["no.such.host.invalid", "a" * 80, "..."])
def test_a_host_that_is_none_is_told_at_once(host: str) -> None:
    async def compare() -> None:
        async with both([f"{host}:7601"]) as proxies:
            for proxy in proxies:
                heard = await asyncio.wait_for(call(proxy, b"GET", b"a"), 5 * PATIENCE)
                assert heard == b"-ERR Host is down\r\n"

    asyncio.run(compare())


def test_a_server_that_is_back_is_used_at_once() -> None:
    async def compare() -> None:
        port = free_port()
        async with both([port]) as proxies:
            for proxy in proxies:
                assert await call(proxy, b"GET", b"a") == b"-ERR Connection refused\r\n"
            async with shard(well, port):
                for proxy in proxies:
                    assert await call(proxy, b"GET", b"a") == b"+OK\r\n"

    asyncio.run(compare())


def _joins(visit: Visit, words: list[bytes]) -> None:
    """Reply to the fragments of split requests."""
    name, keys = words[0].lower(), words[1:]
    if name == b"mget":
        visit.say(b"*%d\r\n" % len(keys) + b"".join(b"$%d\r\n%b\r\n" % (len(k), k) for k in keys))
    else:
        visit.say(b"+OK\r\n" if name == b"mset" else b":%d\r\n" % len(keys))


# With fnv1a_64, keys that differ only at the end get similar hashes.
KEYS = [b"%d-key" % number for number in range(8)]
SPLIT = [
    [b"MGET", *KEYS, KEYS[0]],
    [b"DEL", *KEYS],
    [b"UNLINK", *KEYS],
    [b"TOUCH", *KEYS],
    [b"MSET", *(word for key in KEYS for word in (key, b"v"))],
]


@pytest.mark.parametrize("name", ["is well", "hangs up", "says nothing", "refuses"])
def test_split_requests_are_joined(name: str) -> None:
    """If one fragment fails, the whole request fails. Both proxies send the same fragments."""
    manner = {**MANNERS, "is well": _joins, "refuses": says(b"-WRONGTYPE no\r\n")}[name]

    async def compare() -> None:
        async with (
            shard(_joins) as good,
            shard(manner) as other,
            both([good.port, other.port], timeout(name)) as proxies,
        ):
            outcomes = []
            for proxy in proxies:
                good.visits.clear()
                other.visits.clear()
                heard = [await call(proxy, *words) for words in SPLIT]
                errors, *_ = await _counted(proxy)
                outcomes.append((heard, good.commands, other.commands, errors))
            assert outcomes[0] == outcomes[1]
            names = [words[0].lower() for words in SPLIT]
            asked = [[words[0] for words in commands] for commands in outcomes[0][1:3]]
            assert asked == [names] * 2

    asyncio.run(compare())


AUTH = "redis_auth: secret"


def test_a_password_is_asked_for_and_given() -> None:
    async def compare() -> None:
        async with shard(well) as server, both([server.port], AUTH) as proxies:
            outcomes = []
            for proxy in proxies:
                server.visits.clear()
                calls = ["GET a", "PING", "AUTH no", "MGET a b", "AUTH secret", "PING", "SET b x"]
                calls += ["AUTH bad", "PING", "GET a"]
                asked = b"".join(request(*words.encode().split()) for words in calls)
                outcomes.append((await ask(proxy, asked, lines=len(calls)), server.commands))
            assert outcomes[0] == outcomes[1]
            assert outcomes[0][1] == [[b"AUTH", b"secret"], [b"SET", b"b", b"x"]]
            # The proxy's own AUTH does not count as a client request.
            assert await _counted(proxies[0]) == await _counted(proxies[1])

    asyncio.run(compare())


def test_a_database_is_chosen_on_each_connection() -> None:
    async def compare() -> None:
        async with shard(well) as server, both([server.port], "redis_db: 3") as proxies:
            for proxy in proxies:
                server.visits.clear()
                assert await call(proxy, b"GET", b"a") == b"+OK\r\n"
                assert server.commands == [[b"SELECT", b"3"], [b"GET", b"a"]]

    asyncio.run(compare())


def test_logging_in_comes_before_choosing_the_database() -> None:
    """twemproxy sends them in the opposite order, and so ends up using database 0."""

    async def tell() -> None:
        async with shard(well) as server, our_proxy([server.port], f"{AUTH}\nredis_db: 3") as proxy:
            await ask(proxy, request(b"AUTH", b"secret") + GET, lines=2)
            assert [words[0] for words in server.commands] == [b"AUTH", b"SELECT", b"GET"]

    asyncio.run(tell())


@pytest.mark.parametrize("more", ["preconnect: true", "server_connections: 3", ""])
def test_as_many_connections_are_made(more: str) -> None:
    """Connections are counted before any request and after four clients' requests."""

    async def compare() -> None:
        counts = []
        for start in (0, 1):
            async with shard(well) as server, both([server.port], more) as proxies:
                proxy = proxies[start]
                await asyncio.sleep(0.05)
                counts.append([len(server.visits)])
                server.visits.clear()
                for _ in range(4):
                    assert await call(proxy, b"GET", b"a") == b"+OK\r\n"
                counts[-1].append(len(server.visits))
        assert counts[0] == counts[1]

    asyncio.run(compare())


AWAY_S = 0.4 * PATIENCE
EJECT = (
    f"auto_eject_hosts: true\nserver_failure_limit: 2\nserver_retry_timeout: {AWAY_S * 1000:.0f}"
)


def test_a_server_is_ejected_and_comes_back() -> None:
    """Its keys go to the other server meanwhile. Both proxies return the same errors."""

    async def compare() -> None:
        async with shard(says(b"+one\r\n")) as stays:
            port = free_port()
            async with both([stays.port, port], EJECT) as proxies:
                key = KEYS[0]
                async with shard(says(b"+two\r\n"), port):
                    for key in KEYS:
                        if await call(proxies[0], b"GET", key) == b"+two\r\n":
                            break
                    for proxy in proxies:
                        assert await call(proxy, b"GET", key) == b"+two\r\n"
                # Killing the server closed its connections, which already counts as one failure.
                for proxy in proxies:
                    heard = [await call(proxy, b"GET", key) for _ in range(3)]
                    assert heard == [b"-ERR Connection refused\r\n", b"+one\r\n", b"+one\r\n"]
                async with shard(says(b"+two\r\n"), port):
                    for proxy in proxies:
                        assert await call(proxy, b"GET", key) == b"+one\r\n"
                    await asyncio.sleep(AWAY_S + 0.05)
                    for proxy in proxies:
                        assert await call(proxy, b"GET", key) == b"+two\r\n"
                await asyncio.sleep(STATS_S)
                for proxy in proxies:
                    pool = (await stats(proxy))["alpha"]
                    assert isinstance(pool, dict)
                    assert pool["server_ejects"] == 1
                    assert pool["shard-1"]["server_ejected_at"] > 1e15

    asyncio.run(compare())


@pytest.mark.parametrize("limit", [1, 0])
def test_with_all_ejected_there_is_an_error_and_no_hang(limit: int) -> None:
    """A limit of 0 ejects at the first failure, too."""

    async def compare() -> None:
        more = f"auto_eject_hosts: true\nserver_failure_limit: {limit}\n"
        more += "server_retry_timeout: 30000"
        async with both([free_port(), free_port()], more) as proxies:
            for proxy in proxies:
                for key in KEYS:
                    heard = await asyncio.wait_for(call(proxy, b"GET", key), 1 * PATIENCE)
                    assert heard == b"-ERR Connection refused\r\n"
            await asyncio.sleep(STATS_S)
            for proxy in proxies:
                pool = (await stats(proxy))["alpha"]
                assert isinstance(pool, dict)
                assert pool["server_ejects"] == 2

    asyncio.run(compare())


def test_a_slow_server_keeps_nobody_else_waiting() -> None:
    """The client waiting for it gets its earlier replies, and other clients get all of theirs."""

    async def compare() -> None:
        async with (
            shard(well) as quick,
            shard(silent) as slow,
            both([quick.port, slow.port], f"timeout: {400 * PATIENCE:.0f}") as proxies,
        ):
            assert proxies[1].node is not None
            (pool,) = proxies[1].node.pools.values()
            placed = {pool.index_of(key): key for key in KEYS}
            on_quick, on_slow = (request(b"GET", placed[index]) for index in (0, 1))
            for proxy in proxies:
                reader, writer = await asyncio.open_connection(HOST, proxy.port)
                writer.write(on_quick + on_slow + on_quick)
                assert await asyncio.wait_for(reader.readexactly(5), 0.2 * PATIENCE) == b"+OK\r\n"
                for _ in range(3):
                    assert await asyncio.wait_for(call(proxy, b"GET", placed[0]), 0.2 * PATIENCE)
                rest = (
                    await asyncio.wait_for(reader.readline(), 2 * PATIENCE),
                    await reader.readline(),
                )
                assert rest == (b"-ERR Connection timed out\r\n", b"+OK\r\n")
                writer.close()

    asyncio.run(compare())
