"""Publish the JavaScript modules of the page's cells and their editor, with what they import.

The editor is CodeMirror, which npm fetches. Its modules ask for each other by the names of their
packages, which only a bundler understands, and ours ask for files that are published under other
names. Here both give way to the published names.
"""

import json
import re
from collections.abc import Callable
from pathlib import Path

Put = Callable[[str, bytes, str], str]

_IMPORT = re.compile(r"""(?m)^((?:import|export)\b[^'"]*\bfrom )['"]([^'"]+)['"]""")


def lay_out(ours: Path, node_modules: Path, put: Put) -> dict[str, str]:
    """Write the files, and return their names for the pages: `cells`, `editor` and `sheet`.

    `put` takes the beginning of a file's name, its content and its ending, and returns its name.
    """
    laid: dict[str, str] = {}

    def module(name: str) -> str:
        """Write a file of ours or a package's module, and those that it imports."""
        if name not in laid:
            if name.startswith("./"):
                file, stem = ours / name, Path(name).stem
            else:
                file = _main_file(node_modules / name)
                stem = name.replace("@", "").replace("/", "-")
            text = _with_files(file.read_text(encoding="utf-8"), module)
            laid[name] = put(stem, text.encode(), "js")
        return laid[name]

    return {name: module(f"./{name}.mjs") for name in ("cells", "editor", "sheet")}


def _with_files(text: str, module: Callable[[str], str]) -> str:
    """Let a module import files beside it under their published names."""
    return _IMPORT.sub(lambda found: f'{found[1]}"./{module(found[2])}"', text)


def _main_file(package: Path) -> Path:
    """Return the file of a package that `import` takes."""
    about = json.loads((package / "package.json").read_text(encoding="utf-8"))
    exports = about.get("exports")
    exports = exports.get(".", exports) if isinstance(exports, dict) else exports
    entry = exports.get("import") if isinstance(exports, dict) else exports
    entry = entry.get("default") if isinstance(entry, dict) else entry
    return package / str(entry or about.get("module") or about["main"])
