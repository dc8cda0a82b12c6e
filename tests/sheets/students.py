"""Test helpers that create a student's exercise sheet and run the answer cells of its notebook."""

from functools import cache

from redislab.sheets import Sheet
from redislab.sheets.catalog import SHEETS, find_sheet
from redislab.sheets.handout import notebooks
from redislab.sheets.seeds import seed_of

COURSE_KEY = "a key for tests"
# Every (sheet name, edition number) pair.
EDITIONS = [(name, n + 1) for name, each in SHEETS.items() for n in range(each.edition)]


def sheet_of(name, student, edition=None, language=None):
    """Return the sheet of a student."""
    seed = seed_of(COURSE_KEY, name, str(student))
    return Sheet(name, student=str(student), seed=seed, edition=edition, language=language)


def cached_sheet(name, student, edition=None):
    """Return a sheet that all tests share, so that each of its simulations runs only once."""
    return _cached_sheet(name, student, edition or SHEETS[name].edition)


_cached_sheet = cache(sheet_of)


def solutions(sheet):
    """Run the solution cells of the source with a student's numbers; return the answers."""
    names = {"sheet": sheet}
    for cell in notebooks.source(sheet.entry, sheet.edition, language=sheet.language)["cells"]:
        if notebooks.question_of(cell):
            exec(notebooks.text_of(cell), names)
    return {name: names[name] for name in sheet.questions}


def unanswered(sheet):
    """Return the answer variables of a student's untouched notebook."""
    names = {"sheet": sheet}
    for cell in notebooks.for_student(find_sheet(sheet.entry.name), sheet)["cells"]:
        if notebooks.question_of(cell):
            exec(notebooks.text_of(cell), names)
    return {name: names[name] for name in sheet.questions}
