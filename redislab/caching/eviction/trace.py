"""Read a trace of requests from a file or from text, in whichever format it has."""

import codecs
import io
import os
from array import array
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import ExitStack
from dataclasses import dataclass, field
from hashlib import blake2b
from itertools import chain, islice
from typing import IO

from redislab import paths
from redislab.caching.eviction import binary, monitor, streams, tables
from redislab.caching.eviction.columns import Column, Columns
from redislab.caching.eviction.streams import REQUESTS_MAX, Content, TraceError
from redislab.i18n import join_list, join_sentences, tr, tr_noop
from redislab.textfiles import Text

FORMATS = ("auto", "monitor", "lines", "table", "json", *binary.DESCRIPTIONS)
DISTINCT_KEYS_MAX = 10_000_000

_SAMPLE_LINES = 200
_BATCH_SIZE = 2**14
_DIGEST_BYTES = 15  # the most that fits into Python's smallest allocation for bytes
# A file is refused early if this many requests project to a tenth more than the limit.
_PROJECTION_REQUESTS = 2**18
_PROJECTION_MARGIN = 1.1
_EXAMPLES = 3
_ONLY_KEY_LENGTH_MAX = 200


@dataclass(frozen=True)
class Trace:
    """The requests of a trace file. Iterating over it yields `keys`.

    Attributes:
        keys: The key of each request. To save memory, keys are numbered from 0 as they appear.
        distinct_keys: The number of different keys.
        format: How the file was understood, such as "MONITOR output".
        examples: The first few keys as the file has them, in quotes.
        notes: Sentences that say what was guessed or skipped, and which option changes that.
    """

    keys: Sequence[int] = field(repr=False)
    distinct_keys: int
    format: str
    examples: tuple[str, ...]
    notes: tuple[str, ...]

    def __len__(self) -> int:
        return len(self.keys)

    def __iter__(self) -> Iterator[int]:
        return iter(self.keys)

    def __str__(self) -> str:
        counts = tr(
            "Requests: {requests:,}. Distinct keys: {keys:,}.",
            requests=len(self),
            keys=self.distinct_keys,
        )
        examples = join_list(self.examples, conjunction=False)
        reading = tr(
            "Read as {format}, starting with {examples}.", format=self.format, examples=examples
        )
        return join_sentences((counts, reading, *self.notes))


def read_trace(
    file: str | os.PathLike[str] | IO[bytes],
    *,
    column: str | int | None = None,
    format: str = "auto",  # noqa: A002 - the usual name
    header: bool | None = None,
    progress: Callable[[int], object] | None = None,
    op_column: str | int | None = None,
    count_column: str | int | None = None,
    encoding: str | None = None,
) -> Trace:
    """Read a trace file. Print the result to see how the file was understood.

    The file may hold MONITOR output, a key per line, a table (with commas, tabs, semicolons, bars
    or spaces), a JSON object per line, binary 32-bit or 64-bit keys of either byte order, or
    libCacheSim's oracleGeneral records. If text isn't UTF-8, its encoding is guessed, and a note
    says so. The file may be packed with gzip, bz2, xz, zip, tar or zstd. Only a tarball may be
    inside another of these.
    A control character, such as NUL or Hive's Ctrl-A, may replace the line ends, and any but NUL
    may separate columns.

    Only reads count, if the trace says which requests they are. The limits are 50 million requests,
    10 million distinct keys, 4 GiB after unpacking, and 16 MiB per line. A file is refused as soon
    as its first part projects to more than 55 million requests.

    Args:
        file: A path, or a file that is open for reading bytes.
        column: The name of the column with the keys, or its number, counting from 1. It isn't
            needed if the header has an obvious name, such as "key" or "url".
            "path+query" joins two columns.
        format: "monitor", "lines", "table", "json", "binary32", "binary64" or "oracleGeneral"
            overrides detection.
        header: Whether a table's first row holds column names. None detects it.
        progress: Called now and then with the number of requests read so far.
        op_column: The column with each row's operation, such as "get". None detects it, and "none"
            counts every row. "is_write=0" also says which values are reads.
        count_column: The column with the number of requests that a row stands for. None detects
            it, and "none" counts each row once.
        encoding: The text's encoding, such as "gbk", if it has no byte-order mark. None guesses it.

    Raises:
        TraceError: The content can't be read, is ambiguous, or exceeds a limit.
        OSError: The file can't be opened.
        LookupError: There is no such encoding.
    """
    if format not in FORMATS:
        cause = tr_noop("unknown format {format!r}; choose one of {formats}")
        raise TraceError(cause, format=format, formats=", ".join(FORMATS))
    encoding = encoding and codecs.lookup(encoding).name
    columns = Columns(*map(_parse_column, (column, op_column, count_column)))
    if isinstance(file, io.TextIOBase):
        raise TypeError('the file must be open for reading bytes: use open(path, "rb")')
    with ExitStack() as stack:
        if isinstance(file, str | os.PathLike):
            file = stack.enter_context(paths.expand(file).open("rb"))
        on_batch = _size_check(file, progress)
        content = streams.unpack(file, stack)
        notes: list[str] = []
        text = streams.decode_head(content.head, encoding)
        kind = _detect_binary(content, text, notes) if format == "auto" else format
        description, keys = _find_keys(content, text, kind, columns, header, notes)
        first = list(islice(keys, _EXAMPLES))
        numbers, distinct = _number_keys(chain(first, keys), on_batch)
    if not numbers and notes:
        cause = tr_noop("the trace has no requests. {notes}")
        raise TraceError(cause, notes=join_sentences(notes).removesuffix("."))
    if not numbers:
        raise TraceError(tr_noop("the trace has no requests"))
    if format == "auto" and kind.startswith("binary") and distinct == len(numbers):
        raise TraceError(
            tr_noop("the file isn't text, and read as binary keys, it never repeats one")
        )
    if format == "auto" and len(numbers) == 1 and len(str(first[0])) > _ONLY_KEY_LENGTH_MAX:
        cause = tr_noop(
            "the whole trace is one long key, so its separator or its encoding is unknown. "
            "Convert it to UTF-8, with a key per line"
        )
        raise TraceError(cause)
    examples = tuple(streams.excerpt(str(key).replace("\t", " ")) for key in first)
    return Trace(numbers, distinct, description, examples, tuple(notes))


def parse_trace(
    data: str | bytes,
    *,
    column: str | int | None = None,
    format: str = "auto",  # noqa: A002 - as in `read_trace`
    header: bool | None = None,
    op_column: str | int | None = None,
    count_column: str | int | None = None,
    encoding: str | None = None,
) -> Trace:
    """Read a trace from text or from the bytes of a file. The options are those of `read_trace`."""
    content = data.encode(errors="surrogatepass") if isinstance(data, str) else data
    return read_trace(
        io.BytesIO(content),
        column=column,
        format=format,
        header=header,
        op_column=op_column,
        count_column=count_column,
        encoding=None if isinstance(data, str) else encoding,
    )


def _parse_column(column: Column) -> Column:
    if not isinstance(column, str):
        return column
    return int(column) if column.strip().isdecimal() else column.strip() or None


def _size_check(file: IO[bytes], progress: Callable[[int], object] | None) -> Callable[[int], None]:
    """Return a function that takes the requests so far, and refuses a file that is too long."""
    start = end = 0
    if file.seekable():
        start, end = file.tell(), file.seek(0, io.SEEK_END)
        file.seek(start)

    def check(count: int) -> None:
        if end and count >= _PROJECTION_REQUESTS:
            projected = count * (end - start) / max(1, file.tell() - start)
            if projected > _PROJECTION_MARGIN * REQUESTS_MAX:
                cause = tr_noop(
                    "the trace has about {millions:,.0f} million requests, which exceeds "
                    "the limit of {limit:,}. Use its first part"
                )
                raise TraceError(cause, millions=projected / 1e6, limit=REQUESTS_MAX)
        if progress is not None:
            progress(count)

    return check


def _detect_binary(content: Content, text: Text | None, notes: list[str]) -> str:
    """Return the format of a binary file, or "auto" for text."""
    streams.refuse_other_files(content.head)
    if binary.is_oracle_general(content.head):
        return binary.ORACLE_GENERAL
    if streams.is_text(content.head, text):
        return "auto"
    notes.append(tr("The width of the keys is a guess; --format binary32 or binary64 sets it."))
    return binary.detect_key_format(content.head)


def _find_keys(
    content: Content,
    text: Text | None,
    kind: str,
    columns: Columns,
    header: bool | None,
    notes: list[str],
) -> tuple[str, Iterator[str | int]]:
    """Return a description of the format, and the keys. Reading them may add to `notes`."""
    if kind in binary.DESCRIPTIONS:
        return tr(binary.DESCRIPTIONS[kind]), binary.binary_keys(content, kind)
    if text and text.note:
        notes.append(text.note)
    # Keys are byte strings, and `read_lines` keeps bytes apart that it can't decode.
    rest = streams.read_lines(content, text.encoding if text else "utf-8")
    sample = list(islice(rest, _SAMPLE_LINES))
    lines = chain(sample, rest)
    if kind == "monitor" or (kind == "auto" and monitor.is_monitor_output(sample)):
        return tr("MONITOR output"), monitor.monitor_keys(lines, notes)
    if kind == "json" or (kind == "auto" and tables.is_json_lines(sample)):
        return tr("a JSON object per line"), tables.json_keys(lines, columns.key, columns, notes)
    if kind == "lines":
        header = bool(header)
    elif [line.strip() for line in sample] == ["OK"]:
        raise TraceError(
            tr_noop('the trace has no requests, only the "OK" with which MONITOR starts')
        )
    layout = tables.detect_layout(sample, columns.key, header, splits=kind != "lines")
    if layout.skip and any(line.strip() for line in sample[: layout.skip]):
        if layout.skip == 1:
            notes.append(tr("Skipped line 1 as a header (--no-header)."))
        else:
            notes.append(
                tr("Skipped lines 1 to {last} as a header (--no-header).", last=layout.skip)
            )
    if kind != "lines" and not layout.separator:
        return str(layout), tables.table_keys(tables.refuse_stray_separators(lines), layout)
    return str(layout), tables.table_keys(lines, layout, columns, notes)


def _number_keys(
    keys: Iterable[str | int], on_batch: Callable[[int], None]
) -> tuple[Sequence[int], int]:
    """Return each request's key as a number, and the number of distinct keys."""
    numbers = array("I")
    known: dict[bytes | int, int] = {}
    names = map(_compact, keys)
    while batch := [known.setdefault(name, len(known)) for name in islice(names, _BATCH_SIZE)]:
        numbers.extend(batch)
        if len(numbers) > REQUESTS_MAX or len(known) > DISTINCT_KEYS_MAX:
            cause = tr_noop(
                "the trace exceeds the limit of {requests:,} requests or {keys:,} distinct keys. "
                "Use its first part"
            )
            raise TraceError(cause, requests=REQUESTS_MAX, keys=DISTINCT_KEYS_MAX)
        on_batch(len(numbers))
    return numbers, len(known)


def _compact(key: str | int) -> bytes | int:
    """Replace a long key with a 120-bit hash, so that memory doesn't depend on key length."""
    if isinstance(key, int):
        return key
    name = key.encode(errors="surrogatepass")
    return name if len(name) < _DIGEST_BYTES else blake2b(name, digest_size=_DIGEST_BYTES).digest()
