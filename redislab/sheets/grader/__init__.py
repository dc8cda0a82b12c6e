"""Turn answers into grades. Start with `grading.py`, which gives a notebook its `marks.py`.

`own_marks.py` scores an instructor's own questions, and `words.py` has their points for answers in
words. `cache.py` spares a notebook a second run. `results.py` picks one grade per student, with the
points from `overriding.py`. `grades.py`, `feedback.py` and `gradebook.py` write them. `history.py`
tells which of them have changed since the last run. `upgrade.py` converts what versions 2.0 and 2.1
stored, and `merging.py` brings in an assistant's course.
"""
