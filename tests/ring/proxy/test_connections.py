"""Tests of server connections: races within one loop iteration, and cleanup after a close."""

from __future__ import annotations

import asyncio

import pytest
import redis

from redislab import RingLab
from redislab.ring.proxy.conf import read_conf
from redislab.ring.proxy.pool import Pool
from tests.patience import soon
from tests.ring.proxy.proxies import (
    HOST,
    REPLY_TIMEOUT_S,
    Proxy,
    ask,
    configuration,
    our_proxy,
    request,
)
from tests.ring.proxy.shards import shard, silent, well

GET = request(b"GET", b"a")
SOON_S = 0.03


def _pool(proxy: Proxy) -> Pool:
    assert proxy.node is not None
    (pool,) = proxy.node.pools.values()
    return pool


def test_a_connection_that_ends_takes_what_was_to_be_sent_and_is_not_made_anew() -> None:
    async def tell() -> None:
        async with shard(silent) as server, our_proxy([server.port]) as proxy:
            reader, writer = await asyncio.open_connection(HOST, proxy.port)
            writer.write(GET)
            await soon(lambda: server.commands)
            pool = _pool(proxy)
            (session,) = pool.sessions
            # A request arrives, and then its server connection closes before the flush.
            session.data_received(GET)
            pool.shards[0].connections[0].ended(0)
            assert await reader.readline() == await reader.readline() == b"-ERR unknown\r\n"
            await asyncio.sleep(SOON_S)
            assert len(server.visits) == 1
            writer.close()

    asyncio.run(tell())


def test_what_is_kept_for_a_server_that_takes_nothing_is_bounded(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """Disconnected clients leave their requests queued, and no `timeout` is set."""
    monkeypatch.setattr("redislab.ring.proxy.servers.HELD_BYTES", 2_000_000)
    large = request(b"SET", b"a", b"x" * 500_000)

    async def tell() -> None:
        async with (
            shard(lambda visit, _: visit.transport.pause_reading()) as server,
            our_proxy([server.port]) as proxy,
        ):
            reader, writer = await asyncio.open_connection(HOST, proxy.port)
            writer.write(GET)
            await soon(lambda: server.commands)
            (connection,) = _pool(proxy).shards[0].connections
            most = come = 0
            while connection.waiting:  # the remaining client's request is first in the queue
                come += 1
                assert come < 100
                _, other = await asyncio.open_connection(HOST, proxy.port)
                other.write(large)
                await other.drain()
                other.write_eof()
                other.close()
                await asyncio.sleep(SOON_S)
                most = max(most, sum(map(len, connection.unsent)))
            assert await reader.readline() == b"-ERR No buffer space available\r\n"
            assert most < 3_000_000
            assert not connection.unsent
            writer.close()

    asyncio.run(tell())


def test_a_pool_that_is_closed_connects_to_nobody() -> None:
    """This includes a request that arrived in the same loop iteration."""

    async def tell() -> None:
        async with shard(silent) as server, our_proxy([server.port]) as proxy:
            _, writer = await asyncio.open_connection(HOST, proxy.port)
            pool = _pool(proxy)
            await soon(lambda: pool.sessions)
            (session,) = pool.sessions
            session.data_received(GET)
            pool.close()
            await asyncio.sleep(SOON_S)
            assert not server.visits
            writer.close()

    asyncio.run(tell())


def test_servers_that_a_pool_has_no_more_are_left_when_it_is_closed() -> None:
    async def tell() -> None:
        async with shard(silent) as old, shard(well) as new:
            async with our_proxy([old.port]) as proxy:
                _, writer = await asyncio.open_connection(HOST, proxy.port)
                writer.write(GET)
                await soon(lambda: old.commands)
                assert proxy.node is not None
                text = configuration(proxy.port, [new.port])
                assert await proxy.node.reload(read_conf(text.encode(), "nutcracker.yml"))
                await asyncio.sleep(SOON_S)
                (visit,) = old.visits
                assert not visit.transport.is_closing()
            await soon(visit.transport.is_closing)
            writer.close()

    asyncio.run(tell())


def test_a_connection_that_is_given_up_while_it_is_made_is_none() -> None:
    """In whichever loop iteration it is aborted, no connection, error or EOF is counted later."""

    async def tell() -> None:
        async with shard(silent) as server, our_proxy([server.port]) as proxy:
            (mine,) = _pool(proxy).shards
            (connection,) = mine.connections
            was_open = set()
            for turns in range(16):
                counted = mine.connected
                connection.connect()
                for _ in range(turns):
                    await asyncio.sleep(0)
                was_open.add(connection.is_open)
                assert mine.connected - counted == connection.is_open
                counted = mine.connected
                connection.close()
                await asyncio.sleep(SOON_S)
                assert not connection.is_open
                assert (mine.connected, mine.errors, mine.eof) == (counted, 0, 0)
            assert was_open == {False, True}

    asyncio.run(tell())


def test_a_client_stays_with_one_of_several_connections_while_it_waits() -> None:
    """On two connections its requests could be reordered, whatever their kind."""

    async def tell() -> None:
        async with (
            shard(well) as server,
            our_proxy([server.port], "server_connections: 2") as proxy,
        ):
            words = [[b"SET", b"a", b"1"], [b"EVAL", b"x", b"1", b"a"], [b"GET", b"a"]]
            for _ in range(2):
                data = b"".join(request(*each) for each in words)
                await ask(proxy, data, silence=REPLY_TIMEOUT_S, end=b"+OK\r\n" * 3)
            assert [visit.commands for visit in server.visits] == [words, words]

    asyncio.run(tell())


def test_a_client_that_waits_for_each_reply_uses_all_connections_in_turn() -> None:
    async def tell() -> None:
        async with (
            shard(well) as server,
            our_proxy([server.port], "server_connections: 2") as proxy,
        ):
            reader, writer = await asyncio.open_connection(HOST, proxy.port)
            for _ in range(4):
                writer.write(GET)
                assert await reader.readline() == b"+OK\r\n"
            assert [len(visit.commands) for visit in server.visits] == [2, 2]
            writer.close()

    asyncio.run(tell())


def test_what_cannot_be_written_keeps_nobody_else_waiting(monkeypatch: pytest.MonkeyPatch) -> None:
    """Writing to one of two servers raises MemoryError."""
    lines: list[str] = []

    def fails() -> None:
        raise MemoryError

    async def tell() -> None:
        async with (
            shard(well) as one,
            shard(well) as two,
            our_proxy([one.port, two.port], "distribution: modula", log=lines.append) as proxy,
        ):
            pool = _pool(proxy)
            keys = {pool.index_of(b"%d-key" % n): b"%d-key" % n for n in range(8)}
            monkeypatch.setattr(pool.shards[0].connections[0], "flush", fails)
            data = b"".join(request(b"GET", keys[index]) for index in (0, 1))
            wanted = b"-ERR unknown\r\n+OK\r\n"
            heard = await ask(proxy, data, silence=REPLY_TIMEOUT_S, end=wanted)
            assert heard.data == wanted

    asyncio.run(tell())
    assert "MemoryError" in "".join(lines)


def test_a_request_waits_no_longer_for_a_new_connection_that_has_to_log_in() -> None:
    """The timeout starts with the request. Connecting and AUTH each take two thirds of it."""
    with RingLab(shards=1, password="secret", timeout_ms=300, auto_eject=False) as lab:
        lab.delay("proxy-1", "redis-1", 0.1)
        client = lab.client()
        client.ping()
        begun = lab.now
        with pytest.raises(redis.ResponseError, match="Connection timed out"):
            client.get("a")
        assert 0.3 <= lab.now - begun < 0.31
