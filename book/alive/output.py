"""Send the output of a lesson's cell from the browser's web worker to the page, up to a limit.

The limit is enforced here, in the worker, because a page that receives an endless stream of
messages never gets to handle its Stop button.
"""

import io
from collections.abc import Callable
from typing import Any

from redislab.i18n import tr

LINES_MAX = 1000
CHARACTERS_MAX = 100_000
BLOCKS_MAX = 50
"""The limit on output blocks: tables, charts, views, or runs of text on one stream."""
MARKUP_MAX = 5_000_000
"""The limit on characters of HTML and chart data."""


class Output:
    """The size-limited output of one run of a cell.

    Args:
        send: Called with the kind of each piece of output, and its fields as keyword arguments.
    """

    def __init__(self, send: Callable[..., None]) -> None:
        self._send = send
        self._lines = self._characters = self._blocks = self._markup = 0
        self._stream: str | None = None  # the stream of the last block, if that is text
        self._pending = ""
        self._is_full = False

    def write(self, stream: str, text: str) -> None:
        """Write text to "stdout" or "stderr". The text is buffered until its line is complete."""
        if not text or (stream != self._stream and not self.begin_block()) or self._is_full:
            return
        self._stream = stream
        accepted = text[: CHARACTERS_MAX - self._characters]
        accepted = "".join(_split_lines(accepted)[: LINES_MAX - self._lines])
        self._characters += len(accepted)
        self._lines += accepted.count("\n")
        self._pending += accepted
        if len(accepted) < len(text):
            if self._lines == LINES_MAX:
                self._truncate(tr("{limit:,} lines", limit=LINES_MAX))
            else:
                self._truncate(tr("{limit:,} characters", limit=CHARACTERS_MAX))
        elif "\n" in accepted:
            self.flush()

    def flush(self) -> None:
        """Send the buffered text, even if its line is incomplete."""
        if self._pending:
            text, self._pending = self._pending, ""
            self._send("text", text=text, stream=self._stream)

    def begin_block(self) -> bool:
        """Start a new output block, and return whether it is within the limits."""
        self.flush()
        self._stream = None
        self._blocks += 1
        if self._blocks > BLOCKS_MAX and not self._is_full:
            self._truncate(tr("{limit} outputs", limit=BLOCKS_MAX))
        return not self._is_full

    def put(self, kind: str, **fields: Any) -> None:
        """Send the content of the block that `begin_block` just started."""
        self._markup += sum(len(value) for value in fields.values() if isinstance(value, str))
        if self._markup > MARKUP_MAX:
            self._truncate(f"{MARKUP_MAX // 1_000_000} MB")
        else:
            self._send(kind, **fields)

    def _truncate(self, limit: str) -> None:
        self.flush()
        self._is_full = True
        text = tr("A cell shows at most {limit}. The rest of its output is left out.", limit=limit)
        self._send("note", text=text)


class Stream(io.TextIOBase):
    """A replacement for `sys.stdout` or `sys.stderr` while a cell runs."""

    def __init__(self, output: Output, name: str) -> None:
        self._output = output
        self._name = name

    def write(self, text: str) -> int:
        """Write text to the cell's output."""
        self._output.write(self._name, text)
        return len(text)

    def flush(self) -> None:
        """Send the buffered text, even if its line is incomplete."""
        self._output.flush()


def _split_lines(text: str) -> list[str]:
    """Split after each line feed only, unlike `str.splitlines`, which has more separators."""
    return io.StringIO(text, newline="\n").readlines()
