"""Notice what lets a search pass without testing what its author meant it to."""

from __future__ import annotations

import ast
import inspect
from collections.abc import Callable, Collection, Iterator
from contextlib import contextmanager
from itertools import islice
from textwrap import dedent
from typing import TYPE_CHECKING, Any
from weakref import WeakKeyDictionary

from redislab.worlds.real.endpoint import Command, Endpoint, Interceptor

if TYPE_CHECKING:
    from redislab.deployment import Deployment
    from redislab.labs import Lab

_KEYS_MAX = 1000
_KEYS_SHOWN = 3

# What each lab held when its last search ended. A test didn't write that, so it may be erased.
_leftovers: WeakKeyDictionary[Lab, dict[bytes, int]] = WeakKeyDictionary()


class EarlierData:
    """The keys that a test wrote before its search, which empties Redis for each order."""

    def __init__(self, deployment: Deployment) -> None:
        self._deployment = deployment
        left = _leftovers.get(deployment.lab, {})
        self._erased = {
            key for key, value in _contents(deployment).items() if left.get(key) != value
        }

    def note_setup(self) -> None:
        """Excuse the keys that `setup` has just written again."""
        if self._erased:
            self._erased -= _contents(self._deployment).keys()

    def mistakes(self, words: Collection[bytes]) -> Iterator[str]:
        """End the search, and describe the erased keys that are among the words of its commands."""
        _leftovers[self._deployment.lab] = _contents(self._deployment)
        if used := sorted(self._erased.intersection(words)):
            names = ", ".join(key.decode(errors="replace") for key in used[:_KEYS_SHOWN])
            yield (
                f"The actors use keys that were written before the search: {names}. Redis is"
                " emptied before each order, so write them in `setup`."
            )


class Verdicts(Interceptor):
    """What a check returned. None passes, for checks that assert, but it's also Redis's nil."""

    def __init__(self, check: Callable[..., object]) -> None:
        self._returns_a_value = _returns_a_value(check)
        self._first_none = ""
        self._has_value = self._has_passed_on_nil = self._is_reply_nil = False

    @contextmanager
    def watching(self, endpoint: Endpoint) -> Iterator[None]:
        """Look at the replies that one call of the check gets."""
        self._is_reply_nil = False
        with endpoint.intercepting(self):
            yield

    async def before_reply(self, command: Command) -> None:
        """Remember whether the latest reply is nil."""
        self._is_reply_nil = command.reply is not None and command.reply.is_null

    def add(self, order: str, verdict: object) -> None:
        """Record what the check returned after an order."""
        if verdict is not None:
            self._has_value = True
        else:
            self._first_none = self._first_none or order
            self._has_passed_on_nil |= self._returns_a_value and self._is_reply_nil

    def mistakes(self) -> Iterator[str]:
        """Describe a None that was probably meant as a failure."""
        if self._first_none and (self._has_value or self._has_passed_on_nil):
            yield (
                f"The check returned None after the order {self._first_none}, which counts as"
                " passing. If that is a missing value, use `assert`, or return `bool(...)`."
            )


def _contents(deployment: Deployment) -> dict[bytes, int]:
    """Return a hash of each key's value, for the first keys of every database."""
    found: dict[bytes, int] = {}
    for master in deployment.faults.masters():
        with deployment.lab.client(master) as server:
            databases: Any = server.info("keyspace")
        for name in databases:
            with deployment.lab.client(master, db=int(name.removeprefix("db"))) as client:
                keys = list(islice(client.scan_iter(count=_KEYS_MAX), _KEYS_MAX))
                pipeline = client.pipeline(transaction=False)
                for key in keys:
                    pipeline.dump(key)
                found.update(zip(keys, map(hash, pipeline.execute()), strict=True))
    return found


def _returns_a_value(function: Callable[..., object]) -> bool:
    """Return whether a function returns an expression, other than a call such as `assertIsNone`."""
    code = getattr(getattr(function, "func", function), "__code__", None)
    if code is None or any("assert" in name for name in code.co_names):
        return False
    if code.co_name == "<lambda>":
        return True
    try:
        tree = ast.parse(dedent(inspect.getsource(code)))
    except (OSError, SyntaxError):
        return False
    return any(isinstance(each, ast.Return) and each.value for each in ast.walk(tree))
