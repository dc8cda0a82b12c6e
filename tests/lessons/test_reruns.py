"""A cell that sets up what it demonstrates shows the same result when a reader runs it again."""

import re

import pytest

from book.tools.solutions import read_notebook
from tests.conventions.source_files import ROOT

pytestmark = pytest.mark.end_to_end

RERUNS = {
    "04-cluster/slots-and-redirection": (
        ["lab = ", "client = ", "lab.reshard", "IMPORTING"],
        ["errorstat_ASK", "COUNTKEYSINSLOT"],
        r"ASK: \{'count': 10\}\nOK\n\(integer\) 0\nOK\nOK\n\(error\) MOVED",
    ),
    "01-measure/first-server": (
        ["lab = ", "client = "],
        ["*2", "memory_usage"],
        r"hello.*\n.* 168 bytes.*\nThe server grew by 1\d\d bytes",
    ),
    "07-caching/eviction": (["lab = "], ["'freq'"], r"reads: +0  counter: 5\n"),
}
"""For each lesson, texts that find the cells to run once and those to repeat, and their output."""


def run(source, names):
    """Run a cell, and print the value of a last line that is a raw exchange."""
    exec(re.sub(r"(?m)^(lab\.exchange.*)\Z", r"print(\1)", source), names)


@pytest.mark.parametrize("lesson", RERUNS)
def test_cells_show_their_result_again_after_later_cells(lesson, capsys):
    once, repeated, expected = RERUNS[lesson]
    cells = read_notebook(ROOT / "notebooks" / f"{lesson}.ipynb").cells
    code = [cell.source.replace("%load_ext", "#") for cell in cells if cell.cell_type == "code"]
    sources = {text: next(each for each in code if text in each) for text in once + repeated}
    imports = re.findall(r"(?m)^from \S+ import (?:\([^)]*\)|.*)", "\n".join(code))
    names = {"world": "sim", "seed": 1}
    try:
        for source in [*imports, *(sources[text] for text in once)]:
            run(source, names)
        for _ in range(3):
            capsys.readouterr()
            for text in repeated:
                run(sources[text], names)
            assert re.search(expected, capsys.readouterr().out)
    finally:
        names["lab"].close()
