"""Tests of the proxy's request timeouts.

A proxy that was busy or paused must read the replies waiting in its sockets before it declares a
timeout. Otherwise it would eject healthy servers because of its own delay.
"""

import asyncio
import socket
import threading
import time
from collections.abc import Iterator

import pytest

from redislab import RingLab
from redislab.ring.proxy.timeouts import RequestTimeout
from redislab.worlds.sim.loop import SimLoop
from tests.ring.proxy.proxies import HOST, REPLY_TIMEOUT_S, exchange, our_proxy, request, stats

EJECT_ON_FIRST_TIMEOUT = "auto_eject_hosts: true\nserver_failure_limit: 1\ntimeout: "


class TimeoutHarness:
    """A `RequestTimeout` on a clock that can jump, like that of a suspended or busy process."""

    def __init__(self) -> None:
        self.loop = SimLoop()
        self.jumped = 0.0
        self.timed_out_at: list[float] = []
        self.timer = RequestTimeout(
            self.loop,
            lambda: self.loop.now + self.jumped,
            lambda: self.timed_out_at.append(self.now),
        )

    @property
    def now(self) -> float:
        return self.loop.now + self.jumped


@pytest.fixture
def harness() -> Iterator[TimeoutHarness]:
    created = TimeoutHarness()
    yield created
    created.loop.close()


def test_request_times_out_after_the_configured_timeout(harness: TimeoutHarness) -> None:
    harness.timer.track(1, 0.4)
    harness.loop.run_for(0.3)
    harness.timer.track(2, 0.4)
    harness.timer.answered += 1
    harness.loop.run_for(0.39)
    assert not harness.timed_out_at
    harness.loop.run_for(1)
    assert harness.timed_out_at == [pytest.approx(0.7)]


def test_answered_requests_never_time_out(harness: TimeoutHarness) -> None:
    for _ in range(1000):
        harness.timer.track(1, 0.4)
        harness.timer.answered += 1
        harness.loop.run_for(0.01)
    harness.loop.run_for(1)
    assert not harness.timed_out_at


def test_late_check_extends_the_deadline_once_by_the_delay(harness: TimeoutHarness) -> None:
    harness.timer.track(1, 0.4)
    harness.jumped = 0.1
    harness.loop.run_for(0.49)
    assert not harness.timed_out_at
    harness.loop.run_for(0.02)
    assert harness.timed_out_at == [pytest.approx(0.6)]


@pytest.mark.integration
def test_reply_waiting_in_the_socket_of_a_busy_proxy_is_not_a_timeout() -> None:
    """The server runs in its own thread and replies while the proxy's loop is blocked."""
    answered = threading.Event()

    def serve(listener: socket.socket) -> None:
        connection, _ = listener.accept()
        with connection:
            while connection.recv(4096):
                connection.sendall(b"+OK\r\n")
                answered.set()

    async def check() -> None:
        with socket.create_server((HOST, 0)) as listener:
            thread = threading.Thread(target=serve, args=(listener,))
            thread.start()
            async with our_proxy(
                [listener.getsockname()[1]], EJECT_ON_FIRST_TIMEOUT + "100"
            ) as proxy:
                reader, writer = await asyncio.open_connection(HOST, proxy.port)
                for _ in range(3):
                    answered.clear()
                    writer.write(request(b"GET", b"a"))
                    assert proxy.node is not None
                    (connection,) = proxy.node.pools["alpha"].shards[0].connections
                    async with asyncio.timeout(REPLY_TIMEOUT_S):
                        while not connection.sent:  # noqa: ASYNC110 - there is no event for this
                            await asyncio.sleep(0)
                    assert answered.wait(REPLY_TIMEOUT_S)
                    time.sleep(0.15)  # noqa: ASYNC251 - block the loop on purpose
                    assert await reader.readline() == b"+OK\r\n"
                writer.close()
            await asyncio.to_thread(thread.join, REPLY_TIMEOUT_S)

    asyncio.run(check())


class CheapMsetServer(asyncio.Protocol):
    """A fake server that answers an MSET by counting its "x" values, at almost no CPU cost."""

    left = 0

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        assert isinstance(transport, asyncio.Transport)
        self.transport = transport

    def data_received(self, data: bytes) -> None:
        if not self.left:
            self.left = int(data[1 : data.index(b"\r\n")]) // 2
        self.left -= data.count(b"x")
        if not self.left:
            self.transport.write(b"+OK\r\n")


def test_mset_of_40_000_keys_ejects_no_server() -> None:
    words = [b"MSET"]
    for number in range(40_000):
        words += [b"key:%d" % number, b"x"]

    async def check() -> None:
        loop = asyncio.get_running_loop()
        servers = [await loop.create_server(CheapMsetServer, HOST, 0) for _ in range(3)]
        ports = [server.sockets[0].getsockname()[1] for server in servers]
        async with our_proxy(ports, EJECT_ON_FIRST_TIMEOUT + "400") as proxy:
            received = await exchange(proxy, request(*words), end=b"\r\n")
            assert received.data == b"+OK\r\n"
            pool = (await stats(proxy))["alpha"]
            assert isinstance(pool, dict)
            assert pool["server_ejects"] == 0
        for server in servers:
            server.close()

    asyncio.run(check())


@pytest.mark.parametrize("world", ["sim", "live"])
def test_paused_proxy_ejects_no_server(world: str) -> None:
    with RingLab(world=world, seed=7, timeout_ms=200) as lab:
        load = lab.load(rate=100, keys=30)
        lab.run_for(0.1)
        for _ in range(3):
            lab.pause(lab.proxies[0])
            lab.run_for(0.5)
            lab.resume(lab.proxies[0])
            lab.run_for(0.1)
        load.stop()
        assert not [event for event in lab.events if event.kind == "eject"]
        assert load.answered
