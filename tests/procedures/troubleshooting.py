"""Real servers with TLS and passwords, and a Bash that runs the troubleshooting page on them.

The folders that the guide uses are moved into a temporary one. Sentinels get ports from 20000 up
instead of 26379, because those are the ones that a test can reserve.
"""

import contextlib
import itertools
import os
import re
import subprocess
import tempfile
from pathlib import Path

import psutil
import pytest
import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

from redislab.worlds.base import BUS_PORT_OFFSET
from redislab.worlds.real.ports import free_port
from tests.book.content.error_page import log_section_of
from tests.conventions.source_files import ROOT
from tests.prerequisites import needs
from tests.procedures.functions import FUNCTIONS
from tests.servers import HOST
from tests.waiting import TIMEOUT_SCALE, until

PAGE = (ROOT / "book/runbooks-troubleshooting.md").read_text(encoding="utf-8")
BLOCKS = re.findall(r"(?s)```bash\n(.*?)```", PAGE)
SLOW, SYNC, FORK, TWO_MASTERS, TILT, _ = re.findall(r"(?m)^## (.+)", PAGE)
PASSWORD, SENTINEL_PASSWORD = "for-servers", "for-sentinels"
TIMEOUT_S = round(60 * TIMEOUT_SCALE)

_SHELL = f"""
ME={HOST} HOST1={HOST} ADMIN_PASSWORD={PASSWORD} SENTINEL_PASSWORD={SENTINEL_PASSWORD}
CLI_LIMIT={TIMEOUT_S} WAIT_LIMIT={TIMEOUT_S} WAIT_INTERVAL=0.2
SLOW_MS=1000000   # a busy machine can make any command slow
"""


def block(text):
    """Return the page's only block that has this text. A line's start is written as a newline."""
    (found,) = [each for each in BLOCKS if text in f"\n{each}"]
    return found


def inline(text):
    """Return the page's only command in a sentence or a table that has this text."""
    prose = re.sub(r"(?s)```.*?```", "", PAGE)
    (found,) = {each for each in re.findall(r"`([^`]+)`", prose) if text in each and "$" in each}
    return found


class Node:
    """A server or Sentinel. The test reaches it by a Unix socket, whatever is wrong with TLS."""

    def __init__(self, host, port, password, ip):
        self.host, self.ip, self.port, self.address = host, ip, port, f"{ip}:{port}"
        self.config = host.folder / f"etc/redis/{port}.conf"
        self.log = host.folder / f"var/log/redis/{port}.log"
        self.data = host.folder / f"var/lib/redis/{port}"
        self.socket = host.folder / f"{port}.socket"
        self.client = redis.Redis(
            unix_socket_path=str(self.socket),
            password=password,
            socket_timeout=TIMEOUT_S,
            retry=Retry(NoBackoff(), 0),
            protocol=2,
        )
        host.cleanup.callback(self.client.close)

    def __str__(self):
        return self.address

    def start(self, *command):
        options = ["--sentinel"] if self.port >= 20000 else []
        # With SIGXFSZ ignored, as it is in Python, a limit on file size makes writes fail.
        self.process = subprocess.Popen(
            [*(command or ["redis-server"]), str(self.config), *options], restore_signals=False
        )
        self.host.cleanup.callback(_kill, self.process)
        until(self._is_up, self.last_lines)
        return self

    def stop(self):
        _kill(self.process)
        self.client.connection_pool.disconnect()

    def configure(self, *lines):
        with self.config.open("a", encoding="utf-8") as file:
            file.write("\n" + "\n".join(lines) + "\n")

    def call(self, line):
        return self.client.execute_command(*line.split())

    def field(self, name):
        return self.client.info().get(name)

    def wait_for_field(self, name, value):
        def has_value():
            # A Sentinel disconnects the clients of a server whose role it changes.
            with contextlib.suppress(redis.ConnectionError):
                return self.field(name) == value
            return False

        until(has_value, self.last_lines, seconds=60)

    def last_lines(self):
        return self.log.read_text(errors="replace")[-2000:]

    def count_logged(self, title):
        """Return how many lines of its log belong to this section of the errors page."""
        lines = self.log.read_text(errors="replace").splitlines()
        return [log_section_of(line) for line in lines].count(title)

    def wait_for_log(self, title):
        until(lambda: self.count_logged(title), self.last_lines)

    def _is_up(self):
        with contextlib.suppress(redis.ConnectionError):
            return self.client.ping()
        return False


class Host:
    """A host like those of the deployment guide. A node's `ip` can put it on another one."""

    def __init__(self, folder, cleanup):
        self.folder, self.cleanup, self.servers = folder, cleanup, []
        for path in ("etc/redis", "var/log/redis", "var/lib/redis"):
            (folder / path).mkdir(parents=True)
        self.run(f"""
            sign() {{
              openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 365 \\
                -subj "/CN=$1" -keyout "$1.key" -out "$1.crt" "${{@:2}}"
            }}
            cd /etc/redis && sign ca -addext keyUsage=critical,keyCertSign && sign stranger &&
              sign {HOST} -CA ca.crt -CAkey ca.key \\
                -addext basicConstraints=CA:FALSE -addext subjectAltName=IP:{HOST}
        """)

    def server(self, *settings, command=(), ip=HOST):
        node = self._node(free_port(with_bus=True), PASSWORD, ip)
        node.configure(
            f"masterauth {PASSWORD}", "repl-diskless-sync-delay 0", "rdbcompression no", *settings
        )
        self.servers.append(node)
        return node.start(*command)

    def replica(self, master, *settings, **options):
        return self.server(f"replicaof {master.ip} {master.port}", *settings, **options)

    def sentinel(self, master, *settings, quorum=1, ip=HOST):
        node = self._node(free_port(with_bus=True) + BUS_PORT_OFFSET, SENTINEL_PASSWORD, ip)
        node.configure(
            f"sentinel monitor mymaster {master.ip} {master.port} {quorum}",
            f"sentinel auth-pass mymaster {PASSWORD}",
            f"sentinel sentinel-pass {SENTINEL_PASSWORD}",
            "sentinel down-after-milliseconds mymaster 600000",
            *settings,
        )
        # A busy machine must neither start TILT mode, nor leave the Sentinel in it.
        node.start().call("SENTINEL DEBUG tilt-trigger 600000 tilt-period 1 info-period 500")
        return node

    def expired_certificate(self):
        """Sign a certificate for the host's key that expires now, and return its setting."""
        self.run(f"""
            cd /etc/redis && openssl req -new -key {HOST}.key -subj /CN={HOST} |
              openssl x509 -req -CA ca.crt -CAkey ca.key -days 0 -out expired.crt
        """)
        return f"tls-cert-file {self.folder}/etc/redis/expired.crt"

    def run(self, script, *, status=0, **variables):
        """Run a script after the page's variables, and return all that it prints."""
        lines = [FUNCTIONS, _SHELL]
        lines += [f"{name}='{value}'" for name, value in variables.items()]
        text = "\n".join([*lines, block("FAULTY_PORT="), script]).replace("< 26379", "< 20000")
        text = re.sub(r"(?<!\w)/(etc|var/log|var/lib)/redis\b", rf"{self.folder}\g<0>", text)
        file = self.folder / "script.sh"  # the functions are too long for an argument
        file.write_text(text, encoding="utf-8")
        done = subprocess.run(
            ["bash", str(file)],
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            check=False,
        )
        assert status in (None, done.returncode), done.stdout
        return done.stdout

    def triage(self, *nodes, **variables):
        """Return the sections that `triage` names. Its output is in `report` and `problems`."""
        script = f"triage {' '.join(map(str, nodes))}; echo status $?"
        self.report = self.run(script, **variables)
        version, *lines, checked, status = self.report.splitlines()
        problems = [line for line in lines if line.startswith("PROBLEM: ")]
        assert status == f"status {int(bool(problems))}", self.report
        assert f"REDIS_FUNCTIONS_VERSION={version.split()[-1]}\n" in FUNCTIONS
        assert checked.startswith("Checked " if problems else "OK: found no problem. Checked ")
        starts = (HOST, "PROBLEM: ", "NOTE: ")
        assert all(line.startswith(starts) for line in lines), self.report
        assert len(set(lines)) == len(lines), self.report
        self.problems = problems
        assert ("gave no answer in" in self.report) == ("may only be cut off" in self.report)
        return set(re.findall(r'[Ss]ee "([^"]+)"', "\n".join(problems)))

    def wait_for_triage(self, *titles, **variables):
        until(lambda: self.triage(**variables) == set(titles), lambda: self.report, seconds=60)

    def _node(self, port, password, ip):
        node, certificates = Node(self, port, password, ip), self.folder / "etc/redis"
        node.data.mkdir()
        node.log.touch()
        node.configure(
            *(f"bind {ip}", f"bind-source-addr {ip}"),
            *("port 0", f"tls-port {port}", f"unixsocket {node.socket}"),
            f"tls-cert-file {certificates}/{HOST}.crt",
            f"tls-key-file {certificates}/{HOST}.key",
            f"tls-ca-cert-file {certificates}/ca.crt",
            *("tls-auth-clients no", "tls-replication yes"),
            *(f"dir {node.data}", f"logfile {node.log}"),
            f"user default on >{password} ~* &* +@all",
        )
        return node


@contextlib.contextmanager
def new_host():
    if not psutil.LINUX:
        pytest.skip("this needs Linux")
    needs("openssl")
    # The path of a Unix socket must be short.
    with (
        tempfile.TemporaryDirectory(prefix="redislab-", ignore_cleanup_errors=True) as folder,
        contextlib.ExitStack() as cleanup,
    ):
        yield Host(Path(folder), cleanup)


def with_sentinel(host, *settings):
    """Start a master, a replica and a Sentinel. Return the servers, and the checks' variables."""
    master = host.server(*settings)
    replica = host.replica(master)
    return master, replica, {"SERVERS": f"{master} {replica}", "SENTINELS": host.sentinel(master)}


def in_a_cluster(host, shards=3):
    """Start a Cluster. Return the first shard's servers, and the check's variables."""
    (master, replica), *_ = start_cluster(host, [[HOST, HOST]] * shards)
    return master, replica, {"SEED_NODE": master}


def start_cluster(host, layout):
    """Start a shard for each list of IP addresses, whose first is the master's, and return them."""
    settings = ("cluster-enabled yes", "tls-cluster yes", "cluster-node-timeout 60000")
    settings += ("cluster-allow-replica-migration no",)
    shards = [[host.server(*settings, ip=ip) for ip in ips] for ips in layout]
    nodes = [node for shard in shards for node in shard]
    for number, (master, *_) in enumerate(shards):
        first, end = (16384 * each // len(shards) for each in (number, number + 1))
        master.call(f"CLUSTER ADDSLOTSRANGE {first} {end - 1}")
        master.call(f"CLUSTER SET-CONFIG-EPOCH {number + 1}")
    for node, other in itertools.combinations(nodes, 2):
        node.call(f"CLUSTER MEET {other.ip} {other.port}")
    for master, *replicas in shards:
        for replica in replicas:
            host.run(f"wait_until cli {replica} -e CLUSTER REPLICATE $(id_of {master})")

    def is_formed(node):  # cheaper than polling with the shell
        view = node.call("CLUSTER NODES").decode()
        has_roles = (view.count("master"), view.count("\n")) == (len(shards), len(nodes))
        is_linked = node.field("master_link_status") in {None, "up"}
        return has_roles and is_linked and b"cluster_state:ok" in node.call("CLUSTER INFO")

    until(lambda: all(map(is_formed, nodes)), seconds=60)
    return shards


def store(node, count, size):
    for number in range(count):
        node.client.set(f"key:{number}", os.urandom(size))


def _kill(process):
    if process.poll() is None:
        with contextlib.suppress(psutil.NoSuchProcess):
            for child in psutil.Process(process.pid).children():
                child.kill()
    process.kill()
    process.wait()
