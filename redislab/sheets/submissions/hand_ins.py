"""The folder `hand-ins`, which is all that the grader remembers. It has no index.

    hand-ins/sheet-3/4711 Ada Lund/work-a1b2c3.ipynb               a file, with its checksum
    hand-ins/sheet-3/4711 Ada Lund/work-a1b2c3.ipynb.9f8e7d.about  how it came, as JSON
    hand-ins/sheet-3/unassigned/...

A name depends only on the file, so two copies of the folder merge without a loss. A file has an
`.about` for each way in which it came, and one that couldn't be copied has nothing else.
"""

import hashlib
import json
import re
import unicodedata
from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path, PurePosixPath
from typing import Any

from redislab.sheets.catalog import SHEETS
from redislab.sheets.course import privacy
from redislab.sheets.roster.classlist import Student
from redislab.sheets.submissions.archives import File, Parsed, collect, read_file
from redislab.sheets.submissions.file_names import UNASSIGNED, folder_name, safe_name
from redislab.sheets.submissions.matching import with_known_sheet
from redislab.sheets.submissions.submission import EXTENSIONS, Submission
from redislab.sheets.submissions.uploaders import uploader_in

FOLDER = "hand-ins"
FORMAT_VERSION = 1
"""The format version of an `.about` file."""
_ORIGIN = ("parts", "source", "shared", "encoding", "uploaded", "packed", "filed_under", "copy")
_UNREAD = ("digest", "reason", "lost", "old_grade")


class HandIns:
    """The hand-ins of the course whose key is in the folder `home`.

    Attributes:
        root: The folder `hand-ins`.
        cache: The folder for cached marks.
        parsed: The notebooks that this run has parsed.
    """

    def __init__(self, home: Path) -> None:
        self._home = home
        self.root = home / FOLDER
        self.cache = self.root / ".cache"
        self.parsed: Parsed = {}

    @contextmanager
    def locked(self, on_wait: Callable[[], None]) -> Iterator[None]:
        """Create the folder, and make other runs wait."""
        from filelock import FileLock, Timeout  # the browser lacks it

        privacy.require_ignored([self.root])
        privacy.make_private_folder(self.root)
        lock = FileLock(self.root / ".lock", mode=0o600)
        try:
            held = lock.acquire(blocking=False)
        except Timeout:
            on_wait()
            held = lock.acquire()
        with held:
            yield

    def folders(self) -> dict[str, Path]:
        """Return each sheet's folder."""
        return {x.name.removeprefix("sheet-"): x for x in sorted(self.root.glob("sheet-*/"))}

    def origins(self, sheet: str) -> dict[Path, File]:
        """Return what each `.about` file of a sheet says, even if its file is gone."""
        paths = (self.root / f"sheet-{sheet}").rglob("[!.]*.about")
        return {path: _read_about(path, sheet) for path in sorted(paths)}

    def misplaced(self, ignore: Sequence[Path]) -> Iterator[tuple[Path, str]]:
        """Yield each file that was put outside its sheet's folder, with that folder's name."""
        sheets, filed = {*SHEETS}, []
        for sheet, folder in self.folders().items():
            for path, origin in ({} if folder in ignore else self.origins(sheet)).items():
                if origin.filed_for == sheet:  # that sheet's report has it, so it isn't parsed
                    sheets.add(sheet)
                    filed.append(path.with_suffix("").with_suffix(""))
        for file in collect(self.root, ignore=[*ignore, *filed], parsed=self.parsed):
            work = with_known_sheet(file, None, None).work or file.work
            if file.parts[0] not in [f"sheet-{x}" for x in ([work.sheet] if work else sheets)]:
                yield self.root / file.path, f"sheet-{work.sheet}" if work else "its sheet's folder"

    def read(self, sheet: str) -> list[File]:
        """Return a sheet's files, each once for every way in which it came.

        Raises:
            ValueError: An `.about` file is damaged, or from a later release.
        """
        folder = self.root / f"sheet-{sheet}"
        if not folder.is_dir():
            return []
        found = {folder.joinpath(*each.parts): each for each in collect(folder, parsed=self.parsed)}
        files = []
        beside: dict[Path, list[File]] = defaultdict(list)
        left_behind: dict[str, list[File]] = defaultdict(list)
        for path, origin in self.origins(sheet).items():
            # macOS may store names in another form than the one that `collect` returns.
            name = unicodedata.normalize("NFC", str(path.relative_to(folder)))
            subject = (folder / name).with_suffix("").with_suffix("")
            if origin.reason or origin.old_grade:
                files.append(replace(origin, stored=self._name(path)))
            elif subject in found:
                beside[subject].append(origin)
            else:
                left_behind[subject.name].append(origin)
        for path, file in found.items():
            origins = beside[path] or left_behind[path.name] or [file]
            files += self._with_origins(path, file, origins)
        return files

    def _with_origins(self, path: Path, file: File, origins: list[File]) -> Iterator[File]:
        encodings = [(each.arrival, each.encoding) for each in origins if each.encoding]
        if encodings:
            file = read_file(path, file.parts, max(encodings)[1])
        for origin in origins:
            fields = {name: getattr(origin, name) for name in _ORIGIN}
            yield replace(file, stored=self._name(path), **fields)

    def _name(self, path: Path) -> str:
        return path.relative_to(self._home).as_posix()

    def add(
        self,
        sheet: str,
        stored: Sequence[File],
        new: Sequence[tuple[File, Student | None]],
        copies: Path,
    ) -> None:
        """Store files, each for a student or for nobody.

        Args:
            sheet: The name of the sheet.
            stored: The files that it has already.
            new: The files from `without_known`.
            copies: The folder with their contents, each named by its checksum.
        """
        folder, now = self.root / f"sheet-{sheet}", datetime.now(UTC).isoformat(" ")
        privacy.make_private_folder(folder)
        by_content = {}
        for file in stored:
            if not file.stored.endswith(".about") and (path := self._home / file.stored).is_file():
                by_content[path.parent, _content(file)] = path
        for file, student in new:
            about = {name: getattr(file, name) for name in _ORIGIN} | {"filed_for": sheet}
            path = self._home / file.stored
            if not file.stored:
                place = folder / (folder_name(student) if student else UNASSIGNED)
                copy = copies / (file.digest or file.copy)
                path = place / _stored_name(file, is_read=copy.is_file())
                about["filed_under"] = place.name.partition(" ")[0]
                if copy.is_file():
                    path = by_content.setdefault((place, _content(file)), path)
                    _write_once(path, copy.read_bytes())
                else:
                    about |= {name: getattr(file, name) for name in _UNREAD}
            checksum = hashlib.sha256(json.dumps(about).encode()).hexdigest()[:6]
            about = {"format": FORMAT_VERSION, **about, "arrival": file.arrival or now}
            data = json.dumps(about, ensure_ascii=False, indent=1).encode("utf-8", "replace")
            _write_once(path.with_name(f"{path.name}.{checksum}.about"), data + b"\n")


def without_known(given: Sequence[File], stored: Sequence[File]) -> list[File]:
    """Return the files that say something new. One that was moved stays where it is."""
    twins = defaultdict(list)
    for file in stored:
        twins[_identity(file)].append(file)
    new = []
    for file in given:
        known = twins[_identity(file)]
        # A zip file that is given again says nothing new, whichever worksheet comes with it.
        facts = [(each.packed or each.uploaded, each.encoding) for each in known]
        fact = file.packed or file.uploaded, file.encoding
        if not known:
            new.append(file)
        elif file.work and any(fact) and fact not in facts:
            news = {name: getattr(file, name) for name in ("uploaded", "packed", "encoding")}
            new.append(replace(known[0], arrival="", **news))
    return new


def _identity(file: File) -> object:
    return file.origin, uploader_in([file.source]), file.work is None, file.copy


def _content(file: File) -> object:
    return file.digest or (file.copy, file.reason)


def _stored_name(file: File, *, is_read: bool) -> str:
    name = PurePosixPath(file.parts[-1].strip())
    suffix = name.suffix.lower()  # it decides whether the copy is read
    if is_read and not file.copy and suffix not in EXTENSIONS:
        suffix = ".ipynb"
    elif not re.fullmatch(r"\.[a-z0-9]{1,10}", suffix):
        suffix = ".file"
    return f"{safe_name(name.stem) or 'file'}-{file.copy[:6] or file.version}{suffix}"


def _write_once(path: Path, data: bytes) -> None:
    if not path.exists():
        privacy.replace_file(path, data)


def _read_about(path: Path, sheet: str) -> File:
    try:
        about: dict[str, Any] = json.loads(path.read_bytes())
        if about.pop("format") <= FORMAT_VERSION:
            about |= {"parts": tuple(about["parts"]), "shared": tuple(about["shared"])}
            if old := about.get("old_grade"):
                about["work"] = Submission(path, (), sheet, old["edition"], old["student"], "")
            return File(**about)
    except ValueError, LookupError, TypeError, AttributeError:
        raise ValueError(f"{path} is damaged: delete it, or restore it from a backup") from None
    raise ValueError(f"{path} is from a later release: upgrade redislab")
