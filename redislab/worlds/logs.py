"""Parse the timestamps in the logs of Redis, Valkey, Sentinel and nutcracker.

Redis, Valkey and Sentinel write "4711:M 23 Nov 2026 09:00:00.123 * Ready to accept connections" and
nutcracker writes "[2026-11-23 09:00:00.123] ...", both in local time. Month names are always
English, so the locale-dependent `strptime` cannot parse them.
"""

from __future__ import annotations

import re
from datetime import datetime

_MONTHS = ("Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec")
# The process ID and role precede the timestamp.
_OF_REDIS = re.compile(
    rf"\d+:[A-Z] (\d\d) ({'|'.join(_MONTHS)}) (\d{{4}}) (\d\d:\d\d:\d\d\.\d{{3}}) ", re.ASCII
)
_OF_NUTCRACKER = re.compile(r"\[(\d{4}-\d\d-\d\d \d\d:\d\d:\d\d\.\d{3})\] ", re.ASCII)


def written_at(line: str) -> float | None:
    """Return a log line's timestamp in seconds since the epoch, or None if it has none."""
    found = _OF_REDIS.match(line)
    if found is not None:
        day, month, year, time = found.groups()
        told = f"{year}-{_MONTHS.index(month) + 1:02}-{day} {time}"
    else:
        found = _OF_NUTCRACKER.match(line)
        if found is None:
            return None
        told = found[1]
    return datetime.fromisoformat(told).timestamp()
