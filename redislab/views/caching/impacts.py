"""Sum up what a step did to an application's requests, once the application has recovered."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import Literal

from redislab.caching.report import Report
from redislab.caching.requests import DATABASE, Request
from redislab.i18n import join_sentences, tr, trn
from redislab.labs.prompt.sessions import CliEntry, command_words
from redislab.views.caching.captions import Caption, short_command

_STALL_SECONDS = 0.1


@dataclass
class Impact:
    """A step whose result the caption owes the reader.

    Attributes:
        kind: What the step did.
        began: The lab time of the step.
        summarize: Returns the result, given the report since then.
        key: The key that has expired, or "".
        entry: The command that has to finish first, or None.
        result: The result, once it is known.
    """

    kind: Literal["flush", "expiry", "command", "fault"]
    began: float
    summarize: Callable[[Report], Caption]
    key: str = ""
    entry: CliEntry | None = None
    result: Caption | None = None

    @property
    def is_running(self) -> bool:
        """Whether the step's command has yet to finish."""
        return self.entry is not None and (self.entry.reply is None or self.entry.is_streaming)


def summarize_flush(report: Report) -> Caption:
    """Say how many reads a flush sent to the database, and how long they took."""
    misses = trn(
        "In the {seconds:.1f} s after the flush, {count} read missed and had to ask the database.",
        "In the {seconds:.1f} s after the flush, {count} reads missed and had to ask the database.",
        len({each.request for each in report.queries if each.kind == "read"}),
        seconds=report.seconds,
    )
    return Caption(join_sentences([misses, _slowest(report)]))


def summarize_expiry(key: str, strategy: str, report: Report) -> Caption:
    """Say how many queries the expiry of a key caused, and why."""
    queries = [each for each in report.queries if (each.kind, each.key) == ("read", key)]
    count = trn(
        "In the {seconds:.1f} s after {key} expired, the database got {count} query for it.",
        "In the {seconds:.1f} s after {key} expired, the database got {count} queries for it.",
        len(queries),
        seconds=report.seconds,
        key=key,
    )
    if queries and strategy == "single flight":
        reason = tr("Single flight made any other request for it wait, so there was no stampede.")
        return Caption(join_sentences([count, reason]), "good")
    if len(queries) < 2:
        return Caption(count)
    reason = tr("Each request that missed sent its own.")
    return Caption(join_sentences([count, reason, _slowest(report)]), "bad")


def summarize_command(entry: CliEntry, report: Report) -> Caption:
    """Say how long a command held the requests up."""
    command, seconds = short_command(entry.line), report.percentile(100)
    if command_words(entry.line)[0] in {"DEL", "UNLINK"} and entry.reply == "(integer) 0":
        return Caption(tr("“{command}” found nothing to delete.", command=command))
    slowest = tr(
        "After “{command}”, the slowest request took {ms:,.1f} ms.",
        command=command,
        ms=1000 * seconds,
    )
    if seconds < _STALL_SECONDS:
        return Caption(join_sentences([slowest, tr("Nobody had to wait long.")]), "good")
    return Caption(join_sentences([slowest, tr("Redis runs only one command at a time.")]), "bad")


def summarize_fault(report: Report) -> Caption:
    """Say how many requests failed and for how long, and how many deletes were among them."""
    failures = report.failures
    if not failures:
        return Caption(tr("No request has failed."))
    failed = trn(
        "{count} request failed in {seconds:.1f} s.",
        "{count} requests failed in {seconds:.1f} s.",
        len(failures),
        seconds=(failures[-1].ended or report.end) - report.start,
    )
    deletes = ""
    if count := sum(map(has_lost_its_delete, failures)):
        deletes = trn(
            "Among them, {count} update was saved, but its delete failed.",
            "Among them, {count} updates were saved, but their deletes failed.",
            count,
        )
    return Caption(join_sentences([failed, deletes]), "bad")


def has_lost_its_delete(request: Request) -> bool:
    """Whether a failed request is an update that had moved on from its write to its delete."""
    calls = [(each.target == DATABASE, each.arguments[0]) for each in request.steps]
    return calls[-2:] == [(True, "write"), (False, "DEL")]


def _slowest(report: Report) -> str:
    return tr("The slowest request took {ms:,.0f} ms.", ms=1000 * report.percentile(100))
