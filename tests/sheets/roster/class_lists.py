"""Class lists for tests, read from a file as the commands read them."""

import tempfile
from pathlib import Path

from redislab.sheets.roster.classlist import read_roster


def students_in(text):
    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder, "class.csv")
        path.write_bytes(text.encode())
        return read_roster(path).students
