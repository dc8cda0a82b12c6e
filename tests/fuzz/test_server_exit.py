"""The server reports startup failures as Redis does, and shuts down promptly on a signal."""

import re
import signal
import socket
import subprocess
import sys
import time
from pathlib import Path

import pytest

from tests.differential.config_helpers import OUR_PROGRAM, real_program
from tests.servers import HOST, our_server
from tests.waiting import TIMEOUT_SCALE

pytestmark = pytest.mark.integration

_LOG_PREFIX = re.compile(r"^\d+:[CM] \d\d \w{3} \d{4} [\d:.]+ ", re.MULTILINE)
_ROUTINE_LINES = re.compile("pid=|oO0OoO0|monotonic clock|Running mode|Configuration loaded|^[^*#]")


def startup_errors(argv: list[str], folder: Path) -> tuple[int, list[str]]:
    """Return the exit code and the error log lines of a server that fails to start."""
    run = subprocess.run(argv, cwd=folder, capture_output=True, check=False)
    lines = _LOG_PREFIX.sub("", run.stdout.decode()).splitlines()
    return run.returncode, [line for line in lines if line and not _ROUTINE_LINES.search(line)]


@pytest.mark.redis
@pytest.mark.parametrize(
    "options",
    [
        ["--port", "BUSY"],
        ["--port", "BUSY", "--bind", f"{HOST} -::1"],
        ["--port", "7961", "--bind", "192.0.2.1"],
        ["--port", "7961", "--bind", "nobody.invalid"],
        ["--port", "7961", "--unixsocket", "/nonexistent/socket"],
        ["--port", "0"],
    ],
    ids=" ".join,
)
def test_bind_failures_are_reported_like_redis(options: list[str], tmp_path: Path) -> None:
    with socket.socket() as taken:
        taken.bind((HOST, 0))
        taken.listen()
        port = str(taken.getsockname()[1])
        words = [port if word == "BUSY" else word for word in options]
        if "--bind" not in words:
            words += ["--bind", HOST]
        expected = startup_errors([real_program(), *words], tmp_path)
        assert startup_errors([*OUR_PROGRAM, *words], tmp_path) == expected
        assert expected[0] == 1


@pytest.mark.skipif(sys.platform == "win32", reason="sends signals")
@pytest.mark.parametrize("names", [["SIGTERM"], ["SIGINT"], ["SIGTERM"] * 2, ["SIGINT"] * 2])
def test_signals_shut_down_the_server(names: list[str], tmp_path: Path) -> None:
    with our_server("--logfile", str(tmp_path / "log")) as ours:
        with socket.create_connection((HOST, ours.port)) as client:
            # The reply shows that the server has read both commands. Unread input would cause a
            # reset.
            client.sendall(b"PING\r\nBLPOP nothing 0\r\n")
            assert client.recv(10) == b"+PONG\r\n"
            started = time.monotonic()
            for name in names:
                ours.process.send_signal(getattr(signal, name))
            code = ours.process.wait(10 * TIMEOUT_SCALE)
            assert client.recv(10) == b""
        assert time.monotonic() - started < 5 * TIMEOUT_SCALE
    log = (tmp_path / "log").read_text(encoding="utf-8")
    assert f"Received {names[0]} scheduling shutdown..." in log
    assert "Traceback" not in log
    # A second SIGINT, if it arrives in time, exits immediately without a clean shutdown.
    assert code == (1 if "You insist... exiting now." in log else 0)
