"""Convert the config files that students write in exercise sheets into directives for a lab."""

import re

from redislab.i18n import tr

# Directives that depend on the host, which the lab sets itself.
_HOST_DIRECTIVES = frozenset({"port", "bind", "dir", "daemonize", "pidfile", "logfile"})
# These would make the grader's own process read or create files that a student names.
_FILE_DIRECTIVES = ("include", "aclfile", "unixsocket", "tls-", "loadmodule")


def directives(text: str) -> dict[str, str | tuple[str, ...]]:
    """Parse a redis.conf or sentinel.conf into the `config` mapping of a lab.

    Raises:
        ValueError: A line does not start with a plain directive name.
    """
    found: dict[str, list[str]] = {}
    for line in text.lstrip("\ufeff").splitlines():
        name, _, rest = line.strip().replace("\t", " ", 1).partition(" ")
        word = name.casefold()
        if not word or word.startswith(("#", *_FILE_DIRECTIVES)) or word in _HOST_DIRECTIVES:
            continue
        # Redis would also accept a quoted name, or one that ends with other whitespace.
        if not re.fullmatch(r"[\w-]+", word):
            raise ValueError(tr("{name!r} is not the name of a directive", name=name[:40]))
        found.setdefault(word, []).append(rest.strip())
    return {name: tuple(values) if values[1:] else values[0] for name, values in found.items()}


def summarize_error(error: BaseException) -> str:
    """Return the last two lines of a startup error as one line, without the banner."""
    lines = [line.strip() for line in str(error).splitlines() if line.strip()]
    return " ".join(lines[-2:]).removeprefix(">>> ")
