"""Find out whether a thread holds a simulation or one of its clients, and so may use it later."""

import sys
import weakref
from collections import deque
from collections.abc import Iterable
from contextlib import suppress
from functools import partial
from itertools import islice
from threading import Thread
from types import CellType, FunctionType, MemberDescriptorType, MethodType, ModuleType
from typing import Any

# The search is breadth-first, and a thread's own client is only a few references away.
_OBJECTS_MAX = 2000
_ITEMS_MAX = 100  # of one container
# Their objects lead to everything in the process.
_SKIPPED_PACKAGES = frozenset({"_pytest", "pluggy", "logging", "IPython", "ipykernel"})


def holds(thread: Thread, loop: object) -> bool:
    """Return whether a thread's function, arguments or attributes lead to a simulation's loop."""
    queue = deque([*_attributes(thread), getattr(type(thread), "run", None)])
    seen: dict[int, object] = {}  # keeps each object alive, so that its id isn't reused
    while queue and len(seen) < _OBJECTS_MAX:
        value = queue.popleft()
        if value is loop:
            return True
        if id(value) not in seen and type(value) not in (str, bytes, int, float):
            seen[id(value)] = value
            # A cell or a slot may be empty, and the thread may be changing a container.
            with suppress(AttributeError, RuntimeError, ValueError):
                queue.extend(_references(value))
    return False


def _references(value: Any) -> Iterable[object]:
    kind = type(value)  # not isinstance, which would make a lazy proxy load its target
    if kind is FunctionType:
        return _used_by(value)
    if kind is MethodType:
        return value.__self__, value.__func__
    if kind is CellType:
        return [value.cell_contents]
    if kind is partial:
        return value.func, value.args, value.keywords
    if issubclass(kind, weakref.ref):
        return [value()]
    if issubclass(kind, type):  # a pool's connection class leads to its simulation
        return [vars(base).get("sim_driver") for base in value.__mro__]
    if issubclass(kind, dict):
        return islice(dict.values(value), _ITEMS_MAX)
    if kind in (list, tuple, set, frozenset, deque):
        return islice(value, _ITEMS_MAX)
    is_skipped = issubclass(kind, ModuleType | Thread) or _package_of(kind) in _SKIPPED_PACKAGES
    return () if is_skipped else _attributes(value)


def _used_by(function: FunctionType) -> list[object]:
    """Return a function's free variables, default arguments and globals."""
    if (package := _package_of(function)) == "redis" or package in sys.stdlib_module_names:
        return []
    used = map(function.__globals__.get, function.__code__.co_names)
    return [function.__closure__, function.__defaults__, *used]


def _attributes(value: object) -> list[object]:
    found: list[object] = []
    with suppress(AttributeError):
        found += object.__getattribute__(value, "__dict__").values()
    for base in type(value).__mro__:
        for slot in vars(base).values() if "__slots__" in vars(base) else ():
            if type(slot) is MemberDescriptorType:
                with suppress(AttributeError):
                    found.append(slot.__get__(value))
    return found


def _package_of(defined: type | FunctionType) -> str:
    return str(defined.__module__).partition(".")[0]
