"""The recording of a lab's run that a widget replays: frames and events, as plain data.

A recording is a list of frames (a time and the state that a view draws at that time) and a list of
events (what happened, where and when). A static page replays it and a live widget extends it while
a lab runs, so both show the same thing. This module knows nothing about how a view looks and needs
no notebook: it is plain Python and also runs in a browser.

Times are seconds since the lab started, on the lab's own clock: virtual seconds in `sim`, real ones
in `live` and `redis`.
"""

import json
from bisect import bisect_left, bisect_right
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field, replace
from typing import Any

from redislab.i18n import ENGLISH, current_language
from redislab.views.core.event_texts import event_texts
from redislab.views.core.thinning import discrete_parts, frames_to_keep
from redislab.worlds.base import Event

type Json = bool | int | float | str | list[Json] | tuple[Json, ...] | dict[str, Json] | None

FORMAT_VERSION = 1
TIME_DIGITS = 6  # a microsecond: finer than anything a view can show
ROUNDING_SECONDS = 0.5 * 10**-TIME_DIGITS  # the most that the time of a frame or a link is off
FRAMES_MAX = 600  # about 100 kB of JSON for a server view
_PAST_KEYS = ("event_texts", "origin")  # the metadata that a fork takes over with the frames


def as_float(value: Json) -> float:
    """Return a number from a frame's state as a float, and 0 for any other value."""
    return float(value) if isinstance(value, int | float) else 0.0


@dataclass(frozen=True)
class Frame:
    """The state that a view draws at one point in time.

    Attributes:
        time: The time of the frame, in seconds.
        state: The data that the view draws, as JSON values.
    """

    time: float
    state: Mapping[str, Json]


@dataclass(frozen=True)
class Recording:
    """The frames, events and metadata of one run, as a view shows it.

    Attributes:
        kind: The name of the drawing, such as "server", "wire" or "benchmark".
        title: The title, which is also the view's accessible name.
        frames: The sampled states, in time order.
        events: The events of the run.
        meta: The data that applies to the whole run.
    """

    kind: str
    title: str
    frames: tuple[Frame, ...] = ()
    events: tuple[Event, ...] = ()
    meta: Mapping[str, Json] = field(default_factory=dict)

    @property
    def seconds(self) -> float:
        """The duration from the first frame to the last, in seconds."""
        return self.frames[-1].time - self.frames[0].time if self.frames else 0.0

    def to_plain(self) -> dict[str, Json]:
        """Return the recording as dicts, lists and scalars, ready for JSON."""
        plain: dict[str, Json] = {
            "version": FORMAT_VERSION,
            "kind": self.kind,
            "title": self.title,
            "frames": [frame_to_plain(frame) for frame in self.frames],
            "events": [event_to_plain(event) for event in self.events],
            "meta": dict(self.meta),
        }
        return plain

    def to_json(self) -> str:
        """Serialize the recording to one line of JSON, identically in every process.

        Raises ValueError for NaN and infinities, which JSON cannot represent.
        """
        return json.dumps(
            self.to_plain(),
            sort_keys=True,
            separators=(",", ":"),
            ensure_ascii=False,
            allow_nan=False,
        )

    @classmethod
    def from_json(cls, text: str | bytes) -> Recording:
        """Read what `to_json` wrote.

        Raises ValueError when the text is not a recording or of another format version.
        """
        plain = json.loads(text)
        if not isinstance(plain, dict) or plain.get("version") != FORMAT_VERSION:
            raise ValueError(f"not a redislab recording of format version {FORMAT_VERSION}")
        try:
            return cls(
                kind=plain["kind"],
                title=plain["title"],
                frames=tuple(Frame(item["time"], item["state"]) for item in plain["frames"]),
                events=tuple(
                    Event(item["time"], item["node"], item["kind"], item["detail"])
                    for item in plain["events"]
                ),
                meta=plain["meta"],
            )
        except (KeyError, TypeError) as error:
            raise ValueError(f"not a redislab recording: {error!r}") from error


def frame_to_plain(frame: Frame) -> dict[str, Json]:
    """Return a frame as JSON data."""
    return {"time": round(frame.time, TIME_DIGITS), "state": dict(frame.state)}


def event_to_plain(event: Event) -> dict[str, Json]:
    """Return an event as JSON data."""
    return {
        "time": round(event.time, TIME_DIGITS),
        "node": str(event.node),
        "kind": str(event.kind),
        "detail": str(event.detail),
    }


class Recorder:
    """Builds a recording frame by frame while a lab runs.

    `sample` returns the current state, and `now` returns the lab's time in seconds. At most
    `frames_max` frames are kept besides those at which something changed (`thinning.py`). In a
    recording of steps, every frame is a change, so the last `frames_max` are kept. `late_meta`
    computes the expensive part of `meta`, which is needed only for a complete recording.

    Attributes:
        revision: A counter that increases with every change to the recording.
        thinnings: How many times frames have been dropped.
    """

    def __init__(
        self,
        kind: str,
        title: str,
        *,
        now: Callable[[], float],
        sample: Callable[[], Mapping[str, Json]],
        meta: Mapping[str, Json] | None = None,
        late_meta: Callable[[], Mapping[str, Json]] = dict,
        frames_max: int = FRAMES_MAX,
    ) -> None:
        if frames_max < 2:
            raise ValueError("a recording needs room for at least two frames")
        self._kind = kind
        self._title = title
        self._now = now
        self._sample = sample
        self._meta = dict(meta or {})
        self._frames_max = frames_max
        self._frames: list[Frame] = []
        self._marks: list[int] = []  # of the first frames; the rest are computed when it is full
        self._events: list[Event] = []
        self._lab_events: list[Event] = []  # as received, with unrounded times
        self._listeners: list[Callable[[Frame], Any]] = []
        self._late_meta = late_meta
        self.revision = 0
        self.thinnings = 0

    def sample(self) -> Frame:
        """Record the current state and return the frame."""
        frame = Frame(round(self._now(), TIME_DIGITS), dict(self._sample()))
        self.add(frame)
        return frame

    def add(self, frame: Frame) -> None:
        """Append a frame that was taken elsewhere.  Times must not run backwards."""
        if self._frames and frame.time < self._frames[-1].time:
            raise ValueError(f"a frame at {frame.time} s after one at {self._frames[-1].time} s")
        self._frames.append(frame)
        if len(self._frames) > self._frames_max:
            self._make_room()
        self.revision += 1
        for listener in self._listeners:
            listener(frame)

    def note(self, node: str, kind: str, detail: str = "", *, time: float | None = None) -> Event:
        """Record an event, at the current time unless `time` is given."""
        at = self._now() if time is None else time
        event = Event(round(at, TIME_DIGITS), node, kind, detail)
        self._events.append(event)
        self._translate([event])
        self.revision += 1
        return event

    def sync_events(self, events: Iterable[Event]) -> None:
        """Set the recording's events from the lab's complete event list."""
        given = list(events)
        if given == self._lab_events:
            return
        known = len(self._lab_events)
        if given[:known] != self._lab_events or len(self._events) != known:
            known = 0
        fresh = (replace(one, time=round(one.time, TIME_DIGITS)) for one in given[known:])
        self._lab_events, self._events = given, [*self._events[:known], *fresh]
        self._translate(given[known:])
        self.revision += 1

    def set_meta(self, **changes: Json) -> None:
        """Update the metadata of the recording."""
        if any(name not in self._meta or self._meta[name] != changes[name] for name in changes):
            self._meta |= changes
            self.revision += 1

    def listen(self, listener: Callable[[Frame], Any]) -> None:
        """Call `listener` with every frame from now on."""
        self._listeners.append(listener)

    def forget(self, listener: Callable[[Frame], Any]) -> None:
        """Unregister a listener."""
        self._listeners.remove(listener)

    @property
    def last(self) -> Frame | None:
        """The latest frame; None before the first."""
        return self._frames[-1] if self._frames else None

    @property
    def times(self) -> list[float]:
        """The time of each frame, as front ends get it."""
        return [round(frame.time, TIME_DIGITS) for frame in self._frames]

    @property
    def events(self) -> tuple[Event, ...]:
        """The events so far."""
        return tuple(self._events)

    @property
    def meta(self) -> Mapping[str, Json]:
        """The metadata that applies to the whole recording."""
        return dict(self._meta)

    @property
    def recording(self) -> Recording:
        """The recording so far."""
        meta = {**self._meta, **self._late_meta()}
        return Recording(self._kind, self._title, tuple(self._frames), tuple(self._events), meta)

    def prefill(self, recording: Recording, until: float) -> None:
        """Start with another recording's frames and events up to a time, in seconds.

        Raises:
            ValueError: This recorder already has frames.
        """
        if self._frames:
            raise ValueError("this recorder already has frames")
        self._frames = [frame for frame in recording.frames if frame.time <= until]
        self._events = [event for event in recording.events if event.time <= until]
        self._meta |= {name: recording.meta[name] for name in _PAST_KEYS if name in recording.meta}
        self.revision += 1

    def _make_room(self) -> None:
        frames, opens = self._frames, self._meta.get("open")  # the index at which a page opens
        kept: list[int] | None
        if self._meta.get("pace") == "steps":
            kept = list(range(len(frames) - self._frames_max, len(frames)))
        else:
            self._marks += map(self._mark, frames[len(self._marks) :])
            pinned = [opens] if isinstance(opens, int) and opens < len(frames) else []
            times = [frame.time for frame in frames]
            kept = frames_to_keep(times, self._marks, self._frames_max, pinned)
            if kept is None:
                return
            self._marks = [self._marks[at] for at in kept]
            if kept[0] > 0:  # the reader's clock goes on counting from the real beginning
                self._meta.setdefault("origin", round(times[0], TIME_DIGITS))
        self._frames = [frames[at] for at in kept]
        if isinstance(opens, int):
            self._meta["open"] = bisect_left(kept, opens)
        self.thinnings += 1

    def _mark(self, frame: Frame) -> int:
        """Return a value that differs from the previous frame's if something changed in between."""
        events = bisect_right(self._events, frame.time, key=lambda event: event.time)
        return hash((events, discrete_parts(self._kind, frame.state)))

    def _translate(self, events: Iterable[Event]) -> None:
        if current_language() != ENGLISH:
            self.set_meta(event_texts=event_texts(self._meta, events))
