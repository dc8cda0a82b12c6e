"""The child process that runs one submitted exercise sheet under limits (see `sandbox.py`).

It runs the cells from top to bottom, and reports each statement that it starts, each error, and
each value that an answer's variable takes. It never receives the correct answers, so nothing that a
notebook changes here can affect how it is judged.

The limits stop accidents and curious students. They do not stop a determined attacker who breaks
out of Python: grade such notebooks in a container.
"""

import ast
import gc
import io
import os
import random
import signal
import sys
import threading
import time
import traceback
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from functools import cache
from types import FunctionType
from typing import Any

from redislab.i18n import set_language, tr
from redislab.sheets import sheet as sheets
from redislab.sheets.bridge.messages import (
    ChannelError,
    JsonChannel,
    LimitExceededError,
    Message,
    describe_cpu_limit,
    describe_error,
)
from redislab.sheets.parsing.forms import TEXT_MAX
from redislab.sheets.runner.access import Access, RefusedError, confine
from redislab.sheets.runner.cellcode import (
    Statement,
    assigned_names,
    code_in_prose,
    is_leftover,
    names_used,
    parse,
)
from redislab.sheets.runner.givens import Givens
from redislab.sheets.runner.interpreter import Interpreter, Unavailable, UnavailableError

IDLE_FACTOR = 4
"""The time that a cell may spend waiting, as a multiple of its CPU limit."""

# Extra CPU time before the hard limit, for code that does not stop at the normal limit.
_GRACE_SECONDS = 1.0
# The longest that one call of a function may block, other than for the grader.
_BLOCKED_SECONDS_MAX = 5
# The longest cell that is shown in full as a function's source.
_MAX_SOURCE_CHARS = 6000


def main() -> None:
    """Serve the grader's requests until it closes the connection."""
    wire = _take_over_stdio()
    job = wire.receive()
    set_language(job["language"])
    _set_resource_limits(job["memory_bytes"], job["cpu_seconds"])
    confine(Access.of_this_process(job["solutions"]), cache(lambda what: wire.send(asked=what)))
    gc.set_threshold(20_000)  # imports and labs create many objects that stay
    random.seed(job["chance"])
    sheets.IS_GRADING = True
    notebook = _Notebook(wire, job)
    notebook.run()
    wire.send(done=True)
    while True:
        request = wire.receive()
        if "recover" in request:
            notebook.recover(set(request["recover"]))
            wire.send(done=True)
        else:
            wire.send(result=notebook.call(request))


def _take_over_stdio() -> JsonChannel:
    """Keep standard input and output for the grader, and give the notebook dummies."""
    reader, writer = os.fdopen(os.dup(0), "rb"), os.fdopen(os.dup(1), "wb")
    nothing = os.open(os.devnull, os.O_RDWR)
    for number in (0, 1, 2):
        os.dup2(nothing, number)
    sys.stdin, sys.stdout, sys.stderr = io.StringIO(), _NullStream(), _NullStream()
    return JsonChannel(reader, writer)


class _NullStream(io.StringIO):
    """A text stream that discards its output."""

    def write(self, text: str) -> int:
        return len(text)


def _set_resource_limits(memory_bytes: int, cpu_seconds: int) -> None:
    """Set the limits of the process, where the system supports them."""
    if sys.platform == "win32":
        return
    import resource

    for kind, limit in (
        (resource.RLIMIT_AS, memory_bytes),
        (resource.RLIMIT_FSIZE, 50_000_000),
        (resource.RLIMIT_CORE, 0),
    ):
        with suppress(OSError, ValueError):  # macOS defines some limits but rejects them
            resource.setrlimit(kind, (limit, limit))
    with suppress(OSError, ValueError):
        # The soft limit comes first, and its signal tells the grader why the process ended.
        resource.setrlimit(resource.RLIMIT_CPU, (cpu_seconds, cpu_seconds + 2))


class _Notebook:
    """Runs the cells. Code cells come first in the numbering, then Markdown and raw cells."""

    def __init__(self, wire: JsonChannel, job: Message) -> None:
        self._wire = wire
        self._seconds = job["cell_seconds"]
        self._language: str = job["language"]
        self._questions: list[str] = job["names"]
        self._skip = {tuple(each) for each in job["skip"]}
        self._starters = {
            name: {ast.dump(each.node) for each in parse(text).statements}
            for name, text in job["starters"].items()
        }
        self._code_cells = len(job["cells"])
        self._texts = [*job["cells"], *map(code_in_prose, job["prose"])]
        self._cells = []
        for cell, text in enumerate(self._texts):
            wire.send(at=[cell, -1])
            self._cells.append(parse("" if (cell, -1) in self._skip else text))
        self._python = Interpreter(each.node for cell in self._cells for each in cell.statements)
        self._given_cells: dict[int, list[list[str]]] = dict(job["givens"])
        self._unreached = dict.fromkeys(range(len(self._cells)), 0)  # first statement, by cell
        self._last: dict[str, Any] = {}
        self._sources: dict[int, tuple[Any, str]] = {}  # of functions and classes, by their id
        self._reused: dict[str, list[str]] = {}
        # By question and position: the function, and the globals at the end of its cell.
        self._functions: dict[str, tuple[Any, dict[str, Any]]] = {}

    def run(self) -> None:
        """Run the code cells as "Run All" would, if it continued after a cell that fails."""
        if self._given_cells:
            self._run_with_givens()
            return
        failures = [self._run_cell(cell) for cell in range(self._code_cells)]
        # In a notebook whose cells were moved, a name may be defined after its use.
        for cell, failure in enumerate(failures):
            if failure is NameError:
                self._run_cell(cell)

    def _run_with_givens(self) -> None:
        """Run each cell once, and the instructor's with the values that they gave."""
        names = self._python.names
        givens = Givens(names)
        for cell in range(self._code_cells):
            if cell not in self._given_cells:
                self._run_cell(cell)
                continue
            open_names, assigned, hidden = self._given_cells[cell]
            used = {name for each in open_names for name in self._globals_used(names.get(each))}
            with givens.restored(open_names, assigned, hidden) as changed:
                self._wire.send(clashes=sorted(changed & used), cell=cell)
                self._run_cell(cell)

    def recover(self, missing: set[str]) -> None:
        """Run the statements that `run` did not reach, if they could answer a missing question."""
        for cell, first in self._unreached.items():
            statements = list(enumerate(self._cells[cell].statements))[first:]
            if any(assigned_names(each.node) & missing for _, each in statements):
                with _time_limit(self._seconds):
                    for index, statement in statements:
                        if (cell, index) not in self._skip:
                            self._run_statement(cell, index, statement)

    def call(self, request: Message) -> str | None:
        """Call a function of the notebook, and return an error message or None."""
        # Importing redis-py is slow, so it must not happen under a time limit.
        from redislab.sheets.bridge.standins import call

        is_waiting = has_sent = False

        def send(message: Message) -> Message:
            nonlocal is_waiting, has_sent
            is_waiting = True
            try:
                self._wire.send(**message)
                return self._wire.receive()
            finally:
                is_waiting, has_sent = False, True

        def waited_for_grader() -> bool:
            nonlocal has_sent
            waited, has_sent = is_waiting or has_sent, False
            return waited

        if request["call"] not in self._functions:
            return tr("it was not defined when the notebook was run a second time")
        function, before = self._functions[request["call"]]
        names = self._python.names
        # Check only on the first call, because a function may change its own globals.
        if request["call"] not in self._reused:
            self._reused[request["call"]] = self._overwritten_globals(function, before)
        reused = self._reused[request["call"]]
        self._wire.send(overwritten=reused)
        if request["restore"]:
            names |= {name: before[name] for name in reused}
        expired = threading.Event()
        try:
            with _time_limit(self._seconds, waited_for_grader, expired.set):
                return call(
                    function, request["order"], send, lambda what: self._wire.send(shared=what)
                )
        except (LimitExceededError, KeyboardInterrupt) as failure:
            return describe_error(failure)
        finally:
            if expired.is_set():
                self._wire.send(expired=True)

    def _run_cell(self, cell: int) -> type[BaseException] | None:
        """Run a cell up to its first error, and return the class of that error."""
        parsed = self._cells[cell]
        self._wire.send(problem=parsed.error, cell=cell)
        if parsed.error:
            return SyntaxError
        first: BaseException | None = None
        with _time_limit(self._seconds):
            for index, statement in enumerate(parsed.statements):
                self._unreached[cell] = index + 1
                if (cell, index) in self._skip:
                    return LimitExceededError
                failure = self._run_statement(cell, index, statement)
                if failure is not None and first is None:
                    first, is_grader_error = failure, _is_environment_error(failure)
                    text, line = _describe_failure(failure), _failed_line(failure)
                    self._wire.send(problem=text, cell=cell, line=line, ours=is_grader_error)
                # Continue after an error of the grader's environment: the student's Jupyter did not
                # stop.
                if isinstance(failure, LimitExceededError) or (
                    first is not None and not _is_environment_error(first)
                ):
                    break
        if first is None:
            self._remember_globals(cell)
            return None
        return NameError if isinstance(first, NameError) else type(first)

    def _run_statement(self, cell: int, index: int, statement: Statement) -> BaseException | None:
        self._wire.send(at=[cell, index])
        failure = None
        try:
            self._python.run(statement.node)
        except BaseException as raised:  # SystemExit, too
            failure = raised
        set_language(self._language)  # the grader chooses that of its messages, not the notebook
        if isinstance(failure, LimitExceededError):
            self._wire.send(stopped=str(failure))
        names, bound = self._python.names, assigned_names(statement.node)
        if isinstance(statement.node, ast.FunctionDef | ast.ClassDef) and failure is None:
            defined = names.get(statement.node.name)
            self._sources[id(defined)] = defined, statement.text
        for name in self._questions:
            value = names.get(name)
            plain = _describe_value(value)
            state = id(value) if "function" in plain else plain
            is_new = self._last.get(name, {"value": None}) != state
            if name not in names or not (is_new or (name in bound and failure is None)):
                continue
            self._last[name] = state
            if "function" in plain:
                key = f"{name} {cell} {index}"
                self._functions[key] = value, dict(names)
                plain = {"function": key, "code": self._source_of(value, cell, statement)}
            self._wire.send(
                name=name,
                cell=cell,
                starter=ast.dump(statement.node) in self._starters.get(name, ()),
                leftover=failure is None and is_leftover(statement.node, name),
                **plain,
            )
        return failure

    def _remember_globals(self, cell: int) -> None:
        """Note the helpers that a function's cell defines after the function itself."""
        for key, (_, before) in self._functions.items():
            if key.split()[1] == str(cell):
                before.update(self._python.names)

    def _globals_used(self, function: Any) -> list[str]:
        """Return the global names that a function and the notebook's helpers behind it use."""
        names, pending = self._python.names, [function]
        found: dict[str, None] = {}
        for each in pending:
            if isinstance(each, FunctionType) and each.__globals__ is names:
                new = [name for name in names_used(each.__code__) if name not in found]
                found |= dict.fromkeys(new)
                pending += [names.get(name) for name in new]
        return list(found)

    def _overwritten_globals(self, function: Any, before: dict[str, Any]) -> list[str]:
        """Return the function's globals that were later rebound to a different kind of value."""

        def type_category(value: Any) -> str:
            if isinstance(value, int | float):
                return "number"
            return "function" if callable(value) else type(value).__name__

        now = self._python.names
        return [
            name
            for name in self._globals_used(function)
            if before.get(name) is not None
            and type_category(before[name]) != type_category(now.get(name))
        ]

    def _source_of(self, function: Any, cell: int, statement: Statement) -> str:
        """Return the source to show for a function: its cell, after its helpers from others."""
        own = self._texts[cell] if len(self._texts[cell]) <= _MAX_SOURCE_CHARS else statement.text
        used = [function, *map(self._python.names.get, self._globals_used(function))]
        helpers = [self._sources[id(each)][1] for each in used if id(each) in self._sources]
        parts = [text for text in dict.fromkeys(helpers) if text not in own]
        return "\n\n\n".join([*parts, own.strip("\n")])[: 2 * _MAX_SOURCE_CHARS]


def _is_environment_error(failure: BaseException | None) -> bool:
    """Whether an error comes from the grader's environment, and not from a student's mistake."""
    for _ in range(10):  # libraries wrap errors
        if isinstance(failure, RefusedError | UnavailableError | ImportError | FileNotFoundError):
            return True
        failure = failure and (failure.__cause__ or failure.__context__)
    return False


def _failed_line(failure: BaseException) -> int:
    """Return the line of the running cell at which an error was raised, or 0."""
    frames = traceback.walk_tb(failure.__traceback__)
    return next((line or 0 for frame, line in frames if frame.f_code.co_filename == "<cell>"), 0)


def _describe_failure(failure: BaseException) -> str:
    return (
        str(failure)
        if isinstance(failure, RefusedError | UnavailableError)
        else describe_error(failure)
    )


@contextmanager
def _time_limit(
    seconds: float,
    waited_for_grader: Callable[[], bool] | None = None,
    on_expiry: Callable[[], None] = lambda: None,
) -> Iterator[None]:
    """Raise `LimitExceededError` in the block when it exceeds its CPU or idle time limit.

    The idle limit is `IDLE_FACTOR` times the CPU limit. Time spent waiting for a CPU does not
    count, so a busy machine changes nothing. If the error is caught, or cannot be raised inside C
    code, SIGPROF ends the process soon after.

    Args:
        seconds: The CPU time limit.
        waited_for_grader: For the call of a function: returns whether it has waited for the
            grader since the last check, which doesn't count as idle. Such a call sleeps on the
            lab's clock, so its idle limit is short.
        on_expiry: Called at either limit, since the block may catch the error.
    """
    if sys.platform == "win32":
        yield
        return
    import resource

    def switches_and_cpu_time() -> tuple[int, float]:
        return resource.getrusage(resource.RUSAGE_SELF).ru_nvcsw, time.process_time()

    idle, before = 0, switches_and_cpu_time()
    idle_limit = _BLOCKED_SECONDS_MAX if waited_for_grader else seconds * IDLE_FACTOR

    def raise_cpu_limit(*_: Any) -> None:
        on_expiry()
        raise LimitExceededError(describe_cpu_limit(seconds))

    def check_idle_time(*_: Any) -> None:
        nonlocal idle, before
        now = switches_and_cpu_time()
        # Only a process that blocks gives up the CPU voluntarily.
        is_excused = waited_for_grader is not None and waited_for_grader()
        idle += not is_excused and now[0] > before[0] and now[1] - before[1] < 0.5
        before = now
        if idle > idle_limit:
            on_expiry()
            raise LimitExceededError(
                tr(
                    "it seems to be in an endless loop, and was stopped after waiting for"
                    " {seconds:g} seconds",
                    seconds=idle_limit,
                )
            )

    signal.signal(signal.SIGVTALRM, raise_cpu_limit)
    signal.signal(signal.SIGALRM, check_idle_time)
    signal.setitimer(signal.ITIMER_VIRTUAL, seconds)
    signal.setitimer(signal.ITIMER_PROF, seconds * 1.1 + _GRACE_SECONDS)
    signal.setitimer(signal.ITIMER_REAL, 1, 1)
    try:
        yield
    finally:
        for timer in (signal.ITIMER_VIRTUAL, signal.ITIMER_PROF, signal.ITIMER_REAL):
            signal.setitimer(timer, 0)


def _describe_value(value: Any) -> Message:
    """Describe a value: as plain data, as a function, or by its type."""
    if isinstance(value, Unavailable):
        return {"unavailable": value._what}
    if isinstance(value, bytes):
        value = value.decode("utf-8", "replace")
    if isinstance(value, str):
        return {"value": value[: TEXT_MAX + 1].encode("utf-8", "replace").decode()}
    if value is None or (isinstance(value, int) and value.bit_length() < 1000):
        return {"value": value}
    if isinstance(value, list | tuple) and all(type(each) in {int, float, str} for each in value):
        with suppress(ValueError):  # an int with too many digits
            if len(value) <= 1000 and len(repr(value)) <= TEXT_MAX:
                return {"value": list(value)}
    if callable(value):
        return {"function": True}
    try:
        number = float(value)  # also accepts numpy scalars
    except Exception:
        return {"strange": type(value).__name__}
    return {"value": number}


if __name__ == "__main__":
    with suppress(ChannelError):  # the grader has closed the connection
        main()
