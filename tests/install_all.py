"""`make programs`: install what the tests need beyond `.venv`, before pytest starts.

    python -m tests.install_all [--core | tests/examples ...]

With `--core`, files or folders, this installs only what those tests need. Tests that lack something
are skipped. With CI=1 that is an error instead, apart from what `prerequisites.py` exempts.
"""

import os
import sys
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path
from typing import NamedTuple

from benchmarks.clients import programs as clients
from benchmarks.servers import MissingError
from book.tools import jslint, node
from tests import core
from tests.browser.packages import AXE, RUNTIME, WHEELS
from tests.clients.conftest import IOREDIS_WRITER
from tests.conventions.source_files import ROOT
from tests.examples import packages as examples
from tests.installs import Installation
from tests.platforms.binder import REPO2DOCKER
from tests.prerequisites import is_required
from tests.sheets.nbgrader_course import NBGRADER
from tests.versions import packages as servers
from tests.versions.green_threads import GREEN_THREADS


class Step(NamedTuple):
    """One thing to install.

    Attributes:
        needed_by: The folder or file whose tests need it.
        install: Returns an error message, or "".
    """

    name: str
    needed_by: str
    install: Callable[[], str]


def steps(ci_servers: Sequence[str] = servers.CI_SERVERS) -> Iterator[Step]:
    """Yield everything that tests need, the slowest first."""

    def step(needed_by: str, installation: Installation) -> Step:
        return Step(installation.name, needed_by, installation.install)

    yield Step("Java programs", "tests/examples", _install_java)
    yield Step("client programs", "tests/examples", _build_other_clients)
    for example in examples.EXAMPLES.values():
        yield step("tests/examples/test_examples.py", examples.installation(example))
    for name in ci_servers if os.environ.get("CI") else [servers.REFERENCE]:
        yield Step(name, "tests", partial(servers.install, name))
    yield step("tests/testing/test_environment.py", GREEN_THREADS)
    yield step("tests/sheets/handout/test_nbgrader.py", NBGRADER)
    yield step("tests/platforms/test_installations.py", REPO2DOCKER)
    yield step("tests/browser", RUNTIME)
    yield step("tests/browser", WHEELS)
    yield step("tests/website/test_accessibility.py", AXE)
    yield Step("the JavaScript linters", "tests/book", _install_linters)
    yield Step("ioredis", "tests/clients", partial(node.install, IOREDIS_WRITER.parent))


def is_needed(step: Step, paths: Sequence[str]) -> bool:
    """Return whether any of these pytest arguments may select a test that needs the step."""
    needed_by = ROOT / step.needed_by
    selected = [Path(path.partition("::")[0]).resolve() for path in paths]
    return any(x.is_relative_to(needed_by) or needed_by.is_relative_to(x) for x in selected)


def run(chosen: Sequence[Step]) -> int:
    """Run the steps side by side, report those that fail, and return the exit code."""
    exit_code = 0
    with ThreadPoolExecutor(3) as pool:
        for step, problem in zip(chosen, pool.map(lambda x: x.install(), chosen), strict=True):
            if problem:
                is_fatal = is_required(step.name)
                outcome = "" if is_fatal else ", so its tests will be skipped"
                sys.stderr.write(f"Cannot install {step.name}{outcome}: {problem}\n")
                exit_code |= is_fatal
    return exit_code


def main(paths: Sequence[str]) -> int:
    sys.stdout.write("Installing what the tests need, if anything is missing\n")
    sys.stdout.flush()
    if "--core" in paths:
        files = [str(file) for file in core.FILES]
        return run([step for step in steps(servers.ADVICE_SERVERS) if is_needed(step, files)])
    return run([step for step in steps() if is_needed(step, paths or ["tests"])])


def _install_java() -> str:
    """Run Maven for one project at a time, because all of them write to its repository."""
    return (
        _build_clients("java")
        or examples.SPRING_LIBRARIES.install()
        or examples.JAVA_LINTERS.install()
    )


def _install_linters() -> str:
    try:
        jslint.install_packages()
    except node.NodeError as problem:
        return str(problem)
    return ""


def _build_other_clients() -> str:
    return _build_clients("python", "node", *([] if clients.go_problem() else ["go"]))


def _build_clients(*folders: str) -> str:
    try:
        clients.build(name for name, (folder, _) in clients.CLIENTS.items() if folder in folders)
    except MissingError as problem:
        return str(problem)
    return ""


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
