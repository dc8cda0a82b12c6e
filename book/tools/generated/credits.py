"""Generate the credits page, and the license texts that it links to.

npm packages come from `book/alive/package-lock.json`, and Python distributions from their installed
metadata. `book/licenses/credits.toml` adds what no metadata records, such as the C libraries that
are compiled into Pyodide.
"""

import json
import re
import tomllib
from collections.abc import Iterable
from dataclasses import dataclass
from importlib import metadata
from pathlib import Path
from typing import Any

from book.tools.runtime.bundle import LUA_PACKAGE, distributions
from book.tools.runtime.editor import BUNDLER

CREDITS_PAGE = "book/credits"
FOLDER = "licenses"
"""The website folder that holds the license texts."""

_LICENSE_FILE = re.compile(r"licen[cs]e|copying|notice|authors", re.IGNORECASE)
# The labels of project URLs in package metadata, in order of preference.
_URL_LABELS = ("homepage", "source", "repository", "code", "documentation")
_LICENSE_UNAVAILABLE_TEXT = (
    "This copy of the website was built without labs, so it does not contain {name}.\n"
)
_SEPARATOR = f"\n\n{'=' * 78}\n\n"

CREDITS_TITLE = "Credits and Licenses"

_INTRODUCTION = f"""\
# {CREDITS_TITLE}

This website runs on other people's open-source software, and serves its own copy of all of it.
Each name below links to its project, and each license to its full text.

The book and the `redislab` package are under the
[BSD 3-Clause License](../{FOLDER}/redislab.txt){{.external}}. Redis is a trademark of Redis Ltd.
This project is independent of it."""


@dataclass(frozen=True)
class Credit:
    """A piece of software that the site ships. `text` is its full license text."""

    name: str
    version: str
    license: str
    url: str
    text: str

    @property
    def path(self) -> str:
        """The path of the license text on the website."""
        return f"{FOLDER}/{re.sub(r'[^a-z0-9]+', '-', self.name.lower()).strip('-')}.txt"


@dataclass(frozen=True)
class Section:
    """A section of the credits page: a title, a paragraph and a table."""

    title: str
    introduction: str
    credits: list[Credit]


def credits_page(root: Path) -> str:
    """Return the page as MyST Markdown."""
    lines = [_INTRODUCTION]
    for section in sections(root):
        lines += ["", f"## {section.title}", "", section.introduction, ""]
        lines += ["{.lab-credits}", "| software | version | license |", "| --- | --- | --- |"]
        for credit in section.credits:
            name = credit.name.replace("*", r"\*")
            text = f"[{credit.license}](../{credit.path}){{.external}}"
            lines.append(f"| [{name}]({credit.url}) | {credit.version} | {text} |")
    return "\n".join(lines) + "\n"


def license_files(root: Path) -> dict[str, bytes]:
    """Return the license texts by their paths on the website."""
    texts = {f"{FOLDER}/redislab.txt": (root / "LICENSE").read_text(encoding="utf-8")}
    texts |= {credit.path: credit.text for section in sections(root) for credit in section.credits}
    # Servers name no charset for text files. A byte order mark tells browsers that it is UTF-8.
    return {
        path: text.encode("ascii" if text.isascii() else "utf-8-sig")
        for path, text in texts.items()
    }


def sections(root: Path) -> list[Section]:
    """Return everything that the site ships, grouped as on the page."""
    catalog = Catalog(root)
    packages = {name: catalog.npm_package(name) for name in catalog.npm_packages()}
    pyodide = packages.pop("pyodide")
    lua = packages.pop(LUA_PACKAGE)
    markdown = [packages.pop(name) for name in ("marked", "dompurify")]
    search = [packages.pop(name) for name in ("minisearch", "stemmer")]
    bundled = distributions()
    theme = [name for name in catalog.known["theme"] if name not in bundled]
    return [
        Section(
            "Python in your browser",
            "Labs and cells run in Pyodide, which is CPython compiled to WebAssembly together with"
            " the libraries below. The site serves Pyodide's release with its standard library"
            " compiled to bytecode. Pyodide's source code is at"
            " <https://github.com/pyodide/pyodide>.",
            [pyodide, *catalog.listed("runtime")],
        ),
        Section(
            "Python packages",
            "The labs and the lessons' cells import these packages.",
            [catalog.distribution(name) for name in bundled],
        ),
        Section(
            "Lua in your browser",
            "Scripts run in Lua 5.1, compiled to WebAssembly with Emscripten and musl. The site"
            " serves only that binary from the npm package.",
            [lua, *catalog.listed("lua")],
        ),
        Section(
            "The editor",
            "You edit cells in [CodeMirror](https://codemirror.net/), which consists of these"
            " packages.",
            list(packages.values()),
        ),
        Section(
            "Exercise sheets",
            "These packages render the text of a sheet that you open, and keep scripts out of it.",
            markdown,
        ),
        Section("Search", "These packages rank results and match word forms.", search),
        Section(
            "Pages and charts",
            "[Jupyter Book](https://jupyterbook.org/) builds the pages. Their charts, scripts,"
            " styles and icons come from these projects.",
            [*catalog.listed("bundled"), *map(catalog.distribution, theme)],
        ),
    ]


class Catalog:
    """Looks up the credit for a package. `known` is the content of `credits.toml`."""

    def __init__(self, root: Path) -> None:
        self._folder = root / "book" / "licenses"
        self._node_modules = root / "_build" / "alive" / "node_modules"
        self.known = tomllib.loads((self._folder / "credits.toml").read_text(encoding="utf-8"))
        lock = root / "book" / "alive" / "package-lock.json"
        self._locked: dict[str, Any] = json.loads(lock.read_text(encoding="utf-8"))["packages"]

    def listed(self, kind: str) -> list[Credit]:
        """Return the components of one kind that `credits.toml` describes in full."""
        return [
            Credit(
                name=entry["name"],
                version=entry.get("version", ""),
                license=entry["license"],
                url=entry["url"],
                text=self._license_text([], entry["texts"]),
            )
            for entry in self.known[kind]
        ]

    def npm_packages(self) -> list[str]:
        """Return the names of the npm packages that the site ships."""
        found: set[str] = set()
        pending = [name for name in self._locked[""]["dependencies"] if name != BUNDLER]
        while pending:
            name = pending.pop()
            # The dependencies of these two serve files that the site does not ship.
            if name not in found and name not in {"pyodide", LUA_PACKAGE}:
                pending += self._locked[f"node_modules/{name}"].get("dependencies", {})
            found.add(name)
        return sorted(found)

    def npm_package(self, name: str) -> Credit:
        """Return the credit for an npm package. Its license text exists only after a labs build."""
        locked = self._locked[f"node_modules/{name}"]
        files = (self._node_modules / name).glob("*")
        packaged = sorted(
            path for path in files if path.is_file() and _LICENSE_FILE.match(path.name)
        )
        text = self._license_text(packaged, self.known["texts"].get(name, []))
        if not text and not (self._node_modules / name).exists():
            text = _LICENSE_UNAVAILABLE_TEXT.format(name=name)
        url = f"https://www.npmjs.com/package/{name}"
        return Credit(name, locked["version"], locked["license"], url, text)

    def distribution(self, name: str) -> Credit:
        """Return the credit for an installed Python distribution."""
        found = metadata.distribution(name)
        packaged = [
            Path(str(file.locate()))
            for file in sorted(found.files or (), key=lambda file: ("AUTHORS" in file.name, file))
            if file.parts[0].endswith(".dist-info") and _LICENSE_FILE.match(file.name)
        ]
        fields = found.metadata
        declared = fields.get_all("License-Expression") or [self.known["licenses"].get(name)]
        pairs = (entry.partition(",") for entry in fields.get_all("Project-URL") or ())
        labeled = {label.lower(): url.strip() for label, _, url in pairs}
        urls = [labeled[label] for label in _URL_LABELS if label in labeled]
        urls += fields.get_all("Home-page") or [f"https://pypi.org/project/{name}/"]
        text = self._license_text(packaged, self.known["texts"].get(name, []))
        return Credit(name, found.version, declared[0] or "see the text", urls[0], text)

    def _license_text(self, packaged: Iterable[Path], committed: Iterable[str]) -> str:
        paths = [*packaged, *(self._folder / name for name in committed)]
        return _SEPARATOR.join(path.read_text(encoding="utf-8") for path in paths)
