"""Read-write splitting: a client that writes to the master and reads from its replicas.

Reads are the commands that the server flags as `readonly` in its `COMMAND` reply. Everything else
goes to the master, and so does a read if no replica responds.

`mixed_load` runs many such clients at once to measure the throughput of this setup.
"""

from __future__ import annotations

import asyncio
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from random import Random
from typing import TYPE_CHECKING, Any

import redis

from redislab.wire.replies import ReplyParser
from redislab.wire.resp import bulks
from redislab.worlds.base import NodeHandle, check_fraction

if TYPE_CHECKING:
    from redislab.labs.replication.lab import ReplicationLab


class Router(redis.Redis):
    """A client that writes to a master and reads from its replicas, used like `redis.Redis`.

    Pipelines and subscriptions go to the master.

    Args:
        master: The client for writes.
        replicas: The clients for reads, used round-robin.

    Attributes:
        sent: The number of commands for each server, by "master", "replica 1", and so on.
        master: The client for writes.
        replicas: The clients for reads.
    """

    def __init__(self, master: redis.Redis, replicas: Sequence[redis.Redis]) -> None:
        super().__init__(connection_pool=master.connection_pool)
        self.master: Any = master
        self.replicas: list[Any] = list(replicas)
        self.sent: dict[str, int] = {"master": 0}
        self.sent |= {f"replica {number}": 0 for number in range(1, len(replicas) + 1)}
        self._reads = _read_commands(self.master)
        self._next_replica = 0

    def execute_command(self, *args: Any, **options: Any) -> Any:
        """Send a read to the next replica that responds, and any other command to the master."""
        if str(args[0]).split()[0].lower() in self._reads:
            for _ in self.replicas:
                number = self._next_replica % len(self.replicas)
                self._next_replica += 1
                try:
                    reply = self.replicas[number].execute_command(*args, **options)
                except redis.ConnectionError, redis.TimeoutError:
                    continue
                self.sent[f"replica {number + 1}"] += 1
                return reply
        self.sent["master"] += 1
        return self.master.execute_command(*args, **options)

    def close(self) -> None:
        """Close the connections to all nodes."""
        for client in (self.master, *self.replicas):
            client.close()

    def __repr__(self) -> str:
        shares = ", ".join(f"{name}: {count}" for name, count in self.sent.items())
        return f"<Router {shares}>"


def _read_commands(client: Any) -> frozenset[str]:
    """Return the names of the commands that the server flags as `readonly`."""
    rows = client.execute_command("COMMAND")
    found = rows.values() if isinstance(rows, dict) else rows
    return frozenset(_command_name(row) for row in found if "readonly" in _command_flags(row))


def _command_name(row: Any) -> str:
    name = row["name"] if isinstance(row, dict) else row[0]
    return name.decode() if isinstance(name, bytes) else str(name)


def _command_flags(row: Any) -> set[str]:
    flags = row["flags"] if isinstance(row, dict) else row[2]
    return {flag.decode() if isinstance(flag, bytes) else str(flag) for flag in flags}


@dataclass(frozen=True, slots=True)
class MixedLoad:
    """The throughput of clients that write to the master and read from the replicas.

    Attributes:
        seconds: The measured duration, in lab time.
        sent: The number of completed requests, by node.
    """

    seconds: float
    sent: Mapping[str, int]

    @property
    def throughput(self) -> float:
        """Requests per second, over all nodes."""
        return sum(self.sent.values()) / self.seconds


def mixed_load(
    lab: ReplicationLab,
    writes: float,
    *,
    clients: int = 100,
    seconds: float = 0.05,
    warm_up: float = 0.01,
) -> MixedLoad:
    """Run closed-loop clients that send writes to the master and reads to random replicas.

    Use it in "sim", where clients cost no time. In other worlds it measures the load generator.

    Args:
        lab: A master and its replicas.
        writes: The fraction of requests that are SET, 0 to 1. The rest are GET.
        clients: The number of clients. Each has a connection to every node.
        seconds: How long to count, in lab time.
        warm_up: Seconds to run before counting, so that queues build up at the bottleneck.
    """
    check_fraction(writes, "writes")
    replicas = [handle.name for handle in lab.replicas]
    times = (seconds, warm_up)
    return lab.run(_mixed_load(lab, lab.master.name, replicas, writes, clients, *times))


async def _mixed_load(
    lab: ReplicationLab,
    master: str,
    replicas: Sequence[str],
    writes: float,
    clients: int,
    seconds: float,
    warm_up: float,
) -> MixedLoad:
    """Run the clients of `mixed_load` on the lab's event loop, and count their requests."""
    loop = asyncio.get_running_loop()
    sent = dict.fromkeys([master, *replicas], 0)
    connections = [
        {name: await _Connection.open(lab.find(name)) for name in sent} for _ in range(clients)
    ]
    begins = loop.time() + warm_up
    ends = begins + seconds

    async def run_client(number: int) -> None:
        random = Random(f"mixed load/{lab.seed}/{number}")
        while loop.time() < ends:
            is_write = random.random() < writes
            name = master if is_write else replicas[random.randrange(len(replicas))]
            words = (b"SET", b"mixed", b"xxx") if is_write else (b"GET", b"mixed")
            await connections[number][name].request(words)
            if begins <= loop.time() <= ends:
                sent[name] += 1

    await asyncio.gather(*(run_client(number) for number in range(clients)))
    for by_node in connections:
        for each in by_node.values():
            each.close()
    return MixedLoad(seconds, sent)


class _Connection:
    """A minimal RESP connection with one request in flight at a time."""

    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self._reader = reader
        self._writer = writer
        self._parser = ReplyParser()

    @classmethod
    async def open(cls, node: NodeHandle) -> _Connection:
        return cls(*await asyncio.open_connection(node.host, node.port))

    async def request(self, words: Sequence[bytes]) -> None:
        self._writer.write(bulks(words))
        while not self._parser.feed(await self._reader.read(65536)):
            continue

    def close(self) -> None:
        self._writer.close()
