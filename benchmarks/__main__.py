"""Run the benchmarks and print each result next to its target."""

import argparse
import os
import platform
import subprocess
import sys
from dataclasses import asdict

from benchmarks.build import build_rows
from benchmarks.caching import application_rows
from benchmarks.cluster import cluster_rows
from benchmarks.clusterlab import cluster_sim_rows, clusterlab_rows
from benchmarks.eviction import eviction_rows
from benchmarks.fixtures import fixture_rows
from benchmarks.grading import grading_rows
from benchmarks.lessons import lesson_rows, rerun_rows
from benchmarks.own_questions import own_question_rows
from benchmarks.page import page_rows, returning_rows
from benchmarks.persistence import persistence_rows
from benchmarks.proxy import proxy_rows
from benchmarks.rdb import rdb_rows
from benchmarks.replication import replication_rows
from benchmarks.report import describe_run, write_report
from benchmarks.ring import ring_rows
from benchmarks.rows import SERVER_BENCHMARKS as SERVER_ROWS
from benchmarks.rows import Plan, Row
from benchmarks.sentinel import sentinel_rows, sentinel_sim_rows
from benchmarks.servers import MissingError
from redislab import paths

# The function that yields each benchmark group's rows, by its name on the command line.
BENCHMARKS = {
    **SERVER_ROWS,
    "eviction": eviction_rows,
    "rdb": rdb_rows,
    "persistence": persistence_rows,
    "replication": replication_rows,
    "sentinel-sim": sentinel_sim_rows,
    "sentinel": sentinel_rows,
    "cluster": cluster_rows,
    "cluster-sim": cluster_sim_rows,
    "clusterlab": clusterlab_rows,
    "ring": ring_rows,
    "proxy": proxy_rows,
    "application": application_rows,
    "fixtures": fixture_rows,
    "page": page_rows,
    "returning": returning_rows,
    "lessons": lesson_rows,
    "reruns": rerun_rows,
    "grading": grading_rows,
    "own-questions": own_question_rows,
    "build": build_rows,
}
# `build` replaces the built website, so it runs only on request.
DEFAULT_BENCHMARKS = [name for name in BENCHMARKS if name != "build"]


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m benchmarks", description=__doc__)
    parser.add_argument(
        "what", nargs="*", metavar="ROWS", help=f"{', '.join(BENCHMARKS)} (default: all but build)"
    )
    parser.add_argument("--quick", action="store_true", help="fewer tests, requests and rounds")
    parser.add_argument("--rounds", type=int, help="measurements per result (default 5)")
    parser.add_argument("--requests", type=int, help="requests per measurement (default 100000)")
    parser.add_argument(
        "--json", type=paths.expand, metavar="FILE", help="also write the results as JSON"
    )
    options = parser.parse_args()
    for name in options.what:
        if name not in BENCHMARKS:
            parser.error(f"unknown benchmark {name!r}; choose from {', '.join(BENCHMARKS)}")
    plan = Plan(
        rounds=options.rounds or (3 if options.quick else 5),
        requests=options.requests or (20_000 if options.quick else 100_000),
        quick=options.quick,
    )
    print(
        f"{platform.python_implementation()} {platform.python_version()}, "
        f"{os.cpu_count()} cores, medians of {plan.rounds}, interleaved"
    )
    print(f"{'benchmark':<44} {'measured':>12} {'target':>12}  reached")
    run = describe_run("benchmarks")
    rows, not_measured = [], {}
    for name in options.what or DEFAULT_BENCHMARKS:
        try:
            for row in BENCHMARKS[name](plan):
                rows.append({"group": name, **asdict(row), "reached": row.reached})
                print_row(row)
        except (MissingError, subprocess.SubprocessError, OSError) as error:
            print(f"{name:<44} not measured: {error}", file=sys.stderr)
            not_measured[name] = str(error) if isinstance(error, MissingError) else "it failed"
    if options.json:
        write_report(options.json, run | {"rows": rows, "not_measured": not_measured})
    missed = [row for row in rows if not row["reached"]]
    print(f"\n{len(rows) - len(missed)} of {len(rows)} reached")
    return 0


def print_row(row: Row) -> None:
    assert row.measured is not None
    sign = ">=" if row.sense == "at least" else "<="
    places = 0 if row.measured >= 1000 else 2
    measured = f"{row.measured:.{places}f} {row.unit}"
    bound = f"{sign} {row.bound:g}"
    reached = "yes" if row.reached else "NO"
    print(f"{row.what:<44} {measured:>12} {bound:>12}  {reached:<4} {row.detail}", flush=True)


if __name__ == "__main__":
    raise SystemExit(main())
