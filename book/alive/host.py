"""The Python side of the website's in-browser labs: request handlers for the web worker.

The worker passes each request to `hear`, and `post` sends messages back, both as JSON.
`REQUEST_HANDLERS` maps request names to handlers. To add a request type, register another handler:

```python
@request("run")
async def run_cell(message: Message) -> None:
    ...
    send(type="output", cell=message["cell"], text="...")
```

A handler may be a coroutine. The worker handles one request at a time, so requests that advance
time by a lot do so in steps. An exception is reported to the page as {"type": "failed", "view",
"text"}.

This module does not need a browser, so the tests also run it with CPython.
"""

from __future__ import annotations

import json
from collections.abc import Awaitable, Callable
from contextlib import AbstractContextManager, nullcontext
from importlib import import_module
from typing import TYPE_CHECKING, Any

from book.alive.deferred import PartialArchive
from redislab.i18n import messages
from redislab.i18n.catalog import Catalog

if TYPE_CHECKING:
    from book.alive.cells import Cells
    from redislab.sheets.runner.givens import Givens
    from redislab.views.core.channel import Channel
    from redislab.views.core.display import View

Message = dict[str, Any]
HandlerResult = Awaitable[None] | None

REQUEST_HANDLERS: dict[str, Callable[[Message], HandlerResult]] = {}


def post(_text: str) -> None:
    """Send a JSON message to the page. `worker.mjs` replaces this stub with its own function."""


def request(
    name: str,
) -> Callable[[Callable[[Message], HandlerResult]], Callable[[Message], HandlerResult]]:
    """Return a decorator that registers a function as the handler for the named request."""

    def register(handler: Callable[[Message], HandlerResult]) -> Callable[[Message], HandlerResult]:
        REQUEST_HANDLERS[name] = handler
        return handler

    return register


def send(**message: Any) -> None:
    """Send a message to the page."""
    post(json.dumps(message, separators=(",", ":")))


def hear(text: str) -> HandlerResult:
    """Dispatch a JSON request from the page: {"do": request name, "view": target view, ...}.

    Called by `worker.mjs`. Returns None if the request is complete, or a coroutine to await if its
    handler is asynchronous.
    """
    message = json.loads(text)
    try:
        result = REQUEST_HANDLERS[message["do"]](message)
    except Exception as failure:
        return _report_failure(message, failure)
    return None if result is None else _await_handler(message, result)


async def _await_handler(message: Message, result: Awaitable[None]) -> None:
    """Await an asynchronous request handler, and report its exception to the page."""
    try:
        await result
    except Exception as failure:
        _report_failure(message, failure)


def _report_failure(message: Message, failure: Exception) -> None:
    from redislab.views.core.errors import describe

    send(
        type="failed",
        view=message.get("view"),
        number=message.get("number"),
        text=describe(failure),
    )


def use_catalog(language: str, catalog: str) -> None:
    """Show all text in the page's language, whose catalog is given as JSON.

    `worker.mjs` calls this before the first request. The bundle itself has no catalogs.
    """
    messages.install(language, Catalog(**json.loads(catalog)))
    messages.set_language(language)


def defer(path: str, address: str) -> Callable[[Any], None]:
    """Make an archive download its other files from this address if an import needs them.

    Returns the function to which `worker.mjs` passes them if it has downloaded them itself.
    """

    def download_rest() -> bytes:
        import gzip

        from book.alive.browser import download

        return gzip.decompress(download(address))

    archive = PartialArchive(path, download_rest)
    return lambda rest: archive.complete(rest.to_bytes())


def enable_lua(address: str) -> None:
    """Let servers run scripts, with the interpreter at this address. Nothing is downloaded yet."""
    from book.alive import lua

    def download_interpreter() -> bytes:
        from book.alive.browser import download

        return download(address)

    lua.install(download_interpreter)


# -- views ---------------------------------------------------------------------------------------

# Each open view and its channel, by the view's name.
_views: dict[str, View] = {}
_channels: dict[str, Channel] = {}
# The views that a warm-up has replayed and that nobody has opened yet, by recording and time.
_prepared: dict[tuple[str, float], View] = {}


@request("warm up")
def warm_up(message: Message) -> None:
    """Import what a kind of recording needs to go live, and reply with "warm": {"view", "kind"}.

    If the page can tell which "open" request comes next, it adds that request's "recording" and
    "time". The replay then happens now, instead of after the reader's click.
    """
    from redislab.labs.single import SingleLab
    from redislab.views.resume import SCRIPTED_VIEWS, VIEWS, resume_recording

    module, _ = (VIEWS | SCRIPTED_VIEWS)[message["kind"]]
    for name in (f"views.{module}", "sentinel.node", "sentinel.commands", "cluster.node"):
        import_module(f"redislab.{name}")
    SingleLab("sim").close()  # a server imports its commands when it starts
    if "recording" in message:
        moment = message["recording"], message["time"]
        _prepared[moment] = resume_recording(*moment)
    send(type="warm", view=message["view"])


@request("open")
def open_view(message: Message) -> None:
    """Resume a recording as a live view: {"view", "recording", "time"}.

    "recording" is JSON text, and "time" is in seconds.
    """
    from redislab.views.resume import resume_recording

    name, moment = message["view"], (message["recording"], message["time"])
    view = _prepared.pop(moment) if moment in _prepared else resume_recording(*moment)
    send(type="view", view=name, message=register_view(name, view))


@request("open run")
def open_run(message: Message) -> None:
    """Open a view without a recording, for `run.mjs`.

    The request has "view", and either "link" or the page's own "kind", "scenario", "time" and
    "controls". Until the view opens, the page gets "replaying" with the seconds of lab time that
    the replay reaches, and it ends a replay from which these messages stop.
    """
    from redislab.views.core.links import Link
    from redislab.views.resume import resume_link, resume_scenario
    from redislab.worlds.progress import watch_clock

    name = message["view"]
    send(type="replaying", view=name)
    total = Link.parse(message["link"]).time if "link" in message else message.get("time")
    with watch_clock(_replay_reporter(name, total)):
        if "link" in message:
            view = resume_link(message["link"])
        else:
            view = resume_scenario(message["kind"], message["scenario"], message.get("time"))
            view.restore_controls({"controls": message.get("controls", {})})
    send(type="view", view=name, message=register_view(name, view))


def _replay_reporter(name: str, total: float | None) -> Callable[[float], None]:
    """Return a function that reports each new second of a lab's clock to the page.

    Time beyond a link's limit is no progress, so a command that blocks forever gets stopped.
    """
    from redislab.views.core.link_limits import SECONDS_MAX

    reported = 0

    def report(now: float) -> None:
        nonlocal reported
        if int(now) != reported and now <= SECONDS_MAX:  # a second lab starts at 0 again
            reported = int(now)
            send(type="replaying", view=name, seconds=reported, total=total)

    return report


def register_view(name: str, view: View) -> Message:
    """Register a view under a name that the page can address, and return its opening message."""
    from redislab.views.core.channel import Channel

    _views[name] = view
    _channels[name] = Channel(view, lambda message: send(type="view", view=name, message=message))
    return _channels[name].opening()


@request("tell")
def send_to_view(message: Message) -> None:
    """Pass a reader's command to a view: {"view", "message": the input of `Channel.take`}."""
    _channels[message["view"]].take(message["message"])


@request("link")
def link_to_view(message: Message) -> None:
    """Reply with a link to the present of the view "of", which shows nothing of it: {"view", "of"}.

    The reply has "fragment" or "problem".
    """
    from redislab.views.core.links import link_offer

    send(type="link", view=message["view"], **link_offer(_views[message["of"]].recording))


@request("close")
def close_view(message: Message) -> None:
    """Close the channel of a view that the page no longer shows: {"view"}."""
    _views.pop(message["view"], None)
    channel = _channels.pop(message["view"], None)
    if channel is not None:
        channel.close()


# -- cells ---------------------------------------------------------------------------------------

_notebook: Cells | None = None


def notebook() -> Cells:
    """Return the page's `Cells`, creating it on first use."""
    global _notebook  # noqa: PLW0603 - one per page
    if _notebook is None:
        from book.alive.cells import Cells

        _notebook = Cells(lambda **message: send(view="cells", **message), register_view)
    return _notebook


@request("set up")
def set_up_cells(message: Message) -> None:
    """Prepare a new worker for cells: {"folder", "optional"}, as for `browser.set_up`."""
    from book.alive.browser import set_up

    def send_status(text: str) -> None:
        send(type="status", view="cells", text=text)

    set_up(message["folder"], message["optional"], send_status)


@request("restart")
def restart_cells(_message: Message) -> None:
    """Clear the cells' variables, so that the lesson can run from the top."""
    notebook().restart()


@request("run")
async def run_cell(message: Message) -> None:
    """Run a cell: {"cell": number, "source"}, and the options of `Cells.run`.

    A cell that gives a sheet's values, or tests them, also has "openNames".
    """
    options = {name: message.get(name, False) for name in ("parameters", "quiet", "temporary")}
    with _given_values(message):
        outcome = await notebook().run(message["cell"], _as_graded(message["source"]), **options)
    send(type="done", view="cells", cell=message["cell"], outcome=outcome)


@request("complete")
def complete_name(message: Message) -> None:
    """Reply with completions: {"before": the text before the cursor, "number": request ID}."""
    from book.alive.completion import complete

    start, names = complete(notebook().names, message["before"])
    send(type="names", view="cells", number=message["number"], start=start, names=names)


@request("needs")
def list_required_cells(message: Message) -> None:
    """Reply with the cells that an answer depends on: {"source", "before", "number"}.

    "before" holds the source code of the cells above the answer. The reply has "cells", and
    "isolated" as `plan.mjs` needs it.
    """
    from book.alive.syntax import required_cells

    found = required_cells(message["source"], message["before"])
    isolated = notebook().is_isolated(message["source"])
    send(type="needs", view="cells", number=message["number"], cells=found, isolated=isolated)


# -- exercise sheets -----------------------------------------------------------------------------


# Which run each of a sheet's variables comes from.
_sheet_variables: dict[str, str | None] = {}
_givens: Givens | None = None


def _sheet_givens() -> Givens:
    """Return the open sheet's given values. A worker that replaces a stopped one has none yet."""
    global _givens  # noqa: PLW0603 - one per sheet
    if _givens is None:
        from redislab.sheets.runner.givens import Givens

        _givens = Givens(notebook().names)
    return _givens


def _given_values(message: Message) -> AbstractContextManager[object]:
    """Return the context in which the grader would run the cell of a "run" request."""
    if "openNames" not in message:
        return nullcontext()
    from book.alive.sheet_plan import always_assigned

    return _sheet_givens().restored(message["openNames"], always_assigned(message["source"]))


def _reply(message: Message, **fields: Any) -> None:
    """Send the page a reply that carries the number of its request."""
    send(type="reply", view="cells", number=message["number"], **fields)


def _as_graded(source: str) -> str:
    """Rewrite an open sheet's answers as the grader does, for lines such as `hits = 13 次`."""
    sheet = notebook().names.get("sheet")
    if sheet is None:
        return source
    from redislab.sheets.runner.answer_lines import repair_cell
    from redislab.sheets.sheet import Sheet

    return repair_cell(source, sheet, notes={}) if isinstance(sheet, Sheet) else source


@request("open sheet")
def open_sheet(message: Message) -> None:
    """Forget the variables of the previous sheet, and reply when Python is ready: {"number"}."""
    import redislab.sheets  # noqa: F401 - import it early, while the student reads

    global _givens  # noqa: PLW0603 - one per sheet
    notebook().restart()
    _sheet_variables.clear()
    _givens = None
    _reply(message)


@request("prepare cell")
def prepare_sheet_cell(message: Message) -> None:
    """Reply with the "next" cell to run on the way to a target: {"cells", "target", "number"}.

    Variables that this cell would not find in a run from the top are dropped.
    """
    from book.alive.sheet_plan import GIVEN, cells_to_run, leftovers, steps_of

    steps = steps_of(message["cells"])
    first = cells_to_run(steps, message["target"], _sheet_variables)[0]
    for name in leftovers(steps[first], _sheet_variables):
        if name.startswith(GIVEN):
            _sheet_givens().forget(name.removeprefix(GIVEN))
        else:
            notebook().names.pop(name, None)
    _reply(message, next=first)


@request("finish cell")
def finish_sheet_cell(message: Message) -> None:
    """Note a cell's run, and reply with its "version": {"cells", "target", "hasFailed", "number"}.

    "cells" are as they were before that run.
    """
    from book.alive.sheet_plan import finish

    version, variables = finish(
        message["cells"], message["target"], _sheet_variables, has_failed=message["hasFailed"]
    )
    _sheet_variables.update(variables)
    _reply(message, version=version)


@request("cell versions")
def list_cell_versions(message: Message) -> None:
    """Reply with the "versions" that a sheet's cells have now: {"cells", "number"}."""
    from book.alive.sheet_plan import steps_of

    _reply(message, versions=[step.version for step in steps_of(message["cells"])])


@request("answered")
def list_answered(message: Message) -> None:
    """Reply with whether each text is "answered": {"texts", "fingerprints", "number"}."""
    from redislab.sheets.own_sheet import is_answered

    handed_out = message["fingerprints"].split()
    _reply(message, answered=[is_answered(text, handed_out) for text in message["texts"]])


@request("practice sheet")
def make_practice_sheet(message: Message) -> None:
    """Reply with a new practice notebook: {"sheet", "template", "number"}."""
    from book.alive.practice import practice_sheet

    _reply(message, notebook=practice_sheet(message["sheet"], message["template"]))


@request("practice solution")
def show_practice_solution(message: Message) -> None:
    """Reply with a solution in Markdown: {"sheet", "edition", "seed", "question", "number"}."""
    from book.alive.practice import solution

    text = solution(message["sheet"], message["edition"], message["seed"], message["question"])
    _reply(message, text=text)
