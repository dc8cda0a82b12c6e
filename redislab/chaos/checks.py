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

from __future__ import annotations

import re
from collections.abc import Iterable
from dataclasses import dataclass, replace

from redislab.chaos.sights import Sight
from redislab.labs.sentinelstate import log_event
from redislab.sentinel.model import Master, Replica, SentinelState
from redislab.worlds.base import LogLine

_CHOSEN = re.compile(r"slave (\S+) ")
# As in Redis: a PING is sent every second and must be answered within five; INFO is sent every ten.
_ANSWER_MS_MAX = 5_000
_INFO_MS_MAX = 30_000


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


class Checks:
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
        self._heard: dict[str, int] = {}
        self._tried: dict[str, int] = {}
        self._seen: dict[str, Sight] = {}
        self._masters: dict[int, tuple[str, str]] = {}
        self._ended: dict[str, None] = {}
        # Leaders that adopted a later epoch during their failover, and the masters they announce
        # with it.
        self._overtaken: dict[tuple[str, int], None] = {}
        self._strays: dict[tuple[int, str], None] = {}
        self._shared: set[int] = set()  # epochs with a second leader, elected by later votes

    # -- log lines -------------------------------------------------------------------------------

    def line(self, name: str, line: LogLine) -> tuple[str, str] | None:
        """Process a Sentinel's log line; return its event kind and detail, or None."""
        event = log_event(name, line)
        if event is None:
            return None
        if event.kind == "+new-epoch":
            self._heard[name] = int(event.detail)
        elif event.kind == "+try-failover":
            self._tried[name] = self._heard.get(name, 0)
        elif event.kind == "+vote-for-leader":
            leader, epoch = event.detail.split()
            self.vote(line.time, name, leader, int(epoch))
        elif event.kind == "+elected-leader":
            self._elect(line.time, name, self._tried.get(name, 0))
        elif event.kind == "+switch-master":
            self.switches += 1
        elif event.kind == "+tilt":
            self.tilts += 1
        return event.kind, event.detail

    def vote(self, time: float, voter: str, leader: str, epoch: int) -> None:
        """Record a vote, and check that it is the voter's only one in its epoch."""
        before = self._votes.setdefault((voter, epoch), leader)
        if before != leader:
            self._fail(time, f"{voter} votes for {leader} in epoch {epoch}, after {before}")

    def _elect(self, time: float, leader: str, epoch: int) -> None:
        before = self.leaders.setdefault(epoch, leader)
        if before == leader:
            return
        what = f"{leader} is elected in epoch {epoch}, in which {before} was"
        if (later := self._heard.get(leader, 0)) > epoch:
            self.notes.append(Failure(time, f"{what}, with the votes of epoch {later}"))
            self._shared.add(epoch)
        else:
            self._fail(time, what)

    def ended(self, name: str) -> None:
        """Record that a Sentinel has exited and will restart with only its config file."""
        self._ended[name] = None

    # -- states ----------------------------------------------------------------------------------

    def look(self, time: float, seen: Iterable[Sight]) -> None:
        """Check the Sentinels' current states against their previous ones."""
        for sight in seen:
            before = self._seen.get(sight.name)
            now = sight
            if before is not None and sight.leader_epoch < 0:
                now = replace(sight, leader=before.leader, leader_epoch=before.leader_epoch)
            if now == before:
                continue
            self._seen[now.name] = now
            if before is not None:
                self._compare(time, before, now)
            if now.config_epoch and now.master:
                self._hold_master(time, now)

    def _hold_master(self, time: float, sight: Sight) -> None:
        """Check that a config epoch has only one master."""
        epoch, stray = sight.config_epoch, (sight.config_epoch, sight.master)
        if epoch in self._shared:
            return
        if (sight.name, epoch) in self._overtaken:
            first = self._masters.get(epoch, (sight.master, ""))
            if first[0] != sight.master and stray not in self._strays:
                self._strays[stray] = None
                what = f"{sight.name}, overtaken in its failover, names {sight.master} in epoch"
                self.notes.append(
                    Failure(time, f"{what} {epoch}, the master of which is {first[0]}")
                )
        elif stray not in self._strays:
            first = self._masters.setdefault(epoch, (sight.master, sight.name))
            if first[0] != sight.master:
                self._fail(
                    time,
                    f"{sight.name} names {sight.master} in epoch {epoch},"
                    f" in which {first[1]} named {first[0]}",
                )

    def _compare(self, time: float, before: Sight, after: Sight) -> None:
        ended = self._ended.pop(after.name, self) is None
        for what in ("epoch", "config_epoch", "leader_epoch"):
            earlier, later = getattr(before, what), getattr(after, what)
            if later >= earlier:
                continue
            told = f"the {what} of {after.name} goes back from {earlier} to {later}"
            if ended and what == "config_epoch" and after.master == before.master:
                self.notes.append(Failure(time, f"{told} as it ends: it was not in its file"))
            else:
                self._fail(time, told)
        epoch = after.config_epoch
        if before.leads and epoch > before.config_epoch and self.leaders.get(epoch) != after.name:
            self._overtaken[after.name, epoch] = None

    # -- replica selection -----------------------------------------------------------------------

    def choice(self, time: float, name: str, detail: str, state: SentinelState, now: int) -> None:
        """Check that the replica selected by a leader is eligible and the best one.

        Args:
            time: The lab's time.
            name: The leader's name.
            detail: The detail of its `+selected-slave` event.
            state: The leader's state.
            now: The time on the leader's clock, in milliseconds since the Unix epoch.
        """
        found = _CHOSEN.match(detail)
        for master in state.masters.values():
            chosen = master.replicas.get(found[1]) if found is not None else None
            if chosen is None:
                continue
            wrong = unfitness(master, chosen, now)
            if wrong:
                self._fail(time, f"{name} promotes {chosen.name}, {wrong}")
            for other in master.replicas.values():
                if not unfitness(master, other, now) and _is_better(other, chosen):
                    self._fail(time, f"{name} promotes {chosen.name}, and {other.name} is better")

    def _fail(self, time: float, what: str) -> None:
        self.failures.append(Failure(time, what))


def unfitness(master: Master, replica: Replica, now: int) -> str:
    """Return why a replica cannot be promoted, or "" if it is eligible.

    This follows "Replica selection and priority" in Sentinel's documentation, and
    `sentinelSelectSlave` in `src/sentinel.c` of Redis 7.0 for the values that it does not give.
    """
    fresh, apart = _INFO_MS_MAX, 10 * master.down_after
    if master.s_down:
        fresh, apart = _ANSWER_MS_MAX, apart + now - master.s_down_since
    wrong = {
        "which is down": replica.s_down,
        "to which it has no connection": not replica.link.has_commands,
        "which did not answer for 5 s": now - replica.link.available > _ANSWER_MS_MAX,
        "which is never to be promoted": replica.priority == 0,
        f"of which it has not heard for {fresh} ms": now - replica.info_time > fresh,
        f"which was without its master for {apart} ms": replica.master_link_down > apart,
    }
    return next((what for what, is_so in wrong.items() if is_so), "")


def _is_better(one: Replica, other: Replica) -> bool:
    """Return whether a replica ranks before another, by priority, offset and run ID."""
    if one.priority != other.priority:
        return one.priority < other.priority
    if one.offset != other.offset:
        return one.offset > other.offset
    # A replica that has not reported its run ID ranks last.
    return bool(one.run_id) and (not other.run_id or one.run_id.lower() < other.run_id.lower())
