"""Build the website: run the lessons that have changed, and generate their pages.

    python -m book.tools.build [--world live] [--every-world] [--quick] [--jobs 4] [--serve]
                               [--editions en zh] [--sample-translations]

The editions are built in the order given. English is always among them, because the others link to
it and share its runtime.

With `--serve`, the website appears in stages: the welcome page, then the text of the other pages
and the browser labs, and then the lessons' outputs. The server runs until Ctrl-C.

The website is built even if a notebook fails, an output cannot work on a static page, or Jupyter
Book warns of a broken link. In that case the page shows what failed, the build lists the problems
at the end, and the exit code is 1. The same applies if the labs cannot be built.
"""

import argparse
import contextlib
import os
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Mapping, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from functools import partial
from pathlib import Path

from book.tools.editions import Edition, chosen_editions, write_project
from book.tools.lessons import WORLDS, Lesson, LessonError, available_worlds, lessons
from book.tools.node import node_problem, prepare_lessons, program_folders
from book.tools.running.execute import Run
from book.tools.running.runner import LessonRunner
from book.tools.running.schedule import Job
from book.tools.serve import BuildProgress, address, open_server
from book.tools.terminal import Terminal, format_duration, interrupt_once
from book.tools.website.course_notices import course_notices
from book.tools.website.pages import PagesError
from book.tools.website.site import Site
from redislab import paths
from redislab.i18n import ENGLISH
from redislab.worlds.real import descriptors

SAMPLE_LESSONS = (
    "notebooks/04-cluster/slots-and-redirection",
    "notebooks/05-sharding/consistent-hashing",
    "notebooks/07-caching/stampede",
    "notebooks/07-caching/test-your-code",
)
"""The lessons that CI runs in translation. Translated code differs only in strings and comments."""

NO_LABS_MESSAGE = (
    "The labs could not be built. Recordings play, but no lab or cell runs on the website."
)


def main(arguments: Sequence[str] | None = None) -> int:
    """Build the website and return the exit code."""
    parser = argparse.ArgumentParser(prog="python -m book.tools.build", description=__doc__)
    parser.add_argument(
        "--root", type=paths.expand, default=Path.cwd(), help="the project's folder"
    )
    parser.add_argument("--world", choices=WORLDS, help="show every lesson in this world")
    parser.add_argument("--every-world", action="store_true", help="also run the other worlds")
    parser.add_argument(
        "--quick",
        action="store_true",
        help="for tests: shorten the lessons' measurements and run them in parallel",
    )
    parser.add_argument(
        "--editions", nargs="*", default=[], metavar="LANGUAGE", help='such as zh, or "all"'
    )
    parser.add_argument(
        "--sample-translations",
        action="store_true",
        help="for tests: run only a few fixed lessons of each translation",
    )
    parser.add_argument("--jobs", type=int, default=4, help="notebooks to run in parallel")
    parser.add_argument("--serve", action="store_true", help="serve the website, until Ctrl-C")
    parser.add_argument("--port", type=int, default=8000, help="the port to serve on")
    options = parser.parse_args(arguments)
    interrupt_once()  # so that no child process is left behind
    descriptors.raise_limit()  # the kernels inherit it
    # Dozens of processes import the package, and without cached bytecode each would recompile it.
    os.environ.pop("PYTHONDONTWRITEBYTECODE", None)
    terminal = Terminal()
    with tempfile.TemporaryDirectory(
        prefix="redislab-build-", ignore_cleanup_errors=True
    ) as folder:
        tempfile.tempdir = folder  # for the kernels' files, too
        try:
            return _build(options, terminal)
        except (PagesError, LessonError) as problem:
            terminal.write_line()
            print(problem, file=sys.stderr)
            return 1
        except KeyboardInterrupt:
            terminal.write_line()
            print("Stopped. Finished runs are cached for the next build.", file=sys.stderr)
            return 130
        finally:
            tempfile.tempdir = None
            _kill_children()


def _build(options: argparse.Namespace, terminal: Terminal) -> int:
    """Run the lessons and build the website as the options specify; return the exit code."""
    started = time.monotonic()
    root = options.root.resolve()
    editions = chosen_editions(root, options.editions)
    sites = [_site(edition, editions, options.world) for edition in editions]
    english = next(site for site in sites if site.edition.language == ENGLISH)
    served_site = ServedSite(sites[0], options.port, terminal) if options.serve else None
    if served_site:
        served_site.show_welcome_page()
    node_error = _check_node(root, terminal)
    labs = served_site.start_labs(english) if served_site else None
    problems: list[str] = []
    updates = []
    for site in sites:
        if len(sites) > 1:
            terminal.write_line(f"Edition: {site.edition.name}")
        if not node_error:
            prepare_lessons(site.edition.folder, terminal.write_line)
        preview = served_site if site is sites[0] else None
        runner = LessonRunner(
            site.edition.folder, options.jobs, terminal, quick=options.quick, preview=preview
        )
        targets = _targets(site, every_world=options.every_world and site is english)
        if options.sample_translations and site is not english:
            targets = [
                (lesson, world) for lesson, world in targets if lesson.name in SAMPLE_LESSONS
            ]
        runs = runner.run(targets)
        problems += [run.error for run in runs if run.error]
        updates.append(partial(site.update, runner.runs))
    # Sphinx uses one core, so the labs and the other editions are built beside it.
    labs = labs or _in_background(english.add_labs)
    terminal.set_status("Building the pages")
    for update in [_in_background(each) for each in updates]:
        problems += update.result()
    for site in sites:
        site.close()
    terminal.set_status("Building the browser labs")
    labs_problem = labs.result()
    for site in sites:
        if site is not english:
            site.write_licenses_and_manifest()  # it lists the labs' files too
    for notice in course_notices(english):
        terminal.write_line(f"\n{notice}\n")
    took = format_duration(time.monotonic() - started)
    state = "was built without labs" if labs_problem else "is complete"
    terminal.write_line(f"The website {state} after {took}: {english.html}")
    if problems:
        terminal.write_line("\nThe build had problems:\n")
        print("\n\n".join(problems), file=sys.stderr, flush=True)
    if served_site:
        served_site.finish()
        terminal.write_line(f"\nThe book is at {served_site.address}\nCtrl-C stops it.")
    if labs_problem:
        # Last, so that it cannot scroll away. Without Node.js, the labs' own error is a symptom.
        print(f"\n{NO_LABS_MESSAGE}\n{node_error or labs_problem}", file=sys.stderr, flush=True)
    if served_site:
        _wait_for_interrupt(terminal)
    return 1 if problems or labs_problem else 0


def _site(edition: Edition, published: Sequence[Edition], world: str | None) -> Site:
    """Return an edition's site, after generating its sources if it is a translation."""
    if edition.language != ENGLISH:
        write_project(edition)
    all_lessons = lessons(edition.folder)
    worlds = {lesson.name: _shown_world(lesson, world) for lesson in all_lessons}
    return Site(edition.root, all_lessons, worlds, edition, published)


def _targets(site: Site, *, every_world: bool) -> list[tuple[Lesson, str]]:
    """Return the lessons to run, each with a world. Those that the pages show come first."""
    targets = [(lesson, site.worlds[lesson.name]) for lesson in site.lessons]
    if every_world:
        others = [(lesson, other) for lesson in site.lessons for other in available_worlds(lesson)]
        targets += [pair for pair in others if pair not in targets]
    return targets


def _wait_for_interrupt(terminal: Terminal) -> None:
    """Block until Ctrl-C."""
    try:
        threading.Event().wait()
    except KeyboardInterrupt:
        terminal.write_line("\nStopped.")


def _check_node(root: Path, terminal: Terminal) -> str:
    """Report and return why the lessons and the labs' build lack Node.js, or return ""."""
    if not (root / "book" / "alive").exists() and not any(program_folders(root)):
        return ""
    if problem := node_problem():
        terminal.write_line(problem)
    return problem


def _in_background[T](work: Callable[[], T]) -> Future[T]:
    """Start `work` in a thread of its own."""
    executor = ThreadPoolExecutor(1)
    future = executor.submit(work)
    executor.shutdown(wait=False)
    return future


class ServedSite:
    """The website while it is served during the build; the lesson runner's `Preview`."""

    def __init__(self, site: Site, port: int, terminal: Terminal) -> None:
        self.address = ""
        self._site = site
        self._worlds = worlds = site.worlds
        self._port = port
        self._terminal = terminal
        self._building = BuildProgress(pages_ready=False, labs_ready=False)
        self._shown: set[str] = set()
        pending = {name: {"state": "waiting", "seconds": 0} for name in worlds}
        self._building.news = {"lessons": pending, "total": len(worlds), "seconds": 0}

    @property
    def building_labs(self) -> bool:
        """Whether the browser labs are still to come."""
        return not self._building.labs_ready

    def show_welcome_page(self) -> None:
        """Serve the welcome page ahead of the others, if all of them have to be built."""
        if self._site.needs_full_build():
            self._terminal.set_status("Building the welcome page")
            self._site.publish_welcome_page()
            self._serve()

    def start_labs(self, english: Site) -> Future[str]:
        """Build the browser labs in the background. The result is an error message, or ""."""

        def add_labs() -> str:
            try:
                return english.add_labs()
            finally:
                self._building.labs_ready = True

        return _in_background(add_labs)

    def update(self, runs: Mapping[tuple[str, str], Run]) -> None:
        """Build the pages for these runs, and serve them."""
        self._site.update(runs)
        self._shown = {name for name, world in runs if self._worlds[name] == world}
        self._building.pages_ready = True
        self._serve()

    def _serve(self) -> None:
        """Start the server and print its address, unless that has been done."""
        if not self.address:
            edition = self._site.edition
            server = open_server(edition.root / "_build" / "html", self._port, self._building)
            threading.Thread(target=server.serve_forever, daemon=True).start()
            self.address = address(server) + edition.path
            self._terminal.write_line(f"\nThe book is at {self.address}\n")

    def report_progress(
        self, running: Mapping[Job, float], waiting: Sequence[Job], seconds: float
    ) -> None:
        """Publish which lessons have no page yet, and the estimated time left."""
        pending = {name: 0.0 for name in self._worlds if name not in self._shown}
        pending |= {
            job.lesson.name: remaining
            for job, remaining in running.items()
            if job.lesson.name in pending
        }
        waiting_names = {job.lesson.name for job in waiting}
        self._building.news = {
            "lessons": {
                name: {
                    "state": "waiting" if name in waiting_names else "running",
                    "seconds": remaining,
                }
                for name, remaining in pending.items()
            },
            "total": len(self._worlds),
            "seconds": seconds,
        }

    def opened(self) -> Sequence[str]:
        """Return the names of the lessons that readers have opened, most recent last."""
        return self._building.opened

    def finish(self) -> None:
        """Report to the pages that all lessons are ready."""
        self.report_progress({}, [], 0)
        self._building.finished = True


def _shown_world(lesson: Lesson, world: str | None) -> str:
    """Return the requested world if the lesson supports it, or else the lesson's default."""
    return world if world in lesson.worlds else lesson.world


def _kill_children() -> None:
    """Kill the kernels and all other child processes. Labs exit with their kernels."""
    import psutil

    for child in psutil.Process().children():
        with contextlib.suppress(psutil.NoSuchProcess):
            child.kill()


if __name__ == "__main__":
    code = main()
    sys.stdout.flush()
    # Exit without joining threads that are still waiting for a kernel.
    os._exit(code)
