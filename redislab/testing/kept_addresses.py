"""Find a module that was imported while a test had changed a variable, and kept that address."""

import re
import sys
from collections.abc import Collection, Iterator
from contextlib import suppress
from types import ModuleType

_DEPTH = 3  # as in Django's CACHES["default"]["LOCATION"]


def module_specs() -> dict[str, object]:
    """Return what tells, for each module, whether it has been imported again."""
    modules = list(sys.modules.items())
    return {name: vars(each).get("__spec__") for name, each in modules if type(each) is ModuleType}


def keeper(before: dict[str, object], urls: Collection[str], ports: Collection[int]) -> str:
    """Return a newer module's variable that has one of these URLs, or a client for another port."""
    for module, spec in module_specs().items():
        if before.get(module) is spec or module.partition(".")[0] in sys.stdlib_module_names:
            continue
        for name, value in _members(sys.modules[module]).items():
            for each in () if name.startswith("__") else _within(value, _DEPTH):
                if type(each) is str and each in urls:
                    return f"{module}.{name}"
                is_client = type(each).__module__.startswith(("redis.", "valkey."))
                port = re.search(r"\bport=(\d+)", repr(each)) if is_client else None
                if port and int(port[1]) not in ports:
                    return f"{module}.{name}"
    return ""


def _within(value: object, depth: int) -> Iterator[object]:
    yield value
    if depth and not issubclass(type(value), ModuleType) and not callable(value):
        members = value if type(value) is dict else _members(value)
        for each in list(members.values()):
            yield from _within(each, depth - 1)


def _members(value: object) -> dict[str, object]:
    """Return an object's attributes without running its code, which may be a lazy proxy's."""
    with suppress(AttributeError):
        return dict(object.__getattribute__(value, "__dict__"))
    return {}
