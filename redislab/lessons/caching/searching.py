"""Run a reader's function through the search for interleavings, on behalf of a checker."""

from collections.abc import Callable, Coroutine
from typing import Any

from redislab.experiments.flash_sale import Scenario, explore
from redislab.views import require

Function = Callable[..., Coroutine[Any, Any, Any]]

# An answer with many commands has thousands of interleavings, which is too slow for a browser.
# Scenarios with rivals have far fewer, so those are searched to the end.
_RUNS_MAX = 100


def require_correct_runs(function: Function, scenario: Scenario, fault: str = "") -> int:
    """End the check with the shortest run that goes wrong, or return the number of runs."""
    search = explore(
        function, scenario, fault=fault, runs_max=None if scenario.rivals else _RUNS_MAX
    )
    if failure := search.failure:
        require(False, failure.story)
    return len(search.runs)


async def dispatch(cache: Any, function: Function, *arguments: object) -> Any:
    """Call a request's first argument, so that each actor can have a function of its own."""
    return await function(cache, *arguments)
