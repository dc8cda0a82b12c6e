"""Charts for the sharding lessons: hit rates, key distribution, gossip and migration stalls.

They use the style of `redislab.views.diagrams.figures`, and each has alternative text.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING

from redislab.experiments.gossip.analysis import Traffic, max_messages_per_node
from redislab.i18n import join_list, join_sentences, tr, trc
from redislab.ring.distributions import CIRCLE_SIZE
from redislab.ring.placement import Placement
from redislab.views.diagrams.figures import COLORS, join_clauses, styled_figure

if TYPE_CHECKING:
    import plotly.graph_objects as go

    from redislab.experiments.big_key import MigrationStall


def hit_rates(
    reads: Mapping[str, Sequence[tuple[float, bool]]],
    theory: Mapping[str, Sequence[tuple[float, float]]],
    *,
    every: float = 0.5,
) -> go.Figure:
    """Plot the measured and the predicted hit rate after one cache is lost.

    Args:
        reads: For each sharding method, the time of each read in seconds after the loss, and
            whether it was a hit.
        theory: For each method, times in seconds and the expected hit rate.
        every: The number of seconds that one point covers.
    """
    starts, ends = (
        join_list(
            (
                tr("{rate:.0%} with {method}", rate=line[at][1], method=name)
                for name, line in theory.items()
            ),
            conjunction=False,
        )
        for at in (0, -1)
    )
    figure = styled_figure(
        tr("The hit rate after one of four caches is lost"),
        x=tr("seconds after the loss"),
        y=tr("hits (%)"),
        alt=tr(
            "Hit rate over time. In theory, it starts at {starts}. Both curves rise, quickly at "
            "first and then ever more slowly, to {ends}.",
            starts=starts,
            ends=ends,
        ),
    )
    for color, (name, samples) in zip(COLORS[1:4:2], reads.items(), strict=False):
        groups: dict[int, list[bool]] = {}
        for moment, hit in samples:
            groups.setdefault(int(moment // every), []).append(hit)
        figure.add_scatter(
            x=[round((at + 0.5) * every, 2) for at in sorted(groups)],
            y=[round(100 * sum(groups[at]) / len(groups[at]), 1) for at in sorted(groups)],
            name=name,
            mode="markers",
            marker={"color": color, "size": 6},
            hovertemplate=tr("%{y}% at %{x} s"),
        )
        figure.add_scatter(
            x=[round(at, 2) for at, _ in theory[name]],
            y=[round(100 * share, 2) for _, share in theory[name]],
            name=tr("{method}, theory", method=name),
            mode="lines",
            line={"color": color, "width": 2},
            hoverinfo="skip",
        )
    figure.update_yaxes(range=[0, 105])
    return figure


def places_of_keys(rows: Mapping[str, tuple[Placement, Sequence[str]]]) -> go.Figure:
    """Plot key positions on the circle, with a row per placement rule and a color per server."""
    found = {
        label: [
            (key, each.value or 0, each.index)  # `random` has no value
            for key in keys
            for each in [rule.explain(key.encode())]
        ]
        for label, (rule, keys) in rows.items()
    }
    parts = join_clauses(
        f"{label} {len({value * 100 // CIRCLE_SIZE for _, value, _ in series})}"
        for label, series in found.items()
    )
    figure = styled_figure(
        tr("Where keys land on the ring"),
        x=tr("position on the ring (billions)"),
        y="",
        height=300,
        alt=tr(
            "Key positions on the ring, with a row for each rule. Out of 100 equal segments of the "
            "ring, the number that contain a key: {counts}.",
            counts=parts,
        ),
    )
    servers = next(iter(rows.values()))[0].servers
    for place, server in enumerate(servers):
        series = [
            (value / 1e9, label, key)
            for label, row in found.items()
            for key, value, index in row
            if index == place
        ]
        figure.add_scatter(
            x=[round(x, 6) for x, _, _ in series],
            y=[label for _, label, _ in series],
            text=[key for _, _, key in series],
            mode="markers",
            name=trc("keys in a chart", "on {server}", server=server.label.decode()),
            hovertemplate=tr("%{text} at %{x:,.3f} billion"),
            marker={
                "symbol": "line-ns-open",
                "size": 16,
                "color": COLORS[place % len(COLORS)],
                "line": {"width": 2},
            },
        )
    figure.update_yaxes(
        type="category",
        autorange="reversed",
        categoryorder="array",
        categoryarray=list(rows),
        automargin=True,
    )
    figure.update_xaxes(range=[-0.04, CIRCLE_SIZE / 1e9 + 0.04])
    return figure


def bus_messages(
    curves: Mapping[float, Sequence[Traffic]], measured: Sequence[Traffic] = ()
) -> go.Figure:
    """Plot the messages that a cluster node sends per second against the number of nodes.

    Args:
        curves: The model's traffic for each `cluster-node-timeout`.
        measured: The traffic of real clusters.
    """
    summary = join_sentences(
        tr(
            "Timeout {timeout:g} s: {first:.1f} with {fewest} nodes, {last:.1f} with {most}.",
            timeout=limit,
            first=series[0].messages_per_node,
            fewest=series[0].nodes,
            last=series[-1].messages_per_node,
            most=series[-1].nodes,
        )
        for limit, series in curves.items()
    )
    figure = styled_figure(
        tr("Messages sent per node per second"),
        x=trc("chart", "nodes"),
        y="",
        height=420,
        alt=tr(
            "Messages per second against the number of nodes, on logarithmic axes. {summary}",
            summary=summary,
        ),
    )
    wide = [6, 12, 25, 50, 100, 200, 400, 1000]
    for (limit, series), color in zip(curves.items(), COLORS, strict=False):
        figure.add_scatter(
            x=wide,
            y=[round(max_messages_per_node(nodes, limit), 1) for nodes in wide],
            mode="lines",
            line={"color": color, "dash": "dot", "width": 1.5},
            name=tr("{timeout:g} s, before 4.0", timeout=limit),
            hovertemplate=tr("%{x}: %{y} before 4.0"),
        )
        figure.add_scatter(
            x=[one.nodes for one in series],
            y=[round(one.messages_per_node, 1) for one in series],
            mode="lines",
            line={"color": color},
            name=f"{limit:g} s",
            hovertemplate="%{x}: %{y}",
        )
        real = [one for one in measured if one.timeout == limit]
        if real:
            figure.add_scatter(
                x=[one.nodes for one in real],
                y=[round(one.messages_per_node, 1) for one in real],
                mode="markers",
                name=tr("{timeout:g} s, measured", timeout=limit),
                marker={
                    "color": color,
                    "size": 11,
                    "symbol": "circle-open",
                    "line": {"width": 2.5},
                },
                hovertemplate=tr("%{x}: %{y} measured"),
            )
    for update, ticks in (
        (figure.update_xaxes, (10, 100, 1000)),
        (figure.update_yaxes, (1, 10, 100, 1000)),
    ):
        update(type="log", tickvals=ticks, ticktext=[f"{tick:,}" for tick in ticks])
    figure.update_yaxes(rangemode="normal")
    figure.update_layout(margin={"t": 104})
    return figure


def waits(stalls: Sequence[MigrationStall]) -> go.Figure:
    """Plot how long clients of both servers wait while one key migrates, by its element count."""
    types = {"list": trc("data type", "list"), "sorted set": trc("data type", "sorted set")}
    summary = join_sentences(
        tr(
            "{type}, {count:,} elements: source {source:.1f} ms, target {target:.1f} ms.",
            type=types.get(one.kind, one.kind),
            count=one.elements,
            source=one.source * 1000,
            target=one.target * 1000,
        )
        for one in stalls
    )
    figure = styled_figure(
        tr("The longest wait while one key moves"),
        x=trc("chart", "elements"),
        y=tr("wait (ms)"),
        alt=tr(
            "Longest wait against the number of elements, on logarithmic axes. {summary}",
            summary=summary,
        ),
        height=360,
    )
    kinds = dict.fromkeys(one.kind for one in stalls)
    for kind, color in zip(kinds, COLORS, strict=False):
        series = [one for one in stalls if one.kind == kind]
        label = types.get(kind, kind)
        for end, dash, name in (
            ("source", "solid", tr("{type}, source", type=label)),
            ("target", "dot", tr("{type}, target", type=label)),
        ):
            figure.add_scatter(
                x=[one.elements for one in series],
                y=[round(getattr(one, end) * 1000, 2) for one in series],
                mode="lines+markers",
                line={"color": color, "dash": dash},
                name=name,
                hovertemplate="%{x:,}: %{y} ms",
            )
    counts = sorted({one.elements for one in stalls})
    figure.update_xaxes(type="log", tickvals=counts, ticktext=[_short(count) for count in counts])
    ticks = [0.1, 1, 10, 100, 1000, 10_000]
    figure.update_yaxes(
        type="log", rangemode="normal", tickvals=ticks, ticktext=[f"{tick:g}" for tick in ticks]
    )
    return figure


def _short(count: int) -> str:
    """Abbreviate a count so that it fits on a phone, as in 30k."""
    return f"{count // 1000}k" if count >= 1000 else str(count)
