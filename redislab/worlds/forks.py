"""Fork safety: a lab belongs to the process that created it, not to forked children.

A forked child has a copy of everything but the threads, and a lab runs on a thread or in
subprocesses of the parent. So the child's copy is unusable, and must not stop or delete anything.
"""

from __future__ import annotations

import os
from collections.abc import Callable


class ForkGuard:
    """Remembers the process that created it, in order to detect forks."""

    def __init__(self) -> None:
        self._process = os.getpid()

    @property
    def in_owner_process(self) -> bool:
        """Whether the current process is the one that created the guard."""
        return os.getpid() == self._process

    def check(self) -> None:
        """Raise RuntimeError in a forked child."""
        if not self.in_owner_process:
            raise RuntimeError(
                f"this lab belongs to process {self._process}, from which this one was forked:"
                " create a new lab here, or connect to its servers with your own client"
            )

    def run_cleanup(self, action: Callable[[], object]) -> None:
        """Run a cleanup action, except in a forked child."""
        if self.in_owner_process:
            action()
