"""Install packages into a folder that several test processes may ask for at once."""

import tempfile
from pathlib import Path


def install_once(folder, fill):
    """Return the folder. If it is missing, `fill(target)` creates it under another name first."""
    if folder.exists():
        return folder
    folder.parent.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=folder.parent) as scratch:
        target = Path(scratch, "packages")
        fill(target)
        try:
            target.rename(folder)
        except OSError:
            if not folder.exists():  # otherwise, another test process was faster
                raise
    return folder
