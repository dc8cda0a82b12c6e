"""The packages' exports are lazy, complete, and need no optional package."""

import pkgutil
import subprocess
import sys
import textwrap
from importlib import import_module
from types import ModuleType

import pytest

from book.tools.api.public import public_modules
from book.tools.api.reference import PACKAGES
from redislab.lazy import lazy_exports
from tests.conventions.source_files import ROOT

LAZY_PACKAGES = [
    ".".join(path.parent.relative_to(ROOT).parts)
    for path in sorted((ROOT / "redislab").rglob("__init__.py"))
    if "lazy_exports(" in path.read_text(encoding="utf-8")
]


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


@pytest.mark.parametrize("package", sorted({*PACKAGES, *LAZY_PACKAGES}))
def test_star_import_binds_every_declared_name(package):
    namespace = {}
    exec(f"from {package} import *", namespace)
    assert set(import_module(package).__all__) <= set(namespace)


@pytest.mark.end_to_end
def test_tab_completion_offers_every_public_name():
    # In a new process, where no lazy name has been imported yet.
    printed = run_python("""
        from importlib import import_module
        from book.tools.api.reference import PACKAGES

        for package in PACKAGES:
            module = import_module(package)
            offered, declared = set(dir(module)), set(vars(module)["__all__"])
            for name in sorted(declared - offered):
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


@pytest.mark.parametrize("package", PACKAGES)
def test_no_module_has_the_name_of_an_export(package):
    # Python binds an imported module in its package, where it would replace the export.
    files = {each.name for each in pkgutil.iter_modules(import_module(package).__path__)}
    assert files & set(public_modules().get(package, ())) == set()


@pytest.mark.parametrize("exports", [None, {"broken": "broken"}])
def test_lazy_import_does_not_hide_an_attribute_error(exports, tmp_path, monkeypatch):
    (tmp_path / "broken.py").write_text("None.the_cause\n", encoding="utf-8")
    package = ModuleType("lazy_sample")
    package.__path__, package.__all__ = [str(tmp_path)], ["broken"]
    package.__getattr__, _ = lazy_exports(vars(package), exports)
    monkeypatch.setitem(sys.modules, "lazy_sample", package)
    with pytest.raises(ImportError, match="the_cause"):
        exec("from lazy_sample import broken", {})
    assert not hasattr(package, "unknown")


def test_importing_the_package_loads_nothing_slow():
    printed = run_python("""
        import sys, typing
        before = set(sys.modules)
        import redislab
        new = set(sys.modules) - before
        print(*(name for name in new if not name.startswith(("collections", "importlib"))))
    """)
    assert set(printed.split()) == {"redislab", "redislab.lazy"}
