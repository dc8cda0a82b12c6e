"""Write results as JSON, together with the command, hardware and versions that produced them."""

import json
import os
import platform
import re
import shlex
import subprocess
import sys
from datetime import UTC, datetime
from importlib import metadata
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[1]
# The Python packages whose versions a report lists.
PACKAGES = ("redis", "hiredis", "uvloop")
# The programs whose versions a report lists.
PROGRAMS = ("redis-server", "nutcracker", "chromium")


def describe_run(module: str) -> dict[str, Any]:
    """Describe the run of `python -m MODULE` that this process is about to start."""
    modified = _output("git", "status", "--porcelain", "--", "redislab")
    commit = _output("git", "rev-parse", "--short", "HEAD").strip() or "unknown"
    return {
        "command": shlex.join(["python", "-m", module, *sys.argv[1:]]),
        "date": datetime.now(UTC).date().isoformat(),
        "commit": commit + (" with local changes" if modified else ""),
        "hardware": _hardware(),
        "versions": _versions(),
    }


def write_report(path: Path, report: dict[str, Any]) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(json.dumps(report, indent=1) + "\n", encoding="utf-8")


def _hardware() -> str:
    """Describe this machine's processor, memory and operating system in one line."""
    cpuinfo = Path("/proc/cpuinfo")
    model = cpuinfo.exists() and re.search(r"model name\s*: (.+)", cpuinfo.read_text())
    processor = model[1] if model else platform.processor() or "an unknown processor"
    memory = os.sysconf("SC_PAGE_SIZE") * os.sysconf("SC_PHYS_PAGES") / 2**30
    system = f"{platform.system()} {platform.machine()}"
    return f"{os.cpu_count()} cores of {processor}, {memory:.0f} GiB of memory, {system}"


def _versions() -> dict[str, str]:
    """Return the versions of Python, and of those packages and programs that are installed."""
    versions = {platform.python_implementation(): platform.python_version()}
    for package in PACKAGES:
        for found in metadata.distributions(name=package):
            versions.setdefault("redis-py" if package == "redis" else package, found.version)
    for program in PROGRAMS:
        if found := re.search(r"\d+(\.\d+)+", _output(program, "--version")):
            versions[program] = found[0]
    return versions


def _output(*argv: str) -> str:
    """Return what a program prints, or nothing if it is missing or fails."""
    try:
        done = subprocess.run(argv, cwd=ROOT, capture_output=True, text=True, check=True)
    except OSError, subprocess.CalledProcessError:
        return ""
    return done.stdout or done.stderr
