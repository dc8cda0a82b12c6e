"""The options that are decisions. A course remembers them until they are given another value."""

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial

from redislab.sheets.cli.console import print_line
from redislab.sheets.cli.options import Options
from redislab.sheets.course import privacy
from redislab.sheets.course.settings import Settings
from redislab.sheets.roster.classlist import ClassListError, Roster, read_roster

COLUMN_OPTIONS = ("id_column", "name_column")
GRADING_OPTIONS = ("gradebook_column", "missing_zero", "seconds")


def roster_of(options: Options, settings: Settings, sheets: Sequence[str] = ()) -> Roster | None:
    """Read the class list, if one is given, and print how it was read.

    It is read by the columns that were chosen for all of `sheets`, if it has them.
    """
    if options.students is None:
        if options.id_column or options.name_column:
            raise ValueError("--id-column and --name-column need a class list: add --students")
        return None
    privacy.keep_private([options.students])
    read = partial(read_roster, options.students, encoding=table_encoding(options, settings))
    given = {name: getattr(options, name) for name in COLUMN_OPTIONS}
    columns, roster = dict(given), None
    for name in COLUMN_OPTIONS:
        chosen = {settings.read(sheet).get(name) for sheet in sheets}
        if given[name] is None and len(chosen) == 1:
            columns[name] = chosen.pop()
    if columns != given:
        with suppress(ClassListError):  # another kind of export has other columns
            roster = read(**columns)
    roster = roster or read(**given)
    print_line(roster.describe())
    return roster


def table_encoding(options: Options, settings: Settings) -> str | None:
    """Return the encoding of the tables that aren't Unicode."""
    return options.encoding or settings.read().get("encoding")


def for_sheet(options: Options, settings: Settings, sheet: str) -> Options:
    """Return the options with those that a sheet was last graded with, and print the latter."""
    values = settings.read(sheet)
    taken = {x: values[x] for x in GRADING_OPTIONS if values.get(x) and getattr(options, x) is None}
    for name, value in taken.items():
        shown = "(--no-missing-zero takes it back)" if name == "missing_zero" else value
        print_line(f"As before for sheet {sheet}: --{name.replace('_', '-')} {shown}")
    return replace(options, **taken)


def decisions_in(options: Options, roster: Roster | None) -> dict[str, object]:
    """Return the given options that a sheet's settings keep."""
    values = {x: getattr(options, x) for x in ("edition", *COLUMN_OPTIONS, *GRADING_OPTIONS)}
    for name, value in values.items():
        # In the next export, a number may be another column's.
        if roster and name.endswith("_column") and value and value.isdecimal():
            values[name] = roster.layout.heading(int(value) - 1) or value
    return {name: value for name, value in values.items() if value is not None}
