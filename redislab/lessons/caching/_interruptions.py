"""Interrupt a request at each of its steps, and again on every new path that this sends it down.

`redislab.caching.schedules` takes its stalls from requests that run alone. That never reaches the
code that handles a conflict, such as a retry or a fallback. This search watches what a request does
after an interruption, and interrupts those steps too. A stall holds back only its own step, so
steps that run concurrently, as with `asyncio.gather`, change their order.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import count, groupby

from redislab.caching import Application, Arrival, Request
from redislab.caching.interleaving import Call
from redislab.caching.plans import row_key
from redislab.caching.wording import actor_label
from redislab.i18n import tr, trc

ROWS_MAX = 2000
"""The number of rows that the application needs. Each schedule has its own."""

_PATHS_MAX = 8  # that are interrupted in one round
_STEPS_MAX = 6  # of a path, after its last interruption
_STAGGER_SECONDS = 0.01  # between two schedules, so that they can share connections


@dataclass(frozen=True)
class Interruption:
    """A stall, and the requests that arrive meanwhile, with times counted from its start."""

    seconds: float
    rivals: tuple[Arrival, ...]


@dataclass(frozen=True)
class Schedule:
    """The requests for one row. The search chooses their key.

    Attributes:
        victim: The request that is interrupted.
        rivals: The other requests, none of which arrives at the same time as the victim.
        resumes_at: When the victim's last stall ends.
    """

    victim: Arrival
    rivals: tuple[Arrival, ...] = ()
    resumes_at: float = 0.0


def interrupted_runs(
    app: Application,
    starts: Sequence[Schedule],
    rounds: Iterable[Sequence[Interruption]],
    witnesses: Sequence[float] = (),
) -> Iterator[list[Request]]:
    """Yield the requests of each schedule after it has run, those with the fewest stalls first.

    Args:
        app: The application, with `ROWS_MAX` unused rows and a database that never queues.
        starts: The schedules without any interruption.
        rounds: The kinds of a request's first interruption, of its second, and so on.
        witnesses: The seconds after the last stall at which the row is read.
    """
    keys = map(row_key, count(1))
    known: set[object] = set()
    schedules = list(starts)
    for interruptions in (*rounds, ()):
        new_paths = []
        for schedule, requests in _play(app, schedules, keys, witnesses):
            yield requests
            victim = requests[sum(each.at < schedule.victim.at for each in schedule.rivals)]
            has_later_steps = len(victim.steps) > len(schedule.victim.pauses)
            if has_later_steps and (path := _path_of(victim)) not in known:
                known.add(path)
                new_paths.append((schedule, victim))
        schedules = [
            longer
            for schedule, victim in new_paths[:_PATHS_MAX]
            for longer in _interrupt(schedule, victim, interruptions)
        ]


def story(calls: Iterable[Call]) -> str:
    """Return calls as one sentence, for an exercise's feedback."""
    steps = (tr("{actor}: {step}", actor=actor_label(each.actor), step=each.text) for each in calls)
    return tr("The run: {steps}", steps=trc("clause separator", "; ").join(steps))


def _play(
    app: Application, schedules: list[Schedule], keys: Iterator[str], witnesses: Sequence[float]
) -> Iterator[tuple[Schedule, list[Request]]]:
    """Run schedules side by side, and yield each with its requests in the order of arrival."""
    rows = {next(keys): schedule for schedule in schedules}
    plan = [
        replace(arrival, at=arrival.at + index * _STAGGER_SECONDS, key=key)
        for index, (key, schedule) in enumerate(rows.items())
        for arrival in (
            schedule.victim,
            *schedule.rivals,
            *(
                Arrival(max(schedule.resumes_at, schedule.victim.at) + delay, "get", key)
                for delay in witnesses
            ),
        )
    ]
    requests = sorted(app.play(plan).requests, key=lambda each: each.number)
    for key, schedule in rows.items():
        yield schedule, [each for each in requests if each.key == key]


def _path_of(request: Request) -> tuple[object, ...]:
    """Return what identifies a way through the code. The number of polls doesn't count."""
    steps = ((step.arguments[0], bool(step.result), step.error) for step in request.steps)
    return request.kind, *(step for step, _ in groupby(steps))


def _interrupt(
    schedule: Schedule, victim: Request, interruptions: Sequence[Interruption]
) -> Iterator[Schedule]:
    """Yield the schedules that have one more interruption, after those that the victim had."""
    pauses = schedule.victim.pauses
    for skipped, step in enumerate(victim.steps[len(pauses) :][:_STEPS_MAX]):
        if step.started is None:
            continue
        start = schedule.victim.at + step.started - victim.started
        for each in interruptions:
            yield Schedule(
                replace(schedule.victim, pauses=(*pauses, *[0.0] * skipped, each.seconds)),
                (*schedule.rivals, *(replace(rival, at=start + rival.at) for rival in each.rivals)),
                start + each.seconds,
            )
