"""What `static/kind-incident.js` draws, as plain data: the dashboard and the debrief.

The dashboard is the same for every incident, and is computed from the monitoring's samples alone.
So neither its choice of charts nor a frame can give the cause away.
"""

import html
from collections.abc import Mapping, Sequence
from dataclasses import asdict
from typing import Any

from redislab.i18n import join_sentences, tr, tr_noop, trc
from redislab.incidents import Debrief, Sample
from redislab.incidents.check import AT_A_COST, CHANGES_NOTE, FAILED, GAVE_UP, OUT_OF_TIME, RESOLVED
from redislab.incidents.monitor import shop_totals
from redislab.labs.core.snapshot import key_count
from redislab.views.core.fallback import cell_text, fallback_for, line_chart_svg, table_html
from redislab.views.core.recording import TIME_DIGITS, Json, Recording

WINDOW_SAMPLES = 3
"""The charts average so many samples, because one has only about ten requests."""
HEADLINES = {
    RESOLVED: tr_noop("Resolved. Your repair passed the drills."),
    AT_A_COST: tr_noop("Resolved, at a cost."),
    FAILED: tr_noop("The alert cleared, but your repair failed the check."),
    GAVE_UP: tr_noop("You handed over the pager."),
    OUT_OF_TIME: tr_noop("Time is up."),
}


def dashboard(samples: Sequence[Sample]) -> dict[str, Json]:
    """Return the figures at the last of at least two samples."""
    before, *window = samples[-WINDOW_SAMPLES - 1 :]
    totals, seconds = shop_totals(window), window[-1].time - before.time
    requests, reads = totals["served"] + totals["failed"], totals["hits"] + totals["misses"]
    return {
        "served": round(totals["served"] / seconds, 1),
        "failed": round(totals["failed"] / seconds, 1),
        "hit_rate": round(totals["hits"] / reads, 3) if reads else None,
        "latency": round(totals["microseconds"] / requests / 1e6, 6) if requests else None,
        "nodes": [_node_row(name, info) for name, info in window[-1].nodes.items()],
    }


def debrief_to_plain(debrief: Debrief) -> dict[str, Json]:
    """Return a debrief as JSON data. Its times are those of the lab's clock."""
    verdict = debrief.verdict
    return {
        "outcome": verdict.outcome,
        "is_won": verdict.is_won,
        "headline": tr(HEADLINES[verdict.outcome]),
        "summary": debrief.summary,
        "results": [asdict(each) for each in verdict.results],
        "costs": [*verdict.costs],
        "changes": [*verdict.changes],
        "cause": debrief.cause,
        "evidence": [
            {
                "command": f"{each.clue.node}> {each.clue.line}",
                "lines": [*each.lines],
                "meaning": each.clue.meaning,
                "seen_at": each.seen_at,
            }
            for each in debrief.evidence
        ],
        "timeline": [asdict(x) | {"time": round(x.time, TIME_DIGITS)} for x in debrief.timeline],
        "fixes": [*debrief.fixes],
        "shortcuts": [*debrief.shortcuts],
        "lesson": debrief.lesson,
        "reports": [asdict(each) for each in debrief.reports],
    }


def _node_row(name: str, info: Mapping[str, Any] | None) -> Json:
    """Return a node's line of the table. A node that did not answer has only its name."""
    if info is None:
        return {"name": name}
    if info.get("redis_mode") == "sentinel":
        return {"name": name, "role": "sentinel", "clients": info.get("connected_clients")}
    return {
        "name": name,
        "role": "master" if info.get("role") == "master" else "replica",
        "is_link_down": info.get("master_link_status") == "down",
        "keys": key_count(info),
        "memory": info.get("used_memory"),
        "clients": info.get("connected_clients"),
        "replicas": info.get("connected_slaves"),
    }


@fallback_for("incident")
def _incident_fallback(recording: Recording) -> str:
    meta: Mapping[str, Any] = recording.meta
    frames: list[tuple[float, Any]] = [(frame.time, frame.state) for frame in recording.frames]
    last, debrief = frames[-1][1], meta.get("debrief")
    texts = [meta["briefing"], last["alert"]]
    if debrief:
        results = [_result_text(each) for each in debrief["results"]]
        changes = [tr(CHANGES_NOTE), *debrief["changes"]] if debrief.get("changes") else []
        texts[1:] = [debrief["headline"], *results, *debrief["costs"], *changes, debrief["cause"]]
    served = [(time, state["served"]) for time, state in frames]
    top = max(rate for _, rate in served)
    chart = line_chart_svg(
        served,
        alt=tr(
            "Requests served per second over {seconds:.0f} seconds, up to {top:.0f}",
            seconds=recording.seconds,
            top=top,
        ),
        low=f"{recording.seconds:.0f} s",
        high=tr("{top:.0f} requests served per second", top=top),
    )
    paragraphs = "".join(f"<p>{html.escape(text)}</p>" for text in texts)
    return paragraphs + chart + _node_table(last["nodes"])


def _result_text(result: Mapping[str, Any]) -> str:
    text = join_sentences([result["title"], result["detail"]])
    if result["passed"]:
        return tr("Passed: {result}", result=text)
    return tr("Failed: {result}", result=text)


def _node_table(nodes: Sequence[Mapping[str, Any]]) -> str:
    headings = {
        "name": trc("table of hosts", "name"),
        "role": trc("table of hosts", "role"),
        "keys": trc("table of hosts", "keys"),
        "memory": trc("table of hosts", "memory"),
        "clients": trc("table of hosts", "clients"),
        "replicas": trc("table of hosts", "replicas"),
    }
    roles = {
        "master": trc("table of hosts", "master"),
        "replica": trc("table of hosts", "replica"),
        "sentinel": trc("table of hosts", "sentinel"),
    }
    silent = trc("table of hosts", "no answer")
    shown = [{**each, "role": roles.get(each.get("role", ""), silent)} for each in nodes]
    rows = [[cell_text(each.get(column)) for column in headings] for each in shown]
    return table_html([*headings.values()], rows, numbers=range(2, 6))
