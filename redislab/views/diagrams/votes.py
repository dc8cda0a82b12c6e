"""A space-time diagram of a Sentinel leader election: vote requests, epochs and replies.

It shows the `SENTINEL IS-MASTER-DOWN-BY-ADDR` requests and replies of a simulation, with names in
place of IDs, and the related log events. Periodic traffic (PING, hello messages) is omitted. So are
requests and replies that repeat the previous one, because Sentinels ask again every second.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any

from redislab.i18n import tr, tr_noop, trc
from redislab.labs.sentinel.lab import SentinelLab
from redislab.views.diagrams.spacetime import Entry, Label, SpaceTimeView, entries
from redislab.wire.replies import INTEGER, Reply, ReplyParser
from redislab.wire.requests import ProtocolError, RequestParser
from redislab.worlds.base import Event

if TYPE_CHECKING:
    from redislab.worlds.sim.journal import Message

# The Sentinel log events that are relevant to an election.
ELECTION_EVENTS = (
    "+sdown",
    "+odown",
    "+new-epoch",
    "+try-failover",
    "+vote-for-leader",
    "+elected-leader",
    "-failover-abort-not-elected",
    "+switch-master",
)
# Sent in place of a run ID when no vote is requested or given.
NO_CANDIDATE = "*"
_RUN_ID_PATTERN = re.compile(r"\b[0-9a-f]{40}\b")
_VOTE_SUBCOMMAND = b"is-master-down-by-addr"


def votes(
    lab: SentinelLab,
    *,
    since: float = 0.0,
    until: float = float("inf"),
    event_kinds: Sequence[str] = ELECTION_EVENTS,
    title: str = tr_noop("How the Sentinels vote"),
) -> SpaceTimeView:
    """Return a diagram of the Sentinels' requests, replies and log events about a master.

    Args:
        lab: A Sentinel lab in `sim`.
        since: Omit entries before this time, in seconds of the lab's clock.
        until: Omit entries after this time.
        event_kinds: The kinds of events to show.
        title: The title, also used by screen readers.

    Raises:
        ValueError: The interval has no entries, or more than a diagram can show.
    """
    names = {each.id: each.name for each in lab.snapshot().sentinels if each.id}
    servers = {f"{each.host} {each.port}": each.name for each in lab.servers}
    hosts = [each.name for each in lab.sentinels]
    journal: Any = lab.journal
    messages = [entry for entry in journal if not isinstance(entry, Event)]
    logged = [
        Event(event.time, event.node, event.kind, _detail(event, names, servers))
        for event in lab.log_events()
        if event.kind in event_kinds
        and (event.kind != "+sdown" or event.detail.startswith("master "))
    ]
    timeline = sorted([*messages, *_faults_and_recoveries(journal), *logged], key=_order)
    shown = entries(
        timeline,
        hosts=hosts,
        since=since,
        until=until,
        describe=lambda message: describe_vote(message, names),
    )
    return SpaceTimeView(without_repeats(shown), hosts=hosts, title=title)


def _faults_and_recoveries(journal: Iterable[Message | Event]) -> Iterator[Event]:
    """Yield the events that interrupt or resume a host's line, which excludes its first start."""
    interrupted: set[str] = set()
    for entry in journal:
        if not isinstance(entry, Event):
            continue
        if entry.kind in {"kill", "crash", "stop", "pause"}:
            interrupted.add(entry.node)
            yield entry
        elif entry.kind in {"start", "resume"} and entry.node in interrupted:
            yield entry


def without_repeats(shown: Iterable[Entry]) -> Iterator[Entry]:
    """Yield the entries, omitting requests and replies that repeat the previous one."""
    before: dict[tuple[str, str, int], str] = {}
    for entry in shown:
        # Two Sentinels have two connections, each with requests in one direction.
        route = (entry.source, entry.target, entry.connection)
        if entry.kind == "event" or before.get(route) != entry.text:
            yield entry
        before[route] = entry.text


def describe_vote(message: Message, names: Mapping[str, str]) -> Label | None:
    """Label an IS-MASTER-DOWN-BY-ADDR request or reply; return None for any other message.

    Args:
        message: A message between Sentinels.
        names: The Sentinels' names, by ID.
    """
    if message.kind != "data":
        return None
    if message.data.startswith(b"*6\r\n") and _VOTE_SUBCOMMAND in message.data[:60].lower():
        return _label_vote_request(message.data, names)
    return _label_vote_reply(message.data, names)


def _label_vote_request(data: bytes, names: Mapping[str, str]) -> Label | None:
    try:
        (first, *_) = RequestParser().feed(data)
    except ProtocolError, ValueError:
        return None
    epoch, candidate = first[4].decode(), first[5].decode()
    if candidate == NO_CANDIDATE:
        return Label(tr("Master down? (epoch {epoch}, *)", epoch=epoch), "quiet", "fail")
    name = names.get(candidate, candidate)
    return Label(tr("Vote for {name} in epoch {epoch}", name=name, epoch=epoch), category="vote")


def _label_vote_reply(data: bytes, names: Mapping[str, str]) -> Label | None:
    try:
        replies = ReplyParser().feed(data)
    except ValueError:
        return None
    for reply in replies:
        if is_answer(reply):
            assert reply.items is not None, "it is an array"
            down, leader, epoch = (item.text or b"" for item in reply.items)
            verdict = trc("vote", "Down") if down == b"1" else trc("vote", "Not down")
            if leader == NO_CANDIDATE.encode():
                return Label(verdict, "reply" if down == b"1" else "quiet", "fail")
            name = names.get(leader.decode(), leader.decode())
            text = tr(
                "{verdict}. I vote for {name} in epoch {epoch}",
                verdict=verdict,
                name=name,
                epoch=epoch.decode(),
            )
            return Label(text, "reply", "vote")
    return None


def is_answer(reply: Reply) -> bool:
    """Return whether a reply answers IS-MASTER-DOWN-BY-ADDR: down flag, vote and epoch."""
    items = reply.items
    return items is not None and [item.kind for item in items] == [INTEGER, "$", INTEGER]


def _detail(event: Event, names: Mapping[str, str], servers: Mapping[str, str]) -> str:
    """Return an event's detail without the master's address, which all events share."""
    if event.kind in {"+sdown", "+try-failover", "+elected-leader", "-failover-abort-not-elected"}:
        return ""
    if event.kind == "+odown":
        return event.detail.partition("#")[2]
    if event.kind == "+switch-master":
        address = " ".join(event.detail.split(" ")[-2:])
        return trc("after +switch-master", "to {node}", node=servers.get(address, address))
    return _RUN_ID_PATTERN.sub(lambda found: names.get(found[0], found[0]), event.detail)


def _order(entry: Message | Event) -> tuple[float, int]:
    """Return a sort key: by time, then log events, messages, and a Sentinel's own vote last."""
    if not isinstance(entry, Event):
        return entry.sent, 1
    is_own = entry.kind == "+vote-for-leader" and entry.detail.split(" ")[0] == entry.node
    return entry.time, 2 if is_own else 0
