"""Run the sim world in Pyodide under Node.js, with the package as a wheel and no network."""

import ast
import json
import subprocess
import sys
from pathlib import Path
from zipfile import ZipFile

import pytest

from book.tools.runtime import bundle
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


def test_all_shipped_code_compiles_and_imports_in_pyodide(pyodide, tmp_path):
    """The build and the other tests run on a newer Python than Pyodide's."""
    own = bundle.own_files(ROOT)
    imports = {name: stdlib_imports(text) for name, text in own.items() if name.endswith(".py")}
    with ZipFile(tmp_path / "bundle.zip", "w") as archive:
        for name, content in (own | bundle.installed_files(bundle.distributions())).items():
            archive.writestr(name, content)
        archive.writestr("imports.json", json.dumps(imports))
    here = Path(__file__).parent
    program = here / "pyodide_imports.py"
    printed = run_command("node", here / "pyodide_lab.mjs", pyodide, program, archive.filename)
    result = json.loads(printed.splitlines()[-1])
    assert result["problems"] == []
    assert {"redislab.sheets.catalog", "book.alive.host"} <= set(result["imported"])


def stdlib_imports(source):
    """Return a module's imports from the standard library, including those inside functions."""
    return [
        ast.unparse(node)
        for node in ast.walk(ast.parse(source))
        if isinstance(node, ast.Import | ast.ImportFrom)
        and (getattr(node, "module", None) or node.names[0].name).partition(".")[0]
        in sys.stdlib_module_names
    ]
