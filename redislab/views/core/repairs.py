"""What a reader has broken in a lab, and the one step that undoes all of it."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from redislab.labs.lab import Lab
from redislab.views.core import fault_menu

if TYPE_CHECKING:
    from redislab.views.core.watch import LabWatch

REPAIR = "repair"
"""The action's name, in a front end's "act" command and as a view's next step."""


@dataclass(frozen=True)
class Damage:
    """The faults of a lab that can be undone.

    Attributes:
        nodes: The menu action that brings back each node that is dead or frozen.
        faults: The menu action that ends each other fault of a node, with that node.
        links: The two hosts of each link that is cut or delayed.
        is_total: Whether no server is running.
    """

    nodes: tuple[tuple[str, str], ...] = ()
    faults: tuple[tuple[str, str], ...] = ()
    links: tuple[tuple[str, str], ...] = ()
    is_total: bool = False

    def __bool__(self) -> bool:
        return bool(self.nodes or self.faults or self.links)


def damage_of(lab: Lab) -> Damage:
    """Return what is broken in a lab that has started its own servers. This sends nothing."""
    roles = lab.roles
    down = [name for name in roles.named() if not roles.is_running(name)]
    ends = ((f"end {name}", hosts) for name, hosts in dict.fromkeys(lab.faults.active))
    pairs = [*lab.cuts, *((a, b) for a, b, _ in lab.delays)]
    return Damage(
        tuple(("restart" if roles.is_dead(name) else "resume", name) for name in down),
        tuple((end, x) for end, hosts in ends if end in fault_menu.MENU_ACTIONS for x in hosts),
        tuple(dict.fromkeys((min(pair), max(pair)) for pair in pairs)),
        bool(down) and set(roles.servers()) <= set(down),
    )


def repair(watch: LabWatch) -> None:
    """Heal the links, bring the nodes back and end their faults, as their menus would."""
    for a, b in damage_of(watch.lab).links:
        watch.heal_link(a, b)
    for action, node in damage_of(watch.lab).nodes:
        fault_menu.act_on_node(watch, node, action)
    for action, node in damage_of(watch.lab).faults:  # a restart has ended some of them
        fault_menu.act_on_node(watch, node, action)
