"""The public API is declared, and the lessons and pages use nothing else."""

import ast
import json
import re
import subprocess
import sys
import textwrap
from importlib import import_module

import pytest

from book.tools.api.public import PACKAGES, is_public
from tests.conventions.source_files import ROOT, project_files, relative_name

# The documents and notebooks that readers see, which may import only public names.
READER_FILES = [
    ROOT / "README.md",
    *project_files(".md", under="book"),
    # The first edition's sheets were handed out, and never change.
    *(path for path in project_files(".ipynb", under="notebooks") if "edition-1" not in path.parts),
]
# Matches a statement that imports from redislab.
IMPORT = re.compile(
    r"\b(?:from redislab[\w.]* import (?:\([^)]*\)|[\w, *]+)|import redislab[\w.]*)"
)


def text_of(path):
    """Return a file's text, or the source of all cells if it is a notebook."""
    text = path.read_text(encoding="utf-8")
    if path.suffix == ".ipynb":
        return "\n".join("".join(cell["source"]) for cell in json.loads(text)["cells"])
    return text


def imported_names(text):
    """Yield the module and name of everything that a text's code or prose imports from redislab."""
    for statement in IMPORT.findall(text):
        [node] = ast.parse(statement).body
        for alias in node.names:
            if isinstance(node, ast.ImportFrom):
                yield node.module, alias.name
            elif alias.name != "redislab":
                yield tuple(alias.name.rsplit(".", 1))


def run_python(code):
    done = subprocess.run(
        [sys.executable, "-c", textwrap.dedent(code)],
        cwd=ROOT,
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.returncode == 0, done.stderr
    return done.stdout


def test_lessons_sheets_and_pages_import_only_public_names():
    imports = [(path, *found) for path in READER_FILES for found in imported_names(text_of(path))]
    assert len(imports) > 200
    internal = [
        f"{relative_name(path)}: {module}.{name}"
        for path, module, name in imports
        if not is_public(module, name)
    ]
    assert internal == []


@pytest.mark.parametrize(
    "statement",
    [
        "from redislab.labs.single import SingleLab",
        "from redislab.views import HandView",
        "from redislab.experiments.durability import SingleLab",
        "import redislab.engine",
    ],
)
def test_internal_and_old_imports_are_not_public(statement):
    [found] = imported_names(statement)
    assert not is_public(*found)


@pytest.mark.parametrize("package", PACKAGES)
def test_public_package_declares_its_names(package):
    assert vars(import_module(package))["__all__"]


@pytest.mark.old_names
@pytest.mark.parametrize("package", PACKAGES)
def test_star_import_binds_every_declared_name(package):
    namespace = {}
    exec(f"from {package} import *", namespace)
    assert set(import_module(package).__all__) <= set(namespace)


@pytest.mark.end_to_end
def test_tab_completion_offers_every_public_name_and_no_old_one():
    # In a new process, where no lazy name has been imported yet.
    printed = run_python("""
        from importlib import import_module
        from book.tools.api.public import PACKAGES
        from redislab import compat

        for package in PACKAGES:
            module = import_module(package)
            offered, declared = set(dir(module)), set(vars(module)["__all__"])
            old = set(compat.table().names.get(package, {})) - declared
            for name in sorted((declared - offered) | (old & offered)):
                print(package, name)
            for name in declared:
                getattr(module, name)
    """)
    assert printed == ""


def test_star_import_works_without_ipython():
    printed = run_python("""
        import sys
        sys.modules["IPython"] = None
        from redislab import *
        print(SingleLab.__name__, load_ipython_extension.__name__)
    """)
    assert printed == "SingleLab load_ipython_extension\n"


def test_load_ext_registers_the_magics():
    printed = run_python("""
        from IPython.core.interactiveshell import InteractiveShell
        from traitlets.config import Config
        shell = InteractiveShell.instance(config=Config(HistoryManager={"enabled": False}))
        shell.run_line_magic("load_ext", "redislab")
        print(bool(shell.find_line_magic("redis") and shell.find_cell_magic("redis")))
    """)
    assert printed == "True\n"


@pytest.mark.end_to_end
def test_importing_a_module_does_not_replace_a_public_name():
    # Python binds an imported module in its package, even if it was imported by an old path.
    printed = run_python("""
        import inspect, pkgutil
        from importlib import import_module
        from book.tools.api.public import PACKAGES, public_modules
        from redislab import compat

        for package in PACKAGES:
            files = {each.name for each in pkgutil.iter_modules(import_module(package).__path__)}
            for name in public_modules()[package]:
                if name in files or f"{package}.{name}" in compat.table().modules:
                    import_module(f"{package}.{name}")
                    print(f"{package}.{name}", type(getattr(import_module(package), name)).__name__)
    """)
    assert printed == "redislab.views.failover function\n"
