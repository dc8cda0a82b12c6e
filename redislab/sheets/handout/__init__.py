"""Make the sheets that students get. Start with `notebooks.py`, which generates them.

`source_check.py` keeps model answers out of them, `printing.py` prints them, `course_key.py` has
the secret behind their numbers, and `repository.py` finds the address that students clone.
`outputs.py` writes every file of the commands, with `unedited.py` to recognize a blank sheet, and
`privacy.py` to keep secrets from other users and out of Git. `moodle_zip.py` packs sheets and
feedback pages for an upload to Moodle. `own_cells.py` puts an instructor's own sheet together, and
`stamps.py` notices if it changes after the handout.
"""
