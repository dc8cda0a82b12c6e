"""A lesson widget on eviction: which keys a full server keeps, and the hit rate that results.

An application reads skewed keys through a simulated server, with cache-aside. The reader changes
the policy and the memory, or starts a scan of keys that are never read again. Each frame asks the
server for its keys and its settings, so it also shows what the reader did at the prompt. The
application counts its reads of each key, which says how many keys a share of the reads needs.
"""

from bisect import bisect_left
from collections import Counter, deque
from collections.abc import Mapping
from dataclasses import asdict, dataclass
from itertools import accumulate, cycle, islice
from typing import Any, Self

import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

from redislab.caching.eviction.synthetic import zipf_trace
from redislab.i18n import tr, tr_noop, trn
from redislab.i18n.names import unknown_name
from redislab.i18n.records import tr_record
from redislab.labs.core.refusals import translated_refusal
from redislab.labs.single import SingleLab
from redislab.views.core.controls import Control
from redislab.views.core.display import View
from redislab.views.core.errors import require_open
from redislab.views.core.fallback import fallback_for, line_chart_svg
from redislab.views.core.prompt import Prompt, send_command
from redislab.views.core.recording import Json, Recorder, Recording
from redislab.views.core.script import Script, replay_script, scripted
from redislab.views.core.timed import Playback

KEYS = 400
ROOM_CHOICES = (25, 50, 100, 200, 400)
POLICIES = (
    *("allkeys-lru", "allkeys-lfu", "allkeys-random", "noeviction"),
    *("volatile-lru", "volatile-lfu", "volatile-random", "volatile-ttl"),
)
STEP_SECONDS = 0.1
SCAN_KEYS = 800

_READS_PER_STEP = 8
_SCAN_READS_PER_STEP = 20
_STEPS_PER_FRAME = 2
_WINDOW_STEPS = 20  # over which the hit rate is averaged
_WARMUP_SECONDS = 4  # until the cache has enough keys for a scan to push out
_RECOVERY_SECONDS = 4  # of the hit rate, after the cache has lost keys or changed its size
_TRAFFIC_PERIOD = 20_000  # requests, after which the traffic repeats
_ZIPF = 1.1
_VALUE = b"x" * 4000  # large, so that connections and buffers displace few keys
_BYTES_PER_KEY = 4170
_FULL_MARGIN_BYTES = 2 * _BYTES_PER_KEY  # evictions keep a full cache just below its limit
_TIMEOUT_SECONDS = 0.05
_READ_PERCENTS = (50, 80, 95)  # for which a frame says how many keys they need
# A key's letter in a frame, by whether it is cached and whether it has just missed.
_KEY_LETTERS = {(True, False): "c", (True, True): "s", (False, True): "m", (False, False): "."}


@dataclass
class _ScanResult:
    """The hit rate, in percent, before a scan and at its lowest during it.

    Attributes:
        overlaps: Whether an earlier action was still affecting the hit rate when the scan began.
        useful: The application's keys that were cached when the scan began.
    """

    before: float | None
    lowest: float | None
    overlaps: bool
    useful: int


class EvictionView(View):
    """A simulated cache that has room for only some of its application's 400 keys.

    Args:
        policy: The initial `maxmemory-policy`.
        room: Roughly how many keys fit at first: 25, 50, 100, 200 or 400.
        seed: The seed for the traffic and the server.

    Attributes:
        lab: The view's own lab, which closes with the view.
        script: The log of the reader's actions.
    """

    featured = ("run a scan", "room", "policy")
    cell_thread_only = True
    _prompt: Prompt

    def __init__(self, policy: str = "allkeys-lru", room: int = 100, *, seed: int = 0) -> None:
        _check_settings(policy, room)
        self.lab = SingleLab(seed=seed)
        self.script = Script(lambda: self.now, {"policy": policy, "room": room, "seed": seed})
        self._client: Any = self.lab.client(
            socket_timeout=_TIMEOUT_SECONDS, retry=Retry(NoBackoff(), 0)
        )
        self._empty_bytes = self._client.info("memory")["used_memory"]
        self._policy, self._room = policy, room
        self._traffic = cycle(zipf_trace(_TRAFFIC_PERIOD, KEYS, _ZIPF, seed=seed))
        self._steps = self._scanned = self._scan_end = self._rejected = self._useful = 0
        self._is_failing = False  # from an error other than OOM, until a SET gets through
        self._pending_seconds = 0.0
        self._recent_hits: deque[int] = deque(maxlen=_WINDOW_STEPS)
        self._missed: set[str] = set()
        self._read_counts: Counter[str] = Counter()
        self._result: _ScanResult | None = None  # until something else changes the cache
        self._scan_ended = self._recovers_at = 0.0
        self._limit = 0  # `maxmemory`, as the latest frame found it
        recorder = Recorder(
            "eviction",
            tr("Which keys does a full cache keep?"),
            now=lambda: self.now,
            sample=self._sample,
            meta={
                "scan_keys": SCAN_KEYS,
                "window": _WINDOW_STEPS * STEP_SECONDS,
                "key_bytes": _BYTES_PER_KEY,
            },
            late_meta=lambda: {"scenario": self.script.to_json()},
        )
        super().__init__(recorder)
        self._prompt = Prompt(self, lambda: self.lab)
        self._playback = Playback(self)
        self._configure(policy, room)

    @classmethod
    def from_script(cls, script_data: Mapping[str, Any], time: float) -> Self:
        """Repeat a recorded run up to a time, and return its view."""
        view = cls(**script_data["made"])
        try:
            replay_script(view, script_data, time)
        except BaseException:
            view.close()
            raise
        return view

    @property
    def now(self) -> float:
        """The seconds for which the application has run."""
        return round(self._steps * STEP_SECONDS, 6)

    @property
    def hit_rate(self) -> float | None:
        """The application's hit rate over the last two seconds; None before its first read."""
        reads = len(self._recent_hits) * _READS_PER_STEP
        return sum(self._recent_hits) / reads if reads else None

    @property
    def is_over(self) -> bool:
        """Whether the view was closed."""
        return self.lab.closed

    def run_for(self, seconds: float) -> None:
        """Let the application run."""
        self.advance_to(self.now + seconds)

    def advance_to(self, time: float) -> None:
        """Let the application run until a time, in seconds."""
        while self.now + STEP_SECONDS / 2 < time:
            self._step()

    def pass_time(self, seconds: float) -> None:
        """Advance time by one playback step."""
        self._pending_seconds += seconds
        while self._pending_seconds > 0:
            self._pending_seconds = round(self._pending_seconds - STEP_SECONDS, 6)
            self._step()

    @scripted
    def scan(self) -> None:
        """Start a job that reads 800 other keys through the cache, once each."""
        if self._scanned < self._scan_end:
            raise translated_refusal(ValueError, tr_noop("A scan is already running."))
        self._scan_end += SCAN_KEYS
        self._sample()  # the latest frame may be a step old
        overlaps = self.now < self._recovers_at
        self._result = _ScanResult(self._percent, self._percent, overlaps, self._useful)
        self.recorder.note(
            tr_record("job"), "scan", tr("reads {count} keys once each", count=SCAN_KEYS)
        )
        self.recorder.sample()

    @scripted
    def configure(self, policy: str, room: int | None) -> None:
        """Set the eviction policy, and a `maxmemory` with room for about this many keys.

        If `room` is None, `maxmemory` stays as it is.
        """
        _check_settings(policy, self._room if room is None else room)
        change = policy if room is None or policy != self._policy else _room_text(room)
        try:
            self._configure(policy, room)
        finally:
            self._sync_controls()
        self.recorder.note(str(self.lab.node), "config", change)

    @scripted
    def restart(self) -> None:
        """Restart the server, empty, with the chosen policy and memory."""
        if self.lab.backend.state(str(self.lab.node)) == "running":
            self.lab.kill()
        self.lab.restart(wipe=True)
        self._client.connection_pool.disconnect()
        self._is_failing = False
        self.recorder.note(str(self.lab.node), "restart")
        self._disturb()
        self._configure(self._policy, self._room)
        self._sync_controls()

    @scripted
    def cli(self, node: str, line: str) -> None:
        """Type a command at the server's prompt."""
        before = self._sample()
        send_command(self.lab, node, line)
        if self._sample()["useful"] != before["useful"]:
            self._disturb()
        self.recorder.sample()
        self._sync_controls()

    def rows(self) -> list[list[Control]]:
        """Return the scan button, the two settings, and the clock."""

        def apply() -> None:
            policy, room = self.panel["policy"].value, self.panel["room"].value
            self.run_action("policy", lambda: self.configure(policy, room))

        rooms = [(_room_text(room), room) for room in ROOM_CHOICES]
        scan_hint = tr("Read {count} other keys, once each", count=SCAN_KEYS)
        return [
            [
                self.button(tr_noop("run a scan"), self.scan, scan_hint),
                Control("toggle", tr_noop("policy"), apply, options=POLICIES, value=self._policy),
                Control(
                    "toggle",
                    tr_noop("room"),
                    apply,
                    options=rooms,
                    value=self._selected_room,
                    caption=tr("Room for"),
                ),
                self.button(
                    tr_noop("restart"), self.restart, tr("Restart the server with an empty cache")
                ),
                *self.time_controls(),
            ]
        ]

    def before_action(self) -> None:
        """Refuse if the view is closed."""
        require_open(self.lab)

    def close(self) -> None:
        """Stop updating the output, and close the lab."""
        self.hold()
        super().close()
        self.lab.close()

    def _enter(self, node: str, line: str) -> None:
        self._prompt.enter(node, line, self.cli)

    def _configure(self, policy: str, room: int | None) -> None:
        self._client.config_set("maxmemory-policy", policy)
        if room is not None:
            self._client.config_set("maxmemory", self._empty_bytes + room * _BYTES_PER_KEY)
            self._room = room
        self.recorder.sample()

    @property
    def _fits(self) -> int | None:
        """The number of keys that `maxmemory` has room for; None without a limit."""
        room_bytes = max(self._limit - self._empty_bytes, 0)
        return room_bytes // _BYTES_PER_KEY if self._limit > 0 else None

    @property
    def _selected_room(self) -> int | None:
        """The choice that matches `maxmemory`, if any. A dead server gets the last one back."""
        if self._limit < 0:
            return self._room
        return self._fits if self._fits in ROOM_CHOICES else None

    @property
    def _percent(self) -> float | None:
        return None if self.hit_rate is None else round(100 * self.hit_rate, 1)

    def _disturb(self) -> None:
        """Note that something other than a scan is changing the hit rate."""
        self._result, self._recovers_at = None, self.now + _RECOVERY_SECONDS

    def _sync_controls(self) -> None:
        self.panel["policy"].value, self.panel["room"].value = self._policy, self._selected_room

    def _step(self) -> None:
        """Run the application's and the scan's reads of one step, and record a frame if due."""
        self._steps += 1
        self.lab.run_for(STEP_SECONDS)
        keys = list(islice(self._traffic, _READS_PER_STEP))
        self._read_counts.update(keys)
        rows = range(self._scanned, min(self._scanned + _SCAN_READS_PER_STEP, self._scan_end))
        self._scanned += len(rows)
        try:
            missed = self._read(keys)
            if rows:
                self._read([f"scan:{row}" for row in rows])
        except redis.RedisError:
            missed, self._is_failing = keys, True
        self._missed.update(missed)
        self._recent_hits.append(len(keys) - len(missed))
        if rows:
            self._scan_ended = self.now
        if self._steps % _STEPS_PER_FRAME == 0:
            self.recorder.sample()
            self._missed, self._rejected = set(), 0

    def _read(self, keys: list[str]) -> list[str]:
        """Read keys with cache-aside, and return those that missed."""
        values = self._client.mget(keys)
        missed = [key for key, value in zip(keys, values, strict=True) if value is None]
        for key in dict.fromkeys(missed):
            try:
                self._client.set(key, _VALUE)
            except redis.OutOfMemoryError:
                self._rejected += 1
            self._is_failing = False
        return missed

    def _sample(self) -> dict[str, Json]:
        try:
            info = self._client.info("memory", "stats")
            cached = {key.decode(errors="replace") for key in self._client.keys("*")}
        except redis.RedisError:
            info, cached = {}, set()
        policy, limit = info.get("maxmemory_policy", self._policy), info.get("maxmemory", -1)
        if not info or limit != self._limit:
            self._disturb()
        elif policy != self._policy:
            self._result = None
        if (policy, limit) != (self._policy, self._limit):
            self._rejected = 0  # the old settings refused those
        self._policy, self._limit = policy, limit
        names = [f"key:{rank}" for rank in range(1, KEYS + 1)]
        letters = (_KEY_LETTERS[key in cached, key in self._missed] for key in names)
        self._useful = useful = len(cached.intersection(names))
        if len(cached) > 2 * useful:  # mostly the keys of a scan
            self._recovers_at = self.now + _RECOVERY_SECONDS
        if (
            (result := self._result)
            and result.lowest
            and self.now <= self._scan_ended + 1.5 * STEP_SECONDS
        ):
            result.lowest = min(result.lowest, self._percent or 0)
        can_scan = self._scanned == self._scan_end and self.now >= _WARMUP_SECONDS
        return {
            "up": bool(info) and not self._is_failing,
            "keys": "".join(letters),
            "useful": useful,
            "other": len(cached) - useful,
            "fits": self._fits,
            "needed": _keys_needed([self._read_counts[key] for key in names]),
            "hit_rate": self._percent,
            "is_full": 0 < limit < info.get("used_memory", 0) + _FULL_MARGIN_BYTES,
            "rejected": self._rejected,
            "scan_left": self._scan_end - self._scanned,
            "scan_result": asdict(result) if result else None,
            "control_values": {"policy": self._policy, "room": self._selected_room},
            "unavailable": [] if can_scan else ["run a scan"],
        }


def _keys_needed(read_counts: list[int]) -> list[Json]:
    """Return [percent, n] for some shares of the reads: the first n keys got that share."""
    totals = [0, *accumulate(read_counts)]
    return [[each, bisect_left(totals, totals[-1] * each / 100)] for each in _READ_PERCENTS]


def _room_text(room: int) -> str:
    return trn("{count} key", "{count} keys", room)


def _check_settings(policy: str, room: int) -> None:
    if policy not in POLICIES:
        raise ValueError(unknown_name("policy", policy, POLICIES))
    if room not in ROOM_CHOICES:
        raise ValueError(f"room must be one of {ROOM_CHOICES}, not {room!r}")


@fallback_for("eviction")
def _eviction_fallback(recording: Recording) -> str:
    rates = ((frame.time, frame.state["hit_rate"]) for frame in recording.frames)
    points = [(time, float(rate)) for time, rate in rates if isinstance(rate, int | float)]
    top = max((rate for _, rate in points), default=0.0)
    return line_chart_svg(
        points,
        alt=tr(
            "The hit rate over {seconds:g} seconds, at most {percent:.0f}%",
            seconds=recording.seconds,
            percent=top,
        ),
        low=f"{recording.seconds:g} s",
        high=tr("{percent:.0f}% hits", percent=top),
    )
