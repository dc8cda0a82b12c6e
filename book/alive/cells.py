"""Run a lesson's cells in the page's web worker, like a minimal notebook kernel.

All cells share one namespace. Whatever a cell prints or displays is sent to the page immediately,
as messages of the form {"type": "output", "cell", "kind", ...}:

| kind | other fields |
| --- | --- |
| "text" | "text", "stream": "stdout" or "stderr" |
| "html" | "html": one of our fragments, or an object's HTML representation |
| "chart" | "figure": a plotly.js figure, as JSON text |
| "view" | "name", "opening": a live view, as returned by `Channel.opening` |
| "note" | "text": a notice from the page, rather than output of the code |
| "error" | "title", "text": the exception, and where it was raised |

This module does not need a browser, so the tests run it with CPython.
"""

from __future__ import annotations

import ast
import contextlib
import inspect
import linecache
import pprint
import random
import sys
from collections.abc import Callable, Coroutine
from itertools import chain, count
from types import ModuleType
from typing import TYPE_CHECKING, Any, Literal

from book.alive.failures import format_error, needs_machine
from book.alive.output import Output, Stream
from book.alive.syntax import to_python
from redislab.i18n import tr, tr_noop
from redislab.labs.cells.names import name_usage

if TYPE_CHECKING:
    from redislab.views.core.display import View

SendMessage = Callable[..., None]
RegisterView = Callable[[str, "View"], dict[str, Any]]
Outcome = Literal["ok", "failed", "needs-machine"]

SIM_WORLD_NOTE = tr_noop(
    "A browser can't open ports or start processes, so the labs here are simulated."
)
_STATELESS_TYPES = (str, bytes, int, float, type(None), ModuleType)
_TOP_LEVEL_AWAIT = ast.PyCF_ALLOW_TOP_LEVEL_AWAIT


class Cells:
    """Runs the cells of one page in a shared namespace, `names`.

    Args:
        send: Sends a message, given as keyword arguments, to the page.
        register_view: Registers a view under a name that the page can send commands to, and returns
            the view's opening message.
    """

    def __init__(self, send: SendMessage, register_view: RegisterView) -> None:
        self.names: dict[str, Any] = {}
        self._send = send
        self._register_view = register_view
        self._views: dict[int, list[View]] = {}  # what each cell's last successful run displayed
        self._new_views: list[View] = []
        self._quiet_views: list[View] = []  # what quiet runs would have displayed
        self._is_quiet = False
        self._saved_names: dict[str, Any] | None = None  # the variables before a temporary run
        self._view_numbers = count(1)
        self._cell = 0
        self._output = Output(self._send_output)
        self.restart()

    def restart(self) -> None:
        """Clear all variables, and undo a cell's `random.seed`.

        A displayed view keeps its lab and works until its cell replaces it.
        """
        self.names = {"__name__": "__main__", "display": self.display}
        self._saved_names = None
        displayed = list(chain.from_iterable(self._views.values()))
        while self._quiet_views:
            if (view := self._quiet_views.pop()) not in displayed:
                view.close()
        random.seed()

    def is_isolated(self, source: str) -> bool:
        """Whether code reads none of the variables whose value an earlier run may have mutated."""
        if "%redis" in source:  # it finds a lab by itself
            return False
        try:
            read = name_usage(ast.parse(to_python(source))).read
        except SyntaxError, RecursionError:
            return True
        names = self.names if self._saved_names is None else self._saved_names
        values = [names[name] for name in read if name in names]
        return all(callable(value) or isinstance(value, _STATELESS_TYPES) for value in values)

    async def run(
        self,
        cell: int,
        source: str,
        *,
        parameters: bool = False,
        quiet: bool = False,
        temporary: bool = False,
    ) -> Outcome:
        """Run a cell and send its output to the page.

        Args:
            cell: The cell's number.
            source: The cell's code.
            parameters: Whether this is the lesson's parameters cell. If so, `world` is forced to
                "sim" afterward.
            quiet: Whether the page keeps the cell's previous output, whose views must stay open.
            temporary: Whether the next run undoes this one's assignments. Until then they stay,
                for completion.
        """
        if self._saved_names is not None:
            self.names.clear()  # in place, because the cells' functions refer to this dict
            self.names.update(self._saved_names)
        self._saved_names = dict(self.names) if temporary else None
        self._is_quiet = quiet
        self._cell, self._new_views, self._output = cell, [], Output(self._send_output)
        file = f"<cell {cell}>"
        linecache.cache[file] = len(source), None, source.splitlines(keepends=True), file
        try:
            with (
                contextlib.closing(Stream(self._output, "stdout")) as out,
                contextlib.redirect_stdout(out),
                contextlib.redirect_stderr(Stream(self._output, "stderr")),
            ):
                await self._run_source(source, file)
        except BaseException as failure:  # sys.exit() and task cancellation end only the cell, too
            if needs_machine(failure):
                return "needs-machine"
            self._send_output("error", **format_error(failure, file))
            return "failed"
        else:
            if parameters and self.names.get("world", "sim") != "sim":
                self.names["world"] = "sim"
                self._send_output("note", text=tr(SIM_WORLD_NOTE))
            if not quiet:
                self._replace_views()
            return "ok"
        finally:
            for view in chain(*self._views.values(), self._quiet_views):
                view.refresh()

    def _replace_views(self) -> None:
        """Close the views of the cell's previous run, unless they are still displayed."""
        previous = self._views.get(self._cell, [])
        self._views[self._cell] = self._new_views
        displayed = list(chain.from_iterable(self._views.values()))
        for view in previous:
            if view not in displayed:
                view.close()

    async def _run_source(self, source: str, file: str) -> None:
        """Run a cell's source, which is Python code or a `%%redis` session."""
        if source.lstrip().startswith("%%redis"):
            from redislab.labs.prompt.magic import find_lab, run_session

            head, _, commands = source.lstrip().partition("\n")
            for answer in run_session(
                find_lab(self.names), head[len("%%redis") :].strip(), commands
            ):
                sys.stdout.write(answer)
            return
        code = to_python(source)
        tree = ast.parse(code, file)
        last = tree.body[-1] if tree.body else None
        last_expression = None
        if isinstance(last, ast.Expr) and not _is_silenced(last, code):
            last_expression = ast.Expression(last.value)
            tree.body.pop()
        await self._execute(compile(tree, file, "exec", _TOP_LEVEL_AWAIT))
        if last_expression is not None:
            value = await self._execute(compile(last_expression, file, "eval", _TOP_LEVEL_AWAIT))
            if value is not None:
                self.names["_"] = value
                self.display(value)

    async def _execute(self, code: Any) -> Any:
        """Evaluate compiled code in the cells' namespace, awaiting it if necessary."""
        self.names["_redis"] = self._run_redis_magic
        value = eval(code, self.names)  # noqa: S307 - a reader's own code, in the reader's browser
        if code.co_flags & inspect.CO_COROUTINE and isinstance(value, Coroutine):
            value = await value
        return value

    def _run_redis_magic(self, command: str) -> None:
        """Run the line magic `%redis ...` and print the reply."""
        from redislab.labs.prompt.magic import find_lab, run_command

        print(run_command(find_lab(self.names), command))

    # -- rich output -------------------------------------------------------------------------------

    def display(self, *values: Any) -> None:
        """Display values as a notebook does."""
        for value in values:
            self._show(value)

    def _show(self, value: Any) -> None:
        """Send a value to the page in its richest form, such as a view, a chart or HTML."""
        from redislab.views.core.display import View
        from redislab.views.core.static_html import recording_html
        from redislab.views.predictions import Prediction

        output = self._output
        if isinstance(value, Prediction):  # the page stores the answers itself
            if output.begin_block():
                output.put("html", html=recording_html(value.recording, inline=False))
        elif isinstance(value, View) and self._is_quiet:
            self._quiet_views.append(value)
        elif isinstance(value, View):
            if output.begin_block():
                name = f"cell-view-{next(self._view_numbers)}"
                self._new_views.append(value)
                output.put("view", name=name, opening=self._register_view(name, value))
        elif hasattr(value, "to_plotly_json") and hasattr(value, "layout"):
            if output.begin_block():
                output.put("chart", figure=value.to_json())
        elif html := _html_repr(value):
            if output.begin_block():
                output.put("html", html=html)
        else:
            text = repr(value) if _prefers_repr(value) else pprint.pformat(value, sort_dicts=False)
            output.write("stdout", f"{text}\n")

    def _send_output(self, kind: str, **fields: Any) -> None:
        self._send(type="output", cell=self._cell, kind=kind, **fields)


def _is_silenced(statement: ast.stmt, code: str) -> bool:
    """Return whether a semicolon follows a statement, which suppresses its value in a notebook."""
    line = code.split("\n")[(statement.end_lineno or 1) - 1]
    return line.encode()[statement.end_col_offset :].lstrip().startswith(b";")


def _html_repr(value: Any) -> str | None:
    """Return an object's HTML representation for notebooks, or None if it has none."""
    if isinstance(value, type):
        return None
    if hasattr(value, "_repr_mimebundle_"):
        bundle = value._repr_mimebundle_()
        data = bundle[0] if isinstance(bundle, tuple) else bundle
        if found := data.get("text/html"):
            return str(found)
    found = value._repr_html_() if hasattr(value, "_repr_html_") else None
    return None if found is None else str(found)


def _prefers_repr(value: Any) -> bool:
    """Whether to show a value with `repr`; built-in containers use `pprint` instead."""
    return not isinstance(value, list | dict | tuple | set | frozenset)
