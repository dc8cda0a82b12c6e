"""A misbehaving client neither blocks other clients nor leaks resources in our server."""

import asyncio
import contextlib
import os
import socket
import struct
import sys
import threading
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from redislab.server import Node
from redislab.server.configuration.config import Config
from redislab.server.main import environment
from tests.fuzz.raw_requests import request
from tests.servers import HOST, Address, Wire, free_port, our_server
from tests.waiting import until

PING_COUNT = 200_000
CONNECTION_COUNT = 10_000
BATCH_SIZE = 100
LEAKED_MB_MAX = 20
TIMEOUT_S = 60.0


def connect(address: Address) -> socket.socket:
    connection = socket.create_connection((address.host, address.port), 30)
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return connection


def wait_for(condition: Callable[[], bool]) -> None:
    until(condition, seconds=TIMEOUT_S)


def open_descriptors(address: Address) -> int:
    return len(list(Path(f"/proc/{address.process.pid}/fd").iterdir()))


def resident_mb(address: Address) -> float:
    pages = Path(f"/proc/{address.process.pid}/statm").read_text(encoding="ascii").split()[1]
    return int(pages) * os.sysconf("SC_PAGE_SIZE") / 2**20


@contextlib.contextmanager
def sending(connection: socket.socket, data: bytes) -> Iterator[None]:
    """Send from a thread, so that the caller can read replies while the buffers are full."""
    sender = threading.Thread(target=connection.sendall, args=(data,))
    sender.start()
    yield
    sender.join()


@pytest.mark.integration
@pytest.mark.parametrize(
    ("head", "piece", "times", "answer"),
    [
        pytest.param(
            b"", request(b"PING"), PING_COUNT, b"+PONG\r\n" * PING_COUNT, id="a long pipeline"
        ),
        pytest.param(b"", b"PING\r\n", PING_COUNT, b"+PONG\r\n" * PING_COUNT, id="inline commands"),
        pytest.param(
            b"*1000001\r\n$3\r\nDEL\r\n",
            b"$1\r\nk\r\n",
            1_000_000,
            b":0\r\n",
            id="a million arguments",
        ),
    ],
)
def test_flooding_client_does_not_starve_others(
    head: bytes, piece: bytes, times: int, answer: bytes, our_redis: Address
) -> None:
    flood = head + piece * times
    with connect(our_redis) as busy, Wire(our_redis) as other, sending(busy, flood):
        served = 0
        busy.settimeout(0.001)
        received = 0
        while received < len(answer):
            assert other.call(b"PING").text == b"PONG"
            served += 1
            with contextlib.suppress(TimeoutError):
                received += len(busy.recv(1 << 20))
        assert served > 10, "other clients were blocked during the flood"


def test_byte_by_byte_requests_do_not_block_others(our_redis: Address) -> None:
    data = request(b"ECHO", b"x" * 40)
    senders = [connect(our_redis) for _ in range(BATCH_SIZE)]
    with Wire(our_redis) as other:
        for at in range(len(data)):
            for sender in senders:
                sender.sendall(data[at : at + 1])
            assert other.call(b"PING").text == b"PONG"
    for sender in senders:
        assert sender.recv(100) == b"$40\r\n" + b"x" * 40 + b"\r\n"
        sender.close()


@pytest.mark.integration
@pytest.mark.skipif(sys.platform != "linux", reason="reads /proc")
def test_ten_thousand_connections_leak_no_descriptors_or_memory(our_redis: Address) -> None:
    with Wire(our_redis) as other:
        other.call(b"PING")
        files, memory = open_descriptors(our_redis), resident_mb(our_redis)
        for start in range(0, CONNECTION_COUNT, BATCH_SIZE):
            opened = [connect(our_redis) for _ in range(BATCH_SIZE)]
            for number, connection in enumerate(opened, start):
                _leave_in_odd_state(connection, number)
                connection.close()
            assert other.call(b"PING").text == b"PONG"
        wait_for(lambda: len((other.call(b"CLIENT", b"LIST").text or b"").splitlines()) == 1)
        assert open_descriptors(our_redis) == files
        assert resident_mb(our_redis) < memory + LEAKED_MB_MAX
        assert other.call(b"PUBSUB", b"NUMPAT").text == b"0"


def _leave_in_odd_state(connection: socket.socket, number: int) -> None:
    """Leave a connection in one of several states before it is closed."""
    match number % 8:
        case 0:
            connection.sendall(request(b"SUBSCRIBE", b"c") + request(b"PSUBSCRIBE", b"*"))
        case 1:
            connection.sendall(request(b"BLPOP", b"nothing", b"0"))
        case 2:
            connection.sendall(request(b"WATCH", b"a") + request(b"MULTI") + request(b"GET", b"a"))
        case 3:
            connection.sendall(b"*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$100000\r\n" + b"x" * 5000)
        case 4:  # reset instead of an orderly end
            linger = struct.pack("ii", 1, 0)
            connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, linger)
            connection.sendall(request(b"PING"))
        case 5:
            connection.sendall(request(b"HELLO", b"3") + request(b"CLIENT", b"TRACKING", b"ON"))
        case 6:
            connection.sendall(b"*1\r\n$4\r\nPING\r\n!")
        case _:
            pass


@pytest.mark.integration
def test_unauthenticated_client_that_never_reads_is_disconnected() -> None:
    with our_server("--requirepass", "s") as guarded, Wire(guarded) as other:
        assert other.call(b"AUTH", b"s").text == b"OK"
        with connect(guarded) as silent:
            silent.settimeout(0.2)
            with contextlib.suppress(OSError):
                while True:  # until the server stops accepting input
                    silent.sendall(request(b"AUTH", b"no") * 1000)
            wait_for(lambda: len((other.call(b"CLIENT", b"LIST").text or b"").splitlines()) == 1)
        assert other.call(b"PING").text == b"PONG"


def test_node_releases_all_state_of_disconnected_clients() -> None:
    asyncio.run(check_no_client_state_leaks())


async def check_no_client_state_leaks() -> None:
    port = free_port()
    config = Config.from_args(["--port", str(port), "--save", ""], stdin=None)
    node = Node(config, environment(lambda _: None, "node"))
    await node.start()
    tasks = asyncio.all_tasks()
    try:
        for number in range(400):
            _, writer = await asyncio.open_connection(HOST, port)
            _leave_stream_in_odd_state(writer, number)
            await writer.drain()
            writer.close()
            await asyncio.sleep(0)
        for _ in range(int(TIMEOUT_S * 100)):
            if node.clients:
                await asyncio.sleep(0.01)
        assert not node.clients
        assert not node.blocking.queues
        assert not node.blocking.timers
        assert not node.watches.watchers
        assert not node.engine.databases[0].blocking_keys
        assert node.pubsub.publish(b"c", b"x") == 0
        assert asyncio.all_tasks() <= tasks
    finally:
        await node.stop()


def _leave_stream_in_odd_state(writer: asyncio.StreamWriter, number: int) -> None:
    """Leave an asyncio connection subscribed, blocked, in MULTI or mid-request."""
    states = (
        request(b"SUBSCRIBE", b"c"),
        request(b"BLPOP", b"nothing", b"100"),
        request(b"WATCH", b"a") + request(b"MULTI"),
        request(b"GET", b"a")[:-3],
        b"*1\r\n$4\r\nPING\r\n!",
    )
    writer.write(states[number % len(states)])
