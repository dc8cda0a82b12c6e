"""Static checks of the project's conventions: determinism, imports, and file hygiene."""

import ast
import re
import subprocess
import sys
from configparser import ConfigParser
from graphlib import CycleError, TopologicalSorter

import grimp
import pytest

from tests.conventions.source_files import ROOT, project_files, relative_name, syntax_tree

DETERMINISTIC_PACKAGES = (
    *("redislab/wire", "redislab/engine", "redislab/server"),
    *("redislab/sentinel", "redislab/cluster", "redislab/ring", "redislab/worlds/sim"),
)

ALLOWED_CLOCKS = {
    "redislab/server/main.py": "`redislab server` is a process; it hands its clock to the node",
    "redislab/worlds/sim/threads.py": "real time decides whether to raise, but never a reply",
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

LINES_MAX = 1000
LONG_FILES = {"book/redis-functions.sh": "generated from the files in book/redis-functions"}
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
                if _is_banned_api(node.module, entry.name):
                    found.append((node.lineno, f"{node.module}.{entry.name}"))
                elif node.module == "datetime":
                    aliases[entry.asname or entry.name] = "datetime"
    for node in ast.walk(module):
        if isinstance(node, ast.Attribute) and isinstance(node.value, ast.Name):
            source = aliases.get(node.value.id)
            if source and _is_banned_api(source, node.attr):
                found.append((node.lineno, f"{source}.{node.attr}"))
    return found


def _is_banned_api(module: str, attribute: str) -> bool:
    names = NONDETERMINISTIC_APIS[module]
    return attribute != "Random" if names is None else attribute in names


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


def test_type_checking_imports_obey_the_import_rules_between_packages(tmp_path):
    """Run import-linter's contracts between packages with `TYPE_CHECKING` imports included.

    `.importlinter` excludes those imports, and that option applies to all contracts at once, so
    this test runs a modified copy of the configuration.
    """
    config = ConfigParser()
    config.read(ROOT / ".importlinter", encoding="utf-8")
    config.remove_option("importlinter", "exclude_type_checking_imports")
    for within_a_package in ("labs", "views", "worlds", "cycles"):
        assert config.remove_section(f"importlinter:contract:{within_a_package}")
    # The return type of `lab.view()`, and the names that `redislab` exports lazily.
    config["importlinter:contract:packages"]["ignored_imports"] = (
        "\nredislab.labs.** -> redislab.views.**\nredislab -> redislab.**"
        "\nredislab.caching.** -> redislab.views.**"
    )
    path = tmp_path / "contracts.ini"
    with path.open("w", encoding="utf-8") as file:
        config.write(file)
    lint = "from importlinter.cli import lint_imports_command as lint; lint()"
    command = [sys.executable, "-c", lint, "--no-cache", "--config", path]
    done = subprocess.run(command, cwd=ROOT, capture_output=True, encoding="utf-8", check=False)
    assert done.returncode == 0, done.stdout + done.stderr


def test_no_modules_import_each_other_at_run_time():
    """import-linter compares whole subpackages, so it cannot check this for all of `server`."""
    graph = grimp.build_graph("redislab", exclude_type_checking_imports=True, cache_dir=None)
    imports = {name: graph.find_modules_directly_imported_by(name) for name in graph.modules}
    try:
        TopologicalSorter(imports).prepare()
    except CycleError as error:
        pytest.fail(" imports ".join(reversed(error.args[1])))


def test_no_file_exceeds_the_line_limit():
    too_long = {
        relative_name(path): count
        for path in project_files(".py", ".js", ".mjs", ".css", ".sh")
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


MAPPED_PACKAGES = [
    *(ROOT / "redislab" / name for name in ("chaos", "cluster", "server")),
    *(ROOT / "redislab" / name for name in ("worlds", "worlds/real", "worlds/sim")),
    *sorted(path.parent for path in ROOT.glob("book/tools/**/__init__.py")),
]


@pytest.mark.parametrize("folder", MAPPED_PACKAGES, ids=relative_name)
def test_package_docstring_names_exactly_its_files(folder):
    docstring = ast.get_docstring(syntax_tree(folder / "__init__.py"))
    files = {path.name for path in folder.glob("*.py")} - {"__init__.py"}
    subpackages = {f"{path.parent.name}/" for path in folder.glob("*/__init__.py")}
    assert set(re.findall(r"`(\w+(?:\.py|/))`", docstring)) == files | subpackages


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
    r"^(assert|check|expect|verify|compare|raises|raise_if|warns|fail)", re.IGNORECASE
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
