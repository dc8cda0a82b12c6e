"""Measure `redislab cache-size` on large traces, and our eviction against real Redis on a trace.

    python -m benchmarks.cache_sizing curve [--requests 5000000]
    python -m benchmarks.cache_sizing replay TRACE [--rate 4000] [--sizes 300 1200 3000]

Each exits with 1 if it misses its goal: a minute and 1 GB, or a hit rate within one point.
"""

import argparse
import os
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from random import Random

from redislab import SingleLab
from redislab.caching.eviction.replay import Replay, replay_trace
from redislab.caching.eviction.trace import Trace, read_trace

CPU_SECONDS_MAX = 60
BYTES_MAX = 10**9
POINTS_MAX = 1.0
# For each kind of trace: a line's template, and the key of request number n out of a total.
TRACES = {
    "a key per line, uniform": ("user:{}\n", lambda random, _, total: random.randrange(total // 5)),
    "MONITOR output, skewed": (
        '1700000000.123456 [0 10.0.0.1:50412] "GET" "product:details:{}"\n',
        lambda random, _, total: int(total ** random.random()),
    ),
    "CSV, no key repeated": ("1,GET,/catalog/products/{:040}\n", lambda _random, n, _total: n),
}
WITHOUT_NUMPY = (
    "import sys; sys.modules['numpy'] = None; from redislab.cli import main; sys.exit(main())"
)


def measure_curves(requests: int) -> bool:
    passed = True
    for name, (template, key_of) in TRACES.items():
        with tempfile.TemporaryDirectory() as folder:
            path, random = Path(folder, "trace"), Random(1)
            with path.open("w") as file:
                file.write("time,op,key\n" if name.startswith("CSV") else "")
                keys = (key_of(random, n, requests) for n in range(requests))
                file.writelines(map(template.format, keys))
            command = [sys.executable, "-c", WITHOUT_NUMPY, "cache-size", str(path)]
            child = subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE)
            with child.stderr as errors:
                updates = len(errors.readlines())
            _, status, usage = os.wait4(child.pid, 0)
            child.returncode = os.waitstatus_to_exitcode(status)
        seconds = usage.ru_utime + usage.ru_stime
        peak = usage.ru_maxrss * (1 if sys.platform == "darwin" else 1024)
        print(f"{name}: {seconds:.1f} CPU s, {peak / 1e6:.0f} MB, {updates} progress lines")
        passed &= not child.returncode and seconds < CPU_SECONDS_MAX and peak < BYTES_MAX
    return passed


def compare_with_redis(trace: Trace, sizes: list[int], rate: float) -> bool:
    def replay(world: str, size: int, policy: str) -> Replay:
        with SingleLab(world) as lab:
            return replay_trace(lab, trace, size, policy, rate=rate)

    passed = True
    policies = ("allkeys-lru", "allkeys-lfu")
    for size in sizes:
        with ThreadPoolExecutor() as pool:  # the real replays mostly wait
            real = list(pool.map(replay, ["redis"] * 2, [size] * 2, policies))
        for policy, theirs in zip(policies, real, strict=True):
            ours = replay("sim", size, policy)
            points = 100 * (ours.hit_rate - theirs.hit_rate)
            both = (
                f"{name} {run.hit_rate:.2%} ({run.resident_keys:.0f} keys, {run.seconds:.1f} s)"
                for name, run in (("redislab", ours), ("Redis", theirs))
            )
            print(f"{policy} {size}: {', '.join(both)}, {points:+.2f} points", flush=True)
            passed &= abs(points) <= POINTS_MAX
    return passed


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.partition("\n")[0])
    commands = parser.add_subparsers(dest="command", required=True)
    commands.add_parser("curve").add_argument("--requests", type=int, default=5_000_000)
    replay = commands.add_parser("replay")
    replay.add_argument("trace")
    replay.add_argument("--rate", type=float, default=4000)
    replay.add_argument("--sizes", type=int, nargs="+", default=[300, 1200, 3000])
    options = parser.parse_args()
    if options.command == "curve":
        return not measure_curves(options.requests)
    return not compare_with_redis(read_trace(options.trace), options.sizes, options.rate)


if __name__ == "__main__":
    sys.exit(main())
