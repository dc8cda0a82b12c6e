"""Collect the files that Python needs in a reader's browser.

The libraries are not listed by hand. They are found from the requirements in the installed package
metadata, with environment markers evaluated for Pyodide, and their installed files are collected.

There are several parts, because readers need them at different times: the libraries that redislab
requires, redislab itself, and the optional packages, each fetched when a cell first imports it.
The templates of practice sheets are a file of their own, which only the page for sheets fetches.
So is each language's catalog, which only the pages in that language fetch.
"""

import json
from collections.abc import Iterable
from importlib import metadata
from pathlib import Path

from packaging.requirements import Requirement

import redislab
from book.tools.published import PACKAGE_FILES, WEB_FILES, lesson_files, matching_files
from redislab.i18n import ENGLISH, tr_noop, use_language
from redislab.i18n.messages import read_catalog
from redislab.sheets.catalog import SHEETS
from redislab.sheets.handout import notebooks
from redislab.sheets.handout.source_check import strip_solutions

OPTIONAL_PACKAGES = {
    "charts": ("plotly", tr_noop("the chart library")),
    "pytest": ("pytest", "pytest"),
}
"""For each archive that a page loads on demand, its distribution and what the page calls it."""

LUA_PACKAGE = "wasmoon-lua5.1"
"""The npm package that has Lua 5.1 as WebAssembly, which takes the place of lupa in a page."""

PYODIDE_MARKERS = {
    "python_version": "3.14",
    "python_full_version": "3.14.2",
    "sys_platform": "emscripten",
    "platform_system": "Emscripten",
    "platform_machine": "wasm32",
    "os_name": "posix",
    "extra": "",
}
"""The environment markers of the Python that runs in a page."""

# Native code and bytecode are for this machine's Python. Front-end assets, sample data sets and
# type stubs are large, and Python in a page has no use for them.
_EXCLUDED_SUFFIXES = (
    ".so",
    ".pyd",
    ".dylib",
    ".pyc",
    ".pyi",
    ".js",
    ".map",
    ".csv.gz",
    ".geojson.gz",
)


def distributions() -> list[str]:
    """Return the names of all third-party distributions in the bundle."""
    optional = [name for archive in OPTIONAL_PACKAGES for name in optional_distributions(archive)]
    return library_distributions() + list(dict.fromkeys(optional))


def library_distributions() -> list[str]:
    """Return the names of redislab's direct and transitive dependencies."""
    return _with_dependencies(_requirements("redislab"))


def optional_distributions(archive: str) -> list[str]:
    """Return an optional package and those of its dependencies that redislab does not share."""
    present = library_distributions()
    distribution, _ = OPTIONAL_PACKAGES[archive]
    return [name for name in _with_dependencies([distribution]) if name not in present]


def installed_files(names: Iterable[str]) -> dict[str, bytes]:
    """Return the files of these distributions, by their paths in site-packages."""
    found = {}
    for name in names:
        for file in metadata.files(name) or ():
            is_metadata = file.parts[0].endswith(".dist-info")
            # Scripts and Jupyter extensions are installed outside site-packages.
            if file.parts[0] == ".." or file.name.endswith(_EXCLUDED_SUFFIXES) or is_metadata:
                continue
            found[file.as_posix()] = file.read_binary()
        found |= metadata_file(name)
    return found


def metadata_file(name: str) -> dict[str, bytes]:
    """Return a minimal METADATA file by its path: packages look their own version up there."""
    version = metadata.version(name)
    text = f"Metadata-Version: 2.1\nName: {name}\nVersion: {version}\n"
    return {f"{name.replace('-', '_')}-{version}.dist-info/METADATA": text.encode()}


def own_files(root: Path) -> dict[str, bytes]:
    """Return redislab, the Python side of the page's worker, and the lessons' data files."""
    package = Path(redislab.__file__).parent
    sources = matching_files(package, PACKAGE_FILES + WEB_FILES)
    paths = {path.relative_to(package.parent): path for path in sources}
    alive = root / "book" / "alive"
    paths |= {x.relative_to(root): x for x in matching_files(alive, ["*.py"]) if x.parent == alive}
    paths |= {path.relative_to(root): path for path in lesson_files(root)}
    # A ZIP file without directory entries cannot hold namespace packages.
    packages = {"book/__init__.py": b"", "book/alive/__init__.py": b""}
    return packages | {name.as_posix(): path.read_bytes() for name, path in paths.items()}


def catalog(language: str) -> bytes:
    """Return a language's translations for Python, as the JSON that `host.use_catalog` takes."""
    return _compact_json(read_catalog(language, "python").to_plain())


def sheet_templates(language: str = ENGLISH) -> bytes:
    """Return, as JSON, each exercise sheet's name, title and source without its solutions.

    The solutions are code that works for any student's numbers, so they stay off the website.
    """
    templates = []
    for entry in SHEETS.values():
        source = notebooks.source(entry, language=language)
        for cell in source["cells"]:
            text = strip_solutions(notebooks.text_of(cell))
            # Python in a page has no `_config.yml` to look the address up in.
            cell["source"] = notebooks.fill_in_repository(text, language)
        with use_language(language):
            templates.append({"name": entry.name, "title": entry.heading, "template": source})
    return _compact_json(templates)


def _compact_json(data: object) -> bytes:
    return json.dumps(data, ensure_ascii=False, separators=(",", ":")).encode()


def _requirements(name: str) -> list[str]:
    """Return the names of a distribution's direct dependencies under Pyodide."""
    required = map(Requirement, metadata.requires(name) or ())
    return [
        requirement.name
        for requirement in required
        if requirement.marker is None or requirement.marker.evaluate(PYODIDE_MARKERS)
    ]


def _with_dependencies(names: Iterable[str]) -> list[str]:
    found: set[str] = set()
    pending = list(names)
    while pending:
        name = metadata.metadata(pending.pop())["Name"]
        if name not in found:
            found.add(name)
            pending += _requirements(name)
    return sorted(found, key=str.lower)
