"""Chaos testing: check the failure detection and elections of Sentinels in `sim`.

For each monitored master, this applies the invariants of `checks.py`. It adds three that need the
log lines of all nodes in exact chronological order, which only a simulation provides:

- A master is objectively down only if a quorum of Sentinels has seen it down.
- A leader has the votes of a majority of Sentinels, and of at least the quorum.
- A server is promoted only after a leader has selected it.
"""

from typing import cast

from redislab.chaos.checks import Failure, SentinelChecks
from redislab.chaos.observations import observe_sentinel
from redislab.chaos.schedule import Setup
from redislab.labs.sentinel.lab import SentinelLab
from redislab.labs.sentinel.snapshot import parse_sentinel_event
from redislab.labs.stack.lab import StackLab
from redislab.sentinel.model import SentinelState
from redislab.worlds.base import LogLine
from redislab.worlds.sim.world import SimWorld


class SentinelMonitor:
    """Monitors the Sentinels of one lab.

    Args:
        lab: A lab in `sim`.
        setup: The lab's parameters.
        checks: The checks of each master, by the name under which it is monitored.
        failures: The list to append violations to.
    """

    def __init__(
        self,
        lab: SentinelLab | StackLab,
        setup: Setup,
        checks: dict[str, SentinelChecks],
        failures: list[Failure],
    ) -> None:
        self._lab = lab
        self._setup = setup
        self._checks = checks
        self._failures = failures
        self._sentinel_names = setup.sentinel_names
        self._votes: dict[tuple[str, str, int], set[str]] = {}  # by master, candidate and epoch
        # The Sentinels that have ever seen each master down. Keyed by name, not by address: as in
        # Redis, the peers' reports about the old master still count for some seconds after a
        # switch.
        self._seen_down: dict[str, set[str]] = {}
        self._selected: set[str] = set()
        self._world = cast("SimWorld", lab.backend)
        self._world.log_watchers.append(self._on_log_line)

    def on_exit(self, name: str) -> None:
        """Record that a node has exited and will restart with only its files."""
        for checks in self._checks.values():
            checks.on_exit(name)

    def check_nodes(self) -> None:
        """Check the current state of the Sentinels."""
        nodes = {name: self._world.running(name) for name in self._sentinel_names}
        states = {name: node.state for name, node in nodes.items() if node is not None}
        for service, checks in self._checks.items():
            seen = [
                observe_sentinel(name, each, each.masters[service]) for name, each in states.items()
            ]
            checks.check_states(self._lab.now, seen)

    def _on_log_line(self, name: str, line: LogLine) -> None:
        if name not in self._sentinel_names:
            handle = self._lab.nodes[name]
            is_selected = f"{handle.host}:{handle.port}" in self._selected
            if "MASTER MODE enabled" in line.text and not is_selected:
                self._fail(f"{name} is promoted, though no leader has selected it")
            return
        event, node = parse_sentinel_event(name, line), self._world.running(name)
        if event is None or node is None:
            return
        if event.kind == "+vote-for-leader":
            self._count_vote(name, node.state)
            return
        words = event.detail.split()
        for service in [each for each in self._checks if each in words] or self._checks:
            self._checks[service].on_log_line(name, line)
        if event.kind == "+selected-slave":
            self._selected.add(words[1])
            checks = self._checks[words[words.index("@") + 1]]
            checks.check_selection(line.time, name, event.detail, node.state, node.now_ms())
        elif event.kind == "+elected-leader":
            self._check_leader(name, node.state, words[1])
        elif event.kind == "+sdown" and words[0] == "master":
            self._seen_down.setdefault(words[1], set()).add(name)
        elif event.kind == "+odown":
            self._check_quorum(name, node.state, words[1])

    def _count_vote(self, name: str, state: SentinelState) -> None:
        """Read a vote from the state, because its log line does not name the master."""
        for service, checks in self._checks.items():
            master = state.masters[service]
            if master.leader:
                checks.vote(self._lab.now, name, master.leader, master.leader_epoch)
                key = (service, master.leader, master.leader_epoch)
                self._votes.setdefault(key, set()).add(name)

    def _check_leader(self, name: str, state: SentinelState, service: str) -> None:
        """Check that an elected leader has the votes of both a majority and the quorum."""
        # A candidate that learns a later epoch requests votes in that epoch, as in Redis.
        epochs = (state.masters[service].failover_epoch, state.current_epoch)
        votes = len(set().union(*(self._votes.get((service, state.my_id, e), ()) for e in epochs)))
        needed = max(self._setup.sentinels // 2 + 1, self._setup.quorum)
        if votes < needed:
            self._fail(f"{name} leads epoch {epochs[0]} with {votes} votes but needs {needed}")

    def _check_quorum(self, name: str, state: SentinelState, service: str) -> None:
        """Check that a quorum agrees when a Sentinel marks a master objectively down."""
        master = state.masters[service]
        agree = 1 + sum(peer.master_down for peer in master.peers.values())
        agree = min(agree, len(self._seen_down.get(service, ())))
        if agree < self._setup.quorum:
            message = f"{name} marks {master.address} objectively down with {agree} Sentinels"
            self._fail(f"{message}, but the quorum is {self._setup.quorum}")

    def _fail(self, message: str) -> None:
        """Record a violated invariant."""
        self._failures.append(Failure(self._lab.now, message))
