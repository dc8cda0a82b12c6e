"""The logic of the manual failover view: an incident, the operator's steps, and the result.

`ManualFailoverWatch` stages an incident (one replica falls behind, then the master dies while a
client writes), performs the operator's steps one at a time, and finally reports the downtime and
the lost writes. Each server's role and up/down status are always current, and so is the count of
lost writes while the client's server is a master, and which writes each server holds.
Replication offsets and link states are updated only when the operator reads INFO, with `look` or
at the prompt.
"""

from collections.abc import Callable
from dataclasses import dataclass, field
from functools import partial
from itertools import pairwise
from random import Random

import redis

from redislab.experiments.manual_failover import (
    SYNC_TIMEOUT_SECONDS,
    ManualFailoverResult,
    OperatorStep,
    longest_outage,
    outage_start,
    summarize_failover,
    wait_for_replication,
)
from redislab.i18n import tr, tr_noop, trc
from redislab.labs.core.lost_writes import LostWrite, MasterTerm, blame_restart, restarts_of
from redislab.labs.core.refusals import refusal, translated_refusal
from redislab.labs.core.writer import Write
from redislab.labs.internals import Internals
from redislab.labs.lab import NodeRef
from redislab.labs.prompt.sessions import CliEntry, command_words
from redislab.labs.replication.lab import ReplicationLab, ReplicationSnapshot
from redislab.labs.replication.writer import FixedWriter, count_failures
from redislab.views.core.audit import LostWrites
from redislab.views.core.holdings import Holdings
from redislab.views.core.recording import TIME_DIGITS, Frame, Json, Recorder
from redislab.views.core.script import Script, script_meta, scripted
from redislab.views.core.scripted_lab import ScriptedLabWatch
from redislab.views.core.tables import Table
from redislab.views.core.traffic import Traffic
from redislab.views.core.writers import WriteSpan, write_spans
from redislab.views.topologies.replication import NodeState, node_states
from redislab.worlds.any_thread import any_thread
from redislab.worlds.base import CLIENT, Event

FRAMES_MAX = 240
QUIET_SECONDS = 0.7  # at the start of an incident, before any fault
AFTER_STEP_SECONDS = 0.2  # after a fault or a step, so that the first writes show its effect
BEHIND_SECONDS = (0.5, 3.0)  # how long a replica is cut off before the master dies

# Steps that the lab already logs as events.
_LOGGED_BY_LAB = frozenset({"kill", "restart"})


@dataclass(slots=True)
class Incident:
    """One failure of the master and the operator's response.

    Attributes:
        number: The incident's number, starting at 1.
        began: When the client began to write, in seconds of the lab's clock.
        master: The server that dies.
        writer: The client.
        fault: When the master died; None before that.
        steps: The operator's steps so far.
        lost: The detection time and reason of each lost write, by key.
        run: The result; None until the incident is finished.
        ended: When the incident was finished.
        masters: The number of keys on each server that was a master at that time.
    """

    number: int
    began: float
    master: str
    writer: FixedWriter
    fault: float | None = None
    steps: list[OperatorStep] = field(default_factory=list)
    lost: dict[str, tuple[float, str]] = field(default_factory=dict)
    run: ManualFailoverResult | None = None
    ended: float = 0.0
    masters: dict[str, int] = field(default_factory=dict)

    def write_spans(self) -> list[WriteSpan]:
        """Return the outcomes of the client's writes so far."""
        return write_spans(self.writer.name, list(self.writer.writes), self.lost)


class ManualFailoverWatch(ScriptedLabWatch):
    """Stages master failures and performs the steps of a manual failover.

    Args:
        lab: A master and its replicas. Use `appendonly yes` so that a restarted server keeps its
            data.
        rate: The client's writes per second.
        boot_seconds: How long the dead master's machine takes to boot before a restart is possible.

    Attributes:
        recorder: The recorder of the view's frames.
        incidents: All incidents so far.
        rate: The client's writes per second.
        boot_seconds: How long the dead master's machine takes to boot.
        script: The log of the steps performed so far.
        shows_holdings: Whether the picture shows which writes each server holds.
    """

    lab: ReplicationLab
    shows_holdings = True

    def __init__(
        self, lab: ReplicationLab, *, rate: float = 25.0, boot_seconds: float = 10.0
    ) -> None:
        super().__init__(lab)
        self.rate = rate
        self.boot_seconds = boot_seconds
        self.incidents: list[Incident] = []
        self._finished_spans: list[WriteSpan] = []  # of the incidents before the last
        self._losses = LostWrites()  # of the last incident
        self._checked_after: object = None  # what had happened by its last check
        self.script = Script(lambda: self.lab.now, {"rate": rate, "boot_seconds": boot_seconds})
        began = lab.now
        self._last_info: dict[str, dict[str, Json]] = {}
        self._traffic = Traffic(lab)
        self._holdings = Holdings(lab)
        self._drawn_until = began  # the refused writes up to this time are in the traffic
        self.recorder = Recorder(
            "byhand",
            tr("A manual failover"),
            now=lambda: self.lab.now,
            sample=dict,
            meta={"writes": [], "runs": [], "speed": 1},
            late_meta=lambda: script_meta(self.script, lab, began),
            frames_max=FRAMES_MAX,
        )

    @property
    def incident(self) -> Incident | None:
        """The current incident, or the last one."""
        return self.incidents[-1] if self.incidents else None

    @property
    def in_incident(self) -> bool:
        """Whether an incident has begun and is not finished."""
        return self.incident is not None and self.incident.run is None

    @property
    def drawn_writers(self) -> list[FixedWriter]:
        """The clients whose writes the servers' lanes show: only that of the latest incident."""
        return [each.writer for each in self.incidents[-1:] if self.shows_holdings]

    @property
    def runs(self) -> list[ManualFailoverResult]:
        """The results of the finished incidents."""
        return [each.run for each in self.incidents if each.run is not None]

    def scoreboard(self) -> Table:
        """Return a table with one row per finished incident."""
        rows = tuple(
            (number, run.heir, round(run.downtime, 1), run.failed, len(run.lost))
            for number, run in enumerate(self.runs, 1)
        )
        return Table(scoreboard_head(), rows, caption=tr("Your runs"))

    # -- faults --------------------------------------------------------------------------------

    @scripted
    def begin(self, behind: NodeRef | None = None, behind_seconds: float | None = None) -> Incident:
        """Start an incident: sync the servers, start a client, cut off a replica, kill the master.

        Args:
            behind: The replica that falls behind; None picks one at random.
            behind_seconds: How long it is cut off from the master; None picks a random duration.

        Raises:
            RuntimeError: The previous incident is not finished.
            TimeoutError: The servers did not get in sync.
        """
        if self.in_incident:
            raise translated_refusal(
                RuntimeError, tr_noop("this run is not over yet: count the losses first")
            )
        master = self._resync_all()
        number = len(self.incidents) + 1
        rng = Random(f"incident/{self.lab.seed}/{number}")
        others = [name for name in self.lab.nodes if name != master]
        lagging = rng.choice(others) if behind is None else self.lab.find(behind).name
        drawn = round(rng.uniform(*BEHIND_SECONDS), 1)
        seconds = drawn if behind_seconds is None else behind_seconds
        began = self.lab.now
        writer = FixedWriter(self.lab, master, name=f"order-{number}", rate=self.rate)
        incident = Incident(number, began, master, writer)
        with self._lock:
            self._finished_spans += self.incident.write_spans() if self.incident else []
            self._losses = LostWrites()
            self.incidents.append(incident)
        self._read_info()
        self.sample()
        self.advance_time(QUIET_SECONDS)
        self.lab.cut(master, lagging)
        self.advance_time(seconds)
        incident.fault = self.lab.now
        self.do(lambda: self.lab.kill(master))
        self.advance_time(AFTER_STEP_SECONDS)
        return incident

    def _resync_all(self) -> str:
        """Repair all faults, make all servers follow one master, and return its name."""
        self.lab.heal()
        for handle in self.lab.nodes.values():
            if self.lab.backend.state(handle.name) == "paused":
                self.lab.resume(handle)
            if self.lab.snapshot().node(handle).state != "running":
                self._start(handle)
        previous = self.incident
        master = self.lab.master.name if previous is None else previous.writer.address
        # It may be a replica of a server that was restarted in its earlier role.
        if self.lab.snapshot().node(master).role != "master":
            self._retry_while_loading(master, partial(self.lab.promote, master))
        for name in self.lab.nodes:
            if name != master and self._master_of(name) != master:
                self._retry_while_loading(name, partial(self.lab.follow, name, master))
        wait_for_replication(self.lab, master)
        return master

    def _start(self, node: NodeRef) -> None:
        """Start a server and wait until it has loaded its data; until then it refuses commands."""
        self.lab.restart(node)
        self._wait_until_loaded(node)

    def _retry_while_loading(self, node: NodeRef, command: Callable[[], object]) -> None:
        """Run a command, and retry it for as long as the server replies LOADING."""
        while True:
            try:
                command()
            except redis.BusyLoadingError:
                self._wait_until_loaded(node)
            else:
                return

    def _wait_until_loaded(self, node: NodeRef) -> None:
        """Wait until a server has loaded its data."""
        self.lab.wait_until(
            lambda now: now.node(node).info.get("loading") == 0, timeout=SYNC_TIMEOUT_SECONDS
        )

    def _master_of(self, name: str) -> str:
        followers = {one.name: one.master for one in self.lab.snapshot().followers}
        return followers.get(name, "")

    # -- the operator's steps ------------------------------------------------------------------

    @scripted
    def think(self, seconds: float) -> None:
        """Advance the lab's clock by the time that the operator spends between two steps."""
        self.advance_time(seconds)

    @scripted
    def look(self) -> dict[str, dict[str, Json]]:
        """Return every server's offset and link state, from INFO replication."""
        self._step("look", "", self._read_info)
        return dict(self._last_info)

    @scripted
    def promote(self, node: NodeRef) -> None:
        """Promote a server with REPLICAOF NO ONE."""
        command = partial(self.lab.promote, node)
        self._step("promote", node, lambda: self._retry_while_loading(node, command))

    @scripted
    def follow(self, node: NodeRef, master: NodeRef) -> None:
        """Make a server a replica of `master` with REPLICAOF."""
        command = partial(self.lab.follow, node, master)
        self._step("follow", node, lambda: self._retry_while_loading(node, command), str(master))

    @scripted
    def point(self, node: NodeRef) -> None:
        """Give the client the address of this server."""
        incident = self._current_incident()
        self._step("point", node, lambda: incident.writer.point_at(node))

    @scripted
    def restart(self, node: NodeRef) -> None:
        """Restart a dead server once its machine has booted, and heal the network.

        Raises:
            RuntimeError: The machine is still booting.
        """
        incident = self._current_incident()
        left = (incident.fault or 0.0) + self.boot_seconds - self.lab.now
        if str(node) == incident.master and left > 0:
            reason = tr_noop("the machine is still starting, for {seconds:.0f} s more")
            raise translated_refusal(RuntimeError, reason, seconds=left)

        def heal_and_restart() -> None:
            self.lab.heal()
            self._start(node)

        self._step("restart", node, heal_and_restart)

    @scripted
    def restart_server(self, node: NodeRef) -> None:
        """Restart a server between two incidents, when it is no step of a failover."""
        self.do(lambda: self.lab.restart(node))

    @scripted
    def finish(self) -> ManualFailoverResult:
        """End the incident and return its downtime, failed writes and lost writes.

        Raises:
            RuntimeError: No incident is in progress.
            redis.RedisError: The server at the client's address does not answer.
        """
        incident = self._current_incident()
        fault = incident.began if incident.fault is None else incident.fault
        run = summarize_failover(
            incident.writer, incident.master, began=fault, steps=incident.steps
        )
        incident.writer.stop()
        with self._lock:
            incident.ended = self.lab.now
            nodes = self.lab.snapshot().nodes
            incident.masters = {each.name: each.keys for each in nodes if each.role == "master"}
            incident.run = run
            run_rows: list[Json] = [_incident_row(each) for each in self.incidents]
            self.recorder.set_meta(runs=run_rows)
        self.sample()
        return run

    def _after_command(self, entry: CliEntry) -> None:
        """Count a typed INFO, ROLE or REPLICAOF as the operator's step that it amounts to."""
        if not self.in_incident or entry.reply is None or entry.failed or entry.reply == "QUEUED":
            return
        command, argument = command_words(entry.line)
        step = partial(OperatorStep, self.lab.now)
        steps = self._current_incident().steps
        if command == "ROLE" or (command == "INFO" and "role:" in entry.reply):
            self._read_info(only=entry.node)
            steps.append(step("look"))
        elif command in {"REPLICAOF", "SLAVEOF"} and argument == "NO":
            steps.append(step("promote", entry.node))
        elif command in {"REPLICAOF", "SLAVEOF"}:
            master = self._master_of(entry.node)
            if master in self.lab.nodes:
                steps.append(step("follow", entry.node, master))

    def _current_incident(self) -> Incident:
        if self.incident is None or self.incident.run is not None:
            error = RuntimeError("no incident is under way: start one")
            raise refusal(error, tr('Nothing has failed yet. Press "let the master die" first.'))
        return self.incident

    def _step(
        self, step_name: str, node: NodeRef, action: Callable[[], object], detail: str = ""
    ) -> None:
        """Perform an operator's step and record when it finished."""
        incident = self._current_incident()
        self.sample()
        action()
        incident.steps.append(OperatorStep(self.lab.now, step_name, str(node), detail))
        self.sample()

    # -- recording -----------------------------------------------------------------------------

    @any_thread()
    def sample(self) -> None:
        """Record a frame now."""
        with self._lock:
            snapshot = self.lab.snapshot()
            incident = self.incident
            missing = self._count_missing(incident, snapshot) if incident else None
            spans = [*self._finished_spans, *(incident.write_spans() if incident else [])]
            writes: list[Json] = [each.to_plain() for each in spans]
            if writes != self.recorder.meta["writes"]:
                self.recorder.set_meta(writes=writes)
            self.recorder.sync_events(self._events())
            self._record_traffic()
            state: dict[str, Json] = {
                "nodes": self._node_states(snapshot),
                "cuts": [list(pair) for pair in snapshot.cuts],
                "delays": [list(delay) for delay in snapshot.delays],
                **self._client_state(snapshot.time),
                **self._holdings.read(
                    snapshot.nodes, self._master_in_use(snapshot), writers=self.drawn_writers
                ),
                "missing": missing,
                "causes": self._losses.causes if missing else "",
                "unavailable": self._unavailable_buttons(snapshot),
            }
            last = self.recorder.last
            # Record no unchanged frames between incidents, however long the pause is.
            if last is None or last.state != state or self.in_incident or self._is_playing:
                self.recorder.add(Frame(snapshot.time, state))

    def _master_in_use(self, snapshot: ReplicationSnapshot) -> str:
        """Return the client's server if that is a master, or else the only one that is running."""
        masters = [each.name for each in snapshot.nodes if each.up and each.role == "master"]
        if self.incident and self.incident.writer.address in masters:
            return self.incident.writer.address
        return masters[0] if len(masters) == 1 else ""

    def _unavailable_buttons(self, snapshot: ReplicationSnapshot) -> list[Json]:
        if not self.in_incident:
            return ["look", "count the losses"]
        can_count = snapshot.node(self.incidents[-1].writer.address).up
        return ["let the master die", *([] if can_count else ["count the losses"])]

    def _count_missing(self, incident: Incident, snapshot: ReplicationSnapshot) -> int | None:
        """Return how many acknowledged writes the client's server lacks; None if that is open."""
        server = snapshot.node(incident.writer.address)
        is_final = server.role == "master" or incident.run is not None
        if not server.up or not is_final or server.info.get("loading"):
            return None
        # In real time the check is a query, which is too slow for every frame.
        history = (server.name, server.info.get("master_replid"), len(self.script.steps))
        if self.lab.world == "sim" or history != self._checked_after:
            writes = incident.writer.acknowledged
            values = Internals(self.lab).observer.values(server.name, [x.key for x in writes])
            if values is None:
                return None
            missing = [x for x, value in zip(writes, values, strict=True) if value != str(x.number)]
            if [each.key for each in missing] != list(incident.lost):
                self._record_losses(incident, missing)
            self._checked_after = history
        return len(incident.lost)

    def _record_losses(self, incident: Incident, missing: list[Write]) -> None:
        """Find out why each of these writes is missing from the client's server."""
        server, restarts = incident.writer.address, restarts_of(self.lab)
        promotions = (x.time for x in incident.steps if (x.what, x.node) == ("promote", server))
        terms = [MasterTerm(max(promotions, default=incident.began), server)]
        since = max([terms[0].since, *(each.time for each in restarts if each.node == server)])
        found = []
        for write in missing:
            lost = LostWrite(write.key, write.ended or 0.0, write.node, "unexplained")
            lost = lost if write.node == server else lost.in_failover(server, since)
            found.append(blame_restart(lost, terms, restarts))
        self._losses.record(incident.writer.name, found, self.lab, terms)
        incident.lost = dict(self._losses.of(incident.writer.name))

    def _record_traffic(self) -> None:
        """Record the new messages, and the refused writes, which the journal does not have."""
        if self.incident is not None:
            writer = self.incident.writer
            for write in writer.writes[-1:]:
                if write.error == "connection refused" and write.sent > self._drawn_until:
                    text = f"SET {write.key} {write.number}"
                    self._traffic.add_refused(write.sent, CLIENT, writer.address, text)
                    self._drawn_until = write.sent
        self._traffic.record(self.recorder)

    def _node_states(self, snapshot: ReplicationSnapshot) -> list[Json]:
        return [
            {
                "name": each.name,
                "state": each.state,
                "role": each.role,
                "follows": each.follows,
                "seen": self._last_info.get(each.name),
            }
            for each in node_states(snapshot, {})
        ]

    def _client_state(self, now: float) -> dict[str, Json]:
        """Return the client's address, downtime and write counts as a frame's JSON data."""
        incident = self.incident
        if incident is None:
            return {"client": "", "began": now, "fault": None, "silent": None, "downtime": 0.0,
                    "acknowledged": 0, "failed": 0, "lost": 0, "over": True}  # fmt: skip
        writes = list(incident.writer.writes)
        run = incident.run
        silent = None if run is not None else outage_start(writes)
        begin, end = _latest_outage(writes, now) if run is None else (0.0, run.downtime)
        acknowledged = sum(write.acknowledged for write in writes)
        lost = len(run.lost) if run else 0
        return {
            "client": incident.writer.address,
            "began": round(incident.began, TIME_DIGITS),
            "fault": None if incident.fault is None else round(incident.fault, TIME_DIGITS),
            "silent": None if silent is None else round(silent, TIME_DIGITS),
            # The normal gap between writes (40 ms at 25 per second) is not downtime.
            "downtime": round(end - begin, 3) if end - begin > 2 / self.rate else 0.0,
            "acknowledged": acknowledged - lost,
            "failed": count_failures(writes).total(),
            "lost": lost,
            "over": run is not None,
            "recovered": outage_start(writes) is None,
            "error": next((each.error for each in reversed(writes) if each.ended is not None), ""),
            "masters": {**incident.masters},
        }

    def _events(self) -> list[Event]:
        """Return the lab's events and the operator's steps since the first incident began."""
        begun = self.incidents[0].began if self.incidents else self.lab.now
        lab_events = [event for event in self.lab.events if event.time >= begun]
        step_events = [
            Event(
                step.time,
                step.node,
                step.what,
                step.detail and trc("follow", "to {master}", master=step.detail),
            )
            for each in self.incidents
            for step in each.steps
            if step.what not in _LOGGED_BY_LAB
        ]
        return sorted([*lab_events, *step_events], key=lambda event: event.time)

    def _read_info(self, only: str | None = None) -> None:
        """Cache the replication offset, key count and link state of one server, or of all."""
        snapshot = self.lab.snapshot()
        for each in node_states(snapshot, {}):
            if each.state == "running" and only in {None, each.name}:
                self._last_info[each.name] = _info_summary(each, snapshot.time)


def scoreboard_head() -> tuple[str, ...]:
    """Return the column headings of a table of finished incidents."""
    return (
        trc("run number", "run"),
        trc("scoreboard", "promoted"),
        tr("downtime (s)"),
        tr("failed"),
        tr("lost"),
    )


def _latest_outage(writes: list[Write], now: float) -> tuple[float, float]:
    """Return the start and end of the gap around the last failed write, or else the longest gap."""
    starts = (at for at, (a, b) in enumerate(pairwise(writes)) if a.acknowledged and b.error)
    return longest_outage(writes[max(starts, default=0) :], now)


def _info_summary(node: NodeState, now: float) -> dict[str, Json]:
    """Return a server's offset, key count and link state as timestamped JSON data."""
    return {
        "at": round(now, TIME_DIGITS),
        "offset": node.offset,
        "keys": node.keys,
        "link": node.link,
    }


def _incident_row(incident: Incident) -> dict[str, Json]:
    run = incident.run
    assert run is not None, "the incident is finished"
    return {
        "number": incident.number,
        "heir": run.heir,
        "downtime": round(run.downtime, 3),
        "failed": run.failed,
        "lost": len(run.lost),
        "at": round(incident.ended, TIME_DIGITS),
    }
