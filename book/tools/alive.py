"""Build the Pyodide runtime that runs the website's labs and cells in a reader's browser.

npm fetches the Pyodide version that `book/alive/package-lock.json` pins. The standard library and
the packages are compiled to bytecode once, here. A snapshot of Python's memory, with the first
page's lab loaded, is saved for browsers to start from. The output goes to `_build/alive` and is
rebuilt only when an input changes. Without Node.js or a network, the website's recordings still
play, but its labs do not run.

File names contain a content hash, so browsers can cache the files forever. `alive.json` lists their
names and sizes for the pages; without labs it is an empty object.
"""

import gzip
import hashlib
import io
import json
import shutil
import subprocess
from collections.abc import Callable, Mapping
from importlib import metadata
from pathlib import Path
from zipfile import ZIP_STORED, ZipFile, ZipInfo

from book.tools import bundle
from book.tools.editor import lay_out
from book.tools.inserts import first_lab
from book.tools.node import install

FOLDER = "alive"
"""The website folder that holds the runtime's files."""

LIST = "alive.json"
"""The file that lists the runtime's other files for the pages."""

ALWAYS = ("_pyodide", "pyodide", "encodings", "asyncio", "importlib")
"""Packages that are always preloaded in full, since startup imports can differ by browser."""

NODE_SECONDS_MAX = 600


class AliveError(Exception):
    """The browser runtime cannot be built; the one-line message gives the reason."""


def make(root: Path) -> Path:
    """Return the folder with the runtime's files, rebuilding it if an input has changed.

    Raises RuntimeBuildError if the build fails.
    """
    ours, built = root / "book" / "alive", root / "_build" / "alive"
    first = json.dumps(first_lab(root / "_build"))
    source = _zip(bundle.own_files(root))
    texts = [file.read_bytes() for file in sorted(ours.iterdir()) if file.is_file()]
    templates = bundle.sheet_templates()
    folder = built / f"site-{_digest(source, first.encode(), templates, *texts, *_recipe())}"
    if (folder / LIST).exists():
        return folder
    built.mkdir(parents=True, exist_ok=True)
    for name in ("package.json", "package-lock.json"):
        shutil.copyfile(ours / name, built / name)
    if problem := install(built):
        raise AliveError(problem)
    python = _python(ours, built)
    with_labs, memory = built / "redislab.zip", built / "memory.bin"
    (built / "source.zip").write_bytes(source)
    (built / "first.json").write_text(first, encoding="utf-8")
    pyodide, library = built / "node_modules" / "pyodide", python / "library.zip"
    _node(ours / "bytecode.mjs", pyodide, library, built / "source.zip", with_labs)
    _node(ours / "snapshot.mjs", pyodide, library, with_labs, built / "first.json", memory)
    return _once(folder, lambda fresh: _lay_out(ours, built, python, fresh))


def _python(ours: Path, built: Path) -> Path:
    """Return a cached folder with the parts that do not change when only redislab changes.

    `library.zip` holds the standard library and the third-party packages as bytecode. The folder
    also holds the compressed files for the website: that library, Pyodide's WebAssembly and script,
    and the chart library.
    """
    pyodide = built / "node_modules" / "pyodide"
    about = [(ours / "bytecode.mjs").read_bytes(), (pyodide / "package.json").read_bytes()]

    def fill(fresh: Path) -> None:
        libraries = bundle.installed_files(bundle.library_distributions())
        (built / "source.zip").write_bytes(_zip(libraries))
        library = pyodide / "python_stdlib.zip"
        _node(ours / "bytecode.mjs", pyodide, library, library, built / "own.zip")
        _node(ours / "bytecode.mjs", pyodide, library, built / "source.zip", built / "more.zip")
        (fresh / "library.zip").write_bytes(
            _zip(_contents(built / "own.zip") | _contents(built / "more.zip"))
        )
        _pack(fresh / "library.zip", fresh / "library.bin")
        _pack(pyodide / "pyodide.asm.mjs", fresh / "script.bin")
        _pack(pyodide / "pyodide.asm.wasm", fresh / "wasm.bin")
        charts = bundle.installed_files(bundle.chart_distributions())
        (fresh / "charts.bin").write_bytes(_packed(_zip(charts)))
        modules = {name.partition("/")[0].removesuffix(".py") for name in charts}
        importable = sorted(filter(str.isidentifier, modules))
        (fresh / "charts.json").write_text(json.dumps(importable), encoding="utf-8")

    return _once(built / f"python-{_digest(*about, *_recipe())}", fill)


def _lay_out(ours: Path, built: Path, python: Path, folder: Path) -> None:
    """Write the website's files under content-hashed names, and the index that lists them."""
    sizes: dict[str, int] = {}

    def put(stem: str, content: bytes, ending: str = "bin") -> str:
        name = f"{stem}.{hashlib.sha256(content).hexdigest()[:12]}.{ending}"
        (folder / name).write_bytes(content)
        sizes[name] = len(content)
        return name

    # Modules end in .js, because nginx does not know .mjs and browsers refuse a module of unknown
    # type.
    # Files are compressed here, because not every server compresses responses. They end in .bin so
    # that no server marks them as compressed, which would make the browser decompress them.
    files = {name: put(name, (python / f"{name}.bin").read_bytes()) for name in _PYTHONS}
    pyodide = built / "node_modules" / "pyodide"
    files["loader"] = put("loader", (pyodide / "pyodide.mjs").read_bytes(), "js")
    files["redislab"] = put("redislab", _packed((built / "redislab.zip").read_bytes()))
    files["memory"] = put("memory", _packed((built / "memory.bin").read_bytes()))
    # The modules that the first lab imports. On a slow connection, Python starts from only these.
    modules = set(json.loads((built / "memory.json").read_text(encoding="utf-8")))
    for name, whole in (("library", python / "library.zip"), ("redislab", built / "redislab.zip")):
        some = {file: data for file, data in _contents(whole).items() if _is_for(file, modules)}
        files[f"first-{name}"] = put(f"first-{name}", _packed(_zip(some)))
    lock = json.loads((pyodide / "pyodide-lock.json").read_text(encoding="utf-8"))
    about = {
        "page": put("page", (ours / "page.mjs").read_bytes(), "js"),
        "worker": put("worker", (ours / "worker.mjs").read_bytes(), "js"),
        "sheetStyle": put("sheet", (ours / "sheet.css").read_bytes(), "css"),
        "sheetTemplates": put("sheet-templates", bundle.sheet_templates(), "json"),
        "files": files,
        "sizes": sizes,
        "versions": {name: metadata.version(name) for name in bundle.library_distributions()},
        "chartModules": json.loads((python / "charts.json").read_text(encoding="utf-8")),
        # A Pyodide lock file that lists no packages, since we bundle our own.
        "lock": {"info": lock["info"], "packages": {}},
    }
    about |= lay_out(ours, pyodide.parent, put)
    (folder / LIST).write_text(json.dumps(about), encoding="utf-8")


_PYTHONS = ("script", "wasm", "library", "charts")


def _is_for(file: str, modules: set[str]) -> bool:
    name = file.removesuffix(".pyc").removesuffix("/__init__").replace("/", ".")
    return name in modules or name.partition(".")[0] in ALWAYS or file.endswith("METADATA")


def _recipe() -> list[bytes]:
    """Return the inputs other than our sources that affect the output: tools and versions."""
    tools = [Path(__file__).with_name(f"{name}.py") for name in ("alive", "bundle", "editor")]
    versions = [f"{name}=={metadata.version(name)}" for name in bundle.distributions()]
    return [tool.read_bytes() for tool in tools] + [version.encode() for version in versions]


def _digest(*parts: bytes) -> str:
    digest = hashlib.sha256()
    for part in parts:
        digest.update(hashlib.sha256(part).digest())
    return digest.hexdigest()[:16]


def _once(folder: Path, fill: Callable[[Path], None]) -> Path:
    """Create and fill a folder unless it exists, deleting its older versions first."""
    if not folder.exists():
        kind = folder.name.partition("-")[0]
        for old in folder.parent.glob(f"{kind}-*"):
            shutil.rmtree(old)
        fresh = folder.with_name(f"{kind}-unfinished")
        fresh.mkdir()
        fill(fresh)
        fresh.rename(folder)
    return folder


def _zip(files: Mapping[str, bytes]) -> bytes:
    """Return a reproducible, uncompressed ZIP archive. It is later compressed as a whole."""
    packed = io.BytesIO()
    with ZipFile(packed, "w", ZIP_STORED) as target:
        for name, content in sorted(files.items()):
            target.writestr(ZipInfo(name), content)
    return packed.getvalue()


def _contents(archive: Path) -> dict[str, bytes]:
    with ZipFile(archive) as files:
        return {name: files.read(name) for name in files.namelist()}


def _packed(content: bytes) -> bytes:
    return gzip.compress(content, 6, mtime=0)


def _pack(source: Path, target: Path) -> None:
    target.write_bytes(_packed(source.read_bytes()))


def _node(script: Path, *arguments: object) -> None:
    """Run one of our scripts with Node.js. Raises RuntimeBuildError if it fails."""
    words = ["node", str(script), *map(str, arguments)]
    try:
        done = subprocess.run(
            words, capture_output=True, text=True, check=False, timeout=NODE_SECONDS_MAX
        )
    except subprocess.TimeoutExpired:
        raise AliveError(f"{script.name} timed out after {NODE_SECONDS_MAX} s") from None
    if done.returncode:
        said = (done.stderr.strip() or "no error output").splitlines()
        raise AliveError(f"{script.name}: {said[-1]:.200}")
