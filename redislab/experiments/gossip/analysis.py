"""Estimate the traffic and latency of Cluster gossip with a model of the cluster bus.

The functions compute the messages and bytes that a cluster sends, the time until all nodes know a
new node, and the time until an unresponsive node is flagged FAIL. Each runs the model in
`model.py`, starting from a cluster in steady state, and is deterministic. Times are in seconds.
"""

import pickle
from dataclasses import dataclass
from functools import lru_cache
from random import Random

from redislab.cluster.timing import gossip_entry_count
from redislab.experiments.gossip.model import Bus, add_node, make_bus, run, silence, step
from redislab.wire.bus import GOSSIP_BYTES, HEADER_BYTES

# The default `cluster-node-timeout`, in seconds.
DEFAULT_TIMEOUT = 15.0
"""The default `cluster-node-timeout`, in seconds."""

# `detection` gives up after this many node timeouts.
_DETECTION_TIMEOUTS_MAX = 4.0
_DISCOVERY_TIMEOUT_SECONDS = 600.0
_BUS_CACHE_SIZE = 32


@dataclass(frozen=True, slots=True)
class Traffic:
    """The cluster bus traffic in a measured interval.

    Attributes:
        nodes: The number of nodes.
        timeout: `cluster-node-timeout`, in seconds.
        seconds: The length of the interval.
        pings: The number of pings that all nodes sent.
        pongs: The number of pongs that all nodes sent.
        bytes: The total size of these messages, without TCP overhead.
        believed: The number of gossip entries that gave the receiver a newer pong time. Only the
            model can count this.
    """

    nodes: int
    timeout: float
    seconds: float
    pings: int
    pongs: int
    bytes: int
    believed: int = 0

    @property
    def messages_per_node(self) -> float:
        """The messages that a node sends per second. It receives the same number."""
        return (self.pings + self.pongs) / self.nodes / self.seconds

    @property
    def bytes_per_node(self) -> float:
        """The bytes that a node sends per second."""
        return self.bytes / self.nodes / self.seconds

    @property
    def bytes_per_second(self) -> float:
        """The bytes that all nodes together send per second."""
        return self.bytes / self.seconds


@dataclass(frozen=True, slots=True)
class Detection:
    """The failure detection times for a node, in seconds since it stopped responding.

    Attributes:
        nodes: The number of nodes, including the failed one.
        timeout: `cluster-node-timeout`.
        first_suspected: When the first node flagged it PFAIL.
        last_suspected: When the last node did so before receiving the FAIL broadcast.
        failed: When a node saw a majority, flagged it FAIL and broadcast that.
    """

    nodes: int
    timeout: float
    first_suspected: float
    last_suspected: float
    failed: float


def entries(nodes: int) -> int:
    """Return the number of gossip entries in each message of a cluster of this size."""
    return gossip_entry_count(nodes)


def message_bytes(nodes: int) -> int:
    """Return the size of a ping or pong in a cluster of this size, in bytes."""
    return HEADER_BYTES + GOSSIP_BYTES * gossip_entry_count(nodes)


def links(nodes: int) -> int:
    """Return the number of TCP connections on the bus: each node connects to every other one."""
    return nodes * (nodes - 1)


def traffic(
    nodes: int,
    timeout: float = DEFAULT_TIMEOUT,
    *,
    seconds: float | None = None,
    seed: int = 0,
    trust_gossip: bool = True,
) -> Traffic:
    """Run a healthy cluster and return its bus traffic.

    Args:
        nodes: The number of nodes, at least 2.
        timeout: `cluster-node-timeout`.
        seconds: How long to count; the default is `timeout`. Pings come in waves, twice per
            `timeout`, so use a multiple of half of it.
        seed: The seed for all random choices.
        trust_gossip: Whether a gossip entry counts as a pong, as it does since Redis 4.0.
    """
    bus = warmed_up_bus(nodes, timeout, seed=seed, trust_gossip=trust_gossip)
    before = (bus.pings, bus.pongs, bus.believed)
    counted = timeout if seconds is None else seconds
    run(bus, counted)
    now = (bus.pings, bus.pongs, bus.believed)
    pings, pongs, believed = (after - at for after, at in zip(now, before, strict=True))
    size = (pings + pongs) * message_bytes(nodes)
    return Traffic(nodes, timeout, counted, pings, pongs, size, believed)


def max_messages_per_node(nodes: int, timeout: float = DEFAULT_TIMEOUT) -> float:
    """Return the upper bound of the pings and pongs that a node sends, or receives, per second.

    The bound applies if gossip entries do not count as pongs, as before Redis 4.0: one random ping
    per second, plus one ping to every node per half `timeout`.
    """
    return 2 * (1 + (nodes - 1) / (timeout / 2))


def detection(nodes: int, timeout: float = DEFAULT_TIMEOUT, *, seed: int = 0) -> Detection:
    """Silence a node and measure when the others detect the failure.

    The node behaves as if its network cable were pulled: its peers see no broken connection.

    Args:
        nodes: The number of nodes, at least 3.
        timeout: `cluster-node-timeout`.
        seed: The seed for all random choices.

    Raises:
        TimeoutError: No majority agreed within four times `timeout`.
    """
    bus = _bus_at_random_phase(nodes, timeout, seed)
    silence(bus, nodes - 1)
    began, seen = bus.now, len(bus.events)
    while all(event.kind != "fail" for event in bus.events[seen:]):
        if bus.now - began > _DETECTION_TIMEOUTS_MAX * timeout:
            raise TimeoutError(f"no majority of {nodes} agreed in {bus.now - began:.0f} s")
        step(bus)
    times = {
        kind: [event.time - began for event in bus.events[seen:] if event.kind == kind]
        for kind in ("fail?", "fail")
    }
    return Detection(nodes, timeout, min(times["fail?"]), max(times["fail?"]), min(times["fail"]))


def discovery_times(nodes: int, timeout: float = DEFAULT_TIMEOUT, *, seed: int = 0) -> list[float]:
    """Add a node, and return the seconds until each other node learns about it, ascending.

    CLUSTER MEET introduces the new node to a single node. There is no broadcast: the others learn
    about it when a message happens to include a gossip entry for it.

    Args:
        nodes: The number of nodes before the new one joins.
        timeout: `cluster-node-timeout`.
        seed: The seed for all random choices.

    Raises:
        TimeoutError: Some node had not learned about it after ten minutes.
    """
    bus = _bus_at_random_phase(nodes, timeout, seed)
    began = bus.now
    new = add_node(bus)
    while not all(node.knows[new] for node in bus.nodes):
        if bus.now - began > _DISCOVERY_TIMEOUT_SECONDS:
            aware = sum(node.knows[new] for node in bus.nodes[:new])
            raise TimeoutError(f"the gossip reached only {aware} of {nodes} nodes")
        step(bus)
    return sorted(event.time - began for event in bus.events if event.about == new)


def warmed_up_bus(nodes: int, timeout: float, *, seed: int = 0, trust_gossip: bool = True) -> Bus:
    """Return a bus that has run for a full timeout, so that its initial state has no effect.

    The arguments are those of `make_bus`.
    """
    bus: Bus = pickle.loads(_pickled_warm_bus(nodes, timeout, seed, trust_gossip))  # noqa: S301 - our own bytes
    return bus


@lru_cache(maxsize=_BUS_CACHE_SIZE)
def _pickled_warm_bus(nodes: int, timeout: float, seed: int, trust_gossip: bool) -> bytes:
    """Return a warmed-up bus as a pickle; unpickling is much faster than running it again."""
    bus = make_bus(nodes, timeout, seed=seed, trust_gossip=trust_gossip)
    run(bus, timeout)
    return pickle.dumps(bus)


def _bus_at_random_phase(nodes: int, timeout: float, seed: int) -> Bus:
    """Return a warmed-up bus at a random point between two waves of pings."""
    bus = warmed_up_bus(nodes, timeout, seed=seed)
    run(bus, timeout / 2 * Random(f"moment/{seed}").random())
    return bus
