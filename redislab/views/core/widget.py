"""The notebook front end of a lab view: an anywidget, and its controls as ipywidgets on request.

The widget uses the same JavaScript that replays recordings. The widget's state holds the
recording, so a notebook saved with its widgets still replays without a kernel. With a kernel,
updates travel through a channel, and a drawing that opens late requests the full recording.
"""

from __future__ import annotations

import html
import uuid
from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, Any

import anywidget
import ipywidgets
import traitlets

from redislab.i18n import tr, tr_label
from redislab.views.core.assets import LINKER_SCRIPT, asset, modules
from redislab.views.core.channel import Channel
from redislab.views.core.controls import Control, Panel
from redislab.views.core.static_html import no_kernel_notice

if TYPE_CHECKING:
    from redislab.views.core.display import View

Command = dict[str, Any]


class ReplayWidget(anywidget.AnyWidget):
    """The widget that draws a view's recording and receives its updates."""

    _esm = asset(LINKER_SCRIPT)
    recording = traitlets.Unicode().tag(sync=True)
    modules = traitlets.Dict().tag(sync=True)
    live = traitlets.Bool(default_value=True).tag(sync=True)
    opens_rewound = traitlets.Bool().tag(sync=True)
    comm_id = traitlets.Unicode().tag(sync=True)  # anywidget doesn't pass it to the script
    no_kernel_notice = traitlets.Unicode().tag(sync=True)

    def __init__(self, view: View) -> None:
        first = view.recording
        comm_id = uuid.uuid4().hex
        super().__init__(
            model_id=comm_id,
            comm_id=comm_id,
            no_kernel_notice=no_kernel_notice(),
            recording=first.to_json(),
            modules=modules(first.kind),
            live=True,
            opens_rewound=view.opens_rewound,
        )
        self._view = view
        self._channel = Channel(view, self.send)
        self.on_msg(self._on_message)

    def save_recording(self) -> None:
        """Store the recording so far in the widget state, from which the front end redraws."""
        self.recording = self._view.recording.to_json()

    def _on_message(self, _widget: object, message: Command, _buffers: object) -> None:
        self._channel.take(message)


def panel_widgets(panel: Panel, on_command: Callable[[Command], object]) -> list[Any]:
    """Return a panel's controls as ipywidgets: one per row, plus the error line.

    Args:
        panel: The controls, whose changes the widgets mirror.
        on_command: Called with each command from the reader, like `Panel.handle_command`.
    """
    by_name = {each.name: _make_field(each, on_command) for row in panel.rows for each in row}
    error_line = ipywidgets.HTML()

    def apply_change(change: Command) -> None:
        if change["type"] == "complaint":
            error_line.value = _error_html(change["label"], change["text"])
        else:
            by_name[change["control"]].follow(change)

    apply_change({"type": "complaint", "label": panel.last_error[0], "text": panel.last_error[1]})
    panel.listen(apply_change)
    return [*(_row([by_name[each.name].widget for each in row]) for row in panel.rows), error_line]


class _Field:
    """A two-way binding between a control and its widget."""

    def __init__(
        self, control: Control, widget: Any, on_command: Callable[[Command], object]
    ) -> None:
        self._control = control
        self._on_command = on_command
        self._updating = False  # true while Python, not the reader, sets the widget
        self.widget = widget
        if control.kind == "button":
            widget.on_click(lambda _: on_command({"type": "press", "control": control.name}))
        elif control.kind != "progress":
            widget.observe(self._on_widget_change, names="value")

    def follow(self, change: Command) -> None:
        """Apply a change of the control to the widget."""
        self._updating = True
        try:
            if "label" in change:
                self.widget.description = change["label"]
            if "options" in change:
                self.widget.options = _options(self._control)
            if "value" in change:
                self.widget.value = change["value"]
        finally:
            self._updating = False

    def _on_widget_change(self, change: Any) -> None:
        if not self._updating:
            command = {"type": "set", "control": self._control.name, "value": change["new"]}
            self._on_command(command)


def _make_field(control: Control, on_command: Callable[[Command], object]) -> _Field:
    kwargs: dict[str, Any] = {"description": tr_label(control.label)}
    if control.hint:
        kwargs["tooltip"] = control.hint
    if control.kind != "button":
        kwargs["value"] = control.value
    if control.options:
        kwargs["options"] = _options(control)
    if control.width:
        kwargs["layout"] = ipywidgets.Layout(width=control.width)
    bounds = {"min": control.minimum, "max": control.maximum}
    bounds = {name: each for name, each in bounds.items() if each is not None}
    return _Field(control, _WIDGET_FACTORIES[control.kind](**kwargs, **bounds), on_command)


def _button(**kwargs: Any) -> Any:
    """Return a button as wide as its label."""
    return ipywidgets.Button(**{"layout": ipywidgets.Layout(width="auto"), **kwargs})


def _slider(**kwargs: Any) -> Any:
    """Return a slider that reports its value only on release."""
    return ipywidgets.SelectionSlider(
        continuous_update=False, style={"description_width": "initial"}, **kwargs
    )


def _toggle_buttons(**kwargs: Any) -> Any:
    return ipywidgets.ToggleButtons(
        style={"button_width": "auto"}, layout=ipywidgets.Layout(margin="0 12px 4px 0"), **kwargs
    )


def _checkbox(**kwargs: Any) -> Any:
    return ipywidgets.Checkbox(indent=False, **kwargs)


_WIDGET_FACTORIES: dict[str, Callable[..., Any]] = {
    "button": _button,
    "choice": ipywidgets.Dropdown,
    "slider": _slider,
    "toggle": _toggle_buttons,
    "check": _checkbox,
    "text": ipywidgets.Text,
    "number": ipywidgets.BoundedIntText,
    "progress": ipywidgets.FloatProgress,
}


def _options(control: Control) -> list[Any]:
    """Return the options for ipywidgets, as bare values if each is its own label."""
    options = control.shown_options
    return control.values if all(label == str(value) for label, value in options) else options


def _row(items: Sequence[Any]) -> Any:
    """Return a row of widgets that wraps when there is no room."""
    return ipywidgets.Box(items, layout=ipywidgets.Layout(display="flex", flex_flow="row wrap"))


def _error_html(label: str, message: str) -> str:
    """Return an error as HTML that a screen reader announces."""
    if not message:
        return ""
    source = f"<b>{html.escape(tr_label(label))}</b>"
    line = tr("{label}: {text}", label=source, text=html.escape(message))
    return f'<span role="alert">{line}</span>'
