"""Exercise sheets: every student gets numbers of their own, and the simulation knows the answers.

In a sheet's notebook:

    from redislab.sheets import Sheet

    sheet = Sheet("3")
    sheet.check("died", 7.4)

The notebooks in `notebooks/sheets/` are the source of all forms of a sheet. On the command line,
`redislab sheets` makes them for a class, and grades what comes back.

Read the files in this order:

- Questions. `seeds.py` turns a student into a seed and the seed into numbers. `questions.py`
  defines a question, `forms.py` and `quantities.py` read answers, and `catalog.py` lists each
  sheet's editions. The first edition has a file per sheet, such as `sentinel.py`; `edition2/` has
  what changed since. `sheet.py` puts them together for one student.
- Handing out. `classlist.py` reads a class list with the steps in `roster/`. `notebooks.py` makes
  the student's and the instructor's notebook from a source, and `printing.py` prints them.
- Hand-ins. `archives.py` reads folders and zip files, `handedin.py` a notebook, `uploaders.py`
  identifies who uploaded it, and `matching.py` matches it to a student.
- Running a notebook. `sandbox.py` starts `child.py`, which runs cells with `cellcode.py` and
  `interpreter.py`; `answers.py` decides which value counts. `wires.py`, `standins.py` and
  `messages.py` run a student's function against a lab, for the trials of `programs.py`.
- Grades. `grading.py` judges the answers, and `results.py` and `overrides.py` settle the grades.
  `grades.py`, `report.py`, `feedback.py` and `gradebook.py` write them out.
- `command.py` parses the command line for `command_make.py` and `command_grade.py`.
"""

from redislab.sheets.sheet import Sheet

__all__ = ["Sheet"]
