"""The notebook front end of a view: ipywidgets for its controls, anywidget for its drawing.

The drawing uses the same JavaScript that replays recordings. The widget's state holds the
recording, so a notebook saved with its widgets still replays without a kernel. With a kernel,
updates travel through a channel, and a drawing that opens late requests the full recording.
"""

from __future__ import annotations

import html
from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, Any

import anywidget
import ipywidgets
import traitlets

from redislab.views.assets import CORE, STYLE, asset, modules
from redislab.views.channel import Channel
from redislab.views.controls import Control, Panel

if TYPE_CHECKING:
    from redislab.views.display import View

Command = dict[str, Any]


class ReplayWidget(anywidget.AnyWidget):
    """The widget that draws a view's recording and receives its updates."""

    _esm = asset(CORE)
    _css = asset(STYLE)
    recording = traitlets.Unicode().tag(sync=True)
    modules = traitlets.Dict().tag(sync=True)
    live = traitlets.Bool(default_value=True).tag(sync=True)

    def __init__(self, view: View) -> None:
        first = view.recording
        super().__init__(recording=first.to_json(), modules=modules(first.kind), live=True)
        self._view = view
        self._channel = Channel(view, self.send, controls=False)
        self.on_msg(self._on_message)

    def keep(self) -> None:
        """Store the recording so far in the widget state that a notebook saves."""
        self.recording = self._view.recording.to_json()

    def _on_message(self, _widget: object, message: Command, _buffers: object) -> None:
        self._channel.take(message)


def fields(panel: Panel, take: Callable[[Command], object]) -> list[Any]:
    """Return a panel's controls as ipywidgets: one per row, plus the error line.

    Args:
        panel: The controls, whose changes the widgets mirror.
        take: Called with each command from the reader, like `Panel.handle_command`.
    """
    made = {each.name: _field(each, take) for row in panel.rows for each in row}
    said = ipywidgets.HTML()

    def follow(change: Command) -> None:
        if change["type"] == "complaint":
            said.value = _complaint(change["label"], change["text"])
        else:
            made[change["control"]].follow(change)

    follow({"type": "complaint", "label": panel.complaint[0], "text": panel.complaint[1]})
    panel.listen(follow)
    return [*(_row([made[each.name].widget for each in row]) for row in panel.rows), said]


class _Field:
    """A two-way binding between a control and its widget."""

    def __init__(self, control: Control, widget: Any, take: Callable[[Command], object]) -> None:
        self._control = control
        self._take = take
        self._follows = False  # true while Python, not the reader, sets the widget
        self.widget = widget
        if control.kind == "button":
            widget.on_click(lambda _: take({"type": "press", "control": control.name}))
        elif control.kind != "progress":
            widget.observe(self._set, names="value")

    def follow(self, change: Command) -> None:
        """Apply a change of the control to the widget."""
        self._follows = True
        try:
            if "label" in change:
                self.widget.description = change["label"]
            if "options" in change:
                self.widget.options = _options(self._control)
            if "value" in change:
                self.widget.value = change["value"]
        finally:
            self._follows = False

    def _set(self, change: Any) -> None:
        if not self._follows:
            told = {"type": "set", "control": self._control.name, "value": change["new"]}
            self._take(told)


def _field(control: Control, take: Callable[[Command], object]) -> _Field:
    given: dict[str, Any] = {"description": control.label}
    if control.hint:
        given["tooltip"] = control.hint
    if control.kind != "button":
        given["value"] = control.value
    if control.options:
        given["options"] = _options(control)
    if control.width:
        given["layout"] = ipywidgets.Layout(width=control.width)
    bounds = {"min": control.least, "max": control.most}
    bounds = {name: each for name, each in bounds.items() if each is not None}
    return _Field(control, _MAKERS[control.kind](**given, **bounds), take)


def _button(**given: Any) -> Any:
    """Return a button as wide as its label."""
    return ipywidgets.Button(**{"layout": ipywidgets.Layout(width="auto"), **given})


def _slider(**given: Any) -> Any:
    """Return a slider that reports its value only on release."""
    return ipywidgets.SelectionSlider(
        continuous_update=False, style={"description_width": "initial"}, **given
    )


def _toggle(**given: Any) -> Any:
    # Any narrower, and a notebook clips a letter or runs two names together.
    return ipywidgets.ToggleButtons(
        style={"button_width": "3.4em"}, layout=ipywidgets.Layout(margin="0 12px 4px 0"), **given
    )


def _check(**given: Any) -> Any:
    return ipywidgets.Checkbox(indent=False, **given)


_MAKERS: dict[str, Callable[..., Any]] = {
    "button": _button,
    "choice": ipywidgets.Dropdown,
    "slider": _slider,
    "toggle": _toggle,
    "check": _check,
    "text": ipywidgets.Text,
    "number": ipywidgets.BoundedIntText,
    "progress": ipywidgets.FloatProgress,
}


def _options(control: Control) -> list[Any]:
    """Return the options for ipywidgets, as bare values if each is its own label."""
    if all(label == str(value) for label, value in control.options):
        return control.values
    return list(control.options)


def _row(items: Sequence[Any]) -> Any:
    """Return a row of widgets that wraps when there is no room."""
    return ipywidgets.Box(items, layout=ipywidgets.Layout(display="flex", flex_flow="row wrap"))


def _complaint(label: str, said: str) -> str:
    """Return an error as HTML that a screen reader announces."""
    if not said:
        return ""
    return f'<span role="alert"><b>{html.escape(label)}</b>: {html.escape(said)}</span>'
