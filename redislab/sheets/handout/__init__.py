"""Make the sheets that students get. Start with `notebooks.py`, which generates them.

`printing.py` prints them, `course_key.py` has the secret behind their numbers, `privacy.py` keeps
secrets out of Git, and `repository.py` finds the address that students clone.
"""
