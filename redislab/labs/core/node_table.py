"""Render a lab's nodes as an HTML table for notebooks."""

from __future__ import annotations

from collections.abc import Iterable
from html import escape

from redislab.worlds.base import NodeHandle


def table_html(caption: str, nodes: Iterable[tuple[NodeHandle, str]]) -> str:
    """Return an HTML table with the name, address and state of each node.

    Args:
        caption: The table caption, as HTML.
        nodes: Pairs of a node and its state.
    """
    rows = "".join(
        f"<tr><td>{escape(handle.name)}</td><td>{escape(handle.host)}:{handle.port}</td>"
        f"<td>{escape(state)}</td></tr>"
        for handle, state in nodes
    )
    return (
        f"<table><caption>{caption}</caption><thead><tr><th>node</th><th>address</th>"
        f"<th>state</th></tr></thead><tbody>{rows}</tbody></table>"
    )
