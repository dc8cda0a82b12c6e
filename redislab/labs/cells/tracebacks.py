"""Shorten the tracebacks that would spoil a lesson's question, or bury a lab's timeout.

IPython prints the code around every frame, and a lesson's hidden cells contain its answers.
`%tb` still shows the full traceback.
"""

import traceback
from types import TracebackType
from typing import Any

from redislab.labs.cells.saved import saved_cells


class ShortTracebacks:
    """The callback for IPython's `pre_run_cell` event, with a handler for `set_custom_exc`."""

    def __init__(self) -> None:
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
        if is_hidden(self._source):
            # IPython's protocol for an exception that formats its own traceback.
            vars(error)["_render_traceback_"] = lambda: [f"{kind.__name__}: {error}".rstrip(": ")]
        elif is_lab_timeout(error):
            brief = kind(str(error))  # without its notes, which list the lab's whole state
            lines = shell.InteractiveTB.structured_traceback(kind, brief, _own_frames(trace), 0)
            vars(error)["_render_traceback_"] = lambda: lines
        has_run = any(frame.f_globals is shell.user_global_ns for frame in frames)
        shell.showtraceback(details, tb_offset=tb_offset, running_compiled_code=has_run)
        vars(error).pop("_render_traceback_", None)


def is_hidden(source: str) -> bool:
    """Whether a cell is known to be one that a lesson folds away, which takes the saved file."""
    return any("hide-input" in each.tags and each.source == source for each in saved_cells())


def _own_frames(trace: TracebackType | None) -> TracebackType | None:
    """Return a copy of a traceback without the frames of redislab and IPython."""
    if trace is None:
        return None
    rest = _own_frames(trace.tb_next)
    if trace.tb_frame.f_globals.get("__name__", "").startswith(("redislab.", "IPython.")):
        return rest
    return TracebackType(rest, trace.tb_frame, trace.tb_lasti, trace.tb_lineno)


def is_lab_timeout(error: BaseException) -> bool:
    """Whether an error is a timeout that redislab raised, rather than the reader's code."""
    frames = [frame for frame, _ in traceback.walk_tb(error.__traceback__)]
    module = frames[-1].f_globals.get("__name__", "") if frames else ""
    return isinstance(error, TimeoutError) and module.startswith("redislab.")
