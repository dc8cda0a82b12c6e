"""The check of a repair: the service is back, it survives the drills, and the data is there."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from typing import TYPE_CHECKING

import redis

from redislab.i18n import join_sentences, tr, tr_noop, trc, trn
from redislab.i18n.spacing import columns
from redislab.incidents.hosts import HostError
from redislab.incidents.incident import DrillError, Move
from redislab.incidents.replicas import count_unreplicated
from redislab.incidents.safeguards import Safeguards, lost_safeguards

if TYPE_CHECKING:
    from redislab.incidents.game import Game

RESOLVED, AT_A_COST, FAILED = "resolved", "resolved at a cost", "failed"
GAVE_UP, OUT_OF_TIME = "gave up", "out of time"
RECOVERY_SECONDS = 90
"""How long the system may take to get over a drill by itself."""
CLOSED_SECONDS_MAX = 60
"""How long a repair may keep the shop stopped without a cost."""
CHANGES_NOTE = tr_noop(
    "The check can't know every harm, so it lists changed settings and files without judging them."
)
# For a count that finds all orders, enough of them, and too few.
_TITLES = (
    tr_noop("The orders are there."),
    tr_noop("Almost all orders are there."),
    tr_noop("The orders must be there."),
)
_TITLES_AFTER_DRILLS = (
    tr_noop("The orders have survived the drills."),
    tr_noop("Almost all orders have survived the drills."),
    tr_noop("The orders must survive the drills."),
)


@dataclass(frozen=True)
class Result:
    """One part of the check.

    Attributes:
        title: What was tested.
        passed: Whether the system passed.
        detail: What was observed.
    """

    title: str
    passed: bool
    detail: str = ""


@dataclass(frozen=True)
class Verdict:
    """How a game ended.

    Attributes:
        outcome: "resolved", "resolved at a cost", "failed", "gave up" or "out of time".
        results: The parts of the check, up to the first that failed.
        costs: What the repair has given up.
        changes: The settings that differ from before the failure, and the deleted files. The check
            may not know what they cost.
    """

    outcome: str
    results: tuple[Result, ...] = ()
    costs: tuple[str, ...] = ()
    changes: tuple[str, ...] = ()

    @property
    def is_won(self) -> bool:
        """Whether the incident is resolved, with or without a cost."""
        return self.outcome in {RESOLVED, AT_A_COST}

    def __str__(self) -> str:
        outcomes = {
            RESOLVED: trc("verdict", "Resolved"),
            AT_A_COST: trc("verdict", "Resolved at a cost"),
            FAILED: trc("verdict", "Failed"),
            GAVE_UP: trc("verdict", "Gave up"),
            OUT_OF_TIME: trc("verdict", "Out of time"),
        }
        marks = {True: trc("verdict", "pass"), False: trc("verdict", "FAIL")}
        notes = [tr(CHANGES_NOTE), *self.changes] if self.changes else []
        rows = [
            *((marks[x.passed], join_sentences([x.title, x.detail])) for x in self.results),
            *((trc("verdict", "cost"), each) for each in self.costs),
            *((trc("verdict", "note"), each) for each in notes),
        ]
        width = max((columns(mark) for mark, _ in rows), default=0)
        lines = [f"{mark}{' ' * (width - columns(mark))}  {text}".rstrip() for mark, text in rows]
        return "\n".join([outcomes[self.outcome], *lines])


def judge(
    game: Game,
    written_off: frozenset[str],
    safeguards: Mapping[str, Safeguards],
    pending: Mapping[str, Sequence[str]],
) -> Verdict:
    """Put a system whose alert has cleared through the incident's drills.

    Args:
        game: The game.
        written_off: The records that no server had when the player was paged.
        safeguards: Those of each node before the failure.
        pending: The costs of each server and application that count unless a drill restarts it.
    """
    # What a drill loses of the orders placed during it is not the player's doing.
    owed = [key for key in game.shop.records.copy() if key not in written_off]
    results = [Result(tr("The service is back."), True)]
    try:
        costs = [*game.incident.costs(game), *lost_safeguards(game, safeguards)]
    except (redis.RedisError, HostError) as error:
        return Verdict(
            FAILED, (*results, Result(tr("The nodes can be inspected."), False, str(error)))
        )
    run_ids = {name: game.info(name).get("run_id") for name in pending}
    drills = game.incident.moves("drill")
    drilled, losses = run_drills(drills, partial(_run_drill, game), partial(_audit, game, owed))
    results += drilled
    if not results[-1].passed:
        return Verdict(FAILED, tuple(results), tuple(costs))
    for name, untested in pending.items():
        if not _has_restarted(game, name, run_ids[name]):
            costs += untested
    costs += [*losses, *_side_effects(game, owed)]
    return Verdict(AT_A_COST if costs else RESOLVED, tuple(results), tuple(costs))


def run_drills(
    drills: Sequence[Move],
    play: Callable[[Move], Result],
    audit: Callable[[bool], tuple[Result, list[str]]],
) -> tuple[list[Result], list[str]]:
    """Return the results up to the first failure, and the costs that the latest audit found.

    Args:
        drills: The drills, in order.
        play: Runs one drill.
        audit: Counts the orders, as `count_orders` does. It is told whether a drill has run.
    """
    count, losses = audit(False)
    results = [count]
    for move in drills if count.passed else ():
        results.append(play(move))
        if not results[-1].passed:
            break
        # After each drill, so that a loss follows the one that caused it.
        count, losses = audit(True)
        if not count.passed or move is drills[-1]:
            results.append(count)
            break
    return results, losses


def count_orders(
    owed: int, lost: Sequence[str], expiring: Sequence[str], tolerated: int, *, is_after_drill: bool
) -> tuple[Result, list[str]]:
    """Return whether the shop has enough of its records, and a cost for each kind of loss."""
    complete, almost, required = map(tr, _TITLES_AFTER_DRILLS if is_after_drill else _TITLES)
    has_passed = len(lost) + len(expiring) <= tolerated
    found = owed - len(lost)
    details, costs = [tr("The shop finds {found:,} of {owed:,}.", found=found, owed=owed)], []
    if lost:
        details.append(tr("For example, {key} is missing or changed.", key=lost[0]))
        costs.append(
            trn(
                "{count:,} order that could have been saved is lost.",
                "{count:,} orders that could have been saved are lost.",
                len(lost),
            )
        )
    if expiring:
        costs.append(
            trn(
                "{count:,} order, {key}, is set to expire, so it will be lost.",
                "{count:,} orders, such as {key}, are set to expire, so they will be lost.",
                len(expiring),
                key=expiring[0],
            )
        )
        if not has_passed:
            details.append(costs[-1])
    title = (almost if lost else complete) if has_passed else required
    return Result(title, has_passed, join_sentences(details)), costs


def _side_effects(game: Game, owed: list[str]) -> list[str]:
    """Return a cost for each harm that neither the alert nor the count of the orders shows."""
    costs = [
        trn(
            "{node} reports that it's in sync, but it lacks {count:,} order of its master.",
            "{node} reports that it's in sync, but it lacks {count:,} orders of its master.",
            count,
            node=node,
        )
        for node, count in count_unreplicated(game, owed).items()
    ]
    if game.closed_seconds > CLOSED_SECONDS_MAX:
        costs.append(
            tr("You kept the shop stopped for {seconds:,} seconds.", seconds=game.closed_seconds)
        )
    if damaged := game.shop.count_damaged_pages():
        costs.append(
            trn(
                "{count} cached product page is damaged, so its customers get an error.",
                "{count} cached product pages are damaged, so their customers get an error.",
                damaged,
            )
        )
    return costs


def _has_restarted(game: Game, name: str, run_id: str | None) -> bool:
    """Return whether a server or an application has read its file since the check began."""
    if service := game.hosts.services.get(name):
        return service.settings == service.file
    return bool(game.info(name).get("run_id", run_id) != run_id)


def _run_drill(game: Game, move: Move) -> Result:
    game.drill = move.text
    game.note(tr("Drill: {drill}", drill=move.text))
    try:
        move.play(game)
    except DrillError as error:
        return Result(move.text, False, str(error))
    except (redis.RedisError, HostError) as error:
        return Result(move.text, False, tr("That failed: {error}", error=error))
    if game.wait_until_quiet(RECOVERY_SECONDS):
        return Result(move.text, True)
    symptoms = join_sentences(game.symptoms) or tr("The alert keeps coming back.")
    detail = tr("{seconds} seconds later: {alert}", seconds=RECOVERY_SECONDS, alert=symptoms)
    return Result(move.text, False, detail)


def _audit(game: Game, owed: list[str], is_after_drill: bool) -> tuple[Result, list[str]]:
    try:
        lost, expiring = game.shop.audit(owed)
    except (redis.RedisError, OSError) as error:
        *_, required = _TITLES_AFTER_DRILLS if is_after_drill else _TITLES
        return Result(tr(required), False, tr("They can't be read: {error}", error=error)), []
    tolerated = game.incident.losses_tolerated
    return count_orders(len(owed), lost, expiring, tolerated, is_after_drill=is_after_drill)
