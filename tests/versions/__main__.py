"""`make servers`: test the labs and lessons with each Redis and Valkey version; print a table.

    python -m tests.versions [--jobs 4] [redis-6.2 valkey-9.1 ...]

Three of them also judge the book's advice (`advice.py`). Missing servers are installed first, into
`_build/servers`, where the tests' reports go too.
"""

import argparse
import os
import re
import subprocess
import sys
import xml.etree.ElementTree as ET
from collections.abc import Sequence
from functools import partial
from pathlib import Path

from book.tools.lessons import lessons
from book.tools.running.runner import LessonRunner
from book.tools.terminal import Terminal
from redislab.worlds.programs import SERVER_ENV_VAR
from tests.conventions.source_files import ROOT
from tests.versions.packages import ADVICE_SERVERS, INSTALL_FOLDER, PACKAGES, install, server_path

SERVER_NAMES = sorted(PACKAGES)
NOT_PASSED = {"failure", "error", "skipped"}
print_flushed = partial(print, flush=True)


def run_tests(name: str, stage: str, *arguments: str) -> tuple[str, list[str]]:
    """Run pytest for one server version; return the pass count as text, and the errors."""
    report = INSTALL_FOLDER / f"{name}-{stage}.xml"
    report.unlink(missing_ok=True)
    junit = [f"--junitxml={report}", "-o", "junit_family=legacy"]  # which keeps a test's properties
    done = subprocess.run(
        [sys.executable, "-m", "pytest", "-q", *junit, *arguments],
        cwd=ROOT,
        env=os.environ | {"SERVERS": name},
        check=False,
    )
    errors = [f"tests of the {stage} failed; see {report}"] if done.returncode else []
    return count_passed(report) if report.exists() else "no report", errors


def count_passed(report: Path) -> str:
    """Summarize a JUnit report as "20 of 21"; a skipped test has not passed."""
    cases = list(ET.parse(report).iter("testcase"))
    passed = [case for case in cases if not {part.tag for part in case} & NOT_PASSED]
    return f"{len(passed)} of {len(cases)}"


def run_advice(name: str, jobs: int) -> tuple[str, list[str]]:
    """Run the procedures, incidents, shell steps and other advice, if this server judges them."""
    if name not in ADVICE_SERVERS:
        return "", []
    workers = ["-n", str(3 * jobs), "--dist", "worksteal"]  # these tests mostly wait
    return run_tests(name, "advice", "--advice-on", name, *workers, *advice_files())


def advice_files() -> list[str]:
    """Return the files that may test advice, so that each worker needn't import all the others."""
    return [
        str(path)
        for path in sorted(ROOT.glob("tests/**/test_*.py"))
        if re.search("advice_server|on_every_server", path.read_text(encoding="utf-8"))
    ]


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
    table, problems = [("server", "labs", "lessons", "advice")], []
    print_flushed("Installing any missing servers")  # first, since an upgrade needs two versions
    install_errors = {name: install(name) for name in options.names or SERVER_NAMES}
    for name, install_error in install_errors.items():
        print_flushed(f"{name}")
        if install_error:
            table.append((name, f"skipped: {install_error}", "", ""))
            continue
        os.environ[SERVER_ENV_VAR] = str(server_path(name))
        results = [
            run_tests(name, "labs", "tests/versions"),
            run_lessons(options.jobs),
            run_advice(name, options.jobs),
        ]
        table.append((name, *(summary for summary, _ in results)))
        problems += [f"{name}: {error}" for _, errors in results for error in errors]
    for problem in problems:
        print_flushed(f"\n{problem}")
    print_flushed()
    widths = [max(map(len, column)) for column in zip(*table, strict=True)]
    for row in table:
        print_flushed(
            "  ".join(cell.ljust(width) for cell, width in zip(row, widths, strict=True)).rstrip()
        )
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
