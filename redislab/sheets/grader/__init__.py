"""Turn answers into grades. Start with `grading.py`, which scores a notebook.

`own_marks.py` scores an instructor's own questions, and `words.py` has their points for answers in
words. `cache.py` spares a notebook a second run. `results.py` picks one grade per student, also
from `old_records.py`. `grades.py`, `feedback.py` and `gradebook.py` write them.
"""
