"""The rows of the fallback tables that list a frame's nodes."""

from collections.abc import Sequence

from redislab.i18n import trc
from redislab.labs.core.node_table import state_label
from redislab.views.core.fallback import cell_text
from redislab.views.core.recording import Json


def node_rows(nodes: Json, fields: Sequence[str]) -> list[list[str]]:
    """Convert a JSON list of objects to rows of text, with one cell per key in `fields`."""
    if not isinstance(nodes, list | tuple):
        return []
    return [
        [_cell(field, node[field]) for field in fields] for node in nodes if isinstance(node, dict)
    ]


def _cell(field: str, value: Json) -> str:
    text = cell_text(value)
    if field == "link":
        return {"up": trc("connection", "up"), "down": trc("connection", "down")}.get(text, text)
    return state_label(text) if field in {"state", "role"} else text
