"""Takes configuration files that students have written, so that a lab can run them."""

from __future__ import annotations

# What belongs to the place where a file is used: that is for the lab to choose.
_OF_A_PLACE = frozenset({"port", "bind", "dir", "daemonize", "pidfile", "logfile"})


def directives(text: str) -> dict[str, str | tuple[str, ...]]:
    """The lines of a redis.conf or sentinel.conf as a lab takes them."""
    found: dict[str, list[str]] = {}
    for line in text.splitlines():
        name, _, rest = line.strip().replace("\t", " ", 1).partition(" ")
        if name and not name.startswith("#") and name.casefold() not in _OF_A_PLACE:
            found.setdefault(name.casefold(), []).append(rest.strip())
    return {name: tuple(values) if values[1:] else values[0] for name, values in found.items()}


def in_a_line(refusal: BaseException) -> str:
    """Why a program did not start: its own words, without the frame around them."""
    lines = [line.strip() for line in str(refusal).splitlines() if line.strip()]
    return " ".join(lines[-2:]).removeprefix(">>> ")
