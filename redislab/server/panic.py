"""Panic: log a fatal internal error and terminate the node.

Redis logs a full crash report and calls `abort`. A node here logs only the reason, and exits with
the code that a shell reports for SIGABRT, or with 1 under `use-exit-on-panic`. Follows
`_serverPanic` in `src/debug.c` of Redis 7.0.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from redislab.server.exits import ExitError

if TYPE_CHECKING:
    from redislab.server.node import Node

_SIGABRT_EXIT_CODE = 128 + 6  # as reported by a shell


def panic(node: Node, reason: str) -> ExitError:
    """Log the reason for a panic and return the ExitError for the caller to raise."""
    node.log.warning("-" * 48)
    node.log.warning("!!! Software Failure. Press left mouse button to continue")
    node.log.warning(f"Guru Meditation: {reason}")
    return ExitError(1 if node.config.use_exit_on_panic else _SIGABRT_EXIT_CODE)
