"""The simulated servers and transports answer asyncio's interface as the real ones do."""

import asyncio
import socket
import warnings
from contextlib import suppress

import pytest

from redislab import SingleLab
from redislab.worlds.sim import SimLoop
from redislab.worlds.sim.listeners import ListeningSocket


@pytest.fixture(params=["asyncio", "sim"])
def run(request):
    """Run a coroutine on a real loop or on a simulated host, so that asyncio is the reference."""
    if request.param == "asyncio":
        yield asyncio.run
        return
    loop = SimLoop(seed=1)
    context = loop.network.process("host").context.copy()
    yield lambda coroutine: loop.run_until_complete(loop.create_task(coroutine, context=context))
    loop.close()


class SmallBuffer(asyncio.BufferedProtocol):
    """Receives three bytes at a time, until EOF."""

    def __init__(self):
        self.buffer = bytearray(3)
        self.data = b""
        self.received = asyncio.get_running_loop().create_future()

    def get_buffer(self, sizehint):
        return self.buffer

    def buffer_updated(self, nbytes):
        self.data += self.buffer[:nbytes]

    def eof_received(self):
        self.received.set_result(self.data)


async def reply_after_eof(reader, writer):
    writer.write(await reader.read())
    writer.close()


def test_server_serves_from_start_until_canceled(run):
    async def scenario():
        server = await asyncio.start_server(reply_after_eof, "127.0.0.1", 0, start_serving=False)
        assert server.get_loop() is asyncio.get_running_loop()
        assert not server.is_serving()
        await server.start_serving()
        assert server.is_serving()
        (listening,) = server.sockets
        assert (listening.family, listening.type) == (socket.AF_INET, socket.SOCK_STREAM)
        serving = asyncio.create_task(server.serve_forever())
        closed = asyncio.create_task(server.wait_closed())
        reader, writer = await asyncio.open_connection(*listening.getsockname())
        writer.write(b"hello")
        writer.write_eof()
        assert await reader.read() == b"hello"
        writer.close()
        assert not closed.done()
        serving.cancel()
        await asyncio.wait([serving, closed])
        assert not server.is_serving()
        assert not server.sockets
        await server.wait_closed()

    run(scenario())


@pytest.mark.parametrize("method", ["close_clients", "abort_clients"])
def test_server_ends_the_connections_that_it_accepted(run, method):
    async def scenario():
        accepted = asyncio.Queue()
        server = await asyncio.start_server(lambda _, x: accepted.put_nowait(x), "127.0.0.1", 0)
        reader, writer = await asyncio.open_connection(*server.sockets[0].getsockname())
        server_side = await accepted.get()
        server.close()
        getattr(server, method)()
        await server.wait_closed()
        assert server_side.is_closing()
        with suppress(ConnectionResetError):  # the simulation's `abort` always sends RST
            assert await reader.read() == b""
        writer.close()

    run(scenario())


def test_transport_describes_itself_and_switches_protocols(run):
    async def scenario():
        loop = asyncio.get_running_loop()
        async with await asyncio.start_server(reply_after_eof, "127.0.0.1", 0) as server:
            address = server.sockets[0].getsockname()
            numeric = socket.NI_NUMERICHOST | socket.NI_NUMERICSERV
            assert await loop.getnameinfo(address, numeric) == (address[0], str(address[1]))
            transport, first = await loop.create_connection(asyncio.Protocol, *address)
            sock = transport.get_extra_info("socket")
            assert sock.getpeername() == address
            assert sock.getsockname() == transport.get_extra_info("sockname") != address
            keepalive = socket.SOL_SOCKET, socket.SO_KEEPALIVE
            assert not sock.getsockopt(*keepalive)
            sock.setsockopt(*keepalive, 1)
            assert sock.getsockopt(*keepalive)

            transport.pause_reading()
            assert not transport.is_reading()
            transport.resume_reading()
            assert transport.is_reading()

            assert transport.get_protocol() is first
            second = SmallBuffer()
            transport.set_protocol(second)
            assert transport.get_protocol() is second
            assert transport.can_write_eof()
            transport.write(b"more than one buffer")
            transport.write_eof()
            assert await second.received == b"more than one buffer"
            transport.close()
            assert "clos" in repr(transport)

    run(scenario())


def test_hosts_and_processes_show_their_names():
    loop = SimLoop(seed=1)
    process = loop.network.process("server")
    assert repr(process.host) == f"<Host server {process.host.ip}>"
    assert repr(process) == f"<Process {process.number} of server, {process.state}>"
    loop.close()


def test_blocking_socket_has_a_peer_but_no_descriptor():
    with SingleLab() as lab:
        client = lab.client(single_connection_client=True)
        client.ping()
        sock = client.connection._sock
        assert sock.getpeername()[1] == int(client.config_get("port")["port"])
        assert sock.fileno() == -1
        assert repr(lab.journal).endswith(f" messages and {len(lab.journal.events)} events>")


def test_listening_socket_has_no_descriptor():
    assert ListeningSocket(("127.0.0.1", 7000)).fileno() == -1


def test_closing_the_loop_does_not_warn_about_cleanup_that_cannot_run():
    async def wait_then_clean_up():
        try:
            await asyncio.Future()
        finally:  # as redis-py's cluster client does, if it is fetching its slot map
            await asyncio.create_task(asyncio.sleep(0))

    loop = SimLoop(seed=1)
    task = loop.create_task(wait_then_clean_up())
    loop.run_for(1)
    assert not task.done()
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always")
        loop.close()
    assert caught == []
