"""Experiments that lessons run on labs, one per module; each returns plain result data."""

from importlib import import_module
from types import ModuleType

__all__ = [
    "big_key",
    "durability",
    "external_writer",
    "gossip",
    "manual_failover",
    "memory_release",
    "replica_outage",
    "sentinel_tuning",
    "slot_migration",
    "stale_reads",
]


def __getattr__(name: str) -> ModuleType:
    """Import a public module on first use; raise AttributeError for any other name."""
    if name not in __all__:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    return import_module(f"{__name__}.{name}")


def __dir__() -> list[str]:
    """List the public names, imported or not."""
    return sorted({*globals(), *__all__})
