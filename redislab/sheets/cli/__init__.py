"""The command `redislab sheets`. Start with `command.py`, which fills `options.py`.

`command_make.py` and `command_grade.py` do the work, and `report.py` and `console.py` print it.
`student_sheets.py` finds the sheet that they name, and `grade_files.py` has the grader's files.
"""
