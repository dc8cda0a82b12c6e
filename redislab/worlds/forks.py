"""Fork safety: a lab belongs to the process that created it, not to forked children.

`fork` copies the lab object, but not the thread or the subprocesses that run its servers. So the
child cannot use the lab, and its cleanup must not stop the parent's servers or delete their files.
"""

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
