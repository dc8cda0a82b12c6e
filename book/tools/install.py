"""Install the project and some of its extras into this virtual environment, without compiling.

    python -m book.tools.install [EXTRA ...]    # by default: book fast scripts

A new Python has no wheels for some pins at first, and pip would then compile them, which takes
minutes for numpy and needs a compiler. This installs wheels only. An optional package without a
wheel is left out, and a line says so. PyYAML is required, so it is installed as pure Python then.

This runs before anything is installed, so it imports the standard library only.
"""

import argparse
import os
import platform
import re
import subprocess
import sys
import tomllib
from collections.abc import Sequence
from pathlib import Path

OPTIONAL_EXTRAS = {
    "fast": "some things run more slowly",
    "scripts": "Lua scripts (EVAL) need a real server, and some lessons of chapter 7 fail",
}
"""The optional extras, each with the consequence of a missing package."""

YAML_PACKAGE = "PyYAML"
FAILURE_ADVICE = (
    "The packages could not be installed. Check the network. If pip found no wheel for this Python,"
    " use Python 3.11 to 3.14: make clean && make book PYTHON=/path/to/python3.14"
)


def main(arguments: Sequence[str] | None = None) -> int:
    """Install the project in the current folder, and return the exit code."""
    parser = argparse.ArgumentParser(
        prog="python -m book.tools.install",
        description=__doc__,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    parser.add_argument("extras", nargs="*", default=["book", *OPTIONAL_EXTRAS], metavar="EXTRA")
    extras = parser.parse_args(arguments).extras
    if not Path("pyproject.toml").exists():
        parser.error("run this in the project's folder")
    project = tomllib.loads(Path("pyproject.toml").read_text(encoding="utf-8"))["project"]
    declared = project["optional-dependencies"]
    if unknown := [extra for extra in extras if extra not in declared]:
        parser.error(f"unknown extra {unknown[0]!r}; available: {', '.join(declared)}")
    if sys.prefix == sys.base_prefix:
        parser.error("run this with the Python of a virtual environment, such as .venv/bin/python")

    done = _pip(*_editable_arguments(extras))
    if not done.returncode:
        return 0
    optional = {
        requirement: OPTIONAL_EXTRAS[extra]
        for extra in extras
        if extra in OPTIONAL_EXTRAS
        for requirement in declared[extra]
    }
    missing = [
        requirement for requirement in (*optional, YAML_PACKAGE) if not _has_wheel(requirement)
    ]
    if missing:
        done = _pip(
            *(["--no-binary", YAML_PACKAGE] if YAML_PACKAGE in missing else []),
            *_editable_arguments([extra for extra in extras if extra not in OPTIONAL_EXTRAS]),
            *(requirement for requirement in optional if requirement not in missing),
        )
    if done.returncode:
        print(f"{done.stdout.strip()}\n\n{FAILURE_ADVICE}", file=sys.stderr)
        return 1
    for requirement in missing:
        name = re.split(r"[^\w.-]", requirement)[0]
        outcome = (
            "Installed it as pure Python"
            if requirement == YAML_PACKAGE
            else f"Continuing without it, so {optional[requirement]}"
        )
        print(f"{name} has no wheel for Python {platform.python_version()} here. {outcome}.")
    return 0


def _editable_arguments(extras: Sequence[str]) -> list[str]:
    return ["--editable", f".[{','.join(extras)}]" if extras else "."]


def _has_wheel(requirement: str) -> bool:
    return not _pip("--dry-run", "--no-deps", requirement).returncode


def _pip(*arguments: str) -> subprocess.CompletedProcess[str]:
    pip = [sys.executable, "-m", "pip", "--disable-pip-version-check", "--quiet", "install"]
    return subprocess.run(
        [*pip, "--constraint", "constraints.txt", "--only-binary", ":all:", *arguments],
        # Tells PyYAML's setup.py to leave its C extension out.
        env=os.environ | {"PYYAML_FORCE_LIBYAML": "0"},
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        check=False,
    )


if __name__ == "__main__":
    sys.exit(main())
