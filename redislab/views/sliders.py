"""Slider figures: the reader drags a setting, and a small picture and a sentence follow it.

A figure calls its function for every position of its sliders when the cell runs, and stores the
outcomes in its HTML. So it answers at once, and needs neither a kernel nor Python in the browser.

    def memory(keys):
        needed = keys * 100 / 1e6
        return Outcome(
            f"{keys:,} keys need {needed:g} MB.",
            Bar("needed", needed, f"{needed:g} MB"),
            Limit("maxmemory", 50),
        )

    Figure("Does it fit?", memory, Slider("keys", [100_000, 500_000, 1_000_000]), unit="MB")

`static/kind-slider.js` draws it.
"""

import math
from collections.abc import Callable, Sequence
from dataclasses import KW_ONLY, dataclass
from itertools import product
from typing import Any, Literal, get_args

from redislab.i18n import join_list, tr, trc
from redislab.i18n.names import unknown_name
from redislab.views.core.fallback import cell_text, fallback_for, table_html
from redislab.views.core.recording import Json, Recording
from redislab.views.core.static_html import recording_html

Color = Literal["blue", "teal", "amber", "violet", "red", "gray"]

OUTCOMES_MAX = 200
"""The limit on a figure's slider positions, because the page holds the outcome of each."""

_FEW_VALUES = 4


@dataclass(frozen=True)
class Slider:
    """A setting that the reader drags through a list of values.

    If the values are strings, or there are at most four, each gets a labeled button instead.

    Attributes:
        label: The name of the setting.
        values: The values, from left to right.
        start: The value that the figure opens with; by default the first.
        unit: The text after a value, such as "ms", or a function that formats a value.
    """

    label: str
    values: Sequence[Any]
    _: KW_ONLY
    start: Any = None
    unit: str | Callable[[Any], str] = ""

    def __post_init__(self) -> None:
        """Raise ValueError unless the values read differently and include `start`."""
        if len(self.values) < 2 or len(set(self.texts)) < len(self.values):
            raise ValueError(f"the slider {self.label!r} needs two or more distinct values")
        if self.start is not None and self.start not in self.values:
            raise ValueError(f"the slider {self.label!r} has no value {self.start!r} to start at")

    @property
    def is_choice(self) -> bool:
        """Whether the setting is drawn as buttons."""
        return len(self.values) <= _FEW_VALUES or all(isinstance(each, str) for each in self.values)

    @property
    def texts(self) -> list[str]:
        """The values as the reader sees them."""
        if callable(self.unit):
            return [self.unit(value) for value in self.values]
        space = "" if self.unit in {"", "%"} else " "
        return [f"{cell_text(value)}{space}{self.unit}" for value in self.values]


@dataclass(frozen=True)
class Bar:
    """A horizontal bar. The bars of a figure share one scale, which stays fixed during a drag.

    Attributes:
        label: What the bar measures.
        value: The length of the bar.
        text: The value as the reader sees it; by default the plain number.
        color: "blue", "teal", "amber", "violet", "red" or "gray".
        start: Where the bar begins, for the phases of a timeline.
    """

    label: str
    value: float
    text: str = ""
    color: Color = "blue"
    _: KW_ONLY
    start: float = 0


@dataclass(frozen=True)
class Ticks:
    """A row of strokes on the scale of the bars, such as the moments of a timeline.

    Teal strokes are short and gray ones are dotted, so that both differ from red without color.

    Attributes:
        label: What the row shows.
        ticks: A value and a color for each stroke.
        text: The row's meaning in words, for readers who can't tell the colors apart.
        legend: A name for each color. If several rows share their colors, give it to one.
    """

    label: str
    ticks: Sequence[tuple[float, Color]]
    text: str
    _: KW_ONLY
    legend: Sequence[tuple[str, Color]] = ()


@dataclass(frozen=True)
class Boxes:
    """A row of things that the reader can count, such as nodes, votes or writes. It has no scale.

    Attributes:
        label: What the row shows.
        boxes: A text and a color for each box. A box without text is a small square.
        text: The row's meaning in words, for readers who can't tell the colors apart.
    """

    label: str
    boxes: Sequence[tuple[str, Color]]
    text: str


@dataclass(frozen=True)
class Curve:
    """A line in the figure's chart, whose axes stay fixed during a drag.

    Attributes:
        label: The line's name in the legend.
        points: The (x, y) pairs; y is not negative.
        color: The line's color.
        dot: A point to highlight, such as the one that the slider selects.
    """

    label: str
    points: Sequence[tuple[float, float]]
    color: Color = "blue"
    _: KW_ONLY
    dot: tuple[float, float] | None = None


@dataclass(frozen=True)
class Limit:
    """A dashed line across the chart, or across the bars if the outcome has no curve.

    Attributes:
        label: The line's name in the legend.
        value: Where the line is.
    """

    label: str
    value: float


@dataclass(frozen=True)
class Node:
    """A node of a `Network`, with the symbol that its role has in the labs.

    Attributes:
        name: The node's label.
        role: "master", "replica", "sentinel", "proxy" or "client".
        x: Its place from left to right, between 0 and 1.
        y: Its row, where 0 is the top one.
        status: A word or two under the name.
        color: Replaces the role's color.
    """

    name: str
    role: Literal["master", "replica", "sentinel", "proxy", "client"]
    x: float
    y: float
    status: str = ""
    color: Color | None = None


@dataclass(frozen=True)
class Link:
    """A line, an arrow or a broken line between two nodes of a `Network`."""

    source: Node
    target: Node
    color: Color = "gray"
    style: Literal["line", "arrow", "broken"] = "line"


@dataclass(frozen=True)
class Network:
    """Nodes and their links, drawn above the other marks.

    Attributes:
        label: The picture in words, for readers who can't see it.
        nodes: The nodes.
        links: The links between them.
        cut: The `x` at which a partition divides the picture.
        box: The label of a box around all rows but the top one, such as the host that they share.
    """

    label: str
    nodes: Sequence[Node]
    links: Sequence[Link]
    _: KW_ONLY
    cut: float | None = None
    box: str = ""


@dataclass(frozen=True)
class Circle:
    """A hash ring, drawn above the other marks. Places are fractions, clockwise from the top.

    Attributes:
        label: What the arcs and dots are.
        arcs: The start, length and color of each highlighted arc.
        dots: The place and color of each dot.
        legend: A name for each color.
    """

    label: str
    arcs: Sequence[tuple[float, float, Color]]
    dots: Sequence[tuple[float, Color]]
    legend: Sequence[tuple[str, Color]]


@dataclass(frozen=True)
class SkipList:
    """A skip list with the path of a search, drawn above the other marks.

    Attributes:
        label: The picture in words, for readers who can't see it.
        members: The score and the number of levels of each member, in order.
        visited: The column and the level of each stop of the search. Column 0 is the head, and
            level 1 is the lowest.
    """

    label: str
    members: Sequence[tuple[int, int]]
    visited: Sequence[tuple[int, int]]


Mark = Bar | Ticks | Boxes | Curve | Limit | Network | Circle | SkipList
_MARK_NAMES = ", ".join(kind.__name__ for kind in get_args(Mark))


class Outcome:
    """What a figure shows at one position of its sliders.

    Attributes:
        sentence: What happened and why, with the numbers of this position.
        marks: The bars, curves and other marks to draw.
        good: Whether the outcome is the desired one; None if that is not the question.
    """

    def __init__(self, sentence: str, *marks: Mark, good: bool | None = None) -> None:
        if not sentence or not marks:
            raise ValueError("an outcome needs a sentence and something to draw")
        self.sentence = sentence
        self.marks = marks
        self.good = good


class Figure:
    """A picture and a sentence that follow one or two sliders.

    Args:
        title: The question that the figure answers.
        outcome: A function that takes one value of each slider, and returns an `Outcome`.
        sliders: One or two sliders.
        source: Where the values come from, such as "Simulated, 20 runs for each setting."
        unit: The unit of the bars' values, such as "ms" or "%", for the scale under them.
        x: The title of the chart's horizontal axis, if there are curves.
        y: The title of its vertical axis.

    Attributes:
        outcomes: The outcome for each tuple of slider values.

    Raises:
        ValueError: There are not one or two sliders, or they have more than 200 positions.
    """

    def __init__(
        self,
        title: str,
        outcome: Callable[..., Outcome],
        *sliders: Slider,
        source: str = "",
        unit: str = "",
        x: str = "",
        y: str = "",
    ) -> None:
        if not 1 <= len(sliders) <= 2:
            raise ValueError(f"a figure has one or two sliders, not {len(sliders)}")
        count = math.prod(len(slider.values) for slider in sliders)
        if count > OUTCOMES_MAX:
            raise ValueError(f"a figure has at most {OUTCOMES_MAX} slider positions, not {count}")
        positions = product(*(slider.values for slider in sliders))
        self.outcomes = {values: outcome(*values) for values in positions}
        meta: dict[str, Json] = {
            "sliders": [_plain_slider(slider) for slider in sliders],
            "outcomes": [_plain_outcome(each) for each in self.outcomes.values()],
            "source": source,
            "unit": unit,
            "x": x,
            "y": y,
        }
        self._recording = Recording("slider", title, meta=meta)

    @property
    def recording(self) -> Recording:
        """The figure as plain data, for `page_html`."""
        return self._recording

    def __str__(self) -> str:
        rows = _rows(self.recording)
        lines = (tr("{label}: {text}", label=setting, text=text) for setting, text in rows)
        return "\n".join([self.recording.title, *lines])

    def _repr_mimebundle_(self, **_: Any) -> dict[str, str]:
        return {"text/plain": str(self), "text/html": recording_html(self.recording)}


def _plain_slider(slider: Slider) -> dict[str, Json]:
    start = 0 if slider.start is None else slider.values.index(slider.start)
    return {
        "label": slider.label,
        "texts": [*slider.texts],
        "start": start,
        "is_choice": slider.is_choice,
    }


def _plain_outcome(outcome: Outcome) -> dict[str, Json]:
    verdict = "" if outcome.good is None else "good" if outcome.good else "bad"
    marks: list[Json] = [_plain_mark(mark) for mark in outcome.marks]
    return {"sentence": outcome.sentence, "verdict": verdict, "marks": marks}


def _plain_mark(mark: Mark) -> dict[str, Json]:
    """Return a mark as JSON values; raise ValueError or TypeError if it can't be drawn."""
    fields: dict[str, Json]
    match mark:
        case Bar():
            fields = {"value": _size(mark.value), "start": _size(mark.start)}
            fields |= {"text": mark.text or cell_text(mark.value), "color": _color(mark.color)}
        case Ticks():
            ticks: list[Json] = [(_size(value), _color(color)) for value, color in mark.ticks]
            fields = {"ticks": ticks, "text": mark.text, "legend": _plain_legend(mark.legend)}
        case Boxes():
            boxes: list[Json] = [(str(text), _color(color)) for text, color in mark.boxes]
            fields = {"boxes": boxes, "text": mark.text}
        case Curve():
            fields = {"points": [_point(*each) for each in mark.points]}
            fields |= {"color": _color(mark.color), "dot": mark.dot and _point(*mark.dot)}
        case Limit():
            fields = {"value": _size(mark.value)}
        case Network():
            fields = _plain_network(mark)
        case Circle():
            fields = {
                "arcs": [(_size(at), _size(size), _color(color)) for at, size, color in mark.arcs],
                "dots": [(_size(at), _color(color)) for at, color in mark.dots],
                "legend": _plain_legend(mark.legend),
            }
        case SkipList():
            fields = {"members": [*mark.members], "visited": [*mark.visited]}
        case _:
            raise TypeError(f"a figure draws {_MARK_NAMES}, not {mark!r}")
    return {"kind": type(mark).__name__.lower(), "label": mark.label, **fields}


def _plain_network(network: Network) -> dict[str, Json]:
    nodes: list[Json] = [
        (
            node.name,
            node.role,
            _size(node.x),
            _size(node.y),
            node.status,
            node.color and _color(node.color),
        )
        for node in network.nodes
    ]
    index = network.nodes.index
    links: list[Json] = [
        (index(link.source), index(link.target), _color(link.color), link.style)
        for link in network.links
    ]
    return {"nodes": nodes, "links": links, "cut": network.cut, "box": network.box}


def _plain_legend(legend: Sequence[tuple[str, Color]]) -> Json:
    return [(name, _color(color)) for name, color in legend]


def _point(x: float, y: float) -> Json:
    return (_rounded(x), _size(y))


def _size(value: float) -> float:
    if value < 0:
        raise ValueError(f"a figure's scale starts at zero, so it can't draw {value}")
    return _rounded(value)


def _rounded(value: float) -> float:
    """Round to more digits than a picture shows, which keeps the page small."""
    if not math.isfinite(value):
        raise ValueError(f"a figure can't draw {value}")
    return float(f"{value:.5g}")


def _color(color: str) -> str:
    if color not in get_args(Color):
        raise ValueError(unknown_name("color", color, get_args(Color)))
    return color


def _rows(recording: Recording) -> list[tuple[str, str]]:
    """Return the settings and the sentence of each position of a figure's sliders."""
    meta: Any = recording.meta
    settings = [
        [
            trc("slider", "{label} {value}", label=each["label"], value=text)
            for text in each["texts"]
        ]
        for each in meta["sliders"]
    ]
    return [
        (join_list(setting, conjunction=False), outcome["sentence"])
        for setting, outcome in zip(product(*settings), meta["outcomes"], strict=True)
    ]


@fallback_for("slider")
def _slider_fallback(recording: Recording) -> str:
    return table_html((tr("setting"), tr("outcome")), _rows(recording))
