"""Benchmark result rows, measurement helpers, and the single-server benchmarks.

A typical row is the ratio of the medians of two measurements. They are interleaved (A B A B ...) so
that changes in machine load affect both equally.
"""

import csv
import io
import resource
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path
from statistics import median
from typing import Literal

from benchmarks import servers

ALL_TESTS = (
    *("ping_inline", "ping_mbulk", "set", "get", "incr", "lpush", "rpush", "lpop", "rpop"),
    *("sadd", "hset", "spop", "zadd", "zpopmin"),
    *("lrange_100", "lrange_300", "lrange_500", "lrange_600", "mset"),
)
QUICK_TESTS = {"ping_mbulk", "set", "get", "incr", "lpush", "lrange_100"}
# The redis-benchmark tests with a higher throughput target, without pipelining.
CORE_TESTS = {"ping_inline", "ping_mbulk", "set", "get", "incr"}
# The tests with a higher throughput target, with pipelining.
PIPELINE_CORE_TESTS = {"set", "get", "incr"}
MEMORY_TEST_KEY_COUNT = 1_000_000
LAB_STARTUP_CODE = """
import time
from redislab import SingleLab
with SingleLab(world={world!r}) as lab:  # warm up, so that imports are not measured
    lab.client().ping()
begin = time.perf_counter()
with SingleLab(world={world!r}) as lab:
    lab.client().ping()
    print(time.perf_counter() - begin)
"""
SIM_THROUGHPUT_CODE = """
import time
from redislab import SingleLab
async def load(client, count):
    await client.ping()
    begin = time.perf_counter()
    for i in range(count):
        await client.set("key", "value")
    return count / (time.perf_counter() - begin)
with SingleLab(world="sim") as lab:
    print(lab.run(load(lab.async_client(), {count})))
"""


@dataclass(frozen=True)
class Row:
    """One benchmark result: a value or a ratio, and its target.

    Attributes:
        what: The name of the benchmark.
        measured: The result, or None if it could not be measured.
        bound: The target value.
        sense: Whether the target is a floor or a ceiling.
        unit: The unit of the result; "x" for a ratio.
        detail: The underlying measurements, for display.
    """

    what: str
    measured: float | None
    bound: float
    sense: Literal["at least", "at most"]
    unit: str = "x"
    detail: str = ""

    @property
    def reached(self) -> bool | None:
        """Whether the target is met; None if there is no measurement."""
        if self.measured is None:
            return None
        if self.sense == "at least":
            return self.measured >= self.bound
        return self.measured <= self.bound


@dataclass(frozen=True)
class Plan:
    """The size of a run: rounds per row, requests per round, and whether to run only key tests."""

    rounds: int = 5
    requests: int = 100_000
    quick: bool = False

    @property
    def tests(self) -> list[str]:
        """The redis-benchmark tests to run."""
        return [test for test in ALL_TESTS if not self.quick or test in QUICK_TESTS]


def interleaved_medians(
    plan: Plan, first: Callable[[], float], second: Callable[[], float]
) -> tuple[float, float]:
    """Return the medians of two measurements taken in alternation (A B A B)."""
    pairs = [(first(), second()) for _ in range(plan.rounds)]
    return median(a for a, _ in pairs), median(b for _, b in pairs)


def redis_benchmark(
    port: int, test: str, requests: int, pipeline: int = 1, options: tuple[str, ...] = ()
) -> float:
    """Run the real redis-benchmark and return the requests per second."""
    argv = [servers.find_program("redis-benchmark"), "-p", str(port), "-t", test, "--csv", *options]
    return _requests_per_second([*argv, "-n", str(requests), "-P", str(pipeline)])


def our_benchmark(port: int, test: str, requests: int, pipeline: int = 1) -> float:
    """Run our load generator and return the requests per second."""
    argv = [sys.executable, "-m", "redislab", "benchmark", "-p", str(port), "-t", test, "--csv"]
    return _requests_per_second([*argv, "-n", str(requests), "-P", str(pipeline)])


def _requests_per_second(argv: list[str]) -> float:
    done = subprocess.run(argv, check=True, capture_output=True, text=True, timeout=300)
    # Before the table, redis-benchmark lists the nodes of a cluster.
    table = done.stdout[done.stdout.index('"test"') :]
    return float(list(csv.DictReader(io.StringIO(table)))[-1]["rps"])


def server_rows(plan: Plan, pipeline: int) -> Iterator[Row]:
    """Compare our server with the real one under the real redis-benchmark."""
    requests = plan.requests * (4 if pipeline > 1 else 1)
    core, high, low = (PIPELINE_CORE_TESTS, 0.5, 0.3) if pipeline > 1 else (CORE_TESTS, 0.9, 0.7)
    with servers.ours() as (our_port, _), servers.real() as (real_port, _):
        for test in plan.tests:
            count = requests // 5 if test.startswith(("lrange", "mset")) else requests

            def measure_redislab(test: str = test, count: int = count) -> float:
                return redis_benchmark(our_port, test, count, pipeline)

            def measure_redis(test: str = test, count: int = count) -> float:
                return redis_benchmark(real_port, test, count, pipeline)

            our_rate, real_rate = interleaved_medians(plan, measure_redislab, measure_redis)
            label = f"server, {test}" + (f", -P {pipeline}" if pipeline > 1 else "")
            floor = high if test in core else low
            yield Row(
                label,
                our_rate / real_rate,
                floor,
                "at least",
                detail=f"{our_rate:.0f} / {real_rate:.0f}",
            )


def pipelined_rows(plan: Plan) -> Iterator[Row]:
    """Run `server_rows` with -P 16."""
    return server_rows(plan, 16)


def plain_rows(plan: Plan) -> Iterator[Row]:
    """Run `server_rows` without pipelining."""
    return server_rows(plan, 1)


def fakeredis_rows(plan: Plan) -> Iterator[Row]:
    """Compare our server with fakeredis, which gets fewer requests because it is slower."""
    with servers.ours() as (our_port, _), servers.fake() as (fake_port, _):
        for test in ("set", "get"):

            def measure_redislab(test: str = test) -> float:
                return redis_benchmark(our_port, test, plan.requests)

            def measure_fakeredis(test: str = test) -> float:
                return redis_benchmark(fake_port, test, max(1000, plan.requests // 10))

            our_rate, fakeredis_rate = interleaved_medians(
                plan, measure_redislab, measure_fakeredis
            )
            detail = f"{our_rate:.0f} / {fakeredis_rate:.0f}"
            yield Row(
                f"against fakeredis, {test}",
                our_rate / fakeredis_rate,
                6.0,
                "at least",
                detail=detail,
            )


def generator_rows(plan: Plan) -> Iterator[Row]:
    """Compare our load generator with redis-benchmark, on one real server."""
    with servers.real() as (port, _):
        for pipeline in (1, 16):
            for test in ("set", "get", "incr"):
                count = plan.requests * (10 if pipeline > 1 else 2)

                def measure_with_our_benchmark(
                    test: str = test, count: int = count, size: int = pipeline
                ) -> float:
                    return our_benchmark(port, test, count, size)

                def measure_with_redis_benchmark(
                    test: str = test, count: int = count, size: int = pipeline
                ) -> float:
                    return redis_benchmark(port, test, count, size)

                our_rate, real_rate = interleaved_medians(
                    plan, measure_with_our_benchmark, measure_with_redis_benchmark
                )
                detail = f"{our_rate:.0f} / {real_rate:.0f}"
                label = f"generator, {test}, -P {pipeline}"
                yield Row(label, our_rate / real_rate, 0.9, "at least", detail=detail)


def sim_rows(plan: Plan) -> Iterator[Row]:
    """Measure the commands per second of redis-py's asyncio client in the `sim` world."""
    code = SIM_THROUGHPUT_CODE.format(count=max(2000, plan.requests // 5))
    rate = median(_run_script(code) for _ in range(plan.rounds))
    yield Row("redis-py asyncio in sim", rate, 10_000.0, "at least", "commands/s")


def start_rows(plan: Plan) -> Iterator[Row]:
    """Measure the time from creating a lab to its first reply, in a warmed-up process."""
    for world, limit in (("live", 50.0), ("sim", 5.0)):
        code = LAB_STARTUP_CODE.format(world=world)
        ms = median(_run_script(code) * 1000 for _ in range(plan.rounds))
        yield Row(f"start of a {world} node", ms, limit, "at most", "ms")


def memory_rows(plan: Plan) -> Iterator[Row]:
    """Measure the resident memory that a million 10-byte keys add."""
    keys = MEMORY_TEST_KEY_COUNT // 10 if plan.quick else MEMORY_TEST_KEY_COUNT
    grown = []
    for make in (servers.ours, servers.real):
        with make() as (port, pid):
            before = _resident_bytes(pid)
            _fill(port, keys)
            grown.append(_resident_bytes(pid) - before)
    detail = f"{grown[0] / keys:.0f} / {grown[1] / keys:.0f} bytes per key"
    label = f"memory of {keys} 10-byte string keys"
    yield Row(label, grown[0] / grown[1], 3.0, "at most", detail=detail)


def _run_script(code: str) -> float:
    """Run Python code in a new process and return the last number that it prints."""
    argv = [sys.executable, "-c", code]
    done = subprocess.run(argv, check=True, capture_output=True, text=True, timeout=120)
    return float(done.stdout.split()[-1])


def _resident_bytes(pid: int) -> int:
    """Resident memory of a process, in bytes, once it has settled."""
    time.sleep(0.5)
    statm = Path(f"/proc/{pid}/statm").read_text(encoding="ascii")
    return int(statm.split()[1]) * resource.getpagesize()


def _fill(port: int, keys: int) -> None:
    """Write `keys` string keys with 10-byte names and values."""
    import redis

    with redis.Redis(port=port) as client:
        for begin in range(0, keys, 1000):
            pipe = client.pipeline(transaction=False)
            for number in range(begin, begin + 1000):
                pipe.set(f"k{number:09d}", f"v{number:09d}")
            pipe.execute()


SERVER_BENCHMARKS: dict[str, Callable[[Plan], Iterator[Row]]] = {
    "server": plain_rows,
    "pipeline": pipelined_rows,
    "fakeredis": fakeredis_rows,
    "generator": generator_rows,
    "sim": sim_rows,
    "start": start_rows,
    "memory": memory_rows,
}
