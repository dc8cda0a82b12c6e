"""Run a submitted exercise sheet in a separate process, and collect the values of its answers.

If a statement hangs or kills the process, the notebook is run again without that statement, so the
other answers are still graded. The process stays alive while the answers are judged, because some
answers are functions that the grader has to call.
"""

import os
import signal
import subprocess
import sys
import tempfile
import threading
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any, BinaryIO, cast

import redislab
from redislab.i18n import current_language, tr
from redislab.sheets.bridge.function_host import RemoteFunction
from redislab.sheets.bridge.messages import (
    ChannelError,
    GraderError,
    JsonChannel,
    Message,
    describe_cpu_limit,
    describe_missing,
)
from redislab.sheets.handout import notebooks
from redislab.sheets.submissions.submission import Submission

ATTEMPTS_MAX = 8
"""The maximum number of runs of a notebook. Each skips the statement that ended the last one."""

_VALUE_HISTORY_MAX = 200
_PROTOCOL_ERRORS = (ChannelError, KeyError, IndexError, TypeError, ValueError)


@dataclass(frozen=True)
class Limits:
    """The resource limits of a notebook.

    Attributes:
        seconds: Wall-clock time without any progress. Only this limit depends on the machine's
            load, so exceeding it flags the grade for review.
        cpu_seconds: CPU time for the whole notebook.
        cell_seconds: CPU time for one cell or one call of a function.
        memory_bytes: The size of the address space.
    """

    seconds: float = 300.0
    cpu_seconds: float = 90.0
    cell_seconds: float = 20.0
    memory_bytes: int = 2_000_000_000


@dataclass(frozen=True)
class UnsupportedValue:
    """An answer that is neither plain data nor a function.

    Attributes:
        kind: The name of the answer's type.
    """

    kind: str


@dataclass(frozen=True)
class Value:
    """A value that the variable of a question had while the notebook ran.

    Attributes:
        answer: Plain data, a `Function`, or an `UnsupportedValue`.
        cell: The index of the cell that set it. Markdown and raw cells come after the code cells.
        is_starter: Whether the sheet's unchanged starter code set it.
        is_leftover: Whether a finished `for` loop left it in the loop variable.
        is_recovered: Whether only `Sandbox.recover` reached it.
    """

    answer: Any
    cell: int
    is_starter: bool = False
    is_leftover: bool = False
    is_recovered: bool = False


@dataclass(frozen=True)
class CellFailure:
    """The reason why a cell failed.

    Attributes:
        text: The error message.
        is_environment_error: Whether the grader's environment caused the failure, so the cell may
            work for the student.
        line: The number of the cell's line that failed, or 0 if it isn't known.
        is_timeout: Whether the cell was stopped at its time limit.
    """

    text: str
    is_environment_error: bool = False
    line: int = 0
    is_timeout: bool = False

    @property
    def may_differ(self) -> bool:
        """Whether the cell may work in another run."""
        return self.is_environment_error or self.is_timeout


class Function(RemoteFunction):
    """A function defined in the notebook, callable from the grader.

    Attributes:
        code: The source code.
        overwritten: The function's globals that a later cell rebound; known after a call.
        restore: Whether to restore those globals before a call.
        problem: The error message of the last call, or None.
        shared: Where its application servers have shared state outside Redis, or "".
    """

    def __init__(self, sandbox: Sandbox, key: str, code: str) -> None:
        self._sandbox = sandbox
        self.key = key
        self.code = code
        self.overwritten: list[str] = []
        self.restore = False
        self.problem: str | None = None
        self.shared = ""

    def __call__(self, order: Message, handle: Callable[[Message], Message]) -> str | None:
        """Run the function in the notebook's process, and return an error message or None."""
        self.problem = self._sandbox.call(self, order, handle)
        return self.problem


class Sandbox:
    """The process of one notebook, restarted if it dies. Create it with `running`.

    Attributes:
        values: The values of each question's variable, in the order in which they were set.
        problems: The failures, by cell index.
        asked_for: The first thing that the notebook asked the package for that gives an answer
            away, or "".
        clashes: For an instructor's cell, the restored names that an answer's function uses.
        has_stopped_call: Whether a function was stopped at its time limit.
    """

    def __init__(self, job: Message, limits: Limits, folder: str) -> None:
        self.values: dict[str, list[Value]] = {}
        self.problems: dict[int, CellFailure] = {}
        self.asked_for = ""
        self.clashes: dict[int, tuple[str, ...]] = {}
        self.has_stopped_call = False
        self._job = job
        self._limits = limits
        self._folder = folder
        self._process: subprocess.Popen[bytes] | None = None
        self._channel: JsonChannel
        self._skip: dict[tuple[int, int], CellFailure] = {}
        self._missing: list[str] = []
        self._at: tuple[int, int] | None = None
        self._progress = 0
        self._timed_out = False

    def start(self) -> None:
        """Run the notebook.

        Raises:
            GraderError: The process does not start, or keeps dying.
        """
        for _ in range(ATTEMPTS_MAX):
            self._launch_process()
            try:
                with self._watchdog():
                    self._channel.send(**self._job, skip=list(self._skip))
                    self._collect_results(recovering=False)
                    if self._missing:
                        self._channel.send(recover=self._missing)
                        self._collect_results(recovering=True)
            except _PROTOCOL_ERRORS:
                problem = self._exit_reason()
                if self._at is None:
                    raise GraderError(tr("Python did not start")) from None
                self._skip[self._at] = problem
            else:
                self.problems |= {cell: problem for (cell, _), problem in self._skip.items()}
                return
        raise GraderError(tr("the notebook ended its process {count} times", count=ATTEMPTS_MAX))

    def recover(self, missing: Sequence[str]) -> None:
        """Look for the answers to some questions in Markdown cells and after failed statements."""
        self._missing = list(missing)
        try:
            with self._watchdog():
                self._channel.send(recover=self._missing)
                self._collect_results(recovering=True)
        except _PROTOCOL_ERRORS:
            assert self._at is not None, "the notebook has run"
            self._skip[self._at] = self._exit_reason()
            self.start()

    def call(
        self, function: Function, order: Message, handle: Callable[[Message], Message]
    ) -> str | None:
        """Run a function and serve its requests. Return an error message or None.

        Raises:
            GraderError: The process ended for a reason that may not be the student's fault.
        """
        if self._process is None:
            self.start()
        try:
            with self._watchdog():
                self._channel.send(call=function.key, order=order, restore=function.restore)
                while "result" not in (message := self._receive_message()):
                    if "overwritten" in message:
                        function.overwritten = [str(name)[:80] for name in message["overwritten"]]
                    elif "shared" in message:
                        function.shared = str(message["shared"])[:80]
                    elif "expired" in message:
                        self.has_stopped_call = True
                    else:
                        self._channel.send(**handle(message))
        except _PROTOCOL_ERRORS:
            problem = self._exit_reason()
            if problem.is_environment_error:
                raise GraderError(problem.text) from None
            self.has_stopped_call |= problem.is_timeout
            return problem.text
        except BaseException:
            self.close()  # it is in the middle of a call
            raise
        return None if message["result"] is None else str(message["result"])[:500]

    def close(self) -> None:
        """End the process."""
        process, self._process = self._process, None
        if process is not None:
            process.kill()
            process.wait()
            for pipe in filter(None, (process.stdin, process.stdout)):
                with suppress(OSError):
                    pipe.close()

    def _launch_process(self) -> None:
        inherited = {
            name: os.environ[name] for name in ("PATH", "SYSTEMROOT") if name in os.environ
        }
        environment = inherited | {
            "HOME": self._folder,
            "TMPDIR": self._folder,
            "PYTHONPATH": str(Path(redislab.__file__).parent.parent),
            "PYTHONHASHSEED": str(self._job["chance"]),
            "PYTHONDONTWRITEBYTECODE": "1",
            "OPENBLAS_NUM_THREADS": "1",
            "MPLBACKEND": "agg",
        }
        self._process = process = subprocess.Popen(
            [sys.executable, "-m", "redislab.sheets.runner.child"],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL,
            cwd=self._folder,
            env=environment,
            start_new_session=True,
        )
        self._channel = JsonChannel(
            cast("BinaryIO", process.stdout), cast("BinaryIO", process.stdin)
        )
        self.values = {name: [] for name in self._job["names"]}
        self.problems, self._at, self._timed_out = {}, None, False

    def _receive_message(self) -> Message:
        while "asked" in (message := self._channel.receive()):
            self.asked_for = self.asked_for or str(message["asked"])[:80]
        self._progress += 1
        return message

    @contextmanager
    def _watchdog(self) -> Iterator[None]:
        """Kill the process if it sends nothing for `Limits.seconds`."""
        process, finished = self._process, threading.Event()
        assert process is not None, "it was started"

        def kill_if_stalled() -> None:
            seen = self._progress
            while not finished.wait(self._limits.seconds):
                if seen == self._progress:
                    self._timed_out = True
                    process.kill()
                seen = self._progress

        threading.Thread(target=kill_if_stalled, daemon=True).start()
        try:
            yield
        finally:
            finished.set()

    def _collect_results(self, *, recovering: bool) -> None:
        """Record the child process's answers and cell failures until it reports that it is done."""
        cells = range(len(self._job["cells"]) + len(self._job["prose"]))
        while "done" not in (message := self._receive_message()):
            if "at" in message:
                cell, index = message["at"]
                self._at = cells[cell], int(index)
            elif "stopped" in message and self._at is not None:
                self._skip[self._at] = CellFailure(str(message["stopped"])[:400], is_timeout=True)
            elif "problem" in message:
                cell = cells[message["cell"]]
                self.problems.pop(cell, None)
                if text := str(message["problem"])[:400]:
                    line = int(message.get("line", 0))
                    self.problems[cell] = CellFailure(text, bool(message.get("ours")), line)
            elif "clashes" in message:
                names = (str(name)[:80] for name in message["clashes"])
                self.clashes[cells[message["cell"]]] = tuple(names)
            else:
                cell, values = cells[message["cell"]], self.values[message["name"]]
                if "unavailable" in message:
                    text = describe_missing(str(message["unavailable"])[:100])
                    self.problems[cell] = CellFailure(text, is_environment_error=True)
                    continue
                flags = bool(message["starter"]), bool(message["leftover"]), recovering
                values.append(Value(self._decode_answer(message), cell, *flags))
                del values[:-_VALUE_HISTORY_MAX]

    def _decode_answer(self, message: Message) -> Any:
        if "function" in message:
            return Function(self, str(message["function"]), str(message["code"]))
        if "strange" in message:
            return UnsupportedValue(str(message["strange"])[:40])
        return message["value"]

    def _exit_reason(self) -> CellFailure:
        """Stop the process if it is still running, and explain why the connection broke."""
        process, limits = self._process, self._limits
        assert process is not None, "it was started"
        # A process that is exiting has its status already. One that sent garbage is still running.
        code = None
        with suppress(subprocess.TimeoutExpired):
            code = process.wait(5)
        self.close()
        by_signal = {-each: each.name for each in signal.Signals}.get(code or 0)
        if self._timed_out:
            return CellFailure(
                tr("it made no progress for {seconds:g} seconds", seconds=limits.seconds),
                is_environment_error=True,
            )
        if by_signal == "SIGPROF":
            return CellFailure(describe_cpu_limit(limits.cell_seconds), is_timeout=True)
        if by_signal == "SIGXCPU":
            text = tr(
                "the notebook used up its {seconds:g} seconds of computing here",
                seconds=limits.cpu_seconds,
            )
            return CellFailure(text, is_environment_error=True)
        if by_signal:
            return CellFailure(
                tr("the process ended here with {signal}", signal=by_signal),
                is_environment_error=True,
            )
        return CellFailure(tr("the process ended here"))


@contextmanager
def running(
    work: Submission,
    starters: Mapping[str, str],
    limits: Limits,
    *,
    givens: Mapping[int, tuple[Collection[str], ...]] | None = None,
    chance: int = 0,
) -> Iterator[Sandbox]:
    """Run a notebook, and keep its process alive until the end of the block.

    Args:
        work: The submitted notebook.
        starters: The starter code of each question's answer cell.
        limits: The resource limits.
        givens: For the index of each of an instructor's own cells, the arguments of
            `Givens.restored`.
        chance: The seed of Python's own randomness, so that grading twice gives the same grade.

    Raises:
        GraderError: The notebook could not be run.
    """
    job = {
        "cells": work.cells,
        # Most prose cannot be an answer, and may hold large images.
        "prose": [text[:100_000] for text in work.prose if any(name in text for name in starters)],
        "language": current_language(),
        "names": list(starters),
        "starters": dict(starters),
        "givens": [[cell, list(map(sorted, names))] for cell, names in (givens or {}).items()],
        "chance": chance,
        "solutions": str(notebooks.folder()),
        "memory_bytes": limits.memory_bytes,
        "cell_seconds": limits.cell_seconds,
        "cpu_seconds": max(1, round(limits.cpu_seconds)),
    }
    with tempfile.TemporaryDirectory(prefix="redislab-sheet-") as folder:
        sandbox = Sandbox(job, limits, folder)
        try:
            sandbox.start()
            yield sandbox
        finally:
            sandbox.close()
