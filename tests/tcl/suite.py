"""Run units of Redis's own Tcl test suite against our programs or the real ones.

The suite ships with Redis's sources (Debian's source package `redis`). Most units run in its
external mode, against a server that is already listening: the suite starts no servers and skips the
tests that need to. A few units test server startup, so there the suite starts a given program. Each
run gets its own folder of symlinks into the sources, so runs can be parallel and never modify the
sources.

Sentinel has a separate suite, which starts five Sentinels and five servers. So does Redis Cluster,
with twenty nodes.
"""

import contextlib
import os
import re
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from redislab.worlds.real.ports import port_block
from tests.prerequisites import needs, skip_or_fail
from tests.servers import HOST

SOURCE_ENV_VAR = "REDISLAB_REDIS_SOURCE"
SOURCE_FOLDER = Path(__file__).parents[2] / "_build" / "redis-source"
# The `redis-*` executables that the suite expects in its `src` folder.
PROGRAMS = ("server", "cli", "benchmark", "sentinel", "check-aof", "check-rdb")

# The suite's own processes communicate over one of this many ports below the base port; its servers
# use the ports from the base port up. The suite finds the free ones itself.
CONTROL_PORT_COUNT = 32

REAL_PROGRAM = None  # use the installed program
OUR_PROGRAM = (sys.executable, "-m", "redislab", "server")
OUR_SENTINEL = (sys.executable, "-m", "redislab", "sentinel")

_ANSI_COLORS = re.compile(r"\x1b\[[0-9;]*m")
# A result in the Sentinel and cluster suites: a timestamp, the test's name, and its outcome. The
# test's own output, possibly many lines, comes before the outcome.
_TIMESTAMP_PATTERN = r"^\d\d:\d\d:\d\d> "
_TIMESTAMPED_RESULT_LINE = re.compile(
    rf"{_TIMESTAMP_PATTERN}([^\n]*?): .*?(OK$|FAILED|(?={_TIMESTAMP_PATTERN})|\Z)",
    re.MULTILINE | re.DOTALL,
)
_RESULT_LINE = re.compile(
    r"^\[(ok|err|exception)\]: (.*?)(?: \(\d+ ms\)| in tests/\S+\.tcl)?$", re.MULTILINE
)


@dataclass(frozen=True)
class Outcome:
    """The results of one run of a unit.

    Attributes:
        passed: The names of the tests that passed, in the order they ran.
        failed: The names of the tests that failed.
        finished: Whether the unit ran to completion within the timeout.
        output: Everything that the suite printed, without color codes.
    """

    passed: tuple[str, ...]
    failed: tuple[str, ...]
    finished: bool
    output: str


def find_source() -> Path | None:
    """Return the folder of Redis's sources, or None if they are not available."""
    named = os.environ.get(SOURCE_ENV_VAR)
    folders = [Path(named)] if named else sorted(SOURCE_FOLDER.glob("redis-*/"))
    return next((folder for folder in folders if (folder / "runtest").is_file()), None)


def require_source() -> Path:
    """Return the folder of Redis's sources. Without them or Tcl, skip the test, or fail in CI."""
    needs("tclsh")
    return find_source() or skip_or_fail(
        f"the sources of Redis are not in {SOURCE_FOLDER} (.ci/run gets them), nor where "
        f"{SOURCE_ENV_VAR} points"
    )


def run_unit(source: Path, unit: str, port: int, timeout_s: float) -> Outcome:
    """Run one unit, such as `unit/type/string`, against a running server.

    Args:
        source: The folder of Redis's sources.
        unit: The unit's name.
        port: The server's port.
        timeout_s: Seconds after which the unit is killed.
    """
    with _work_folder(source) as folder:
        return _run(folder, unit, timeout_s, "--host", HOST, "--port", str(port))


def run_unit_with_program(
    source: Path,
    unit: str,
    program: tuple[str, ...] | None,
    timeout_s: float,
    *,
    skip_tests: tuple[str, ...] = (),
) -> Outcome:
    """Run one unit with servers that the suite starts itself.

    Args:
        source: The folder of Redis's sources.
        unit: The unit's name.
        program: The server's command line, up to the config file name; None for real Redis.
        timeout_s: Seconds after which the unit is killed.
        skip_tests: The names of tests to skip.
    """
    skip_options = [word for name in skip_tests for word in ("--skiptest", name)]
    with _work_folder(source) as folder:
        _substitute_program(folder, "redis-server", program)
        return _run(folder, unit, timeout_s, "--clients", "1", *skip_options)


def run_sentinel_units(
    source: Path,
    units: tuple[str, ...],
    sentinel: tuple[str, ...] | None,
    server: tuple[str, ...] | None,
    timeout_s: float,
) -> Outcome:
    """Run units of the Sentinel suite, such as `01`, in sequence on the same processes.

    Args:
        source: The folder of Redis's sources.
        units: Prefixes of the units' names.
        sentinel: The command that starts a Sentinel; None for the real one.
        server: The command that starts a server; None for the real one.
        timeout_s: Seconds after which the whole run is killed.
    """
    with _work_folder(source) as folder:
        _substitute_program(folder, "redis-sentinel", sentinel)
        _substitute_program(folder, "redis-server", server)
        return _run_instances(folder, "./runtest-sentinel", units, timeout_s)


def run_cluster_units(
    source: Path, units: tuple[str, ...], program: tuple[str, ...] | None, timeout_s: float
) -> Outcome:
    """Run units of the Redis Cluster suite, such as `02`, in sequence on the same nodes.

    Args:
        source: The folder of Redis's sources.
        units: Prefixes of the units' names.
        program: The command that starts a node; None for the real one.
        timeout_s: Seconds after which the whole run is killed.
    """
    with _work_folder(source) as folder:
        _substitute_program(folder, "redis-server", program)
        return _run_instances(folder, "./runtest-cluster", units, timeout_s)


def _run_instances(folder: Path, suite: str, units: tuple[str, ...], timeout_s: float) -> Outcome:
    """Run units of the Sentinel or cluster suite, which start all their processes up front."""
    _extend_startup_timeout(folder)
    chosen = [word for unit in units for word in ("--single", f"tests/{unit}")]
    # The suite's default ports are the same for every run, and overlap the ephemeral range.
    with port_block() as ports:
        instances = folder / "tests" / "instances.tcl"
        _patch_script(instances, "sentinel_base_port 20000", f"sentinel_base_port {ports[0]}")
        _patch_script(instances, "redis_base_port 30000", f"redis_base_port {ports[0]}")
        _patch_script(instances, "redis_port_count 1024", f"redis_port_count {len(ports)}")
        output, finished = _run_command(folder, [suite, *chosen], timeout_s)
    return parse_timed_outcome(output, finished=finished)


def _substitute_program(folder: Path, name: str, program: tuple[str, ...] | None) -> None:
    """Replace one of Redis's programs with a wrapper for `program`, unless that is None."""
    if program is None:
        return
    wrapper = folder / "src" / name
    wrapper.unlink(missing_ok=True)
    wrapper.write_text(f'#!/bin/sh\nexec {shlex.join(program)} "$@"\n')
    wrapper.chmod(0o755)


def _extend_startup_timeout(folder: Path) -> None:
    """Make the suite wait a minute instead of five seconds for a server to respond.

    Otherwise the suite starts a second server on another port. On a busy machine the first one is
    still loading Python; it then reads the new port from their shared config file and takes it.
    """
    _patch_script(folder / "tests" / "instances.tcl", "$port 100] == 0", "$port 1200] == 0")


def _throttle_load_generators(folder: Path) -> None:
    """Make the suite's load generators sleep a few milliseconds between requests.

    Some units run three to five of them for minutes. Unthrottled, they starve parallel tests of
    CPU; throttled, each still writes at least a hundred times per second.
    """
    helpers = folder / "tests" / "helpers"
    _patch_script(helpers / "gen_write_load.tcl", "while 1 {", "while 1 { after 3;")
    slower = "rename randomKey key; proc randomKey {} {after 3; key}; createComplexDataset"
    _patch_script(helpers / "bg_complex_data.tcl", "createComplexDataset", slower)


def _patch_script(script: Path, old: str, new: str) -> None:
    """Replace text in a script of the symlinked work folder, without touching the sources."""
    text = script.read_text(encoding="utf-8")
    assert old in text, f"the suite's {script.name} lacks the text to patch"
    if script.parent.is_symlink():
        originals = sorted(script.parent.resolve().iterdir())
        script.parent.unlink()
        script.parent.mkdir()
        for entry in originals:
            (script.parent / entry.name).symlink_to(entry)
    script.unlink()
    script.write_text(text.replace(old, new), encoding="utf-8")


def _run(folder: Path, unit: str, timeout_s: float, *options: str) -> Outcome:
    """Run one unit with `./runtest` on a reserved block of ports, and parse its outcome."""
    with port_block() as ports:
        server_ports = ports[CONTROL_PORT_COUNT:]
        command = [
            *(
                "./runtest",
                *options,
                "--baseport",
                str(server_ports[0]),
                "--portcount",
                str(len(server_ports)),
            ),
            *("--durable", "--tags", "-slow", "--single", unit),
        ]
        output, finished = _run_command(folder, command, timeout_s)
    return parse_outcome(output, finished=finished)


def _run_command(folder: Path, command: list[str], timeout_s: float) -> tuple[str, bool]:
    """Run a command of the suite; return its output, and whether it finished in time."""
    with (folder / "output").open("w+b") as sink:
        process = subprocess.Popen(
            command,
            cwd=folder,
            env={**os.environ, "PYTHONPATH": str(Path(__file__).parents[2])},
            stdout=sink,
            stderr=subprocess.STDOUT,
            stdin=subprocess.DEVNULL,
            start_new_session=True,
        )
        try:
            process.wait(timeout_s)
            finished = True
        except subprocess.TimeoutExpired:
            finished = False
        finally:
            # The suite's own clients are in the same process group.
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
            process.wait()
        sink.seek(0)
        return sink.read().decode(errors="replace"), finished


def parse_outcome(output: str, *, finished: bool) -> Outcome:
    """Parse the suite's output. A test that failed even once counts as failed."""
    plain = _ANSI_COLORS.sub("", output)
    outcomes: dict[str, bool] = {}
    for status, name in _RESULT_LINE.findall(plain):
        outcomes[name] = outcomes.get(name, True) and status == "ok"
    return Outcome(
        passed=tuple(name for name, ok in outcomes.items() if ok),
        failed=tuple(name for name, ok in outcomes.items() if not ok),
        finished=finished and "[exception]" not in plain,
        output=plain,
    )


def parse_timed_outcome(output: str, *, finished: bool) -> Outcome:
    """Parse the output of the Sentinel or cluster suite, which ends in `GOOD!` on success."""
    plain = _ANSI_COLORS.sub("", output)
    outcomes = _TIMESTAMPED_RESULT_LINE.findall(plain)
    return Outcome(
        passed=tuple(name for name, status in outcomes if status == "OK"),
        failed=tuple(name for name, status in outcomes if status != "OK"),
        finished=finished and "GOOD!" in plain,
        output=plain,
    )


@contextlib.contextmanager
def _work_folder(source: Path) -> Iterator[Path]:
    """Provide a temporary tree of symlinks to the suite and the installed Redis programs."""
    with tempfile.TemporaryDirectory(prefix="redislab-tcl-") as name:
        folder = Path(name)
        for part in ("tests/tmp", "tests/sentinel/tmp", "tests/cluster/tmp", "src"):
            (folder / part).mkdir(parents=True)
        for start in ("runtest", "runtest-sentinel", "runtest-cluster"):
            (folder / start).symlink_to(source / start)
        # The Sentinel and cluster suites keep their working folders next to their tests.
        for inside in ("tests", "tests/sentinel", "tests/cluster"):
            for entry in sorted((source / inside).iterdir()):
                if entry.name not in {"tmp", "sentinel", "cluster"}:
                    (folder / inside / entry.name).symlink_to(entry)
        for program in PROGRAMS:
            installed = shutil.which(f"redis-{program}")
            if installed is not None:
                (folder / "src" / f"redis-{program}").symlink_to(installed)
        _throttle_load_generators(folder)
        yield folder
