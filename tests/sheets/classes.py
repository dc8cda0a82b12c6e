"""Students for tests: their seeds, and their answers from the solutions of a sheet's notebook."""

from redislab.sheets import Sheet, notebooks
from redislab.sheets.catalog import SHEETS, entry
from redislab.sheets.seeds import seed_of

KEY = "a key for tests"
EDITIONS = [(name, n + 1) for name, each in SHEETS.items() for n in range(each.edition)]


def sheet_of(name, student, edition=None):
    """The sheet of a student."""
    return Sheet(name, student=str(student), seed=seed_of(KEY, name, str(student)), edition=edition)


def solutions(sheet):
    """The answers that the solutions of the sheet's source give for a student's numbers."""
    names = {"sheet": sheet}
    for cell in notebooks.source(entry(sheet.entry.name), sheet.edition)["cells"]:
        if notebooks.question_of(cell):
            exec(notebooks.text_of(cell), names)
    return {name: names[name] for name in sheet.questions}


def unanswered(sheet):
    """What a student's notebook has before anything was answered."""
    names = {"sheet": sheet}
    for cell in notebooks.for_student(entry(sheet.entry.name), sheet)["cells"]:
        if notebooks.question_of(cell):
            exec(notebooks.text_of(cell), names)
    return {name: names[name] for name in sheet.questions}
