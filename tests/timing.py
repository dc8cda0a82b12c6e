"""Pytest plugin that reports each test's CPU time: `pytest --times FILE`, `make test TIMES=1`.

It writes one tab-separated line per test: CPU seconds (including child processes that were waited
for), wall-clock seconds, and the test's name. Module and session fixtures are charged to the tests
that set them up and tear them down. It also prints the most expensive files and tests.
"""

import os
import time
from collections import Counter
from collections.abc import Iterator
from pathlib import Path

import psutil
import pytest

SLOWEST_SHOWN = 25
COLLECTION_LABEL = "test collection"
SESSION_LABEL = "session overhead and teardown"


def pytest_addoption(parser: pytest.Parser) -> None:
    help_text = "write each test's CPU time to FILE, and print the most expensive tests"
    parser.getgroup("times").addoption("--times", metavar="FILE", help=help_text)


def pytest_configure(config: pytest.Config) -> None:
    if file := config.getoption("--times"):
        config.pluginmanager.register(TimingPlugin(config, Path(file)))


def process_cpu_seconds() -> float:
    """Return the CPU time of this process and of the children that it has waited for."""
    return sum(os.times()[:4])


def system_cpu_seconds() -> float:
    """Return the total busy time of all CPUs, across all processes."""
    times = psutil.cpu_times()
    return times.user + times.system + getattr(times, "nice", 0.0)


class TimingPlugin:
    """Measures tests in the workers, and aggregates the results in the controller."""

    def __init__(self, config: pytest.Config, file: Path) -> None:
        self.config = config
        self.file = file
        self.costs: dict[str, tuple[float, float]] = {}
        self.session_start = time.monotonic()
        self.test_start = (0.0, 0.0)
        self.system_cpu_start = system_cpu_seconds()

    def pytest_collection_finish(self) -> None:
        self.costs[COLLECTION_LABEL] = process_cpu_seconds(), time.monotonic() - self.session_start

    def pytest_runtest_logstart(self) -> None:
        self.test_start = process_cpu_seconds(), time.monotonic()

    @pytest.hookimpl(wrapper=True, tryfirst=True)
    def pytest_runtest_makereport(self, call: pytest.CallInfo[None]) -> Iterator[None]:
        """Attach the test's CPU and wall-clock time to its teardown report."""
        report = yield
        if call.when == "teardown":
            used, began = self.test_start
            report.cost = (process_cpu_seconds() - used, time.monotonic() - began)
        return report

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        if hasattr(report, "cost"):
            self.costs[report.nodeid] = tuple(report.cost)

    @pytest.hookimpl(trylast=True)
    def pytest_sessionfinish(self) -> None:
        if not hasattr(self.config, "workeroutput"):
            return
        accounted = sum(used for used, _ in self.costs.values())
        rest = {
            SESSION_LABEL: (process_cpu_seconds() - accounted, 0.0),
            COLLECTION_LABEL: self.costs[COLLECTION_LABEL],
        }
        self.config.workeroutput["times"] = rest

    @pytest.hookimpl(optionalhook=True)
    def pytest_testnodedown(self, node: object) -> None:
        for name, (used, wall) in getattr(node, "workeroutput", {}).get("times", {}).items():
            before = self.costs.get(name, (0.0, 0.0))
            self.costs[name] = (before[0] + used, before[1] + wall)

    def pytest_terminal_summary(self, terminalreporter: pytest.TerminalReporter) -> None:
        """Print the most expensive files and tests, and write all timings to the file."""
        ranked = sorted(self.costs.items(), key=lambda entry: -entry[1][0])
        lines = [f"{used:.2f}\t{wall:.2f}\t{name}\n" for name, (used, wall) in ranked]
        self.file.parent.mkdir(parents=True, exist_ok=True)
        self.file.write_text("".join(lines), encoding="utf-8")
        files: Counter[str] = Counter()
        for name, (used, _) in ranked:
            files[name.partition("::")[0]] += used
        write = terminalreporter.write_line
        terminalreporter.write_sep("=", f"{files.total() / 60:.1f} minutes of CPU time")
        # Browser renderers and the servers of a killed suite are never waited for, so no test is
        # charged for them.
        others = system_cpu_seconds() - self.system_cpu_start - files.total()
        write(f"{others:8.1f} s  other processes: browsers, daemons, and unrelated programs")
        for name, used in files.most_common(SLOWEST_SHOWN):
            write(f"{used:8.1f} s  {name}")
        terminalreporter.write_sep("-", "tests")
        for name, (used, wall) in ranked[:SLOWEST_SHOWN]:
            write(f"{used:8.1f} s  {name}  ({wall:.1f} s wall clock)")
        write(f"All timings are in {self.file}")
