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

from collections.abc import Iterable
from dataclasses import dataclass, field
from math import ceil, inf
from random import Random
from typing import Literal

from redislab.cluster.timing import (
    CRON_HZ,
    FAIL_REPORT_VALIDITY_MULT,
    FAIL_UNDO_TIME_MULT,
    PING_SAMPLE_SIZE,
    gossip_entry_count,
)

# The timestamp of something that has not happened, such as a first pong.
NEVER = -inf
"""The pong time of a node from which no pong has been received."""

# Cron ticks are slightly more than a tenth of a second apart.
_TICK_SLACK_SECONDS = 0.001
# The number of precomputed random node orders from which gossip entries are chosen.
_PERMUTATION_COUNT = 100

SendReason = Literal["random", "due", "fail"]
"""The reason for a message: the random ping, an outdated pong, or a FAIL broadcast."""

EventKind = Literal["hears", "fail?", "fail", "well"]
"""The change in a node's view of a peer: discovered, PFAIL, FAIL or recovered."""


@dataclass(frozen=True, slots=True)
class SentMessage:
    """A ping together with its pong, or a FAIL broadcast.

    Attributes:
        sender: The sending node.
        receiver: The receiving node.
        reason: The reason for the message.
        answered: Whether a pong came back. False for a silent receiver and for a FAIL broadcast.
    """

    sender: int
    receiver: int
    reason: SendReason
    answered: bool


@dataclass(frozen=True, slots=True)
class BusEvent:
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
    kind: EventKind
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
    tick_offset: float
    random_ping_phase: int
    known: list[int]
    knows: list[bool]
    pongs: list[float]
    gossip_pongs: list[float]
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
    trust_gossip: bool
    random: Random
    nodes: list[Node] = field(default_factory=list)
    masters: int = 0
    now: float = 0.0
    ticks: int = 0
    silent: dict[int, float] = field(default_factory=dict)
    pings: int = 0
    pongs: int = 0
    believed: int = 0
    events: list[BusEvent] = field(default_factory=list)
    sent: list[SentMessage] | None = None
    tick_order: list[Node] = field(default_factory=list)
    permutations: list[list[int]] = field(default_factory=list)
    healthy: bool = True


def make_bus(nodes: int, timeout: float, *, seed: int = 0, trust_gossip: bool = True) -> Bus:
    """Create a cluster whose nodes know each other and have recently exchanged pongs.

    Args:
        nodes: The number of nodes, at least 2.
        timeout: `cluster-node-timeout`.
        seed: The seed for all random choices.
        trust_gossip: Whether a gossip entry counts as a pong, as it does since Redis 4.0.

    Raises:
        ValueError: There are fewer than two nodes.
    """
    if nodes < 2:
        raise ValueError(f"a bus needs at least two nodes, not {nodes}")
    bus = Bus(timeout, trust_gossip, Random(f"bus/{nodes}/{timeout}/{seed}"), masters=nodes)
    # Start late enough that all earlier pongs have positive times.
    bus.ticks = ceil(timeout) * CRON_HZ
    bus.now = bus.ticks / CRON_HZ
    draw = bus.random.random
    for number in range(nodes):
        pongs = [bus.now - draw() * timeout / 2 for _ in range(nodes)]
        bus.nodes.append(_make_node(bus, number, pongs))
    for node in bus.nodes:
        for other in node.known:
            if other != node.number:
                _schedule_check(bus, node, other)
    _members_changed(bus)
    return bus


def run(bus: Bus, seconds: float) -> None:
    """Advance the model by the given time, but at least by one tick."""
    for _ in range(max(1, round(seconds * CRON_HZ))):
        step(bus)


def step(bus: Bus) -> None:
    """Advance the model by a tenth of a second, running every responsive node's cron once."""
    bus.healthy = bus.healthy or _is_healthy(bus)
    began = bus.ticks / CRON_HZ
    for node in bus.tick_order:
        if node.number not in bus.silent:
            bus.now = began + node.tick_offset
            _cron(bus, node)
    bus.ticks += 1
    bus.now = bus.ticks / CRON_HZ


def add_node(bus: Bus, known_to: int = 0) -> int:
    """Add a node, as after CLUSTER MEET with the node `known_to`, and return its number.

    There is no broadcast: the new node learns about the others from that node's gossip.
    """
    number, count = len(bus.nodes), len(bus.nodes) + 1
    for node in bus.nodes:
        node.knows.append(False)
        node.pongs.append(NEVER)
        node.gossip_pongs.append(NEVER)
        node.source.append(node.number)
    new = _make_node(bus, number, [NEVER] * count)
    new.known, new.knows = [number], [other == number for other in range(count)]
    bus.nodes.append(new)
    seed_node = bus.nodes[known_to]
    _members_changed(bus)
    _discover(bus, new, known_to, new)
    _discover(bus, seed_node, number, seed_node)
    # The handshake is complete.
    _receive_pong(bus, new, known_to)
    _receive_pong(bus, seed_node, number)
    return number


def silence(bus: Bus, number: int) -> None:
    """Make a node unresponsive, as if its network cable were pulled.

    Its peers do not see a broken connection.
    """
    bus.silent.setdefault(number, bus.now)
    bus.healthy = False


def wake(bus: Bus, number: int) -> None:
    """Make a silenced node responsive again, starting with the pings that it missed."""
    if bus.silent.pop(number, None) is None:
        return
    # Reschedule the checks that were due while it was silent.
    due = bus.nodes[number].due
    missed = [other for tick in sorted(due) if tick <= bus.ticks for other in due.pop(tick)]
    due.setdefault(bus.ticks + 1, []).extend(missed)
    for node in bus.nodes:
        if number in node.pinged and node.number not in bus.silent:
            bus.pongs += 1
            _process_gossip(bus, bus.nodes[number], node)
            _receive_pong(bus, node, number)


def _make_node(bus: Bus, number: int, pongs: list[float]) -> Node:
    """Create a node that knows all others and has the given pong times."""
    count = len(pongs)
    pongs[number] = inf
    return Node(
        number,
        # Nodes are not synchronized: each has its own tick offset and random-ping phase.
        tick_offset=bus.random.random() / CRON_HZ,
        random_ping_phase=bus.random.randrange(CRON_HZ),
        known=list(range(count)),
        knows=[True] * count,
        pongs=pongs,
        gossip_pongs=[_truncate_to_seconds(pong) for pong in pongs],
        source=[number] * count,
    )


def _truncate_to_seconds(pong: float) -> float:
    """Truncate a pong time to whole seconds, as a gossip entry does."""
    return pong if abs(pong) == inf else float(int(pong))


def _members_changed(bus: Bus) -> None:
    """Rebuild the tick order and the permutations after the set of nodes has changed."""
    count = len(bus.nodes)
    bus.tick_order = sorted(bus.nodes, key=lambda node: node.tick_offset)
    bus.permutations = []
    # A message's entries are a window into one of these lists, doubled so that it can wrap around.
    # Sampling each entry separately would dominate the run time of a large cluster.
    for _ in range(_PERMUTATION_COUNT):
        order = list(range(count))
        bus.random.shuffle(order)
        bus.permutations.append(order + order)


def _is_healthy(bus: Bus) -> bool:
    """Return whether all nodes know each other and respond, with no failure reports left."""
    count = len(bus.nodes)
    return not bus.silent and all(
        len(node.known) == count
        and NEVER not in node.pongs
        and not (node.pinged or node.suspects or node.failed or any(node.reports.values()))
        for node in bus.nodes
    )


def _add_event(bus: Bus, node: Node, kind: EventKind, about: int, source: Node) -> None:
    bus.events.append(BusEvent(bus.now, node.number, kind, about, source.number))


# -- cron ------------------------------------------------------------------------------------------


def _cron(bus: Bus, node: Node) -> None:
    """Run one cron tick: ping a random node and all overdue ones, and flag timeouts as PFAIL."""
    pongs, pinged = node.pongs, node.pinged
    if (bus.ticks + node.random_ping_phase) % CRON_HZ == 0:
        drawn = bus.random.choices(node.known, k=PING_SAMPLE_SIZE)
        candidates = [peer for peer in drawn if peer != node.number and peer not in pinged]
        if candidates:
            _ping(bus, node, [min(candidates, key=pongs.__getitem__)], "random")
    # These checks were scheduled from older pong times; a newer pong postpones the ping.
    due = node.due.pop(bus.ticks, None)
    if due:
        limit = bus.now - bus.timeout / 2 + _TICK_SLACK_SECONDS
        _ping(
            bus, node, [peer for peer in due if pongs[peer] <= limit and peer not in pinged], "due"
        )
        for other in due:
            _schedule_check(bus, node, other)
    if pinged:
        for other, since in pinged.items():
            known = other in node.suspects or other in node.failed
            if not known and bus.now - since > bus.timeout:
                node.suspects[other] = bus.now
                _add_event(bus, node, "fail?", other, node)


def _schedule_check(bus: Bus, node: Node, other: int) -> None:
    """Schedule a check for the tick at which a peer's pong gets too old, or for the next tick."""
    old = node.pongs[other] + bus.timeout / 2
    wait = 0 if old == NEVER else ceil((old - node.tick_offset) * CRON_HZ - _TICK_SLACK_SECONDS)
    node.due.setdefault(max(bus.ticks + 1, wait), []).append(other)


def _ping(bus: Bus, node: Node, others: Iterable[int], reason: SendReason) -> None:
    """Ping several nodes. All pings go out before the gossip in any pong is processed."""
    answering = []
    for other in others:
        bus.pings += 1
        answers = bus.healthy or other not in bus.silent
        if bus.sent is not None:
            bus.sent.append(SentMessage(node.number, other, reason, answers))
        if answers:
            answering.append(other)
        else:
            node.pinged[other] = bus.now
    for other in answering:
        _process_gossip(bus, node, bus.nodes[other])
    for other in answering:
        bus.pongs += 1
        _process_gossip(bus, bus.nodes[other], node)
        _receive_pong(bus, node, other)


def _receive_pong(bus: Bus, node: Node, other: int) -> None:
    """Record a pong and clear the sender's failure flags, except a recent FAIL of a master."""
    node.pongs[other] = bus.now
    node.gossip_pongs[other] = float(int(bus.now))
    node.source[other] = node.number
    if node.pinged:
        node.pinged.pop(other, None)
    was_suspect = node.suspects.pop(other, None) is not None
    since = node.failed.get(other)
    if since is not None:
        is_master = other < bus.masters
        if not is_master or bus.now - since > FAIL_UNDO_TIME_MULT * bus.timeout:
            del node.failed[other]
            was_suspect = True
    if was_suspect:
        _add_event(bus, node, "well", other, node)


# -- gossip processing -----------------------------------------------------------------------------


def _process_gossip(bus: Bus, sender: Node, receiver: Node) -> None:
    """Apply the gossip section of a ping or pong to the receiver."""
    if not bus.healthy:
        _process_gossip_slow(bus, sender, receiver)
    elif bus.trust_gossip:
        # Fast path for a healthy cluster, where the model spends nearly all of its time.
        sender_pongs, receiver_pongs, receiver_gossip = (
            sender.gossip_pongs,
            receiver.pongs,
            receiver.gossip_pongs,
        )
        for about in _sample_gossip_nodes(bus, sender):
            pong = sender_pongs[about]
            if pong > receiver_pongs[about]:
                receiver_pongs[about] = receiver_gossip[about] = pong
                receiver.source[about] = sender.number
                bus.believed += 1


def _process_gossip_slow(bus: Bus, sender: Node, receiver: Node) -> None:
    """Apply a gossip section while some node is new or unresponsive."""
    if not receiver.knows[sender.number]:
        return  # gossip from an unknown sender is ignored
    for about in _sample_gossip_nodes(bus, sender):
        if about in sender.failed:
            _add_failure_report(bus, sender, receiver, about)
            continue
        if not receiver.knows[about]:
            _discover(bus, receiver, about, sender)
            continue
        reports = receiver.reports.get(about)
        if reports:
            reports.pop(sender.number, None)
        trusted = (
            bus.trust_gossip
            and about not in receiver.pinged
            and not _count_failure_reports(bus, receiver, about)
        )
        if trusted and sender.gossip_pongs[about] > receiver.pongs[about]:
            receiver.pongs[about] = receiver.gossip_pongs[about] = sender.gossip_pongs[about]
            receiver.source[about] = sender.number
            bus.believed += 1
    # Iterate over a copy: a FAIL broadcast by the receiver removes the suspect.
    for about, since in list(sender.suspects.items()):
        # PFAIL nodes are counted at the start of a tick, and only then included in messages.
        if bus.now - since > 1 / CRON_HZ - _TICK_SLACK_SECONDS:
            _add_failure_report(bus, sender, receiver, about)


def _sample_gossip_nodes(bus: Bus, sender: Node) -> list[int]:
    """Choose the nodes that a message gossips about."""
    draw, size = bus.random.random, len(bus.nodes)
    order = bus.permutations[int(draw() * _PERMUTATION_COUNT)]
    start = int(draw() * size)
    count = gossip_entry_count(len(sender.known))
    if bus.healthy:
        drawn = order[start : start + count + 1]
        drawn.remove(sender.number if sender.number in drawn else drawn[-1])
        return drawn
    # Skip the sender, nodes that never answered it, and PFAIL nodes, which are sent separately.
    left_out = {sender.number, *sender.suspects}
    pongs = sender.gossip_pongs
    for width in (count + len(left_out) + 1, size):
        drawn = [
            peer
            for peer in order[start : start + width]
            if peer not in left_out and pongs[peer] != NEVER
        ]
        if len(drawn) >= count:
            break
    return drawn[:count]


def _discover(bus: Bus, node: Node, other: int, source: Node) -> None:
    """Add a newly discovered peer to a node's table, and ping it on the next tick."""
    _add_event(bus, node, "hears", other, source)
    node.known.append(other)
    node.knows[other] = True
    bus.healthy = False
    _schedule_check(bus, node, other)


def _count_failure_reports(bus: Bus, node: Node, about: int) -> int:
    """Return the number of unexpired failure reports that a node has about a peer."""
    reports = node.reports.get(about)
    if not reports:
        return 0
    limit = bus.now - FAIL_REPORT_VALIDITY_MULT * bus.timeout
    return sum(when >= limit for when in reports.values())


def _add_failure_report(bus: Bus, sender: Node, receiver: Node, about: int) -> None:
    """Record a failure report, and broadcast FAIL if it completes a majority."""
    if about == receiver.number or not receiver.knows[about]:
        return
    receiver.reports.setdefault(about, {})[sender.number] = bus.now
    # Only a node that has flagged the peer PFAIL itself acts. A master counts its own vote.
    if about in receiver.suspects:
        own = int(receiver.number < bus.masters)
        if _count_failure_reports(bus, receiver, about) + own >= bus.masters // 2 + 1:
            _broadcast_fail(bus, receiver, about)


def _broadcast_fail(bus: Bus, sender: Node, about: int) -> None:
    """Send FAIL to every node that the sender knows; receivers accept it without checking."""
    for node in bus.nodes:
        accepts = sender.knows[node.number] and node.knows[about] and node.knows[sender.number]
        if not accepts or node.number in bus.silent or node.number == about or about in node.failed:
            continue
        node.suspects.pop(about, None)
        node.failed[about] = bus.now
        _add_event(bus, node, "fail", about, sender)
        if bus.sent is not None and node is not sender:
            bus.sent.append(SentMessage(sender.number, node.number, "fail", answered=False))
