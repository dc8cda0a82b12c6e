"""Plotly charts of benchmark and experiment results, in the book's style.

Every figure has a title, and alternative text in `layout.meta["alt"]`. A notebook gets the figure
as data for JupyterLab's own plotly, and the website draws the same data with its single copy of
plotly.js, in the colors of the reader's theme, so neither loads anything from other sites. Colors
and backgrounds are legible in both light and dark themes.
"""

import math
import os
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

import plotly.graph_objects as go
import plotly.io

from redislab.benchmark.results import Result
from redislab.i18n import UNTRANSLATED_MARK, tr, tr_label, tr_noop, trc

# Blue, teal, amber, violet, red and gray. Each lies between the light and the dark shade of the
# views' palette (`redislab-view.css`), because a notebook's chart cannot follow the theme.
COLORS = ("#3b82d6", "#1f9683", "#b57d14", "#8e63d9", "#d9534f", "#7b8794")
TEXT_COLOR = "#707b87"  # as readable on white as on near-black
FONT_FAMILY = (
    'system-ui, -apple-system, "Segoe UI", Roboto, "Helvetica Neue", "Liberation Sans",'
    ' "DejaVu Sans", sans-serif'
)
GRID_COLOR = "rgba(123, 135, 148, 0.25)"
PERCENTILE_TICKS = (0.0, 50.0, 90.0, 99.0, 99.9, 99.99, 99.999)

# Only data goes into a notebook, not 4 MB of plotly.js with the first figure. The second renderer
# adds HTML for nbconvert's pages, which can't draw the data. It loads plotly.js from its CDN, and
# unlike "notebook_connected", it puts no setup script into the notebook.
plotly.io.renderers.default = os.environ.get("PLOTLY_RENDERER") or "plotly_mimetype+colab"


def styled_figure(title: str, *, alt: str, x: str, y: str, height: int = 380) -> go.Figure:
    """Return an empty figure in the book's style; `x` and `y` are the axis titles."""
    axis = {
        "gridcolor": GRID_COLOR,
        "zerolinecolor": GRID_COLOR,
        "linecolor": GRID_COLOR,
        "ticks": "",
    }
    return go.Figure(
        layout={
            "template": "none",
            "title": {
                "text": title,
                "x": 0,
                "xref": "paper",
                "y": 0.97,
                "yanchor": "top",
                "font": {"size": 15, "weight": 600},
            },
            "meta": {"alt": alt},
            "font": {"family": FONT_FAMILY, "size": 13, "color": TEXT_COLOR},
            "colorway": list(COLORS),
            "paper_bgcolor": "rgba(0,0,0,0)",
            "plot_bgcolor": "rgba(0,0,0,0)",
            "height": height,
            "margin": {"l": 64, "r": 24, "t": 80, "b": 52},
            "xaxis": {**axis, "title": {"text": x}},
            "yaxis": {**axis, "title": {"text": y}, "rangemode": "tozero"},
            "legend": {"orientation": "h", "x": 0, "y": 1.02, "yanchor": "bottom"},
            "hovermode": "closest",
        }
    )


def join_clauses(clauses: Iterable[str]) -> str:
    """Join the parts of a chart's alternative text with semicolons."""
    return trc("clause separator", "; ").removeprefix(UNTRANSLATED_MARK).join(clauses)


def throughput(
    results: Mapping[str, Result], *, title: str = tr_noop("Throughput over time")
) -> go.Figure:
    """Plot the requests per second in each window of each labeled run."""
    summary = join_clauses(
        tr("{name}: {rate:,.0f} per second", name=name, rate=one.throughput)
        for name, one in results.items()
    )
    figure = styled_figure(
        tr_label(title),
        alt=tr("Line chart of requests per second over time. Overall: {summary}.", summary=summary),
        x=tr("seconds since the start"),
        y=tr("requests per second"),
    )
    for name, result in results.items():
        figure.add_scatter(
            x=[round(one.start_s + one.duration_s, 3) for one in result.windows],
            y=[round(one.throughput, 1) for one in result.windows],
            name=name,
            mode="lines",
            hovertemplate=tr("%{y:,.0f} per second at %{x} s"),
        )
    return figure


def latency(
    results: Mapping[str, Result], *, title: str = tr_noop("Latency by percentile")
) -> go.Figure:
    """Plot latency by percentile for each labeled run.

    The percentile axis counts nines: 90, 99 and 99.9% are equally spaced, because latencies differ
    most in the tail.
    """
    summary = join_clauses(
        tr(
            "{name}: median {median:.3g} ms, 99th percentile {tail:.3g} ms",
            name=name,
            median=one.p50_ms,
            tail=one.p99_ms,
        )
        for name, one in results.items()
    )
    figure = styled_figure(
        tr_label(title),
        alt=tr(
            "Latency against percentile on an axis that counts nines. {summary}.", summary=summary
        ),
        x=trc("chart", "percentile"),
        y=tr("latency (ms)"),
    )
    for name, result in results.items():
        points = latency_curve(result)
        figure.add_scatter(
            x=[round(_nines(percentile), 4) for percentile, _ in points],
            y=[value for _, value in points],
            name=name,
            mode="lines",
            line={"shape": "hv"},
            customdata=[round(percentile, 4) for percentile, _ in points],
            hovertemplate=tr("%{customdata}% within %{y:.3g} ms"),
        )
    figure.update_xaxes(
        tickvals=[_nines(percentile) for percentile in PERCENTILE_TICKS],
        ticktext=[f"{percentile:g}" for percentile in PERCENTILE_TICKS],
    )
    shown = [value for result in results.values() for _, value in latency_curve(result)]
    figure.update_yaxes(rangemode="normal", **_log_axis(shown))
    return figure


def latency_curve(result: Result, points_max: int = 200) -> list[tuple[float, float]]:
    """Return ascending (percentile, latency in ms) points of a run, ending at the maximum.

    The maximum is placed at the percentile of the second-to-last request, because 100% has
    infinitely many nines.
    """
    histogram = result.histogram
    if not histogram.total:
        return []
    last_percentile = 100.0 * (1 - 1 / max(histogram.total, 2))
    steps = [
        100.0 - 100.0 * 10 ** -(at * _nines(last_percentile) / points_max)
        for at in range(points_max + 1)
    ]
    return [(step, histogram.percentile_us(step) / 1000) for step in steps]


def waiting(
    results: Mapping[str, Result], *, title: str = tr_noop("Requests waiting")
) -> go.Figure:
    """Plot how many open-loop requests were due but not yet sent at the end of each window."""
    summary = join_clauses(
        tr(
            "{name}: at most {count:,}",
            name=name,
            count=max((one.waiting for one in result.windows), default=0),
        )
        for name, result in results.items()
    )
    figure = styled_figure(
        tr_label(title),
        alt=tr(
            "Line chart of requests waiting for a free connection over time. {summary}.",
            summary=summary,
        ),
        x=tr("seconds since the start"),
        y=tr("requests waiting"),
    )
    for name, result in results.items():
        figure.add_scatter(
            x=[round(one.start_s + one.duration_s, 3) for one in result.windows],
            y=[one.waiting for one in result.windows],
            name=name,
            mode="lines",
            hovertemplate=tr("%{y:,} waiting at %{x} s"),
        )
    return figure


def _log_axis(values: Sequence[float]) -> dict[str, Any]:
    """Return log-axis settings with ticks at powers of ten, and at 2 and 5 on a short axis."""
    above = [value for value in values if value > 0] or [1.0]
    low, high = math.floor(math.log10(min(above))), math.ceil(math.log10(max(above)))
    factors = (1, 2, 5) if math.log10(max(above) / min(above)) < 1.5 else (1,)
    marks = [factor * 10.0**power for power in range(low, high + 1) for factor in factors]
    return {"type": "log", "tickvals": marks, "ticktext": [f"{mark:g}" for mark in marks]}


def _nines(percentile: float) -> float:
    """Return the number of nines in a percentile: 0 for 0%, 1 for 90%, 2 for 99%."""
    return -math.log10(1 - percentile / 100)
