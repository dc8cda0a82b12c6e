"""A TCP relay that stands for the one address of a managed service, or for a virtual IP."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, closing, suppress

from benchmarks.servers import HOST

_CHUNK_BYTES = 65536


class Relay:
    """Forwards connections to a server. Clear one of its gates to delay what passes there.

    Attributes:
        target: The port of the server that new connections go to.
        connections: The gate for new connections.
        replies: The gate for what the server sends to connections that haven't subscribed.
        messages: The gate for what it sends to subscribers.
        held: What is waiting at those two gates.
    """

    def __init__(self, target: int) -> None:
        self.target = target
        self.connections, self.replies, self.messages = (asyncio.Event() for _ in range(3))
        self.held: list[bytes] = []
        self._tasks: set[asyncio.Task[None]] = set()
        self.open_gates()

    @asynccontextmanager
    async def listen(self) -> AsyncIterator[int]:
        """Accept connections, and yield the port."""
        with closing(await asyncio.start_server(self._accept, HOST, 0)) as server:
            try:
                yield server.sockets[0].getsockname()[1]
            finally:
                server.close()
                await self.drop_connections()

    def open_gates(self) -> None:
        for gate in (self.connections, self.replies, self.messages):
            gate.set()

    async def drop_connections(self) -> None:
        for task in self._tasks:
            task.cancel()
        await asyncio.gather(*self._tasks, return_exceptions=True)

    def _accept(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        task = asyncio.create_task(self._forward(reader, writer))
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)
        task.add_done_callback(lambda _: writer.close())

    async def _forward(self, client: asyncio.StreamReader, to_client: asyncio.StreamWriter) -> None:
        gate = self.replies

        async def forward_requests() -> None:
            nonlocal gate
            with closing(to_server), suppress(OSError):
                while data := await client.read(_CHUNK_BYTES):
                    if b"SUBSCRIBE" in data:
                        gate = self.messages
                    to_server.write(data)

        await self.connections.wait()
        with suppress(OSError):
            server, to_server = await asyncio.open_connection(HOST, self.target)
            requests = asyncio.create_task(forward_requests())
            try:
                while data := await server.read(_CHUNK_BYTES):
                    self.held.append(data)
                    await gate.wait()
                    self.held.remove(data)
                    to_client.write(data)
            finally:
                requests.cancel()
                to_server.close()
