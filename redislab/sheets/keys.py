"""The key of a course: the secret that makes each student's numbers their own.

It is in a file beside the sheets, `course.key`, or on the command line. Whoever has it can make
everybody's sheet, and without it nothing that was handed out can be graded.
"""

from __future__ import annotations

import os
import secrets
from pathlib import Path

KEY_FILE = "course.key"


class KeyMissingError(ValueError):
    """There is no key; the message says where it would be."""


def key_files(given: str | None) -> list[Path]:
    """Return the files that may hold a key, which notebooks must not read."""
    # Path.is_file raises for a key that is too long to be a file name.
    return [Path(name) for name in (KEY_FILE, given) if name and os.path.isfile(name)]  # noqa: PTH113


def key_of(told: str | None, *, may_make: bool) -> tuple[str, str]:
    """The key of the course, and what is to be said about it.

    Args:
        told: the key itself, or a file that has it; None is `course.key` in this folder.
        may_make: whether to make that file if it is not there.

    Raises:
        KeyMissingError: There is no key, or it is empty.
    """
    path = Path(KEY_FILE if told is None else told)
    if told is not None and path not in key_files(told):
        if path.suffix == ".key" or os.sep in told:
            raise KeyMissingError(f"there is no file {told} with the key of your course")
        if not told.strip():
            raise KeyMissingError("the key is empty")
        return told.strip(), ""
    if path.is_file():
        key = path.read_text(encoding="utf-8-sig").strip()
        if not key:
            raise KeyMissingError(f"{path} is empty")
        return key, ""
    if not may_make:
        raise KeyMissingError(
            f"there is no {KEY_FILE} here: go to the folder where you made the sheets, or name the"
            " file with --key"
        )
    key = secrets.token_hex(16)
    with os.fdopen(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600), "w") as file:
        file.write(key + "\n")
    return key, f"Created {KEY_FILE}. Keep this file, because you need it to grade the sheets."
