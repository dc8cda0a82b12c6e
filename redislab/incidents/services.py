"""`Service`: an application that uses Redis in an incident, with a log and a configuration."""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import Callable, Coroutine, Mapping
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from redislab.labs.lab import Lab

LOG_LINES_MAX = 200
_REPEAT_SECONDS = 5.0


class Service:
    """An application that the player can stop, start and configure.

    Args:
        lab: The lab, on whose event loop it runs.
        name: Its name at the ops prompt.
        main: The application. It gets the service, and is canceled when the service stops.
        settings: For each setting, the values that it accepts. The first is the initial one.

    Attributes:
        name: Its name at the ops prompt.
        choices: The values that each setting accepts.
        file: The settings in its configuration file.
        settings: The settings that it read when it last started.
    """

    def __init__(
        self,
        lab: Lab,
        name: str,
        main: Callable[[Service], Coroutine[Any, Any, None]],
        settings: Mapping[str, tuple[str, ...]] | None = None,
    ) -> None:
        self.name = name
        self.choices = dict(settings or {})
        self.file = {setting: values[0] for setting, values in self.choices.items()}
        self.settings = dict(self.file)
        self._lab = lab
        self._main = main
        self._began_at = lab.backend.began_at
        self._task: asyncio.Task[None] | None = None
        self._lines: deque[str] = deque(maxlen=LOG_LINES_MAX)
        self._logged_at: dict[str, float] = {}

    @property
    def is_running(self) -> bool:
        """Whether it has been started, and has not ended."""
        return self._task is not None and not self._task.done()

    def start(self) -> None:
        """Read the configuration file and start, unless it is running."""
        if not self.is_running:
            self.settings = dict(self.file)
            self._logged_at.clear()
            self.log("started")
            self._lab.run(self._spawn())

    def stop(self) -> None:
        """Stop it, if it is running."""
        if self._task is not None and self.is_running:
            self._lab.run(_cancel(self._task))
            self.log("stopped")

    def log(self, text: str) -> None:
        """Write a line to its log, unless the same line was written in the last five seconds."""
        now = self._lab.now
        if now < self._logged_at.get(text, -_REPEAT_SECONDS) + _REPEAT_SECONDS:
            return
        self._logged_at[text] = now
        moment = datetime.fromtimestamp(self._began_at + now, UTC)
        self._lines.append(f"{moment:%H:%M:%S} {text}")

    def log_text(self) -> str:
        """Return the latest lines of its log."""
        return "\n".join(list(self._lines))

    async def _spawn(self) -> None:
        self._task = asyncio.create_task(self._main(self))


async def _cancel(task: asyncio.Task[None]) -> None:
    # redis-py can mistake a cancellation for its own timeout, so repeat it until the task ends.
    while task.cancel():
        await asyncio.wait([task], timeout=0.1)
