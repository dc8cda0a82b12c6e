"""The notebook widget of `StackLab`: proxies in front of shards, each a master with replicas.

`StackWatch` records frames, the JSON states that the widget draws. They extend the frames of
`proxy.py`: each proxy also has `router`, its keepalived state, and `holds`, whether it has the
virtual IP. Each shard has `servers` (name, state, role), and the Sentinels are in `sentinels`
(name, state); `static/proxy-model.js` lists the rest. `vrrp` draws the state machine that decides
which proxy has the virtual IP.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping, Sequence
from itertools import combinations
from typing import TYPE_CHECKING, Any, cast

from redislab.i18n import tr, tr_noop
from redislab.labs.core.refusals import translated_refusal
from redislab.labs.proxy.load import Load
from redislab.labs.proxy.snapshot import RingSnapshot
from redislab.labs.scenarios.actions import Action
from redislab.labs.sentinel.snapshot import SentinelSnapshot
from redislab.labs.stack.lab import StackLab
from redislab.labs.stack.snapshot import StackSnapshot
from redislab.labs.stack.virtual_ip import priority_of
from redislab.ring.vrrp import TRANSITIONS, State
from redislab.ring.vrrp.messages import RESIGN_PRIORITY
from redislab.ring.vrrp.table import Event, master_down_seconds, skew_seconds
from redislab.views.core.audit import Placement
from redislab.views.core.controls import Control
from redislab.views.core.holdings import Holdings
from redislab.views.core.recording import Json
from redislab.views.diagrams.state_machines import StateChange, StatesView
from redislab.views.topologies.placements import explain_requests, has_one_master, stack_placement
from redislab.views.topologies.proxy import LOAD_RATE, ProxyView, ProxyWatch
from redislab.views.topologies.proxy_keys import ShardFocus
from redislab.views.topologies.sentinel_changes import SentinelChanges, discovery_note
from redislab.views.topologies.sentinel_timers import timers_by_master
from redislab.views.topologies.settings import (
    SENTINEL_SETTINGS,
    STACK_REPLICAS_MAX,
    STACK_SENTINELS_MAX,
    show_settings,
)
from redislab.worlds.base import CLIENT

if TYPE_CHECKING:
    from redislab.labs.proxy.ring_lab import RingLab

ADVERTISEMENT_SECONDS = 1.0
ADVERTISEMENT_LATE_SECONDS = 1.1  # a backup's timer is drawn once an advertisement is overdue
SPLIT_RACKS_LABEL = tr_noop("split the racks")
RECENT_REQUESTS = 25  # of each client; enough to include every shard
_VRRP_STATE_LOG_PATTERN = re.compile(r"Entering (\w+) STATE")
_VRRP_LABELS = {
    Event.STARTED: tr_noop("keepalived starts"),
    Event.SILENCE: tr_noop("advertisements stop"),
    Event.BETTER: tr_noop("higher priority heard"),
    Event.FAILED: tr_noop("health check fails"),
    Event.RECOVERED: tr_noop("health check passes"),
}


class StackWatch(ProxyWatch):
    """Records frames of the full stack: proxies, replicated shards and Sentinels.

    Args:
        lab: The lab to watch.
    """

    lab: StackLab  # type: ignore[assignment]  # it has what `ProxyWatch` polls of a RingLab
    title = tr_noop("Clients, proxies, shards and Sentinels")

    def __init__(self, lab: StackLab) -> None:
        super().__init__(cast("RingLab", lab))
        self._holdings = Holdings(lab, self._intended_shard)
        self._focus = ShardFocus()

    def restore_state(self, state: Mapping[str, Json]) -> None:
        """Also keep showing the lanes of the frame's shard."""
        super().restore_state(state)
        self._focus = ShardFocus(str(state.get("focus", "")))

    def split_racks(self) -> None:
        """Isolate the client, its proxy, the first Sentinel and the current masters."""
        lab, now = self.lab, self.lab.snapshot()
        masters = [each.group.master_name or lab.members(each.name)[0].name for each in now.shards]
        proxy = max(now.proxies, key=lambda each: (each.up, each.name in now.holders))
        rack = [CLIENT, proxy.name, lab.sentinels[0].name, *masters]
        if set(lab.nodes) <= set(rack):
            message = tr_noop("This stack has no spare nodes for a second rack.")
            raise translated_refusal(ValueError, message)
        self.do(lambda: lab.partition(rack))

    def find_lost(self) -> int:
        """Read every acknowledged write back, and return how many are missing.

        Raises:
            redis.RedisError: A proxy or a shard does not answer.
        """
        for writer in self.lab.writers:
            self._find_lost_of(writer)
        self.sample()
        return self._audit.lost.count or 0

    def _find_lost_of(self, writer: Load) -> None:
        found = explain_requests(self.lab, writer.lost())
        with self._lock:
            self._audit.record_request(writer.name, found)

    def _placement(self, snapshot: Any) -> Placement | None:
        return stack_placement(self.lab, snapshot)

    def _read_traffic(self) -> None:
        self.traffic.record(self.recorder)  # the picture has no room for the keys of typed commands

    def _stored_data(self, snapshot: Any) -> dict[str, Json]:
        """Return who holds which writes in the shard where the most is happening."""
        now: StackSnapshot = snapshot
        if not self.lab.placement.is_deterministic:  # no write is meant for any shard
            return {}
        groups = {each.name: each.group for each in now.shards}
        troubles = {name: _severity(group, now.ring.cuts) for name, group in groups.items()}
        shard = self._focus.update(troubles, now.time)
        holdings = self._holdings.read(
            groups[shard].nodes, groups[shard].master_name or "", {shard}
        )
        return holdings and holdings | {"focus": shard}

    def _intended_shard(self, key: str) -> str:
        """Return the shard that owned a writer's numbered key when it was sent."""
        writer, _, number = key.rpartition(":")
        return self.lab.writer_of(writer).requests[int(number)].shard

    def _usefulness(self, snapshot: RingSnapshot) -> dict[str, bool]:
        return {SPLIT_RACKS_LABEL: not snapshot.cuts}

    def replay_action(self, action: Action) -> None:
        """Replay a recorded action; a "find_lost" action also counts the lost writes."""
        if action.do == "find_lost":
            self._find_lost_of(self.lab.writer_of(action.a))
        else:
            super().replay_action(action)

    def _timers(self, now: StackSnapshot) -> dict[str, Json]:
        """Return [since, seconds] of each running down-after timer and VRRP master-down timer."""
        timers: dict[str, Json] = {}
        for name in (each.name for each in now.sentinels if each.up):
            running = timers_by_master(self.traffic.poll_replies.get(name, ()))
            if running:
                timers[name] = list(min(running.values()))
        for index, name in enumerate(each.name for each in now.proxies):
            if now.routers[name] == State.BACKUP.value and name in self.traffic.advertisements:
                since, priority = self.traffic.advertisements[name]
                has_resigned = priority == RESIGN_PRIORITY
                wait = skew_seconds if has_resigned else master_down_seconds
                seconds = wait(priority_of(index), ADVERTISEMENT_SECONDS)
                if (
                    (0 if has_resigned else ADVERTISEMENT_LATE_SECONDS)
                    <= now.time - since
                    < seconds
                ):
                    timers[name] = [round(since, 2), round(seconds, 2)]
        return timers

    def _frame_state(
        self, snapshot: Any, rates: Mapping[tuple[str, str], float]
    ) -> dict[str, Json]:
        now: StackSnapshot = snapshot
        state = super()._frame_state(now.ring, rates)
        proxies: Any = state["proxies"]
        for proxy in proxies:
            proxy["router"] = now.routers[proxy["name"]]
            proxy["holds"] = proxy["name"] in now.holders
        shards: Any = state["shards"]
        for shown, shard in zip(shards, now.shards, strict=True):
            shown["servers"] = [
                {"name": each.name, "state": _state_of(each), "role": each.role}
                for each in shard.group.nodes
            ]
            shown["master"] = shard.group.master_name
            shown["voters"] = max((e.others + 1 for e in shard.group.sentinels if e.up), default=0)
            shown["targets"] = dict(shard.targets)
            shown["follows"] = {each.name: each.master for each in shard.group.followers}
            self.traffic.targets |= {(a, shard.name): b for a, b in shard.targets.items()}
            self.traffic.names |= {f"{e.host} {e.port}": e.name for e in shard.group.nodes}
        self.traffic.names |= {each.id: each.name for each in now.sentinels if each.id}
        sentinels: list[Json] = [
            {"name": each.name, "state": _state_of(each)} for each in now.sentinels
        ]
        return state | {
            "sentinels": sentinels,
            "quorum": max(each.quorum for each in now.sentinels),
            "timers": self._timers(now),
            "lost": self._audit.lost.count or 0,
            "checked": self._audit.lost.checked_at,
            "refusal": self._refusal(),
            "discovery": next(filter(None, (discovery_note(e.group) for e in now.shards)), ""),
        }

    def _refusal(self) -> str:
        """Return the sentence about recent writes that a master refused for lack of replicas."""
        recent = (each for load in self.lab.loads for each in load.requests[-RECENT_REQUESTS:])
        error = next((each.error for each in recent if "NOREPLICAS" in each.error), "")
        return error and tr(
            "Writes are refused with “{error}”. That lasts while a master has fewer replicas than"
            " min-replicas-to-write demands.",
            error=error.rstrip("."),
        )


class StackView(ProxyView):
    """A view of clients, proxies, shards and Sentinels, with a timeline of events."""

    watch: StackWatch
    watch_class = StackWatch
    featured = ("start a client", SPLIT_RACKS_LABEL, "heal all")

    def rows(self) -> list[list[Control]]:
        """Return the controls for nodes, links, time, a client and settings."""
        return [
            self.node_row(),
            *self.change_rows(),
            [
                *self.link_row(),
                self.button(
                    SPLIT_RACKS_LABEL,
                    self._split_racks,
                    tr("Cut the client, its proxy, sentinel-1 and the masters off from the rest"),
                ),
            ],
            [
                *self.time_controls(),
                *self.run_buttons(),
                self.button(
                    tr_noop("start a client"),
                    self._start_load,
                    tr("Write {rate:g} new keys a second", rate=LOAD_RATE),
                ),
                self.button(
                    tr_noop("find lost writes"),
                    self._find_lost,
                    tr("Read every acknowledged write back"),
                ),
            ],
        ]

    def change_rows(self) -> list[list[Control]]:
        """Return a row that adds and removes nodes, and a row of settings."""
        return SentinelChanges(self, self._groups, STACK_REPLICAS_MAX, STACK_SENTINELS_MAX).rows()

    def update_choices(self) -> None:
        """Update the selectors and the settings."""
        super().update_choices()
        show_settings(self, SENTINEL_SETTINGS)

    def _groups(self) -> list[SentinelSnapshot]:
        return [each.group for each in self.watch.lab.snapshot().shards]

    def _start_load(self) -> None:
        self.watch.start_load()

    def _split_racks(self) -> None:
        self.watch.split_racks()

    def _find_lost(self) -> None:
        if not self.watch.lab.writers:
            message = (
                tr_noop("Nothing has been written yet. Start a client first.")
                if "start a client" in self.featured
                else tr_noop("Nothing has been written yet. Start a client first, under Explore.")
            )
            raise translated_refusal(ValueError, message)
        self.watch.find_lost()

    def _node_choices(self) -> list[str]:
        lab = self.watch.lab
        return [each.name for each in (*lab.proxies, *lab.servers, *lab.sentinels)]

    def _link_choices(self) -> list[str]:
        """Return the links between the client, the proxies and the servers."""
        lab = self.watch.lab
        pairs = [("client", proxy.name) for proxy in lab.proxies]
        pairs += combinations([proxy.name for proxy in lab.proxies], 2)
        pairs += [(proxy.name, server.name) for proxy in lab.proxies for server in lab.servers]
        return [f"{a} - {b}" for a, b in pairs]


def vrrp(lab: StackLab | None = None, proxy: Any = None, *, origin: float = 0.0) -> StatesView:
    """Return a diagram of the VRRP state machine, drawn from its transition table.

    Stopping keepalived leads from every state to INIT. Those arrows are left out to keep the
    diagram small.

    Args:
        lab: A lab whose keepalived log is stepped through. None draws only the state machine.
        proxy: The proxy whose log is used. None means the first.
        origin: The lab time that captions count from, such as the start of a recorded run.
    """
    machine = {
        state.value: {
            _VRRP_LABELS[event]: transition.target.value
            for event, transition in transitions.items()
            if transition.target is not state and event is not Event.STOPPED
        }
        for state, transitions in TRANSITIONS.items()
    }
    labels = {(state, answer): tr(answer) for state in machine for answer in machine[state]}
    if lab is None:
        return StatesView(machine, title=tr("VRRP: how hosts share a virtual IP"), labels=labels)
    name = str(proxy or lab.proxies[0])
    walk, before = [], State.INIT.value
    for event in lab.events:
        found = (
            _VRRP_STATE_LOG_PATTERN.fullmatch(event.detail) if event.kind == "keepalived" else None
        )
        if found is not None and event.node == name:
            transitions = machine[before].items()
            answer = next((answer for answer, target in transitions if target == found[1]), "")
            walk.append(StateChange(event.time, found[1], before, answer, event.detail))
            before = found[1]
    title = tr("The VRRP states of {name}", name=name)
    view = StatesView(machine, title=title, labels=labels, walk=walk)
    view.recorder.set_meta(origin=origin)
    return view


def _severity(group: SentinelSnapshot, cuts: Iterable[Sequence[str]]) -> int:
    """Return 2 if a shard's master is in doubt or cut off, 1 if only a replica is, and else 0."""
    troubled = {each.name for each in group.nodes if not each.up}.union(*cuts)
    if group.master_name in troubled or not has_one_master(group):
        return 2
    return int(any(each.name in troubled for each in group.nodes))


def _state_of(node: Any) -> str:
    """Return a node's process state, or "silent" if it is running but does not answer."""
    return "silent" if node.state == "running" and not node.up else str(node.state)
