"""The redis-cli prompt of the gossip view, whose nodes answer from the model's state.

The model has no keys and no server, so a node answers only the commands that ask what it knows
about its peers. The replies have Redis's format. A frozen node answers once it is resumed.
"""

from __future__ import annotations

import hashlib
from collections import deque
from collections.abc import Callable, Iterable
from math import isinf
from typing import TYPE_CHECKING

from redislab.experiments.gossip.model import Bus, Node
from redislab.i18n import tr, tr_noop
from redislab.labs.core.refusals import translated_refusal
from redislab.labs.prompt.sessions import INTERRUPT, TRANSCRIPT_ENTRIES_MAX, CliEntry
from redislab.views.core.controls import well_formed
from redislab.views.core.prompt import Prompt

if TYPE_CHECKING:
    from redislab.views.core.display import View

_SLOT_COUNT = 16_384
_PORT, _BUS_PORT = 6379, 16_379
_START_UNIX_MS = 1_700_000_000_000  # Redis reports Unix times, and the model's clock starts at zero
_UNSUPPORTED = tr_noop(
    "This lab models only the cluster bus. Try PING, CLUSTER NODES, CLUSTER INFO or CLUSTER MYID."
)


def name_of(number: int) -> str:
    """Return a node's display name; node 0 is n1."""
    return f"n{number + 1}"


class GossipPrompt(Prompt):
    """A prompt for the nodes of a gossip model.

    Args:
        view: The view whose front ends show the prompt.
        bus: The model.
    """

    def __init__(self, view: View, bus: Bus) -> None:
        super().__init__(view, lambda: bus, lambda: [name_of(node.number) for node in bus.nodes])
        self._bus = bus
        self._entries: deque[CliEntry] = deque(maxlen=TRANSCRIPT_ENTRIES_MAX)

    def enter(self, node: str, line: str, send: Callable[[str, str], object] | None = None) -> None:
        """Show a command with the node's reply; raise ValueError if there is no such node."""
        if node not in self._nodes():
            raise translated_refusal(ValueError, tr_noop("The lab has no such node."))
        for entry in self._entries:
            if entry.node == node and entry.reply is None:
                entry.reply = tr("(interrupted; the connection was closed)")
        line = well_formed(line).strip()
        is_local = line.startswith(INTERRUPT) or line.upper() == "CLEAR"
        self._entries.append(CliEntry(node, line, "" if is_local else None))
        self.answer_waiting()

    def answer_waiting(self) -> None:
        """Answer the commands that wait at nodes that are not frozen, and update the front ends."""
        for entry in self._entries:
            number = self._nodes().index(entry.node)
            if entry.reply is None and number not in self._bus.silent:
                entry.reply = _reply(self._bus, self._bus.nodes[number], entry.line)
        self.publish()

    def _prompts(self) -> dict[str, str]:
        return {name: f"{name}:{_PORT}>" for name in self._nodes()}

    def _nodes_without_log(self) -> list[str]:
        return self._nodes()

    def _transcript(self) -> Iterable[CliEntry]:
        return self._entries


def _reply(bus: Bus, node: Node, line: str) -> str:
    match line.upper().split():
        case ["PING"]:
            return "PONG"
        case ["CLUSTER", "NODES"]:
            return "\n".join(_node_line(bus, node, about) for about in sorted(node.known))
        case ["CLUSTER", "INFO"]:
            return _cluster_info(bus, node)
        case ["CLUSTER", "MYID"]:
            return f'"{_node_id(node.number)}"'
    return f"(error) {tr(_UNSUPPORTED)}"


def _node_id(number: int) -> str:
    return hashlib.sha256(name_of(number).encode()).hexdigest()[:40]


def _slots(bus: Bus, number: int) -> range:
    """Return a node's slots. The initial nodes share them evenly, and later ones have none."""
    if number >= bus.masters:
        return range(0)
    return range(number * _SLOT_COUNT // bus.masters, (number + 1) * _SLOT_COUNT // bus.masters)


def _unix_ms(time: float | None) -> int:
    """Return a model time as CLUSTER NODES prints it, with 0 for "never"."""
    return 0 if time is None or isinf(time) else _START_UNIX_MS + round(time * 1000)


def _node_line(bus: Bus, node: Node, about: int) -> str:
    """Return the line about one peer in a node's CLUSTER NODES."""
    flags = {
        "myself": about == node.number,
        "master": True,
        "fail?": about in node.suspects,
        "fail": about in node.failed,
    }
    slots = _slots(bus, about)
    line = (
        f"{_node_id(about)} {name_of(about)}:{_PORT}@{_BUS_PORT} "
        f"{','.join(flag for flag, is_set in flags.items() if is_set)} - "
        f"{_unix_ms(node.pinged.get(about))} {_unix_ms(node.pongs[about])} "
        f"{about + 1 if slots else 0} connected"
    )
    return f"{line} {slots[0]}-{slots[-1]}" if slots else line


def _cluster_info(bus: Bus, node: Node) -> str:
    """Return the fields of CLUSTER INFO that the model has."""
    assigned, suspected, failed = (
        sum(len(_slots(bus, about)) for about in peers)
        for peers in (node.known, node.suspects, node.failed)
    )
    masters = {about for about in node.known if about < bus.masters}
    has_majority = len(masters - {*node.suspects, *node.failed}) > len(masters) // 2
    fields = {
        "state": "ok" if assigned - failed == _SLOT_COUNT and has_majority else "fail",
        "slots_assigned": assigned,
        "slots_ok": assigned - suspected - failed,
        "slots_pfail": suspected,
        "slots_fail": failed,
        "known_nodes": len(node.known),
        "size": len(masters),
    }
    return "\n".join(f"cluster_{name}:{value}" for name, value in fields.items())
