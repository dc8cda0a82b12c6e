"""Notice that a command of `lab.cli` will get no reply in the simulated world, and say why."""

from __future__ import annotations

import asyncio
import re
from collections.abc import Callable, Coroutine, Iterable, Sequence
from typing import TYPE_CHECKING, Any, cast

from redislab.labs.prompt.line import CliError, parse_line
from redislab.worlds.base import CLIENT
from redislab.worlds.sim.loop import DeadlockError
from redislab.worlds.sim.waits import user_code_can_run

if TYPE_CHECKING:
    from redislab.labs.lab import Lab
    from redislab.worlds.sim.world import SimWorld

# Enough virtual time for what the nodes do by themselves, such as a resync that WAIT waits for.
PATIENCE_SECONDS = 120.0
_TIMEOUT_POSITIONS = {
    **dict.fromkeys((b"BLPOP", b"BRPOP", b"BRPOPLPUSH", b"BLMOVE", b"BZPOPMIN", b"BZPOPMAX"), -1),
    b"WAIT": -1,
    b"BLMPOP": 1,
    b"BZMPOP": 1,
}
_ZERO = re.compile(rb"[+-]?0*\.?0+\.?")


def reply_or_explain(
    lab: Lab, node: str, line: str, reply: Callable[[], Coroutine[Any, Any, str]]
) -> str:
    """Run a simulated lab until a line has its reply; raise DeadlockError if none will come."""
    world = cast("SimWorld", lab.backend)
    if not (cause := silence_cause(world, line, node, lab.cuts)):
        return lab.run(reply())
    try:
        return lab.run(reply_or_give_up(world, reply()))
    except DeadlockError:
        raise DeadlockError(cause) from None


def silence_cause(world: SimWorld, line: str, node: str, cuts: Iterable[tuple[str, str]]) -> str:
    """Return why a line may wait forever for its reply; "" if no such reason is known.

    Args:
        world: The lab's world.
        line: The line for redis-cli.
        node: The name of the node that it goes to, unless it has `-h` or `-p`.
        cuts: The lab's cuts, as (from, to).
    """
    try:
        parsed = parse_line(line)
    except CliError:
        return ""
    words = [word.upper() for word in parsed.command]
    if not words:
        return ""
    name = words[0].decode(errors="replace")
    if parsed.host is None and parsed.port is None:
        if world.state(node) == "paused":
            return f"{node} is frozen, so it never answers {name}. Resume it first."
        if any({*pair} == {CLIENT, node} for pair in cuts):
            return f"the client is cut off from {node}, so {name} gets no reply. Heal it first."
    if words in ([b"CLIENT", b"REPLY", b"OFF"], [b"CLIENT", b"REPLY", b"SKIP"]):
        return f"CLIENT REPLY {words[2].decode()} tells the server not to reply."
    if _ZERO.fullmatch(_timeout_of(words)):
        awaited = "enough replicas acknowledge" if name == "WAIT" else "there is something to read"
        return (
            f"{name} with a timeout of 0 blocks until {awaited}, and nothing in this lab makes that"
            " happen. Give it a timeout, or schedule what it waits for with `lab.after`."
        )
    return ""


async def reply_or_give_up(world: SimWorld, reply: Coroutine[Any, Any, str]) -> str:
    """Await a reply for as long as user code could still cause it.

    The loop's own limit is a virtual day, which takes minutes to simulate.

    Raises:
        DeadlockError: No reply has come, and no user code is left to run.
    """
    task = asyncio.ensure_future(reply)
    try:
        while not (await asyncio.wait([task], timeout=PATIENCE_SECONDS))[0]:
            if not user_code_can_run(world.loop):
                raise DeadlockError("no reply")
        return task.result()
    finally:
        task.cancel()


def _timeout_of(words: Sequence[bytes]) -> bytes:
    """Return the timeout argument of a blocking command in upper case; b"" if it has none."""
    if words[0] in {b"XREAD", b"XREADGROUP"} and b"BLOCK" in words[:-1]:
        return words[words.index(b"BLOCK") + 1]
    position = _TIMEOUT_POSITIONS.get(words[0])
    return words[position] if position and len(words) > 1 else b""
