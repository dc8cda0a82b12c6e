"""Work out how long each replica has been waiting for its master, for the draining timers."""

from collections.abc import Mapping, Sequence

from redislab.labs.internals import Internals
from redislab.labs.lab import Lab
from redislab.labs.replication.lab import ReplicationLab, ReplicationSnapshot
from redislab.views.core.recording import Json

DIRECTIVE = "repl-timeout"
DEFAULT_TIMEOUT_SECONDS = 60
INFO_RESOLUTION_SECONDS = 1.0  # INFO counts the silence in whole seconds


class ReplicaTimers:
    """Tracks each replica's `repl-timeout` without extra queries, which would change a simulation.

    The timeout comes from the lab's configuration. There are no timers where it is unknown: on
    attached servers, and once a recorded command has mentioned it.
    """

    def __init__(self, lab: Lab) -> None:
        self._lab = lab
        self._timeout = 0
        if isinstance(lab, ReplicationLab):
            configured = str(Internals(lab).directives.get(DIRECTIVE, DEFAULT_TIMEOUT_SECONDS))
            self._timeout = int(configured) if configured.isdecimal() else 0
        self._actions_read = 0
        self._since: dict[str, float] = {}

    def restore(self, timers: Mapping[str, Sequence[float]]) -> None:
        """Continue the timers of a frame, as `update` returned them."""
        self._since = {name: since for name, (since, _) in timers.items()}

    def update(self, snapshot: ReplicationSnapshot) -> dict[str, Json]:
        """Return [since, timeout] in seconds for each connected replica of a silent master."""
        if self._timeout:
            fresh = self._lab.actions[self._actions_read :]
            self._actions_read += len(fresh)
            if any(DIRECTIVE in str(each.options).lower() for each in fresh):
                self._timeout = 0
        before, self._since = self._since, {}
        for replica in snapshot.followers:
            is_silent = replica.behind is None or (replica.master, replica.name) in snapshot.cuts
            if self._timeout and is_silent and replica.link == "up":
                silence = int(snapshot.node(replica.name).info.get("master_last_io_seconds_ago", 0))
                since = round(snapshot.time - silence, 2)
                known = before.get(replica.name, since)
                is_same = abs(known - since) <= INFO_RESOLUTION_SECONDS
                self._since[replica.name] = known if is_same else since
        return {name: [since, self._timeout] for name, since in self._since.items()}
