"""Tests of the `redislab` command line: help, file permissions, daemonizing and error hints."""

import os
import re
import signal
import stat
import subprocess
import sys
import time
from pathlib import Path

import pytest

from redislab import cli
from redislab.server.files import open_text
from tests.servers import free_port, started

REDISLAB_COMMAND = [sys.executable, "-m", "redislab"]


@pytest.mark.parametrize("name", cli.COMMANDS)
@pytest.mark.parametrize("words", [["{}", "--help"], ["help", "{}"]], ids=" ".join)
def test_help_prints_to_stdout_and_exits_with_0(
    name: str, words: list[str], capsys: pytest.CaptureFixture[str]
) -> None:
    try:
        code = cli.main([word.format(name) for word in words])
    except SystemExit as end:  # raised by argparse
        code = int(end.code or 0)
    shown = capsys.readouterr()
    assert (code, shown.err) == (0, "")
    assert f"redislab {name}" in shown.out
    assert len(shown.out.splitlines()) > 10


def test_log_and_pid_files_are_writable_only_by_the_owner(tmp_path: Path) -> None:
    port = free_port()
    files = ["--logfile", "log", "--pidfile", str(tmp_path / "pid"), "--dir", str(tmp_path)]
    before = os.umask(0)
    try:
        with started([*REDISLAB_COMMAND, "server", "--port", str(port), *files], port) as server:
            assert (tmp_path / "pid").read_text() == f"{server.process.pid}\n"
            modes = {each.name: stat.S_IMODE(each.stat().st_mode) for each in tmp_path.iterdir()}
            server.process.send_signal(signal.SIGTERM)
            server.process.wait(20)
    finally:
        os.umask(before)
    assert modes == {"log": 0o644, "pid": 0o644}


@pytest.mark.parametrize("program", ["server", "sentinel"])
def test_daemonize_runs_in_a_new_session(program: str, tmp_path: Path) -> None:
    port = free_port()
    (tmp_path / "x.conf").write_text(f"port {port}\ndaemonize yes\nlogfile log\npidfile pid\n")
    subprocess.run([*REDISLAB_COMMAND, program, "x.conf"], cwd=tmp_path, timeout=60, check=True)
    deadline = time.monotonic() + 60
    while not (tmp_path / "pid").exists() or not (tmp_path / "pid").read_text():
        assert time.monotonic() < deadline, (tmp_path / "log").read_text()
        time.sleep(0.02)
    background = int((tmp_path / "pid").read_text())
    try:
        assert os.getsid(background) != os.getsid(0)
        while "Running mode=" not in (tmp_path / "log").read_text():
            assert time.monotonic() < deadline
            time.sleep(0.02)
        assert f"\n{background}:" in (tmp_path / "log").read_text()
    finally:
        os.kill(background, signal.SIGTERM)
    while (tmp_path / "pid").exists():
        assert time.monotonic() < deadline
        time.sleep(0.02)


def test_existing_log_file_keeps_its_mode(tmp_path: Path) -> None:
    path = tmp_path / "log"
    path.touch(mode=0o600)
    with open_text(path, "a") as file:
        file.write("a line\n")
    assert stat.S_IMODE(path.stat().st_mode) == 0o600


@pytest.mark.parametrize(
    ("words", "hint"),
    [
        (["server", "-p", "6380"], "to set the port, use --port 6380"),
        (["server", "6380"], "to set the port, use --port 6380"),
        (["server", "--user", "amy on nopass"], "separate arguments: --user amy on nopass"),
        (["server", "--sentinel", "x.conf"], "first: redislab server x.conf --sentinel"),
        (["server", "--port=6380"], "use a space instead of '=': --port 6380"),
        (["server", "\u2014port", "x"], "\u2014port begins with \u2014 (U+2014), .* write --port"),
        (
            ["server", "--port", "x", "--requirepass", "\u201cs\u201d"],
            r"\(U\+201C\) is .* write 's'",
        ),
        (["benchmark", "\u2013t", "set", "-p", "1"], "\u2013t begins with .*: write -t"),
        (["benchmark", "--port", "1"], 'Invalid option "--port": write -p'),
        (["benchmark", "-c50"], 'Invalid option "-c50": write -c 50'),
        (["benchmark", "-c"], "Option -c requires a value"),
        (["proxy", "nutcracker.yml"], "write -c nutcracker.yml"),
        (["proxy", "-t"], "No such file or directory; -c names another"),
    ],
)
def test_mistyped_arguments_get_a_syntax_hint(
    words: list[str], hint: str, capsys: pytest.CaptureFixture[str]
) -> None:
    assert cli.main(words) == 1
    assert re.search(hint.replace("(U+2014)", r"\(U\+2014\)"), capsys.readouterr().err)


def test_subcommand_ignores_case_and_suggests_close_matches(
    capsys: pytest.CaptureFixture[str],
) -> None:
    assert cli.main(["Server", "--version"]) == 0
    assert cli.main(["sentinal"]) == 2
    assert "unknown command 'sentinal'. Did you mean 'sentinel'?" in capsys.readouterr().err


@pytest.mark.parametrize(
    "words", [["server", "--port", "x", "--requirepass", "-p"], ["server", "--port", "x"]]
)
def test_well_formed_arguments_get_no_hint(
    words: list[str], capsys: pytest.CaptureFixture[str]
) -> None:
    assert cli.main(words) == 1
    assert "redislab:" not in capsys.readouterr().err


def test_help_can_be_read_in_a_pager() -> None:
    done = subprocess.run([*REDISLAB_COMMAND, "server", "--help"], capture_output=True, check=True)
    assert done.stdout.startswith(b"Usage: redislab server")


@pytest.mark.parametrize("name", ["server", "sentinel"])
def test_help_fits_80_columns(name: str, capsys: pytest.CaptureFixture[str]) -> None:
    assert cli.main([name, "--help"]) == 0
    assert [line for line in capsys.readouterr().out.splitlines() if len(line) > 80] == []
