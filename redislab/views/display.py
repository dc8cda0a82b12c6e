"""How a view gets into a notebook, and how what it shows there stays true to the end.

A view is displayed as one bundle: the live widget for whoever has a kernel, HTML that replays the
recording for everyone else, a line of text for a terminal.  The HTML is made when the cell runs,
but a lab goes on in later cells; so after each cell whose run changed the recording the bundle is
sent again under its display id, and the notebook that is saved (by a reader, or by the run that
makes the website) holds the whole run.
"""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from html import escape
from itertools import count
from typing import TYPE_CHECKING, Any

from redislab.labs import registry
from redislab.views.controls import Control, Panel
from redislab.views.errors import describe
from redislab.views.recording import Frame, Recorder, Recording
from redislab.views.static import recording_html

if TYPE_CHECKING:
    from redislab.views.channel import Channel
    from redislab.views.widget import ReplayWidget

_display_numbers = count(1)
_NO_BUTTONS = (
    "<p>This is a replay without buttons: Python finds no <code>{missing}</code>. To get the"
    " live view, run <code>%pip install anywidget ipywidgets</code> in a cell and restart the"
    " kernel.</p>"
)


class View:
    """Something a cell shows: a recording that may still grow, and controls for its reader.

    It keeps its state itself. What shows it is at the other end of a `Channel`. Subclasses give a
    `recorder`, and `rows` where a reader may do something.

    Attributes:
        in_cells_only: whether what a reader asks for is done in the thread of the cells. A
            simulation has no use for two threads.
        channels: to everyone who looks.
    """

    in_cells_only = False

    def __init__(self, recorder: Recorder) -> None:
        self.recorder = recorder
        self.channels: list[Channel] = []
        self._panel: Panel | None = None
        self._replay: ReplayWidget | None = None
        self._widget: Any = None
        self._display_id: str | None = None
        self._displayed_revision = -1
        self._shell: Any = None  # the IPython whose cells are followed
        self._home: tuple[int, asyncio.AbstractEventLoop] | None = None
        recorder.listen(self._send)

    @property
    def recording(self) -> Recording:
        """What the view has recorded so far."""
        return self.recorder.recording

    @property
    def html(self) -> str:
        """The recording as an HTML fragment."""
        return recording_html(self.recording)

    # -- what a reader can do --------------------------------------------------------------------

    def rows(self) -> Sequence[Sequence[Control]]:
        """The controls, in rows. Most drawings need none."""
        return ()

    @property
    def panel(self) -> Panel:
        """The controls as plain data, with what they are set to."""
        if self._panel is None:
            self._panel = Panel(self.rows())
        return self._panel

    def button(self, label: str, action: Callable[[], object], hint: str = "") -> Control:
        """A button that does something, and says under the rows what went wrong."""
        return Control("button", label, lambda: self.act(label, action), hint=hint)

    def act(self, label: str, action: Callable[[], object], *, clears: bool = True) -> bool:
        """Do what a control says; what goes wrong is the lesson, so say it and go on.

        Args:
            label: of the control.
            action: what to do.
            clears: whether what was said before is no longer of interest.

        Returns:
            Whether it went well.
        """
        if clears:
            self.panel.complain()  # first, because an action that succeeds may leave a remark
        try:
            self.before_action()
            action()
        except Exception as error:
            self.panel.complain(label, describe(error))
            return False
        return True

    def before_action(self) -> None:
        """Prepare for a control's action, or raise a refusal if no control can work now."""

    def take(self, command: Mapping[str, Any]) -> None:
        """Do what somebody who looks asks for; `channel.py` lists the commands."""
        self.hand_over(lambda: self._obey(dict(command)))

    def _obey(self, command: dict[str, Any]) -> None:
        if command.get("type") in {"press", "set"}:
            self.panel.obey(command)
        else:
            self.receive(command)

    # -- in a notebook ---------------------------------------------------------------------------

    @property
    def widget(self) -> Any:
        """The live widget (an ipywidgets widget), made when first asked for."""
        if self._widget is None:
            import ipywidgets

            from redislab.views.widget import ReplayWidget

            with suppress(RuntimeError):  # no loop runs outside notebooks
                self._home = threading.get_ident(), asyncio.get_running_loop()
            self._replay = ReplayWidget(self)
            self._widget = ipywidgets.VBox([*self.controls(), self._replay])
        return self._widget

    def controls(self) -> list[Any]:
        """The controls as ipywidgets: each row, and the line that says what went wrong."""
        if not self.panel.rows:
            return []
        from redislab.views.widget import fields

        return fields(self.panel, self.take)

    def hand_over(self, call: Callable[[], object]) -> None:
        """Do what a reader asks for, in the thread in which that came, or in that of the cells."""
        if self.in_cells_only:
            self.hand_home(call)
        else:
            call()

    def hand_home(self, call: Callable[[], object]) -> None:
        """Do it in the thread of the cells, between two of them.

        JupyterLab hands the messages of widgets to a thread of their own (a subshell), so that they
        are heard while a cell runs.
        """
        if self._home is None or self._home[0] == threading.get_ident():
            call()
        else:
            self._home[1].call_soon_threadsafe(call)

    def receive(self, message: dict[str, Any]) -> None:
        """Take a message of the drawing.

        Raises ValueError: most views have nothing to be told.
        """
        raise ValueError(f"a message that nobody expects: {message!r}")

    def greeting(self) -> dict[str, Any] | None:
        """What a drawing that opens is told beside the recording; most views have nothing."""
        return None

    def send(self, message: dict[str, Any]) -> None:
        """Send a message to the drawings of everyone who looks."""
        for channel in list(self.channels):
            channel.send(message)

    def tell(self, text: str) -> None:
        """Say something under the drawing of everyone who looks (an error; "" takes it away)."""
        self.send({"type": "tell", "text": text})

    def show(self, recorder: Recorder) -> None:
        """Show another recording from now on, which may grow as well."""
        self.recorder.forget(self._send)
        self.recorder = recorder
        recorder.listen(self._send)
        self._displayed_revision = -1
        for channel in list(self.channels):
            channel.replace()

    def text(self) -> str:
        """One line for a terminal."""
        recording = self.recording
        frames = "1 frame"
        if len(recording.frames) != 1:
            frames = f"{len(recording.frames)} frames over {round(recording.seconds, 3):g} s"
        return f"{recording.title}: {frames}; a notebook shows it as a picture"

    def __repr__(self) -> str:
        return f"<{type(self).__name__}: {self.text()}>"

    def bundle(self) -> dict[str, Any]:
        """Every form of the view by MIME type.

        Without the packages for widgets there is no live one, and the HTML says how to get it.
        """
        data: dict[str, Any] = {"text/plain": self.text(), "text/html": self.html}
        try:
            live = self.widget._repr_mimebundle_()
        except ImportError as missing:
            data["text/html"] += _NO_BUTTONS.format(missing=escape(missing.name or str(missing)))
            return data
        return {**live, **data}

    def publish(self) -> None:
        """Send what is displayed again if the recording has changed since."""
        if self._display_id is None or self.recorder.revision == self._displayed_revision:
            return
        from IPython.core.getipython import get_ipython
        from IPython.display import display

        if not _can_update(get_ipython()):
            return
        if self._replay is not None:
            self._replay.keep()
        self._displayed_revision = self.recorder.revision
        display(self.bundle(), raw=True, display_id=self._display_id, update=True)  # type: ignore[no-untyped-call]

    def _send(self, frame: Frame) -> None:
        """Pass a new frame on to everyone who looks."""
        for channel in list(self.channels):
            channel.grow(frame)

    def _ipython_display_(self) -> None:
        from IPython.core.getipython import get_ipython
        from IPython.display import display

        if self._display_id is None:
            self._display_id = f"redislab-view-{next(_display_numbers)}"
            self._shell = get_ipython()
            if self._shell is not None:
                self._shell.events.register("post_run_cell", self._after_cell)
                registry.register(self)  # another run of this cell closes this one
        self._displayed_revision = self.recorder.revision
        display(self.bundle(), raw=True, display_id=self._display_id)  # type: ignore[no-untyped-call]

    def close(self) -> None:
        """Follow the notebook's cells no more; what was recorded stays on show."""
        shell, self._shell = self._shell, None
        if shell is not None:
            shell.events.unregister("post_run_cell", self._after_cell)

    def refresh(self) -> None:
        """Record what a cell has changed, before the view is sent again."""

    def _after_cell(self, _result: object = None) -> None:
        self.refresh()
        self.publish()


def _can_update(shell: Any) -> bool:
    """Whether what a shell displays can be changed later; a terminal would print it again."""
    from IPython.core.displaypub import DisplayPublisher

    return shell is None or type(shell.display_pub).publish is not DisplayPublisher.publish
