"""Decide which of the project's files may reach the website.

These are allow-lists, because an instructor's clone also holds a course key, grades and students'
work, under any name and in any folder. Even an allowed file stays out if it is private.
"""

import json
import os.path
import posixpath
import re
from collections.abc import Collection, Iterable
from fnmatch import fnmatchcase
from functools import cache
from pathlib import Path
from urllib.parse import unquote

from markdown_it import MarkdownIt

from book.tools.lessons import PAGE_SUFFIXES, pages
from book.tools.private_files import private_files

WEB_FILES = (
    *("*.js", "*.css", "*.woff", "*.woff2"),
    *("*.svg", "*.png", "*.jpg", "*.jpeg", "*.gif", "*.webp", "*.ico"),
)
"""The scripts, styles and images of the book and of the views."""

EXTENSION_FILES = ("*.py", "templates/*.html")
"""The files of our Sphinx extensions."""

PACKAGE_FILES = (
    *("*.py", "*.d.ts", "*.lua", "*.toml", "py.typed"),
    *("lessons/*.json", "lessons/*.jsonl"),
)
"""The files of redislab that Python in a page needs, besides its `WEB_FILES`."""

_IOREDIS = ("03-sentinel/ioredis/package.json", "03-sentinel/ioredis/package-lock.json")
LESSON_FILES = {
    "03-sentinel/clients-and-passwords": ("03-sentinel/ioredis/writer.cjs", *_IOREDIS),
    "04-cluster/clients": ("03-sentinel/ioredis/cluster.cjs", *_IOREDIS),
    "06-choosing/capstone": tuple(
        f"06-choosing/stack/*.{kind}" for kind in ("conf", "env", "service", "sh", "timer", "yml")
    ),
    "08-on-call/what-to-watch": ("08-on-call/alerts/*.yml",),
    "08-on-call/sentinel-in-containers": ("08-on-call/containers/*",),
}
"""The files that a lesson uses even if it doesn't name them. All paths are under `notebooks`."""

_STRINGS = re.compile(r'"([^"\n]+)(?=")'), re.compile(r"'([^'\n]+)(?=')")
_IMPORT = re.compile(r"(?m)^\s*(?:from|import) ([\w.]+)")
_FENCED = re.compile(r"(?ms)^[ >]*```+(?:python|py|ipython3?)\n(.*?)^[ >]*```")
# Parsing is slow, and most cells link only to pages, if at all.
_MAY_LINK = re.compile(r"\]\((?!https?:|[^)]*\.(?:md|ipynb)[#)])|\]: |(?:src|href)=")
# An attribute of an HTML tag, and the argument of a directive that shows a file.
_ATTRIBUTE = re.compile(r"""\b(?:src|href)=["']([^"']+)""")
_DIRECTIVE = re.compile(r"(?m)^[ >]*[`:~]{3,}\{(?:figure|image|literalinclude)\} +(.*\S)")
_DOWNLOAD_ROLE = re.compile(r"\{download\}`(?:[^`<]*<)?([^`<>]+)>?`")
_GENERATED_FOLDERS = {"__pycache__", "node_modules"}


def matching_files(folder: Path, patterns: Iterable[str]) -> list[Path]:
    """Return a folder's public files whose relative path matches a pattern. `*` matches `/`."""
    return _public(folder, _matching(folder, patterns))


def _matching(folder: Path, patterns: Iterable[str]) -> list[Path]:
    return [path for path in _files(folder) if _matches(path.relative_to(folder), patterns)]


def lesson_files(root: Path) -> list[Path]:
    """Return the public files that the pages of `_toc.yml` use."""
    return _public(root, {file for page in pages(root) for file in _used_files(root, page)})


def page_files(root: Path, page: str) -> list[Path]:
    """Return the public files that a page uses."""
    return _public(root, _used_files(root, page))


def withheld_files(root: Path) -> list[str]:
    """Return each private file that a page names, with that page."""
    uses = [(file, page) for page in pages(root) for file in sorted(_named_files(root, page))]
    private = private_files(root, {file for file, _ in uses})
    return [f"{x.relative_to(root).as_posix()} (in {page})" for x, page in uses if x in private]


def _public(top: Path, files: Collection[Path]) -> list[Path]:
    return sorted(set(files) - private_files(top, files))


def _used_files(root: Path, page: str) -> set[Path]:
    """Return the files that a page uses, private or not.

    Those are a lesson's `LESSON_FILES`, and the files that a page names by their whole relative
    path: in a link or an image, or in a lesson's code in a string or an import. They have to be
    in the page's top folder or in `notebooks`. Pages and notebooks don't count as files.
    """
    patterns = LESSON_FILES.get(page.removeprefix("notebooks/"))
    listed = _matching(root / "notebooks", patterns) if patterns else []
    top = f"{page.partition('/')[0]}/" if "/" in page else ""
    named = {
        file
        for file in _named_files(root, page)
        if file.relative_to(root).as_posix().startswith((top, "notebooks/"))
    }
    return {*listed, *named}


def _named_files(root: Path, page: str) -> set[Path]:
    """Return the files of the project that a page links to, or that its code names."""
    folder = posixpath.dirname(page)
    names = _names_in_page(root, page)
    paths = (posixpath.normpath(posixpath.join(folder, name)).lstrip("/") for name in names)
    return {
        root / path
        for path in paths
        if not path.endswith(PAGE_SUFFIXES)
        and not any(map(_is_hidden, path.split("/")))
        and os.path.isfile(root / path)  # noqa: PTH113 any string can be here
    }


def _names_in_page(root: Path, page: str) -> frozenset[str]:
    """Return everything in a page that may be the path of a file."""
    if (file := root / f"{page}.ipynb").exists():
        return _names_in_notebook(file.read_text(encoding="utf-8"))
    file = root / f"{page}.md"
    return _link_targets(file.read_text(encoding="utf-8")) if file.exists() else frozenset()


@cache
def _names_in_notebook(text: str) -> frozenset[str]:
    names: set[str] = set()
    for cell in json.loads(text)["cells"]:
        source = "".join(cell["source"])
        # A name in a sentence is only a mention.
        code = source if cell["cell_type"] == "code" else "\n".join(_FENCED.findall(source))
        names.update(name for pattern in _STRINGS for name in pattern.findall(code))
        for module in _IMPORT.findall(code):
            path = module.replace(".", "/")
            names.update((f"{path}.py", f"{path}/__init__.py"))
        names.update(_link_targets(source))
    return frozenset(names)


@cache
def _link_targets(markdown: str) -> frozenset[str]:
    """Return the targets of a text's links and images, also of those inside MyST's directives."""
    names = {*_DIRECTIVE.findall(markdown), *_DOWNLOAD_ROLE.findall(markdown)}
    for block in MarkdownIt().parse(markdown) if _MAY_LINK.search(markdown) else ():
        for token in (block, *(block.children or ())):
            addresses = [str(token.attrs[key]) for key in ("href", "src") if key in token.attrs]
            if token.type.startswith("html_"):
                addresses += _ATTRIBUTE.findall(token.content)
            elif token.type == "fence" and token.info.startswith("{"):
                names |= _link_targets(token.content)
            names.update(unquote(address.partition("#")[0]) for address in addresses)
    return frozenset(names)


def _is_hidden(name: str) -> bool:
    return name.startswith(".") or name in _GENERATED_FOLDERS


def _matches(path: Path, patterns: Iterable[str]) -> bool:
    return any(fnmatchcase(path.as_posix(), pattern) for pattern in patterns)


def _files(folder: Path) -> list[Path]:
    """Return the files under a folder, except hidden and generated ones."""
    found: list[Path] = []
    for path in sorted(folder.iterdir()) if folder.is_dir() else ():
        if not _is_hidden(path.name):
            found += _files(path) if path.is_dir() else [path]
    return found
