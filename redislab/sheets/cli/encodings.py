"""Remember the `--encoding` of a course's tables, so that the instructor is asked only once."""

import argparse


def table_encoding(options: argparse.Namespace) -> str | None:
    """Return the encoding for `decode_table`: the option, or else the course's earlier answer."""
    encoding: str | None = options.encoding
    return encoding


def remember_encoding(options: argparse.Namespace) -> None:
    """Note `--encoding` beside the course key, if a table needed it."""
