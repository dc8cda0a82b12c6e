"""Persistence work that blocks all clients, such as SAVE, without blocking the event loop.

Redis does such work synchronously, so its clients simply wait. Here the work is a coroutine that
yields to the loop regularly, while the node serves no clients, as under DEBUG SLEEP. A transaction
cannot wait, so there the work runs synchronously and must not await the disk.
"""

from __future__ import annotations

from collections.abc import Callable, Coroutine, Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any

from redislab.engine.errors import CommandError
from redislab.engine.table import Block, Reply
from redislab.server.persistence.disk import in_background

if TYPE_CHECKING:
    from redislab.server.clients.client import Client
    from redislab.server.node import Node

# Takes whether it may await the disk; returns a reply or raises CommandError.
Work = Callable[[bool], Coroutine[Any, Any, bytes]]


@contextmanager
def suspended(node: Node) -> Iterator[None]:
    """Suspend the node for the duration of the block."""
    node.suspend()
    try:
        yield
    finally:
        node.resume()


def reply_after(client: Client, work: Work) -> Reply:
    """Run a slow command's work, blocking the client until its reply is ready.

    Args:
        client: The client that sent the command.
        work: The work that produces the reply.
    """
    if client.deny_blocking or client.session is None:
        return _run_synchronously(work(False))
    node, entry = client.node, client.executing
    block = Block((), 0, lambda _c, _key: None, b"")

    async def run_and_reply() -> None:
        try:
            reply = await work(True)
        except CommandError as failed:
            reply = node.failure_reply(entry, failed)
        if client.blocked is block:
            node.blocking.release(client, reply)

    in_background(node, run_and_reply())
    return block


def _run_synchronously(work: Coroutine[Any, Any, bytes]) -> bytes:
    """Drive a coroutine to completion without the loop; it may only yield with `sleep(0)`."""
    while True:
        try:
            waits_for = work.send(None)
        except StopIteration as finished:
            reply: bytes = finished.value
            return reply
        assert waits_for is None, "synchronous work must not await a future"
