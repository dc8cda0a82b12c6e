"""Acknowledged writes that were lost, the cause of each loss, and the words for it.

`explain_loss` finds the cause in a lab's logs and events, which every world has. In `sim`,
`redislab.chaos` finds it in a record of each key's copies. Both classify a loss with the methods of
`LostWrite`, and the views put the result into words with `describe_losses`.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, replace
from functools import reduce
from itertools import takewhile
from typing import TYPE_CHECKING, Literal

from redislab.i18n import tr, tr_label, tr_noop, trc
from redislab.labs.core.writer import Write
from redislab.worlds.base import Event, LogLine

if TYPE_CHECKING:
    from redislab.labs.lab import Lab

UNSYNCED_SECONDS = 2.5
"""The longest time that a running server with `appendfsync everysec` may leave a write unsynced."""

LossReason = Literal[
    "split brain",
    "asynchronous replication",
    "power failure",
    "process crash",
    "moved slot",
    "stale claim",
    "remapped key",
    "deleted",
    "unexplained",
]
RestartReason = Literal["power failure", "process crash"]


@dataclass(frozen=True, slots=True)
class MasterTerm:
    """A period during which one server was the master.

    Attributes:
        since: The start, in seconds of lab time.
        node: The name of the server.
        until: The time at which it was demoted to a replica; infinity if it never was.
        then: The name of its new master after the demotion; empty if it was never demoted.
    """

    since: float
    node: str
    until: float = float("inf")
    then: str = ""


@dataclass(frozen=True, slots=True)
class Restart:
    """A server's return after its process had ended.

    Attributes:
        time: When it started again, in seconds of lab time.
        node: The name of the server.
        reason: Why it had gone down.
        kept_until: The writes before this time were safe in its append-only file; minus infinity if
            it loaded none.
    """

    time: float
    node: str
    reason: RestartReason
    kept_until: float


@dataclass(frozen=True, slots=True)
class LostWrite:
    """An acknowledged write that was lost, and the cause.

    Attributes:
        key: The key.
        acknowledged: The lab time of the acknowledgment, in seconds.
        node: The server that acknowledged it.
        reason: The cause of the loss.
        successor: The server that replaced that one as the master, or the master that restarted
            without the write; empty for none.
        since: The lab time at which the successor became the master, or restarted.
    """

    key: str
    acknowledged: float
    node: str
    reason: LossReason
    successor: str = ""
    since: float = 0.0

    def __str__(self) -> str:
        cause = tr_label(self.reason)
        if self.reason == "split brain":
            cause = tr(
                "split brain, {successor} had been master since {since:.3f} s",
                successor=self.successor,
                since=self.since,
            )
        elif self.reason == "asynchronous replication":
            cause = tr(
                "asynchronous replication, never reached {successor}, promoted at {since:.3f} s",
                successor=self.successor,
                since=self.since,
            )
        return tr(
            "{key}, acknowledged by {node} at {time:.3f} s: {cause}",
            key=self.key,
            node=self.node,
            time=self.acknowledged,
            cause=cause,
        )

    def in_failover(self, successor: str, since: float) -> LostWrite:
        """Attribute the loss to a server that became the master at `since`, and lacked the write.

        If it was already a master at the time of the write, the cause is a split brain. Otherwise
        the write had not been replicated to it before its promotion.
        """
        is_split = since <= self.acknowledged
        reason: LossReason = "split brain" if is_split else "asynchronous replication"
        return replace(self, reason=reason, successor=successor, since=since)

    def in_restart(self, master: str, time: float, reason: RestartReason) -> LostWrite:
        """Attribute the loss to a master that restarted without the write."""
        return replace(self, reason=reason, successor=master, since=time)


@dataclass(frozen=True, slots=True)
class DeletedWrite(LostWrite):
    """A write that a typed command removed or overwrote, on the node `successor` at `since`.

    Attributes:
        command: The name of the command.
    """

    command: str = ""


def explain_loss(
    write: Write, terms: Sequence[MasterTerm], restarts: Sequence[Restart] = ()
) -> LostWrite:
    """Determine why an acknowledged write was lost.

    Either the server that acknowledged it was replaced by one that lacked the write, or a master
    restarted without it and kept its role, so that its replicas copied the loss. The logs don't
    show whether a write reached a successor, so a restart that would have lost it anyway counts.
    """
    assert write.ended is not None, "an acknowledged write has an end time"
    lost = LostWrite(write.key, write.ended, write.node, "unexplained")
    own_terms = [at for at, each in enumerate(terms) if each.node == write.node]
    own_terms = [at for at in own_terms if terms[at].since <= write.ended]
    if not own_terms:
        return lost
    term = terms[own_terms[-1]]
    followed = [each for each in terms if each.node == term.then and each.since <= term.until]
    later = [each for each in terms[own_terms[-1] + 1 :] if each.node != write.node]
    if followed or later:
        successor = followed[-1] if followed else later[0]
        lost = lost.in_failover(successor.node, successor.since)
    if lost.reason == "split brain":
        return lost
    return blame_restart(lost, terms, restarts)


def blame_restart(
    lost: LostWrite, terms: Sequence[MasterTerm], restarts: Sequence[Restart]
) -> LostWrite:
    """Attribute a loss to the first master in `terms` that restarted without the write, if any."""
    for restart in restarts:
        masters = [each.node for each in terms if each.since <= restart.time]
        was_unsaved = restart.kept_until < lost.acknowledged <= restart.time
        if masters[-1:] == [restart.node] and was_unsaved:
            return lost.in_restart(restart.node, restart.time, restart.reason)
    return lost


def explain_proxied_loss(
    write: Write, targets: Sequence[str], terms: Sequence[MasterTerm], restarts: Sequence[Restart]
) -> LostWrite:
    """Determine why a write was lost that a proxy sent to one of the servers in `targets`."""
    found = [explain_loss(replace(write, node=name), terms, restarts) for name in targets]
    return next((each for each in found if each.reason != "unexplained"), found[0])


def restarts_of(lab: Lab) -> list[Restart]:
    """Return the restarts of a lab's nodes, oldest first."""
    return find_restarts(lab.journal.events, lab.log_lines, lab.world)


def find_restarts(
    events: Iterable[Event], log_of: Callable[[str], Sequence[LogLine]], world: str
) -> list[Restart]:
    """Return the restarts in a lab's events, oldest first.

    Args:
        events: The events of the lab's journal.
        log_of: Returns a node's log.
        world: The lab's world. Only in `sim` is a "crash" event a power failure.
    """
    found = []
    ends: dict[str, Event] = {}
    for event in events:
        if event.kind in _PROCESS_ENDS:
            ends[event.node] = event
        elif event.kind == "start" and (end := ends.pop(event.node, None)):
            lines = (each.text for each in log_of(event.node) if each.time >= end.time)
            loading = takewhile(lambda text: "Ready to accept connections" not in text, lines)
            has_lost_power = end.kind == "crash" and world == "sim"
            kept_until = float("-inf")
            if any("DB loaded from append only file" in text for text in loading):
                kept_until = end.time - UNSYNCED_SECONDS if has_lost_power else event.time
            reason: RestartReason = "power failure" if has_lost_power else "process crash"
            found.append(Restart(event.time, event.node, reason, kept_until))
    return found


def describe_losses(lost: Iterable[LostWrite]) -> str:
    """Return a sentence that says why writes were lost, to follow their count; "" for none."""
    lost = list(lost)
    counts = Counter(map(_cause_of, lost))
    if len(counts) > _CLAUSES_MAX:
        counts = Counter(
            (_NAMELESS_CAUSES[x.reason], ()) if x.reason in _NAMELESS_CAUSES else _cause_of(x)
            for x in lost
        )

    def subject(count: int) -> str:
        if len(counts) > 1:
            return trc("some of the lost writes", "{count:,}", count=count)
        # The sentence before this one has just given their number.
        return trc("the lost write", "It") if count == 1 else trc("the lost writes", "They")

    clauses = [tr(text, writes=subject(n), **dict(names)) for (text, names), n in counts.items()]
    if not clauses:
        return ""
    *others, text = clauses
    if others:
        first = reduce(lambda a, b: trc("causes", "{first}, {second}", first=a, second=b), others)
        text = trc("causes", "{first}, and {second}", first=first, second=text)
    return trc("sentence", "{clause}.", clause=text)


def _cause_of(write: LostWrite) -> tuple[str, tuple[tuple[str, str], ...]]:
    """Return the clause for a write's cause, and the names that this clause mentions."""
    text = _CAUSES[write.reason]
    fields = (each for each in ("node", "successor", "command") if f"{{{each}}}" in text)
    return text, tuple((each, getattr(write, each)) for each in fields)


_CLAUSES_MAX = 3  # with more, the failovers of all shards share their clauses
_NAMELESS_CAUSES: dict[str, str] = {
    "split brain": tr_noop("{writes} went to a master that had already been replaced"),
    "asynchronous replication": tr_noop("{writes} hadn't reached the replica that took over"),
}
_PROCESS_ENDS = frozenset({"kill", "stop", "crash"})
# The keys are marked too, because a lost write is shown with its reason.
_CAUSES: dict[str, str] = {
    tr_noop("split brain"): tr_noop(
        "{writes} went to {node} when {successor} was already the master"
    ),
    tr_noop("asynchronous replication"): tr_noop(
        "{writes} hadn't reached {successor} when it took over"
    ),
    tr_noop("process crash"): tr_noop(
        "{writes} vanished when the master, {successor}, restarted without its latest data"
    ),
    tr_noop("power failure"): tr_noop(
        "{writes} vanished when the master, {successor}, restarted after a power failure"
    ),
    tr_noop("moved slot"): tr_noop("{writes} stayed behind when a slot moved"),
    tr_noop("stale claim"): tr_noop(
        "{writes} vanished when {successor} claimed a slot that it had lost"
    ),
    tr_noop("remapped key"): tr_noop("{writes} went to a shard where the proxy no longer looks"),
    tr_noop("deleted"): tr_noop("{writes} vanished when {command} was typed on {successor}"),
    tr_noop("unexplained"): tr_noop("{writes} can't be traced to a failover or a restart"),
}
