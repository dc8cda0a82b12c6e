"""Chaos testing: minimize a failing fault schedule by removing the actions it does not need.

This is Zeller's delta debugging (https://www.debuggingbook.org/html/DeltaDebugger.html): remove
halves, then quarters, and so on down to single actions. The result is short, but not always
minimal. A fault whose repair was removed lasts until the end of the schedule, which is intended.
"""

from collections.abc import Callable
from dataclasses import replace
from itertools import batched

from redislab.chaos.schedule import Schedule

# The default limit on the runs spent on shrinking one schedule.
RUNS_MAX = 200


def shrink(
    schedule: Schedule, fails: Callable[[Schedule], bool], runs_max: int = RUNS_MAX
) -> Schedule:
    """Return a subset of a failing schedule that also fails.

    Args:
        schedule: A failing schedule.
        fails: Runs a schedule and returns whether it fails.
        runs_max: The maximum number of runs for removing actions.
    """
    kept_indexes = list(range(len(schedule.actions)))
    parts = 2
    runs = 0
    while len(kept_indexes) > 1 and runs < runs_max:
        size = -(-len(kept_indexes) // parts)
        pieces = list(batched(kept_indexes, size, strict=False))
        for piece in pieces:
            rest = [place for place in kept_indexes if place not in piece]
            runs += 1
            if fails(schedule.keep(rest)):
                kept_indexes, parts = rest, max(2, parts - 1)
                break
            if runs >= runs_max:
                break
        else:
            if size == 1:
                break
            parts = min(len(kept_indexes), 2 * parts)
    return _trim_tail(schedule.keep(kept_indexes), fails)


def _trim_tail(schedule: Schedule, fails: Callable[[Schedule], bool]) -> Schedule:
    """End the schedule shortly after its last action, if it then still fails."""
    last = max((action.at for action in schedule.actions), default=0.0)
    shorter = replace(schedule, seconds=min(schedule.seconds, last + 1.0))
    return shorter if fails(shorter) else schedule
