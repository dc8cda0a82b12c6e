"""The pins resolve to wheels on every system that the guide promises.

This asks the package index, and installs nothing. It uses uv, because pip's `--platform` evaluates
environment markers for the running system instead of the target.

The integration tier tries one system, so run the whole file after you change a pin.
"""

import os
import re
import subprocess
import sys

import pytest
from packaging.utils import canonicalize_name

from tests.conventions.source_files import ROOT
from tests.conventions.test_versions import PYTHON_VERSION, constraints, requirements
from tests.prerequisites import skip_or_fail
from tests.tiers import sweep

pytestmark = pytest.mark.integration

MAKEFILE = (ROOT / "Makefile").read_text(encoding="utf-8")
SYSTEMS = {
    "Linux": "x86_64-unknown-linux-gnu",
    "Intel Macs": "x86_64-apple-darwin",
    "Apple silicon": "aarch64-apple-darwin",
    "Windows": "x86_64-pc-windows-msvc",
}
UNPINNED = {"setuptools", "wheel"}  # packaging tools, which `pip freeze` leaves out
_UV_CANNOT_ASK = 2  # its exit code for a network error; requirements without a solution give 1


@pytest.fixture(scope="module")
def uv_cache(tmp_path_factory):
    return tmp_path_factory.mktemp("uv")


@pytest.mark.parametrize("system", sweep(SYSTEMS, always=["Intel Macs"]))
def test_everything_that_make_installs_has_a_wheel(system, uv_cache):
    extras = " ".join(re.findall(r"\$\(INSTALL\) (.+)", MAKEFILE)).split()
    command = [sys.executable, "-m", "uv", "pip", "compile", "-", "--quiet", "--no-config"]
    command += ["--python", sys.executable, "--cache-dir", uv_cache, "--no-header", "--no-annotate"]
    command += ["--python-platform", SYSTEMS[system], "--python-version", PYTHON_VERSION]
    command += ["--only-binary", ":all:", "--constraints", ROOT / "constraints.txt"]
    if mirror := os.environ.get("PIP_INDEX_URL"):
        command += ["--default-index", mirror]
    lines = "\n".join(map(str, requirements(extras)))
    done = subprocess.run(command, input=lines, capture_output=True, text=True, check=False)

    if done.returncode == _UV_CANNOT_ASK:
        skip_or_fail(f"uv could not ask the package index: {done.stderr}")
    assert done.returncode == 0, done.stderr
    resolved = {line.partition("==")[0] for line in done.stdout.splitlines()}
    assert "jupyter-book" in resolved
    assert resolved - set(map(canonicalize_name, constraints())) <= UNPINNED
