"""Time `make book` from a clean state (address, first lab and whole site), and `make test`.

The build starts as it does after the installation in a fresh clone: without `_build`, without the
project's bytecode, and without the lessons' npm packages. Only npm's download cache may be warm.
Chromium opens the address once, as a reader would, and clicks the lab's button when it appears.

The new build replaces the old one. Whatever else was in `_build` is put back afterwards.
"""

import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import IO

from benchmarks.page import LIVE_FRAME_JS, READ_CLOCK_JS, additions, browser_session, wait_for
from benchmarks.report import ROOT
from benchmarks.rows import Plan, Row
from benchmarks.servers import MissingError
from book.tools.node import program_folders

KILL_BUTTON_JS = "document.querySelector('.lab-alive button')"
# Returns true as soon as the button exists, or false after ten seconds.
AWAIT_BUTTON_JS = f"""
const [done] = arguments, end = Date.now() + 10_000;
const timer = setInterval(() => {{
  const found = Boolean({KILL_BUTTON_JS});
  if (found || Date.now() > end) {{ clearInterval(timer); done(found); }}
}}, 100);
"""
RECORDING_JS = "document.querySelector('[data-act=crash] .rl-stage svg')"


def build_rows(_plan: Plan) -> Iterator[Row]:
    """Measure one build, and then `make test`. Raises MissingError if it fails."""
    subprocess.run(["make", "--silent", "venv"], cwd=ROOT, check=True)
    loop = f"5 million additions here: {additions():.2f} s"
    with _clean_checkout(), ThreadPoolExecutor(1) as reader, ExitStack() as browsing:
        browser = browsing.enter_context(browser_session())
        began = time.monotonic()
        with _make_book() as output:
            address = _read_until(output, r"The book is at (\S+)")[1]
            printed = time.monotonic() - began
            completion = reader.submit(_time_of_completion, output)
            browser.get(address)
            wait_for(browser, f"return {RECORDING_JS}")
            yield Row("make book, address and welcome page", printed, 10, "at most", "s", loop)

            # Waiting in the page, unlike polling it, takes no CPU time from the build.
            while not browser.execute_async_script(AWAIT_BUTTON_JS):
                if completion.done():
                    completion.result()
                    wait_for(browser, f"return {KILL_BUTTON_JS}")
            browser.execute_script(f"{KILL_BUTTON_JS}.click()")
            wait_for(browser, f"return {LIVE_FRAME_JS}")
            clock = browser.execute_script(f"return {READ_CLOCK_JS}")
            wait_for(browser, f"return {READ_CLOCK_JS} > {clock}")
            running = time.monotonic() - began
            yield Row("make book, the welcome page's lab runs", running, 60, "at most", "s", loop)

            browsing.close()
            done = completion.result() - began
            used = _children_cpu_seconds()
        detail = f"{_children_cpu_seconds() - used:.0f} s of CPU time; {loop}"
        yield Row("make book, the whole site", done, 180, "at most", "s", detail)
    yield Row("make test", _time_of_tests(), 300, "at most", "s")


def _time_of_tests() -> float:
    """Time `make test` without the checkers' caches. Raises CalledProcessError if it fails."""
    subprocess.run(["make", "--silent", "venv-test"], cwd=ROOT, check=True)
    for cache in (".mypy_cache", ".ruff_cache", ".import_linter_cache"):
        shutil.rmtree(ROOT / cache, ignore_errors=True)
    began = time.monotonic()
    subprocess.run(["make", "test"], cwd=ROOT, check=True, stdout=sys.stderr)
    return time.monotonic() - began


@contextmanager
def _clean_checkout() -> Iterator[None]:
    """Remove what a fresh clone lacks, and afterwards restore what the build did not replace."""
    generated = [folder / "node_modules" for folder in program_folders(ROOT)]
    generated += [
        path for name in ("book", "redislab") for path in ROOT.glob(f"{name}/**/__pycache__")
    ]
    for folder in generated:
        shutil.rmtree(folder, ignore_errors=True)
    build = ROOT / "_build"
    build.mkdir(exist_ok=True)
    with tempfile.TemporaryDirectory(prefix="set-aside-", dir=build) as name:
        aside = Path(name)
        for path in set(build.iterdir()) - {aside}:
            path.rename(aside / path.name)
        try:
            yield
        finally:
            for path in list(aside.iterdir()):
                # The state file describes the old pages, so it must not outlive them.
                if path.name != "site.txt" and not (build / path.name).exists():
                    path.rename(build / path.name)


@contextmanager
def _make_book() -> Iterator[IO[str]]:
    """Run `make book`, yield its output, and stop it at the end."""
    with subprocess.Popen(
        ["make", "book", "PORT=0"],
        cwd=ROOT,
        stdout=subprocess.PIPE,
        text=True,
    ) as make:
        assert make.stdout is not None
        try:
            yield make.stdout
        finally:
            make.terminate()
            make.wait()  # before its output is closed, since it prints a last line


def _time_of_completion(output: IO[str]) -> float:
    """Wait until the build reports a complete site without problems, and return the time."""
    _read_until(output, "The website is complete")
    now = time.monotonic()
    _read_until(output, "Ctrl-C stops it")
    return now


def _read_until(output: IO[str], pattern: str) -> re.Match[str]:
    """Read the build's output up to a line that matches. Raises MissingError if it fails first."""
    for line in output:
        if found := re.search(pattern, line):
            return found
        if re.search("The build had problems|was built without labs", line):
            break
    raise MissingError("the build failed")


def _children_cpu_seconds() -> float:
    times = os.times()
    return times.children_user + times.children_system
