"""Take client libraries through failovers of real Redis, and print what each one does."""

from __future__ import annotations

import argparse
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from benchmarks.clients import programs, trial
from benchmarks.report import describe_run, write_report
from benchmarks.servers import MissingError


def main() -> int:
    options = _parser().parse_args()
    clients, cases = options.client or [*programs.CLIENTS], options.case or [*trial.CASES]
    names = [f"{x}/{y}" for x in clients for y in options.settings or trial.SETTINGS]
    server = f"--server={options.server}" if options.server else f"--world={options.world}"
    report = describe_run("benchmarks.clients")
    results: dict[str, dict[str, list[Any]]] = {name: {x: [] for x in cases} for name in names}

    def measure(case: str) -> None:
        for name, result in trial.run(case, names, server).items():
            results[name][case].append(result)
            print(f"{case:<20} {name:<23} {_describe(result)}", flush=True)

    try:
        print("Building the programs", flush=True)
        programs.build(clients)
        print(f"Running {len(cases) * options.runs} trials of up to two minutes", flush=True)
        with ThreadPoolExecutor(options.jobs) as threads:
            list(threads.map(measure, cases * options.runs))
    except (MissingError, RuntimeError) as error:
        print(error, file=sys.stderr)
        return 1
    if options.json:
        report["versions"] = {"redis-server": report["versions"].get("redis-server")}
        report["versions"] |= programs.versions()
        write_report(options.json, report | {"limit": trial.LIMIT_SECONDS, "clients": results})
    return 0


def _describe(result: dict[str, Any]) -> str:
    seconds = result["recovery"]
    parts = [f"not within {trial.LIMIT_SECONDS:g} s" if seconds is None else f"{seconds:.1f} s"]
    parts += ["applied twice"] * result["applied_twice"]
    return "; ".join(parts + [f"{count} of {error}" for error, count in result["errors"].items()])


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(prog="python -m benchmarks.clients", description=__doc__)
    add = parser.add_argument
    choices = {"client": programs.CLIENTS, "case": trial.CASES, "settings": trial.SETTINGS}
    for name, known in choices.items():
        add(f"--{name}", action="append", choices=known, help="only these (repeatable)")
    add("--runs", type=int, default=3, help="runs of each case (default: %(default)s)")
    add("--jobs", type=int, default=1, help="trials at a time (default: %(default)s)")
    add("--world", choices=("redis", "live"), default="redis", help="live is redislab's servers")
    add("--server", metavar="PROGRAM", help="another real server, such as valkey")
    add("--json", type=Path, metavar="FILE", help="also write the results as JSON")
    return parser


if __name__ == "__main__":
    raise SystemExit(main())
