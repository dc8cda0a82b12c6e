"""Every option that takes a path starts at the user's folder, and understands `~`."""

import argparse
import os
import re
import shlex
import subprocess
import sys
from importlib import import_module
from pathlib import Path

import pytest
import redis

from redislab import cli
from redislab.caching.eviction.trace import read_trace
from redislab.choosing.rules import Rules
from redislab.deployment.options import add_options, deployment_arguments
from redislab.experiments.monitoring import load_nights
from redislab.experiments.slot_migration import MigrationComparison
from redislab.incidents.loading import load_incident
from redislab.sheets.course.course_key import load_key
from redislab.testing import options
from redislab.worlds.real.ports import free_port
from tests.conventions.source_files import ROOT
from tests.waiting import until

# These have the options of the real programs, which leave `~` to the shell.
EMULATORS = {"server", "sentinel", "proxy", "benchmark"}
COMMAND_LINES = [*([name] for name in cli.COMMANDS if name not in EMULATORS), ["up", "--incident"]]
REDISLAB = (sys.executable, "-m", "redislab")
ENVIRONMENT = os.environ | {"PYTHONPATH": str(ROOT)}
PATH_METAVAR = re.compile(r"FILE|DIR|PATH|CSV|PROGRAM")
PATH_HELP = re.compile(r"\b(file|folder|directory|path)\b")


class ParserFoundError(Exception):
    pass


def actions_of(parser):
    for action in parser._actions:
        if isinstance(action.choices, dict):
            for each in action.choices.values():
                yield from actions_of(each)
        else:
            yield parser, action


def path_options(monkeypatch):
    """Return the parser and the action of each option whose type or help says that it's a path."""
    plugin = argparse.ArgumentParser(prog="pytest")
    plugin.addoption, plugin.getgroup = plugin.add_argument, lambda _name: plugin
    options.pytest_addoption(plugin)
    parsers = [plugin]

    def stop(parser, *_arguments):
        parsers.append(parser)
        raise ParserFoundError

    with monkeypatch.context() as patch:
        patch.setattr(argparse.ArgumentParser, "parse_known_args", stop)
        for name, *arguments in COMMAND_LINES:
            with pytest.raises(ParserFoundError):
                import_module(cli.COMMANDS[name][0]).main(arguments)
    return [
        (parser, action)
        for each in parsers
        for parser, action in actions_of(each)
        if action.nargs != 0
        and not action.choices
        and (
            action.type is Path
            or PATH_METAVAR.search(action.metavar or "")
            or PATH_HELP.search(action.help or "")
        )
    ]


def text_read_for(parser, action, path):
    """Return the text of the file that an option leads to, as the command would find it."""
    match action.dest:
        case "server" | "redislab_server":
            parsed = parser.parse_args([f"{action.option_strings[0]}={path}"])
            prefix = action.option_strings[0].removeprefix("--").removesuffix("server")
            found = Path(deployment_arguments(parsed, prefix)["program"])
            assert found.is_absolute()
            return found.read_text("utf-8")
        case "redislab_allow":
            (socket,) = action.type(path)
            return Path(socket.host).read_text("utf-8")
        case "key":
            return load_key(path, may_create=False)[0]
        case "trace":
            return "right" * (len(read_trace(path).keys) == 1)
        case "incident":
            with pytest.raises(ValueError, match="NameError") as error:
                load_incident(path)
            return re.search(r"name '(\w+)'", str(error.value))[1]
    return Path((action.type or str)(path)).read_text("utf-8")


def test_every_path_option_finds_a_file_here_and_at_home(here, home, monkeypatch):
    found = path_options(monkeypatch)
    assert len(found) >= 20
    for path, file in {"./here.py": here / "here.py", "~/home.py": home / "home.py"}.items():
        file.write_text("right", encoding="utf-8")
        for parser, action in found:
            assert text_read_for(parser, action, path) == "right", (parser.prog, action.dest)


@pytest.mark.parametrize("read", [Rules.read, load_nights, MigrationComparison.read, read_trace])
def test_a_function_that_reads_a_file_looks_at_home(home, read):
    with pytest.raises(FileNotFoundError) as error:
        read("~/missing")
    assert error.value.filename == str(home / "missing")


def test_only_settings_with_an_existing_file_start_at_the_users_folder(here, home):
    parser = argparse.ArgumentParser()
    add_options(parser.add_argument)
    files = {
        "include=a.conf": here / "a.conf",
        'aclfile "my users"': here / "my users",
        "tls-ca-cert-dir=~/ca": home / "ca",
        "tls-cert-file=/a.crt": "/a.crt",
        "tls-key-file=": "",
        "logfile=a.log": "a.log",
        "dir=data": "data",
    }
    parsed = parser.parse_args([f"--config={each}" for each in files])
    assert [*deployment_arguments(parsed)["config"].values()] == [*map(str, files.values())]


@pytest.mark.redis
def test_the_servers_relative_paths_lead_where_those_of_redis_do(here):
    settings = "dir data\ninclude more.conf\npidfile ~.pid\nlogfile log\naclfile users\n"
    results = []
    for name, program in {"real": ["redis-server"], "ours": [*REDISLAB, "server"]}.items():
        folder, port = here / name, free_port()
        for place, hz in {".": 11, "conf": 12, "data": 13}.items():
            (folder / place).mkdir(parents=True)
            (folder / place / "more.conf").write_text(f"hz {hz}\n", encoding="utf-8")
            (folder / place / "users").write_text(f"user u{hz} on\n", encoding="utf-8")
        (folder / "conf/redis.conf").write_text(settings, encoding="utf-8")
        command = [*program, "conf/redis.conf", "--port", str(port), "--unixsocket", "s"]
        with (
            subprocess.Popen(command, cwd=folder, env=ENVIRONMENT) as process,
            redis.Redis(port=port) as client,
        ):
            try:
                until(lambda folder=folder: any(folder.rglob("s")))
                client.save()  # which it answers once it has written the PID file
                files = {str(each.relative_to(folder)) for each in folder.rglob("*")}
                results.append((client.config_get("hz"), client.acl_users(), files))
            finally:
                process.kill()
    assert results[0] == results[1]
    assert {"data/~.pid", "data/log", "data/s", "data/dump.rdb"} <= results[0][2]


@pytest.mark.redis
def test_the_benchmarks_processes_find_a_relative_socket(here):
    command = ["redis-server", "--port", "0", "--unixsocket", "s", "--save", ""]
    with subprocess.Popen(command, stdout=subprocess.DEVNULL) as server:
        try:
            until((here / "s").exists)
            assert cli.main(shlex.split("benchmark -s s --threads 2 -t incr -n 20 -c 2 -q")) == 0
            with redis.Redis(unix_socket_path="s") as client:
                assert client.get("counter:__rand_int__") == b"20"
        finally:
            server.kill()
