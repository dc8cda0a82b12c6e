"""Run the labs, programs and book build under the Windows emulation in `windows/`."""

import json
import os
import signal
import socket
import subprocess
import sys
import time
from pathlib import Path

import pytest

from redislab.worlds.real.ports import free_port
from tests.book.minimal_book import notebook, write_book

HERE = Path(__file__).parent
ROOT = HERE.parents[1]
CTRL_BREAK_SIGNAL = signal.SIGQUIT  # stands in for Ctrl-Break
TIMEOUT_SECONDS = 240

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="the emulation requires Linux")


def windows_environment(**extra: str) -> dict[str, str]:
    """Return the environment variables that emulate Windows with a Western European code page."""
    path = os.pathsep.join([str(HERE / "windows"), str(ROOT)])
    return {**os.environ, "PYTHONPATH": path, "PYTHONIOENCODING": "cp1252", **extra}


def run_subprocess(*arguments: str, text: str = "") -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        [sys.executable, *arguments],
        input=text,
        capture_output=True,
        encoding="cp1252",
        env=windows_environment(),
        timeout=TIMEOUT_SECONDS,
        check=False,
    )


def start_redislab(*arguments: str) -> subprocess.Popen[str]:
    return subprocess.Popen(
        [sys.executable, "-m", "redislab", *arguments],
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        encoding="cp1252",
        env=windows_environment(),
    )


def signal_after_log_line(
    process: subprocess.Popen[str], signal_number: signal.Signals, marker: str
) -> str:
    """Wait for a log line that contains `marker`, send a signal, and return the remaining log."""
    assert process.stdout is not None
    try:
        while marker not in (line := process.stdout.readline()):
            assert line, "the process exited early"
        process.send_signal(signal_number)
        return process.communicate(timeout=TIMEOUT_SECONDS)[0]
    finally:
        process.kill()


def test_emulation_hides_features_that_windows_lacks():
    code = """
import os, signal, sys, asyncio
print(sys.platform, hasattr(os, "fork"), hasattr(signal, "SIGHUP"))
try:
    import resource
except ImportError:
    print("no resource")
async def add():
    asyncio.get_running_loop().add_signal_handler(signal.SIGINT, print)
try:
    asyncio.run(add())
except NotImplementedError:
    print("no handlers")
"""
    done = run_subprocess("-c", code)
    assert done.stdout.split("\n")[:3] == ["win32 False False", "no resource", "no handlers"]


LABS_PROGRAM = """
import json, sys
from redislab import ReplicationLab, RingLab, SentinelLab, SingleLab

world = sys.argv[1]
found = {}
with SingleLab(world=world) as lab:
    client = lab.client()
    client.config_set("appendonly", "yes")
    client.set("greeting", "hello\\n")
    lab.wait_until(lambda now: client.info("persistence")["aof_rewrite_in_progress"] == 0, 60)
    client.bgrewriteaof()
    lab.wait_until(lambda now: client.info("persistence")["aof_rewrite_in_progress"] == 0, 60)
    client.save()
    client.config_rewrite()
    lab.restart()
    found["single"] = lab.client().get("greeting").decode()
    found["files"] = sorted(lab.files())
    found["aof"] = client.info("persistence")["aof_last_bgrewrite_status"]
with ReplicationLab(world=world, replicas=1) as lab:
    lab.client().set("a", 1)
    found["replicas"] = lab.client().wait(1, 10_000)
with SentinelLab(world=world, replicas=1, sentinels=3) as lab:
    found["master"] = lab.master.name
    lab.failover()
    lab.wait_until(lambda now: lab.master.name != found["master"], 60)
    found["promoted"] = lab.master.name
with RingLab(world=world, shards=2) as lab:
    found["ring"] = lab.client().set("a", 1)
print(json.dumps(found))
"""


@pytest.mark.integration
@pytest.mark.parametrize("world", ["sim", "live"])
def test_labs_work_on_windows(world: str):
    done = run_subprocess("-c", LABS_PROGRAM, world)
    assert done.returncode == 0, done.stderr
    assert done.stderr == ""
    found = json.loads(done.stdout)
    assert found["single"] == "hello\n"
    assert found["aof"] == "ok"
    assert "dump.rdb" in found["files"]
    assert found["replicas"] == 1
    assert found["promoted"] != found["master"]
    assert found["ring"] is True


@pytest.mark.integration
def test_server_and_benchmark_work_on_windows(tmp_path: Path):
    port = str(free_port())
    server = start_redislab("server", "--port", port, "--dir", str(tmp_path), "--save", "3600 1")
    try:
        assert server.stdout is not None
        log = ""
        while "Ready to accept" not in log:
            line = server.stdout.readline()
            assert line, log
            log += line
        for options in (["-c", "5"], ["-c", "5", "--threads", "2"]):
            done = run_subprocess(
                "-m", "redislab", "benchmark", "-p", port, "-t", "set", "-n", "99", *options
            )
            assert "99 requests completed" in done.stdout, done.stderr
        code = (
            "import asyncio, sys\n"
            "from redislab.benchmark import Benchmark\n"
            "async def count():\n"
            "    load = Benchmark('get', port=int(sys.argv[1]), requests=99, clients=2)\n"
            "    return sum([window.requests async for window in load])\n"
            "print(asyncio.run(count()))"
        )
        assert run_subprocess("-c", code, port).stdout == "99\n"
        server.send_signal(CTRL_BREAK_SIGNAL)
        log += server.communicate(timeout=TIMEOUT_SECONDS)[0]
    finally:
        server.kill()
    assert "maxclients has been reduced to 480" in log
    assert "Received SIGTERM scheduling shutdown" in log
    assert "bye bye" in log
    assert server.returncode == 0
    assert (tmp_path / "dump.rdb").read_bytes().startswith(b"REDIS")


@pytest.mark.integration
def test_sentinel_and_proxy_work_on_windows(tmp_path: Path):
    port = free_port()
    conf = tmp_path / "sentinel.conf"
    conf.write_text(f"port {port}\nsentinel monitor m 127.0.0.1 1 1\n", encoding="utf-8")
    assert "bye bye" in signal_after_log_line(
        start_redislab("sentinel", str(conf)), signal.SIGINT, "+monitor"
    )
    conf = tmp_path / "nutcracker.yml"
    conf.write_text(
        f"a:\n  listen: 127.0.0.1:{port}\n  redis: true\n  servers:\n   - 127.0.0.1:1:1\n",
        encoding="utf-8",
    )
    pid = tmp_path / "proxy.pid"
    proxy = start_redislab("proxy", "-d", "-c", str(conf), "-s", str(free_port()), "-p", str(pid))
    try:
        while not pid.exists():  # it is written once the proxy listens
            assert proxy.poll() is None
            time.sleep(0.1)
        with socket.create_connection(("127.0.0.1", port)) as client:
            client.sendall(b"*1\r\n$4\r\nPING\r\n")
            assert client.recv(100) == b"+PONG\r\n"
        proxy.send_signal(signal.SIGINT)
        assert "(SIGINT) received, exiting" in proxy.communicate(timeout=TIMEOUT_SECONDS)[0]
    finally:
        proxy.kill()


def test_unix_sockets_are_rejected_without_a_traceback(tmp_path: Path):
    path = str(tmp_path / "socket")
    done = run_subprocess("-m", "redislab", "server", "--port", "0", "--unixsocket", path)
    assert "Failed opening Unix socket" in done.stdout
    assert "Traceback" not in done.stderr
    done = run_subprocess("-m", "redislab", "benchmark", "-s", path)
    assert "Unix sockets are not supported" in done.stdout + done.stderr
    assert "Traceback" not in done.stderr


@pytest.mark.integration
def test_chaos_command_works_on_windows():
    done = run_subprocess(
        "-m", "redislab", "chaos", "--seeds", "1..2", "--minutes", "0.05", "--jobs", "2"
    )
    assert done.returncode == 0, done.stderr
    assert "2 schedules, 0 failed" in done.stdout


@pytest.mark.end_to_end
@pytest.mark.timeout(TIMEOUT_SECONDS)
def test_book_builds_on_windows(tmp_path: Path):
    lesson = notebook(
        "import sys\nfrom redislab import SingleLab",
        "with SingleLab(world=world) as lab:\n    print(lab.client().ping(), sys.platform)",
        world="live",
    )
    write_book(tmp_path, {"lesson": lesson})
    done = run_subprocess("-m", "book.tools.build", "--root", str(tmp_path))
    assert done.returncode == 0, done.stdout + done.stderr
    page = (tmp_path / "_build" / "html" / "lesson.html").read_text(encoding="utf-8")
    assert "True win32" in page
