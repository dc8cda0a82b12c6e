"""Exercise sheets with different numbers for every student, graded by simulation.

In a sheet's notebook:

    from redislab.sheets import Sheet

    sheet = Sheet("3")
    sheet.check("died", 7.4)

The notebooks in `notebooks/sheets/` are the source of every variant of a sheet. The command
`redislab sheets` generates the sheets for a class and grades the submissions.

Start with `questions.py`, which defines a question. `seeds.py` turns a student into its numbers,
`catalog.py` lists each sheet's editions, `audits.py` has stricter tests for old questions, and
`sheet.py` combines them for one student, in the language from `translation.py`. `disclosure.py`
tells the grader when a notebook asks for a solution. README.md has the rules for changing a
question.

- Questions are in `edition1/` and `edition2/`. `parsing/` reads their answers, and `trials/` runs
  those that are code, through `bridge/`.
- An instructor's own sheet is in `own_sheet.py`, with the questions that it includes from ours in
  `selection.py`. `own/` reads and tests it. `markers.py` finds the solutions in any sheet.
- `roster/` reads the class list, and `handout/` makes the sheets.
- `submissions/` reads what comes back, `runner/` runs it, and `grader/` grades it.
- `cli/` is the command, and `course/` has the key and writes the course's private files.
"""

from redislab.sheets.sheet import Sheet

__all__ = ["Sheet"]
