"""Format a cell's exception for the reader, and detect errors caused by browser limitations."""

import linecache
import re
import traceback
from collections.abc import Iterator

from redislab.i18n import tr
from redislab.i18n.typed_text import curly_quote_advice, half_width_advice
from redislab.server.command_specs import COMMANDS, SENTINEL_COMMANDS
from redislab.worlds.base import ProgramMissingError

TITLE_LENGTH_MAX = 2000
TRACEBACK_FRAMES_MAX = 20

# Python has no exception types for what a browser lacks, only these messages.
_UNAVAILABLE = re.compile(r"can't start new thread|emscripten does not support processes")
# A word and its arguments. After an operator or a bracket, as in `keys = [`, the word is a name.
_COMMAND_LINE = re.compile(r"(?:redis-cli +)?(?P<line>(?P<name>\w+)(?: +(?!\*=)[\w\"'*{$].*)?)")
_CHECKER_CALL = re.compile(r"^check_\w+\(", re.MULTILINE)  # with which every answer ends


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
        parts = traceback.format_exception_only(failure)[:-1]
        if failure.filename == file:  # whose number is nowhere on the page
            parts[0] = tr("line {line}:", line=failure.lineno) + "\n"
        text = "".join(parts) + _redis_command_advice(failure.text or "")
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
    if isinstance(failure, NameError) and frames:
        lines += _name_advice(failure, frames[-1].line or "", file).splitlines()
    return {"title": f"{name}: {failure}".rstrip(": ")[:TITLE_LENGTH_MAX], "text": "\n".join(lines)}


def _name_advice(failure: NameError, line: str, file: str) -> str:
    """Return the likeliest reason why the name in a line is undefined, or "" if there is none."""
    if line == failure.name and (advice := _redis_command_advice(line)):  # such as PING
        return advice
    if not _CHECKER_CALL.search("".join(linecache.getlines(file))):
        return ""
    from redislab.views.exercises import undefined_name_advice

    return undefined_name_advice(str(failure))


def _describe_frame(frame: traceback.FrameSummary, file: str) -> str:
    if frame.filename == file:
        return tr("line {line}:  {code}", line=frame.lineno, code=frame.line)
    return tr(
        "line {line} of the cell that defines {function}():  {code}",
        line=frame.lineno,
        function=frame.name,
        code=frame.line,
    )


def _redis_command_advice(line: str) -> str:
    """Return how to send a line to Redis, or "" if it doesn't look like a command."""
    found = _COMMAND_LINE.fullmatch(line.strip())
    if not found or found["name"].lower().encode() not in {*COMMANDS, *SENTINEL_COMMANDS}:
        return ""
    advice = tr(
        "This looks like a Redis command, but a cell runs Python. If an exercise asks for it, put"
        " it between quotes. To send it, write:"
    )
    return f"{advice}\n%redis {found['line']}\n"


def _exception_chain(failure: BaseException) -> Iterator[BaseException]:
    seen = set()
    cause: BaseException | None = failure
    while cause is not None and id(cause) not in seen:
        seen.add(id(cause))
        yield cause
        cause = cause.__cause__ or cause.__context__
