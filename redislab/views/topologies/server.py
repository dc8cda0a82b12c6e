"""The single-server widget: clients, keys, memory and throughput over time, from INFO.

`ServerWatch` is the logic. It turns a node's INFO reply into the state of a frame and performs the
buttons' actions, all through the lab, so it works in every world and against any Redis.
`ServerView` shows it in a notebook.

Field names are those of the INFO command (sections clients, memory, stats and keyspace).
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import asdict, dataclass
from typing import Any, Self, cast

from redislab.i18n import tr, tr_noop, trc
from redislab.labs.core.refusals import translated_refusal
from redislab.labs.internals import Internals
from redislab.labs.lab import Lab
from redislab.labs.prompt.sessions import CliSessions
from redislab.labs.scenarios.scenario import Scenario
from redislab.labs.single import SingleLab
from redislab.views.core.controls import Control
from redislab.views.core.display import View
from redislab.views.core.fallback import fallback_for, last_frame_table, line_chart_svg
from redislab.views.core.fault_menu import NODE_ACTIONS, SERVER_ACTIONS, record_faults
from redislab.views.core.followed_keys import FollowedKeys
from redislab.views.core.lab_view import LabView
from redislab.views.core.recording import Json, Recorder, Recording, as_float
from redislab.views.core.scenarios import ScenarioWatch
from redislab.views.core.traffic import Traffic
from redislab.views.core.typed_key import typed_key
from redislab.views.core.watch import LabWatch
from redislab.views.topologies.data_loss import DataLoss
from redislab.views.topologies.settings import SERVER_SETTINGS, setting_controls, show_settings
from redislab.worlds.any_thread import any_thread
from redislab.worlds.base import CLIENT, Event

STEPS_MAX = 400  # frames of one `run_for`: a long wait is sampled more coarsely
LIFECYCLE_EVENTS = ("start", "kill", "pause", "resume", "stop", "crash")
KEYS_PER_PRESS = 1000  # written by the button
WRITE_RATE = 200.0  # writes per second of the client that the button starts


@dataclass(frozen=True)
class ServerState:
    """One frame of the server view.

    `used`, `peak`, `rss` and `limit` (maxmemory; 0 for none) are in bytes. `ops` is the commands
    per second since the previous frame, and `commands` is the total since the node started. The
    monitoring connection is not counted among the clients or the commands. `evicted` counts the
    keys that the node has evicted, and `refused` the commands that it has answered with OOM.
    """

    up: bool = False
    paused: bool = False
    cut: bool = False
    clients: int = 0
    blocked: int = 0
    keys: int = 0
    used: int = 0
    rss: int = 0
    peak: int = 0
    limit: int = 0
    ops: float = 0.0
    commands: int = 0
    evicted: int = 0
    refused: int = 0


def keys_in(info: Mapping[str, Any]) -> int:
    """Count the keys of all databases in INFO's keyspace section (redis-py parses dbN to dicts)."""
    return sum(
        int(value["keys"])
        for name, value in info.items()
        if name.startswith("db") and name[2:].isdigit() and isinstance(value, Mapping)
    )


def last_event_kind(events: Iterable[Event], node: str | None, kinds: Sequence[str]) -> str:
    """Return the kind of the last event among `kinds`, for `node` if given; "" if there is none."""
    last = ""
    for event in events:
        if event.kind in kinds and (node is None or event.node == node):
            last = event.kind
    return last


def state_from_info(
    info: Mapping[str, Any],
    *,
    before: ServerState | None = None,
    seconds: float = 0.0,
    watchers: int = 1,
    own_commands: int = 1,
) -> ServerState:
    """Build a server state from an INFO reply.

    `before` is the previous frame and `seconds` the time since then; they give the command rate.
    `watchers` connections and `own_commands` commands belong to the monitoring and are subtracted.
    """
    commands = int(info.get("total_commands_processed", 0))
    ops = 0.0
    if before is not None and seconds > 0 and commands >= before.commands > 0:
        ops = max(commands - before.commands - own_commands, 0) / seconds
    return ServerState(
        up=True,
        clients=max(int(info.get("connected_clients", 0)) - watchers, 0),
        blocked=int(info.get("blocked_clients", 0)),
        keys=keys_in(info),
        used=int(info.get("used_memory", 0)),
        rss=int(info.get("used_memory_rss", 0)),
        peak=int(info.get("used_memory_peak", 0)),
        limit=int(info.get("maxmemory", 0)),
        ops=round(ops, 1),
        commands=commands,
        evicted=int(info.get("evicted_keys", 0)),
        refused=int(info.get("errorstat_OOM", {}).get("count", 0)),
    )


def _on_the_server(fault: Callable[..., None], *other_hosts: str) -> Callable[..., None]:
    """Return a fault method of `LabWatch` that acts on the only server if it gets no arguments."""

    def method(self: ServerWatch, *hosts: str, **named: str) -> None:
        defaults = () if named else (*other_hosts, str(self.lab.node))
        fault(self, *(hosts or defaults), **named)

    method.__doc__ = fault.__doc__
    return method


class ServerWatch(ScenarioWatch[SingleLab]):
    """Records frames of a single node and performs the actions of the view's buttons.

    `lab` is any lab with one node. `info`, if given, replaces the query through the lab: it returns
    the node's INFO as a mapping, or None if there was no reply.

    The fault methods need no arguments: `kill()` kills the node, and `cut()` cuts its clients off.
    """

    menu_actions = (*NODE_ACTIONS, *SERVER_ACTIONS, "cut", "heal")
    _samples_max = STEPS_MAX

    kill = _on_the_server(LabWatch.kill)
    restart = _on_the_server(LabWatch.restart)
    pause = _on_the_server(LabWatch.pause)
    resume = _on_the_server(LabWatch.resume)
    cut = _on_the_server(LabWatch.cut, CLIENT)

    def __init__(
        self, lab: SingleLab, *, info: Callable[[], Mapping[str, Any] | None] | None = None
    ) -> None:
        super().__init__(lab)
        self._info = self._fetch_info if info is None else info
        self._keys_written = 0
        self._writer: Any = None
        self._state = ServerState()
        self._last_info_at = 0.0
        self._loss = DataLoss()
        self._followed = FollowedKeys(lab)
        self.traffic = Traffic(lab)
        name = str(lab.node)
        self.recorder = Recorder(
            "server",
            tr("One Redis node: {name}", name=name),
            now=lambda: self.lab.now,
            sample=self._sample,
            meta={"node": name, "port": int(lab.node.port)},
            late_meta=self.export_scenario,
        )

    @any_thread()
    def sample(self) -> None:
        """Record a frame now."""
        with self._lock:
            self.recorder.sync_events(self.lab.events)
            self.traffic.record(self.recorder)
            self.recorder.sample()

    def restore_state(self, state: Mapping[str, Json]) -> None:
        """Restore the node's last known state from a frame, and continue the key numbering."""
        frame_state: Any = {name: state[name] for name in asdict(self._state) if name in state}
        self._state = ServerState(**frame_state)
        self._keys_written = self._state.keys
        if last := self.recorder.last:
            # The frames of a dead server have no keys.
            frames: Any = self.recorder.recording.frames
            keys = next((x.state["keys"] for x in reversed(frames) if x.state["up"]), 0)
            node = str(self.lab.node)
            self._loss.restore(last.time, {node: keys}, node, state.get("loss"))

    def write_keys(self, count: int = KEYS_PER_PRESS, size: int = 100) -> None:
        """Write `count` new keys with values of `size` bytes, in pipelines, and record the growth.

        Raises redis-py's exceptions if the node does not answer.
        """
        if self._writer is None:
            self._writer = self.lab.client()
        parts = 10
        for part in range(parts):
            pipeline = self._writer.pipeline(transaction=False)
            for _ in range(count * part // parts, count * (part + 1) // parts):
                pipeline.set(f"key:{self._keys_written:08d}", b"x" * size)
                self._keys_written += 1
            try:
                pipeline.execute()
            finally:  # a node that refuses some writes has still changed
                self.sample()

    def heal_link(self, a: str, b: str) -> None:
        """Undo every cut, because the picture draws all clients on one link."""
        self.heal()

    def _fetch_info(self) -> Mapping[str, Any] | None:
        node = self.lab.snapshot().node
        return node.info if node.up else None

    def _sample(self) -> dict[str, Json]:
        """Return the node's current state as a frame's JSON data, from INFO if it answers."""
        lab, now, node = self.lab, self.lab.now, str(self.lab.node)
        if not Internals(lab).is_attached:
            paused, is_cut = lab.backend.state(node) == "paused", lab.roles.is_cut(CLIENT, node)
        else:  # an attached lab has only its events
            paused = last_event_kind(self.recorder.events, node, LIFECYCLE_EVENTS) == "pause"
            is_cut = False
        info = None if paused else self._info()
        if info is not None:
            state = state_from_info(info, before=self._state, seconds=now - self._last_info_at)
            self._state = state
            self._last_info_at = now
        plain = asdict(self._state)
        plain["up"] = info is not None or paused
        plain["paused"] = paused
        plain["cut"] = is_cut
        if info is None:
            plain["ops"] = 0.0
        if not plain["up"]:
            plain.update(clients=0, blocked=0, keys=0, used=0, rss=0)
            process = lab.backend.state(node) if not Internals(lab).is_attached else "unknown"
            if process not in {"killed", "stopped", "crashed"}:
                plain["silent"] = True
        if not Internals(lab).is_attached:
            plain |= self._loss.update(now, {node: info} if info else {}, node, lab.events)
        # In real time, reading the key would count in the very figures that this view shows.
        if lab.world == "sim" and (key := typed_key(CliSessions.of(lab).entries)):
            plain |= self._followed.read([key.name], [node])
        return plain | record_faults(lab, self.recorder)


class ServerView(LabView[SingleLab]):
    """The single-server view in a notebook, as created by `lab.view()`.

    Attributes:
        watch: The watch that records the server.
    """

    watch: ServerWatch
    featured: tuple[str, ...] = ("write 1,000 keys", "kill -9", "restart")
    _may_fork = False

    def __init__(self, watch: ServerWatch, *, background: bool = False) -> None:
        super().__init__(watch, steps_time=not background)

    @classmethod
    def of(cls, lab: Lab) -> Self:
        """Return a view of a lab with one node."""
        return cls(ServerWatch(cast("SingleLab", lab)), background=lab.world != "sim")

    @classmethod
    def from_replay(
        cls, lab: Lab, run: Scenario, time: float | None = None, recording: Recording | None = None
    ) -> Self:
        """Replay a scenario on a fresh lab and return its view; see `LabView.from_replay`."""
        watch = ServerWatch(cast("SingleLab", lab))
        watch.replay_until(run, time, recording)
        return cls(watch)

    def restore_controls(self, meta: Mapping[str, Any]) -> None:
        """Apply a recording's choices, which include the charts that it shows."""
        super().restore_controls(meta)
        if meta.get("charts") in (False, "memory"):
            self.recorder.set_meta(charts=meta["charts"])

    def pass_time(self, seconds: float) -> None:
        """Advance time by one playback step."""
        self.watch.lab.run_for(seconds)
        self.watch.sample()

    def rows(self) -> list[list[Control]]:
        """Return a button for each action on the node, and its settings."""
        row = [
            self.button(
                tr_noop("write 1,000 keys"),
                self._write_keys,
                tr("SET a thousand keys of 100 bytes"),
            ),
            self.button(
                tr_noop("start a client"),
                self._start_writer,
                tr("{rate:g} new keys a second", rate=WRITE_RATE),
            ),
            *self._node_buttons(),
            self.button(
                tr_noop("cut"), self._cut, tr("Block all traffic between client and server")
            ),
            self.button(tr_noop("heal"), self._heal, tr("Undo the cut")),
        ]
        row += [*(self.run_buttons() if self._steps_time else ()), *self.time_controls()]
        if Internals(self.lab).is_attached:
            return [row]
        return [row, setting_controls(self, SERVER_SETTINGS, "configure")]

    @property
    def node(self) -> str:
        """The server, which the buttons act on."""
        return str(self.lab.node)

    def update_choices(self) -> None:
        """Update the settings, which a cell or a command may have changed."""
        show_settings(self, SERVER_SETTINGS)

    def receive(self, message: dict[str, Any]) -> None:
        """Handle a time step. There is nothing to select, so any other message is an error."""
        View.receive(self, message)

    def _enter(self, node: str, line: str) -> None:
        self._prompt.enter(node, line)
        self.refresh()

    def _write_keys(self) -> None:
        self.watch.write_keys()

    def _cut(self) -> None:
        self.watch.cut()

    def _start_writer(self) -> None:
        lab = self.watch.lab
        if any(each.is_running for each in lab.writers):
            raise translated_refusal(ValueError, tr_noop("A client is already writing."))
        lab.writer(rate=WRITE_RATE)
        self.watch.sample()

    def _has_link(self, a: str, b: str) -> bool:
        return (a, b) == (CLIENT, self.node)


@fallback_for("server")
def _server_fallback(recording: Recording) -> str:
    points = [(frame.time, float(as_float(frame.state.get("keys")))) for frame in recording.frames]
    top = max((value for _, value in points), default=0.0)
    chart = line_chart_svg(
        points,
        alt=tr(
            "The number of keys over {seconds:g} seconds, at most {count:,.0f}",
            seconds=recording.seconds,
            count=top,
        ),
        low=f"{recording.seconds:g} s",
        high=tr("{count:,.0f} keys", count=top),
    )
    labels = {
        "up": trc("server state", "up"),
        "paused": trc("server state", "paused"),
        "cut": trc("server state", "cut"),
        "silent": trc("process", "silent"),
        "clients": trc("server state", "clients"),
        "blocked": trc("server state", "blocked"),
        "keys": trc("server state", "keys"),
        "used": trc("server state", "used"),
        "rss": trc("server state", "rss"),
        "peak": trc("server state", "peak"),
        "limit": trc("server state", "limit"),
        "ops": trc("server state", "ops"),
        "commands": trc("server state", "commands"),
        "evicted": trc("server state", "evicted"),
        "refused": trc("server state", "refused"),
    }
    return chart + last_frame_table(recording, labels)
