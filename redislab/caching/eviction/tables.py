"""Find the keys in text with one request per line: a bare key, a row of a table, or JSON."""

import csv
import json
import re
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass
from itertools import chain, islice

from redislab.caching.eviction.columns import Columns, RowReader, find_column, listed, simplified
from redislab.caching.eviction.streams import CONTROL_SEPARATOR, TraceError, excerpt
from redislab.i18n import tr, tr_noop

Row = tuple[int, Sequence[str], Sequence[str]]
"""A row's line number, its cells, and the keys that it requests."""

_DESCRIPTION_BY_SEPARATOR = {
    "\t": tr_noop("column {column} of a table with tabs"),
    ";": tr_noop("column {column} of a table with semicolons"),
    ",": tr_noop("column {column} of a table with commas"),
    "|": tr_noop("column {column} of a table with bars"),
    " ": tr_noop("column {column} of a table with spaces"),
}
_OTHER_DESCRIPTION = tr_noop("column {column} of a table with the separator {separator!r}")
_NO_REQUESTS = tr_noop("the trace has no requests")

# Column names in lowercase, without punctuation. An earlier group takes precedence.
_KEY_NAMES = (
    {"key", "keys", "cachekey", "rediskey", "keyname"},
    {"objid", "objectid", "object", "url", "uri", "path"},
)
_OTHER_NAMES = {"id", "time", "timestamp", "ts", "date", "op", "operation", "command", "size"}
_NUMBER_OR_TIME = re.compile(r"[-+]?\d[-+\d.,:/ TZe]*")
_COMMENT = re.compile(r"#(\s|$)|sep=.$")
_SAMPLE_ROWS = 200
_TITLE_ROWS = 10  # the header is looked for in this many rows


@dataclass(frozen=True)
class Layout:
    """Where the keys are in a table.

    Attributes:
        separator: The character between columns; "" if each line is one key.
        skip: The number of lines before the first request.
        width: The number of columns.
        column: The index of the column with the keys.
        header: The column names, or nothing.
        parts: The indexes of further columns that belong to the key.
    """

    separator: str
    skip: int
    width: int
    column: int
    header: Sequence[str]
    parts: Sequence[int] = ()

    def __str__(self) -> str:
        if not self.separator:
            return tr("a key per line")
        indexes = (self.column, *self.parts)
        column, *parts = (excerpt(self.header[at]) if self.header else at + 1 for at in indexes)
        for part in parts:
            column = tr("{column} with {part}", column=column, part=part)
        description = _DESCRIPTION_BY_SEPARATOR.get(self.separator, _OTHER_DESCRIPTION)
        return tr(description, column=column, separator=self.separator)


def detect_layout(
    sample: Sequence[str], column: str | int | None, header: bool | None, *, splits: bool
) -> Layout:
    """Work out a table's layout from its first lines; see `read_trace` for the options."""
    lines = {at: line.strip("\n") for at, line in enumerate(sample) if line.strip()}
    while lines and _COMMENT.match(lines[first := next(iter(lines))]):
        del lines[first]
    if not lines:
        raise TraceError(_NO_REQUESTS)
    separator, width = _detect_separator(list(lines.values()), column) if splits else ("", 1)
    rows = {at: row for at, line in lines.items() if any(row := _split(line, separator))}
    if not rows:
        raise TraceError(_NO_REQUESTS)
    start = next(iter(rows))
    if header is not False and separator:
        # A title may come before the header.
        wide = (at for at, row in islice(rows.items(), _TITLE_ROWS) if len(row) == width)
        start = next((at for at in wide if _names_columns(rows[at], column)), start)
    first_row, others = rows[start], [row for at, row in rows.items() if at > start]
    if header is None:
        header = _names_columns(first_row, column) or _labels_numbers(first_row, others)
    index, *parts = _choose_columns(first_row, column, start + 1, is_header=header)
    names = first_row if header else ()
    return Layout(separator, start + header, len(first_row), index, names, parts)


def table_keys(
    lines: Iterable[str],
    layout: Layout,
    chosen: Columns | None = None,
    notes: list[str] | None = None,
) -> Iterator[str]:
    """Yield the key of each read. Blank rows and repeated headers are skipped."""
    lines = islice(lines, layout.skip, None)
    if layout.separator:
        indexes = (layout.column, *layout.parts)
        yield from _reads(_table_rows(lines, layout), layout.header, indexes, chosen, notes)
    else:
        yield from filter(None, map(_unquoted, lines))


def _reads(
    rows: Iterator[Row],
    header: Sequence[str],
    indexes: Sequence[int],
    chosen: Columns | None,
    notes: list[str] | None,
) -> Iterator[str]:
    first = list(islice(rows, _SAMPLE_ROWS))
    sample = [cells for _, cells, _ in first]
    reader = RowReader(header, sample, indexes, chosen or Columns(), [] if notes is None else notes)
    return reader.keys(chain(first, rows))


def _table_rows(lines: Iterable[str], layout: Layout) -> Iterator[Row]:
    reader = _reader(lines, layout.separator)
    width, column, parts = layout.width, layout.column, layout.parts
    key_name = layout.header[column] if layout.header else None
    number = layout.skip + 1  # the line on which the next row starts
    try:
        for row in reader:
            key = row[column].strip() if column < len(row) else ""
            if key and len(row) == width and key != key_name:
                yield number, row, [_joined(key, row, parts) if parts else key]
            elif any(cells := [cell.strip() for cell in row]) and cells != layout.header:
                if len(cells) < width or any(cells[width:]):
                    cause = tr_noop("expected {expected} columns, but found {found}")
                    raise TraceError(cause, number, expected=width, found=len(cells))
                if not key:
                    cause = tr_noop("the key in column {column} is empty")
                    raise TraceError(cause, number, column=column + 1)
                yield number, row, [_joined(key, row, parts)]
            number = layout.skip + reader.line_num + 1  # type: ignore[attr-defined]
    except csv.Error as error:
        cause = tr_noop("a bad quote, or a field that is too long ({error})")
        raise TraceError(cause, number, error=error) from None


def refuse_stray_separators(lines: Iterable[str]) -> Iterator[str]:
    """Yield lines that should each be one key, and raise TraceError if one seems to be several."""
    for number, line in enumerate(lines, 1):
        key = line.strip()
        if not key.isprintable() and (found := CONTROL_SEPARATOR.search(key)):
            cause = tr_noop(
                "the separator {separator!r} is in this line, but not in most others. "
                'If it is part of the key, choose the format "lines"'
            )
            raise TraceError(cause, number, separator=found[0])
        yield line


def is_json_lines(sample: Iterable[str]) -> bool:
    """Return whether text starts like JSON, and not like a key with a hash tag."""
    return bool(re.match(r'\s*(\{\s*"[^"]*"\s*:|\[\s*["{])', "".join(islice(sample, 5))))


def json_keys(
    lines: Iterable[str],
    column: str | int | None,
    chosen: Columns | None = None,
    notes: list[str] | None = None,
) -> Iterator[str]:
    """Yield one field of the JSON object on each line, or each item if the field is a list."""
    records = _json_records(lines)
    first = list(islice(records, _SAMPLE_ROWS))
    if not first:
        return
    names = list(dict.fromkeys(name for _, record in first for name in record))
    index, *parts = _choose_columns(names, column, first[0][0], is_header=True)

    def row(number: int, record: dict[str, object]) -> Row:
        if (value := record.get(names[index])) is None:
            cause = tr_noop("the field {field} is missing")
            raise TraceError(cause, number, field=excerpt(names[index]))
        cells = [str(record.get(name, "")) for name in names]
        keys = value if isinstance(value, list) else [value]
        return number, cells, [_joined(str(key), cells, parts) for key in keys]

    if notes is not None and len(names) > 1:
        notes.append(
            tr("The keys are in the field {field} (--column).", field=excerpt(names[index]))
        )
    rows = (row(*each) for each in chain(first, records))
    yield from _reads(rows, names, (index, *parts), chosen, notes)


def _json_records(lines: Iterable[str]) -> Iterator[tuple[int, dict[str, object]]]:
    for number, line in enumerate(lines, 1):
        if not line.strip():
            continue
        record = None
        with suppress(ValueError, RecursionError):
            record = json.loads(line)
        if not isinstance(record, dict) or not record:
            cause = tr_noop("expected one JSON object per line, not {text}")
            raise TraceError(cause, number, text=excerpt(line))
        # One level is enough for log lines, such as {"key": "a", "redis": {"command": "get"}}.
        for name, value in list(record.items()):
            if isinstance(value, dict):
                record |= {f"{name}.{inner}": each for inner, each in value.items()}
        yield number, record


def _joined(key: str, row: Sequence[str], parts: Sequence[int]) -> str:
    return "\t".join((key, *(row[at].strip() for at in parts)))


def _reader(lines: Iterable[str], separator: str) -> Iterator[list[str]]:
    if separator == " ":
        lines = (line.strip() for line in lines)
    return csv.reader(lines, delimiter=separator, skipinitialspace=True, strict=True)


def _split(line: str, separator: str) -> list[str]:
    if not separator:
        return [_unquoted(line)]
    try:
        return [cell.strip() for cell in next(_reader([line], separator), [])]
    except csv.Error:  # a quoted field may continue on the next line
        return [cell.strip() for cell in line.split(separator)]


def _unquoted(line: str) -> str:
    """Return a line's key, without the quotes that a spreadsheet may have added."""
    key = line.strip()
    return key[1:-1].replace('""', '"') if len(key) > 2 and key[0] == key[-1] == '"' else key


def _detect_separator(lines: Sequence[str], column: str | int | None) -> tuple[str, int]:
    """Return the likeliest separator that splits most lines, and the usual number of columns."""
    best: tuple[int, ...] = ()
    choice = ("", 1)
    controls = sorted(set(CONTROL_SEPARATOR.findall("".join(map(str.strip, lines)))))
    for separator in (*_DESCRIPTION_BY_SEPARATOR, *controls):
        rows = [_split(line, separator) for line in lines]
        widths = Counter(len(row) for row in rows if len(row) > 1)
        if 2 * widths.total() <= len(lines):
            continue
        [(width, count)] = widths.most_common(1)
        # A character that only occurs inside quotes leaves stray quotes when it splits a line.
        cell = rf' *+(?:"(?:[^"]|"")*+"|[^"{separator}]*+)'
        well_quoted = re.compile(rf"{cell}(?:[{separator}]{cell})*+")
        evidence = (
            any(len(row) == width and _names_columns(row, column) for row in rows[:_TITLE_ROWS]),
            separator in controls,
            2 * sum(1 for line in lines if well_quoted.fullmatch(line)) > len(lines),
            separator != " ",
            count,
        )
        if evidence > best:
            best, choice = evidence, (separator, width)
    return choice


def _names_columns(row: Sequence[str], column: str | int | None) -> bool:
    """Return whether a row has a well-known column name, or the chosen one."""
    parts = [column, *column.split("+")] if isinstance(column, str) else []
    chosen = {simplified(part) for part in parts if not part.isdecimal()}
    return not chosen.union(_OTHER_NAMES, *_KEY_NAMES).isdisjoint(map(simplified, row))


def _labels_numbers(first: Sequence[str], others: Sequence[Sequence[str]]) -> bool:
    """Return whether the first row has a word above a column of numbers or times."""
    return len(others) > 1 and any(
        cell[:1].isalpha()
        and not any(map(str.isdigit, cell))
        and all(at < len(row) and _NUMBER_OR_TIME.fullmatch(row[at]) for row in others)
        for at, cell in enumerate(first)
    )


def _choose_columns(
    row: Sequence[str], column: str | int | None, line: int, *, is_header: bool
) -> list[int]:
    """Return the indexes of the key's columns, given the header or else the first row."""
    names = [simplified(cell) for cell in row] if is_header else []
    if isinstance(column, str) and "+" in column and simplified(column) not in names:
        parts = (part.strip() for part in column.split("+"))
        return [_choose_columns(row, part, line, is_header=is_header)[0] for part in parts]
    if column is not None:
        matches = find_column(row, column, line, is_header=is_header)
    else:
        by_name = ([at for at, name in enumerate(names) if name in group] for group in _KEY_NAMES)
        matches = next(filter(None, by_name), [at for at, cell in enumerate(row) if cell])
    if len(matches) != 1:
        cause = tr_noop(
            "which column has the keys? Choose one of {columns} (--column). "
            'If each whole line is a key, choose the format "lines"'
        )
        raise TraceError(cause, line, columns=listed(row))
    return matches
