"""The space-time diagram: hosts as lines, messages as arrows between them, time downward.

It draws the journal, a simulation's log of messages and events (`worlds/sim/journal.py`), for any
protocol. A callback labels each arrow. The default, `describe`, parses RESP in both directions and
recognizes a data set by its first bytes; a lab with another protocol supplies its own.

Each frame is one message or one event, in chronological order. In the `live` and `redis` worlds,
messages travel over real sockets and are not recorded, so the diagram has only events.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import asdict, dataclass, replace
from typing import TYPE_CHECKING, Any, Literal, cast

from redislab.i18n import tr, tr_label, tr_noop, trc
from redislab.views.core.display import View
from redislab.views.core.event_texts import translate_event
from redislab.views.core.fallback import cell_text, fallback_for, table_html
from redislab.views.core.message_text import BUS_SIGNATURE, decode_request
from redislab.views.core.recording import Frame, Json, Recorder, Recording
from redislab.views.lessons.resp import printable
from redislab.wire.replies import ReplyParser
from redislab.wire.requests import ProtocolError, RequestParser
from redislab.worlds.base import OBSERVER, Event
from redislab.worlds.sim.journal import Message

if TYPE_CHECKING:
    from redislab.labs.lab import Lab
    from redislab.worlds.sim.journal import Journal

Tone = Literal["request", "reply", "data", "error", "quiet"]

ENTRIES_MAX = 400  # more would not fit on a page or be readable
LABEL_CHARS_MAX = 60  # characters of one command on an arrow
COMMANDS_MAX = 3  # shown per message
MERGE_SECONDS = 0.001  # data chunks sent within this interval become one arrow
_HEX_ID_PATTERN = re.compile(r"\b([0-9a-f]{6})[0-9a-f]{34}\b")
# The handshake commands that a client library sends before its first request.
_HANDSHAKE_COMMANDS = frozenset({b"HELLO", b"CLIENT"})


@dataclass(frozen=True)
class Label:
    """The text of an arrow and its tone: request, reply, data, error or quiet.

    Data chunks that are sent together become one arrow, with the total size beside the text.
    `category` is one of `message_text.Category`, and chooses the arrow's color and mark. By default
    it follows from the tone and the message.
    """

    text: str
    tone: Tone = "request"
    category: str = ""


Describe = Callable[[Message], Label | None]
"""A function that labels a message, or returns None to omit it."""


def describe(message: Message) -> Label:
    """Label a message by parsing it as RESP commands or a RESP reply."""
    if message.kind != "data":
        labels = {
            "open": trc("arrow", "connects"),
            "fin": trc("arrow", "closes"),
            "rst": trc("arrow", "resets the connection"),
        }
        return Label(labels[message.kind], "error" if message.kind == "rst" else "quiet")
    data, unknown = message.data, Label(trc("arrow", "data"), "data")
    if data.startswith((b"$EOF:", b"REDIS00")) or b"\r\nREDIS00" in data[:64]:
        return Label(trc("arrow", "data set"), "data")
    if data.startswith(b"*"):
        return _label_commands(data) or unknown
    if data.startswith(b"+CONTINUE"):
        line, _, stream = data.partition(b"\r\n")
        rest = [tr("{count:,} bytes of the stream", count=len(stream))] if stream else []
        return Label(" · ".join([_short(line), *rest]), "reply")
    if data[:1] in {b"+", b"-", b":", b"$", b"%", b"_", b"~", b">"}:
        return _label_reply(data) or unknown
    if not data.strip(b"\n"):
        return Label(trc("arrow", "newline (keepalive)"), "quiet")
    return unknown


def _label_commands(data: bytes) -> Label | None:
    try:
        commands = RequestParser().feed(data)
    except ProtocolError:
        return None
    shown = [_short(b" ".join(words)) for words in commands[:COMMANDS_MAX]]
    if not shown:
        return None
    more = len(commands) - len(shown)
    quiet = all(words[0].upper() in {b"PING", b"REPLCONF"} for words in commands)
    return Label(_with_more(" · ".join(shown), more), "quiet" if quiet else "request")


def _with_more(text: str, count: int) -> str:
    """Append the number of further commands or replies in a message, if there are any."""
    return trc("arrow", "{text} · {count:,} more", text=text, count=count) if count else text


def _short(data: bytes) -> str:
    """Return bytes as text that fits beside an arrow, with 40-digit IDs cut to six digits."""
    text = _HEX_ID_PATTERN.sub(r"\1…", printable(data[: 4 * LABEL_CHARS_MAX]))
    return text if len(text) <= LABEL_CHARS_MAX else f"{text[: LABEL_CHARS_MAX - 2]} …"


def _label_reply(data: bytes) -> Label | None:
    try:
        replies = ReplyParser().feed(data)
    except ValueError:
        return None
    if not replies:
        return None
    first = replies[0]
    if first.items is not None:
        text = trc("arrow", "{count} values", count=len(first.items))
    elif first.text is None:
        text = "null"
    else:
        text = ("" if first.kind == "$" else first.kind) + _short(first.text)
    return Label(_with_more(text, len(replies) - 1), "error" if first.is_error else "reply")


@dataclass(frozen=True)
class Entry:
    """One message or event of the diagram.

    Attributes:
        kind: "message" or "event".
        source: The sender; for an event, its host, or "" for the network.
        target: The receiver; "" for an event.
        sent: The send time, in seconds.
        delivered: The arrival time; None if the message has not arrived or never will.
        text: The label.
        tone: The tone of the label.
        size: The size in bytes.
        lost: The number of TCP retransmissions.
        connection: The connection number.
        category: The message category, which determines the color and the mark.
        event: The kind of an event, such as "kill" or "+sdown"; "" for a message.
    """

    kind: Literal["message", "event"]
    source: str
    target: str
    sent: float
    delivered: float | None
    text: str
    tone: str
    size: int = 0
    lost: int = 0
    connection: int = 0
    category: str = ""
    event: str = ""


def entries(
    journal: Iterable[Message | Event],
    *,
    hosts: Collection[str] = (),
    since: float = 0.0,
    until: float = float("inf"),
    describe: Describe = describe,
    greetings: bool = False,
    events: bool = True,
) -> Iterator[Entry]:
    """Yield the journal's messages and events that a diagram shows, in order.

    Args:
        journal: The journal of a simulation.
        hosts: The hosts to show; empty means all except the lab's own observer.
        since: Omit entries before this time, in seconds.
        until: Omit entries after this time.
        describe: The function that labels a message.
        greetings: Whether to show the handshake of client libraries (HELLO, CLIENT).
        events: Whether to show events.
    """
    handshaking: dict[int, str] = {}  # by connection, the client still in its handshake
    masters: dict[int, str] = {}  # by replication connection
    for entry in journal:
        if isinstance(entry, Event):
            shown = not hosts or entry.node in hosts or not entry.node
            if events and shown and since <= entry.time <= until:
                words = translate_event(entry)
                text = f"{words.kind} {words.detail}".strip()
                yield Entry(
                    "event", entry.node, "", entry.time, entry.time, text, "quiet", event=entry.kind
                )
            continue
        if b"\r\nPSYNC\r\n" in entry.data[:32]:
            masters[entry.connection] = entry.target
        if not greetings and _is_greeting(entry, handshaking):
            continue
        ends = {entry.source, entry.target}
        if OBSERVER in ends or (hosts and not ends <= set(hosts)):
            continue
        label = describe(entry) if since <= entry.sent <= until else None
        if label is not None:
            yield Entry(
                "message",
                entry.source,
                entry.target,
                entry.sent,
                entry.delivered,
                label.text,
                label.tone,
                len(entry.data),
                entry.lost,
                entry.connection,
                label.category or _category(entry, label.tone, masters.get(entry.connection)),
            )


def _category(message: Message, tone: Tone, master: str | None) -> str:
    """Return the category that the network picture gives a message, or "connection" for TCP's own.

    `master` is the host that feeds a replica over the message's connection, if there is one.
    """
    data = message.data
    if tone == "error":
        return "redirect" if data.startswith((b"-MOVED ", b"-ASK ")) else "error"
    if message.kind != "data":
        return "connection"
    if data.startswith(BUS_SIGNATURE):
        return "gossip"
    if data.startswith(b"+PONG"):
        return "ping"
    if tone == "reply":
        return "replication" if data.startswith((b"+FULLRESYNC", b"+CONTINUE")) else "ok"
    decoded = decode_request(data, {})
    if decoded is not None and decoded.category != "request":
        return decoded.category
    if tone == "quiet":
        return "ping"
    return "replication" if message.source == master else "request"


def merge_chunks(shown: Iterable[Entry]) -> Iterator[Entry]:
    """Yield the entries, merging data chunks that were sent back to back.

    A merged entry has the first chunk's label, the total size, and the last chunk's arrival time.
    """
    held: Entry | None = None
    pieces = 0
    for entry in shown:
        if held is not None and _is_next_chunk(held, entry):
            delivered = None if None in {held.delivered, entry.delivered} else entry.delivered
            held = replace(held, delivered=delivered, size=held.size + entry.size)
            pieces += 1
            continue
        if held is not None:
            yield _with_size_label(held, pieces)
        held, pieces = entry, 1
    if held is not None:
        yield _with_size_label(held, pieces)


def _is_next_chunk(first: Entry, second: Entry) -> bool:
    """Return whether two entries are data chunks sent back to back on one connection."""
    return (
        first.tone == second.tone == "data"
        and (first.source, first.connection) == (second.source, second.connection)
        and second.sent - first.sent < MERGE_SECONDS
    )


def _with_size_label(entry: Entry, pieces: int) -> Entry:
    """Append the byte count and message count to the label of a data entry."""
    if entry.tone != "data":
        return entry
    values = {"label": entry.text, "size": entry.size, "count": pieces}
    if pieces == 1:
        return replace(entry, text=tr("{label}: {size:,} bytes", **values))
    return replace(entry, text=tr("{label}: {size:,} bytes in {count} messages", **values))


def _is_greeting(message: Message, handshaking: dict[int, str]) -> bool:
    """Return whether a message is part of a client handshake, and update `handshaking`."""
    if message.kind != "data":
        return False
    first = message.data.split(b"\r\n", 3)[2:3]
    if first and message.data.startswith(b"*") and first[0].upper() in _HANDSHAKE_COMMANDS:
        handshaking[message.connection] = message.source
    elif handshaking.get(message.connection) == message.source:
        del handshaking[message.connection]
    return message.connection in handshaking


class SpaceTimeView(View):
    """A space-time diagram of messages between hosts.

    Args:
        shown: The entries to draw, in order.
        hosts: The hosts from left to right; empty means in order of appearance.
        title: The title, also used by screen readers.

    Raises:
        ValueError: There are no entries, or more than `ENTRIES_MAX`.
    """

    def __init__(
        self,
        shown: Iterable[Entry],
        *,
        hosts: Sequence[str] = (),
        title: str = tr_noop("Messages between hosts"),
    ) -> None:
        drawn = list(merge_chunks(shown))
        if not drawn:
            raise ValueError("there are no messages and no events here to draw")
        if len(drawn) > ENTRIES_MAX:
            raise ValueError(
                f"{len(drawn):,} messages and events are more than a diagram can show"
                f" ({ENTRIES_MAX}): choose a shorter time, or fewer hosts"
            )
        seen = [host for entry in drawn for host in (entry.source, entry.target) if host]
        lines: list[Json] = list(hosts or dict.fromkeys(seen))
        recorder = Recorder(
            "spacetime",
            tr_label(title),
            now=lambda: 0.0,
            sample=dict,
            meta={"hosts": lines, "pace": "steps"},
            frames_max=ENTRIES_MAX,
        )
        for entry in drawn:
            recorder.add(Frame(entry.sent, asdict(entry)))
        super().__init__(recorder)

    def narrate(self, captions: Mapping[str, str]) -> None:
        """Give each group of messages one caption.

        Args:
            captions: In order, each keyed by how the first message of its group begins.

        Raises:
            ValueError: No message after the previous group's first begins like that.
        """
        texts = enumerate(str(frame.state["text"]) for frame in self.recording.frames)
        story: list[Json] = []
        for start, caption in captions.items():
            index = next((index for index, text in texts if text.startswith(start)), None)
            if index is None:
                raise ValueError(f"no further message begins with {start!r}")
            story.append([index, caption])
        self.recorder.set_meta(story=story)


def spacetime(
    lab: Lab,
    *,
    hosts: Sequence[Any] = (),
    title: str = tr_noop("Messages between hosts"),
    **filters: Any,
) -> SpaceTimeView:
    """Return a space-time diagram of the messages of a lab in `sim`.

    Args:
        lab: Any lab.
        hosts: The hosts from left to right: node handles, node names, or "client".
        title: The title, also used by screen readers.
        filters: Options that select journal entries; see `entries`.

    Raises:
        ValueError: There is nothing to draw, or too much.
    """
    names = [str(host) for host in hosts]
    journal = cast("Journal", lab.journal)
    return SpaceTimeView(entries(journal, hosts=names, **filters), hosts=names, title=title)


@fallback_for("spacetime")
def _spacetime_fallback(recording: Recording) -> str:
    """Return the messages and events as an HTML table, for a page without scripts."""
    rows = []
    for frame in recording.frames:
        entry = frame.state
        route = str(entry["source"]) + (f" → {entry['target']}" if entry["target"] else "")
        arrived = entry["delivered"]
        after = (
            f"{(float(arrived) - frame.time) * 1000:.2f} ms"
            if isinstance(arrived, int | float) and entry["target"]
            else ""
        )
        size = cell_text(entry["size"]) if entry["target"] else ""
        rows.append((f"{frame.time:.4f}", route, str(entry["text"]), size, after))
    head = (
        trc("message table", "time (s)"),
        trc("message table", "from → to"),
        trc("message table", "message"),
        trc("message table", "bytes"),
        trc("message table", "in transit"),
    )
    return table_html(head, rows, numbers=(0, 3, 4))
