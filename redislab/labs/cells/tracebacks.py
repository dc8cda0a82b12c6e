"""Shorten the tracebacks that would spoil a lesson's question, or bury a lab's timeout.

IPython prints the code around every frame, and a lesson's hidden cells contain its answers.
`%tb` still shows the full traceback.
"""

from __future__ import annotations

import traceback
from types import TracebackType
from typing import Any

from redislab.labs.cells.saved import saved_cells


class ShortTracebacks:
    """The callback for IPython's `pre_run_cell` event, with a handler for `set_custom_exc`."""

    def __init__(self, shell: Any) -> None:
        self._shell = shell
        self._source = ""

    def __call__(self, info: Any) -> None:
        """Remember the source of the cell that is about to run."""
        self._source = info.raw_cell or ""

    def show(
        self,
        shell: Any,
        kind: type[BaseException],
        error: Any,
        trace: TracebackType | None,
        tb_offset: int | None = None,
    ) -> None:
        """Show an exception of the running cell."""
        details = kind, error, trace
        frames = [frame for frame, _ in traceback.walk_tb(trace)]
        if is_hidden(self._source, self._shell.user_ns) or is_lab_timeout(error):
            # IPython's protocol for an exception that formats its own traceback.
            vars(error)["_render_traceback_"] = lambda: [f"{kind.__name__}: {error}".rstrip(": ")]
        has_run = any(frame.f_globals is shell.user_global_ns for frame in frames)
        shell.showtraceback(details, tb_offset=tb_offset, running_compiled_code=has_run)
        vars(error).pop("_render_traceback_", None)


def is_hidden(source: str, variables: dict[str, Any]) -> bool:
    """Whether a cell is one that a lesson folds away."""
    if cells := saved_cells():
        return any("hide-input" in each.tags and each.source == source for each in cells)
    # Without the file, go by the form: they begin with a comment, and only lessons ask questions.
    modules = (type(value).__module__ for value in variables.values())
    return source.startswith("#") and "redislab.views.predictions" in modules


def is_lab_timeout(error: BaseException) -> bool:
    """Whether an error is a timeout that redislab raised, rather than the reader's code."""
    frames = [frame for frame, _ in traceback.walk_tb(error.__traceback__)]
    module = frames[-1].f_globals.get("__name__", "") if frames else ""
    return isinstance(error, TimeoutError) and module.startswith("redislab.")
