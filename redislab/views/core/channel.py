"""The message channel between a lab's widget and its JavaScript: frames go out, commands come in.

A view holds its own state and knows nothing about what draws it. A channel carries everything as
plain data that `json.dumps` accepts. The notebook's channel is in `widget.py`; a page's worker
creates its own:

```python
view = lab.view()
channel = Channel(view, post=lambda message: send_to_page(json.dumps(message)))
send_to_page(json.dumps(channel.opening()))
channel.take(json.loads(text_from_page))
```

`opening()` returns {"type": "open", "recording": ..., "controls": ...}, the full state so far. The
recording has the format of `Recording.to_plain`, the controls that of `View.describe_controls`.

Outgoing messages:

| type | fields | sent when |
| --- | --- | --- |
| "grow" | "frames", "kept", "events", "meta", "lists" | the run has advanced |
| "all" | "recording" | the run was replaced, or a front end sent "hello" |
| "clock" | "turn" | time starts, steps or stops: the next step number to request, or null |
| "controls" | "controls" | a front end sent "hello", or other controls are featured or offered |
| "cli" | "cli" | the prompt's transcript, nodes or suggestions changed |
| "control" | "control", "label", "value", "options" | a control changed; has the changed fields |
| "complaint" | "label", "caption", "text" | a control failed; empty when the error is cleared |
| "tell" | "text" | there is a message to show under the drawing |
| "scenario" | "scenario", "code" | the reader exports the run so far |
| "link" | "fragment" or "problem" | the reader copies a link (`links.py`) |

Incoming commands:

| type | fields | meaning |
| --- | --- | --- |
| "hello" | | a front end has opened; it is sent "all", "controls" and "clock" |
| "press" | "control" | the reader pressed the button with this name |
| "set" | "control", "value" | the reader set a field |
| "act" | "target", "action" | the reader chose "repair", or an item of a node's or link's menu |
| "cli" | "node", "line" | the reader entered a command at the prompt |
| "play", "hold" | | start or stop the simulation; answered with "clock" |
| "step" | "turn" | advance by a tenth of a second, if "clock" said that time is running |
| "pick" | "target" | the reader clicked a node or a link, which selects it in the controls |
| "fork" | "time" | continue from this moment, in a new lab with the same history |
| "load" | "text" | show a scenario instead |
| "scenario" | | send the run so far |
| "link" | "time" | send a link to this moment; null means the present |

Some drawings send further commands that only their view understands. `redislab-view.js` implements
all of this. Its `render({model, el})` needs a model with `get("recording")`
(the recording of `opening`, as JSON text), `get("modules")` ({} where files are served),
`get("live")` (true), `send(command)`, and `on` and `off` for "msg:custom" with a message listener.

A "grow" message is a delta. A frame's "state" has only what differs from the previous frame, unless
"whole" is set. "events" is {"keep": the number of earlier events that are still valid, "add":
[...]}, and "meta" has the changed entries. A long list in the metadata that changed only near its
end is in "lists" instead, in the same form as "events". If the recorder has made room, "kept" has
the times of the frames that are left, so that the front end has the same past as Python. `grow` in
`redislab-view.js` applies the delta.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from threading import RLock
from typing import TYPE_CHECKING, Any

from redislab.views.core.recording import Frame, Json, event_to_plain, frame_to_plain

if TYPE_CHECKING:
    from redislab.views.core.display import View
    from redislab.worlds.base import Event

type Message = dict[str, Json]

LIST_PREFIX_MIN = 20  # a list with fewer unchanged items is sent whole


class Channel:
    """The view's end of the connection to a front end.

    Args:
        view: The view to show.
        post: Called with each outgoing message, as plain data.
        controls: Whether to send changes of controls.
    """

    def __init__(
        self, view: View, post: Callable[[Message], object], *, controls: bool = True
    ) -> None:
        self._view = view
        self._post = post
        self._lock = RLock()  # in real time, a thread samples frames
        self._panel = view.panel if controls else None
        # The state that the front end already has.
        self._state: Mapping[str, Json] | None = None
        self._events: tuple[Event, ...] = ()
        self._meta: Mapping[str, Json] = {}
        self._thinnings = 0
        view.channels.append(self)
        if self._panel is not None:
            self._panel.listen(post)

    def close(self) -> None:
        """Stop sending messages."""
        self._view.channels.remove(self)
        if self._panel is not None:
            self._panel.forget(self._post)

    def opening(self) -> Message:
        """Return the initial message, with the full state so far."""
        with self._lock:
            message: Message = {"type": "open", "recording": self._serialize_recording()}
            if self._panel is not None:
                message["controls"] = self._view.describe_controls()
            return message

    def take(self, command: Mapping[str, Any]) -> None:
        """Handle a command from the front end.

        Failed actions are reported to the front end. An invalid command raises ValueError.
        """
        if command.get("type") == "hello":
            self.replace()
            self.send_controls()
            greeting = self._view.greeting()
            if greeting is not None:
                self.send(greeting)
        else:
            self._view.take(command)

    def send(self, message: Message) -> None:
        """Send a message unchanged."""
        self._post(message)

    def send_controls(self) -> None:
        """Send all controls with their current values."""
        if self._panel is not None:
            self._post({"type": "controls", "controls": self._view.describe_controls()})

    def replace(self) -> None:
        """Send the whole recording, because it was replaced or a front end has just opened."""
        with self._lock:
            self._post({"type": "all", "recording": self._serialize_recording()})

    def grow(self, *frames: Frame) -> None:
        """Send new frames, and any changes to the recording's events and metadata."""
        with self._lock:
            recorder = self._view.recorder
            message: Message = {
                "type": "grow",
                "frames": [self._frame_delta(each) for each in frames],
            }
            if recorder.thinnings != self._thinnings:
                self._thinnings, message["kept"] = recorder.thinnings, [*recorder.times]
            events, meta = recorder.events, recorder.meta
            if events != self._events:
                keep = _common_prefix_length(self._events, events)
                message["events"] = {
                    "keep": keep,
                    "add": [event_to_plain(each) for each in events[keep:]],
                }
            changed = _changed(self._meta, meta)
            if lists := _list_deltas(self._meta, changed):
                message["lists"] = lists
                changed = {name: each for name, each in changed.items() if name not in lists}
            if changed:
                message["meta"] = changed
            self._events, self._meta = events, meta
            self._post(message)

    def _serialize_recording(self) -> Message:
        self._thinnings = self._view.recorder.thinnings
        recording = self._view.recording
        self._state = recording.frames[-1].state if recording.frames else None
        self._events, self._meta = recording.events, recording.meta
        return recording.to_plain()

    def _frame_delta(self, frame: Frame) -> Json:
        before, self._state = self._state, frame.state
        if before is None or before.keys() != frame.state.keys():
            return {**frame_to_plain(frame), "whole": True}
        return frame_to_plain(Frame(frame.time, _changed(before, frame.state)))


def _changed(before: Mapping[str, Json], now: Mapping[str, Json]) -> Message:
    """Return the entries of `now` that are new or differ from `before`."""
    return {name: each for name, each in now.items() if name not in before or before[name] != each}


def _list_deltas(before: Mapping[str, Json], changed: Mapping[str, Json]) -> Message:
    """Return {"keep", "add"} for each changed list that still begins with many of its old items."""
    deltas: Message = {}
    for name, now in changed.items():
        old = before.get(name)
        if isinstance(old, list) and isinstance(now, list):
            keep = _common_prefix_length(old, now)
            if keep >= LIST_PREFIX_MIN:
                deltas[name] = {"keep": keep, "add": now[keep:]}
    return deltas


def _common_prefix_length(before: Sequence[object], now: Sequence[object]) -> int:
    """Return the number of leading items that are equal in both sequences."""
    if now[: len(before)] == before:
        return len(before)
    pairs = enumerate(zip(before, now, strict=False))
    return next(
        (at for at, (one, other) in pairs if one is not other and one != other),
        min(len(before), len(now)),
    )
