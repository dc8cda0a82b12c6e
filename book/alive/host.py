"""The Python end of the labs in a page: it runs in the page's worker and answers its requests.

`hear` takes each request, and `post` sends messages back, both as JSON. What a request does is a
function in `REQUESTS`, by the request's name. One more kind of request is one more function there:

```python
@request("run")
async def run_cell(message: Message) -> None:
    ...
    say(type="output", cell=message["cell"], text="...")
```

It may be a coroutine. The worker hears the next request when it is done, so requests that let much
time pass do so in steps. An exception is told to the page as {"type": "failed", "view", "text"}.

Nothing here needs a browser, and the tests run it with CPython as well.
"""

from __future__ import annotations

import json
from collections.abc import Awaitable, Callable
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from book.alive.cells import Cells
    from redislab.views.channel import Channel
    from redislab.views.display import View

Message = dict[str, Any]
Answer = Awaitable[None] | None
Wanted = tuple[str, str, float]  # the kind of a recording, its scenario as JSON, a time in seconds

REQUESTS: dict[str, Callable[[Message], Answer]] = {}
REHEARSED = frozenset({"hello", "press", "set", "step", "pick"})
"""Commands to the first lab that only do what `prepare` has done, so their imports are there."""
REHEARSAL_SECONDS = 4.0
"""How much time passes after each of them: enough for a failover."""


def post(_text: str) -> None:
    """Send a message to the page, as JSON; the worker puts its own function here."""


def request(name: str) -> Callable[[Callable[[Message], Answer]], Callable[[Message], Answer]]:
    """Let the page ask for this function by a name."""

    def keep(answer: Callable[[Message], Answer]) -> Callable[[Message], Answer]:
        REQUESTS[name] = answer
        return answer

    return keep


def say(**message: Any) -> None:
    """Send a message to the page."""
    post(json.dumps(message, separators=(",", ":")))


def hear(text: str) -> Answer:
    """Take a request: {"do": its name, "view": which view it is for, ...}.

    Returns None when it is done, and a coroutine where that takes one.
    """
    message = json.loads(text)
    try:
        answer = REQUESTS[message["do"]](message)
    except Exception as failure:
        return _fail(message, failure)
    return None if answer is None else _finish(message, answer)


async def _finish(message: Message, answer: Awaitable[None]) -> None:
    try:
        await answer
    except Exception as failure:
        _fail(message, failure)


def _fail(message: Message, failure: Exception) -> None:
    from redislab.views.errors import describe

    say(
        type="failed",
        view=message.get("view"),
        number=message.get("number"),
        text=describe(failure),
    )


def is_at_hand(text: str) -> bool:
    """Whether a request needs no modules but those that Python starts with: the first page's."""
    message = json.loads(text)
    if message["do"] == "tell":
        return message["message"].get("type") in REHEARSED
    return message["do"] == "close" or message.get("kind") == "failover"


# -- views ---------------------------------------------------------------------------------------

_channels: dict[str, Channel] = {}
# Views that are there before anybody has asked for them, by what they are asked for with: they are
# made before the memory of Python is saved for the next start.
_ready: dict[Wanted, View] = {}


@request("open")
def open_view(message: Message) -> None:
    """Bring a recording to life: {"view", "kind", "scenario", "recording", "time": in seconds}.

    Scenario and recording are JSON as text.
    """
    from redislab.views.alive import take_over

    name = message["view"]
    view = _ready.pop(_key(message), None) or take_over(message["recording"], message["time"])
    say(type="view", view=name, message=share(name, view))


def share(name: str, view: View) -> Message:
    """Let the page speak to a view under a name; returns the view's opening message."""
    from redislab.views.channel import Channel

    _channels[name] = Channel(view, lambda told: say(type="view", view=name, message=told))
    return _channels[name].opening()


def _key(message: Message) -> Wanted:
    return message.get("kind", ""), message.get("scenario", ""), round(message.get("time", 0.0), 6)


@request("tell")
def tell_view(message: Message) -> None:
    """A reader has done something to a view: {"view", "message": what `Channel.take` takes}."""
    _channels[message["view"]].take(message["message"])


@request("close")
def close_view(message: Message) -> None:
    """Nobody looks at a view any more: {"view"}."""
    channel = _channels.pop(message["view"], None)
    if channel is not None:
        channel.close()


def prepare(kind: str, scenario: str, time: float) -> None:
    """Have a view ready for the page that will ask for just this.

    On another one everything is done once that its readers may do: what that imports is there then.
    """
    import redislab.views.errors  # noqa: F401 - `_fail` needs it
    from redislab.views.alive import revive
    from redislab.views.channel import Channel

    tried = revive(kind, scenario, time)
    channel = Channel(tried, lambda _: None)
    channel.opening()
    channel.take({"type": "hello"})
    buttons = [control for row in tried.panel.rows for control in row if control.kind == "button"]
    presses = [{"type": "press", "control": control.name} for control in buttons]
    picks = [{"type": "pick", "target": name} for name in tried.watch.lab.nodes]
    for command in (*presses, *picks, *presses):
        channel.take(command)
        tried.pass_time(REHEARSAL_SECONDS)
    tried.close()
    tried.watch.lab.close()
    _ready[kind, scenario, round(time, 6)] = revive(kind, scenario, time)


# -- cells ---------------------------------------------------------------------------------------

_notebook: Cells | None = None


def notebook() -> Cells:
    """The cells of the page, once one of them is to run."""
    global _notebook  # noqa: PLW0603 - a page has one
    if _notebook is None:
        from book.alive.cells import Cells

        _notebook = Cells(lambda **message: say(view="cells", **message), share)
    return _notebook


@request("set up")
def set_up_cells(message: Message) -> None:
    """Prepare a new worker for cells: {"folder", "charts"}, as `browser.set_up` takes them."""
    from book.alive.browser import set_up

    def report(text: str) -> None:
        say(type="status", view="cells", text=text)

    set_up(message["folder"], message["charts"], report)


@request("restart")
def restart_cells(_message: Message) -> None:
    """Forget what the cells have left, so that the lesson can run from the top."""
    notebook().restart()


@request("run")
async def run_cell(message: Message) -> None:
    """Run a cell: {"cell": its number, "source", "parameters": whether it sets the lesson's}."""
    outcome = await notebook().run(
        message["cell"], message["source"], parameters=message.get("parameters", False)
    )
    say(type="done", view="cells", cell=message["cell"], outcome=outcome)


@request("complete")
def complete_name(message: Message) -> None:
    """Tell what could follow: {"before": the text before the cursor, "number": of the question}."""
    from book.alive.completion import complete

    start, names = complete(notebook().names, message["before"])
    say(type="names", view="cells", number=message["number"], start=start, names=names)


@request("needs")
def name_needs(message: Message) -> None:
    """Tell which cells an answer needs: {"source", "before": those above it, "number"}."""
    from book.alive.syntax import needed

    found = needed(message["source"], message["before"])
    say(type="needs", view="cells", number=message["number"], cells=found)


# -- exercise sheets -----------------------------------------------------------------------------


def _reply(message: Message, **fields: Any) -> None:
    say(type="reply", view="cells", number=message["number"], **fields)


@request("open sheet")
def open_sheet(message: Message) -> None:
    """Forget the variables of the previous sheet, and reply when Python is ready: {"number"}."""
    import redislab.sheets  # noqa: F401 - now, while the student reads

    notebook().restart()
    _reply(message)


@request("prepare cell")
def prepare_sheet_cell(message: Message) -> None:
    """Reply with what has to run before a sheet's cell: {"source", "before", "answer", "number"}.

    "answer" names the variable that the cell has to set. Its old value is dropped, so that a check
    cannot pass on an answer that is no longer in the notebook.
    """
    from book.alive.syntax import defining

    names = notebook().names
    names.pop(message["answer"], None)
    cells = defining(message["source"], message["before"], names.keys())
    _reply(message, cells=cells, setup="sheet" not in names)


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
