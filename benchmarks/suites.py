"""Run Redis's own test suites against our programs, and count the results.

This runs the same files in the same way as `tests/tcl`, but counts the suites' own tests instead
of stopping at the first mismatch. It needs `tclsh` and Redis's sources, which `.ci/run` fetches.
"""

import argparse
import re
import shutil
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from functools import partial
from itertools import chain, zip_longest
from pathlib import Path
from typing import Any

from benchmarks.report import describe_run, write_report
from redislab import paths
from tests.servers import our_server, real_server
from tests.tcl import (
    suite,
    test_cluster_suite,
    test_redis_suite,
    test_replication_suite,
    test_sentinel_suite,
)
from tests.tcl.known_failures import FLAKY_TESTS, KNOWN_FAILURES
from tests.tcl.suite import OUR_PROGRAM, OUR_SENTINEL, REAL_PROGRAM, Outcome

SUITE_FILES = {
    "unit": "unit/**/*.tcl",
    "integration": "integration/*.tcl",
    "sentinel": "sentinel/tests/*.tcl",
    "cluster": "cluster/tests/*.tcl",
}
# The timeout for one job.
TIMEOUT_S = 1800.0
_SKIPPED_TEST_LINE = re.compile(r"(?m)^\[(?:skip|ignore)\]: ")

# Takes a timeout in seconds. Returns our outcome and, if there is one, that of real Redis.
Runner = Callable[[float], tuple[Outcome, Outcome | None]]


@dataclass(frozen=True)
class Job:
    """One or more files of a suite that run together."""

    suite: str
    name: str
    run: Runner
    files: int = 1


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m benchmarks.suites", description=__doc__)
    parser.add_argument("suites", nargs="+", choices=SUITE_FILES)
    parser.add_argument("--jobs", type=int, default=1, help="files at a time (default 1)")
    parser.add_argument("--minutes", type=float, help="stop then, and report the rest as not run")
    parser.add_argument(
        "--json", type=paths.expand, metavar="FILE", help="also write the results as JSON"
    )
    options = parser.parse_args()
    source = suite.find_source()
    if source is None or shutil.which("tclsh") is None:
        parser.error(f"this needs tclsh, and Redis's sources (.ci/run, or {suite.SOURCE_ENV_VAR})")
    report = describe_run("benchmarks.suites")
    deadline = time.monotonic() + 60 * (options.minutes or float("inf"))
    known = list(jobs(source))
    queues = [[job for job in known if job.suite == name] for name in options.suites]
    # Alternate between the suites, so that a time limit leaves none of them out entirely.
    chosen = [job for job in chain.from_iterable(zip_longest(*queues)) if job]
    with ThreadPoolExecutor(options.jobs) as pool:
        results = list(pool.map(partial(run_job, deadline=deadline), chosen))
    report["suites"] = {
        name: {
            "files": sum(
                "moduleapi" not in file.parts for file in (source / "tests").glob(SUITE_FILES[name])
            ),
            "results": [result for result in results if result["suite"] == name],
        }
        for name in options.suites
    }
    if options.json:
        write_report(options.json, report)
    return int(any(result.get("failed") for result in results))


def jobs(source: Path) -> Iterator[Job]:
    """Yield a job for every file that `tests/tcl` runs."""

    def run_against_external_servers(unit: str, timeout_s: float) -> tuple[Outcome, Outcome]:
        with our_server() as ours, real_server() as real, ThreadPoolExecutor(2) as pool:
            run = partial(suite.run_unit, source, unit, timeout_s=timeout_s)
            our_outcome, real_outcome = pool.map(run, (ours.port, real.port))
        return our_outcome, real_outcome

    def run_with_both_programs(unit: str, timeout_s: float) -> tuple[Outcome, Outcome]:
        with ThreadPoolExecutor(2) as pool:
            run = partial(suite.run_unit_with_program, source, unit, timeout_s=timeout_s)
            our_outcome, real_outcome = pool.map(run, (OUR_PROGRAM, REAL_PROGRAM))
        return our_outcome, real_outcome

    def redislab_only_runner(run: Callable[..., Outcome], *arguments: Any) -> Runner:
        return lambda timeout_s: (run(source, *arguments, timeout_s), None)

    for unit in test_redis_suite.SUITE_UNITS:
        yield Job("unit", unit, partial(run_against_external_servers, unit))
    for unit in test_redis_suite.UNITS_THAT_START_SERVERS:
        yield Job("unit", unit, partial(run_with_both_programs, unit))
    for folder, units in (
        ("unit", test_cluster_suite.TEST_COUNT_BY_UNIT),
        (
            "integration",
            test_replication_suite.MIN_TESTS_BY_UNIT
            | test_replication_suite.MIN_TESTS_BY_SLOW_UNIT,
        ),
    ):
        for unit in (f"{folder}/{name}" for name in units):
            yield Job(
                folder, unit, redislab_only_runner(suite.run_unit_with_program, unit, OUR_PROGRAM)
            )
    for unit in sorted(
        test_sentinel_suite.TEST_COUNT_BY_UNIT | test_sentinel_suite.TEST_COUNT_BY_EXTRA_UNIT
    ):
        run = redislab_only_runner(suite.run_sentinel_units, (unit,), OUR_SENTINEL, REAL_PROGRAM)
        yield Job("sentinel", f"sentinel/{unit}", run)
    # The failover loop and the resharding test go last, or they would use up a time limit.
    for group in sorted(
        test_cluster_suite.MIN_PASSES_BY_UNIT_GROUP, key=lambda group: group[0] in {"03", "04"}
    ):
        run = redislab_only_runner(suite.run_cluster_units, group, OUR_PROGRAM)
        yield Job("cluster", f"cluster/{'+'.join(group)}", run, len(group))


def run_job(job: Job, deadline: float) -> dict[str, Any]:
    """Run a job and count its results. One that the deadline cuts off has no counts."""
    result: dict[str, Any] = {"suite": job.suite, "name": job.name, "files": job.files}
    began = time.monotonic()
    if began < deadline:
        ours, real = job.run(min(TIMEOUT_S, deadline - began))
        if time.monotonic() < deadline:
            result |= count(job.name, ours, real) | {"seconds": round(time.monotonic() - began)}
    counts = ", ".join(f"{key} {result[key]}" for key in list(result)[3:])
    print(f"{job.name:<36} {counts or 'not run'}", flush=True)
    return result


def count(unit: str, ours: Outcome, real: Outcome | None) -> dict[str, Any]:
    """Count passed, known-failure and skipped tests, and name every other failure."""
    missed = [name for name in real.passed if name not in ours.passed] if real else []
    failed = list(dict.fromkeys([*ours.failed, *missed]))
    known = {
        *KNOWN_FAILURES.get(unit, ()),
        *FLAKY_TESTS.get(unit, ()),
        *(real.failed if real else ()),
    }
    unexpected = [name for name in failed if name not in known]
    if not ours.finished and not unexpected:
        unexpected.append("the file did not finish")
    return {
        # The Sentinel and cluster suites report their setup as tests, once for every file.
        "passed": sum(not name.startswith("(init)") for name in ours.passed),
        "known": sum(name in known for name in failed),
        "skipped": len(_SKIPPED_TEST_LINE.findall(ours.output)),
        "failed": unexpected,
    }


if __name__ == "__main__":
    raise SystemExit(main())
