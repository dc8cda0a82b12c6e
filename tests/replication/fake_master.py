"""A scripted fake master and a redislab replica of it, in simulated time."""

import asyncio
import itertools
from collections.abc import Callable, Coroutine, Mapping
from random import Random
from typing import Any

import redis

from redislab.engine.keyspace import Engine
from redislab.engine.rdbsave import rdb_chunks
from redislab.labs.lab import Lab
from redislab.server import Environment
from redislab.server.configuration.config import Config
from redislab.wire.requests import RequestParser
from redislab.wire.resp import bulks
from redislab.worlds.base import NodeSpec
from redislab.worlds.nodes import Runnable, redis_node

REPLICATION_ID = "a" * 40
EOF_MARK = b"f" * 40
MASTER_NAME, REPLICA_NAME = "master", "replica"


class ReplicaConnection:
    """One connection from the replica to the fake master.

    Attributes:
        received: The commands that the replica has sent.
        connected_at: The virtual time of the connection, in seconds.
    """

    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self._reader, self._writer = reader, writer
        self._parser = RequestParser()
        self.received: list[list[bytes]] = []
        self.connected_at = asyncio.get_running_loop().time()

    async def expect(self, name: bytes) -> list[bytes]:
        """Return the replica's next command with this name, answering any before it."""
        while True:
            data = await self._reader.read(1 << 16)
            if not data:
                raise ConnectionError("the replica has hung up")
            for command in self._parser.feed(data):
                self.received.append(command)
                if command[0].upper() == name:
                    return command
                self.write(b"+PONG\r\n" if command[0].upper() == b"PING" else b"+OK\r\n")

    def write(self, data: bytes) -> None:
        """Send bytes."""
        self._writer.write(data)

    async def write_forever(self, data: bytes) -> None:
        """Send the bytes repeatedly until the replica disconnects."""
        while True:
            self.write(data)
            await self._writer.drain()
            await asyncio.sleep(0.001)

    def send_full_sync(self, payload: bytes, offset: int = 100) -> None:
        """Answer PSYNC with +FULLRESYNC and a length-prefixed payload."""
        self.write(
            b"+FULLRESYNC %b %d\r\n$%d\r\n" % (REPLICATION_ID.encode(), offset, len(payload))
        )
        self.write(payload)

    def send(self, *words: bytes) -> None:
        """Add a command to the stream."""
        self.write(bulks(words))

    async def wait_closed(self) -> None:
        """Wait until the replica closes the connection."""
        while data := await self._reader.read(1 << 16):
            self.received += self._parser.feed(data)

    def close(self) -> None:
        """Close the connection."""
        self._writer.close()


MasterScript = Callable[[ReplicaConnection], Coroutine[Any, Any, None]]


class FakeMaster:
    """A fake master that runs one script per connection, repeating the last script."""

    def __init__(self, scripts: list[MasterScript], config: Config) -> None:
        self._scripts = scripts
        self._config = config
        self._tasks: list[asyncio.Task[None]] = []
        self._server: asyncio.Server | None = None
        self.connections: list[ReplicaConnection] = []

    async def start(self) -> None:
        host = self._config.listen_addresses[0].host
        self._server = await asyncio.start_server(self._handle_connection, host, self._config.port)

    async def _handle_connection(
        self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter
    ) -> None:
        connection = ReplicaConnection(reader, writer)
        script = self._scripts[min(len(self.connections), len(self._scripts) - 1)]
        self.connections.append(connection)
        try:
            await script(connection)
            await connection.wait_closed()
        except OSError:
            pass  # the replica disconnected, as it should from a misbehaving master
        finally:
            writer.close()

    async def stop(self) -> None:
        self.abort()

    def abort(self) -> None:
        if self._server is not None:
            self._server.close()


class FakeMasterLab(Lab):
    """A lab with a scripted fake master and one replica.

    Args:
        scripts: The master's scripts, one per connection.
        config: The replica's directives.
        follows: Whether to send REPLICAOF immediately.
    """

    _relayed = False

    def __init__(
        self, *scripts: MasterScript, config: Mapping[str, str] | None = None, follows: bool = True
    ) -> None:
        self.fake_master: FakeMaster | None = None

        def make_node(file: str, environment: Environment) -> Runnable:
            if environment.name == MASTER_NAME:
                config = Config.from_text(environment.disk.read(file))
                self.fake_master = FakeMaster(list(scripts), config)
                return self.fake_master
            return redis_node(file, environment)

        super().__init__("sim", 3, make_node=make_node)
        self._start(NodeSpec(MASTER_NAME, {}))
        address = self.find(MASTER_NAME)
        directives = {"repl-timeout": "10", "enable-debug-command": "yes"} | dict(config or {})
        self._start(NodeSpec(REPLICA_NAME, directives))
        self.replica: redis.Redis = self.client(REPLICA_NAME)
        self.replica.set("mine", "old")  # data from before the first sync
        if follows:
            self.replica.execute_command("REPLICAOF", address.host, address.port)

    @property
    def master_connections(self) -> list[ReplicaConnection]:
        """The replica's connections to the fake master so far."""
        assert self.fake_master is not None
        return self.fake_master.connections

    @property
    def retry_delays(self) -> list[float]:
        """The seconds between the replica's consecutive connection attempts."""
        times = [connection.connected_at for connection in self.master_connections]
        return [after - before for before, after in itertools.pairwise(times)]

    @property
    def is_linked(self) -> bool:
        """Whether the replica reports `master_link_status:up`."""
        return self.replica.info("replication")["master_link_status"] == "up"

    def snapshot(self) -> Any:
        """Return the replica's INFO replication."""
        return self.replica.info("replication")


def rdb(**strings: str) -> bytes:
    """Return an RDB file that contains these string keys."""
    engine = Engine(16, lambda: 0, Random(1))
    for key, value in strings.items():
        engine.databases[0].values[key.encode()] = value.encode()
    return b"".join(rdb_chunks(engine, {"redis-ver": "7.0.15"}))
