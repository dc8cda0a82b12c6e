"""Tell a notebook's reader which cell to run first, when the order of the cells matters.

Four kinds of failure get a sentence under their traceback, and all others get none:

- A cell uses the lab of another cell, and either that lab is closed, or the same code worked before
  and the lab has changed since.
- A name or `%redis` is undefined because the cell above that defines it hasn't run. A kernel only
  sees the cells that it runs, so this comes from the saved notebook.
- A module is missing or lacks a name, because a file beside the notebook shadows it.
- A lab's wait times out, a hidden cell fails, or a lesson's cell fails after cells were skipped or
  repeated. The cause is unknown then, so the sentence only says how to start over.

A cell that succeeds gets a sentence if it runs again, unedited, on a lab that later cells have used
or replaced, because its output may then contradict the lesson.

An interrupt gets no sentence. After a failure or an interrupt, `unfinished_run` keeps the cells
that build on that cell from confirming a result.

A cell uses a lab if it reads a variable that comes from it: one that was assigned by the cell that
created the lab, or by a cell that uses the lab, such as a client or a view.
"""

from __future__ import annotations

import ast
import re
import sys
import warnings
import weakref
from dataclasses import dataclass
from html import escape
from types import FunctionType, ModuleType
from typing import TYPE_CHECKING, Any

from redislab.i18n import tr
from redislab.labs.cells.failures import Failure, Failures
from redislab.labs.cells.names import NameUsage, name_usage
from redislab.labs.cells.saved import saved_cells, saved_cells_above
from redislab.labs.cells.tracebacks import ShortTracebacks, is_hidden, is_lab_timeout
from redislab.labs.core import registry

if TYPE_CHECKING:
    from IPython.core.interactiveshell import ExecutionInfo, ExecutionResult

    from redislab.labs.lab import Lab

FIRST_LINE_MAX = 80
_MAGIC = "%redis"
_BOX_STYLE = "margin:8px 0;padding:6px 12px;border-left:4px solid #e2b23f;background:#e2b23f26"
# Values that can't lead to a lab, whichever cell assigned them.
_PLAIN_TYPES = (str, bytes, int, float, type(None), type, ModuleType, FunctionType)


def explain_errors() -> None:
    """Make a notebook say which cell to run first, when a cell fails because of the order.

    That happens if you skip cells, or run an earlier cell again after its lab has changed. Such a
    cell also gets a note if it doesn't fail, since its result may differ. Call this in the first
    cell; `%load_ext redislab` calls it too. A second call does nothing, and neither does a call
    outside IPython.

    An error in a lesson's hidden cell is shown without its traceback, and a lab's timeout without
    redislab's own frames. `%tb` prints everything.
    """
    shell = _shell()
    if shell is not None and _adviser() is None:
        adviser = _Adviser(shell)
        shell.events.register("pre_run_cell", adviser.begin)
        shell.events.register("post_run_cell", adviser)
        if not shell.custom_exceptions:  # IPython has room for only one handler
            tracebacks = ShortTracebacks()
            shell.events.register("pre_run_cell", tracebacks)
            shell.set_custom_exc((Exception, KeyboardInterrupt), tracebacks.show)


def unfinished_run() -> str:
    """Return a sentence about a failed cell that the running cell builds on, or ""."""
    adviser = _adviser()
    return "" if adviser is None else adviser.unfinished


def _shell() -> Any:
    shell = getattr(sys.modules.get("IPython"), "get_ipython", lambda: None)()
    return shell if hasattr(shell, "events") else None


def _adviser() -> _Adviser | None:
    shell = _shell()
    callbacks = () if shell is None else shell.events.callbacks["post_run_cell"]
    return next((each for each in callbacks if isinstance(each, _Adviser)), None)


@dataclass(frozen=True)
class _Origin:
    """A cell that created labs and left them open."""

    cell: str
    labs: tuple[weakref.ref[Lab], ...]

    @property
    def has_closed_lab(self) -> bool:
        return any((lab := reference()) is None or lab.closed for reference in self.labs)


@dataclass(frozen=True)
class _Run:
    """One run of a cell, with the variables that it read and the origin of its lab."""

    source: str
    reads: frozenset[str]
    origin: _Origin | None


class _Adviser:
    """The callback for IPython's `post_run_cell` event. It knows cells by their IDs."""

    def __init__(self, shell: Any) -> None:
        self._shell = shell
        self._latest: dict[str, _Run] = {}  # in the order of the cells' first runs
        self._succeeded: dict[str, _Run] = {}
        self._first: dict[str, str] = {}  # the source of each cell's first run
        self._repeated: set[str] = set()
        self._failures = Failures()
        self.unfinished = ""  # what `unfinished_run` returns
        self._origins: dict[str, _Origin] = {}  # by variable
        self._captured: dict[str, set[str]] = {}  # the globals of each function
        self._known_labs: weakref.WeakSet[Lab] = weakref.WeakSet()

    def begin(self, info: ExecutionInfo) -> None:
        """Find out whether the cell that is about to run builds on one that has failed."""
        source = info.raw_cell or ""
        cell = info.cell_id or source
        reads = self._reads(self._name_usage(source))
        self.unfinished = ""
        if failure := self._failures.behind(cell, reads, self._earliest_origin(cell, reads)):
            self.unfinished = tr(
                "The cell that begins with “{line}” didn't finish, so run that one again first.",
                line=_first_line(failure.source),
            )

    def __call__(self, result: ExecutionResult | None) -> None:
        unfinished, self.unfinished = self.unfinished, ""  # a view's buttons work between cells
        if result is None or result.info is None:
            return
        source = result.info.raw_cell or ""
        cell = result.info.cell_id or source
        if result.error_before_exec:
            # It can't be parsed, so go by its words, and by what its last run assigned.
            origin = self._earliest_origin(cell, frozenset(re.findall(r"\w+", source)))
            last = self._name_usage(self._latest[cell].source if cell in self._latest else "")
            self._failures.add(Failure(cell, source, origin), last.bound - last.fixed)
            return
        usage = self._name_usage(source)
        reads, assigns = self._reads(usage), frozenset(usage.bound)
        self._captured |= {name: usage.captured.get(name, set()) for name in assigns}
        run = _Run(source, reads, self._earliest_origin(cell, reads))
        previous = self._latest.get(cell, run)
        self._record(cell, run, assigns)
        advice = None
        if result.error_in_exec is not None:
            advice = self._advice(cell, run, result.error_in_exec, unfinished)
        elif cell in self._succeeded and self._succeeded[cell].source == source:
            # Keep the first run's lab, since a later cell may put another one into the variable.
            advice = self._advice_for_rerun(cell, run, previous)
        else:
            self._succeeded[cell] = run
        if result.error_in_exec is None:
            self._failures.add_success(cell, source, run.origin, reads, assigns)
        else:
            self._failures.add(Failure(cell, source, run.origin), assigns - usage.fixed)
        if advice:
            _display(advice)

    def _record(self, cell: str, run: _Run, assigns: frozenset[str]) -> None:
        if cell in self._latest and self._latest[cell].source != run.source:
            # If a cell that depends on an edited one fails, the edit is the likely cause.
            self._succeeded = {
                other: earlier
                for other, earlier in self._succeeded.items()
                if not earlier.reads & assigns
            }
        if cell in self._latest:
            self._repeated.add(cell)
        self._first.setdefault(cell, run.source)
        self._latest[cell] = run
        labs = [lab for lab in _open_labs() if lab not in self._known_labs]
        self._known_labs.update(labs)
        origin = _Origin(cell, tuple(map(weakref.ref, labs))) if labs else run.origin
        for name in assigns:
            if origin is None or isinstance(self._shell.user_ns.get(name), _PLAIN_TYPES):
                self._origins.pop(name, None)
            else:
                self._origins[name] = origin

    def _earliest_origin(self, cell: str, reads: frozenset[str]) -> _Origin | None:
        """Return the first of the other cells whose labs these variables come from."""
        origins = (self._origins[name] for name in sorted(reads) if name in self._origins)
        order = list(self._latest)
        others = (origin for origin in origins if origin.cell != cell)
        return min(others, key=lambda origin: order.index(origin.cell), default=None)

    def _advice(self, cell: str, run: _Run, error: BaseException, unfinished: str) -> str | None:
        if not isinstance(error, Exception):  # an interrupt
            return None
        if type(error).__name__ == "UsageError" and f"{_MAGIC}` not found" in str(error):
            return self._advice_for_name(cell, _MAGIC)
        if isinstance(error, NameError):
            advice = self._advice_for_name(cell, error.name)
        else:
            advice = self._advice_for_changed_lab(cell, run, error)
        if advice or not self._may_come_from_other_cells(cell, run, error):
            return advice
        if unfinished:
            return unfinished
        if run.origin is None:
            return tr(
                "This can happen after a cell was edited, skipped or run twice. To start over, undo"
                " any edits, select this cell, choose Run > Run All Above Selected Cell, and then"
                " run it again."
            )
        return tr(
            "This can happen after a cell was edited, skipped or run twice. To start over, undo any"
            " edits, go back to the cell that begins with “{line}”, and run the cells from there.",
            line=_first_line(self._latest[run.origin.cell].source),
        )

    def _may_come_from_other_cells(self, cell: str, run: _Run, error: BaseException) -> bool:
        """Whether an error may come from earlier runs, and not from the reader's own code."""
        if is_lab_timeout(error) or is_hidden(run.source):
            return True
        edited = {each for each, last in self._latest.items() if last.source != self._first[each]}
        is_typo = isinstance(error, NameError | AttributeError | TypeError)
        if cell in edited:
            return not is_typo and cell in self._succeeded and run.origin is not None
        if is_typo and any(
            self._defines(self._latest[x].source, y) for x in edited for y in run.reads
        ):
            return False
        order = [each.id for each in saved_cells() if "exercise" not in each.tags]
        if cell in self._succeeded:
            return True
        if not order:
            return bool(self._repeated - {cell})
        if cell not in order:  # the reader's own code
            return False
        ran = [each for each in self._latest if each in order]
        # The cells up to the one that turned the advice on have run unseen.
        expected = order[order.index(ran[0]) : order.index(cell) + 1]
        return bool(self._repeated.intersection(order) - {cell}) or ran != expected

    def _advice_for_changed_lab(self, cell: str, run: _Run, error: BaseException) -> str | None:
        earlier = self._succeeded.get(cell)
        if earlier and earlier.source == run.source:
            origin = earlier.origin
        elif isinstance(error, (RuntimeError, *_imported("redis.exceptions", "ConnectionError"))):
            origin = run.origin if run.origin and run.origin.has_closed_lab else None
        else:
            origin = None
        if origin is None:
            return None
        return tr(
            "This cell's lab has changed or was closed. Go back to the cell that begins with"
            " “{line}”, and run the cells from there.",
            line=_first_line(self._latest[origin.cell].source),
        )

    def _advice_for_rerun(self, cell: str, run: _Run, previous: _Run) -> str | None:
        first = self._succeeded[cell].origin
        if first is None or run.origin is None:
            return None
        later = list(self._latest.values())[list(self._latest).index(cell) + 1 :]
        # On a new lab, a cell that ran later the first time may be a skipped one from above.
        is_used = previous.origin is run.origin and any(x.origin is run.origin for x in later)
        if run.origin.cell == first.cell and not is_used:
            return None
        return tr(
            "Later cells have used this lab, so the result may differ from the text. To start over,"
            " go back to the cell that begins with “{line}”, and run the cells from there.",
            line=_first_line(self._latest[first.cell].source),
        )

    def _advice_for_name(self, cell: str, name: str | None) -> str | None:
        for other in reversed(saved_cells_above(cell)):
            if name and self._defines(other.source, name):
                if other.id in self._succeeded:
                    return None
                if other.id in self._latest:
                    return tr(
                        "{name} comes from a cell above that failed, which begins with “{line}”."
                        " Deal with that cell's error first.",
                        name=name,
                        line=_first_line(other.source),
                    )
                return tr(
                    "{name} comes from a cell above that hasn't run, which begins with “{line}”."
                    " Select this cell, choose Run > Run All Above Selected Cell, and then run it"
                    " again.",
                    name=name,
                    line=_first_line(other.source),
                )
        return None

    def _defines(self, source: str, name: str) -> bool:
        if name == _MAGIC:
            return "%load_ext redislab" in source
        return name in source and name in self._name_usage(source).bound

    def _name_usage(self, source: str) -> NameUsage:
        try:
            with warnings.catch_warnings(action="ignore"):  # running the cell shows them
                return name_usage(ast.parse(self._shell.transform_cell(source)))
        except SyntaxError, RecursionError:
            return NameUsage()

    def _reads(self, usage: NameUsage) -> frozenset[str]:
        """Return the variables that a cell takes from others, also through their functions."""
        reads, more = set[str](), usage.read
        while more:
            reads |= more
            more = {each for name in more for each in self._captured.get(name, ())} - reads
        return frozenset(reads)


def _imported(module: str, name: str) -> tuple[type[Any], ...]:
    """Return a class for `isinstance`, without an import that could fail after every cell."""
    found = getattr(sys.modules.get(module), name, None)
    return (found,) if found else ()


def _open_labs() -> list[Lab]:
    lab_class = _imported("redislab.labs.lab", "Lab")
    # A lab whose constructor failed has no `closed`.
    labs = (each for each in registry.registered() if isinstance(each, lab_class))
    return [lab for lab in labs if not getattr(lab, "closed", True)]


def _first_line(source: str) -> str:
    line = source.strip().partition("\n")[0]
    return line if len(line) <= FIRST_LINE_MAX else f"{line[:FIRST_LINE_MAX]}…"


def _display(advice: str) -> None:
    from IPython.display import display

    box = f'<p role="alert" style="{_BOX_STYLE}">{escape(advice)}</p>'
    display({"text/plain": advice, "text/html": box}, raw=True)  # type: ignore[no-untyped-call]
