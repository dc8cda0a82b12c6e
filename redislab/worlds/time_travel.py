"""Coexist with time-machine and freezegun, which change the time of the whole process.

As with a real Redis, the application travels and the servers don't.
"""

import datetime as dt
import sys
import time
from collections.abc import Callable
from contextlib import suppress
from typing import Any


def traveled_time() -> float | None:
    """Return the seconds since the epoch that one of the two has set, or None."""
    if dt.datetime.__module__ == "freezegun.api":
        return dt.datetime.now(dt.UTC).timestamp()
    return time.time() if _is_traveling() else None


def true_time(read: Callable[[], float] = time.time) -> float:
    """Return the machine's seconds since the epoch. freezegun leaves a default argument alone."""
    if "time_machine" not in sys.modules:
        return read()
    while True:  # another thread may begin or end a trip between any two steps
        if _is_traveling():
            with suppress(ValueError):
                return float(_escape_hatch().time.time())
        elif (now := read()) and not _is_traveling():
            return now


def _is_traveling() -> bool:
    hatch = _escape_hatch()
    return hatch is not None and bool(hatch.is_travelling())


def _escape_hatch() -> Any:
    return getattr(sys.modules.get("time_machine"), "escape_hatch", None)
