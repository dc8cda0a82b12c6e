"""After a stall, the loop reads pending socket data before it fires timers."""

from __future__ import annotations

import asyncio
import socket
import time

import pytest

from redislab.worlds.background import Background, OwnedLoop, Owner


@pytest.mark.parametrize("owner", [None, Owner("redis-1")])
def test_what_lies_in_the_socket_of_a_busy_program_is_no_timeout(owner: Owner | None) -> None:
    """This applies to a lab's queries to its nodes, and to queries between nodes."""

    async def ask() -> bytes:
        here, there = socket.socketpair()
        reader, writer = await asyncio.open_connection(sock=here)
        with there:
            asyncio.get_running_loop().call_soon(answer, there)
            async with asyncio.timeout(0.05):
                said = await reader.read(9)
        writer.close()
        return said

    def answer(there: socket.socket) -> None:
        there.sendall(b"+PONG\r\n")
        time.sleep(0.15)

    background = Background("test")
    try:
        assert background.call(ask(), owner) == b"+PONG\r\n"
    finally:
        background.close()


def test_a_timer_that_is_cancelled_late_does_not_go_off() -> None:
    loop = OwnedLoop()
    called: list[str] = []

    async def tell() -> None:
        timer = loop.call_later(0.01, called.append, "timer")
        time.sleep(0.1)  # noqa: ASYNC251 - stall the loop on purpose
        await asyncio.sleep(0)
        await asyncio.sleep(0)
        timer.cancel()
        await asyncio.sleep(0.05)

    loop.run_until_complete(tell())
    loop.close()
    assert not called
