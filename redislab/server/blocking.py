"""Blocked clients: BLPOP and the other blocking commands.

A command that finds no data returns a `Block`. The client then joins a queue for each of its keys.
When a command adds data to a key, its clients are served in FIFO order before the next command runs
(`src/blocked.c` of Redis 7.0).
"""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING

from redislab.engine.errors import CommandError
from redislab.server.dispatch import apply_reply_mode

if TYPE_CHECKING:
    from redislab.engine.table import Block
    from redislab.server.clients.client import Client
    from redislab.server.node import Node


class Blocking:
    """The blocked clients of one node."""

    def __init__(self, node: Node) -> None:
        self.node = node
        self.queues: dict[tuple[int, bytes], dict[Client, None]] = {}
        self.timers: dict[Client, asyncio.TimerHandle] = {}
        self.requests: dict[Client, list[bytes]] = {}
        self.unblock_on_delete_count = 0  # clients that also unblock when their key is deleted

    def __len__(self) -> int:
        return len(self.requests)

    def block(self, client: Client, block: Block, args: list[bytes]) -> None:
        """Block a client on the keys of `block` and start its timeout."""
        client.blocked = block
        self.unblock_on_delete_count += block.unblocked_by_deletion
        self.requests[client] = args
        for key in block.keys:
            queue = self.queues.setdefault((client.db.index, key), {})
            if client not in queue:
                queue[client] = None
                client.db.blocking_keys[key] = client.db.blocking_keys.get(key, 0) + 1
        if block.timeout_s > 0:
            self.timers[client] = self.node.loop.call_later(block.timeout_s, self.time_out, client)
        if client.session is not None:
            client.session.waiting = True

    def forget(self, client: Client) -> None:
        """Remove a client from the wait queues after it was served or disconnected."""
        block, client.blocked = client.blocked, None
        if block is None:
            return
        client.last_used = self.node.loop_time()  # the wait doesn't count toward `timeout`
        self.unblock_on_delete_count -= block.unblocked_by_deletion
        self.requests.pop(client, None)
        timer = self.timers.pop(client, None)
        if timer is not None:
            timer.cancel()
        database = client.db
        for key in block.keys:
            queue = self.queues.get((database.index, key), {})
            if client not in queue:
                continue
            del queue[client]
            database.blocking_keys[key] -= 1
            if not database.blocking_keys[key]:
                del database.blocking_keys[key]
                del self.queues[database.index, key]
        if client.session is not None:
            client.session.waiting = False

    def time_out(self, client: Client) -> None:
        """Time out a blocked client; a sleeping node defers this until it wakes."""
        block = client.blocked
        if block is None:
            return
        if self.node.asleep and block.keys:
            remaining = self.node.sleep_remaining()
            self.timers[client] = self.node.loop.call_later(remaining, self.time_out, client)
            return
        self.release(client, block.on_timeout)

    def release(self, client: Client, reply: bytes) -> None:
        """Send a blocked client its reply and resume its pipeline."""
        self.forget(client)
        filtered = apply_reply_mode(client, reply)
        if isinstance(filtered, bytes):
            client.send(filtered)
        if client.session is not None:
            self.node.loop.call_soon(client.session.resume)

    def serve_ready(self) -> None:
        """Serve the clients whose keys have received data, in the order the keys became ready.

        Deferred while a slow script runs or the node sleeps.
        """
        if self.node.scripts.slow.client is not None or self.node.asleep:
            return
        ready = self.node.engine.ready
        while ready:
            index, key = next(iter(ready))
            del ready[index, key]
            database = self.node.engine.databases[index]
            database.lookup(key)
            values = database.values
            for client in list(self.queues.get((index, key), ())):
                if key not in values and not self.unblock_on_delete_count:
                    break  # earlier clients consumed all the data
                self._serve(client, key)

    def _serve(self, client: Client, key: bytes) -> None:
        """Retry a blocked client's command on a ready key, and unblock it if it completes."""
        block, node = client.blocked, self.node
        if block is None:
            return
        # Attribute the changes to this client, whose invalidations then follow its reply.
        previous, node.current = node.current, client
        began = node.clock()
        try:
            reply = block.serve(client, key)
        except CommandError as failed:
            reply = node.failure_reply(client.executing, failed)
        if reply is not None:
            args, entry = self.requests[client], client.executing
            if entry is not None:
                node.slowlog.add(client, entry, args, block.spent_s + node.clock() - began)
                if node.engine.propagating:
                    node.propagate(client, entry, args)
            self.release(client, reply)
        node.tracking.send_pending(client)
        node.current = previous
