"""`View`, the base class of the widgets that show a lab in a notebook and save their output.

A view has three forms: a live widget for readers with a kernel, HTML that replays the recording for
everyone else, and a line of text for a terminal. JupyterLab shows an error for a widget without its
kernel, even if the same output has HTML. So a notebook gets two outputs: the widget, and a saved
copy with the other forms, which the widget hides.

The HTML is generated when the cell runs, but a lab keeps running in later cells. So after each cell
that changed the recording, the copy is sent again under its display id, and the saved notebook
(saved by a reader or by the website build) holds the whole run.
"""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from html import escape
from itertools import count
from typing import TYPE_CHECKING, Any

from redislab.i18n import tr, trn
from redislab.i18n.names import unknown_name
from redislab.labs.core import registry
from redislab.views.core.controls import Control, Panel
from redislab.views.core.errors import describe
from redislab.views.core.links import link_offer
from redislab.views.core.recording import Frame, Json, Recorder, Recording
from redislab.views.core.static_html import (
    HAS_SAVED_COPY,
    WIDGET_MIME_TYPE,
    recording_html,
    saved_copy_html,
)
from redislab.worlds.any_thread import any_thread

if TYPE_CHECKING:
    from redislab.views.core.channel import Channel
    from redislab.views.core.prompt import Prompt
    from redislab.views.core.timed import Playback
    from redislab.views.core.widget import ReplayWidget

FEATURED_MAX = 4
"""The number of controls that are visible without opening "Explore"."""
CLOCK_CONTROLS = ("play time", "speed")
"""The controls that the player stands in for."""
# What a lesson says about the look of its lab, which outlasts a fork and a takeover.
_PRESENTATION_KEYS = ("opening", "log_names", "link_alert_seconds")
# A counter for unique IPython display IDs.
_display_numbers = count(1)


class View:
    """A cell output that shows a growing recording and offers controls to the reader.

    A view holds its own state, and its front ends connect through a `Channel`. Subclasses provide a
    `recorder`, and override `rows` if they have controls. A view with a redis-cli prompt sets
    `_prompt`, and one whose time can be played sets `_playback`.

    Attributes:
        cell_thread_only: Whether the reader's commands must run in the thread that runs the cells.
            A simulation is single-threaded.
        channels: The channels to all open front ends.
        featured: The names of the controls under the picture; the others are under "Explore". The
            first button is the primary one. If there are no names, all controls are visible.
        opens_rewound: Whether a notebook shows the moment of `open_at` first, not the present.
        recorder: The recorder whose frames the view shows.
    """

    opens_rewound = False
    cell_thread_only = False
    featured: tuple[str, ...] = ()
    _prompt: Prompt | None = None
    _playback: Playback | None = None

    def __init__(self, recorder: Recorder) -> None:
        self.recorder = recorder
        self.channels: list[Channel] = []
        self._panel: Panel | None = None
        self._presentation: dict[str, Json] = {}
        self._sent_state: object = None  # what decided the controls that the front ends have
        self._replay: ReplayWidget | None = None
        self._widget: Any = None
        self._display_id: str | None = None
        self._displayed_revision = -1
        self._shell: Any = None  # the IPython shell whose cell events are subscribed to
        self._cell_thread: tuple[int, asyncio.AbstractEventLoop] | None = None
        recorder.listen(self._send)

    @property
    def recording(self) -> Recording:
        """The recording so far."""
        recording = self.recorder.recording
        if "scenario" not in recording.meta:
            return recording
        # A recording that can be resumed shows the controls that its lab will have.
        featured = self._featured_names()
        row: list[Json] = [self.panel[name].to_plain() for name in featured]
        controls: Json = {"rows": [row], "featured": [*featured], **self._abilities(live=False)}
        return replace(recording, meta={**recording.meta, "controls": controls})

    @property
    def html(self) -> str:
        """The recording as an HTML fragment."""
        return recording_html(self.recording)

    def open_at(self, time: float) -> None:
        """Open the view at this time: seconds of the lab's clock, or the number of a step.

        This is also the still frame for reduced motion and print. Choose the moment of the damage,
        or its end if the question is how long it lasts, so that it needs no caption.
        """
        frames = self.recorder.recording.frames
        before = [at for at, frame in enumerate(frames) if frame.time <= time]
        self.recorder.set_meta(open=before[-1] if before else 0)
        # Without a fork, the reader would act on a present that is not in the picture.
        self.opens_rewound = bool(self._abilities(live=True).get("forks"))

    # -- controls --------------------------------------------------------------------------------

    def rows(self) -> Sequence[Sequence[Control]]:
        """Return the controls, in rows. Most views have none."""
        return ()

    @property
    def panel(self) -> Panel:
        """The controls and their current values, as plain data."""
        if self._panel is None:
            self._panel = Panel(self.rows())
        return self._panel

    def button(
        self, label: str, action: Callable[[], object], hint: str = "", *, caption: str = ""
    ) -> Control:
        """Return a button that runs an action and reports failures under the controls."""
        return Control(
            "button", label, lambda: self.run_action(label, action), hint=hint, caption=caption
        )

    def feature(self, *names: str) -> None:
        """Choose the controls under the picture, by name; the others go under "Explore".

        The first button is the primary one. The choice is stored in the recording, so it also
        applies after a reader takes the recording over.

        Raises:
            ValueError: There are more than four names, or the view has no such control.
        """
        available = self._control_names()
        for name in names:
            if name not in available:
                raise ValueError(unknown_name("control", name, available))
        if len(names) > FEATURED_MAX:
            raise ValueError(f"at most {FEATURED_MAX} controls can be featured, not {len(names)}")
        self.featured = tuple(dict.fromkeys(names))
        self._controls_changed()

    def describe_controls(self) -> dict[str, Json]:
        """Return everything that `static/shell.js` draws around a live picture, as plain data."""
        featured: list[Json] = [*self._featured_names()]
        self._sent_state = self._control_state()
        plain = {**self.panel.to_plain(), "featured": featured, **self._abilities(live=True)}
        if buttons := self._buttons_that_end_game():
            plain["ends_game"] = [*buttons]
        return plain | ({"next_step": step} if (step := self.next_step()) else {})

    def next_step(self) -> str:
        """Return the button to offer while the main one can't be pressed; otherwise ""."""
        last = self.recorder.last
        unavailable: Any = last.state.get("unavailable", ()) if last else ()
        buttons = [name for name in self._featured_names() if self.panel[name].kind == "button"]
        is_stuck = bool(buttons) and buttons[0] in unavailable
        return self._way_out([x for x in buttons if x not in unavailable]) if is_stuck else ""

    def _way_out(self, available: Sequence[str]) -> str:
        """Choose the next step, given the featured buttons that can be pressed."""
        return available[0] if available else ""

    def _control_state(self) -> object:
        """Return a value that changes whenever a frame calls for other controls or suggestions."""
        return self.next_step(), self._buttons_that_end_game()

    def _buttons_that_end_game(self) -> tuple[str, ...]:
        """While a game is running, return the buttons that throw it away, and so ask first."""
        return ()

    def restore_controls(self, meta: Mapping[str, Any]) -> None:
        """Apply the choices that a recording's metadata holds, such as those of `feature`."""
        stored = meta.get("controls", {}).get("featured", ())
        self.featured = tuple(stored) or self.featured
        self._keep_presentation(meta)
        if self._prompt:
            self._prompt.restore(meta)

    def _keep_presentation(self, meta: Mapping[str, Any]) -> None:
        self._presentation |= {key: meta[key] for key in _PRESENTATION_KEYS if key in meta}
        self.recorder.set_meta(**self._presentation)

    def _abilities(self, *, live: bool) -> dict[str, Json]:
        """Return what a reader can do besides using the controls, in a live view or a recording."""
        return {"cli": self._prompt.to_plain(live=live)} if self._prompt else {}

    def _control_names(self) -> list[str]:
        names = (control.name for row in self.panel.rows for control in row)
        return [name for name in names if name not in CLOCK_CONTROLS]

    def _featured_names(self) -> list[str]:
        """Return the featured controls that this view has, or else all of a short single row."""
        names = self._control_names()
        fits_in_row = len(self.panel.rows) == 1 and len(names) <= FEATURED_MAX
        return [name for name in self.featured if name in names] or (names if fits_in_row else [])

    def _controls_changed(self) -> None:
        """Update the open front ends now, and the saved output after the cell."""
        self._displayed_revision = -1
        for channel in list(self.channels):
            channel.send_controls()

    @any_thread()
    def run_action(self, label: str, action: Callable[[], object], *, clears: bool = True) -> bool:
        """Run a control's action, and show any error to the reader instead of raising it.

        Args:
            label: The control's label.
            action: The function to call.
            clears: Whether to clear the previous error first.

        Returns:
            Whether the action succeeded.
        """
        if clears:
            self.panel.set_error()  # first, because an action that succeeds may leave a remark
        try:
            self.before_action()
            action()
        except Exception as error:
            self.panel.set_error(label, describe(error))
            return False
        return True

    def before_action(self) -> None:
        """Prepare for a control's action, or raise a refusal if no control can work now."""

    def take(self, command: Mapping[str, Any]) -> None:
        """Handle a command from a front end; `channel.py` lists the commands."""

        @any_thread()
        def handle() -> None:
            self._handle_command(dict(command))

        self.dispatch_call(handle)

    def _handle_command(self, command: dict[str, Any]) -> None:
        kind = command.get("type")
        if kind in {"press", "set"}:
            self.panel.handle_command(command)
        elif kind == "link":
            self.send({"type": "link", **link_offer(self.recording, command.get("time"))})
        elif kind == "cli" and self._prompt:
            node, line = str(command.get("node")), str(command.get("line"))
            self.run_action("redis-cli", lambda: self._enter(node, line))
        elif kind in {"play", "hold"} and self._playback:
            self._playback.switch(on=kind == "play")
        else:
            self.receive(command)

    # -- the prompt and the clock, in views that have them ---------------------------------------

    def suggest(self, *commands: tuple[object, str]) -> None:
        """Offer commands under the prompt, as (node, command line). A click fills the prompt.

        Raises:
            ValueError: The view has no prompt, or the lab has no such node.
        """
        if not self._prompt:
            raise ValueError("this view has no prompt")
        self._prompt.suggest(commands)
        self._controls_changed()

    def _enter(self, node: str, line: str) -> None:
        """Send a line from the prompt to a node."""
        if self._prompt:
            self._prompt.enter(node, line)

    def time_controls(self) -> list[Control]:
        """Return the play and speed controls, or none if time cannot be played."""
        return self._playback.controls() if self._playback else []

    def play(self, speed: float | None = None) -> None:
        """Start playback, which advances time while the view is open.

        Args:
            speed: Lab seconds per real second, one of `SPEEDS`; None keeps the current speed.

        Raises:
            ValueError: The speed is not in `SPEEDS`.
            RuntimeError: The view has no clock, or its lab is closed or runs in real time.
        """
        if not self._playback:
            raise RuntimeError("this view has no clock")
        self._playback.play(speed)

    def hold(self) -> None:
        """Pause playback."""
        if self._playback:
            self._playback.hold()

    def take_step(self, turn: object) -> None:
        """Run the playback step that a front end has requested."""
        if self._playback:
            self._playback.take_step(turn)

    # -- in a notebook ---------------------------------------------------------------------------

    @property
    def widget(self) -> Any:
        """The live ipywidgets widget, created on first use."""
        if self._widget is None:
            import ipywidgets

            from redislab.views.core.widget import ReplayWidget

            with suppress(RuntimeError):  # no loop runs outside notebooks
                self._cell_thread = threading.get_ident(), asyncio.get_running_loop()
            self._replay = ReplayWidget(self)
            self._widget = ipywidgets.VBox([self._replay])
        return self._widget

    def controls(self) -> list[Any]:
        """Return the controls as ipywidgets, for a layout of your own: the rows and the error line.

        `widget` does not need them, because it draws its own controls.
        """
        if not self.panel.rows:
            return []
        from redislab.views.core.widget import panel_widgets

        def take_if_confirmed(command: dict[str, Any]) -> None:
            name = command["control"]
            question = (name, tr("This ends your current game. Press again to confirm."))
            if name in self._buttons_that_end_game() and self.panel.last_error != question:
                self.panel.set_error(*question)
            else:
                self.take(command)

        return panel_widgets(self.panel, take_if_confirmed)

    def dispatch_call(self, call: Callable[[], object]) -> None:
        """Run a call in the current thread, or in the cell thread if the view requires that."""
        if self.cell_thread_only:
            self.call_in_cell_thread(call)
        else:
            call()

    def call_in_cell_thread(self, call: Callable[[], object]) -> None:
        """Run a call in the thread that runs the cells, between two cells.

        JupyterLab delivers widget messages in a separate thread (a subshell), so that they are
        handled even while a cell runs.
        """
        if self._cell_thread is None or self._cell_thread[0] == threading.get_ident():
            call()
        else:
            self._cell_thread[1].call_soon_threadsafe(call)

    def receive(self, message: dict[str, Any]) -> None:
        """Handle a time step, or in subclasses a message of their own drawing.

        Raises:
            ValueError: The view expects no such message.
        """
        if message.get("type") != "step" or not self._playback:
            raise ValueError(f"unexpected message: {message!r}")
        self.take_step(message.get("turn"))

    def greeting(self) -> dict[str, Any] | None:
        """Return an extra message for a newly opened front end: the state of the clock."""
        return self._playback.message() if self._playback else None

    def send(self, message: dict[str, Any]) -> None:
        """Send a message to all open front ends."""
        for channel in list(self.channels):
            channel.send(message)

    def show_message(self, text: str) -> None:
        """Show a message, such as an error, under the drawing; "" clears it."""
        self.send({"type": "tell", "text": text})

    def show(self, recorder: Recorder) -> None:
        """Switch the view to another recorder."""
        previous, self.recorder = self.recorder, recorder
        previous.forget(self._send)
        self._keep_presentation(previous.recording.meta)
        recorder.listen(self._send)
        self._displayed_revision = -1
        for channel in list(self.channels):
            channel.replace()
        self._send_controls_if_changed()

    def text(self) -> str:
        """Return a one-line summary for a terminal."""
        recording = self.recording
        return trn(
            "{title}: {count} frame; a notebook shows it as a picture",
            "{title}: {count} frames over {seconds:g} s; a notebook shows it as a picture",
            len(recording.frames),
            title=recording.title,
            seconds=round(recording.seconds, 3),
        )

    def __repr__(self) -> str:
        return f"<{type(self).__name__}: {self.text()}>"

    def bundle(self) -> dict[str, Any]:
        """Return every representation of the view, keyed by MIME type.

        If the widget packages are missing or fail, there is no live widget, and the HTML says why.
        """
        data: dict[str, Any] = {"text/plain": self.text(), "text/html": self.html}
        try:
            model_id = self.widget.model_id
        except Exception as error:  # the host chooses the versions, and the replay needs none
            data["text/html"] += _not_live_html(error)
            return data
        live = {"version_major": 2, "version_minor": 0, "model_id": model_id}
        return {WIDGET_MIME_TYPE: live, **data}

    def publish(self) -> None:
        """Update the displayed output if the recording has changed."""
        if self._display_id is None or self.recorder.revision == self._displayed_revision:
            return
        from IPython.core.getipython import get_ipython
        from IPython.display import display

        if not _can_update(get_ipython()):
            return
        if self._replay is not None:
            self._replay.save_recording()
        self._displayed_revision = self.recorder.revision
        _, copy = self._outputs()
        display(copy, raw=True, display_id=self._display_id, update=True)  # type: ignore[no-untyped-call]

    def _outputs(self) -> tuple[dict[str, Any] | None, dict[str, Any]]:
        """Split the bundle into the widget's output, if there is a widget, and the saved copy."""
        copy = self.bundle()
        widget = copy.pop(WIDGET_MIME_TYPE, None)
        if widget is None or self._replay is None:
            return None, copy
        copy["text/html"] = saved_copy_html(copy["text/html"], self._replay.comm_id)
        return {WIDGET_MIME_TYPE: widget, "text/plain": ""}, copy

    def _send(self, frame: Frame) -> None:
        """Forward a new frame to all open front ends."""
        for channel in list(self.channels):
            channel.grow(frame)
        if self._prompt:
            self._prompt.note_frame()
        self._send_controls_if_changed()

    def _send_controls_if_changed(self) -> None:
        if self.channels and (state := self._control_state()) != self._sent_state:
            self._sent_state = state
            self._controls_changed()

    def _ipython_display_(self) -> None:
        from IPython.core.getipython import get_ipython
        from IPython.display import display

        if self._display_id is None:
            self._display_id = f"redislab-view-{next(_display_numbers)}"
            self._shell = get_ipython()
            if self._shell is not None:
                self._shell.events.register("post_run_cell", self._after_cell)
                registry.register(self)  # running the cell again closes this view
        self._displayed_revision = self.recorder.revision
        widget, copy = self._outputs()
        if widget is not None and _can_update(get_ipython()):
            display(widget, raw=True, metadata={HAS_SAVED_COPY: True})  # type: ignore[no-untyped-call]
        display(copy, raw=True, display_id=self._display_id)  # type: ignore[no-untyped-call]

    def close(self) -> None:
        """Stop updating the output after each cell; the recording stays displayed."""
        shell, self._shell = self._shell, None
        if shell is not None:
            shell.events.unregister("post_run_cell", self._after_cell)

    def refresh(self) -> None:
        """Record what a cell has changed, before the view is sent again."""

    @any_thread()
    def _after_cell(self, _result: object = None) -> None:
        """Refresh the view and its displayed output after a notebook cell has run."""
        self.refresh()
        self.publish()


def _not_live_html(error: Exception) -> str:
    """Return the note under a replay whose widget could not be created."""
    if not isinstance(error, ModuleNotFoundError):
        reason = tr(
            "This is a replay without buttons, because this notebook's widgets failed: {error}",
            error=f"<code>{escape(f'{type(error).__name__}: {error}')}</code>",
        )
        return f"<p>{reason}</p>"
    advice = tr(
        "This is a replay without buttons: Python finds no {package}. To get the live view, run"
        " {command} in a cell and restart the kernel.",
        package=f"<code>{escape(error.name or str(error))}</code>",
        command="<code>%pip install anywidget ipywidgets</code>",
    )
    return f"<p>{advice}</p>"


def _can_update(shell: Any) -> bool:
    """Return whether a shell can update displayed output; a terminal would print it again."""
    from IPython.core.displaypub import DisplayPublisher

    return shell is None or type(shell.display_pub).publish is not DisplayPublisher.publish
