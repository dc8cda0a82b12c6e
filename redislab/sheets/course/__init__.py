"""The private files in a course's folder.

`course_key.py` has the secret behind the sheets' numbers. `outputs.py` writes the commands' files,
and never over an edit. `privacy.py` keeps them from other users and out of Git.
"""
