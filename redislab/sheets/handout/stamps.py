"""Notice that an instructor's questions have changed since they were handed out.

Each handed-out sheet has a stamp: a checksum of each question, and a signature of them all. Both
depend on the course key, so a student can neither guess a solution from a checksum, nor stop the
grading of the class with a stamp of their own.
"""

from __future__ import annotations

import hmac
import json
from dataclasses import replace

from redislab.sheets.own_sheet import OwnSheet


def stamped(sheet: OwnSheet, key: str) -> OwnSheet:
    """Return the sheet with the stamp of its current questions."""
    checksums = ".".join(_checksums(sheet, key).values())
    return replace(sheet, stamp=f"{checksums}.{_digest(key, sheet.name, checksums)}")


def is_genuine(stamp: str, sheet: OwnSheet, key: str) -> bool:
    """Return whether `make` wrote a stamp, for any version of this sheet."""
    checksums, _, signature = stamp.rpartition(".")
    return signature == _digest(key, sheet.name, checksums)


def changes(stamp: str, sheet: OwnSheet, key: str) -> list[str]:
    """Say how a sheet differs from the version that has this genuine stamp."""
    before, now = stamp.split(".")[:-1], _checksums(sheet, key)
    found = [f"{label} is new or has changed" for label, x in now.items() if x not in before]
    if not found and before != list(now.values()):
        return ["questions were removed or reordered"]
    return found


def _checksums(sheet: OwnSheet, key: str) -> dict[str, str]:
    """Return each question's checksum, by a label for messages."""
    parts: list[tuple[str, object]] = [(str(each), str(each)) for each in sheet.references]
    for question in sheet.own:
        cells = sheet.cells_of(question.name)
        # Without the question's number, which changes if another question is added.
        number = f"## {len(parts) + 1}. "
        content = [
            (x.role, x.points, *(_trimmed(text, number) for text in (x.text, x.visible)))
            for x in cells
        ]
        label = f"{question.name}, cells {min(x.number for x in cells)} to {cells[-1].number}"
        parts.append((label, [question.name, content]))
    return {
        f"question {number} ({label})": _digest(key, sheet.name, content)
        for number, (label, content) in enumerate(parts, 1)
    }


def _trimmed(text: str, number: str) -> list[str]:
    return [line.removeprefix(number).rstrip() for line in text.split("\n") if line.strip()]


def _digest(key: str, *content: object) -> str:
    return hmac.digest(key.encode(), json.dumps(["stamp", *content]).encode(), "sha256").hex()[:6]
