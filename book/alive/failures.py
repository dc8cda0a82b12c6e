"""Format a cell's exception for the reader, and detect errors caused by browser limitations."""

from __future__ import annotations

import re
import traceback
from collections.abc import Iterator

from redislab.i18n import tr
from redislab.i18n.typed_text import curly_quote_advice, half_width_advice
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
        if not str(failure.msg).isascii():  # it quotes the character that Python refused
            text += half_width_advice(failure.msg) or curly_quote_advice(failure.msg)
        return {
            "title": f"{name}: {failure.msg}"[:TITLE_LENGTH_MAX],
            "text": text[:TITLE_LENGTH_MAX],
        }
    frames = traceback.extract_tb(failure.__traceback__)
    cell_frames = [frame for frame in frames if frame.filename.startswith("<cell ")]
    lines = [_describe_frame(frame, file) for frame in cell_frames]
    if len(lines) > TRACEBACK_FRAMES_MAX:
        half = TRACEBACK_FRAMES_MAX // 2
        lines[half:-half] = [
            tr("... {count} more calls ...", count=len(lines) - TRACEBACK_FRAMES_MAX)
        ]
    if frames and frames[-1] not in cell_frames:
        lines.append(tr("raised by {function}()", function=frames[-1].name))
    return {"title": f"{name}: {failure}".rstrip(": ")[:TITLE_LENGTH_MAX], "text": "\n".join(lines)}


def _describe_frame(frame: traceback.FrameSummary, file: str) -> str:
    if frame.filename == file:
        return tr("line {line}:  {code}", line=frame.lineno, code=frame.line)
    cell = frame.filename.removeprefix("<cell ").removesuffix(">")
    return tr("line {line} of cell {cell}:  {code}", line=frame.lineno, cell=cell, code=frame.line)


def _exception_chain(failure: BaseException) -> Iterator[BaseException]:
    seen = set()
    cause: BaseException | None = failure
    while cause is not None and id(cause) not in seen:
        seen.add(id(cause))
        yield cause
        cause = cause.__cause__ or cause.__context__
