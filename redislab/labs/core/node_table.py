"""Render a lab's nodes as an HTML table for notebooks."""

from __future__ import annotations

from collections.abc import Iterable
from html import escape

from redislab.i18n import tr, trc
from redislab.worlds.base import NodeHandle


def table_html(caption: str, nodes: Iterable[tuple[NodeHandle, str]]) -> str:
    """Return an HTML table with the name, address and state of each node.

    Args:
        caption: The table caption, as HTML.
        nodes: Pairs of a node and its state.
    """
    rows = "".join(
        f"<tr><td>{escape(handle.name)}</td><td>{escape(handle.host)}:{handle.port}</td>"
        f"<td>{escape(state_label(state))}</td></tr>"
        for handle, state in nodes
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
