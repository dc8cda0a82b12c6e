"""Follow requests through a proxy, for the moving messages of the proxy and stack views.

`Traffic` samples each link on its own, which would show unrelated requests on the two sides of a
proxy. `ProxyTraffic` samples whole round trips instead: client, proxy, shard, and back. Of the
messages that bypass the proxies it keeps only the decisive ones, because a stack has many nodes.
"""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import TYPE_CHECKING

from redislab.i18n import tr, trc
from redislab.labs.proxy.base import ProxyLab
from redislab.ring.vrrp.messages import RESIGN_PRIORITY
from redislab.views.core.message_text import Decoded, decode_reply, decode_request
from redislab.views.core.traffic import PROMPT_REPLY_SECONDS, Fate, Row, Traffic
from redislab.views.topologies.proxy_keys import TypedCommands

if TYPE_CHECKING:
    from redislab.worlds.sim.journal import Segment

FLIGHT_SECONDS = 0.35  # of display time for each of a round trip's four hops
_MISSES = (b"$-1\r\n", b"_\r\n")
_REFUSED = b"-ERR Connection refused"
_PRIORITY_OFFSET = 2  # in a VRRP advertisement
_LABEL_CHARS_MAX = 22
_FILLER = re.compile(r"(\D)\1{9,}…?")


@dataclass
class _Trip:
    """A client's request that awaits its reply, and the proxy's copy of it to a server."""

    request: Segment
    forwarded: Segment | None = None
    is_shown: bool = False


class ProxyTraffic(Traffic):
    """Turns the journal of a lab with proxies into rows of a recording.

    Args:
        lab: A `RingLab` or a `StackLab`.

    Attributes:
        targets: The server behind each (proxy, shard), where shards are replicated.
        last_proxy: The proxy that each client host last sent a request to.
        advertisements: The time and priority of the last VRRP advertisement to reach each proxy.
        typed: The reader's own commands, which are always shown.
    """

    _lab: ProxyLab

    def __init__(self, lab: ProxyLab) -> None:
        super().__init__(lab)
        self.targets: dict[tuple[str, str], str] = {}
        self.last_proxy: dict[str, str] = {}
        self.advertisements: dict[str, tuple[float, int]] = {}
        self.typed = TypedCommands(lab)
        self._trips: dict[int, _Trip] = {}  # by the client's connection
        self._unforwarded: dict[str, _Trip] = {}  # each proxy's latest request
        self._replies: dict[tuple[str, str], Segment] = {}  # the latest, by (server, proxy)
        self._unreplicated: dict[str, _Trip] = {}  # the latest shown request to each server

    def _read_segment(self, segment: Segment) -> None:
        source, target = segment.source, segment.target
        if segment.kind == "data" and _is_server(target) and not segment.lost:
            self.typed.note_delivery(segment, is_forwarded=_is_proxy(source))
        if segment.kind == "datagram":
            self._read_advertisement(segment)
        elif not _is_proxy(source) and not _is_proxy(target):
            self._read_copy(segment)
            super()._read_segment(segment)
        elif segment.kind != "data":
            self._read_hang_up(segment)
        elif _is_server(source):
            self._replies[source, target] = segment
        elif _is_server(target):
            self._read_forwarded(segment)
        elif _is_proxy(target):
            self._begin_trip(segment)
        elif trip := self._trips.pop(segment.connection, None):
            self._end_trip(trip, segment)

    def _append(self, row: Row) -> None:
        """Drop the routine messages among servers and Sentinels."""
        if row.label or not all(map(_is_behind_proxies, (row.source, row.target))):
            super()._append(row)

    def _add(self, time: float, hop: int, segment: Segment, decoded: Decoded) -> None:
        if self._since is not None and time >= self._since:
            fate: Fate = "lost" if segment.lost else ""
            route = (segment.source, segment.target)
            category, text, label = _shortened(decoded)
            super()._append(Row(round(time, 4), *route, category, text, label, fate, hop))

    def _read_advertisement(self, segment: Segment) -> None:
        priority = segment.data[_PRIORITY_OFFSET]
        if not segment.lost:
            self.advertisements[segment.target] = (segment.sent, priority)
        decoded = Decoded("ping", tr("VRRP advertisement, priority {priority}", priority=priority))
        if priority == RESIGN_PRIORITY:
            text = tr("{advertisement} (I give up the address)", advertisement=decoded.text)
            decoded = Decoded("control", text, trc("VRRP", "Take over"))
        self._add(segment.sent, 0, segment, decoded)

    def _read_hang_up(self, segment: Segment) -> None:
        """Show a typed command that its proxy answers by closing the connection."""
        trip = self._trips.pop(segment.connection, None)
        if trip is None or trip.forwarded or segment.source != trip.request.target:
            return
        is_prompt = segment.sent - trip.request.sent < PROMPT_REPLY_SECONDS
        if is_prompt and self.typed.name_of(trip.request.data) not in {"", "QUIT"}:
            self.typed.note_rejection(trip.request)
            text = tr("connection closed")
            self._add(trip.request.sent, 1, segment, Decoded("error", text, text))

    def _begin_trip(self, segment: Segment) -> None:
        trip = self._trips[segment.connection] = self._unforwarded[segment.target] = _Trip(segment)
        self.last_proxy[segment.source] = segment.target
        route = (segment.source, segment.target, "request")
        if self.typed.name_of(segment.data) or self._is_due(segment.sent, *route):
            self._show_request(trip)

    def _read_forwarded(self, segment: Segment) -> None:
        trip = self._unforwarded.get(segment.source)
        if trip is not None and trip.request.data in segment.data:
            del self._unforwarded[segment.source]
            trip.forwarded = segment
            if trip.is_shown:
                self._show_forwarded(trip, segment)

    def _read_copy(self, segment: Segment) -> None:
        """Show a master's copy of a shown write on its way to a replica."""
        trip = self._unreplicated.get(segment.source)
        if trip is None or not _is_server(segment.target) or trip.request.data not in segment.data:
            return
        asked = decode_request(trip.request.data, self.names)
        if asked is not None and segment.sent - trip.request.sent < PROMPT_REPLY_SECONDS:
            self._add(trip.request.sent, 2, segment, asked._replace(category="replication"))

    def _show_request(self, trip: _Trip) -> None:
        asked = decode_request(trip.request.data, self.names)
        if asked is not None:
            trip.is_shown = True
            self._add(trip.request.sent, 0, trip.request, self._labeled(trip, asked))
            if trip.forwarded is not None:
                self._show_forwarded(trip, trip.forwarded)

    def _show_forwarded(self, trip: _Trip, forwarded: Segment) -> None:
        asked = decode_request(trip.request.data, self.names)
        if asked is not None:
            self._add(trip.request.sent, 1, forwarded, self._labeled(trip, asked))
            self._unreplicated[forwarded.target] = trip

    def _labeled(self, trip: _Trip, asked: Decoded) -> Decoded:
        name = self.typed.name_of(trip.request.data)
        label = asked.text if len(asked.text) <= _LABEL_CHARS_MAX else name[:_LABEL_CHARS_MAX]
        return Decoded("request", asked.text, name and label)

    def _end_trip(self, trip: _Trip, reply: Segment) -> None:
        """Show a reply. Errors and misses get samples of their own, because they may be rare."""
        is_error, is_miss = reply.data.startswith(b"-"), reply.data in _MISSES
        route = (reply.source, reply.target, "request", "error" if is_error else "miss")
        if (is_error or is_miss) and self._is_due(reply.sent, *route) and not trip.is_shown:
            self._show_request(trip)
        asked = decode_request(trip.request.data, self.names) if trip.is_shown else None
        decoded = asked and decode_reply(reply.data, asked._replace(category="request"), self.names)
        if asked is None or decoded is None:
            return
        self.typed.note_reply(trip.request, "" if is_error or is_miss else decoded.text)
        is_prompt = reply.sent - trip.request.sent < PROMPT_REPLY_SECONDS
        time, hop = (trip.request.sent, 1 + bool(trip.forwarded)) if is_prompt else (reply.sent, 0)
        answer = trip.forwarded and self._replies.get((trip.forwarded.target, reply.source))
        if answer and answer.sent >= trip.request.sent and reply.data in answer.data:
            self._add(time, hop, answer, decoded._replace(label=""))
            hop += 1
        elif reply.data.startswith(_REFUSED) and (server := self._refusing_server(reply, asked)):
            text = _shortened(asked).text
            self._append(
                Row(round(time, 4), reply.source, server, "request", text, "", "refused", hop)
            )
            hop += 1
        reason = decoded.text.removeprefix("ERR ")
        label = reason if is_error and len(reason) <= _LABEL_CHARS_MAX else decoded.label
        self._add(
            time, hop, reply, decoded._replace(label=trc("reply", "miss") if is_miss else label)
        )

    def _refusing_server(self, reply: Segment, asked: Decoded) -> str:
        """Return the key's server if it is down. A refused connection is not in the journal."""
        words = asked.text.split()
        if (
            not words[1:] or not self._lab.placement.is_deterministic
        ):  # a lookup would draw a number
            return ""
        shard = self._lab.shard_of(words[1])
        server = self.targets.get((reply.source, shard), shard)
        is_down = server in self._lab.nodes and self._lab.backend.state(server) != "running"
        return server if is_down else ""


def _shortened(decoded: Decoded) -> Decoded:
    """Abbreviate the filler that load clients write as their values."""
    return decoded._replace(text=_FILLER.sub(r"\1\1\1…", decoded.text))


def _is_proxy(host: str) -> bool:
    return host.startswith("proxy-")


def _is_server(host: str) -> bool:
    return host.startswith("redis-")


def _is_behind_proxies(host: str) -> bool:
    return host.startswith(("redis-", "sentinel-"))
