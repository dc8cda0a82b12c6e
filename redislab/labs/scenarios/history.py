"""The time-ordered record of the actions on a lab.

The lab's own polls of its nodes are recorded too. Polls at a steady interval share one entry.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import replace
from typing import Any

from redislab.labs.scenarios.actions import Action, Do
from redislab.labs.scenarios.spoken import SPOKEN_BYTES_MAX, SPOKEN_TIMES_MAX

# Whether the current operation is nested in one that is recorded as a whole. A scheduled call
# (`Lab.after`) that fires meanwhile has its own context, so it is still recorded.
_IS_PART: ContextVar[bool] = ContextVar("redislab_is_part", default=False)


class History:
    """The recorded actions on a lab, in time order.

    Attributes:
        actions: The actions so far.
        is_started: Whether the lab has finished starting up, so that recording is on.
        is_complete: False once client traffic has exceeded the limits and was discarded.
    """

    def __init__(self) -> None:
        self.actions: list[Action] = []
        self.is_open = False
        self.is_whole = True
        self._spoken = [0, 0]  # bytes, and number of sends
        # The end time of the last poll, and the single run duration since then. Any other activity
        # resets the end time to None.
        self._looked: float | None = None
        self._span: float | None = None

    @property
    def is_writing(self) -> bool:
        """Whether the current operation gets its own entry."""
        return self.is_open and not _IS_PART.get()

    def add(self, action: Action) -> None:
        """Record an action that has finished or is starting."""
        if self.is_writing:
            self._insert(action)
            self._looked = None

    def spoke(self, at: float, node: str, host: str, line: int, said: bytes | None) -> None:
        """Record bytes that a cell's own client sent; see `client_traffic.py`."""
        if not self.is_whole or not self.is_writing:
            return
        self._spoken[0] += len(said or b"")
        self._spoken[1] += 1
        if self._spoken[0] > SPOKEN_BYTES_MAX or self._spoken[1] > SPOKEN_TIMES_MAX:
            self.is_whole = False
            self.actions = [each for each in self.actions if each.do != "say"]
            return
        self.add(Action(at, "say", node, host, options={"line": line, "said": said}))

    def correct(self, action: Action, *put: Action) -> None:
        """Replace a recorded action, or remove it if no replacement is given."""
        for place, each in enumerate(self.actions):
            if each is action:
                self.actions[place : place + 1] = put
                return

    def passed(self, seconds: float) -> None:
        """Note that the lab has run for some seconds, to detect evenly spaced polls."""
        if self._span is None:
            self._span = seconds
        else:
            self._looked = None

    def looked(self, do: Do, began: float, ended: float, *, briefly: bool = False) -> None:
        """Record a poll, merging evenly spaced ones. A `brief` poll requests less of INFO."""
        if not self.is_writing:
            return
        options = {"brief": True} if briefly else {}
        last = self.actions[-1] if self.actions else None
        if last is not None and last.options != options:
            last = None
        looked, span = self._looked, self._span
        if looked is None or span is None or looked + span != began or last is None:
            last = None
        if last is not None and span is not None and last.do == do and last.times == 1:
            self.actions[-1] = replace(last, times=2, every=span)
        elif last is not None and last.do == do and last.every == span:
            self.actions[-1] = replace(last, times=last.times + 1)
        else:
            self._insert(Action(began, do, options=options))
        self._looked, self._span = ended, None

    def _insert(self, action: Action) -> None:
        """Insert an action in time order; actions that started during it are already recorded."""
        place = len(self.actions)
        while place and self.actions[place - 1].at > action.at:
            place -= 1
        self.actions.insert(place, action)


def as_it_is(value: Any) -> Any:
    """Copy nested dicts and lists, so that the caller's later changes do not affect the record."""
    if isinstance(value, Mapping):
        return {name: as_it_is(each) for name, each in value.items()}
    return [as_it_is(each) for each in value] if isinstance(value, list) else value


@contextmanager
def whole_thing() -> Iterator[None]:
    """Do not record the operations in this block, which are part of one recorded action."""
    token = _IS_PART.set(True)
    try:
        yield
    finally:
        _IS_PART.reset(token)
