"""The Sentinel widget: a master, its replicas, each Sentinel's state, and a timeline.

`SentinelWatch` is the logic. It turns snapshots of a `SentinelLab` into the frames of a recording
and performs the buttons' actions, all through the lab, so it works in every world, including real
Redis. The drawing shows the servers, the clients, each Sentinel's view of the master and, in `sim`,
the messages between them. Below, one time axis shows the faults, the Sentinels' log events, and the
outcomes of the clients' writes. `SentinelView` shows it in a notebook, with buttons.

A node that does not answer is shown with its last reported state.
"""

import html
from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass, fields, replace
from typing import Any

from redislab.i18n import join_sentences, tr, tr_noop, trc
from redislab.labs.core.lost_writes import MasterTerm
from redislab.labs.core.refusals import translated_refusal
from redislab.labs.scenarios.actions import Action
from redislab.labs.sentinel.lab import SentinelLab
from redislab.labs.sentinel.snapshot import SentinelSnapshot, SentinelStatus
from redislab.labs.sentinel.writer import SentinelWriter
from redislab.views.core.controls import Control
from redislab.views.core.fallback import fallback_for, table_html
from redislab.views.core.holdings import Holdings
from redislab.views.core.lab_view import LabView
from redislab.views.core.recording import Frame, Json, Recorder, Recording
from redislab.views.core.writers import WriterWatch, count_outcomes, write_refusal, write_totals
from redislab.views.topologies.node_rows import node_rows
from redislab.views.topologies.placements import sentinel_placement
from redislab.views.topologies.replication import NodeState, node_states
from redislab.views.topologies.sentinel_changes import SentinelChanges, discovery_note
from redislab.views.topologies.sentinel_containers import (
    ContainerControls,
    emptied_servers,
    master_name,
    wipe_note,
)
from redislab.views.topologies.sentinel_obstacles import failover_obstacle, votes_needed
from redislab.views.topologies.sentinel_timers import (
    DownAfterTimer,
    timer_from_poll,
    timer_from_query,
)
from redislab.views.topologies.settings import SENTINEL_SETTINGS, show_settings
from redislab.views.topologies.stand_ins import StandInPrompt
from redislab.worlds.any_thread import any_thread

FRAMES_MAX = 240  # a frame of three servers and three Sentinels is about 1,200 bytes of JSON
KILL_MASTER_LABEL = tr_noop("kill the master")
KILL_MASTER_HINT = tr_noop("End the master's process with kill -9")
ELECTION_SECONDS = 0.3  # from the expiry of a down-after timer to REPLICAOF NO ONE, roughly
TIMER_JITTER_SECONDS = 0.05  # two readings of a timer that differ by less are the same timer


@dataclass(frozen=True)
class SentinelState:
    """The state of one Sentinel in one frame: the displayed fields of `SentinelStatus`.

    Attributes:
        name: The Sentinel's name in the lab.
        state: The process state: "running", "paused", "killed" ..., "silent", or "unmonitored" if
            it answers but doesn't monitor this master.
        master: The name of the server that it considers the master.
        s_down: Whether it considers the master down (SDOWN).
        o_down: Whether it knows that a quorum agrees (ODOWN).
        config_epoch: The epoch of the failover that promoted this master.
        leader: The Sentinel that it last voted for; "" for none.
        leader_epoch: The epoch of that vote.
        failover: The state of its own failover; "" for none.
        others: The number of other Sentinels that it knows.
        quorum: The number of Sentinels that must agree that the master is down.
        tilt: Whether it is in TILT mode, in which it distrusts its clock and does not act.
    """

    name: str
    state: str
    master: str = ""
    s_down: bool = False
    o_down: bool = False
    config_epoch: int = 0
    leader: str = ""
    leader_epoch: int = 0
    failover: str = ""
    others: int = 0
    quorum: int = 0
    tilt: bool = False


def sentinel_states(
    snapshot: SentinelSnapshot, before: Mapping[str, SentinelState]
) -> tuple[SentinelState, ...]:
    """Return the Sentinels' states; unresponsive Sentinels keep their state in `before`."""
    return tuple(_sentinel_state(each, before.get(each.name)) for each in snapshot.sentinels)


def _sentinel_state(status: SentinelStatus, before: SentinelState | None) -> SentinelState:
    if status.up:
        shown = {each.name: getattr(status, each.name) for each in fields(SentinelState)}
        return SentinelState(**shown)
    if status.unmonitored:
        return SentinelState(status.name, "unmonitored")
    state = "silent" if status.state == "running" else status.state
    return replace(before or SentinelState(status.name, state), state=state)


def _connections(writers: Sequence[SentinelWriter]) -> Json:
    """Return for each client who named its server, and that server."""
    return {each.name: [*lookup] for each in writers if (lookup := each.last_lookup)}


def _unavailable(now: SentinelSnapshot) -> Json:
    """Return the buttons that would do nothing now, or be refused."""
    is_useful = {
        KILL_MASTER_LABEL: now.master.state in {"running", "paused"},
        "failover": any(each.up for each in now.sentinels)
        and not any(each.failover for each in now.sentinels)
        and bool(now.followers),
        "heal all": bool(now.cuts or now.delays),
    }
    return [name for name, useful in is_useful.items() if not useful]


class SentinelWatch(WriterWatch[SentinelLab]):
    """Records frames of a Sentinel lab and performs the actions of its view's buttons.

    Args:
        lab: The lab to watch.
        writers: Ignored, because the watch shows all of the lab's writers.

    Attributes:
        traffic: The messages that the drawing shows.
    """

    def __init__(self, lab: SentinelLab, writers: object = ()) -> None:
        del writers
        super().__init__(lab)
        self._nodes: dict[str, NodeState] = {}
        self._sentinels: dict[str, SentinelState] = {}
        self._timers: dict[str, DownAfterTimer] = {}
        self._emptied: dict[str, tuple[str, float]] = {}
        self._holdings = Holdings(lab)
        self.recorder = self._new_recorder()

    def _new_recorder(self) -> Recorder:
        title = tr("A master, its replicas, and the Sentinels that watch them")
        return self._make_recorder("sentinel", title, FRAMES_MAX, writes=[])

    @any_thread()
    def sample(self) -> None:
        """Record a frame now."""
        with self._lock:
            snapshot = self._take_snapshot()
            result = self._audit.update(sentinel_placement(self.lab, snapshot))
            self.add(self.recorder, Frame(snapshot.time, self._frame_state(snapshot) | result))

    def _frame_state(self, snapshot: SentinelSnapshot) -> dict[str, Json]:
        """Return a frame's data, and bring the recording's writes and messages up to date."""
        nodes = node_states(snapshot, self._nodes)
        sentinels = sentinel_states(snapshot, self._sentinels)
        self._emptied = emptied_servers(self._emptied, self._nodes, nodes, snapshot.time)
        self._nodes = {each.name: each for each in nodes}
        self._sentinels = {each.name: each for each in sentinels}
        names = self.traffic.names
        names |= {f"{each.host} {each.port}": each.name for each in snapshot.nodes}
        names |= {each.id: each.name for each in snapshot.sentinels if each.id}
        spans = self._record_writes()
        self.traffic.record(self.recorder)
        self._update_timers(snapshot)
        emptied: Json = {name: list(each) for name, each in self._emptied.items()}
        return {
            "master": snapshot.master_name,
            "nodes": [asdict(each) for each in nodes],
            "sentinels": [asdict(each) for each in sentinels],
            "votes_needed": {x.name: votes_needed(x) for x in snapshot.sentinels if x.up},
            "cuts": [list(pair) for pair in snapshot.cuts],
            "delays": [list(delay) for delay in snapshot.delays],
            "writes": {**count_outcomes(spans)},
            **self._holdings.read(snapshot.nodes, snapshot.master_name),
            "clients": {**self._hosts},
            "connections": _connections(self.lab.writers),
            "waiting": self._waiting(snapshot.time),
            "timers": {name: list(timer) for name, timer in self._timers.items()},
            **({"emptied": emptied} if emptied else {}),
            "checked": self._audit.lost.checked_at,
            "unavailable": _unavailable(snapshot),
            "obstacle": failover_obstacle(snapshot, self.lab.log_events),
            "refusal": self._refusal(),
            "discovery": wipe_note(self.lab, snapshot) or discovery_note(snapshot),
        }

    def _refusal(self) -> str:
        """Return the sentence about a running client's last write, if it got an error reply."""
        running = (self._spans[each.name][0] for each in self.lab.writers if each.is_running)
        last = (spans[-1] for spans in running if spans and spans[-1].outcome == "failed")
        return next(filter(None, (write_refusal(each.detail) for each in last)), "")

    def _master_terms(self) -> Sequence[MasterTerm]:
        return self.lab.master_history()

    def _update_timers(self, snapshot: SentinelSnapshot) -> None:
        """Read the down-after timer of each Sentinel that is waiting for the master."""
        # An attached lab is no SentinelLab, and its servers get no extra queries.
        may_query = isinstance(self.lab, SentinelLab) and (snapshot.cuts or not snapshot.master.up)
        before, self._timers = self._timers, {}
        for name in (each.name for each in snapshot.sentinels if each.up):
            if self.lab.world == "sim":
                timer = timer_from_poll(self.traffic.poll_replies.get(name, ()))
            else:
                timer = timer_from_query(self.lab, name) if may_query else None
            if timer is not None:
                known = before.get(name, timer)
                is_same = abs(known.since - timer.since) < TIMER_JITTER_SECONDS
                self._timers[name] = timer._replace(since=known.since) if is_same else timer

    def restore_state(self, state: Mapping[str, Json]) -> None:
        """Restore the last known server and Sentinel states from a frame."""
        self._audit.restore(state)
        frame_state: Any = state
        self._nodes = {each["name"]: NodeState(**each) for each in frame_state["nodes"]}
        self._sentinels = {each["name"]: SentinelState(**each) for each in frame_state["sentinels"]}
        self._emptied = dict(frame_state.get("emptied", {}))
        timers = frame_state.get("timers", {})
        self._timers = {name: DownAfterTimer(*timer) for name, timer in timers.items()}

    def _slowed(self, seconds: float) -> float:
        # Short steps around a timer's expiry catch the first message of an election.
        is_near = self._is_election_near(seconds)
        return min(super()._slowed(seconds), seconds / 4 if is_near else seconds)

    def _is_election_near(self, seconds: float) -> bool:
        """Return whether a down-after timer expires in the next step, or has just expired."""
        expiries = (timer.since + timer.seconds - self.lab.now for timer in self._timers.values())
        return any(-ELECTION_SECONDS < left < seconds for left in expiries)

    def failover(self, sentinel: str | None = None) -> None:
        """Send SENTINEL FAILOVER; raise whatever `SentinelLab.failover` raises."""
        self.do(lambda: self.lab.failover(sentinel))

    def kill_master(self) -> None:
        """Kill the server that the Sentinels report as the master."""
        master = master_name(self.lab)
        if self.lab.backend.state(master) not in {"running", "paused"}:
            message = tr_noop("{master} is already down, and has no successor yet.")
            raise translated_refusal(ValueError, message, master=master)
        self.kill(master)

    def replay_action(self, action: Action) -> None:
        """Replay a recorded action; a "find_lost" action also marks the lost writes."""
        if action.do == "find_lost":
            self._find_lost_of(self.lab.writer_of(action.a))
        else:
            super().replay_action(action)


class SentinelView(LabView[SentinelLab]):
    """A view of servers and Sentinels, with a timeline of events.

    Attributes:
        watch: The watch that records the lab and performs the reader's actions.
    """

    watch: SentinelWatch
    watch_class = SentinelWatch
    _prompt_class = StandInPrompt
    featured = (KILL_MASTER_LABEL, "heal all", "find lost writes")

    def rows(self) -> list[list[Control]]:
        """Return the controls for nodes, links, time, clients and settings."""
        return [
            [
                *self.node_row(),
                self.button(tr_noop("failover"), self._failover, tr("Send SENTINEL FAILOVER")),
                self.button(KILL_MASTER_LABEL, self._kill_master, tr(KILL_MASTER_HINT)),
            ],
            *ContainerControls(self).rows(),
            *self.change_rows(),
            self.link_row(),
            [*self.time_controls(), *self.run_buttons()],
            self.writer_buttons(tr("Look for every acknowledged write on the master")),
        ]

    def change_rows(self) -> list[list[Control]]:
        """Return a row that adds and removes nodes, and a row of settings."""
        return SentinelChanges(self, lambda: [self.lab.snapshot()]).rows()

    def update_choices(self) -> None:
        """Update the selectors and the settings."""
        super().update_choices()
        show_settings(self, SENTINEL_SETTINGS)

    def _kill_master(self) -> None:
        self.watch.kill_master()

    def _failover(self) -> None:
        """Request a failover from the selected Sentinel, or else from the first running one."""
        states = self.watch.lab.snapshot().sentinels
        running = [each.name for each in states if each.up]
        chosen = [self.node] if self.node in {each.name for each in states} else running
        self.watch.failover(chosen[0] if chosen else None)


@fallback_for("sentinel")
def _sentinel_fallback(recording: Recording) -> str:
    if not recording.frames:
        return f"<p>{tr('Nothing was recorded.')}</p>"
    state = recording.frames[-1].state
    writes: Any = state["writes"]
    master = html.escape(str(state["master"]))
    naming = (
        tr("The Sentinels name {master} as the master.", master=master)
        if master
        else tr("The Sentinels name nobody as the master.")
    )
    totals = write_totals(
        state, {**writes, "acknowledged": writes["acknowledged"] + writes["lost"]}
    )
    shown = ("name", "state", "master", "s_down", "o_down", "config_epoch", "leader", "failover")
    head = (
        tr("Sentinel"),
        tr("state"),
        tr("master"),
        "s_down",
        "o_down",
        tr("epoch"),
        trc("column", "voted for"),
        tr("failover"),
    )
    servers = node_rows(state["nodes"], ("name", "state", "role", "follows", "link", "offset"))
    server_head = (
        tr("server"),
        tr("state"),
        tr("role"),
        trc("column", "follows"),
        tr("link"),
        tr("offset"),
    )
    return (
        f"<p>{join_sentences([naming, totals])}</p>"
        + table_html(head, node_rows(state["sentinels"], shown), numbers=(5,))
        + table_html(server_head, servers, numbers=(5,))
    )
