"""Parse failover events from the log lines of cluster nodes, both redislab and real ones."""

import re

# The name of each event, and the pattern of its log line.
_EVENT_PATTERNS = (
    ("failed", re.compile(r"Marking node (?P<id>\w{40}) as failing")),
    ("back", re.compile(r"Clear FAIL state for node (?P<id>\w{40})")),
    ("election", re.compile(r"Starting a failover election for epoch \d+")),
    ("vote", re.compile(r"Failover auth granted to (?P<id>\w{40})")),
    ("elected", re.compile(r"Failover election won")),
    ("demoted", re.compile(r"Reconfiguring myself as a replica of (?P<id>\w{40})")),
    ("adopted", re.compile(r"Migrating to orphaned master (?P<id>\w{40})")),
    ("state", re.compile(r"Cluster state changed: \w+")),
)


def parse_cluster_event(text: str) -> tuple[str, str, str] | None:
    """Return (event kind, subject node ID or "", matched text) for a log line, or None."""
    for kind, pattern in _EVENT_PATTERNS:
        if (match := pattern.search(text)) is not None:
            return kind, match.groupdict().get("id", ""), match[0]
    return None
