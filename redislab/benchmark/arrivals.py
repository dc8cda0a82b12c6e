"""The arrival times of requests in an open-loop benchmark."""

from collections.abc import Iterator
from random import Random

from redislab.benchmark.settings import Settings

NS_PER_SECOND = 1_000_000_000  # ns


def arrivals(settings: Settings) -> Iterator[int]:
    """Yield ascending due times in ns since the start, forever.

    Uniform arrivals are evenly spaced. A Poisson process models many independent users: it has
    exponential gaps, and is the harder test because its bursts cause queueing.
    """
    gap = NS_PER_SECOND / (settings.rate or 1.0)
    if settings.arrivals == "uniform":
        tick = 0
        while True:
            yield int(tick * gap)
            tick += 1
    random = Random(f"arrivals {settings.seed}")
    at = 0.0
    while True:
        at += random.expovariate(1.0) * gap
        yield int(at)
