"""Turn answers into grades. Start with `grading.py`, which scores a notebook.

`own_marks.py` scores an instructor's own questions. `results.py` picks one grade per student, and
`regrading.py` combines these with the earlier ones in `record.py`. `grades.py`, `feedback.py` and
`gradebook.py` write them.
"""
