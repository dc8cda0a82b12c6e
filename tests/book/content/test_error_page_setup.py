"""The errors page explains the real programs' failed starts, and the lessons link to it."""

import re

import pytest

from book.tools.lessons import lessons
from tests.book.content.error_page import (
    NO_SERVICE,
    SETUP_LINES,
    UNRUN_CELL,
    pasted_log_lines,
    pattern_of,
    wrong_first_results,
)
from tests.book.content.setup_mistakes import make_mistakes
from tests.book.content.test_lessons import markdown_text
from tests.book.content.test_shell_steps import blocks_to_run
from tests.conventions.source_files import ROOT
from tests.versions.advice import REDIS_7, REDIS_8, VALKEY, on_every_server

HEADING = "A fatal config file error"
ONLY_FROM = {
    "Unresolved Configuration(s) Detected:": REDIS_8,
    "Module Configuration detected": REDIS_8,
    "Invalid primary port": VALKEY,
}
"""The beginnings of the lines that Redis 7.0 doesn't print."""
ACCEPTED = {
    REDIS_7: set(),
    REDIS_8: {"Two nodes share a folder"},
    VALKEY: {"Two nodes share a folder", "Too few nodes"},
}
"""The mistakes that a server may let pass."""
FRAGMENTS = {
    "nodes.conf is already used by a different Redis Cluster node": "Two nodes share a folder",
    "Node … is not empty. Either the node already knows other nodes": "A node isn't empty",
    "replicaof directive not allowed in cluster mode": "A cluster node can't use replicaof",
    "Bad directive or wrong number of arguments": "A bad line in the configuration",
    "*** FATAL CONFIG FILE ERROR": HEADING,
    "Sentinel config file … is not writable": "Sentinel needs a writable file",
    "Invalid configuration for cluster creation": "Too few nodes",
    "configuration file … syntax is invalid": "twemproxy rejects its file",
    "bind: Address already in use": "The port can't be opened",
    "Can't open the log file": "The server can't open its files",
    "No such master with specified name": "Sentinel doesn't know the master's name",
    "sentinel directive while not in sentinel mode": "Not started as a Sentinel",
    "Can't resolve instance hostname": "Sentinel can't resolve a host name",
    "zsh: command not found: redis-cli": "The program isn't installed",
    "No such file or directory": "The folder is missing",
    "Port 8080 was already in use": NO_SERVICE,
    "No plugin found for prefix": NO_SERVICE,
    "Failed to connect to localhost port 8080 after 0 ms: Could not connect to server": NO_SERVICE,
    "curl: (7) Failed to connect to localhost port 8080: Connection refused": NO_SERVICE,
    # These resemble setup errors.
    ">>> r.get() ResponseError: wrong number of arguments for 'get' command": "Syntax error",
    "Failed to load certificate: a.crt: No such file or directory": "A certificate is rejected",
    "Failed to connect to localhost:6379. Check the port.": "Connection refused",
    "ERR No such master with that name": "No master found",
}


def chinese_titles():
    catalog = (ROOT / "book/locale/zh/errors.po").read_text("utf-8")
    return dict(re.findall(r'(?m)^msgid "(.+)"\nmsgstr "(.+)"$', catalog))


@pytest.mark.node
@pytest.mark.parametrize("language", ["en", pytest.param("zh", marks=pytest.mark.translated)])
def test_a_pasted_line_or_a_piece_of_it_finds_its_section(language):
    form, titles = ("{}", None) if language == "en" else ("启动报错{}怎么办", chinese_titles())
    lines = pasted_log_lines(SETUP_LINES) | FRAGMENTS
    expected = {form.format(line): title for line, title in lines.items()}
    assert wrong_first_results(expected, titles) == {}


@pytest.mark.redis
@pytest.mark.nutcracker
@pytest.mark.node
@on_every_server()
def test_real_mistakes_print_every_line_and_their_output_finds_its_section(advice_server):
    printed, expected = set(), {}
    for title, command, output in make_mistakes():
        pasted = " ".join(output.split())  # as a search field takes it
        lines = {line for line in SETUP_LINES if re.search(pattern_of(line), pasted)}
        printed |= lines
        if title not in ACCEPTED[advice_server]:
            assert title in map(SETUP_LINES.get, lines), f"{command}\n{output}"
            expected[pasted] = title
    assert wrong_first_results(expected) == {}

    def source_of(line):
        return next((ONLY_FROM[start] for start in ONLY_FROM if line.startswith(start)), REDIS_7)

    tested_elsewhere = {UNRUN_CELL, NO_SERVICE}
    from_shell = [line for line, title in SETUP_LINES.items() if title not in tested_elsewhere]
    assert {line for line in from_shell if source_of(line) == advice_server} - printed == set()


def test_every_lesson_that_starts_servers_links_to_the_setup_errors():
    starts = re.compile(r"(?m)^\W*(redis-server|redis-sentinel|nutcracker) ")
    texts = {
        lesson.name: markdown_text(lesson)
        for lesson in lessons(ROOT)
        if any(map(starts.search, blocks_to_run(lesson.path.stem)))
    }
    assert texts
    assert [name for name, text in texts.items() if "errors.md#it-doesnt-start)" not in text] == []
