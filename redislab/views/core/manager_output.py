"""Find the errors in the output of `redis-cli --cluster`.

`CliEntry.failed` judges a reply by how it begins. The cluster manager prints a report instead,
which begins with "Could not connect" if any member is dead, and then carries on without that node.
"""

from redislab.labs.prompt.sessions import INTERRUPT, CliEntry, request_words

_ERROR_PREFIXES = (
    "Could not connect",
    "Error:",
    "[ERR]",
    "*** ERROR",
    "*** Fixing",
    "*** It is not possible",
    "*** No such",
    "*** Please fix",
    "*** The specified node",
    "*** redis-cli would wait",
    "Unknown --cluster",
    "Unrecognized option",
)
_BEFORE_ERROR_REPLY = " replied with error:"


def is_manager_output(entry: CliEntry) -> bool:
    """Return whether a command has run the cluster manager, and has printed something."""
    return bool(entry.reply) and b"--cluster" in request_words(entry.line)


def error_lines(report: str) -> list[int]:
    """Return the indexes of the lines of a report that are errors."""
    lines = report.split("\n")
    return [
        index
        for index, (previous, line) in enumerate(zip(["", *lines], lines, strict=False))
        if line.startswith(_ERROR_PREFIXES)
        or line.endswith(_BEFORE_ERROR_REPLY)
        or previous.endswith(_BEFORE_ERROR_REPLY)
    ]


def has_manager_succeeded(entry: CliEntry) -> bool:
    """Return whether the cluster manager has run to its end, and that end is no error."""
    if not is_manager_output(entry) or entry.is_streaming or entry.was_interrupted:
        return False
    report = entry.reply or ""
    return not report.endswith(INTERRUPT) and report.count("\n") not in error_lines(report)
