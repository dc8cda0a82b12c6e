"""Charts, space-time diagrams and state-machine diagrams of finished runs."""

from importlib import import_module
from types import ModuleType

__all__ = ["figures", "sharding", "votes"]


def __getattr__(name: str) -> ModuleType:
    """Import a public module on first use; raise AttributeError for any other name."""
    if name not in __all__:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    return import_module(f"{__name__}.{name}")


def __dir__() -> list[str]:
    """List the public names, imported or not."""
    return sorted({*globals(), *__all__})
