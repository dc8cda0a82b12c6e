"""Static checks of the project's conventions: determinism, import layers, and file hygiene."""

import ast
import re

import pytest

from tests.conventions.tree import ROOT, project_files, relative_name, syntax_tree

pytestmark = pytest.mark.xdist_group("source")  # so that one worker parses the sources once

DETERMINISTIC_PACKAGES = (
    *("redislab/wire", "redislab/engine", "redislab/server"),
    *("redislab/ring", "redislab/worlds/sim"),
)

ALLOWED_CLOCKS = {
    "redislab/server/main.py": "`redislab server` is a process; it hands its clock to the node",
}
"""Files that may use the system clock or a global random source, each with the reason."""

NONDETERMINISTIC_APIS = {
    "time": {"time", "time_ns", "monotonic", "monotonic_ns", "perf_counter", "sleep"},
    "random": None,  # everything but the class Random
    "secrets": None,
    "uuid": {"uuid1", "uuid4"},
    "os": {"urandom", "getrandom"},
    "datetime": {"now", "utcnow", "today"},
}

ALLOWED_IMPORTS = {
    "wire": set(),
    "engine": {"wire"},
    "server": {"engine", "wire"},
    "sentinel": {"server", "engine", "wire"},
    "cluster": {"server", "engine", "wire"},
    "ring": {"server", "engine", "wire"},
    "benchmark": {"wire"},
    "worlds": {"ring", "cluster", "sentinel", "server", "engine", "wire"},
    "labs": {"worlds", "benchmark", "ring", "cluster", "sentinel", "server", "engine", "wire"},
    "choosing": set(),
    "chaos": {"labs", "worlds", "ring", "cluster", "sentinel", "server", "engine", "wire"},
    "views": {
        *("choosing", "chaos", "labs", "worlds", "benchmark", "ring", "cluster", "sentinel"),
        *("server", "engine", "wire"),
    },
    "sheets": {
        *("choosing", "views", "labs", "worlds", "ring", "cluster", "sentinel"),
        *("server", "engine", "wire"),
    },
    "attached": {
        *("views", "labs", "worlds", "benchmark", "ring", "cluster", "sentinel"),
        *("server", "engine", "wire"),
    },
}

ALLOWED_UPWARD_IMPORTS = {
    # `lab.view()` is where readers expect a lab's view; it imports the view lazily.
    ("labs", "views"),
    # The same applies to the diagram of a chaos run.
    ("chaos", "views"),
}

LINES_MAX = 600
LONG_FILES: dict[str, str] = {}
"""Files exempt from the line limit, such as handwritten data tables, each with the reason."""


def nondeterministic_uses(module: ast.Module) -> list[tuple[int, str]]:
    """Return the line and name of each use of the system clock or a global random source."""
    aliases = {}
    found = []
    for node in ast.walk(module):
        if isinstance(node, ast.Import):
            for entry in node.names:
                if entry.name in NONDETERMINISTIC_APIS:
                    aliases[entry.asname or entry.name] = entry.name
        elif isinstance(node, ast.ImportFrom) and node.module in NONDETERMINISTIC_APIS:
            for entry in node.names:
                if _banned(node.module, entry.name):
                    found.append((node.lineno, f"{node.module}.{entry.name}"))
                elif node.module == "datetime":
                    aliases[entry.asname or entry.name] = "datetime"
    for node in ast.walk(module):
        if isinstance(node, ast.Attribute) and isinstance(node.value, ast.Name):
            source = aliases.get(node.value.id)
            if source and _banned(source, node.attr):
                found.append((node.lineno, f"{source}.{node.attr}"))
    return found


def _banned(module: str, attribute: str) -> bool:
    names = NONDETERMINISTIC_APIS[module]
    return attribute != "Random" if names is None else attribute in names


def imported_subpackages(module: ast.Module, package: str) -> list[tuple[int, str]]:
    """Return the line and name of each redislab subpackage that a file in `package` imports."""
    found = []
    for node in ast.walk(module):
        names = []
        if isinstance(node, ast.Import):
            names = [entry.name for entry in node.names]
        elif isinstance(node, ast.ImportFrom) and node.level == 0:
            names = [f"{node.module}.{entry.name}" for entry in node.names]
        elif isinstance(node, ast.ImportFrom):
            base = package.split(".")[: -(node.level - 1) or None]
            names = [".".join([*base, node.module or "", entry.name]) for entry in node.names]
        for full in names:
            parts = full.split(".")
            if parts[0] == "redislab" and len(parts) > 1:
                found.append((node.lineno, parts[1]))
    return found


def test_determinism_check_detects_clocks_and_global_randomness():
    module = ast.parse(
        "import time, random as r\nfrom time import sleep\nfrom datetime import datetime\n"
        "time.time(); r.randint(1, 2); datetime.now(); r.Random(7)\n"
    )
    assert [use for _, use in nondeterministic_uses(module)] == [
        "time.sleep",
        "time.time",
        "random.randint",
        "datetime.now",
    ]


def test_node_code_uses_no_system_clock_or_global_randomness():
    violations = [
        f"{relative_name(path)}:{line} uses {use}"
        for folder in DETERMINISTIC_PACKAGES
        for path in project_files(".py", under=folder)
        for line, use in nondeterministic_uses(syntax_tree(path))
        if relative_name(path) not in ALLOWED_CLOCKS
    ]
    assert violations == []


def test_imports_follow_the_package_layers():
    violations = []
    for path in project_files(".py", under="redislab"):
        parts = path.relative_to(ROOT / "redislab").parts
        subpackage = parts[0]
        if len(parts) == 1 or subpackage not in ALLOWED_IMPORTS:
            continue
        package = ".".join(["redislab", *parts[:-1]])
        for line, other in imported_subpackages(syntax_tree(path), package):
            if (
                other == subpackage
                or other in ALLOWED_IMPORTS[subpackage]
                or (subpackage, other) in ALLOWED_UPWARD_IMPORTS
            ):
                continue
            if other in ALLOWED_IMPORTS or (ROOT / "redislab" / f"{other}.py").exists():
                violations.append(f"{relative_name(path)}:{line} imports redislab.{other}")
    assert violations == []


def test_every_subpackage_has_a_layer():
    subpackages = {
        path.name
        for path in (ROOT / "redislab").iterdir()
        if path.is_dir() and (path / "__init__.py").exists()
    }
    assert subpackages <= set(ALLOWED_IMPORTS)


def test_only_the_engine_imports_fakeredis():
    violations = [
        f"{relative_name(path)}:{node.lineno}"
        for path in project_files(".py", under="redislab")
        for node in ast.walk(syntax_tree(path))
        if isinstance(node, ast.Import | ast.ImportFrom)
        and "fakeredis" in f"{getattr(node, 'module', '')} {[e.name for e in node.names]}"
        and not relative_name(path).startswith("redislab/engine/")
    ]
    assert violations == []


def test_no_file_exceeds_the_line_limit():
    too_long = {
        relative_name(path): count
        for path in project_files(".py", ".js", ".mjs", ".css")
        if (count := path.read_text(encoding="utf-8").count("\n")) > LINES_MAX
        and relative_name(path) not in LONG_FILES
    }
    assert too_long == {}


def test_every_module_has_a_docstring():
    undocumented = [
        relative_name(path)
        for path in project_files(".py", under="redislab")
        if syntax_tree(path).body and not ast.get_docstring(syntax_tree(path))
    ]
    assert undocumented == []


def test_no_todo_markers_remain():
    marker = re.compile(r"\b(TO" r"DO|FIX" r"ME)\b")
    hits = [
        f"{relative_name(path)}: {line.strip()[:60]}"
        for path in project_files(".py", ".js", ".css", ".md", ".toml", ".yml", ".yaml", ".ipynb")
        for line in path.read_text(encoding="utf-8").splitlines()
        if marker.search(line)
    ]
    assert hits == []


ASSERTING_CALLS = re.compile(
    r"^(assert|check|expect|verify|compare|raises|warns|fail)", re.IGNORECASE
)


def asserts_something(function: ast.AST) -> bool:
    """Return whether a test function has an assert statement or calls an asserting helper."""
    for node in ast.walk(function):
        if isinstance(node, ast.Assert):
            return True
        if isinstance(node, ast.Call):
            called = node.func.attr if isinstance(node.func, ast.Attribute) else ""
            called = node.func.id if isinstance(node.func, ast.Name) else called
            if ASSERTING_CALLS.match(called):
                return True
    return False


@pytest.mark.parametrize("folder", sorted(p.name for p in (ROOT / "tests").iterdir() if p.is_dir()))
def test_every_test_asserts_something(folder):
    empty = [
        f"{relative_name(path)}:{node.lineno} {node.name}"
        for path in project_files(".py", under=f"tests/{folder}")
        if path.name.startswith("test_")
        for node in ast.walk(syntax_tree(path))
        if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef)
        and node.name.startswith("test_")
        and not asserts_something(node)
    ]
    assert empty == []
