"""Closing a listener on asyncio's own loop, while a connection is being accepted."""

import asyncio
import socket
from contextlib import closing

from redislab.worlds.real import loop_thread


def test_a_connection_that_was_just_accepted_gets_its_transport(monkeypatch):
    async def close_right_after_accept():
        loop, transports = asyncio.get_running_loop(), []

        class Recording(asyncio.Protocol):
            def connection_made(self, transport):
                transports.append(transport)
                transport.abort()

        server = await loop.create_server(Recording, "127.0.0.1", 0)
        with socket.create_connection(server.sockets[0].getsockname()):
            # An iteration runs its timers after its sockets.
            loop.call_later(0, server.close)
            for _ in range(10):
                await asyncio.sleep(0)
        return len(transports), server.is_serving()

    monkeypatch.setattr(loop_thread, "uvloop", None)
    with closing(loop_thread._make_loop_class()()) as loop:
        assert loop.run_until_complete(close_right_after_accept()) == (1, False)
