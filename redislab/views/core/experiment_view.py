"""A base class for views that show an experiment's results, with a prompt for its lab.

An experiment may have run in real time, which no replay can repeat. So taking its recording over
runs the same experiment again, on a new simulated lab. `script.py` has the format.
"""

from abc import ABC, abstractmethod
from collections.abc import Mapping
from typing import Any, Self

from redislab.i18n import tr, tr_noop
from redislab.labs.lab import Lab
from redislab.labs.prompt.sessions import CliSessions
from redislab.views.core.display import View
from redislab.views.core.errors import require_open
from redislab.views.core.prompt import Prompt, owns_its_servers
from redislab.views.core.recording import Json
from redislab.views.core.script import Script, replay_script

# These views have no clock to play, so in a simulation, only commands make time pass.
TYPING_SECONDS = 1.0
"""The lab time that passes before each command."""
BLOCKED_SECONDS_MAX = 10.0
"""How long a command such as WAIT or BLPOP may take, in lab time, before it is left waiting."""

_SIMULATED_FIRST_PORT = 6379
_TAKE_OVER_HINT = tr_noop("The controls and the prompt repeat these runs on simulated servers.")
_RERUN_HINT = tr_noop(
    "These runs were repeated in a simulation, so they may differ from the recording."
)


class ExperimentView(View, ABC):
    """A view of an experiment. Subclasses call `_attach_lab`, and mark their runs `@scripted`.

    Attributes:
        lab: The lab that the prompt talks to; None if the view has none.
        script: The log of the runs so far.
    """

    lab: Lab | None = None
    _lab: Lab  # the same, for the methods that only a view with a lab calls
    script: Script
    _prompt: Prompt
    _hint = ""
    _closes_lab = False

    @classmethod
    @abstractmethod
    def _in_simulation(cls, **init_args: Any) -> Self:
        """Return a view of a new simulated lab, given the arguments passed to `_attach_lab`."""

    @classmethod
    def from_script(cls, script_data: Mapping[str, Any], _time: float) -> Self:
        """Repeat all of a script's runs in a simulation, and return their view."""
        view = cls._in_simulation(**script_data["made"])
        view._closes_lab = True
        try:
            replay_script(view, script_data, 0.0)
        except BaseException:
            view.close()
            raise
        if script_data["steps"]:
            view._hint = _RERUN_HINT
        return view

    def advance_to(self, time: float) -> None:
        """Do nothing: each run of a script starts as soon as the previous one has ended."""

    def before_action(self) -> None:
        """Refuse if the lab is closed."""
        if self.lab is not None:
            require_open(self.lab)

    def close(self) -> None:
        """Stop updating the output, and close the lab if the view created it."""
        super().close()
        if self._closes_lab:
            self._lab.close()

    def _attach_lab(self, lab: Lab, **init_args: Any) -> None:
        """Offer a prompt for a lab, and store the JSON arguments that `_in_simulation` needs."""
        self.lab = self._lab = lab
        self.script = Script(lambda: 0.0, init_args)
        self.cell_thread_only = lab.world == "sim"
        self._prompt = Prompt(self, lambda: lab)

    def _script_meta(self) -> dict[str, Json]:
        """Return the metadata that lets a reader take the recording over."""
        return {"scenario": self.script.to_json()} if owns_its_servers(self._lab) else {}

    def _abilities(self, *, live: bool) -> dict[str, Json]:
        if self.lab is None:
            return {}
        if live or self.lab.world == "sim":
            return {**super()._abilities(live=live), "hint": tr(self._hint)}
        return {"cli": self._simulated_prompt(), "hint": tr(_TAKE_OVER_HINT)}

    def _simulated_prompt(self) -> Json:
        """Return the prompt as it will be after a take-over, where ports and so names differ."""
        ports = enumerate(self._lab.nodes, _SIMULATED_FIRST_PORT)
        names = {name: f"redis-{port}" for port, name in ports}
        suggestions = self._prompt.suggestions
        return {
            "nodes": [[name, f"{name}>"] for name in names.values()],
            "suggestions": [[names[node], line] for node, line in suggestions],
        }

    def _enter(self, node: str, line: str) -> None:
        self._prompt.enter(node, line, self._simulate_command if self._lab.world == "sim" else None)

    def _simulate_command(self, node: str, line: str) -> None:
        self._lab.run_for(TYPING_SECONDS)
        sessions = CliSessions.of(self._lab)
        sessions.send(node, line)
        sessions.wait(node, BLOCKED_SECONDS_MAX)
