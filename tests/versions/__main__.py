"""`make servers`: test the labs and lessons with each Redis and Valkey version; print a table.

    python -m tests.versions [--jobs 4] [redis-6.2 valkey-9.1 ...]

Missing servers are installed first, into `_build/servers`.
"""

import argparse
import os
import subprocess
import sys
from collections.abc import Sequence
from functools import partial

from book.tools.lessons import lessons
from book.tools.runner import LessonRunner
from book.tools.terminal import Terminal
from redislab.worlds.programs import SERVER_ENV_VAR
from tests.conventions.source_files import ROOT
from tests.versions.packages import PACKAGES, install, server_path

SERVER_NAMES = sorted(PACKAGES)
print_flushed = partial(print, flush=True)


def run_lab_tests(name: str) -> str:
    """Run the lab tests with one server version, and return pytest's summary line."""
    tests = [sys.executable, "-m", "pytest", "-q", "tests/versions"]
    done = subprocess.run(
        tests,
        cwd=ROOT,
        env=os.environ | {"SERVERS": name},
        stdout=subprocess.PIPE,
        text=True,
        check=False,
    )
    if done.returncode:
        print_flushed(done.stdout)
    return done.stdout.strip().splitlines()[-1].partition(" in ")[0]


def run_lessons(jobs: int) -> tuple[str, list[str]]:
    """Run every lesson with the selected server; return the pass count as text, and the errors."""
    targets = [(lesson, "redis") for lesson in lessons(ROOT) if "redis" in lesson.worlds]
    runs = LessonRunner(ROOT, jobs, Terminal(), quick=True).run(targets)
    errors = [run.error for run in runs if run.error]
    return f"{len(runs) - len(errors)} of {len(runs)}", errors


def main(arguments: Sequence[str] | None = None) -> int:
    """Test each server version in turn, and return the exit code."""
    parser = argparse.ArgumentParser(prog="python -m tests.versions", description=__doc__)
    parser.add_argument(
        "names", nargs="*", metavar="server", help=f"any of {', '.join(SERVER_NAMES)}"
    )
    parser.add_argument("--jobs", type=int, default=4, help="notebooks to run in parallel")
    options = parser.parse_args(arguments)
    unknown = [name for name in options.names if name not in SERVER_NAMES]
    if unknown:
        parser.error(f"unknown server {unknown[0]}; choose from {', '.join(SERVER_NAMES)}")
    table, problems = [("server", "labs", "lessons")], []
    for name in options.names or SERVER_NAMES:
        print_flushed(f"{name}")
        install_error = install(name)
        if install_error:
            table.append((name, f"skipped: {install_error}", ""))
            continue
        os.environ[SERVER_ENV_VAR] = str(server_path(name))
        lab_summary = run_lab_tests(name)
        lesson_summary, errors = run_lessons(options.jobs)
        table.append((name, lab_summary, lesson_summary))
        problems += [f"{name}: {error}" for error in errors]
        problems += (
            [f"{name}: {lab_summary}"] if "failed" in lab_summary or "error" in lab_summary else []
        )
    for problem in problems:
        print_flushed(f"\n{problem}")
    print_flushed()
    widths = [max(len(row[column]) for row in table) for column in range(3)]
    for row in table:
        print_flushed(
            "  ".join(cell.ljust(width) for cell, width in zip(row, widths, strict=True)).rstrip()
        )
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
