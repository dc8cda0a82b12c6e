"""The time-ordered record of the actions on a lab.

Polls, the queries that the lab sends to its nodes for `snapshot` and `topology`, are recorded too,
because an exact replay must repeat them. Polls at a steady interval share one entry.
"""

from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import replace
from typing import Any

from redislab.labs.scenarios.actions import Action, ActionName
from redislab.labs.scenarios.client_traffic import TRAFFIC_BYTES_MAX, TRAFFIC_SENDS_MAX

# Whether the current operation is nested in one that is recorded as a whole. A scheduled call
# (`Lab.after`) that fires meanwhile has its own context, so it is still recorded.
_IS_NESTED: ContextVar[bool] = ContextVar("redislab_is_part", default=False)


class History:
    """The recorded actions on a lab, in time order.

    Attributes:
        actions: The actions so far.
        is_started: Whether the lab has finished starting up, so that recording is on.
        is_complete: False once client traffic has exceeded the limits and was discarded.
    """

    def __init__(self) -> None:
        self.actions: list[Action] = []
        self.is_started = False
        self.is_complete = True
        self._traffic_totals = [0, 0]  # bytes, and number of sends
        # The end time of the last poll, and the single run duration since then. Any other activity
        # resets the end time to None.
        self._last_poll_end: float | None = None
        self._span: float | None = None

    @property
    def is_recording(self) -> bool:
        """Whether the current operation gets its own entry."""
        return self.is_started and not _IS_NESTED.get()

    def add(self, action: Action) -> None:
        """Record an action that has finished or is starting."""
        if self.is_recording:
            self._insert(action)
            self._last_poll_end = None

    def add_traffic(
        self, at: float, node: str, host: str, connection_id: int, data: bytes | None
    ) -> None:
        """Record bytes that a cell's own client sent; see `client_traffic.py`."""
        if not self.is_complete or not self.is_recording:
            return
        self._traffic_totals[0] += len(data or b"")
        self._traffic_totals[1] += 1
        if (
            self._traffic_totals[0] > TRAFFIC_BYTES_MAX
            or self._traffic_totals[1] > TRAFFIC_SENDS_MAX
        ):
            self.is_complete = False
            self.actions = [each for each in self.actions if each.do != "say"]
            return
        self.add(Action(at, "say", node, host, options={"line": connection_id, "said": data}))

    def amend(self, action: Action, *replacements: Action) -> None:
        """Replace a recorded action, or remove it if no replacement is given."""
        for index, each in enumerate(self.actions):
            if each is action:
                self.actions[index : index + 1] = replacements
                return

    def add_elapsed(self, seconds: float) -> None:
        """Note that the lab has run for some seconds, to detect evenly spaced polls."""
        if self._span is None:
            self._span = seconds
        else:
            self._last_poll_end = None

    def add_poll(self, do: ActionName, began: float, ended: float, *, brief: bool = False) -> None:
        """Record a poll, merging evenly spaced ones. A `brief` poll requests less of INFO."""
        if not self.is_recording:
            return
        options = {"brief": True} if brief else {}
        last = self.actions[-1] if self.actions else None
        if last is not None and last.options != options:
            last = None
        last_end, span = self._last_poll_end, self._span
        if last_end is None or span is None or last_end + span != began or last is None:
            last = None
        if last is not None and span is not None and last.do == do and last.times == 1:
            self.actions[-1] = replace(last, times=2, every=span)
        elif last is not None and last.do == do and last.every == span:
            self.actions[-1] = replace(last, times=last.times + 1)
        else:
            self._insert(Action(began, do, options=options))
        self._last_poll_end, self._span = ended, None

    def _insert(self, action: Action) -> None:
        """Insert an action in time order; actions that started during it are already recorded."""
        index = len(self.actions)
        while index and self.actions[index - 1].at > action.at:
            index -= 1
        self.actions.insert(index, action)


def copy_containers(value: Any) -> Any:
    """Copy nested dicts and lists, so that the caller's later changes do not affect the record."""
    if isinstance(value, Mapping):
        return {name: copy_containers(each) for name, each in value.items()}
    return [copy_containers(each) for each in value] if isinstance(value, list) else value


@contextmanager
def suppress_recording() -> Iterator[None]:
    """Do not record the operations in this block, which are part of one recorded action."""
    token = _IS_NESTED.set(True)
    try:
        yield
    finally:
        _IS_NESTED.reset(token)
