"""Make what lets the labs of the website run in a reader's browser.

Python itself comes from Pyodide: npm fetches the version that `book/alive/package-lock.json`
names. Its library and the packages are compiled once, here, and the memory that Python has with the
first page's lab in it is saved, so that a browser starts from there. All of it lands in
`_build/alive`, and is made again only when something in it has changed. A machine without Node.js
or without a network builds a website whose recordings play, and whose labs do not run.

Files are named by their content, so a browser may keep them for good. `alive.json` tells the pages
their names and sizes; without labs it is an empty object.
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
"""Where the files are on the website."""

LIST = "alive.json"
"""What tells the pages of the others."""

ALWAYS = ("_pyodide", "pyodide", "encodings", "asyncio", "importlib")
"""What Python may need before it has run a line, of which another browser may need more."""

NODE_SECONDS_MAX = 600


class AliveError(Exception):
    """The labs cannot be made; the message says why in a line."""


def make(root: Path) -> Path:
    """Return the folder with the files for the website, made anew if something has changed.

    Raises AliveError.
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
    """Return a folder with what stays as it is when only redislab changes.

    `library.zip` has Python's own library and the packages as bytecode; that, the program and its
    script are also there as the website has them.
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
    """Write the website's files under names that tell their content, and the list of them."""
    sizes: dict[str, int] = {}

    def put(stem: str, content: bytes, ending: str = "bin") -> str:
        name = f"{stem}.{hashlib.sha256(content).hexdigest()[:12]}.{ending}"
        (folder / name).write_bytes(content)
        sizes[name] = len(content)
        return name

    # Modules end in .js, because nginx does not know .mjs and browsers refuse a module of unknown
    # type.
    # Packed here: not every server packs what it sends. The ending is one that no server takes for
    # a packed file, or it would have the browser unpack it.
    files = {name: put(name, (python / f"{name}.bin").read_bytes()) for name in _PYTHONS}
    pyodide = built / "node_modules" / "pyodide"
    files["loader"] = put("loader", (pyodide / "pyodide.mjs").read_bytes(), "js")
    files["redislab"] = put("redislab", _packed((built / "redislab.zip").read_bytes()))
    files["memory"] = put("memory", _packed((built / "memory.bin").read_bytes()))
    # What the first lab imports: on a slow line, Python starts from that.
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
        # What Pyodide wants to know of packages: that there are none but ours.
        "lock": {"info": lock["info"], "packages": {}},
    }
    about |= lay_out(ours, pyodide.parent, put)
    (folder / LIST).write_text(json.dumps(about), encoding="utf-8")


_PYTHONS = ("script", "wasm", "library", "charts")


def _is_for(file: str, modules: set[str]) -> bool:
    name = file.removesuffix(".pyc").removesuffix("/__init__").replace("/", ".")
    return name in modules or name.partition(".")[0] in ALWAYS or file.endswith("METADATA")


def _recipe() -> list[bytes]:
    """Return what decides the content of the files besides our own sources."""
    tools = [Path(__file__).with_name(f"{name}.py") for name in ("alive", "bundle", "editor")]
    versions = [f"{name}=={metadata.version(name)}" for name in bundle.distributions()]
    return [tool.read_bytes() for tool in tools] + [version.encode() for version in versions]


def _digest(*parts: bytes) -> str:
    digest = hashlib.sha256()
    for part in parts:
        digest.update(hashlib.sha256(part).digest())
    return digest.hexdigest()[:16]


def _once(folder: Path, fill: Callable[[Path], None]) -> Path:
    """Have this folder filled, unless it is there, and take its forerunners away."""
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
    """Return files as an archive, the same bytes for the same files. It is packed as a whole."""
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
    """Run a script of ours. Raises AliveError."""
    words = ["node", str(script), *map(str, arguments)]
    try:
        done = subprocess.run(
            words, capture_output=True, text=True, check=False, timeout=NODE_SECONDS_MAX
        )
    except subprocess.TimeoutExpired:
        raise AliveError(f"{script.name} was not done after {NODE_SECONDS_MAX} s") from None
    if done.returncode:
        said = (done.stderr.strip() or "it said nothing").splitlines()
        raise AliveError(f"{script.name}: {said[-1]:.200}")
