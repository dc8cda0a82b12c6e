"""Tests of what proxy clients see when servers are down, hang, die mid-reply or send garbage.

Also covers multi-key requests that are split across servers, AUTH and SELECT on server connections,
and ejection. Tests that run both our proxy and real nutcracker expect the same replies from both.
"""

import asyncio
import time
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

import pytest

from redislab.worlds.real.ports import free_port
from tests.ring.proxy.fake_servers import (
    Behavior,
    FakeConnection,
    fake_shard,
    replies_and_closes,
    replies_ok,
    replies_with,
    resets,
    silent,
)
from tests.ring.proxy.proxies import (
    HOST,
    Proxy,
    both_proxies,
    call,
    exchange,
    our_proxy,
    request,
    stats,
)
from tests.waiting import TIMEOUT_SCALE, async_until

PARALLEL_CASES = 6
GET_REQUEST = request(b"GET", b"a")
FAULTY_SERVER_BEHAVIORS: dict[str, Behavior] = {
    "never replies": silent,
    "hangs up": replies_and_closes(b""),
    "closes mid-reply": replies_and_closes(b"$5\r\nab"),
    "closes during the second reply": replies_and_closes(b"+OK\r\n$5\r\nab"),
    "resets": resets,
    "sends an invalid reply": replies_with(b"hello\r\n"),
    "sends an invalid partial reply": replies_with(b"$j"),
    "sends a malformed integer": replies_with(b":1 2\r\n"),
    "sends a bare CR in a line": replies_with(b"+a\rb\r\n"),
    "sends a reply, then garbage": replies_with(b"+OK\r\nhello\r\n"),
    "speaks RESP3": replies_with(b"_\r\n"),
    "exceeds the declared bulk length": replies_with(b"$2\r\nabc\r\n"),
    "sends an unsolicited reply": replies_with(b"+OK\r\n+OK\r\n"),
    "is loading": replies_with(b"-LOADING Redis is loading the dataset in memory\r\n"),
    "is out of memory": replies_with(b"-OOM command not allowed\r\n"),
    "is busy": replies_with(b"-BUSY Redis is busy\r\n"),
    "replies BUSYKEY": replies_with(b"-BUSYKEY Target key name already exists.\r\n"),
    "sends nested arrays": replies_with(b"*2\r\n*1\r\n:1\r\n*2\r\n$1\r\na\r\n$-1\r\n"),
    "sends a null array": replies_with(b"*-1\r\n"),
    "is healthy": replies_ok,
}
STATS_DELAY_S = 0.12 * TIMEOUT_SCALE
"""The maximum age of real nutcracker's stats."""

SERVER_COUNTERS = ("server_eof", "server_err", "server_timedout")
SERVER_COUNTERS += ("requests", "request_bytes", "responses", "response_bytes")


@asynccontextmanager
async def only_our_proxy(*arguments) -> AsyncIterator[tuple[Proxy]]:
    async with our_proxy(*arguments) as proxy:
        yield (proxy,)


# For tests that state what they expect, so that they are of use without nutcracker too.
alone_and_beside_nutcracker = pytest.mark.parametrize(
    "start_proxies", [only_our_proxy, pytest.param(both_proxies, marks=pytest.mark.nutcracker)]
)


def timeout_directive(behavior: str) -> str:
    """Return a short timeout only for the silent server; others may be slow on a busy machine."""
    return f"timeout: {(100 if behavior == 'never replies' else 5000) * TIMEOUT_SCALE:.0f}"


async def _counters(proxy: Proxy) -> list[object]:
    """Return a proxy's forwarding errors and the counters of its first server."""
    await asyncio.sleep(STATS_DELAY_S)
    pool = (await stats(proxy))["alpha"]
    assert isinstance(pool, dict)
    server = pool["shard-0"]
    return [pool["forward_error"], *(server[name] for name in SERVER_COUNTERS)]


async def _stats_after_ejections(proxy: Proxy, count: int) -> dict:
    """Return the pool's stats, once they include at least `count` ejections."""
    async with asyncio.timeout(20 * TIMEOUT_SCALE):
        while True:
            pool = (await stats(proxy))["alpha"]
            assert isinstance(pool, dict)
            if pool["server_ejects"] >= count:
                return pool
            await asyncio.sleep(STATS_DELAY_S)


@pytest.mark.nutcracker
def test_server_faults_give_the_same_replies_and_stats_as_nutcracker() -> None:
    gate = asyncio.Semaphore(PARALLEL_CASES)

    async def compare(name: str) -> None:
        async with (
            gate,
            fake_shard(FAULTY_SERVER_BEHAVIORS[name]) as server,
            both_proxies([server.port], timeout_directive(name)) as proxies,
        ):
            received = [
                await exchange(proxy, GET_REQUEST + GET_REQUEST, lines=2) for proxy in proxies
            ]
            assert received[0] == received[1], name
            assert received[0].data.count(b"\r\n") >= 2, name
            assert not received[0].is_closed, name
            deadline = time.monotonic() + 10 * TIMEOUT_SCALE  # nutcracker's stats thread can lag
            while (first := await _counters(proxies[0])) != (second := await _counters(proxies[1])):
                assert time.monotonic() < deadline, (name, first, second)

    async def compare_all() -> None:
        await asyncio.gather(*map(compare, FAULTY_SERVER_BEHAVIORS))

    asyncio.run(compare_all())


@pytest.mark.integration
@alone_and_beside_nutcracker
def test_connection_refused_is_reported_immediately(start_proxies) -> None:
    """This also holds for the fragments of a split request."""

    async def compare() -> None:
        async with start_proxies([free_port(), free_port()], "timeout: 5000") as proxies:
            for proxy in proxies:
                for words in ([b"GET", b"a"], [b"DEL", b"a", b"b", b"c", b"d"]):
                    received = await asyncio.wait_for(call(proxy, *words), 1 * TIMEOUT_SCALE)
                    assert received == b"-ERR Connection refused\r\n"
            # One error per request, not per fragment.
            counted = [await _counters(proxy) for proxy in proxies]
            assert counted[0] == counted[-1]
            assert counted[0][0] == 2

    asyncio.run(compare())


@pytest.mark.nutcracker
@pytest.mark.parametrize("host", ["no.such.host.invalid", "a" * 80, "..."])
def test_unresolvable_host_is_reported_immediately(host: str) -> None:
    async def compare() -> None:
        async with both_proxies([f"{host}:7601"]) as proxies:
            for proxy in proxies:
                received = await asyncio.wait_for(call(proxy, b"GET", b"a"), 5 * TIMEOUT_SCALE)
                assert received == b"-ERR Host is down\r\n"

    asyncio.run(compare())


@alone_and_beside_nutcracker
def test_restarted_server_is_used_immediately(start_proxies) -> None:
    async def compare() -> None:
        port = free_port()
        async with start_proxies([port]) as proxies:
            for proxy in proxies:
                assert await call(proxy, b"GET", b"a") == b"-ERR Connection refused\r\n"
            async with fake_shard(replies_ok, port):
                for proxy in proxies:
                    assert await call(proxy, b"GET", b"a") == b"+OK\r\n"

    asyncio.run(compare())


def _answer_fragments(connection: FakeConnection, words: list[bytes]) -> None:
    """Reply to the fragments of split requests."""
    name, keys = words[0].lower(), words[1:]
    if name == b"mget":
        connection.send(
            b"*%d\r\n" % len(keys) + b"".join(b"$%d\r\n%b\r\n" % (len(k), k) for k in keys)
        )
    else:
        connection.send(b"+OK\r\n" if name == b"mset" else b":%d\r\n" % len(keys))


# With fnv1a_64, keys that differ only at the end get similar hashes.
KEYS = [b"%d-key" % number for number in range(8)]
# Multi-key requests, which the proxy splits among its servers.
SPLIT_REQUESTS = [
    [b"MGET", *KEYS, KEYS[0]],
    [b"DEL", *KEYS],
    [b"UNLINK", *KEYS],
    [b"TOUCH", *KEYS],
    [b"MSET", *(word for key in KEYS for word in (key, b"v"))],
]


@pytest.mark.integration
@pytest.mark.parametrize("name", ["is healthy", "hangs up", "never replies", "refuses"])
@alone_and_beside_nutcracker
def test_split_request_replies_are_merged(name: str, start_proxies) -> None:
    """If one fragment fails, the whole request fails. Both proxies send the same fragments."""
    behavior = {
        **FAULTY_SERVER_BEHAVIORS,
        "is healthy": _answer_fragments,
        "refuses": replies_with(b"-WRONGTYPE no\r\n"),
    }[name]

    async def compare() -> None:
        async with (
            fake_shard(_answer_fragments) as good,
            fake_shard(behavior) as other,
            start_proxies([good.port, other.port], timeout_directive(name)) as proxies,
        ):
            outcomes = []
            for proxy in proxies:
                good.connections.clear()
                other.connections.clear()
                received = [await call(proxy, *words) for words in SPLIT_REQUESTS]
                errors, *_ = await _counters(proxy)
                outcomes.append((received, good.commands, other.commands, errors))
            assert outcomes[0] == outcomes[-1]
            names = [words[0].lower() for words in SPLIT_REQUESTS]
            forwarded = [[words[0] for words in commands] for commands in outcomes[0][1:3]]
            assert forwarded == [names] * 2

    asyncio.run(compare())


AUTH_DIRECTIVE = "redis_auth: secret"


@pytest.mark.integration
@alone_and_beside_nutcracker
def test_redis_auth_is_required_from_clients_and_sent_to_servers(start_proxies) -> None:
    async def compare() -> None:
        async with (
            fake_shard(replies_ok) as server,
            start_proxies([server.port], AUTH_DIRECTIVE) as proxies,
        ):
            outcomes = []
            for proxy in proxies:
                server.connections.clear()
                calls = ["GET a", "PING", "AUTH no", "MGET a b", "AUTH secret", "PING", "SET b x"]
                calls += ["AUTH bad", "PING", "GET a"]
                sent = b"".join(request(*words.encode().split()) for words in calls)
                outcomes.append((await exchange(proxy, sent, lines=len(calls)), server.commands))
            assert outcomes[0] == outcomes[-1]
            assert outcomes[0][1] == [[b"AUTH", b"secret"], [b"SET", b"b", b"x"]]
            # The proxy's own AUTH does not count as a client request.
            assert await _counters(proxies[0]) == await _counters(proxies[-1])

    asyncio.run(compare())


@alone_and_beside_nutcracker
def test_redis_db_is_selected_on_each_connection(start_proxies) -> None:
    async def compare() -> None:
        async with (
            fake_shard(replies_ok) as server,
            start_proxies([server.port], "redis_db: 3") as proxies,
        ):
            for proxy in proxies:
                server.connections.clear()
                assert await call(proxy, b"GET", b"a") == b"+OK\r\n"
                assert server.commands == [[b"SELECT", b"3"], [b"GET", b"a"]]

    asyncio.run(compare())


@alone_and_beside_nutcracker
def test_select_is_sent_before_auth(start_proxies) -> None:
    """So a server with a password refuses it, and the keys go to database 0, as lesson 5.3 says."""

    async def compare() -> None:
        async with (
            fake_shard(replies_ok) as server,
            start_proxies([server.port], f"{AUTH_DIRECTIVE}\nredis_db: 3") as proxies,
        ):
            for proxy in proxies:
                server.connections.clear()
                await exchange(proxy, request(b"AUTH", b"secret") + GET_REQUEST, lines=2)
                assert [words[0] for words in server.commands] == [b"SELECT", b"AUTH", b"GET"]

    asyncio.run(compare())


@pytest.mark.nutcracker
@pytest.mark.parametrize("more", ["preconnect: true", "server_connections: 3", ""])
def test_server_connection_count_matches_nutcracker(more: str) -> None:
    """Connections are counted before any request and after four clients' requests."""

    async def compare() -> None:
        counts = []
        for start in (0, 1):
            async with (
                fake_shard(replies_ok) as server,
                both_proxies([server.port], more) as proxies,
            ):
                proxy = proxies[start]
                if "preconnect" in more:
                    await async_until(lambda: len(server.connections) >= len(proxies))
                await asyncio.sleep(0.05)
                counts.append([len(server.connections)])
                server.connections.clear()
                for _ in range(4):
                    assert await call(proxy, b"GET", b"a") == b"+OK\r\n"
                counts[-1].append(len(server.connections))
        assert counts[0] == counts[1]

    asyncio.run(compare())


RETRY_TIMEOUT_S = 0.4 * TIMEOUT_SCALE
EJECTION_DIRECTIVES = (
    f"auto_eject_hosts: true\nserver_failure_limit: 2\n"
    f"server_retry_timeout: {RETRY_TIMEOUT_S * 1000:.0f}"
)


@pytest.mark.nutcracker
def test_a_server_is_ejected_and_comes_back() -> None:
    """Its keys go to the other server meanwhile. Both proxies return the same errors."""

    async def compare() -> None:
        async with fake_shard(replies_with(b"+one\r\n")) as stays:
            port = free_port()
            async with both_proxies([stays.port, port], EJECTION_DIRECTIVES) as proxies:
                key = KEYS[0]
                async with fake_shard(replies_with(b"+two\r\n"), port):
                    for key in KEYS:
                        if await call(proxies[0], b"GET", key) == b"+two\r\n":
                            break
                    for proxy in proxies:
                        assert await call(proxy, b"GET", key) == b"+two\r\n"
                # Killing the server closed its connections, which already counts as one failure.
                for proxy in proxies:
                    received = [await call(proxy, b"GET", key) for _ in range(3)]
                    assert received == [b"-ERR Connection refused\r\n", b"+one\r\n", b"+one\r\n"]
                async with fake_shard(replies_with(b"+two\r\n"), port):
                    for proxy in proxies:
                        assert await call(proxy, b"GET", key) == b"+one\r\n"
                    await asyncio.sleep(RETRY_TIMEOUT_S + 0.05)
                    for proxy in proxies:
                        assert await call(proxy, b"GET", key) == b"+two\r\n"
                await asyncio.sleep(STATS_DELAY_S)
                for proxy in proxies:
                    pool = await _stats_after_ejections(proxy, 1)
                    assert pool["server_ejects"] == 1
                    assert pool["shard-1"]["server_ejected_at"] > 1e15

    asyncio.run(compare())


@pytest.mark.integration
@pytest.mark.parametrize("limit", [1, 0])
@alone_and_beside_nutcracker
def test_requests_fail_promptly_when_all_servers_are_ejected(limit: int, start_proxies) -> None:
    """A limit of 0 ejects at the first failure, too."""

    async def compare() -> None:
        more = f"auto_eject_hosts: true\nserver_failure_limit: {limit}\n"
        more += "server_retry_timeout: 30000"
        async with start_proxies([free_port(), free_port()], more) as proxies:
            for proxy in proxies:
                for key in KEYS:
                    received = await asyncio.wait_for(call(proxy, b"GET", key), 1 * TIMEOUT_SCALE)
                    assert received == b"-ERR Connection refused\r\n"
            await asyncio.sleep(STATS_DELAY_S)
            for proxy in proxies:
                pool = await _stats_after_ejections(proxy, 2)
                assert pool["server_ejects"] == 2

    asyncio.run(compare())


@pytest.mark.nutcracker
def test_slow_server_does_not_block_other_clients() -> None:
    """The client waiting for it gets its earlier replies, and other clients get all of theirs."""

    async def compare() -> None:
        async with (
            fake_shard(replies_ok) as quick,
            fake_shard(silent) as slow,
            both_proxies([quick.port, slow.port], f"timeout: {400 * TIMEOUT_SCALE:.0f}") as proxies,
        ):
            assert proxies[1].node is not None
            (pool,) = proxies[1].node.pools.values()
            placed = {pool.index_of(key): key for key in KEYS}
            on_quick, on_slow = (request(b"GET", placed[index]) for index in (0, 1))
            for proxy in proxies:
                reader, writer = await asyncio.open_connection(HOST, proxy.port)
                writer.write(on_quick + on_slow + on_quick)
                assert (
                    await asyncio.wait_for(reader.readexactly(5), 0.2 * TIMEOUT_SCALE) == b"+OK\r\n"
                )
                for _ in range(3):
                    assert await asyncio.wait_for(
                        call(proxy, b"GET", placed[0]), 0.2 * TIMEOUT_SCALE
                    )
                rest = (
                    await asyncio.wait_for(reader.readline(), 2 * TIMEOUT_SCALE),
                    await reader.readline(),
                )
                assert rest == (b"-ERR Connection timed out\r\n", b"+OK\r\n")
                writer.close()

    asyncio.run(compare())
