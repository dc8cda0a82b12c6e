"""Benchmark Cluster throughput and resharding time against real nodes.

One cluster consists of our nodes and one of real Redis nodes, each with three masters and no
replicas. The real `redis-cli` creates them and moves the slots. Both clusters run throughout and
are measured in alternation.
"""

import subprocess
import time
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, ExitStack, contextmanager
from functools import partial
from itertools import count, cycle
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory

import redis

from benchmarks import servers
from benchmarks.rows import Plan, Row, interleaved_medians, redis_benchmark
from redislab.cluster.slots import key_slot
from redislab.worlds.programs import real_server

MASTERS = 3
RESHARD_SLOTS = 1000
KEYS_PER_SLOT = 100
# The timeout for a new cluster to come up.
WAIT_S = 60.0
# With --cluster, redis-benchmark notices that it has finished only at the next quarter second. A
# round of the usual length takes about one second, so it would be off by up to 25%.
REQUESTS_FACTOR = 5


def cluster_rows(plan: Plan) -> Iterator[Row]:
    """Measure throughput over three masters, and the time to migrate slots with their keys."""
    yield from load_rows(plan)
    yield reshard_row(plan)


@contextmanager
def _cluster(start: Callable[..., AbstractContextManager[tuple[int, int]]]) -> Iterator[list[int]]:
    """Start a cluster of three masters, wait until it is up, and yield their ports."""
    config = {"cluster-enabled": "yes", "bind": servers.HOST}
    if start is servers.real:
        config |= real_server(servers.find_program("redis-server")).bus_waiver(config)
    words = [word for name, value in config.items() for word in (f"--{name}", value)]
    with ExitStack() as stack:
        ports = []
        for _ in range(MASTERS):
            folder = stack.enter_context(TemporaryDirectory(prefix="redislab-bench-"))
            options = (*words, "--dir", str(Path(folder)))
            port, _ = stack.enter_context(start(*options))
            ports.append(port)
        addresses = [f"{servers.HOST}:{port}" for port in ports]
        _run_cluster_cli("create", *addresses, "--cluster-yes")
        deadline = time.monotonic() + WAIT_S
        while not all(_is_cluster_ok(port) for port in ports):
            if time.monotonic() > deadline:
                raise TimeoutError("the cluster did not come up")
            time.sleep(0.1)
        yield ports


def _run_cluster_cli(*words: str) -> None:
    argv = [servers.find_program("redis-cli"), "--cluster", *words]
    subprocess.run(argv, check=True, capture_output=True, timeout=600)


def _is_cluster_ok(port: int) -> bool:
    with redis.Redis(port=port) as client:
        return bool(client.cluster("info")["cluster_state"] == "ok")


def load_rows(plan: Plan) -> Iterator[Row]:
    """Measure SET and GET over three masters, relative to a single server.

    The client has to find the right node for each key, and it shares the CPUs with three servers.
    Our cluster should be as fast relative to a real cluster as our server is relative to a real
    server.

    With --cluster the client has a thread for each master. A single thread may be too slow to
    saturate a real server, so the detail also shows one server under the same number of threads.
    """
    with ExitStack() as stack:
        ours, real = (
            stack.enter_context(_cluster(start))[0] for start in (servers.ours, servers.real)
        )
        our_one, _ = stack.enter_context(servers.ours())
        real_one, _ = stack.enter_context(servers.real())
        requests = plan.requests * REQUESTS_FACTOR
        for test in ("set", "get"):

            def throughput_ratio(mine: int, theirs: int, *options: str, test: str = test) -> float:
                rate = partial(redis_benchmark, test=test, requests=requests, options=options)
                return rate(mine) / rate(theirs)

            rounds = [
                (
                    throughput_ratio(ours, real, "--cluster"),
                    throughput_ratio(our_one, real_one),
                    throughput_ratio(our_one, real_one, "--threads", str(MASTERS)),
                )
                for _ in range(plan.rounds)
            ]
            ratios = [shared / alone for shared, alone, _ in rounds]
            of_cluster, of_one, threaded = map(median, zip(*rounds, strict=True))
            detail = (
                f"{min(ratios):.2f} to {max(ratios):.2f};"
                f" {of_cluster:.2f} of a real cluster, {of_one:.2f} of a real server"
                f" ({threaded:.2f} with {MASTERS} threads)"
            )
            label = f"{test} over three masters, vs. one server"
            yield Row(label, median(ratios), 0.9, "at least", detail=detail)


def reshard_row(plan: Plan) -> Row:
    """Time `redis-cli --cluster reshard`, back and forth between two masters."""
    slots = RESHARD_SLOTS // 10 if plan.quick else RESHARD_SLOTS
    with _cluster(servers.ours) as ours, _cluster(servers.real) as real:
        moves = []
        for ports in (ours, real):
            _fill(ports[0], slots)
            moves.append(_make_reshard_timer(ports, slots))
        mine, theirs = interleaved_medians(plan, *moves)
    label = f"{slots} slots with {slots * KEYS_PER_SLOT} keys moved"
    return Row(label, mine / theirs, 3.0, "at most", detail=f"{mine:.1f} s / {theirs:.1f} s")


def _fill(port: int, slots: int) -> None:
    """Write `KEYS_PER_SLOT` keys to each of the first `slots` slots."""
    tags: dict[int, str] = {}
    numbers = count()
    while len(tags) < slots:
        tag = f"t{next(numbers)}"
        slot = key_slot(tag.encode())
        if slot < slots:
            tags.setdefault(slot, tag)
    with redis.Redis(port=port) as client:
        for tag in tags.values():
            pipe = client.pipeline(transaction=False)
            for number in range(KEYS_PER_SLOT):
                pipe.set(f"{{{tag}}}:{number}", f"value:{number}")
            pipe.execute()


def _make_reshard_timer(ports: list[int], slots: int) -> Callable[[], float]:
    """Return a function that times moving the slots between two masters, reversing each call."""
    names = []
    for port in ports[:2]:
        with redis.Redis(port=port) as client:
            names.append(client.execute_command("CLUSTER MYID").decode())
    directions = cycle([names, names[::-1]])

    def time_reshard() -> float:
        source, target = next(directions)
        endpoints = ("--cluster-from", source, "--cluster-to", target)
        began = time.perf_counter()
        amount = ("--cluster-slots", str(slots), "--cluster-yes")
        _run_cluster_cli("reshard", f"{servers.HOST}:{ports[0]}", *endpoints, *amount)
        return time.perf_counter() - began

    return time_reshard
