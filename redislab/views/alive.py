"""A recording comes alive: a lab that has come as far as the run that was recorded, and its view.

A recording that can do this has the run in `meta["scenario"]`, as JSON. `take_over` does all of it
again in a simulation, up to the moment that a reader looks at, and from then on the reader does
otherwise:

```python
view = take_over(recording, time=14.5)
view.watch.kill("redis-2")
```
"""

from __future__ import annotations

import math
from importlib import import_module
from typing import Any

from redislab.labs.refusals import refusal
from redislab.labs.scenarios.scenario import Scenario
from redislab.views import script
from redislab.views.display import View
from redislab.views.recording import Recording

VIEWS = {
    "sentinel": ("sentinel", "SentinelView"),
    "failover": ("failover", "FailoverView"),
    "cluster": ("cluster", "ClusterView"),
    "proxy": ("proxy", "ProxyView"),
    "server": ("server", "ServerView"),
    "replication": ("replication", "TopologyView"),
    "backlog": ("replication", "BacklogView"),
}
"""For each kind of recording the view that shows such a lab: the module and the class."""

SCRIPTED = {
    "ring": ("ring", "RingView"),
    "gossip": ("gossip", "GossipView"),
    "byhand": ("byhand", "HandView"),
    "partition": ("partition", "PartitionView"),
}
"""Likewise for views that do more than to watch a lab (`script.py`)."""


def take_over(recording: Recording | str | bytes, time: float | None = None) -> View:
    """A live view at the moment that a recording shows.

    It begins with the frames of the recording up to that moment.

    Args:
        recording: of a run in `sim`; also as JSON.
        time: the moment, in seconds of the lab's clock, as frames have it. None is the end.

    Raises:
        ValueError: the recording cannot come alive. The message says why.
    """
    if not isinstance(recording, Recording):
        recording = Recording.from_json(recording)
    scenario = recording.meta.get("scenario")
    if not scenario:
        raise refusal(
            ValueError(f"this recording does not tell how it came about: {recording.title}")
        )
    return revive(recording.kind, str(scenario), time, recording)


def revive(
    kind: str, scenario: str, time: float | None = None, seen: Recording | None = None
) -> View:
    """The same from the parts of a recording.

    Args:
        kind: of the recording.
        scenario: its `meta["scenario"]`.
        time: see `take_over`.
        seen: the recording, whose frames the view begins with. Without it the view takes frames
            of its own on the way, which takes longer.

    Raises:
        ValueError: there is no live view of this kind, or this is no scenario.
    """
    if kind in SCRIPTED:
        told = script.read(scenario)
        played: View = _shown(*SCRIPTED[kind]).played(told, math.inf if time is None else time)
        return played
    if kind not in VIEWS:
        raise refusal(ValueError(f"a recording of the kind {kind!r} cannot come alive"))
    run = Scenario.from_json(scenario)
    module, name = VIEWS[kind]
    if run.lab == "stack":
        module, name = "stack", "StackView"
    lab = run.start("sim")
    try:
        view: View = _shown(module, name).revived(lab, run, time, seen)
    except BaseException:
        lab.close()
        raise
    return view


def _shown(module: str, name: str) -> Any:
    return getattr(import_module(f"redislab.views.{module}"), name)
