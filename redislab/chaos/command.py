"""The `redislab chaos` command: run fault schedules, serially or in parallel, and report."""

import argparse
import contextlib
import os
import sys
import time
import traceback
from collections import Counter
from collections.abc import Iterator, Sequence
from concurrent.futures import ProcessPoolExecutor, as_completed
from multiprocessing import get_context
from pathlib import Path
from statistics import median
from typing import TextIO

from redislab import paths
from redislab.chaos.checks import Failure
from redislab.chaos.clusterrun import ClusterRun
from redislab.chaos.compare import Comparison, summary
from redislab.chaos.generate import generate_schedule
from redislab.chaos.run import Report, Run, plural
from redislab.chaos.schedule import LABS, Schedule
from redislab.chaos.sentinelrun import SentinelRun
from redislab.chaos.shrink import shrink
from redislab.chaos.stackrun import StackRun
from redislab.labs.core.seeds import SEEDS_MAX, parse_seeds
from redislab.worlds import WORLDS
from redislab.worlds.base import ProgramMissingError

MINUTES_MAX = 1440
TOTAL_MINUTES_MAX = 100_000  # the schedules are all generated before the first one runs
JOBS_MAX = 1024

_DESCRIPTION = """\
Inject random faults into a lab while clients write and read, and check invariants at each step.

A seed generates a schedule: nodes are killed, paused, restarted and powered off; links are cut
in one or both directions, slowed down, or cut in sequence and healed in another order; clocks
drift and jump. After the faults, the lab must recover within a time limit computed from its
setup: all Sentinels agree on one master, all other servers follow it, and clients write again. A
cluster is also resharded, and each slot must end up with one master. Every lost acknowledged write
is reported with its cause. In `sim`, the cause must follow from the record of that write's copies:

  asynchronous replication  its master was replaced by a replica that had not received it
  split brain               the same, but the successor was already a master at the time
  power failure             its master lost power before the next fsync
  process crash             its master died before it could write the append-only file
  moved slot                its slot was moved, and a failover left the key outside that move
  stale claim               its master yielded a moved slot to an older claim, as Redis 7.0 can

Any other loss is unexplained and fails the schedule, as does a key that any server drops.
"""

_EXAMPLES = """\
Try it:
  redislab chaos                                 one schedule of one minute
  redislab chaos --seeds 1..1000 --minutes 10 --jobs 4
  redislab chaos --lab cluster --seeds 1..20     a Redis Cluster that is resharded during the faults
  redislab chaos --seeds 417 --journal out       rerun one seed; out/seed-417.html is its diagram
  redislab chaos --seeds 417 --shrink --export short.json
  redislab chaos --schedule short.json           a schedule as JSON, which may be edited
  redislab chaos --seeds 417 --code              the schedule as a Python program
  redislab chaos --lab stack                     proxies, shards and Sentinels
  redislab chaos --world redis --minutes 0.5     the same schedule on real programs, in real time
  redislab chaos --against redis --seeds 1..6    run in both worlds and compare the outcomes

In `sim` a seed gives the same history every time. Simulation-only faults (power failures,
clocks) are skipped in the other worlds. The exit code is 1 if a schedule has failed.
"""

_FAILURES_SHOWN = 12
RUN_CLASS_BY_LAB: dict[str, type[Run]] = {
    "sentinel": SentinelRun,
    "stack": StackRun,
    "cluster": ClusterRun,
}


def main(argv: list[str]) -> int:
    """Run the command and return the exit code.

    The code is 0 on success, 1 if a schedule failed or could not be run, and 2 for bad arguments.
    """
    parser = _parser()
    options = parser.parse_args(argv)
    try:
        schedules = _schedules(options)
        if options.journal is not None:
            options.journal.mkdir(parents=True, exist_ok=True)
    except (OSError, ValueError) as failure:
        parser.error(str(failure))
    try:
        if options.code:
            sys.stdout.writelines(each.code() for each in schedules)
            return 0
        if options.shrink:
            schedules = [_shrink_if_failing(each, options.world) for each in schedules]
        if options.export is not None:
            options.export.write_text(schedules[0].to_json(), encoding="utf-8")
        return _Runner(options, sys.stdout).run(schedules)
    except (OSError, ProgramMissingError) as failure:
        sys.stderr.write(f"{parser.prog}: error: {failure}\n")
        return 1
    except KeyboardInterrupt:
        return 130


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(
        prog="redislab chaos",
        description=_DESCRIPTION,
        epilog=_EXAMPLES,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    parser.add_argument(
        "--lab", choices=tuple(LABS), default="sentinel", help="the lab to test (sentinel)"
    )
    parser.add_argument(
        "--seeds",
        default="1",
        metavar="SEEDS",
        help=f'such as "7", "1..1000" or "3,5,8" (1); at most {SEEDS_MAX:,}, and'
        f" {TOTAL_MINUTES_MAX:,} minutes in all",
    )
    parser.add_argument(
        "--minutes",
        type=float,
        default=1.0,
        help=f"length of a schedule, on the lab's clock (1; at most {MINUTES_MAX})",
    )
    parser.add_argument("--world", choices=WORLDS, default="sim", help="the world to run in (sim)")
    parser.add_argument(
        "--against", choices=WORLDS, help="also run each schedule in this world and compare"
    )
    parser.add_argument(
        "--jobs", type=int, default=1, help="parallel runs, in sim (1); 0 uses all cores"
    )
    parser.add_argument(
        "--journal",
        type=paths.expand,
        metavar="DIR",
        help="write each run's schedule, report, messages and space-time diagram to DIR",
    )
    parser.add_argument(
        "--schedule", type=paths.expand, metavar="FILE", help="run a schedule from JSON"
    )
    parser.add_argument(
        "--export", type=paths.expand, metavar="FILE", help="write the schedule as JSON"
    )
    parser.add_argument("--shrink", action="store_true", help="minimize a failing schedule")
    parser.add_argument("--code", action="store_true", help="print it as a program and exit")
    parser.add_argument(
        "--lost", action="store_true", help="list every lost write (always for one schedule)"
    )
    return parser


def _schedules(options: argparse.Namespace) -> list[Schedule]:
    """Validate the options, then load the given schedule or generate one per seed."""
    if not 0 < options.minutes <= MINUTES_MAX:
        raise ValueError(f"--minutes must be above 0 and at most {MINUTES_MAX}")
    if options.against == options.world:
        raise ValueError(f"--against must be a world other than {options.world}")
    if not 0 <= options.jobs <= JOBS_MAX:
        raise ValueError(f"--jobs must be positive and at most {JOBS_MAX}, or 0 for all cores")
    if options.schedule is not None:
        return [Schedule.from_json(options.schedule.read_bytes())]
    lab = options.lab
    seeds = parse_seeds(options.seeds)
    if len(seeds) * options.minutes > TOTAL_MINUTES_MAX:
        raise ValueError(
            f"--seeds times --minutes must be at most {TOTAL_MINUTES_MAX:,}: split the seeds"
            " over several runs"
        )
    return [generate_schedule(seed, 60 * options.minutes, lab) for seed in seeds]


def run_schedule(schedule: Schedule, world: str = "sim", journal: Path | None = None) -> Report:
    """Run a schedule to its end, reporting a crash of our own code as an ordinary failure.

    Args:
        schedule: The schedule to run.
        world: The world to run it in.
        journal: An existing directory to write all artifacts of the run to.

    Raises:
        ProgramMissingError: A program that the world needs is not installed.
        OSError: The journal cannot be written.
    """
    run: Run | None = None
    began = time.perf_counter()
    try:
        run = RUN_CLASS_BY_LAB[schedule.setup.lab](
            schedule, world, keep_journal=journal is not None
        )
        report = run.run()
    except ProgramMissingError:
        raise
    except Exception:
        report = _crash_report(schedule, world, traceback.format_exc(), time.perf_counter() - began)
    try:
        if journal is not None:
            _write_artifacts(journal, report, run)
    finally:
        if run is not None:
            run.close()
    return report


def _crash_report(schedule: Schedule, world: str, text: str, wall_s: float) -> Report:
    failure = Failure(0.0, f"the run crashed:\n{text}")
    longest = schedule.setup.settle_seconds
    return Report(
        schedule, world, (failure,), (), (), 0, 0, 0, 0, (), None, longest, schedule.seconds, wall_s
    )


def _write_artifacts(directory: Path, report: Report, run: Run | None) -> None:
    """Write a run's schedule, report, events, journal and diagram to a directory."""
    import json

    stem = directory / f"seed-{report.schedule.seed}"
    stem.with_suffix(".json").write_text(report.schedule.to_json(), encoding="utf-8")
    report_json = json.dumps(report.to_dict(), indent=1)
    stem.with_suffix(".report.json").write_text(report_json, encoding="utf-8")
    if run is None:
        return
    stem.with_suffix(".log").write_text(f"{run.lab.events!r}\n", encoding="utf-8")
    stem.with_suffix(".journal.json").write_text(run.lab.journal.to_json(), encoding="utf-8")
    if report.world != "sim" or not isinstance(run, SentinelRun):
        return
    from redislab.chaos.diagram import default_moment, diagram
    from redislab.views.core.static_html import page_html

    moment = report.failures[0].time if report.failures else default_moment(run.lab)
    with contextlib.suppress(ValueError):
        view = diagram(run.lab, moment, f"Seed {report.schedule.seed} around {moment:.1f} s")
        stem.with_suffix(".html").write_text(page_html(view.recording), encoding="utf-8")


def _shrink_if_failing(schedule: Schedule, world: str) -> Schedule:
    def still_fails(shorter: Schedule) -> bool:
        return not run_schedule(shorter, world).is_good

    return shrink(schedule, still_fails) if still_fails(schedule) else schedule


class _Runner:
    """Runs schedules and prints their reports."""

    def __init__(self, options: argparse.Namespace, out: TextIO) -> None:
        self.options = options
        self.out = out
        self.reports: list[Report] = []
        self.comparisons: list[Comparison] = []

    def run(self, schedules: Sequence[Schedule]) -> int:
        """Run the schedules and return the exit code."""
        began = time.perf_counter()
        if self.options.against is not None:
            self._compare(schedules)
            return 0 if all(report.is_good for report in self.reports) else 1
        for report in self._reports(schedules):
            self.reports.append(report)
            self._print_report(report, len(schedules), len(self.reports))
        if len(self.reports) > 1:
            self._print_summary(time.perf_counter() - began)
        return 0 if all(report.is_good for report in self.reports) else 1

    def _compare(self, schedules: Sequence[Schedule]) -> None:
        """Run each schedule in both worlds, without the actions that either one cannot perform."""
        options = self.options
        worlds = options.world, options.against
        for position, schedule in enumerate(schedules, 1):
            same = schedule.for_world(worlds[0]).for_world(worlds[1])
            pair = []
            for world in worlds:
                journal = None if options.journal is None else options.journal / world
                if journal is not None:
                    journal.mkdir(exist_ok=True)
                report = run_schedule(same, world, journal)
                pair.append(report)
                self.reports.append(report)
                self._print_report(report, len(schedules), position)
            self.comparisons.append(Comparison(*pair))
            for line in self.comparisons[-1].lines():
                self._print(line)
            left = len(schedule.actions) - len(same.actions)
            if left:
                skipped = plural(left, "action")
                self._print(f"    skipped {skipped} that only one of the worlds supports")
        self._print(f"\n{summary(self.comparisons)}")

    def _reports(self, schedules: Sequence[Schedule]) -> Iterator[Report]:
        """Run the schedules, in parallel if possible, and yield each report when it is ready."""
        options = self.options
        jobs = options.jobs or os.process_cpu_count() or 1
        if options.world != "sim" or jobs == 1 or len(schedules) == 1:
            for schedule in schedules:
                yield run_schedule(schedule, options.world, options.journal)
            return
        with ProcessPoolExecutor(jobs, mp_context=get_context("spawn")) as pool:
            running = [
                pool.submit(run_schedule, schedule, options.world, options.journal)
                for schedule in schedules
            ]
            for done in as_completed(running):
                yield done.result()

    def _print_report(self, report: Report, count: int, position: int) -> None:
        prefix = f"[{position}/{count}] " if count > 1 else ""
        if self.options.against is not None:
            prefix += f"{report.world}, "
        self._print(f"{prefix}{report.line()}")
        if count == 1 or self.options.lost:
            for each in report.lost:
                self._print(f"  lost {each}")
        for note in report.notes:
            self._print(f"  note: {note}")
        if report.is_good:
            return
        for failure in report.failures[:_FAILURES_SHOWN]:
            self._print(f"  {failure}")
        if len(report.failures) > _FAILURES_SHOWN:
            self._print(f"  and {len(report.failures) - _FAILURES_SHOWN} more")
        self._print(f"  to reproduce: {self._command(report)}")

    def _command(self, report: Report) -> str:
        """Return the command line that reproduces a run."""
        options, seed = self.options, report.schedule.seed
        world = "" if options.world == "sim" else f" --world {options.world}"
        if options.against is not None:
            world += f" --against {options.against}"
        selection = f"--seeds {seed} --minutes {options.minutes:g}"
        if options.schedule is not None:
            selection = f"--schedule {options.schedule}"
        elif options.shrink and options.export is not None:
            selection = f"--schedule {options.export}"
        return (
            f"redislab chaos --lab {report.schedule.setup.lab} "
            f"{selection}{world} --journal chaos-{seed}"
        )

    def _print_summary(self, wall_s: float) -> None:
        reports = self.reports
        bad = [report for report in reports if not report.is_good]
        lost = Counter(each.reason for report in reports for each in report.lost)
        settled = sorted(each.settled_s for each in reports if each.settled_s is not None)
        named = ", ".join(f"{count} {reason}" for reason, count in lost.most_common())
        acknowledged = sum(each.acknowledged for each in reports)
        self._print(
            f"\n{plural(len(reports), 'schedule')}, {len(bad)} failed;"
            f" {plural(sum(each.schedule.faults for each in reports), 'fault')},"
            f" {plural(sum(each.failovers for each in reports), 'failover')}\n"
            f"{plural(acknowledged, 'write')} acknowledged, lost: {named or 'none'}"
        )
        if settled:
            longest = max(each.settle_max_s for each in reports)
            self._print(
                f"recovery time: median {median(settled):.1f} s, maximum {settled[-1]:.1f} s"
                f" (limit {longest:g} s)"
            )
        self._print(f"{len(reports) / wall_s * 60:.1f} schedules per minute")
        if bad:
            self._print(f"failed: {','.join(str(each.schedule.seed) for each in bad)}")

    def _print(self, text: str) -> None:
        self.out.write(text + "\n")
        self.out.flush()
