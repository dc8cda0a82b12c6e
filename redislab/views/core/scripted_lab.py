"""Base classes for lab views whose menus and prompt are recorded in a script (`script.py`)."""

from __future__ import annotations

from typing import ClassVar

from redislab.i18n import tr
from redislab.labs.scenarios.cli_sessions import CliEntry
from redislab.views.core.lab_view import LabView, LabWatch
from redislab.views.core.prompt import send_command
from redislab.views.core.recording import Json
from redislab.views.core.script import Script, scripted


class ScriptedLabWatch(LabWatch):
    """A watch that records faults and typed commands as steps of its script.

    Attributes:
        script: The log of the steps performed so far.
    """

    script: Script

    kill = scripted(LabWatch.kill)
    restart = scripted(LabWatch.restart)
    pause = scripted(LabWatch.pause)
    resume = scripted(LabWatch.resume)
    cut = scripted(LabWatch.cut)
    delay = scripted(LabWatch.delay)
    heal_link = scripted(LabWatch.heal_link)

    @scripted
    def cli(self, node: str, line: str) -> CliEntry:
        """Type a command at a node's redis-cli prompt, and return it with its reply, if any yet."""
        self.sample()
        entry = send_command(self.lab, str(node), line)
        self._after_command(entry)
        self.sample()
        return entry

    def _after_command(self, entry: CliEntry) -> None:
        """Take note of a typed command, before the next frame is recorded."""

    def advance_to(self, moment: float) -> None:
        """Advance the lab's clock to a given time."""
        if moment > self.lab.now:
            self.advance_time(moment - self.lab.now)


class ScriptedLabView(LabView):
    """A view of a `ScriptedLabWatch`.

    Attributes:
        hint: The line under the controls that says what a click on the picture does, marked
            with `tr_noop`.
    """

    watch: ScriptedLabWatch
    hint: ClassVar[str]

    def _abilities(self, *, live: bool) -> dict[str, Json]:
        return {**super()._abilities(live=live), "hint": tr(self.hint)}

    def _enter(self, node: str, line: str) -> None:
        self._prompt.enter(node, line, self.watch.cli)
