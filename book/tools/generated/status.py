"""Generate the status page: each lesson's runs and run times, the machine, and package versions.

Every build regenerates it from the records of the runs that the pages were built from.
"""

import os
import platform
from collections.abc import Iterable, Sequence
from importlib import metadata

from book.tools.lessons import Lesson
from book.tools.running.execute import Run, redis_version

LISTED_PACKAGES = (
    ("redislab", "this book's package"),
    ("redis", "redis-py, the client"),
    ("fakeredis", "supplies the stream data type"),
    ("hiredis", "parses the protocol where it is installed"),
    ("uvloop", "a faster event loop where it is installed"),
    ("lupa", "runs scripts where it is installed"),
    ("greenlet", "lets a node serve other clients while a script runs"),
    ("plotly", "charts"),
    ("anywidget", "live views"),
    ("ipywidgets", "controls"),
    ("jupyterlab", "the notebooks' workplace"),
    ("papermill", "runs the notebooks"),
    ("jupyter-book", "makes the pages"),
    ("Sphinx", "under Jupyter Book"),
)
"""The packages whose versions the page lists, each with its purpose."""

STATUS_TITLE = "Status of This Book"

NOT_RUN_MARK = "-"

INTRODUCTION = """\
This page lists the runs that made the figures and tables of the lessons. A lesson runs again when
its code changes, or the package, a library, or the real server."""

RUNS_NOTE = """\
A dash means that the lesson did not run in that world for this build. `make notebooks` runs
every lesson in every world that it allows."""

QUICK_BUILD_WARNING = """\
The tests built these pages. The lessons measured only for a short time, while other lessons
ran, so do not trust their figures. `make book` measures again."""

MACHINE_NOTE = """\
The figures in the lessons come from this machine. Yours will differ."""


def status_page(lessons: Iterable[Lesson], runs: Sequence[Run]) -> str:
    """Return the page as MyST Markdown."""
    return "\n".join(
        [
            f"# {STATUS_TITLE}",
            "",
            INTRODUCTION,
            "",
            *([QUICK_BUILD_WARNING, ""] if any(run.brief for run in runs) else []),
            "## Runs",
            "",
            *_runs_table(lessons, runs),
            "",
            RUNS_NOTE,
            "",
            "## The machine",
            "",
            MACHINE_NOTE,
            "",
            "| what | here |",
            "| --- | --- |",
            f"| Python | {platform.python_version()} ({platform.python_implementation()}) |",
            f"| operating system | {platform.system()} {platform.release()} |",
            f"| processor | {platform.machine()} |",
            f"| processors | {os.cpu_count()} |",
            f"| real server, for the world `redis` | {redis_version()} |",
            "",
            "## Versions",
            "",
            "| package | version | what for |",
            "| --- | --- | --- |",
            *(f"| {name} | {_version(name)} | {purpose} |" for name, purpose in LISTED_PACKAGES),
            "",
        ]
    )


def _runs_table(lessons: Iterable[Lesson], runs: Sequence[Run]) -> list[str]:
    known = {(run.name, run.world): run for run in runs}
    lines = [
        "| lesson | on its page | `sim` | `live` | `redis` | finished |",
        "| --- | --- | --: | --: | --: | --- |",
    ]
    for lesson in lessons:
        times = [
            _format_run_time(known.get((lesson.name, world))) for world in ("sim", "live", "redis")
        ]
        shown = next((run for run in runs if run.name == lesson.name), None)
        finished = shown.finished if shown else NOT_RUN_MARK
        lines.append(
            f"| {lesson.link} | `{shown.world if shown else lesson.world}` | "
            f"{' | '.join(times)} | {finished} |"
        )
    return lines


def _format_run_time(run: Run | None) -> str:
    if run is None:
        return NOT_RUN_MARK
    return "failed" if run.error else f"{run.seconds:.1f} s"


def _version(name: str) -> str:
    try:
        return metadata.version(name)
    except metadata.PackageNotFoundError:
        return "not installed"
