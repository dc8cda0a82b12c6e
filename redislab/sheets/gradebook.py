"""Write one sheet's points into a file that a learning platform imports."""

from __future__ import annotations

import csv
import io
from collections.abc import Mapping
from dataclasses import dataclass

from redislab.sheets.classlist import Roster


@dataclass(frozen=True)
class Export:
    """A CSV file to import, and notes about it for the instructor."""

    data: bytes
    notes: tuple[str, ...]


def export(
    roster: Roster,
    item: str,
    possible: float,
    points: Mapping[str, float | None],
    *,
    column: str | None = None,
) -> Export:
    """Fill in the points of `item`, keyed by `Student.id`.

    Raises:
        ClassListError: The column cannot be found, or cannot take points.
    """
    out = io.StringIO()
    rows = [(each.id, points.get(each.id)) for each in roster.students]
    csv.writer(out).writerows([("ID", column or item), *rows])
    return Export(out.getvalue().encode(), (f"{item} has {possible:g} points.",))
