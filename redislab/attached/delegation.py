"""Descriptors by which a lab from `redislab.attach` forwards attributes to the lab it wraps."""

from collections.abc import Callable
from inspect import getdoc
from typing import Any, cast


class Delegated[T]:
    """A descriptor that forwards to an attribute of `_backend`.

    It takes its docstring from that attribute of the owner's `_backend_class`.
    """

    def __set_name__(self, owner: type, name: str) -> None:
        self._name = name
        source = getattr(getattr(owner, "_backend_class", None), name, None)
        self.__doc__ = getdoc(source) if isinstance(source, property) or callable(source) else ""

    def __get__(self, instance: Any, owner: type | None = None) -> T:
        return cast("T", self if instance is None else getattr(instance._backend, self._name))

    def __set__(self, instance: Any, value: T) -> None:
        raise AttributeError(f"{self._name} is read-only")


class DelegatedMethod[T](Delegated[Callable[..., T]]):
    """A delegated method, parameterized by its return type."""
