"""The folder `hand-ins`, which is all that the grader remembers. It has no index.

    hand-ins/sheet-3/4711 Ada Lund/work-a1b2c3.ipynb               a file, with its checksum
    hand-ins/sheet-3/4711 Ada Lund/work-a1b2c3.ipynb.9f8e7d.about  how it came, as JSON
    hand-ins/sheet-3/unassigned/...
    hand-ins/sheet-3/dropped/...                                   what doesn't count
    hand-ins/settings/...                                          see `course/settings.py`

A name depends only on the file, so two copies of the folder merge without a loss. A file has an
`.about` for each way in which it came, and one that couldn't be copied has nothing else. An
`.about` need not move with its file.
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
from redislab.sheets.course import privacy, settings
from redislab.sheets.roster.classlist import Student
from redislab.sheets.submissions.archives import File, Parsed, collect, read_file
from redislab.sheets.submissions.file_names import DROPPED, UNASSIGNED, folder_name, safe_name
from redislab.sheets.submissions.matching import with_known_sheet
from redislab.sheets.submissions.submission import EXTENSIONS, Submission
from redislab.sheets.submissions.uploaders import uploader_in

FORMAT_VERSION = 1
"""The format version of an `.about` file."""
_ORIGIN = ("parts", "source", "shared", "encoding", "uploaded", "packed", "filed_under", "copy")
_UNREAD = ("digest", "reason", "lost", "old_grade")


class HandIns:
    """The hand-ins of the course whose key is in the folder `home`.

    Attributes:
        root: The folder `hand-ins`, which a copy may have given another `name`.
        cache: The folder for cached marks.
        parsed: The notebooks that this run has parsed.
    """

    def __init__(self, home: Path, name: str = settings.HAND_INS) -> None:
        self.home = home
        self.root = home / name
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
        sheets, filed = {*SHEETS}, [self.root / settings.FOLDER]
        for sheet, folder in self.folders().items():
            filed += folder.glob(DROPPED, case_sensitive=False)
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

        A file that has come again since it was dropped has the path of the dropped one.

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
            origins, others = beside[path], left_behind[path.name]
            if origins and not is_dropped(replace(file, stored=self._name(path))):
                # Another student's deleted file may have had the same name.
                others = [x for x in others if x.filed_under in {y.filed_under for y in origins}]
            files += self._with_origins(path, file, [*origins, *others] or [file])
        return _with_dropped_twins(files)

    def _with_origins(self, path: Path, file: File, origins: list[File]) -> Iterator[File]:
        encodings = [(each.arrival, each.encoding) for each in origins if each.encoding]
        if encodings:
            file = read_file(path, file.parts, max(encodings)[1])
        for origin in origins:
            fields = {name: getattr(origin, name) for name in (*_ORIGIN, "arrival")}
            yield replace(file, stored=self._name(path), **fields)

    def _name(self, path: Path) -> str:
        return f"{settings.HAND_INS}/{path.relative_to(self.root).as_posix()}"

    def path_of(self, file: File) -> Path:
        """Return the path that a stored file has, or that another course's file would have here."""
        return self.root / file.stored.partition("/")[2]

    def make_folders(self, sheet: str) -> None:
        """Create a sheet's folder and its `dropped`, without which `mv` would rename a file."""
        privacy.make_private_folder(folder := self.root / f"sheet-{sheet}")
        if not any(folder.glob(DROPPED, case_sensitive=False)):
            (folder / DROPPED).mkdir(mode=0o700)

    def copy_origins(self, sheet: str, other: HandIns) -> None:
        """Copy the `.about` files of another course that this one has nowhere."""
        names = {path.name for path in self.origins(sheet)}
        for path in other.origins(sheet):
            if path.name not in names:
                _write_once(self.root / path.relative_to(other.root), path.read_bytes())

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
        self.make_folders(sheet)
        by_content, dropped = {}, [*filter(is_dropped, stored)]
        for file in stored:
            if not file.stored.endswith(".about") and (path := self.path_of(file)).is_file():
                by_content[path.parent, _content(file)] = path
        for file, student in new:
            about = {name: getattr(file, name) for name in _ORIGIN} | {"filed_for": sheet}
            path = self.path_of(file)
            if not file.stored:
                place = folder / (folder_name(student) if student else UNASSIGNED)
                copy = copies / (file.digest or file.copy)
                path = place / _stored_name(file, is_read=copy.is_file())
                about["filed_under"] = place.name.partition(" ")[0]
                if copy.is_file():
                    filed = replace(file, stored=self._name(path), filed_under=about["filed_under"])
                    twins = (self.path_of(x) for x in dropped if is_same_hand_in(x, filed))
                    path = next(twins, by_content.setdefault((place, _content(file)), path))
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
        elif (file.digest or file.copy) and any(fact) and fact not in facts:
            news = {name: getattr(file, name) for name in ("uploaded", "packed", "encoding")}
            new.append(replace(known[0], arrival="", **news))
    return new


def place_of(file: File) -> str:
    """Return the first word of a stored file's folder, which says whom the file counts for."""
    return file.folder.partition(" ")[0].casefold()


def is_dropped(file: File) -> bool:
    """Return whether a stored file doesn't count."""
    return file.folder.casefold() == DROPPED


def is_same_hand_in(one: File, other: File) -> bool:
    """Return whether two stored files are the same work from the same sender, wherever they are.

    A classmate's copy is another hand-in. A file that the instructor has edited keeps its name.
    """
    if one.filed_under is None or other.filed_under is None:
        return False
    is_same_way = (one.parts, one.source) == (other.parts, other.source)
    is_same_sender = is_same_way or one.filed_under == other.filed_under
    return is_same_sender and (_content(one) == _content(other) or _is_namesake(one, other))


def unclear_drops(files: Sequence[File]) -> dict[str, str]:
    """Return a dropped file that is the same as each other file, but has no known sender."""
    unknown = {x.digest: x.stored for x in files if is_dropped(x) and x.filed_under is None}
    return {x.stored: unknown[x.digest] for x in files if x.digest and x.digest in unknown}


def _with_dropped_twins(files: list[File]) -> list[File]:
    for dropped in [*filter(is_dropped, files)]:
        twins = [x for x in files if not is_dropped(x) and is_same_hand_in(x, dropped)]
        if dropped.filed_under is None:  # its `.about` is beside the file that has come again
            twins = [x for x in files if x.filed_under is not None and _is_namesake(x, dropped)]
            if len({x.filed_under for x in twins}) != 1:
                continue
            files = [x for x in files if x is not dropped]
        paths = {x.stored for x in twins}
        files = [replace(x, stored=dropped.stored) if x.stored in paths else x for x in files]
    return files


def _is_namesake(one: File, other: File) -> bool:
    return one.stored.rpartition("/")[2] == other.stored.rpartition("/")[2]


def _identity(file: File) -> object:
    return file.origin, uploader_in([file.source]), file.work is None, file.copy


def _content(file: File) -> object:
    # Only its name tells one file that wasn't copied from another.
    return file.digest or file.copy or (file.reason, file.parts[-1])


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
