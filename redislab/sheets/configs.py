"""Takes configuration files that students have written, so that a lab can run them."""

from __future__ import annotations

import re

# What belongs to the place where a file is used: that is for the lab to choose.
_OF_A_PLACE = frozenset({"port", "bind", "dir", "daemonize", "pidfile", "logfile"})
# These would make the grader's own process read or create files that a student names.
_OPENS_FILES = ("include", "aclfile", "unixsocket", "tls-", "loadmodule")


def directives(text: str) -> dict[str, str | tuple[str, ...]]:
    """The lines of a redis.conf or sentinel.conf as a lab takes them.

    Raises:
        ValueError: A line does not begin with a plain name.
    """
    found: dict[str, list[str]] = {}
    for line in text.lstrip("\ufeff").splitlines():
        name, _, rest = line.strip().replace("\t", " ", 1).partition(" ")
        word = name.casefold()
        if not word or word.startswith(("#", *_OPENS_FILES)) or word in _OF_A_PLACE:
            continue
        # Redis would also take a quoted name, or one that another kind of blank ends.
        if not re.fullmatch(r"[\w-]+", word):
            raise ValueError(f"{name[:40]!r} is not the name of a directive")
        found.setdefault(word, []).append(rest.strip())
    return {name: tuple(values) if values[1:] else values[0] for name, values in found.items()}


def in_a_line(refusal: BaseException) -> str:
    """Why a program did not start: its own words, without the frame around them."""
    lines = [line.strip() for line in str(refusal).splitlines() if line.strip()]
    return " ".join(lines[-2:]).removeprefix(">>> ")
