"""Turn answers into grades. Start with `grading.py`, which scores a notebook.

`results.py` picks one grade per student, which `grades.py`, `feedback.py` and `gradebook.py` write.
"""
