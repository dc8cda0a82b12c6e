"""List the files that a reader needs to use one edition of the site offline.

`book.json` has their names (`files`), their total size (`bytes`), each one's size and checksum
(`contents`), and a `version` that changes when any of them does. `book/static/keep.js` downloads
what it lists, and `book/static/revalidate.js` notices updates of the site by its version.

Each edition has its own list, in its folder. A translated edition's list also has the labs' files,
as `../alive/...`. No list has another edition's pages or translations.
"""

import hashlib
import json
import re
from pathlib import Path

from redislab.i18n import ENGLISH, languages

MANIFEST_NAME = "book.json"

_LABS = "alive"
_SHARED_FOLDERS = (_LABS, "assets")

_NOT_NEEDED_OFFLINE = re.compile(
    r"""
      (^|/)\.                # dotfiles, which many hosts refuse to serve
    | ^objects\.inv$         # for other Sphinx projects
    | ^offline\.js$          # the browser stores its service worker itself
    | ^_static/locales/      # translations that only Sphinx reads
    | ^_static/[^/]+\.html$  # templates, likewise
    | \.map$                 # for debuggers
    | /webfonts/             # the icons are in the stylesheet instead
    | ^_static/(searchtools|language_data)\.js$  # Sphinx's search, which no page loads
    """,
    re.VERBOSE,
)


def manifest(site: Path) -> bytes:
    """Return the content of `book.json` for the edition in this folder."""
    needed = _needed_files(site)
    entries = {name: _size_and_checksum(site, name) for name in needed}
    contents = {name: {"bytes": size, "sha256": digest} for name, (size, digest) in entries.items()}
    listing = {
        "version": _checksum(json.dumps(contents).encode()),
        "bytes": sum(size for size, _ in entries.values()),
        "files": needed,
        "contents": contents,
    }
    return json.dumps(listing, separators=(",", ":")).encode()


def _needed_files(site: Path) -> list[str]:
    """Return the paths of an edition's files, relative to its folder."""
    is_translation = site.name in languages() and not (site / _LABS).exists()
    language = site.name if is_translation else ENGLISH
    others = [each for each in languages() if each != language]
    # The name of a file that the labs need in only one language begins with that language.
    foreign = tuple(prefix for each in others for prefix in (f"{each}/", f"{_LABS}/{each}."))

    def needed(root: Path, folder: Path) -> list[str]:
        paths = (path for path in folder.rglob("*") if path.is_file())
        return [
            name
            for name in sorted(path.relative_to(root).as_posix() for path in paths)
            if name != MANIFEST_NAME
            and not name.startswith(foreign)
            and not _NOT_NEEDED_OFFLINE.search(name)
        ]

    folders = _SHARED_FOLDERS if is_translation else ()
    shared = [name for folder in folders for name in needed(site.parent, site.parent / folder)]
    return needed(site, site) + [f"../{name}" for name in shared]


def _size_and_checksum(site: Path, name: str) -> tuple[int, str]:
    """Return a file's size and checksum."""
    content = (site / name).read_bytes()
    return len(content), _checksum(content)


def _checksum(content: bytes) -> str:
    return hashlib.sha256(content).hexdigest()[:16]
