"""Parse the timestamps in the logs of Redis, Valkey, Sentinel and nutcracker.

Redis, Valkey and Sentinel write "4711:M 23 Nov 2026 09:00:00.123 * Ready to accept connections" and
nutcracker writes "[2026-11-23 09:00:00.123] ...", both in local time. Month names are always
English, so the locale-dependent `strptime` cannot parse them.
"""

import re
from datetime import datetime

_MONTHS = ("Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec")
# The process ID and role precede the timestamp.
_REDIS_TIMESTAMP = re.compile(
    rf"\d+:[A-Z] (\d\d) ({'|'.join(_MONTHS)}) (\d{{4}}) (\d\d:\d\d:\d\d\.\d{{3}}) ", re.ASCII
)
_NUTCRACKER_TIMESTAMP = re.compile(r"\[(\d{4}-\d\d-\d\d \d\d:\d\d:\d\d\.\d{3})\] ", re.ASCII)


def parse_log_time(line: str) -> float | None:
    """Return a log line's timestamp in seconds since the epoch, or None if it has none."""
    found = _REDIS_TIMESTAMP.match(line)
    if found is not None:
        day, month, year, time = found.groups()
        iso_time = f"{year}-{_MONTHS.index(month) + 1:02}-{day} {time}"
    else:
        found = _NUTCRACKER_TIMESTAMP.match(line)
        if found is None:
            return None
        iso_time = found[1]
    return datetime.fromisoformat(iso_time).timestamp()
