"""Write the files of `redislab sheets`: privately, and never over work that can't be made again.

A ledger in each folder has the checksum of every file that a command wrote there, and what the
file was for. A command may replace only a file that still matches its own entry. Up to version 3.0,
the ledger beside the course key also had the settings that are now in `settings.py`.

Rewriting the ledger for each file would take quadratic time. So a run appends a file's entry to a
journal before it writes the file, and moves the journal into the ledger when it ends. An entry in
the journal counts only if the file matches it, so a run may be interrupted at any point.
"""

import hashlib
import json
from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from functools import cache
from pathlib import Path
from typing import Any

from redislab.sheets.course import privacy

LEDGER_FILE = ".redislab-outputs.json"
JOURNAL_FILE = ".redislab-outputs.log"
FORMAT_VERSION = 2
"""The format version of a ledger. Version 1 has no encodings."""
_PARTS = ("files", "editions", "encodings")


class Outputs:
    """The files that one run of a command writes. Call `close` after the last one.

    Args:
        command: The command's name, such as "make".
        about: What the files are for, such as the sheet and the key's `key_fingerprint`.
        force: Whether `check` accepts files that aren't this command's own.
        recognize: Decides whether a file is this command's own if the ledger doesn't list it,
            or if it is a notebook that has been saved since.
    """

    def __init__(
        self,
        command: str,
        about: str,
        *,
        force: bool,
        recognize: Callable[[Path], bool] = lambda _: False,
    ) -> None:
        self._command = command
        self._about = about
        self._force = force
        self._recognize = recognize
        self._ledgers: dict[Path, dict[str, Any]] = {}
        self._ignored: set[Path] = set()
        self._written: set[Path] = set()
        self._writer = privacy.PrivateWriter()

    def check(self, paths: Iterable[Path]) -> None:
        """Raise ValueError unless all these files may be written. Call it before the first write.

        Each must be missing or this command's own, and one that Git would not add.
        """
        paths = list(paths)
        existing = [path for path in paths if path.exists()]
        if others := [path for path in existing if not path.is_file()]:
            raise ValueError(f"not a regular file: {privacy.list_paths(others)}")
        if not self._force and (foreign := [path for path in existing if not self.is_own(path)]):
            raise ValueError(
                f"nothing was written, because that would replace {privacy.list_paths(foreign)}:"
                f" {foreign[0].name} {self._why_foreign(foreign[0].resolve())}. Choose another"
                " place for the output, or add --force to replace anyway."
            )
        self._require_ignored(paths)

    def _why_foreign(self, path: Path) -> str:
        entry = _matching_entry(self._ledger(path.parent), path)
        if not self._ledger(path.parent)["files"]:
            return (
                "may have been edited, or made by something else, since its folder has no"
                f" {LEDGER_FILE}, as after restoring a backup"
            )
        if not entry:
            return "was edited, or made by something else"
        if entry["command"] != self._command:
            return f"was written by `{entry['command']}`"
        sheets, _, key_id = entry["about"].rpartition("/")
        if self._command != "grade":
            return f"is for {entry['about']}, but this is {self._about}"
        if not self._about.endswith(key_id):
            return "is for another course key"
        if "," in sheets:
            return f"is the table of sheets {sheets}, which `grade hand-ins` writes again"
        return f"is sheet {sheets}'s table"

    def is_own(self, path: Path) -> bool:
        """Return whether a file is this command's unedited output, made for the same purpose."""
        if not path.is_file():
            return False
        path = path.resolve()
        expected = self._entry(path.read_bytes())
        recorded = self._ledger(path.parent)["files"].get(path.name)
        if isinstance(recorded, dict) and recorded.get("sha256") == expected["sha256"]:
            return recorded == expected or self._has_fewer_sheets(recorded)
        # Jupyter rewrites a notebook that was only looked at. Any other change is an edit.
        return (recorded is None or path.suffix == ".ipynb") and self._recognize(path)

    def _has_fewer_sheets(self, entry: dict[str, str]) -> bool:
        """Return whether a file is a table of grades that loses nothing by this run's."""
        before, now = (set(x.replace("/", ",").split(",")) for x in (entry["about"], self._about))
        return entry["command"] == self._command == "grade" and before <= now

    def has_written(self, path: Path, data: bytes) -> bool:
        """Return whether a file exists, and had this content before any edits."""
        path = path.resolve()
        recorded = self._ledger(path.parent)["files"].get(path.name)
        return path.is_file() and recorded == self._entry(data)

    def is_outdated(self, path: Path) -> bool:
        """Return whether a file is this command's unedited output, made for another purpose."""
        path = path.resolve()
        recorded = _matching_entry(self._ledger(path.parent), path)
        return recorded.get("command") == self._command and recorded.get("about") != self._about

    def write(self, path: Path, data: bytes) -> None:
        """Write a file atomically, for its owner only, and record it in the folder's journal."""
        path = path.resolve()
        self._require_ignored([path])
        entry = self._entry(data)
        # The line break comes first, to end a line that an interrupted run left incomplete.
        line = "\n" + json.dumps([path.name, entry])
        self._writer.append(path.with_name(JOURNAL_FILE), line.encode())
        self._written.add(path.parent)
        self._writer.write(path, data)
        self._ledger(path.parent)["files"][path.name] = entry

    def close(self) -> None:
        """Move the journal into the ledger, in each folder that this run wrote to."""
        while self._written:
            folder = self._written.pop()
            _write_ledger(folder, _read_ledger(folder))

    def _entry(self, data: bytes) -> dict[str, str]:
        return {"command": self._command, "about": self._about, "sha256": _checksum(data)}

    def _ledger(self, folder: Path) -> dict[str, Any]:
        if folder not in self._ledgers:
            self._ledgers[folder] = _read_ledger(folder)
        return self._ledgers[folder]

    def _require_ignored(self, paths: Iterable[Path]) -> None:
        if new := [path for path in map(Path.resolve, paths) if path not in self._ignored]:
            folders = dict.fromkeys(path.parent for path in new)
            for folder in folders:
                self._ledger(folder)  # refuses a ledger from a later release
            own = [folder / name for folder in folders for name in (LEDGER_FILE, JOURNAL_FILE)]
            privacy.require_ignored([*new, *own])
            self._ignored.update(new)


def blank_handouts(paths: Mapping[str, Path]) -> set[str]:
    """Return the names of the sheets that are as `make` wrote them, and where it wrote them."""
    ledger = cache(_read_ledger)
    return {
        name
        for name, path in paths.items()
        if path.is_file() and _matching_entry(ledger(path.parent), path).get("command") == "make"
    }


def settings_in_ledger(folder: Path, key_id: str) -> dict[str, dict[str, Any]]:
    """Return the settings that a folder's ledger has for a key, by sheet or "" for the course."""
    ledger, found = _read_ledger_file(folder), {}
    for name, edition in ledger["editions"].items():
        if name.endswith(f"/{key_id}"):
            found[name.rpartition("/")[0]] = {"edition": edition}
    match ledger["encodings"].get(f"tables/{key_id}"):
        case {"name": str(encoding)}:
            found[""] = {"encoding": encoding}
    return found


def _checksum(data: bytes) -> str:
    return hashlib.sha256(data).hexdigest()


def _matches(entry: object, path: Path) -> bool:
    """Return whether a file has the content that an entry was made for."""
    return (
        isinstance(entry, dict)
        and path.is_file()
        and entry.get("sha256") == _checksum(path.read_bytes())
    )


def _matching_entry(ledger: dict[str, Any], path: Path) -> dict[str, str]:
    """Return a file's entry, or an empty one if the file isn't listed or has changed."""
    entry: dict[str, str] = ledger["files"].get(path.name)
    return entry if _matches(entry, path) else {}


def _read_ledger(folder: Path) -> dict[str, Any]:
    """Read a folder's ledger, with the entries of its journal whose files were written."""
    ledger, journal = _read_ledger_file(folder), folder / JOURNAL_FILE
    for line in journal.read_bytes().splitlines() if journal.exists() else ():
        with suppress(ValueError, TypeError):  # an empty or incomplete line
            name, entry = json.loads(line)
            if _matches(entry, folder / name):
                ledger["files"][name] = entry
    return ledger


def _read_ledger_file(folder: Path) -> dict[str, Any]:
    """Read a folder's ledger alone. A missing or damaged one vouches for nothing."""
    parts: dict[str, Any]
    try:
        stored = json.loads((folder / LEDGER_FILE).read_bytes())
        version = int(stored["format"])
        parts = {part: dict(stored.get(part, {})) for part in _PARTS}
    except FileNotFoundError, ValueError, LookupError, TypeError:
        version, parts = FORMAT_VERSION, {part: {} for part in _PARTS}
    if version > FORMAT_VERSION:
        raise ValueError(f"{folder / LEDGER_FILE} is from a later release: upgrade redislab")
    return {"format": FORMAT_VERSION} | parts


def _write_ledger(folder: Path, ledger: dict[str, Any]) -> None:
    privacy.write_private(folder / LEDGER_FILE, json.dumps(ledger).encode() + b"\n")
    (folder / JOURNAL_FILE).unlink(missing_ok=True)
