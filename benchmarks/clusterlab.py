"""Benchmark `ClusterLab` in `sim`, and Cluster failover time against real nodes.

Runs in `sim` are measured in CPU seconds, so that a busy machine matters less.

Failover is measured in two labs side by side, one with our live nodes and one with real programs.
Each round kills and restarts a master in each lab, one lab after the other. The clock runs from the
kill to the first acknowledged write of a key that the dead master served. The time since the
master's last PING is random, so there are at least ten rounds.
"""

import subprocess
import sys
from collections.abc import Iterator
from contextlib import ExitStack
from dataclasses import dataclass, field
from random import Random
from statistics import median

from benchmarks.rows import Plan, Row
from benchmarks.servers import find_program
from redislab.cluster.slots import key_slot
from redislab.labs.cluster.lab import ClusterLab
from redislab.labs.cluster.writer import ClusterWriter

# The minimum number of failovers to time.
ROUNDS = 10
NODE_TIMEOUT_MS = 2000
WRITES_PER_SECOND = 50.0
# The timeout for a lab to become healthy, and for a failover to finish.
WAIT_S = 120.0
# The interval between checks for the end of a failover.
POLL_S = 0.1
WARM_UP_CODE = """
import time
from redislab.labs.cluster.lab import ClusterLab
with ClusterLab(seed={seed}) as lab:  # warm up, so that imports are not measured
    lab.writer()
    lab.run_for(1)
began = time.process_time()
"""
SIM_STARTUP_CODE = f"""{WARM_UP_CODE}
with ClusterLab(seed={{seed}}) as lab:
    print(time.process_time() - began)
    assert lab.snapshot().settled
"""
SIM_FAILOVER_CODE = f"""{WARM_UP_CODE}
with ClusterLab(seed={{seed}}) as lab:
    old = lab.masters[0]
    writer = lab.writer(rate=10)
    began = time.process_time()
    lab.kill(old)
    while not any(event.kind == "elected" for event in lab.log_events()):
        lab.run_for(0.5)
        assert lab.now < 600
    print(time.process_time() - began)
"""
SIM_IDLE_CODE = f"""{WARM_UP_CODE}
with ClusterLab(seed={{seed}}, masters=15) as lab:
    began = time.process_time()
    lab.run_for(60)
    print(60 / (time.process_time() - began))
"""


def cluster_sim_rows(plan: Plan) -> Iterator[Row]:
    """Measure the start, a failover and the idle speed of cluster labs in `sim`."""
    seeds = range(plan.rounds)
    startup = median(_run_script(SIM_STARTUP_CODE, seed) for seed in seeds)
    yield Row("6 nodes in sim, start to convergence", startup, 0.5, "at most", "s cpu")
    failover = median(_run_script(SIM_FAILOVER_CODE, seed) for seed in seeds)
    yield Row("failover in sim, 15 s node timeout", failover, 0.3, "at most", "s cpu")
    idle_speed = _run_script(SIM_IDLE_CODE, 0)
    yield Row("30 idle nodes in sim", idle_speed, 10.0, "at least", "s/s cpu")


@dataclass
class _FailoverTestbed:
    """A lab with a writing client, and the downtime of each round in seconds."""

    lab: ClusterLab
    writer: ClusterWriter
    downtimes: list[float] = field(default_factory=list)

    def fail_over(self, pause: float) -> None:
        """Run one round: wait for a healthy cluster, kill a master, time the failover, restart it.

        Args:
            pause: Seconds to wait before the kill.
        """
        lab, writer = self.lab, self.writer
        lab.wait_until(lambda now: now.settled, WAIT_S, every=0.5)
        old = lab.masters[0]
        served = {slot for slot, name in writer.slot_map.items() if name == old.name}
        lab.run_for(pause)
        first, killed = len(writer.writes), lab.now
        lab.kill(old)
        while not (good := self._ack_times(first, served)):
            if lab.now > killed + WAIT_S:
                raise TimeoutError(f"no replica has replaced {old.name}")
            lab.run_for(POLL_S)
        self.downtimes.append(good[0] - killed)
        lab.restart(old)

    def _ack_times(self, first: int, served: set[int]) -> list[float]:
        """Return the acknowledgment times of writes to the `served` slots, from index `first`."""
        return [
            write.ended
            for write in self.writer.writes[first:]
            if write.acknowledged
            and write.ended is not None
            and key_slot(write.key.encode()) in served
        ]


def clusterlab_rows(plan: Plan) -> Iterator[Row]:
    """Measure the time from killing a master to the next acknowledged write, against real nodes."""
    find_program("redis-server")
    rounds = max(ROUNDS, plan.rounds)
    with ExitStack() as stack:
        testbeds = []
        for world in ("live", "redis"):
            lab = stack.enter_context(ClusterLab(world=world, node_timeout_ms=NODE_TIMEOUT_MS))
            testbeds.append(_FailoverTestbed(lab, lab.writer(rate=WRITES_PER_SECOND)))
        random = Random(1)
        for number in range(rounds):
            # Nodes ping each other twice per timeout, and a master may die at any moment in
            # between.
            pause = random.uniform(1.0, 2.0)
            for testbed in testbeds if number % 2 == 0 else reversed(testbeds):
                testbed.fail_over(pause)
    mine, real = (median(testbed.downtimes) for testbed in testbeds)
    detail = f"{mine:.2f} s / {real:.2f} s, {rounds} rounds"
    label = "cluster, kill to the first good write"
    yield Row(label, mine / real, 1.1, "at most", detail=detail)


def _run_script(code: str, seed: int) -> float:
    """Run Python code in a new process and return the number that it prints."""
    argv = [sys.executable, "-c", code.format(seed=seed)]
    done = subprocess.run(argv, check=True, capture_output=True, text=True, timeout=600)
    return float(done.stdout)
