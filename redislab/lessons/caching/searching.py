"""Run a reader's function through the search for interleavings, on behalf of a checker."""

from collections.abc import Callable, Coroutine
from typing import Any

from redislab.experiments.flash_sale import Run, Scenario, explore
from redislab.i18n import join_sentences, tr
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
        require(False, explain(failure))
    return len(search.runs)


def explain(failure: Run) -> str:
    """Return the feedback for a run that went wrong."""
    if failure.steps:
        return failure.story
    hint = tr(
        "A request was stuck before its first command. Does it wait for an asyncio lock? Each "
        "request stands for another process, so they can only coordinate through Redis."
    )
    return join_sentences([failure.problem, hint])


async def dispatch(cache: Any, function: Function, *arguments: object) -> Any:
    """Call a request's first argument, so that each actor can have a function of its own."""
    return await function(cache, *arguments)
