"""`WriteAudit`, which checks a lab's acknowledged writes by itself once the lab has settled.

A watch tells it for each frame where the keys belong (`Placement`), or that roles are changing.
The check is no action of the lab, and in `sim` it sends nothing, so a run is the same with or
without it. Someone else's servers are checked only on request, and that count is dated.
"""

from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import asdict, dataclass, replace
from itertools import chain
from typing import Any

from redislab.i18n import join_sentences, tr
from redislab.labs.core.lost_writes import LostWrite, MasterTerm, describe_losses
from redislab.labs.core.writer import Write
from redislab.labs.direct import DirectLab
from redislab.labs.internals import Internals
from redislab.labs.lab import Lab
from redislab.labs.proxy.base import ProxyLab
from redislab.views.core import write_results
from redislab.views.core.deletions import blame_deletion, last_deletion, typed_deletions
from redislab.views.core.prompt import owns_its_servers
from redislab.views.core.recording import TIME_DIGITS, Json
from redislab.views.core.write_results import STALL_SECONDS, AnyWrite, WriteResult

SETTLE_SECONDS = 2.0  # without a change, before a lab counts as settled
WRITES_IN_FLIGHT_MAX = 5  # in real time, so many may land while a frame's queries run

Explain = Callable[[Any, Sequence[Any]], Iterable[LostWrite]]
"""Returns a client's missing writes with their causes, without querying the lab's nodes."""


@dataclass(frozen=True)
class Placement:
    """Where the keys belong, at a moment when each has exactly one master.

    Attributes:
        keys: The number of keys on each master.
        master_of: Returns the name of a key's master.
        explain: Finds the causes of losses.
        detection_seconds: How long a failover may take to begin, after a link was cut.
        layout: Any value that changes when keys get another one of the same masters.
        terms: Returns the successive masters, if there is only one shard.
    """

    keys: Mapping[str, int]
    master_of: Callable[[str], str]
    explain: Explain
    detection_seconds: float = 0.0
    layout: object = None
    terms: Callable[[], Sequence[MasterTerm]] = tuple


class LostWrites:
    """The acknowledged writes that were missing when each client was last checked.

    Attributes:
        count: How many there are; None before the first check.
        checked_at: When a check arrived at that count, in seconds; None before the first.
        causes: The sentence of `describe_losses` about them.
    """

    def __init__(self) -> None:
        self.count: int | None = None
        self.checked_at: float | None = None
        self.causes = ""
        self._explained: dict[str, list[LostWrite]] = {}
        self._marks: dict[str, dict[str, tuple[float, str]]] = {}

    def of(self, writer: str) -> Mapping[str, tuple[float, str]]:
        """Return when each of a client's lost writes was first missed and why, by key."""
        return self._marks.get(writer, {})

    def record(
        self,
        writer: str,
        found: Iterable[LostWrite],
        lab: Lab,
        terms: Sequence[MasterTerm] = (),
        found_at: float | None = None,
    ) -> list[LostWrite]:
        """Replace a client's lost writes, and return them with the causes to show.

        A write keeps the cause that an earlier check found. The logs don't show what the reader
        deleted, so that comes from the lab's history; see `blame_deletion`, also for `terms`.
        """
        known = {(each.key, each.acknowledged): each for each in self._explained.get(writer, ())}
        deletions = typed_deletions(lab)
        lost: list[LostWrite] = []
        for each in found:
            earlier = known.get((each.key, each.acknowledged))
            if earlier and earlier.reason != "unexplained":
                lost.append(earlier)
            else:
                lost.append(blame_deletion(each, deletions, terms))
        self._explained[writer] = lost
        self.checked_at = round(lab.now if found_at is None else found_at, TIME_DIGITS)
        marks, first = self.of(writer), (self.checked_at, "")
        self._marks[writer] = {x.key: (marks.get(x.key, first)[0], x.reason) for x in lost}
        self.count = sum(map(len, self._explained.values()))
        self.causes = describe_losses(chain.from_iterable(self._explained.values()))
        return lost


@dataclass
class _Progress:
    """How far a client's writes have been read, so that a frame costs the same in a long run."""

    finished: int = 0  # all writes before this index have ended
    acknowledged: int = 0  # among those
    failed_at: float = float("-inf")


class WriteAudit:
    """Keeps the count of lost writes true, and gives each episode its verdict.

    Attributes:
        lost: What the last check found, whether it was automatic or requested.
        result: The result of the latest frame.
    """

    def __init__(self, lab: DirectLab[Any] | ProxyLab) -> None:
        self.lost = LostWrites()
        self.result = WriteResult()
        self._lab = lab
        self._progress: dict[str, _Progress] = defaultdict(_Progress)
        self._roles: object = None
        self._checked_after: object = None  # what had happened by the last automatic check
        self._surplus = 0  # the masters' keys beyond the acknowledged writes, at that check
        self._asked_at: float | None = None

    def record_request(
        self, writer: str, found: Iterable[LostWrite], terms: Sequence[MasterTerm] = ()
    ) -> list[LostWrite]:
        """Record a check that the reader asked for; see `LostWrites.record`."""
        self._asked_at, self._checked_after = self._lab.now, None
        return self.lost.record(writer, found, self._lab, terms)

    def restore(self, state: Mapping[str, Any]) -> None:
        """Continue from a frame. That of a stored recording may lack `result`."""
        self.result = WriteResult(**state.get("result", {}))
        last = state.get("client") or state
        if last.get("checked") is not None:
            self.lost.count, self.lost.checked_at = self.result.counted, last["checked"]

    def update(self, placement: Placement | None) -> dict[str, Json]:
        """Check the writes if that is due, and return what to add to a frame.

        Args:
            placement: None while a master is missing, or its role is in dispute.
        """
        writes = {each.name: writes_of(each) for each in self._lab.writers}
        if not any(writes.values()):
            return {}
        is_own = owns_its_servers(self._lab)
        events = self._lab.journal.events if is_own else []
        began = min(each[0].sent for each in writes.values() if each)
        event_at = events[-1].time if events and events[-1].time > began else 0.0
        # If a client overwrites its keys, a later write can hide a lost one.
        if is_own and all(has_numbered_keys(name, each) for name, each in writes.items()):
            self._advance(placement, writes, event_at)
        else:
            self.result = WriteResult(is_automatic=False)
        result = self.result
        if result.lost is None and self._asked_at is not None and self._asked_at > event_at:
            count = self.lost.count or 0
            text = write_results.requested_check(count, self.lost.causes)
            as_of = round(self._asked_at, TIME_DIGITS)
            result = replace(result, lost=count, as_of=as_of, text=text, tone="bad" * bool(count))
        return {"result": asdict(result)}

    def _advance(
        self, placement: Placement | None, writes: Mapping[str, Sequence[AnyWrite]], event_at: float
    ) -> None:
        """Bring the result up to date: begin an episode, count the losses, or give the verdict."""
        now, last = round(self._lab.now, TIME_DIGITS), self.result
        acknowledged = sum(self._read(name, each) for name, each in writes.items())
        failed_at = max(each.failed_at for each in self._progress.values())
        trouble = self._trouble(writes, failed_at)
        stable_since = self._stable_since(placement, now)
        changed_at = now if stable_since is None else max(stable_since, event_at)
        lost = None
        if placement and self._has_settled(placement, changed_at):
            lost = self._count(placement, writes, acknowledged, event_at)
        result = replace(last, lost=lost, as_of=None, stable_since=stable_since)
        if lost is not None:
            result = replace(result, counted=lost)
        has_news = max(changed_at, failed_at) > last.until or result.counted != last.counted
        if not last.is_open and (has_news or trouble):
            result = replace(result, is_open=True, since=last.until, lost_before=last.counted)
        if lost is None:
            result = replace(result, text="", tone="")
        elif trouble:
            loss = write_results.losses(lost, result.lost_before, self.lost.causes)
            result = replace(result, text=join_sentences([trouble, loss]), tone="")
        elif result.is_open:
            outage = write_results.outage_of(chain.from_iterable(writes.values()), result.since)
            text = write_results.verdict(outage, lost, result.lost_before, self.lost.causes)
            tone = "bad" if lost > result.lost_before else "" if lost else "good"
            result = replace(result, text=text, tone=tone, is_open=False, until=now)
        self.result = result

    def _read(self, writer: str, writes: Sequence[AnyWrite]) -> int:
        """Take note of a client's new writes, and return how many it has had acknowledged."""
        progress, later, is_past_pending = self._progress[writer], 0, False
        for write in writes[progress.finished :]:
            if write.ended is None:
                is_past_pending = True
            elif is_past_pending:
                later += not write.error
            else:
                progress.finished += 1
                progress.acknowledged += not write.error
            if write.error and write.ended is not None:
                progress.failed_at = max(progress.failed_at, write.ended)
        return progress.acknowledged + later

    def _trouble(self, writes: Mapping[str, Sequence[AnyWrite]], failed_at: float) -> str:
        """Return a sentence if the clients don't get their OK now; otherwise ""."""
        recently = self._lab.now - STALL_SECONDS
        for name in (each.name for each in self._lab.writers if each.is_running):
            finished = self._progress[name].finished
            if failed_at > recently or (finished and writes[name][finished - 1].error):
                return tr("Some of the latest writes failed.")
            if any(each.sent < recently for each in writes[name][finished : finished + 1]):
                return tr("A write is still waiting for its reply.")
        return ""

    def _stable_since(self, placement: Placement | None, now: float) -> float | None:
        before, self._roles = self._roles, placement and (tuple(placement.keys), placement.layout)
        if placement is None:
            return None
        is_same = self.result.stable_since is not None and before in {None, self._roles}
        return self.result.stable_since if is_same else now

    def _has_settled(self, placement: Placement, changed_at: float) -> bool:
        """Return whether any failover that the last change may cause would have begun by now."""
        if not self.result.is_open and changed_at <= self.result.until:
            return True
        is_evident = all(name in {"down", "pause"} for name, _ in self._lab.faults.active)
        wait = SETTLE_SECONDS + (0.0 if is_evident else placement.detection_seconds)
        return self._lab.now >= changed_at + wait

    def _count(
        self,
        placement: Placement,
        writes: Mapping[str, Sequence[AnyWrite]],
        acknowledged: int,
        event_at: float,
    ) -> int | None:
        """Return the number of lost writes; None if a master doesn't answer.

        They are looked up again only after a change, or if the masters' key counts don't add up.
        """
        lab = self._lab
        history = (self.result.stable_since, self._roles, event_at, last_deletion(lab))
        surplus = sum(placement.keys.values()) - acknowledged
        in_flight = 0 if lab.world == "sim" else WRITES_IN_FLIGHT_MAX
        if history == self._checked_after and 0 <= surplus - self._surplus <= in_flight:
            return self.lost.count
        missing = {}
        for name, sent in writes.items():
            if (found := self._missing(sent, placement)) is None:
                return None
            missing[name] = found
        # A fork finds the losses of its recording again.
        is_known = sum(map(len, missing.values())) == self.result.counted
        found_at = self.lost.checked_at if is_known else None
        for name, found in missing.items():
            lost = placement.explain(lab.writer_of(name), found) if found else ()
            self.lost.record(name, lost, lab, placement.terms() if found else (), found_at)
        self._checked_after, self._surplus, self._asked_at = history, surplus, None
        return self.lost.count

    def _missing(self, writes: Sequence[AnyWrite], placement: Placement) -> list[AnyWrite] | None:
        by_master: dict[str, list[AnyWrite]] = defaultdict(list)
        for write in writes:
            if write.ended is not None and not write.error:
                by_master[placement.master_of(write.key)].append(write)
        missing = []
        for master, expected in by_master.items():
            values = Internals(self._lab).observer.values(master, [each.key for each in expected])
            if values is None:
                return None
            missing += [x for x, value in zip(expected, values, strict=True) if _is_gone(x, value)]
        return sorted(missing, key=lambda write: write.sent)


def writes_of(writer: Any) -> Sequence[AnyWrite]:
    """Return a client's own list of writes. That of a `Load` is called `requests`."""
    writes: Sequence[AnyWrite] = writer.requests if hasattr(writer, "requests") else writer.writes
    return writes


def has_numbered_keys(writer: str, writes: Sequence[AnyWrite]) -> bool:
    """Return whether a client uses each key once."""
    return not writes or writes[0].key == f"{writer}:0"


def _is_gone(write: AnyWrite, value: str | None) -> bool:
    """Judge a value as the client's own `missing` does."""
    return value != str(write.number) if isinstance(write, Write) else value is None
