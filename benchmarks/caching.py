"""The speed of a simulated application in front of each topology."""

import gc
import time
from collections.abc import Callable, Iterator
from dataclasses import replace
from functools import partial
from statistics import median

from benchmarks.rows import Plan, Row
from redislab import ClusterLab, ReplicationLab, RingLab, SentinelLab, SingleLab, StackLab
from redislab.caching import Application, Database, Workload, strategies
from redislab.labs.lab import Lab

REQUESTS_PER_CPU_SECOND_MIN = 5000
WORKLOAD = Workload(rate=1000, keys=2000, writes=0.05)
SECONDS = 8
# The labs by their description in a row. Each has its default size.
TOPOLOGIES: dict[str, type[Lab]] = {
    "one server": SingleLab,
    "master and replicas": ReplicationLab,
    "Sentinel": SentinelLab,
    "cluster": ClusterLab,
    "proxy": RingLab,
    "proxies and Sentinel": StackLab,
}
FAILOVER_WORKLOAD = replace(WORKLOAD, rate=100)
FAILOVER_SECONDS = 1


def application_rows(plan: Plan) -> Iterator[Row]:
    """Yield the requests per CPU second of cache-aside on each topology, and in a failover."""
    detail = f"{SECONDS * WORKLOAD.rate:,.0f} requests, {WORKLOAD.writes:.0%} writes"
    for name, topology in TOPOLOGIES.items():
        yield _row(name, plan, partial(healthy_speed, topology), detail)
    detail = f"{FAILOVER_SECONDS * FAILOVER_WORKLOAD.rate:,.0f} requests after the kill"
    yield _row("cluster with a dead master", plan, failover_speed, detail)


def healthy_speed(topology: type[Lab], seed: int) -> float:
    """Run the workload from a cold cache, and return the requests per CPU second."""
    with topology(seed=seed) as lab, _cache_aside(lab, WORKLOAD) as app:
        return _speed(app, SECONDS)


def failover_speed(seed: int) -> float:
    """Kill a master of a cluster, and return the requests per CPU second that follow."""
    with ClusterLab(seed=seed) as lab, _cache_aside(lab, FAILOVER_WORKLOAD) as app:
        app.run(1)
        lab.kill(lab.masters[0])
        return _speed(app, FAILOVER_SECONDS)


def _cache_aside(lab: Lab, workload: Workload) -> Application:
    get, update = strategies.strategy("cache-aside")
    return Application(lab, get, update, workload=workload, database=Database(workers=50))


def _speed(app: Application, seconds: float) -> float:
    gc.collect()  # so that this run doesn't pay for the previous lab
    began = time.process_time()
    report = app.run(seconds)
    return len(report.requests) / (time.process_time() - began)


def _row(name: str, plan: Plan, measure: Callable[[int], float], detail: str) -> Row:
    """Return a row with the median of a measurement, which takes a seed."""
    speed = median(measure(seed) for seed in range(plan.rounds))
    return Row(
        f"cache-aside, {name}",
        speed,
        REQUESTS_PER_CPU_SECOND_MIN,
        "at least",
        "requests/s cpu",
        detail,
    )
