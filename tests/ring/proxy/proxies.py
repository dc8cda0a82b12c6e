"""Run real nutcracker and our proxy with the same configuration and the same servers.

Our proxy runs on the test's own event loop. Clients send and receive raw bytes, so that no library
stands between a test and the wire.
"""

import asyncio
import contextlib
import json
import math
import tempfile
from collections.abc import AsyncIterator, Callable, Sequence
from dataclasses import dataclass, replace
from pathlib import Path

from redislab.ring.proxy import ProxyNode
from redislab.ring.proxy.conf import read_conf
from redislab.server.main import environment
from redislab.worlds.real.ports import free_port
from tests.ring.nutcracker import nutcracker_path
from tests.servers import HOST
from tests.waiting import TIMEOUT_SCALE

START_TIMEOUT_S = 30.0 * TIMEOUT_SCALE
REPLY_TIMEOUT_S = 10.0 * TIMEOUT_SCALE
# After this long without a byte, assume that nothing more is coming.
SILENCE_S = 0.15
# Makes `exchange` read until the proxy closes the connection.
UNTIL_CLOSED = math.inf


@dataclass(frozen=True)
class Proxy:
    """A running proxy.

    Attributes:
        name: "nutcracker" or "ours".
        port: The port of its only pool.
        stats_port: The stats port.
        node: Our proxy's node, or None for real nutcracker.
    """

    name: str
    port: int
    stats_port: int
    node: ProxyNode | None = None


def request(*words: bytes) -> bytes:
    """Encode a request as a RESP array."""
    return b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%b\r\n" % (len(w), w) for w in words)


def configuration(port: int, servers: Sequence[int | str], directives: str = "") -> str:
    """Return a config file with one pool and the extra `directives`, one per line.

    Servers are given as local ports or as addresses. They get names, so that key placement does not
    depend on their ports.
    """
    lines = [f"listen: {HOST}:{port}", "redis: true", *directives.splitlines(), "servers:"]
    for at, server in enumerate(servers):
        address = server if isinstance(server, str) else f"{HOST}:{server}"
        lines.append(f"- {address}:1 shard-{at}")
    return "alpha:\n" + "".join(f"  {line}\n" for line in lines)


@contextlib.asynccontextmanager
async def real_proxy(servers: Sequence[int | str], directives: str = "") -> AsyncIterator[Proxy]:
    """Run real nutcracker."""
    program = nutcracker_path()
    port, stats_port = free_port(), free_port()
    with tempfile.TemporaryDirectory(prefix="redislab-proxy-") as folder:
        file = Path(folder) / "nutcracker.yml"
        file.write_text(configuration(port, servers, directives), encoding="utf-8")
        argv = ["-c", str(file), "-o", f"{folder}/log", "-p", f"{folder}/pid"]
        argv += ["-s", str(stats_port), "-a", HOST, "-i", "50"]
        process = await asyncio.create_subprocess_exec(program, *argv)
        try:
            async with asyncio.timeout(START_TIMEOUT_S):
                while not await _is_listening(port):
                    assert process.returncode is None, (Path(folder) / "log").read_text()
                    await asyncio.sleep(0.01)
            yield Proxy("nutcracker", port, stats_port)
        finally:
            process.kill()
            await process.wait()


@contextlib.asynccontextmanager
async def our_proxy(
    servers: Sequence[int | str],
    directives: str = "",
    log: Callable[[str], None] = lambda _line: None,
    files: int = 0,
) -> AsyncIterator[Proxy]:
    """Run our proxy in this process."""
    port, stats_port = free_port(), free_port()
    config = read_conf(configuration(port, servers, directives).encode(), "nutcracker.yml")
    config = replace(config, stats_port=stats_port)
    node = ProxyNode(config, environment(log, "proxy"), files=files)
    await node.start()
    try:
        yield Proxy("ours", port, stats_port, node)
    finally:
        await node.stop()


@contextlib.asynccontextmanager
async def both_proxies(
    servers: Sequence[int | str], directives: str = ""
) -> AsyncIterator[tuple[Proxy, Proxy]]:
    """Run real nutcracker and our proxy."""
    async with real_proxy(servers, directives) as real, our_proxy(servers, directives) as ours:
        yield real, ours


async def _is_listening(port: int) -> bool:
    try:
        _, writer = await asyncio.open_connection(HOST, port)
    except OSError:
        return False
    writer.close()
    return True


@dataclass(frozen=True)
class Received:
    """The bytes that a client received, and whether the proxy closed the connection."""

    data: bytes
    is_closed: bool


async def exchange(
    proxy: Proxy,
    data: bytes,
    *,
    lines: float = 1,
    silence: float = SILENCE_S,
    end: bytes | None = None,
) -> Received:
    """Send bytes on a new connection and collect the response until silence or `end`.

    Args:
        proxy: The proxy to connect to.
        data: The bytes to send.
        lines: The number of lines to wait for with the full reply timeout before silence counts.
            `UNTIL_CLOSED` waits until the proxy closes the connection.
        silence: The seconds of silence that end the response.
        end: Stop as soon as the response ends with these bytes.
    """
    reader, writer = await asyncio.open_connection(HOST, proxy.port)
    writer.write(data)
    received = b""
    is_closed = False
    try:
        while not is_closed:
            is_due = received.count(b"\r\n") < lines
            seconds = REPLY_TIMEOUT_S if is_due else silence
            piece = await asyncio.wait_for(reader.read(65536), seconds)
            received += piece
            is_closed = not piece
            if end is not None and received.endswith(end):
                break
    except TimeoutError:
        pass
    except ConnectionError:
        is_closed = True
    finally:
        writer.close()
    return Received(received, is_closed)


async def call(proxy: Proxy, *words: bytes) -> bytes:
    """Send one request and return the first chunk of the reply."""
    reader, writer = await asyncio.open_connection(HOST, proxy.port)
    writer.write(request(*words))
    try:
        return await asyncio.wait_for(reader.read(65536), REPLY_TIMEOUT_S)
    finally:
        writer.close()


async def stats(proxy: Proxy) -> dict[str, object]:
    """Return the parsed JSON from the stats port."""
    reader, writer = await asyncio.open_connection(HOST, proxy.stats_port)
    try:
        parsed = json.loads(await asyncio.wait_for(reader.read(), REPLY_TIMEOUT_S))
    finally:
        writer.close()
    assert isinstance(parsed, dict)
    return parsed
