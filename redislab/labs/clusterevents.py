"""The lines in the log of a cluster's node that tell of a failover, ours and real ones alike."""

from __future__ import annotations

import re
from functools import lru_cache

# What a node's log tells of the cluster: the event's name, and the line.
_TOLD = (
    ("failed", re.compile(r"Marking node (?P<id>\w{40}) as failing")),
    ("back", re.compile(r"Clear FAIL state for node (?P<id>\w{40})")),
    ("election", re.compile(r"Starting a failover election for epoch \d+")),
    ("vote", re.compile(r"Failover auth granted to (?P<id>\w{40})")),
    ("elected", re.compile(r"Failover election won")),
    ("demoted", re.compile(r"Reconfiguring myself as a replica of (?P<id>\w{40})")),
    ("adopted", re.compile(r"Migrating to orphaned master (?P<id>\w{40})")),
    ("state", re.compile(r"Cluster state changed: \w+")),
)


@lru_cache(maxsize=4096)  # every look at a lab goes through all of its logs
def event_in(text: str) -> tuple[str, str, str] | None:
    """The kind of event in a line, the ID of the node that it is about or "", and its words."""
    for kind, pattern in _TOLD:
        if (told := pattern.search(text)) is not None:
            return kind, told.groupdict().get("id", ""), told[0]
    return None
