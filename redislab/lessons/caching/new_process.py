"""Call a reader's function as a new Python process would, where none can be started.

A new process has another `hash()` for strings, and remembers nothing. A value that the reader's
cell has already drawn at random stays the same; `_restarts` draws it again.
"""

import builtins
import inspect
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from functools import partial
from types import CellType, CodeType, FunctionType, MethodType
from typing import Any

_LEAVES = (str, bytes, int, float)


@contextmanager
def new_process(function: Callable[..., object], salt: int) -> Iterator[None]:
    """Give the function's cell another `hash`, and afterward forget what it has memorized."""
    names = _globals_of(function)
    with ExitStack() as undo:
        for item in _reachable(function, names):
            if isinstance(item, dict | list | set):
                undo.callback(_restore, item, item.copy())
            elif hasattr(item, "cache_clear"):
                undo.callback(item.cache_clear)
        if "hash" not in names:
            names["hash"] = partial(_salted_hash, salt)
            undo.callback(names.pop, "hash")
        yield


def _globals_of(function: Any) -> dict[str, Any]:
    function = inspect.unwrap(function.func if isinstance(function, partial) else function)
    candidates = (function, type(function).__call__)
    return next((each.__globals__ for each in candidates if hasattr(each, "__globals__")), {})


def _salted_hash(salt: int, value: object) -> int:
    if isinstance(value, tuple):
        return builtins.hash(tuple(_salted_hash(salt, each) for each in value))
    return builtins.hash(value if isinstance(value, int | float) else (salt, value))


def _restore(container: Any, contents: Any) -> None:
    container.clear()
    (container.extend if isinstance(container, list) else container.update)(contents)


def _reachable(root: object, names: dict[str, Any]) -> list[Any]:
    """Return the objects that a function can reach without passing through a library."""
    found: dict[int, object] = {}
    pending = [root]
    while pending:
        item = pending.pop()
        if not isinstance(item, _LEAVES) and id(item) not in found:
            found[id(item)] = item
            pending += _references(item, names)
    return list(found.values())


def _references(item: Any, names: dict[str, Any]) -> list[object]:
    if isinstance(item, dict):
        return list(item.values())
    if isinstance(item, list | tuple):
        return list(item)
    if isinstance(item, CellType):
        return [item.cell_contents] if item != CellType() else []
    if isinstance(item, MethodType):
        return [item.__self__, item.__func__]
    if isinstance(item, partial):
        return [item.func, item.args, item.keywords]
    if isinstance(item, FunctionType) and item.__globals__ is names:
        used = [names.get(name) for name in _names_in(item.__code__)]
        return [*used, item.__closure__, item.__defaults__, item.__kwdefaults__, vars(item)]
    if hasattr(item, "__wrapped__"):
        return [item.__wrapped__]
    if getattr(item, "__module__", "") != names.get("__name__"):
        return []
    if isinstance(item, type):
        return [value for name, value in vars(item).items() if name != "__annotations__"]
    return [type(item), getattr(item, "__dict__", None)]


def _names_in(code: CodeType) -> Iterator[str]:
    yield from code.co_names
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _names_in(constant)
