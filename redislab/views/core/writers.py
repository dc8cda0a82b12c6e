"""The outcomes of clients' writes, and the watch and the buttons that show them.

`WriteSpan` summarizes writes for a timeline, and `audit.py` finds those that were lost.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import asdict, dataclass, replace
from functools import cached_property
from typing import TYPE_CHECKING, Any, cast

from redis.exceptions import ClusterDownError

from redislab.i18n import join_sentences, tr, tr_noop
from redislab.labs.core.lost_writes import LostWrite, MasterTerm
from redislab.labs.core.refusals import translated_refusal
from redislab.labs.core.writer import NumberedWriter, Write
from redislab.labs.direct import DirectLab
from redislab.labs.scenarios.scenario import Scenario
from redislab.views.core.audit import WriteAudit
from redislab.views.core.controls import Control
from redislab.views.core.errors import without_class_name
from redislab.views.core.fallback import cell_text
from redislab.views.core.prompt import owns_its_servers
from redislab.views.core.recording import TIME_DIGITS, Json, Recording
from redislab.views.core.scenarios import ScenarioWatch
from redislab.views.core.traffic import Traffic
from redislab.views.core.write_results import STALL_SECONDS
from redislab.worlds.base import CLIENT

if TYPE_CHECKING:
    from redislab.views.core.lab_view import LabView

WRITE_RATE = 20.0  # writes per second of the client that the button starts
SPAN_GAP_SECONDS = 1.0  # writes this close together, with the same outcome, form one span
SPANS_MAX = 1000  # per client; one cluster failover can make 600
RECENT_SPANS = 400  # are never merged
MERGED_PERIODS = 100  # the older spans are merged into this many periods
WAIT_SECONDS_MIN = 0.2  # a younger write is only on its way
SAME_MOMENT_SECONDS = 0.01  # a client that starts this soon after a frame belongs to that frame
_ERROR_REPLIES = ("ResponseError", "OutOfMemoryError", "NoPermissionError", "AuthenticationError")
_REMEDIES = {
    "OOM": tr_noop("That lasts until maxmemory is raised or memory is freed."),
    "NOREPLICAS": tr_noop(
        "That lasts while fewer replicas keep up than min-replicas-to-write demands."
    ),
}
_REFUSED_ADDRESS = re.compile(r"Error 111 connecting to (\S+):(\d+)")


@dataclass(frozen=True)
class WriteSpan:
    """Consecutive writes of one client that had the same outcome.

    Attributes:
        writer: The client's name.
        since: When the first write was sent, in seconds.
        until: When the last write finished, in seconds.
        outcome: "acknowledged", "failed", or "lost" (acknowledged, but missing later).
        count: The number of writes.
        node: The server that acknowledged them; "" for none.
        detail: The error, or the reason why they were lost.
        found: When the loss was detected, in seconds; None if they are not lost.
    """

    writer: str
    since: float
    until: float
    outcome: str
    count: int = 1
    node: str = ""
    detail: str = ""
    found: float | None = None

    def to_plain(self) -> dict[str, Json]:
        """Return the span as JSON data for the drawing."""
        return self._plain

    @cached_property
    def _plain(self) -> dict[str, Json]:  # every frame lists all spans
        return asdict(self) | {"detail": without_class_name(self.detail)}

    def joins(self, other: WriteSpan) -> bool:
        """Return whether the next span continues this one."""
        ends = (self.outcome, self.node, self.detail, self.found)
        return (
            ends == (other.outcome, other.node, other.detail, other.found)
            and other.since - self.until <= SPAN_GAP_SECONDS
        )


def write_spans(
    writer: str, writes: Iterable[Write], lost: Mapping[str, tuple[float, str]]
) -> list[WriteSpan]:
    """Group a client's finished writes into spans with the same outcome, in order.

    Args:
        writer: The client's name.
        writes: Its writes, in order.
        lost: The detection time and reason of each lost write, by key.
    """
    spans: list[WriteSpan] = []
    extend_spans(spans, writer, writes, lost)
    return spans


def extend_spans(
    spans: list[WriteSpan],
    writer: str,
    writes: Iterable[Write],
    lost: Mapping[str, tuple[float, str]],
) -> int:
    """Extend the spans with further writes, and return how many of those have finished."""
    count = 0
    for write in writes:
        if write.ended is None:
            continue
        count += 1
        span = WriteSpan(
            writer,
            round(write.sent, TIME_DIGITS),
            round(write.ended, TIME_DIGITS),
            "acknowledged" if write.acknowledged else "failed",
            node=write.node,
            detail=write.error,
        )
        if write.key in lost:
            at, reason = lost[write.key]
            span = replace(span, outcome="lost", detail=reason, found=round(at, TIME_DIGITS))
        if spans and spans[-1].joins(span):
            spans[-1] = replace(spans[-1], until=span.until, count=spans[-1].count + 1)
        else:
            spans.append(span)
    return count


def coarsen_spans(spans: list[WriteSpan]) -> list[WriteSpan]:
    """Merge all but the recent spans into one per period and outcome, keeping the totals."""
    old, recent = spans[:-RECENT_SPANS], spans[-RECENT_SPANS:]
    start = old[0].since
    period_seconds = (recent[0].since - start) / MERGED_PERIODS or 1.0
    merged: dict[tuple[int, str], WriteSpan] = {}
    for span in old:
        key = (int((span.since - start) / period_seconds), span.outcome)
        first = merged.setdefault(key, replace(span, count=0))
        merged[key] = replace(
            first,
            until=max(first.until, span.until),
            count=first.count + span.count,
            node=first.node if first.node == span.node else "",
        )
    # Within a period, failures and losses come last, so that they are drawn on top.
    return [merged[key] for key in sorted(merged)] + recent


def count_outcomes(spans: Iterable[WriteSpan]) -> dict[str, int]:
    """Return the number of writes with each outcome."""
    counts = {"acknowledged": 0, "failed": 0, "lost": 0}
    for each in spans:
        counts[each.outcome] += each.count
    return counts


def waiting_since(writes: Sequence[Write], now: float) -> float | None:
    """Return when a client's last write was sent, if it is still waiting for its reply.

    Right after a failure, only a stall counts, or a series of short timeouts would look like
    one wait after another.
    """
    if not writes or writes[-1].ended is not None:
        return None
    is_failing = len(writes) > 1 and not writes[-2].acknowledged
    is_overdue = now - writes[-1].sent > (STALL_SECONDS if is_failing else WAIT_SECONDS_MIN)
    return round(writes[-1].sent, TIME_DIGITS) if is_overdue else None


def write_totals(state: Mapping[str, Any], counts: Mapping[str, Any]) -> str:
    """Return the counts under a picture as a sentence, for its text alternative.

    Args:
        state: A frame's state.
        counts: The "acknowledged" writes including the lost ones, and the "failed" ones. Its "lost"
            counts only for a stored frame that lacks a result.
    """
    lost = state.get("result", counts).get("lost")
    texts = {name: cell_text(counts[name]) for name in ("acknowledged", "failed")}
    if lost is None:
        return tr("Writes: {acknowledged} acknowledged, {failed} failed.", **texts)
    texts["lost"] = cell_text(lost)
    return tr("Writes: {acknowledged} acknowledged, {failed} failed, {lost} found lost.", **texts)


def write_refusal(error: str) -> str:
    """Return a sentence that quotes and explains a write's error reply; "" for other failures."""
    if not error.startswith(_ERROR_REPLIES):
        return ""
    reply = without_class_name(error).partition(". ")[0].rstrip(".")  # MISCONF has three sentences
    remedy = _REMEDIES.get(reply.partition(" ")[0], "")
    refused = tr("The client's writes are refused with “{reply}”.", reply=reply)
    return join_sentences([refused, tr(remedy)])


class WriterWatch[DirectLabT: DirectLab[Any]](ScenarioWatch[DirectLabT]):
    """A watch that can start writing clients and check them for lost writes."""

    _spans_name_nodes = True

    def __init__(self, lab: DirectLabT) -> None:
        super().__init__(lab)
        self.traffic = Traffic(lab)
        self._hosts: dict[str, str] = {}  # the host of each writer
        self._audit = WriteAudit(lab)
        self._spans: dict[str, tuple[list[WriteSpan], int]] = {}  # with the writes covered
        self._marked: dict[str, object] = {}  # the lost writes that those spans show

    def start_writer(self, rate: float = WRITE_RATE) -> Any:
        """Start a client that writes `rate` times per second."""
        lab = self.lab
        self.sample()
        writer = lab.writer(rate=rate)
        self.sample()
        return writer

    def find_lost(self) -> list[LostWrite]:
        """Return the acknowledged writes that are missing, and show them as lost.

        Raises:
            redis.RedisError: A master does not answer, or a slot is not served.
        """
        writers = self.lab.writers
        lost = [each for writer in writers for each in self._find_lost_of(writer)]
        self.sample()
        return lost

    def replay_until(
        self, scenario: Scenario, until: float | None = None, seen: Recording | None = None
    ) -> None:
        """Replay a scenario, including the start of a client at the very moment `until`."""
        for start in (each.at for each in scenario.actions if each.do == "write"):
            if until is not None and until <= start <= until + SAME_MOMENT_SECONDS:
                until = start + 0.001
        super().replay_until(scenario, until, seen)

    def _find_lost_of(self, writer: Any) -> list[LostWrite]:
        """Check one client's writes, and mark those that were lost with their causes."""
        found = writer.lost()
        with self._lock:
            return self._audit.record_request(writer.name, found, self._master_terms())

    def _master_terms(self) -> Sequence[MasterTerm]:
        """Return the successive masters, if the lab has only one shard."""
        return ()

    def _record_writes(self) -> list[WriteSpan]:
        """Bring the recording's writes up to date, and return the spans of all clients."""
        lab = self.lab
        self._update_hosts()
        spans = [span for writer in lab.writers for span in self._spans_of(writer)]
        self.recorder.set_meta(writes=[each.to_plain() for each in spans])
        return spans

    def _spans_of(self, writer: NumberedWriter) -> list[WriteSpan]:
        """Return a client's write spans, extended by the writes since the last frame.

        A client sends a write only after the previous one has finished, so only the last can be
        pending.
        """
        lost = self._audit.lost.of(writer.name)
        marked, self._marked[writer.name] = self._marked.get(writer.name), lost
        is_current = marked is lost or marked == lost
        spans, count = self._spans[writer.name] if is_current else ([], 0)
        fresh = writer.writes[count:]
        shown = fresh if self._spans_name_nodes else [replace(each, node="") for each in fresh]
        count += extend_spans(spans, writer.name, shown, lost)
        if len(spans) > SPANS_MAX:
            spans = coarsen_spans(spans)
        self._spans[writer.name] = spans, count
        self._add_refused_writes(writer.name, fresh)
        return spans

    def _waiting(self, now: float) -> Json:
        """Return for each client that is running since when its write is overdue, or None."""
        return {x.name: waiting_since(x.writes, now) for x in self.lab.writers if x.is_running}

    def _update_hosts(self) -> None:
        """Look up the hosts of new writers in the lab's history."""
        lab = self.lab
        if len(lab.writers) != len(self._hosts):
            actions = lab.actions if owns_its_servers(lab) else []
            hosts = iter(each.a for each in actions if each.do == "write")
            self._hosts = {each.name: next(hosts, "") or CLIENT for each in lab.writers}

    def _add_refused_writes(self, writer: str, writes: Iterable[Write]) -> None:
        """Add the writes whose connection was refused to the traffic; the journal lacks them."""
        for write in writes:
            refused = _REFUSED_ADDRESS.search(write.error)
            if server := refused and self.traffic.names.get(f"{refused[1]} {refused[2]}"):
                host, text = self._hosts.get(writer, CLIENT), f"SET {write.key} {write.number}"
                self.traffic.add_refused(write.sent, host, server, text)


def writer_controls(view: LabView[Any], find_hint: str) -> list[Control]:
    """Return the buttons that start a client and find lost writes (tooltip: `find_hint`)."""

    def watch() -> WriterWatch[Any]:  # a fork replaces it
        return cast("WriterWatch[Any]", view.watch)

    def find_lost() -> None:
        if not view.lab.writers:
            raise translated_refusal(
                ValueError, tr_noop("No client has written yet. Start a client first.")
            )
        try:
            watch().find_lost()
        except ClusterDownError as error:  # its message is for programmers
            reason = tr_noop("The cluster is down, so the writes can't be checked yet.")
            raise translated_refusal(RuntimeError, reason) from error

    start_hint = tr("It writes {rate:g} times a second", rate=WRITE_RATE)
    return [
        view.button(tr_noop("start a client"), lambda: watch().start_writer(), start_hint),
        view.button(tr_noop("find lost writes"), find_lost, find_hint),
    ]
