"""Unpack and decode a trace file as a stream, judging by its content and not by its name."""

import io
import re
from collections import Counter
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from functools import partial
from importlib import import_module
from typing import IO, Any

from redislab.i18n import tr, tr_noop
from redislab.textfiles import WIDE_ENCODINGS, EncodingError, Text, decode

REQUESTS_MAX = 50_000_000
LINE_LENGTH_MAX = 2**24
"""The longest line, in characters. A line of MONITOR output can include a large value."""
UNPACKED_BYTES_MAX = 2**32
"""The most data that is read from one file, after decompression."""
# A sign of binary data. White space, Ctrl-Z and Escape are left out, because text has them too.
_CONTROL_CHARACTER = re.compile(r"[\0-\x08\x0e-\x19\x1c-\x1f]")
CONTROL_SEPARATOR = re.compile(rf"{_CONTROL_CHARACTER.pattern}|[\v\f\u2028\u2029]")
"""An invisible character that programs put between keys or columns, such as Hive's Ctrl-A."""

_HEAD_BYTES = 2**16
_KEY_BYTES_MAX = 8  # of a binary key
_PACKINGS = {
    rb"\x1f\x8b\x08": "gzip",
    rb"BZh[1-9](1AY&SY|\x17rE8P\x90)": "bz2",
    rb"\xfd7zXZ\0": "xz",
    rb"\x28\xb5\x2f\xfd|[\x50-\x5f]\x2a\x4d\x18": "zstd",
    rb"PK\x03\x04|PK\x05\x06": "zip",
    rb"(?s).{257}ustar(\x0000|  \0)": "tar",
}
_OTHER_FILES = {
    rb"REDIS\d{4}[\xfa-\xff]": tr_noop(
        "the file is an RDB snapshot, which has no requests. Record some with MONITOR"
    ),
    rb"\*\d+\r\n\$\d+\r\n": tr_noop(
        "the file is in the Redis protocol, like an AOF. Record requests with MONITOR"
    ),
    rb"7z\xbc\xaf|Rar!\x1a|\x04\x22\x4d\x18": tr_noop(
        "the file is a 7z, RAR or LZ4 archive. Unpack it first"
    ),
    rb"\xd0\xcf\x11\xe0": tr_noop("the file is an Office document. Save it as CSV"),
    rb"PAR1\x15|SQLite format 3\0": tr_noop(
        "the file is a Parquet or SQLite file. Export the keys as CSV"
    ),
    rb"\x93NUMPY": tr_noop("the file is a NumPy array. Save it with numpy.savetxt, a key per line"),
    rb"%PDF-|\x89PNG|\xff\xd8\xff[\xdb\xe0\xe1]|\{\\rtf": tr_noop(
        "the file is a document or an image, not a trace"
    ),
    rb"(?i)\s*<(!doctype|html|\?xml)": tr_noop("the file is HTML or XML, not a trace"),
    rb"\xd4\xc3\xb2\xa1|\xa1\xb2\xc3\xd4|\n\r\r\n.\0\0\0": tr_noop(
        "the file is a packet capture, not a list of keys"
    ),
}
_CONTROL_SHARE_MAX = 0.01  # in text; a tenth of random bytes are control characters
_SEPARATORS_MAX = 4  # different control characters in text; binary keys soon have them all
_ASCII_SHARE_MIN = 0.7  # in 8-bit text; half of random bytes are ASCII
_LINE_END_SUBSTITUTE = re.compile(rf"{CONTROL_SEPARATOR.pattern}|[\x1a\x1b\x7f\x85]")


class TraceError(ValueError):
    """A trace can't be read. The message names the cause, and the line if there is one.

    Args:
        cause: The cause in English, with a placeholder for each of `values`.
        line: The number of the line.
        values: The values of the placeholders.

    Attributes:
        line: The number of the line, counting from 1; None if the cause isn't in one line.
        reason: The message in the reader's language.
    """

    def __init__(self, cause: str, line: int | None = None, **values: object) -> None:
        message, reason = cause.format_map(values) if values else cause, tr(cause, **values)
        if line is not None:
            message = f"line {line}: {message}"
            reason = tr("line {line}: {cause}", line=line, cause=reason)
        super().__init__(message)
        self.line = line
        self.reason = reason


class Content(io.RawIOBase):
    """A stream whose beginning can be inspected, and whose read errors are `TraceError`s.

    Attributes:
        head: The first bytes.
    """

    def __init__(self, source: IO[bytes], packing: str = "") -> None:
        self._source, self._packing = source, packing
        self._total = 0
        self.head = b""
        while len(self.head) < _HEAD_BYTES and (more := self._read(_HEAD_BYTES)):
            self.head += more
        self._unread = io.BytesIO(self.head)

    def readable(self) -> bool:
        """Return True."""
        return True

    def readinto(self, buffer: Any) -> int:
        """Fill a buffer with the next bytes, and return their number."""
        data = self._unread.read(len(buffer)) or self._read(len(buffer))
        buffer[: len(data)] = data
        return len(data)

    def _read(self, size: int) -> bytes:
        with _reporting_damage(self._packing):
            data = self._source.read(size)
        self._total += len(data)
        if self._total > UNPACKED_BYTES_MAX:
            raise TraceError(
                tr_noop("the trace is larger than the limit of {limit:,} bytes"),
                limit=UNPACKED_BYTES_MAX,
            )
        return data


def unpack(source: IO[bytes], stack: ExitStack) -> Content:
    """Return what is inside a compressed file, a zip file or a tarball. `stack` closes them."""
    content = Content(source)
    packing = _match(_PACKINGS, content.head)
    with _reporting_damage(packing):
        if packing == "zip":  # its index is at the end
            whole = source if source.seekable() else io.BytesIO(content.readall())
            content = Content(_open_zip(whole, stack), packing)
        elif packing not in {"", "tar"}:
            stream = _decompressor(packing).open(io.BufferedReader(content))
            content = Content(stack.enter_context(stream), packing)
    if _match(_PACKINGS, content.head) == "tar":
        with _reporting_damage("tar"):
            content = Content(_open_tar(io.BufferedReader(content), stack), "tar")
    if _match(_PACKINGS, content.head):
        raise TraceError(tr_noop("the file has another archive inside. Unpack it first"))
    return content


def refuse_other_files(head: bytes) -> None:
    """Raise TraceError for a well-known kind of file that would otherwise pass as keys."""
    if cause := _match(_OTHER_FILES, head):
        raise TraceError(cause)


def decode_head(head: bytes, encoding: str | None) -> Text | None:
    """Decode the beginning of a file. Return None if only its bytes can serve as keys."""
    try:
        text = decode(head, encoding, errors="replace", final=False)
    except EncodingError:
        return None
    if encoding and text.encoding == "utf-8":  # the rest of the file may not be ASCII
        return Text(head.decode(encoding, "replace"), encoding, is_certain=head.isascii())
    if not encoding and text.encoding in WIDE_ENCODINGS:
        # Small binary keys look like UTF-32, and digits between NULs like UTF-16.
        content = _without_holes(text.content)
        is_divided = re.search(rf"[\r\n]|{CONTROL_SEPARATOR.pattern}", content)
        visible = _CONTROL_CHARACTER.sub("", content).encode("ascii", "ignore")
        if not (is_divided and 2 * len(visible) > len(content) and _has_only_separators(content)):
            return None
    return text


def is_text(head: bytes, text: Text | None) -> bool:
    """Return whether a file with this beginning, as `decode_head` read it, isn't binary."""
    if text and text.encoding.startswith(("utf-8-sig", "utf-16", "utf-32")):
        return True
    narrow = _without_holes(head.decode("latin-1"))
    if len(_CONTROL_CHARACTER.findall(narrow)) <= max(1, _CONTROL_SHARE_MAX * len(narrow)):
        return True
    is_mostly_ascii = len(narrow.encode("ascii", "ignore")) > _ASCII_SHARE_MIN * len(narrow)
    is_readable = is_mostly_ascii or (text is not None and text.is_certain)
    return is_readable and _has_only_separators(narrow)


def read_lines(content: Content, encoding: str) -> Iterator[str]:
    r"""Yield the lines of a text, with any kind of line end turned into `\n`.

    In a text without line ends, a control character such as NUL takes their place.
    """
    is_wide = encoding.startswith(("utf-16", "utf-32"))
    errors = "replace" if is_wide else "surrogateescape"
    text = io.TextIOWrapper(io.BufferedReader(content, _HEAD_BYTES), encoding, errors)
    end = _line_end_substitute(content.head.decode(encoding, "replace"))
    lines = _split_at(text, end) if end else iter(partial(text.readline, LINE_LENGTH_MAX + 1), "")
    for number, line in enumerate(lines, 1):
        if len(line) > LINE_LENGTH_MAX:
            cause = tr_noop("longer than the limit of {limit:,} characters")
            raise TraceError(cause, number, limit=LINE_LENGTH_MAX)
        if "\0" in line:
            raise TraceError(tr_noop("a NUL byte; the file is damaged or mixes encodings"), number)
        if is_wide and "\ufffd" in line:
            cause = tr_noop("not valid {encoding}; is the file cut off?")
            raise TraceError(cause, number, encoding=encoding.upper())
        # Concatenated files have further BOMs, and DOS ends a file with Ctrl-Z.
        yield line.strip("\ufeff\x1a")


def excerpt(text: str, length: int = 40) -> str:
    """Return the beginning of a text in quotes, safe to print."""
    text = text.strip()
    shown = "".join(char if char.isprintable() else "?" for char in text[:length])
    return f'"{shown}..."' if len(text) > length else f'"{shown}"'


def _has_only_separators(text: str) -> bool:
    """Return whether the control characters look like separators, not like bytes of numbers."""
    runs = re.findall(r"\0+", text)
    is_padded = 2 * sum(len(run) > 1 for run in runs) > len(runs)  # as small numbers are
    return not is_padded and len(set(_CONTROL_CHARACTER.findall(text))) <= _SEPARATORS_MAX


def _line_end_substitute(head: str) -> str:
    """Return the character that ends each request if the text has no line ends, or else ""."""
    head = head.rstrip("\r\n\x1a")
    has_hole = "\0" * _KEY_BYTES_MAX in head  # `read_lines` reports that as damage
    if "\n" in head or "\r" in head or has_hole:
        return ""
    counts = Counter(_LINE_END_SUBSTITUTE.findall(head))
    # NUL and the ASCII record separator are made for this. Otherwise, rows are rarer than columns.
    return min(counts, key=lambda char: (char not in "\0\x1e", counts[char]), default="")


def _split_at(text: IO[str], end: str) -> Iterator[str]:
    """Yield lines that end with this character or in the usual way. Stop at an overlong one."""
    rest = ""
    while len(rest) <= LINE_LENGTH_MAX and (block := text.read(_HEAD_BYTES)):
        *lines, rest = (rest + block.replace(end, "\n")).split("\n")
        yield from (f"{line}\n" for line in lines)
    if rest:
        yield rest


def _without_holes(text: str) -> str:
    """Remove runs of NULs, as a crash leaves them, if what lies between them looks like lines."""
    pieces = [piece for piece in text.split("\0") if piece]
    rest = "".join(pieces)
    has_lines = "\n" in rest or "\r" in rest
    return rest if has_lines and len(rest) > _KEY_BYTES_MAX * len(pieces) else text


def _match(names_by_pattern: dict[bytes, str], head: bytes) -> str:
    return next((name for pattern, name in names_by_pattern.items() if re.match(pattern, head)), "")


@contextmanager
def _reporting_damage(packing: str) -> Iterator[None]:
    try:
        yield
    except TraceError, MemoryError:
        raise
    except Exception as error:  # each decompressor has exception classes of its own
        if not packing:
            raise
        cause = tr_noop("the {packing} data is damaged or cut off ({error})")
        raise TraceError(cause, packing=packing, error=error) from error


def _decompressor(packing: str) -> Any:
    try:
        return import_module(f"compression.{'lzma' if packing == 'xz' else packing}")
    except ImportError:  # each is optional in a build of Python
        cause = tr_noop("this Python can't read {packing} files. Unpack the file first")
        raise TraceError(cause, packing=packing) from None


def _is_data_file(name: str) -> bool:
    """Return whether an archive member is more than a folder or what macOS adds."""
    return not name.endswith("/") and not name.rpartition("/")[2].startswith(".")


def _open_zip(source: IO[bytes], stack: ExitStack) -> IO[bytes]:
    import zipfile

    archive = stack.enter_context(zipfile.ZipFile(source))
    names = [name for name in archive.namelist() if _is_data_file(name)]
    if {"[Content_Types].xml", "content.xml"} & set(names):
        raise TraceError(
            tr_noop("the file is a spreadsheet or another Office document. Save it as CSV")
        )
    if not names:
        raise TraceError(tr_noop("the zip archive must hold one file, but has 0"))
    if len(names) > 1:
        cause = tr_noop("the zip archive must hold one file, but has {count}, {names}")
        raise TraceError(cause, count=len(names), names=", ".join(map(excerpt, names[:3])))
    if archive.getinfo(names[0]).flag_bits & 1:
        raise TraceError(tr_noop("the zip archive is encrypted. Unpack it first"))
    return stack.enter_context(archive.open(names[0]))


def _open_tar(source: IO[bytes], stack: ExitStack) -> IO[bytes]:
    import tarfile

    archive = stack.enter_context(tarfile.open(fileobj=source, mode="r|"))  # noqa: SIM115
    files = (member for member in archive if member.isfile() and _is_data_file(member.name))
    first = next(files, None)
    stream = None if first is None else archive.extractfile(first)
    if stream is None:
        raise TraceError(tr_noop("the tar archive holds no file"))

    def refuse_second_file(error_type: object, *_: object) -> None:
        # A stream shows its next member only after the first has been read.
        with _reporting_damage("tar"):
            if error_type is None and (second := next(files, None)):
                cause = tr_noop("the tar archive must hold one file, but also has {name}")
                raise TraceError(cause, name=excerpt(second.name))

    stack.push(refuse_second_file)
    return stream
