"""The first edition of the questions, in a file per sheet. Start with `measure.py`, for sheet 1."""
