"""`redislab up --incident` and `redislab incident-test`."""

import os
import re
import signal
import subprocess
from itertools import product
from pathlib import Path
from queue import Queue

import pytest
import redis

from redislab import cli
from redislab.deployment.incident_game import OpsPrompt, introduction
from redislab.deployment.terminal import read_lines
from redislab.incidents import Game, incidents
from redislab.incidents.catalog import readonly
from redislab.incidents.game import LINE_CHARACTERS_MAX
from tests.deployment.test_command import TIMEOUT, up
from tests.tiers import sweep

SOURCE = Path(readonly.__file__).read_text(encoding="utf-8")
COMMANDS = [["up", "--incident"], ["incident-test"]]
FIX = ["conf shop set reconnect-on-readonly yes", "restart shop"]


def run(capsys, *words):
    try:
        code = cli.main([str(word) for word in words])
    except SystemExit as stop:
        code = stop.code
    return code, "".join(capsys.readouterr())


def play(capsys, *lines, is_interactive=False):
    queue = Queue()
    for line in [*lines, None]:
        queue.put(line)
    with Game("readonly", seed=1) as game:
        OpsPrompt(game, is_interactive=is_interactive).run(queue)
        return game.verdict, capsys.readouterr().out


def write(tmp_path, source):
    path = tmp_path / "mine.py"
    path.write_text(source, encoding="utf-8")
    return path


def test_list_has_every_name_and_title(capsys):
    code, output = run(capsys, "up", "--incident", "list")
    assert code == 0
    listed = dict(line.split(maxsplit=1) for line in output.splitlines())
    assert listed == {name: each.title for name, each in incidents().items()}


def test_help_of_up_leads_to_the_help_for_incidents(capsys):
    assert "redislab up --incident --help" in run(capsys, "up", "--help")[1]
    code, output = run(capsys, "up", "--incident", "--help")
    assert code == 0
    assert "ops prompt" in output


@pytest.mark.parametrize(
    ("words", "message"),
    [
        ("up --incident", "needs a name or a file"),
        ("up --incident=readonly --port 7000", "not: --port 7000"),
        ("up cluster --incident readonly", "not: cluster"),
        ("up --incident readonly -- true", "takes only --seed and --world"),
        ("up --incident readonly --world sim", "invalid choice"),
        ("up --incident readonly --seed x", "--seed"),
        ("up --incident list --seed 0", "takes no other option"),
        ("up --incident nothing", "no incident 'nothing'; available: "),
        ("incident-test nothing.py", "can't read nothing.py: No such file"),
        ("incident-test readonly --seeds 3..1", "contains no seeds"),
        ("incident-test readonly --only nothing", "available: story, waiting"),
    ],
)
def test_bad_arguments_are_refused(capsys, words, message):
    code, output = run(capsys, *words.split())
    assert code == 2
    assert message in output


@pytest.mark.parametrize("command", COMMANDS, ids=" ".join)
@pytest.mark.parametrize(
    ("source", "message"),
    [
        ("\nclass (:", "mine.py, line 2: SyntaxError"),
        ("\n\nimport no_such_module", "mine.py, line 3: ModuleNotFoundError"),
        ("raise SystemExit(0)", "mine.py, line 1: SystemExit"),
        ("\0", "null bytes"),
        ("", "mine.py: expected one subclass of Incident in the file, but found 0"),
        (SOURCE.replace("def cause", "def reason"), "mine.py: Readonly lacks cause"),
    ],
    ids=["syntax", "import", "exit", "binary", "empty", "incomplete"],
)
def test_broken_file_is_explained(capsys, tmp_path, command, source, message):
    code, output = run(capsys, *command, write(tmp_path, source))
    assert code == 2
    assert message in output


@pytest.mark.parametrize(("command", "expected"), list(zip(COMMANDS, [2, 1], strict=True)))
def test_error_in_a_game_names_the_line_of_the_file(capsys, tmp_path, command, expected):
    before, statement, after = SOURCE.partition("lab = ReplicationLab(")
    code, output = run(capsys, *command, write(tmp_path, f"{before}1 / 0; {statement}{after}"))
    assert code == expected
    assert f"mine.py, line {len(before.splitlines())}: ZeroDivisionError" in output


def test_incident_without_a_fix_is_refused(capsys, tmp_path):
    code, output = run(capsys, "incident-test", write(tmp_path, SOURCE.replace("@fix", "")))
    assert code == 2
    assert "has no @fix" in output


@pytest.mark.integration
def test_trials_report_a_fix_that_does_not_win(capsys, tmp_path):
    path = write(tmp_path, SOURCE.replace("age 10s", "age unlimited"))
    code, output = run(capsys, "incident-test", path, "--seeds", 1, "--only", "fix")
    assert code == 1
    assert "[1/2] pass  seed 1: fix reconnect_on_readonly" in output
    assert "[2/2] FAIL  seed 1: fix limit_connection_age" in output
    assert "the fix does not win" in output
    assert run(capsys, "incident-test", path, "--seeds", 1, "--only", "story")[0] == 0


@pytest.mark.end_to_end
def test_piped_commands_win_and_each_alert_is_reported_once(capsys):
    verdict, output = play(capsys, "wait 5", "", *FIX, "check", "wait 10", "check", "status")
    assert verdict.is_won
    assert "ops> check\nNot yet." in output
    assert "ops> status" not in output
    news = re.findall(r"(?m)^\[\d+:\d\d\] (The alert has cleared|Drill|ALERT)", output)
    assert news == ["The alert has cleared", "Drill", "ALERT", "The alert has cleared"]


def test_introduction_offers_only_the_nodes_that_can_be_reached():
    with Game("readonly", seed=1) as game:
        lost, retired, *others = game.lab.nodes
        game.hosts.lose(lost)
        game.hosts.retire(retired)
        assert re.findall(r"(\S+) +redis-cli", introduction(game)) == others


def test_bad_lines_do_not_end_the_game(capsys):
    lines = ["wait", "wait -1", "x" * (LINE_CHARACTERS_MAX + 1), "PING", "help"]
    verdict, output = play(capsys, *lines, is_interactive=True)
    assert verdict is None
    assert output.count("ops> Error: ") == 4
    assert "wait SECONDS lets time pass" in output


def test_input_is_split_into_bounded_lines():
    reader, writer = os.pipe()
    os.write(writer, b"one\n\xff\n" + b"x" * 9000 + b"\nlast")
    os.close(writer)
    lines = read_lines(reader, 5)
    assert list(iter(lines.get, None)) == ["one", "\ufffd", "xxxxx", "last"]
    os.close(reader)


@pytest.mark.redis
@pytest.mark.timeout(300)
@pytest.mark.parametrize(
    ("world", "ending"),
    sweep(
        product(["live", "redis"], ["check", "end of input", "Ctrl-C"]),
        always=[("redis", "Ctrl-C")],
    ),
)
def test_game_on_real_ports_ends_with_a_debrief_and_no_server(world, ending):
    with up("--incident", "readonly", "--world", world, stdin=subprocess.PIPE) as process:
        command = next(line for line in process.stdout if "redis-cli -h" in line).split()[1:]
        assert subprocess.check_output([*command, "PING"], timeout=TIMEOUT) == b"PONG\n"
        if ending == "Ctrl-C":
            process.send_signal(signal.SIGINT)
        else:
            lines = [*FIX, "wait 15", "check"] if ending == "check" else []
            process.stdin.write("\n".join(lines))
            process.stdin.close()
        output = process.stdout.read()
        assert process.wait(TIMEOUT) == (0 if ending == "check" else 1)
    assert ("\nResolved\n" if ending == "check" else "\nGave up\n") in output
    assert "your own redis-cli" in " ".join(output.split())
    with pytest.raises(redis.ConnectionError):
        redis.Redis("127.0.0.1", int(command[-1]), retry=None).ping()
