"""Names for students' files and folders that are valid on Linux, macOS and Windows."""

import ntpath
import re
import unicodedata
import zlib

from redislab.sheets.roster.classlist import Student

UNASSIGNED = "unassigned"
DROPPED = "dropped"
_BYTES_MAX = 48  # of an ID, a name or a file's stem, which keeps a path within Windows's 260


def safe_filename(student: str) -> str:
    """Convert a student ID into a file name component that is valid on any system."""
    part = re.sub(r"[^\w@.+-]+", "-", student).strip(".-")
    # The checksum keeps IDs apart that differ only in the replaced characters.
    return part if part == student else f"{part}-{zlib.crc32(student.encode()):08x}".lstrip("-")


def safe_name(text: str) -> str:
    """Return the start of a text, without what a file system refuses or hides."""
    text = re.sub(r'[\s\0-\x1f<>:"/\\|?*]+', " ", unicodedata.normalize("NFC", text)).lstrip(". ")
    text = text.encode("utf-8", "ignore")[:_BYTES_MAX].decode("utf-8", "ignore").rstrip(". ")
    return f"_{text}" if ntpath.isreserved(text) else text


def folder_id(student: Student) -> str:
    """Return the first word of a student's folder. Two IDs never differ only in case."""
    word = safe_filename(student.id)
    if safe_name(word) != word or word.casefold() in {UNASSIGNED, DROPPED}:
        return f"{safe_name(word)}-{zlib.crc32(student.id.encode()):08x}"
    return word


def folder_name(student: Student) -> str:
    """Return the name of a student's folder, such as "4711 Ada Lund"."""
    return f"{folder_id(student)} {safe_name(student.name)}".strip()
