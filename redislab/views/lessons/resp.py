"""A lesson widget on the RESP protocol: every byte of a request and its reply, explained.

`explain` splits the bytes received so far into segments, without interpreting the command. It
follows the RESP2 and RESP3 specifications, and the inline commands that Redis also accepts.
`Conversation` records the exchange with one node. It needs only a function that sends bytes and
returns bytes, so it works on a socket of any world. `WireView` shows it and lets the reader type
commands.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Literal

from redislab import redis_adapter
from redislab.i18n import join_sentences, tr, tr_noop, trc, trn
from redislab.labs.core.arguments import check_bytes
from redislab.labs.core.refusals import refusal
from redislab.views.core.controls import well_formed
from redislab.views.core.display import View
from redislab.views.core.errors import describe
from redislab.views.core.fallback import fallback_for, table_html
from redislab.views.core.recording import Frame, Json, Recorder, Recording
from redislab.wire.replies import ReplyParser
from redislab.wire.requests import RequestParser, split_words
from redislab.wire.resp import bulks

if TYPE_CHECKING:
    from redislab.labs.single import SingleLab

# The part of a RESP message that a segment is. "type" is the type byte, such as `$`, and "rest" is
# trailing bytes that are incomplete or not RESP.
Role = Literal["type", "length", "value", "error", "crlf", "rest"]

CRLF = b"\r\n"
SHOWN_MAX = 64  # bytes shown per segment; the full size is given separately
REPLY_TIMEOUT = 5.0  # seconds to wait for a reply, on the lab's clock

# Descriptions by type byte, for types whose value is on the same line.
_LINE_TYPES: dict[bytes, str] = {
    b"+": tr_noop("a simple string follows, up to the end of the line"),
    b"-": tr_noop("an error follows, up to the end of the line"),
    b":": tr_noop("an integer follows, in decimal digits"),
    b"_": tr_noop("null (RESP3): there is no value"),
    b",": tr_noop("a floating-point number follows (RESP3)"),
    b"#": tr_noop("a boolean follows (RESP3): t or f"),
    b"(": tr_noop("a big number follows (RESP3)"),
}
# Types that start with a length in bytes.
_BULK_TYPES: dict[bytes, tuple[str, str]] = {
    b"$": (tr_noop("a bulk string: its length, then its bytes"), tr_noop("bytes of the string")),
    b"!": (
        tr_noop("a bulk error (RESP3), starting with its length"),
        tr_noop("bytes of the error"),
    ),
    b"=": (
        tr_noop("a verbatim string (RESP3), starting with its length"),
        tr_noop("bytes: format, colon, text"),
    ),
}
# What a length counts.
_Unit = Literal["byte", "element", "member", "pair"]
# Types that start with a member count, and the number of values per member.
_AGGREGATE_TYPES: dict[bytes, tuple[str, _Unit, int]] = {
    b"*": (tr_noop("an array, starting with its number of elements"), "element", 1),
    b"~": (tr_noop("a set (RESP3), starting with its number of members"), "member", 1),
    b">": (tr_noop("a push message follows (RESP3), sent without a request"), "element", 1),
    b"%": (tr_noop("a map (RESP3), starting with its number of pairs"), "pair", 2),
    b"|": (tr_noop("attributes that describe the next value (RESP3)"), "pair", 2),
}


@dataclass(frozen=True)
class Segment:
    """A run of bytes with one role in the protocol.

    `start` is the offset of the first byte in the stream, `role` is the purpose of the bytes,
    `text` explains it in words, and `depth` is the number of enclosing aggregates.
    """

    start: int
    data: bytes
    role: Role
    text: str
    depth: int = 0


def explain(data: bytes, *, request: bool = False) -> list[Segment]:
    """Split any bytes into explained RESP segments that concatenate to `data`.

    `request` means that a client sent the bytes: the first element of an array is then the command
    name, and a line that does not begin with `*` is an inline command. Incomplete or invalid input
    becomes a final segment with the role "rest".
    """
    check_bytes(data, "explain")
    return _Scanner(data, request=request).run()


class _Scanner:
    """A single-pass RESP scanner that keeps open aggregates on a stack instead of recursing."""

    def __init__(self, data: bytes, *, request: bool) -> None:
        self.data = data
        self.request = request
        self.at = 0
        self.segments: list[Segment] = []
        self.open: list[tuple[_Unit, int, int]] = []  # (kind of member, total values, values done)

    def run(self) -> list[Segment]:
        """Scan all the data and return its segments."""
        while self.at < len(self.data):
            before = self.at
            if not self._scan_value():
                self.segments = [one for one in self.segments if one.start < before]
                self.at = before
                rest = self.data[before:]
                self.segments += self._unparsed_segments(rest)
                break
            self._close_members()
        return self.segments

    def _scan_value(self) -> bool:
        """Consume one value or an aggregate header; return False if it is incomplete."""
        kind = self.data[self.at : self.at + 1]
        if self.request and not self.open and kind != b"*":
            return self._scan_inline()
        if kind in _LINE_TYPES:
            return self._scan_line(kind)
        if kind in _BULK_TYPES:
            return self._scan_bulk(kind)
        if kind in _AGGREGATE_TYPES:
            return self._scan_aggregate(kind)
        return False

    def _scan_line(self, kind: bytes) -> bool:
        end = self.data.find(CRLF, self.at)
        if end < 0:
            return False
        self._scan_type(kind, tr(_LINE_TYPES[kind]))
        if end > self.at:
            role: Role = "error" if kind == b"-" else "value"
            self._add_segment(self.data[self.at : end], role, _describe_line(kind))
        self._scan_crlf(tr("CR LF (0d 0a): ends the line"))
        return True

    def _scan_length(self, kind: bytes, about: str, unit: _Unit) -> int | None:
        """Consume the type byte, the length and its CRLF; return None if there is no length."""
        end = self.data.find(CRLF, self.at)
        digits = self.data[self.at + 1 : end] if end > 0 else b""
        if not digits.removeprefix(b"-").isdigit():
            return None
        number = int(digits)
        self._scan_type(kind, about)
        self._add_segment(digits, "length", _describe_length(number, unit))
        self._scan_crlf(tr("CR LF (0d 0a): ends the length"))
        return number

    def _scan_bulk(self, kind: bytes) -> bool:
        about, name = _BULK_TYPES[kind]
        number = self._scan_length(kind, tr(about), "byte")
        if number is None:
            return False
        if number < 0:
            return True
        value = self.data[self.at : self.at + number]
        if len(value) < number or self.data[self.at + number : self.at + number + 2] != CRLF:
            return False
        if value:
            what = self._describe_position() or tr(name)
            text = trn("{what}: {count:,} byte", "{what}: {count:,} bytes", number, what=what)
            self._add_segment(value, "error" if kind == b"!" else "value", text)
        self._scan_crlf(tr("CR LF (0d 0a): ends the value, and doesn't count toward its length"))
        return True

    def _scan_aggregate(self, kind: bytes) -> bool:
        about, member, values = _AGGREGATE_TYPES[kind]
        number = self._scan_length(kind, tr(about), member)
        if number is None:
            return False
        if number > 0:
            # The aggregate is itself a member of the one around it: it is counted when it closes.
            self.open.append((member, number * values, 0))
        return True

    def _scan_inline(self) -> bool:
        end = self.data.find(b"\n", self.at)
        if end < 0:
            return False
        line = self.data[self.at : end].removesuffix(b"\r")
        if line:
            about = tr("an inline command: words separated by spaces, as you would type them")
            self._add_segment(line, "value", about)
        self._add_segment(
            self.data[self.at : end + 1], "crlf", tr("the end of the line ends the command")
        )
        return True

    def _add_segment(self, data: bytes, role: Role, text: str) -> None:
        self.segments.append(Segment(self.at, data, role, text, len(self.open)))
        self.at += len(data)

    def _scan_type(self, kind: bytes, about: str) -> None:
        """Consume a type byte. Inside an aggregate, its description includes the position."""
        if position := self._describe_position():
            about = tr("{type} ({position})", type=about, position=position)
        self._add_segment(kind, "type", f"{kind.decode()}  {about}")

    def _scan_crlf(self, text: str) -> None:
        self._add_segment(self.data[self.at : self.at + 2], "crlf", text)

    def _describe_position(self) -> str:
        """Describe the current value's position in its enclosing aggregate."""
        if not self.open:
            return ""
        member, total, done = self.open[-1]
        if self.request and len(self.open) == 1:
            if done == 0:
                return tr("the command's name")
            return tr("argument {number} of {total}", number=done, total=total - 1)
        if member == "pair":
            pair = {"number": done // 2 + 1, "total": total // 2}
            if done % 2:
                return tr("value of pair {number} of {total}", **pair)
            return tr("key of pair {number} of {total}", **pair)
        if member == "member":
            return tr("member {number} of {total}", number=done + 1, total=total)
        return tr("element {number} of {total}", number=done + 1, total=total)

    def _close_members(self) -> None:
        """Count the value just taken, and close every aggregate that is complete with it."""
        if self.open and self.segments[-1].depth < len(self.open):
            return  # the value was the head of an aggregate, which has just been opened
        while self.open:
            member, total, done = self.open.pop()
            if done + 1 < total:
                self.open.append((member, total, done + 1))
                return

    def _unparsed_segments(self, rest: bytes) -> list[Segment]:
        """Return a single segment for trailing bytes that are incomplete or not RESP."""
        known = rest[:1] in {**_LINE_TYPES, **_BULK_TYPES, **_AGGREGATE_TYPES} or self.request
        text = (
            tr("the rest has not arrived yet")
            if known
            else tr("no RESP type begins with this byte")
        )
        return [Segment(self.at, rest, "rest", text, len(self.open))]


def _describe_line(kind: bytes) -> str:
    """Describe the value that follows a type byte on the same line."""
    match kind:
        case b"+":
            return trc("RESP", "the text")
        case b"-":
            return trc("RESP", "the error: a code, then a message")
        case b":":
            return trc("RESP", "the integer")
        case b"_":
            return trc("RESP", "nothing")
        case b"#":
            return trc("RESP", "true or false")
    return trc("RESP", "the number")


def _describe_length(count: int, unit: _Unit) -> str:
    if count < 0:
        return tr("a length of -1 means null in RESP2: there is no value")
    match unit:
        case "byte":
            return trn(
                "{count:,} byte follows after the CRLF",
                "{count:,} bytes follow after the CRLF",
                count,
            )
        case "element":
            return trn("{count:,} element follows", "{count:,} elements follow", count)
        case "member":
            return trn("{count:,} member follows", "{count:,} members follow", count)
        case "pair":
            return trn("{count:,} pair follows", "{count:,} pairs follow", count)


def printable(data: bytes) -> str:
    """Return bytes as text, escaping everything except printable ASCII."""
    return "".join(
        chr(byte) if 32 <= byte < 127 and byte != 92 else _ESCAPES.get(byte, f"\\x{byte:02x}")
        for byte in data
    )


_ESCAPES = {13: "\\r", 10: "\\n", 9: "\\t", 92: "\\\\"}


def segment_to_plain(segment: Segment) -> dict[str, Json]:
    """Return a segment as JSON data for a frame, with long data truncated but its full size."""
    shown = segment.data[:SHOWN_MAX]
    plain: dict[str, Json] = {
        "text": printable(shown),
        "hex": shown.hex(" "),
        "size": len(segment.data),
        "start": segment.start,
        "role": segment.role,
        "about": segment.text,
        "depth": segment.depth,
    }
    return plain


# A function that sends raw request bytes to a node and returns the raw reply.
ByteExchange = Callable[[bytes], bytes]


class Conversation:
    """A byte-exact record of the requests to one node and its replies.

    `talk` sends bytes and returns the reply bytes; `now` returns the lab's time in seconds.
    """

    def __init__(
        self, talk: ByteExchange, *, now: Callable[[], float], node: str = "redis"
    ) -> None:
        self._talk = talk
        self._now = now
        self.recorder = Recorder(
            "wire",
            tr("A conversation with {node}, byte for byte", node=node),
            now=now,
            sample=dict,
            meta={"node": node, "pace": "steps"},
        )

    def say(self, command: str | Sequence[str | bytes]) -> bytes:
        """Send a command as an array of bulk strings and return the reply bytes.

        A string is split as redis-cli splits a line. Raises ValueError for unbalanced quotes or an
        empty command.
        """
        words: list[bytes] | None
        if isinstance(command, str):
            words = split_words(command.encode())
            label = command.strip()
        else:
            words = [one.encode() if isinstance(one, str) else one for one in command]
            label = " ".join(printable(word) for word in words)
        if words is None:
            raise refusal(ValueError("Invalid argument(s)"))  # as redis-cli words it
        if not words:
            raise refusal(ValueError("an empty command"), tr("An empty command."))
        return self.say_bytes(bulks(words), label)

    def say_bytes(self, data: bytes, label: str = "") -> bytes:
        """Send raw bytes (an inline command, a pipeline) and return the reply bytes."""
        check_bytes(data, "say_bytes")
        self._add_frame("request", data, label or printable(data[:SHOWN_MAX]))
        reply = self._talk(data)
        self._add_frame("reply", reply, "")
        return reply

    def add_memory(self, key: str, parts: Sequence[tuple[str, int, str]]) -> None:
        """Show the memory that a key takes, as the label, the bytes and the color of each part."""
        size = sum(size for _, size, _ in parts)
        state: dict[str, Json] = {"side": "memory", "label": key, "size": size, "parts": [*parts]}
        self.recorder.add(Frame(round(self._now(), 6), state))

    def _add_frame(self, side: str, data: bytes, label: str) -> None:
        segments = explain(data, request=side == "request")
        state: dict[str, Json] = {
            "side": side,
            "label": label,
            "size": len(data),
            "segments": [segment_to_plain(one) for one in segments],
        }
        self.recorder.add(Frame(round(self._now(), 6), state))


_RECONNECT_NOTE = tr_noop("The next command opens a new connection.")


def raw_exchange(client: Any) -> ByteExchange:
    """Return a function that exchanges raw bytes over a redis-py connection, in any world.

    Create the client with `protocol=2` and `driver_info=None`, so that the connection sends no
    handshake. The function raises the connection's exceptions. If a reply takes longer than
    `REPLY_TIMEOUT`, it returns the bytes received so far.
    """
    pool = client.connection_pool
    connection = pool.get_connection()

    def connect_and_exchange(data: bytes) -> bytes:
        connection.connect()
        try:
            return exchange(data)
        except ConnectionError as error:
            connection.disconnect()  # or every later command would fail on it as well
            reason = tr("The server closed the connection.")
            refusal(error, join_sentences([reason, tr(_RECONNECT_NOTE)]))
            raise

    def exchange(data: bytes) -> bytes:
        peer = redis_adapter.socket_of(connection)
        peer.settimeout(REPLY_TIMEOUT)
        peer.sendall(data)
        expected_replies = max(len(RequestParser().feed(data)), 1)
        parser, reply, complete = ReplyParser(), b"", 0
        while complete < expected_replies:
            try:
                part = peer.recv(65536)
            except TimeoutError:
                return reply
            if not part:
                connection.disconnect()
                return reply
            reply += part
            try:
                complete += len(parser.feed(part))
            except ValueError as error:
                connection.disconnect()
                reason = tr("The server sent bytes that are not a reply, as it does after SYNC.")
                refusal(error, join_sentences([reason, tr(_RECONNECT_NOTE)]))
                raise
        return reply

    return connect_and_exchange


class WireView(View):
    """A notebook view in which the reader types a command and sees its RESP bytes.

    `lab` is any lab with one node.

    Attributes:
        conversation: The record of the requests and replies so far.
    """

    def __init__(self, lab: SingleLab) -> None:
        self._lab = lab
        client = lab.client(protocol=2, driver_info=None)
        self.conversation = Conversation(
            raw_exchange(client), now=lambda: lab.now, node=str(lab.node)
        )
        super().__init__(self.conversation.recorder)
        self.cell_thread_only = lab.world == "sim"

    def say(self, command: str | Sequence[str | bytes]) -> bytes:
        """Send a command, show it, and return the reply bytes."""
        return self.conversation.say(command)

    def say_bytes(self, data: bytes) -> bytes:
        """Send raw bytes, show them, and return the reply bytes."""
        return self.conversation.say_bytes(data)

    def receive(self, message: dict[str, Any]) -> None:
        """Send the command that the reader typed, and show any error under the field."""
        if self._lab.closed:
            self.show_message(tr("The lab is closed: run its cell again."))
            return
        try:
            self.say(well_formed(str(message.get("command", ""))))
        except Exception as error:
            self.show_message(describe(error))
        else:
            self.show_message("")


@fallback_for("wire")
def _wire_fallback(recording: Recording) -> str:
    rows = []
    for frame in recording.frames:
        segments = frame.state.get("segments")
        parts = segments if isinstance(segments, list | tuple) else ()
        text = "".join(_segment_text(one) for one in parts if isinstance(one, dict))
        side = trc("RESP", "request") if frame.state["side"] == "request" else trc("RESP", "reply")
        if frame.state["side"] == "memory":
            side, text = tr("in the server's memory"), str(frame.state["label"])
        rows.append((side, text, f"{frame.state['size']}"))
    return table_html((tr("message"), trc("RESP", "bytes"), tr("size")), rows, numbers=(2,))


def _segment_text(segment: dict[str, Json]) -> str:
    size = segment.get("size")
    cut = " ... " if isinstance(size, int) and size > SHOWN_MAX else ""
    return f"{segment.get('text')}{cut}"
