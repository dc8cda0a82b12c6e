"""The examples of README and the package's guide, which `test_strangers_machine.py` runs."""

import gzip
import json
import os
import re
import resource
import shlex
import shutil
import signal
import socket
import subprocess
import sys
from contextlib import contextmanager
from importlib.util import find_spec
from pathlib import Path

import pytest
from waiting import until

import redislab

TEXT = "".join(Path(x).read_text(encoding="utf-8") for x in ("README.md", "use-the-package.md"))
# Charts need an extra that README doesn't install. tests/book/content/test_examples.py draws them.
PROGRAMS = [x for x in re.findall(r"(?ms)^```python\n(.*?)^```", TEXT) if "write_html" not in x]
# `make` is for a clone, and installs packages of its own.
COMMANDS = re.findall(r"(?m)^\$ (?!make )(.*?)(?: +#.*)?$", TEXT)
assert PROGRAMS
assert COMMANDS

# The same work, less often.
SHORTER = {"-n 100000": "-n 1000", "--seeds 1..10": "--seeds 1..1"}
PORTS = {"server": 6380, "sentinel": 26379, "proxy": 22121}
FILES = {
    "test_readme.py": "\n".join(each for each in PROGRAMS if "def test_" in each),
    "package.json": json.dumps({"scripts": {"test": "python use_url.py"}}),
    "use_url.py": "import os, redis\nassert redis.from_url(os.environ['REDIS_URL']).set('a', 1)\n",
    "sentinel.conf": "sentinel monitor mymaster 127.0.0.1 6380 1\n",
    "nutcracker.yml": "alpha:\n  listen: 127.0.0.1:22121\n  redis: true\n"
    "  servers:\n    - 127.0.0.1:6380:1\n",
}
MONITOR_LOG = "".join(f'{n}.000000 [0 127.0.0.1:5000] "GET" "key{n % 50}"\n' for n in range(1000))


@pytest.fixture(autouse=True)
def _users_files(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for name, text in FILES.items():
        Path(name).write_text(text)
    Path("monitor.log.gz").write_bytes(gzip.compress(MONITOR_LOG.encode()))


def is_listening(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


@contextmanager
def serving(words):
    """Run a server until Ctrl-C."""
    with subprocess.Popen(words) as process:
        try:
            until(lambda: process.poll() is not None or is_listening(PORTS[words[1]]))
            assert process.poll() is None
            yield
        finally:
            process.send_signal(signal.SIGINT)


def test_this_is_a_strangers_machine():
    assert os.geteuid() != 0
    assert Path(redislab.__file__).is_relative_to(sys.prefix)
    assert not any(map(find_spec, ["psutil", "uvloop"]))
    assert resource.getrlimit(resource.RLIMIT_NOFILE)[0] == 256
    assert not hasattr(socket, "AF_NETLINK")
    with socket.socket() as probe, pytest.raises(OSError, match="Cannot assign"):
        probe.bind(("127.1.0.1", 0))


def test_the_plugin_is_off_until_it_is_asked_for():
    done = subprocess.run(["pytest"], capture_output=True, text=True, check=False)
    assert "fixture 'redis_url' not found" in done.stdout


@pytest.mark.parametrize(
    "program", [each for each in PROGRAMS if "def test_" not in each], ids=PROGRAMS.index
)
def test_program(program):
    done = subprocess.run(["python", "-c", program], capture_output=True, text=True, check=False)
    assert (done.returncode, done.stderr) == (0, "")
    assert done.stdout


@pytest.mark.parametrize("command", COMMANDS)
def test_command(command):
    for old, new in SHORTER.items():
        command = command.replace(old, new)
    match words := shlex.split(command):
        case ["redislab", name, *_] if name in PORTS:
            with serving(words):
                pass
        case ["redislab", "benchmark", *_]:
            with serving(["redislab", "server", "--port", "6380"]):
                subprocess.run(words, check=True)
        case [*_, "npm", "test"] if not shutil.which("npm"):
            pytest.skip("npm is not installed for all users")
        case ["redislab", "up", "--incident", _]:
            done = subprocess.run(words, input="", stdout=subprocess.PIPE, text=True, check=False)
            assert "ALERT" in done.stdout
            assert "Gave up" in done.stdout
        case _:
            subprocess.run(words, check=True)


def test_redislab_up_has_room_for_a_stack():
    script = """
import os, redis
options = {"protocol": 2, "driver_info": None}
clients = [redis.Redis.from_url(os.environ["REDIS_URL"], **options) for _ in range(50)]
assert all(client.ping() for client in clients)
"""
    subprocess.run(["redislab", "up", "stack", "--", "python", "-c", script], check=True)
