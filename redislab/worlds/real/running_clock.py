"""A clock for a Sentinel that shares its process with the nodes that it monitors.

When that process stalls, as under a debugger or on a busy machine, all nodes stall together. The
Sentinel would enter TILT, or find its master overdue, although nobody has injected a fault.
"""

from collections.abc import Callable

from redislab.worlds.time_travel import true_time

# A running Sentinel reads its clock at least ten times a second.
_GAP_SECONDS_MAX = 0.3


class RunningClock:
    """Returns seconds since the epoch, less the time that the process has stalled."""

    def __init__(self, read: Callable[[], float] = true_time) -> None:
        self._read = read
        self._last, self._stalled = read(), 0.0
        self._is_paused = False

    def __call__(self) -> float:
        """Return the time."""
        now = self._read()
        if not self._is_paused:
            self._stalled += max(0.0, now - self._last - _GAP_SECONDS_MAX)
        self._last = now
        return now - self._stalled

    def set_paused(self, *, is_paused: bool) -> None:
        """Say whether a fault has suspended the Sentinel. That time does pass, and causes TILT."""
        self()
        self._is_paused = is_paused
