"""The commands on the page for instructors work as pasted, in order and in one terminal."""

import csv
import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

from tests.conventions.source_files import ROOT

pytestmark = pytest.mark.end_to_end


def test_the_commands_lead_to_graded_sheets(tmp_path):
    page = (ROOT / "book" / "instructors.md").read_text(encoding="utf-8")
    blocks = re.findall(r"```console\n(.*?)```", page, re.DOTALL)
    script = "".join(each for each in blocks if "pip install" not in each).replace("$ ", "")
    download = "python -m zipfile -c download.zip submitted/*\n"  # the platform's part
    script = re.sub(r"(?m)^(?=.* download\.zip)", download, script)
    example = ROOT / "examples" / "own-questions" / "week-5.ipynb"
    script = re.sub(r"(?m)^(?=.* make week-5\.ipynb)", f"cp '{example}' .\n", script)
    (overrides,) = re.findall(r"```text\n(.*?)```", page, re.DOTALL)
    (tmp_path / "overrides.csv").write_text(overrides, "utf-8")
    script += (  # as the text describes it
        "cp ../overrides.csv .\n"
        "redislab sheets grade --students class.csv --sheet 3 --out last.csv"
        " --gradebook import.csv --missing-zero --replace-grades\n"
    )
    (tmp_path / "clone").mkdir()
    path = f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"
    done = subprocess.run(
        ["bash", "-ec", script],
        cwd=tmp_path / "clone",
        env={**os.environ, "PATH": path},
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.returncode == 0, done.stdout + done.stderr
    folder = tmp_path / "trial-class"
    ada, ben = csv.DictReader((folder / "grades.csv").read_text("utf-8-sig").splitlines())
    assert (ada["points"], ben["points"]) == (ada["of"], "")
    assert re.fullmatch(
        r"NEEDS REVIEW: .+\.ipynb is the instructor's edition, with solutions",
        ada["notes"].splitlines()[0],
    )
    assert "REVIEW" not in ben["notes"]
    assert (folder / ada["file"]).read_bytes() == (folder / "submitted/4711.ipynb").read_bytes()
    assert len(list(folder.glob("sheets/*.ipynb"))) == 4
    assert len(list(folder.glob("feedback/*-4711.html"))) == 2
    assert not (folder / "feedback/sheet-week-5-4712.html").exists()
    imported = csv.DictReader((folder / "import.csv").read_text("utf-8-sig").splitlines())
    assert [row["Sheet 3"] for row in imported] == ["20", "0.5"]
    ada, ben = csv.DictReader((folder / "week-5.csv").read_text("utf-8-sig").splitlines())
    assert (ada["points"], ada["of"], ben["points"]) == ("7", "9", "")
    assert "NEEDS REVIEW: Question 4 (sessions): It is graded by hand." in ada["notes"]
