"""`EventTable`: a list of lab events that displays as a table."""

from __future__ import annotations

from collections.abc import Iterable
from html import escape

from redislab.i18n import tr
from redislab.i18n.records import shown
from redislab.worlds.base import Event


class EventTable(list[Event]):
    """A list of events that displays as a text or HTML table."""

    def __init__(self, events: Iterable[Event] = ()) -> None:
        super().__init__(events)

    def __repr__(self) -> str:
        if not self:
            return tr("no events yet")
        rows = [(f"{e.time:.3f}", e.node, e.kind, shown(e.detail)) for e in self]
        widths = [max(len(row[at]) for row in rows) for at in range(3)]
        return "\n".join(
            f"{time:>{widths[0]}} s  {node:{widths[1]}}  {kind:{widths[2]}}  {detail}".rstrip()
            for time, node, kind, detail in rows
        )

    def _repr_html_(self) -> str:
        headings = (tr("time (s)"), tr("node"), tr("event"), tr("detail"))
        head = "".join(f"<th>{each}</th>" for each in headings)
        rows = "".join(
            f"<tr><td style='text-align:right'>{event.time:.3f}</td><td>{escape(event.node)}</td>"
            f"<td>{escape(event.kind)}</td><td>{escape(shown(event.detail))}</td></tr>"
            for event in self
        )
        return f"<table><thead><tr>{head}</tr></thead><tbody>{rows}</tbody></table>"
