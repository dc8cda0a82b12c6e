"""Format a cell's exception for the reader, and detect errors caused by browser limitations."""

from __future__ import annotations

import re
import traceback
from collections.abc import Iterator

from redislab.worlds.base import ProgramMissingError

TITLE_LENGTH_MAX = 2000
TRACEBACK_FRAMES_MAX = 20

# Python has no exception types for what a browser lacks, only these messages.
_UNAVAILABLE = re.compile(r"can't start new thread|emscripten does not support processes")


class NeedsMachineError(Exception):
    """The code needs something that a browser doesn't have, such as a real socket.

    This is not an OSError, because clients would retry those.
    """


def needs_machine(failure: BaseException) -> bool:
    """Whether the failure was caused by the lack of ports, programs or threads."""
    return any(
        isinstance(cause, NeedsMachineError | ProgramMissingError)
        or (isinstance(cause, RuntimeError | OSError) and _UNAVAILABLE.search(str(cause)))
        for cause in _exception_chain(failure)
    )


def format_error(failure: BaseException, file: str) -> dict[str, str]:
    """Return the exception as "title", and the lines of cells that led to it as "text".

    `file` is the file name under which the running cell was compiled.
    """
    name = type(failure).__name__
    if isinstance(failure, SyntaxError):
        text = "".join(traceback.format_exception_only(failure)[:-1])
        return {
            "title": f"{name}: {failure.msg}"[:TITLE_LENGTH_MAX],
            "text": text[:TITLE_LENGTH_MAX],
        }
    frames = traceback.extract_tb(failure.__traceback__)
    cell_frames = [frame for frame in frames if frame.filename.startswith("<cell ")]
    lines = [
        f"line {frame.lineno}" + ("" if frame.filename == file else f" of {frame.filename[1:-1]}")
        + f":  {frame.line}"
        for frame in cell_frames
    ]  # fmt: skip
    if len(lines) > TRACEBACK_FRAMES_MAX:
        half = TRACEBACK_FRAMES_MAX // 2
        lines[half:-half] = [f"... {len(lines) - TRACEBACK_FRAMES_MAX} more calls ..."]
    if frames and frames[-1] not in cell_frames:
        lines.append(f"raised by {frames[-1].name}()")
    return {"title": f"{name}: {failure}".rstrip(": ")[:TITLE_LENGTH_MAX], "text": "\n".join(lines)}


def _exception_chain(failure: BaseException) -> Iterator[BaseException]:
    seen = set()
    cause: BaseException | None = failure
    while cause is not None and id(cause) not in seen:
        seen.add(id(cause))
        yield cause
        cause = cause.__cause__ or cause.__context__
