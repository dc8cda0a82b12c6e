"""Backward-compatible aliases for renamed globals, class attributes and keyword arguments."""

from __future__ import annotations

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
    """Install a module's old names from `old_names.json` as aliases of the current ones."""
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
    """A metaclass that hides old names from `dir()` of the class, which rlcompleter also reads."""

    def __dir__(cls) -> list[str]:
        return without_aliases(cls, super().__dir__())


def _alias_globals(module: ModuleType, renamed: Mapping[str, str]) -> None:
    # Unlike a module's `__getattr__`, descriptors on its class see assignments too.
    namespace = vars(module)
    # cloudpickle recognizes a module by its exact type, so the subclass must pickle itself.
    members: dict[str, Any] = {"__reduce__": lambda self: (import_module, (self.__name__,))}
    starred = []
    for old, current in renamed.items():
        if not current.endswith(":"):
            members[old] = _GlobalAlias(old, current)
            starred.append(old)
        elif old not in namespace.get("__all__", ()):
            members[old] = _SubmoduleAlias(old, current)
    if starred:
        # `import *` binds the old names too. The module's own `__all__` stays in its namespace.
        members["__all__"] = property(lambda _: [*_public_names(namespace), *starred])
    subclass: Any = HidesOldNames("module", (type(module),), members)
    module.__class__ = subclass


def _public_names(namespace: Mapping[str, Any]) -> Iterable[str]:
    """Return the names that `import *` would bind without the aliases."""
    names: Iterable[str] = namespace.get("__all__", (name for name in namespace if name[0] != "_"))
    return names


class _GlobalAlias:
    """A descriptor that forwards an old global of a module to the current one."""

    def __init__(self, old: str, current: str) -> None:
        self._old, self._current = old, current
        self._path, _, self._name = current.rpartition(":")

    def __get__(self, module: ModuleType | None, owner: type) -> Any:
        return self if module is None else getattr(self._home(module), self._name)

    def __set__(self, module: ModuleType, value: object) -> None:
        setattr(self._home(module), self._name, value)

    def __delete__(self, module: ModuleType) -> None:
        delattr(self._home(module), self._name)

    def _home(self, module: ModuleType) -> ModuleType:
        """Report the use of the old name, and return the module that has the current one."""
        report_use(f"{module.__name__}.{self._old}", self._current)
        return import_module(self._path) if self._path else module


class _SubmoduleAlias(_GlobalAlias):
    """A descriptor that makes a moved module an attribute of its old package."""

    def __get__(self, module: ModuleType | None, owner: type) -> Any:
        return self if module is None else self._home(module)

    def __set__(self, module: ModuleType, value: object) -> None:
        """Ignore the assignment that follows an import, which would add the name to `dir()`."""


class _Alias:
    """A descriptor that forwards an old attribute to the current one."""

    def __init__(self, owner: type, old: str, current: str) -> None:
        self.owner, self.old, self.current = owner, old, current

    def __get__(self, instance: object, owner: type) -> Any:
        self._report()
        target = owner if instance is None else instance
        # A subclass that overrides the old name gets here only through `super()`, and its override
        # also stands under the current name. Skip it, or it would call itself.
        for cls in reversed(owner.__mro__):
            if self.current in vars(cls) and vars(cls)[self.current] is _lookup(cls, self.old):
                return getattr(super(cls, target), self.current)
        return getattr(target, self.current)

    def __set__(self, instance: object, value: object) -> None:
        self._report()
        setattr(instance, self.current, value)

    def __delete__(self, instance: object) -> None:
        self._report()
        delattr(instance, self.current)

    def _report(self) -> None:
        """Notify the listeners that the old attribute name was used."""
        report_use(f"{self.owner.__name__}.{self.old}", self.current)


def _alias_attributes(cls: Any, renamed: Mapping[str, str]) -> None:
    own_hook = vars(cls).get("__init_subclass__")

    def init_subclass(subclass: type, /, **options: Any) -> None:
        if own_hook is None:
            super(cls, subclass).__init_subclass__(**options)
        else:
            own_hook.__get__(None, subclass)(**options)
        # The package calls the current name, so an override of the old one must stand there too.
        for old, current in renamed.items():
            nearest = next(vars(c) for c in subclass.__mro__ if vars(c).keys() & {old, current})
            if current not in nearest and not _is_alias(nearest[old]):
                report_use(f"{cls.__name__}.{old}", current)
                setattr(subclass, current, nearest[old])

    for old, current in renamed.items():
        setattr(cls, old, _Alias(cls, old, current))
    cls.__init_subclass__ = classmethod(init_subclass)
    own_dir = cls.__dir__
    cls.__dir__ = lambda self: without_aliases(type(self), own_dir(self))
    # Pickle restores slots by position or with `setattr`, but fills a `__dict__` directly.
    has_dict = hasattr(cls, "__dataclass_fields__") and "__slots__" not in vars(cls)
    if has_dict and not hasattr(cls, "__setstate__"):
        cls.__setstate__ = _restore_fields


def _restore_fields(self: object, state: Any) -> None:
    """Restore an object's pickled state, translating old field names to current ones."""
    for fields in state if isinstance(state, tuple) else [state]:
        for name, value in (fields or {}).items():
            alias = _lookup(type(self), name)
            object.__setattr__(self, alias.current if _is_alias(alias) else name, value)


def without_aliases(cls: type, names: Iterable[str]) -> list[str]:
    """Return the names that are not old names of a class."""
    return [name for name in names if not _is_alias(_lookup(cls, name))]


def _is_alias(member: object) -> bool:
    return isinstance(member, _Alias | _GlobalAlias)


def _lookup(cls: type, name: str) -> Any:
    """Return a class attribute without invoking its descriptor, or `...` if there is none."""
    return next((vars(base)[name] for base in cls.__mro__ if name in vars(base)), ...)


def _accept_old_keywords(function: Any, renamed: Mapping[str, str]) -> Any:
    import inspect  # takes longer than the rest of `import redislab`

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
