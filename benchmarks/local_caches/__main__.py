"""Take real local caches through faults of the redis-server on the PATH, 7.4 or newer."""

import argparse
import asyncio
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from itertools import product
from typing import Any

from benchmarks.clients import programs
from benchmarks.local_caches import trial
from benchmarks.local_caches.caches import CACHES, TTL_SECONDS, run_java
from benchmarks.report import describe_run, write_report
from benchmarks.servers import MissingError
from redislab import paths


def main() -> int:
    options = _parser().parse_args()
    caches, faults = options.cache or CACHES, options.fault or trial.FAULTS
    report = describe_run("benchmarks.local_caches")
    server = report["versions"].get("redis-server", "0")
    if tuple(map(int, server.split("."))) < (7, 4):
        print("redis-py's cache needs redis-server 7.4 or newer on the PATH", file=sys.stderr)
        return 1
    results: dict[str, dict[str, list[Any]]] = {x: {y: [] for y in faults} for x in caches}
    java_port = 0

    def measure(case: tuple[str, str]) -> None:
        cache, fault = case
        result = asyncio.run(trial.run(cache, fault, java_port, options.limit))
        print(f"{cache:<22} {fault:<16} {result}", flush=True)
        results[cache][fault].append(result)

    try:
        with ExitStack() as stack:
            if any(cache.startswith("Redisson") for cache in caches):
                programs.build(["Redisson"])
                java_port = stack.enter_context(run_java())
            threads = stack.enter_context(ThreadPoolExecutor(options.jobs))
            list(threads.map(measure, [*product(caches, faults)] * options.runs))
    except MissingError as error:
        print(error, file=sys.stderr)
        return 1
    if options.json:
        libraries = {name: programs.versions()[name] for name in ("redis-py", "Redisson")}
        report["versions"] = {"redis-server": server, **libraries}
        report |= {"limit": options.limit, "ttl": TTL_SECONDS, "delays": trial.DELAY_SECONDS}
        write_report(options.json, report | {"caches": results})
    return 0


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(prog="python -m benchmarks.local_caches", description=__doc__)
    add = parser.add_argument
    add("--cache", choices=CACHES, action="append", help="only these (repeatable)")
    add("--fault", choices=trial.FAULTS, action="append", help="only these (repeatable)")
    add("--limit", type=float, default=trial.LIMIT_SECONDS, help="seconds (default: %(default)s)")
    add("--runs", type=int, default=3, help="runs of each case (default: %(default)s)")
    add("--jobs", type=int, default=4, help="trials at a time (default: %(default)s)")
    add("--json", type=paths.expand, metavar="FILE", help="also write the results as JSON")
    return parser


if __name__ == "__main__":
    raise SystemExit(main())
