"""The Redis Cluster widget: slot ownership, failure detection, and a client's slot map.

`ClusterWatch` is the logic. It turns snapshots of a `ClusterLab` into the frames of a recording and
performs the buttons' actions, all through the lab, so it works in every world, including real
Redis. The top of the drawing is the map of all 16,384 slots, with the first writing client's slot
map under it: where the two differ, the client is about to get a MOVED redirect. Below are the
masters, each with its replicas, and in `sim` the messages between them. `ClusterView` shows it in a
notebook, with buttons.
"""

import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import asdict, dataclass, replace
from functools import partial
from itertools import chain
from typing import Any

import redis

from redislab.cluster.slots import key_slot
from redislab.i18n import join_sentences, tr, tr_noop, trc
from redislab.i18n.names import unknown_name
from redislab.labs.cluster.lab import ClusterLab
from redislab.labs.cluster.resharding import Resharding
from redislab.labs.cluster.snapshot import ClusterSnapshot, Member, OwnedRange
from redislab.labs.core.refusals import translated_refusal
from redislab.labs.internals import Internals
from redislab.labs.prompt.sessions import (
    INTERRUPT,
    CliEntry,
    CliSessions,
    is_session_command,
    request_words,
)
from redislab.labs.scenarios.actions import Action
from redislab.views.core.controls import Control
from redislab.views.core.fallback import cell_text, fallback_for, table_html
from redislab.views.core.followed_keys import FollowedKeys
from redislab.views.core.holdings import Holdings
from redislab.views.core.lab_view import LabView
from redislab.views.core.prompt import REPLY_WAIT_SECONDS, owns_its_servers
from redislab.views.core.recording import Frame, Json, Recording
from redislab.views.core.writers import WriterWatch, WriteSpan, count_outcomes, write_totals
from redislab.views.topologies import cluster_actions as actions
from redislab.views.topologies import cluster_maintenance as maintenance
from redislab.views.topologies.cluster_changes import CHANGE_KINDS, SLOTS, changes_between
from redislab.views.topologies.cluster_focus import shard_in_focus, shard_slots
from redislab.views.topologies.cluster_owners import ownership
from redislab.views.topologies.cluster_suggestions import TOPICS, has_served
from redislab.views.topologies.node_rows import node_rows
from redislab.views.topologies.placements import cluster_placement
from redislab.views.topologies.replica_obstacles import election_bars
from redislab.views.topologies.settings import CLUSTER_SETTINGS, setting_controls, show_settings
from redislab.worlds.any_thread import any_thread
from redislab.worlds.base import Event

FRAMES_MAX = 240
SLOTS_PER_RESHARD = 1000  # moved by the button
RESHARD_BUTTON = tr_noop("give it 1,000 slots")
STEP_BUTTON = tr_noop("stop, fix or resume")
SHUTDOWN_SECONDS = 0.5  # for which a rolling restart leaves a node down
PING_WAIT_SECONDS_MIN = 0.05  # a younger ping is simply on its way
# The send time of a pending ping in CLUSTER NODES, for a peer that is not yet flagged.
_PENDING_PING = re.compile(rb"^\w{40} \S+ (?:master|slave) \S+ ([1-9]\d+) ", re.MULTILINE)


@dataclass(frozen=True)
class ClusterNodeState:
    """The state of one cluster node in one frame.

    Attributes:
        name: The node's name in the lab.
        state: The process state: "running", "paused", "killed" ..., or "silent". An attached lab
            also has "not followed" and "not reached", for nodes that only their peers describe.
        role: "master" or "replica".
        master: The name of its master; "" for a master.
        slots: The number of slots that it serves.
        epoch: The config epoch of its slots.
        keys: The number of keys; None if the node was not queried.
        ok: Whether it considers the cluster up.
        suspected_by: The nodes that flag it as possibly failing (PFAIL).
        failed_by: The nodes that flag it as failed (FAIL).
        on_their_way: The number of slots that it is migrating or importing.
    """

    name: str
    state: str
    role: str = ""
    master: str = ""
    slots: int = 0
    epoch: int = 0
    keys: int | None = 0
    ok: bool = False
    suspected_by: tuple[str, ...] = ()
    failed_by: tuple[str, ...] = ()
    on_their_way: int = 0


def cluster_states(
    snapshot: ClusterSnapshot, before: Mapping[str, ClusterNodeState]
) -> tuple[ClusterNodeState, ...]:
    """Return the node states of a snapshot; unresponsive nodes keep their state in `before`."""
    return tuple(
        _cluster_node_state(each, snapshot, before.get(each.node.name)) for each in snapshot.members
    )


def _cluster_node_state(
    member: Member, snapshot: ClusterSnapshot, before: ClusterNodeState | None
) -> ClusterNodeState:
    node, own = member.node, member.myself
    peer_views = {
        each.node.name: node_view
        for each in snapshot.members
        if each is not member and (node_view := each.sights.get(node.name)) is not None
    }
    failure_reports: dict[str, Any] = {
        "suspected_by": tuple(
            name for name, node_view in peer_views.items() if node_view.suspected
        ),
        "failed_by": tuple(name for name, node_view in peer_views.items() if node_view.failed),
    }
    state = "silent" if node.state == "running" else node.state
    if own is None:
        return replace(before or ClusterNodeState(node.name, state), state=state, **failure_reports)
    return ClusterNodeState(
        name=node.name,
        state=node.state if node.up else state,
        role="replica" if own.master else "master",
        master=own.master,
        slots=own.count,
        epoch=own.epoch,
        keys=node.keys if node.up else None,
        ok=bool(member.ok),
        on_their_way=len(own.migrating) + len(own.importing),
        **failure_reports,
    )


def _known_peers(snapshot: ClusterSnapshot) -> dict[str, Json]:
    """Return whom each node knows, leaving out the nodes that know everyone who answers."""
    answering = [each for each in snapshot.members if each.myself is not None and each.node.up]
    peers: dict[str, Json] = {}
    for member in answering:
        met = {name for name, seen in member.sights.items() if "handshake" not in seen.flags}
        if any(each.node.name not in met for each in answering):
            peers[member.node.name] = [*sorted(met - {member.node.name})]
    return peers


def _closed_ends(snapshot: ClusterSnapshot) -> list[Json]:
    """Return [slot, node] for each end of a migration that answers, but doesn't report it."""
    open_slots = {
        own.name: {slot for slot, _ in (*own.migrating, *own.importing)}
        for each in snapshot.members
        if (own := each.myself) is not None
    }
    return [
        [slot, name]
        for slot, *ends in snapshot.migrations()
        for name in ends
        if name in open_slots and slot not in open_slots[name]
    ]


class ClusterWatch(WriterWatch[ClusterLab]):
    """Records frames of a cluster lab and performs the actions of its view's buttons.

    Args:
        lab: The lab to watch.

    Attributes:
        traffic: The messages that the drawing shows.
        followed_keys: The keys that the drawing shows at their slots and at the nodes holding them.
        marks_restarts: Whether the drawing shows which nodes have restarted since this was set.
    """

    _spans_name_nodes = False  # consecutive writes go to different masters

    def __init__(self, lab: ClusterLab) -> None:
        super().__init__(lab)
        self._nodes: dict[str, ClusterNodeState] = {}
        self._named: set[str] = set()  # the nodes that the traffic knows by ID and address
        self._changes: list[Event] = []
        self._owners = [""] * SLOTS
        self.followed_keys: Sequence[str] = ()
        self.marks_restarts = False
        self._old_run_ids: dict[str, Json] = {}
        self._followed = FollowedKeys(lab)
        self._holdings = Holdings(lab, lambda key: key_slot(key.encode()))
        title = tr("A Redis Cluster and its slots")
        self.recorder = self._make_recorder("cluster", title, FRAMES_MAX)

    @any_thread()
    def sample(self) -> None:
        """Record a frame now."""
        with self._lock:
            snapshot = self._take_snapshot()
            states = cluster_states(snapshot, self._nodes)
            nodes = [each for each in states if not self._is_gone(each)]
            self._nodes = {each.name: each for each in nodes}
            self._name_new_nodes()
            result = self._audit.update(cluster_placement(self.lab, snapshot))
            spans = self._record_writes()
            self.traffic.record(self.recorder)
            slots = {
                "shares": _slot_ranges_to_json(snapshot.slot_ranges()),
                **ownership(snapshot, self.recorder.last.state if self.recorder.last else {}),
            }
            state: dict[str, Json] = {
                "nodes": [asdict(each) for each in nodes],
                **slots,
                "moving": [list(move) for move in snapshot.migrations()],
                "resharding": maintenance.resharding_state(self._resharding, slots),
                "client": self._client(spans, snapshot.time),
                "cuts": [list(pair) for pair in snapshot.cuts],
                "delays": [list(delay) for delay in snapshot.delays],
                "peers": _known_peers(snapshot),
                "timers": self._ping_timers(),
                "barred": election_bars(self.lab, snapshot),
                "synced": actions.synced_replicas(snapshot),
                **result,
                **self._read_followed_keys(),
            }
            if closed := _closed_ends(snapshot):
                state["closed_ends"] = closed
            if _typed_reshardings(self.lab):
                state["is_cli_resharding"] = True
            state |= self._read_holdings(snapshot, state)
            if self.marks_restarts:
                self._old_run_ids = actions.old_run_ids(self.lab, snapshot, self._old_run_ids)
                state["old_run_ids"] = self._old_run_ids
            if owns_its_servers(self.lab):
                state |= {"redirect": actions.latest_redirect(self.lab), **self._buttons(state)}
                if cross_slot := actions.latest_cross_slot(self.lab):
                    state["cross_slot"] = cross_slot
                if served := actions.latest_served(self.lab, state):
                    state["served"] = served
            if (last := self.recorder.last) is not None:
                self._changes += changes_between(last.state, state, snapshot.time, self._owners)
            self.add(self.recorder, Frame(snapshot.time, state))

    def _read_followed_keys(self) -> dict[str, Json]:
        """Return each followed key's slot and copies, without the many nodes that have none."""
        followed: Any = self._followed.read(self.followed_keys, self._nodes).get("followed")
        if not followed:
            return {}
        held: Json = {
            key: {name: copy for name, copy in copies.items() if copy and copy["value"] is not None}
            for key, copies in followed.items()
        }
        return {"followed": held, "key_slots": {key: key_slot(key.encode()) for key in followed}}

    def _read_holdings(
        self, snapshot: ClusterSnapshot, state: Mapping[str, Any]
    ) -> dict[str, Json]:
        """Return which writes the nodes hold, for the shard in which something last happened."""
        shard = shard_in_focus(self.recorder.last.state if self.recorder.last else {}, state)
        servers = [each.node for each in snapshot.members if each.node.name in shard]
        master = next((owner for _, _, owner in state["shares"] if owner in shard), "")
        return self._holdings.read(servers, master, shard_slots(snapshot, shard))

    def _buttons(self, state: Mapping[str, Any]) -> dict[str, Json]:
        """Return what the changing buttons say in a frame, and which buttons would be refused."""
        step = maintenance.next_step(state, is_typed=bool(_typed_reshardings(self.lab)))
        rolling = actions.rolling_step(self.lab, state)
        is_useful = {
            STEP_BUTTON: step == "stop" or actions.is_serving(state),
            actions.KILL_BUTTON: actions.master_to_kill(state),
            actions.FIND_BUTTON: actions.can_find_key(state),
            actions.ROLL_BUTTON: rolling,
            "heal all": state["cuts"] or state["delays"],
        }
        return {
            "control_labels": {
                STEP_BUTTON: tr(maintenance.STEP_CAPTIONS[step]),
                actions.ROLL_BUTTON: actions.rolling_label(rolling),
            },
            "unavailable": [name for name, useful in is_useful.items() if not useful],
        }

    @property
    def _resharding(self) -> Resharding | None:
        return self.lab.resharding if owns_its_servers(self.lab) else None

    def _is_gone(self, node: ClusterNodeState) -> bool:
        """Return whether a node was removed from the cluster, and has not been started since."""
        is_removed = owns_its_servers(self.lab) and node.name not in self.lab.roles.named()
        return is_removed and node.state not in {"running", "paused", "silent"}

    def _events(self) -> list[Event]:
        return sorted([*super()._events(), *self._changes], key=lambda event: event.time)

    def _name_new_nodes(self) -> None:
        """Give the traffic the IDs and addresses of the nodes added since the last frame."""
        if self.lab.world != "sim":
            return
        for name in self.lab.nodes.keys() - self._named:
            node = self.lab.nodes[name]
            self.traffic.names |= {self.lab.id_of(name): name, f"{node.host} {node.port}": name}
        self._named = set(self.lab.nodes)

    def _ping_timers(self) -> dict[str, Json]:
        """Return [since, timeout] for each node's oldest unanswered ping; only `sim` has them."""
        timers: dict[str, Json] = {}
        for name, replies in self.traffic.poll_replies.items():
            reply = next((each for each in reversed(replies) if b" myself," in each.data), None)
            if reply is not None and (pings := _PENDING_PING.findall(reply.data)):
                since = min(map(int, pings)) / 1000 - self.lab.backend.began_at
                if reply.sent - since > PING_WAIT_SECONDS_MIN:
                    timers[name] = [round(since, 3), self.lab.node_timeout]
        return timers

    @property
    def shown_nodes(self) -> list[str]:
        """The names of the nodes in the latest frame, which leaves out removed ones."""
        return list(self._nodes)

    def restore_state(self, state: Mapping[str, Json]) -> None:
        """Restore the node states, lost writes, followed keys, restarts and logged changes."""
        frame_state: Any = state
        self._nodes = {each["name"]: ClusterNodeState(**each) for each in frame_state["nodes"]}
        self._audit.restore(state)
        self.followed_keys = tuple(frame_state.get("followed", ()))
        self.marks_restarts = "old_run_ids" in state
        self._old_run_ids = frame_state.get("old_run_ids", {})
        self._changes = [each for each in self.recorder.events if each.kind in CHANGE_KINDS]

    def _client(self, spans: Sequence[WriteSpan], now: float) -> Json:
        """Return the first writer's slot map, and the write and redirect totals of all writers."""
        if not self.lab.writers:
            return None
        redirects = [writer.redirects for writer in self.lab.writers]
        counts = count_outcomes(spans)
        busy = {self._hosts[writer.name] for writer in self.lab.writers if writer.is_running}
        hosts = dict.fromkeys(self._hosts.values())
        return {
            "table": _slot_ranges_to_json(self.lab.writers[0].slot_ranges),
            "acknowledged": counts["acknowledged"] + counts["lost"],
            "failed": counts["failed"],
            "lost": self._audit.lost.count,
            "checked": self._audit.lost.checked_at,
            "hosts": [*hosts],
            "stopped": [host for host in hosts if host not in busy],
            "writers": {**self._hosts},
            "waiting": self._waiting(now),
            "moved": sum(each.moved for each in redirects),
            "asked": sum(each.asked for each in redirects),
        }

    def failover(self, replica: str) -> None:
        """Send CLUSTER FAILOVER to a replica; raise whatever `ClusterLab.failover` raises."""
        self.do(lambda: self.lab.failover(replica))

    def reshard(self, target: str, slots: int = SLOTS_PER_RESHARD) -> None:
        """Move slots from all other masters to a node; raise like `ClusterLab.reshard`."""
        self.do(lambda: self.lab.reshard(target, slots))

    def start_reshard(
        self, target: str, slots: int = SLOTS_PER_RESHARD, source: str | None = None
    ) -> None:
        """Like `reshard`, but the slots move while time passes; see `ClusterLab.start_reshard`."""
        self.do(lambda: self.lab.start_reshard(target, slots, source))

    def replay_action(self, action: Action) -> None:
        """Replay a recorded action; a "find_lost" action also marks the lost writes."""
        if action.do == "find_lost" and not action.refused:
            self._find_lost_of(self.lab.writer_of(action.a))
        else:
            super().replay_action(action)


def _typed_reshardings(lab: ClusterLab) -> list[CliEntry]:
    """Return the commands at the prompt that are still moving slots."""
    return [
        entry
        for entry in (CliSessions.of(lab).entries if owns_its_servers(lab) else ())
        if entry.is_streaming
        and request_words(entry.line)[:2]
        in ([b"--cluster", b"reshard"], [b"--cluster", b"rebalance"])
    ]


def _slot_ranges_to_json(shares: Sequence[OwnedRange]) -> Json:
    return [list(share) for share in shares]


class ClusterView(LabView[ClusterLab]):
    """A view of the slot map and of the nodes that serve the slots.

    Attributes:
        watch: The watch that records the lab and performs the reader's actions.
    """

    watch: ClusterWatch
    watch_class = ClusterWatch
    featured: tuple[str, ...] = ("start a client", "find lost writes", "heal all")
    _topic = ""  # of the suggestions, if they follow the lab

    def guide(self, topic: str = "formation") -> None:
        """Keep suggesting commands that fit the cluster's state, in place of those of `suggest`.

        Args:
            topic: A key of `cluster_suggestions.TOPICS`. The default leads from lone nodes
                (`ready=False`) through CLUSTER MEET, ADDSLOTSRANGE and REPLICATE, whatever the
                reader has typed so far.

        Raises:
            ValueError: There is no such topic.
        """
        if topic not in TOPICS:
            raise ValueError(unknown_name("topic", topic, TOPICS))
        self._topic = topic
        self._prompt.ticks.purpose = partial(has_served, topic)
        self._prompt.keep_suggesting(self._steps_at)
        self._controls_changed()

    def _steps_at(self, frame: Frame) -> list[tuple[str, str]]:
        try:
            return TOPICS[self._topic](self.lab, frame.state)
        except redis.RedisError:  # a master of that moment can no longer be asked its ID
            return []

    def _send(self, frame: Frame) -> None:
        super()._send(frame)
        self._label_buttons()

    def update_choices(self) -> None:
        """Update the selectors, the settings and the buttons' labels."""
        super().update_choices()
        show_settings(self, CLUSTER_SETTINGS)
        self._label_buttons()

    def _node_choices(self) -> list[str]:
        shown = self.watch.shown_nodes
        return [name for name in self.lab.nodes if name in shown] or [*self.lab.nodes]

    def restore_controls(self, meta: Mapping[str, Any]) -> None:
        """Apply a recording's featured controls and suggestions, including those of `guide`."""
        super().restore_controls(meta)
        controls = meta.get("controls", {})
        if controls.get("guided"):
            self.guide()
        elif controls.get("topic") in TOPICS:
            self.guide(controls["topic"])

    def _abilities(self, *, live: bool) -> dict[str, Json]:
        abilities: dict[str, Any] = super()._abilities(live=live)
        if self._topic and not live:  # a recording opens at its first frame
            first = self._steps_at(self.recorder.recording.frames[0])
            abilities["cli"]["suggestions"] = [list(each) for each in first]
            # Only a cluster that has yet to be built shows its prompt without "Explore".
            abilities |= {"guided": True} if self._topic == "formation" else {"topic": self._topic}
        return abilities

    def rows(self) -> list[list[Control]]:
        """Return the controls for nodes, links, time, slots and clients."""
        rows = [
            [
                *self.node_row(),
                self.button(
                    actions.KILL_BUTTON,
                    self._kill_a_master,
                    tr("End a master that has a working replica with kill -9"),
                ),
                self.button(
                    tr_noop("failover"),
                    self._failover,
                    tr("Send CLUSTER FAILOVER to the selected replica"),
                    caption=tr("Promote this replica"),
                ),
                self.button(
                    RESHARD_BUTTON,
                    self._reshard,
                    tr("Reshard: move slots from the other masters to the selected one"),
                    caption=tr("Move {count:,} slots here", count=SLOTS_PER_RESHARD),
                ),
            ],
            self._maintenance_row(),
            setting_controls(self, CLUSTER_SETTINGS, "configure"),
            self.link_row(),
            [*self.time_controls(), *self.run_buttons()],
            [
                *self.writer_buttons(tr("Read back every acknowledged write")),
                self.button(
                    actions.FIND_BUTTON,
                    self._find_a_key,
                    tr("Send GET to a master that doesn't own the key, and follow its redirect"),
                ),
            ],
        ]
        self._label_buttons(control for row in rows for control in row)
        return rows

    def _label_buttons(self, controls: Iterable[Control] | None = None) -> None:
        """Make the buttons whose action depends on the lab say what they would do now."""
        state: Any = self.recorder.last.state if self.recorder.last else {}
        labels = state.get("control_labels", {})
        for control in controls or chain.from_iterable(self.panel.rows):
            control.label = labels.get(control.name, control.label)

    def _kill_a_master(self) -> None:
        if (master := actions.master_to_kill(self._current_state())) is None:
            message = tr_noop("No master has a working replica. Restart or add one first.")
            raise translated_refusal(ValueError, message)
        self.watch.kill(master)

    def _find_a_key(self) -> None:
        if not actions.can_find_key(state := self._current_state()):
            message = tr_noop("A redirect needs a cluster that is up, with at least two masters.")
            raise translated_refusal(ValueError, message)
        key = f"user:{sum(map(is_session_command, self.lab.actions)) // 2 + 1}"
        for node in actions.lookup_route(state, key):
            self._enter(node, f"GET {key}")

    def _failover(self) -> None:
        if self.lab.backend.state(self.node) != "running":
            message = tr_noop("{node} is not running. Restart or resume it first.")
            raise translated_refusal(ValueError, message, node=self.node)
        try:
            self.watch.failover(self.node)
        except redis.ResponseError as error:
            # The lab adds advice for programmers to the reply, which it keeps as the cause.
            raise error.__cause__ or error from None

    def _reshard(self) -> None:
        maintenance.require_master(self._current_state(), self.node)
        self.watch.start_reshard(self.node)

    # -- maintenance -----------------------------------------------------------------------------

    def _maintenance_row(self) -> list[Control]:
        return [
            self.button(
                tr_noop("add a server"),
                self.add_server,
                tr("Start one, and run --cluster add-node"),
            ),
            self.button(
                tr_noop("add a replica"),
                lambda: self.add_server(replica_of=self.node),
                tr("Start a server, and add it as a replica of the selected master"),
            ),
            self.button(
                STEP_BUTTON,
                self._take_next_step,
                tr(
                    "Move {count:,} slots to the master with the fewest, interrupt that, close its"
                    " open slot with the lab's --cluster fix (redis-cli's can delete keys), or"
                    " continue",
                    count=SLOTS_PER_RESHARD,
                ),
            ),
            self.button(
                tr_noop("drain it"),
                self._drain,
                tr("Reshard: move all slots of the selected master to the master with the fewest"),
                caption=tr("Move its slots away"),
            ),
            self.button(
                tr_noop("remove it"),
                self._remove,
                tr("Make the others forget the selected server, and shut it down"),
                caption=tr("Remove this server"),
            ),
            self.button(
                actions.ROLL_BUTTON,
                self._continue_rolling_restart,
                tr("Restart a replica, promote it once it is in sync, and restart its old master"),
            ),
        ]

    def add_server(self, *, replica_of: str | None = None) -> str:
        """Start a server, type `--cluster add-node` for it at the prompt, and return its name.

        If an earlier server is still waiting outside the cluster, that one is added instead.

        Args:
            replica_of: Its master. None adds a master without slots, and selects it.

        Raises:
            ValueError: A master with slots is down, a slot is open, or `replica_of` is not a
                working master. No server is started then.
        """
        state = self._current_state()
        entry, role = maintenance.entry_node(state), []
        if replica_of is not None:
            maintenance.require_master(state, replica_of)
            role = ["--cluster-slave", "--cluster-master-id", replica_of]
        maintenance.require_slot_owners(state)
        maintenance.require_closed_slots(state)
        name = maintenance.waiting_node(state) or self.lab.start_node().name
        self.watch.sample()
        self.update_choices()
        self._type_at_prompt(name, "add-node", name, entry, *role)
        if replica_of is None:
            self._select(name)
        return name

    def _drain(self) -> None:
        target, count = maintenance.drain_plan(self._current_state(), self.node)
        self.watch.start_reshard(target, count, self.node)

    def _remove(self) -> None:
        self.watch.do(lambda: self.lab.remove(self.node))
        self.update_choices()

    def _continue_rolling_restart(self) -> None:
        if (step := actions.rolling_step(self.lab, self._current_state())) is None:
            message = tr_noop(
                "Either every shard with a replica has restarted, a node is still down or catching"
                " up, or a client still uses the old master."
            )
            raise translated_refusal(ValueError, message)
        if step.do == "promote":
            self.watch.failover(step.node)
        else:
            self.watch.do(lambda: self.lab.cli("SHUTDOWN SAVE", step.node))
            self.watch.run_for(SHUTDOWN_SECONDS)
            self.watch.restart(step.node)

    def _take_next_step(self) -> None:
        state = self._current_state()
        step = maintenance.next_step(state, is_typed=bool(_typed_reshardings(self.lab)))
        if step == "start":
            self.watch.start_reshard(maintenance.emptiest_master(state))
        elif step == "fix":
            entry = maintenance.entry_node(state)
            maintenance.require_slot_owners(state)
            self._type_at_prompt(entry, "fix", entry)
        elif step == "resume":
            self.watch.do(self.lab.resume_reshard)
        elif typed := _typed_reshardings(self.lab):
            self._enter(typed[-1].node, f"{INTERRUPT} {typed[-1].line}")
        else:
            self.watch.do(self.lab.stop_reshard)

    def _type_at_prompt(self, node: str, *words: str) -> None:
        self._enter(node, maintenance.manager_line(Internals(self.lab).password_of(node), *words))
        self.watch.run_for(REPLY_WAIT_SECONDS)  # the prompt waits only for the first line

    def _current_state(self) -> Mapping[str, Any]:
        self.watch.sample()
        assert self.recorder.last is not None, "a view has a frame from its start"
        return self.recorder.last.state


@fallback_for("cluster")
def _cluster_fallback(recording: Recording) -> str:
    if not recording.frames:
        return f"<p>{tr('Nothing was recorded.')}</p>"
    state = recording.frames[-1].state
    rows = node_rows(state["nodes"], ("name", "state", "role", "master", "slots", "epoch", "keys"))
    summary = ""
    if isinstance(client := state["client"], dict):
        writes = write_totals(state, client)
        redirects = tr("MOVED redirects: {count}.", count=cell_text(client["moved"]))
        summary = f"<p>{join_sentences([writes, redirects])}</p>"
    head = (
        tr("node"),
        tr("state"),
        tr("role"),
        trc("column", "follows"),
        trc("column", "slots"),
        tr("epoch"),
        trc("column", "keys"),
    )
    return summary + table_html(head, rows, numbers=(4, 5, 6))
