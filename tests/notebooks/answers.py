"""Load a lesson's expected answers, and extract the actual answers from an executed notebook.

`answers/<lesson>.yml` has one line per prediction, keyed by its variable name in the notebook:

    bytes_guess: 33
    write_guess: The replica refuses

A prediction is a question that the reader answers before running an experiment. The lesson computes
the correct answer instead of measuring it, so it is the same in every world and with every seed.
"""

import json
import re
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

import nbformat
import yaml

from book.tools.solutions import SOLUTION_TAG

ANSWERS_FOLDER = Path(__file__).parent / "answers"
_EMBEDDED_RECORDING = re.compile(
    r'<script type="application/json">(\{"events":.*?)</script>', re.DOTALL
)


def expected_answers(name: str) -> dict[str, str | float]:
    """Return a lesson's expected answers by prediction."""
    path = ANSWERS_FOLDER / f"{Path(name).name}.yml"
    return yaml.safe_load(path.read_text(encoding="utf-8"))


def checks(notebook: Any) -> Iterator[tuple[str, Any]]:
    """Yield the name of each prediction that a notebook checks, with the checking cell."""
    for cell in notebook.cells:
        if cell.cell_type == "code":
            for name in re.findall(r"(?m)^check\(\s*(\w+)", cell.source):
                yield name, cell


def check_results(executed: Path) -> dict[str, Mapping[str, Any]]:
    """Return the result of each check in an executed notebook, by prediction.

    The relevant keys are `answer`, and `agrees`: whether the run matched the rule's answer.
    """
    notebook = nbformat.read(executed, as_version=4)
    return {name: _check_result_of(cell) for name, cell in checks(notebook)}


def solution_outcomes(executed: Path) -> list[list[str]]:
    """Return what the checker said about each solution in an executed notebook."""
    return [
        re.findall(r'data-outcome=\\"([a-z ]+)', json.dumps(cell.outputs))
        for cell in nbformat.read(executed, as_version=4).cells
        if SOLUTION_TAG in cell.metadata.get("tags", [])
    ]


def _check_result_of(cell: Any) -> Mapping[str, Any]:
    for output in cell.outputs:
        page = "".join(output.get("data", {}).get("text/html", ""))
        for found in _EMBEDDED_RECORDING.findall(page):
            recording = json.loads(found)
            if recording["kind"] == "check":
                return recording["meta"]
    raise AssertionError(f"this cell shows no verdict:\n{cell.source}")


def deprecation_warnings(executed):
    """Return the lines in which an executed notebook's outputs show a deprecation warning."""
    outputs = str([cell.get("outputs") for cell in json.loads(executed.read_bytes())["cells"]])
    return re.findall(r"(?:Deprecation|Future)Warning: .{0,100}", outputs)
