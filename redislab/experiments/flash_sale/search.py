"""A depth-first search through the interleavings of a scenario's requests."""

import asyncio
from dataclasses import replace
from typing import Any, NamedTuple

from redis.asyncio.retry import Retry
from redis.backoff import NoBackoff

from redislab.experiments.flash_sale.actor import Actor, Function
from redislab.experiments.flash_sale.runs import Run, Scenario, Search
from redislab.i18n import tr
from redislab.i18n.names import unknown_name
from redislab.labs.core.arguments import WorldName
from redislab.labs.lab import Lab
from redislab.labs.single import SingleLab

FAULTS = ("crash", "lost reply")
RUNS_MAX = 1000
STEPS_MAX = 200
RUN_SECONDS_MAX = 30.0


def explore(
    function: Function,
    scenario: Scenario,
    world: WorldName = "sim",
    *,
    fault: str = "",
    retries: int = 1,
    seed: int = 0,
    runs_max: int | None = None,
) -> Search:
    """Run a scenario's requests in every order in which their commands can reach one server.

    That includes every order of the commands that one request sends concurrently.
    The search ends early after `runs_max` runs, or at a run that doesn't finish.

    Args:
        function: An async function of a redis-py client and a request's arguments.
        scenario: The requests, the data and the rule.
        world: Where the server runs.
        fault: Adds the runs that have this fault once, at any point. "crash" ends a request
            between two commands. "lost reply" breaks the connection after Redis ran a command.
        retries: How often redis-py resends a command after a connection error.
        seed: The lab's seed.
        runs_max: The most runs to try. None means `RUNS_MAX`.

    Raises:
        ValueError: There is no such fault.
    """
    if fault and fault not in FAULTS:
        raise ValueError(unknown_name("fault", fault, FAULTS))
    with SingleLab(world, seed=seed) as lab:
        stage = Stage(lab, function, scenario, retries=retries)
        runs: list[Run] = []
        choices: list[int] = []
        while len(runs) < (RUNS_MAX if runs_max is None else runs_max):
            run = Run()
            runs.append(run)
            widths = lab.run(stage.play(run, choices, fault))
            if run.problem:
                break
            run.problem = scenario.judge(run)
            choices += [0] * (len(widths) - len(choices))
            untried = [at for at, width in enumerate(widths) if choices[at] + 1 < width]
            if not untried:
                return Search(tuple(runs), is_complete=True)
            choices = [*choices[: untried[-1]], choices[untried[-1]] + 1]
        return Search(tuple(runs), is_complete=False)


class _Move(NamedTuple):
    """An actor, which of its ready steps it takes, and the fault that hits it."""

    actor: Actor
    step: int = 0
    fault: str = ""


class Stage:
    """A scenario's actors on one server of a lab. The arguments are those of `explore`."""

    def __init__(
        self, lab: Lab, function: Function, scenario: Scenario, node: Any = None, retries: int = 1
    ) -> None:
        self._function, self._scenario = function, scenario
        self._admin: Any = lab.async_client(node, decode_responses=True)
        options: dict[str, Any] = {"decode_responses": True, "retry": Retry(NoBackoff(), retries)}
        self._actors = [
            Actor(name, lab.async_client(node, **options)) for name in scenario.requests
        ]

    async def play(self, run: Run, choices: list[int], fault: str) -> list[int]:
        """Reset the data, and record a run on it. See `resume`."""
        await self.reset()
        return await self.resume(run, choices, fault)

    async def reset(self) -> None:
        """Replace the server's data with the scenario's."""
        pipeline = self._admin.pipeline(transaction=False).flushall()
        for command in self._scenario.setup:
            pipeline.execute_command(*command.split())
        await pipeline.execute()

    async def resume(self, run: Run, choices: list[int], fault: str) -> list[int]:
        """Add the actors' requests to a run, and set its problem if they don't finish.

        Args:
            run: Gets the steps and the outcome.
            choices: The index of the move to make at each step; the first move after their end.
            fault: The fault that may happen once, or "".

        Returns:
            The number of possible moves at each step.
        """
        widths: list[int] = []
        is_finished = False
        deadline = asyncio.timeout(RUN_SECONDS_MAX)
        try:
            async with deadline:
                for actor in self._actors:
                    await actor.start(run, self._function, self._scenario.requests[actor.name])
                while (moves := self._moves(run, fault)) and len(widths) < STEPS_MAX:
                    choice = choices[len(widths)] if len(widths) < len(choices) else 0
                    widths.append(len(moves))
                    # Code that draws random numbers may have fewer moves than it had before.
                    move = moves[min(choice, len(moves) - 1)]
                    fault = "" if move.fault else fault
                    await self._step(run, move)
                is_finished = not moves
        except TimeoutError:
            if not deadline.expired():
                raise
        finally:
            if not is_finished:
                for actor in self._actors:
                    await actor.stop()
        if not is_finished:
            run.problem = tr(
                "The requests didn't finish within {commands} commands and {seconds:g} s.",
                commands=STEPS_MAX,
                seconds=RUN_SECONDS_MAX,
            )
        await self._read_data(run)
        return widths

    def _moves(self, run: Run, fault: str) -> list[_Move]:
        scenario, begun = self._scenario, {step.actor for step in run.steps}
        moves, faulty = [], []
        for actor in self._next_actors(run):
            if actor.name in (scenario.first, *scenario.rivals) or scenario.lockstep:
                moves.append(_Move(actor))
                continue
            moves += [_Move(actor, index) for index in range(actor.ready_steps)]
            if fault == "lost reply":
                faulty += [_Move(actor, index, fault) for index in range(actor.ready_steps)]
            elif fault and actor.name in begun:
                faulty.append(_Move(actor, fault=fault))
        return moves + faulty

    def _next_actors(self, run: Run) -> list[Actor]:
        """Return the actors that may take the next step."""
        scenario = self._scenario
        waiting = {each.name: each for each in self._actors if each.ready_steps}
        if scenario.first in waiting:
            return [waiting[scenario.first]]
        if scenario.lockstep:
            latest = {step.actor: at for at, step in enumerate(run.steps)}
            return sorted(waiting.values(), key=lambda each: latest.get(each.name, -1))[:1]
        for name in [name for name in scenario.rivals if name in waiting][1:]:
            del waiting[name]
        if len(waiting) > 1 and run.steps and (last := run.steps[-1].actor) in waiting:
            if run.steps[-1:] == run.steps[-2:-1]:
                del waiting[last]  # an actor that polls has to let another one move
            elif last in scenario.rivals:
                return [waiting[last]]
        return list(waiting.values())

    async def _step(self, run: Run, move: _Move) -> None:
        first = len(run.steps)
        await move.actor.advance(move.fault, move.step)
        if key := self._scenario.shown_key:
            shown = f"{key}: {await self._admin.get(key)}"
            run.steps[first:] = [replace(each, shown=shown) for each in run.steps[first:]]

    async def _read_data(self, run: Run) -> None:
        keys = sorted(await self._admin.keys())
        pipeline = self._admin.pipeline(transaction=False)
        for key in keys:
            pipeline.ttl(key).get(key).lrange(key, 0, -1).hgetall(key)
        replies = await pipeline.execute(raise_on_error=False)
        run.ttls = dict(zip(keys, replies[::4], strict=True))
        values = zip(keys * 3, replies[1::4] + replies[2::4] + replies[3::4], strict=True)
        run.data = {key: value for key, value in values if isinstance(value, str | list | dict)}
