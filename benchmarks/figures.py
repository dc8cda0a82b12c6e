"""Rewrite the measured figures in book/figures.md and both READMEs from benchmarks/results/*.json.

`python -m benchmarks --json` and `python -m benchmarks.suites --json` write those files. A
generated block lies between the lines `<!-- figures: NAME -->` and `<!-- end -->`.
"""

import argparse
import json
import re
from collections import Counter
from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import Any

from benchmarks.report import ROOT

# A JSON object from a result file: a whole report, or one of its rows or results.
Report = dict[str, Any]

# The folder of the result files.
RESULTS = ROOT / "benchmarks" / "results"
# The Markdown files that contain generated blocks.
PAGES = ("book/figures.md", "README.md", "README.zh-CN.md")
# Matches a generated block, and captures its name and its text.
BLOCK = re.compile(r"(?ms)^<!-- figures: (\S+) -->\n(.*?)^<!-- end -->$")
NOT_MEASURED = "Not measured yet."

# The groups of `python -m benchmarks` that each block shows.
BLOCK_GROUPS = {
    "server": ("server", "pipeline", "memory"),
    "proxy": ("proxy",),
    "generator": ("generator",),
    "simulation": ("sim", "start", "sentinel-sim", "cluster-sim"),
    "application": ("application",),
    "fixtures": ("fixtures",),
    "browser": ("page", "returning"),
    "own-questions": ("own-questions",),
    "build": ("build",),
}
# The page's names for rows. Any other row keeps its stored name, without `GROUP_PREFIX`.
ROW_NAMES = {
    "proxy, latency added at p99, one client": "Added latency, one client",
    "redis-py asyncio in sim": "One asyncio client",
    "start of a live node": "Starting a `live` server",
    "start of a sim node": "Starting a `sim` server",
    "a failover in sim, 30 s down-after": "Sentinel failover, 30 s timeout",
    "fault schedules of 10 minutes in sim": "Ten-minute chaos runs",
    "an idle hour in sim, 3 Sentinels, 2 replicas": "An idle hour, 3 Sentinels, 2 replicas",
    "6 nodes in sim, start to convergence": "Forming a six-node cluster",
    "failover in sim, 15 s node timeout": "Cluster failover, 15 s timeout",
    "30 idle nodes in sim": "An idle 30-node cluster",
    "a reset after a test without faults, live": "Reset without faults, `live`",
    "a reset after a test without faults, redis": "Reset without faults, `redis`",
    "a clean lab, live": "Reset after a failover, `live`",
    "a clean lab, redis": "Reset after a failover, `redis`",
    "failover() and the next write, live": "Failover and next write, `live`",
    "failover() and the next write, redis": "Failover and next write, `redis`",
    "page, after reading: click to live frame": "Second visit, a click after preloading",
    "page, after reading / starting at the click": "Preloaded against not preloaded",
    "page, first visit: click to live frame": "Starting a lab, first visit",
    "page, second visit: click to live frame": "Second visit, a click before preloading",
    "page, the worker's CPU time": "Python's processor time",
    "page, virtual seconds per second": "Virtual time against real time",
    "page, kill click to redraw": "Redrawing after a kill",
    "page, download for the first lab": "First lab, download",
    "page, the first lab at 20 Mbit/s": "First lab, at 20 Mbit/s",
    "page, download for a lesson's lab": "Lesson's lab, download",
    "page, a lesson's lab at 20 Mbit/s": "Lesson's lab, at 20 Mbit/s",
    "page, download for a shared run": "Shared run, download",
    "page, a shared run at 20 Mbit/s": "Shared run, at 20 Mbit/s",
    "page, overhead without starting a lab": "Overhead of unstarted labs",
    "make book, address and welcome page": "The first page",
    "make book, the welcome page's lab runs": "Its lab runs",
    "make test": "`make test`",
}
# The start of a stored name that only repeats the heading of its table.
GROUP_PREFIX = re.compile(r"^(server|proxy|generator|cache-aside|page|make book), ")
# Matches the name of a redis-benchmark test, with the size of its pipeline if it has one.
COMMAND_TEST = re.compile(r"(?:server|proxy|generator), ([a-z]+)(?:_mbulk|_(\d+))?(?:, -P (\d+))?")
# Matches the part of a row's detail that times the machine, which the page states only once.
CALIBRATION = re.compile(r"(?:; )?5 million additions here: ([\d.]+ s)")
SIGNS = {"at least": "\N{GREATER-THAN OR EQUAL TO}", "at most": "\N{LESS-THAN OR EQUAL TO}"}
# The rows that a reader waits for, with their descriptions in the English and the Chinese README.
HEADLINES = {
    "make book, the whole site": (
        "The first `make book`, after the installation",
        "安装完成后首次运行 `make book`",
    ),
    "make test": (
        "The first `make test`, after the installation",
        "安装完成后首次运行 `make test`",
    ),
    "page, the first lab at 20 Mbit/s": (
        "Starting a lab in the browser, with a download of {download} at 20 Mbit/s",
        "在浏览器中启动实验台，含以 20 Mbit/s 下载 {download} 的时间",
    ),
}
# The row that fills in `{download}`.
DOWNLOAD = "page, download for the first lab"
# The header of that table, and its last row, in both languages.
HEADLINE_HEADERS = (("what", "measured"), ("项目", "实测"))
SUITE_HEADLINES = (
    (
        "Redis's own tests, {ran} of {files} files",
        "{passed:,} passed, {failed:,} failed ({known:,} known), {skipped:,} skipped",
    ),
    (
        "Redis 自带的测试，{files} 个文件中的 {ran} 个",
        "{passed:,} 个通过，{failed:,} 个失败（{known:,} 个已知），{skipped:,} 个跳过",
    ),
)
# The test counts in a suite's result, in column order; "known" is known failures.
COUNTS = ("passed", "known", "failed", "skipped")


def main() -> int:
    argparse.ArgumentParser(prog="python -m benchmarks.figures", description=__doc__).parse_args()
    reports = load_reports(RESULTS)
    for name in PAGES:
        page = ROOT / name
        page.write_text(render(page.read_text(encoding="utf-8"), reports), encoding="utf-8")
    print(f"Wrote {', '.join(PAGES)} from {len(reports)} result files.")
    return 0


def load_reports(folder: Path) -> list[Report]:
    """Read the result files. If several have the same suite or row, the last by name counts."""
    files = sorted(folder.glob("*.json"))
    reports = [json.loads(file.read_text(encoding="utf-8")) for file in files]
    latest = {name: report for report in reports for name in report.get("suites", ())}
    for report in reports:
        for name in [name for name in report.get("suites", ()) if latest[name] is not report]:
            del report["suites"][name]
    last_rows = {row["what"]: row for report in reports for row in report.get("rows", ())}
    for report in reports:
        if "rows" in report:
            report["rows"] = [row for row in report["rows"] if last_rows[row["what"]] is row]
    return reports


def render(page: str, reports: Sequence[Report]) -> str:
    """Return the text of a page with every generated block up to date."""

    def render_block(found: re.Match[str]) -> str:
        name = found[1]
        if name in {"headline", "headline-zh"}:
            text = _render_headline_table(reports, in_chinese=name == "headline-zh")
        elif name == "sources":
            text = _render_sources(reports)
        elif name == "suites":
            text = _render_suite_results(reports)
        else:
            text = _render_benchmark_tables(reports, BLOCK_GROUPS[name])
        return f"<!-- figures: {name} -->\n\n{text or NOT_MEASURED}\n\n<!-- end -->"

    return BLOCK.sub(render_block, page)


def _render_headline_table(reports: Sequence[Report], *, in_chinese: bool) -> str:
    rows = {row["what"]: row for report in reports for row in report.get("rows", ())}
    download = _measured(rows[DOWNLOAD]) if DOWNLOAD in rows else "?"
    lines: list[Sequence[str]] = [
        (texts[in_chinese].format(download=download), _measured(rows[name]))
        for name, texts in HEADLINES.items()
        if name in rows
    ]
    if suites := [each for report in reports for each in report.get("suites", {}).values()]:
        results = [result for each in suites for result in each["results"]]
        counts = dict(zip(COUNTS, _totals(results), strict=True))
        counts["failed"] += counts["known"]
        counts |= {"ran": _files(_finished(results)), "files": sum(x["files"] for x in suites)}
        lines.append([text.format_map(counts) for text in SUITE_HEADLINES[in_chinese]])
    return _table(HEADLINE_HEADERS[in_chinese], lines) if lines else ""


def _render_benchmark_tables(reports: Sequence[Report], groups: Sequence[str]) -> str:
    parts = []
    for report in reports:
        lines = [
            (_name(row), _measured(row), _target(row), CALIBRATION.sub("", row["detail"]))
            for row in report.get("rows", ())
            if row["group"] in groups
        ]
        if lines:
            width = 4 if any(line[3] for line in lines) else 3
            header = ("benchmark", "measured", "target", "detail")
            parts.append(_table(header[:width], (line[:width] for line in lines)))
        parts += [
            f"`{group}` was not measured: {reason}."
            for group, reason in report.get("not_measured", {}).items()
            if group in groups
        ]
    return "\n\n".join(parts)


def _render_sources(reports: Sequence[Report]) -> str:
    """Describe the runs behind the tables, stating what most of them share only once."""
    reports = [report for report in reports if report.get("rows") or report.get("suites")]
    if not reports:
        return ""
    setups = [[report["hardware"], *_software(report)] for report in reports]
    counts = Counter(part for setup in setups for part in setup)
    usual = [part for part, count in counts.items() if 2 * count > len(setups)]
    lines, loop_times = [], []
    for report, setup in zip(reports, setups, strict=True):
        rows = report.get("rows", ())
        groups = {row["group"] for row in rows}
        blocks = [name for name, shown in BLOCK_GROUPS.items() if groups.intersection(shown)]
        tables = ", ".join(blocks) or "suites"
        own = [part for part in setup if part not in usual]
        run = ", ".join([report["date"], f"commit {report['commit']}", *own])
        lines.append((tables, f"`{report['command']}`", run))
        if found := CALIBRATION.search(" ".join(row["detail"] for row in rows)):
            loop_times.append(f"{found[1]} ({tables})")
    parts = [_table(("tables", "command", "run"), lines)]
    if usual:
        parts.append(f"Unless noted, the runs used {', '.join(usual)}.")
    if loop_times:
        parts.append(f"For comparison, 5 million additions in Python took {', '.join(loop_times)}.")
    return "\n\n".join(parts)


def _render_suite_results(reports: Sequence[Report]) -> str:
    reports = [report for report in reports if "suites" in report]
    lines, failures, not_run = [], [], []
    for name, each in (item for report in reports for item in report["suites"].items()):
        results, finished = each["results"], _finished(each["results"])
        files = f"{_files(finished)} / {_files(results)} / {each['files']}"
        lines.append((name, files, *(f"{total:,}" for total in _totals(results))))
        failures += [f"- `{one['name']}`: {test}" for one in finished for test in one["failed"]]
        not_run += [f"`{one['name']}`" for one in results if one not in finished]
    if not lines:
        return ""
    header = ("suite", "files", "passed", "known failures", "other failures", "skipped")
    parts = [_table(header, lines)]
    if failures:
        parts += ["The other failures:", "\n".join(failures)]
    if not_run:
        parts.append(f"Not run within the time limit: {', '.join(not_run)}.")
    return "\n\n".join(parts)


def _finished(results: Iterable[Report]) -> list[Report]:
    """Return the suite results that have counts, because they ran within the time limit."""
    return [result for result in results if "passed" in result]


def _files(results: Iterable[Report]) -> int:
    """Return the number of test files that these suite results cover."""
    return sum(result["files"] for result in results)


def _totals(results: Iterable[Report]) -> list[int]:
    """Return the total numbers of passed, known-failure, failed and skipped tests."""
    counted = [result | {"failed": len(result["failed"])} for result in _finished(results)]
    return [sum(result[key] for result in counted) for key in COUNTS]


def _name(row: Report) -> str:
    """Return the name under which the page shows a row."""
    if found := COMMAND_TEST.fullmatch(row["what"]):
        command, items, pipeline = found.groups()
        name = command.upper() + (f" of {items}" if items else "")
        return name if pipeline in {None, "1"} else f"{name}, pipelined"
    name = ROW_NAMES.get(row["what"]) or GROUP_PREFIX.sub("", row["what"])
    return name[0].upper() + name[1:]


def _measured(row: Report) -> str:
    """Format a row's measured value with its unit."""
    return _quantity(f"{row['measured']:,.{0 if row['measured'] >= 100 else 2}f}", row["unit"])


def _target(row: Report) -> str:
    """Format a row's target, with a mark if it was missed. A rate's unit is not repeated."""
    unit = "" if "/" in row["unit"] else row["unit"]
    target = f"{SIGNS[row['sense']]} {_quantity(format(row['bound'], ',g'), unit)}".rstrip()
    return target if row["reached"] else f"{target}: **missed**"


def _quantity(number: str, unit: str) -> str:
    """Append a unit to a formatted number; the unit "x" becomes a multiplication sign."""
    return f"{number}\N{MULTIPLICATION SIGN}" if unit == "x" else f"{number} {unit}"


def _software(report: Report) -> list[str]:
    """Return the name and version of each program that a report was measured with."""
    return [f"{name} {version}" for name, version in report["versions"].items()]


def _table(header: Sequence[str], lines: Iterable[Sequence[str]]) -> str:
    """Format a Markdown table."""
    rows = [header, ["---"] * len(header), *lines]
    return "\n".join(f"| {' | '.join(row)} |" for row in rows)


if __name__ == "__main__":
    raise SystemExit(main())
