"""Notice what lets a search pass without testing what its author meant it to."""

from __future__ import annotations

import ast
import inspect
import re
import sysconfig
from collections.abc import Callable, Collection, Iterator
from itertools import islice
from textwrap import dedent
from typing import TYPE_CHECKING, Any
from weakref import WeakKeyDictionary

if TYPE_CHECKING:
    from redislab.deployment import Deployment
    from redislab.labs import Lab

_KEYS_MAX = 1000
_KEYS_SHOWN = 3
_CALL_DEPTH_MAX = 4
_ASSERTING_NAME = re.compile(r"assert|expect|fail|raise|valid|verify", re.IGNORECASE)
_LIBRARIES = tuple(sysconfig.get_path(name) for name in ("stdlib", "purelib", "platlib"))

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
        """Excuse the keys that `setup` or a wider fixture has just written again."""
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


class Verdicts:
    """What a check returned. None passes, for checks that assert, but it's also Redis's nil."""

    def __init__(self, check: Callable[..., object]) -> None:
        self._check = check
        self._first_none = ""
        self._has_value = False

    def add(self, order: str, verdict: object) -> None:
        """Record what the check returned after an order."""
        if verdict is not None:
            self._has_value = True
        else:
            self._first_none = self._first_none or order

    def mistakes(self) -> Iterator[str]:
        """Describe a None that was probably meant as a failure."""
        if self._first_none and (self._has_value or not _may_assert(self._check)):
            yield (
                f"The check returned None after the order {self._first_none}, which counts as"
                " passing. If that is a missing value, use `assert`, or return `bool(...)`."
            )


def _contents(deployment: Deployment) -> dict[bytes, int]:
    """Return a hash of each key's value, for the first keys of every database."""
    found: dict[bytes, int] = {}
    for master in deployment.faults.masters():
        with deployment.lab.roles.patient_client(master) as server:
            databases: Any = server.info("keyspace")
        for name in databases:
            with deployment.lab.roles.patient_client(master, int(name[2:])) as client:
                keys = list(islice(client.scan_iter(count=_KEYS_MAX), _KEYS_MAX))
                pipeline = client.pipeline(transaction=False)
                for key in keys:
                    pipeline.dump(key)
                found.update(zip(keys, map(hash, pipeline.execute()), strict=True))
    return found


def _may_assert(function: object, depth: int = _CALL_DEPTH_MAX) -> bool:
    """Return False only if a function, and the user's functions that it names, can't fail."""
    function = getattr(function, "func", function)  # a partial
    function = getattr(function, "__func__", function)  # a method
    if not inspect.isfunction(function) or not depth:
        return True
    code = function.__code__
    if any(_ASSERTING_NAME.search(name) for name in code.co_names):
        return True
    try:
        variables = inspect.getclosurevars(function)
        # A lambda has no statements, and its source is the whole line around it.
        source = "" if code.co_name == "<lambda>" else dedent(inspect.getsource(code))
        if any(isinstance(each, ast.Assert | ast.Raise) for each in ast.walk(ast.parse(source))):
            return True
    except OSError, SyntaxError, ValueError:
        return True
    values = [*variables.nonlocals.values(), *variables.globals.values()]
    members = [inspect.getattr_static(x, name, None) for x in values for name in code.co_names]
    return any(_may_assert(each, depth - 1) for each in (*values, *members) if _is_users(each))


def _is_users(value: object) -> bool:
    """Return whether a value is a function from outside the installed packages."""
    is_function = inspect.isfunction(value) or inspect.ismethod(value)
    code = getattr(value, "__code__", None) if is_function else None
    return code is not None and not code.co_filename.startswith(_LIBRARIES)
