"""What a course remembers besides its files, so that no option has to be repeated.

    hand-ins/settings/course.json              the tables' encoding, and the like
    hand-ins/settings/sheet-3-KEY_ID.json      the edition that was handed out, and the like
    hand-ins/settings/seen-PLACE-SUM.json      the decisions that the course has ever had
    hand-ins/settings/moodle-3.CHECKSUM.json   what a worksheet said about the submissions

They are in `hand-ins` because that is what an instructor backs up.
"""

import hashlib
import json
from collections.abc import Iterable
from pathlib import Path
from typing import Any, Self

from redislab.sheets.course import privacy
from redislab.sheets.course.course_key import key_file, key_fingerprint, load_key
from redislab.sheets.course.outputs import settings_in_ledger

HAND_INS = "hand-ins"
FOLDER = "settings"
FORMAT_VERSION = 1
"""The format version of a file of settings."""


class Settings:
    """The settings of the course in the folder `home`, and of each sheet that a key has made.

    Args:
        home: The folder of the key.
        key_id: The key's `key_fingerprint`.
        ledger_folder: Where version 3.0 and earlier ones kept their settings, if not in `home`.

    Attributes:
        folder: The folder of the files.
    """

    def __init__(self, home: Path, key_id: str, ledger_folder: Path | None = None) -> None:
        self.home, self.key_id = home, key_id
        self.folder = home / HAND_INS / FOLDER
        self._place = _checksum(bytes(home.resolve()))
        self._old = settings_in_ledger(ledger_folder or home, key_id)

    @classmethod
    def of(cls, key_option: str | None) -> Self:
        """Return the settings of the course that `--key` names, which may have no key yet."""
        if file := key_file(key_option):
            key, _ = load_key(key_option, may_create=False)
            return cls(file.parent, key_fingerprint(key), file.resolve().parent)
        return cls(Path(), key_fingerprint((key_option or "").strip()))

    def sheets(self) -> list[str]:
        """Return the sheets that have settings."""
        end = f"-{self.key_id}.json"
        names = (path.name.removeprefix("sheet-") for path in self.folder.glob(f"sheet-*{end}"))
        return sorted({*(name.removesuffix(end) for name in names), *filter(None, self._old)})

    def read(self, sheet: str = "") -> dict[str, Any]:
        """Return the settings of a sheet, or else those of the whole course.

        Raises:
            ValueError: Their file is damaged, or from a later release.
        """
        path = self._path(sheet)
        if not path.exists():
            return dict(self._old.get(sheet, {}))
        return _read(path)

    def update(self, sheet: str = "", **changes: object) -> None:
        """Change settings, and remove those that are None. Those of the ledger are carried over."""
        for each in dict.fromkeys([sheet, *self._old]):
            path, old = self._path(each), self.read(each)
            new = (old | changes) if each == sheet else old
            new = {name: value for name, value in new.items() if value is not None}
            if new != (old if path.exists() else {}):
                self._write(path, new)

    def seen(self) -> set[str]:
        """Return the checksums of the decisions that this course has ever had.

        A course that was moved, restored or copied to another place inherits them.
        """
        paths = self._own_seen() or self.folder.glob("seen-*.json")
        return {each for path in paths for each in _read(path).get("seen", ())}

    def note_seen(self, checksums: Iterable[str]) -> None:
        """Add to what `seen` returns."""
        earlier, seen = self._own_seen(), sorted(self.seen().union(checksums))
        # With the content in its name, `cp -R` can't put an older copy in the file's place.
        path = self.folder / f"seen-{self._place}-{_checksum(' '.join(seen).encode())}.json"
        self._write(path, {"seen": seen})
        for each in earlier - {path}:
            each.unlink()

    def worksheet_rows(self, sheet: str) -> list[list[str]]:
        """Return the rows of all Moodle worksheets that a sheet has been graded with."""
        paths = sorted(self.folder.glob(f"moodle-{sheet}.*.json"))
        return [row for path in paths for row in _read(path).get("rows", ())]

    def note_worksheet(self, sheet: str, rows: list[list[str]]) -> None:
        """Add to what `worksheet_rows` returns, under a name that only the same rows have."""
        checksum = _checksum(json.dumps(rows).encode())
        self._write(self.folder / f"moodle-{sheet}.{checksum}.json", {"rows": rows})

    def copy_worksheets(self, hand_ins: Path) -> int:
        """Add the worksheets of another course's `hand-ins`, and return how many were new."""
        paths = (hand_ins / FOLDER).glob("moodle-*.json")
        new = [path for path in paths if not (self.folder / path.name).exists()]
        for path in new:
            self._write(self.folder / path.name, _read(path))
        return len(new)

    def _own_seen(self) -> set[Path]:
        return {*self.folder.glob(f"seen-{self._place}-*.json")}

    def _write(self, path: Path, values: dict[str, Any]) -> None:
        privacy.require_ignored([self.folder.parent])
        privacy.make_private_folder(self.folder.parent)
        text = json.dumps({"format": FORMAT_VERSION, **values}, indent=1, ensure_ascii=False)
        privacy.replace_file(path, f"{text}\n".encode("utf-8", "backslashreplace"))

    def _path(self, sheet: str) -> Path:
        return self.folder / (f"sheet-{sheet}-{self.key_id}.json" if sheet else "course.json")


def _checksum(data: bytes) -> str:
    return hashlib.sha256(data).hexdigest()[:12]


def _read(path: Path) -> dict[str, Any]:
    try:
        values: dict[str, Any] = json.loads(path.read_bytes())
        if values.pop("format") <= FORMAT_VERSION:
            return values
    except ValueError, LookupError, TypeError, AttributeError:
        raise ValueError(f"{path} is damaged: restore it from a backup, or delete it") from None
    raise ValueError(f"{path} is from a later release: upgrade redislab")
