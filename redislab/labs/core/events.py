"""A lab's events: a list that displays as a table, and the parser that finds them in logs."""

from collections.abc import Callable, Iterable, Sequence
from html import escape

from redislab.i18n import tr
from redislab.i18n.records import shown
from redislab.worlds.base import Event, LogLine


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


class LogParser[Parsed]:
    """Parses each line of the nodes' logs once, because a view reads the events for every frame.

    Args:
        parse: Returns what a node's log line means, or None for a line to skip.
    """

    def __init__(self, parse: Callable[[str, LogLine], Parsed | None]) -> None:
        self._parse = parse
        self._known: dict[str, tuple[Sequence[LogLine], list[Parsed]]] = {}

    def parse(self, node: str, lines: Sequence[LogLine]) -> list[Parsed]:
        """Return the results for a node's whole log, in order."""
        before, found = self._known.get(node, ([], []))
        if lines[: len(before)] != before:  # the log has dropped its oldest lines
            before, found = [], []
        fresh = (self._parse(node, line) for line in lines[len(before) :])
        found = [*found, *(each for each in fresh if each is not None)]
        self._known[node] = lines, found
        return found
