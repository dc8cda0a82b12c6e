"""Notice when a master restarts or takes over without data that clients got an OK for.

The clients of the server and replication views keep no list of their writes, so `DataLoss` follows
the masters' key counts. It reads only a frame's INFO, because a query would change a simulation.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Any

from redislab.i18n import tr, trn
from redislab.views.core.recording import Json
from redislab.worlds.base import Event

PING_BYTES = 14  # an idle master's replication offset grows by these, at most once a second


@dataclass(frozen=True)
class _Master:
    """A master in the last frame in which it answered. Offsets are in bytes."""

    keys: int
    history: str = ""  # its replication ID
    offset: int = 0
    last_write_offset: int = 0


class DataLoss:
    """Counts the keys that any master has accepted, and reports those that the master lacks."""

    def __init__(self) -> None:
        self._masters: dict[str, _Master] = {}
        self._current = ""
        self._accepted = 0
        self._missing = 0
        self._caption = ""
        self._time = 0.0
        self._starts: set[tuple[str, float]] = set()

    def restore(self, time: float, keys: Mapping[str, int], current: str, loss: Any) -> None:
        """Continue from a frame, given each master's number of keys and the frame's "loss"."""
        if time <= self._time:
            return
        self._time, self._current = time, current
        self._masters = {name: _Master(count) for name, count in keys.items()}
        self._caption, self._missing = (loss["caption"], loss["keys"]) if loss else ("", 0)
        self._accepted = keys.get(current, 0) + self._missing

    def update(
        self, time: float, infos: Mapping[str, Any], current: str, events: Iterable[Event]
    ) -> dict[str, Json]:
        """Return what to add to a frame: a "loss" with its caption, if there has been one.

        Args:
            time: The frame's time, in seconds.
            infos: The INFO fields of each server that answers.
            current: The master that clients write to; "" if there is none.
            events: The lab's events.
        """
        # A restart at the very time of the last frame may have come before or after it.
        starts = {(x.node, x.time) for x in events if x.kind == "start" and x.time >= self._time}
        restarted, self._starts = starts - self._starts, starts
        previous = self._masters.get(self._current)
        for name, _ in restarted:
            self._masters.pop(name, None)
        has_changed = current != self._current or current not in self._masters
        for name, info in infos.items():
            self._observe(name, info, time - self._time)
        self._time = time
        if current in infos and current in self._masters:
            keys = self._masters[current].keys
            self._accepted = max(self._accepted, keys)
            if has_changed:
                self._judge(current, self._accepted - keys, _is_behind(infos[current], previous))
            self._current = current
        return {"loss": {"caption": self._caption, "keys": self._missing}} if self._caption else {}

    def _observe(self, name: str, info: Mapping[str, Any], seconds: float) -> None:
        before = self._masters.pop(name, None)
        if info.get("role") != "master" or info.get("loading"):
            return
        # A key that expires is missing for a good reason.
        databases = (each for field, each in info.items() if field.removeprefix("db").isdigit())
        keys = sum(each["keys"] - each.get("expires", 0) for each in databases)
        offset = info.get("master_repl_offset", 0)
        written = before.last_write_offset if before else 0
        if before:
            self._accepted += keys - before.keys
            if before.history and offset - before.offset > PING_BYTES * (1 + seconds):
                written = offset
        self._masters[name] = _Master(keys, str(info.get("master_replid")), offset, written)

    def _judge(self, master: str, missing: int, is_behind: bool) -> None:
        """Word the loss of a master that has just started or taken over."""
        if missing == self._missing:
            if is_behind:  # the lost writes had overwritten keys
                self._caption = tr(
                    "Acknowledged writes were lost: {master} took over without the latest ones.",
                    master=master,
                )
        elif not missing:
            self._caption = ""
        elif master == self._current:
            self._caption = trn(
                "Acknowledged writes were lost: {master} restarted without at least {count:,} key.",
                "Acknowledged writes were lost: {master} restarted without at least {count:,}"
                " keys.",
                missing,
                master=master,
            )
        else:
            self._caption = trn(
                "Acknowledged writes were lost: {master} took over without at least {count:,} key.",
                "Acknowledged writes were lost: {master} took over without at least {count:,}"
                " keys.",
                missing,
                master=master,
            )
        self._missing = missing


def _is_behind(info: Mapping[str, Any], previous: _Master | None) -> bool:
    """Return whether a new master left the previous one's stream before its last write."""
    if previous is None or str(info.get("master_replid2")) != previous.history:
        return False
    return bool(info["second_repl_offset"] + PING_BYTES <= previous.last_write_offset)
