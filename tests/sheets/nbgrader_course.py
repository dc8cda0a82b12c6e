"""Install the real nbgrader in a separate folder, and run it on a test course of exercise sheets.

nbgrader depends on a second notebook server and on server extensions, which should stay out of the
book's environment. Without those dependencies, it needs only four small packages.
"""

import csv
import os
import shutil
import subprocess
import sys
from pathlib import Path

from tests.conventions.source_files import ROOT

INSTALL_FOLDER = ROOT / "_build" / "nbgrader"
PACKAGES = ("nbgrader==0.9.6", "alembic==1.20.1", "Mako==1.4.3", "RapidFuzz==4.0.1")


def install():
    """Install nbgrader into its folder if needed. Return an error message, or ""."""
    if (INSTALL_FOLDER / "complete").exists():
        return ""
    shutil.rmtree(INSTALL_FOLDER, ignore_errors=True)
    pip = [sys.executable, "-m", "pip", "--disable-pip-version-check", "--quiet", "install"]
    done = subprocess.run(
        [*pip, "--no-deps", "--target", str(INSTALL_FOLDER), *PACKAGES],
        capture_output=True,
        text=True,
        check=False,
    )
    if done.returncode:
        return done.stderr.strip().splitlines()[-1]
    (INSTALL_FOLDER / "complete").touch()
    return ""


class Course:
    """An nbgrader course folder with one assignment.

    Args:
        folder: An empty folder.
        assignment: The name of the assignment.
    """

    def __init__(self, folder, assignment):
        self.folder = folder
        self.assignment = assignment
        for name in ("source", "submitted"):
            (folder / name).mkdir()

    def write_notebook(self, text, *path_parts):
        """Write a notebook below the course's folder."""
        path = self.folder.joinpath(*path_parts, self.assignment, "sheet.ipynb")
        path.parent.mkdir(parents=True)
        path.write_text(text, encoding="utf-8")

    def run(self, command):
        """Run an nbgrader command and return its log."""
        # It looks for `alembic` on the PATH, and for Jupyter's files at home.
        paths = [str(INSTALL_FOLDER / "bin"), str(Path(sys.executable).parent), os.environ["PATH"]]
        done = subprocess.run(
            [sys.executable, "-m", "nbgrader", command, *self._arguments(command)],
            cwd=self.folder,
            env=os.environ
            | {
                "PYTHONPATH": os.pathsep.join([str(INSTALL_FOLDER), str(ROOT)]),
                "PATH": os.pathsep.join(paths),
                "HOME": str(self.folder),
            },
            capture_output=True,
            text=True,
            check=False,
        )
        assert done.returncode == 0, done.stderr[-3000:]
        return done.stderr

    def _arguments(self, command):
        return () if command == "export" else (self.assignment,)

    def scores(self):
        """Return each student's score and maximum score."""
        self.run("export")
        with (self.folder / "grades.csv").open(encoding="utf-8", newline="") as file:
            return {
                row["student_id"]: (float(row["score"]), float(row["max_score"]))
                for row in csv.DictReader(file)
            }
