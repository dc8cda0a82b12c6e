"""The replication widgets: the topology of a master and its replicas, and the backlog.

`ReplicationWatch` is the logic. It turns snapshots of a `ReplicationLab` into the frames of two
recordings and performs the buttons' actions, all through the lab, so it works in every world,
including real Redis. `TopologyView` and `BacklogView` show the two recordings in a notebook, with
the same buttons. The values come from the replication section of INFO.

A node that does not answer is shown with its last reported state.
"""

import html
from collections.abc import Callable, Iterable, Mapping
from dataclasses import asdict, dataclass, replace
from typing import Any

import redis

from redislab.i18n import tr, tr_noop, trc
from redislab.labs.core.refusals import translated_refusal
from redislab.labs.core.snapshot import NodeSnapshot
from redislab.labs.internals import Internals
from redislab.labs.prompt.sessions import CliSessions
from redislab.labs.replication.lab import (
    NO_MASTER_MESSAGE,
    ReplicaStatus,
    ReplicationLab,
    ReplicationSnapshot,
)
from redislab.labs.sentinel.snapshot import SentinelSnapshot
from redislab.views.core.controls import Control
from redislab.views.core.errors import describe
from redislab.views.core.fallback import fallback_for, line_chart_svg, table_html
from redislab.views.core.followed_keys import FollowedKeys
from redislab.views.core.lab_view import LabView
from redislab.views.core.prompt import owns_its_servers
from redislab.views.core.recording import Frame, Json, Recorder, Recording
from redislab.views.core.scenarios import ScenarioWatch
from redislab.views.core.traffic import Traffic
from redislab.views.core.typed_key import typed_key
from redislab.views.core.watch import SAMPLE_SECONDS, SAMPLES_MAX
from redislab.views.topologies.data_loss import DataLoss
from redislab.views.topologies.node_rows import node_rows
from redislab.views.topologies.replica_obstacles import SyncRefusals
from redislab.views.topologies.replication_info import watched_fields
from redislab.views.topologies.replication_reads import ReadLoad
from redislab.views.topologies.replication_timers import ReplicaTimers
from redislab.views.topologies.settings import (
    REPLICAS_MAX,
    REPLICATION_SETTINGS,
    check_room,
    setting_controls,
    show_settings,
)
from redislab.views.topologies.stand_ins import StandInPrompt
from redislab.worlds.any_thread import any_thread
from redislab.worlds.base import CLIENT

FRAMES_MAX = 300  # per recording: a frame of four nodes is about 600 bytes of JSON
ACK_INTERVAL_SECONDS = 0.8  # short enough to draw every REPLCONF ACK
ID_LENGTH = 6  # of a replication ID in a frame
KEYS_PER_PRESS = 1000  # written by the button
WRITE_RATE_CHOICES = (0, 1_000, 6_000, 10_000, 50_000, 100_000, 500_000)  # bytes per second
DEFAULT_WRITE_RATE = 50_000  # the slider's initial value
WRITE_SLIDER_LABEL = tr_noop("writes")  # the slider's label
CUT_BUTTON_LABEL = tr_noop("cut off a replica")


@dataclass(frozen=True)
class NodeState:
    """The replication state of one node in one frame.

    Attributes:
        name: The node's name in the lab.
        state: The process state: "running", "paused", "killed" ...
        role: "master" or "replica".
        offset: The replication offset in bytes: written by a master, or received by a replica.
        keys: The number of keys in all databases.
        follows: The name of a replica's master; "" for a master.
        link: "up" or "down", as the replica reports it; "" for a master.
        syncing: Whether a full resync is in progress.
        behind: The number of bytes that it lags behind its master; None if unknown.
        lag: Seconds since its master last heard from it; None if the master does not list it.
    """

    name: str
    state: str
    role: str = ""
    offset: int = 0
    keys: int = 0
    follows: str = ""
    link: str = ""
    syncing: bool = False
    behind: int | None = None
    lag: int | None = None


@dataclass(frozen=True)
class BacklogPosition:
    """A replica's position in the circular replication backlog.

    Attributes:
        name: The replica's name.
        offset: The offset of the last byte that it has received.
        connected: Whether its master lists it.
        cut: Whether the link between it and the master is cut.
        room: The number of bytes that can be written before the next byte it needs is overwritten;
            negative once that has happened.
    """

    name: str
    offset: int
    connected: bool
    cut: bool
    room: int


@dataclass(frozen=True)
class BacklogState:
    """A master's replication backlog in one frame.

    Attributes:
        master: The master's name; "" if there is no master.
        active: Whether the backlog exists yet.
        size: The capacity in bytes.
        first: The offset of the oldest byte in the backlog.
        length: The number of bytes in the backlog.
        offset: The offset of the last byte written to the stream.
        replicas: The positions of this master's replicas.
    """

    master: str = ""
    active: bool = False
    size: int = 0
    first: int = 0
    length: int = 0
    offset: int = 0
    replicas: tuple[BacklogPosition, ...] = ()


def node_states(
    snapshot: ReplicationSnapshot | SentinelSnapshot, before: Mapping[str, NodeState]
) -> tuple[NodeState, ...]:
    """Return the node states of a snapshot; unresponsive nodes keep their state in `before`."""
    followers = {each.name: each for each in snapshot.followers}
    known = {
        node.name: _node_state(node, followers.get(node.name), before.get(node.name))
        for node in snapshot.nodes
    }
    responsive = {node.name for node in snapshot.nodes if node.up}
    return tuple(
        state
        if name in responsive
        else replace(state, behind=_behind(state, known.get(state.follows)))
        for name, state in known.items()
    )


def _node_state(
    node: NodeSnapshot, follower: ReplicaStatus | None, before: NodeState | None
) -> NodeState:
    state = node.state if node.up or node.state != "running" else "silent"
    if not node.up:
        known = {} if before is None else asdict(before)
        known.update(name=node.name, state=state, lag=None)
        return NodeState(**known)
    if follower is None:
        offset = int(node.info.get("master_repl_offset", 0))
        return NodeState(node.name, state, "master", offset, node.keys)
    return NodeState(
        name=node.name,
        state=state,
        role="replica",
        offset=follower.offset,
        keys=node.keys,
        follows=follower.master,
        link=follower.link,
        syncing=follower.syncing,
        behind=follower.behind,
        lag=follower.lag,
    )


def _behind(replica: NodeState, master: NodeState | None) -> int | None:
    """Return the lag in bytes of an unresponsive replica, whose master may have advanced."""
    if master is None or master.state != "running" or replica.state not in {"paused", "silent"}:
        return None
    return max(0, master.offset - replica.offset)


def backlog_state(snapshot: ReplicationSnapshot, nodes: Iterable[NodeState]) -> BacklogState:
    """Return the backlog of the snapshot's master, with the positions of its replicas.

    A replica can continue without a full resync as long as the byte after its last one is in the
    backlog or is the next to be written (`masterTryPartialResynchronization` in Redis).
    """
    if not snapshot.master:
        return BacklogState()
    info = snapshot.node(snapshot.master).info
    size, offset = int(info.get("repl_backlog_size", 0)), int(info.get("master_repl_offset", 0))
    active = bool(int(info.get("repl_backlog_active", 0)))
    first = int(info.get("repl_backlog_first_byte_offset", 0))
    length = int(info.get("repl_backlog_histlen", 0))
    places = tuple(
        BacklogPosition(
            name=node.name,
            offset=node.offset,
            connected=node.lag is not None,
            cut=any({node.name, snapshot.master} == set(pair) for pair in snapshot.cuts),
            # Until it is full the backlog grows, and nothing is overwritten.
            room=node.offset + 1 - first + (size - length),
        )
        for node in nodes
        if node.follows == snapshot.master
    )
    return BacklogState(snapshot.master, active, size, first, length, offset, places)


def link_downtimes(nodes: Iterable[NodeSnapshot]) -> dict[str, Json]:
    """Return for how many seconds each replica has been without a link that it once had."""
    seconds = {x.name: x.info.get("master_link_down_since_seconds", -1) for x in nodes if x.up}
    return {name: each for name, each in seconds.items() if each >= 0}


def history_of(info: Mapping[str, Any]) -> list[Json]:
    """Return a server's replication ID, and the ID and last offset of any history before it."""
    # redis-py turns an ID that has only digits into a number.
    current, previous = (
        str(info.get(x, ""))[:ID_LENGTH] for x in ("master_replid", "master_replid2")
    )
    branch = int(info.get("second_repl_offset", -1))
    return [current] if branch < 0 else [current, previous, branch - 1]


class ReplicationWatch(ScenarioWatch[ReplicationLab]):
    """Records frames of a replication lab and performs the actions of its views' buttons.

    Attributes:
        topology: The recorder of the replication topology.
        backlog: The recorder of the backlog.
        traffic: The messages that both recordings show.
        read_load: The clients that read while time is played, if any; only in `sim`.
        records_info: Whether the frames have the INFO fields of `watched_fields`; only in `sim`.
    """

    def __init__(self, lab: ReplicationLab) -> None:
        super().__init__(lab)
        self._nodes: dict[str, NodeState] = {}
        self._backlog_state = BacklogState()
        self._state: dict[str, Json] = {}
        self._keys_written = 0  # by the button
        self._timers = ReplicaTimers(lab)
        self._refusals = SyncRefusals(lab)
        self._loss = DataLoss()
        self._followed = FollowedKeys(lab)
        self.read_load: ReadLoad | None = None
        self.records_info = False
        self.traffic = Traffic(lab)
        self.traffic.intervals["ping"] = ACK_INTERVAL_SECONDS
        self.topology = self._make_recorder(
            "replication", tr("A master and its replicas"), FRAMES_MAX
        )
        self.backlog = self._make_recorder(
            "backlog", tr("The master's replication backlog"), FRAMES_MAX
        )

    @any_thread()
    def sample(self) -> None:
        """Record a frame of both recordings now."""
        with self._lock:
            snapshot = self._take_snapshot()
            nodes = node_states(snapshot, self._nodes)
            self._nodes = {node.name: node for node in nodes}
            self._backlog_state = backlog_state(snapshot, nodes)
            time = snapshot.time
            topology: dict[str, Json] = {
                "master": snapshot.master,
                "nodes": [asdict(node) for node in nodes],
                "cuts": [list(pair) for pair in snapshot.cuts],
                "delays": [list(delay) for delay in snapshot.delays],
                "timers": self._timers.update(snapshot),
                "refusals": self._refusals.update(snapshot),
                "shortage": self._replica_shortage(snapshot),
                **self._find_loss(snapshot),
            }
            if outages := link_downtimes(snapshot.nodes):
                topology["link_down"] = outages
            can_press = {
                CUT_BUTTON_LABEL: self._uncut_replica(),
                "heal all": snapshot.cuts or snapshot.delays,
            }
            topology["unavailable"] = [name for name, can in can_press.items() if not can]
            self._record_traffic(snapshot)
            self.add(self.topology, Frame(time, topology | self._find_data(snapshot)))
            self.add(self.backlog, Frame(time, topology | asdict(self._backlog_state)))

    def _find_data(self, snapshot: ReplicationSnapshot) -> dict[str, Json]:
        """Return each server's history, its copy of the typed key, and any optional counters."""
        histories = {each.name: history_of(each.info) for each in snapshot.nodes if each.up}
        data: dict[str, Json] = {"histories": {**histories}}
        if owns_its_servers(self.lab) and (key := typed_key(CliSessions.of(self.lab).entries)):
            data |= self._followed.read([key.name], self._nodes) | {"reads": key.reads}
        if self.read_load:
            data["requests"] = self.read_load.counted
        if self.records_info:
            data["info"] = watched_fields(self.lab, histories)
        return data

    def _find_loss(self, snapshot: ReplicationSnapshot) -> dict[str, Json]:
        if not owns_its_servers(self.lab):
            return {}  # other clients may delete keys of attached servers between two frames
        infos = {each.name: each.info for each in snapshot.nodes if each.up}
        return self._loss.update(snapshot.time, infos, snapshot.master, self.lab.events)

    def _uncut_replica(self) -> str:
        """Return the first replica that the master can reach; "" if there is none."""
        positions = self._backlog_state.replicas
        return next((x.name for x in positions if x.connected and not x.cut), "")

    def _replica_shortage(self, snapshot: ReplicationSnapshot) -> list[Json] | None:
        """Return [replicas that keep up, min-replicas-to-write] if the master has too few."""
        if not snapshot.master or not isinstance(self.lab, ReplicationLab):
            return None  # attached servers get no extra queries
        good = snapshot.node(snapshot.master).info.get("min_slaves_good_slaves")
        if good is None:  # INFO has the field only while the rule is on
            return None
        client: Any = Internals(self.lab).observer.client(snapshot.master)
        try:
            needed = int(client.config_get("min-replicas-to-write")["min-replicas-to-write"])
        except redis.RedisError:
            return None
        return [good, needed] if good < needed else None

    def _record_traffic(self, snapshot: ReplicationSnapshot) -> None:
        """Store the new messages in both recordings."""
        self.traffic.names |= {f"{each.host} {each.port}": each.name for each in snapshot.nodes}
        # After a fork, only the recording that was shown has a past, and the messages start there.
        source, copy = self.topology, self.backlog
        if source.last is None:
            source, copy = copy, source
        self.traffic.record(source)
        copy.set_meta(**{key: rows for key, rows in source.meta.items() if "traffic" in key})

    def recorder_of(self, kind: str) -> Recorder:
        """Return the backlog recorder for kind "backlog", and the topology recorder otherwise."""
        return self.backlog if kind == "backlog" else self.topology

    def restore_state(self, state: Mapping[str, Json]) -> None:
        """Restore the last known node states from a frame, and continue the key numbering."""
        nodes: Any = state.get("nodes", ())
        self._nodes = {each["name"]: NodeState(**each) for each in nodes}
        timers: Any = state.get("timers", {})
        self._timers.restore(timers)
        self.read_load = ReadLoad(self.lab, state["requests"]) if "requests" in state else None
        self.records_info = "info" in state
        self._keys_written = max((each.keys for each in self._nodes.values()), default=0)
        if last := self.topology.last or self.backlog.last:
            keys = {name: x.keys for name, x in self._nodes.items() if x.role == "master"}
            master = str(state.get("master") or max(keys, key=keys.__getitem__, default=""))
            self._loss.restore(last.time, keys, master, state.get("loss"))

    # -- what the buttons do -----------------------------------------------------------------------

    def cut_off_replica(self, *, disconnect: bool = False) -> None:
        """Cut the link between the master and a replica; raise LookupError if none is left.

        With `disconnect`, their connection breaks at once instead of after `repl-timeout`.
        """
        if not (replica := self._uncut_replica()):
            raise translated_refusal(LookupError, tr_noop("No replica is connected to a master."))
        master = self._backlog_state.master
        if disconnect:
            self.lab.drop(master, replica)
        self.cut(master, replica)

    def check_writable(self) -> None:
        """Raise a refusal if, as of the last frame, the client cannot reach a master.

        Trying anyway would make the lab's clock jump by the client's timeouts.
        """
        master = self._backlog_state.master
        if not master:
            raise translated_refusal(LookupError, NO_MASTER_MESSAGE)
        if any({CLIENT, master} == set(pair) for pair in self.lab.cuts):
            message = tr_noop("The client is cut off from {master}, so writes fail.")
            raise translated_refusal(ConnectionError, message, master=master)

    def write_keys(self, count: int = KEYS_PER_PRESS, size: int = 100) -> None:
        """SET `count` new keys with values of `size` bytes on the master.

        Raises redis-py's exceptions if the master does not answer.
        """
        pipeline = self.lab.client().pipeline(transaction=False)
        for _ in range(count):
            pipeline.set(f"new:{self._keys_written:08d}", b"x" * size)
            self._keys_written += 1
        pipeline.execute()
        self.sample()

    def send_reads(self) -> None:
        """Send any reads that are due to the replicas, or to the master if none can be reached."""
        if self.read_load:
            cut_off = {host for pair in self.lab.cuts if CLIENT in pair for host in pair}
            up = [x for x in self._nodes.values() if x.state == "running" and x.name not in cut_off]
            replicas = [each for each in up if each.role == "replica"]
            self.read_load.send_if_due([each.name for each in replicas or up])

    def run_for(self, seconds: float, bytes_per_second: float = 0.0, **options: Any) -> None:
        """Advance time while a client writes at the given rate, recording frames.

        Args:
            seconds: The duration, on the lab's clock.
            bytes_per_second: The rate of the replication stream; 0 for no writes.
            options: Further arguments for `ReplicationLab.write_for`.
        """
        if bytes_per_second:
            gap = max(SAMPLE_SECONDS, seconds / SAMPLES_MAX)
            self.lab.write_for(
                seconds, bytes_per_second, on_step=lambda: self._sample_after(gap), **options
            )
            self.sample()
            return
        self.advance_time(seconds)

    # -- internals ---------------------------------------------------------------------------------

    def _sample_after(self, gap: float) -> None:
        """Record a frame if the last one is at least `gap` seconds old."""
        last = self.topology.last
        if last is None or self.lab.now - last.time >= gap - 1e-6:
            self.sample()


class TopologyView(LabView[ReplicationLab]):
    """A view of the replication topology, with each replica's lag and the network faults.

    Attributes:
        watch: The watch that records the lab and performs the reader's actions.
    """

    watch: ReplicationWatch
    watch_class = ReplicationWatch
    _prompt_class = StandInPrompt
    kind = "replication"
    featured: tuple[str, ...] = ("write 1,000 keys", WRITE_SLIDER_LABEL, "heal all")

    def rows(self) -> list[list[Control]]:
        """Return the controls for nodes, links, writes, time and settings."""
        rates = [(f"{rate // 1000} kB/s", rate) for rate in WRITE_RATE_CHOICES]
        return [
            self.node_row(),
            [
                self.button(
                    tr_noop("add a replica"),
                    self._add_replica,
                    tr("Start a server that copies the master"),
                ),
                self.button(
                    tr_noop("remove this node"),
                    self._remove_replica,
                    tr("Stop the selected replica, and take it out of the picture"),
                    caption=tr("Remove the selected node"),
                ),
            ],
            setting_controls(self, REPLICATION_SETTINGS, "configure"),
            [
                *self.link_row(),
                self.button(
                    CUT_BUTTON_LABEL,
                    self._cut_off_replica,
                    tr("Block all traffic between the master and one replica"),
                ),
            ],
            [
                Control("slider", WRITE_SLIDER_LABEL, options=rates, value=DEFAULT_WRITE_RATE),
                *self.time_controls(),
                *self.run_buttons(),
                self.button(
                    tr_noop("write 1,000 keys"), self._write, tr("Send 1,000 SETs to the master")
                ),
            ],
        ]

    def update_choices(self) -> None:
        """Update the selectors and the settings."""
        super().update_choices()
        show_settings(self, REPLICATION_SETTINGS)

    def restore_controls(self, meta: Mapping[str, Any]) -> None:
        """Also continue at the recording's write rate."""
        super().restore_controls(meta)
        slider = self.panel[WRITE_SLIDER_LABEL]
        for control in (x for row in meta.get("controls", {}).get("rows", ()) for x in row):
            if control["name"] == slider.name and control.get("value") in slider.values:
                slider.value = control["value"]

    def _cut_off_replica(self) -> None:
        self.watch.cut_off_replica()

    def _add_replica(self) -> None:
        check_room(len(self._node_choices()) - 1, REPLICAS_MAX, trc("room for", "replicas"))
        self.watch.do(self.lab.add_replica)
        self.update_choices()

    def _remove_replica(self) -> None:
        self.watch.do(lambda: self.lab.remove(self.node))
        self.update_choices()

    def _write(self) -> None:
        """Write a batch of new keys to the master, or refuse if the client cannot reach it."""
        self.watch.check_writable()
        self.watch.write_keys()

    def _run(self, seconds: float) -> None:
        """Handle a "run" button: advance time while writing at the slider's rate."""
        self._advance_with_writes(seconds, self.watch.run_for, self.watch.advance_time)
        if self.watch.read_load:
            self.watch.sample()  # with the reads

    def pass_time(self, seconds: float) -> None:
        """Advance by one playback step, writing at the slider's rate."""
        watch = self.watch
        watch.tick(
            seconds, lambda span: self._advance_with_writes(span, watch.lab.write_for, watch.step)
        )

    def _advance_with_writes(
        self,
        seconds: float,
        write: Callable[[float, float], object],
        wait: Callable[[float], object],
    ) -> None:
        """Advance time with writes at the slider's rate, or without them if they fail."""
        rate = float(self.panel[WRITE_SLIDER_LABEL].value)
        ends = self.lab.now + seconds
        problem = ""
        if not rate:
            wait(seconds)
        else:
            try:
                self.watch.check_writable()
                write(seconds, rate)
            except Exception as error:
                problem = describe(error)
                wait(max(0.0, ends - self.lab.now))
        self.watch.send_reads()
        # Do not overwrite an error from a button, which is more recent.
        if self.panel.last_error[0] in {"", WRITE_SLIDER_LABEL}:
            self.panel.set_error(WRITE_SLIDER_LABEL if problem else "", problem)


class BacklogView(TopologyView):
    """A view of the backlog as a circular buffer, with the topology view's controls."""

    kind = "backlog"

    def _cut_off_replica(self) -> None:
        """Also break the connection, because one that survives never needs the backlog."""
        self.watch.cut_off_replica(disconnect=True)


@fallback_for("replication")
def _topology_fallback(recording: Recording) -> str:
    last = recording.frames[-1].state if recording.frames else {}
    fields = ("name", "role", "state", "follows", "link", "offset", "behind")
    rows = node_rows(last.get("nodes"), fields)
    points = [
        (frame.time, float(max((_as_int(n["behind"]) for n in _as_dict_list(frame.state["nodes"])),
                               default=0)))
        for frame in recording.frames
    ]  # fmt: skip
    top = max((value for _, value in points), default=0.0)
    chart = line_chart_svg(
        points,
        alt=tr(
            "The lag of the slowest replica over {seconds:g} seconds: at most {lag:,.0f} bytes",
            seconds=recording.seconds,
            lag=top,
        ),
        low=f"{recording.seconds:g} s",
        high=tr("{lag:,.0f} bytes behind", lag=top),
    )
    head = (
        tr("node"),
        tr("role"),
        tr("state"),
        trc("column", "follows"),
        tr("link"),
        tr("offset"),
        trc("column", "bytes behind"),
    )
    return chart + table_html(head, rows, numbers=(5, 6))


@fallback_for("backlog")
def _backlog_fallback(recording: Recording) -> str:
    last = recording.frames[-1].state if recording.frames else {}
    size, first, length = (_as_int(last.get(name)) for name in ("size", "first", "length"))
    summary = tr(
        "{master} keeps {length:,} of at most {size:,} bytes of its stream, from byte {first:,} to"
        " byte {last:,}.",
        master=html.escape(str(last.get("master", ""))),
        length=length,
        size=size,
        first=first,
        last=first + length - 1,
    )
    rows = node_rows(last.get("replicas"), ("name", "connected", "offset", "room"))
    head = (tr("replica"), trc("column", "connected"), tr("offset"), tr("bytes to spare"))
    return f"<p>{summary}</p>" + table_html(head, rows, numbers=(2, 3))


def _as_dict_list(value: Json) -> list[dict[str, Json]]:
    if not isinstance(value, list | tuple):
        return []
    return [item for item in value if isinstance(item, dict)]


def _as_int(value: Json) -> int:
    return int(value) if isinstance(value, int | float) else 0
