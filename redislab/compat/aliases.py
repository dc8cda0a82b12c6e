"""Aliases for renamed module globals, class attributes and keyword arguments."""

from __future__ import annotations

import inspect
from abc import ABCMeta
from collections.abc import Callable, Iterable, Mapping
from functools import wraps
from importlib import import_module
from types import ModuleType
from typing import Any

# Each listener is called with (old, current) whenever an old name is used. The tests register one,
# so that the project's own code cannot rely on an alias.
listeners: list[Callable[[str, str], None]] = []


def report_use(old: str, current: str) -> None:
    """Notify the listeners that an old name was used."""
    for listener in listeners:
        listener(old, current)


def apply_aliases(module: ModuleType, aliases: Mapping[str, str]) -> None:
    """Apply a module's rows of the table."""
    module_globals: dict[str, str] = {}
    attributes: dict[str, dict[str, str]] = {}
    keywords: dict[str, dict[str, str]] = {}
    for key, current in aliases.items():
        if key.endswith(")"):
            function, _, old = key[:-1].partition("(")
            keywords.setdefault(function, {})[old] = current
        elif "." in key:
            class_name, _, old = key.partition(".")
            attributes.setdefault(class_name, {})[old] = current
        else:
            module_globals[key] = current
    for function, renamed in keywords.items():
        class_name, _, name = function.rpartition(".")
        owner = vars(module)[class_name] if class_name else module
        setattr(owner, name, _accept_old_keywords(vars(owner)[name], renamed))
    for class_name, renamed in attributes.items():
        _alias_attributes(vars(module)[class_name], renamed)
    if module_globals:
        _alias_globals(module, module_globals)


class HidesOldNames(ABCMeta):
    """A metaclass that hides old names from `dir()` of the class; instances hide them anyway."""

    def __dir__(cls) -> list[str]:
        return _without_aliases(cls, super().__dir__())


def _alias_globals(module: ModuleType, renamed: Mapping[str, str]) -> None:
    namespace = vars(module)
    own_getattr, own_dir = namespace.get("__getattr__"), namespace.get("__dir__", namespace.keys)
    # `import *` must still bind the old names, but never bound submodules.
    starred = [old for old, current in renamed.items() if not current.endswith(":")]

    def module_getattr(name: str) -> Any:
        if own_getattr is not None and name in namespace.get("__all__", ()) and name not in starred:
            return own_getattr(name)
        if name in renamed:
            report_use(f"{module.__name__}.{name}", renamed[name])
            path, _, current = renamed[name].rpartition(":")
            home = import_module(path) if path else module
            return getattr(home, current) if current else home
        if name == "__all__" and starred:
            return [each for each in namespace if not each.startswith("_")] + starred
        if own_getattr is not None:
            return own_getattr(name)
        raise AttributeError(f"module {module.__name__!r} has no attribute {name!r}")

    def module_dir() -> list[str]:
        declared = set(namespace.get("__all__", ())).difference(starred)
        return [name for name in own_dir() if name in declared or name not in renamed]

    if "__all__" in namespace:
        namespace["__all__"] = [*namespace["__all__"], *starred]
    namespace.update(__getattr__=module_getattr, __dir__=module_dir)


class _Alias:
    """A descriptor that forwards an old attribute to the current one."""

    def __init__(self, owner: type, old: str, current: str) -> None:
        self.owner, self.old, self.current = owner, old, current

    def __get__(self, instance: object, owner: type) -> Any:
        self._report()
        target = owner if instance is None else instance
        # A subclass that overrides the old name gets here only through `super()`, and its override
        # also stands under the current name. Skip it, or it would call itself.
        overriding = [cls for cls in owner.__mro__ if _overrides(cls, self.old, self.current)]
        return getattr(super(overriding[-1], target) if overriding else target, self.current)

    def __set__(self, instance: object, value: object) -> None:
        self._report()
        setattr(instance, self.current, value)

    def _report(self) -> None:
        report_use(f"{self.owner.__name__}.{self.old}", self.current)


def _overrides(cls: type, old: str, current: str) -> bool:
    return old in vars(cls) and vars(cls)[old] is vars(cls).get(current)


def _alias_attributes(cls: Any, renamed: Mapping[str, str]) -> None:
    def init_subclass(subclass: type, /, **options: Any) -> None:
        super(cls, subclass).__init_subclass__(**options)
        # The package calls the current name, so an override of the old one must stand there too.
        for old, current in renamed.items():
            if old in vars(subclass) and current not in vars(subclass):
                report_use(f"{cls.__name__}.{old}", current)
                setattr(subclass, current, vars(subclass)[old])

    for old, current in renamed.items():
        setattr(cls, old, _Alias(cls, old, current))
    if "__init_subclass__" not in vars(cls):
        cls.__init_subclass__ = classmethod(init_subclass)
    if cls.__dir__ is object.__dir__:
        cls.__dir__ = _instance_dir


def _instance_dir(self: object) -> list[str]:
    return _without_aliases(type(self), object.__dir__(self))


def _without_aliases(cls: type, names: Iterable[str]) -> list[str]:
    return [
        name for name in names if not isinstance(inspect.getattr_static(cls, name, None), _Alias)
    ]


def _accept_old_keywords(function: Any, renamed: Mapping[str, str]) -> Any:
    if isinstance(function, staticmethod | classmethod):
        return type(function)(_accept_old_keywords(function.__func__, renamed))

    def translate(keywords: dict[str, Any]) -> dict[str, Any]:
        for old in renamed.keys() & keywords.keys():
            report_use(f"{function.__qualname__}({old}=)", renamed[old])
            # The old keyword wins, because `dataclasses.replace` passes every current field too.
            keywords[renamed[old]] = keywords.pop(old)
        return keywords

    def call(*args: Any, **keywords: Any) -> Any:
        return function(*args, **translate(keywords)) if keywords else function(*args)

    async def call_async(*args: Any, **keywords: Any) -> Any:
        return await function(*args, **translate(keywords))

    wrapper: Any = wraps(function)(call_async if inspect.iscoroutinefunction(function) else call)
    # The signature admits that more keywords are accepted, without offering them for completion.
    signature = inspect.signature(function)
    parameters = list(signature.parameters.values())
    if not any(each.kind is each.VAR_KEYWORD for each in parameters):
        parameters.append(inspect.Parameter("_old_names", inspect.Parameter.VAR_KEYWORD))
    wrapper.__signature__ = signature.replace(parameters=parameters)
    return wrapper
