"""The lessons' shell steps work on every server, in the book's order and in one folder.

`terminal.py` says what counts as a problem. To run only some lessons, set `SHELL_LESSONS` to a
regular expression for their paths, such as `04-cluster`.

A `text` block right below a block of commands is their output. An ending under a heading "Connect
Spring Boot" takes the place of the lesson's last block, which stops the servers.

The exhaustive tier also makes a student's two slips with every block: it pastes the block twice,
and it pastes it into a new terminal.
"""

import os
import re
import shlex
import shutil
from contextlib import closing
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
START = "redis-server --port 6390 --logfile redis.log --daemonize yes\n"
STOP_NODES = """
for port in 6390 6391 6392 6393 6394 6395; do
  bind=$(command redis-cli -p $port CONFIG GET bind 2>/dev/null) || continue
  [ "$(echo $bind)" = "bind 127.0.0.1" ]
  redis-cli -p $port SHUTDOWN NOSAVE
done
"""
SPRING_ENDING = "\n### Connect Spring Boot"
# The reader's second terminal, which has Java. The service gets one of the lessons' ports.
SECOND_TERMINAL = """
mvn() {{
  (cd spring-boot && SERVER_PORT=6399 exec {mvn} "$@") > "$RECORDS/service" 2>&1 &
  service=$!
  echo $service > service.pid
  until grep -qs 'Started ShopApplication' "$RECORDS/service"; do kill -0 $service; sleep 0.2; done
}}
"""
CTRL_C = """
service=$(cat service.pid)
kill $service
while kill -0 $service 2>/dev/null; do sleep 0.2; done
"""
SPRING_LESSONS = [x.path.stem for x in lessons(ROOT) if SPRING_ENDING in markdown_text(x)]
SLIPS = ("twice", "in a new terminal")
FENCE = re.compile(r"(?ms)^( *)```(\S*)[^\n]*\n(.*?)^ *```")


def code_blocks():
    """Return the lesson, the language and the text of every fenced block, in the book's order."""
    return [
        (lesson.path.stem, language, re.sub(rf"(?m)^{indent}", "", text))
        for lesson in lessons(ROOT)
        for indent, language, text in FENCE.findall(markdown_text(lesson))
    ]


def blocks_to_run(name, spring_ending=False, *, check_output=True):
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
        is_shown = below and below[2] == "text" and page[fence.end() : below.start()].isspace()
        if is_shown and check_output:
            text = with_output(text, below[3])
        blocks.append(text)
    return blocks


def borrowed_blocks(name):
    return blocks_to_run(SERVERS_FROM[name])[:1] if name in SERVERS_FROM else []


def slips(terminal, blocks, slip, before=None):
    """Paste each block "twice" or "in a new terminal", and return the problems.

    `before` has steps without a slip, by the number of the block that follows them.
    """
    problems = []
    for number, block in enumerate(blocks, 1):
        try:
            found = terminal.paste(before[number], seconds=300) if number in (before or {}) else []
            if slip == "twice":
                found += terminal.paste(block)
                found += [f"again, {x}" for x in terminal.paste(block, is_repeat=True)]
            else:
                terminal.close_shell()
                found += terminal.paste(block)
        except TimeoutError as error:
            terminal.close()
            return [*problems, f"block {number} {slip}: {error}"]
        problems += [f"block {number} {slip}: {each}" for each in found]
    terminal.close_shell()
    problems += [f"after each block {slip}: {each}" for each in terminal.still_running()]
    terminal.close()
    return problems


def assert_survives_slips(terminal, blocks, before=None):
    # The second round uses the first one's folder, like a student who is told to start again.
    problems = [x for slip in SLIPS for x in slips(terminal, blocks, slip, before)]
    if problems:
        pytest.fail("\n".join([*problems, f"The output is in {terminal.root}."]), pytrace=False)


def second_terminal(terminal):
    """Copy the Spring Boot example, and return the steps that define `mvn` for it."""
    SPRING_LIBRARIES.require()
    (terminal.root / "bin/curl").symlink_to(needs("curl"))
    example, built = ROOT / "examples/spring-boot", shutil.ignore_patterns("target")
    shutil.copytree(example, terminal.folder / "spring-boot", ignore=built)
    wanted = ("HOME", "PATH", "JAVA_", "MAVEN_")
    variables = [f"{key}={value}" for key, value in os.environ.items() if key.startswith(wanted)]
    mvn = ["env", *variables, f"JDK_JAVA_OPTIONS={' '.join(JVM_OPTIONS)}", "mvn", "--batch-mode"]
    return SECOND_TERMINAL.format(mvn=shlex.join(mvn))


@pytest.fixture
def terminal(advice_server, tmp_path):
    for name in INSTALLED:
        needs(name)
    with port_block() as ports, closing(Terminal(tmp_path, ports)) as opened:
        yield opened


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
@pytest.mark.parametrize("name", [x.path.stem for x in lessons(ROOT) if blocks_to_run(x.path.stem)])
@on_every_server()
def test_every_block_survives_both_slips(name, terminal):
    blocks = [*borrowed_blocks(name), *blocks_to_run(name, check_output=False)]
    assert_survives_slips(terminal, blocks)


@pytest.mark.exhaustive
@pytest.mark.timeout(900)
@pytest.mark.parametrize("name", SPRING_LESSONS)
@on_every_server()
def test_spring_boot_ending_survives_both_slips(name, terminal):
    """The block that starts the service gets no slip, because it occupies its terminal."""
    servers = [*borrowed_blocks(name), *blocks_to_run(name, check_output=False)[:-1]]
    service, *blocks = blocks_to_run(name, spring_ending=True, check_output=False)
    before = {1: "".join([second_terminal(terminal), *servers, service]), len(blocks): CTRL_C}
    assert_survives_slips(terminal, [x.replace(":8080", ":6399") for x in blocks], before)


@pytest.mark.exhaustive
@pytest.mark.timeout(600)
@pytest.mark.parametrize("name", SPRING_LESSONS)
@on_every_server()
def test_spring_boot_prints_what_the_lesson_shows_with_its_servers(name, terminal):
    servers = [*borrowed_blocks(name), *blocks_to_run(name)[:-1]]
    *ending, stop = blocks_to_run(name, spring_ending=True)
    assert "SHOWN" in ending[-1], "the ending shows no output"
    steps = [second_terminal(terminal), *servers, *ending, CTRL_C, stop]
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
        starts = [re.split(r"(?m)^(?! ).*redis-cli", block)[0] for block in blocks]
        assert "".join(starts).count("cluster-enabled") == "".join(blocks).count("cluster-enabled")
        assert terminal.run("".join(start + STOP_NODES for start in starts), name) == []


@on_every_server()
def test_terminal_reports_each_kind_of_mistake_and_stops_the_servers(terminal):
    start = f"{START}redis-cli -p 6390 SET city Paris\n"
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
        "redis-server --port 6391 --daemonize yes; redis-cli -p 6391 SHUTDOWN NOSAVE": "no log",
        "exit": "is still running",
    }
    for line, expected in mistakes.items():
        (problem,) = terminal.run(f"{start}{line}\nredis-cli -p 6390 SHUTDOWN NOSAVE\n")
        assert expected in problem
        assert not terminal.processes()
    assert "hangs" in terminal.run("sleep 600\n", seconds=1)[0]


@pytest.mark.exhaustive
@on_every_server()
def test_slips_report_each_kind_of_mistake(terminal):
    stop = 'redis-cli -p 6390 SHUTDOWN NOSAVE || echo "Start with the first block."\n'
    node = "rm -rf node; mkdir node\n" + START.replace("--logfile", "--dir node --logfile")
    rewrite = "echo port 6390 > a.conf\n" + START.replace("--port 6390", "a.conf")
    mistakes = [
        ("twice", [node, stop], "again, a running server loses node"),
        ("twice", [START, ": > redis.log\n", stop], "a running server loses redis.log"),
        (
            "twice",
            [f"{rewrite}sleep 1\n", "redis-cli -p 6390 CONFIG REWRITE\n", rewrite, stop],
            "a.conf",
        ),
        ("twice", ["mkdir once\n"], "again, `mkdir once` fails"),
        ("twice", [stop], "it prints 'Start with the first block.'"),
        ("twice", [START], "is still running"),
        ("in a new terminal", ["name=a\n", '[ "$name" ]\n'], "block 2 in a new terminal: `["),
    ]
    for slip, blocks, expected in mistakes:
        assert expected in slips(terminal, blocks, slip)[0]
    assert [x for slip in SLIPS for x in slips(terminal, [START, stop], slip)] == []
    with pytest.raises(TimeoutError, match="`read answer` hangs"):
        terminal.paste("read answer\n", seconds=1)
