"""Copy the state of a student's code, so that one process can stand for several.

`copy.deepcopy` won't do, because it shares functions and classes, and both can hold state. Modules,
and most classes and objects of libraries, exist once in a process and so remain shared.
"""

import asyncio
import builtins
from abc import ABCMeta
from collections import deque
from collections.abc import Callable
from contextlib import suppress
from functools import lru_cache
from types import CellType, FunctionType, ModuleType
from typing import Any

from redislab.caching.references import nested_codes

# The library modules whose objects are plain containers or locks.
_COPIED_MODULES = frozenset(
    {"builtins", "array", "collections", "functools", "itertools", "types"}
    | {"asyncio.locks", "asyncio.queues"}
)
_IMMUTABLE_TYPES = frozenset({type(None), bool, int, float, str, bytes})
_HEAP_TYPE_FLAG = 1 << 9  # set for classes that a `class` statement has made


def with_own_state(function: Any) -> Any:
    """Return a function with a copy of the state that it can reach, as another process would have.

    Otherwise a global table of locks would span the servers, and outlive its event loop.
    """
    if not isinstance(function, FunctionType):
        return function
    copier = StateCopier(function.__globals__)
    for name, value in list(function.__globals__.items()):
        if not name.startswith("__") or not name.endswith("__"):
            copier.names[name] = copier.copy(value)
    return copier.copy(function)


class StateCopier:
    """Copies values. Those that were the same object stay the same object."""

    def __init__(self, original: dict[str, Any]) -> None:
        self.names = {**original, "__name__": "__main__"}  # which marks it as the student's code
        self._original = original
        self._module = original.get("__name__", "builtins")
        # Each original is kept, so that its id is not reused.
        self._copies: dict[int, tuple[Any, Any]] = {id(original): (original, self.names)}
        self._used_names: list[str] = []  # by the functions that have been copied

    def copy_with_globals(self, value: Any) -> Any:
        """Copy a value, and only those globals that its code names, because a notebook has many."""
        made = self.copy(value)
        self._used_names += [name for name, each in self._original.items() if each is value]
        while self._used_names:
            if (name := self._used_names.pop()) in self._original and not name.startswith("__"):
                self.names[name] = self.copy(self._original[name])
        return made

    def watch(self) -> Callable[[], bool]:
        """Return a function that says whether the copies have changed since, or include a lock."""
        copies = [made for value, made in self._copies.values() if made is not value]
        if any(isinstance(each, asyncio.Lock | asyncio.Semaphore) for each in copies):
            return lambda: True
        before = _contents(copies)  # it keeps the objects alive, so that no id is reused
        return lambda: list(map(id, before)) != list(map(id, _contents(copies)))

    def copy(self, value: Any) -> Any:
        """Return the copy of a value, or the value itself if it can't be copied."""
        if type(value) in _IMMUTABLE_TYPES or isinstance(value, ModuleType):
            return value
        if id(value) in self._copies:
            return self._copies[id(value)][1]
        try:
            return self._keep(value, self._make(value))
        except Exception:  # such as an open file, which the answer may not even use
            return self._keep(value, value)

    def _keep(self, value: Any, made: Any) -> Any:
        self._copies[id(value)] = value, made
        return made

    def _is_students(self, kind: type) -> bool:
        return (
            type(kind) in (type, ABCMeta)
            and kind.__module__ == self._module
            and bool(kind.__flags__ & _HEAP_TYPE_FLAG)
            and getattr(builtins, kind.__name__, None) is not kind
        )

    def _make(self, value: Any) -> Any:
        kind = type(value)
        if isinstance(value, type):
            return self._class(value) if self._is_students(value) else value
        if kind is FunctionType:
            is_own = value.__globals__ is self._original or hasattr(value, "__wrapped__")
            return self._function(value) if is_own else value
        if kind is CellType:
            cell = self._keep(value, CellType())
            with suppress(ValueError):  # the variable has no value yet
                cell.cell_contents = self.copy(value.cell_contents)
            return cell
        if kind is tuple:
            return tuple(map(self.copy, value))
        if kind in (staticmethod, classmethod):
            return kind(self.copy(value.__func__))
        if kind is property:
            return property(*map(self.copy, (value.fget, value.fset, value.fdel)))
        if kind.__module__ == "functools" and hasattr(value, "cache_parameters"):
            return lru_cache(**value.cache_parameters())(self.copy(value.__wrapped__))
        if kind.__module__ in _COPIED_MODULES or self._is_students(kind):
            return self._instance(value)
        return value

    def _function(self, value: FunctionType) -> Any:
        names = self.names if value.__globals__ is self._original else value.__globals__
        cells = value.__closure__ and tuple(map(self.copy, value.__closure__))
        if id(value) in self._copies:  # its closure refers to it
            return self._copies[id(value)][1]
        made = self._keep(value, FunctionType(value.__code__, names, value.__name__, None, cells))
        if names is self.names:
            self._used_names += [
                name for code in nested_codes(value.__code__) for name in code.co_names
            ]
        made.__defaults__ = self.copy(value.__defaults__)
        made.__kwdefaults__ = self.copy(value.__kwdefaults__)
        vars(made).update(self.copy(vars(value)))
        return made

    def _class(self, value: type) -> Any:
        fixed = ("__module__", "__slots__", "__orig_bases__")
        body = {name: vars(value)[name] for name in fixed if name in vars(value)}
        metaclass: Any = type(value)
        made = self._keep(value, metaclass(value.__name__, self.copy(value.__bases__), body))
        for name, member in vars(value).items():
            if name not in vars(made):  # which has its own slots, `__dict__` and so on
                # A dataclass recognizes its fields by the identity of their markers.
                setattr(made, name, member if name == "__dataclass_fields__" else self.copy(member))
        return made

    def _instance(self, value: Any) -> Any:
        """Rebuild an object by the protocol of `pickle`."""
        recipe = value.__reduce_ex__(4)
        if isinstance(recipe, str):
            return value
        build, arguments, state, items, pairs = (*recipe, None, None, None)[:5]
        made = self._keep(value, self.copy(build)(*self.copy(arguments)))
        state = self.copy(state)
        if state is not None and hasattr(made, "__setstate__"):
            made.__setstate__(state)
        elif state is not None:
            attributes, slots = state if isinstance(state, tuple) else (state, {})
            for name, member in {**(attributes or {}), **slots}.items():
                object.__setattr__(made, name, member)
        for item in items or ():
            made.append(self.copy(item))
        for key, item in pairs or ():
            made[self.copy(key)] = self.copy(item)
        return made


def _contents(holders: list[Any]) -> list[object]:
    """Return what some containers, closure variables, functions, classes and instances hold."""
    found: list[object] = []
    for holder in holders:
        found += getattr(holder, "__dict__", {}).values()
        if hasattr(holder, "cache_parameters"):
            found.append(holder.cache_info().currsize > 0)
        elif isinstance(holder, CellType):
            with suppress(ValueError):  # the variable has no value yet
                found.append(holder.cell_contents)
        elif isinstance(holder, dict):
            # A warning, as about a forgotten `await`, makes Python add this to the globals.
            keys = [key for key in holder if key != "__warningregistry__"]
            found += [*keys, *(holder[key] for key in keys)]
        elif isinstance(holder, list | set | deque):
            found += holder
    return found
