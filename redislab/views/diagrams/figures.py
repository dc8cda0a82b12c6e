"""Plotly charts of benchmark and experiment results, in the book's style.

Every figure has a title, and alternative text in `layout.meta["alt"]`. A notebook gets the figure
as data for JupyterLab's own plotly, and the website draws the same data with its single copy of
plotly.js, in the colors of the reader's theme, so neither loads anything from other sites. Colors
and backgrounds are legible in both light and dark themes.
"""

from __future__ import annotations

import math
import os
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

import plotly.graph_objects as go
import plotly.io

from redislab.benchmark.results import Result
from redislab.experiments.replica_outage import Outage
from redislab.i18n import UNTRANSLATED_MARK, join_list, tr, tr_label, tr_noop, trc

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

# Only data goes into a notebook, not 4 MB of plotly.js with the first figure. "colab" adds HTML for
# front ends that can't draw the data, such as nbconvert's pages. It loads plotly.js from its CDN.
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


def littles_law(
    results: Mapping[str, Result], *, title: str = tr_noop("Little's law, checked")
) -> go.Figure:
    """Plot throughput times mean response time against each run's requests in flight.

    Each run is one point, and Little's law puts all points on the diagonal. Raises ValueError if
    there are no runs.
    """
    if not results:
        raise ValueError("no run to check the law on")
    configured = [one.settings.clients * one.settings.pipeline for one in results.values()]
    measured = [one.concurrency for one in results.values()]
    top = max([*configured, *measured, 1.0]) * 1.3
    low = min([*configured, *measured]) / 4
    ratios = [f"{b / a:.2f}" for a, b in zip(configured, measured, strict=True)]
    figure = styled_figure(
        tr_label(title),
        alt=tr(
            "Throughput times mean response time against clients times pipeline, one point a run. "
            "The law says they are equal; measured divided by configured: {ratios}.",
            ratios=join_list(ratios, conjunction=False),
        ),
        x=tr("N: clients times pipeline"),
        y=tr("X · R: throughput times mean RT"),
    )
    figure.add_scatter(
        x=[low, top],
        y=[low, top],
        mode="lines",
        name="N = X · R",
        line={"dash": "dot", "color": TEXT_COLOR},
        hoverinfo="skip",
    )
    figure.add_scatter(
        x=configured,
        y=[round(value, 3) for value in measured],
        text=list(results),
        name=trc("chart", "runs"),
        mode="markers+text",
        textposition="top left",
        marker={"size": 10},
        hovertemplate=tr("%{text}: %{y:.1f} in flight"),
    )
    figure.update_xaxes(**_log_axis([low, top]))
    figure.update_yaxes(rangemode="normal", **_log_axis([low, top]))
    return figure


def sweep(results: Sequence[Result], by: str, *, title: str = "", log: bool = True) -> go.Figure:
    """Plot throughput and p99 latency against one setting (`by`: "clients", "pipeline" ...).

    Raises AttributeError if the runs have no such setting.
    """
    xs = [getattr(one.settings, by) for one in results]
    summary = join_clauses(
        tr(
            "{value}: {rate:,.0f} per second, p99 {tail:.3g} ms",
            value=x,
            rate=one.throughput,
            tail=one.p99_ms,
        )
        for x, one in zip(xs, results, strict=True)
    )
    figure = styled_figure(
        title or tr("Throughput and latency by {setting}", setting=by),
        alt=tr(
            "Throughput and 99th percentile of latency by {setting}. {summary}.",
            setting=by,
            summary=summary,
        ),
        x=by,
        y=tr("requests per second"),
    )
    figure.add_scatter(
        x=xs,
        y=[round(one.throughput, 1) for one in results],
        name=tr("requests per second"),
        mode="lines+markers",
    )
    figure.add_scatter(
        x=xs,
        y=[one.p99_ms for one in results],
        name=tr("p99 (ms), right axis"),
        mode="lines+markers",
        yaxis="y2",
        line={"dash": "dash"},
    )
    figure.update_layout(
        yaxis2={
            "overlaying": "y",
            "side": "right",
            "title": {"text": "p99 (ms)"},
            "rangemode": "tozero",
            "showgrid": False,
            "tickmode": "auto",  # otherwise ticks align with the left axis, at odd values
            "nticks": 6,
        },
        margin={"r": 64},
    )
    if log:
        figure.update_xaxes(type="log", tickvals=xs, ticktext=[str(x) for x in xs])
    return figure


@dataclass(frozen=True)
class CapacityPlan:
    """The number of nodes that a service needs for each of its requirements.

    Attributes:
        needs: The number of nodes that each requirement needs, by requirement.
    """

    needs: Mapping[str, int]

    @property
    def nodes(self) -> int:
        """The number of nodes needed, which is the largest count in `needs`."""
        return max(self.needs.values())

    @property
    def reason(self) -> str:
        """The requirement that needs the most nodes."""
        return max(self.needs, key=lambda name: self.needs[name])


def plan_capacity(
    *,
    peak_qps: float,
    node_qps: float,
    data_bytes: float,
    node_bytes: float,
    headroom: float = 0.5,
) -> CapacityPlan:
    """Compute the nodes for a peak load and a data set, using `headroom` of each node's limits.

    Raises ValueError for values that are not positive.
    """
    if min(peak_qps, node_qps, data_bytes, node_bytes) <= 0 or not 0 < headroom <= 1:
        raise ValueError("loads and limits must be positive, and headroom must be in (0, 1]")
    return CapacityPlan(
        {
            tr_noop("requests at the peak"): math.ceil(peak_qps / (node_qps * headroom)),
            tr_noop("data in memory"): math.ceil(data_bytes / (node_bytes * headroom)),
        }
    )


def capacity(
    plans: Mapping[str, CapacityPlan], *, title: str = tr_noop("Nodes needed")
) -> go.Figure:
    """Plot a labeled bar for the nodes that each plan needs for each requirement."""
    summary = join_clauses(
        tr(
            "{name}: {count:,} nodes, because of {reason}",
            name=name,
            count=plan.nodes,
            reason=tr_label(plan.reason),
        )
        for name, plan in plans.items()
    )
    figure = styled_figure(
        tr_label(title),
        alt=tr("Bar chart of nodes needed. {summary}.", summary=summary),
        x=trc("chart", "nodes"),
        y="",
    )
    reasons = list(dict.fromkeys(reason for plan in plans.values() for reason in plan.needs))
    for reason in reasons:
        counts = [plan.needs.get(reason, 0) for plan in plans.values()]
        figure.add_bar(
            y=list(plans),
            x=counts,
            name=tr_label(reason),
            orientation="h",
            text=[f"{count:,}" for count in counts],
            textposition="auto",
            hovertemplate=tr("%{x:,} nodes for %{y}"),
        )
    figure.update_layout(barmode="group", height=140 + 70 * len(plans))
    figure.update_yaxes(automargin=True, autorange="reversed", rangemode="normal")
    return figure


def read_scaling(
    capacity: float,
    *,
    measured: Mapping[float, Mapping[int, float]],
    shares: Sequence[float] = (0.05, 0.2, 0.5),
    replicas_max: int = 8,
) -> go.Figure:
    """Plot the combined throughput of a master and its replicas against the replica count.

    The lines show min(C / w, N C / (1 - w)): the master takes all writes and the replicas all
    reads.

    Args:
        capacity: C, the capacity of one server, in requests per second.
        measured: For each share of writes, the measured throughput by number of replicas.
        shares: w, the shares of writes to draw a line for.
        replicas_max: The largest number of replicas on the lines.
    """

    def max_throughput(writes: float, replicas: float) -> float:
        return min(capacity / writes, replicas * capacity / (1 - writes))

    summary = join_clauses(
        tr(
            "{share:.0%} writes: {least:,.0f} with one replica, {most:,.0f} with {replicas}",
            share=writes,
            least=max_throughput(writes, 1),
            most=max_throughput(writes, replicas_max),
            replicas=replicas_max,
        )
        for writes in shares
    )
    figure = styled_figure(
        tr("Replicas multiply reads; writes set the limit"),
        alt=tr("Predicted requests per second by number of replicas. {summary}.", summary=summary),
        x=trc("chart", "replicas"),
        y=tr("requests per second"),
    )
    grid = [1 + step / 10 for step in range(10 * replicas_max - 9)]
    for writes, color in zip(shares, COLORS, strict=False):
        figure.add_scatter(
            x=grid,
            y=[max_throughput(writes, each) for each in grid],
            name=tr("{share:.0%} writes", share=writes),
            mode="lines",
            line={"color": color},
            hoverinfo="skip",
        )
        points = measured.get(writes, {})
        if points:
            figure.add_scatter(
                x=list(points),
                y=[round(each) for each in points.values()],
                name=tr("{share:.0%}, measured", share=writes),
                mode="markers",
                marker={"color": color, "size": 9},
                hovertemplate=tr("%{x} replicas: %{y:,} per second"),
            )
    return figure


def outage_map(
    outages: Sequence[Outage], *, backlog_bytes: int, reconnect_seconds: float
) -> go.Figure:
    """Plot the kind of resync after each outage, by outage length and write rate.

    The curve is the predicted boundary: a partial resync works as long as the backlog holds
    everything written during the outage and the `reconnect_seconds` after it.
    """
    marker_styles = {
        "not noticed": (COLORS[5], "circle-open"),
        "partial": (COLORS[1], "circle"),
        "full": (COLORS[4], "x"),
    }
    names = {
        "not noticed": trc("outage", "not noticed"),
        "partial": tr("partial resync"),
        "full": tr("full resync"),
    }
    counts = Counter(one.verdict for one in outages)
    size = f"{backlog_bytes / 2**20:g} MB"
    figure = styled_figure(
        tr("What an outage costs, with a backlog of {size}", size=size),
        alt=tr(
            "Each outage by its length and the rate of writes. Those below the predicted limit "
            "ended in a partial resync, and those above it in a full resync. "
            "not noticed: {unnoticed}, partial: {partial}, full: {full}.",
            unnoticed=counts["not noticed"],
            partial=counts["partial"],
            full=counts["full"],
        ),
        x=tr("outage (s)"),
        y=tr("write rate (kB/s)"),
    )
    for verdict, (color, symbol) in marker_styles.items():
        points = [one for one in outages if one.verdict == verdict]
        figure.add_scatter(
            x=[one.seconds for one in points],
            y=[one.bytes_per_second / 1000 for one in points],
            mode="markers",
            name=names[verdict],
            marker={"size": 11, "color": color, "symbol": symbol},
            text=[
                tr("missed {missed:,} bytes, sent {sent:,}", missed=one.missed, sent=one.sent)
                for one in points
            ],
            hovertemplate=tr("%{x} s at %{y} kB/s: %{text}"),
        )
    longest = max(one.seconds for one in outages)
    border = [longest ** (step / 50) for step in range(51)]
    figure.add_scatter(
        x=border,
        y=[backlog_bytes / 1000 / (each + reconnect_seconds) for each in border],
        mode="lines",
        name=tr("predicted limit"),
        line={"color": TEXT_COLOR, "dash": "dot"},
        hoverinfo="skip",
    )
    lengths = sorted({one.seconds for one in outages})
    rates = sorted({one.bytes_per_second / 1000 for one in outages})
    figure.update_xaxes(type="log", tickvals=lengths, ticktext=[f"{each:g}" for each in lengths])
    figure.update_yaxes(
        type="log", tickvals=rates, ticktext=[f"{each:g}" for each in rates], rangemode="normal"
    )
    return figure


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
