"""Sum up what a step did to an application's requests, once the application has recovered."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from itertools import pairwise
from typing import Literal

from redislab.caching.report import Report
from redislab.caching.requests import DATABASE, Request
from redislab.i18n import join_list, join_sentences, tr, trn
from redislab.labs.prompt.sessions import CliEntry, command_words
from redislab.views.caching.captions import Caption, short_command

_STALL_SECONDS = 0.1


@dataclass
class Impact:
    """A step whose result the caption owes the reader.

    Attributes:
        kind: What the step did.
        began: The lab time of the step.
        summarize: Returns the result, given the report since then and `overlaps`.
        key: The key that has expired, or "".
        entry: The command that has to finish first, or None.
        overlaps: Whether another step had an effect at the same time.
        result: The result, once it is known.
    """

    kind: Literal["flush", "expiry", "command", "fault"]
    began: float
    summarize: Callable[[Report, bool], Caption]
    key: str = ""
    entry: CliEntry | None = None
    overlaps: bool = False
    result: Caption | None = None

    @property
    def is_running(self) -> bool:
        """Whether the step's command has yet to finish."""
        return self.entry is not None and (self.entry.reply is None or self.entry.is_streaming)

    def conclude(self, report: Report) -> Caption:
        """Return the result. It counts the failed requests, since failing fast looks like speed."""
        result = self.summarize(report, self.overlaps)
        if self.kind == "fault" or not report.failures:  # a fault's summary has counted them
            return result
        failed = trn(
            "Meanwhile, {count} request failed.",
            "Meanwhile, {count} requests failed.",
            len(report.failures),
        )
        return Caption(join_sentences([result.text, failed]), "bad")


def summarize_flush(report: Report, overlaps: bool) -> Caption:
    """Say how many reads a flush sent to the database, and how long they took."""
    misses = trn(
        "In the {seconds:.1f} s after the flush, {count} read missed and had to ask the database.",
        "In the {seconds:.1f} s after the flush, {count} reads missed and had to ask the database.",
        len({each.request for each in report.queries if each.kind == "read"}),
        seconds=report.seconds,
    )
    return Caption(join_sentences([misses, _slowest(report), _caveat(overlaps)]))


def summarize_expiry(key: str, strategy: str, report: Report, overlaps: bool) -> Caption:
    """Say how many queries the expiry of a key caused, and why."""
    queries = [each for each in report.queries if (each.kind, each.key) == ("read", key)]
    count = trn(
        "In the {seconds:.1f} s after {key} expired, the database got {count} query for it.",
        "In the {seconds:.1f} s after {key} expired, the database got {count} queries for it.",
        len(queries),
        seconds=report.seconds,
        key=key,
    )
    is_stampede = any(b.sent < (a.ended or report.end) for a, b in pairwise(queries))
    if is_stampede:
        reason = tr("Each request that missed sent its own.")
        return Caption(join_sentences([count, reason, _slowest(report), _caveat(overlaps)]), "bad")
    if queries and strategy == "single flight":
        reason = tr("Single flight made any other request for it wait, so there was no stampede.")
        return Caption(join_sentences([count, reason]), "good")
    return Caption(join_sentences([count, _caveat(overlaps and len(queries) > 1)]))


def summarize_command(
    entry: CliEntry,
    slow_log: Callable[[], Sequence[tuple[str, float]]],
    report: Report,
    overlaps: bool,
) -> Caption:
    """Say how long the requests waited, and for which command, if the server's slow log tells."""
    command, seconds = short_command(entry.line), report.percentile(100)
    if command_words(entry.line)[0] in {"DEL", "UNLINK"} and entry.reply == "(integer) 0":
        return Caption(tr("“{command}” found nothing to delete.", command=command))
    after = tr(
        "After “{command}”, the slowest request took {ms:,.1f} ms.",
        command=command,
        ms=1000 * seconds,
    )
    if seconds < _STALL_SECONDS:
        return Caption(join_sentences([after, tr("Nobody had to wait long.")]), "good")
    stalls = [*dict.fromkeys(short_command(x) for x, took in slow_log() if took >= _STALL_SECONDS)]
    if not stalls:
        return Caption(join_sentences([_slowest(report), _caveat(overlaps)]))
    if stalls == [command]:
        reason = tr("Redis runs only one command at a time.")
        return Caption(join_sentences([after, reason, _caveat(overlaps)]), "bad")
    culprits = join_list([tr("“{command}”", command=each) for each in stalls])
    if command in stalls:
        blame = tr("The slow log blames {culprits}.", culprits=culprits)
        return Caption(join_sentences([_slowest(report), blame]), "bad")
    blame = tr(
        "The slow log blames {culprits}, not “{command}”.", culprits=culprits, command=command
    )
    return Caption(join_sentences([_slowest(report), blame]))


def summarize_fault(report: Report, overlaps: bool) -> Caption:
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
    return Caption(join_sentences([failed, deletes, _caveat(overlaps)]), "bad")


def has_lost_its_delete(request: Request) -> bool:
    """Whether a failed request is an update that had moved on from its write to its delete."""
    calls = [(each.target == DATABASE, each.arguments[0]) for each in request.steps]
    return calls[-2:] == [(True, "write"), (False, "DEL")]


def _caveat(overlaps: bool) -> str:
    return (
        tr("This overlapped with another action, which may have added to it.") if overlaps else ""
    )


def _slowest(report: Report) -> str:
    return tr("The slowest request took {ms:,.0f} ms.", ms=1000 * report.percentile(100))
