"""Read what students handed in, and decide whose it is. Start with `hand_ins.py`, which keeps it.

`archives.py` reads folders and zip files, `submission.py` a notebook, `uploaders.py` a file's name,
and `upload_times.py` Moodle's times. `matching.py` turns the files into the `records.py` that the
grader gets, with the instructor's `overrides.py`, which are read by `override_file.py`.
"""
