"""The check of a repair: the service is back, it survives the drills, and the data is there."""

from __future__ import annotations

from collections.abc import Mapping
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
LOSS_TOLERATED = 10
"""A loss of this many orders, a few seconds' worth, is a cost rather than a failure."""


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
        changes = [f"note  {each}" for each in self.changes]
        return "\n".join([self.outcome.capitalize(), *results, *costs, *changes])


def judge(game: Game, written_off: frozenset[str], safeguards: Mapping[str, Safeguards]) -> Verdict:
    """Put a system whose alert has cleared through the incident's drills.

    Args:
        game: The game.
        written_off: The records that no server had when the player was paged.
        safeguards: Those of each server before the failure.
    """
    # What a drill loses of the orders placed during it is not the player's doing.
    owed = [key for key in game.shop.records.copy() if key not in written_off]
    results = [Result("The service is back.", True)]
    try:
        costs = [*game.incident.costs(game), *lost_safeguards(game, safeguards)]
    except (redis.RedisError, HostError) as error:
        return Verdict(FAILED, (*results, Result("The nodes can be inspected.", False, str(error))))
    audit, lost = _audit(game, owed, "The orders are there.")
    results.append(audit)
    drills = game.incident.moves("drill") if audit.passed else []
    for move in drills:
        results.append(_run_drill(game, move))
        if not results[-1].passed:
            break
        # After each drill, so that a loss follows the one that caused it.
        audit, lost = _audit(game, owed, "The orders have survived the drills.")
        if not audit.passed or move is drills[-1]:
            results.append(audit)
            break
    if not results[-1].passed:
        return Verdict(FAILED, tuple(results), tuple(costs))
    if lost:
        costs = [*costs, f"{lost} of the orders that could have been saved are lost."]
    return Verdict(AT_A_COST if costs else RESOLVED, tuple(results), tuple(costs))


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


def _audit(game: Game, owed: list[str], title: str) -> tuple[Result, int]:
    """Return whether the shop can read its records, and how many it can't."""
    try:
        missing = game.shop.missing(owed)
    except (redis.RedisError, OSError) as error:
        return Result(title, False, f"They can't be read: {error}"), len(owed)
    detail = f"The shop finds {len(owed) - len(missing):,} of {len(owed):,}."
    if missing:
        detail += f" For example, {missing[0]} is missing, changed or about to expire."
    return Result(title, len(missing) <= LOSS_TOLERATED, detail), len(missing)
