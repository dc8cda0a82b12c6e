"""Work out why a replica can't sync with its master, or can't replace it in a cluster.

Nothing here queries a server, because extra queries would change a simulation.
"""

import re

from redislab.labs.cluster.lab import ClusterLab
from redislab.labs.cluster.snapshot import ClusterSnapshot, Member
from redislab.labs.internals import Internals
from redislab.labs.lab import Lab
from redislab.labs.replication.lab import ReplicationLab, ReplicationSnapshot
from redislab.views.core.recording import Json

DEFAULT_VALIDITY_FACTOR = 10
DEFAULT_PING_PERIOD_SECONDS = 10

# The log lines that end an attempt to sync, by the kind of refusal; "" is any other outcome.
_SYNC_OUTCOMES = {
    "wrong password": re.compile(r"Unable to AUTH to MASTER"),
    "no password": re.compile(r"PSYNC from master: -NOAUTH"),
    "no permission": re.compile(r"PSYNC from master: -NOPERM"),
    "": re.compile(
        r"Full resync from master|Successful partial resync|Error condition on socket"
        r"|currently unable to PSYNC|REPLICAOF \S+ enabled|Ready to accept connections"
    ),
}


class SyncRefusals:
    """Reads from each replica's log why its master turned down its last attempt to sync."""

    def __init__(self, lab: Lab) -> None:
        self._lab = lab
        self._lines_read: dict[str, int] = {}
        self._latest: dict[str, str] = {}

    def update(self, snapshot: ReplicationSnapshot) -> dict[str, Json]:
        """Return the kind of refusal for each disconnected replica that got one."""
        if not isinstance(self._lab, ReplicationLab):  # attached servers have no readable log
            return {}
        names = [each.name for each in snapshot.followers if each.link != "up"]
        for name in names:
            start = self._lines_read.get(name, 0)
            lines = Internals(self._lab).record.log_lines(name, start)
            self._lines_read[name] = start + len(lines)
            for line in lines:
                for kind, pattern in _SYNC_OUTCOMES.items():
                    if pattern.search(line.text):
                        self._latest[name] = kind
        return {name: self._latest[name] for name in names if self._latest.get(name)}


def election_bars(lab: ClusterLab, snapshot: ClusterSnapshot) -> dict[str, Json]:
    """Return "no failover" or "too old" for each replica that wouldn't run for election."""
    bars: dict[str, Json] = {}
    for member in snapshot.members:
        if (own := member.myself) is None or not own.master:
            continue
        if "nofailover" in own.flags:
            bars[own.name] = "no failover"
        elif isinstance(lab, ClusterLab) and _is_data_too_old(lab, member):
            bars[own.name] = "too old"
    return bars


def _is_data_too_old(lab: ClusterLab, replica: Member) -> bool:
    """Apply the rule of `clusterHandleSlaveFailover` in Redis to a replica's INFO."""
    name, info = replica.node.name, replica.node.info
    age = int(info.get("master_link_down_since_seconds", info.get("master_last_io_seconds_ago", 0)))
    if age in {0, 1}:  # the usual case, which needs no search of the history
        return False
    factor = _setting(
        lab, name, "cluster-(?:replica|slave)-validity-factor", DEFAULT_VALIDITY_FACTOR
    )
    period = _setting(lab, name, "repl-ping-(?:replica|slave)-period", DEFAULT_PING_PERIOD_SECONDS)
    timeout = _setting(lab, name, "cluster-node-timeout", round(lab.node_timeout * 1000)) / 1000
    has_never_synced = age < 0
    return factor > 0 and (has_never_synced or age - timeout > period + timeout * factor)


def _setting(lab: ClusterLab, node: str, pattern: str, default: int) -> int:
    """Return a numeric setting: the last one typed since the node's start, or the lab's."""
    for action in reversed(lab.actions):
        if action.a != node or action.refused:
            continue
        if action.do == "restart":
            break
        command = str(action.options.get("command", ""))
        if typed := re.match(rf"\s*config\s+set\s.*\b{pattern}\s+(\d+)", command, re.IGNORECASE):
            return int(typed[1])
    values = [
        str(value)
        for name, value in Internals(lab).directives.items()
        if re.fullmatch(pattern, name)
    ]
    return int(values[-1]) if values and values[-1].isdecimal() else default
