"""A text answer as people paste it earns what the clean one earns, or is held with the cause."""

import subprocess

import pytest

from redislab.sheets.catalog import SHEETS
from redislab.sheets.parsing.forms import Data, Text
from tests.sheets.students import EDITIONS, cached_sheet
from tests.tiers import sweep

pytestmark = pytest.mark.end_to_end

FORMS = {
    (name, edition, question.name): question.form
    for name, edition in EDITIONS
    for question in SHEETS[name].questions(edition)
    if isinstance(question.form, Text | Data)
}


def each_line(template):
    return lambda lines: [template.format(n=n, line=line) for n, line in enumerate(lines, 1)]


# For each way to paste lines, the cause that the feedback names. It may not know the last ones.
STYLES = {
    "comments": (each_line("{line}  # 说明"), "comments after"),
    "numbers": (each_line("{n}. {line}"), "numbers or marks"),
    "close comments": (each_line("{line}#why"), "comments after"),
    "slashes": (each_line("{line} // why"), "comments after"),
    "parentheses": (each_line("{line} (as asked)"), "comments after"),
    "first comment": (lambda lines: [f"{lines[0]} # why", *lines[1:]], "comments after"),
    "cat -n": (each_line("{n:6}\t{line}"), "numbers or marks"),
    "editor": (each_line("{n:2} {line}"), "numbers or marks"),
    "Chinese numbers": (each_line("{n}、{line}"), "numbers or marks"),
    "numbers and comments": (each_line("({n}) {line} # why"), "lines and the comments"),
    "bullets": (each_line("- {line}"), "numbers or marks"),
    "prompts": (each_line("127.0.0.1:6379> {line}"), "numbers or marks"),
    "semicolons": (each_line("{line};"), "punctuation"),
    "backticks": (each_line("`{line}`"), "quotes"),
    "fence": (lambda lines: ["```conf", *lines, "```"], "code fence"),
    "escapes": (lambda lines: [r"\r\n".join(lines)], "line breaks"),
    "letters": (each_line("a) {line}"), ""),
    "commands": (each_line("CONFIG SET {line}"), ""),
    "one line": (lambda lines: [" | ".join(lines)], ""),
}
CASES = [
    (*question, style)
    for question, form in FORMS.items()
    for style, (_, cause) in STYLES.items()
    if cause or isinstance(form, Text)  # any other bytes are simply a wrong request
]


@pytest.mark.parametrize(
    ("name", "edition", "question", "style"),
    sweep(
        CASES,
        always=[
            case
            for case in CASES
            if case[:3] == ("3", 2, "watcher")
            or (case[1] == 2 and case[3] in {"comments", "numbers"})
        ],
    ),
)
def test_pasted_solution_earns_its_points_or_is_held(name, edition, question, style):
    sheet, (paste, cause) = cached_sheet(name, 4711, edition), STYLES[style]
    solution = sheet.solved(question).answer
    if isinstance(solution, bytes):
        answer = "".join(f"{line}\r\n" for line in paste(solution.decode().splitlines()))
    else:
        answer = "\n".join(paste(solution.strip().splitlines()))
    verdict, points = sheet.judge(question, answer), sheet.question(question).points
    if verdict.share < 1:
        assert not verdict.is_understood, verdict.words
        assert cause in verdict.words
        assert not cause or f"would earn {points} of {points} points" in verdict.words
    form = FORMS[name, edition, question]
    if style == "comments" and isinstance(form, Text):
        assert ("Redis rejects a comment" in verdict.words) == form.is_redis_config


def test_comment_that_costs_nothing_is_mentioned_and_holds_nothing():
    sheet = cached_sheet("3", 4711, 2)
    answer = "port 26379 # the usual one\n" + sheet.solved("watcher").answer
    assert sheet.judge("watcher", answer).share == 1
    assert "Redis rejects a comment" in sheet.audit("watcher", answer)
    verdict = sheet.judge("watcher", answer.replace("6379 2", "6379 1"))
    assert (verdict.share, verdict.is_understood) == (2 / 3, True)
    assert "Redis rejects a comment" in verdict.words


@pytest.mark.redis
@pytest.mark.parametrize(
    ("line", "options"),
    [("maxmemory 1mb", []), ("sentinel monitor shop 127.0.0.1 1 2", ["--sentinel"])],
)
def test_real_redis_rejects_a_trailing_comment(tmp_path, line, options):
    (tmp_path / "my.conf").write_text(f"port 0\n{line} # why\n", encoding="utf-8")
    command = ["redis-server", "my.conf", *options]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, check=False, timeout=30)
    assert done.returncode == 1
    assert b"FATAL CONFIG FILE ERROR" in done.stderr
