"""The pins resolve to wheels on every system and Python that the guide promises.

This asks the package index, and installs nothing. It uses uv, because pip's `--platform` evaluates
environment markers for the running system instead of the target.

A package may be missing only if the guide says so. CI runs one case, so run the whole file after
you change a pin.
"""

import os
import re
import subprocess
import sys

import pytest
from packaging.utils import canonicalize_name

from book.tools import node
from book.tools.install import YAML_PACKAGE
from tests.conventions.source_files import ROOT
from tests.conventions.test_versions import constraints, requirements
from tests.prerequisites import skip_or_fail
from tests.tiers import sweep

GUIDE = (ROOT / "book" / "how-to-run.md").read_text(encoding="utf-8")
MAKEFILE = (ROOT / "Makefile").read_text(encoding="utf-8")
SYSTEMS = {
    "Linux": "x86_64-unknown-linux-gnu",
    "Intel Macs": "x86_64-apple-darwin",
    "Apple silicon": "aarch64-apple-darwin",
    "Windows": "x86_64-pc-windows-msvc",
}
_MINORS = [int(each) for each in re.findall(r"\b3\.(\d\d)\b", GUIDE)]
PYTHONS = [f"3.{minor}" for minor in range(min(_MINORS), max(_MINORS) + 1)]
UNPINNED = {"setuptools", "wheel"}  # packaging tools, which `pip freeze` leaves out
_UV_CANNOT_ASK = 2  # its exit code for a network error; requirements without a solution give 1


def exceptions():
    """Return the guide's table of packages without a wheel, by system or Python version."""
    table = GUIDE.partition("| where | packages without a wheel |\n")[2].partition("\n\n")[0]
    rows = re.findall(r"(?m)^\| (?:Python )?(\w.*?) \| (.*) \|$", table)
    return {where: set(re.findall(r"`(.+?)`", names)) for where, names in rows}


def test_the_guide_excuses_only_packages_that_the_lessons_can_do_without():
    for_speed = {each.name for each in requirements(["fast"])}
    for_speed -= {each.name for each in requirements([])}
    assert exceptions().keys() <= {*SYSTEMS, *PYTHONS}
    assert set().union(*exceptions().values()) <= {*for_speed, YAML_PACKAGE}


@pytest.fixture(scope="module")
def uv_cache(tmp_path_factory):
    return tmp_path_factory.mktemp("uv")


@pytest.mark.integration
@pytest.mark.parametrize(
    ("system", "python"),
    sweep(
        [(system, python) for system in SYSTEMS for python in PYTHONS],
        always=[("Intel Macs", PYTHONS[-1])],
    ),
)
def test_everything_that_make_installs_has_a_wheel(system, python, tmp_path, uv_cache):
    excused = exceptions().get(system, set()) | exceptions().get(python, set())
    extras = " ".join(re.findall(r"\$\(INSTALL\) (.+)", MAKEFILE)).split()
    wanted = [str(each) for each in requirements(extras) if each.name not in excused]
    # Other packages require PyYAML too, and the installer builds it for them as pure Python.
    excludes = tmp_path / "excludes.txt"
    excludes.write_text(YAML_PACKAGE if YAML_PACKAGE in excused else "", encoding="utf-8")

    command = [sys.executable, "-m", "uv", "pip", "compile", "-", "--quiet", "--no-config"]
    command += ["--python", sys.executable, "--cache-dir", uv_cache, "--no-header", "--no-annotate"]
    command += ["--python-platform", SYSTEMS[system], "--python-version", python]
    command += ["--only-binary", ":all:", "--constraints", ROOT / "constraints.txt"]
    command += ["--excludes", excludes]
    if mirror := os.environ.get("PIP_INDEX_URL"):
        command += ["--default-index", mirror]
    lines = "\n".join([*wanted, node.FALLBACK_PACKAGE])
    done = subprocess.run(command, input=lines, capture_output=True, text=True, check=False)

    if done.returncode == _UV_CANNOT_ASK:
        skip_or_fail(f"uv could not ask the package index: {done.stderr}")
    assert done.returncode == 0, done.stderr
    resolved = {line.partition("==")[0] for line in done.stdout.splitlines()}
    assert "jupyter-book" in resolved
    assert resolved - set(map(canonicalize_name, constraints())) <= UNPINNED
