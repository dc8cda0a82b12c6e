"""A trial as a timeline: a lane for each worker, and a number for each moment that matters."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING

from redislab.caching.timeline import Note, Span, Spans, Timeline, Tone
from redislab.i18n import tr, trc

if TYPE_CHECKING:
    from redislab.caching.locks.report import Hold, LockReport

_SERVERS = "Redis"  # the lane that all servers share
_VERDICT_TONES: dict[str, Tone] = {"ok": "teal", "two holders": "amber"}


def trial_timeline(report: LockReport) -> Timeline:
    """Describe the part of a trial that its log covers."""
    seconds = max([1.0, report.end - report.start, *(each.time for each in report.events)])
    workers = sorted({*report.workers, *(hold.worker for hold in report.holds)})
    notes = list(_notes(report, workers))
    lanes = [
        Spans(name, [*_jobs(report, name, seconds), *_freezes(report, name, seconds)])
        for name in workers
    ]
    if any(note.lane == _SERVERS for note in notes):
        lanes.insert(0, Spans(_SERVERS, ()))
    return Timeline(
        title=tr('Who holds the lock, with the fault "{fault}"', fault=report.fault),
        seconds=seconds,
        lanes=lanes,
        legend={
            "teal": tr("believes it holds the lock"),
            "red": tr("several holders"),
            "amber": trc("timeline", "frozen"),
        },
        hint=tr("A bar is a job, and 1→2 means that it read 1 and wrote 2.")
        if report.holds
        else tr("No worker ever got the lock."),
        verdict=report.summary.splitlines(),
        tone=_VERDICT_TONES.get(report.verdict, "red"),
        log=report.log,
        notes=notes,
    )


def _jobs(report: LockReport, worker: str, seconds: float) -> Iterator[Span]:
    """Yield a bar for each of a worker's holds, which is red while another overlaps it."""

    def times(hold: Hold) -> tuple[float, float]:
        return hold.start - report.start, seconds if hold.end is None else hold.end - report.start

    others = sorted(times(hold) for hold in report.holds if hold.worker != worker)
    for hold in report.holds:
        start, end = times(hold)
        if hold.worker != worker or end <= 0:
            continue
        drawn = start
        for since, until in others:
            if since < end and min(until, end) > drawn:
                if since > drawn:
                    yield Span(drawn, since, "teal")
                yield Span(max(since, drawn), min(until, end), "red")
                drawn = min(until, end)
        if drawn < end:
            yield Span(drawn, end, "teal")
        yield Span(start, end, None, list(_job_lines(hold)))


def _job_lines(hold: Hold) -> Iterator[str]:
    if hold.outcome == "written" and hold.read is not None:
        yield f"{hold.read}→{hold.read + 1}"
    elif hold.outcome == "refused":
        yield trc("timeline", "refused")
    if hold.token is not None:
        yield tr("token {token}", token=hold.token)


def _freezes(report: LockReport, worker: str, seconds: float) -> Iterator[Span]:
    events = [each for each in report.events if each.node == worker]
    for index, event in enumerate(events):
        if event.kind == "freeze":
            ends = (each.time for each in events[index:] if each.kind in {"resume", "kill"})
            yield Span(event.time, next(ends, seconds), "amber", is_thin=True)


def _notes(report: LockReport, workers: list[str]) -> Iterator[Note]:
    """Yield the faults and the damage, and the first new holder after a fault or beside another."""
    holders = {
        hold.worker for hold in report.holds if hold.start < report.start < (hold.end or report.end)
    }
    follows_fault = has_overlapped = False
    for event in report.events:
        text = tr("{worker} {action}", worker=event.node, action=event.detail)
        is_news = event.kind not in {"read", "write"}
        if event.kind == "acquire":
            is_news, follows_fault = follows_fault, False
            if (rivals := holders - {event.node}) and not has_overlapped:
                is_news = has_overlapped = True
                text = tr("{event}, while {worker} is mid-job", event=text, worker=min(rivals))
            holders.add(event.node)
        elif event.kind in {"write", "overwrite", "refused", "kill"}:
            holders.discard(event.node)
        elif event.kind == "resume" and report.fault == "late release" and not report.point:
            text = tr("{worker} wakes up and finishes its release", worker=event.node)
        follows_fault |= event.kind in {"freeze", "kill", "cut"}
        if is_news:
            yield Note(event.time, event.node if event.node in workers else _SERVERS, text)
