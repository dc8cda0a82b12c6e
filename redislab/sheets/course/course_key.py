"""Load or create the course key, the secret that determines each student's exercise sheet.

The key is in a file, by default `course.key`. Anyone who has it can generate every student's sheet,
and sheets that were handed out cannot be graded without it. Some were made with a key that was
typed on the command line, so `grade` and `answers` take that too.
"""

import hashlib
import hmac
import os
import secrets
from pathlib import Path

from redislab import paths
from redislab.sheets.course import privacy

KEY_FILE = "course.key"


def key_files(given: str | None) -> list[Path]:
    """Return the files that may hold a key."""
    # Path.is_file raises for a key that is too long to be a file name.
    files = [paths.expand(name) for name in (KEY_FILE, given) if name]
    return [each for each in files if os.path.isfile(each)]  # noqa: PTH113


def key_file(key_option: str | None) -> Path | None:
    """Return the file that `--key` names, by default `course.key`, or None if there is none."""
    path = paths.expand(KEY_FILE if key_option is None else key_option)
    return path if path in key_files(key_option) else None


def key_fingerprint(key: str) -> str:
    """Return a text that tells keys apart, and reveals neither the key nor any seed."""
    return hmac.new(key.encode(), b"fingerprint", hashlib.sha256).hexdigest()[:16]


def load_key(key_or_path: str | None, *, may_create: bool) -> tuple[str, str]:
    """Return the course key and a message for the user, which may be empty.

    Args:
        key_or_path: The key itself, or a file that contains it. None means `course.key` in the
            current folder.
        may_create: Whether to create `course.key` if it does not exist.

    Raises:
        ValueError: There is no key, or it is empty.
    """
    path = paths.expand(KEY_FILE if key_or_path is None else key_or_path)
    if key_or_path is not None and path not in key_files(key_or_path):
        if path.suffix == ".key" or os.sep in key_or_path:
            raise ValueError(f"course key file not found: {key_or_path}")
        if not key_or_path.strip():
            raise ValueError("the key is empty")
        return key_or_path.strip(), "--key names no file, so that text itself is the key."
    if path.is_file():
        privacy.restrict_to_owner(path)
        privacy.keep_private([path])
        key = path.read_text(encoding="utf-8-sig").strip()
        if not key:
            raise ValueError(f"{path} is empty")
        return key, ""
    if not may_create:
        raise ValueError(
            f"there is no {KEY_FILE} here: go to the folder where you made the sheets, or name the"
            " file with --key"
        )
    key = secrets.token_hex(16)
    privacy.require_ignored([path])
    privacy.write_private(path, f"{key}\n".encode())
    return key, f"Created {KEY_FILE}. Keep this file, because you need it to grade the sheets."
