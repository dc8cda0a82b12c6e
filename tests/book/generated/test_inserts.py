"""Tests of the first page, and of the `<!-- insert: ... -->` directives that the build expands."""

import pytest

from book.tools.generated import inserts
from book.tools.generated.inserts import expand_inserts
from book.tools.lessons import LessonError, lessons, pages
from redislab.choosing import RULES
from redislab.views.core.recording import Frame, Recording
from tests.book.conftest import ROOT


def test_first_page_links_to_the_first_lesson():
    first, second, *_ = pages(ROOT)
    text = (ROOT / f"{first}.md").read_text(encoding="utf-8")
    assert f"](../{second}.ipynb)" in text
    assert second == lessons(ROOT)[0].name


def test_lessons_table_lists_reading_time_and_prerequisites():
    found = lessons(ROOT)
    rows = expand_inserts("<!-- insert: lessons -->", "about", found, ROOT).splitlines()[2:]
    assert len(rows) == len(found)
    assert rows[0].startswith("| [1.0 Meet Redis](/notebooks/01-measure/meet-redis) | ")
    for lesson, row in zip(found, rows, strict=True):
        minutes, needs = (cell.strip() for cell in row.split("|")[2:4])
        assert minutes == str(lesson.minutes or "")
        assert bool(needs) == bool(minutes), lesson.name


def test_the_clone_command_follows_the_configured_address(tmp_path):
    config = "repository:\n  url: https://example.org/me/fork\n"
    (tmp_path / "_config.yml").write_text(config, encoding="utf-8")
    page = (ROOT / "book" / "how-to-run.md").read_text(encoding="utf-8")
    lines = expand_inserts(page, "book/how-to-run", [], tmp_path / "_build").splitlines()
    clones = {line for line in lines if "git clone" in line}
    assert {line.partition("git clone ")[2].split()[0] for line in clones} == {
        "https://example.org/me/fork"
    }


@pytest.mark.parametrize("page", ["book/how-to-run", "book/make-it-your-course"])
def test_a_page_has_no_clone_command_without_an_address(tmp_path, page):
    text = expand_inserts((ROOT / f"{page}.md").read_text("utf-8"), page, [], tmp_path / "_build")
    assert "git clone" not in text
    assert "Ask whoever gave you this book for a copy" in text


def test_unknown_insert_error_names_the_page():
    with pytest.raises(LessonError, match=r"book/about\.md uses unknown insert 'picture'"):
        expand_inserts("# About\n\n<!-- insert: picture -->\n", "book/about", [], ROOT)


def test_first_page_recording_is_cached_until_the_package_changes(tmp_path, monkeypatch):
    calls = []

    def record():
        calls.append(len(calls))
        frames = tuple(Frame(time, {"words": ""}) for time in (0.0, 0.5))
        return Recording(
            "failover", f"Run {len(calls)}", frames, meta={"open": 1, "scenario": "{}"}
        )

    monkeypatch.setattr(inserts, "record_failover", record)
    monkeypatch.setattr(inserts, "record_partition", lambda: Recording("failover", "Second act"))
    monkeypatch.setattr(inserts, "recording_html", lambda recording, **_: recording.title)
    page = "<!-- insert: failover -->"
    assert "Run 1" in expand_inserts(page, "welcome", [], tmp_path)
    assert "Run 1" in expand_inserts(page, "welcome", [], tmp_path)
    monkeypatch.setattr(inserts, "_package_digest", lambda: "another")
    assert "Run 2" in expand_inserts(page, "welcome", [], tmp_path)
    assert "hidden>\nSecond act" in expand_inserts(page, "welcome", [], tmp_path)
    assert {path.name for path in tmp_path.iterdir()} == {
        "failover-another.json",
        "partition-another.json",
    }


def test_the_page_of_the_sheets_has_every_rule_of_sheet_6(tmp_path):
    table = expand_inserts("<!-- insert: sheet-rules -->", "exercise-sheets", [], tmp_path)
    rows = [line.strip("| ").split(" | ") for line in table.splitlines()[2:]]
    assert [row[:2] for row in rows] == [[f"`{x[0]}`", f"`{x[1]}`"] for x in RULES.rows()]
    assert {line.count("|") for line in table.splitlines()} == {5}
