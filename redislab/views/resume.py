"""Turn a recorded lab run into an interactive widget again, by replaying it in a simulation.

A resumable recording has its run in `meta["scenario"]`, as JSON. `resume_recording` replays that
run up to the moment the reader is looking at, and the reader continues from there:

```python
view = resume_recording(recording, time=14.5)
view.watch.kill("redis-2")
```
"""

import json
import math
from dataclasses import replace
from typing import Any

from redislab.i18n import tr, tr_noop
from redislab.labs.core.refusals import translated_refusal
from redislab.labs.scenarios.actions import POLL_ACTIONS
from redislab.labs.scenarios.scenario import Scenario
from redislab.views import lab_views
from redislab.views.core import script
from redislab.views.core.display import View
from redislab.views.core.errors import explain
from redislab.views.core.link_limits import LinkError
from redislab.views.core.links import Link
from redislab.views.core.recording import ROUNDING_SECONDS, Recording
from redislab.views.core.registry import FIRST_OF_KIND, VIEW_TYPES, view_class
from redislab.views.core.scenarios import first_poll
from redislab.views.core.watch import SAMPLE_SECONDS, SAMPLES_MAX
from redislab.worlds.address_plans import using_plan

_POLL_SECONDS_MAX = 0.001  # from the start of a healthy lab's first poll to its frame

# The views of the table that repeat a scenario, by kind, and those that repeat a script, by name.
VIEWS = {
    kind: (each.module, each.class_name)
    for kind, each in FIRST_OF_KIND.items()
    if each.resumes == "scenario"
}
SCRIPTED_VIEWS = {
    each.name or each.kind: (each.module, each.class_name)
    for each in VIEW_TYPES
    if each.resumes == "script"
}


def resume_recording(recording: Recording | str | bytes, time: float | None = None) -> View:
    """Return a live view positioned at a moment of a recording.

    The view starts with the recording's frames up to that moment. The view of an experiment repeats
    all of its runs instead (`core/experiment_view.py`).

    Args:
        recording: A recording of a run in `sim`, or its JSON.
        time: The moment, in seconds of the lab's clock, as in the frames. None means the end.

    Raises:
        ValueError: The recording cannot be resumed. The message says why.
    """
    if not isinstance(recording, Recording):
        recording = Recording.from_json(recording)
    scenario = recording.meta.get("scenario")
    if not scenario:
        message = tr_noop("this recording has no scenario to replay: {title}")
        raise translated_refusal(ValueError, message, title=recording.title)
    view = resume_scenario(recording.kind, str(scenario), time, recording)
    view.restore_controls(recording.meta)
    return view


def resume_link(text: str) -> View:
    """Return a live view at the moment that a link names (`core/links.py`).

    Raises:
        LinkError: The link is damaged or exceeds a limit, or its run does not fit its lab.
    """
    link = Link.parse(text)
    try:
        view = resume_scenario(link.kind, json.dumps(link.run), link.time, _before_fork(link))
        view.restore_controls({"controls": link.controls, **link.look()})
        view.recorder.set_meta(drawing=dict(link.drawing))
    except Exception as error:  # most arguments are checked only by the methods that take them
        reason = explain(error) or tr("A setting or an action does not fit its lab.")
        raise LinkError(tr("The run can't be replayed. {reason}", reason=reason)) from error
    return view


def resume_scenario(
    kind: str, scenario: str, time: float | None = None, recording: Recording | None = None
) -> View:
    """Return a live view from a recording's kind and scenario.

    Args:
        kind: The kind of the recording.
        scenario: The recording's `meta["scenario"]`.
        time: See `resume_recording`.
        recording: The recording whose frames the view starts with. Without it, the view samples its
            own frames during the replay, which is slower.

    Raises:
        ValueError: This kind has no live view, or the scenario is invalid.
    """
    if kind in SCRIPTED_VIEWS:
        script_data = script.read(scenario)
        variant = str(script_data.get("view", kind))
        if variant not in SCRIPTED_VIEWS:
            message = tr_noop("a recording of the view {view!r} cannot be resumed")
            raise translated_refusal(ValueError, message, view=variant)
        # A step at the very moment belongs to it, even if a frame or a link rounded its time down.
        until = math.inf if time is None else time + ROUNDING_SECONDS
        with using_plan(script.ADDRESSES_BY_VERSION[script_data["version"]]):
            played: View = view_class(*SCRIPTED_VIEWS[variant]).from_script(script_data, until)
        return played
    if kind not in VIEWS:
        message = tr_noop("a recording of the kind {kind!r} cannot be resumed")
        raise translated_refusal(ValueError, message, kind=kind)
    run = Scenario.from_json(scenario)
    module, name = lab_views.VIEWS["StackLab"]["stack"] if run.lab == "stack" else VIEWS[kind]
    lab = run.start("sim")
    try:
        view: View = view_class(module, name).from_replay(lab, run, time, recording)
    except BaseException:
        lab.close()
        raise
    return view


def _before_fork(link: Link) -> Recording | None:
    """Record the part of a link's run that has no polls, because a reader forked the run after it.

    That takes a lab of its own, since added polls would change the run that follows.
    """
    if link.kind not in VIEWS:
        return None
    run = Scenario.from_json(json.dumps(link.run))
    ends = min(link.time, first_poll(run) or 0.0)
    if ends - link.begins < _POLL_SECONDS_MAX:
        return None
    every = max(SAMPLE_SECONDS, (ends - link.begins) / SAMPLES_MAX)
    actions = tuple(each for each in run.actions if each.do not in POLL_ACTIONS)
    early = replace(run, actions=actions).before(ends).with_polls(link.begins, every)
    view: Any = resume_scenario(link.kind, early.to_json())
    with view.watch.lab:
        recording: Recording = view.recording
    return replace(recording, frames=tuple(each for each in recording.frames if each.time < ends))
