"""The lessons' shell steps work on every server, in the book's order and in one folder.

`terminal.py` says what counts as a problem. To run only some lessons, set `SHELL_LESSONS` to a
regular expression for their paths, such as `04-cluster`.

A `text` block right below a block of commands is their output. An ending under a heading "Connect
Spring Boot" takes the place of the lesson's last block, which stops the servers.
"""

import os
import re
import shlex
import shutil
from itertools import pairwise

import pytest

from benchmarks.clients.programs import JVM_OPTIONS
from book.tools.lessons import lessons
from redislab.worlds.real.ports import port_block
from tests.book.conftest import ROOT
from tests.book.content.terminal import INSTALLED, Terminal, with_output
from tests.book.content.test_lessons import markdown_text
from tests.examples.packages import SPRING_LIBRARIES
from tests.prerequisites import needs
from tests.versions.advice import VALKEY, on_every_server
from tests.versions.protected_bus import imitate_protected_bus

SHELLS = {"bash", "sh", "shell", "console"}
SKIPPED = {
    ("meet-redis", "brew install redis"): "It installs Redis for the whole machine.",
    ("first-server", "sudo make install"): "It installs Redis for the whole machine.",
    ("benchmark", "redis-benchmark -t get -d 2048"): "It's a mistake to think about, on port 6379.",
    ("test-your-code", "$ pytest"): "It runs the reader's tests; tests/testing has the options.",
    ("what-to-watch", "promtool check"): "tests/monitoring runs the exporter and promtool.",
}
"""Why a block isn't run, by its lesson and a piece of its text."""
SERVERS_FROM = {
    "how-replicas-sync": "read-write-split",
    "clients-and-passwords": "how-sentinels-agree",
}
"""The lessons that tell the reader to begin with the first block of another one."""
STOP_NODES = """
for port in 6390 6391 6392 6393 6394 6395; do
  bind=$(command redis-cli -p $port CONFIG GET bind 2>/dev/null) || continue
  [ "$(echo $bind)" = "bind 127.0.0.1" ]
  redis-cli -p $port SHUTDOWN NOSAVE
done
cd "$TMPDIR"
"""
SPRING_ENDING = "\n### Connect Spring Boot"
# The reader's second terminal, which has Java. The service gets one of the lessons' ports.
SECOND_TERMINAL = """
mvn() {{
  (cd spring-boot && SERVER_PORT=6399 exec {mvn} "$@") > "$RECORDS/service" 2>&1 &
  service=$!
  until grep -qs 'Started ShopApplication' "$RECORDS/service"; do kill -0 $service; sleep 0.2; done
}}
"""
CTRL_C = "kill $service; wait $service || true\n"
FENCE = re.compile(r"(?ms)^( *)```(\S*)[^\n]*\n(.*?)^ *```")


def code_blocks():
    """Return the lesson, the language and the text of every fenced block, in the book's order."""
    return [
        (lesson.path.stem, language, re.sub(rf"(?m)^{indent}", "", text))
        for lesson in lessons(ROOT)
        for indent, language, text in FENCE.findall(markdown_text(lesson))
    ]


def blocks_to_run(name, spring_ending=False):
    """Return a lesson's blocks of commands: those above its Spring Boot ending, or those in it."""
    [lesson] = [each for each in lessons(ROOT) if each.path.stem == name]
    above, _, ending = markdown_text(lesson).partition(SPRING_ENDING)
    page = ending if spring_ending else above
    blocks = []
    for fence, below in pairwise([*FENCE.finditer(page), None]):
        indent, language, text = fence.groups()
        text = re.sub(rf"(?m)^{indent}", "", text)
        if language not in SHELLS or any(x == name and piece in text for x, piece in SKIPPED):
            continue
        if language == "console":
            text = "".join(re.findall(r"(?m)^\$ ((?:.*\\\n)*.*\n)", text))
        if below and below[2] == "text" and page[fence.end() : below.start()].isspace():
            text = with_output(text, below[3])
        blocks.append(text)
    return blocks


def borrowed_blocks(name):
    return blocks_to_run(SERVERS_FROM[name])[:1] if name in SERVERS_FROM else []


@pytest.fixture
def terminal(advice_server, tmp_path):
    for name in INSTALLED:
        needs(name)
    with port_block() as ports:
        yield Terminal(tmp_path, ports)


def test_every_block_of_commands_is_run_or_skipped_for_a_reason():
    blocks = code_blocks()
    for name, piece in SKIPPED:
        assert sum(lesson == name and piece in text for lesson, _, text in blocks) == 1, piece
    for lesson, language, text in blocks:
        if re.search(r"(?m)^(\$ |(redis|valkey)-[a-z-]+ |redislab |nutcracker )", text):
            assert language in SHELLS, f"{lesson} has commands in a {language!r} block"
        assert language != "console" or text.startswith("$ "), lesson


@pytest.mark.timeout(900)
@on_every_server(always=[VALKEY])
def test_shell_steps_work_in_order_in_one_folder(terminal, record_property):
    problems, count = [], 0
    for lesson in lessons(ROOT):
        name = lesson.path.stem
        blocks = blocks_to_run(name)
        if blocks and re.search(os.environ.get("SHELL_LESSONS", ""), lesson.name):
            count += len(blocks)
            blocks = [*borrowed_blocks(name), *blocks]
            problems += [f"{name}: {each}" for each in terminal.run("".join(blocks), name)]
    record_property("blocks", count)
    assert count
    if problems:
        pytest.fail("\n".join([*problems, f"The output is in {terminal.root}."]), pytrace=False)


@pytest.mark.exhaustive
@pytest.mark.timeout(600)
@pytest.mark.parametrize(
    "name", [x.path.stem for x in lessons(ROOT) if SPRING_ENDING in markdown_text(x)]
)
@on_every_server()
def test_spring_boot_prints_what_the_lesson_shows_with_its_servers(name, terminal):
    SPRING_LIBRARIES.require()
    (terminal.root / "bin/curl").symlink_to(needs("curl"))
    example, built = ROOT / "examples/spring-boot", shutil.ignore_patterns("target")
    shutil.copytree(example, terminal.folder / "spring-boot", ignore=built)
    wanted = ("HOME", "PATH", "JAVA_", "MAVEN_")
    variables = [f"{key}={value}" for key, value in os.environ.items() if key.startswith(wanted)]
    mvn = ["env", *variables, f"JDK_JAVA_OPTIONS={' '.join(JVM_OPTIONS)}", "mvn", "--batch-mode"]

    servers = [*borrowed_blocks(name), *blocks_to_run(name)[:-1]]
    *ending, stop = blocks_to_run(name, spring_ending=True)
    assert "SHOWN" in ending[-1], "the ending shows no output"
    steps = [SECOND_TERMINAL.format(mvn=shlex.join(mvn)), *servers, *ending, CTRL_C, stop]
    assert terminal.run("".join(steps).replace(":8080", ":6399"), name, seconds=300) == []


@on_every_server()
def test_cluster_nodes_start_on_loopback_with_an_imitation_of_the_protected_bus(terminal):
    """Follow lesson 4.1's advice for such a server. The test above runs the blocks as printed."""
    program = terminal.root / "bin/redis-server"
    program.unlink()
    imitate_protected_bus(program, shutil.which("redis-server"))
    (problem,) = terminal.run("redis-server --port 6390 --cluster-enabled yes\n")
    assert "protected-mode is enabled" in problem

    texts = {lesson.path.stem: markdown_text(lesson) for lesson in lessons(ROOT)}
    ((waiver, bind),) = re.findall(r"add `(--.*?)` after `(--.*?)`", texts["build-a-cluster"])
    names = dict.fromkeys(name for name, _, text in code_blocks() if "--cluster-enabled" in text)
    assert names
    for name in names:
        blocks = [
            block.replace(bind, f"{bind} {waiver}")
            for block in blocks_to_run(name)
            if "cluster-enabled" in block
        ]
        starts = [re.split(r"(?m)^.*redis-cli", block)[0] for block in blocks]
        assert "".join(starts).count("cluster-enabled") == "".join(blocks).count("cluster-enabled")
        assert terminal.run("".join(start + STOP_NODES for start in starts), name) == []


@on_every_server()
def test_terminal_reports_each_kind_of_mistake_and_stops_the_servers(terminal):
    start = "redis-server --port 6390 --daemonize yes\nredis-cli -p 6390 SET city Paris\n"
    mistakes = {
        "redis-cli -p 6390 INCR city > /dev/null": "gets ERR value is not an integer",
        r"printf 'MULTI\nLPOP city\nEXEC\n' | redis-cli -p 6390": "gets WRONGTYPE",
        "redis-cli -p 6390 GET city  # NOAUTH": "gets no NOAUTH",
        "redis-sentinel --version | cat": "command not found",
        "mkdir node; mkdir node": "`mkdir node` fails",
        "export REDISCLI_AUTH=secret": "left with REDISCLI_AUTH",
        "echo port 7000": "not one of the lessons' ports",
        "redis-cli -p 6390 SAVE": "dump.rdb is left",
        with_output("redis-cli -p 6390 GET city\n", "Lyon\n"): "prints 'Paris",
        with_output("echo 2\n", "failed\n2\n"): "prints '2",
        "exit": "is still running",
    }
    for line, expected in mistakes.items():
        (problem,) = terminal.run(f"{start}{line}\nredis-cli -p 6390 SHUTDOWN NOSAVE\n")
        assert expected in problem
        assert not terminal.processes()
    assert "hangs" in terminal.run("sleep 600\n", seconds=1)[0]
