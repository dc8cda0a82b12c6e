"""The AOF manifest: an immutable list of the files that make up the append-only file.

Since Redis 7.0 the AOF is a directory (`src/aof.c`) with at most one *base*, a snapshot from the
last rewrite, and *increments* with the commands since then. The manifest has one line per file:

    file appendonly.aof.2.base.rdb seq 2 type b
    file appendonly.aof.1.incr.aof seq 1 type h
    file appendonly.aof.2.incr.aof seq 2 type i

A file of type h is *history*: made obsolete by a rewrite, but not yet deleted. Each change to the
set of files creates a new `Manifest`.
"""

from dataclasses import dataclass, replace
from typing import Literal

from redislab.wire.clitext import quote
from redislab.wire.cnumbers import strtoll
from redislab.wire.requests import split_words

# An AOF file's type letter in the manifest: base, history (obsolete) or incremental.
FileType = Literal["b", "h", "i"]
BASE: FileType = "b"
HISTORY: FileType = "h"
INCREMENT: FileType = "i"
_FILE_TYPE_BY_LETTER: dict[str, FileType] = {"b": BASE, "h": HISTORY, "i": INCREMENT}

# The maximum length of a manifest line, in bytes.
_LINE_MAX = 1024
_INVALID_FORMAT = "Invalid AOF manifest file format"
# File names that contain any of these bytes are quoted.
_BYTES_NEEDING_QUOTES = frozenset(b"\"'\\ \n\r\t\a\b\v\f")


class ManifestError(Exception):
    """An invalid manifest, with Redis's error message.

    Attributes:
        number: The number of the invalid line.
        line: The text of that line, or None if Redis does not show it.
    """

    def __init__(self, reason: str, number: int, line: str | None = None) -> None:
        super().__init__(reason)
        self.number = number
        self.line = line


@dataclass(frozen=True, slots=True)
class AofFile:
    """A manifest entry: one base, incremental or history file."""

    name: str
    sequence: int
    kind: FileType

    def line(self) -> str:
        """Format the entry as a manifest line."""
        raw = self.name.encode("utf-8", "surrogateescape")
        plain = all(0x20 < byte < 0x7F and byte not in _BYTES_NEEDING_QUOTES for byte in raw)
        return f"file {self.name if plain else quote(raw)} seq {self.sequence} type {self.kind}\n"


@dataclass(frozen=True, slots=True)
class Manifest:
    """The files that make up an AOF.

    Attributes:
        base: The base snapshot, if there is one.
        history: The obsolete files awaiting deletion, newest first.
        increments: The incremental files in order; new commands go to the last one.
        base_sequence, increment_sequence: The highest sequence numbers assigned so far.
    """

    base: AofFile | None = None
    history: tuple[AofFile, ...] = ()
    increments: tuple[AofFile, ...] = ()
    base_sequence: int = 0
    increment_sequence: int = 0

    @property
    def data_files(self) -> tuple[AofFile, ...]:
        """The base and incremental files, in load order."""
        return (*(() if self.base is None else (self.base,)), *self.increments)

    def text(self) -> str:
        """Serialize the manifest."""
        base = () if self.base is None else (self.base,)
        return "".join(file.line() for file in (*base, *self.history, *self.increments))

    # -- steps -----------------------------------------------------------------------------------

    def with_base(self, filename: str, suffix: str) -> Manifest:
        """Return a copy with a new base; the current base becomes history.

        Args:
            filename: The value of `appendfilename`.
            suffix: `rdb` or `aof`, depending on the format of the new base.
        """
        number = self.base_sequence + 1
        base = AofFile(f"{filename}.{number}.base.{suffix}", number, BASE)
        return replace(self, base=base, base_sequence=number, history=self._history(self.base))

    def with_legacy_base(self, filename: str) -> Manifest:
        """Return a copy whose base is a single-file AOF from before Redis 7.0."""
        return replace(self, base=AofFile(filename, 1, BASE), base_sequence=1)

    def with_increment(self, filename: str) -> Manifest:
        """Return a copy with a new incremental file appended."""
        number = self.increment_sequence + 1
        file = AofFile(f"{filename}.{number}.incr.aof", number, INCREMENT)
        return replace(self, increments=(*self.increments, file), increment_sequence=number)

    def rewritten(self, *, keep_last: bool) -> Manifest:
        """Return a copy with the increments moved to history, except the last if `keep_last`."""
        kept = self.increments[-1:] if keep_last else ()
        obsolete = self.increments[: len(self.increments) - len(kept)]
        return replace(self, increments=kept, history=self._history(*reversed(obsolete)))

    def without_history(self) -> Manifest:
        """Return a copy without the history files."""
        return replace(self, history=())

    def _history(self, *files: AofFile | None) -> tuple[AofFile, ...]:
        """Return the history entries with `files` prepended and marked as history."""
        history = self.history
        for file in files:
            if file is not None:
                history = (replace(file, kind=HISTORY), *history)
        return history


def parse(data: bytes) -> Manifest:
    """Parse a manifest.

    Raises:
        ManifestError: Redis would reject the manifest.
    """
    manifest = Manifest()
    rest, number = data, 0
    while rest:
        number += 1
        chunk = rest[:_LINE_MAX]
        chunk = chunk[: chunk.find(b"\n") + 1 or len(chunk)]
        rest = rest[len(chunk) :]
        if chunk.startswith(b"#"):
            continue
        line, newline, _ = chunk.partition(b"\0")[0].partition(b"\n")
        if not newline:
            raise ManifestError("The AOF manifest file contains too long line", number)
        line = line.strip(b" \t\r\n")
        manifest = _with_line(manifest, line, number)
    if not number:
        raise ManifestError("Found an empty AOF manifest", 0)
    return manifest


def _with_line(manifest: Manifest, line: bytes, number: int) -> Manifest:
    """Parse one line and return the manifest with its file added."""

    def manifest_error(reason: str) -> ManifestError:
        return ManifestError(reason, number, line.decode("utf-8", "surrogateescape"))

    words = split_words(line) if line else None
    if words is None or len(words) < 6 or len(words) % 2:
        raise manifest_error(_INVALID_FORMAT)
    name, sequence, kind = "", 0, ""
    for key, value in zip(words[::2], words[1::2], strict=True):
        match key.lower():
            case b"file":
                name = value.decode("utf-8", "surrogateescape")
                if "/" in name or "\\" in name:
                    raise manifest_error("File can't be a path, just a filename")
            case b"seq":
                sequence = strtoll(value)
            case b"type":
                kind = value[:1].decode("latin-1")
            case _:
                pass  # later versions may add fields
    if not name or not sequence or not kind:
        raise manifest_error(_INVALID_FORMAT)
    if kind not in _FILE_TYPE_BY_LETTER:
        raise manifest_error("Unknown AOF file type")
    file = AofFile(name, sequence, _FILE_TYPE_BY_LETTER[kind])
    if file.kind == BASE:
        if manifest.base is not None:
            raise manifest_error("Found duplicate base file information")
        return replace(manifest, base=file, base_sequence=sequence)
    if file.kind == HISTORY:
        return replace(manifest, history=(*manifest.history, file))
    last = manifest.increments[-1].sequence if manifest.increments else 0
    if sequence <= last:
        raise manifest_error("Found a non-monotonic sequence number")
    increments = (*manifest.increments, file)
    return replace(manifest, increments=increments, increment_sequence=sequence)
