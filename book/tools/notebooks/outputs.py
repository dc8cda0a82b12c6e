"""Convert the outputs of an executed notebook for a static page with no kernel and no network.

A widget is replaced with its HTML fallback, a recording that our own script plays. A chart's data
is embedded in the page and drawn by the site's single copy of plotly.js. An output that would not
work on the page, or would load external resources, is a build error.

A page shows all outputs at once, which could reveal a result before the reader has predicted it.
The cells between a question and its check are therefore tagged, and book.js covers their outputs
until the question is answered.
"""

import html
import json
import re
from collections.abc import Iterator, Sequence
from typing import Any
from urllib.parse import quote

from book.tools.notebooks.notices import add_failure_notice
from book.tools.notebooks.standalone import standalone_cells
from redislab.views.core.static_html import WIDGET_MIME_TYPE, for_site

PLOTLY_MIME_TYPE = "application/vnd.plotly.v1+json"
CHART_HEIGHT = 420

PAPERMILL_ERROR_TAG = "papermill-error-cell-tag"
"""The tag of the Markdown cells that papermill adds to a failed notebook."""

_EXTERNAL_RESOURCE = re.compile(
    r"""(?:src|href)\s*=\s*["']?(?:https?:)?//[^"'\s>]+["']?[^>]*>|import\s*\(?["']https?://""",
    re.IGNORECASE,
)
_ANCHOR_TAG = re.compile(r"<a\s[^>]*>", re.IGNORECASE)
_EMBEDDED_RECORDING = re.compile(
    r'<script type="application/json">(\{"events":.*?)</script>', re.DOTALL
)


class OutputError(Exception):
    """An output cannot be shown on a static page; the message names the notebook and the cell.

    `cell` is the offending cell, if known.
    """

    cell: Any = None


def with_outputs(notebook: Any, executed: Any) -> Any:
    """Return `notebook` with the outputs of a run, which may predate edits to its prose.

    If the code has been edited since the run, return the executed notebook instead.
    """
    cells = [cell for cell in notebook.cells if cell.cell_type == "code"]
    executed_cells = [cell for cell in executed.cells if cell.cell_type == "code"]
    injected = [cell for cell in executed_cells if "injected-parameters" in _tags(cell)]
    if injected:
        index = next(
            index for index, cell in enumerate(notebook.cells) if "parameters" in _tags(cell)
        )
        notebook.cells.insert(index + 1, injected[0])
        cells.insert(executed_cells.index(injected[0]), injected[0])
    if [cell.source for cell in cells] != [cell.source for cell in executed_cells]:
        executed.cells = [cell for cell in executed.cells if PAPERMILL_ERROR_TAG not in _tags(cell)]
        return executed
    for cell, executed_cell in zip(cells, executed_cells, strict=True):
        cell.outputs, cell.execution_count = executed_cell.outputs, executed_cell.execution_count
    notebook.metadata["language_info"] = executed.metadata.get("language_info", {})
    return notebook


def make_static(notebook: Any, name: str) -> None:
    """Make a notebook's outputs static, in place. Raises OutputError if one cannot be converted."""
    add_failure_notice(notebook)
    for_site(notebook)
    notebook.metadata.pop("papermill", None)
    for number, cell in enumerate(notebook.cells, start=1):
        cell.metadata.pop("papermill", None)
        cell.metadata.pop("execution", None)
        if cell.cell_type != "code":
            continue
        where = f"{name}.ipynb, cell {number}"
        outputs: list[Any] = []
        for output in cell.outputs:
            # A busy kernel can flush in the middle of a line, where myst-nb would break it.
            if (
                output.output_type == "stream"
                and outputs
                and outputs[-1].get("name") == output.name
            ):
                outputs[-1].text += output.text
                continue
            if output.output_type in {"display_data", "execute_result"}:
                try:
                    output.data = _static_data(output.data, where)
                except OutputError as problem:
                    problem.cell = cell
                    raise
                output.metadata = {}
            outputs.append(output)
        cell.outputs = outputs
    code_cells = [cell for cell in notebook.cells if cell.cell_type == "code"]
    tag_predictions(code_cells)
    for cell in standalone_cells(code_cells):
        _add_tag(cell, "standalone")


def embed_attachments(notebook: Any) -> None:
    """Move the images that were pasted into Markdown cells into their links, in place."""
    for cell in notebook.cells:
        for name, bundle in cell.pop("attachments", {}).items():
            kind, data = next(iter(bundle.items()))
            address = f"data:{kind};base64,{''.join(data.split())}"
            for spelling in (name, quote(name)):
                cell.source = cell.source.replace(f"attachment:{spelling}", address)


def tag_predictions(cells: Sequence[Any]) -> None:
    """Tag the cells that ask for a prediction (`asks`) and those that would reveal it (`waits`).

    `cells` are the code cells in order, and are modified in place. A cell gets `waits` if it has
    output and lies between a question and its check. A question without a check causes no tags.
    A waiting cell with a view, a chart or a timeline also gets `figure`, so its cover can say so.
    """
    questions = [
        [(each["kind"], each["meta"].get("question")) for each in cell_recordings(cell)]
        for cell in cells
    ]
    for index, recordings in enumerate(questions):
        for kind, question in recordings:
            checked = ("check", question)
            last = next((i for i in range(index + 1, len(cells)) if checked in questions[i]), None)
            if kind != "predict" or last is None:
                continue
            _add_tag(cells[index], "asks")
            for between in cells[index + 1 : last]:
                if between.outputs:
                    _add_tag(between, "waits")
                if has_figure(between):
                    _add_tag(between, "figure")


def cell_recordings(cell: Any) -> Iterator[dict[str, Any]]:
    """Yield each recording in a cell's outputs, as JSON data."""
    for output in cell.outputs:
        page = "".join(output.get("data", {}).get("text/html", ""))
        for found in _EMBEDDED_RECORDING.findall(page):
            yield json.loads(found)


def has_figure(cell: Any) -> bool:
    """Return whether a cell's outputs have a view, a chart or a timeline."""
    html = "".join("".join(output.get("data", {}).get("text/html", "")) for output in cell.outputs)
    kinds = {each["kind"] for each in cell_recordings(cell)}
    return bool(kinds - {"predict", "check"} or re.search(r'class="lab-(chart|timeline)\b', html))


def _tags(cell: Any) -> list[str]:
    return list(cell.metadata.get("tags", []))


def _add_tag(cell: Any, tag: str) -> None:
    tags = cell.metadata.setdefault("tags", [])
    if tag not in tags:
        tags.append(tag)


def chart_html(figure: dict[str, Any], where: str = "chart") -> str:
    """Return the HTML that embeds one plotly figure; book.js draws it.

    The alt text comes from `layout.meta.alt`, or else from the chart's title.
    """
    layout = figure.get("layout", {})
    alt = _alt_text(layout)
    if not alt:
        raise OutputError(f"{where}: a chart needs a title, or alt text in layout.meta['alt']")
    height = int(layout.get("height") or CHART_HEIGHT)
    data = {"data": figure.get("data", []), "layout": layout}
    text = json.dumps(data, separators=(",", ":")).replace("</", "<\\/")
    label = html.escape(alt, quote=True)
    return (
        f'<div class="lab-chart" role="img" aria-label="{label}" style="height: {height}px">'
        f'<script type="application/json">{text}</script>'
        f"<noscript><p>{label}</p></noscript></div>"
    )


def _static_data(data: dict[str, Any], where: str) -> dict[str, Any]:
    """Convert an output's MIME bundle for a static page, or raise OutputError."""
    if PLOTLY_MIME_TYPE in data:
        return {"text/html": chart_html(data[PLOTLY_MIME_TYPE], where)}
    if WIDGET_MIME_TYPE in data:
        shown = str(data.get("text/plain", "a widget"))[:80]
        raise OutputError(f"{where}: {shown} has no HTML to show on a page without a kernel")
    page = data.get("text/html")
    if page is not None:
        found = _EXTERNAL_RESOURCE.search(_ANCHOR_TAG.sub("", "".join(page)))
        if found:
            raise OutputError(f"{where}: its HTML loads {found.group(0)[:80]}")
    return dict(data)


def _alt_text(layout: dict[str, Any]) -> str:
    meta = layout.get("meta")
    if isinstance(meta, dict) and meta.get("alt"):
        return str(meta["alt"])
    title = layout.get("title", "")
    text = title.get("text", "") if isinstance(title, dict) else str(title)
    return re.sub(r"<[^>]+>", " ", text).strip()
