"""Follow the references of a reader's functions, to find the rest of the reader's code.

The search is best effort. Code that it misses still runs on the lab's clock, unless it calls a
clock function that it stored earlier. A failure there is reported at the line that called it.
"""

import sys
import weakref
from collections import defaultdict, deque
from collections.abc import Iterable, Iterator
from contextlib import suppress
from contextvars import ContextVar
from functools import partial
from itertools import islice
from types import (
    CellType,
    CodeType,
    FunctionType,
    MappingProxyType,
    MemberDescriptorType,
    MethodType,
    ModuleType,
)
from typing import Any

from redislab.worlds.clock import Holder, holds_clock_function, holds_real_clock_function

_LIBRARIES = frozenset({"redis", "redislab", *sys.stdlib_module_names})
# Their objects lead to the event loop, to other threads, or to the whole program.
_INFRASTRUCTURE = frozenset(
    {"redis", "redislab", "asyncio", "_asyncio", "concurrent", "logging", "threading", "typing"}
)
_PLAIN_TYPES = frozenset({str, bytes, int, float, bool, type(None)})
_COLLECTIONS: tuple[Any, ...] = (tuple, set, frozenset, deque)
_DEFAULT_FACTORY = vars(defaultdict)["default_factory"]
# Bounds for data, such as a large local cache.
_ITEMS_MAX = 1000
_OBJECTS_MAX = 20_000


class ReaderCode:
    """Some functions, and all that they refer to outside redis-py and the standard library.

    Attributes:
        codes: The code objects of those functions.
        namespaces: The globals of the functions that were added, and of others outside any module.
        holders: The objects that have stored a clock function, as `clock=time.monotonic` does.
        unreplaceable: The kinds of container in which such a function can't be replaced.
    """

    def __init__(self) -> None:
        self.codes: set[CodeType] = set()
        self.namespaces: list[dict[str, Any]] = []
        self.holders: list[Holder] = []
        self.unreplaceable: set[type] = set()
        self._roots: dict[int, object] = {}

    def add(self, functions: Iterable[object]) -> None:
        """Add functions, and follow the current references of all that were ever added."""
        self._roots.update((id(each), each) for each in functions if each is not None)
        self.holders, self.unreplaceable = [], set()
        roots = self._roots.values()
        for root in roots:
            if (names := getattr(root, "__globals__", None)) is not None:
                self._note_namespace(names)
        pending = deque(roots)
        seen: dict[int, object] = {}  # it keeps the objects alive, so that no id is reused
        while pending and len(seen) < _OBJECTS_MAX:
            item = pending.popleft()
            if type(item) in _PLAIN_TYPES or id(item) in seen:
                continue
            seen[id(item)] = item
            # A library's decorator may wrap the reader's function.
            wrapped = vars(item).get("__wrapped__") if type(item) is FunctionType else None
            pending.append(wrapped)
            if (contents := self._contents(item)) is not None:
                pending += contents
            # A strategy from our own package has lines worth naming too, but a wrapper has none.
            elif (id(item) in self._roots and wrapped is None) or _package_of(
                item
            ) not in _LIBRARIES:
                pending += self._references(item)
            elif _is_standard_data(item):
                pending += self._attributes(item)  # a `threading.local`, a `UserDict` and the like

    def _contents(self, item: Any) -> list[object] | None:
        """Return what a standard container holds, or None for any other object."""
        kind = type(item)
        if kind is dict or kind is list or kind in _COLLECTIONS or kind is MappingProxyType:
            return self._items(item)
        if issubclass(kind, weakref.ref):
            return [item()]
        if kind is ContextVar:
            with suppress(LookupError):  # it has neither a value nor a default
                return [item.get()]
            return []
        if kind is CellType:
            with suppress(ValueError):  # the variable has no value yet
                return self._note_holder(item, [item.cell_contents])
            return []
        if kind is partial:
            return [*self._note_holder(item, [item.func, *item.args]), item.keywords]
        return None

    def _items(self, item: Any) -> list[object]:
        """Return the items of a built-in container, without calling the methods of a subclass."""
        kind = type(item)
        if issubclass(kind, dict):
            return self._note_holder(item, list(islice(dict.values(item), _ITEMS_MAX)))
        if issubclass(kind, list):
            return self._note_holder(item, list(islice(list.__iter__(item), _ITEMS_MAX)))
        if kind is MappingProxyType:
            return self._note_unreplaceable(item, list(islice(item.values(), _ITEMS_MAX)))
        for base in _COLLECTIONS:
            if issubclass(kind, base):
                return self._note_unreplaceable(item, list(islice(base.__iter__(item), _ITEMS_MAX)))
        return []

    def _attributes(self, item: object) -> list[object]:
        """Return what an instance holds."""
        found = [getattr(item, "__dict__", None), *self._slot_values(item), *self._items(item)]
        if issubclass(type(item), defaultdict):
            found += self._note_holder((item, _DEFAULT_FACTORY), [_DEFAULT_FACTORY.__get__(item)])
        return found

    def _references(self, item: object) -> list[object]:
        """Record a function's code, and return the objects through which more code may run."""
        if isinstance(item, MethodType):
            return [item.__func__, item.__self__]
        if isinstance(item, type):
            members = [getattr(each, "__func__", each) for each in vars(item).values()]
            return [*item.__bases__, *self._note_holder(item, members)]
        if isinstance(item, ModuleType):
            return [each for each in vars(item).values() if _package_of(each) == _package_of(item)]
        if not isinstance(item, FunctionType):
            return [type(item), *self._attributes(item)]
        module = sys.modules.get(item.__globals__.get("__name__", ""))
        if getattr(module, "__dict__", None) is not item.__globals__:  # as in a cell of the website
            self._note_namespace(item.__globals__)
        codes = list(nested_codes(item.__code__))
        self.codes.update(codes)
        names = dict.fromkeys(name for code in codes for name in code.co_names)
        return [
            *self._note_holder(item.__globals__, [item.__globals__.get(name) for name in names]),
            *self._note_holder(item, list(item.__defaults__ or ())),
            item.__kwdefaults__,
            item.__closure__,
        ]

    def _slot_values(self, item: object) -> list[object]:
        values: list[object] = []
        for owner in type(item).__mro__:
            for slot in vars(owner).values() if "__slots__" in vars(owner) else ():
                if type(slot) is MemberDescriptorType:
                    with suppress(AttributeError):  # the attribute has no value yet
                        values += self._note_holder((item, slot), [slot.__get__(item)])
        return values

    def _note_namespace(self, names: dict[str, Any]) -> None:
        if not any(names is each for each in self.namespaces):
            self.namespaces.append(names)

    def _note_holder(self, holder: Holder, values: list[object]) -> list[object]:
        if holds_clock_function(values):
            self.holders.append(holder)
        return values

    def _note_unreplaceable(self, container: object, values: list[object]) -> list[object]:
        if holds_real_clock_function(values):
            self.unreplaceable.add(type(container))
        return values


def _is_standard_data(item: object) -> bool:
    """Return whether an object of a library only holds the reader's values."""
    return not (
        callable(item) or isinstance(item, ModuleType) or _package_of(item) in _INFRASTRUCTURE
    )


def _package_of(item: object) -> str:
    """Return the top-level package that defines a module, class, function or instance."""
    if isinstance(item, ModuleType):
        module = item.__name__
    elif isinstance(item, FunctionType):  # `exec` may leave `__module__` empty
        module = item.__globals__.get("__name__") or "__main__"
    else:
        owner = item if callable(item) else type(item)
        module = getattr(owner, "__module__", None) or type(item).__module__
    return str(module).partition(".")[0]


def nested_codes(code: CodeType) -> Iterator[CodeType]:
    """Yield a code object, and those of the functions and classes that it defines."""
    yield code
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from nested_codes(constant)
