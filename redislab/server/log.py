"""Logging in the format of Redis (`serverLogRaw` in `src/server.c` of Redis 7.0).

    4711:M 23 Nov 2026 09:00:00.123 * Ready to accept connections

The fields are process ID, role (M master, S replica, C child or before startup, X Sentinel), time,
level mark and message.
"""

from __future__ import annotations

from datetime import UTC, datetime, timedelta
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from redislab.server.environment import Environment

DEBUG, VERBOSE, NOTICE, WARNING = range(4)
LEVELS = {"debug": DEBUG, "verbose": VERBOSE, "notice": NOTICE, "warning": WARNING, "nothing": 4}
_LEVEL_MARKS = ".-*#"
# Not strftime, whose month names depend on the locale.
_MONTHS = ("Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec")


class Log:
    """The log of one node.

    Attributes:
        level: The minimum level; lower messages are dropped.
        role: The letter after the process ID.
    """

    def __init__(self, environment: Environment, level: int = NOTICE) -> None:
        self.environment = environment
        self.level = level
        self.role = "M"

    def __call__(self, level: int, message: str) -> None:
        """Log a message if its level is enabled."""
        if level >= self.level:
            self.environment.log(
                f"{self.environment.process_id}:{self.role} {self._timestamp()} "
                f"{_LEVEL_MARKS[level]} {message}"
            )

    @property
    def child(self) -> Log:
        """A log with role C, for work that Redis does in a forked child, such as saving."""
        log = Log(self.environment, self.level)
        log.role = "C"
        return log

    def debug(self, message: str) -> None:
        """Log a message at debug level."""
        self(DEBUG, message)

    def verbose(self, message: str) -> None:
        """Log a message at verbose level."""
        self(VERBOSE, message)

    def notice(self, message: str) -> None:
        """Log a message at notice level."""
        self(NOTICE, message)

    def warning(self, message: str) -> None:
        """Log a message at warning level."""
        self(WARNING, message)

    def _timestamp(self) -> str:
        seconds = self.environment.unix_time()
        zone = timedelta(seconds=self.environment.utc_offset)
        at = datetime.fromtimestamp(seconds, UTC) + zone
        return (
            f"{at.day:02} {_MONTHS[at.month - 1]} {at.year} "
            f"{at.hour:02}:{at.minute:02}:{at.second:02}.{at.microsecond // 1000:03}"
        )
