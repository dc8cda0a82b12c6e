"""Read and test an instructor's notebook, which includes our questions and adds nbgrader's kind.

Start with `reading.py`, which turns the file into an `OwnSheet`, with `grouping.py` for the
questions, and `variables.py` for mistakes in the use of names. `running.py` runs the tests in the
grader's sandbox: on the solutions for `proof.py`, and on the cells that `written.py` finds in a
submission.
"""
