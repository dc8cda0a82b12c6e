"""A one-way link between two simulated hosts, which applies cuts, delays and random faults."""

from random import Random

from redislab.worlds.sim.faults import RETRANSMISSION_SECONDS_MIN, NetworkSettings
from redislab.worlds.sim.hosts import Host


class Link:
    """A one-way link between two hosts."""

    __slots__ = (
        "cuts",
        "extra_jitter",
        "extra_seconds",
        "faults",
        "free_at",
        "is_cut",
        "packets",
        "random",
        "source",
        "target",
    )

    def __init__(self, source: Host, target: Host, faults: NetworkSettings, random: Random) -> None:
        self.source = source
        self.target = target
        self.faults = faults
        self.random = random
        self.is_cut = False
        self.cuts = 0
        self.packets = 0
        self.extra_seconds = 0.0
        self.extra_jitter = 0.0
        # With limited bandwidth: the time at which the last queued byte has been transmitted.
        self.free_at = 0.0

    def heal(self) -> None:
        """Remove the cut and the delay."""
        self.is_cut = False
        self.extra_seconds = self.extra_jitter = 0.0

    def travel_seconds(self, now: float, size: int) -> float:
        """Return a randomly drawn transit time for a message of `size` bytes sent at `now`."""
        faults, chance = self.faults, self.random.random
        seconds = faults.latency_seconds + self.extra_seconds
        jitter = faults.jitter_seconds + self.extra_jitter
        if jitter:
            seconds += jitter * chance()
        if faults.bandwidth_bytes_per_second is not None:
            self.free_at = max(now, self.free_at) + size / faults.bandwidth_bytes_per_second
            seconds += self.free_at - now
        if faults.stall_probability and chance() < faults.stall_probability:
            seconds += faults.stall_seconds_max * chance()
        if faults.loss_probability:
            timeout = RETRANSMISSION_SECONDS_MIN
            while chance() < faults.loss_probability:
                seconds += timeout
                timeout *= 2
        return seconds

    def should_reset(self) -> bool:
        """Decide at random whether the next message resets its connection."""
        probability = self.faults.reset_probability
        return bool(probability) and self.random.random() < probability
