"""Read the notebook that a kernel belongs to, since a kernel only sees the cells that it runs."""

import json
import os
from dataclasses import dataclass
from pathlib import Path


@dataclass(frozen=True)
class SavedCell:
    """A code cell, as it was last saved."""

    id: str | None
    source: str
    tags: tuple[str, ...]


def saved_cells() -> list[SavedCell]:
    """Return the notebook's code cells, or none if its file is unknown."""
    try:
        # Jupyter Server passes the notebook's path to its kernel.
        cells = json.loads(Path(os.environ["JPY_SESSION_NAME"]).read_bytes())["cells"]
    except KeyError, OSError, ValueError:
        return []
    return [
        SavedCell(
            each.get("id"), "".join(each["source"]), tuple(each.get("metadata", {}).get("tags", ()))
        )
        for each in cells
        if each["cell_type"] == "code"
    ]


def saved_cells_above(cell: str) -> list[SavedCell]:
    """Return the code cells above the one with this ID, or none if that isn't in the file."""
    cells = saved_cells()
    ids = [each.id for each in cells]
    return cells[: ids.index(cell)] if cell in ids else []
