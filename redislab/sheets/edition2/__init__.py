"""The second edition of the exercise sheets; `catalog.py` takes unchanged questions from the first.

Start with `measure.py`, for sheet 1.

Every question here follows four rules, which `tests/sheets/test_fairness.py` checks:

- The simulation that judges an answer does what the question's text describes.
- No fixed answer earns points for most students. Functions are the exception, because a correct
  one is correct for everybody.
- Doing nothing earns nothing.
- An answer that meets more of the requirements earns at least as much (`scoring.py`).
"""
