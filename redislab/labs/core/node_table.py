"""Show a lab's nodes as text, and as an HTML table for notebooks."""

from __future__ import annotations

from html import escape
from typing import TYPE_CHECKING

from redislab.i18n import tr, trc

if TYPE_CHECKING:
    from redislab.labs.lab import Lab


def describe(lab: Lab) -> str:
    """Return a lab's world, time and nodes in one line."""
    if lab.closed:
        return f"<{type(lab).__name__} in {lab.world}, closed>"
    nodes = ", ".join(f"{name} ({lab._world_record.state(name)})" for name in lab.nodes)
    seed = f" seed {lab.seed}," if lab.world == "sim" else ""
    return (
        f"<{type(lab).__name__} in {lab.world} with {_server_versions(lab)},{seed}"
        f" at {lab.now:.3f} s: {nodes}>"
    )


def table_html(lab: Lab) -> str:
    """Return an HTML table with the name, address and state of each node."""
    caption = tr(
        "{lab} in {world} with {servers}, at {now:.3f} s",
        lab=type(lab).__name__,
        world=f"<code>{lab.world}</code>",
        servers=escape(_server_versions(lab)),
        now=lab.now,
    )
    states = {name: "closed" if lab.closed else lab._world_record.state(name) for name in lab.nodes}
    rows = "".join(
        f"<tr><td>{escape(name)}</td><td>{escape(handle.host)}:{handle.port}</td>"
        f"<td>{escape(state_label(states[name]))}</td></tr>"
        for name, handle in lab.nodes.items()
    )
    head = "".join(f"<th>{each}</th>" for each in (tr("node"), tr("address"), tr("state")))
    return (
        f"<table><caption>{caption}</caption><thead><tr>{head}</tr></thead>"
        f"<tbody>{rows}</tbody></table>"
    )


def state_label(state: str) -> str:
    """Return a process's state, or a server's role, in the reader's language."""
    labels = {
        "master": tr("master"),
        "replica": tr("replica"),
        "running": trc("process", "running"),
        "paused": trc("process", "paused"),
        "killed": trc("process", "killed"),
        "stopped": trc("process", "stopped"),
        "crashed": trc("process", "crashed"),
        "closed": trc("process", "closed"),
        "silent": trc("process", "silent"),
        "unmonitored": trc("process", "unmonitored"),
        "not followed": trc("process", "not followed"),
        "not reached": trc("process", "not reached"),
    }
    return labels.get(state, state)


def _server_versions(lab: Lab) -> str:
    """Return the distinct server implementations of the nodes, as text."""
    kinds = dict.fromkeys(map(lab._world_record.server_of, lab.nodes))
    return " and ".join(str(each) for each in kinds if each) or str(lab.server)
