"""Interrupt a reader's code when it computes for so long that the event loop makes no progress.

A request's timeout cannot help there, because timers need the event loop. So the loop's thread
checks itself, in one of two ways, and only inside `Watchdog.watching`:

- In the main thread, a CPU timer sends SIGVTALRM. That also interrupts a regular expression.
- Without signals, as in the browser or another thread, `sys.monitoring` reports the calls and jumps
  of the reader's code.

Neither interrupts a call that blocks, or compiled code that never checks for signals.
"""

import signal
import sys
import threading
import time
import traceback
from collections.abc import Callable, Iterable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from types import CodeType, FrameType
from typing import Any

from redislab.i18n import tr

SPIN_SECONDS = 2.0
"""The CPU time after which stalled code is interrupted."""

_CHECKS_PER_SPIN = 40
# An exception that arrives in the middle of these could leave a node or a connection half updated.
_UNINTERRUPTIBLE = frozenset({"asyncio", "redis", "redislab"})
_DEBUGGERS = frozenset({"bdb", "pdb", "pydevd", "_pydevd_bundle"})
_TOOL_IDS = (4, 3)  # those that Python doesn't reserve for a debugger, profiler or the like


class EndlessLoopError(BaseException):
    """Raised in code that spins."""

    def __str__(self) -> str:
        return tr("it computed for {seconds:g} s without letting time pass", seconds=SPIN_SECONDS)


class Watchdog:
    """Raises `EndlessLoopError` in code that stalls the thread that is inside `watching`.

    Args:
        codes: The code to watch.
        progress: Returns a value that changes as long as the event loop is healthy.
        on_interrupt: Called with the innermost watched frame, and the error that it will get.

    Attributes:
        codes: The code to watch.
    """

    def __init__(
        self,
        codes: set[CodeType],
        progress: Callable[[], object],
        on_interrupt: Callable[[FrameType, EndlessLoopError], None],
    ) -> None:
        self.codes = codes
        self._progress, self._on_interrupt = progress, on_interrupt
        self._last_progress, self._since = progress(), time.process_time()
        self._interrupted: set[FrameType] = set()
        self._tracing = ExitStack()
        self._is_checking = False

    @contextmanager
    def watching(self) -> Iterator[None]:
        """Watch this thread during the block, as far as the platform allows."""
        with ExitStack() as stack:
            _thread.watchdogs.append(self)
            stack.callback(_thread.watchdogs.remove, self)
            stack.push(self._tracing)
            if _can_use_timer():
                stack.enter_context(_cpu_timer())
            else:
                stack.enter_context(_monitor.monitoring(self.codes))
            yield

    def check(self, top: FrameType) -> None:
        """Interrupt the watched code on this stack if the event loop has stalled."""
        if self._is_checking:  # a signal in the middle of `_trace` would leave its tracing on
            return
        self._is_checking = True
        try:
            self._check(top)
        finally:
            self._is_checking = False

    def _check(self, top: FrameType) -> None:
        if not self._has_stalled() or not (frames := self._watched_frames(top)):
            return
        if self._is_in_library(top):
            self._trace(frames)
            return
        if self._interrupted.isdisjoint(frames):
            self._tracing.close()
            # Two applications may share the code, and either watchdog may be the first to notice.
            for watchdog in _thread.watchdogs:
                watchdog._note_interrupt(top)
        else:  # it has caught the first error, so raise another one in its `except` block
            self._trace(frames)
        raise EndlessLoopError

    def _has_stalled(self) -> bool:
        if (progress := self._progress()) != self._last_progress:
            self._last_progress, self._since = progress, time.process_time()
            self._tracing.close()
            return False
        return time.process_time() - self._since > SPIN_SECONDS

    def _note_interrupt(self, top: FrameType) -> None:
        self._since = time.process_time()  # the code gets time to clean up
        if frames := self._watched_frames(top):
            self._interrupted.update(frames)
            self._on_interrupt(frames[0], EndlessLoopError())

    def _trace(self, frames: list[FrameType]) -> None:
        """Check again at the next line of these frames."""
        self._tracing.close()
        self._tracing.enter_context(_tracing_lines(frames, self.check))

    def _watched_frames(self, top: FrameType) -> list[FrameType]:
        """Return the watched frames of a stack, innermost first, unless a debugger has them."""
        stack = [frame for frame, _ in traceback.walk_stack(top)]
        while stack and stack[-1].f_code not in self.codes:
            stack.pop()
        if any(_package_of(frame) in _DEBUGGERS for frame in stack):
            return []
        return [frame for frame in stack if frame.f_code in self.codes]

    def _is_in_library(self, top: FrameType) -> bool:
        """Return whether a library, rather than the watched code, has called or is this frame."""
        for frame, _ in traceback.walk_stack(top):
            if frame.f_code in self.codes:
                return False
            if _package_of(frame) in _UNINTERRUPTIBLE:
                break
        return True


def force_close(coroutine: Any) -> None:
    """End a suspended coroutine, even if it catches every exception in a loop.

    Closing it raises GeneratorExit. A second one, raised from within its handler, gets out.
    """

    def leave(current: FrameType) -> None:
        # Python first reports the line of the `await` again, which is still inside the `try`.
        if current.f_lineno != waiting_line:
            raise GeneratorExit

    frame = coroutine.cr_frame
    if frame is not None and not coroutine.cr_running:
        waiting_line = frame.f_lineno
        with _tracing_lines([frame], leave), suppress(Exception):
            coroutine.close()


class _ThreadWatchdogs(threading.local):
    """The watchdogs of each thread."""

    def __init__(self) -> None:
        self.watchdogs: list[Watchdog] = []


_thread = _ThreadWatchdogs()


def _package_of(frame: FrameType) -> str:
    return str(frame.f_globals.get("__name__")).partition(".")[0]


@contextmanager
def _tracing_lines(frames: list[FrameType], on_line: Callable[[FrameType], None]) -> Iterator[None]:
    """Call a function before each line of some frames, until it raises or the block ends."""

    def trace(frame: FrameType, event: str, _argument: object) -> Any:
        if event == "line":
            on_line(frame)
        return frame.f_trace

    outer, outer_traces = sys.gettrace(), [frame.f_trace for frame in frames]
    for frame in frames:
        frame.f_trace = trace
    sys.settrace(lambda entered, _event, _argument: entered.f_trace)
    try:
        yield
    finally:
        sys.settrace(outer)
        for frame, outer_trace in zip(frames, outer_traces, strict=True):
            frame.f_trace = outer_trace


# -- with a signal -------------------------------------------------------------------------------


def _can_use_timer() -> bool:
    """Return whether this thread gets signals, and no other code handles SIGVTALRM."""
    return (
        sys.platform not in {"emscripten", "win32"}
        and threading.current_thread() is threading.main_thread()
        and signal.getsignal(signal.SIGVTALRM) in (signal.SIG_DFL, _on_signal)
    )


@contextmanager
def _cpu_timer() -> Iterator[None]:
    if signal.getsignal(signal.SIGVTALRM) is _on_signal:  # an outer block has started it
        yield
        return
    try:
        signal.signal(signal.SIGVTALRM, _on_signal)
        _set_timer(SPIN_SECONDS / _CHECKS_PER_SPIN)
        yield
    finally:
        try:
            _stop_timer()
        except KeyboardInterrupt:
            _stop_timer()
            raise


def _stop_timer() -> None:
    _set_timer(0)
    # Ignoring a signal discards one that is pending, which would otherwise end the process.
    signal.signal(signal.SIGVTALRM, signal.SIG_IGN)
    signal.signal(signal.SIGVTALRM, signal.SIG_DFL)


def _set_timer(interval: float) -> None:
    with suppress(OSError):  # WSL 1 has no such timer
        signal.setitimer(signal.ITIMER_VIRTUAL, interval, interval)


def _on_signal(_number: int, frame: FrameType | None) -> None:
    if frame is not None:
        for watchdog in _thread.watchdogs:
            watchdog.check(frame)


# -- with sys.monitoring -------------------------------------------------------------------------


class _Monitor:
    """Holds a tool ID of `sys.monitoring`, which all threads share, while any code is watched."""

    def __init__(self) -> None:
        self._lock = threading.RLock()
        self._watched: list[frozenset[CodeType]] = []
        self._tool: int | None = None

    @contextmanager
    def monitoring(self, codes: Iterable[CodeType]) -> Iterator[None]:
        """Run the current thread's watchdogs at each call and jump of some code."""
        own = frozenset(codes)
        with self._lock:
            if not self._watched:
                self._claim_tool()
            self._watched.append(own)
            self._set_events(own, sys.monitoring.events.JUMP | sys.monitoring.events.PY_START)
        try:
            yield
        finally:
            with self._lock:
                self._watched.remove(own)
                self._set_events(own.difference(*self._watched), 0)
                if not self._watched and self._tool is not None:
                    _register(self._tool, None)
                    sys.monitoring.free_tool_id(self._tool)

    def _claim_tool(self) -> None:
        self._tool = next((each for each in _TOOL_IDS if not sys.monitoring.get_tool(each)), None)
        if self._tool is not None:
            sys.monitoring.use_tool_id(self._tool, "redislab")
            _register(self._tool, _on_event)

    def _set_events(self, codes: Iterable[CodeType], events: int) -> None:
        if self._tool is not None:
            for code in codes:
                sys.monitoring.set_local_events(self._tool, code, events)


_monitor = _Monitor()


def _register(tool: int, callback: Callable[..., None] | None) -> None:
    for event in (sys.monitoring.events.JUMP, sys.monitoring.events.PY_START):
        sys.monitoring.register_callback(tool, event, callback)


def _on_event(*_: object) -> None:
    for watchdog in _thread.watchdogs:
        watchdog.check(sys._getframe(1))
