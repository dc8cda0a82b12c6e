"""The twemproxy widget: request routing, ejected shards, and the results that clients see.

`ProxyWatch` is the logic. It turns snapshots of a `RingLab` into the frames of a recording and
performs the buttons' actions, all through the lab, so it works in every world, including with the
real programs. The drawing shows clients, proxies and shards, each shard's share of the hash ring
and, in `sim`, requests on their way. Below, one time axis shows the faults, the ejections and the
clients' results. `ProxyView` shows it in a notebook, with buttons.
"""

import html
from collections import Counter, deque
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import lru_cache
from itertools import takewhile
from typing import Any, ClassVar, cast

from redislab.i18n import tr, tr_noop, trc, trn
from redislab.labs.core.refusals import translated_refusal
from redislab.labs.core.writer import Write
from redislab.labs.internals import Internals
from redislab.labs.proxy.load import Load, LoadKind, Request
from redislab.labs.proxy.ring_lab import RingLab
from redislab.labs.proxy.snapshot import ProxyState, RingSnapshot
from redislab.labs.scenarios.actions import Action
from redislab.ring.distributions import CIRCLE_SIZE, Continuum, ketama_counts, points_of
from redislab.views.core.audit import Placement, WriteAudit
from redislab.views.core.controls import Control
from redislab.views.core.errors import without_class_name
from redislab.views.core.fallback import cell_text, fallback_for, table_html
from redislab.views.core.followed_keys import FollowedKeys
from redislab.views.core.lab_view import LabView
from redislab.views.core.recording import TIME_DIGITS, Frame, Json, Recording
from redislab.views.core.scenarios import ScenarioWatch
from redislab.views.core.writers import SPANS_MAX, WriteSpan, coarsen_spans, extend_spans
from redislab.views.topologies.node_rows import node_rows
from redislab.views.topologies.placements import ring_placement
from redislab.views.topologies.proxy_traffic import FLIGHT_SECONDS, ProxyTraffic
from redislab.views.topologies.settings import RING_SETTINGS, setting_controls, show_settings
from redislab.worlds.any_thread import any_thread

FRAMES_MAX = 240  # a frame of one proxy and three shards is about 900 bytes of JSON
RATE_SECONDS = 1.0  # the window for request rates, because statistics update in steps
RATE_SECONDS_MIN = 0.2  # too few requests fit into a shorter window
BUCKET_SECONDS = 0.25  # the width of the time buckets for client results
LOAD_RATE = 50.0  # requests per second of the client that the button starts
LOAD_KEYS = 1000  # the distinct keys of a client that reads
KILL_SHARD_LABEL = tr_noop("kill a shard")
RESTART_SHARDS_LABEL = tr_noop("restart dead shards")


@dataclass(slots=True)
class Tally:
    """Counts of one client's request outcomes, in time buckets.

    Attributes:
        load: The client.
        taken: The number of its requests that have been examined.
        waiting: The examined requests that had not finished yet.
        buckets: The count of each error text, by bucket number; "" counts successful replies.
        missed: The number of replies that were cache misses, by bucket number.
        spans: The spans of its first `covered` writes.
        covered: The number of writes in `spans`.
        marked: The lost writes that `spans` show.
    """

    load: Load
    taken: int = 0
    waiting: list[Request] = field(default_factory=list)
    buckets: dict[int, Counter[str]] = field(default_factory=dict)
    missed: Counter[int] = field(default_factory=Counter)
    spans: list[WriteSpan] = field(default_factory=list)
    covered: int = 0
    marked: Mapping[str, tuple[float, str]] = field(default_factory=dict)

    def count(self) -> list[Request]:
        """Count and return the requests that have finished since the last call."""
        fresh = [*self.waiting, *self.load.requests[self.taken :]]
        self.taken = len(self.load.requests)
        self.waiting = [each for each in fresh if each.ended is None]
        for each in fresh:
            if each.ended is not None:
                number = int(each.ended // BUCKET_SECONDS)
                self.buckets.setdefault(number, Counter())[each.error] += 1
                self.missed[number] += each.ok and each.hit is False
        return [each for each in fresh if each.ended is not None]

    def total(self) -> Counter[str]:
        """Return the count of each outcome over all buckets."""
        return sum(self.buckets.values(), Counter())

    def write_spans(self, lost: Mapping[str, tuple[float, str]]) -> list[WriteSpan]:
        """Return the spans of the writes before the first pending one, in the order to draw them.

        Each shard has its own outcome, so failures and losses can be thin. They go on top.
        """
        if lost != self.marked:
            self.spans, self.covered, self.marked = [], 0, lost
        fresh = takewhile(lambda each: each.ended is not None, self.load.requests[self.covered :])
        writes = (Write(x.key, 0, x.sent, x.ended, x.ok, error=x.error) for x in fresh)
        self.covered += extend_spans(self.spans, self.load.name, writes, lost)
        if len(self.spans) > SPANS_MAX:
            self.spans = coarsen_spans(self.spans)
        return sorted(self.spans, key=lambda span: span.outcome)


class ProxyWatch(ScenarioWatch[RingLab]):
    """Records frames of proxies and shards, and performs the actions of the view's buttons.

    Args:
        lab: The lab to watch.

    Attributes:
        title: The title of the recording, in English.
        traffic: The messages that the drawing shows.
    """

    traffic: ProxyTraffic
    title = tr_noop("Clients, proxies and shards")

    def __init__(self, lab: RingLab) -> None:
        super().__init__(lab)
        self._tallies: dict[str, Tally] = {}
        self._count_history: deque[tuple[float, dict[tuple[str, str], int]]] = deque()
        self._restored_rates: dict[tuple[str, str], float] = {}
        self._audit = WriteAudit(lab)
        self._followed = FollowedKeys(lab)
        self.traffic = ProxyTraffic(lab)
        self.recorder = self._make_recorder(
            "proxy",
            tr(self.title),
            FRAMES_MAX,
            bucket=BUCKET_SECONDS,
            loads=[],
            errors=[],
            flight_seconds=FLIGHT_SECONDS,
        )

    @any_thread()
    def sample(self) -> None:
        """Record a frame now."""
        with self._lock:
            snapshot = self.lab.snapshot()
            self._read_traffic()
            self._count()
            result = self._audit.update(self._placement(snapshot))
            self._record_writes()
            state = self._frame_state(snapshot, self._rates(snapshot.time, snapshot.proxies))
            state |= result | self._stored_data(snapshot)
            self.add(self.recorder, Frame(round(snapshot.time, TIME_DIGITS), state))

    def restore_state(self, state: Mapping[str, Json]) -> None:
        """Continue the check for lost writes and the request rates from a frame."""
        self._audit.restore(state)
        links: Any = state.get("links", ())
        self._restored_rates = {(proxy, shard): rate for proxy, shard, rate in links}

    def _placement(self, snapshot: Any) -> Placement | None:
        return ring_placement(self.lab, snapshot)

    def step(self, seconds: float) -> None:
        """Advance time to the next frame.

        Each frame queries the proxies, which report when each shard was last ejected. A shard
        cannot be ejected twice within the retry timeout, so the lab only has to poll during longer
        steps.
        """
        is_short = seconds * 1000 < self.lab.pool.server_retry_timeout_ms
        (Internals(self.lab).run_without_polling if is_short else self.lab.run_for)(seconds)

    def start_load(self, rate: float = LOAD_RATE, kind: LoadKind = "set") -> Load:
        """Start a client that sends `rate` requests per second; see `RingLab.load`."""
        self.sample()
        if kind == "set":  # a new key for every write, so that a later write can't hide a lost one
            load = self.lab.writer(rate=rate)
        else:  # skewed toward a few keys, so that a cache warms up while the reader watches
            load = self.lab.load(kind, rate=rate, keys=LOAD_KEYS, zipf=1.0)
        self.sample()
        return load

    def add_shard(self) -> None:
        """Start another shard and add it to the proxies' configuration."""
        self.do(self.lab.add_shard)

    def remove_shard(self, shard: str) -> None:
        """Remove a shard from the proxies' configuration and stop it."""
        self.do(lambda: self.lab.remove_shard(shard))

    def kill_shard(self) -> None:
        """Kill the running shard that has the most keys.

        Raises:
            ValueError: No shard is running.
        """
        running = [each for each in self.lab.snapshot().shards if each.state == "running"]
        if not running:
            raise translated_refusal(ValueError, tr_noop("No shard is running."))
        self.kill(max(running, key=lambda shard: shard.keys).name)

    def restart_shards(self) -> None:
        """Restart every shard of the pool whose process has ended.

        Raises:
            ValueError: There is none.
        """
        dead = self._dead_shards()
        if not dead:
            raise translated_refusal(ValueError, tr_noop("No shard is dead."))
        for name in dead:
            self.restart(name)

    # -- internals -------------------------------------------------------------------------------

    def _read_traffic(self) -> None:
        self.traffic.typed.update()
        self.traffic.record(self.recorder)

    def _stored_data(self, snapshot: Any) -> dict[str, Json]:
        """Return what each shard has under the keys of typed commands, and where those went."""
        typed, ejected = self.traffic.typed, {each.name: each.ejected for each in snapshot.shards}
        return typed.state(ejected) | self._followed.read(typed.keys, ejected)

    def _dead_shards(self) -> list[str]:
        return [each.name for each in self.lab.shards if self.lab.roles.is_dead(each.name)]

    def _usefulness(self, snapshot: RingSnapshot) -> dict[str, bool]:
        """Return whether each button, other than the one that heals, would show its point now."""
        return {
            KILL_SHARD_LABEL: sum(each.state == "running" for each in snapshot.shards) > 1,
            RESTART_SHARDS_LABEL: bool(self._dead_shards()),
        }

    def _writers(self) -> list[Tally]:
        return [tally for tally in self._tallies.values() if tally.load.kind == "set"]

    def _record_writes(self) -> None:
        lost = self._audit.lost
        spans = (x for each in self._writers() for x in each.write_spans(lost.of(each.load.name)))
        self.recorder.set_meta(writes=[each.to_plain() for each in spans])

    def _count(self) -> None:
        """Update the clients' outcome counts and store them in the recording's metadata."""
        for load in self.lab.loads:
            finished = self._tallies.setdefault(load.name, Tally(load)).count()
            self._show_refused(load, finished)
        totals = [tally.total() for tally in self._tallies.values()]
        errors = list(dict.fromkeys(text for total in totals for text in total if text))
        loads: list[Json] = [
            {"name": name, "kind": tally.load.kind, "buckets": _buckets(tally, errors)}
            for name, tally in self._tallies.items()
        ]
        self.recorder.set_meta(loads=loads, errors=[without_class_name(each) for each in errors])

    def _show_refused(self, load: Load, requests: Iterable[Request]) -> None:
        """Draw the requests that a dead proxy refused, which leave no trace in the journal."""
        proxy = self.traffic.last_proxy.get(load._at)
        command = "SET" if load.kind == "set" else "GET"
        for each in requests:
            if proxy and "Error 111" in each.error and self.lab.backend.state(proxy) != "running":
                self.traffic.add_refused(each.sent, load._at, proxy, f"{command} {each.key}")

    def _shares(self, snapshot: RingSnapshot) -> dict[str, float]:
        """Return each shard's share of the hashes, among the shards that are not ejected."""
        pool = self.lab.pool
        live = {name: each for name, each in pool.servers.items() if name not in snapshot.ejected}
        if pool.distribution == "ketama" and live:
            sizes = _arc_lengths(tuple((each.label, each.weight) for each in live.values()))
        else:
            sizes = tuple(
                each.weight if pool.distribution == "modula" else 1 for each in live.values()
            )
        return {name: share / 100 for name, share in zip(live, _percentages(sizes), strict=True)}

    def replay_action(self, action: Action) -> None:
        """Replay a recorded action, using recorded proxy queries to update the request rates."""
        if action.do == "ask":
            self._rates(self.lab.now, self.lab.topology())
        else:
            super().replay_action(action)

    def _rates(self, now: float, proxies: Iterable[ProxyState]) -> dict[tuple[str, str], float]:
        """Return the requests per second from each proxy to each shard, over the last second."""
        counts = {
            (proxy.name, server.name): server.requests
            for proxy in proxies
            for server in proxy.servers
        }
        while len(self._count_history) > 1 and self._count_history[1][0] <= now - RATE_SECONDS:
            self._count_history.popleft()
        since, before = self._count_history[0] if self._count_history else (now, {})
        self._count_history.append((now, counts))
        span = now - since
        if span < RATE_SECONDS_MIN:
            return {pair: self._restored_rates.get(pair, 0.0) for pair in counts}
        # A restarted proxy counts from zero again.
        return {
            pair: max(0, count - before.get(pair, count)) / span for pair, count in counts.items()
        }

    def _frame_state(
        self, snapshot: RingSnapshot, rates: Mapping[tuple[str, str], float]
    ) -> dict[str, Json]:
        """Return the state of the proxies and shards as a frame's JSON data."""
        proxies: list[Json] = [
            {
                "name": proxy.name,
                "state": _state_of(proxy),
                "clients": proxy.clients,
                "ejections": proxy.ejections,
                "rate": _total_rate(rates, 0, proxy.name),
                "connections": sum(server.connections for server in proxy.servers),
            }
            for proxy in snapshot.proxies
        ]
        shares = self._shares(snapshot)
        shards: list[Json] = [
            {
                "name": shard.name,
                "state": _state_of(shard),
                "keys": shard.keys,
                "weight": shard.weight,
                "ejected": list(shard.ejected),
                "rate": _total_rate(rates, 1, shard.name),
                "failures": shard.failures,
                "share": shares.get(shard.name, 0),
            }
            for shard in snapshot.shards
        ]
        total = sum((tally.total() for tally in self._tallies.values()), Counter[str]())
        answered = total.pop("", 0)
        writes = sum((tally.total() for tally in self._writers()), Counter[str]())
        useful = self._usefulness(snapshot) | {"heal all": bool(snapshot.cuts or snapshot.delays)}
        return {
            "proxies": proxies,
            "shards": shards,
            "links": [[*pair, round(rate, 1)] for pair, rate in rates.items()],
            "answered": answered,
            "missed": sum(tally.missed.total() for tally in self._tallies.values()),
            "failed": sum(total.values()),
            "writes": {"acknowledged": writes[""], "failed": writes.total() - writes[""]},
            "unavailable": [name for name, is_useful in useful.items() if not is_useful],
            "hosts": [*dict.fromkeys(load._at for load in self.lab.loads)],
            "distribution": self.lab.pool.distribution,
            "cuts": [list(pair) for pair in snapshot.cuts],
            "delays": [list(delay) for delay in snapshot.delays],
        }


@lru_cache(maxsize=32)
def _arc_lengths(servers: tuple[tuple[bytes, int], ...]) -> tuple[int, ...]:
    """Return how much of the ketama ring each (label, weight) owns."""
    counts = ketama_counts([weight for _, weight in servers])
    ring = Continuum((at, points_of(label, counts[at])) for at, (label, _) in enumerate(servers))
    lengths, places = [0] * len(servers), ring.places
    for at, owner in enumerate(ring.owners):  # a point owns the arc that ends at it
        lengths[owner] += (places[at] - places[at - 1]) % CIRCLE_SIZE
    return tuple(lengths)


def _percentages(sizes: Sequence[int]) -> list[int]:
    """Round shares to whole percentages that add up to 100, by the largest remainders."""
    parts = [divmod(100 * size, sum(sizes)) for size in sizes]
    ranked = sorted(range(len(parts)), key=lambda at: -parts[at][1])
    rounded_up = ranked[: 100 - sum(whole for whole, _ in parts)]
    return [whole + (at in rounded_up) for at, (whole, _) in enumerate(parts)]


def _state_of(node: Any) -> str:
    """Return a node's process state, or "silent" if it is running but does not answer."""
    return "silent" if node.state == "running" and not node.up else str(node.state)


def _total_rate(rates: Mapping[tuple[str, str], float], side: int, name: str) -> float:
    """Sum the request rates from the proxy (`side` 0) or to the shard (`side` 1) called `name`."""
    return round(sum(rate for pair, rate in rates.items() if pair[side] == name), 1)


def _buckets(tally: Tally, errors: Sequence[str]) -> list[Json]:
    """Return [bucket, replies, [[error index, count]], cache misses] for each bucket, in order."""
    return [
        [
            at,
            bucket[""],
            [[errors.index(text), n] for text, n in bucket.items() if text],
            tally.missed[at],
        ]
        for at, bucket in sorted(tally.buckets.items())
    ]


class ProxyView(LabView[RingLab]):
    """A view of clients, proxies and shards, with a timeline of events.

    Attributes:
        watch: The watch that records the lab and performs the reader's actions.
    """

    watch: ProxyWatch
    watch_class: ClassVar[type[Any]] = ProxyWatch
    featured: tuple[str, ...] = ("start a client", "add a shard", "heal all")

    def rows(self) -> list[list[Control]]:
        """Return the controls for nodes, links, time, clients and settings."""
        kinds = [
            (trc("client", "writes"), "set"),
            (trc("client", "reads"), "get"),
            (trc("client", "uses a cache"), "cache"),
        ]
        return [
            [
                *self.node_row(),
                self.button(
                    tr_noop("add a shard"),
                    self._add_shard,
                    tr("Start a server and add it to the pool"),
                ),
                self.button(
                    tr_noop("remove this shard"),
                    self._remove_shard,
                    tr("Take the selected shard out of the pool, then stop it"),
                ),
                self.button(
                    KILL_SHARD_LABEL, self._kill_shard, tr("Kill the shard that has the most keys")
                ),
                self.button(
                    RESTART_SHARDS_LABEL,
                    self._restart_shards,
                    tr("Start them again at the same addresses"),
                ),
            ],
            self.link_row(),
            [
                *self.time_controls(),
                *self.run_buttons(),
                Control("toggle", tr_noop("client"), options=kinds),
                self.button(
                    tr_noop("start a client"),
                    self._start_load,
                    tr("Send {rate:g} requests a second through the proxy", rate=LOAD_RATE),
                ),
            ],
            setting_controls(self, RING_SETTINGS, "reload"),
        ]

    def update_choices(self) -> None:
        """Update the selectors and the settings."""
        super().update_choices()
        show_settings(self, RING_SETTINGS)

    def _start_load(self) -> None:
        self.watch.start_load(kind=self.panel["client"].value)

    def _kill_shard(self) -> None:
        self.watch.kill_shard()

    def _restart_shards(self) -> None:
        self.watch.restart_shards()

    def _add_shard(self) -> None:
        self.watch.add_shard()
        self.update_choices()

    def _remove_shard(self) -> None:
        shards = [each.name for each in self.lab.shards]
        if self.node not in shards:
            message = tr_noop("{node} is not a shard. Choose a shard as the node.")
            raise translated_refusal(ValueError, message, node=self.node)
        if len(shards) == 1:
            message = tr_noop("{node} is the only shard, and a pool needs one.")
            raise translated_refusal(ValueError, message, node=self.node)
        self.watch.remove_shard(self.node)
        self.update_choices()

    def receive(self, message: dict[str, Any]) -> None:
        """Refresh the selectors first, because the clicked node may be newer than their options."""
        self.update_choices()
        super().receive(message)

    def _node_choices(self) -> list[str]:
        lab = self.watch.lab
        return [each.name for each in (*lab.shards, *lab.proxies)]

    def _link_choices(self) -> list[str]:
        """Return the links that carry traffic; shards never talk to each other."""
        lab = self.watch.lab
        links = [f"{proxy.name} - {shard.name}" for proxy in lab.proxies for shard in lab.shards]
        return links + [f"client - {proxy.name}" for proxy in lab.proxies]


@fallback_for("proxy")
def _proxy_fallback(recording: Recording) -> str:
    if not recording.frames:
        return f"<p>{tr('Nothing was recorded.')}</p>"
    state = recording.frames[-1].state
    answers = trn("{count:,} answer", "{count:,} answers", cast("int", state["answered"]))
    errors = trn("{count:,} error", "{count:,} errors", cast("int", state["failed"]))
    lines = [tr("The clients saw {answers} and {errors}.", answers=answers, errors=errors)]
    if state["missed"]:
        lines.append(
            tr("{count} of the answers were cache misses.", count=cell_text(state["missed"]))
        )
    if isinstance(result := state.get("result"), dict) and result["text"]:
        lines.append(html.escape(str(result["text"])))
    texts = recording.meta.get("errors")
    if isinstance(texts, list) and texts:
        lines.append(tr("Errors: {errors}.", errors=html.escape("; ".join(map(str, texts)))))
    shards = node_rows(state["shards"], ("name", "state", "weight", "keys", "rate", "failures"))
    for row, shard in zip(shards, _as_dict_list(state["shards"]), strict=False):
        row.append(_join_names(shard["ejected"]))
    proxies = node_rows(state["proxies"], ("name", "state", "clients", "rate", "ejections"))
    shard_head = (
        tr("shard"),
        tr("state"),
        tr("weight"),
        trc("column", "keys"),
        tr("requests/s"),
        trc("column", "failures"),
        trc("column", "ejected by"),
    )
    proxy_head = (
        tr("proxy"),
        tr("state"),
        trc("column", "clients"),
        tr("requests/s"),
        trc("column", "ejections"),
    )
    return (
        "".join(f"<p>{line}</p>" for line in lines)
        + table_html(shard_head, shards, numbers=(2, 3, 4, 5))
        + table_html(proxy_head, proxies, numbers=(2, 3, 4))
    )


def _as_dict_list(listed: Json) -> list[dict[str, Json]]:
    return [each for each in listed if isinstance(each, dict)] if isinstance(listed, list) else []


def _join_names(names: Json) -> str:
    return ", ".join(map(str, names)) if isinstance(names, list | tuple) else ""
