"""Handle Ctrl-C and a notebook's "interrupt" safely while a simulation runs.

Python raises KeyboardInterrupt at an arbitrary point. In a simulation, that is almost always in the
middle of a node's work, which would be left half done, or in code such as a finalizer, where Python
only prints the exception and continues. So the first interrupt stops the run after the current
event, and only a second one raises immediately.
"""

# Each client command is a separate run, and would be 10% slower with the enum conversions of
# `signal`. This is the C module behind it.
import _signal  # type: ignore[import-not-found]
import threading
from collections.abc import Callable
from types import FrameType

SIGINT: int = _signal.SIGINT


class InterruptBetweenEvents:
    """A context manager that makes SIGINT call `stop`, and raises KeyboardInterrupt on exit.

    A second interrupt is raised immediately, since the current event may be an infinite loop in
    user code. Like asyncio.Runner, it does nothing if a custom handler is installed, or outside the
    main thread.
    """

    __slots__ = ("_installed", "_pending", "_stop")

    def __init__(self, stop: Callable[[], None]) -> None:
        self._stop = stop
        self._pending = False
        self._installed = False

    def __enter__(self) -> None:
        self._installed = (
            threading.current_thread() is threading.main_thread()
            and _signal.getsignal(SIGINT) is _signal.default_int_handler
        )
        if self._installed:
            _signal.signal(SIGINT, self._interrupt)

    def __exit__(self, *_: object) -> None:
        if self._installed:
            _signal.signal(SIGINT, _signal.default_int_handler)
        if self._pending:
            raise KeyboardInterrupt

    def _interrupt(self, _number: int, _frame: FrameType | None) -> None:
        """Handle SIGINT: stop the simulation the first time, and raise immediately the second."""
        if self._pending:
            raise KeyboardInterrupt
        self._pending = True
        self._stop()
