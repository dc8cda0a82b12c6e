"""Run code that a reader wrote, and describe its failures by function and line.

While a `Guard` is active, the reader's code sees the lab's clock and seeded random numbers, and
`watchdog.py` interrupts it if it spins. `references.py` finds out which code is the reader's.
"""

from __future__ import annotations

import asyncio
import inspect
import linecache
import reprlib
import threading
import time
import traceback
from collections.abc import Callable, Iterable, Iterator
from contextlib import AbstractContextManager, ExitStack, contextmanager, nullcontext
from dataclasses import dataclass
from functools import partial
from types import CodeType, FrameType
from typing import TYPE_CHECKING, Any, cast

from redislab import unmocked
from redislab.caching import watchdog
from redislab.caching.references import ReaderCode
from redislab.caching.seeded_random import SeededRandom
from redislab.caching.watchdog import EndlessLoopError, Watchdog
from redislab.caching.wording import ABORTED, NEVER_FINISHES, RAISED, problem_text
from redislab.i18n import tr, tr_label, tr_noop
from redislab.labs.internals import Internals
from redislab.labs.lab import Lab
from redislab.signatures import signature_of
from redislab.worlds.clock import use_clock, use_sleep

if TYPE_CHECKING:
    from redislab.worlds.real.loop_thread import LoopThread
    from redislab.worlds.sim.loop import SimLoop
    from redislab.worlds.sim.world import SimWorld

_DETAIL_LENGTH_MAX = 200
_HEARTBEAT_SECONDS = 0.1
_SLEEP_MESSAGE = tr_noop(
    "time.sleep would block every other request: use `await asyncio.sleep(...)`"
)
_STORED_CLOCK_MESSAGE = (
    "your code keeps a function such as time.monotonic in a {}, where the lab can't replace it,"
    " so it would tell the real time. Store `lambda: time.monotonic()` instead."
)
_STUCK_SPINS = 3  # a loop that isn't interrupted in this many `SPIN_SECONDS` is reported as stuck
_STUCK_MESSAGE = tr_noop(
    "your code has not let the lab's event loop run for {seconds:g} s, and can't be interrupted"
    " here, so the lab is stuck until it returns. Look for an endless loop, or a call that waits"
    " without `await`. The world 'sim' names the line of a loop."
)


class ApplicationError(Exception):
    """Your code failed in a way that ended a run. The message names the function and the line."""


@dataclass(frozen=True, slots=True)
class Failure:
    """What went wrong in your code, and where. Its string form is one sentence.

    Attributes:
        function: The name of the function.
        problem: What happened, such as "raised KeyError" or "timed out after 1 s". It is English
            in every language.
        line: The line number in the cell or file, or None if it is unknown.
        source: The text of that line, or "".
        detail: The exception's message or a hint, or "".
    """

    function: str
    problem: str
    line: int | None = None
    source: str = ""
    detail: str = ""

    def __str__(self) -> str:
        function, problem = self.function, problem_text(self.problem)
        text = f"{function}() {problem}"
        if self.line is not None:
            text = tr(
                "{function}() {problem} in line {line}",
                function=function,
                problem=problem,
                line=self.line,
            )
        if self.source:
            text = tr("{failure} (`{source}`)", failure=text, source=self.source)
        if self.detail:  # only the messages of our own exceptions have translations
            text = tr("{failure}: {detail}", failure=text, detail=tr_label(self.detail))
        return text


def check_coroutine_function(function: object, name: str, parameters: tuple[str, ...]) -> None:
    """Raise TypeError unless a function is `async` and accepts these positional arguments."""
    expected = f"`async def {name}({', '.join(parameters)})`"
    if not callable(function):
        raise TypeError(f"{name} must be a function, {expected}, not {reprlib.repr(function)}")
    code = getattr(inspect.unwrap(function), "__code__", None)
    place = f"{code.co_name}() in line {code.co_firstlineno}" if code else name
    if not any(inspect.iscoroutinefunction(each) for each in (function, type(function).__call__)):
        raise TypeError(f"{place} must be a coroutine function: write {expected}")
    try:
        signature_of(function).bind(*parameters)
    except TypeError:
        raise TypeError(f"{place} has the wrong parameters: write {expected}") from None


class Guard:
    """Describes the failures of a reader's functions, and provides the environment they run in.

    Args:
        lab: The lab on whose event loop the functions run.
        functions: The reader's functions.
        on_stall: Called on the event loop after a stall, with its cause, to stop the other code.

    Attributes:
        stall: The first code that was interrupted, in any task. Set it to None once reported.
    """

    def __init__(
        self,
        lab: Lab,
        functions: Iterable[object],
        on_stall: Callable[[Failure | str], None] = lambda _failure: None,
    ) -> None:
        self._lab = lab
        self._on_stall = on_stall
        self._code = ReaderCode()
        self.stall: Failure | None = None
        self._is_stuck = False
        self._loop_thread: LoopThread | None = None
        self._random = SeededRandom(f"application {lab.seed}")
        self._progress = 0
        self._is_simulating = False
        self.add(functions)

    def add(self, functions: Iterable[object]) -> None:
        """Treat more functions, and all that they refer to, as the reader's code.

        Raises:
            ApplicationError: In a simulation, the code has a clock that would stay real.
        """
        self._code.add(functions)
        self._has_searched_modules = False
        if self._lab.world == "sim" and self._code.unreplaceable:
            kind = min(each.__name__ for each in self._code.unreplaceable)
            raise ApplicationError(_STORED_CLOCK_MESSAGE.format(kind))

    def search_again(self) -> None:
        """Find the objects that the code has acquired outside the guard, such as a new cache."""
        if self._lab.world == "sim" and not self._is_simulating:
            self.add(())

    # -- describing failures ---------------------------------------------------------------------

    def raised(self, name: str, error: BaseException) -> Failure:
        """Describe an exception by the innermost of the reader's lines that it passed through."""
        frames = traceback.walk_tb(error.__traceback__)
        places = [(frame.f_code, line) for frame, line in frames]
        if isinstance(error, EndlessLoopError):
            return self._failure(name, places, NEVER_FINISHES, str(error))
        if isinstance(error, RecursionError):  # the watchdog's check at a `def` may hit the limit
            places = [(code, at) for code, at in places if at != code.co_firstlineno] or places
        detail = str(error)
        if isinstance(error, TypeError | AttributeError) and "coroutine" in detail:
            detail = tr("{error} (is an `await` missing?)", error=detail)
        return self._failure(name, places, RAISED.format(exception=type(error).__name__), detail)

    def waiting(self, name: str, coroutine: Any, problem: str) -> Failure:
        """Describe a suspended coroutine by the reader's line at which it waits."""
        places = []
        while (frame := getattr(coroutine, "cr_frame", None)) is not None:
            places.append((frame.f_code, frame.f_lineno))
            coroutine = coroutine.cr_await
        return self._failure(name, places, problem, "")

    def returned(self, name: str, frame: FrameType | None, problem: str, detail: str) -> Failure:
        """Describe a bad result. `frame` is the coroutine's `cr_frame`, saved before it ran."""
        places = [(frame.f_code, frame.f_lineno)] if frame else []
        return self._failure(name, places, problem, detail)

    # -- the environment -------------------------------------------------------------------------

    @contextmanager
    def simulating(self) -> Iterator[None]:
        """Guard the code while this block advances a simulation. It does nothing elsewhere.

        Entering it again inside the block costs nothing.
        """
        if self._lab.world != "sim" or self._is_simulating:
            yield
            return
        world = cast("SimWorld", self._lab.backend)
        watching = self._watching(partial(self._simulated_progress, world.loop))
        with self._on_lab_clock(world), watching, self._random.installed():
            self._is_simulating = True
            try:
                yield
            finally:
                self._is_simulating = False

    async def supervise(self) -> None:
        """Guard the code on the lab's event loop, until canceled. Restart it after `add`.

        In a simulation, this only provides the lab's clock, whichever call lets the time pass.
        """
        if self._lab.world == "sim":
            world = cast("SimWorld", Internals(self._lab).record)
            with world.loop.around_each_run(partial(self._on_lab_clock, world)):
                await asyncio.Future()
        loop = asyncio.get_running_loop()
        self._loop_thread = getattr(loop, "thread", None)
        code, done = self._code, threading.Event()
        with ExitStack() as stack:
            stack.enter_context(
                use_sleep(_NonBlockingClock(), *code.namespaces, holders=code.holders)
            )
            stack.enter_context(self._watching(lambda: self._progress))
            stack.callback(done.set)
            threading.Thread(
                target=self._report_if_stuck,
                args=(loop, done, stack),
                name="redislab-watchdog",
                daemon=True,
            ).start()
            while True:
                await unmocked.asyncio_sleep(_HEARTBEAT_SECONDS)
                self.note_progress()

    def note_progress(self) -> None:
        """Note, on the event loop, that it is working, even if no lab time passes."""
        self._progress += 1
        if self._is_stuck:
            self._end_stall(ABORTED)

    # -- internals -------------------------------------------------------------------------------

    def _on_lab_clock(self, world: SimWorld) -> AbstractContextManager[None]:
        from redislab.worlds.sim.clock import ClientClock

        if self._is_simulating:
            return nullcontext()
        clock = ClientClock(world, self._lab.run_for)
        quick, self._has_searched_modules = self._has_searched_modules, True
        return use_clock(clock, *self._code.namespaces, holders=self._code.holders, quick=quick)

    def _watching(self, progress: Callable[[], object]) -> AbstractContextManager[None]:
        return Watchdog(self._code.codes, progress, self._on_interrupt).watching()

    def _simulated_progress(self, loop: SimLoop) -> object:
        # Time creeps on beside `while True: await asyncio.sleep(0)`, but far too slowly to count.
        return None if loop.is_busy else (loop.now, self._progress)

    def _on_interrupt(self, frame: FrameType, error: EndlessLoopError) -> None:
        names = (each.f_code.co_name for each, _ in traceback.walk_stack(frame))
        name = next((each for each in names if not each.startswith("<")), "")  # not "<lambda>"
        failure = self.returned(name, frame, NEVER_FINISHES, str(error))
        if self.stall is None and not self._is_stuck:
            self.stall = failure
        self._end_stall(failure)

    def _report_if_stuck(
        self, loop: asyncio.AbstractEventLoop, done: threading.Event, patches: ExitStack
    ) -> None:
        """Make those who wait for a stuck event loop raise instead. This runs in its own thread."""
        # Counting heartbeats, not seconds, allows for a machine that doesn't run us for a while.
        last, missed = self._progress, 0
        while not done.wait(_HEARTBEAT_SECONDS):
            # Outside a task, it is a node that is busy.
            is_stalled = self._progress == last and asyncio.current_task(loop) is not None
            last, missed = self._progress, missed + 1 if is_stalled else 0
            limit = _STUCK_SPINS * watchdog.SPIN_SECONDS
            if missed * _HEARTBEAT_SECONDS > limit and self._loop_thread is not None:
                self._loop_thread.mark_stuck(ApplicationError(tr(_STUCK_MESSAGE, seconds=limit)))
                self._is_stuck = True  # last, so that `_end_stall` can't come before `mark_stuck`
                if self._lab.closed:  # the supervisor may never run again
                    patches.close()

    def _end_stall(self, failure: Failure | str) -> None:
        self._is_stuck = False
        self._on_stall(failure)
        if self._loop_thread is not None:
            self._loop_thread.mark_running()

    def _failure(
        self, name: str, places: list[tuple[CodeType, int]], problem: str, detail: str
    ) -> Failure:
        detail = detail[:_DETAIL_LENGTH_MAX]
        for code, line in reversed(places):
            if code in self._code.codes:
                source = linecache.getline(code.co_filename, line).strip()
                function = name if code.co_name.startswith("<") else code.co_name
                return Failure(function, problem, line, source[:_DETAIL_LENGTH_MAX], detail)
        return Failure(name, problem, detail=detail)


class _NonBlockingClock:
    """The real clock, except that sleeping is an error, because it would stop the event loop."""

    def time(self) -> float:
        return time.time()

    def monotonic(self) -> float:
        return time.monotonic()

    def sleep(self, seconds: float) -> None:
        raise RuntimeError(_SLEEP_MESSAGE)
