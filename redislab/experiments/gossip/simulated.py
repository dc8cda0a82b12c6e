"""Measure cluster bus traffic and failure detection time in a simulated cluster.

`redislab.experiments.gossip.analysis` estimates the same figures for a thousand nodes with a model.
This module runs about a dozen full redislab nodes, so that the model can be validated against them.
"""

from __future__ import annotations

from collections import Counter
from typing import Any

from redislab.experiments.gossip.analysis import Traffic
from redislab.labs.cluster.lab import ClusterLab
from redislab.labs.lab import NodeRef
from redislab.wire.bus import BusReader, MessageType
from redislab.worlds.base import WorldError
from redislab.worlds.sim.journal import Message

_TYPE_OFFSET = 12  # of the two-byte type field in a bus message
_POLL_SECONDS = 0.1
# `seconds_to_fail` gives up after this many node timeouts.
_MAX_NODE_TIMEOUTS = 6


def traffic(lab: ClusterLab, seconds: float) -> Traffic:
    """Run the lab for a while, and count the pings and pongs of all nodes.

    Args:
        lab: A cluster in "sim".
        seconds: How long to count. Pings come in waves, twice per `cluster-node-timeout`.

    Raises:
        WorldError: The world is not "sim", the only one that records every message.
    """
    if lab.world != "sim":
        raise WorldError(f"tracing every message requires 'sim', not {lab.world!r}")
    began = lab.now
    lab.run_for(seconds)
    counts: Counter[int] = Counter()
    size = 0
    journal: Any = lab.journal
    for message in journal:
        if not isinstance(message, Message) or message.sent < began or message.kind != "data":
            continue
        if message.source in lab.nodes and message.data.startswith(b"RCmb"):
            for raw in BusReader().feed(message.data):
                counts[int.from_bytes(raw[_TYPE_OFFSET : _TYPE_OFFSET + 2], "big")] += 1
                size += len(raw)
    return Traffic(
        len(lab.nodes),
        lab.node_timeout,
        seconds,
        counts[MessageType.PING],
        counts[MessageType.PONG],
        size,
    )


def seconds_to_fail(lab: ClusterLab, node: NodeRef) -> float:
    """Isolate a node, and return the seconds until a majority agrees that it has failed.

    Raises:
        TimeoutError: There was no agreement within six times `cluster-node-timeout`.
    """
    name = lab.find(node).name
    began, deadline = lab.now, lab.now + _MAX_NODE_TIMEOUTS * lab.node_timeout
    lab.partition([name])
    while lab.now < deadline:
        lab.run_for(_POLL_SECONDS)
        for event in lab.log_events():
            if event.kind == "failed" and event.detail == name and event.time > began:
                return event.time - began
    raise TimeoutError(f"no majority agreed about {name} in {deadline - began:.0f} s")
