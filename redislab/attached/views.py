"""The views of the book on servers that run elsewhere.

They draw the same pictures. The buttons that would harm are gone, and a picture is taken when
something has happened, or now and then: as seldom as it takes to cost at most a few thousandths of
a processor.
"""

from __future__ import annotations

import time
from collections.abc import Callable
from contextlib import suppress
from threading import Event as Flag
from typing import TYPE_CHECKING, Any

from redislab.attached.directory import Node
from redislab.attached.world import refuse
from redislab.views.cluster import ClusterView
from redislab.views.controls import Control
from redislab.views.labview import LabView
from redislab.views.replication import BacklogView, NodeState, ReplicationWatch, TopologyView
from redislab.views.sentinel import SentinelView, SentinelWatch
from redislab.views.server import ServerView, ServerWatch

if TYPE_CHECKING:
    from redislab.attached.labs import (
        AttachedCluster,
        AttachedReplicas,
        AttachedSentinels,
        AttachedServer,
    )

LOOK_SECONDS = 0.25
REST_SHARE = 0.004
"""Of a processor, while nothing happens."""
BUSY_SHARE = 0.1
"""Of a processor, for some seconds after something has happened."""
BUSY_SECONDS = 20.0


def rest_after(cost_s: float, quiet_s: float) -> float:
    """How long to wait after a picture, in seconds.

    Args:
        cost_s: the processor time that it took.
        quiet_s: how long nothing has happened.
    """
    return cost_s / (BUSY_SHARE if quiet_s < BUSY_SECONDS else REST_SHARE)


def keep_sampling(lab: Any, sample: Callable[[], None], closed: Flag) -> None:
    """Take pictures until a view or its lab is closed, as often as they are worth their cost.

    Args:
        lab: which one; `changed` tells of what has happened, `is_writing` of what goes on.
        sample: takes a picture.
        closed: whether the view is.
    """
    seen, due = lab.changed, 0.0
    happened = time.monotonic()  # somebody begins to look
    while not closed.wait(LOOK_SECONDS) and not lab.closed:
        now = time.monotonic()
        if lab.changed != seen:
            seen, due = lab.changed, 0.0
            happened = now
        elif lab.is_writing:
            happened = now
        if now < due:
            continue
        began = time.thread_time()
        with suppress(Exception):  # the lab was closed meanwhile
            sample()
        due = now + rest_after(time.thread_time() - began, now - happened)


class _Calm(LabView):
    """Buttons that harm nobody, and with drills those that do it as the servers offer it."""

    def rows(self) -> list[list[Control]]:
        """A client that writes; with drills, a failover and paused writes."""
        watch: Any = self.watch
        lab: Any = watch.lab
        clients = [self.button("start a client", lab.writer, "one that writes, 10 times a second")]
        if hasattr(watch, "find_lost"):
            hint = "ask for every acknowledged one"
            clients.append(self.button("find lost writes", watch.find_lost, hint))
        if not lab.drills:
            return [clients]
        drills = [
            Control("choice", "node", options=self._nodes()),
            self.button(
                "pause writes", lambda: lab.pause_writes(node=self.node), "CLIENT PAUSE, 5 seconds"
            ),
        ]
        if hasattr(self, "_failover"):
            drills.append(self.button("failover", self._failover, "as the servers offer it"))
        return [drills, clients]

    def _keep_sampling(self) -> None:
        keep_sampling(self.watch.lab, self.watch.sample, self._closed)


class _ServerWatch(ServerWatch):
    write_keys = refuse  # they would be no keys of the lab


class _ReplicasWatch(ReplicationWatch):
    write_keys = refuse


class _SentinelWatch(SentinelWatch):
    def sample(self) -> None:
        """Record a frame, with the Sentinels' word for the role of a server that is not asked."""
        lab: Any = self.lab
        with self._lock:
            for node, member in lab._watcher.topology.items():
                if node.problem and not node.is_sentinel:
                    master = member.follows.name if isinstance(member.follows, Node) else ""
                    self._nodes[node.name] = NodeState(node.name, "", member.role, follows=master)
        super().sample()


class AttachedClusterView(_Calm, ClusterView):
    """The map of slots, and the nodes that serve them."""


class AttachedSentinelView(_Calm, SentinelView):
    """Servers, Sentinels, and what happened on one time axis."""

    watched_by = _SentinelWatch


class AttachedTopologyView(_Calm, TopologyView):
    """Who follows whom, and how far behind."""

    watched_by = _ReplicasWatch


class AttachedBacklogView(_Calm, BacklogView):
    """The backlog as a ring, with everyone's place on it."""

    watched_by = _ReplicasWatch


class AttachedServerView(ServerView):
    """Clients, keys, memory and speed of one server."""

    def rows(self) -> list[list[Control]]:
        """A client that writes."""
        hint = "one that writes, 10 times a second"
        return [[self.button("start a client", self.watch.lab.writer, hint)]]

    def _keep_sampling(self) -> None:
        keep_sampling(self.watch.lab, self.watch.sample, self._closed)


def server_view(lab: AttachedServer) -> ServerView:
    """The view of one server."""
    return AttachedServerView(_ServerWatch(lab), background=True)


def replicas_view(lab: AttachedReplicas, kind: str) -> LabView:
    """A view of a master and its replicas; raises ValueError for one that there is not."""
    kinds = {"topology": AttachedTopologyView, "backlog": AttachedBacklogView}
    if kind not in kinds:
        raise ValueError(f"there are the views {', '.join(kinds)}, not {kind!r}")
    return kinds[kind].of(lab)


def sentinels_view(lab: AttachedSentinels) -> SentinelView:
    """The view of servers behind Sentinels."""
    return AttachedSentinelView.of(lab)


def cluster_view(lab: AttachedCluster) -> ClusterView:
    """The view of a cluster."""
    return AttachedClusterView.of(lab)
