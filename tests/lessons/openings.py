"""Build a lesson's opening lab without a kernel, and take it over as a reader of its page does."""

import ast
import json
from contextlib import ExitStack, closing, contextmanager

from redislab.labs.scenarios.scenario import Scenario
from redislab.views.core.display import View
from redislab.views.resume import resume_recording
from tests.book.conftest import ROOT


def opening_recording(name):
    return recorded_opening(name)[0]


def recorded_opening(name):
    """Run a lesson's cells up to the first that shows a view; return its recording and settings."""
    cells = json.loads((ROOT / f"{name}.ipynb").read_text("utf-8"))["cells"]
    names = {}
    for cell in (each for each in cells if each["cell_type"] == "code"):
        names["world"] = "sim"  # as in a reader's browser
        *statements, last = ast.parse("".join(cell["source"])).body
        exec(compile(ast.Module(statements, []), name, "exec"), names)
        if not isinstance(last, ast.Expr):
            exec(compile(ast.Module([last], []), name, "exec"), names)
        elif isinstance(
            view := eval(compile(ast.Expression(last.value), name, "eval"), names), View
        ):
            with closed_afterward(view):
                return view.recording, settings_of(view)
    raise AssertionError(f"{name} has no view")


def settings_of(view):
    """Return the value of each of a view's fields, including those under "Explore"."""
    return {x.name: x.value for row in view.panel.rows for x in row if x.kind != "button"}


def last_write_rate(recording):
    """Return the bytes per second of a recording's last `write_for`; None if it has none."""
    actions = Scenario.from_json(recording.meta["scenario"]).actions
    rates = [each.options["bytes_per_second"] for each in actions if each.do == "write_for"]
    return rates[-1] if rates else None


@contextmanager
def closed_afterward(view):
    with ExitStack() as stack:
        if lab := getattr(getattr(view, "watch", view), "lab", None):
            stack.callback(lab.close)
        yield stack.enter_context(closing(view))


def action_of(recording):
    """Return the name of the button that an opening lab shows first; None if it has none."""
    controls = recording.meta.get("controls", {"rows": []})
    return next((x["name"] for row in controls["rows"] for x in row if x["kind"] == "button"), None)


def moments_of(recording):
    """Return the frames at the start, in the middle and at the end."""
    frames = recording.frames
    halfway = (frames[0].time + frames[-1].time) / 2
    middle = next(each for each in frames if each.time >= halfway)
    return {"start": frames[0], "middle": middle, "end": frames[-1]}


def taken_over(recording, frame):
    """Return a context manager with the live view of a recording's frame."""
    return closed_afterward(resume_recording(recording, frame.time))
