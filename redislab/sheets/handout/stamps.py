"""Notice that an instructor's questions have changed since they were handed out.

Each handed-out sheet has a stamp: checksums of each question, and a signature of them all. These
depend on the course key, so a student can neither guess a solution from a checksum, nor stop the
grading of the class with a stamp of their own.
"""

import hmac
import json
from dataclasses import replace

from redislab.sheets.own_sheet import OwnSheet, Role

_DIGITS = 6


def stamped(sheet: OwnSheet, key: str) -> OwnSheet:
    """Return the sheet with the stamp of its current questions."""
    checksums = ".".join(_checksums(sheet, key).values())
    return replace(sheet, stamp=f"{checksums}.{_digest(key, sheet.name, checksums)}")


def is_genuine(stamp: str, sheet: OwnSheet, key: str) -> bool:
    """Return whether `make` wrote a stamp, for any version of this sheet."""
    checksums, _, signature = stamp.rpartition(".")
    return signature == _digest(key, sheet.name, checksums)


def changes(stamp: str, sheet: OwnSheet, key: str) -> tuple[list[str], bool]:
    """Compare a sheet with the version that has this genuine stamp.

    Returns:
        The differences, and whether the students had every question with the same numbers.
    """
    before, now = stamp.split(".")[:-1], _checksums(sheet, key)
    foundations = {each[:_DIGITS] for each in before}
    others = [label for label, each in now.items() if each[:_DIGITS] not in foundations]
    if others:
        return [f"{others[0]} is new, or the code that students got for it has changed"], False
    found = [f"{label} has changed" for label, each in now.items() if each not in before]
    if not found and before != list(now.values()):
        found = ["questions were removed or reordered"]
    return found, True


def first_moved(stamp: str, sheet: OwnSheet, key: str) -> int | None:
    """Return the first number that was another question's in the version with this stamp."""
    before = stamp.split(".")[:-1] if is_genuine(stamp, sheet, key) else []
    pairs = enumerate(zip(before, _checksums(sheet, key).values(), strict=False), 1)
    return next((number for number, (a, b) in pairs if a[:_DIGITS] != b[:_DIGITS]), None)


def _checksums(sheet: OwnSheet, key: str) -> dict[str, str]:
    """Return, by a label for messages, the checksums of each question's numbers and its whole."""
    parts: list[tuple[str, object, object]] = [(str(x), str(x), "") for x in sheet.references]
    code: list[list[str]] = []  # that of earlier questions can decide the numbers, too
    for question in sheet.own:
        cells = sheet.cells_of(question.name)
        code += [_trimmed(x.visible, "") for x in cells if x.kind == "code" and x.role != Role.TEST]
        # Without the question's number, which changes if another question is removed.
        number = f"## {len(parts) + 1}. "
        whole = [
            (x.role, x.points, *(_trimmed(text, number) for text in (x.text, x.visible)))
            for x in cells
        ]
        label = f"{question.name}, cells {min(x.number for x in cells)} to {cells[-1].number}"
        parts.append((label, [question.name, *code], whole))
    return {
        f"question {number} ({label})": "".join(_digest(key, sheet.name, each) for each in content)
        for number, (label, *content) in enumerate(parts, 1)
    }


def _trimmed(text: str, number: str) -> list[str]:
    return [line.removeprefix(number).rstrip() for line in text.split("\n") if line.strip()]


def _digest(key: str, *content: object) -> str:
    return hmac.digest(key.encode(), json.dumps(["stamp", *content]).encode(), "sha256").hex()[
        :_DIGITS
    ]
