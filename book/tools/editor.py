"""What the cells of a page need beside the labs: the editor, and plotly's package for Python.

The editor is CodeMirror, which npm fetches. Its modules ask for each other by the names of their
packages, which only a bundler understands; here those names give way to the names of files.
plotly is a third as large as all the rest, so it is a file of its own, which the worker fetches
when a cell imports it.
"""

import io
import json
import re
from collections.abc import Callable
from importlib import metadata
from pathlib import Path
from zipfile import ZIP_STORED, ZipFile, ZipInfo

Put = Callable[[str, bytes, str], str]

_IMPORT = re.compile(r"""(?m)^((?:import|export)\b[^'"]*\bfrom )['"]([^'".][^'"]*)['"]""")
_CHARTS = ("plotly", "narwhals")
_NOT_FOR_PAGES = re.compile(
    r"plotly/(package_data|labextension|matplotlylib|figure_factory|data|express)/"
)


def lay_out(ours: Path, node_modules: Path, put: Put) -> dict[str, str]:
    """Write the files, and return their names for the pages: `cells` and `editor`.

    `put` takes the beginning of a file's name, its content and its ending, and returns its name.
    """
    laid: dict[str, str] = {}

    def module(package: str) -> str:
        """Write a package's module and those that it imports."""
        if package not in laid:
            text = _main_file(node_modules / package).read_text(encoding="utf-8")
            stem = package.replace("@", "").replace("/", "-")
            laid[package] = put(stem, _with_files(text, module).encode(), "js")
        return laid[package]

    editor = (ours / "editor.mjs").read_text(encoding="utf-8")
    return {
        "cells": put("cells", (ours / "cells.mjs").read_bytes(), "js"),
        "editor": put("editor", _with_files(editor, module).encode(), "js"),
    }


def _with_files(text: str, module: Callable[[str], str]) -> str:
    """Let a module import files beside it where it imports packages."""
    return _IMPORT.sub(lambda found: f'{found[1]}"./{module(found[2])}"', text)


def _main_file(package: Path) -> Path:
    """Return the file of a package that `import` takes."""
    about = json.loads((package / "package.json").read_text(encoding="utf-8"))
    exports = about.get("exports")
    exports = exports.get(".", exports) if isinstance(exports, dict) else exports
    entry = exports.get("import") if isinstance(exports, dict) else exports
    entry = entry.get("default") if isinstance(entry, dict) else entry
    return package / str(entry or about.get("module") or about["main"])


def charts() -> bytes:
    """Return plotly's sources in a ZIP file that Python can import from."""
    packed = io.BytesIO()
    with ZipFile(packed, "w", ZIP_STORED) as target:
        for package in _CHARTS:
            for file in sorted(metadata.files(package) or (), key=str):
                name = file.as_posix()
                if name.endswith((".py", ".json", "/METADATA")) and not _NOT_FOR_PAGES.match(name):
                    target.writestr(ZipInfo(name), Path(str(file.locate())).read_bytes())
    return packed.getvalue()
