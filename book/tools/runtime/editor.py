"""Bundle the pages' JavaScript modules and their npm packages, such as CodeMirror, with esbuild."""

import json
import shutil
import subprocess
import tempfile
from collections.abc import Callable
from functools import cache
from pathlib import Path

WriteFile = Callable[[str, bytes, str], str]

BUNDLER = "esbuild"
ENTRY_POINTS = ("cells", "editor", "incidents", "playground", "run", "search-engine", "sheet")
# Splitting keeps one instance of a module that several entry points import.
_OPTIONS = ("--bundle", "--splitting", "--format=esm", "--minify", "--log-level=error")


def publish_modules(
    source_dir: Path, node_modules: Path, write_file: WriteFile
) -> dict[str, object]:
    """Write the bundles. Return each entry point's published name, and the packages under "npm".

    `write_file` takes a file's stem, content and extension, and returns its published name.
    Raises CalledProcessError if esbuild fails.
    """
    program = shutil.which(BUNDLER, path=node_modules / ".bin") or node_modules / ".bin" / BUNDLER
    entries = [f"{name}.mjs" for name in ENTRY_POINTS]
    # The sources are copied to where `node_modules` is the nearest folder of packages.
    with tempfile.TemporaryDirectory(dir=node_modules.parent) as folder:
        for source in source_dir.glob("*js"):
            shutil.copy(source, folder)
        command = [str(program), *entries, *_OPTIONS, "--outdir=out", "--metafile=meta.json"]
        subprocess.run(command, cwd=folder, check=True, capture_output=True, encoding="utf-8")
        meta = json.loads(Path(folder, "meta.json").read_bytes())

        @cache
        def publish(output: str) -> str:
            """Publish a bundle and its chunks, named by the hash that `offline.js` recognizes."""
            text = Path(folder, output).read_text(encoding="utf-8")
            for chunk in meta["outputs"][output]["imports"]:
                text = text.replace(Path(chunk["path"]).name, publish(chunk["path"]))
            stem = Path(output).stem
            return write_file(stem if stem in ENTRY_POINTS else "chunk", text.encode(), "js")

        published = {name: publish(f"out/{name}.js") for name in ENTRY_POINTS}
    paths = [path.rpartition("node_modules/")[2].split("/") for path in meta["inputs"]]
    packages = {"/".join(path[: 2 if path[0][0] == "@" else 1]) for path in paths if path[1:]}
    return {**published, "npm": sorted(packages)}
