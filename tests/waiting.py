"""Polling helpers for tests, with timeouts that scale up on a slow or busy machine.

A timeout only decides when a test gives up, so a generous one costs nothing. `TIMEOUT_SCALE` is how
many times slower this machine is than an idle two-core reference machine. The first test process
measures it, and its child processes inherit it. Pytest's timeouts are scaled by it too
(`conftest.py`).
"""

import asyncio
import os
import time
from collections.abc import Callable

BASELINE_S = 0.08
"""The duration of `calibration_workload` on the idle reference machine."""

TIMEOUT_SCALE_MAX = 10.0
SCALE_ENV_VAR = "TESTS_TIMEOUT_SCALE"
"""Passes the scale to child processes. A REDISLAB_ prefix would invalidate cached lesson runs."""


def calibration_workload() -> None:
    for _ in range(20):
        sum(range(200_000))


def measure_timeout_scale() -> float:
    """Return how many times slower this machine is than the reference, from 1 to 10."""
    began = time.monotonic()
    calibration_workload()
    return min(max(1.0, (time.monotonic() - began) / BASELINE_S), TIMEOUT_SCALE_MAX)


TIMEOUT_SCALE = float(os.environ.setdefault(SCALE_ENV_VAR, f"{measure_timeout_scale():.1f}"))


def until[T](
    condition: Callable[[], T],
    message: str | Callable[[], str] = "wait timed out",
    seconds: float = 20.0,
) -> T:
    """Poll `condition` until it returns a true value, and return that value.

    Args:
        condition: Called fifty times per second, or less often if it is expensive.
        message: The assertion message on timeout, or a function that returns it.
        seconds: The timeout, before scaling by `TIMEOUT_SCALE`.
    """
    began = asked = time.monotonic()
    while not (found := condition()):
        now = time.monotonic()
        if now - began > seconds * TIMEOUT_SCALE:
            raise AssertionError(message if isinstance(message, str) else message())
        time.sleep(poll_interval(cost=now - asked, waited=now - began))
        asked = time.monotonic()
    return found


def poll_interval(cost: float, waited: float) -> float:
    """Return the seconds until the next poll, after one that took `cost` seconds.

    A question to a browser takes 10 ms of CPU time from the page that the test is waiting for. So
    expensive polls get rarer, but never by so much that they prolong a wait by over a quarter.
    """
    return max(0.02, min(20 * cost, waited / 4, 0.4))


async def async_until(condition: Callable[[], object], seconds: float = 20.0) -> None:
    """Poll `condition` until it is true, letting the event loop run in between."""
    async with asyncio.timeout(seconds * TIMEOUT_SCALE):
        while not condition():  # noqa: ASYNC110 - there is no event to wait for
            await asyncio.sleep(0.002)
