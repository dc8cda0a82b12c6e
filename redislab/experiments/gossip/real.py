"""Measure the messages and bytes on the cluster bus of real Redis servers.

The servers count their messages by type in `CLUSTER INFO`, but not the bytes. So each node
announces the port of a counting TCP proxy (`BusMeter`) as its bus port. A bus message starts with
the signature `RCmb` and its length (`clusterMsg` in `src/cluster.h` of Redis 7.0), which lets the
proxy split the stream into messages.

Forming a cluster with MEET is slow, so each node starts with a `nodes.conf` that already lists all
the others, as after a restart. Every node is a master with an equal share of the slots.
"""

import asyncio
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from random import Random
from typing import Any

from redislab.experiments.gossip.analysis import Detection, Traffic
from redislab.labs.core.limits import MAX_CLUSTER_NODES, check_amount, check_duration
from redislab.labs.lab import Lab
from redislab.wire.info import parse_info
from redislab.worlds.base import BUS_PORT_OFFSET, OBSERVER, NodeSpec
from redislab.worlds.real.ports import LOCALHOST, free_port
from redislab.worlds.real.processes import RedisWorld

SLOTS = 16384
# The first four bytes of every cluster bus message.
_SIGNATURE = b"RCmb"
_MESSAGE_TYPES = {0: "ping", 1: "pong", 2: "meet", 3: "fail"}
_HEADER_PREFIX_BYTES = 16
# How long the cluster may take to come up.
_READY_SECONDS = 10.0
_POLL_SECONDS = 0.02
_POLLS_PER_TIMEOUT = 100
_POLL_TIMEOUT_SECONDS = 60.0


@dataclass(frozen=True, slots=True)
class _PeerOpinions:
    """Counts of how the other nodes see one node at a point in time.

    Attributes:
        seconds: The lab time.
        aware: The number of nodes that have it in their node table.
        suspecting: The number of nodes that flag it PFAIL.
        failing: The number of nodes that flag it FAIL.
    """

    seconds: float
    aware: int
    suspecting: int
    failing: int


class BusMeter:
    """A TCP proxy in front of a node's bus port that counts the traffic in both directions.

    Attributes:
        bytes: The total number of bytes forwarded.
        sizes: The number of messages by type and size.
        first: The first complete message of each type.
        connections: The open connections.
        target: The host and bus port to which the traffic is forwarded.
    """

    def __init__(self, target: tuple[str, int]) -> None:
        self.target = target
        self.bytes = 0
        self.sizes: Counter[tuple[str, int]] = Counter()
        self.first: dict[str, bytes] = {}
        self.connections: dict[_Downstream, None] = {}
        self._server: asyncio.Server | None = None

    async def listen(self, port: int) -> None:
        """Accept connections on a port."""
        host, _ = self.target
        loop = asyncio.get_running_loop()
        self._server = await loop.create_server(lambda: _Downstream(self), host, port)

    async def close(self) -> None:
        """Stop listening and abort all open connections."""
        if self._server is not None:
            self._server.close()
        for connection in list(self.connections):
            connection.abort()
        # A transport closes in the next iteration of the event loop.
        await asyncio.sleep(0)

    def count(self, message: bytes) -> None:
        """Count a complete bus message."""
        number = int.from_bytes(message[12:14])
        kind = _MESSAGE_TYPES.get(number, f"type {number}")
        self.sizes[kind, len(message)] += 1
        self.first.setdefault(kind, message)


class _MessageSplitter:
    """Splits one direction of a connection into bus messages and counts them."""

    def __init__(self, meter: BusMeter) -> None:
        self._meter = meter
        self._buffer = bytearray()

    def feed(self, data: bytes) -> None:
        self._meter.bytes += len(data)
        self._buffer += data
        while len(self._buffer) >= _HEADER_PREFIX_BYTES and self._buffer[:4] == _SIGNATURE:
            size = int.from_bytes(self._buffer[4:8])
            if len(self._buffer) < size:
                break
            self._meter.count(bytes(self._buffer[:size]))
            del self._buffer[:size]


class _Upstream(asyncio.Protocol):
    """The connection from a meter to the node."""

    def __init__(self, downstream: _Downstream) -> None:
        self._downstream = downstream
        self._reader = _MessageSplitter(downstream.meter)

    def data_received(self, data: bytes) -> None:
        self._reader.feed(data)
        self._downstream.transport.write(data)

    def connection_lost(self, exc: Exception | None) -> None:
        del exc
        self._downstream.transport.close()


class _Downstream(asyncio.Protocol):
    """The connection from a peer to the meter."""

    transport: asyncio.Transport

    def __init__(self, meter: BusMeter) -> None:
        self.meter = meter
        self._reader = _MessageSplitter(meter)
        self._upstream: asyncio.Transport | None = None
        self._pending = bytearray()
        self._connect_task: asyncio.Task[None] | None = None

    def connection_made(self, transport: Any) -> None:
        self.transport = transport
        self.meter.connections[self] = None
        self._connect_task = asyncio.get_running_loop().create_task(self._connect_upstream())

    def data_received(self, data: bytes) -> None:
        self._reader.feed(data)
        if self._upstream is None:
            self._pending += data
        else:
            self._upstream.write(data)

    def connection_lost(self, exc: Exception | None) -> None:
        del exc
        self.meter.connections.pop(self, None)
        if self._upstream is not None:
            self._upstream.close()

    def abort(self) -> None:
        """Abort both connections."""
        if self._connect_task is not None:
            self._connect_task.cancel()
        for end in (self.transport, self._upstream):
            if end is not None:
                end.abort()

    async def _connect_upstream(self) -> None:
        loop = asyncio.get_running_loop()
        try:
            upstream, _ = await loop.create_connection(lambda: _Upstream(self), *self.meter.target)
        except OSError:
            self.transport.close()
            return
        self._upstream = upstream
        upstream.write(bytes(self._pending))
        if self.transport.is_closing():
            upstream.close()


class BusLab(Lab):
    """A Redis Cluster of real servers, all masters, for measuring the cluster bus.

    Args:
        nodes: The number of servers, at most 120.
        timeout: `cluster-node-timeout`, in seconds.
        metered: Count the messages and bytes on the cluster bus.
        seed: The seed for the node IDs.

    Attributes:
        timeout: `cluster-node-timeout`, in seconds.
        meters: One meter per server, or none if the lab is not metered.

    Raises:
        ProgramMissingError: No real server is installed. The message names the package.
        TimeoutError: The servers are not connected to each other after ten seconds.
    """

    _relayed = False

    def __init__(
        self, nodes: int = 6, timeout: float = 15.0, *, metered: bool = False, seed: int = 0
    ) -> None:
        check_amount(nodes, "nodes", MAX_CLUSTER_NODES)
        check_duration(timeout, "timeout")
        super().__init__("redis", seed)
        self.timeout = timeout
        self._initial_nodes = nodes
        self.meters: list[BusMeter] = []
        self._clients: dict[str, Any] = {}
        with self._starting_up():
            self._start_cluster(nodes, metered=metered)

    def close(self) -> None:
        """Stop all nodes and meters. This method is idempotent."""
        if not self.closed:
            for meter in self.meters:
                self.run(meter.close())
        super().close()

    def snapshot(self) -> dict[str, int]:
        """Return the total number of bus messages sent so far, by type."""
        sent: Counter[str] = Counter()
        for node in self.nodes:
            for name, value in self._info(node).items():
                if name.startswith("cluster_stats_messages_") and name.endswith("_sent"):
                    kind = name.removeprefix("cluster_stats_messages_").removesuffix("sent")
                    sent[kind.rstrip("_") or "all"] += int(value)
        return dict(sent)

    def traffic(self, seconds: float) -> Traffic:
        """Run for the given number of seconds and return the bus traffic in that time."""
        before = (self.snapshot(), self.metered_bytes, self.now)
        self.run_for(seconds)
        return self.traffic_since(*before)

    def traffic_since(self, sent: Mapping[str, int], metered_bytes: int, began: float) -> Traffic:
        """Return the bus traffic since an earlier time. Messages must have been sent since then.

        Args:
            sent: The result of `snapshot` at that time.
            metered_bytes: The byte count at that time. Without meters, no bytes are counted.
            began: The value of `now` at that time.
        """
        now = self.snapshot()
        pings, pongs = (now.get(kind, 0) - sent.get(kind, 0) for kind in ("ping", "pong"))
        size = self.metered_bytes - metered_bytes
        return Traffic(len(self.nodes), self.timeout, self.now - began, pings, pongs, size)

    @property
    def metered_bytes(self) -> int:
        """The number of bytes that have passed the meters so far."""
        return sum(meter.bytes for meter in self.meters)

    @property
    def sizes(self) -> Counter[tuple[str, int]]:
        """The number of messages that have passed the meters, by type and size."""
        found: Counter[tuple[str, int]] = Counter()
        for meter in self.meters:
            found.update(meter.sizes)
        return found

    @property
    def samples(self) -> dict[str, list[bytes]]:
        """Sample messages by type: the first complete one that each meter saw."""
        found: dict[str, list[bytes]] = {}
        for meter in self.meters:
            for kind, message in meter.first.items():
                found.setdefault(kind, []).append(message)
        return found

    def discovery_times(self) -> list[float]:
        """Add a node, and return the times at which the other nodes learn about it.

        CLUSTER MEET introduces the new node to the first node only, as `redis-cli --cluster
        add-node` does. Times are in seconds since the first node accepted it, in ascending order.

        Raises:
            TimeoutError: Some node had not learned about it after a minute.
        """
        first, others = self.find(), len(self.nodes)
        node = self._start(NodeSpec(config=self._config()))
        self._cluster_command(first.name, "MEET", node.host, node.port)
        times: list[float] = []
        for known in self._poll_opinions(node.name):
            times += [known.seconds] * (known.aware - len(times))
            if len(times) == others:
                break
        return [round(at - times[0], 3) for at in times]

    def detection(self) -> Detection:
        """Pause a node, measure when the others detect the failure, and resume it.

        The node is the last of the cluster's initial nodes.

        Raises:
            TimeoutError: The other nodes had not all flagged it FAIL after a minute.
        """
        name, others = list(self.nodes)[self._initial_nodes - 1], len(self.nodes) - 1
        began = self.now
        self.pause(name)
        first = last = 0.0
        suspecting = 0
        try:
            for known in self._poll_opinions(name):
                if known.suspecting > suspecting or (known.failing and not suspecting):
                    first, last = first or known.seconds, known.seconds
                suspecting = known.suspecting
                if known.failing == others:
                    break
        finally:
            self.resume(name)
        times = (round(at - began, 3) for at in (first, last, known.seconds))
        return Detection(len(self.nodes), self.timeout, *times)

    # -- internals -----------------------------------------------------------------------------

    def _start_cluster(self, nodes: int, *, metered: bool) -> None:
        assert isinstance(self._world, RedisWorld), "BusLab always uses the redis world"
        random = Random(f"bus/{self.seed}")
        ids = [f"{random.getrandbits(160):040x}" for _ in range(nodes)]
        ports = [free_port(with_bus=True) for _ in range(nodes)]
        buses = [free_port() if metered else port + BUS_PORT_OFFSET for port in ports]
        for number, (port, bus) in enumerate(zip(ports, buses, strict=True)):
            config = {**self._config(), "port": str(port)}
            if metered:
                config["cluster-announce-bus-port"] = str(bus)
                self.meters.append(BusMeter((LOCALHOST, port + BUS_PORT_OFFSET)))
                self.run(self.meters[-1].listen(bus))
            directory = self._world.workspace.ensure_directory(f"redis-{port}")
            text = _nodes_conf(ids, ports, buses, number)
            (directory / "nodes.conf").write_text(text, encoding="ascii")
            self._start(NodeSpec(config=config))
        ends = self.now + _READY_SECONDS
        while not all(self._is_linked(name) for name in self.nodes):
            if self.now > ends:
                raise TimeoutError(f"the cluster did not come up in {_READY_SECONDS:g} s")
            self.run_for(_POLL_SECONDS)

    def _is_linked(self, name: str) -> bool:
        """Return whether a node is connected to all others and has received their first pongs."""
        lines = [line.split() for line in self._cluster_command(name, "NODES").splitlines()]
        others = [words for words in lines if "myself" not in words[2]]
        return all(words[4] == "0" and words[7] == "connected" for words in others)

    def _config(self) -> dict[str, str]:
        """Return the redis.conf directives that all nodes share."""
        return {
            "cluster-enabled": "yes",
            "cluster-node-timeout": str(round(self.timeout * 1000)),
            "save": "",
        }

    def _poll_opinions(self, name: str) -> Iterator[_PeerOpinions]:
        """Repeatedly yield how the other nodes see a node, for at most a minute."""
        ends = self.now + _POLL_TIMEOUT_SECONDS
        while self.now < ends:
            yield self._peer_opinions(name)
            self.run_for(max(_POLL_SECONDS, self.timeout / _POLLS_PER_TIMEOUT))
        raise TimeoutError(f"not all nodes discovered {name} within {_POLL_TIMEOUT_SECONDS:g} s")

    def _peer_opinions(self, name: str) -> _PeerOpinions:
        """Count the other nodes that know a node, flag it PFAIL, and flag it FAIL."""
        node = self.find(name)
        aware = suspecting = failing = 0
        for other in self.nodes:
            if other == node.name:
                continue
            for line in self._cluster_command(other, "NODES").splitlines():
                _, address, flags, *_ = line.split()
                if address.split("@")[0].endswith(f":{node.port}"):
                    words = flags.split(",")
                    aware += "handshake" not in words
                    suspecting += "fail?" in words
                    failing += "fail" in words
        return _PeerOpinions(self.now, aware, suspecting, failing)

    def _cluster_command(self, name: str, *words: str | int) -> str:
        """Send a CLUSTER subcommand and return the raw reply."""
        if name not in self._clients:
            self._clients[name] = self.client(name, at=OBSERVER, decode_responses=True)
        # Otherwise redis-py's callbacks would parse the reply.
        self._clients[name].response_callbacks.clear()
        return str(self._clients[name].execute_command("CLUSTER", *words))

    def _info(self, name: str) -> dict[str, str]:
        """Return the fields of CLUSTER INFO."""
        return parse_info(self._cluster_command(name, "INFO"))


def _nodes_conf(ids: Sequence[str], ports: Sequence[int], buses: Sequence[int], myself: int) -> str:
    """Return a `nodes.conf` that lists all nodes, in the format that Redis writes."""
    lines = []
    count = len(ids)
    for number, (name, port, bus) in enumerate(zip(ids, ports, buses, strict=True)):
        flags = "myself,master" if number == myself else "master"
        first, end = SLOTS * number // count, SLOTS * (number + 1) // count
        address = f"{LOCALHOST}:{port}@{bus}"
        epoch = number + 1
        lines.append(f"{name} {address} {flags} - 0 0 {epoch} connected {first}-{end - 1}\n")
    lines.append(f"vars currentEpoch {count} lastVoteEpoch 0\n")
    return "".join(lines)
