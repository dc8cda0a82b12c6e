"""Code that the book quotes from a tested file is equal to that file.

A line `<!-- quote: PATH -->` stands above the block, which may be any run of whole lines.
"""

import json
import re
from pathlib import Path
from textwrap import dedent

import pytest

from tests.conventions.source_files import ROOT, project_files, relative_name

BLOCK = re.compile(r"(?ms)^(?:<!-- quote: (\S+) -->\n+)?```(\w*)\n(.*?)^```$")


def markdown(path):
    text = path.read_text(encoding="utf-8")
    if path.suffix == ".md":
        return text
    cells = [cell for cell in json.loads(text)["cells"] if cell["cell_type"] == "markdown"]
    return "\n\n".join("".join(cell["source"]) for cell in cells)


PAGES = [*project_files(".md", under="book"), *project_files(".ipynb", under="notebooks")]
BLOCKS = [(relative_name(page), *each) for page in PAGES for each in BLOCK.findall(markdown(page))]
QUOTES = [(page, file, code) for page, file, _, code in BLOCKS if file]


def is_excerpt(code, text):
    lines, length = text.splitlines(keepends=True), code.count("\n")
    return any(dedent("".join(lines[at : at + length])) == code for at in range(len(lines)))


def test_an_excerpt_has_whole_lines_in_order():
    text = "a:\n  b: 1s\n  c: 2\n"
    assert is_excerpt("b: 1s\nc: 2\n", text)
    assert not any(is_excerpt(code, text) for code in ("b: 1\n", "a:\nb: 1s\n", "a:\n  c: 2\n"))


@pytest.mark.parametrize(("page", "file", "code"), QUOTES, ids=[f"{x}:{y}" for x, y, _ in QUOTES])
def test_a_quote_equals_its_file(page, file, code):
    assert is_excerpt(code, (ROOT / file).read_text(encoding="utf-8"))


def test_all_java_go_and_spring_configuration_is_quoted():
    needed = [
        (page, file)
        for page, file, language, code in BLOCKS
        if language in {"java", "go"} or code.startswith("spring:") or "<artifactId>" in code
    ]
    quoting = {Path(page).stem for page, _ in needed}
    assert quoting >= {"appendix-spring-boot", "clients-and-passwords", "clients"}
    assert [page for page, file in needed if not file] == []
