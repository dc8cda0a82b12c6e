"""Draw the stored results of `python -m benchmarks.clients`, for `book/your-client.md`."""

import json
import math
from collections import Counter
from collections.abc import Sequence
from functools import cache
from html import escape
from pathlib import Path
from typing import Any

from redislab.i18n import tr, tr_noop

RESULTS_FILE = Path(__file__).parents[3] / "benchmarks" / "clients" / "results.json"
Run = dict[str, Any]

_CASE_TITLES = {
    "sentinel-kill": tr_noop("Sentinel: killed master"),
    "sentinel-hang": tr_noop("Sentinel: hung master"),
    "sentinel-hang-both": tr_noop("Sentinel: hung master and first Sentinel"),
    "sentinel-switchover": tr_noop("Sentinel: switchover"),
    "cluster-kill": tr_noop("Cluster: killed master"),
    "cluster-hang": tr_noop("Cluster: hung master"),
    "cluster-switchover": tr_noop("Cluster: switchover"),
    "url-switchover": tr_noop("One URL: switchover"),
    "url-lost-reply": tr_noop("One URL: lost reply"),
}
_SETTINGS_LABELS = {"default": tr_noop("defaults"), "recommended": tr_noop("recommended")}
_STATE_LABELS = {
    "ok": tr_noop("writes succeed"),
    "waiting": tr_noop("a call waits"),
    "error": tr_noop("calls fail"),
}
_FIRST_SECOND = -5
_TICKS = (-3, 0, 1, 3, 10, 30, 90)
_SLOW_SECONDS = 10


@cache
def report() -> dict[str, Any]:
    """Return the stored results."""
    return dict(json.loads(RESULTS_FILE.read_text(encoding="utf-8")))


def overview() -> str:
    """Return a Markdown table of every client's slowest recovery with its defaults."""
    clients = dict.fromkeys(name.partition("/")[0] for name in report()["clients"])
    rows = [[tr("fault"), *clients], ["---", *["--:"] * len(clients)]]
    for case, title in _CASE_TITLES.items():
        rows.append([tr(title), *(_cell(_runs(client, "default", case)) for client in clients)])
    rows.append([tr("version"), *(report()["versions"][client] for client in clients)])
    table = "\n".join(f"| {' | '.join(row)} |" for row in rows)
    legend = tr("✗ marks more than {seconds} seconds, or a repeated write.", seconds=_SLOW_SECONDS)
    return f"{legend}\n\n{{.lab-matrix}}\n{table}"


def timelines(client: str) -> str:
    """Return a figure with all runs of one client, as a Markdown block of HTML."""
    legend = "".join(
        f'<span><i class="{state}"></i>{escape(tr(label))}</span>'
        for state, label in _STATE_LABELS.items()
    )
    ticks = "".join(f'<span style="left:{position(x):.1f}%">{x}</span>' for x in _TICKS)
    axis = f'<div class="axis" aria-hidden="true">{ticks}</div>'
    caption = tr(
        "{client} {version}. Each line is one run, in seconds since the new master was ready, on a"
        " logarithmic axis.",
        client=client,
        version=report()["versions"][client],
    )
    cases = "\n".join(
        f'<div class="case"><b>{escape(tr(title))}</b>{axis}'
        + "".join(
            _row(label, _runs(client, name, case)) for name, label in _SETTINGS_LABELS.items()
        )
        + "</div>"
        for case, title in _CASE_TITLES.items()
    )
    return (
        f'```{{raw}} html\n<figure class="client-runs" style="--zero:{position(0):.1f}%">\n'
        f'<figcaption>{escape(caption)}<span class="legend">{legend}</span></figcaption>\n'
        f"{cases}\n</figure>\n```"
    )


def source() -> str:
    """Return a sentence that says how the results were made."""
    stored = report()
    return tr(
        "Measured on {date} with `{command}`, on Redis {version} and {hardware}.",
        version=stored["versions"]["redis-server"],
        date=stored["date"],
        command=stored["command"],
        hardware=f"`{stored['hardware']}`",  # it isn't translated
    )


def position(seconds: float) -> float:
    """Return a time's place on the axis, in percent. It's logarithmic on both sides of zero."""

    def scaled(time: float) -> float:
        return math.copysign(math.log1p(abs(time)), time)

    first, last = scaled(_FIRST_SECOND), scaled(report()["limit"])
    return 100 * min(max((scaled(seconds) - first) / (last - first), 0), 1)


def verdict(runs: Sequence[Run]) -> str:
    """Return the range of the runs' recovery times, and what went wrong in any of them."""
    times = [run["recovery"] for run in runs if run["recovery"] is not None]
    parts = []
    if times:
        ends = dict.fromkeys(f"{each:.1f}" for each in (min(times), max(times)))
        parts.append("\N{EN DASH}".join(ends) + " s")
    problems = {
        tr("not within {limit} s", limit=round(report()["limit"])): len(runs) - len(times),
        tr("applied twice"): sum(run["applied_twice"] for run in runs),
    }
    for text, count in problems.items():
        if count:
            parts.append(text if count == len(runs) else f"{text} ({count}/{len(runs)})")
    return ", ".join(parts)


def _runs(client: str, settings: str, case: str) -> list[Run]:
    return list(report()["clients"][f"{client}/{settings}"][case])


def _slowest(runs: Sequence[Run]) -> float:
    return float(max(math.inf if run["recovery"] is None else run["recovery"] for run in runs))


def _is_bad(runs: Sequence[Run]) -> bool:
    return _slowest(runs) > _SLOW_SECONDS or any(run["applied_twice"] for run in runs)


def _cell(runs: Sequence[Run]) -> str:
    seconds = _slowest(runs)
    text = f"{seconds:.1f}" if seconds < math.inf else f">{report()['limit']:g}"
    if any(run["applied_twice"] for run in runs):
        text = tr("twice")
    return f"**✗\N{NO-BREAK SPACE}{text}**" if _is_bad(runs) else text


def _row(label: str, runs: Sequence[Run]) -> str:
    errors = sum((Counter(run["errors"]) for run in runs), Counter[str]())
    messages = "".join(f"<code>{escape(message)}</code>" for message, _ in errors.most_common())
    kind = "verdict bad" if _is_bad(runs) else "verdict"
    return (
        f'<span class="settings">{escape(tr(label))}</span>'
        f'<div class="runs" aria-hidden="true">{"".join(map(_bar, runs))}</div>'
        f'<span class="{kind}">{escape(verdict(runs))}</span>'
        f'<div class="errors">{messages or escape(tr("no error"))}</div>'
    )


def _bar(run: Run) -> str:
    starts = [position(start) for start, _ in run["timeline"]]
    parts = (
        f'<i class="{state}" style="left:{left:.1f}%;width:{right - left:.1f}%"></i>'
        for (_, state), left, right in zip(run["timeline"], starts, [*starts[1:], 100], strict=True)
        if state != "ok"
    )
    return f"<div>{''.join(parts)}</div>"
