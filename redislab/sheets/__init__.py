"""Exercise sheets with different numbers for every student, graded by simulation.

In a sheet's notebook:

    from redislab.sheets import Sheet

    sheet = Sheet("3")
    sheet.check("died", 7.4)

The notebooks in `notebooks/sheets/` are the source of every variant of a sheet. The command
`redislab sheets` generates the sheets for a class and grades the submissions.

Read the files in this order:

- Questions. `seeds.py` turns a student into a seed and the seed into numbers. `questions.py`
  defines a question, `forms.py`, `quantities.py` and `pasted_text.py` parse answers, and
  `catalog.py` lists each sheet's editions. The first edition has a file per sheet, such as
  `sentinel.py`; `edition2/` has the changes, and `wordings.py` the earlier texts of reworded
  choices. `sheet.py` combines them for one student.
- Handing out. `classlist.py` reads a class list with the steps in `roster/`. `notebooks.py`
  generates the student's and the instructor's notebook from a source, and `printing.py` prints
  them. `translation.py` provides a source in another language, and `repository.py` the address
  that students clone.
- Submissions. `archives.py` reads folders and zip files, `submission.py` reads a notebook,
  `uploaders.py` identifies who uploaded it, and `matching.py` matches it to a student.
- Running a notebook. `sandbox.py` starts `child.py`, which runs cells with `cellcode.py` and
  `interpreter.py`; `answers.py` decides which value counts. `function_host.py`, `standins.py` and
  `messages.py` run a student's function against a lab, for the tests in `programs.py`.
  `application_host.py` and `application_standins.py` build on them to run a `get` and an `update`,
  for the tests in `cache_trials.py`.
- Grades. `grading.py` judges the answers, and `results.py` and `overrides.py` finalize the grades.
  `grades.py`, `report.py`, `feedback.py` and `gradebook.py` write them out.
- `command.py` parses the command line for `command_make.py` and `command_grade.py`.
"""

from redislab.sheets.sheet import Sheet

__all__ = ["Sheet"]
