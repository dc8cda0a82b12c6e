"""Runs the cells of a lesson in a page's worker: as much of a notebook's kernel as a page needs.

A cell finds the names that earlier cells have left. What it prints and shows goes to the page at
once, each piece as {"type": "output", "cell", "kind", ...}:

| kind | and |
| --- | --- |
| "text" | "text", "stream": "stdout" or "stderr" |
| "html" | "html": a fragment of ours, or what an object has for notebooks |
| "chart" | "figure": what plotly.js draws, as JSON text |
| "view" | "name", "opening": a live view, as `Channel.opening` has it |
| "note" | "text": a remark of the page, which is not the code's own output |
| "error" | "title", "text": the exception, and where it was raised |

Nothing here needs a browser, and the tests run it with CPython.
"""

from __future__ import annotations

import ast
import contextlib
import inspect
import linecache
import pprint
import sys
from collections.abc import Callable, Coroutine
from itertools import chain, count
from typing import TYPE_CHECKING, Any, Literal

from book.alive.failures import explain, needs_machine
from book.alive.output import Output, Stream
from book.alive.syntax import plain

if TYPE_CHECKING:
    from redislab.views.display import View

Say = Callable[..., None]
Share = Callable[[str, "View"], dict[str, Any]]
Outcome = Literal["ok", "failed", "needs-machine"]

SIMULATED = 'Your browser has no ports or programs of its own, so here the world is "sim".'
_WAITS = ast.PyCF_ALLOW_TOP_LEVEL_AWAIT


class Cells:
    """The cells of one page.

    Args:
        say: sends a message to the page, given as keywords.
        share: takes a name and a view, which the page may speak to from now on under that name;
            returns the view's opening message.
    """

    def __init__(self, say: Say, share: Share) -> None:
        self.names: dict[str, Any] = {}
        self._say = say
        self._share = share
        self._views: dict[int, list[View]] = {}  # what each cell's last successful run displayed
        self._new_views: list[View] = []
        self._view_numbers = count(1)
        self._cell = 0
        self._output = Output(self._put)
        self.restart()

    def restart(self) -> None:
        """Forget all variables. A view keeps its lab, and works until its cell replaces it."""
        self.names = {"__name__": "__main__", "display": self.display}

    async def run(self, cell: int, source: str, *, parameters: bool = False) -> Outcome:
        """Run a cell, and send the page what it shows.

        Args:
            cell: which one it is.
            source: its code.
            parameters: whether it sets the lesson's parameters. The world is the simulation here.
        """
        self._cell, self._new_views, self._output = cell, [], Output(self._put)
        file = f"<cell {cell}>"
        linecache.cache[file] = len(source), None, source.splitlines(keepends=True), file
        try:
            with (
                contextlib.closing(Stream(self._output, "stdout")) as out,
                contextlib.redirect_stdout(out),
                contextlib.redirect_stderr(Stream(self._output, "stderr")),
            ):
                await self._run(source, file)
        except BaseException as failure:  # also sys.exit() and a canceled task end only the cell
            if needs_machine(failure):
                return "needs-machine"
            self._put("error", **explain(failure, file))
            return "failed"
        else:
            if parameters and self.names.get("world", "sim") != "sim":
                self.names["world"] = "sim"
                self._put("note", text=SIMULATED)
            self._replace_views()
            return "ok"
        finally:
            for view in chain.from_iterable(self._views.values()):
                view.refresh()

    def _replace_views(self) -> None:
        """Close the views of the cell's previous run, unless they are still displayed."""
        previous = self._views.get(self._cell, [])
        self._views[self._cell] = self._new_views
        displayed = list(chain.from_iterable(self._views.values()))
        for view in previous:
            if view not in displayed:
                view.close()

    async def _run(self, source: str, file: str) -> None:
        if source.lstrip().startswith("%%redis"):
            from redislab.labs.typed import find_lab, session

            head, _, commands = source.lstrip().partition("\n")
            for answer in session(find_lab(self.names), head[len("%%redis") :].strip(), commands):
                sys.stdout.write(answer)
            return
        tree = ast.parse(plain(source), file)
        last = tree.body[-1] if tree.body else None
        shown = None
        if isinstance(last, ast.Expr) and not source.rstrip().endswith(";"):
            shown = ast.Expression(last.value)
            tree.body.pop()
        await self._execute(compile(tree, file, "exec", _WAITS))
        if shown is not None:
            value = await self._execute(compile(shown, file, "eval", _WAITS))
            if value is not None:
                self.names["_"] = value
                self.display(value)

    async def _execute(self, code: Any) -> Any:
        self.names["_redis"] = self._type
        value = eval(code, self.names)  # noqa: S307 - a reader's own code, in the reader's browser
        if code.co_flags & inspect.CO_COROUTINE and isinstance(value, Coroutine):
            value = await value
        return value

    def _type(self, command: str) -> None:
        """What the line `%redis ...` does."""
        from redislab.labs.typed import find_lab, one_command

        print(one_command(find_lab(self.names), command))

    # -- what a cell shows -------------------------------------------------------------------------

    def display(self, *values: Any) -> None:
        """Show values as a notebook shows them."""
        for value in values:
            self._show(value)

    def _show(self, value: Any) -> None:
        from redislab.views.display import View
        from redislab.views.predictions import Prediction
        from redislab.views.static import recording_html

        output = self._output
        if isinstance(value, Prediction):  # the page keeps the answers itself
            if output.begin_block():
                output.put("html", html=recording_html(value.recording, inline=False))
        elif isinstance(value, View):
            if output.begin_block():
                name = f"cell-view-{next(self._view_numbers)}"
                self._new_views.append(value)
                output.put("view", name=name, opening=self._share(name, value))
        elif hasattr(value, "to_plotly_json") and hasattr(value, "layout"):
            if output.begin_block():
                output.put("chart", figure=value.to_json())
        elif html := _html(value):
            if output.begin_block():
                output.put("html", html=html)
        else:
            text = repr(value) if _has_own_words(value) else pprint.pformat(value, sort_dicts=False)
            output.write("stdout", f"{text}\n")

    def _put(self, kind: str, **more: Any) -> None:
        self._say(type="output", cell=self._cell, kind=kind, **more)


def _html(value: Any) -> str | None:
    """What an object has for notebooks, if it has any."""
    if isinstance(value, type):
        return None
    if hasattr(value, "_repr_mimebundle_"):
        bundle = value._repr_mimebundle_()
        data = bundle[0] if isinstance(bundle, tuple) else bundle
        if found := data.get("text/html"):
            return str(found)
    found = value._repr_html_() if hasattr(value, "_repr_html_") else None
    return None if found is None else str(found)


def _has_own_words(value: Any) -> bool:
    return not isinstance(value, list | dict | tuple | set | frozenset)
