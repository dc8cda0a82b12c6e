"""Chaos test: kill, pause, partition, delay and reconfigure proxies and shards under load.

A run is determined by its seed and uses virtual time. Clients send pipelines to the proxies over
raw connections. Each request has only one correct reply: `INCRBY` of a new key by a unique number
returns that number, and a read returns what was written to the key. A reply that is lost,
duplicated, reordered or meant for another key is therefore detected at once. The run also checks
these invariants:

- a connection closes only if its proxy was killed or the test dropped it, never on a reload;
- a request is answered within `timeout`, unless its proxy was paused or its client cut off;
- once all faults are healed, every request is answered and the proxies hold no leftover state;
- an acknowledged write is on exactly one shard, which owned its key at some time between request
  and reply according to the proxy's pool and live shards.

```console
$ python -m tests.ring.chaos --seed 1 --count 200
$ python -m tests.ring.chaos --seed 4711 --count 1 --seconds 300   # one run, longer
```
"""

import argparse
import asyncio
import re
import sys
import time
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from random import Random
from typing import Any

from redislab import RingLab
from redislab.labs.proxy.pool import PoolConfig
from redislab.ring.placement import Placement
from redislab.wire.replies import Reply
from redislab.worlds.base import LogLine
from redislab.worlds.sim.faults import NetworkSettings
from redislab.worlds.tasks import cancel_task
from tests.ring.chaosclient import (
    BURST_SIZES,
    PENDING_REQUESTS_MAX,
    Client,
    TrackedRequest,
    matches_expected,
)

# The proxies' `timeout` for a request to a shard.
TIMEOUT_S = 0.4
# The allowance for network latency on top of the timeout, excluding deliberately slowed links.
LATENCY_MARGIN_S = 0.1
# The time allowed to recover from a pause or partition. For a longer fault it is about the fault's
# duration, because TCP doubles its retransmission timeout.
RECOVERY_S = 4.0
# How long the last requests get for their replies at the end of a run.
SETTLE_S = 8.0
CLIENTS_PER_PROXY = 3
SHARDS_MAX = 6
# The errors that a proxy may return: its own, or those caused by a server that is starting.
ALLOWED_ERRORS = {
    b"ERR Connection refused",
    b"ERR Connection reset by peer",
    b"ERR Connection timed out",
    b"ERR Invalid argument",
    b"ERR unknown",
    b"ERR Broken pipe",
}
_EJECTION_LOG_PATTERN = re.compile(r"update pool '\w+' to (delete|add) server '(\S+ )?(\S+)'")


@dataclass
class Report:
    """The result of one chaos run.

    Attributes:
        seed: The run's seed.
        steps: The actions taken, in order.
        violations: The invariant violations found.
        requests: The number of requests sent.
        errors: The number of replies for each error message.
        lost: The number of requests lost with a broken connection.
        checked: The number of acknowledged writes whose location was verified.
        max_in_flight: The largest number of requests that a proxy had in flight.
    """

    seed: int
    steps: list[str] = field(default_factory=list)
    violations: list[str] = field(default_factory=list)
    requests: int = 0
    errors: Counter[bytes] = field(default_factory=Counter)
    lost: int = 0
    checked: int = 0
    max_in_flight: int = 0

    def __str__(self) -> str:
        verdict = (
            f"{len(self.violations)} WRONG: {self.violations[:3]}" if self.violations else "ok"
        )
        return (
            f"seed {self.seed}: {len(self.steps)} steps, {self.requests} requests,"
            f" {sum(self.errors.values())} errors, {self.lost} lost, {self.checked} writes"
            f" checked, at most {self.max_in_flight} in flight; {verdict}"
        )


class WatchedLab(RingLab):
    """A lab that exposes the pool configuration being loaded into its proxies."""

    @property
    def latest(self) -> PoolConfig:
        """The pool configuration in the proxies' files."""
        return getattr(self, "_latest", self.pool)

    def _reload(self, pool: PoolConfig, description: str) -> None:
        """Remember the pool configuration, then load it into the proxies."""
        self._latest = pool
        super()._reload(pool, description)


class Chaos:
    """One chaos run.

    Args:
        lab: A freshly started lab to inject faults into.
        seed: The seed for all random choices.
        seconds: The duration in virtual time.
    """

    def __init__(self, lab: WatchedLab, seed: int, seconds: float) -> None:
        self.lab = lab
        self.seed = seed
        self.random = Random(f"chaos {seed}")
        self.report = Report(seed)
        self.clients = [
            Client(self, f"client-{proxy}-{number}", proxy.name)
            for proxy in lab.proxies
            for number in range(CLIENTS_PER_PROXY)
        ]
        self._seconds = seconds
        self._removed_shards: list[str] = []
        # Per proxy: the periods of faults that its clients notice, and the times their connections
        # broke.
        self._outages: dict[str, list[list[float]]] = {each.name: [] for each in lab.proxies}
        self._breaks: dict[str, list[float]] = {each.name: [] for each in lab.proxies}
        self._history = {each.name: PlacementHistory(lab.pool) for each in lab.proxies}
        lab.backend.log_watchers.append(self._on_log_line)  # type: ignore[attr-defined]

    def run(self) -> Report:
        """Inject faults, heal them, check the invariants and return the report."""
        lab, random = self.lab, self.random
        tasks = lab.run(self._start_clients())
        while lab.now < self._seconds:
            lab.run_for(random.choice((0.02, 0.1, 0.3, 0.7, 2.0, 3.0)))
            self._run_random_step()
            self._check_bounds()
        self._recover_all()
        outages = [each for found in self._outages.values() for each in found]
        lab.run_until(max([lab.now + RECOVERY_S, *(end for _, end in outages)]))
        for client in self.clients:
            client.is_quiet = True
        lab.run_for(SETTLE_S)
        for client in self.clients:
            if client.waiting:
                self.record_violation(f"{client.name} waits for {client.waiting[0]}")
        lab.run(self._stop_clients(tasks))
        lab.run_for(1)
        self._check_no_leaks()
        self._check_key_locations()
        self.report.requests = sum(len(client.requests) for client in self.clients)
        return self.report

    def record_violation(self, message: str) -> None:
        """Record an invariant violation."""
        self.report.violations.append(f"{self.lab.now:.3f}: {message[:400]}")

    async def _start_clients(self) -> list[asyncio.Task[None]]:
        loop = asyncio.get_running_loop()
        return [loop.create_task(client.run(), name=client.name) for client in self.clients]

    async def _stop_clients(self, tasks: list[asyncio.Task[None]]) -> None:
        for task in tasks:
            await cancel_task(task)
        for proxy in self._breaks.values():
            proxy.append(self.lab.now)
        for client in self.clients:
            client.close()

    # -- client callbacks ------------------------------------------------------------------------

    def check_reply(self, client: Client, request: TrackedRequest, reply: Reply) -> None:
        """Check a reply's latency and content."""
        assert request.ended is not None
        took = request.ended - request.sent
        if took > TIMEOUT_S + LATENCY_MARGIN_S and not self._overlaps_outage(client.proxy, request):
            self.record_violation(f"{client.name} waited {took:.3f} s for {request}")
        if reply.is_error:
            self.report.errors[reply.text or b""] += 1
            if reply.text not in ALLOWED_ERRORS:
                self.record_violation(f"{client.name} gets {reply} for {request}")
            return
        request.acknowledged = True
        if not matches_expected(request.expected, reply):
            self.record_violation(f"{client.name} gets {reply} for {request}")

    def check_disconnect(self, client: Client, exc: Exception | None) -> None:
        """Check that a closed connection was caused by an injected fault."""
        self.report.lost += len(client.waiting)
        # If a connection broke while being established, the client sees it start after the break.
        if not any(at + LATENCY_MARGIN_S >= client.since for at in self._breaks[client.proxy]):
            self.record_violation(f"{client.name} was disconnected: {exc!r}")

    def _overlaps_outage(self, proxy: str, request: TrackedRequest) -> bool:
        """Return whether a request was in flight during an outage of its proxy."""
        return any(
            begin <= (request.ended or self.lab.now) and request.sent <= end
            for begin, end in self._outages[proxy]
        )

    @contextmanager
    def _expect_disconnects(self, proxy: str) -> Iterator[None]:
        """Allow the proxy's client connections to break during the block."""
        self._breaks[proxy].append(float("inf"))
        yield
        self._breaks[proxy][-1] = self.lab.now

    def _mark_outage(self, proxy: str, *, begins: bool) -> None:
        """Record the start of a proxy's outage, or its end plus time for TCP to recover."""
        outages = self._outages[proxy]
        if begins:
            # If TCP has not retransmitted since the last outage, its backoff keeps doubling.
            is_same = bool(outages) and outages[-1][1] > self.lab.now
            begin = outages[-1][0] if is_same else self.lab.now
            outages.append([begin, float("inf")])
            return
        for each in outages:
            if each[1] == float("inf"):
                each[1] = self.lab.now + max(RECOVERY_S, 1.2 * (self.lab.now - each[0]))

    # -- fault injection -------------------------------------------------------------------------

    def _run_random_step(self) -> None:
        random, lab = self.random, self.lab
        shard = random.choice(lab.shards).name
        proxy = random.choice(lab.proxies).name
        states = {name: lab.backend.state(name) for name in lab.nodes}
        match random.choices(list(_STEP_WEIGHTS), list(_STEP_WEIGHTS.values()))[0]:
            case "kill shard" if states[shard] != "killed":
                self._run_step(f"kill {shard}", lambda: lab.kill(shard))
            case "restart shard":
                self._run_step(f"restart {shard}", lambda: lab.restart(shard))
            case "pause shard" if states[shard] == "running":
                self._run_step(f"pause {shard}", lambda: lab.pause(shard))
            case "recover shards":
                self._run_step("recover shards", self._recover_shards)
            case "kill proxy" if states[proxy] != "killed":
                self._mark_outage(proxy, begins=True)
                with self._expect_disconnects(proxy):
                    self._run_step(f"kill {proxy}", lambda: lab.kill(proxy))
            case "pause proxy" if states[proxy] == "running":
                self._mark_outage(proxy, begins=True)
                self._run_step(f"pause {proxy}", lambda: lab.pause(proxy))
            case "recover proxies":
                self._run_step("recover proxies", self._recover_proxies)
            case "cut":
                direction = random.choice(("both", f"{proxy}->{shard}", f"{shard}->{proxy}"))
                self._run_step(
                    f"cut {proxy} {shard} {direction}", lambda: lab.cut(proxy, shard, direction)
                )
            case "cut client":
                self._mark_outage(proxy, begins=True)
                self._run_step(f"cut client {proxy}", lambda: lab.cut("client", proxy))
            case "slow":
                seconds = random.choice((0.01, 0.1, 0.19, 0.21, 0.5))
                self._run_step(
                    f"slow {proxy} {shard} {seconds}", lambda: lab.delay(proxy, shard, seconds)
                )
            case "drop":
                self._run_step(f"drop {proxy} {shard}", lambda: lab.drop(proxy, shard))
            case "drop client":
                with self._expect_disconnects(proxy):
                    self._run_step(f"drop client {proxy}", lambda: lab.drop("client", proxy))
                    lab.run_for(0.01)
            case "heal":
                self._run_step("heal", self._heal)
            case "add" if len(lab.shards) < SHARDS_MAX:
                self._run_step("add", lambda: lab.add_shard(random.randint(1, 3)))
            case "remove" if len(lab.shards) > 1:
                self._removed_shards.append(shard)
                self._run_step(f"remove {shard}", lambda: lab.remove_shard(shard))
            case "reload":
                changes = self._random_config_change(shard)
                self._run_step(f"reload {changes}", lambda: lab.reload(**changes))

    def _random_config_change(self, shard: str) -> Any:
        random = self.random
        return random.choice(
            (
                {},
                {"hash": random.choice(("md5", "murmur", "fnv1a_64", "crc16"))},
                {"distribution": random.choice(("ketama", "modula"))},
                {"weights": {shard: random.randint(1, 4)}},
                {"hash_tag": random.choice(("", "-:"))},
                {"server_failure_limit": random.randint(1, 3)},
                {"server_retry_timeout_ms": random.choice((300, 2000, 10_000))},
                {"auto_eject": random.random() < 0.8},
                # No existing connection matches the new configuration, so all are retired.
                *[
                    {
                        "proxy_config": PROXY_OPTIONS
                        | {"server_connections": str(random.randint(1, 3))}
                    }
                ]
                * 4,
            )
        )

    def _run_step(self, step: str, act: Any) -> None:
        """Record a step in the report with the current time, and run it."""
        self.report.steps.append(f"{self.lab.now:.3f} {step}")
        act()

    def _recover_shards(self) -> None:
        """Resume paused shards and restart dead ones."""
        for shard in self.lab.shards:
            state = self.lab.backend.state(shard.name)
            if state == "paused":
                self.lab.resume(shard)
            elif state != "running":
                self.lab.restart(shard)

    def _recover_proxies(self) -> None:
        """Resume paused proxies and restart dead ones."""
        for proxy in self.lab.proxies:
            state = self.lab.backend.state(proxy.name)
            if state == "paused":
                self.lab.resume(proxy)
            elif state != "running":
                self.lab.restart(proxy)
                self._history[proxy.name].use(self.lab.now, self.lab.pool)
            if state != "running" and ("client", proxy.name) not in self.lab.cuts:
                self._mark_outage(proxy.name, begins=False)

    def _heal(self) -> None:
        """Heal the network, and end the outages of running proxies that were cut off."""
        cut = {proxy for client, proxy in self.lab.cuts if client == "client"}
        self.lab.heal()
        for proxy in cut:
            if self.lab.backend.state(proxy) == "running":
                self._mark_outage(proxy, begins=False)

    def _recover_all(self) -> None:
        for act in (self._heal, self._recover_shards, self._recover_proxies, self._heal):
            self._run_step(act.__name__, act)

    # -- key placement ---------------------------------------------------------------------------

    def _on_log_line(self, name: str, line: LogLine) -> None:
        """Update a proxy's placement history when it logs an ejection, return or reload."""
        history = self._history.get(name)
        if history is None:
            return
        found = _EJECTION_LOG_PATTERN.search(line.text)
        if found is not None:
            history.change(line.time, found[3], is_live=found[1] == "add")
        elif line.text.endswith("is in force"):
            history.use(line.time, self.lab.latest)

    def _check_key_locations(self) -> None:
        """Check that every acknowledged write is on its owner and on no other shard."""
        lab = self.lab
        locations: dict[bytes, list[str]] = {}
        for name in dict.fromkeys([*(shard.name for shard in lab.shards), *self._removed_shards]):
            if lab.backend.state(name) != "running":
                lab.restart(name)
                lab.run_for(0.5)
            for key in lab.shard_client(name, at="observer").keys("*"):
                locations.setdefault(key, []).append(name)
        for key, found in locations.items():
            if len(found) > 1:
                self.record_violation(f"{key!r} is on {found}")
        for client in self.clients:
            history = self._history[client.proxy]
            for request in client.requests:
                if not request.acknowledged or request.ended is None:
                    continue
                for key in request.written:
                    self.report.checked += 1
                    owners = history.owners(key, request.sent, request.ended)
                    found = locations.get(key, [])
                    if len(found) != 1 or found[0] not in owners:
                        self.record_violation(
                            f"{key!r} of {request} is on {found}, not on {owners}"
                        )

    # -- proxy resources -------------------------------------------------------------------------

    def _check_bounds(self) -> None:
        """Check that no proxy holds more requests or sessions than its clients account for."""
        for proxy in self.lab.proxies:
            node = self.lab.backend.running(proxy.name)  # type: ignore[attr-defined]
            if node is None:
                continue
            pool = node.pools["alpha"]
            clients = [client for client in self.clients if client.proxy == proxy.name]
            waiting = sum(
                len(connection.waiting) for each in pool.shards for connection in each.connections
            )
            self.report.max_in_flight = max(self.report.max_in_flight, waiting)
            # A split request counts once per shard.
            if waiting > len(clients) * (PENDING_REQUESTS_MAX + max(BURST_SIZES)) * SHARDS_MAX:
                self.record_violation(f"{proxy} has {waiting} requests in flight")
            # After a pause, the proxy accepts all queued connections before it notices the closed
            # ones.
            is_recovering = any(end > self.lab.now for _, end in self._outages[proxy.name])
            if len(pool.sessions) > 2 * len(clients) and not is_recovering:
                self.record_violation(f"{proxy} has {len(pool.sessions)} clients")

    def _check_no_leaks(self) -> None:
        """Check that only server connections remain once all clients have disconnected."""
        network = self.lab.backend.network  # type: ignore[attr-defined]
        for proxy in self.lab.proxies:
            pool = self.lab.backend.running(proxy.name).pools["alpha"]  # type: ignore[attr-defined]
            connections = [connection for each in pool.shards for connection in each.connections]
            left = {
                "clients": len(pool.sessions),
                "waiting": sum(len(connection.waiting) for connection in connections),
                "unsent": sum(len(connection.unsent) for connection in connections),
                "tasks": sum(connection._connect_task is not None for connection in connections),
                "connections": len(network.process(proxy.name).transports)
                - sum(connection.is_open for connection in connections),
            }
            if any(left.values()):
                self.record_violation(f"{proxy} has leaked: {left}")


class PlacementHistory:
    """The placements that a proxy has used over time, given its pool and live shards."""

    def __init__(self, pool: PoolConfig) -> None:
        self._ejected: set[str] = set()
        self._entries: list[tuple[float, Placement]] = []
        self.use(0.0, pool)

    def use(self, now: float, pool: PoolConfig) -> None:
        """Record a switch to a new pool configuration, with no shard ejected."""
        self._ejected = set()
        self._pool = pool
        self._add(now)

    def change(self, now: float, shard: str, *, is_live: bool) -> None:
        """Record that a shard was ejected or returned."""
        if is_live:
            self._ejected.discard(shard)
        else:
            self._ejected.add(shard)
        self._add(now)

    def owners(self, key: bytes, sent: float, ended: float) -> set[str]:
        """Return the shards that a key may have been sent to between two times."""
        found = set()
        for index, (since, placement) in enumerate(self._entries):
            until = self._entries[index + 1][0] if index + 1 < len(self._entries) else ended
            if since <= ended and until >= sent and placement.live:
                found.add(placement.owner(key).name)
        return found

    def _add(self, now: float) -> None:
        """Append the placement for the current pool and its live shards."""
        placement = self._pool.placement(Random(0))
        live = [n for n, each in enumerate(placement.servers) if each.name not in self._ejected]
        placement.rebuild(live)
        self._entries.append((now, placement))


# -v 6 logs ejections.
PROXY_OPTIONS = {"verbosity": "6"}
_STEP_WEIGHTS = {
    "kill shard": 6,
    "restart shard": 4,
    "pause shard": 4,
    "recover shards": 8,
    "kill proxy": 1,
    "pause proxy": 2,
    "recover proxies": 6,
    "cut": 5,
    "cut client": 1,
    "slow": 5,
    "drop": 2,
    "drop client": 1,
    "heal": 6,
    "add": 4,
    "remove": 3,
    "reload": 8,
}


def run(seed: int, seconds: float = 120.0) -> Report:
    """Run one chaos test in virtual time."""
    random = Random(f"lab {seed}")
    with WatchedLab(
        world="sim",
        seed=seed,
        shards=random.randint(1, 4),
        proxies=2,
        hash=random.choice(("md5", "fnv1a_64", "murmur")),
        distribution=random.choice(("ketama", "ketama", "modula")),
        auto_eject=random.random() < 0.8,
        server_failure_limit=random.randint(1, 2),
        server_retry_timeout_ms=random.choice((300, 2000)),
        timeout_ms=int(TIMEOUT_S * 1000),
        # With "everysec", an acknowledged write may not be in the file yet.
        config={"appendonly": "yes", "appendfsync": "always"},
        proxy_config=PROXY_OPTIONS | {"server_connections": str(random.choice((1, 1, 3)))},
        faults=NetworkSettings(
            latency_seconds=random.choice((0.000_25, 0.01)), jitter_seconds=0.002
        ),
        messages_max=1000,
    ) as lab:
        return Chaos(lab, seed, seconds).run()


def main() -> None:
    """Run a range of seeds and report those that fail."""
    parser = argparse.ArgumentParser(description=__doc__.partition("\n")[0])
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--count", type=int, default=1)
    parser.add_argument("--seconds", type=float, default=120.0)
    arguments = parser.parse_args()
    began = time.perf_counter()
    bad = 0
    for seed in range(arguments.seed, arguments.seed + arguments.count):
        report = run(seed, arguments.seconds)
        bad += bool(report.violations)
        if report.violations or arguments.count == 1:
            sys.stdout.write(f"{report}\n")
    took = time.perf_counter() - began
    sys.stdout.write(f"{arguments.count} runs, {bad} failed, {took:.1f} s\n")


if __name__ == "__main__":
    main()
