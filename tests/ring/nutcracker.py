"""Real nutcracker as the reference for key placement, in front of self-identifying servers.

Each fake server answers every GET with its own number, so a pool's reply for a key is the number of
the server that nutcracker chose. Everything except nutcracker runs on one event loop, and keys are
requested in pipelines.
"""

import asyncio
import contextlib
import functools
import json
import os
import re
import socket
import tempfile
from collections.abc import AsyncIterator, Sequence
from dataclasses import dataclass
from pathlib import Path

from redislab.ring.servers import MEMCACHED_PORT, Server
from redislab.wire.requests import RequestParser
from redislab.wire.resp import request
from redislab.worlds.real.ports import free_port
from tests.prerequisites import needs
from tests.waiting import TIMEOUT_SCALE

START_TIMEOUT_S = 30.0 * TIMEOUT_SCALE
EJECT_TIMEOUT_S = 60.0 * TIMEOUT_SCALE
# With longer pipelines, nutcracker takes much longer per request.
PIPELINE_DEPTH = 100
SERVER_NUMBER_REPLY = b"$2\r\n%02d\r\n"
REPLY_BYTES = len(SERVER_NUMBER_REPLY % 0)


def nutcracker_path() -> str:
    return needs("nutcracker")


@dataclass(frozen=True)
class Pool:
    """One pool of the configuration."""

    servers: Sequence[Server]
    hash: str
    distribution: str
    hash_tag: str = ""
    directives: str = ""  # extra lines for the file

    def to_yaml(self, name: str, path: Path) -> str:
        lines = [f"listen: {path}", f"hash: {self.hash}", f"distribution: {self.distribution}"]
        lines += [f"hash_tag: {quoted(self.hash_tag)}"] if self.hash_tag else []
        lines += ["redis: true", *self.directives.splitlines(), "servers:"]
        lines += [f"- {quoted(str(server))}" for server in self.servers]
        return f"{name}:\n" + "".join(f"  {line}\n" for line in lines)


def quoted(text: str) -> str:
    """Return text as a quoted YAML scalar."""
    # JSON leaves DEL unescaped, but YAML rejects it.
    return json.dumps(text, ensure_ascii=False).replace("\x7f", "\\x7f")


class Backend(asyncio.Protocol):
    """A connection to a fake server that replies with the server's number."""

    def __init__(self, number: int, connected: set[asyncio.BaseTransport]) -> None:
        self._answer = SERVER_NUMBER_REPLY % number
        self._connected = connected
        self._parser = RequestParser()

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = transport
        self._connected.add(transport)

    def connection_lost(self, error: Exception | None) -> None:
        self._connected.discard(self._transport)

    def data_received(self, data: bytes) -> None:
        self._transport.write(self._answer * len(self._parser.feed(data)))


class Backends:
    """Listeners for fake servers, each numbered by its position in the given list."""

    def __init__(self) -> None:
        self._listeners: dict[Server, tuple[asyncio.Server, set[asyncio.BaseTransport]]] = {}

    async def listen(self, servers: Sequence[Server]) -> None:
        loop = asyncio.get_running_loop()
        for number, server in enumerate(servers):
            connected = set()
            make = functools.partial(Backend, number, connected)
            if server.port:
                listener = await loop.create_server(make, server.host, server.port)
            else:
                listener = await loop.create_unix_server(make, server.host)
            self._listeners[server] = listener, connected

    def stop(self, server: Server) -> None:
        """Stop a server: refuse new connections and abort the existing ones."""
        listener, connected = self._listeners.pop(server)
        listener.close()
        for transport in connected:
            transport.abort()

    def close(self) -> None:
        for server in list(self._listeners):
            self.stop(server)


@contextlib.asynccontextmanager
async def run_nutcracker(
    pools: Sequence[Pool], stats_port: int | None = None
) -> AsyncIterator[list[Path]]:
    """Run nutcracker with these pools and yield their socket paths, in the same order."""
    with tempfile.TemporaryDirectory(prefix="redislab-nc-") as folder:
        paths = [Path(folder) / str(number) for number in range(len(pools))]
        file = Path(folder) / "nutcracker.yml"
        texts = (pool.to_yaml(f"p{n}", paths[n]) for n, pool in enumerate(pools))
        file.write_text("\n".join(texts), encoding="utf-8")
        process = await asyncio.create_subprocess_exec(
            nutcracker_path(),
            *("-c", str(file), "-s", str(stats_port or free_port()), "-a", "127.0.0.1"),
            *("-i", "50", "-o", f"{folder}/log", "-p", f"{folder}/pid"),
        )
        try:
            async with asyncio.timeout(START_TIMEOUT_S):
                while not all(is_listening(path) for path in paths):
                    assert process.returncode is None, log_text(folder)
                    await asyncio.sleep(0.005)
            yield paths
        finally:
            if process.returncode is None:
                process.terminate()
            await process.wait()


async def wait_for_ejections(stats_port: int, count: int) -> None:
    """Wait until nutcracker has ejected `count` servers, summed over all pools."""
    ejects = 0
    async with asyncio.timeout(EJECT_TIMEOUT_S):
        while ejects < count:
            await asyncio.sleep(0.05)  # nutcracker's stats interval
            reader, writer = await asyncio.open_connection("127.0.0.1", stats_port)
            with contextlib.closing(writer):
                # The stats are not valid JSON if a server name contains a quotation mark.
                counts = re.findall(rb'"server_ejects":(\d+)', await reader.read())
            ejects = sum(map(int, counts))
    assert ejects == count


def is_listening(path: Path) -> bool:
    """Return whether a Unix socket accepts connections."""
    with socket.socket(socket.AF_UNIX) as probe:
        return probe.connect_ex(str(path)) == 0


def log_text(folder: str) -> str:
    return Path(folder, "log").read_text(encoding="utf-8")


async def query_owners(path: Path, keys: Sequence[bytes]) -> list[int]:
    """Return the numbers of the servers that a pool sends these keys to."""
    reader, writer = await asyncio.open_unix_connection(str(path))
    data = b""
    try:
        for begin in range(0, len(keys), PIPELINE_DEPTH):
            pipeline = keys[begin : begin + PIPELINE_DEPTH]
            writer.write(b"".join(request([b"GET", key]) for key in pipeline))
            data += await reader.readexactly(REPLY_BYTES * len(pipeline))
    finally:
        writer.close()
        await writer.wait_closed()
    numbers = [int(word) for word in data.split(b"\r\n")[1::2]]
    assert data == b"".join(SERVER_NUMBER_REPLY % number for number in numbers)
    return numbers


def free_servers(count: int, weights: Sequence[int] = (1,)) -> list[Server]:
    """Return servers on free ports of 127.0.0.1, cycling through the given weights."""
    return [
        Server("127.0.0.1", free_port(), weights[number % len(weights)]) for number in range(count)
    ]


def servers_on_memcached_port(count: int) -> list[Server]:
    """Return servers on port 11211, which labels omit, each on its own loopback address."""
    first = os.getpid() % 250
    return [Server(f"127.{first}.{number + 1}.11", MEMCACHED_PORT) for number in range(count)]
