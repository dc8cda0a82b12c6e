"""Track the labs and widgets of each notebook cell, and close them when the cell runs again.

When a reader runs a cell twice, the first lab stays alive through a variable or IPython's output
history. So a lab or view from a new run of a cell closes those from earlier runs of that cell. Labs
from the same run coexist, and nothing is closed outside notebooks.
"""

import sys
import weakref
from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Any

_UNTRACKED: ContextVar[bool] = ContextVar("redislab_apart", default=False)
_CREATED: ContextVar[list[weakref.ref[Any]]] = ContextVar("redislab_created")
_labs_by_cell: dict[str, list[tuple[int, weakref.ref[Any]]]] = {}


def register(closable: Any) -> None:
    """Register a lab or view for the current cell, and close those from its earlier runs."""
    current = None if _UNTRACKED.get() else _cell()
    if current is None:
        return
    cell, run = current
    alive = []
    for earlier_run, reference in _labs_by_cell.get(cell, []):
        earlier = reference()
        if earlier is None:
            continue
        if earlier_run == run:
            alive.append((earlier_run, reference))
        else:
            earlier.close()
    _labs_by_cell[cell] = [*alive, (run, weakref.ref(closable))]


def registered() -> list[Any]:
    """Return the labs and views of each cell's latest run that still exist."""
    references = [reference for labs in _labs_by_cell.values() for _, reference in labs]
    return [lab for reference in references if (lab := reference()) is not None]


@contextmanager
def untracked() -> Iterator[None]:
    """Skip registration in this block: new labs replace none, and the caller closes them."""
    token = _UNTRACKED.set(True)
    try:
        yield
    finally:
        _UNTRACKED.reset(token)


@contextmanager
def collecting() -> Iterator[list[weakref.ref[Any]]]:
    """Yield a list that collects the labs that this block creates, also outside notebooks."""
    created: list[weakref.ref[Any]] = []
    with _CREATED.set(created):
        yield created


def note_created(lab: Any) -> None:
    """Add a lab to the list of the innermost `collecting` block, if there is one."""
    if (created := _CREATED.get(None)) is not None:
        created.append(weakref.ref(lab))


def _cell() -> tuple[str, int] | None:
    """Return the current cell's ID (or code filename) and run number; None outside notebooks."""
    # If another thread is still importing IPython, the function may not exist yet.
    get_shell = getattr(sys.modules.get("IPython"), "get_ipython", None)
    shell = get_shell() if get_shell is not None else None
    if shell is None:
        return None
    parent = shell.get_parent() if hasattr(shell, "get_parent") else {}
    cell = (parent.get("metadata") or {}).get("cellId")
    if cell is None:
        frame: Any = sys._getframe()
        while frame is not None and frame.f_globals.get("__name__") != "__main__":
            frame = frame.f_back
        cell = frame.f_code.co_filename if frame is not None else "?"
    return str(cell), int(shell.execution_count)
