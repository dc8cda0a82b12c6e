"""Questions of our sheets that an instructor's own sheet includes, such as "5.1 to 5.4, 7.5"."""

import re
import unicodedata
from collections.abc import Iterable
from dataclasses import dataclass

from redislab.sheets.catalog import SHEETS, CatalogEntry, find_sheet, own_name
from redislab.sheets.questions import Question

_NAME_MAX = 40
_RANGE = re.compile(
    r"(?P<sheet>\d+|f|final)\.(?P<first>\d+)(?:@(?P<edition>\d+))?"
    r"(?:\s*(?:to|[-\u2013~到至])\s*(?:(?P=sheet)\.)?(?P<last>\d+)(?:@(?P=edition))?)?(?![\d.]*\d)"
)
_SEPARATORS = re.compile(r"(?:[\s,;.、和]|and)*")


@dataclass(frozen=True)
class Reference:
    """A question of one of our sheets. As text, 5.1@2 is question 1 of sheet 5, edition 2."""

    sheet: str
    number: int
    edition: int

    def __str__(self) -> str:
        return f"{self.sheet[0].upper()}.{self.number}@{self.edition}"

    @property
    def name(self) -> str:
        """The question's name, which is also its answer's variable."""
        return SHEETS[self.sheet].editions[self.edition - 1][self.number - 1]


@dataclass(frozen=True)
class Selection(CatalogEntry):
    """An instructor's sheet, as far as its students' copy of the package knows it.

    Attributes:
        references: The questions that it includes. They come before the instructor's own.
    """

    references: tuple[Reference, ...] = ()

    @property
    def label(self) -> str:
        """The name in a gradebook."""
        return self.name

    @property
    def translated_label(self) -> str:
        """The instructor's words, in any language."""
        return self.name

    @property
    def heading(self) -> str:
        """The instructor's title, in any language."""
        return self.title

    def questions(self, edition: int | None = None) -> tuple[Question, ...]:
        """Return the included questions."""
        if edition not in {None, 1}:
            raise ValueError(f"sheet {self.name} has no edition {edition}, only edition 1")
        return tuple(SHEETS[x.sheet].questions(x.edition)[x.number - 1] for x in self.references)

    def origin(self, question: str) -> str:
        """Return the name of the sheet that an included question comes from."""
        return next(each.sheet for each in self.references if each.name == question)


def select(name: str, include: str | Iterable[str]) -> Selection:
    """Return the sheet of this name that includes these questions.

    Raises:
        ValueError: The name is one of ours, or a question doesn't exist or is included twice.
    """
    short = own_name(name)
    if not 0 < len(short) <= _NAME_MAX:
        raise ValueError(f"a sheet's name needs 1 to {_NAME_MAX} letters or digits, not {name!r}")
    try:
        ours = find_sheet(short)
    except ValueError:
        text = include if isinstance(include, str) else ", ".join(map(str, include))
        references = _references(text)
        return Selection(short, name, "", (tuple(x.name for x in references),), references)
    raise ValueError(
        f'{name!r} is a name of our sheet {ours.name}: call yours something else, such as "week-5"'
    )


def _references(text: str) -> tuple[Reference, ...]:
    typed = unicodedata.normalize("NFKC", text).casefold()
    if not _SEPARATORS.fullmatch(_RANGE.sub(" ", typed)):
        raise ValueError(f'include takes numbers such as "5.1 to 5.4, 7.5, F.2", not {text!r}')
    found: dict[str, Reference] = {}
    for each in _RANGE.finditer(typed):
        entry = find_sheet("final" if each["sheet"] == "f" else each["sheet"])
        edition = int(each["edition"] or entry.edition)
        count = len(entry.questions(edition))
        first, last = int(each["first"]), int(each["last"] or each["first"])
        if not 1 <= first <= last <= count:
            raise ValueError(f"sheet {entry.name} has questions 1 to {count}, not {each[0]}")
        for number in range(first, last + 1):
            new = Reference(entry.name, number, edition)
            if old := found.get(new.name):
                raise ValueError(
                    f"{old} and {new} are both answered in the variable `{new.name}`: include"
                    " only one of them"
                )
            found[new.name] = new
    return tuple(found.values())
