"""Tests of `redislab proxy` against real nutcracker: options, exit codes, signals and stats."""

import contextlib
import json
import os
import re
import signal
import socket
import subprocess
import sys
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import pytest

from redislab.ring.proxy.main import main
from redislab.ring.proxy.options import OptionError, read_options
from redislab.ring.proxy.stats import POOL_FIELDS, SERVER_FIELDS
from redislab.worlds.real.ports import free_port
from tests.ring.nutcracker import nutcracker_path
from tests.ring.proxy.invalid_configs import INVALID_CONFIGS, VALID_CONFIG
from tests.ring.proxy.proxies import configuration, request
from tests.servers import HOST
from tests.waiting import TIMEOUT_SCALE, until

OUR_COMMAND = (sys.executable, "-m", "redislab", "proxy")
# The timeout for a proxy process to start, reply or exit.
WAIT_S = 20.0 * TIMEOUT_SCALE


def run_nutcracker(*argv: str) -> tuple[int, str]:
    """Run nutcracker to completion and return its exit code and stderr."""
    argv = (nutcracker_path(), *argv)
    done = subprocess.run(argv, check=False, capture_output=True, text=True, timeout=WAIT_S)
    return done.returncode, done.stderr


def run_ours(capsys: pytest.CaptureFixture[str], *argv: str) -> tuple[int, str]:
    """Run our proxy's `main` and return its exit code and stderr."""
    code = main(list(argv))
    return code, capsys.readouterr().err


def run_ours_stdout(capsys: pytest.CaptureFixture[str], *argv: str) -> tuple[int, str]:
    """Run our proxy's `main` and return its exit code and stdout, asserting an empty stderr."""
    code = main(list(argv))
    captured = capsys.readouterr()
    assert not captured.err
    return code, captured.out


def written_pid(file: Path) -> int:
    """Wait for the pid file, which a proxy writes once it listens, and return the pid."""
    until(lambda: file.exists() and file.read_text())
    return int(file.read_text())


# -- options that exit immediately -----------------------------------------------------------------


@pytest.mark.nutcracker
def test_conf_option_validates_the_file_like_nutcracker(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    file = tmp_path / "nutcracker.yml"
    file.write_text(VALID_CONFIG)
    assert run_ours(capsys, "-t", "-c", str(file)) == run_nutcracker("-t", "-c", str(file))
    file.write_text(INVALID_CONFIGS["an unknown hash"])
    code, text = run_ours(capsys, "-t", "-c", str(file))
    real_code, real_text = run_nutcracker("-t", "-c", str(file))
    assert code == real_code == 1
    # nutcracker prints this line twice, without the reason.
    assert text.splitlines()[-1] == real_text.splitlines()[-1]
    assert text.startswith('conf: directive "hash" is not a valid hash (line 3, column 9)\n')
    missing = str(tmp_path / "none.yml")
    code, text = run_ours(capsys, "--test-conf", f"--conf-file={missing}")
    assert code == run_nutcracker("--test-conf", f"--conf-file={missing}")[0] == 1
    assert "failed to open configuration" in text
    assert "No such file or directory" in text


@pytest.mark.nutcracker
@pytest.mark.parametrize(
    "argv",
    [
        ["-x"],
        ["-v"],
        ["-v", "much"],
        ["-v", "9" * 5000],
        ["-s"],
        ["-s", "0"],
        ["-s", "65536"],
        ["-s", "-1"],
        ["-i", "soon"],
        ["-m"],
        ["-m", "0"],
        ["-m", "511"],
        ["-m", "16777217"],
        ["-m", "much"],
        ["-c"],
        ["-o"],
        ["-p"],
        ["-a"],
    ],
)
def test_invalid_options_get_nutcrackers_messages(
    argv: list[str], capsys: pytest.CaptureFixture[str]
) -> None:
    code, text = run_nutcracker(*argv)
    assert (code, text.split("\n")[0].split(": ", 1)[0]) == (1, "nutcracker")
    our_code, output = run_ours(capsys, *argv)
    assert our_code == 1
    assert output.split("\n")[0] == text.split("\n")[0].replace("nutcracker:", "redislab proxy:")
    assert "Usage:" in output
    assert len(output.splitlines()) < 10, "the error message must not scroll off the screen"


def test_options_are_parsed_like_getopt() -> None:
    options = read_options(["-td", "-s2222", "--conf=a.yml", "--verbose", "11", "-m", "512"])
    assert (options.test_conf, options.daemonize, options.stats_port) == (True, True, 2222)
    assert (options.conf_file, options.verbose, options.mbuf_size) == ("a.yml", 11, 512)
    assert read_options(["-v", "99"]).verbose == 11
    with pytest.raises(OptionError, match="unexpected argument 'x'"):
        read_options(["x"])
    with pytest.raises(OptionError, match="--explain requires a key"):
        read_options(["--explain"])


@pytest.mark.nutcracker
def test_describe_stats_matches_nutcracker(capsys: pytest.CaptureFixture[str]) -> None:
    code, text = run_ours_stdout(capsys, "-D")
    real_code, real_text = run_nutcracker("-D")
    assert code == real_code == 0
    assert text.partition("\n\n")[2] == real_text.partition("\n\n")[2]


@pytest.mark.nutcracker
def test_version_and_help_are_printed(capsys: pytest.CaptureFixture[str]) -> None:
    code, text = run_ours_stdout(capsys, "-V")
    assert (code, run_nutcracker("-V")[0]) == (0, 0)
    assert "nutcracker-0.5.0" in text
    code, text = run_ours_stdout(capsys, "--help")
    assert code == run_nutcracker("--help")[0] == 0
    # The help mentions every nutcracker option.
    for option in re.findall(r"^  -\w, --([\w-]+)", run_nutcracker("-h")[1], re.MULTILINE):
        assert f"--{option}" in text


def test_explain_option_shows_hash_and_server(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    file = tmp_path / "nutcracker.yml"
    file.write_text(VALID_CONFIG.replace("  redis: true", '  redis: true\n  hash_tag: "{}"'))
    assert main(["-c", str(file), "--explain", "user:{1000}:name"]) == 0
    output = capsys.readouterr().out
    assert "hashed  1000, the part inside hash_tag {}" in output
    assert re.search(r"hash    \d+ \(0x[0-9a-f]{8}\), fnv1a_64", output)
    assert re.search(r"server  127\.0\.0\.1:760[123]", output)


# -- running proxies -------------------------------------------------------------------------------


@dataclass(frozen=True)
class ProxyProcess:
    """A running proxy process and its files."""

    process: subprocess.Popen[bytes]
    folder: Path
    port: int
    stats_port: int

    def call(self, *words: bytes) -> bytes:
        """Send one request on a new connection and return the reply."""
        with socket.create_connection((HOST, self.port), WAIT_S) as client:
            client.sendall(request(*words))
            return client.recv(65536)

    def log(self) -> str:
        """Return the log so far."""
        return (self.folder / "log").read_text()

    def write_config(self, servers: list[int], directives: str = "") -> None:
        """Overwrite the config file."""
        text = configuration(self.port, servers, directives)
        (self.folder / "nutcracker.yml").write_text(text)


@contextlib.contextmanager
def run_proxy(folder: Path, program: tuple[str, ...], *extra_args: str) -> Iterator[ProxyProcess]:
    """Run a proxy whose only server is a port that nothing listens on."""
    port, stats_port = free_port(), free_port()
    (folder / "nutcracker.yml").write_text(configuration(port, [free_port()]))
    argv = ["-c", "nutcracker.yml", "-o", "log", "-p", "pid", "-s", str(stats_port), "-a", HOST]
    process = subprocess.Popen([*program, *argv, "-i", "20", *extra_args], cwd=folder)
    try:
        proxy = ProxyProcess(process, folder, port, stats_port)
        until(lambda: _is_listening(port))
        yield proxy
    finally:
        process.kill()
        process.wait()


def _is_listening(port: int) -> bool:
    with contextlib.suppress(OSError), socket.create_connection((HOST, port), 0.2):
        return True
    return False


def _stats(port: int) -> bytes:
    """Return the raw bytes that a proxy sends on its stats port."""
    with socket.create_connection((HOST, port), WAIT_S) as client:
        return b"".join(iter(lambda: client.recv(65536), b""))


@pytest.mark.nutcracker
def test_the_stats_have_the_same_fields_in_the_same_order(tmp_path: Path) -> None:
    all_stats = []
    for name, program in (("real", (nutcracker_path(),)), ("ours", OUR_COMMAND)):
        (tmp_path / name).mkdir()
        with run_proxy(tmp_path / name, program) as proxy:
            data = _stats(proxy.stats_port)
            assert data.endswith(b"}\n")
            all_stats.append(json.loads(data))
    keys = [[list(each), list(each["alpha"]), list(each["alpha"]["shard-0"])] for each in all_stats]
    assert keys[0] == keys[1]
    assert keys[0][1] == [*POOL_FIELDS, "shard-0"]
    assert keys[0][2] == list(SERVER_FIELDS)
    for field in ("service", "version"):
        assert all_stats[0][field] == all_stats[1][field]


def test_signals_reload_change_log_level_and_stop_the_proxy(tmp_path: Path) -> None:
    """Also checks that the pid file is written and removed."""
    with run_proxy(tmp_path, OUR_COMMAND) as proxy:
        assert written_pid(tmp_path / "pid") == proxy.process.pid
        with socket.create_connection((HOST, proxy.port), WAIT_S) as client:
            client.sendall(request(b"GET", b"a"))
            assert client.recv(100) == b"-ERR Connection refused\r\n"
            # An invalid file changes nothing.
            (tmp_path / "nutcracker.yml").write_text("alpha:\n  hsh: a\n")
            proxy.process.send_signal(signal.SIGHUP)
            until(lambda: "the present configuration is kept" in proxy.log())
            client.sendall(request(b"PING"))
            assert client.recv(100) == b"+PONG\r\n"
            # A valid file takes effect, and the client stays connected.
            with socket.create_server((HOST, 0)) as server:
                proxy.write_config([server.getsockname()[1]])
                proxy.process.send_signal(signal.SIGHUP)
                until(lambda: "is in force" in proxy.log())
                client.sendall(request(b"GET", b"a"))
                accepted, _ = server.accept()
                with accepted:
                    assert accepted.recv(100) == request(b"GET", b"a")
                    accepted.sendall(b"$1\r\nb\r\n")
                    assert client.recv(100) == b"$1\r\nb\r\n"
        # Rapid signals are handled one at a time. Resolving a host name makes each reload take a
        # moment.
        other = free_port()
        text = configuration(other, [free_port()]).replace(HOST, "localhost", 1)
        (tmp_path / "nutcracker.yml").write_text(text)
        for _ in range(5):
            proxy.process.send_signal(signal.SIGHUP)
            time.sleep(0.001)
        until(lambda: _is_listening(other) and not _is_listening(proxy.port))
        assert "Address already in use" not in proxy.log()
        for number in (signal.SIGUSR1, signal.SIGUSR2):  # nutcracker ignores these too
            proxy.process.send_signal(number)
        proxy.process.send_signal(signal.SIGTTIN)
        until(lambda: "up log level to 6" in proxy.log())
        proxy.process.send_signal(signal.SIGTERM)
        assert proxy.process.wait(WAIT_S) == 0
        assert not (tmp_path / "pid").exists()


@pytest.mark.nutcracker
def test_sigint_exits_with_code_1_like_nutcracker(tmp_path: Path) -> None:
    for name, program in (("real", (nutcracker_path(),)), ("ours", OUR_COMMAND)):
        (tmp_path / name).mkdir()
        with run_proxy(tmp_path / name, program) as proxy:
            if name == "ours":  # it listens before it handles signals, and serves only afterward
                written_pid(tmp_path / name / "pid")
                assert proxy.call(b"PING") == b"+PONG\r\n"
            proxy.process.send_signal(signal.SIGINT)
            assert proxy.process.wait(WAIT_S) == 1


def test_daemonize_runs_in_the_background(tmp_path: Path) -> None:
    """As in the course: with -d the command returns, the proxy runs, and its files are 0644."""
    with run_proxy(tmp_path, OUR_COMMAND, "-d") as proxy:
        assert proxy.process.wait(WAIT_S) == 0
        background = written_pid(tmp_path / "pid")
        try:
            assert proxy.call(b"PING") == b"+PONG\r\n"
            modes = {name: (tmp_path / name).stat().st_mode & 0o777 for name in ("log", "pid")}
            assert modes == {"log": 0o644, "pid": 0o644}
        finally:
            os.kill(background, signal.SIGTERM)
        until(lambda: not (tmp_path / "pid").exists())


def test_startup_fails_with_an_invalid_file_or_an_address_in_use(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    file = tmp_path / "nutcracker.yml"
    argv = ["-c", str(file), "-o", "log", "-p", "pid", "-a", HOST]
    file.write_text(INVALID_CONFIGS["unknown directive"])
    assert main([*argv, "-s", str(free_port())]) == 1
    assert 'conf: directive "hsh" is unknown (line 9, column 3)' in Path("log").read_text()
    assert not Path("pid").exists()
    with socket.create_server((HOST, 0)) as taken:
        port = taken.getsockname()[1]
        file.write_text(configuration(port, [free_port()]))
        Path("pid").write_text("1")  # the proxy that holds the address
        assert main([*argv, "-s", str(free_port())]) == 1
        assert Path("pid").read_text() == "1"
        message = f"bind to addr '{HOST}:{port}' failed: Address already in use"
        assert message in Path("log").read_text()
        file.write_text(configuration(free_port(), [free_port()]))
        assert main([*argv, "-s", str(port)]) == 1
    assert main([*argv[:2], "-o", "/nowhere/log"]) == 1
    assert main([*argv[:4], "-p", "/nowhere/pid"]) == 1
