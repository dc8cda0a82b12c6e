"""Build the Pyodide runtime that runs the website's labs and cells in a reader's browser.

npm fetches the Pyodide version that `book/alive/package-lock.json` pins. The standard library and
the packages are compiled to bytecode once, here. Each archive is split into what labs need, and the
rest, which only cells and exercise sheets download. The output goes to `_build/alive` and is
rebuilt only when an input changes. Without Node.js or a network, the website's recordings still
play, but its labs do not run.

File names contain a content hash, so browsers can cache the files forever. `alive.json` lists their
names and sizes for the pages; without labs it is an empty object. All editions share the
runtime: a page in another language overrides some fields with its entry under "languages".
"""

import gzip
import hashlib
import io
import json
import shutil
import subprocess
import tarfile
import tempfile
from collections.abc import Callable, Mapping
from concurrent.futures import ThreadPoolExecutor
from importlib import metadata
from pathlib import Path
from zipfile import ZIP_STORED, ZipFile, ZipInfo

from plotly.offline import get_plotlyjs_version

from book.alive.deferred import MODULE_LIST
from book.alive.lab_imports import module_name
from book.tools.node import install
from book.tools.runtime import bundle
from book.tools.runtime.bundle import LUA_PACKAGE
from book.tools.runtime.editor import WriteFile, publish_modules
from redislab.i18n import ENGLISH, languages

FOLDER = "alive"
"""The website folder that holds the runtime's files."""

INDEX_FILE = "alive.json"
"""The file that lists the runtime's other files for the pages."""

STARTUP_PACKAGES = ("_pyodide", "pyodide", "encodings", "asyncio", "importlib")
"""Packages that are always preloaded in full, since startup imports can differ by browser."""

CELL_DATA = ("notebooks/", "redislab/views/static/")
"""The folders of the data files that only cells read. Labs get all other data files."""

# The timeout for one run of Node.js or npm.
NODE_SECONDS_MAX = 600


class RuntimeBuildError(Exception):
    """The browser runtime cannot be built; the one-line message gives the reason."""


def build_runtime(root: Path) -> Path:
    """Return the folder with the runtime's files, rebuilding it if an input has changed.

    Raises RuntimeBuildError if the build fails.
    """
    source_dir, build_dir = root / "book" / "alive", root / "_build" / "alive"
    source = _zip(bundle.own_files(root))
    texts = [file.read_bytes() for file in sorted(source_dir.iterdir()) if file.is_file()]
    texts += [bundle.sheet_templates(language) for language in languages()]
    texts += [bundle.catalog(language) for language in languages()]
    digest = _digest(source, *texts, *_toolchain_inputs())
    folder = build_dir / f"site-{digest}"
    if (folder / INDEX_FILE).exists():
        return folder
    build_dir.mkdir(parents=True, exist_ok=True)
    for name in ("package.json", "package-lock.json"):
        shutil.copyfile(source_dir / name, build_dir / name)
    if problem := install(build_dir):
        raise RuntimeBuildError(problem)
    python = _build_python(source_dir, build_dir)
    outputs = build_dir / "redislab.zip", build_dir / "lab-modules.txt"
    (build_dir / "source.zip").write_bytes(source)
    pyodide, library = build_dir / "node_modules" / "pyodide", python / "library.zip"
    _run_node(source_dir / "bytecode.mjs", pyodide, library, build_dir / "source.zip", *outputs)
    return _build_once(
        folder, lambda staging: _write_site_files(source_dir, build_dir, python, staging)
    )


def _build_python(source_dir: Path, build_dir: Path) -> Path:
    """Return a cached folder with the parts that do not change when only redislab changes.

    `library.zip` holds the standard library and the third-party packages as bytecode. The folder
    also holds the compressed files for the website: Pyodide's WebAssembly and script, and the
    optional packages. The small build of plotly.js is there too.
    """
    pyodide = build_dir / "node_modules" / "pyodide"
    inputs = [(source_dir / "bytecode.mjs").read_bytes(), (pyodide / "package.json").read_bytes()]

    def build_into(staging: Path) -> None:
        # One run compiles both, because Pyodide takes seconds to start from the library's source.
        library, source = pyodide / "python_stdlib.zip", build_dir / "source.zip"
        libraries = bundle.installed_files(bundle.library_distributions())
        source.write_bytes(_zip(_read_zip(library) | libraries))
        with ThreadPoolExecutor(1) as executor:
            packed = executor.submit(pack_uncompiled_parts, staging)
            _run_node(
                source_dir / "bytecode.mjs", pyodide, library, source, staging / "library.zip"
            )
        packed.result()

    def pack_uncompiled_parts(staging: Path) -> None:
        _gzip_file(pyodide / "pyodide.asm.mjs", staging / "script.bin")
        _gzip_file(pyodide / "pyodide.asm.wasm", staging / "wasm.bin")
        (staging / "plotly.js").write_bytes(_small_plotly_js())
        optional = []
        for archive, (_, title) in bundle.OPTIONAL_PACKAGES.items():
            files = bundle.installed_files(bundle.optional_distributions(archive))
            (staging / f"{archive}.bin").write_bytes(_gzip(_zip(files)))
            modules = {name.partition("/")[0].removesuffix(".py") for name in files}
            importable = sorted(filter(str.isidentifier, modules))
            optional.append({"file": archive, "title": title, "modules": importable})
        (staging / "optional.json").write_text(json.dumps(optional), encoding="utf-8")

    return _build_once(build_dir / f"python-{_digest(*inputs, *_toolchain_inputs())}", build_into)


def _write_site_files(source_dir: Path, build_dir: Path, python: Path, folder: Path) -> None:
    """Write the website's files under content-hashed names, and the index that lists them."""
    sizes: dict[str, int] = {}

    def write_hashed(stem: str, content: bytes, extension: str = "bin") -> str:
        name = f"{stem}.{hashlib.sha256(content).hexdigest()[:12]}.{extension}"
        (folder / name).write_bytes(content)
        sizes[name] = len(content)
        return name

    # Modules end in .js, because nginx does not know .mjs and browsers refuse a module of unknown
    # type.
    # Files are compressed here, because not every server compresses responses. They end in .bin so
    # that no server marks them as compressed, which would make the browser decompress them.
    files = {
        name: write_hashed(name, (python / f"{name}.bin").read_bytes()) for name in _PYODIDE_PARTS
    }
    pyodide = build_dir / "node_modules" / "pyodide"
    files["loader"] = write_hashed("loader", (pyodide / "pyodide.mjs").read_bytes(), "js")
    files["lua"] = write_hashed("lua", lua_archive(source_dir, pyodide.parent))
    modules = set((build_dir / "lab-modules.txt").read_text(encoding="utf-8").split())
    for name, archive in (
        ("library", python / "library.zip"),
        ("redislab", build_dir / "redislab.zip"),
    ):
        for stem, part in zip((name, f"more-{name}"), split(archive, modules), strict=True):
            files[stem] = write_hashed(stem, _gzip(part))
    lock = json.loads((pyodide / "pyodide-lock.json").read_text(encoding="utf-8"))
    index = {
        "page": write_hashed("page", (source_dir / "page.mjs").read_bytes(), "js"),
        "worker": write_hashed("worker", (source_dir / "worker.mjs").read_bytes(), "js"),
        "plotly": write_hashed("plotly", (python / "plotly.js").read_bytes(), "js"),
        "sheetStyle": write_hashed("sheet", (source_dir / "sheet.css").read_bytes(), "css"),
        "files": files,
        "sizes": sizes,
        "optional": json.loads((python / "optional.json").read_text(encoding="utf-8")),
        # A Pyodide lock file that lists no packages, since we bundle our own.
        "lock": {"info": lock["info"], "packages": {}},
    }
    index |= publish_languages(write_hashed)
    try:
        index |= publish_modules(source_dir, pyodide.parent, write_hashed)
    except subprocess.CalledProcessError as error:
        raise RuntimeBuildError(f"esbuild: {' '.join(error.stderr.split()):.200}") from None
    (folder / INDEX_FILE).write_text(json.dumps(index), encoding="utf-8")


def publish_languages(write_file: WriteFile) -> dict[str, object]:
    """Write the files that differ by language, and return their fields of the index.

    Their names begin with the language, by which `manifest.py` leaves them out of other editions.
    """

    def templates(language: str) -> str:
        return write_file(f"{language}.sheet-templates", bundle.sheet_templates(language), "json")

    def fields(language: str) -> dict[str, object]:
        file = write_file(f"{language}.catalog", _gzip(bundle.catalog(language)), "bin")
        catalog = {"language": language, "file": file}
        return {"sheetTemplates": templates(language), "catalog": catalog}

    translated = {language: fields(language) for language in languages() if language != ENGLISH}
    return {"sheetTemplates": templates(ENGLISH), "languages": translated}


def split(archive: Path, lab_modules: set[str]) -> tuple[bytes, bytes]:
    """Split a ZIP archive into one with what labs need, and one with the rest."""
    files = _read_zip(archive)
    rest = {name: files.pop(name) for name in list(files) if not _is_for_labs(name, lab_modules)}
    deferred = [module_name(name) for name in rest if name.endswith(".pyc")]
    return _zip(files | {MODULE_LIST: "\n".join(deferred).encode()}), _zip(rest)


def lua_archive(source_dir: Path, node_modules: Path) -> bytes:
    """Pack the Lua interpreter and the script that drives it, as `book/alive/lua.py` loads them."""
    binary = node_modules / LUA_PACKAGE / "dist" / "liblua5.1.wasm"
    script = source_dir / "lua.js"
    return _gzip(_zip({"lua.wasm": binary.read_bytes(), "lua.js": script.read_bytes()}))


_PYODIDE_PARTS = ("script", "wasm", *bundle.OPTIONAL_PACKAGES)


def _small_plotly_js() -> bytes:
    """Download the build of plotly.js that has only the traces of the book's own charts.

    It comes from the release that Python's plotly has in full. The npm package is not installed,
    because it has 200 dependencies, which the build already contains.
    """
    npm = shutil.which("npm") or "npm"  # the full path, because on Windows it is npm.cmd
    package = f"plotly.js@{get_plotlyjs_version()}"
    with tempfile.TemporaryDirectory() as folder:
        _run(
            f"npm pack {package}",
            npm,
            "pack",
            package,
            "--loglevel=error",
            "--pack-destination",
            folder,
        )
        with tarfile.open(next(Path(folder).glob("*.tgz"))) as archive:
            archive.extract(file := "package/dist/plotly-basic.min.js", folder)
        return Path(folder, file).read_bytes()


def _is_for_labs(file: str, modules: set[str]) -> bool:
    if not file.endswith(".pyc"):
        return not file.startswith(CELL_DATA)
    return module_name(file) in modules or file.partition("/")[0] in STARTUP_PACKAGES


def _toolchain_inputs() -> list[bytes]:
    """Return the inputs other than our sources that affect the output: tools and versions."""
    tools = [Path(__file__).with_name(f"{name}.py") for name in ("alive", "bundle", "editor")]
    versions = [f"{name}=={metadata.version(name)}" for name in bundle.distributions()]
    return [tool.read_bytes() for tool in tools] + [version.encode() for version in versions]


def _digest(*parts: bytes) -> str:
    """Return a short SHA-256 hex digest of several byte strings."""
    digest = hashlib.sha256()
    for part in parts:
        digest.update(hashlib.sha256(part).digest())
    return digest.hexdigest()[:16]


def _build_once(folder: Path, fill: Callable[[Path], None]) -> Path:
    """Create and fill a folder unless it exists, deleting its older versions first."""
    if not folder.exists():
        kind = folder.name.partition("-")[0]
        for old in folder.parent.glob(f"{kind}-*"):
            shutil.rmtree(old)
        staging = folder.with_name(f"{kind}-unfinished")
        staging.mkdir()
        fill(staging)
        staging.rename(folder)
    return folder


def _zip(files: Mapping[str, bytes]) -> bytes:
    """Return a reproducible, uncompressed ZIP archive. It is later compressed as a whole."""
    buffer = io.BytesIO()
    with ZipFile(buffer, "w", ZIP_STORED) as target:
        for name, content in sorted(files.items()):
            target.writestr(ZipInfo(name), content)
    return buffer.getvalue()


def _read_zip(archive: Path) -> dict[str, bytes]:
    with ZipFile(archive) as files:
        return {name: files.read(name) for name in files.namelist()}


def _gzip(content: bytes) -> bytes:
    return gzip.compress(content, 6, mtime=0)


def _gzip_file(source: Path, target: Path) -> None:
    target.write_bytes(_gzip(source.read_bytes()))


def _run_node(script: Path, *arguments: object) -> None:
    """Run one of our scripts with Node.js. Raises RuntimeBuildError if it fails."""
    _run(script.name, "node", script, *arguments)


def _run(name: str, *command: object) -> None:
    """Run a command. Raises RuntimeBuildError, with this name for the command, if it fails."""
    try:
        done = subprocess.run(
            list(map(str, command)),
            capture_output=True,
            text=True,
            check=False,
            timeout=NODE_SECONDS_MAX,
        )
    except subprocess.TimeoutExpired:
        raise RuntimeBuildError(f"{name} timed out after {NODE_SECONDS_MAX} s") from None
    except OSError as error:
        raise RuntimeBuildError(f"{name}: {error}") from None
    if done.returncode:
        message = " ".join(done.stderr.split()) or "no error output"
        raise RuntimeBuildError(f"{name}: {message:.300}")
