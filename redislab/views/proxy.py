"""The view of proxies and their shards: what goes where, who is ejected, what the clients see.

`ProxyWatch` is the logic: it takes snapshots of a `RingLab`, turns them into frames of a recording,
and does what the buttons do, all through the lab; so it works wherever the lab does and on real
programs. Above are clients, proxies and shards, with the requests a second that the proxies'
statistics tell; below, on one time axis, the faults, each shard's requests with the times in which
it was ejected, and what the clients saw. `ProxyView` puts it into a notebook, with buttons.
"""

from __future__ import annotations

import html
from collections import Counter, deque
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, ClassVar

from redislab.labs.load import Kind, Load, Request
from redislab.labs.refusals import refusal
from redislab.labs.ring import RingLab
from redislab.labs.ringstate import ProxyState, RingSnapshot
from redislab.labs.scenarios.actions import Action
from redislab.views.controls import Control
from redislab.views.errors import without_class_name
from redislab.views.fallback import cell_text, fallback_for, table_html
from redislab.views.recording import TIME_DIGITS, Frame, Json, Recorder, Recording
from redislab.views.scenarios import ScenarioView, ScenarioWatch

FRAMES_MAX = 240  # a frame of one proxy and three shards is about 900 bytes of JSON
RATE_SECONDS = 1.0  # over which requests a second are counted: statistics come in steps
BUCKET_SECONDS = 0.25  # what a client saw is counted by
LOAD_RATE = 50.0  # requests a second, of the client that the button starts
LOAD_KEYS = 1000


@dataclass(slots=True)
class Tally:
    """What a client has seen so far, counted.

    Attributes:
        load: the client.
        taken: how many of its requests were looked at.
        waiting: those of them that had not ended.
        buckets: by number of the bucket, how often which end was seen; "" is an answer.
        missed: likewise, how many of the answers were that there is no value.
    """

    load: Load
    taken: int = 0
    waiting: list[Request] = field(default_factory=list)
    buckets: dict[int, Counter[str]] = field(default_factory=dict)
    missed: Counter[int] = field(default_factory=Counter)

    def count(self) -> None:
        """Take in what has ended since the last time."""
        fresh = [*self.waiting, *self.load.requests[self.taken :]]
        self.taken = len(self.load.requests)
        self.waiting = [each for each in fresh if each.ended is None]
        for each in fresh:
            if each.ended is not None:
                number = int(each.ended // BUCKET_SECONDS)
                self.buckets.setdefault(number, Counter())[each.error] += 1
                self.missed[number] += each.ok and each.hit is False

    def total(self) -> Counter[str]:
        """How often which end was seen in all."""
        return sum(self.buckets.values(), Counter())


class ProxyWatch(ScenarioWatch[RingLab]):
    """Watches proxies and shards.

    Args:
        lab: which.

    Attributes:
        title: of the recording.
    """

    title = "Clients, proxies and shards"

    def __init__(self, lab: RingLab) -> None:
        super().__init__(lab)
        self._tallies: dict[str, Tally] = {}
        self._before: deque[tuple[float, dict[tuple[str, str], int]]] = deque()
        self.recorder = Recorder(
            "proxy",
            self.title,
            now=lambda: self.lab.now,
            sample=dict,
            meta={"world": lab.world, "bucket": BUCKET_SECONDS, "loads": [], "errors": []},
            late_meta=self.run_to_take_along,
            frames_max=FRAMES_MAX,
        )

    def sample(self) -> None:
        """Record a frame now."""
        with self._lock:
            snapshot = self.lab.snapshot()
            self._count()
            state = self._state(snapshot, self._rates(snapshot.time, snapshot.proxies))
            self.add(self.recorder, Frame(round(snapshot.time, TIME_DIGITS), state))

    def step(self, seconds: float) -> None:
        """Let time pass until the next frame.

        For that the proxies are asked. They tell of each shard when it was ejected last, and it
        cannot be so twice within the retry timeout: only in a longer step the lab asks meanwhile.
        """
        is_short = seconds * 1000 < self.lab.pool.server_retry_timeout_ms
        (self.lab.run_silently if is_short else self.lab.run_for)(seconds)

    def start_load(self, rate: float = LOAD_RATE, kind: Kind = "set") -> Load:
        """Start a client that asks `rate` times a second, as `RingLab.load` has it."""
        self.sample()
        # Readers ask for some keys much more often, so that a cache gets warm while one looks.
        load = self.lab.load(kind, rate=rate, keys=LOAD_KEYS, zipf=0.0 if kind == "set" else 1.0)
        self.sample()
        return load

    def add_shard(self) -> None:
        """Start one more shard, and tell the proxies."""
        self.do(self.lab.add_shard)

    def remove_shard(self, shard: str) -> None:
        """Tell the proxies that there is a shard less, and stop it."""
        self.do(lambda: self.lab.remove_shard(shard))

    # -- inside ----------------------------------------------------------------------------------

    def _count(self) -> None:
        """Bring up to date what the clients saw, and what was done."""
        for load in self.lab.loads:
            self._tallies.setdefault(load.name, Tally(load)).count()
        totals = [tally.total() for tally in self._tallies.values()]
        errors = list(dict.fromkeys(text for total in totals for text in total if text))
        loads: list[Json] = [
            {"name": name, "kind": tally.load.kind, "buckets": _buckets(tally, errors)}
            for name, tally in self._tallies.items()
        ]
        self.recorder.set_meta(loads=loads, errors=[without_class_name(each) for each in errors])

    def again(self, action: Action) -> None:
        """Do what was done; the proxies' answers are what rates are counted from."""
        if action.do == "ask":
            self._rates(self.lab.now, self.lab.ask())
        else:
            super().again(action)

    def _rates(self, now: float, proxies: Iterable[ProxyState]) -> dict[tuple[str, str], float]:
        """Requests a second from each proxy to each shard, over the last second."""
        counts = {
            (proxy.name, server.name): server.requests
            for proxy in proxies
            for server in proxy.servers
        }
        while len(self._before) > 1 and self._before[1][0] <= now - RATE_SECONDS:
            self._before.popleft()
        since, before = self._before[0] if self._before else (now, {})
        self._before.append((now, counts))
        span = now - since
        if span <= 0:
            return dict.fromkeys(counts, 0.0)
        # One that was started again counts from zero.
        return {
            pair: max(0, count - before.get(pair, count)) / span for pair, count in counts.items()
        }

    def _state(
        self, snapshot: RingSnapshot, rates: Mapping[tuple[str, str], float]
    ) -> dict[str, Json]:
        proxies: list[Json] = [
            {
                "name": proxy.name,
                "state": _state_of(proxy),
                "clients": proxy.clients,
                "ejections": proxy.ejections,
                "rate": _sum(rates, 0, proxy.name),
            }
            for proxy in snapshot.proxies
        ]
        shards: list[Json] = [
            {
                "name": shard.name,
                "state": _state_of(shard),
                "keys": shard.keys,
                "weight": shard.weight,
                "ejected": list(shard.ejected),
                "rate": _sum(rates, 1, shard.name),
                "failures": shard.failures,
            }
            for shard in snapshot.shards
        ]
        total = sum((tally.total() for tally in self._tallies.values()), Counter[str]())
        answered = total.pop("", 0)
        return {
            "proxies": proxies,
            "shards": shards,
            "links": [[*pair, round(rate, 1)] for pair, rate in rates.items()],
            "answered": answered,
            "missed": sum(tally.missed.total() for tally in self._tallies.values()),
            "failed": sum(total.values()),
            "cuts": [list(pair) for pair in snapshot.cuts],
            "delays": [list(delay) for delay in snapshot.delays],
        }


def _state_of(node: Any) -> str:
    """How a node is; "silent" if it runs and does not answer."""
    return "silent" if node.state == "running" and not node.up else str(node.state)


def _sum(rates: Mapping[tuple[str, str], float], side: int, name: str) -> float:
    return round(sum(rate for pair, rate in rates.items() if pair[side] == name), 1)


def _buckets(tally: Tally, errors: Sequence[str]) -> list[Json]:
    """[number, answers, [[number of the error, how often]], answers without a value], in order."""
    return [
        [
            at,
            bucket[""],
            [[errors.index(text), n] for text, n in bucket.items() if text],
            tally.missed[at],
        ]
        for at, bucket in sorted(tally.buckets.items())
    ]


class ProxyView(ScenarioView[RingLab]):
    """Clients, proxies and shards, and what happened on one time axis."""

    watch: ProxyWatch
    watched_by: ClassVar[type[Any]] = ProxyWatch

    def rows(self) -> list[list[Control]]:
        """Controls for a node, for a link, for time, for clients."""
        kinds = [("writes", "set"), ("reads", "get"), ("uses a cache", "cache")]
        return [
            [
                *self.node_row(),
                self.button("add a shard", self._add_shard, "start one more, tell the proxies"),
                self.button(
                    "remove this shard", self._remove_shard, "tell the proxies, then stop it"
                ),
            ],
            self.link_row(),
            [
                *self.time_controls(),
                *self.run_buttons(),
                Control("choice", "client", options=kinds, width="210px"),
                self.button("start a client", self._start_load, f"{LOAD_RATE:g} requests a second"),
            ],
        ]

    def _start_load(self) -> None:
        self.watch.start_load(kind=self.panel["client"].value)

    def _add_shard(self) -> None:
        self.watch.add_shard()
        self.offer()

    def _remove_shard(self) -> None:
        shards = [each.name for each in self.lab.shards]
        if self.node not in shards:
            raise refusal(ValueError(f"{self.node} is not a shard. Choose a shard as the node."))
        if len(shards) == 1:
            raise refusal(ValueError(f"{self.node} is the only shard, and a pool needs one."))
        self.watch.remove_shard(self.node)
        self.offer()

    def receive(self, message: dict[str, Any]) -> None:
        """What was pressed may have come since the buttons were made."""
        self.offer()
        super().receive(message)

    def _nodes(self) -> list[str]:
        lab = self.watch.lab
        return [each.name for each in (*lab.shards, *lab.proxies)]

    def _links(self) -> list[str]:
        """Those on which something goes: shards say nothing to each other."""
        lab = self.watch.lab
        links = [f"{proxy.name} - {shard.name}" for proxy in lab.proxies for shard in lab.shards]
        return links + [f"client - {proxy.name}" for proxy in lab.proxies]


@fallback_for("proxy")
def _proxy_fallback(recording: Recording) -> str:
    if not recording.frames:
        return "<p>Nothing was recorded.</p>"
    state = recording.frames[-1].state
    said = (
        f"<p>The clients saw {_counted(state['answered'], 'answer')} and"
        f" {_counted(state['failed'], 'error')}.</p>"
    )
    if state["missed"]:
        said += f"<p>{cell_text(state['missed'])} of the answers were that there is no value.</p>"
    texts = recording.meta.get("errors")
    if isinstance(texts, list) and texts:
        said += f"<p>The errors: {html.escape('; '.join(map(str, texts)))}.</p>"
    shown = ("name", "state", "weight", "keys", "rate", "failures")
    head = ("shard", "state", "weight", "keys", "requests/s", "failures", "ejected by")
    shards = [
        [*(cell_text(each[name]) for name in shown), _listed(each["ejected"])]
        for each in _dicts(state["shards"])
    ]
    proxies = [
        [cell_text(each[name]) for name in ("name", "state", "clients", "rate", "ejections")]
        for each in _dicts(state["proxies"])
    ]
    return (
        said
        + table_html(head, shards, numbers=(2, 3, 4, 5))
        + table_html(
            ("proxy", "state", "clients", "requests/s", "ejections"), proxies, numbers=(2, 3, 4)
        )
    )


def _counted(count: Json, word: str) -> str:
    return f"{cell_text(count)} {word}{'' if count == 1 else 's'}"


def _dicts(listed: Json) -> list[dict[str, Json]]:
    return [each for each in listed if isinstance(each, dict)] if isinstance(listed, list) else []


def _listed(names: Json) -> str:
    return ", ".join(map(str, names)) if isinstance(names, list | tuple) else ""
