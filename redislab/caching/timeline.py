"""A still picture of a finished run: lanes on one time axis, a verdict, and the log folded beneath.

Lock trials and overload runs display themselves with it. It needs no script and no stylesheet, so
it is the same in a notebook, on a page and on paper. Horizontal positions are percentages, which
lets it fit any width without shrinking its text. Text takes the page's color, and the fills are
middle tones that suit both themes.
"""

import math
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from html import escape
from typing import Literal

from redislab.i18n import tr

Tone = Literal["teal", "amber", "red", "blue"]

NOTES_MAX = 8
"""The most moments that get a number. The log has the others."""

_COLORS = {"teal": "#1a9c8c", "amber": "#d99100", "red": "#e5484d", "blue": "#3b82d6"}
_GRAY = "#8a949e"
_OUTLINE = 'fill="none" stroke="currentColor"'
_DASHED = 'stroke="currentColor" stroke-dasharray="4 3"'

# In pixels.
_HEADROOM = 22  # above a lane, for numbers
_SPAN_HEIGHT = 30
_COLUMN_HEIGHT = 52
_LINE_HEIGHT = 13

# In percent of a lane on a phone, where it is narrowest.
_LETTER_WIDTH = 2.4
_NOTE_WIDTH = 7


@dataclass(frozen=True)
class Span:
    """A bar from one time to another. Its lines of text are drawn if they fit.

    Without a tone it is an outline, which groups others. A thin one runs under the lane.
    """

    start: float
    end: float
    tone: Tone | None
    lines: Sequence[str] = ()
    is_thin: bool = False


@dataclass(frozen=True)
class Spans:
    """A lane of bars."""

    label: str
    spans: Sequence[Span]


@dataclass(frozen=True)
class Columns:
    """A lane of stacked counts, in windows of equal length. All such lanes share one scale.

    Attributes:
        label: What the lane counts.
        counts: The count in each window, for each tone from the bottom up.
        limit: The label and the count of a dashed line, which is drawn if it is within the scale.
        has_totals: Whether each group of columns has its total above it.
    """

    label: str
    counts: Mapping[Tone, Sequence[int]]
    limit: tuple[str, float] = ("", math.inf)
    has_totals: bool = False

    @property
    def heights(self) -> list[int]:
        """The sum of all tones in each window."""
        return [sum(stack) for stack in zip(*self.counts.values(), strict=True)]


@dataclass(frozen=True)
class Note:
    """A moment that has a number in the lane with this label, and a line under the picture."""

    time: float
    lane: str
    text: str


@dataclass(frozen=True)
class Timeline:
    """What to draw. Times are seconds from the start of the axis, and all texts are plain text.

    Attributes:
        title: What was run.
        seconds: The length of the axis, above zero.
        lanes: The lanes, from the top.
        legend: The meaning of each tone. Only those that occur are listed.
        hint: How to read the lanes.
        verdict: The result, in lines that stand without the picture.
        tone: The color beside the verdict.
        log: The lines in the fold.
        notes: The moments that tell the story, in order.
    """

    title: str
    seconds: float
    lanes: Sequence[Spans | Columns]
    legend: Mapping[Tone, str]
    hint: str
    verdict: Sequence[str]
    tone: Tone
    log: Sequence[str]
    notes: Sequence[Note] = ()

    def html(self) -> str:
        """Return the timeline as an HTML fragment."""
        lanes = "".join(map(self._lane, self.lanes))
        label = escape(tr("Timeline: {title}", title=self.title))
        legend = " ".join(self._legend())
        edge = _COLORS[self.tone]
        verdict = "".join(f"<div>{escape(line)}</div>" for line in self.verdict)
        return (
            # The last two classes keep MathJax from reading dollar signs in a reader's text.
            '<div class="lab-timeline tex2jax_ignore mathjax_ignore" style="display:grid;gap:8px;'
            "grid-template-columns:minmax(0,1fr);box-sizing:border-box;width:100%;max-width:60rem;"
            f"padding:8px 12px;border:1px solid {_GRAY}66;border-radius:8px;"
            'font:14px/1.45 system-ui,sans-serif;overflow-wrap:anywhere">'
            f"<b>{escape(self.title)}</b>"
            f'<div role="img" aria-label="{label}" style="display:grid;gap:0 8px;font-size:12px;'
            'grid-template-columns:fit-content(25%) minmax(0,1fr);align-items:end">'
            f"{lanes}<span></span>{_svg(20, ''.join(self._axis()))}</div>"
            f'<div style="font-size:12px">{legend}<div>{escape(self.hint)}</div></div>'
            f"{self._note_list()}"
            f'<div style="padding-left:10px;border-left:3px solid {edge}">{verdict}</div>'
            f"{self._fold()}</div>"
        )

    @property
    def _tallest(self) -> int:
        lanes = (lane for lane in self.lanes if isinstance(lane, Columns))
        return max([1, *(height for lane in lanes for height in lane.heights)])

    def _percent(self, time: float) -> float:
        return min(max(100 * time / self.seconds, 0), 100)

    def _lane(self, lane: Spans | Columns) -> str:
        numbers = "".join(self._note_numbers(lane.label))
        if isinstance(lane, Spans):
            height, marks = _SPAN_HEIGHT, [*map(self._bar, lane.spans)]
            marks += map(self._bar_text, lane.spans)
        else:
            height, marks = _COLUMN_HEIGHT, [*_columns(lane, self._tallest)]
            numbers += "".join(_totals(lane, self._tallest)) if lane.has_totals else ""
        top = _HEADROOM if numbers else 2
        track = f'<rect width="100%" height="{height}" rx="3" fill="{_GRAY}" opacity=".12"/>'
        drawing = f'<g transform="translate(0 {top})">{track}{"".join(marks)}{numbers}</g>'
        label = f'<span style="padding-bottom:12px">{escape(lane.label)}</span>'
        return label + _svg(top + height + 6, drawing)

    def _bar(self, span: Span) -> str:
        left = self._percent(span.start)
        width = max(self._percent(span.end) - left, 0.3)
        shape = (
            f'y="{_SPAN_HEIGHT + 1}" height="5"'
            if span.is_thin
            else f'height="{_SPAN_HEIGHT}" opacity=".5"'
        )
        paint = f'fill="{_COLORS[span.tone]}"' if span.tone else _OUTLINE
        return f'<rect x="{left:.2f}%" width="{width:.2f}%" {shape} {paint}/>'

    def _bar_text(self, span: Span) -> str:
        left, right = self._percent(span.start), self._percent(span.end)
        lines = [line for line in span.lines if len(line) * _LETTER_WIDTH <= right - left]
        first = (_SPAN_HEIGHT - _LINE_HEIGHT * (len(lines) - 1)) / 2
        return "".join(
            _text((left + right) / 2, first + row * _LINE_HEIGHT, line)
            for row, line in enumerate(lines)
        )

    def _note_numbers(self, lane: str) -> Iterator[str]:
        """Yield a lane's numbers. Close ones move apart, and a stem points to each one's time."""
        notes = [each for each in enumerate(self.notes[:NOTES_MAX], 1) if each[1].lane == lane]
        x = -math.inf
        for index, (number, note) in enumerate(notes, 1):
            at = self._percent(note.time)
            x = min(max(at, x + _NOTE_WIDTH), 100 - (len(notes) - index) * _NOTE_WIDTH)
            yield (
                f'<g {_OUTLINE}><circle cx="{x:.2f}%" cy="-12" r="7.5"/>'
                f'<line x1="{x:.2f}%" y1="-4.5" x2="{at:.2f}%"/>'
                f'<line x1="{at:.2f}%" x2="{at:.2f}%" y2="6"/></g>{_text(x, -12, str(number))}'
            )

    def _axis(self) -> Iterator[str]:
        power = 10 ** math.floor(math.log10(self.seconds / 6))
        step = next(power * each for each in (1, 2, 5, 10) if self.seconds / power / each <= 6)
        yield f'<line x2="100%" stroke="{_GRAY}"/>'
        for index in range(int(self.seconds / step) + 1):
            x = self._percent(index * step)
            yield f'<line x1="{x:.2f}%" x2="{x:.2f}%" y2="4" stroke="{_GRAY}"/>'
            yield _text(min(x, 98), 13, f"{index * step:g} s")

    def _legend(self) -> Iterator[str]:
        used: set[Tone | None] = set()
        limits = []
        for lane in self.lanes:
            if isinstance(lane, Spans):
                used.update(span.tone for span in lane.spans)
            else:
                used.update(tone for tone, counts in lane.counts.items() if any(counts))
                limits += [lane.limit[0]] if lane.limit[1] <= self._tallest else []
        for tone, meaning in self.legend.items():
            if tone in used:
                yield _key(f"10px solid {_COLORS[tone]}", meaning)
        yield from (_key("1px dashed", meaning) for meaning in limits)

    def _note_list(self) -> str:
        items = "".join(f"<li>{escape(note.text)}</li>" for note in self.notes[:NOTES_MAX])
        rest = f"<div>{tr('The log has the rest.')}</div>" if self.notes[NOTES_MAX:] else ""
        return items and f'<ol style="margin:0;padding-left:1.6em">{items}</ol>{rest}'

    def _fold(self) -> str:
        lines = escape("\n".join(self.log))
        return lines and (
            f'<details><summary style="cursor:pointer">{tr("Log of the run")}</summary>'
            f'<div style="font:12px/1.5 monospace;white-space:pre-wrap">{lines}</div></details>'
        )


def _columns(lane: Columns, tallest: int) -> Iterator[str]:
    floors = [0] * len(lane.heights)
    yield (
        f'<svg width="100%" height="{_COLUMN_HEIGHT}" viewBox="0 0 {len(floors)} {tallest}" '
        f'preserveAspectRatio="none" style="height:{_COLUMN_HEIGHT}px">'
    )
    for tone, counts in lane.counts.items():
        boxes = (f"M{x} {tallest - floors[x]}v-{n}h1v{n}z" for x, n in enumerate(counts) if n)
        if outline := "".join(boxes):
            # Teal is the normal case, and is paler so that the others stand out without color too.
            opacity = 0.35 if tone == "teal" else 1
            yield f'<path d="{outline}" fill="{_COLORS[tone]}" opacity="{opacity}"/>'
        floors = [floor + count for floor, count in zip(floors, counts, strict=True)]
    yield "</svg>"
    if lane.limit[1] <= tallest:
        y = _COLUMN_HEIGHT * (1 - lane.limit[1] / tallest)
        yield f'<line x2="100%" y1="{y:.1f}" y2="{y:.1f}" {_DASHED} opacity=".6"/>'


def _totals(lane: Columns, tallest: int) -> Iterator[str]:
    """Yield each group's total above it. A gap separates groups if it has room for a number."""
    heights = lane.heights
    gap = len(f"{sum(heights):,}") * _LETTER_WIDTH * len(heights) / 100
    groups: list[range] = []
    for index in (index for index, height in enumerate(heights) if height):
        start = groups.pop().start if groups and index - groups[-1].stop < gap else index
        groups.append(range(start, index + 1))
    dashed = lane.limit[1] if lane.limit[1] <= tallest else 0
    for group in groups:
        counts = heights[group.start : group.stop]
        y = _COLUMN_HEIGHT * (1 - max(dashed, *counts) / tallest) - 9
        yield _text(50 * (group.start + group.stop) / len(heights), y, f"{sum(counts):,}")


def _svg(height: int, content: str) -> str:
    style = f"display:block;width:100%;height:{height}px;margin:0;overflow:visible"
    return f'<svg style="{style}" font-size="11" text-anchor="middle">{content}</svg>'


def _text(percent: float, middle: float, text: str) -> str:
    return f'<text x="{percent:.2f}%" y="{middle + 4:g}" fill="currentColor">{escape(text)}</text>'


def _key(border: str, meaning: str) -> str:
    swatch = f"display:inline-block;width:14px;vertical-align:middle;border-top:{border}"
    return (
        '<span style="display:inline-block;margin-right:10px">'
        f'<span style="{swatch}"></span> {escape(meaning)}</span>'
    )
