"""The logic of the partition exercise: assign hosts to sides, cut, heal, and record the outcome.

The outcome comes from the lab: SENTINEL CKQUORUM on each side, the failover events, which clients
still got OK at the end of the cut, and which of their writes are missing after healing.
"""

from collections.abc import Callable, Iterable
from dataclasses import asdict, dataclass, field
from itertools import combinations
from typing import Any

import redis

from redislab.i18n import tr, tr_noop
from redislab.i18n.names import unknown_name
from redislab.labs.core.lost_writes import LostWrite
from redislab.labs.core.refusals import refusal, translated_refusal
from redislab.labs.sentinel.lab import SentinelLab
from redislab.labs.sentinel.snapshot import SentinelSnapshot, SentinelStatus
from redislab.labs.sentinel.writer import SentinelWriter
from redislab.views.core.recording import Frame, Json, Recorder
from redislab.views.core.script import Script, script_meta, scripted
from redislab.views.core.scripted_lab import ScriptedLabWatch
from redislab.views.lessons.partition_rules import (
    QUESTIONS,
    SIDE_CHOICES,
    SIDES,
    Rules,
    Side,
    expected_answers,
    side_choice,
)
from redislab.views.topologies.sentinel import SentinelWatch
from redislab.views.topologies.sentinel_obstacles import is_cut, retry_delay_end, unmet_condition
from redislab.worlds.any_thread import any_thread
from redislab.worlds.base import OBSERVER

FRAMES_MAX = 200
STEP_SECONDS = 1.0  # between two frames
CUT_SECONDS = 10.0  # how long a cut lasts: time to notice, to vote, and to promote
END_SECONDS = 2.0  # a client that got OK this close to the end of the cut counts as writing
# The longest wait for the lab to recover after the network is healed.
SETTLE_SECONDS = 90.0
CLIENTS = ("client-1", "client-2")
WRITE_RATE = 5.0  # writes per second of each client
LOST_WRITES_SHOWN = 30


@dataclass
class Round:
    """One partition, with its expected, predicted and actual outcome.

    Attributes:
        sides: {host: "A" or "B"}.
        master: The master before the cut.
        foretold: The expected answers to `QUESTIONS`, derived from the rules.
        answers: The reader's answers; None until they are submitted.
        outcome: The answers observed in the lab; None until the end of the cut.
        said: The CKQUORUM reply on each side.
        lost: Descriptions of the lost acknowledged writes; None until the network is healed.
        total: The total number of lost writes.
    """

    sides: dict[str, str]
    master: str = ""
    foretold: dict[str, str] = field(default_factory=dict)
    answers: dict[str, str] | None = None
    outcome: dict[str, str] | None = None
    said: dict[str, str] = field(default_factory=dict)
    lost: list[str] | None = None
    total: int = 0


class _Scene(SentinelWatch):
    """Adds the nodes, messages and writes of the Sentinel picture to another watch's recording."""

    def __init__(self, lab: SentinelLab, recorder: Recorder) -> None:
        self.recorder = recorder
        super().__init__(lab)

    def _new_recorder(self) -> Recorder:
        return self.recorder

    def state_of(self, snapshot: SentinelSnapshot) -> dict[str, Json]:
        return self._frame_state(snapshot)

    def lost_by(self, writer: SentinelWriter) -> list[LostWrite]:
        return self._find_lost_of(writer)


class PartitionWatch(ScriptedLabWatch):
    """Assigns hosts to sides, cuts and heals the network, and records the outcome.

    It starts two writing clients on their own hosts, `client-1` and `client-2`. Any other host in
    the lab (the host "client") can always reach every node.

    Args:
        lab: A healthy Sentinel lab.

    Attributes:
        recorder: The recorder of the view's frames.
        rounds: The partitions so far; the last one may not be cut yet.
        writers: The two clients.
        changed: Called whenever a round changes.
    """

    lab: SentinelLab
    changed: Callable[[], None]

    def __init__(self, lab: SentinelLab) -> None:
        super().__init__(lab)
        self.script = Script(lambda: self.lab.now, {})
        began = lab.now
        self.changed = lambda: None
        self.writers = {name: lab.writer(rate=WRITE_RATE, at=name) for name in CLIENTS}
        self.hosts = [*lab.nodes, *self.writers]
        self.rules = self._current_rules()
        self.rounds: list[Round] = []
        self.is_cut = False
        self._reported_lost: set[str] = set()  # keys that an earlier round reported as lost
        self._cut_at = 0.0
        meta: dict[str, Json] = {
            "questions": [[key, tr(question)] for key, question in QUESTIONS.items()],
            "choices": list(SIDE_CHOICES),
            "cut_seconds": CUT_SECONDS,
            "speed": 2,
            **asdict(self.rules),
        }
        self.recorder = Recorder(
            "partition",
            tr("A network partition: what does each side do?"),
            now=lambda: self.lab.now,
            sample=dict,
            meta=meta,
            late_meta=lambda: script_meta(self.script, lab, began),
            frames_max=FRAMES_MAX,
        )
        self._scene = _Scene(lab, self.recorder)
        self._begin_round(self._first_sides())

    # -- what the reader does ----------------------------------------------------------------------

    @scripted
    def put(self, side: str, *hosts: object) -> None:
        """Put hosts on a side, before the answers are submitted.

        Raises:
            ValueError: There is no such side or host, or the sides of this round are already fixed.
        """
        if side not in SIDES:
            raise ValueError(unknown_name("side", side, ("A", "B")))
        unknown = [str(host) for host in hosts if str(host) not in self.hosts]
        if unknown:
            raise ValueError(unknown_name("host", unknown[0], self.hosts))
        last = self.rounds[-1]
        if self.is_cut:
            raise translated_refusal(
                ValueError, tr_noop("the network is cut: heal it before you move a host")
            )
        if last.lost is None and last.answers is not None:
            reason = tr_noop("you have already answered for these sides: cut the network now")
            raise translated_refusal(ValueError, reason)
        if last.lost is not None:
            self._begin_round(dict(last.sides))
        self.rounds[-1].sides.update(dict.fromkeys(map(str, hosts), side))
        self._update_expected()

    @scripted
    def answer(self, **answers: str) -> None:
        """Submit an answer to each of `QUESTIONS`.

        Raises:
            ValueError: An answer is missing or invalid, or answers were already submitted.
        """
        last = self.rounds[-1]
        if last.answers is not None:
            raise translated_refusal(
                ValueError, tr_noop("you have already answered for these sides")
            )
        for key in QUESTIONS:
            if answers.get(key) not in SIDE_CHOICES:
                error = ValueError(
                    f"{key}: one of {', '.join(SIDE_CHOICES)}, not {answers.get(key)!r}"
                )
                raise refusal(error, tr("Answer all four questions first."))
        last.answers = {key: answers[key] for key in QUESTIONS}
        self._publish_rounds()

    @scripted
    def split(self, seconds: float = CUT_SECONDS) -> Round:
        """Partition the network, advance time, and return the round with its outcome.

        Args:
            seconds: How long to wait, on the lab's clock.

        Raises:
            ValueError: The network is already cut.
        """
        self.start_split()
        return self.finish_split(seconds)

    @scripted
    def start_split(self) -> None:
        """Partition the network, without advancing time.

        Raises:
            ValueError: The network is already cut.
        """
        if self.is_cut:
            raise translated_refusal(
                ValueError, tr_noop("the network is cut already: heal it first")
            )
        if self.rounds[-1].lost is not None:
            self._begin_round(dict(self.rounds[-1].sides))
        self._update_expected()
        last = self.rounds[-1]
        others = [host for host in self.lab.backend.hosts if host not in self.hosts]
        a, b = ([host for host in self.hosts if last.sides[host] == side] for side in SIDES)
        self._cut_at = self.lab.now
        self.is_cut = True
        self.do(lambda: self.lab.partition(a, b, between=others))

    @property
    def seconds_left(self) -> float | None:
        """How long until the cut's outcome is due; None unless a cut is waiting for its outcome."""
        if not self.is_cut or self.rounds[-1].outcome is not None:
            return None
        return max(self._cut_at + CUT_SECONDS - self.lab.now, 0.0)

    @scripted
    def finish_split(self, seconds: float = 0.0) -> Round:
        """Advance time, and return the round with the outcome of its partition."""
        last = self.rounds[-1]
        self.advance_time(seconds)
        last.said = {side: self._quorum_on(side) for side in SIDES}
        last.outcome = self._observed_answers()
        self._publish_rounds()
        return last

    @scripted
    def heal(self) -> None:
        """Heal the network and all nodes, wait until the lab has recovered, and count the losses.

        Raises:
            TimeoutError: The lab did not recover.
        """

        def heal_links() -> None:
            self.lab.heal()
            self.is_cut = False  # before the next frame, which draws it

        self.do(heal_links)
        for name in self.lab.nodes:
            state = self.lab.backend.state(name)
            if state != "running":
                (self.resume if state == "paused" else self.restart)(name)
        ends = self.lab.now + SETTLE_SECONDS
        while not (now := self.lab.snapshot()).settled:
            if self.lab.now >= ends:
                reason = tr_noop("the lab had not recovered {seconds:g} s after the cut was healed")
                raise translated_refusal(TimeoutError, reason, seconds=SETTLE_SECONDS)
            self.advance_time(STEP_SECONDS)
        last = self.rounds[-1]
        if last.outcome is not None:
            lost = self._newly_lost_writes()
            last.total += len(lost)  # a round can be healed more than once
            last.lost = [*(last.lost or ()), *map(str, lost)][:LOST_WRITES_SHOWN]
            self._publish_rounds()
        self._wait_out_retry_delay(now.sentinels)

    def advance_time(self, seconds: float) -> None:
        """Advance the lab's clock, recording one frame per second."""
        steps = max(1, round(seconds / STEP_SECONDS))
        for _ in range(steps):
            self.lab.run_for(seconds / steps)
            self.sample()

    def stop(self) -> None:
        """Stop the writing clients."""
        for writer in self.writers.values():
            writer.stop()

    # -- recording ---------------------------------------------------------------------------------

    @any_thread()
    def sample(self) -> None:
        """Record a frame now."""
        with self._lock:
            snapshot = self.lab.snapshot()
            hosts: list[Json] = [self._host_state(name, snapshot) for name in self.hosts]
            state: dict[str, Json] = {
                **self._scene.state_of(snapshot),
                "counted": self.rounds[-1].lost is not None,
                "round": len(self.rounds),
                "cut": self.is_cut,
                "away": away_side(snapshot, self.rounds[-1]) if self.is_cut else None,
                "unavailable": ["cut"] if self.is_cut else [],
                "hosts": hosts,
            }
            last = self.recorder.last
            # If the lab was closed meanwhile, unresponsive nodes are not real failures.
            if not self.lab.closed and (last is None or self._is_playing or last.state != state):
                self.recorder.sync_events(self.lab.events)
                self.recorder.add(Frame(snapshot.time, state))

    def _host_state(self, name: str, snapshot: SentinelSnapshot) -> dict[str, Json]:
        """Return a host's entry. Any server is a "replica", because `master` names the master."""
        is_sentinel = any(each.name == name for each in snapshot.sentinels)
        kind = "Sentinel" if is_sentinel else "replica"
        return {"name": name, "kind": "client" if name in self.writers else kind}

    def _publish_rounds(self) -> None:
        """Record the current rounds and a frame, and call `changed`."""
        rounds: list[Json] = [asdict(each) for each in self.rounds]
        self.recorder.set_meta(rounds=rounds)
        self.sample()
        self.changed()

    def _wait_out_retry_delay(self, sentinels: Iterable[SentinelStatus]) -> None:
        """Wait until the Sentinels may attempt a failover again, unless that takes too long.

        Otherwise, an attempt that failed in this partition would decide the outcome of the next.
        """
        timeouts = {x.name: x.failover_timeout_ms for x in sentinels}
        left = retry_delay_end(self.lab.log_events(), timeouts) - self.lab.now
        if 0 < left <= SETTLE_SECONDS:
            self.advance_time(left)

    def _begin_round(self, sides: dict[str, str]) -> None:
        """Start a new round of the exercise, with each host on the given side."""
        self.rounds.append(Round(sides))
        self._update_expected()

    def _update_expected(self) -> None:
        """Recompute and publish the current round's expected answers from its sides."""
        last = self.rounds[-1]
        last.master = self.lab.master.name
        a, b = (self._hosts_on_side(side) for side in SIDES)
        last.foretold = expected_answers(a, b, self.rules)
        self._publish_rounds()

    def _hosts_on_side(self, side: str) -> Side:
        here = [host for host in self.hosts if self.rounds[-1].sides[host] == side]
        master = self.rounds[-1].master
        servers = {each.name for each in self.lab.servers}
        return Side(
            sentinels=sum(each.name in here for each in self.lab.sentinels),
            replicas=sum(host in servers and host != master for host in here),
            has_master=master in here,
            has_client=any(host in self.writers for host in here),
        )

    def _first_sides(self) -> dict[str, str]:
        """Return the classic partition: the master, one Sentinel and one client on their own."""
        alone = {self.lab.master.name, self.lab.sentinels[0].name, "client-1"}
        return {host: "A" if host in alone else "B" for host in self.hosts}

    def _current_rules(self) -> Rules:
        snapshot = self.lab.snapshot()
        client: Any = self.lab.client(snapshot.master_name, at=OBSERVER, decode_responses=True)
        config = client.config_get("min-replicas-to-write")
        return Rules(
            voters=len(snapshot.sentinels),
            quorum=max(each.quorum for each in snapshot.sentinels),
            min_replicas=int(config["min-replicas-to-write"]),
        )

    # -- the outcome -------------------------------------------------------------------------------

    def _observed_answers(self) -> dict[str, str]:
        """Derive the answers to `QUESTIONS` from what actually happened during the partition."""
        replies = self.rounds[-1].said
        promoted = {
            self.rounds[-1].sides[event.node]
            for event in self.lab.log_events()
            if event.kind == "+promoted-slave" and event.time >= self._cut_at
        }
        recent = self.lab.now - END_SECONDS
        writing = {
            self.rounds[-1].sides[name]
            for name, writer in self.writers.items()
            if any(each.ended is not None and each.ended >= recent for each in writer.acknowledged)
        }
        found = {
            "quorum": [bool(replies[side]) and "quorum for" not in replies[side] for side in SIDES],
            "majority": [bool(replies[side]) and "majority" not in replies[side] for side in SIDES],
            "failover": [side in promoted for side in SIDES],
            "writes": [side in writing for side in SIDES],
        }
        return {key: side_choice(in_a=a, in_b=b) for key, (a, b) in found.items()}

    def _quorum_on(self, side: str) -> str:
        """Return the SENTINEL CKQUORUM reply on a side, or "" if none there answers."""
        for each in self.lab.sentinels:
            is_running = self.lab.backend.state(each.name) == "running"
            if is_running and self.rounds[-1].sides[each.name] == side:
                client: Any = self.lab.sentinel_client(each, at=OBSERVER, decode_responses=True)
                try:
                    return str(client.execute_command("SENTINEL", "CKQUORUM", self.lab.service))
                except redis.ResponseError as reply:
                    return str(reply)
        return ""

    def _newly_lost_writes(self) -> list[LostWrite]:
        lost = [each for writer in self.writers.values() for each in self._scene.lost_by(writer)]
        fresh = [each for each in lost if each.key not in self._reported_lost]
        self._reported_lost |= {each.key for each in lost}
        return sorted(fresh, key=lambda each: each.acknowledged)


def away_side(now: SentinelSnapshot, current: Round) -> dict[str, Json] | None:
    """Return what the Sentinels across from the master count, and what they lack for a failover.

    Returns None if the sides don't explain that, because the master or another link is broken too.
    """
    sides, master = current.sides, current.master
    is_clean = all(is_cut(now, a, b) == (sides[a] != sides[b]) for a, b in combinations(sides, 2))
    away = [x for x in now.sentinels if x.up and sides.get(x.name, sides[master]) != sides[master]]
    is_suspected = all(each.master == master for each in away) and now.master_name == master
    if not (away and is_clean and is_suspected and now.master.up):
        return None
    counts = {(each.others + 1, each.quorum) for each in away}
    if len(counts) > 1:  # they disagree, after SENTINEL SET or RESET on one of them
        return None
    ((voters, quorum),) = counts
    lacks = unmet_condition(away[0], now)
    return {"count": len(away), "voters": voters, "quorum": quorum, "lacks": lacks}
