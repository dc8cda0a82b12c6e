"""`redislab up`, as a shell or a CI job runs it."""

import json
import os
import pty
import signal
import socket
import subprocess
import sys
from contextlib import contextmanager
from dataclasses import fields

import psutil
import pytest
import redis

from redislab import cli
from redislab.deployment import Addresses
from redislab.deployment.command import VARIABLES
from redislab.deployment.control import COMMANDS
from redislab.deployment.options import OPTIONS
from tests.servers import free_port
from tests.tiers import sweep
from tests.waiting import TIMEOUT_SCALE, until

UP = [sys.executable, "-m", "redislab", "up"]
TIMEOUT = 30 * TIMEOUT_SCALE


@contextmanager
def up(*arguments, **options):
    options = {"stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE, **options}
    if hasattr(signal, "SIGHUP"):  # under nohup, the program would inherit that it is ignored
        options.setdefault("preexec_fn", lambda: signal.signal(signal.SIGHUP, signal.SIG_DFL))
    with subprocess.Popen(
        [*UP, *arguments], text=True, start_new_session=True, **options
    ) as process:
        try:
            yield process
        finally:
            process.kill()


def read_variables(stream):
    found = {}
    for line in stream:
        name, _, found[name] = line.strip().partition("=")
        if name == VARIABLES["control"]:
            break
    return found


def is_alive(pid):
    state = subprocess.run(["ps", "-o", "stat=", "-p", str(pid)], capture_output=True, check=False)
    return state.stdout.strip()[:1] not in {b"", b"Z"}


def test_every_address_has_a_variable():
    assert set(VARIABLES) == {each.name for each in fields(Addresses)} | {"topology", "control"}


def test_help_lists_every_command_and_variable(capsys):
    with pytest.raises(SystemExit):
        cli.main(["up", "--help"])
    text = capsys.readouterr().out
    expected = [*(each.usage for each in COMMANDS.values()), *VARIABLES.values()]
    assert [each for each in expected if each not in text] == []


@pytest.mark.parametrize(
    ("line", "message"),
    [
        ("npm test", "no topology 'npm'; available: sentinel, cluster,"),
        ("single npm test", "A command goes after --"),
        ("--", "expected a command"),
        ("--world sim", "invalid choice"),
        ("--port 65536", "a port is a number up to 65535"),
        ("--port 7000 --control-port 7000", "must differ"),
        ("single --replicas 1", "--replicas is only for these topologies: sentinel, cluster,"),
        ("cluster --sentinels 3", "--sentinels is only for these topologies: sentinel, stack"),
        ("--env CACHE=address", "no field 'address'; available: url,"),
        ("cluster --service x", "--service is only for these topologies: sentinel"),
        (
            "stack --sentinel-password x",
            "--sentinel-password is only for these topologies",
        ),
        ("--config maxmemory", "expected a setting such as"),
        ("--server valkey --world live", "doesn't go with"),
        ("--env =url", "not a name"),
    ],
)
def test_a_wrong_command_line_names_its_cause(line, message, capsys):
    with pytest.raises(SystemExit, match="2"):
        cli.main(["up", *line.split()])
    assert message in capsys.readouterr().err


def test_a_missing_command_gives_127_before_anything_starts(capsys):
    assert cli.main(["up", "--", "no-such-program", "\u2013flag"]) == 127
    assert capsys.readouterr().err == "redislab up: no-such-program: command not found\n"


@pytest.mark.integration
def test_exit_codes_are_those_of_a_shell(tmp_path):
    (tmp_path / "data").touch()
    commands = {
        0: ["true"],
        3: ["sh", "-c", "exit 3", "--", "--help"],
        126: [str(tmp_path / "data")],
        128 + signal.SIGKILL: ["sh", "-c", "kill -9 $$"],
    }
    handler = signal.getsignal(signal.SIGINT)
    codes = [cli.main(["up", "single", "--no-strict", "--", *x]) for x in commands.values()]
    assert codes == list(commands)
    assert signal.getsignal(signal.SIGINT) is handler


@pytest.mark.integration
@pytest.mark.parametrize("option", ["--port", "--control-port"])
def test_a_port_in_use_is_named(option, capsys):
    with socket.create_server(("127.0.0.1", 0)) as taken:
        port = taken.getsockname()[1]
        assert cli.main(["up", "single", option, str(port), "--", "true"]) == 1
    assert f"can't listen on {option} {port}: Address already in use" in capsys.readouterr().err


@pytest.mark.integration
def test_a_command_gets_the_addresses_and_has_stdout_to_itself(monkeypatch, capfd):
    for name in VARIABLES.values():
        monkeypatch.setenv(name, "inherited")
    port, control = free_port(), free_port()
    options = f"--port {port} --control-port {control} --env CACHE --env SEEDS=nodes --replicas 2"
    command = [sys.executable, "-c", "import json, os; print(json.dumps(dict(os.environ)))"]
    assert cli.main(["up", "replication", *options.split(), "--password=a@b", "--", *command]) == 1
    output = capfd.readouterr()
    assert "the command succeeded, but no client used the lab" in output.err
    seen = json.loads(output.out)
    assert seen["CACHE"] == seen["REDIS_URL"] == f"redis://:a%40b@127.0.0.1:{port}"
    assert (seen["REDIS_HOST"], seen["REDIS_PORT"]) == ("127.0.0.1", str(port))
    assert seen["REDIS_SENTINELS"] == seen["REDIS_SERVICE"] == ""
    assert seen["REDISLAB_TOPOLOGY"] == "replication"
    assert seen["SEEDS"] == seen["REDIS_NODES"]
    assert len(seen["REDIS_NODES"].split(",")) == 3
    assert seen["REDISLAB_CONTROL_URL"] == f"redis://127.0.0.1:{control}"
    assert f"REDIS_URL={seen['REDIS_URL']}\n" in output.err


@pytest.mark.redis
def test_a_fault_without_traffic_or_a_later_command_fails_the_run(capfd):
    script = """
        control="redis-cli -u $REDISLAB_CONTROL_URL"
        $control LOSE-REPLY '*' n; redis-cli -u $REDIS_URL INCR n; redis-cli -u $REDIS_URL WAITAOF
        $control RESET; $control FREEZE
    """
    assert cli.main(["up", "single", "--no-strict", "--", "sh", "-c", script]) == 0
    lines = [x for x in capfd.readouterr().err.splitlines() if x.startswith("redislab up: ")]
    expected = ["INCR n", "has no WAITAOF", "--server=valkey", "met freeze", "another variable"]
    assert all(words in line for words, line in zip(expected, lines, strict=True)), lines
    freeze = "redis-cli -u $REDISLAB_CONTROL_URL FREEZE"
    for script, code in {
        freeze: 1,
        "redis-cli -u $REDIS_URL GET a; redis-cli -u $REDISLAB_CONTROL_URL RESET": 0,
        "redis-cli -u $REDIS_URL WAITAOF": 1,
        f"{freeze}; redis-cli -u $REDISLAB_CONTROL_URL COUNTS": 0,
    }.items():
        assert cli.main(["up", "single", "--", "sh", "-c", script]) == code


def test_pytest_and_redislab_up_have_the_same_options(capsys, pytester, monkeypatch):
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")
    with pytest.raises(SystemExit):
        cli.main(["up", "--help"])
    ours = capsys.readouterr().out
    theirs = pytester.runpytest("-p", "redislab.testing", "--help").stdout.str()
    names = [name.replace("_", "-") for name in OPTIONS]
    assert [x for x in names if f"--{x}" not in ours or f"--redislab-{x}" not in theirs] == []


@pytest.mark.redis
@pytest.mark.parametrize("name", sweep(["SIGTERM", "SIGINT", "SIGHUP", "SIGKILL"], ["SIGTERM"]))
def test_a_signal_leaves_no_server_behind_even_a_frozen_one(name):
    with up("single", "--world", "redis") as process:
        variables = read_variables(process.stdout)
        with redis.from_url(variables["REDIS_URL"]) as client:
            server = client.info()["process_id"]
        with redis.from_url(variables["REDISLAB_CONTROL_URL"]) as control:
            control.execute_command("FREEZE")
            assert is_alive(server)
            process.send_signal(signal.Signals[name])
            assert process.wait(TIMEOUT) == (-signal.SIGKILL if name == "SIGKILL" else 0)
    until(lambda: not is_alive(server))


@pytest.mark.integration
@pytest.mark.parametrize(
    "name", sweep(["SIGTERM", "SIGKILL", "SIGINT", "SIGHUP"], ["SIGTERM", "SIGKILL"])
)
def test_a_signal_reaches_the_command_and_its_children(name):
    with up("single", "--", "sh", "-c", "sh -c 'echo $$; exec sleep 600'; true") as process:
        grandchild = int(process.stdout.readline())
        # On a busy machine, the command can get this far before `up` has learned its ID.
        until(lambda: psutil.Process(process.pid).status() == psutil.STATUS_SLEEPING)
        process.send_signal(signal.Signals[name])
        assert process.wait(TIMEOUT) in {128 + signal.Signals[name], -signal.SIGKILL}
    until(lambda: not is_alive(grandchild))


COUNT_INTERRUPTS = """
import os, signal, socket
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGINT, signal.SIGTERM])
print(input(), flush=True)
print(signal.sigwait([signal.SIGINT]), flush=True)
print(signal.sigwait([signal.SIGINT, signal.SIGTERM]), flush=True)
socket.create_connection((os.environ["REDIS_HOST"], os.environ["REDIS_PORT"])).close()
"""


@pytest.mark.integration
def test_at_a_terminal_the_command_reads_the_keyboard_and_gets_ctrl_c_once():
    keyboard, terminal = pty.openpty()
    command = [sys.executable, "-c", COUNT_INTERRUPTS]
    name = os.ttyname(terminal)

    def take_terminal():
        os.close(os.open(name, os.O_RDWR))

    try:
        words = ["single", "--no-strict", "--", *command]
        with up(*words, stdin=terminal, preexec_fn=take_terminal) as process:
            os.write(keyboard, b"typed\n")
            assert process.stdout.readline() == "typed\n"
            os.write(keyboard, b"\x03")
            assert int(process.stdout.readline()) == signal.SIGINT
            process.terminate()
            assert int(process.stdout.readline()) == signal.SIGTERM
            assert process.wait(TIMEOUT) == 0
    finally:
        os.close(keyboard)
        os.close(terminal)
