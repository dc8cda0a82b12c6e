"""Tests that reloading the proxy's configuration is atomic and keeps clients connected."""

import asyncio
import contextlib
import socket
from pathlib import Path

from redislab.ring.proxy.conf import read_conf
from redislab.worlds.real.ports import free_port
from tests.ring.proxy.fake_servers import fake_shard, replies_with, silent
from tests.ring.proxy.proxies import HOST, Proxy, call, configuration, exchange, our_proxy, request
from tests.waiting import TIMEOUT_SCALE, async_until

REPLIES_ONE, REPLIES_TWO = replies_with(b"+one\r\n"), replies_with(b"+two\r\n")


async def _reload(proxy: Proxy, text: str) -> bool:
    """Reload our proxy with this configuration text; return whether it succeeded."""
    assert proxy.node is not None
    return await proxy.node.reload(read_conf(text.encode(), "nutcracker.yml"))


class Client:
    """A client with a persistent connection."""

    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self._reader, self._writer = reader, writer

    @classmethod
    async def connect(cls, proxy: Proxy) -> Client:
        return cls(*await asyncio.open_connection(HOST, proxy.port))

    def send(self, key: bytes = b"a") -> None:
        """Send a GET without waiting for the reply."""
        self.write(request(b"GET", key))

    def write(self, data: bytes) -> None:
        self._writer.write(data)

    async def line(self) -> bytes:
        """Read one line of a reply."""
        return await asyncio.wait_for(self._reader.readline(), 2 * TIMEOUT_SCALE)

    async def get(self) -> bytes:
        """Send a GET and return the first line of its reply."""
        self.send()
        return await self.line()

    def close(self) -> None:
        self._writer.close()


def test_in_flight_requests_finish_and_new_ones_go_to_the_new_servers() -> None:
    async def check() -> None:
        async with (
            fake_shard(REPLIES_ONE) as one,
            fake_shard(REPLIES_TWO) as two,
            our_proxy([one.port]) as proxy,
        ):
            client = await Client.connect(proxy)
            assert await client.get() == b"+one\r\n"
            one.behavior = silent
            client.send()
            await async_until(lambda: len(one.commands) == 2)
            assert await _reload(proxy, configuration(proxy.port, [two.port]))
            client.send()
            await async_until(lambda: two.commands)
            (connection,) = one.connections
            assert not connection.transport.is_closing()
            connection.send(b"+late\r\n")
            assert [await client.line(), await client.line()] == [b"+late\r\n", b"+two\r\n"]
            # The old server has no pending requests left, so its connection closes.
            await async_until(connection.transport.is_closing)
            client.close()

    asyncio.run(check())


def test_remaining_server_keeps_its_connection() -> None:
    async def check() -> None:
        async with (
            fake_shard(REPLIES_ONE) as one,
            fake_shard(REPLIES_ONE) as two,
            our_proxy([one.port]) as proxy,
        ):
            client = await Client.connect(proxy)
            assert await client.get() == b"+one\r\n"
            directives = "hash: md5\ndistribution: modula\nauto_eject_hosts: true"
            assert await _reload(proxy, configuration(proxy.port, [two.port, one.port], directives))
            for number in range(8):
                client.send(b"%d-key" % number)
                assert await client.line() == b"+one\r\n"
            assert (len(one.connections), len(two.connections)) == (1, 1)
            # A different database needs a new connection.
            assert await _reload(proxy, configuration(proxy.port, [one.port], "redis_db: 1"))
            assert await client.get() == b"+one\r\n"
            assert len(one.connections) == 2
            client.close()

    asyncio.run(check())


def test_reload_with_an_unbindable_address_changes_nothing() -> None:
    """This includes the pools that come earlier in the file."""

    async def check() -> None:
        lines: list[str] = []
        async with (
            fake_shard(REPLIES_ONE) as one,
            fake_shard(REPLIES_TWO) as two,
            our_proxy([one.port], log=lines.append) as proxy,
        ):
            client = await Client.connect(proxy)
            new = free_port()
            text = configuration(new, [two.port])
            text += configuration(two.port, [two.port]).replace("alpha", "omega")
            assert not await _reload(proxy, text)
            assert await client.get() == await call(proxy, b"GET", b"a") == b"+one\r\n"
            assert (await asyncio.gather(_can_connect(new)))[0] is False
            assert "the present configuration is kept" in lines[-1]
            client.close()

    asyncio.run(check())


def test_failed_reload_disconnects_clients_of_the_new_pool() -> None:
    """A new pool starts listening before a later pool fails to bind."""

    async def check() -> None:
        async with fake_shard(REPLIES_ONE) as one, our_proxy([one.port]) as proxy:
            new = free_port()
            text = configuration(new, [one.port]).replace("alpha", "beta")
            text += configuration(proxy.port, [one.port])
            text += configuration(one.port, [one.port]).replace("alpha", "omega")
            reload = asyncio.create_task(_reload(proxy, text))
            with socket.socket() as client:
                while client.connect_ex((HOST, new)):
                    assert not reload.done()
                    await asyncio.sleep(0)
                assert not await reload
                client.setblocking(False)
                with contextlib.suppress(ConnectionError):
                    client.sendall(request(b"PING"))
                    assert await asyncio.get_running_loop().sock_recv(client, 16) == b""

    asyncio.run(check())


def test_reloads_are_serialized_and_fail_after_stop() -> None:
    """Run concurrent reloads to the same new address, then one while the proxy is stopping."""

    async def check() -> None:
        async with (
            fake_shard(REPLIES_ONE) as one,
            fake_shard(REPLIES_TWO) as two,
            our_proxy([one.port]) as proxy,
        ):
            client = await Client.connect(proxy)
            new, last = free_port(), free_port()
            texts = [configuration(new, [server.port]) for server in (one, two)]
            assert await asyncio.gather(*(_reload(proxy, text) for text in texts)) == [True, True]
            assert await client.get() == b"+two\r\n"
            reload = asyncio.create_task(_reload(proxy, configuration(last, [one.port])))
            await asyncio.sleep(0)
            assert proxy.node is not None
            proxy.node.abort()
            assert not await reload
            assert not await _can_connect(new)
            assert not await _can_connect(last)
            client.close()

    asyncio.run(check())


async def _can_connect(port: int) -> bool:
    try:
        _, writer = await asyncio.open_connection(HOST, port)
    except OSError:
        return False
    writer.close()
    return True


def test_clients_stay_connected_when_a_pool_is_moved_or_renamed() -> None:
    async def check() -> None:
        async with fake_shard(REPLIES_ONE) as one, our_proxy([one.port]) as proxy:
            client = await Client.connect(proxy)
            new = free_port()
            assert await _reload(proxy, configuration(new, [one.port]))
            assert await client.get() == b"+one\r\n"
            assert await _can_connect(new)
            assert not await _can_connect(proxy.port)
            assert await _reload(proxy, configuration(new, [one.port]).replace("alpha", "beta"))
            assert await client.get() == b"+one\r\n"
            # With both a new name and a new address it is a different pool, and the old one closes.
            text = configuration(free_port(), [one.port]).replace("alpha", "gamma")
            assert await _reload(proxy, text)
            assert await client.line() == b""
            client.close()

    asyncio.run(check())


def test_reload_restores_ejected_servers() -> None:
    async def check() -> None:
        eject = "auto_eject_hosts: true\nserver_failure_limit: 1\nserver_retry_timeout: 60000"
        port = free_port()
        async with our_proxy([port], eject) as proxy:
            for _ in range(2):
                assert await call(proxy, b"GET", b"a") == b"-ERR Connection refused\r\n"
            async with fake_shard(REPLIES_ONE, port):
                assert await call(proxy, b"GET", b"a") == b"-ERR Connection refused\r\n"
                assert await _reload(proxy, configuration(proxy.port, [port], eject))
                assert await call(proxy, b"GET", b"a") == b"+one\r\n"

    asyncio.run(check())


def test_unix_sockets_work_for_clients_and_servers(tmp_path: Path) -> None:
    """The pool listens on a socket with the configured permissions; its server uses another."""

    async def check() -> None:
        front, back = tmp_path / "front", tmp_path / "back"
        async with (
            fake_shard(replies_with(b"+path\r\n"), path=back),
            our_proxy([free_port()]) as proxy,
        ):
            text = f"alpha:\n  listen: {front} 600\n  redis: true\n  servers:\n   - {back}:1\n"
            assert await _reload(proxy, text)
            assert front.stat().st_mode & 0o777 == 0o600
            reader, writer = await asyncio.open_unix_connection(front)
            writer.write(request(b"GET", b"a"))
            assert await asyncio.wait_for(reader.readline(), 2 * TIMEOUT_SCALE) == b"+path\r\n"
            writer.close()

    asyncio.run(check())


def test_reload_enables_explain_refusals() -> None:
    """This applies to existing clients too, even if a request arrives in pieces."""

    async def check() -> None:
        async with fake_shard(REPLIES_ONE) as one, our_proxy([one.port]) as proxy:
            client = await Client.connect(proxy)
            assert await client.get() == b"+one\r\n"
            directives = "explain_refusals: true"
            assert await _reload(proxy, configuration(proxy.port, [one.port], directives))
            for piece in (request(b"KEYS", b"*")[:-1], b"\n"):
                client.write(piece)
                await asyncio.sleep(0.01)
            assert (await client.line()).startswith(b"-ERR 'keys' is not supported by")
            assert await client.get() == b"+one\r\n"
            client.close()

    asyncio.run(check())


def test_removing_the_password_authenticates_existing_clients() -> None:
    """A password that is added later is required from new clients."""

    async def check() -> None:
        async with fake_shard(REPLIES_ONE) as one, our_proxy([one.port], "redis_auth: a") as proxy:
            client = await Client.connect(proxy)
            assert await client.get() == b"-NOAUTH Authentication required\r\n"
            assert await _reload(proxy, configuration(proxy.port, [one.port]))
            assert await client.get() == b"+one\r\n"
            assert await _reload(proxy, configuration(proxy.port, [one.port], "redis_auth: b"))
            received = await exchange(proxy, request(b"GET", b"a"))
            assert received.data == b"-NOAUTH Authentication required\r\n"
            client.close()

    asyncio.run(check())
