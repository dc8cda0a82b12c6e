"""Safety limits for a lab from `redislab.attach`: command classes, write rates and load sizes.

Most of them define what is allowed without `drills=True`, the option that permits operations that
could disturb the servers' users. `PAUSE_SECONDS_MAX` and `CONNECTION_OPTIONS` apply even with it.
"""

from collections.abc import Mapping
from typing import Any

from redislab.server.command_specs import COMMANDS
from redislab.worlds.base import WorldError

PAUSE_SECONDS_MAX = 30.0
WRITE_RATE_MAX = 1000.0
"""The most writes per second without drills. Each write creates a key that lives for an hour."""

READ_ONLY_CLUSTER_COMMANDS = frozenset(
    {
        *("COUNT-FAILURE-REPORTS", "COUNTKEYSINSLOT", "GETKEYSINSLOT", "HELP", "INFO", "KEYSLOT"),
        *("LINKS", "MYID", "MYSHARDID", "NODES", "REPLICAS", "SHARDS", "SLAVES", "SLOTS"),
    }
)

# A light load is one client for a few seconds.
LOAD_LIMITS = {"clients": 1, "pipeline": 1, "duration_s": 5.0, "payload": 100_000}
_HARMLESS_LOAD_OPTIONS = (
    *("arrivals", "db", "digits", "keyspace", "password", "protocol", "rate", "seed"),
    *("stop_on_error", "username", "window_s"),
)
# These would take the lab's password to a server that was not verified.
CONNECTION_OPTIONS = ("host", "port", "unix_socket", "nodes", "tls")

# Redis flags these as read-only, but they can stall the server, or change a key or its idle time.
_RISKY_CATEGORIES = ("@dangerous", "@scripting")
_RISKY_READS = (b"lolwut", b"pfcount", b"touch")


class DrillsOffError(WorldError):
    """An operation could affect users, and the lab was not attached with `drills=True`."""


def command_word(word: object) -> str:
    """Return a command word as an uppercase string."""
    return (word.decode(errors="replace") if isinstance(word, bytes) else str(word)).upper()


def is_plain_read(command: str) -> bool:
    """Whether a command does nothing but read data."""
    name = command.lower().encode(errors="replace")
    spec = COMMANDS.get(name)
    if spec is None or "readonly" not in spec.flags or name in _RISKY_READS:
        return name == b"ping"
    return not any(category in spec.categories for category in _RISKY_CATEGORIES)


def is_write(command: str) -> bool:
    """Whether Redis flags a command as one that writes."""
    spec = COMMANDS.get(command.lower().encode(errors="replace"))
    return spec is not None and "write" in spec.flags


def heavy_option(options: Mapping[str, Any]) -> str | None:
    """Return the first option of `measure` that makes it more than a light load."""
    defaults = {"requests": None, "keepalive": True, "reconnect": False, "tracking": False}
    for name, value in options.items():
        if name in LOAD_LIMITS:
            if value is None or not value <= LOAD_LIMITS[name]:
                return name
        elif name not in _HARMLESS_LOAD_OPTIONS and (name, value) not in defaults.items():
            return name
    return None
