"""Plain tables of results: HTML in a notebook, aligned text in a terminal."""

import re
from collections.abc import Iterable
from dataclasses import asdict, dataclass, is_dataclass
from typing import Any

from redislab.i18n import join_list, tr, trc
from redislab.i18n.spacing import WIDE, columns
from redislab.views.core.fallback import cell_text, table_html

# A formatted number with an optional unit, such as "1,200", "412%" or "1.5 s". A Chinese unit has
# one or two characters.
_QUANTITY_PATTERN = re.compile(
    r"[-+~<>$]? ?\d[\d,]*(\.\d+)? ?(%|x|\u00d7|[mµun]?s|min|h|[kKMGT]i?B|B|bytes?|[kMG]bit)?(/s)?"
    rf"(?:[{WIDE}]{{1,2}})?"
)
# Cells that stand for a missing value, and so fit into any column.
_PLACEHOLDERS = frozenset({"", "-", "\N{EN DASH}", "\N{EM DASH}"})


def _is_number_column(cells: Iterable[Any]) -> bool:
    """Return whether a column has values, all of which are numbers or formatted quantities."""
    values = [cell for cell in cells if cell_text(cell) not in _PLACEHOLDERS]
    return bool(values) and all(
        _QUANTITY_PATTERN.fullmatch(cell)
        if isinstance(cell, str)
        else isinstance(cell, int | float) and not isinstance(cell, bool)
        for cell in values
    )


def _padded(cell: str, width: int, *, is_right_aligned: bool) -> str:
    padding = " " * (width - columns(cell))
    return padding + cell if is_right_aligned else cell + padding


@dataclass(frozen=True)
class Table:
    """A table with a header row; each cell is text, a number, a boolean or None.

    A column is right-aligned if all its values are numbers, including formatted ones like "1.5 s".

    Attributes:
        head: The column headings.
        rows: The rows, each with one cell per heading.
        caption: The caption, or "" for none.
    """

    head: tuple[str, ...]
    rows: tuple[tuple[Any, ...], ...]
    caption: str = ""

    def __post_init__(self) -> None:
        """Raise ValueError if a row and the header differ in length."""
        for row in self.rows:
            if len(row) != len(self.head):
                raise ValueError(f"a row of {len(row)} cells under a head of {len(self.head)}")

    @classmethod
    def of(cls, items: Iterable[Any], *, caption: str = "") -> Table:
        """Make a table of dataclasses of one kind, or of dicts with the same keys."""
        plain = [asdict(item) if is_dataclass(item) else dict(item) for item in items]  # type: ignore[arg-type]
        names = tuple(plain[0]) if plain else ()
        head = tuple(name.replace("_", " ") for name in names)
        return cls(head, tuple(tuple(item[name] for name in names) for item in plain), caption)

    @property
    def texts(self) -> list[tuple[str, ...]]:
        """The cells, formatted for display."""
        return [tuple(cell_text(cell) for cell in row) for row in self.rows]

    @property
    def number_columns(self) -> list[int]:
        """The indexes of the columns that hold only numbers."""
        return [at for at in range(len(self.head)) if _is_number_column(r[at] for r in self.rows)]

    def __str__(self) -> str:
        if not self.rows:
            subject = self.caption or join_list(self.head, conjunction=False)
            return tr("{label}: {text}", label=subject, text=trc("empty table", "none"))
        lines = [self.head, *self.texts]
        widths = [max(columns(line[at]) for line in lines) for at in range(len(self.head))]
        right = set(self.number_columns)
        texts = [
            "  ".join(
                _padded(cell, width, is_right_aligned=at in right)
                for at, (cell, width) in enumerate(zip(line, widths, strict=True))
            ).rstrip()
            for line in lines
        ]
        texts.insert(1, "  ".join("-" * width for width in widths))
        return "\n".join([self.caption, *texts] if self.caption else texts)

    def _repr_html_(self) -> str:
        import html

        caption = (
            f'<p class="rl-title lab-caption">{html.escape(self.caption)}</p>'
            if self.caption
            else ""
        )
        if not self.rows:
            return f"{caption}<p>{trc('empty table', 'none')}</p>"
        return caption + table_html(self.head, self.texts, numbers=self.number_columns)

    def _repr_pretty_(self, printer: Any, _cycle: bool) -> None:
        printer.text(str(self))
