"""What views have in common whose lab has clients that account for every write."""

from __future__ import annotations

from typing import Any

from redislab.labs.refusals import refusal
from redislab.labs.writer import Lost
from redislab.views.controls import Control
from redislab.views.scenarios import AnyLab, ScenarioView, ScenarioWatch

WRITE_RATE = 20.0  # writes a second, of the client that the button starts


class WriterWatch(ScenarioWatch[AnyLab]):
    """Watches a lab, and starts and questions its clients."""

    def start_writer(self, rate: float = WRITE_RATE) -> Any:
        """Start a client that writes, `rate` times a second."""
        lab: Any = self.lab
        self.sample()
        writer = lab.writer(rate=rate)
        self.sample()
        return writer

    def find_lost(self) -> list[Lost]:
        """Which acknowledged writes are gone."""
        raise NotImplementedError


class WriterView(ScenarioView[AnyLab]):
    """A view with buttons for such clients."""

    watch: WriterWatch[AnyLab]

    def writer_buttons(self, how: str) -> list[Control]:
        """Start a client, and look for lost writes; `how` says in which way."""
        return [
            self.button("start a client", self._start_writer, "one that writes"),
            self.button("find lost writes", self._find_lost, how),
        ]

    # Not those of the watch itself: after a fork it is another one.
    def _start_writer(self) -> None:
        self.watch.start_writer()

    def _find_lost(self) -> None:
        lab: Any = self.watch.lab
        if not lab.writers:
            raise refusal(ValueError('No client has written yet. Press "start a client" first.'))
        self.watch.find_lost()
