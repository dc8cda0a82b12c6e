"""Make something happen between two commands of a reader's blocking redis-py code."""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any
from unittest.mock import patch

import redis


@contextmanager
def from_command(
    client: redis.Redis, first: int, action: Callable[[int], object]
) -> Iterator[list[int]]:
    """Call `action(0)` before the command with the index `first`, `action(1)` before the next, etc.

    A pipeline counts as one command. The block gets the list of the numbers passed so far.
    """
    passed: list[int] = []
    sent = 0
    make_pipeline = client.pipeline

    def preceded(send: Callable[..., Any]) -> Callable[..., Any]:
        def call(*args: Any, **kwargs: Any) -> Any:
            nonlocal sent
            sent += 1
            if sent > first:
                passed.append(len(passed))
                action(passed[-1])
            return send(*args, **kwargs)

        return call

    def pipeline(*args: Any, **kwargs: Any) -> Any:
        made: Any = make_pipeline(*args, **kwargs)
        made.execute = preceded(made.execute)
        made.immediate_execute_command = preceded(made.immediate_execute_command)
        return made

    with (
        patch.object(client, "execute_command", preceded(client.execute_command)),
        patch.object(client, "pipeline", pipeline),
    ):
        yield passed
