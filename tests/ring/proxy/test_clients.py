"""Tests of the proxy's client side: slow or closing clients, request parsing, limits and stats."""

import asyncio
import tracemalloc
from random import Random

import pytest

from redislab.ring.proxy import session
from redislab.ring.proxy.pool import Pool
from tests.ring.proxy.fake_servers import (
    FakeConnection,
    fake_shard,
    replies_ok,
    replies_with,
    silent,
)
from tests.ring.proxy.proxies import (
    HOST,
    UNTIL_CLOSED,
    Proxy,
    call,
    exchange,
    our_proxy,
    real_proxy,
    request,
    stats,
)
from tests.waiting import TIMEOUT_SCALE, async_until

MIB = 1024 * 1024


def _pool_of(proxy: Proxy) -> Pool:
    assert proxy.node is not None
    (pool,) = proxy.node.pools.values()
    return pool


def _echo_key(connection: FakeConnection, words: list[bytes]) -> None:
    """Reply with the key."""
    connection.send(b"$%d\r\n%b\r\n" % (len(words[1]), words[1]))


@pytest.mark.integration
def test_client_that_never_reads_uses_bounded_memory_and_blocks_no_one() -> None:
    """The client requests 20,000 values of 20 kB (400 MB), but at most about 25 MB are fetched."""

    async def check() -> None:
        value = replies_with(b"$20000\r\n" + b"v" * 20000 + b"\r\n")
        async with fake_shard(value) as server, our_proxy([server.port]) as proxy:
            reader, writer = await asyncio.open_connection(HOST, proxy.port, limit=1024)
            tracemalloc.start()
            writer.write(request(b"GET", b"a") * 20_000)
            for _ in range(20):
                await asyncio.sleep(0.02)
                assert len(await call(proxy, b"GET", b"b")) > 10
            _, peak = tracemalloc.get_traced_memory()
            tracemalloc.stop()
            assert len(server.commands) < 20 + 2 * session.MAX_REQUEST_WINDOW
            assert peak < 64 * MIB
            # Once the client starts reading, it gets every reply.
            total = 0
            while total < 20_000 * 20_010:
                total += len(await asyncio.wait_for(reader.read(MIB), 5 * TIMEOUT_SCALE))
            writer.close()

    asyncio.run(check())


def test_client_with_too_much_unread_output_is_disconnected(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(session, "UNREAD_OUTPUT_BYTES_MAX", MIB)
    lines: list[str] = []

    async def check() -> None:
        value = replies_with(b"$100000\r\n" + b"v" * 100000 + b"\r\n")
        async with fake_shard(value) as server, our_proxy([server.port], log=lines.append) as proxy:
            assert proxy.node is not None
            (pool,) = proxy.node.pools.values()
            _, writer = await asyncio.open_connection(HOST, proxy.port, limit=1024)
            writer.write(request(b"GET", b"a") * 500)
            await async_until(lambda: pool.client_errors)
            assert not pool.sessions
            assert await call(proxy, b"GET", b"b")
            writer.close()

    asyncio.run(check())
    assert "unread" in "".join(lines)


def test_unresponsive_server_applies_backpressure_to_clients() -> None:
    """A client's requests in flight are limited, which also limits the server's queue."""

    async def check() -> None:
        async with fake_shard(silent) as server, our_proxy([server.port]) as proxy:
            assert proxy.node is not None
            (pool,) = proxy.node.pools.values()
            _, writer = await asyncio.open_connection(HOST, proxy.port)
            writer.write(request(b"SET", b"a", b"v" * 100_000) * 200)
            await async_until(lambda: server.commands)
            await asyncio.sleep(0.3)
            (connection,) = pool.shards[0].connections
            assert connection.sent_bytes + sum(map(len, connection.unsent)) < 3 * MIB
            writer.close()

    asyncio.run(check())


@pytest.mark.parametrize("seed", range(4))
def test_requests_split_at_random_offsets_are_reassembled(seed: int) -> None:
    """The keys contain protocol syntax."""
    random = Random(seed)
    alphabet = [b"a", b"\r\n", b"*", b"$", b"*2\r\n", b"$3\r\nGET\r\n", b"\0", b"\xff", b"k" * 50]
    keys = [b"".join(random.choices(alphabet, k=random.randrange(8))) for _ in range(200)]
    sent = b"".join(request(b"GET", key) for key in keys)
    expected = b"".join(b"$%d\r\n%b\r\n" % (len(key), key) for key in keys)

    async def check() -> None:
        async with (
            fake_shard(_echo_key) as one,
            fake_shard(_echo_key) as two,
            our_proxy([one.port, two.port]) as proxy,
        ):
            reader, writer = await asyncio.open_connection(HOST, proxy.port)
            at = 0
            while at < len(sent):
                size = random.choice((1, 3, 20, 200, 2000))
                writer.write(sent[at : at + size])
                at += size
                await asyncio.sleep(0)
            got = await asyncio.wait_for(reader.readexactly(len(expected)), 5 * TIMEOUT_SCALE)
            assert got == expected
            writer.close()

    asyncio.run(check())


@pytest.mark.parametrize("word", [b"*", b"*1", b"*12345", b"$", b"$1", b"=", b"a*"])
def test_arguments_starting_with_type_markers_are_forwarded_intact(word: bytes) -> None:
    """This can occur in a pipeline of complete requests, as with SSCAN and MATCH *."""

    def echo_arguments(connection: FakeConnection, words: list[bytes]) -> None:
        connection.send(b"+%b\r\n" % b" ".join(words[1:]))

    calls = [[b"SET", b"a", word], [b"GET", word], [b"SSCAN", b"b", b"0", b"MATCH", word]] * 3

    async def check() -> None:
        async with (
            fake_shard(echo_arguments) as one,
            fake_shard(echo_arguments) as two,
            our_proxy([one.port, two.port]) as proxy,
        ):
            sent = b"".join(request(*words) for words in calls)
            received = await exchange(proxy, sent, lines=len(calls))
            expected = b"".join(b"+%b\r\n" % b" ".join(words[1:]) for words in calls)
            assert received.data == expected

    asyncio.run(check())


@pytest.mark.parametrize(
    "end", [b"*", b"*2\r\n$3\r\nGE", b"*2", b"*2\r", b"*2\r\n$3\r\nGET\r\n$1\r\nz\r"]
)
def test_pipeline_may_be_split_inside_a_request(end: bytes) -> None:
    """Even after a request's "*" marker, only complete requests are forwarded."""

    async def check() -> None:
        rest = request(b"GET", b"z")[len(end) :]
        async with fake_shard(_echo_key) as server, our_proxy([server.port]) as proxy:
            reader, writer = await asyncio.open_connection(HOST, proxy.port)
            writer.write(request(b"GET", b"a") + end)
            assert (
                await asyncio.wait_for(reader.readexactly(7), 2 * TIMEOUT_SCALE) == b"$1\r\na\r\n"
            )
            writer.write(rest)
            assert (
                await asyncio.wait_for(reader.readexactly(7), 2 * TIMEOUT_SCALE) == b"$1\r\nz\r\n"
            )
            writer.close()

    asyncio.run(check())


@pytest.mark.parametrize("data", [b"~1\r\n$4\r\nPING\r\n", b"*2\r\n$3\r\nGET\r\x89$1\r\na\r\n"])
def test_malformed_input_that_redis_tolerates_is_rejected(data: bytes) -> None:
    """Redis skips the bytes between arguments, but the proxy must forward only valid requests."""

    async def check() -> None:
        async with fake_shard(_echo_key) as server, our_proxy([server.port]) as proxy:
            received = await exchange(proxy, request(b"GET", b"a") + data, lines=UNTIL_CLOSED)
            assert received.is_closed
            assert server.commands in ([], [[b"GET", b"a"]])

    asyncio.run(check())


def test_large_requests_and_replies_go_through() -> None:
    value = b"v" * 3_000_000

    async def check() -> None:
        def echo_value(connection: FakeConnection, words: list[bytes]) -> None:
            connection.send(b"$%d\r\n%b\r\n" % (len(words[2]), words[2]))

        async with fake_shard(echo_value) as server, our_proxy([server.port]) as proxy:
            reader, writer = await asyncio.open_connection(HOST, proxy.port)
            writer.write(request(b"SET", b"a", value) + request(b"SET", b"a", b"b"))
            expected = b"$3000000\r\n%b\r\n$1\r\nb\r\n" % value
            assert (
                await asyncio.wait_for(reader.readexactly(len(expected)), 10 * TIMEOUT_SCALE)
                == expected
            )
            writer.close()

    asyncio.run(check())


@pytest.mark.nutcracker
def test_half_closed_client_still_gets_all_replies() -> None:
    """`redis-cli --pipe` half-closes its connection. Real nutcracker behaves the same."""

    async def send_and_half_close(proxy: Proxy) -> bytes:
        reader, writer = await asyncio.open_connection(HOST, proxy.port)
        writer.write(request(b"SET", b"a", b"b") * 3000)
        writer.write_eof()
        try:
            return await asyncio.wait_for(reader.read(), 5 * TIMEOUT_SCALE)
        finally:
            writer.close()

    async def compare() -> None:
        async with (
            fake_shard(replies_ok) as server,
            real_proxy([server.port]) as real,
            our_proxy([server.port]) as ours,
        ):
            assert (
                await send_and_half_close(real)
                == await send_and_half_close(ours)
                == b"+OK\r\n" * 3000
            )

    asyncio.run(compare())


def test_replies_for_a_disconnected_client_do_not_reach_other_clients() -> None:
    async def check() -> None:
        async with fake_shard(silent) as server, our_proxy([server.port]) as proxy:
            _, writer = await asyncio.open_connection(HOST, proxy.port)
            writer.write(request(b"GET", b"theirs"))
            await async_until(lambda: server.commands)
            writer.close()
            reader, other = await asyncio.open_connection(HOST, proxy.port)
            other.write(request(b"GET", b"mine"))
            await async_until(lambda: len(server.commands) == 2)
            assert server.commands == [[b"GET", b"theirs"], [b"GET", b"mine"]]
            server.connections[0].send(b"+theirs\r\n+mine\r\n")
            assert await asyncio.wait_for(reader.readline(), 1 * TIMEOUT_SCALE) == b"+mine\r\n"
            other.close()

    asyncio.run(check())


def test_client_connections_limit_is_enforced() -> None:
    async def check() -> None:
        async with (
            fake_shard(replies_ok) as server,
            our_proxy([server.port], "client_connections: 2") as proxy,
        ):
            first = await asyncio.open_connection(HOST, proxy.port)
            second = await asyncio.open_connection(HOST, proxy.port)
            await async_until(lambda: len(_pool_of(proxy).sessions) == 2)
            assert (await exchange(proxy, request(b"PING"), lines=UNTIL_CLOSED)).is_closed
            first[1].close()
            await async_until(lambda: len(_pool_of(proxy).sessions) == 1)
            assert await call(proxy, b"PING") == b"+PONG\r\n"
            second[1].close()

    asyncio.run(check())


def test_client_limit_reserves_file_descriptors_for_servers() -> None:
    """Of 36 descriptors, 32 are reserved, one listens and one connects to the server."""

    async def check() -> None:
        async with fake_shard(replies_ok) as server, our_proxy([server.port], files=36) as proxy:
            clients = [await asyncio.open_connection(HOST, proxy.port) for _ in range(2)]
            await async_until(lambda: len(_pool_of(proxy).sessions) == 2)
            assert (await exchange(proxy, request(b"PING"), lines=UNTIL_CLOSED)).is_closed
            for reader, writer in clients:
                writer.write(request(b"GET", b"a"))
                assert await asyncio.wait_for(reader.readline(), 2 * TIMEOUT_SCALE) == b"+OK\r\n"
                writer.close()
            await async_until(lambda: not _pool_of(proxy).sessions)
            assert await call(proxy, b"PING") == b"+PONG\r\n"

    asyncio.run(check())


@pytest.mark.parametrize(
    ("words", "reason"),
    [
        (b"KEYS *", b"'keys' is not supported by this proxy: it operates on the whole keyspace"),
        (b"MULTI", b"'multi' is not supported by this proxy: transactions need a dedicated"),
        (b"SELECT 1", b"'select' is not supported by this proxy: it changes connection state"),
        (b"BLPOP a 0", b"'blpop' is not supported by this proxy: it would block"),
        (b"SUBSCRIBE a", b"'subscribe' is not supported by this proxy: Pub/Sub needs"),
        (b"INFO", b"'info' is not supported by this proxy: it applies to a single server"),
        (b"RENAME a b", b"'rename' is not supported by this proxy: its keys may be on different"),
        (b"XADD a * b c", b"'xadd' is not supported by this proxy: the proxy cannot determine"),
        (b"NOSUCH a", b"unknown command 'nosuch'"),
        (b"GET a b", b"wrong number of arguments for 'get': this proxy expects 1 argument"),
        (b"PING a", b"wrong number of arguments for 'ping': this proxy expects no arguments"),
        (b"MSET a 1 b", b"wrong number of arguments for 'mset': this proxy expects a value"),
        (b"EVAL x 0 a", b"'eval' needs at least one key"),
    ],
)
def test_explain_refusals_replies_with_the_reason(words: bytes, reason: bytes) -> None:
    """The connection stays open."""

    async def check() -> None:
        async with (
            fake_shard(replies_ok) as server,
            our_proxy([server.port], "explain_refusals: true") as proxy,
        ):
            reader, writer = await asyncio.open_connection(HOST, proxy.port)
            writer.write(request(*words.split()) + request(b"PING"))
            received = await asyncio.wait_for(reader.readline(), 1 * TIMEOUT_SCALE)
            assert received.startswith(b"-ERR " + reason)
            assert await reader.readline() == b"+PONG\r\n"
            writer.close()

    asyncio.run(check())


def test_client_stats_are_counted() -> None:
    async def check() -> None:
        async with fake_shard(replies_ok) as server, our_proxy([server.port]) as proxy:
            assert (await exchange(proxy, b"nonsense\r\n")).is_closed
            await call(proxy, b"PING")
            _, writer = await asyncio.open_connection(HOST, proxy.port)
            await async_until(lambda: len(_pool_of(proxy).sessions) == 1)
            pool = (await stats(proxy))["alpha"]
            assert isinstance(pool, dict)
            assert (pool["client_err"], pool["client_eof"], pool["client_connections"]) == (1, 1, 1)
            writer.close()

    asyncio.run(check())
