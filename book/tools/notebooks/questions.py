"""Let a reader's answers to predictions outlast a change of wording or of language.

The views know a question by its text. So a page introduces each of its predictions to
`progress.js`, which stores the answer under the name of the prediction's variable, and a choice as
its position. A prediction that asks something else therefore needs a new variable name.

Earlier releases stored the English texts instead. `book/released-questions.json` has those, by
lesson and by variable, so that every edition can find such an answer. Where they changed between
releases, the earlier ones are under "earlier".
"""

import json
import re
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from book.tools.notebooks.outputs import cell_recordings

RELEASED_QUESTIONS = Path("book") / "released-questions.json"

_PREDICTION_NAME = re.compile(r"(?m)^(\w+) = predict\(")
_INTRODUCTION = re.compile(r"<script>window\.redislabQuestion\?\.\((.*?)\)</script>")


def released_wordings(root: Path, name: str) -> dict[str, list[dict[str, Any]]]:
    """Return the released wordings of a lesson's predictions by variable, the latest first."""
    path = root / RELEASED_QUESTIONS
    released = json.loads(path.read_text(encoding="utf-8")).get(name, {}) if path.exists() else {}
    return {
        variable: [_wording(each) for each in (latest, *latest.get("earlier", []))]
        for variable, latest in released.items()
    }


def add_rewordings(root: Path, name: str, notebook: Any) -> None:
    """Add a script to the output of each prediction of an executed lesson, in place."""
    origin = notebook.metadata.get("redislab", {}).get("split_from", name)
    released = released_wordings(root, origin)
    for cell in notebook.cells:
        if cell.cell_type != "code":
            continue
        questions = [each["meta"] for each in cell_recordings(cell) if each["kind"] == "predict"]
        for variable, now in zip(_PREDICTION_NAME.findall(cell.source), questions, strict=False):
            about = {"name": variable, **_wording(now), "released": released.get(variable, [])}
            text = json.dumps(about, ensure_ascii=False).replace("<", "\\u003c")
            # An output of its own would be an empty box with a margin.
            data = next(each.data for each in cell.outputs if "text/html" in each.get("data", {}))
            data["text/html"] += f"<script>window.redislabQuestion?.({text})</script>"


def introductions(cell: Any) -> list[dict[str, Any]]:
    """Return what `add_rewordings` has added to a code cell, for each of its predictions."""
    html = "".join("".join(each.get("data", {}).get("text/html", "")) for each in cell.outputs)
    return [json.loads(found) for found in _INTRODUCTION.findall(html)]


def _wording(question: Mapping[str, Any]) -> dict[str, Any]:
    return {"question": question["question"], "choices": question["choices"]}
