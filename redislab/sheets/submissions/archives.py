"""Read the submitted exercise sheets from a folder, a zip file, or any mix of the two.

A member of a zip file is extracted under a generated name, so its own name cannot point outside the
temporary folder.
"""

import hashlib
import os
import re
import shutil
import struct
import tempfile
import unicodedata
import zipfile
import zlib
from collections import Counter
from collections.abc import Callable, Collection, Iterator
from contextlib import suppress
from dataclasses import dataclass, field, replace
from fnmatch import fnmatchcase
from functools import partial
from pathlib import Path, PurePosixPath
from typing import IO, Any

from redislab.sheets.submissions.submission import (
    BYTES_MAX,
    EXTENSIONS,
    Submission,
    UnreadableError,
    read,
)
from redislab.sheets.submissions.uploaders import uploader_in
from redislab.textfiles import EncodingError, decode

PathParts = tuple[str, ...]
type Parsed = dict[str, File]
"""The sheets that have been read, by their digest."""

DEPTH_MAX = 4
"""The maximum nesting depth of zip files, including the platform's download."""

VERSION_DIGITS = 6


@dataclass(frozen=True)
class Quota:
    """Limits on the number of files in a zip file and on the megabytes extracted from it."""

    files: int
    megabytes: int


DOWNLOAD_MAX = Quota(20_000, 2_000)
"""The quota for the download of a whole class."""

UPLOAD_MAX = Quota(1_000, 200)
"""The quota for one student's zip file, including the zip files inside it."""

_ATTEMPTS_FILE = re.compile(rb"_\d{4}(?:-\d\d){5}_")
_UNSUPPORTED_ARCHIVES = (".rar", ".7z", ".tar", ".gz", ".tgz", ".bz2", ".xz")
# What operating systems, tools and `redislab sheets` leave in a folder, and nobody hands in.
_LITTER = (
    *("__macosx", ".ds_store", "._*", ".localized", ".spotlight-v100", ".fseventsd", ".trash*"),
    *("thumbs.db", "desktop.ini", ".directory", "__pycache__", ".ipynb_checkpoints", ".git"),
    *(".gitignore", ".redislab-*", "*.about", ".cache", ".lock", "converted.txt"),
)
# A zip file does not record the code page of its names. The first is the format's own default.
_CODE_PAGES = (
    *("cp437", "cp850", "cp852", "cp857", "cp866", "cp1252", "cp1251"),
    *("gb18030", "big5", "cp932", "cp949"),
)
_CORRUPT_ZIP_ERRORS = (
    *(zipfile.BadZipFile, zlib.error, struct.error),
    *(EOFError, NotImplementedError, OSError, OverflowError, ValueError),
)


@dataclass(frozen=True)
class File:
    """A submitted file.

    Attributes:
        parts: The path inside the download, where a zip file counts as a folder.
        work: The sheet that the file contains, or None.
        reason: Why the file has no sheet.
        lost: Whether the file may contain a sheet that could not be read.
        lists_files: Whether it names an attempt's files, as a receipt of Blackboard does.
        solutions: Whether the file is the instructor's edition of a sheet.
        digest: The checksum of its content, or "" if it wasn't read.
        copy: That checksum, if it was only copied, as a PDF is.
        source: The name of the folder or zip file that `parts` start in.
        shared: A field of the `.about` files that nothing depends on.
        encoding: The `--encoding` that it needed.
        uploaded: The latest of Moodle's uploads that it can be, which may not be its own time.
        packed: The time in the zip file that it was downloaded in, on the platform's clock.
        stored: Its path from `hand-ins` on, or "" if it isn't there yet.
        filed_under: The first word of the folder that `grade` put it in, or None if it didn't.
        filed_for: The sheet whose folder `grade` put it in.
        arrival: When its `.about` was written, so that the last `--encoding` counts.
        old_grade: The marks that stand for a notebook which only version 2.0 has seen.
    """

    parts: PathParts
    work: Submission | None = None
    reason: str = ""
    lost: bool = False
    lists_files: bool = False
    solutions: bool = False
    digest: str = ""
    copy: str = ""
    source: str = ""
    shared: PathParts = ()
    encoding: str | None = None
    uploaded: str = ""
    packed: str = ""
    stored: str = ""
    filed_under: str | None = None
    filed_for: str = ""
    arrival: str = ""
    old_grade: dict[str, Any] | None = None

    @property
    def name(self) -> str:
        """The path as it is reported."""
        return self.stored or self.path

    @property
    def path(self) -> str:
        """The path inside the download."""
        return "/".join(self.parts)

    @property
    def origin(self) -> str:
        """That path with the version."""
        return f"{self.path} #{self.version}"

    @property
    def key(self) -> object:
        """What tells it from all others, even if the same stored file came in several ways."""
        return self.stored, self.source, self.origin

    @property
    def folder(self) -> str:
        """The student's folder that it is in, or "unassigned", or ""."""
        parts = self.stored.split("/")
        return parts[2] if len(parts) > 3 else ""

    @property
    def is_placed(self) -> bool:
        """Whether the instructor has put it into its folder."""
        return bool(self.folder) and self.filed_under != self.folder.partition(" ")[0]

    @property
    def version(self) -> str:
        """What tells the file from others with its path, however many more come."""
        return (self.digest or hashlib.sha256(self.reason.encode()).hexdigest())[:VERSION_DIGITS]


def is_litter(name: str) -> bool:
    """Return whether a program left a file of this name, so that it is nobody's work."""
    return any(fnmatchcase(name.lower(), pattern) for pattern in _LITTER)


def collect(
    source: Path,
    names_student: Callable[[PathParts], bool] = lambda _: False,
    ignore: Collection[Path] = (),
    encoding: str | None = None,
    copies: Path | None = None,
    parsed: Parsed | None = None,
) -> list[File]:
    """Return every file in `source` but the litter, sorted by name.

    Args:
        source: A folder, a zip file or a single notebook.
        names_student: Returns whether a path names a student. Used to pick the code page of
            non-UTF-8 names.
        ignore: The instructor's own files and folders, which are not submissions.
        encoding: The encoding of the files and names that aren't UTF-8; None guesses it.
        copies: A folder that gets a copy of each file within the limits, named by its checksum.
        parsed: Spares a sheet a second parse, and gets the new ones.

    Raises:
        ValueError: `source` is a zip file that cannot be read.
    """
    with tempfile.TemporaryDirectory(prefix="redislab-unzip-") as scratch:
        ignored = {each.resolve() for each in ignore}
        reader = _Reader(Path(scratch), names_student, ignored, encoding, copies, parsed)
        around = source.resolve().name
        if source.is_dir():
            found = list(reader.read_folder(source, ()))
        elif _is_zip(source, source.name):
            found = reader.read_archive(source, (), 1, None)
            if not found[0].parts:
                raise ValueError(f"cannot grade {source}: {found[0].reason}")
        else:
            found = reader.read_file(source, reader.decode_path(os.fsencode(source.name)), 0, None)
            if found[0].work is None and (other := _skip_if_wrong_type(found[0].parts)):
                found = [replace(other, copy=found[0].digest)]
            around = source.resolve().parent.name
    found = sorted((x for x in found if not is_litter(x.parts[-1])), key=lambda x: x.origin)
    return [replace(each, source=around) for each in found]


def read_file(
    path: Path, parts: PathParts, encoding: str | None, parsed: Parsed | None = None
) -> File:
    """Read a file that isn't a zip file. The arguments are as for `collect`."""
    digest, data = "", b""
    try:
        with path.open("rb") as opened:
            data = opened.read(BYTES_MAX)
        digest = hashlib.sha256(data).hexdigest()
        if parsed and digest in parsed:
            return replace(parsed[digest], parts=parts)
        work = replace(read(path, encoding), path=Path(*parts))
    except UnreadableError as error:
        reason = str(error)
    except OSError as error:
        reason = f"it cannot be read: {error.strerror}"
    except Exception as error:  # one malformed file must not stop the whole class
        reason = f"it is a damaged notebook ({type(error).__name__})"
    else:
        file = File(parts, work, solutions=b'"edition_for"' in data, digest=digest)
        if work.encoding_note:
            return replace(file, encoding=encoding)
        return file if parsed is None else parsed.setdefault(digest, file)
    lost, lists_files = ".ipynb" in parts[-1].lower(), bool(_ATTEMPTS_FILE.search(data))
    return File(parts, reason=reason, lost=lost, lists_files=lists_files, digest=digest)


class _OverQuotaError(Exception):
    """A zip file exceeds its quota; the message names the limit."""


class _Budget:
    """Tracks the usage of a quota."""

    def __init__(self, quota: Quota) -> None:
        self._quota = quota
        self._used: Counter[str] = Counter()

    def spend(self, files: int, size: int) -> None:
        """Count extracted files and bytes; raise `_OverQuotaError` beyond the quota."""
        self._used.update(files=files, size=size)
        if self._used["files"] > self._quota.files:
            raise _OverQuotaError(f"the zip file holds more than {self._quota.files:,} files")
        if self._used["size"] > self._quota.megabytes * 1_000_000:
            raise _OverQuotaError(f"the zip file unpacks to more than {self._quota.megabytes:,} MB")

    def allows_copy(self, size: int) -> bool:
        """Count a file that is only copied, if it fits. It takes no room from the notebooks."""
        if size > BYTES_MAX or self._used["copies"] + size > self._quota.megabytes * 1_000_000:
            return False
        self._used.update(copies=size)
        return True


@dataclass
class _Reader:
    """Walks folders and nested zip files, and yields the submitted files in them."""

    scratch: Path
    names_student: Callable[[PathParts], bool]
    ignore: set[Path]
    encoding: str | None
    copies: Path | None
    parsed: Parsed | None
    room: _Budget = field(default_factory=partial(_Budget, DOWNLOAD_MAX))

    def read_folder(self, path: Path, parts: PathParts) -> Iterator[File]:
        try:
            children = list(path.iterdir())
        except OSError as error:
            if not parts:
                raise
            yield File(parts, reason=f"the folder cannot be read: {error.strerror}", lost=True)
            return
        for child in children:
            inner = (*parts, *self.decode_path(os.fsencode(child.name)))
            if Path(os.path.realpath(child)) in self.ignore:
                continue
            if skipped := _skip_if_hidden(parts, inner[len(parts) :]):
                yield skipped
            elif child.is_dir() and not child.is_symlink():
                yield from self.read_folder(child, inner)
            elif not child.is_file():
                yield File(inner, reason="it is a link or a special file", lost=True)
            elif skipped := _skip_if_wrong_type(inner):
                if not child.is_symlink():
                    skipped = self._copied(skipped, partial(child.open, "rb"), child.stat().st_size)
                yield skipped
            else:
                yield from self.read_file(child, inner, 0, None)

    def _copied(self, file: File, opener: Callable[[], IO[Any]], size: int) -> File:
        """Copy a file that isn't a notebook, unless it is too large or damaged."""
        if self.copies is None or not self.room.allows_copy(size):
            return file
        try:
            with opener() as opened:
                data = opened.read(size)
        except _CORRUPT_ZIP_ERRORS:
            return file
        checksum = hashlib.sha256(data).hexdigest()
        (self.copies / checksum).write_bytes(data)
        return replace(file, copy=checksum)

    def read_file(
        self, path: Path, parts: PathParts, depth: int, budget: _Budget | None
    ) -> list[File]:
        """Read a notebook or a zip file that lies inside `depth` zip files."""
        if _is_zip(path, parts[-1]):
            return self.read_archive(path, parts, depth + 1, budget)
        file = read_file(path, parts, self.encoding, self.parsed)
        if self.copies and file.digest and path.stat().st_size <= BYTES_MAX:
            shutil.copyfile(path, self.copies / file.digest)
        return [file]

    def read_archive(
        self, path: Path, parts: PathParts, depth: int, budget: _Budget | None
    ) -> list[File]:
        """Read a zip file. `budget` is that of the student's zip file around it, if any."""
        if depth > DEPTH_MAX:
            reason = f"zip files are nested more than {DEPTH_MAX} deep"
            return [File(parts, reason=reason, lost=True)]
        # Each upload has its own budget, so that a huge one costs nobody else their grade.
        is_download = depth == 1 and uploader_in(parts) is None
        own = budget or _Budget(DOWNLOAD_MAX if is_download else UPLOAD_MAX)
        try:
            with zipfile.ZipFile(path) as archive:
                found = self._read_members(archive, parts, depth, own, None if is_download else own)
                if is_download and found:
                    packed = _time_of(archive)
                    found = [replace(x, packed=packed) for x in found]
        except _OverQuotaError as error:
            if budget is not None:
                raise
            return [File(parts, reason=str(error), lost=True)]
        except _CORRUPT_ZIP_ERRORS:
            return [File(parts, reason="the zip file is damaged or incomplete", lost=True)]
        return found or [File(parts, reason="the zip file is empty", lost=True)]

    def _read_members(
        self,
        archive: zipfile.ZipFile,
        parts: PathParts,
        depth: int,
        budget: _Budget,
        inner_budget: _Budget | None,
    ) -> list[File]:
        found, to_extract = [], []
        for member in archive.infolist():
            if member.filename.endswith(("/", "\\")):
                continue
            names = self.decode_path(_raw_name(member))
            inner = (*parts, *names)
            if hidden := _skip_if_hidden(parts, names):
                found.append(hidden)
                continue
            other, refused = _skip_if_wrong_type(inner), _skip_if_not_extractable(member, inner)
            size = member.file_size  # zipfile never returns more
            if other and not refused and budget.allows_copy(size):
                other = self._copied(other, partial(archive.open, member), size)
            if skipped := other or refused:
                budget.spend(1, 0)
                found.append(skipped)
            else:
                budget.spend(1, size)
                to_extract.append((member, inner))
        for member, inner in to_extract:
            target = self.scratch / f"{depth}{_suffix(inner[-1])}"
            with target.open("wb") as out:
                try:
                    with archive.open(member) as data:
                        shutil.copyfileobj(data, out)
                except _CORRUPT_ZIP_ERRORS:
                    found.append(File(inner, reason="its data in the zip is damaged", lost=True))
                    continue
            found += self.read_file(target, inner, depth, inner_budget)
        return found

    def decode_path(self, raw: bytes) -> PathParts:
        """Decode and split a path. It is too short for a good guess, so a student's name wins."""
        pages: tuple[str, ...] = _CODE_PAGES
        with suppress(EncodingError):
            text = decode(raw, self.encoding, errors="replace", among=pages)
            if text.is_certain:
                return _split(text.content)
            pages = (text.encoding, *pages)
        readings = [_split(raw.decode(each, "replace")) for each in pages]
        return next(filter(self.names_student, readings), readings[0])


def _split(name: str) -> PathParts:
    """Split a path into normalized parts that are safe to print."""
    text = unicodedata.normalize("NFC", name).replace("\\", "/")
    text = "".join("?" if unicodedata.category(each) == "Cc" else each for each in text)
    return tuple(part for part in text.split("/") if part not in {"", ".", ".."}) or ("?",)


def _time_of(archive: zipfile.ZipFile) -> str:
    """Return the time of the newest file. A folder's is when it was unpacked, and 1980 is none."""
    last = max((each.date_time for each in archive.infolist() if not each.is_dir()), default=None)
    return "-".join(f"{each:02}" for each in last) if last and last[0] > 1980 else ""


def _raw_name(member: zipfile.ZipInfo) -> bytes:
    """Return the bytes of a member's name, in UTF-8 if the zip file has that form."""
    if member.flag_bits & 0x800:
        return member.orig_filename.encode("utf-8")
    if member.filename != zipfile.ZipInfo(member.orig_filename).filename:
        return member.filename.encode("utf-8")  # zipfile has found Info-ZIP's Unicode path
    return member.orig_filename.encode("cp437")


def _suffix(name: str) -> str:
    return PurePosixPath(name.strip()).suffix.lower()


def _is_zip(path: Path, name: str) -> bool:
    with suppress(OSError), path.open("rb") as file:
        return file.read(4) == b"PK\x03\x04" or _suffix(name) == ".zip"
    return False


def _skip_if_hidden(parts: PathParts, names: PathParts) -> File | None:
    """Report a hidden file. A hidden folder is reported once, with everything in it."""
    for at, name in enumerate(names):
        if name.startswith(".") or is_litter(name):
            return File((*parts, *names[: at + 1]), reason="it is a hidden or system file")
    return None


def _skip_if_wrong_type(parts: PathParts) -> File | None:
    suffix = _suffix(parts[-1])
    if suffix in _UNSUPPORTED_ARCHIVES:
        return File(parts, reason="only zip archives are read: unpack this one by hand", lost=True)
    if suffix not in {*EXTENSIONS, ".zip"}:
        return File(parts, reason="it is not a notebook or a zip file")
    return None


def _skip_if_not_extractable(member: zipfile.ZipInfo, parts: PathParts) -> File | None:
    size_limit = UPLOAD_MAX.megabytes * 1_000_000 if _suffix(parts[-1]) == ".zip" else BYTES_MAX
    if member.flag_bits & 1:
        reason = "it is encrypted with a password"
    # With the other methods, zipfile does not bound the memory that one chunk expands to.
    elif member.compress_type not in {zipfile.ZIP_STORED, zipfile.ZIP_DEFLATED}:
        reason = "it is compressed with an unusual method: unpack the zip file by hand"
    elif member.file_size > size_limit:
        reason = f"it is larger than {size_limit // 1_000_000} MB"
    else:
        return None
    return File(parts, reason=reason, lost=True)
