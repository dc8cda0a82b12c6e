"""After a stall, the loop reads pending socket data before it fires timers."""

import asyncio
import socket
import time

import pytest

from redislab.worlds.real.loop_thread import LoopThread, OwnedLoop, Owner


@pytest.mark.parametrize("owner", [None, Owner("redis-1")])
def test_reply_received_during_a_stall_is_not_a_timeout(owner: Owner | None) -> None:
    """This applies to a lab's queries to its nodes, and to queries between nodes."""

    async def read_reply_with_timeout() -> bytes:
        here, there = socket.socketpair()
        reader, writer = await asyncio.open_connection(sock=here)
        with there:
            asyncio.get_running_loop().call_soon(reply_then_stall_loop, there)
            async with asyncio.timeout(0.05):
                reply = await reader.read(9)
        writer.close()
        return reply

    def reply_then_stall_loop(there: socket.socket) -> None:
        there.sendall(b"+PONG\r\n")
        time.sleep(0.15)

    background = LoopThread("test")
    try:
        assert background.call(read_reply_with_timeout(), owner) == b"+PONG\r\n"
    finally:
        background.close()


def test_overdue_timer_can_still_be_canceled() -> None:
    loop = OwnedLoop()
    called: list[str] = []

    async def stall_then_cancel() -> None:
        timer = loop.call_later(0.01, called.append, "timer")
        time.sleep(0.1)  # noqa: ASYNC251 - stall the loop on purpose
        await asyncio.sleep(0)
        await asyncio.sleep(0)
        timer.cancel()
        await asyncio.sleep(0.05)

    loop.run_until_complete(stall_then_cancel())
    loop.close()
    assert not called
