"""Benchmark replication: SET with a replica, a full resync, and an idle hour in `sim`.

Our master and the real one both replicate to a real `redis-server`. The replica competes with its
master for CPU time, so using the same program for both keeps the comparison fair.
"""

import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import ExitStack
from dataclasses import dataclass, field
from operator import truediv
from pathlib import Path
from random import Random
from statistics import median

import redis

from benchmarks import servers
from benchmarks.rows import Plan, Row, interleaved_medians, redis_benchmark

KEY_COUNT = 100_000
NO_SYNC_DELAY = ("--repl-diskless-sync-delay", "0")
# The timeout for a replica's initial sync.
WAIT_S = 120.0
IDLE_HOUR_CODE = """
import time
from redislab.labs.replication.lab import ReplicationLab
with ReplicationLab("sim", replicas=3) as lab:
    began = time.perf_counter()
    lab.run_for(3600)
    print(time.perf_counter() - began)
    assert lab.snapshot().in_sync
"""


def replication_rows(plan: Plan) -> Iterator[Row]:
    """Measure SET with and without a replica, a full resync, and an idle simulated hour."""
    yield replica_overhead_row(plan)
    yield resynchronization_row(plan)
    yield idle_hour_row(plan)


@dataclass
class _Master:
    """A master under write load, and its results for each round.

    Attributes:
        rates: SETs per second.
        costs: Microseconds of CPU time per SET.
    """

    port: int
    pid: int
    rates: list[float] = field(default_factory=list)
    costs: list[float] = field(default_factory=list)

    def measure(self, requests: int) -> None:
        """Run one round of SETs and record the results."""
        before = _cpu_seconds(self.pid)
        self.rates.append(redis_benchmark(self.port, "set", requests))
        self.costs.append((_cpu_seconds(self.pid) - before) / requests * 1e6)


def replica_overhead_row(plan: Plan) -> Row:
    """Compare our master and the real one by their SET throughput with a replica versus without.

    Four masters run throughout: ours and the real one, each with and without a replica. Each round
    measures all four, so that ratios compare runs that are close in time. The order alternates
    between rounds so that no master always goes first, and a short warm-up round comes before them.

    The ratio reflects more than the master's work for its replica. The replica is a third process
    next to the master and the client, and on two cores their scheduling matters just as much:
    ratios above 1 have been seen for masters that spent more on each SET. So the detail also shows
    the master's CPU time per SET with and without a replica, which is nearly the same on a busy
    machine.
    """
    with ExitStack() as stack:
        masters = []
        for start in (servers.ours, servers.real):
            pair = [_Master(*stack.enter_context(start(*NO_SYNC_DELAY))) for _ in range(2)]
            replica, _ = stack.enter_context(servers.real())
            _attach_replica(replica, pair[0].port)
            masters += pair
        for master in masters:
            redis_benchmark(master.port, "set", plan.requests // 10)
        for number in range(plan.rounds):
            for master in masters if number % 2 == 0 else reversed(masters):
                master.measure(plan.requests)
    ratios, details = [], []
    for name, (attached, alone) in (("ours", masters[:2]), ("real", masters[2:])):
        ratios.append(median(map(truediv, attached.rates, alone.rates, strict=True)))
        rates = f"{median(attached.rates):.0f} / {median(alone.rates):.0f}"
        costs = f"{median(attached.costs):.1f} / {median(alone.costs):.1f} us of CPU"
        details.append(f"{name} {ratios[-1]:.2f} ({rates}, {costs})")
    label = "SET with vs. without a replica"
    return Row(label, abs(ratios[1] - ratios[0]), 0.15, "at most", "apart", ", ".join(details))


def _cpu_seconds(pid: int) -> float:
    """Return the CPU time of a process's main thread, which is where commands run."""
    schedstat = Path(f"/proc/{pid}/schedstat").read_text(encoding="ascii")
    return int(schedstat.split()[0]) / 1e9


def resynchronization_row(plan: Plan) -> Row:
    """Measure the time of a full resync from our master, relative to a real master."""
    keys = KEY_COUNT // 10 if plan.quick else KEY_COUNT
    with ExitStack() as stack:
        ports = []
        for start in (servers.ours, servers.real):
            port, _ = stack.enter_context(start(*NO_SYNC_DELAY))
            fill(port, keys)
            ports.append(port)
        replica, _ = stack.enter_context(servers.real())
        mine, real = interleaved_medians(
            plan,
            lambda: _resynchronize(replica, ports[0], keys),
            lambda: _resynchronize(replica, ports[1], keys),
        )
    label = f"full resynchronization, {keys} keys"
    return Row(label, mine / real, 6.0, "at most", detail=f"{mine:.2f} s / {real:.2f} s")


def idle_hour_row(plan: Plan) -> Row:
    """Measure the time to simulate an idle hour of a master with three replicas."""
    argv = [sys.executable, "-c", IDLE_HOUR_CODE]
    seconds = median(
        float(subprocess.run(argv, check=True, capture_output=True, text=True, timeout=120).stdout)
        for _ in range(plan.rounds)
    )
    return Row("an idle hour in sim, 3 replicas", seconds, 5.0, "at most", "s")


def fill(port: int, keys: int) -> None:
    """Write keys of every type: half of them strings, the others with five elements or so."""
    random = Random(1)
    with redis.Redis(port=port) as client:
        for begin in range(0, keys, 1000):
            pipe = client.pipeline(transaction=False)
            for number in range(begin, begin + 1000):
                _write_key(pipe, number, random)
            pipe.execute()


def _write_key(pipe: redis.client.Pipeline, number: int, random: Random) -> None:
    words = [f"{random.getrandbits(40):010x}" for _ in range(5)]
    key = f"key:{number:08d}"
    match number % 10:
        case 0:
            pipe.rpush(key, *words)
        case 1:
            pipe.sadd(key, *words)
        case 2:
            pipe.hset(key, mapping=dict.fromkeys(words, "value"))
        case 3:
            pipe.zadd(key, {word: random.random() for word in words})
        case 4:
            pipe.xadd(key, {"field": words[0], "other": words[1]})
        case _:
            pipe.set(key, "".join(words), px=10**9 if number % 10 == 5 else None)


def _attach_replica(replica: int, master: int) -> None:
    """Point a replica at a master, and wait until the initial sync has finished."""
    with redis.Redis(port=replica) as client:
        client.replicaof(servers.HOST, master)
        deadline = time.monotonic() + WAIT_S
        while client.info("replication").get("master_link_status") != "up":
            if time.monotonic() > deadline:
                raise TimeoutError("the replica did not finish syncing")
            time.sleep(0.002)


def _resynchronize(replica: int, master: int, keys: int) -> float:
    """Return the seconds from REPLICAOF until an empty replica has all the data."""
    with redis.Redis(port=replica) as client:
        client.replicaof("NO", "ONE")
        client.flushall()
        began = time.perf_counter()
        _attach_replica(replica, master)
        seconds = time.perf_counter() - began
        if client.dbsize() != keys:
            raise ValueError(f"the replica has {client.dbsize()} of {keys} keys")
        return seconds
