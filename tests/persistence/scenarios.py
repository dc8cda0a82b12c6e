"""Helpers that run a scenario on redislab and on real Redis and normalize the results.

A scenario is a generator that takes a `Server` and yields whatever must match on both: replies,
INFO fields, file names. The logs are compared too, with all numbers masked.
"""

import re
from collections.abc import Callable, Iterator
from pathlib import Path

from tests.persistence.server_process import Server, server
from tests.waiting import until

Scenario = Callable[[Server], Iterator[object]]

_NUMBER_PATTERN = re.compile(r"\d+(?:\.\d+)?")
# Log lines that are not compared: those about the child process and the host machine.
_REDIS_ONLY_LOG_LINES = (
    "Fork CoW",
    "in child, exiting now",
    "WARNING Memory overcommit",
    "WARNING overcommit",
    "Warning: no config file",
    "monotonic clock",
    "Running mode",
    "oO0Oo",
    "Redis version",
    "Configuration loaded",
    "WARNING you have Transparent",
    "WARNING Your system",
    "DB loaded from disk",
    "RDB memory usage",
    "Increased maximum number",
)


def run(
    kind: str, folder: Path, scenario: Scenario, *options: str
) -> tuple[list[object], list[str]]:
    """Run a scenario on one kind of server; return its results and the server's log."""
    with server(kind, folder, *options) as instance:  # type: ignore[arg-type]
        found = [plain(each) for each in scenario(instance)]
        instance.kill()
        return found, log_lines(instance)


def plain(value: object) -> object:
    """Reduce a reply to its text; return other values unchanged."""
    return getattr(value, "text", None) if hasattr(value, "kind") else value


def log_lines(instance: Server) -> list[str]:
    """Return the log lines with numbers masked and Redis-only lines removed."""
    lines = []
    for line in instance.lines():
        if line and not line.startswith((" ", "_", ".", "`")) and "=" * 4 not in line[:8]:
            text = line.replace(str(instance.folder), "<dir>")
            if not any(words in text for words in _REDIS_ONLY_LOG_LINES):
                lines.append(_NUMBER_PATTERN.sub("N", text))
    return parent_first(lines)


def parent_first(lines: list[str]) -> list[str]:
    """Put each "started by pid" before its child's lines. A quick child can log first."""
    ordered: list[str] = []
    for line in lines:
        place = len(ordered)
        while "started by pid" in line and place and ordered[place - 1].startswith("C "):
            place -= 1
        ordered.insert(place, line)
    return ordered


def wait_until(condition: Callable[[], bool], timeout_s: float = 20.0) -> None:
    until(condition, seconds=timeout_s)


def tree(folder: Path) -> list[str]:
    """The names of all files below a folder, without process ids."""
    names = (path.relative_to(folder).as_posix() for path in folder.rglob("*") if path.is_file())
    return sorted(_NUMBER_PATTERN.sub("N", name) if "temp-" in name else name for name in names)
