"""Make the sheets that students get. Start with `notebooks.py`, which generates them.

`source_check.py` keeps model answers out of them, `printing.py` prints them, `unedited.py`
recognizes a blank one, and `repository.py` finds the address that students clone. `moodle_zip.py`
packs sheets and feedback pages for an upload to Moodle. `own_cells.py` puts an instructor's own
sheet together, and `stamps.py` notices if it changes after the handout.
"""
