"""The base class of the watches that record faults and commands in a script (`script.py`)."""

from redislab.labs.prompt.sessions import CliEntry
from redislab.views.core.prompt import Prompt, send_command
from redislab.views.core.script import Script, scripted
from redislab.views.core.watch import LabWatch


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

    def enter(self, prompt: Prompt, node: str, line: str) -> None:
        """Send a line from a view's prompt to a node, as a step."""
        prompt.enter(node, line, self.cli)

    def _after_command(self, entry: CliEntry) -> None:
        """Take note of a typed command, before the next frame is recorded."""

    def advance_to(self, moment: float) -> None:
        """Advance the lab's clock to a given time."""
        if moment > self.lab.now:
            self.advance_time(moment - self.lab.now)
