"""Benchmark Sentinel: failover time against the real one, and simulation speed in `sim`.

Failover is measured in two labs side by side, one with our live nodes and one with real programs.
Each round kills and restarts the master of each lab, one lab after the other. The duration of a
round is random (it depends on when the master last answered a PING, and on occasional split votes),
so this needs more rounds than the other benchmarks.
"""

import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import ExitStack
from dataclasses import dataclass, field
from random import Random
from statistics import median

from benchmarks.rows import Plan, Row
from benchmarks.servers import find_program
from redislab.labs.sentinel.lab import SentinelLab
from redislab.labs.sentinel.writer import SentinelWriter

ROUNDS = 20
WRITES_PER_SECOND = 50.0
# The timeout for a lab to become healthy, and for a failover to finish.
WAIT_S = 120.0
# The interval between checks for the end of a failover.
POLL_S = 0.1
# The simulated length of each fault schedule in the chaos benchmark.
SCHEDULE_MINUTES = 10
SIM_FAILOVER_CODE = """
import time
from redislab.labs.sentinel.lab import SentinelLab
with SentinelLab(world="sim", seed={seed}) as lab:
    old = lab.master
    began = time.perf_counter()
    lab.kill(old)
    while not any(event.kind == "+failover-end" for event in lab.log_events()):
        lab.run_for(0.5)
        assert lab.now < 600
    print(time.perf_counter() - began)
    assert lab.master.name != old.name
"""
SIM_IDLE_HOUR_CODE = """
import time
from redislab.labs.sentinel.lab import SentinelLab
with SentinelLab(world="sim", replicas=2, sentinels=3) as lab:
    began = time.perf_counter()
    lab.run_for(3600)
    print(time.perf_counter() - began)
    assert lab.snapshot().settled
"""


def sentinel_sim_rows(plan: Plan) -> Iterator[Row]:
    """Measure a failover, fault schedules and an idle hour in `sim`."""
    yield sim_failover_row(plan)
    yield chaos_row(plan)
    yield idle_hour_row(plan)


@dataclass
class _FailoverTestbed:
    """A lab with a writing client, and its results for each round.

    Attributes:
        switches: Seconds from the kill to the first `+switch-master`.
        writes: Seconds from the kill to the first write that another server acknowledged.
    """

    lab: SentinelLab
    writer: SentinelWriter
    switches: list[float] = field(default_factory=list)
    writes: list[float] = field(default_factory=list)

    def fail_over(self, pause: float) -> None:
        """Run one round: wait for a healthy lab, kill the master, time the failover, restart it.

        Args:
            pause: Seconds to wait before the kill.
        """
        lab = self.lab
        lab.wait_until(lambda now: now.settled, WAIT_S, every=0.5)
        old, first = lab.master.name, len(self.writer.writes)
        lab.run_for(pause)
        killed = lab.now
        lab.kill(old)
        while True:
            switches = [
                event.time
                for event in lab.log_events()
                if event.kind == "+switch-master" and event.time > killed
            ]
            writes = [
                write.ended
                for write in self.writer.writes[first:]
                if write.acknowledged and write.node != old and write.ended is not None
            ]
            if switches and writes:
                break
            if lab.now > killed + WAIT_S:
                raise TimeoutError("the Sentinels did not promote a new master")
            lab.run_for(POLL_S)
        self.switches.append(min(switches) - killed)
        self.writes.append(min(writes) - killed)
        lab.restart(old)


def sentinel_rows(plan: Plan) -> Iterator[Row]:
    """Measure the median and worst time from a kill to +switch-master and to the next write.

    The default of five rounds becomes 20 here; any other number is used as given.
    """
    for name in ("redis-server", "redis-sentinel"):
        find_program(name)
    rounds = ROUNDS if plan.rounds == Plan().rounds else plan.rounds
    with ExitStack() as stack:
        testbeds = []
        for world in ("live", "redis"):
            lab = stack.enter_context(
                SentinelLab(
                    replicas=2,
                    sentinels=3,
                    world=world,
                    down_after_ms=1000,
                    failover_timeout_ms=10_000,
                )
            )
            testbeds.append(_FailoverTestbed(lab, lab.writer(rate=WRITES_PER_SECOND)))
        random = Random(1)
        for number in range(rounds):
            # A Sentinel sends a PING every second: the master may die at any moment between two.
            pause = random.uniform(1.0, 2.0)
            for testbed in testbeds if number % 2 == 0 else reversed(testbeds):
                testbed.fail_over(pause)
    mine, real = testbeds
    for label, ours, theirs in (
        ("kill to +switch-master", mine.switches, real.switches),
        ("kill to the first good write", mine.writes, real.writes),
    ):
        real_median = median(theirs)
        detail = f"{median(ours):.2f} s / {real_median:.2f} s, {rounds} rounds"
        yield Row(label, median(ours) / real_median, 1.1, "at most", detail=detail)
        worst = f"ours {max(ours):.2f} s, real {max(theirs):.2f} s"
        yield Row(f"{label}, the worst", max(ours) / real_median, 1.5, "at most", detail=worst)


def sim_failover_row(plan: Plan) -> Row:
    """Measure the time to simulate a failover with a down-after timeout of 30 seconds."""
    seconds = median(
        _run_script(SIM_FAILOVER_CODE.format(seed=seed)) for seed in range(plan.rounds)
    )
    return Row("a failover in sim, 30 s down-after", seconds, 0.5, "at most", "s")


def chaos_row(plan: Plan) -> Row:
    """Measure the fault schedules per minute in one process, including its startup."""
    count = 2 if plan.quick else 2 * plan.rounds
    argv = [sys.executable, "-m", "redislab", "chaos", "--seeds", f"1..{count}"]
    began = time.perf_counter()
    subprocess.run(
        [*argv, "--minutes", str(SCHEDULE_MINUTES)], check=True, capture_output=True, timeout=1200
    )
    seconds = time.perf_counter() - began
    label = f"fault schedules of {SCHEDULE_MINUTES} minutes in sim"
    detail = f"{count} in {seconds:.1f} s"
    return Row(label, count / seconds * 60, 12.0, "at least", "/min", detail)


def idle_hour_row(plan: Plan) -> Row:
    """Measure the time to simulate an idle hour of a Sentinel lab."""
    seconds = median(
        _run_script(SIM_IDLE_HOUR_CODE) for _ in range(1 if plan.quick else min(plan.rounds, 3))
    )
    return Row("an idle hour in sim, 3 Sentinels, 2 replicas", seconds, 20.0, "at most", "s")


def _run_script(code: str) -> float:
    """Run Python code in a new process and return the number that it prints."""
    argv = [sys.executable, "-c", code]
    done = subprocess.run(argv, check=True, capture_output=True, text=True, timeout=300)
    return float(done.stdout)
