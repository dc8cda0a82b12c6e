"""Garbage collector tuning for a dedicated server process.

Python's cycle collector scans every container whenever their number has grown by a quarter. With a
few hundred thousand lists and hashes, that stalls the node for a second. So the server collects
manually: once a second it collects the young objects and freezes the survivors. Data is freed by
reference counting, which is unaffected. Any cycle that is alive at a collection is frozen too and
leaks unless it is broken explicitly, so node code must not leave cycles behind.
"""

import gc
from collections.abc import Callable

# The two young generations: objects allocated since the last collection.
_YOUNG_GENERATION = 1


def use_manual_gc(hz: int) -> Callable[[], None]:
    """Disable automatic garbage collection and return a cron task that replaces it.

    Args:
        hz: How many times per second the task will be called.

    Returns:
        The task to add to the node's cron.
    """
    gc.collect()
    gc.freeze()
    gc.disable()
    runs = 0

    def collect_and_freeze_periodically() -> None:
        nonlocal runs
        runs += 1
        if runs % max(hz, 1) == 0:
            gc.collect(_YOUNG_GENERATION)
            gc.freeze()

    return collect_and_freeze_periodically
