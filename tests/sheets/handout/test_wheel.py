"""The wheel that is built in an instructor's clone has the whole package, and nothing private."""

import shutil
import subprocess
import sys
from zipfile import ZipFile

import pytest

from tests.conventions.source_files import ROOT
from tests.prerequisites import skip_or_fail

pytestmark = pytest.mark.end_to_end

PRIVATE_FILES = ("course.key", "marks.csv", "sheet-1-ada.ipynb", "answers.ipynb", "ada/1.html")
SOURCES = {"redislab/": "redislab/", "notebooks/sheets/": "redislab/sheets/sources/"}


def test_the_wheel_has_every_tracked_file_and_no_other(tmp_path):
    if not (ROOT / ".git").exists():
        skip_or_fail("this is not a Git checkout")
    listed = subprocess.check_output(["git", "ls-files", *SOURCES], cwd=ROOT, text=True).split()
    for name in (*listed, "pyproject.toml", "README.md", "LICENSE", "_config.yml"):
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(ROOT / name, tmp_path / name)
    for path in (tmp_path / folder / name for folder in SOURCES for name in PRIVATE_FILES):
        path.parent.mkdir(exist_ok=True)
        path.write_text("private", encoding="utf-8")

    pip = [sys.executable, "-m", "pip", "--quiet", "wheel", "--no-deps", "."]
    subprocess.run(pip, cwd=tmp_path, check=True)

    [wheel] = tmp_path.glob("*.whl")
    with ZipFile(wheel) as archive:
        packed = {name for name in archive.namelist() if ".dist-info/" not in name}
    expected = {
        target + name.removeprefix(folder)
        for folder, target in SOURCES.items()
        for name in listed
        if name.startswith(folder) and not name.endswith("/README.md")  # those are for contributors
    }
    assert packed == expected | {"redislab/sheets/sources/_config.yml"}
