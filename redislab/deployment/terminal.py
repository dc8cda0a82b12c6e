"""The terminal of the incident commands: wrapped text, progress, and input that never blocks."""

import os
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from queue import Queue
from textwrap import fill
from threading import Event, Thread

PROGRESS_SECONDS = 10
_COLUMNS = 96
_READ_BYTES = 4096


def show(text: str, end: str = "\n") -> None:
    """Write to standard output at once, also to a pipe."""
    sys.stdout.write(f"{text}{end}")
    sys.stdout.flush()


def paragraph(text: str) -> str:
    """Return prose wrapped like the debrief."""
    return fill(text, _COLUMNS, break_on_hyphens=False, break_long_words=False)


@contextmanager
def progress(activity: str) -> Iterator[None]:
    """Report to standard error every few seconds that the block is still running."""
    began, done = time.monotonic(), Event()

    def report() -> None:
        with suppress(OSError):
            while not done.wait(PROGRESS_SECONDS):
                sys.stderr.write(f"  {activity}, {time.monotonic() - began:.0f} s so far\n")

    thread = Thread(target=report, name="redislab-progress", daemon=True)
    thread.start()
    try:
        yield
    finally:
        done.set()
        thread.join()


def read_lines(descriptor: int, line_bytes_max: int) -> Queue[str | None]:
    """Read lines in the background into a queue, which gets None at the end of the input.

    A line that exceeds `line_bytes_max` is cut off there.
    """
    lines: Queue[str | None] = Queue(maxsize=1)

    def read() -> None:
        # Not `sys.stdin`: Python aborts at exit if a thread is blocked in a buffered read.
        rest = b""
        with suppress(OSError):
            while data := os.read(descriptor, _READ_BYTES):
                *complete, rest = (x[:line_bytes_max] for x in (rest + data).split(b"\n"))
                for line in complete:
                    lines.put(line.decode(errors="replace"))
        if rest:
            lines.put(rest.decode(errors="replace"))
        lines.put(None)

    Thread(target=read, name="redislab-input", daemon=True).start()
    return lines
