"""Run the sim world in Pyodide under Node.js, with the package as a wheel and no network."""

import json
import subprocess
from pathlib import Path

import pytest

from tests.browser.packages import RUNTIME, WHEELS
from tests.installs import PIP

ROOT = Path(__file__).parents[2]

pytestmark = [pytest.mark.end_to_end, pytest.mark.node, pytest.mark.timeout(300)]


@pytest.fixture(scope="module")
def pyodide():
    return RUNTIME.require() / "node_modules" / "pyodide"


@pytest.fixture(scope="module")
def wheels(tmp_path_factory):
    """Return a freshly built redislab wheel, and the wheels of its dependencies."""
    built = tmp_path_factory.mktemp("wheel")
    run_command(*PIP, "wheel", "--no-deps", "-w", built, ROOT)
    found = [*WHEELS.require().glob("*.whl"), *built.glob("*.whl")]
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
        "killed": "ConnectionError: Error 111 connecting to 192.0.2.1:6379."
        " Connect call failed ('192.0.2.1', 6379).",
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
