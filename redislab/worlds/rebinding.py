"""Copy functions of redis-py so that they see other globals, such as another module `time`.

A copy affects only the client that calls it. Replacing the globals themselves would change every
client in the process, and two labs could not have a clock and a random source each.
"""

from __future__ import annotations

from types import FunctionType
from typing import Any


def with_globals(function: Any, **names: object) -> Any:
    """Return a copy of a function in which some global names have other values."""
    namespace = function.__globals__ | names
    copy = FunctionType(
        function.__code__, namespace, None, function.__defaults__, function.__closure__
    )
    copy.__kwdefaults__ = function.__kwdefaults__
    return copy


def methods_with_globals(base: type, **names: object) -> dict[str, Any]:
    """Return `with_globals` copies of those methods of a class that use any of the names."""
    return {
        name: with_globals(method, **names)
        for name, method in vars(base).items()
        if isinstance(method, FunctionType) and names.keys() & method.__code__.co_names
    }


def subclass_with_globals(base: type, **names: object) -> Any:
    """Return a subclass whose methods see other values for the given global names."""
    return type(base.__name__, (base,), {"__slots__": (), **methods_with_globals(base, **names)})
