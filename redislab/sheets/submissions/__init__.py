"""Read what students handed in, and decide whose it is. Start with `hand_ins.py`, which keeps it.

`archives.py` reads folders and zip files, `submission.py` a notebook, `uploaders.py` a file's name,
and `upload_times.py` Moodle's worksheet. `attempts.py` orders the uploads, and `matching.py` turns
them into the `records.py` that the grader gets, with the instructor's `overrides.py`, which are
read by `override_file.py`.
"""
