"""Run the sim world in Pyodide under Node.js, with the package as a wheel and no network."""

import json
import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]
PYODIDE_CACHE = ROOT / ".cache" / "pyodide"
PYODIDE_VERSION = "314.0.6"
DEPENDENCIES = ["redis==8.1.0", "fakeredis==2.40.0", "sortedcontainers==2.4.0"]

pytestmark = [pytest.mark.end_to_end, pytest.mark.node, pytest.mark.timeout(300)]


@pytest.fixture(scope="module")
def pyodide():
    """Return the folder of npm's pyodide, fetched once."""
    folder = PYODIDE_CACHE / "node_modules" / "pyodide"
    manifest = folder / "package.json"
    if not manifest.exists() or json.loads(manifest.read_text())["version"] != PYODIDE_VERSION:
        PYODIDE_CACHE.mkdir(parents=True, exist_ok=True)
        run_command(
            "npm",
            "install",
            "--no-audit",
            "--no-fund",
            f"pyodide@{PYODIDE_VERSION}",
            cwd=PYODIDE_CACHE,
        )
    return folder


@pytest.fixture(scope="module")
def wheels(tmp_path_factory):
    """Return a freshly built redislab wheel, and the cached wheels of its dependencies."""
    fetched = PYODIDE_CACHE / "wheels"
    pip = [sys.executable, "-m", "pip", "--disable-pip-version-check", "-q"]
    if len(list(fetched.glob("*.whl"))) != len(DEPENDENCIES):
        run_command(
            *pip, "download", "--no-deps", "--only-binary=:all:", "-d", fetched, *DEPENDENCIES
        )
    built = tmp_path_factory.mktemp("wheel")
    run_command(*pip, "wheel", "--no-deps", "-w", built, ROOT)
    found = [*fetched.glob("*.whl"), *built.glob("*.whl")]
    assert all(wheel.name.endswith("-none-any.whl") for wheel in found)
    return found


def run_command(*command, cwd=None):
    done = subprocess.run(command, cwd=cwd, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def test_the_first_chapters_lab_runs_in_pyodide(pyodide, wheels):
    here = Path(__file__).parent
    program = here / "pyodide_lab.py"
    printed = run_command("node", here / "pyodide_lab.mjs", pyodide, program, *wheels)
    assert json.loads(printed.splitlines()[-1]) == {
        "counted": [1, 2, 3],
        "hour": 3600,
        # Linux's message and errno, although the errno is different in a browser.
        "killed": "ConnectionError: Error 111 connecting to 127.0.0.1:6379."
        " Connect call failed ('127.0.0.1', 6379).",
        "after": None,
        "info": "PONG",
        "stream": '"1-1"',
        "up": True,
        "events": ["start", "kill", "start"],
        "running": True,
        "report": "GET: 52",
        "big key": True,
        "slow": "DEL carts",
        "clock": "2025-01-01T00:01:02+00:00",
        "starter": "not answered",
    }
