"""The controls that add and remove nodes and change settings, in the Sentinel and stack views."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Any

from redislab.i18n import join_sentences, tr, tr_noop, trc
from redislab.labs.core.refusals import refusal, translated_refusal
from redislab.labs.sentinel.snapshot import SentinelSnapshot
from redislab.views.core.controls import Control
from redislab.views.core.lab_view import LabView
from redislab.views.topologies.sentinel_obstacles import is_cut
from redislab.views.topologies.settings import (
    REPLICAS_MAX,
    SENTINEL_SETTINGS,
    SENTINELS_MAX,
    check_room,
    missed_remark,
    setting_controls,
)


@dataclass(frozen=True)
class SentinelChanges:
    """The controls that change a lab with Sentinels.

    Attributes:
        view: The lab's view.
        groups: Returns the current state of each master with its replicas.
        replicas_max: How many replicas of one master the picture has room for.
        sentinels_max: How many Sentinels it has room for.
    """

    view: LabView[Any]
    groups: Callable[[], Sequence[SentinelSnapshot]]
    replicas_max: int = REPLICAS_MAX
    sentinels_max: int = SENTINELS_MAX

    def rows(self) -> list[list[Control]]:
        """Return a row that adds and removes nodes, and a row of settings."""
        nodes = [
            self.view.button(
                tr_noop("add a replica"),
                self._add_replica,
                tr("Start a server that copies the master"),
            ),
            self.view.button(
                tr_noop("add a Sentinel"), self._add_sentinel, tr("The quorum stays as it is")
            ),
            self.view.button(
                tr_noop("remove this node"),
                self._remove_node,
                tr("Stop the selected replica or Sentinel, and send SENTINEL RESET"),
                caption=tr("Remove the selected node"),
            ),
        ]
        return [nodes, setting_controls(self.view, SENTINEL_SETTINGS, "configure")]

    def _add_replica(self) -> None:
        """Add a replica to the selected server's master, or else to the one with the fewest."""
        groups = self.groups()
        selected = (each for each in groups if self.view.node in [node.name for node in each.nodes])
        group = next(selected, min(groups, key=lambda each: len(each.nodes)))
        check_room(len(group.nodes) - 1, self.replicas_max, trc("room for", "replicas of a master"))
        if not group.master.name:
            message = tr_noop("No Sentinel can say which server is the master.")
            raise translated_refusal(LookupError, message)
        self.view.watch.do(lambda: self.view.lab.add_replica(group.master.name))
        self.view.update_choices()

    def _add_sentinel(self) -> None:
        check_room(len(self.view.lab.sentinels), self.sentinels_max, trc("room for", "Sentinels"))
        self.view.watch.do(self.view.lab.add_sentinel)
        self.view.update_choices()

    def _remove_node(self) -> None:
        node = self.view.node
        if advice := next(filter(None, map(_removal_advice, self.groups())), ""):
            reason = tr(
                "SENTINEL RESET would make the Sentinels forget the replicas that they need."
            )
            error = ValueError(f"cannot remove {node} until every master works")
            raise refusal(error, join_sentences([advice, reason]))
        self.view.watch.sample()
        missed = self.view.lab.remove(node)
        self.view.watch.sample()
        self.view.update_choices()
        remark = missed_remark(missed, tr_noop("No answer from {nodes}, which will remember it."))
        self.view.show_message(join_sentences([tr("Removed {node}.", node=node), remark]))


def discovery_note(now: SentinelSnapshot) -> str:
    """Say so if a Sentinel has yet to find a node that it can reach; otherwise return ""."""
    master = now.master_name
    watching = [
        each
        for each in now.sentinels
        if each.up and each.master == master and not is_cut(now, each.name, master)
    ]
    replicas = sum((each.master, each.link) == (master, "up") for each in now.followers)
    for each in watching if now.master.up else ():
        if each.replicas < replicas:
            return tr(
                "{sentinel} hasn't found every replica of {master} yet. It asks the master for"
                " them every ten seconds, and can't promote one that it doesn't know.",
                sentinel=each.name,
                master=master,
            )
        if each.others < len(watching) - 1:
            return tr("{sentinel} hasn't heard from every other Sentinel yet.", sentinel=each.name)
    return ""


def _removal_advice(now: SentinelSnapshot) -> str:
    """Say what to do first if the master is down, suspected or being replaced; otherwise ""."""
    uneasy = [each for each in now.sentinels if each.s_down or each.failover]
    if now.master.up and not uneasy:
        return ""
    # A Sentinel that started while the old master was down never hears of the new one.
    if now.master.up and all(each.master != now.master_name for each in uneasy):
        return tr(
            "{sentinel} still takes {old} for the master. Bring {old} back, or kill {sentinel}.",
            sentinel=uneasy[0].name,
            old=uneasy[0].master,
        )
    return tr("Wait until every master works again.")
