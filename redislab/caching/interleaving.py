"""The interleaving behind a stale read: the steps of the requests involved, in order."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable
from dataclasses import dataclass
from typing import TYPE_CHECKING

from redislab.caching.requests import DATABASE, Request, StaleRead, Step
from redislab.caching.wording import actor_label, padded, problem_text
from redislab.i18n import tr
from redislab.i18n.spacing import columns

if TYPE_CHECKING:
    from redislab.views.diagrams.sequence import SequenceView

STEPS_MAX = 12
"""The most steps shown for one request. Of a longer one, the first and the last are shown."""

_WORD_LENGTH_MAX = 20
_ROLES = {"get": "reader", "update": "writer"}


@dataclass(frozen=True, slots=True)
class Call:
    """One line of an interleaving.

    Attributes:
        time: The lab time at which the call took effect.
        actor: Who made the call, such as "reader 1". `actor_label` translates it.
        target: "cache", "database" or the name of another client; "" for a remark on the actor.
        text: The command and its reply.
        is_stale: Whether it is the remark that a read returns a stale value.
        is_on_replica: Whether it is a query that the database's replica answered.
    """

    time: float
    actor: str
    target: str
    text: str
    is_stale: bool = False
    is_on_replica: bool = False


@dataclass(frozen=True, repr=False)
class Interleaving:
    """The calls that led to a stale read. It prints as a table, and `draw` makes a diagram of it.

    Attributes:
        stale: The stale read.
        calls: The calls in the order in which they took effect.
    """

    stale: StaleRead
    calls: tuple[Call, ...]

    @property
    def summary(self) -> str:
        """One sentence that says what was wrong with the read."""
        read, missed, age = self.stale.read, self.stale.missed, _duration_text(self.stale.age)
        if read.version is None:
            return tr(
                "A read returned {value!r}, {age} after the update that cached it failed.",
                value=read.value,
                age=age,
            )
        values = {"value": read.value, "age": age, "newer": missed.value}
        if missed.failure:
            return tr(
                "A read returned {value!r}, {age} after an update wrote {newer!r} and failed.",
                **values,
            )
        return tr(
            "A read returned {value!r}, {age} after an update had finished writing {newer!r}.",
            **values,
        )

    def draw(self) -> SequenceView:
        """Return a sequence diagram, for a notebook."""
        from redislab.views.diagrams.sequence import SequenceView

        return SequenceView(self)

    def __repr__(self) -> str:
        start = self.calls[0].time
        width = max(columns(actor_label(call.actor)) for call in self.calls)
        lines = [
            f"{call.time - start:7.3f} s  {padded(actor_label(call.actor), width)}  {call.text}"
            for call in self.calls
        ]
        return "\n".join([*lines, self.summary])


def explain(stale: StaleRead, requests: Iterable[Request]) -> Interleaving:
    """Return the interleaving behind a stale read.

    It shows the read, the update that the read missed, and the request that most recently had the
    old value and sent the cache a command: usually the one that cached it.

        explain(report.stale_reads[0], app.requests)

    Args:
        stale: One of a report's `stale_reads`.
        requests: The requests to look for the cause in.

    Raises:
        TypeError: `stale` is not a `StaleRead`.
    """
    given: object = stale
    if not isinstance(given, StaleRead):
        raise TypeError(f"expected one of a report's `stale_reads`, not {given!r:.80}")
    source = _find_source(stale.read, requests)
    return interleave(stale, [stale.missed, stale.read, *([source] if source else [])])


def interleave(stale: StaleRead, requests: Iterable[Request]) -> Interleaving:
    """Return the interleaving of exactly these requests, up to the end of a stale read."""
    end = stale.read.ended or 0.0
    counts: Counter[str] = Counter()
    calls = []
    for request in sorted(set(requests), key=lambda each: each.number):
        counts[request.kind] += 1
        actor = f"{_ROLES[request.kind]} {counts[request.kind]}"
        calls += [call for call in calls_of(request, actor) if call.time <= end]
        if request is stale.read:
            remark = tr("returns {value}, which is stale", value=_word(request.value))
            calls.append(Call(end, actor, "", remark, is_stale=True))
    return Interleaving(stale, tuple(sorted(calls, key=lambda call: call.time)))


def calls_of(request: Request, actor: str) -> list[Call]:
    """Return the calls that a request has made, and its failure, if any."""
    calls = []
    for step in request.steps:
        if step.started is not None:
            # A write takes effect when it ends, and a read sees the row as it was at its start.
            is_write = step.target == DATABASE and step.arguments[0] == "write"
            time = step.ended if is_write and step.ended is not None else step.started
            text = step_text(step)
            calls.append(Call(time, actor, step.target, text, is_on_replica=step.is_on_replica))
    if len(calls) > STEPS_MAX:
        half = STEPS_MAX // 2
        remark = tr("makes {count:,} more calls", count=len(calls) - 2 * half)
        calls[half:-half] = [Call(calls[half].time, actor, "", remark)]
    if request.failure is not None and request.ended is not None:
        calls.append(Call(request.ended, actor, "", problem_text(request.failure.problem)))
    return calls


def command_text(step: Step) -> str:
    """Return a step's command, short enough for a diagram."""
    name, *arguments = step.arguments
    if step.target == DATABASE:
        text = " ".join([f"db.{name}", *map(_word, arguments)])
        return tr("{query} (replica)", query=text) if step.is_on_replica else text
    if name == "PIPELINE":
        return "; ".join(" ".join(map(_word, each)) for each in arguments)
    if name in ("EVAL", "EVALSHA"):
        arguments = ["...", *arguments[2:]]  # without the script and its number of keys
    return " ".join(map(_word, [name, *arguments]))


def step_text(step: Step) -> str:
    """Return a step's command and its outcome."""
    if step.error or step.ended is None:
        reply = tr("no reply") if step.error in ("", "CancelledError") else step.error
    elif step.target == DATABASE:
        reply = "OK" if step.arguments[0] == "write" else _word(step.result[0])
    else:
        reply = "OK" if step.result is True else _word(step.result)
    return f"{command_text(step)} -> {reply}"


def _duration_text(seconds: float) -> str:
    """Return a duration in milliseconds or seconds."""
    return f"{seconds * 1000:.3g} ms" if seconds < 0.9995 else f"{seconds:,.3f} s"


def _word(value: object) -> str:
    text = value.decode(errors="replace") if isinstance(value, bytes) else str(value)
    text = "nil" if value is None else " ".join(text.split())
    return text if len(text) <= _WORD_LENGTH_MAX else f"{text[: _WORD_LENGTH_MAX - 3]}..."


def _find_source(read: Request, requests: Iterable[Request]) -> Request | None:
    """Return the request that probably cached the value of a read, or None."""
    if not read.is_hit:
        return None
    candidates = [
        (step.started, request)
        for request in requests
        if request.key == read.key and not request.is_hit
        for step in _steps_with_value(request, read.value)
        # A refused SET NX or script returns nil or 0.
        if step.started is not None and step.started <= (read.ended or 0.0) and step.result
    ]
    return max(candidates, key=lambda each: each[0])[1] if candidates else None


def _steps_with_value(request: Request, value: object) -> list[Step]:
    """Return the cache commands that a request sent while it had a value in hand.

    The commands' arguments are no guide, because the application may encode the value.
    """
    has_value = request.kind == "update" and request.value == value
    steps = []
    for step in request.steps:
        if step.target == DATABASE:
            has_value = step.result is not None and step.result[0] == value
        elif has_value and step.arguments[0] not in ("DEL", "UNLINK", "GET"):
            steps.append(step)
    return steps
