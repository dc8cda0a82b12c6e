"""Sentinel invariants that must hold under any faults, checked at every step.

- A Sentinel votes once per epoch, even across a restart, so an epoch has at most one leader.
- Epochs never decrease, even across a restart: neither a Sentinel's current epoch, nor the master's
  config epoch, nor the epoch of its vote.
- A config epoch belongs to one master.
- A promoted replica was eligible, and the best eligible one, according to the leader's state.

Three known flaws of Sentinel itself are reported as notes, not failures. First, a Sentinel that
learns a later epoch for the master address that it already has does not save it until the next
change, so after a restart in between it has the earlier epoch. Second, suppose that a leader has
promoted a replica and is waiting for the others to follow it when another Sentinel wins the next
election and promotes the first leader's old master. The first leader then learns a later epoch with
the address that it still has for its master. It adopts the epoch and continues, and finally
announces its own replica with an epoch in which a different server was promoted. A hello with the
same epoch changes no configuration, so both are announced until the next failover
(`sentinelProcessHelloMessage` in Redis 7.0). Third, a candidate that learns a later epoch counts
the votes of that epoch, but leads with the epoch in which it started (`sentinelGetLeader`), which
may already have a leader.

A replica's eligibility can be checked only in `sim`, where the leader's state can be read at the
moment of selection. The criteria are in Sentinel's documentation. They are restated here so that
the check does not trust the code under test.
"""

import re
from collections.abc import Iterable
from dataclasses import dataclass, replace

from redislab.chaos.observations import SentinelObservation
from redislab.labs.sentinel.snapshot import parse_sentinel_event
from redislab.sentinel.model import Master, Replica, SentinelState
from redislab.worlds.base import LogLine

_SELECTED_REPLICA_PATTERN = re.compile(r"slave (\S+) ")
# As in Redis: a PING is sent every second and must be answered within five; INFO is sent every ten.
_MAX_PING_SILENCE_MS = 5_000
_MAX_INFO_AGE_MS = 30_000


@dataclass(frozen=True, slots=True)
class Failure:
    """A violated invariant.

    Attributes:
        time: The time of the violation, in seconds of the lab's clock.
        what: A one-sentence description.
    """

    time: float
    what: str

    def __str__(self) -> str:
        return f"at {self.time:.3f} s: {self.what}"


class SentinelChecks:
    """Checks the Sentinel invariants of one master against the history observed so far.

    Args:
        failures, notes: Lists to append to, which the checks of several masters can share.

    Attributes:
        failures: The violations found.
        notes: Occurrences of known flaws.
        leaders: The winner of each epoch that had an election.
        switches: The number of times that a Sentinel switched to another master.
        tilts: The number of times that a Sentinel entered TILT mode.
    """

    def __init__(
        self, failures: list[Failure] | None = None, notes: list[Failure] | None = None
    ) -> None:
        self.failures = [] if failures is None else failures
        self.notes = [] if notes is None else notes
        self.leaders: dict[int, str] = {}
        self.switches = 0
        self.tilts = 0
        self._votes: dict[tuple[str, int], str] = {}
        self._current_epochs: dict[str, int] = {}
        self._failover_epochs: dict[str, int] = {}
        self._seen: dict[str, SentinelObservation] = {}
        self._masters: dict[int, tuple[str, str]] = {}
        self._ended: dict[str, None] = {}
        # Leaders that adopted a later epoch during their failover, and the masters they announce
        # with it.
        self._overtaken: dict[tuple[str, int], None] = {}
        self._strays: dict[tuple[int, str], None] = {}
        self._shared: set[int] = set()  # epochs with a second leader, elected by later votes

    # -- log lines -------------------------------------------------------------------------------

    def on_log_line(self, name: str, line: LogLine) -> tuple[str, str] | None:
        """Process a Sentinel's log line; return its event kind and detail, or None."""
        event = parse_sentinel_event(name, line)
        if event is None:
            return None
        if event.kind == "+new-epoch":
            self._current_epochs[name] = int(event.detail)
        elif event.kind == "+try-failover":
            self._failover_epochs[name] = self._current_epochs.get(name, 0)
        elif event.kind == "+vote-for-leader":
            leader, epoch = event.detail.split()
            self.vote(line.time, name, leader, int(epoch))
        elif event.kind == "+elected-leader":
            self._check_election(line.time, name, self._failover_epochs.get(name, 0))
        elif event.kind == "+switch-master":
            self.switches += 1
        elif event.kind == "+tilt":
            self.tilts += 1
        return event.kind, event.detail

    def vote(self, time: float, voter: str, leader: str, epoch: int) -> None:
        """Record a vote, and check that it is the voter's only one in its epoch."""
        before = self._votes.setdefault((voter, epoch), leader)
        if before != leader:
            self._fail(
                time, f"{voter} votes for {leader} in epoch {epoch} after voting for {before}"
            )

    def _check_election(self, time: float, leader: str, epoch: int) -> None:
        """Record an election's winner, and check that its epoch has no other leader."""
        before = self.leaders.setdefault(epoch, leader)
        if before == leader:
            return
        message = f"{leader} is elected in epoch {epoch}, which {before} already won"
        if (later := self._current_epochs.get(leader, 0)) > epoch:
            self.notes.append(Failure(time, f"{message}, with the votes of epoch {later}"))
            self._shared.add(epoch)
        else:
            self._fail(time, message)

    def on_exit(self, name: str) -> None:
        """Record that a Sentinel has exited and will restart with only its config file."""
        self._ended[name] = None

    # -- states ----------------------------------------------------------------------------------

    def check_states(self, time: float, observations: Iterable[SentinelObservation]) -> None:
        """Check the Sentinels' current states against their previous ones."""
        for observation in observations:
            before = self._seen.get(observation.name)
            now = observation
            if before is not None and observation.leader_epoch < 0:
                now = replace(observation, leader=before.leader, leader_epoch=before.leader_epoch)
            if now == before:
                continue
            self._seen[now.name] = now
            if before is not None:
                self._check_transition(time, before, now)
            if now.config_epoch and now.master:
                self._check_one_master_per_epoch(time, now)

    def _check_one_master_per_epoch(self, time: float, observation: SentinelObservation) -> None:
        """Check that a config epoch has only one master."""
        epoch, stray = observation.config_epoch, (observation.config_epoch, observation.master)
        if epoch in self._shared:
            return
        if (observation.name, epoch) in self._overtaken:
            first = self._masters.get(epoch, (observation.master, ""))
            if first[0] != observation.master and stray not in self._strays:
                self._strays[stray] = None
                message = (
                    f"{observation.name}, overtaken in its "
                    f"failover, reports {observation.master} as master in epoch"
                )
                self.notes.append(Failure(time, f"{message} {epoch}, whose master is {first[0]}"))
        elif stray not in self._strays:
            first = self._masters.setdefault(epoch, (observation.master, observation.name))
            if first[0] != observation.master:
                self._fail(
                    time,
                    f"{observation.name} reports master {observation.master} in epoch {epoch},"
                    f" but {first[1]} reported {first[0]}",
                )

    def _check_transition(
        self, time: float, before: SentinelObservation, after: SentinelObservation
    ) -> None:
        """Check that a Sentinel's epochs have not decreased between two observations."""
        ended = self._ended.pop(after.name, self) is None
        for field_name in ("epoch", "config_epoch", "leader_epoch"):
            earlier, later = getattr(before, field_name), getattr(after, field_name)
            if later >= earlier:
                continue
            message = f"the {field_name} of {after.name} goes back from {earlier} to {later}"
            if ended and field_name == "config_epoch" and after.master == before.master:
                self.notes.append(Failure(time, f"{message} on exit: it was not saved to disk"))
            else:
                self._fail(time, message)
        epoch = after.config_epoch
        if before.leads and epoch > before.config_epoch and self.leaders.get(epoch) != after.name:
            self._overtaken[after.name, epoch] = None

    # -- replica selection -----------------------------------------------------------------------

    def check_selection(
        self, time: float, name: str, detail: str, state: SentinelState, now: int
    ) -> None:
        """Check that the replica selected by a leader is eligible and the best one.

        Args:
            time: The lab's time.
            name: The leader's name.
            detail: The detail of its `+selected-slave` event.
            state: The leader's state.
            now: The time on the leader's clock, in milliseconds since the Unix epoch.
        """
        found = _SELECTED_REPLICA_PATTERN.match(detail)
        for master in state.masters.values():
            chosen = master.replicas.get(found[1]) if found is not None else None
            if chosen is None:
                continue
            wrong = ineligibility_reason(master, chosen, now)
            if wrong:
                self._fail(time, f"{name} promotes {chosen.name}, {wrong}")
            for other in master.replicas.values():
                if not ineligibility_reason(master, other, now) and _is_better(other, chosen):
                    self._fail(
                        time, f"{name} promotes {chosen.name}, but {other.name} ranks higher"
                    )

    def _fail(self, time: float, message: str) -> None:
        """Record a violated invariant."""
        self.failures.append(Failure(time, message))


def ineligibility_reason(master: Master, replica: Replica, now: int) -> str:
    """Return why a replica cannot be promoted, or "" if it is eligible.

    This follows "Replica selection and priority" in Sentinel's documentation, and
    `sentinelSelectSlave` in `src/sentinel.c` of Redis 7.0 for the values that it does not give.
    """
    info_age_max, link_down_max = _MAX_INFO_AGE_MS, 10 * master.down_after
    if master.s_down:
        info_age_max, link_down_max = (
            _MAX_PING_SILENCE_MS,
            link_down_max + now - master.s_down_since,
        )
    reasons = {
        "which is down": replica.s_down,
        "which is disconnected": not replica.link.has_commands,
        "which did not answer for 5 s": now - replica.link.last_available > _MAX_PING_SILENCE_MS,
        "which has priority 0": replica.priority == 0,
        f"whose INFO is older than {info_age_max} ms": now - replica.info_time > info_age_max,
        f"whose master link was down for {link_down_max} ms": replica.master_link_down
        > link_down_max,
    }
    return next((message for message, is_so in reasons.items() if is_so), "")


def _is_better(one: Replica, other: Replica) -> bool:
    """Return whether a replica ranks before another, by priority, offset and run ID."""
    if one.priority != other.priority:
        return one.priority < other.priority
    if one.offset != other.offset:
        return one.offset > other.offset
    # A replica that has not reported its run ID ranks last.
    return bool(one.run_id) and (not other.run_id or one.run_id.lower() < other.run_id.lower())
