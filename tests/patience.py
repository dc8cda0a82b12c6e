"""Polling helpers for tests, with timeouts that scale up on a slow or busy machine.

A timeout only decides when a test gives up, so a generous one costs nothing. `TIMEOUT_SCALE` is how
many times slower this machine is than an idle two-core reference machine. The first test process
measures it, and its child processes inherit it. Pytest's timeouts are scaled by it too
(`conftest.py`).
"""

from __future__ import annotations

import asyncio
import os
import time
from collections.abc import Callable
from typing import TypeVar

QUIET_S = 0.08
"""The duration of `calibration_workload` on the idle reference machine."""

PATIENCE_MAX = 10.0
VARIABLE = "TESTS_PATIENCE"
"""Passes the scale to child processes. A REDISLAB_ prefix would invalidate cached lesson runs."""

T = TypeVar("T")


def work() -> None:
    for _ in range(20):
        sum(range(200_000))


def measured() -> float:
    """Return how many times slower this machine is than the reference, from 1 to 10."""
    began = time.monotonic()
    work()
    return min(max(1.0, (time.monotonic() - began) / QUIET_S), PATIENCE_MAX)


PATIENCE = float(os.environ.setdefault(VARIABLE, f"{measured():.1f}"))


def until(
    holds: Callable[[], T], what: str | Callable[[], str] = "wait timed out", seconds: float = 20.0
) -> T:
    """Poll `condition` until it returns a true value, and return that value.

    Args:
        holds: Called fifty times per second.
        what: The assertion message on timeout, or a function that returns it.
        seconds: The timeout, before scaling by `TIMEOUT_SCALE`.
    """
    ends = time.monotonic() + seconds * PATIENCE
    while not (found := holds()):
        if time.monotonic() > ends:
            raise AssertionError(what if isinstance(what, str) else what())
        time.sleep(0.02)
    return found


async def soon(holds: Callable[[], object], seconds: float = 20.0) -> None:
    """Poll `condition` until it is true, letting the event loop run in between."""
    async with asyncio.timeout(seconds * PATIENCE):
        while not holds():  # noqa: ASYNC110 - there is no event to wait for
            await asyncio.sleep(0.002)
