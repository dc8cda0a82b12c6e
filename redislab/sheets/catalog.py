"""The catalog of exercise sheets, their editions and their questions.

An edition is a list of questions that has been handed out. It never changes, because a sheet of
that edition can be submitted for grading at any time. A new question or a different order requires
a new edition. The modules of edition N are in the subpackage `editionN`.
"""

import re
import unicodedata
from dataclasses import dataclass
from importlib import import_module

from redislab.i18n import tr, trc
from redislab.sheets.questions import Question


@dataclass(frozen=True)
class CatalogEntry:
    """The description of one sheet in the catalog.

    Attributes:
        name: The name used on the command line.
        title: The topic.
        file: The name of the source notebook, and of each edition's module with the questions.
        editions: The question names of each edition, in order.
    """

    name: str
    title: str
    file: str
    editions: tuple[tuple[str, ...], ...]

    @property
    def label(self) -> str:
        """The name in a gradebook, such as "Sheet 3". It is always in English."""
        return f"Sheet {self.name}" if self.name.isdecimal() else "Final sheet"

    @property
    def translated_label(self) -> str:
        """The label in the current language."""
        return (
            tr("Sheet {number}", number=self.name) if self.name.isdecimal() else tr("Final sheet")
        )

    @property
    def translated_title(self) -> str:
        """The topic in the current language."""
        return {
            "Measure": trc("sheet title", "Measure"),
            "Replicate": trc("sheet title", "Replicate"),
            "Sentinel": trc("sheet title", "Sentinel"),
            "Cluster": trc("sheet title", "Cluster"),
            "Shard": trc("sheet title", "Shard"),
            "Choose": trc("sheet title", "Choose"),
            "Cache": trc("sheet title", "Cache"),
            "Chapters 1 to 4": trc("sheet title", "Chapters 1 to 4"),
        }.get(self.title, self.title)

    @property
    def heading(self) -> str:
        """The label and the topic in the current language, such as "Sheet 3: Sentinel"."""
        return tr("{sheet}: {topic}", sheet=self.translated_label, topic=self.translated_title)

    @property
    def edition(self) -> int:
        """The number of the newest edition, counted from 1."""
        return len(self.editions)

    def questions(self, edition: int | None = None) -> tuple[Question, ...]:
        """Return the questions of an edition, by default the newest.

        Raises:
            ValueError: This version of redislab has no such edition.
        """
        number = self.edition if edition is None else edition
        if not 1 <= number <= self.edition:
            raise ValueError(
                f"sheet {self.name} has no edition {number} in this version of redislab,"
                f" which supports 1 to {self.edition}: upgrade redislab"
            )
        by_name: dict[str, Question] = {}
        for edition_so_far in range(1, number + 1):  # a later edition has only what it changes
            module = import_module(f"redislab.sheets.edition{edition_so_far}.{self.file}")
            by_name |= {x.name: x for x in vars(module).values() if isinstance(x, Question)}
        return tuple(by_name[name] for name in self.editions[number - 1])

    def points(self, edition: int | None = None) -> dict[str, int]:
        """Return the points of each question of an edition, by name and in order."""
        return {each.name: each.points for each in self.questions(edition)}

    def origin(self, question: str) -> str:
        """Return the name of the sheet that defines a question."""
        return self.name


SHEETS = {
    each.name: each
    for each in (
        CatalogEntry(
            "1",
            "Measure",
            "measure",
            (("request", "received", "memory", "clients", "pipeline", "cache"),) * 2,
        ),
        CatalogEntry(
            "2",
            "Replicate",
            "replicate",
            (("broken", "backlog", "heir", "waiting", "rescue", "basket"),) * 2,
        ),
        CatalogEntry(
            "3",
            "Sentinel",
            "sentinel",
            (("died", "partition", "acknowledged", "patience", "survivor", "watcher", "drill"),)
            * 2,
        ),
        CatalogEntry(
            "4",
            "Cluster",
            "cluster",
            (("served", "together", "deaths", "stranded", "router", "partial"),) * 2,
        ),
        CatalogEntry(
            "5",
            "Shard",
            "shard",
            (("remapped", "joined", "owner", "burden", "ejected", "pool"),) * 2,
        ),
        CatalogEntry(
            "6",
            "Choose",
            "choose",
            (("cheapest", "backups", "copies", "machine", "smallest", "limit"),) * 2,
        ),
        CatalogEntry(
            "7",
            "Cache",
            "cache",
            (("burst", "bloom", "hits", "overlap", "races", "stampede", "missing"),),
        ),
        CatalogEntry(
            "final",
            "Chapters 1 to 4",
            "final",
            (("symptom", "lag", "unreachable", "partition", "payments", "durable"),) * 2,
        ),
    )
}


def own_name(text: str) -> str:
    """Return the name of an instructor's sheet as files and tables have it: "week-5"."""
    return "-".join(re.findall(r"[^\W_]+", unicodedata.normalize("NFKC", text).casefold()))


def find_sheet(name: str, own: CatalogEntry | None = None) -> CatalogEntry:
    """Look up a sheet by name: "3", "sheet 3", "sentinel", or that of the instructor's `own`.

    Raises:
        ValueError: There is no such sheet. The message lists the available ones.
    """
    if own is not None and own_name(name) == own.name:
        return own
    word = str(name).strip().casefold().removeprefix("sheet").strip(" -_")
    for each in SHEETS.values():
        if word in {each.name, each.file, each.title.casefold()}:
            return each
    available = ", ".join(f"{each.name} ({each.title})" for each in SHEETS.values())
    raise ValueError(f"unknown sheet {name!r}; available: {available}")
