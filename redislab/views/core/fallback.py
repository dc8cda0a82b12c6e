"""Static HTML fallbacks for lab widgets on pages without scripts: tables and line charts.

GitHub and nbconvert strip scripts and most styles, so this is plain HTML. Each kind of recording
may register its own renderer; a kind without one shows the scalars of its last frame.
"""

import html
from collections.abc import Callable, Iterable, Sequence
from importlib import import_module

from redislab.i18n import tr, trc
from redislab.views.core.event_texts import event_cells
from redislab.views.core.recording import Json, Recording
from redislab.views.core.registry import FIRST_OF_KIND

Fallback = Callable[[Recording], str]

_RENDERERS: dict[str, Fallback] = {}

_CHART_WIDTH, _CHART_HEIGHT, _CHART_MARGIN = 640, 180, 8


def fallback_for(kind: str) -> Callable[[Fallback], Fallback]:
    """Return a decorator that registers the fallback renderer for a kind of recording."""

    def register(function: Fallback) -> Fallback:
        _RENDERERS[kind] = function
        return function

    return register


def fallback_html(recording: Recording) -> str:
    """Render a recording as static HTML: its title, its kind's fallback, and its last events."""
    # A recording may come from a file before its view was ever imported.
    if view_type := FIRST_OF_KIND.get(recording.kind):
        import_module(f"redislab.views.{view_type.module}")
    draw = _RENDERERS.get(recording.kind, last_frame_table)
    title = f'<p class="rl-title">{html.escape(recording.title)}</p>'
    return title + draw(recording) + _events_table(recording)


def last_frame_table(recording: Recording, labels: dict[str, str] | None = None) -> str:
    """Return an HTML table with one row per scalar of the last frame, by label or by name."""
    if not recording.frames:
        return f"<p>{tr('Nothing was recorded.')}</p>"
    last = recording.frames[-1]
    rows = [
        ((labels or {}).get(name, name.replace("_", " ")), cell_text(value))
        for name, value in last.state.items()
        if value is None or isinstance(value, bool | int | float | str)
    ]
    return table_html((trc("heading before a time", "at"), f"{last.time:g} s"), rows)


def cell_text(value: Json) -> str:
    """Format a scalar for display, with thousands separators, few decimals, and yes or no."""
    if isinstance(value, bool):
        return trc("table cell", "yes") if value else trc("table cell", "no")
    if isinstance(value, int):
        return f"{value:,}"
    if isinstance(value, float):
        return f"{value:,.0f}" if abs(value) >= 1000 else f"{value:.4g}"
    return "" if value is None else str(value)


def table_html(
    head: Sequence[str], rows: Iterable[Sequence[str]], *, numbers: Iterable[int] = ()
) -> str:
    """Return an HTML table of strings, with the columns in `numbers` right-aligned."""
    right = set(numbers)

    def cells(tag: str, texts: Sequence[str]) -> str:
        return "".join(
            f"<{tag}{' class=rl-number style=text-align:right' if at in right else ''}>"
            f"{html.escape(text)}</{tag}>"
            for at, text in enumerate(texts)
        )

    body = "".join(f"<tr>{cells('td', row)}</tr>" for row in rows)
    return (
        f'<div class="rl-scroll"><table><thead><tr>{cells("th", head)}</tr></thead>'
        f"<tbody>{body}</tbody></table></div>"
    )


def line_chart_svg(points: Sequence[tuple[float, float]], *, alt: str, low: str, high: str) -> str:
    """Return a small SVG line chart whose value axis starts at zero.

    `alt` is the alternative text; `low` labels the time axis and `high` the value axis.
    """
    if len(points) < 2:
        return ""
    start, end = points[0][0], points[-1][0]
    top = max(value for _, value in points) or 1.0
    span = (end - start) or 1.0
    room_x, room_y = _CHART_WIDTH - 2 * _CHART_MARGIN, _CHART_HEIGHT - 4 * _CHART_MARGIN
    line = " ".join(
        f"{_CHART_MARGIN + (x - start) / span * room_x:.1f},"
        f"{2 * _CHART_MARGIN + (1 - y / top) * room_y:.1f}"
        for x, y in points
    )
    base = 2 * _CHART_MARGIN + room_y
    return (
        f'<svg role="img" aria-label="{html.escape(alt)}" width="{_CHART_WIDTH}" '
        f'height="{_CHART_HEIGHT}" viewBox="0 0 {_CHART_WIDTH} {_CHART_HEIGHT}" '
        'style="max-width:100%;height:auto" font-family="sans-serif" font-size="12">'
        f"<title>{html.escape(alt)}</title>"
        f'<path d="M{_CHART_MARGIN},{base}h{room_x}" stroke="#8a949e" fill="none"/>'
        f'<polyline points="{line}" fill="none" stroke="#3b82d6" stroke-width="2"/>'
        f'<text x="{_CHART_MARGIN}" y="12" fill="#78838e">{html.escape(high)}</text>'
        f'<text x="{_CHART_MARGIN}" y="{base + 14}" fill="#78838e">{html.escape(low)}</text></svg>'
    )


def _events_table(recording: Recording) -> str:
    if not recording.events:
        return ""
    rows = [
        (f"{event.time:.3f}", *event_cells(recording.meta, event))
        for event in recording.events[-20:]
    ]
    head = (tr("time (s)"), tr("node"), tr("event"), tr("detail"))
    return table_html(head, rows, numbers=(0,))
