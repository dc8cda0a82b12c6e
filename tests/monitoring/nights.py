"""Record lesson 8.1's nights in `sim`: every incident, and routine events that need no operator.

    python -m tests.monitoring.nights [NAME ...]

stores them in the package, with the alerts that promtool finds. Time is not scaled. A node
counts as down if it doesn't answer within half a second, whereas the real exporter waits longer.
"""

import json
import sys
from bisect import bisect_right
from collections.abc import Callable, Iterator, Sequence
from dataclasses import asdict

from redislab import ClusterLab, ReplicationLab, SentinelLab, SingleLab
from redislab.experiments.monitoring import SCRAPE_SECONDS, Night, load_nights
from redislab.incidents import Game, Hosts, Sample, Shop, find_incident, incidents
from redislab.incidents.monitor import Monitor
from tests.conventions.source_files import ROOT
from tests.monitoring.exporter import metrics_of
from tests.monitoring.promtool import first_alerts

NIGHTS = ROOT / "redislab/lessons/on_call/nights.jsonl"
CALM_SECONDS, NIGHT_SECONDS = 130, 360
SEED = 1


class Routine:
    """A shop on a healthy lab, sampled like a game. A `Game` can't be used: it needs a symptom."""

    def __init__(self, lab) -> None:
        self.lab = lab
        self.samples: list[Sample] = []
        self.shop = Shop(lab, lambda: self.hosts.dns)
        self.monitor = Monitor(lab, self.shop.counts)
        self.hosts = Hosts(lab, self.monitor.call)

    def run_for(self, seconds: int) -> None:
        for _ in range(seconds):
            self.lab.run_until(int(self.lab.now) + 1)
            self.samples.append(self.monitor.sample(list(self.lab.nodes)))


def _network_blip(night: Routine) -> None:
    master, *replicas = night.lab.nodes
    for replica in replicas:
        night.lab.drop(master, replica)
        night.lab.cut(master, replica)
    night.run_for(20)
    night.lab.heal()


def _new_replica(night: Routine) -> None:
    """Replace a replica's machine. The snapshot for its full sync takes about 45 seconds."""
    master, replica, _ = night.lab.nodes
    delay = 45_000_000 // night.monitor.call(master, "DBSIZE")
    night.monitor.call(master, "CONFIG", "SET", "rdb-key-save-delay", delay)
    night.hosts.kill(replica)
    night.lab.restart(replica, wipe=True)


def _switchover(night: Routine) -> None:
    """Switch masters. The shop follows the DNS name once its connections are 30 seconds old."""
    old, new, other = night.lab.nodes.values()
    night.monitor.call(old.name, "FAILOVER", "TO", new.host, new.port, "TIMEOUT", 30_000)
    night.run_for(2)
    night.hosts.dns = new.name
    night.monitor.call(other.name, "REPLICAOF", new.host, new.port)
    night.run_for(30)
    night.shop.service.stop()
    night.shop.service.start()


def _failover(night: Routine) -> None:
    master = night.lab.owner("order:1").name
    night.hosts.kill(master)
    night.run_for(40)
    night.hosts.start(master)


def _full_cache(night: Routine) -> None:
    """Lower `maxmemory` until a tenth of the products no longer fit."""
    node = night.lab.node.name
    limit = night.samples[-1].nodes[node]["used_memory"] - 20 * night.shop.product_bytes
    night.monitor.call(node, "CONFIG", "SET", "maxmemory-policy", "volatile-lru")
    night.monitor.call(node, "CONFIG", "SET", "maxmemory", limit)


ROUTINES: dict[str, tuple[Callable, Callable[[Routine], None]]] = {
    "network blip": (ReplicationLab, _network_blip),
    "new replica": (ReplicationLab, _new_replica),
    "switchover": (ReplicationLab, _switchover),
    "Sentinel failover": (lambda **x: SentinelLab(down_after_ms=5000, **x), _failover),
    "Cluster failover": (lambda **x: ClusterLab(node_timeout_ms=15_000, **x), _failover),
    "full cache": (SingleLab, _full_cache),
}


def names() -> list[str]:
    """Return the names of all nights."""
    return [*incidents(), *ROUTINES]


def record(name: str, seed: int = SEED, world: str = "sim") -> Night:
    """Play a night without an operator, and let promtool judge it."""
    play = _play_routine if name in ROUTINES else _play_incident
    samples, fault_at = play(name, seed, world)
    start = samples[0].time
    every_second = series_of(samples)
    scraped = {key: values[::SCRAPE_SECONDS] for key, values in every_second.items()}
    failures = (round(each.time - start) for each in samples if each.shop["failed"])
    return Night(
        name,
        is_incident=name not in ROUTINES,
        fault_at=int(fault_at - start),
        failed_at=next(failures, None),
        signals=first_alerts(every_second, 1, "pending|firing"),
        alerts=first_alerts(scraped, SCRAPE_SECONDS),
        series=scraped,
    )


def series_of(samples: Sequence[Sample]) -> dict[str, list[float | None]]:
    """Return the exporter's series with a value for each second, from the latest sample."""
    times = [round(sample.time - samples[0].time) for sample in samples]
    series: dict[str, list[float | None]] = {}
    for second in range(NIGHT_SECONDS + 1):
        for name, value in _scrape(samples[bisect_right(times, second) - 1]):
            series.setdefault(name, [None] * (NIGHT_SECONDS + 1))[second] = value
    return series


def _scrape(sample: Sample) -> Iterator[tuple[str, float]]:
    for node, info in sample.nodes.items():
        for metric, labels, value in metrics_of(info):
            pairs = {"job": "redis", "instance": node} | labels
            yield metric + "{" + ",".join(f'{k}="{v}"' for k, v in pairs.items()) + "}", value


def _play_incident(name: str, seed: int, world: str) -> tuple[list[Sample], float]:
    class Delayed(find_incident(name)):
        def strike(self, game: Game) -> None:
            game.advance_to(game.samples[0].time + CALM_SECONDS)
            super().strike(game)

    with Game(Delayed, seed, world) as game:
        start = game.samples[0].time
        game.advance_to(start + NIGHT_SECONDS)
        story = [each.time for each in game.moments if each.kind == "story"]
        return game.samples, min(time for time in story if time >= start + CALM_SECONDS)


def _play_routine(name: str, seed: int, world: str) -> tuple[list[Sample], float]:
    build, event = ROUTINES[name]
    with build(world=world, seed=seed) as lab:
        night = Routine(lab)
        if event is _full_cache:
            night.shop.product_bytes = 16_000
        night.shop.open()
        try:
            night.run_for(CALM_SECONDS + 1)
            fault_at = lab.now
            event(night)
            night.run_for(NIGHT_SECONDS + 1 - len(night.samples))
        finally:
            night.shop.service.stop()
        return night.samples, fault_at


def main(wanted: Sequence[str]) -> None:
    """Record these nights, or all, and keep the other stored ones."""
    nights = load_nights(NIGHTS) if wanted and NIGHTS.exists() else {}
    for name in wanted or names():
        night = nights[name] = record(name)
        sys.stdout.write(f"{name}: fault at {night.fault_at} s, alerts {night.alerts}\n")
        stored = (asdict(nights[each]) for each in names() if each in nights)
        lines = (json.dumps(each, separators=(",", ":")) + "\n" for each in stored)
        NIGHTS.write_text("".join(lines), encoding="utf-8")


if __name__ == "__main__":
    main(sys.argv[1:])
