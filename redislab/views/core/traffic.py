"""Copy a simulation's messages into a recording, so that a drawing can show them moving.

A watch creates one `Traffic` for its lab, and calls `record` before it adds a frame:

```python
self.traffic = Traffic(lab)
self.traffic.names[node_id] = "redis-1"  # optional: names in place of IDs and addresses
self.traffic.record(self.recorder)
seconds = self.traffic.pace(seconds)  # optional, in `tick`: slow motion for decisive messages
```

It only reads the journal, so it cannot disturb the simulation. A lab in real time has no messages
in its journal, and then nothing is recorded.

**Format.** The messages are rows (see `Row`) in the recording's `meta`, under keys that begin with
"traffic". They are not in the frames, because a recorder drops frames. They are split into small
pages, because a live view resends each `meta` entry that has changed. A fork replays its history,
so its own journal gives it the messages of the past. `static/network-messages.js` reads the rows.

**Thinning.** A link keeps one routine message of each category every `INTERVAL_SECONDS`, with its
reply. A decisive message, such as a vote, is kept and labeled whenever it says something new. When
the rows exceed `BYTES_MAX`, routine ones are thinned evenly over the whole run.
"""

from __future__ import annotations

import re
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Literal, NamedTuple, cast

from redislab.i18n import tr, tr_label
from redislab.labs.lab import Lab
from redislab.views.core.message_text import (
    BUS_SIGNATURE,
    Category,
    Decoded,
    decode_bus,
    decode_reply,
    decode_request,
)
from redislab.worlds.base import OBSERVER

if TYPE_CHECKING:
    from redislab.views.core.recording import Json, Recorder
    from redislab.worlds.sim.journal import Journal, Segment

BYTES_MAX = 120_000  # of JSON, for all rows of a recording
PAGE_ROWS = 16
INTERVAL_SECONDS: dict[str, float] = {"request": 0.39, "replication": 0.79, "ping": 1.5}
DEFAULT_INTERVAL_SECONDS = 1.5
REPEAT_SECONDS = 10.0  # after this much silence, a repeated decisive message counts as new
PROMPT_REPLY_SECONDS = 0.05  # a reply within this time is drawn right after its request
HOLD_SECONDS = 0.06  # of slow motion after a decisive message; also in network-messages.js
SLOW_RATE = 0.06  # the share of a live step that remains in slow motion
_ROW_OVERHEAD_BYTES = 34
_STRIDE_MAX = 1 << 16
# A busy client's data commands are thinned before they are parsed.
_DATA_COMMAND = re.compile(rb"\*\d+\r\n\$\d+\r\n(?:SET|GET|INCR|[LR]PUSH|[LR]POP|[SZ]ADD|HSET)\r\n")

Fate = Literal["", "lost", "refused"]


class Row(NamedTuple):
    """One message, which is stored as a JSON array.

    Attributes:
        time: When it was sent, in seconds. A prompt reply has the time of its request.
        source: The sending host.
        target: The receiving host.
        category: See `message_text.Category`.
        text: The decoded content.
        label: A few words for a decisive message; "" for a routine one.
        fate: "lost" on a cut link, "refused" by the target, or "" if it arrived.
        hop: 1 if it was caused by a message with the same time and is drawn after it; otherwise 0.
    """

    time: float
    source: str
    target: str
    category: Category
    text: str
    label: str = ""
    fate: Fate = ""
    hop: int = 0


@dataclass
class _Connection:
    """The state of one TCP connection: who opened it, and the request that awaits a reply."""

    client: str
    closed_by: str = ""
    is_replication: bool = False
    request: Segment | None = None
    is_request_kept: bool = False
    # By sender, a lost segment, which blocks those sent after it.
    stuck: dict[str, Segment] = field(default_factory=dict)


class Traffic:
    """Turns the new messages in a lab's journal into rows of a recording.

    Args:
        lab: Any lab.

    Attributes:
        names: The nodes' names by ID or by "host port", for the text of messages.
        intervals: The seconds between two routine messages on a link, by category.
        poll_replies: Each node's replies to the lab's own polling, as read by the last `record`.
    """

    def __init__(self, lab: Lab) -> None:
        self._lab = lab
        self.names: dict[str, str] = {}
        self.intervals = dict(INTERVAL_SECONDS)
        self.poll_replies: dict[str, list[Segment]] = {}
        self._read = 0  # the number of segments already read
        self._since: float | None = None
        self._connections: dict[int, _Connection] = {}
        self._kept_at: dict[tuple[str, ...], float] = {}
        self._said: dict[tuple[str, ...], tuple[str, float]] = {}
        self._last_write: dict[str, Segment] = {}  # the last kept request to each node
        self._pages: list[list[Row]] = [[], []]  # the first page holds the thinned past
        self._changed: set[int] = set()
        self._bytes = 0
        self._stride = 1
        self._slow_until = 0.0

    @property
    def rows(self) -> list[Row]:
        """All rows so far."""
        return [row for page in self._pages for row in page]

    def record(self, recorder: Recorder) -> None:
        """Read the messages sent since the last call, and store them in the recording."""
        if self._lab.world != "sim":
            return
        if self._since is None:
            frames = recorder.recording.frames if recorder.last else ()
            self._since = frames[0].time if frames else self._lab.now
        self.poll_replies = {}
        segments, self._read = cast("Journal", self._lab.journal).segments_since(self._read)
        for segment in segments:
            if segment.target == OBSERVER:
                self.poll_replies.setdefault(segment.source, []).append(segment)
            elif segment.source != OBSERVER:
                self._read_segment(segment)
        pages: dict[str, Json] = {
            f"traffic{number}": [_shown(row) for page in self._pages[number:][:1] for row in page]
            for number in sorted(self._changed)
        }
        self._changed.clear()
        recorder.set_meta(**pages)

    def pace(self, seconds: float) -> float:
        """Shorten a step of live playback while a decisive message is in flight."""
        return seconds * SLOW_RATE if self._lab.now < self._slow_until else seconds

    def add_refused(self, time: float, source: str, target: str, text: str) -> None:
        """Add a request whose connection was refused, of which the journal has no trace."""
        if self._lab.world == "sim" and self._is_due(time, source, target, "request", "refused"):
            self._append(Row(round(time, 4), source, target, "request", text, fate="refused"))

    def _read_segment(self, segment: Segment) -> None:
        if segment.kind in {"fin", "rst"}:
            self._read_close(segment)
            return
        if segment.kind == "datagram":
            return
        connection = self._connections.setdefault(segment.connection, _Connection(segment.source))
        if segment.lost and not self._is_lost(segment, connection, only_blocked=True):
            connection.stuck[segment.source] = segment
        if segment.kind == "open":
            return
        if segment.data.startswith(BUS_SIGNATURE):
            self._offer(segment, connection, decode_bus(segment.data, self.names))
        elif segment.source == connection.client:
            self._read_request(segment, connection)
        elif connection.is_replication and not segment.data.startswith((b"+", b"-")):
            self._read_stream(segment, connection)
        elif connection.request is not None:
            self._read_reply(segment, connection.request, connection)
            connection.request = None

    def _read_close(self, segment: Segment) -> None:
        """Forget a connection once both ends are done with it; one end may not know yet."""
        connection = self._connections.get(segment.connection)
        if connection is None:
            return
        is_reset = segment.kind == "rst" and not segment.lost
        if is_reset or connection.closed_by not in {"", segment.source}:
            del self._connections[segment.connection]
        connection.closed_by = segment.source

    def _read_request(self, segment: Segment, connection: _Connection) -> None:
        connection.request, connection.is_request_kept = segment, False
        route = (segment.source, segment.target, "request")
        if _DATA_COMMAND.match(segment.data) and not self._is_due(segment.sent, *route, peek=True):
            return
        decoded = decode_request(segment.data, self.names)
        if decoded is not None and decoded.label in {"PSYNC", "SYNC"}:
            connection.is_replication = True
        connection.is_request_kept = self._offer(segment, connection, decoded)
        if connection.is_request_kept and decoded is not None and decoded.category == "request":
            self._last_write[segment.target] = segment

    def _read_reply(self, segment: Segment, request: Segment, connection: _Connection) -> None:
        # Only errors and the answers of Sentinels (arrays of three) can be decisive.
        if not connection.is_request_kept and not segment.data.startswith((b"-", b"*3\r\n:")):
            return
        asked = decode_request(request.data, self.names)
        decoded = asked and decode_reply(segment.data, asked, self.names)
        if asked is None or decoded is None:
            return
        is_new = self._is_new(segment, decoded)
        if not connection.is_request_kept:
            if not is_new:
                return
            self._keep(request, connection, asked._replace(label=""))
        is_prompt = segment.sent - request.sent < PROMPT_REPLY_SECONDS
        shown = decoded if is_new else decoded._replace(label="")
        self._keep(segment, connection, shown, request if is_prompt else None)

    def _read_stream(self, segment: Segment, connection: _Connection) -> None:
        """Keep the copy of a write that is itself shown, and a sample of the rest of the stream."""
        route = (segment.source, segment.target, "replication")
        cause = self._last_write.get(segment.source)
        if cause is not None and cause.data not in segment.data:
            cause = None
        if cause is None and not self._is_due(segment.sent, *route, peek=True):
            return
        decoded = decode_request(segment.data, self.names)
        if segment.data.startswith(b"$"):
            decoded = Decoded("request", tr("the whole data set, as an RDB file"), "RDB")
        if decoded is not None and decoded.category == "request":
            self._kept_at[route] = segment.sent
            self._keep(segment, connection, decoded._replace(category="replication"), cause)

    def _offer(self, segment: Segment, connection: _Connection, decoded: Decoded | None) -> bool:
        """Keep a message if it is decisive or its link is due for a routine one."""
        if decoded is None:
            return False
        is_new = self._is_new(segment, decoded)
        is_due = self._is_due(segment.sent, segment.source, segment.target, decoded.category)
        if is_new or is_due:
            self._keep(segment, connection, decoded if is_new else decoded._replace(label=""))
        return is_new or is_due

    def _is_new(self, segment: Segment, decoded: Decoded) -> bool:
        """Return whether a labeled message differs from the last of its kind on its link."""
        if not decoded.label:
            return False
        key = (segment.source, segment.target, decoded.category, decoded.label)
        # Errors and redirects name another key each time, which makes them no more decisive.
        is_specific = decoded.category in {"vote", "control"} or decoded.label.endswith("FAIL")
        content = decoded.text if is_specific else ""
        before, time = self._said.get(key, (None, 0.0))
        self._said[key] = (content, segment.sent)
        return before != content or segment.sent - time > REPEAT_SECONDS

    def _is_due(self, time: float, *route: str, peek: bool = False) -> bool:
        """Return whether a (source, target, category) route may keep another routine message."""
        interval = self.intervals.get(route[2], DEFAULT_INTERVAL_SECONDS)
        is_due = route not in self._kept_at or time - self._kept_at[route] >= interval
        if is_due and not peek:
            self._kept_at[route] = time
        return is_due

    @staticmethod
    def _is_lost(segment: Segment, connection: _Connection, *, only_blocked: bool = False) -> bool:
        stuck = connection.stuck.get(segment.source)
        is_blocked = stuck is not None and (
            stuck.delivered is None or stuck.delivered > segment.sent
        )
        return is_blocked or (bool(segment.lost) and not only_blocked)

    def _keep(
        self,
        segment: Segment,
        connection: _Connection,
        decoded: Decoded,
        cause: Segment | None = None,
    ) -> None:
        time = round((cause or segment).sent, 4)
        fate: Fate = "lost" if self._is_lost(segment, connection) else ""
        if self._since is not None and time >= self._since:
            self._append(
                Row(time, segment.source, segment.target, *decoded, fate, int(bool(cause)))
            )

    def _append(self, row: Row) -> None:
        if row.label and not row.hop and row.category in {"vote", "fail", "control"}:
            self._slow_until = row.time + HOLD_SECONDS
        if len(self._pages[-1]) >= PAGE_ROWS:
            self._pages.append([])
        self._pages[-1].append(row)
        self._changed.add(len(self._pages) - 1)
        self._bytes += _size(row)
        if self._bytes > BYTES_MAX:
            self._compact()

    def _compact(self) -> None:
        """Thin all rows to half the budget, and move them to the first page.

        Routine rows remain in every `_stride`-th second, which keeps replies with their requests.
        """
        rows = self.rows
        while True:
            rows = [row for row in rows if row.label or int(row.time) % self._stride == 0]
            self._bytes = sum(map(_size, rows))
            if self._bytes <= BYTES_MAX // 2:
                break
            if self._stride < _STRIDE_MAX:
                self._stride *= 2
            else:  # the decisive rows alone are too many, so the oldest go
                rows = rows[len(rows) // 4 + 1 :]
        self._changed.update(range(len(self._pages)))
        self._pages = [rows, []]


def _shown(row: Row) -> list[Json]:
    """Return a row as JSON data, with its label in the reader's language."""
    return list(row._replace(label=tr_label(row.label)) if row.label else row)


def _size(row: Row) -> int:
    """Estimate the length of a row's JSON, in bytes."""
    texts = (row.source, row.target, row.category, row.text, row.label, row.fate)
    return _ROW_OVERHEAD_BYTES + sum(map(len, texts)) + row.text.count("\\") + row.text.count('"')
