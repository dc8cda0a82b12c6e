"""Read what students handed in, and decide whose it is. Start with `matching.py`.

`archives.py` reads folders and zip files, `submission.py` a notebook, `uploaders.py` a file's name,
and `overrides.py` the instructor's corrections, with `tables.py`. `store.py` keeps the hand-ins,
and `repeats.py` relates them to later ones. `records.py` has the data that the grader gets.
"""
