"""Show a progress line during a lab's long startup or run.

Slow code runs inside `with Progress(...)`, and the code doing the work calls `tick` periodically.
Nothing is shown for the first few seconds, and the line is removed at the end. It only appears in
interactive use: on stderr if that is a terminal, or in an interactive notebook. Pipes, graders and
notebooks run in batch get no output.
"""

import sys
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

from redislab.i18n import tr

QUIET_SECONDS = 3.0
"""Real seconds before anything is shown."""
REFRESH_SECONDS = 0.5


class _ThreadProgress(threading.local):
    """Thread-local storage for the `Progress` that is being shown, if any."""

    progress: Progress | None = None
    clock_listener: Callable[[float], None] | None = None


_thread_progress = _ThreadProgress()


class Progress:
    """A block whose progress is shown. If blocks are nested, only the outermost one is.

    Args:
        describe: returns the text to show, such as "running: 40 of 3,600 s".
    """

    __slots__ = ("_began", "_describe", "_due", "_line")

    def __init__(self, describe: Callable[[], str]) -> None:
        self._describe = describe
        self._began = time.monotonic()
        self._due = self._began + QUIET_SECONDS
        self._line: _TerminalLine | _NotebookLine | None = None

    def __enter__(self) -> None:
        if _thread_progress.progress is None:
            _thread_progress.progress = self

    def __exit__(self, *exception: object) -> None:
        if _thread_progress.progress is self:
            _thread_progress.progress = None
            if self._line is not None:
                self._line.clear()

    def _refresh(self) -> None:
        """Redraw the progress line if an update is due."""
        now = time.monotonic()
        if now < self._due:
            return
        self._due = now + REFRESH_SECONDS
        self._line = self._line or _open_line()
        if self._line is not None:
            status, elapsed = self._describe(), now - self._began
            text = tr("{status} ({seconds:.0f} s elapsed)", status=status, seconds=elapsed)
            self._line.show(f"redislab: {text}")


def tick() -> None:
    """Update this thread's progress line, if one is due."""
    progress = _thread_progress.progress
    if progress is not None:
        progress._refresh()


def report_clock(now: float) -> None:
    """Pass a simulation's time to this thread's listener, if `watch_clock` has set one."""
    listener = _thread_progress.clock_listener
    if listener is not None:
        listener(now)


@contextmanager
def watch_clock(listener: Callable[[float], None]) -> Iterator[None]:
    """Call a function now and then with the time of whatever simulation runs in this block."""
    outer, _thread_progress.clock_listener = _thread_progress.clock_listener, listener
    try:
        yield
    finally:
        _thread_progress.clock_listener = outer


def wait(event: threading.Event, seconds: float) -> bool:
    """Do `event.wait(seconds)`, and update the progress line meanwhile."""
    ends = time.monotonic() + seconds
    while not event.wait(min(seconds, REFRESH_SECONDS)):
        tick()
        seconds = ends - time.monotonic()
        if seconds <= 0:
            return False
    return True


def timed(action: str, now: Callable[[], float], total: float | None = None) -> Progress:
    """Return a `Progress` that counts seconds of a lab's clock, out of `total` if that is known."""
    began = now()
    return Progress(lambda: describe_time(action, now() - began, total))


def describe_time(action: str, seconds: float, total: float | None) -> str:
    """Return an action followed by the lab time that it has taken so far."""
    values = {"action": action, "seconds": seconds, "total": total}
    if total is None:
        return tr("{action}, {seconds:,.0f} s of lab time", **values)
    return tr("{action}, {seconds:,.0f} of {total:,.0f} s of lab time", **values)


class _TerminalLine:
    """A progress line on stderr that is overwritten in place."""

    def __init__(self) -> None:
        self._width = 0

    def show(self, text: str) -> None:
        self._width = max(self._width, len(text))
        sys.stderr.write(f"\r{text:<{self._width}}\r")
        sys.stderr.flush()

    def clear(self) -> None:
        self.show("")


class _NotebookLine:
    """A progress line in a notebook cell's output that is updated in place."""

    def __init__(self) -> None:
        self._handle: Any = None

    def show(self, text: str) -> None:
        if self._handle is None:
            display = sys.modules["IPython.display"].display
            self._handle = display({"text/plain": text}, raw=True, display_id=True)
        else:
            self._handle.update({"text/plain": text}, raw=True)

    def clear(self) -> None:
        self.show("")


def _open_line() -> _TerminalLine | _NotebookLine | None:
    """Return a terminal or notebook line to draw on, or None if not interactive."""
    if sys.platform == "emscripten" or threading.current_thread() is not threading.main_thread():
        return None
    get_shell = getattr(sys.modules.get("IPython"), "get_ipython", None)
    shell = get_shell() if get_shell is not None else None
    if hasattr(shell, "kernel"):
        # Front ends allow input(). nbclient and papermill, which store the outputs, do not.
        request = shell.get_parent().get("content", {})  # type: ignore[union-attr]
        return _NotebookLine() if request.get("allow_stdin") else None
    is_terminal = getattr(sys.stderr, "isatty", None)
    return _TerminalLine() if is_terminal is not None and is_terminal() else None
