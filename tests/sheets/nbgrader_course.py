"""Run the real nbgrader, from a separate folder, on a test course of exercise sheets.

nbgrader depends on a second notebook server and on server extensions, which should stay out of the
book's environment. Without those dependencies, it needs only four small packages.
"""

import csv
import os
import subprocess
import sys
from pathlib import Path

from tests.conventions.source_files import ROOT
from tests.installs import pip_packages

PACKAGES = ("nbgrader==0.9.6", "alembic==1.21.0", "Mako==1.4.6", "RapidFuzz==4.1.0")
NBGRADER = pip_packages("nbgrader", "--no-deps", *PACKAGES)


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
        packages = NBGRADER.require()
        # It looks for `alembic` on the PATH, and for Jupyter's files at home.
        paths = [str(packages / "bin"), str(Path(sys.executable).parent), os.environ["PATH"]]
        done = subprocess.run(
            [sys.executable, "-m", "nbgrader", command, *self._arguments(command)],
            cwd=self.folder,
            env=os.environ
            | {
                "PYTHONPATH": os.pathsep.join([str(packages), str(ROOT)]),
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
