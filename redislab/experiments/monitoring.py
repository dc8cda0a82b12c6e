"""Lesson 8.1's recorded nights, as Prometheus scraped them, and an alert's timing."""

import json
import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from importlib.resources import files
from itertools import pairwise
from pathlib import Path

from redislab import paths

__all__ = ["SCRAPE_SECONDS", "Night", "fires_at", "load_nights", "rates"]

SCRAPE_SECONDS = 15
"""The time between two values of a series."""


@dataclass(frozen=True)
class Night:
    """Some minutes of a shop's Redis, with an incident or a routine event. Times are in seconds.

    Attributes:
        name: The incident's name, or what happened in a healthy night.
        is_incident: Whether somebody had to step in.
        fault_at: When the incident or the event began.
        failed_at: When the first request of the shop failed; None if none did.
        signals: For each alert rule whose expression was ever true, the first such scrape.
        alerts: For each alert that Prometheus fired, when it first did.
        series: The values of each series by its name with labels; None where a scrape had none.
    """

    name: str
    is_incident: bool
    fault_at: int
    failed_at: int | None
    signals: Mapping[str, int]
    alerts: Mapping[str, int]
    series: Mapping[str, Sequence[float | None]]

    def select(self, metric: str, **labels: str) -> list[Sequence[float | None]]:
        """Return the series of a metric whose labels match these regular expressions."""
        patterns = [f'[{{,]{label}="(?:{pattern})"' for label, pattern in labels.items()]
        return [
            values
            for name, values in self.series.items()
            if name.partition("{")[0] == metric and all(re.search(x, name) for x in patterns)
        ]


def load_nights(path: str | Path | None = None) -> dict[str, Night]:
    """Read a file with one night on each line, as JSON, and return the nights by name.

    Without a path, these are the lesson's nights, which come with the package.
    """
    if path is None:
        text = files("redislab").joinpath("lessons/on_call/nights.jsonl").read_text("utf-8")
    else:
        text = paths.expand(path).read_text(encoding="utf-8")
    lines = text.splitlines()
    return {night.name: night for night in (Night(**json.loads(line)) for line in lines)}


def fires_at(conditions: Iterable[bool], for_seconds: float) -> int | None:
    """Return when a condition, given for each scrape, has first held for so long; None if never."""
    since = None
    for index, holds in enumerate(conditions):
        now = index * SCRAPE_SECONDS
        if not holds:
            since = None
            continue
        since = now if since is None else since
        if now - since >= for_seconds:
            return now
    return None


def rates(counter: Sequence[float | None], window_seconds: int = 60) -> list[float]:
    """Return a counter's growth per second in the window before each scrape.

    A counter that falls has been reset. Unlike Prometheus's `rate`, this doesn't extrapolate where
    values are missing, and gives 0 if the window has fewer than two.
    """
    steps, found = window_seconds // SCRAPE_SECONDS, []
    for index in range(len(counter)):
        values = [x for x in counter[max(0, index - steps) : index + 1] if x is not None]
        growth = sum(new - old if new >= old else new for old, new in pairwise(values))
        found.append(growth / window_seconds)
    return found
