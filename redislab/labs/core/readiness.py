"""What "ready" means for a lab, and the one way to wait for it.

Each kind of lab defines it in `_is_ready`, as a function of a snapshot. In real time, a snapshot
can look healthy while a connection that it doesn't show is still being set up, so there the nodes
must also pass `_passes_probes`. A simulation sends no probes, because a scenario could not replay
them.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING, Any

import redis

from redislab.labs.core.arguments import warn
from redislab.labs.core.streams import StreamProbe
from redislab.labs.core.timing import POLL_SECONDS

if TYPE_CHECKING:
    from redislab.labs.lab import Lab

READY_SECONDS = 60.0


def wait_until_ready(
    lab: Lab, timeout: float, on_poll: Callable[[Any], None] | None = None
) -> None:
    """Run the lab until it is ready; see `Lab.wait_until_ready`. `on_poll` gets each snapshot."""
    is_simulated = lab.world == "sim"
    streams = StreamProbe()

    def is_ready(now: Any) -> bool:
        if on_poll is not None:
            on_poll(now)
        try:
            return lab._is_ready(now) and (is_simulated or lab._passes_probes(streams))
        except redis.ConnectionError, redis.TimeoutError:
            return False

    every = lab._ready_poll_seconds if is_simulated else POLL_SECONDS
    lab.wait_until(is_ready, timeout, every=every)


def wait_for_start(lab: Lab, timeout: float = READY_SECONDS) -> None:
    """Wait until a new lab is ready, but only warn if just its probes fail.

    A configuration can break a connection on purpose, as a wrong `replica-announce-port` does.
    """
    try:
        lab.wait_until_ready(timeout)
    except TimeoutError:
        if lab.world == "sim" or not lab._is_ready(lab.snapshot()):
            raise
        warn(f"after {timeout:g} s, some nodes of the lab still can't reach each other")
