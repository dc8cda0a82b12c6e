"""README and the page of measured figures show exactly what is in benchmarks/results."""

import json
import time
from dataclasses import asdict

import pytest

import redislab
from benchmarks import caching, figures, suites
from benchmarks.rows import Plan
from tests.conventions.source_files import ROOT
from tests.tcl.suite import Outcome

# Sample metadata of a benchmark run.
RUN = {
    "command": "python -m benchmarks server",
    "date": "2026-01-02",
    "commit": "abc1234",
    "hardware": "a test machine",
    "versions": {"CPython": "3.11"},
}
# A sample measurement in a benchmark report.
ROW = {
    "group": "server",
    "what": "server, get, -P 16",
    "measured": 0.4321,
    "bound": 0.9,
    "sense": "at least",
    "unit": "x",
    "detail": "4321 / 10000",
    "reached": False,
}


def text_of(page):
    return (ROOT / page).read_text(encoding="utf-8")


@pytest.mark.parametrize("page", figures.PAGES)
def test_page_matches_the_stored_results(page):
    assert figures.BLOCK.search(text_of(page))
    current = figures.render(text_of(page), figures.load_reports(figures.RESULTS))
    assert text_of(page) == current, "run python -m benchmarks.figures"


def test_stored_results_are_empty_or_include_every_headline_figure():
    reports = figures.load_reports(figures.RESULTS)
    measured = {row["what"] for report in reports for row in report.get("rows", ())}
    assert not measured or measured >= {*figures.HEADLINES, figures.DOWNLOAD}


def test_every_renamed_row_exists():
    reports = figures.load_reports(figures.RESULTS)
    measured = {row["what"] for report in reports for row in report.get("rows", ())}
    assert not measured or measured >= set(figures.ROW_NAMES)


def test_a_row_that_was_measured_again_is_shown_once(tmp_path):
    other = ROW | {"what": "another row"}
    for name, rows in {"a": [ROW, other], "b": [ROW]}.items():
        (tmp_path / f"{name}.json").write_text(json.dumps(RUN | {"rows": rows}))
    assert [report["rows"] for report in figures.load_reports(tmp_path)] == [[other], [ROW]]


def test_the_page_states_each_command_and_the_shared_hardware_once():
    first = RUN | {"rows": [ROW, ROW | {"group": "proxy", "what": "proxy, get"}]}
    second = RUN | {"command": "later", "versions": {"CPython": "3.12"}, "rows": [ROW]}
    page = figures.render(text_of("book/figures.md"), [first, second])
    assert page.count(RUN["command"]) == page.count(RUN["hardware"]) == 1
    assert "| server | `later` | 2026-01-02, commit abc1234, CPython 3.12 |" in page


def test_the_readmes_show_only_headlines_and_the_page_also_a_missed_target():
    rows = [ROW, ROW | {"group": "build", "what": "make book, the whole site", "unit": "s"}]
    report = RUN | {"rows": rows, "not_measured": {"proxy": "nutcracker is not installed"}}
    page, readme, chinese = (figures.render(text_of(name), [report]) for name in figures.PAGES)
    for text in (page, readme, chinese):
        assert "| 0.43 s |" in text
        assert ("| 0.43\N{MULTIPLICATION SIGN} |" in text) == (text == page)
        assert ("a test machine" in text) == (text == page)
    assert "**missed**" in page
    assert "`python -m benchmarks server`" in page
    assert "nutcracker is not installed" in page


@pytest.mark.integration
def test_the_page_shows_the_application_benchmark_for_every_topology(monkeypatch):
    labs = {getattr(redislab, name) for name in redislab.__all__ if name.endswith("Lab")}
    assert set(caching.TOPOLOGIES.values()) == labs - {redislab.CacheLab}  # separate servers
    monkeypatch.setattr(caching, "SECONDS", 0.02)
    monkeypatch.setattr(caching, "FAILOVER_SECONDS", 0.05)
    rows = [
        ROW | asdict(row) | {"group": "application"} for row in caching.application_rows(Plan(1))
    ]
    page = figures.render(text_of("book/figures.md"), [RUN | {"rows": rows}])
    for name in caching.TOPOLOGIES:
        assert f"| {name[0].upper()}{name[1:]} |" in page


def test_both_pages_count_suite_failures_and_files_that_did_not_run():
    ours = Outcome(
        passed=("(init) Restart", "a", "b"),
        failed=("broken", "broken in Redis too"),
        finished=True,
        output="[ignore]: slow\n[skip]: x\n[ignore]: y\n[ok]: a\n",
    )
    real_passed = ("a", "b", "broken", "never reached", "trim on SET with big value")
    real = Outcome(real_passed, ("broken in Redis too",), finished=True, output="")
    job = suites.Job("unit", "unit/type/string", lambda _timeout: (ours, real))
    results = [suites.run_job(job, time.monotonic() + seconds) for seconds in (1000, -1)]
    report = RUN | {"suites": {"unit": {"files": 9, "results": results}}}
    page, readme, _ = (figures.render(text_of(name), [report]) for name in figures.PAGES)
    assert "| unit | 1 / 2 / 9 | 2 | 2 | 2 | 3 |" in page
    assert "`unit/type/string`: never reached" in page
    assert "Not run within the time limit: `unit/type/string`" in page
    assert "1 of 9 files | 2 passed, 4 failed (2 known), 3 skipped |" in readme


def test_a_suite_file_that_hangs_counts_as_a_failure():
    hung = Outcome(("a",), (), finished=False, output="")
    assert suites.count("unit/quit", hung, None)["failed"] == ["the file did not finish"]
