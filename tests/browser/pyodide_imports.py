"""A script that imports our shipped modules in Pyodide; `test_pyodide.py` checks its result.

It also runs the import statements that `imports.json` lists for each file. Scripts are only
compiled, because importing one would run it.
"""

import json
from contextlib import contextmanager
from importlib import import_module
from pathlib import Path

ROOT = Path("/packages")
MACHINE_ONLY = {"anywidget", "IPython", "markdown_it", "msvcrt", "resource"}
"""The modules that Pyodide and the bundle lack. Code that needs one doesn't run in a page."""

imported, problems = [], []


@contextmanager
def recording_errors(file: str):
    try:
        yield
    except Exception as error:
        if not (isinstance(error, ModuleNotFoundError) and error.name in MACHINE_ONLY):
            problems.append(f"{file}: {error!r}")


for file, statements in json.loads((ROOT / "imports.json").read_bytes()).items():
    for statement in statements:
        with recording_errors(file):
            exec(statement, {})
    with recording_errors(file):
        if file.startswith("notebooks/") or file.endswith("__main__.py"):
            compile((ROOT / file).read_bytes(), file, "exec")
        else:
            name = file.removesuffix(".py").removesuffix("/__init__").replace("/", ".")
            imported.append(import_module(name).__name__)

json.dumps({"imported": imported, "problems": problems})
