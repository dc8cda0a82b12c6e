"""nbconvert's HTML keeps a notebook's charts, and doesn't tell its reader to run cells."""

import nbformat
import pytest
from bs4 import BeautifulSoup
from nbclient import NotebookClient
from nbconvert import HTMLExporter

pytestmark = pytest.mark.notebook

SOURCE = """\
from redislab import SingleLab
from redislab.views.diagrams.figures import styled_figure

display(styled_figure("A chart", alt="An empty chart", x="x", y="y"), SingleLab().view())
"""


def test_export_has_the_chart_and_hides_the_advice_to_run_cells(tmp_path, monkeypatch):
    monkeypatch.delenv("PLOTLY_RENDERER", raising=False)
    monkeypatch.setenv("IPYTHONDIR", str(tmp_path))
    notebook = nbformat.v4.new_notebook(cells=[nbformat.v4.new_code_cell(SOURCE)])
    NotebookClient(notebook, kernel_name="python3").execute(cwd=tmp_path)
    for template in ("lab", "classic"):
        html, _ = HTMLExporter(template_name=template).from_notebook_node(notebook)
        page = BeautifulSoup(html, "html.parser")
        assert len(page.select(".plotly-graph-div")) == 1
        [notice] = page.select(".rl-notice")
        selector, _, rule = page.select_one(".rl-saved > style").string.partition("{")
        assert "display: none" in rule
        assert page.select(selector) == [notice]
