"""The sequence diagram of an application's calls to its cache and its database.

Unlike `spacetime.py`, it gives each call one row, with the command and its reply, and needs no
journal, so it works in every world. `lessons/stepper.py` records the same kind of frame.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from html import escape
from typing import TYPE_CHECKING, Any

from redislab.caching.requests import DATABASE
from redislab.caching.wording import actor_label
from redislab.i18n import tr, trc
from redislab.views.core.display import View
from redislab.views.core.fallback import fallback_for, table_html
from redislab.views.core.recording import Frame, Json, Recorder, Recording

if TYPE_CHECKING:
    from redislab.caching.interleaving import Call, Interleaving

_REPLICA = "replica"  # of the database


class SequenceView(View):
    """A sequence diagram of the interleaving behind a stale read, one call per frame.

    Args:
        interleaving: What to draw.

    Attributes:
        interleaving: What is drawn.
    """

    def __init__(self, interleaving: Interleaving) -> None:
        self.interleaving = interleaving
        calls = interleaving.calls
        rows = rows_of(calls)
        meta: dict[str, Json] = {"pace": "steps", "speed": 0.5, "rows": len(calls)}
        meta["open"] = len(calls) - 1
        recorder = Recorder(
            "sequence", tr("How a read became stale"), now=lambda: 0.0, sample=dict, meta=meta
        )
        for count, call in enumerate(calls, 1):
            is_last = count == len(calls)
            caption = tr(
                "At {time:.3f} s, {actor}: {call}",
                time=call.time - calls[0].time,
                actor=actor_label(call.actor),
                call=call.text,
            )
            state: dict[str, Json] = {
                "lanes": lanes_of(calls),
                "rows": rows[:count],
                "caption": interleaving.summary if is_last else caption,
                "verdict": "bad" if is_last else "",
            }
            recorder.add(Frame(float(count - 1), state))
        super().__init__(recorder)

    def text(self) -> str:
        """Return the interleaving as a table, for a terminal."""
        return repr(self.interleaving)


class OrderView(View):
    """A sequence diagram of one order of concurrent requests, one row per frame.

    Args:
        lanes: The lanes from left to right.
        rows: Each row's (source, target, text). A row without a target is a remark, and
            "crash" after its text ends the source's lane.
        summary: The caption of the last frame.
        has_failed: Whether that caption reports a failure.
        text: What a terminal shows instead.
        title: The heading, if not the usual one.
        details: For each row, entries to add to its frame or to replace there, such as `holds`.
    """

    def __init__(
        self,
        lanes: Sequence[str],
        rows: Sequence[Sequence[str]],
        summary: str,
        *,
        has_failed: bool,
        text: str,
        title: str = "",
        details: Sequence[Mapping[str, Json]] = (),
    ) -> None:
        self._text = text
        meta: dict[str, Json] = {"pace": "steps", "speed": 0.5, "rows": len(rows)}
        meta["open"] = len(rows) - 1
        title = title or tr("One order of the requests")
        recorder = Recorder("sequence", title, now=lambda: 0.0, sample=dict, meta=meta)
        for count, (source, _, label, *_) in enumerate(rows, 1):
            is_last = count == len(rows)
            caption = tr("{actor}: {step}", actor=actor_label(source), step=label)
            state: dict[str, Json] = {
                "lanes": [*lanes],
                "rows": [[*row] for row in rows[:count]],
                "caption": summary if is_last else caption,
                "verdict": "bad" if is_last and has_failed else "",
                **(details[count - 1] if details else {}),
            }
            recorder.add(Frame(float(count - 1), state))
        super().__init__(recorder)

    def text(self) -> str:
        """Return the order as a table, for a terminal."""
        return self._text


def lanes_of(calls: Sequence[Call]) -> list[Json]:
    """Return the diagram's lanes from left to right: readers, caches, the database, writers."""
    actors = list(dict.fromkeys(call.actor for call in calls))
    readers = [actor for actor in actors if actor.startswith("reader")]
    caches = dict.fromkeys(call.target for call in calls if call.target not in ("", DATABASE))
    stores = [_REPLICA, DATABASE] if any(call.is_on_replica for call in calls) else [DATABASE]
    return [*dict.fromkeys([*readers, *caches, *stores, *actors])]  # a store can be an actor too


def rows_of(calls: Iterable[Call]) -> list[Json]:
    """Return calls as the rows of a frame: [actor, target, text], and "stale" on a stale read."""
    return [
        [call.actor, _lane_of(call), call.text, *(["stale"] if call.is_stale else [])]
        for call in calls
    ]


def _lane_of(call: Call) -> str:
    return _REPLICA if call.is_on_replica else call.target


@fallback_for("sequence")
def _sequence_fallback(recording: Recording) -> str:
    """Return the last frame's calls as an HTML table, for a page without scripts."""
    state: Any = recording.frames[-1].state
    rows = [(actor_label(str(row[0])), str(row[2])) for row in state["rows"]]
    head = (trc("call table", "who"), trc("call table", "call"))
    return f"{table_html(head, rows)}<p>{escape(str(state['caption']))}</p>"
