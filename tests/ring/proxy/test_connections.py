"""Tests of the proxy's server connections: races within one loop iteration, and cleanup."""

import asyncio

import pytest
import redis

from redislab import RingLab
from redislab.ring.proxy.conf import read_conf
from redislab.ring.proxy.pool import Pool
from tests.ring.proxy.fake_servers import fake_shard, replies_ok, silent
from tests.ring.proxy.proxies import (
    HOST,
    REPLY_TIMEOUT_S,
    Proxy,
    configuration,
    exchange,
    our_proxy,
    request,
)
from tests.waiting import async_until

GET_REQUEST = request(b"GET", b"a")
# A short sleep that lets the proxy process pending socket events.
SETTLE_S = 0.03


def _pool_of(proxy: Proxy) -> Pool:
    assert proxy.node is not None
    (pool,) = proxy.node.pools.values()
    return pool


def test_closed_connection_fails_unsent_requests_and_does_not_reconnect() -> None:
    async def check() -> None:
        async with fake_shard(silent) as server, our_proxy([server.port]) as proxy:
            reader, writer = await asyncio.open_connection(HOST, proxy.port)
            writer.write(GET_REQUEST)
            await async_until(lambda: server.commands)
            pool = _pool_of(proxy)
            (session,) = pool.sessions
            # A request arrives, and then its server connection closes before the flush.
            session.data_received(GET_REQUEST)
            pool.shards[0].connections[0].on_closed(0)
            assert await reader.readline() == await reader.readline() == b"-ERR unknown\r\n"
            await asyncio.sleep(SETTLE_S)
            assert len(server.connections) == 1
            writer.close()

    asyncio.run(check())


@pytest.mark.integration
def test_queue_for_a_server_that_does_not_read_is_bounded(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """Disconnected clients leave their requests queued, and no `timeout` is set."""
    monkeypatch.setattr("redislab.ring.proxy.servers.QUEUED_BYTES_MAX", 2_000_000)
    large = request(b"SET", b"a", b"x" * 500_000)

    async def check() -> None:
        async with (
            fake_shard(lambda server_side, _: server_side.transport.pause_reading()) as server,
            our_proxy([server.port]) as proxy,
        ):
            reader, writer = await asyncio.open_connection(HOST, proxy.port)
            writer.write(GET_REQUEST)
            await async_until(lambda: server.commands)
            (connection,) = _pool_of(proxy).shards[0].connections
            peak = client_count = 0
            while connection.waiting:  # the remaining client's request is first in the queue
                client_count += 1
                assert client_count < 100
                _, other = await asyncio.open_connection(HOST, proxy.port)
                other.write(large)
                await other.drain()
                other.write_eof()
                other.close()
                await asyncio.sleep(SETTLE_S)
                peak = max(peak, sum(map(len, connection.unsent)))
            assert await reader.readline() == b"-ERR No buffer space available\r\n"
            assert peak < 3_000_000
            assert not connection.unsent
            writer.close()

    asyncio.run(check())


def test_closed_pool_opens_no_connections() -> None:
    """This includes a request that arrived in the same loop iteration."""

    async def check() -> None:
        async with fake_shard(silent) as server, our_proxy([server.port]) as proxy:
            _, writer = await asyncio.open_connection(HOST, proxy.port)
            pool = _pool_of(proxy)
            await async_until(lambda: pool.sessions)
            (session,) = pool.sessions
            session.data_received(GET_REQUEST)
            pool.close()
            await asyncio.sleep(SETTLE_S)
            assert not server.connections
            writer.close()

    asyncio.run(check())


def test_closing_a_pool_closes_connections_to_removed_servers() -> None:
    async def check() -> None:
        async with fake_shard(silent) as old, fake_shard(replies_ok) as new:
            async with our_proxy([old.port]) as proxy:
                _, writer = await asyncio.open_connection(HOST, proxy.port)
                writer.write(GET_REQUEST)
                await async_until(lambda: old.commands)
                assert proxy.node is not None
                text = configuration(proxy.port, [new.port])
                assert await proxy.node.reload(read_conf(text.encode(), "nutcracker.yml"))
                await asyncio.sleep(SETTLE_S)
                (server_side,) = old.connections
                assert not server_side.transport.is_closing()
            await async_until(server_side.transport.is_closing)
            writer.close()

    asyncio.run(check())


@pytest.mark.integration
def test_aborted_connection_attempt_is_not_counted() -> None:
    """In whichever loop iteration it is aborted, no connection, error or EOF is counted later."""

    async def check() -> None:
        async with fake_shard(silent) as server, our_proxy([server.port]) as proxy:
            (pool_shard,) = _pool_of(proxy).shards
            (connection,) = pool_shard.connections
            was_open = set()
            for iterations in range(16):
                counted = pool_shard.connected
                connection.connect()
                for _ in range(iterations):
                    await asyncio.sleep(0)
                was_open.add(connection.is_open)
                assert pool_shard.connected - counted == connection.is_open
                counted = pool_shard.connected
                connection.close()
                await asyncio.sleep(SETTLE_S)
                assert not connection.is_open
                assert (pool_shard.connected, pool_shard.errors, pool_shard.eof) == (counted, 0, 0)
            assert was_open == {False, True}

    asyncio.run(check())


def test_client_sticks_to_one_connection_while_requests_are_in_flight() -> None:
    """On two connections its requests could be reordered, whatever their kind."""

    async def check() -> None:
        async with (
            fake_shard(replies_ok) as server,
            our_proxy([server.port], "server_connections: 2") as proxy,
        ):
            words = [[b"SET", b"a", b"1"], [b"EVAL", b"x", b"1", b"a"], [b"GET", b"a"]]
            for _ in range(2):
                data = b"".join(request(*each) for each in words)
                await exchange(proxy, data, silence=REPLY_TIMEOUT_S, end=b"+OK\r\n" * 3)
            assert [server_side.commands for server_side in server.connections] == [words, words]

    asyncio.run(check())


def test_sequential_requests_use_connections_round_robin() -> None:
    async def check() -> None:
        async with (
            fake_shard(replies_ok) as server,
            our_proxy([server.port], "server_connections: 2") as proxy,
        ):
            reader, writer = await asyncio.open_connection(HOST, proxy.port)
            for _ in range(4):
                writer.write(GET_REQUEST)
                assert await reader.readline() == b"+OK\r\n"
            assert [len(server_side.commands) for server_side in server.connections] == [2, 2]
            writer.close()

    asyncio.run(check())


def test_write_failure_on_one_connection_does_not_block_others(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """Writing to one of two servers raises MemoryError."""
    lines: list[str] = []

    def raise_memory_error() -> None:
        raise MemoryError

    async def check() -> None:
        async with (
            fake_shard(replies_ok) as one,
            fake_shard(replies_ok) as two,
            our_proxy([one.port, two.port], "distribution: modula", log=lines.append) as proxy,
        ):
            pool = _pool_of(proxy)
            keys = {pool.index_of(b"%d-key" % n): b"%d-key" % n for n in range(8)}
            monkeypatch.setattr(pool.shards[0].connections[0], "flush", raise_memory_error)
            data = b"".join(request(b"GET", keys[index]) for index in (0, 1))
            expected = b"-ERR unknown\r\n+OK\r\n"
            received = await exchange(proxy, data, silence=REPLY_TIMEOUT_S, end=expected)
            assert received.data == expected

    asyncio.run(check())
    assert "MemoryError" in "".join(lines)


def test_timeout_includes_connecting_and_auth() -> None:
    """The timeout starts with the request. Connecting and AUTH each take two thirds of it."""
    with RingLab(shards=1, password="secret", timeout_ms=300, auto_eject=False) as lab:
        lab.delay("proxy-1", "redis-1", 0.1)
        client = lab.client()
        client.ping()
        start = lab.now
        with pytest.raises(redis.ResponseError, match="Connection timed out"):
            client.get("a")
        assert 0.3 <= lab.now - start < 0.31
