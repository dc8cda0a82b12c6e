"""A fast model of the Redis Cluster gossip protocol: pings, gossip entries and failure flags.

Every node keeps a bus connection to every other node and pings it. A message has a header that
describes the sender, and gossip entries about randomly chosen other nodes. The model consists of
plain functions over the state in a `Bus`. They follow `clusterCron`, `clusterSendPing`,
`clusterProcessGossipSection`, `markNodeAsFailingIfNeeded` and `clearNodeFailureIfNeeded` in
`src/cluster.c` of Redis 7.0:

- A node runs its cron ten times per second. On every tenth tick it samples five random nodes and
  pings the one with the oldest pong.
- On every tick it pings each node whose last pong is older than half of `cluster-node-timeout`.
- Since Redis 4.0, a gossip entry counts as a pong: it carries the sender's last pong time in whole
  seconds, and the receiver adopts that time if it is newer. `trust_gossip=False` models older
  versions.
- A new node is known to one other node, which gossips about it like about any other.
- A node flags a peer PFAIL if a ping goes unanswered for `cluster-node-timeout`, and reports that
  in every message from its next tick on. If it has flagged the peer itself and a majority of the
  masters (itself included) report the same, it flags the peer FAIL and broadcasts that.

The model omits what does not matter on a healthy network: messages arrive instantly, clocks agree,
and no node is slow. A silent connection is not reestablished, as Redis does after half a timeout.
The initial nodes are masters with slots; a node that joins has none. Nodes are identified by
number, and times are in seconds.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, field
from math import ceil, inf
from random import Random
from typing import Literal

from redislab.cluster.rhythm import (
    DRAWN,
    LOOKS_A_SECOND,
    REPORT_TIMEOUTS,
    UNDO_TIMEOUTS,
    entries,
)

NEVER = -inf
"""The pong time of a node from which no pong has been received."""

# Cron ticks are slightly more than a tenth of a second apart.
_LATE = 0.001
_ORDERS = 100

Why = Literal["random", "due", "fail"]
"""The reason for a message: the random ping, an outdated pong, or a FAIL broadcast."""

What = Literal["hears", "fail?", "fail", "well"]
"""The change in a node's view of a peer: discovered, PFAIL, FAIL or recovered."""


@dataclass(frozen=True, slots=True)
class Sent:
    """A ping together with its pong, or a FAIL broadcast.

    Attributes:
        sender: The sending node.
        receiver: The receiving node.
        reason: The reason for the message.
        answered: Whether a pong came back. False for a silent receiver and for a FAIL broadcast.
    """

    sender: int
    receiver: int
    why: Why
    answered: bool


@dataclass(frozen=True, slots=True)
class Happened:
    """A change in one node's view of another node.

    Attributes:
        time: The time of the change.
        node: The node whose view changed.
        kind: Whether it discovered the other node, flagged it PFAIL or FAIL, or saw it recover.
        about: The other node.
        source: The node that sent the information, or `node` if it found out by itself.
    """

    time: float
    node: int
    what: What
    about: int
    source: int


@dataclass(slots=True)
class Node:
    """One node's view of the cluster, including itself.

    Attributes:
        number: The node's number.
        tick_offset: The offset of its cron tick within each tenth of a second, in seconds.
        random_ping_phase: Selects the one tick in ten on which it pings a random node.
        known: The nodes that it knows, including itself.
        knows: Whether it knows each node, indexed by number.
        pongs: The last known pong time of each node. Its own is infinity.
        gossip_pongs: The same times as it sends them in gossip, truncated to whole seconds.
        source: The node that reported each of those pongs, or itself if it received the pong.
        pinged: The nodes with an unanswered ping, and the time of that ping.
        suspects: The nodes flagged PFAIL, and since when.
        failed: The nodes flagged FAIL, and since when.
        reports: The failure reports about each node: the report time by reporter.
        due: The nodes to check on each future tick, which avoids scanning all nodes every tick.
    """

    number: int
    moment: float
    tenth: int
    known: list[int]
    knows: list[bool]
    pongs: list[float]
    told: list[float]
    source: list[int]
    pinged: dict[int, float] = field(default_factory=dict)
    suspects: dict[int, float] = field(default_factory=dict)
    failed: dict[int, float] = field(default_factory=dict)
    reports: dict[int, dict[int, float]] = field(default_factory=dict)
    due: dict[int, list[int]] = field(default_factory=dict)


@dataclass(slots=True)
class Bus:
    """The state of the modeled cluster and its message counters.

    Attributes:
        timeout: `cluster-node-timeout`.
        trust_gossip: Whether a gossip entry counts as a pong.
        random: The source of all random choices.
        nodes: All nodes.
        masters: The number of nodes that have slots and therefore a vote.
        now: The model time.
        ticks: The model time in tenths of a second.
        silent: The unresponsive nodes, and since when.
        pings: The number of pings sent.
        pongs: The number of pings answered.
        believed: The number of gossip entries that carried a newer pong time.
        events: The changes in the nodes' views.
        sent: A log of the messages, or None to disable it. The caller is responsible for clearing
            it.
        tick_order: The nodes in the order in which they run within each tenth of a second.
        permutations: Shuffled node lists, each repeated twice, to sample gossip entries from.
        healthy: Whether all nodes know each other and respond, which enables a fast path.
    """

    timeout: float
    trusts: bool
    random: Random
    nodes: list[Node] = field(default_factory=list)
    masters: int = 0
    now: float = 0.0
    looks: int = 0
    silent: dict[int, float] = field(default_factory=dict)
    pings: int = 0
    pongs: int = 0
    believed: int = 0
    events: list[Happened] = field(default_factory=list)
    sent: list[Sent] | None = None
    turns: list[Node] = field(default_factory=list)
    orders: list[list[int]] = field(default_factory=list)
    calm: bool = True


def make_bus(nodes: int, timeout: float, *, seed: int = 0, trusts: bool = True) -> Bus:
    """Create a cluster whose nodes know each other and have recently exchanged pongs.

    Args:
        nodes: The number of nodes, at least 2.
        timeout: `cluster-node-timeout`.
        seed: The seed for all random choices.
        trusts: Whether a gossip entry counts as a pong, as it does since Redis 4.0.

    Raises:
        ValueError: There are fewer than two nodes.
    """
    if nodes < 2:
        raise ValueError(f"a bus needs at least two nodes, not {nodes}")
    bus = Bus(timeout, trusts, Random(f"bus/{nodes}/{timeout}/{seed}"), masters=nodes)
    # Start late enough that all earlier pongs have positive times.
    bus.looks = ceil(timeout) * LOOKS_A_SECOND
    bus.now = bus.looks / LOOKS_A_SECOND
    draw = bus.random.random
    for number in range(nodes):
        pongs = [bus.now - draw() * timeout / 2 for _ in range(nodes)]
        bus.nodes.append(_node(bus, number, pongs))
    for node in bus.nodes:
        for other in node.known:
            if other != node.number:
                _plan(bus, node, other)
    _members_changed(bus)
    return bus


def run(bus: Bus, seconds: float) -> None:
    """Advance the model by the given time, but at least by one tick."""
    for _ in range(max(1, round(seconds * LOOKS_A_SECOND))):
        step(bus)


def step(bus: Bus) -> None:
    """Advance the model by a tenth of a second, running every responsive node's cron once."""
    bus.calm = bus.calm or _is_calm(bus)
    began = bus.looks / LOOKS_A_SECOND
    for node in bus.turns:
        if node.number not in bus.silent:
            bus.now = began + node.moment
            _look(bus, node)
    bus.looks += 1
    bus.now = bus.looks / LOOKS_A_SECOND


def add(bus: Bus, known_to: int = 0) -> int:
    """Add a node, as after CLUSTER MEET with the node `known_to`, and return its number.

    There is no broadcast: the new node learns about the others from that node's gossip.
    """
    number, count = len(bus.nodes), len(bus.nodes) + 1
    for node in bus.nodes:
        node.knows.append(False)
        node.pongs.append(NEVER)
        node.told.append(NEVER)
        node.source.append(node.number)
    new = _node(bus, number, [NEVER] * count)
    new.known, new.knows = [number], [other == number for other in range(count)]
    bus.nodes.append(new)
    friend = bus.nodes[known_to]
    _members_changed(bus)
    _meet(bus, new, known_to, new)
    _meet(bus, friend, number, friend)
    # The handshake is complete.
    _has_pong(bus, new, known_to)
    _has_pong(bus, friend, number)
    return number


def silence(bus: Bus, number: int) -> None:
    """Make a node unresponsive, as if its network cable were pulled.

    Its peers do not see a broken connection.
    """
    bus.silent.setdefault(number, bus.now)
    bus.calm = False


def wake(bus: Bus, number: int) -> None:
    """Make a silenced node responsive again, starting with the pings that it missed."""
    if bus.silent.pop(number, None) is None:
        return
    # Reschedule the checks that were due while it was silent.
    due = bus.nodes[number].due
    missed = [other for look in sorted(due) if look <= bus.looks for other in due.pop(look)]
    due.setdefault(bus.looks + 1, []).extend(missed)
    for node in bus.nodes:
        if number in node.pinged and node.number not in bus.silent:
            bus.pongs += 1
            _tell(bus, bus.nodes[number], node)
            _has_pong(bus, node, number)


def _node(bus: Bus, number: int, pongs: list[float]) -> Node:
    """Create a node that knows all others and has the given pong times."""
    count = len(pongs)
    pongs[number] = inf
    return Node(
        number,
        # Nodes are not synchronized: each has its own tick offset and random-ping phase.
        moment=bus.random.random() / LOOKS_A_SECOND,
        tenth=bus.random.randrange(LOOKS_A_SECOND),
        known=list(range(count)),
        knows=[True] * count,
        pongs=pongs,
        told=[_whole(pong) for pong in pongs],
        source=[number] * count,
    )


def _whole(pong: float) -> float:
    """Truncate a pong time to whole seconds, as a gossip entry does."""
    return pong if abs(pong) == inf else float(int(pong))


def _members_changed(bus: Bus) -> None:
    """Rebuild the tick order and the permutations after the set of nodes has changed."""
    count = len(bus.nodes)
    bus.turns = sorted(bus.nodes, key=lambda node: node.moment)
    bus.orders = []
    # A message's entries are a window into one of these lists, doubled so that it can wrap around.
    # Sampling each entry separately would dominate the run time of a large cluster.
    for _ in range(_ORDERS):
        order = list(range(count))
        bus.random.shuffle(order)
        bus.orders.append(order + order)


def _is_calm(bus: Bus) -> bool:
    """Return whether all nodes know each other and respond, with no failure reports left."""
    count = len(bus.nodes)
    return not bus.silent and all(
        len(node.known) == count
        and NEVER not in node.pongs
        and not (node.pinged or node.suspects or node.failed or any(node.reports.values()))
        for node in bus.nodes
    )


def _note(bus: Bus, node: Node, what: What, about: int, source: Node) -> None:
    bus.events.append(Happened(bus.now, node.number, what, about, source.number))


# -- cron ------------------------------------------------------------------------------------------


def _look(bus: Bus, node: Node) -> None:
    """Run one cron tick: ping a random node and all overdue ones, and flag timeouts as PFAIL."""
    pongs, pinged = node.pongs, node.pinged
    if (bus.looks + node.tenth) % LOOKS_A_SECOND == 0:
        drawn = bus.random.choices(node.known, k=DRAWN)
        able = [one for one in drawn if one != node.number and one not in pinged]
        if able:
            _ping(bus, node, [min(able, key=pongs.__getitem__)], "random")
    # These checks were scheduled from older pong times; a newer pong postpones the ping.
    due = node.due.pop(bus.looks, None)
    if due:
        limit = bus.now - bus.timeout / 2 + _LATE
        _ping(bus, node, [one for one in due if pongs[one] <= limit and one not in pinged], "due")
        for other in due:
            _plan(bus, node, other)
    if pinged:
        for other, since in pinged.items():
            known = other in node.suspects or other in node.failed
            if not known and bus.now - since > bus.timeout:
                node.suspects[other] = bus.now
                _note(bus, node, "fail?", other, node)


def _plan(bus: Bus, node: Node, other: int) -> None:
    """Schedule a check for the tick at which a peer's pong gets too old, or for the next tick."""
    old = node.pongs[other] + bus.timeout / 2
    wait = 0 if old == NEVER else ceil((old - node.moment) * LOOKS_A_SECOND - _LATE)
    node.due.setdefault(max(bus.looks + 1, wait), []).append(other)


def _ping(bus: Bus, node: Node, others: Iterable[int], why: Why) -> None:
    """Ping several nodes. All pings go out before the gossip in any pong is processed."""
    answering = []
    for other in others:
        bus.pings += 1
        answers = bus.calm or other not in bus.silent
        if bus.sent is not None:
            bus.sent.append(Sent(node.number, other, why, answers))
        if answers:
            answering.append(other)
        else:
            node.pinged[other] = bus.now
    for other in answering:
        _tell(bus, node, bus.nodes[other])
    for other in answering:
        bus.pongs += 1
        _tell(bus, bus.nodes[other], node)
        _has_pong(bus, node, other)


def _has_pong(bus: Bus, node: Node, other: int) -> None:
    """Record a pong and clear the sender's failure flags, except a recent FAIL of a master."""
    node.pongs[other] = bus.now
    node.told[other] = float(int(bus.now))
    node.source[other] = node.number
    if node.pinged:
        node.pinged.pop(other, None)
    was_suspect = node.suspects.pop(other, None) is not None
    since = node.failed.get(other)
    if since is not None:
        is_master = other < bus.masters
        if not is_master or bus.now - since > UNDO_TIMEOUTS * bus.timeout:
            del node.failed[other]
            was_suspect = True
    if was_suspect:
        _note(bus, node, "well", other, node)


# -- gossip processing -----------------------------------------------------------------------------


def _tell(bus: Bus, sender: Node, receiver: Node) -> None:
    """Apply the gossip section of a ping or pong to the receiver."""
    if not bus.calm:
        _tell_all(bus, sender, receiver)
    elif bus.trusts:
        # Fast path for a healthy cluster, where the model spends nearly all of its time.
        told, held, mine = sender.told, receiver.pongs, receiver.told
        for about in _drawn_for(bus, sender):
            pong = told[about]
            if pong > held[about]:
                held[about] = mine[about] = pong
                receiver.source[about] = sender.number
                bus.believed += 1


def _tell_all(bus: Bus, sender: Node, receiver: Node) -> None:
    """Apply a gossip section while some node is new or unresponsive."""
    if not receiver.knows[sender.number]:
        return  # gossip from an unknown sender is ignored
    for about in _drawn_for(bus, sender):
        if about in sender.failed:
            _report(bus, sender, receiver, about)
            continue
        if not receiver.knows[about]:
            _meet(bus, receiver, about, sender)
            continue
        reports = receiver.reports.get(about)
        if reports:
            reports.pop(sender.number, None)
        trusted = bus.trusts and about not in receiver.pinged and not _voices(bus, receiver, about)
        if trusted and sender.told[about] > receiver.pongs[about]:
            receiver.pongs[about] = receiver.told[about] = sender.told[about]
            receiver.source[about] = sender.number
            bus.believed += 1
    # Iterate over a copy: a FAIL broadcast by the receiver removes the suspect.
    for about, since in list(sender.suspects.items()):
        # PFAIL nodes are counted at the start of a tick, and only then included in messages.
        if bus.now - since > 1 / LOOKS_A_SECOND - _LATE:
            _report(bus, sender, receiver, about)


def _drawn_for(bus: Bus, sender: Node) -> list[int]:
    """Choose the nodes that a message gossips about."""
    draw, size = bus.random.random, len(bus.nodes)
    order = bus.orders[int(draw() * _ORDERS)]
    start = int(draw() * size)
    count = entries(len(sender.known))
    if bus.calm:
        drawn = order[start : start + count + 1]
        drawn.remove(sender.number if sender.number in drawn else drawn[-1])
        return drawn
    # Skip the sender, nodes that never answered it, and PFAIL nodes, which are sent separately.
    left_out = {sender.number, *sender.suspects}
    told = sender.told
    for width in (count + len(left_out) + 1, size):
        drawn = [
            one
            for one in order[start : start + width]
            if one not in left_out and told[one] != NEVER
        ]
        if len(drawn) >= count:
            break
    return drawn[:count]


def _meet(bus: Bus, node: Node, other: int, source: Node) -> None:
    """Add a newly discovered peer to a node's table, and ping it on the next tick."""
    _note(bus, node, "hears", other, source)
    node.known.append(other)
    node.knows[other] = True
    bus.calm = False
    _plan(bus, node, other)


def _voices(bus: Bus, node: Node, about: int) -> int:
    """Return the number of unexpired failure reports that a node has about a peer."""
    reports = node.reports.get(about)
    if not reports:
        return 0
    limit = bus.now - REPORT_TIMEOUTS * bus.timeout
    return sum(when >= limit for when in reports.values())


def _report(bus: Bus, sender: Node, receiver: Node, about: int) -> None:
    """Record a failure report, and broadcast FAIL if it completes a majority."""
    if about == receiver.number or not receiver.knows[about]:
        return
    receiver.reports.setdefault(about, {})[sender.number] = bus.now
    # Only a node that has flagged the peer PFAIL itself acts. A master counts its own vote.
    if about in receiver.suspects:
        own = int(receiver.number < bus.masters)
        if _voices(bus, receiver, about) + own >= bus.masters // 2 + 1:
            _broadcast(bus, receiver, about)


def _broadcast(bus: Bus, judge: Node, about: int) -> None:
    """Send FAIL to every node that the sender knows; receivers accept it without checking."""
    for node in bus.nodes:
        told = judge.knows[node.number] and node.knows[about] and node.knows[judge.number]
        if not told or node.number in bus.silent or node.number == about or about in node.failed:
            continue
        node.suspects.pop(about, None)
        node.failed[about] = bus.now
        _note(bus, node, "fail", about, judge)
        if bus.sent is not None and node is not judge:
            bus.sent.append(Sent(judge.number, node.number, "fail", answered=False))
