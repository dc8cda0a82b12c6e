"""The menus of nodes and links, which are derived from the table of faults.

`static/action-menu.js` draws them from three sources: `describe` has the items, a recording's
`meta["servers"]` says which nodes have data, and a frame's `faults` says what is active.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from typing import TYPE_CHECKING

from redislab.i18n import tr, tr_noop
from redislab.labs.core.faults.table import FAULT_EVENTS, FAULT_TYPES, FaultType, MenuItem
from redislab.labs.core.refusals import refusal, translated_refusal
from redislab.labs.internals import Internals
from redislab.labs.lab import Lab
from redislab.views.core.recording import Json, Recorder

if TYPE_CHECKING:
    from redislab.views.core.watch import LabWatch

LINK_DELAY_SECONDS = 0.2  # the menu of a link states it, in the table of faults


@dataclass(frozen=True, slots=True)
class MenuAction:
    """What an item of a menu does.

    Attributes:
        fault: The row of the table.
        item: The row's `menu`, or its `end_menu`.
        ends: Whether it ends the fault.
    """

    fault: FaultType
    item: MenuItem
    ends: bool

    def check(self, lab: Lab, node: str) -> None:
        """Raise a refusal if the action would not change a node, so that it gives an answer."""
        state = "down" if lab.roles.is_dead(node) else lab.backend.state(node)
        is_active = (self.fault.name, (node,)) in lab.faults.active
        if self.fault.is_composite and node not in lab.roles.servers():
            message = tr_noop("{node} is not one of the lab's servers.")
        elif self.fault.end_menu and is_active and not self.ends:
            message = tr_noop("{node} already has this fault.")
        elif self.ends and not is_active:
            message = tr_noop("{node} doesn't have this fault.")
        elif state in self.item.states.split() or self.fault.name == "restart":
            return
        elif state == "down":
            message = tr_noop("{node} is not running. Restart it first.")
        elif state == "running":
            message = tr_noop("{node} is not frozen.")
        elif self.fault.name == "pause":
            message = tr_noop("{node} is already frozen.")
        else:
            message = tr_noop("{node} is frozen. Resume it first.")
        raise translated_refusal(ValueError, message, node=node)

    def apply(self, lab: Lab, node: str) -> None:
        """Inject or end a fault of `lab.faults`. If the lab declines, that is a refusal."""
        try:
            if self.ends:
                lab.faults.end_matching(self.fault.name, node)
            else:
                getattr(lab.faults, self.fault.method)(node=node)
        except (RuntimeError, ValueError, TimeoutError) as error:
            refusal(error, tr("The lab can't do that: {problem}", problem=error))
            raise


MENU_ACTIONS = {
    f"end {row.name}" if ends else row.name: MenuAction(row, item, ends)
    for row in FAULT_TYPES.values()
    for item, ends in ((row.menu, False), (row.end_menu, True))
    if item is not None
}
"""The actions by the name that a front end sends."""
# The lab's own methods. Watches have them too, and scripts store their names.
_OWN_FAULTS = [each.fault for each in MENU_ACTIONS.values() if not each.fault.is_composite]
NODE_ACTIONS = tuple(each.name for each in _OWN_FAULTS if each.target == "node")
LINK_ACTIONS = tuple(each.name for each in _OWN_FAULTS if each.target == "link")
# The methods of `lab.faults`, and their ends.
SERVER_ACTIONS = tuple(name for name, each in MENU_ACTIONS.items() if each.fault.is_composite)


def act_on_node(watch: LabWatch, node: str, action: str) -> None:
    """Perform a node's action, or raise a refusal if the node's state doesn't allow it."""
    chosen, lab = MENU_ACTIONS[action], watch.lab
    chosen.check(lab, node)
    if chosen.fault.is_composite:
        watch.do(lambda: chosen.apply(lab, node))
    else:
        getattr(watch, action)(node)


def act_on_link(watch: LabWatch, a: str, b: str, action: str) -> None:
    """Perform one of `LINK_ACTIONS`."""
    if action == "cut":
        watch.cut(a, b)
    elif action == "delay":
        watch.delay(a, b, LINK_DELAY_SECONDS)
    else:
        watch.heal_link(a, b)


def describe(actions: Iterable[str]) -> list[Json]:
    """Return the menu items of those actions that are in the table."""
    return [
        {
            "action": name,
            "label": tr(each.item.label),
            "hint": tr(each.item.hint),
            "states": each.item.states,
            **({"fault": each.fault.name, "ends": each.ends} if each.fault.is_composite else {}),
        }
        for name in actions
        if (each := MENU_ACTIONS.get(name))
    ]


def record_faults(lab: Lab, recorder: Recorder) -> dict[str, Json]:
    """Update a recording's metadata, and return what the active faults add to a frame."""
    if Internals(lab).is_attached:  # an attached lab has no faults
        return {}
    recorder.set_meta(servers=[*lab.roles.servers()], fault_events=[*FAULT_EVENTS])
    active: list[Json] = [
        {"name": name, "node": node, "caption": tr(row.caption, node=node) if row.caption else ""}
        for name, hosts in dict.fromkeys(lab.faults.active)
        if (row := FAULT_TYPES.get(name)) and row.end_menu
        for node in hosts
    ]
    return {"faults": active} if active else {}
