"""Run one notebook from top to bottom in a given world with papermill, and cache the run.

Runs are cached under `_build/executed/<world>/`: the executed notebook, and next to it a `Run` as
JSON, which records a digest of the code and of its other inputs (`inputs.py`). The run is reused
as long as none of that changes. The lesson's prose is not part of the cache key, because the page
takes it from the current notebook.
"""

import hashlib
import json
import os
import time
from collections.abc import Mapping
from dataclasses import asdict, dataclass
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import nbformat

from book.tools.lessons import Lesson
from book.tools.running.inputs import run_inputs
from book.tools.running.kernels import ForkServer
from book.tools.solutions import read_notebook
from redislab import paths
from redislab.views.findings import STRICT_VARIABLE
from redislab.worlds.programs import server_here

CELL_SECONDS_MAX = 300
"""The timeout after which a cell is considered to hang."""

KERNEL_SECONDS_MAX = 120
"""The timeout for starting a kernel, generous enough for a busy machine."""

CACHE_FORMAT = 3
"""The version of cached runs. Increase it to invalidate them when notebook execution changes."""


NEVER_RUN_REASON = "not run before"


@dataclass(frozen=True)
class Run:
    """The result of running one notebook in one world, with its cache key.

    Attributes:
        code: A digest of the code and the parameters.
        inputs: The fingerprints of everything else that the run depends on.
        finished: The UTC time at which the run ended, as text.
        error: None on success; otherwise a few lines that name the notebook, cell and error.
        brief: Whether the run used shortened measurements.
    """

    name: str
    title: str
    world: str
    code: str
    inputs: Mapping[str, str]
    seconds: float
    finished: str
    error: str | None = None
    brief: bool = False
    format: int = CACHE_FORMAT


def executed_path(root: Path, name: str, world: str) -> Path:
    """Return the path of a notebook's executed copy."""
    return root / "_build" / "executed" / world / f"{name}.ipynb"


def execute(root: Path, lesson: Lesson, world: str, *, brief: bool = False) -> Run:
    """Run one notebook in one world, or return the cached run if it is still valid.

    With `brief`, the lesson's measurements are shortened, for runs whose figures don't matter.
    """
    run, _ = cached_run(root, lesson, world, brief=brief)
    return run or run_notebook(root, lesson, world, lesson.brief_parameters(world) if brief else {})


def cached_run(
    root: Path,
    lesson: Lesson,
    world: str,
    *,
    brief: bool = False,
    inputs: Mapping[str, str] | None = None,
) -> tuple[Run | None, str]:
    """Return (run, "") if a successful cached run is still valid, or else (None, reason).

    A full run also satisfies a request for a brief one. The reason is worded to follow a number of
    lessons. A caller that checks many lessons can pass the current `run_inputs` as `inputs`.
    """
    run = last_run(root, lesson.name, world)
    if run is None:
        return None, NEVER_RUN_REASON
    if run.error:
        return None, "failed last time"
    if run.code not in {
        _code_digest(lesson, world, each) for each in ({}, lesson.brief_parameters(world))
    }:
        return None, "with changed code"
    if run.brief and not brief:
        return None, "with only a shortened run"
    current = inputs or run_inputs(root)
    changes = [name for name in current if current[name] != run.inputs.get(name)]
    if changes:
        others = f" and {len(changes) - 1} more" if len(changes) > 1 else ""
        return None, f"affected by changes to {changes[0]}{others}"
    return run, ""


def last_run(root: Path, name: str, world: str) -> Run | None:
    """Return a notebook's last run in a world, or None if it is missing or in another format."""
    target = executed_path(root, name, world)
    try:
        fields = json.loads(target.with_suffix(".json").read_text(encoding="utf-8"))
        run = Run(**fields)
    except OSError, ValueError, TypeError:
        return None
    return run if run.format == CACHE_FORMAT and target.exists() else None


def run_notebook(
    root: Path,
    lesson: Lesson,
    world: str,
    parameters: Mapping[str, Any],
    fork_server: ForkServer | None = None,
    niceness: int = 0,
) -> Run:
    """Run a notebook unconditionally, and cache the run. `niceness` applies to a forked kernel."""
    target = executed_path(root, lesson.name, world)
    record = target.with_suffix(".json")
    target.parent.mkdir(parents=True, exist_ok=True)
    record.unlink(missing_ok=True)
    code = _code_digest(lesson, world, parameters)
    inputs = run_inputs(root)  # before the run, so that an edit during the run invalidates it
    if fork_server and not fork_server.is_current(inputs):
        fork_server = None  # it has imported outdated code
    started = time.monotonic()
    error = _run_papermill(root, lesson, world, parameters, fork_server, niceness)
    seconds = time.monotonic() - started
    run = Run(
        name=lesson.name,
        title=lesson.title,
        world=world,
        code=code,
        inputs=inputs,
        seconds=round(seconds, 1),
        finished=datetime.now(UTC).strftime("%Y-%m-%d %H:%M UTC"),
        error=error,
        brief=bool(parameters),
    )
    record.write_text(json.dumps(asdict(run), indent=1), encoding="utf-8")
    return run


def _code_digest(lesson: Lesson, world: str, parameters: Mapping[str, Any]) -> str:
    """Return a digest of the notebook's code, the world and the parameter values."""
    notebook = read_notebook(lesson.path)
    sources = [cell.source for cell in notebook.cells if cell.cell_type == "code"]
    serialized = json.dumps([sources, world, dict(parameters)], sort_keys=True)
    return hashlib.sha256(serialized.encode()).hexdigest()[:32]


def redis_version() -> str:
    """Return the name and version of the installed real server, or "not installed"."""
    return str(server_here() or "not installed")


def _run_papermill(
    root: Path,
    lesson: Lesson,
    world: str,
    parameters: Mapping[str, Any],
    fork_server: ForkServer | None,
    niceness: int,
) -> str | None:
    """Run the notebook. Return None on success, or a description of the error and its cell."""
    import papermill

    from book.tools.running import engine

    target = executed_path(root, lesson.name, world)
    # The default world needs no parameter, so the page does not show a cell that sets one.
    overrides = {} if world == lesson.world else {"world": world}
    overrides.update(parameters)
    nbformat.write(read_notebook(lesson.path), target)  # type: ignore[no-untyped-call]
    # papermill takes its paths as format strings.
    template = str(target).replace("{", "{{").replace("}", "}}")
    try:
        papermill.execute_notebook(
            template,
            template,
            parameters=overrides,
            kernel_name="python3",
            engine_name=engine.ENGINE_NAME,
            progress_bar=False,
            # Save only at the end, or megabytes of recordings are written after every cell.
            request_save_on_cell_execute=False,
            start_timeout=KERNEL_SECONDS_MAX,
            execution_timeout=CELL_SECONDS_MAX,
            folder=lesson.path.parent,
            variables={**os.environ, **_kernel_environment(root)},
            fork_server=fork_server,
            niceness=niceness,
        )
    except papermill.PapermillExecutionError as problem:
        cell = _first_lines(problem.source, 6)
        return (
            f"{lesson.name}.ipynb in world {world}, cell {problem.cell_index + 1} "
            f"raised {problem.ename}: {problem.evalue}\n{cell}"
        )
    _check_all_cells_ran(target)
    return None


def _kernel_environment(root: Path) -> dict[str, str]:
    """Return the environment variables that a kernel gets in addition to this process's."""
    # Use a separate IPython profile, so that the user's startup files don't affect the book. It
    # also silences the kernel's warnings about unencrypted loopback traffic and about the interrupt
    # that stops it. Cell errors are reported through the run's result.
    profile = root / "_build" / "ipython" / "profile_default"
    profile.mkdir(parents=True, exist_ok=True)
    file = profile / "ipython_kernel_config.json"
    if not file.exists():
        settings = {"IPKernelApp": {"log_level": "CRITICAL"}}
        file.write_text(json.dumps(settings), encoding="utf-8")
    return {
        # Figures are kept as data: the page draws them with the site's one copy of plotly.js.
        "PLOTLY_RENDERER": "plotly_mimetype",
        "IPYTHONDIR": str(profile.parent),
        # These are the lesson's own values, so a run that differs from the text is an error.
        STRICT_VARIABLE: "1",
        **paths.server_variable(),  # a kernel runs in its notebook's folder
    }


def _check_all_cells_ran(target: Path) -> None:
    notebook = nbformat.read(target, as_version=4)  # type: ignore[no-untyped-call]
    missed = [
        cell for cell in notebook.cells if cell.cell_type == "code" and cell.execution_count is None
    ]
    empty = [cell for cell in missed if not cell.source.strip()]
    if len(missed) > len(empty):
        raise AssertionError(f"{target}: papermill left a cell unexecuted")


def _first_lines(text: str, count: int) -> str:
    lines = text.strip().splitlines()
    shown = lines[:count] + (["..."] if len(lines) > count else [])
    return "\n".join(f"    {line}" for line in shown)
