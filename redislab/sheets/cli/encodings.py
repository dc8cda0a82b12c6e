"""Remember the `--encoding` of a course's tables, so that the instructor is asked only once.

A later table may be in another encoding. So the answer is stored with the words that it was given
for, by which `decode_table` recognizes the same table again.
"""

import argparse
import codecs
from pathlib import Path

from redislab.sheets.cli.console import print_line
from redislab.sheets.course.outputs import record_encoding, recorded_encoding
from redislab.sheets.roster.classlist import ZIP_SIGNATURE
from redislab.sheets.submissions.overrides import DEFAULT_FILE
from redislab.textfiles import EncodingError, TableEncoding, decode_table, non_ascii_words


def table_encoding(options: argparse.Namespace) -> TableEncoding:
    """Return the encoding for `decode_table`: the option, or else the course's earlier answer."""
    named: str | None = options.encoding
    return named or recorded_encoding(options.key)


def remember_encoding(options: argparse.Namespace, *other_tables: Path) -> None:
    """Note `--encoding` beside the course key, if a table needed it.

    Call it once the command has accepted the class list, the overrides and any other tables.
    """
    if options.encoding is None:
        return
    paths = [options.students, *other_tables]
    if "overrides" in options:
        paths.append(options.overrides or Path(DEFAULT_FILE))
    files = (path.read_bytes() for path in paths if path and path.is_file())
    texts = {
        data: text.content
        for data in files
        if not data.startswith(ZIP_SIGNATURE)
        and not (text := decode_table(data, options.encoding)).is_certain
    }
    earlier = recorded_encoding(options.key)
    if all(_reading(data, earlier) == content for data, content in texts.items()):
        return
    name, words = codecs.lookup(options.encoding).name, non_ascii_words("\n".join(texts.values()))
    if earlier is not None and earlier.name == name:
        words.update(earlier.words)
    try:
        record_encoding(options.key, name, words)
    except OSError as problem:  # the key may be in a read-only folder
        print_line(
            f"Could not note the encoding beside the key ({problem.strerror}), so add --encoding"
            f" {options.encoding} next time too."
        )


def _reading(data: bytes, encoding: TableEncoding) -> str | None:
    try:
        return decode_table(data, encoding).content
    except EncodingError:
        return None
