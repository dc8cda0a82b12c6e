"""Exercise sheet grading: notice state that application servers share outside Redis.

`with_own_state` copies a student's variables for each server, but the servers still run in one
process. Whatever the code of all of them can reach is shared, and so are the event loop, the
environment and the folder. A lock has to last across an `await`, so a comparison after each turn
of the loop finds one, even if it is cleaned up afterward.

Libraries keep caches of their own. So in modules and classes, only new attributes count, and those
that the student's code names. Objects that only a library's function returns are not seen.
"""

import os
import sys
from collections import deque
from collections.abc import Callable, Iterable, Iterator, Mapping, MutableSet, Sequence
from contextlib import suppress
from functools import partial
from logging import Logger
from pathlib import Path
from random import Random
from types import CodeType, FunctionType, MethodType, ModuleType
from typing import Any

_PLAIN_TYPES = frozenset({type(None), bool, int, float, str, bytes})
_CONTAINERS = (Mapping, MutableSet, list, tuple, frozenset, deque, bytearray)
_DEFINITIONS = (ModuleType, type, FunctionType)
# Their objects change by themselves when they are used as intended.
_SELF_CHANGING_TYPES = (Logger, Random)
_SELF_CHANGING_PACKAGES = frozenset({"redis", "redislab"})

# A name for the instructor, and a function whose result changes with the state.
_Probe = tuple[str, Callable[[], Any]]


class SharedState:
    """Watches what several servers can all reach.

    Args:
        servers: The student's functions on each server.
        loop: The event loop of all servers.
        classes: The classes of the objects that the functions are called with.
    """

    def __init__(
        self, servers: Sequence[Iterable[Any]], loop: object, classes: Iterable[type]
    ) -> None:
        self._servers = [list(each) for each in servers]
        self._loop = loop
        self._classes = [("a library's class", each) for each in (*classes, type(loop))]
        self._start()

    def change(self) -> str:
        """Return the name of something shared that has changed, or ""."""
        for (name, probe), before in zip(self._probes, self._before, strict=True):
            if probe() != before:
                return name
        if len(sys.modules) != self._module_count:  # the code may have imported another
            self._start()
        return ""

    def _start(self) -> None:
        first, *others = (_Reach(each, self._classes) for each in self._servers)
        self._probes: list[_Probe] = [
            ("the event loop", partial(_new_attributes, vars(self._loop), set(vars(self._loop)))),
            ("the environment", partial(dict, os.environ)),
            ("a file", partial(_files, Path.cwd())),
        ]
        for key, (name, value) in first.objects.items():
            if all(key in each.objects for each in others):
                self._probes += [(name, each) for each in _probes(value, first.names)]
        self._before = [probe() for _, probe in self._probes]
        self._module_count = len(sys.modules)


class _Reach:
    """What the functions of one server can get at.

    Attributes:
        names: The names and the strings in the student's code.
        objects: By id, each object and the name under which it was found.
    """

    def __init__(self, functions: list[Any], others: list[tuple[str, Any]]) -> None:
        self.names: set[str] = set()
        self.objects: dict[int, tuple[str, Any]] = {}
        known = -1
        while known != len(self.names):  # a helper's names may lead further
            known, self.objects = len(self.names), {}
            modules = [(each, sys.modules[each]) for each in sorted(self.names & set(sys.modules))]
            pending = [*(("a function", each) for each in functions), *modules, *others]
            for name, value in pending:
                if type(value) not in _PLAIN_TYPES and id(value) not in self.objects:
                    self.objects[id(value)] = name, value
                    pending += self._parts(name, value)

    def _parts(self, name: str, value: Any) -> Iterator[tuple[str, Any]]:
        if isinstance(value, FunctionType) and _is_students(value):
            self.names.update(_names_in(value.__code__))
            yield from _named(value.__globals__, self.names).items()
            for variable, cell in zip(
                value.__code__.co_freevars, value.__closure__ or (), strict=True
            ):
                with suppress(ValueError):  # the variable has no value yet
                    yield variable, cell.cell_contents
            yield from ((name, each) for each in (value.__defaults__, value.__kwdefaults__))
        elif isinstance(value, MethodType):
            yield from ((name, each) for each in (value.__func__, value.__self__))
        elif isinstance(value, staticmethod | classmethod):
            yield name, value.__func__
        elif isinstance(value, property):
            yield name, value.fget
        elif isinstance(value, partial):
            yield from ((name, each) for each in (value.func, value.args, value.keywords))
        elif isinstance(value, type):
            yield from ((each.__name__, each) for each in value.__bases__)
        elif isinstance(value, _CONTAINERS) and value is not sys.modules:
            yield from ((name, each) for each in _items(value))
        if _is_students(type(value)):
            yield name, type(value)
        attributes = _attributes(value)
        followed = attributes if _is_transparent(value) else _named(attributes, self.names)
        yield from ((f"{name}.{key}", each) for key, each in list(followed.items()))


def _probes(value: Any, names: set[str]) -> Iterator[Callable[[], Any]]:
    """Yield functions that describe an object, without the objects inside it."""
    if isinstance(value, _CONTAINERS):
        if not isinstance(value, tuple | frozenset) and value is not sys.modules:
            yield lambda: _identities(_items(value))
    elif type(value).__module__ == "_thread":
        yield partial(repr, value)  # which says whether a lock is held
    attributes = _attributes(value)
    if attributes is not _NO_ATTRIBUTES:
        yield partial(_new_attributes, attributes, set(attributes))
        watched = list(attributes if _is_transparent(value) else _named(attributes, names))
        if watched:
            yield lambda: _identities(map(attributes.get, watched))


_NO_ATTRIBUTES: Mapping[str, Any] = {}


def _attributes(value: Any) -> Mapping[str, Any]:
    attributes = getattr(value, "__dict__", None)
    return attributes if isinstance(attributes, Mapping) else _NO_ATTRIBUTES


def _is_students(definition: Any) -> bool:
    if isinstance(definition, FunctionType):
        return bool(definition.__globals__.get("__name__") == "__main__")
    return bool(definition.__module__ == "__main__")


def _is_transparent(value: Any) -> bool:
    """Whether all attributes of an object count, and not only those that the student names."""
    if isinstance(value, _DEFINITIONS):
        return not isinstance(value, ModuleType) and _is_students(value)
    package = str(type(value).__module__).partition(".")[0]
    return not isinstance(value, _SELF_CHANGING_TYPES) and package not in _SELF_CHANGING_PACKAGES


def _names_in(code: CodeType) -> Iterator[str]:
    yield from code.co_names
    for constant in code.co_consts:
        if isinstance(constant, str):
            yield constant
        elif isinstance(constant, CodeType):
            yield from _names_in(constant)


def _named(attributes: Mapping[str, Any], names: set[str]) -> dict[str, Any]:
    return {name: attributes[name] for name in sorted(names) if name in attributes}


def _items(container: Any) -> list[Any]:
    return [*container, *container.values()] if isinstance(container, Mapping) else [*container]


def _identities(values: Iterable[Any]) -> list[Any]:
    return [each if type(each) in _PLAIN_TYPES else id(each) for each in values]


def _new_attributes(attributes: Mapping[str, Any], known: set[str]) -> list[str]:
    """Return the added attributes, apart from Python's own and from what was imported lazily."""
    if len(attributes) == len(known):
        return []
    return [
        name
        for name in attributes.keys() - known
        if not str(name).endswith("__") and not isinstance(attributes[name], _DEFINITIONS)
    ]


def _files(folder: Path) -> list[tuple[Path, int, int]]:
    found = ((each, each.lstat()) for each in folder.rglob("*"))
    return sorted((path, status.st_size, status.st_mtime_ns) for path, status in found)
