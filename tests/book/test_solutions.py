"""A solution is Markdown in a reader's notebook, and a code cell in the build."""

import nbformat
import pytest
from nbformat.v4 import new_code_cell, new_markdown_cell, new_notebook

from book.tools.lessons import lessons
from book.tools.solutions import fold_solutions, read_notebook
from tests.conventions.source_files import ROOT

STARTER = new_code_cell("x = ...", metadata={"tags": ["exercise"]})
OPENING = "<details>\n<summary>Solution</summary>\n\n"


def read(tmp_path, *cells):
    nbformat.write(new_notebook(cells=list(cells)), tmp_path / "lesson.ipynb")
    return read_notebook(tmp_path / "lesson.ipynb")


@pytest.mark.parametrize(
    "fold",
    [
        f"{OPENING}```python\nx = 1\n\ncheck(x)\n```\n\nBecause.\n</details>",
        f"{OPENING}```python\nx = 1\n\ncheck(x)\n```\n\n---\n\nBecause.\n</details>",
        "<details><summary>答案</summary>\n``` python \nx = 1\n\ncheck(x)\n```\nBecause.</details>",
        f"\n{OPENING}\n````python\nx = 1\n\ncheck(x)\n````\nBecause.\n</details>",
        f"{OPENING}```python\nx = 1\n\ncheck(x)\n```\nBecause.\n</details>".replace("\n", "\r\n"),
    ],
)
def test_python_block_at_the_start_of_the_fold_becomes_a_cell(tmp_path, fold):
    _, solution, explanation = read(tmp_path, STARTER, new_markdown_cell(fold)).cells
    assert (solution.source, solution.metadata.tags) == ("x = 1\n\ncheck(x)", ["hide-cell"])
    assert "check(x)" not in explanation.source
    assert "---" not in explanation.source
    assert "Because." in explanation.source


@pytest.mark.parametrize(
    ("before", "text"),
    [
        (new_code_cell("x = 1"), f"{OPENING}```python\nx\n```\n</details>"),
        (STARTER, f"{OPENING}An example:\n\n```python\nx\n```\n</details>"),
        (STARTER, f"{OPENING}```bash\nls\n```\n</details>"),
    ],
)
def test_other_code_blocks_stay_text(tmp_path, before, text):
    cells = read(tmp_path, before, new_markdown_cell(text)).cells
    assert [cell.source for cell in cells] == [before.source, text]


def test_solution_gets_the_released_source_of_its_fold(tmp_path):
    fold = new_markdown_cell(f"{OPENING}```python\nx = 2\n```\n</details>")
    fold.metadata.redislab = {"released_source": "x = 1"}
    assert read(tmp_path, STARTER, fold).cells[1].metadata.redislab == {"released_source": "x = 1"}


def test_folding_puts_a_rule_between_the_code_and_the_explanation(tmp_path):
    code = f"{OPENING}```python\nx = 1\n```\n\n"
    notebook = read(tmp_path, STARTER, new_markdown_cell(f"{code}So.\n</details>"))
    fold_solutions(notebook)
    assert notebook.cells[1].source == f"{code}---\n\nSo.\n</details>"


def test_solution_with_a_fence_in_it_survives_folding(tmp_path):
    code = 'text = """\n```\n"""'
    solution = new_code_cell(code, metadata={"tags": ["hide-cell"]})
    notebook = read(tmp_path, STARTER, solution, new_markdown_cell(f"{OPENING}So.\n</details>"))
    fold_solutions(notebook)
    assert len(notebook.cells) == 2
    assert read(tmp_path, *notebook.cells).cells[1].source == code


@pytest.mark.parametrize("lesson", lessons(ROOT), ids=lambda lesson: lesson.path.stem)
def test_each_exercise_has_a_solution_that_folds_back(lesson):
    notebook, stored = read_notebook(lesson.path), nbformat.read(lesson.path, as_version=4)
    assert len(notebook.cells) == len(stored.cells) + lesson.exercises
    fold_solutions(notebook)
    assert notebook == stored
