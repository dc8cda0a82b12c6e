"""The check of a repair: the service is back, it survives the drills, and the data is there."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING

import redis

from redislab.incidents.hosts import HostError
from redislab.incidents.incident import DrillError, Move
from redislab.incidents.safeguards import Safeguards, lost_safeguards

if TYPE_CHECKING:
    from redislab.incidents.game import Game

RESOLVED, AT_A_COST, FAILED = "resolved", "resolved at a cost", "failed"
GAVE_UP, OUT_OF_TIME = "gave up", "out of time"
RECOVERY_SECONDS = 90
"""How long the system may take to get over a drill by itself."""
CHANGES_NOTE = "The check can't know every harm, so it lists your changes without judging them."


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
        results = [
            f"{'pass' if each.passed else 'FAIL'}  {each.title} {each.detail}".rstrip()
            for each in self.results
        ]
        costs = [f"cost  {each}" for each in self.costs]
        notes = [CHANGES_NOTE, *self.changes] if self.changes else []
        changes = [f"note  {each}" for each in notes]
        return "\n".join([self.outcome.capitalize(), *results, *costs, *changes])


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
    results = [Result("The service is back.", True)]
    try:
        costs = [*game.incident.costs(game), *lost_safeguards(game, safeguards)]
    except (redis.RedisError, HostError) as error:
        return Verdict(FAILED, (*results, Result("The nodes can be inspected.", False, str(error))))
    run_ids = {name: game.info(name).get("run_id") for name in pending}
    audit, losses = _audit(game, owed, is_after_drill=False)
    results.append(audit)
    drills = game.incident.moves("drill") if audit.passed else []
    for move in drills:
        results.append(_run_drill(game, move))
        if not results[-1].passed:
            break
        # After each drill, so that a loss follows the one that caused it.
        audit, losses = _audit(game, owed, is_after_drill=True)
        if not audit.passed or move is drills[-1]:
            results.append(audit)
            break
    if not results[-1].passed:
        return Verdict(FAILED, tuple(results), tuple(costs))
    for name, untested in pending.items():
        if not _has_restarted(game, name, run_ids[name]):
            costs += untested
    costs += losses
    return Verdict(AT_A_COST if costs else RESOLVED, tuple(results), tuple(costs))


def _has_restarted(game: Game, name: str, run_id: str | None) -> bool:
    """Return whether a server or an application has read its file since the check began."""
    if service := game.hosts.services.get(name):
        return service.settings == service.file
    return bool(game.info(name).get("run_id", run_id) != run_id)


def _run_drill(game: Game, move: Move) -> Result:
    game.drill = move.text
    game.note(f"Drill: {move.text}")
    try:
        move.play(game)
    except DrillError as error:
        return Result(move.text, False, str(error))
    except (redis.RedisError, HostError) as error:
        return Result(move.text, False, f"That failed: {error}")
    if game.wait_until_quiet(RECOVERY_SECONDS):
        return Result(move.text, True)
    symptoms = " ".join(game.symptoms) or "The alert keeps coming back."
    return Result(move.text, False, f"{RECOVERY_SECONDS} seconds later: {symptoms}")


def _audit(game: Game, owed: list[str], *, is_after_drill: bool) -> tuple[Result, list[str]]:
    """Return whether the shop has enough of its records, and a cost for each kind of loss."""
    title = "The orders have survived the drills." if is_after_drill else "The orders are there."
    try:
        lost, expiring = game.shop.audit(owed)
    except (redis.RedisError, OSError) as error:
        return Result(title, False, f"They can't be read: {error}"), []
    has_passed = len(lost) + len(expiring) <= game.incident.losses_tolerated
    details, costs = [f"The shop finds {len(owed) - len(lost):,} of {len(owed):,}."], []
    if lost:
        details.append(f"For example, {lost[0]} is missing or changed.")
        costs.append(
            "1 order that could have been saved is lost."
            if len(lost) == 1
            else f"{len(lost):,} orders that could have been saved are lost."
        )
    if expiring:
        costs.append(
            f"1 order, {expiring[0]}, is set to expire, so it will be lost."
            if len(expiring) == 1
            else f"{len(expiring):,} orders, such as {expiring[0]}, are set to expire, so they"
            " will be lost."
        )
        if not has_passed:
            details.append(costs[-1])
    if lost and has_passed:
        title = (
            "Almost all orders have survived the drills."
            if is_after_drill
            else "Almost all orders are there."
        )
    return Result(title, has_passed, " ".join(details)), costs
