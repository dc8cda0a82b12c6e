"""The private files in a course's folder.

`course_key.py` has the secret behind the sheets' numbers. `outputs.py` writes the commands' files,
and never over an edit. `settings.py` has what a course remembers, such as a sheet's edition.
`privacy.py` keeps them all from other users and out of Git.
"""
