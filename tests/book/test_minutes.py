"""The estimate of a lesson's reading time, and the limit on it."""

import nbformat
import pytest
from nbformat.v4 import new_code_cell, new_markdown_cell, new_notebook

from book.tools.lessons import lessons
from book.tools.minutes import ReadingEffort, main, reading_effort
from book.tools.solutions import read_notebook
from tests.book.conftest import ROOT


@pytest.mark.parametrize("lesson", lessons(ROOT), ids=lambda lesson: lesson.path.stem)
def test_lesson_takes_at_most_its_stated_time_and_30_minutes(lesson):
    effort = reading_effort(read_notebook(lesson.path))
    assert effort.minutes <= 30, "shorten the lesson"
    command = f"python -m book.tools.minutes --write {lesson.path.stem}"
    assert effort.minutes <= lesson.minutes, f"run `{command}`"


def test_reading_time_is_computed_from_the_visible_content():
    text = "word " * 175
    hidden = {"tags": ["hide-input"]}
    cells = [
        new_code_cell("seed = 1\nexplain_errors()", metadata={"tags": ["parameters"]}),
        new_markdown_cell(text),
        new_code_cell('g = predict("a b", choices=["c", "d"])\ng', metadata=hidden),
        new_code_cell('h = predict("How many?")\nh', metadata=hidden),
        new_code_cell("view = draw()\nview", metadata=hidden),
        new_code_cell("x = [\n\n]"),
        new_code_cell("%%redis\nPING"),
        new_markdown_cell("- Run:\n\n  ```bash\n  ls\n\n  pwd\n  ```\n\n```{note}\nA note.\n```"),
        new_markdown_cell(f"## In production\n\n<details>\n\n{text}\n\n</details>"),
        new_markdown_cell(f"One more.\n\n## Exercises\n\n{text}"),
        new_code_cell("view"),
    ]
    effort = reading_effort(new_notebook(cells=cells))
    words = 175 + 4 + 2 + 3 + 2
    assert effort == ReadingEffort(words, lines=6, choices=1, numbers=1, outputs=2)
    assert effort.minutes * 60 == pytest.approx(words / 175 * 60 + 6 * 4 + 30 + 60 + 45 + 20)


@pytest.fixture
def book(tmp_path):
    """A book of two short lessons, which both claim 45 minutes."""
    (tmp_path / "_toc.yml").write_text("root: one\nchapters:\n- file: two\n", encoding="utf-8")
    cell = new_markdown_cell("# Title\n\n*About 45 minutes, plus exercises. You need nothing.*")
    content = new_notebook(cells=[cell], metadata={"redislab": {"minutes": 45}})
    for name in ("one", "two"):
        nbformat.write(content, tmp_path / f"{name}.ipynb")
    return tmp_path


@pytest.mark.parametrize(
    ("arguments", "expected"),
    [
        (["one"], [45, 45]),
        (["--write"], [5, 5]),
        (["--write", "two"], [45, 5]),
        (["--write", "./one.ipynb"], [5, 45]),
    ],
)
def test_write_updates_the_named_lessons(book, arguments, expected):
    main(arguments, book)
    for lesson, minutes in zip(lessons(book), expected, strict=True):
        assert lesson.minutes == minutes
        assert f"*About {minutes} minutes" in lesson.path.read_text(encoding="utf-8")


def test_unknown_lesson_is_rejected_before_anything_is_written(book, capsys):
    with pytest.raises(SystemExit):
        main(["--write", "one", "three"], book)
    assert "no lesson named three" in capsys.readouterr().err
    assert [lesson.minutes for lesson in lessons(book)] == [45, 45]
