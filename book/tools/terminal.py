"""Console output of the website build: permanent lines, plus an updating status line on a terminal.

If the output is not a terminal, only the permanent lines are written.
"""

import shutil
import signal
import sys
import threading
from typing import TextIO


def interrupt_once() -> None:
    """Make the first SIGINT or SIGTERM raise KeyboardInterrupt, and let the cleanup finish."""
    is_stopping = False

    def handle(_number: int, _frame: object) -> None:
        nonlocal is_stopping
        if not is_stopping:
            is_stopping = True
            raise KeyboardInterrupt

    signal.signal(signal.SIGINT, handle)
    signal.signal(signal.SIGTERM, handle)


class Terminal:
    """Writes lines of output, and maintains a status line below them if the stream is a TTY."""

    def __init__(self, stream: TextIO | None = None) -> None:
        self._stream = stream or sys.stdout
        self._is_tty = self._stream.isatty()
        self._status = ""
        self._lock = threading.Lock()

    def write_line(self, text: str = "") -> None:
        """Write permanent output, clearing the status line first."""
        with self._lock:
            self._draw_status("")
            self._write(f"{text}\n")

    def set_status(self, text: str) -> None:
        """Replace the status line. Does nothing unless the stream is a TTY."""
        if self._is_tty:
            width = shutil.get_terminal_size().columns - 1
            with self._lock:
                self._draw_status(text if len(text) <= width else f"{text[: width - 3]}...")

    def _draw_status(self, text: str) -> None:
        if text != self._status:
            # Return to the start of the line, and pad with spaces to erase a longer status.
            self._write(f"\r{text.ljust(len(self._status))}" + ("" if text else "\r"))
            self._status = text

    def _write(self, text: str) -> None:
        # Replace characters that the stream cannot encode with "?" instead of raising an error.
        encoding = self._stream.encoding or "utf-8"
        self._stream.write(text.encode(encoding, "replace").decode(encoding))
        self._stream.flush()


def format_duration(seconds: float) -> str:
    """Format a duration in minutes and seconds."""
    minutes, rest = divmod(round(seconds), 60)
    return f"{minutes} min {rest} s" if minutes else f"{rest} s"


def format_estimate(seconds: float) -> str:
    """Format an estimated duration, rounded to five seconds or to whole minutes."""
    if seconds < 55:
        return f"{max(5, 5 * round(seconds / 5))} s"
    return f"{round(seconds / 60)} min"
