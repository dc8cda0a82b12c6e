"""The log of a lab's events in the `live` and `redis` worlds."""

import json
import time
from dataclasses import asdict
from threading import Lock

from redislab.worlds.base import (
    Event,
)


class EventJournal:
    """The event journal of a real world. It has no messages, since the kernel carries those."""

    def __init__(self, began: float) -> None:
        self._began = began
        self._events: list[Event] = []
        self._lock = Lock()

    def __len__(self) -> int:
        return len(self._events)

    def __repr__(self) -> str:
        return f"<Journal of {len(self._events)} events>"

    @property
    def events(self) -> list[Event]:
        """The events so far."""
        with self._lock:
            return list(self._events)

    def event(self, node: str, kind: str, detail: str = "") -> None:
        """Record an event at the current time."""
        with self._lock:
            self._events.append(Event(time.monotonic() - self._began, node, kind, detail))

    def to_json(self) -> str:
        """Serialize the events as a JSON array, one per line."""
        lines = [json.dumps(asdict(event), separators=(",", ":")) for event in self.events]
        return "[" + ",\n".join(lines) + "]"
