"""Take client libraries through faults of real Redis, and print what each one does."""

import argparse
import json
import sys
from collections import defaultdict
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from benchmarks.clients import programs, trial
from benchmarks.clients.outcome import problems
from benchmarks.clients.schedules import (
    BATCH_CASES,
    BATCHES,
    CASES,
    DEPLOYMENTS,
    Schedule,
    published_schedules,
    random_schedule,
)
from benchmarks.report import describe_run, write_report
from benchmarks.servers import MissingError
from redislab import paths

# The labels of schedules that run one after another, and the programs that go through them.
Trial = tuple[list[str], list[str]]


def main() -> int:
    options = _parser().parse_args()
    if options.update and not (options.json and options.json.is_file()):
        _parser().error("--update needs --json with a file of earlier results")
    chosen = map(Schedule.parse, [*options.case, *_schedules(options)])
    if options.batches and any(each.deployment != "cluster" for each in chosen):
        _parser().error("--batches runs only on a cluster")
    clients = options.client or ([] if options.command else [*programs.CLIENTS])
    server = f"--server={options.server}" if options.server else f"--world={options.world}"
    report, trials = describe_run("benchmarks.clients"), plan(options, clients)
    results: dict[str, dict[str, list[Any]]] = defaultdict(lambda: defaultdict(list))
    failures = []

    def measure(labels: list[str], names: list[str], tries: int = 2) -> None:
        try:
            found = trial.run(list(map(Schedule.parse, labels)), names, server)
        except RuntimeError as error:  # the other trials are still worth their time
            print(error, file=sys.stderr)
            failures.append(error)
            if tries > 1:
                measure(labels, names, tries - 1)
            return
        for label, by_name in zip(labels, found, strict=True):
            lines = [f"  {name:<35} {_describe(result)}" for name, result in by_name.items()]
            print("\n".join([label, *lines]), flush=True)
            for name, result in by_name.items():
                results[name][label].append(result)

    try:
        print("Building the programs", flush=True)
        programs.build(clients)
    except MissingError as error:
        print(error, file=sys.stderr)
        return 1
    print(f"Running {len(trials)} trials of one or two minutes", flush=True)
    with ThreadPoolExecutor(options.jobs) as threads:
        list(threads.map(lambda each: measure(*each), trials))
    if options.json:
        report["versions"] = {"redis-server": report["versions"].get("redis-server")}
        report["versions"] |= programs.versions()
        report |= {"limit": trial.LIMIT_SECONDS, "clients": results}
        if options.update:
            report = updated(json.loads(options.json.read_bytes()), report)
        write_report(options.json, report)
    return int(bool(failures))


def updated(stored: dict[str, Any], new: dict[str, Any]) -> dict[str, Any]:
    """Return the stored results with the new runs in place of theirs, and with both commands."""
    old, added = stored["clients"], new["clients"]
    clients = {name: old.get(name, {}) | added.get(name, {}) for name in old | added}
    return new | {"command": f"{stored['command']}; {new['command']}", "clients": clients}


def plan(options: argparse.Namespace, clients: Sequence[str]) -> list[Trial]:
    """Return the trials. A client with its defaults can stay stuck, so those never share a lab."""
    cases, texts = options.case, _schedules(options)
    settings = options.settings or trial.SETTINGS
    default, tuned = ([f"{x}/{y}" for x in clients if y in settings] for y in trial.SETTINGS)
    if options.batches:
        return [
            ([label], [f"{name}/{batches}" for name in names])
            for label in [*cases, *texts] or BATCH_CASES
            for batches in BATCHES
            for names in (default, tuned)
            if names
        ]
    if not (cases or texts):
        cases, texts = [*CASES], published_schedules()
    tuned += options.command
    trials = [([x for x in texts if x.startswith(kind)], tuned) for kind in DEPLOYMENTS]
    trials += [([case] * options.runs, tuned) for case in cases]
    trials += [([case], default) for case in cases * options.default_runs]
    trials += [([text], default) for text in texts if options.settings]
    return [(labels, names) for labels, names in trials if labels and names]


def _schedules(options: argparse.Namespace) -> list[str]:
    """Return the schedules that the command line spells out, or names by their seeds."""
    return [*options.schedule, *map(str, map(random_schedule, options.seed))]


def _describe(result: dict[str, Any]) -> str:
    def seconds(name: str) -> str:
        return f">{trial.LIMIT_SECONDS:g} s" if result[name] is None else f"{result[name]:.1f} s"

    parts = [f"BAD: {', '.join(found)}" if (found := problems(result)) else "ok"]
    parts += [f"writes {seconds('recovery')}"]
    parts += [f"subscriber {seconds('subscriber')}"] if "subscriber" in result else []
    parts += [
        f"{name} {result[name][0]} to {result[name][1]}" for name in ("threads", "connections")
    ]
    parts += [f"{result['lost']} lost"] * bool(result["lost"])
    return "; ".join(parts + [f"{count} of {error}" for error, count in result["errors"].items()])


def _schedule(text: str) -> str:
    try:
        return str(Schedule.parse(text))
    except ValueError as error:
        raise argparse.ArgumentTypeError(str(error)) from None


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(prog="python -m benchmarks.clients", description=__doc__)
    add = parser.add_argument
    repeatable: dict[str, Any] = {"action": "append", "default": []}
    choices = {"client": programs.CLIENTS, "case": CASES, "settings": trial.SETTINGS}
    for name, known in choices.items():
        add(f"--{name}", choices=known, help="only these (repeatable)", **repeatable)
    add("--seed", type=int, help="the random schedule of this seed (repeatable)", **repeatable)
    add(
        "--schedule",
        type=_schedule,
        help="your own, such as 'cluster: NO-FAILOVER; FREEZE; 1.6; HEAL' (repeatable)",
        **repeatable,
    )
    add(
        "--command", help="your own program, which gets the deployment as an argument", **repeatable
    )
    add("--batches", action="store_true", help="send only pipelines, and then only transactions")
    add("--runs", type=int, default=3, help="runs of each case (default: %(default)s)")
    add("--default-runs", type=int, default=1, help="the same, for clients with their defaults")
    add("--jobs", type=int, default=1, help="trials at a time (default: %(default)s)")
    add("--world", choices=("redis", "live"), default="redis", help="live is redislab's servers")
    add(
        "--server",
        type=paths.program,
        metavar="PROGRAM",
        help="another real server, such as valkey",
    )
    add("--json", type=paths.expand, metavar="FILE", help="also write the results as JSON")
    add("--update", action="store_true", help="keep the other results in that file")
    return parser


if __name__ == "__main__":
    raise SystemExit(main())
