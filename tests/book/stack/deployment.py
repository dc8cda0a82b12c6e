"""Run the stack's files (lesson 6.2) with the real programs, on loopback.

Every host is a folder. It gets each file of the lesson at the path and with the mode that
book/deploy-the-stack.md gives, and only addresses, paths and passwords are replaced. Two programs
are stand-ins: `ssh` runs the command in another host's folder, and `systemctl` starts and stops the
host's real program.
"""

import contextlib
import os
import re
import shutil
import signal
import subprocess
import sys
from pathlib import Path

import pytest
import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

from redislab.worlds.real.ports import free_port
from tests.book.sections import section_blocks
from tests.conventions.source_files import ROOT
from tests.waiting import TIMEOUT_SCALE, until

STACK_FOLDER = ROOT / "notebooks/06-choosing/stack"
DEPLOYMENT_GUIDE = (ROOT / "book/deploy-the-stack.md").read_text(encoding="utf-8")
INSTALL_TARGETS = {
    name: (int(mode, 8), path)
    for mode, name, path in re.findall(r"(?m)^install -m (\d+) .*?(\S+) (/\S+)$", DEPLOYMENT_GUIDE)
}
"""The mode and the destination of each file, by its name."""

[CLIENT_LOOP] = section_blocks(DEPLOYMENT_GUIDE, "Check it")
KILL_MASTER, SHOW_SHARD = section_blocks(DEPLOYMENT_GUIDE, "Kill a master")
STOP_PROXY, START_PROXY = section_blocks(DEPLOYMENT_GUIDE, "Kill a proxy")

# Hosts are identified by the last octet of their IP address in the lesson's files.
PROXY_HOSTS, SENTINEL_HOSTS = (11, 12), (31, 32, 33)
MASTER_HOSTS = {"shard-1": 21, "shard-2": 22, "shard-3": 23}
MASTER_OF_REPLICA = {24: 21, 27: 21, 25: 22, 28: 22, 26: 23, 29: 23}
SERVER_HOSTS = (*MASTER_HOSTS.values(), *MASTER_OF_REPLICA)
PLACEHOLDER = re.compile(r"\[CHANGE ME: (\w+)\]")
"""Stands for a password in the lesson's files. A host gets "secret-" and the placeholder's name."""
PASSWORD, SENTINEL_PASSWORD, ADMIN_PASSWORD = "secret-clients", "secret-sentinel", "secret-admin"
KEYS = [f"key:{n}" for n in range(20)]  # enough to reach every shard

# The pytest marks for tests that need Linux, real Redis and nutcracker.
NEEDS_PROGRAMS = [
    pytest.mark.redis,
    pytest.mark.nutcracker,
    pytest.mark.skipif(sys.platform != "linux", reason="the scripts are for Linux"),
    pytest.mark.needs("redis-sentinel"),
]

FAKE_SSH = """#!/bin/sh
while [ "$1" = -o ]; do shift 2; done
target=$HOST/../${1##*.}
command=${2#"$HOST"}
shift 2
[ -e "$target/ssh-fails" ] && exit 255
if [ -e "$target/ssh-hangs" ]; then
  while [ -e "$target/ssh-hangs" ]; do sleep 0.05; done
  exit 255
fi
HOST=$(realpath "$target") exec "$target$command" "$@"
"""

FAKE_SYSTEMCTL = """#!/bin/sh
cd "$HOST" || exit 1
case "$*" in
  "kill --signal=KILL redis-server") kill -KILL "$(cat redis.pid)" && exec rm redis.pid; exit 1 ;;
  "start nutcracker" | "stop nutcracker" | "restart nutcracker") ;;
  *) exit 5 ;;
esac
read -r port stats <ports
listens() { redis-cli -p "$1" </dev/null 2>&1 PING | grep -qv 'Connection refused'; }
echo "$1" >>systemctl.log
[ -e systemctl-fails ] && exit 1
if [ -e systemctl-hangs ]; then
  while [ -e systemctl-hangs ]; do sleep 0.05; done
  exit 1
fi
exec 7>systemctl.lock
flock 7 # systemd also runs one job at a time for each unit
if [ -e nutcracker.pid ]; then
  pid=$(cat nutcracker.pid)
  rm nutcracker.pid
  kill -KILL "$pid"
  while listens "$port"; do sleep 0.01; done
fi
[ "$1" = stop ] && exit 0
setsid nutcracker -c etc/nutcracker/nutcracker.yml -o nutcracker.log -p /dev/null \\
  -a 127.0.0.1 -s "$stats" </dev/null >/dev/null 2>&1 7>&- &
echo $! >nutcracker.pid
until listens "$port"; do
  [ -e "/proc/$!/exe" ] || { rm nutcracker.pid; exit 1; }
  sleep 0.01
done
"""


class Deployment:
    """The hosts of the stack, each emulated by a folder. No host runs until `start` is called."""

    def __init__(self, folder):
        self.folder = folder
        hosts = (*PROXY_HOSTS, *SERVER_HOSTS, *SENTINEL_HOSTS)
        self.ports = {host: free_port() for host in hosts}
        self.logins = {
            **dict.fromkeys(PROXY_HOSTS, (None, PASSWORD)),
            **dict.fromkeys(SERVER_HOSTS, ("admin", ADMIN_PASSWORD)),
            **dict.fromkeys(SENTINEL_HOSTS, (None, SENTINEL_PASSWORD)),
        }
        self._search_path = f"{os.environ['PATH']}:/usr/sbin"  # it begins with the test's server
        self._processes = {}
        self._scripts = []
        (folder / "bin").mkdir()
        for name, text in (("ssh", FAKE_SSH), ("systemctl", FAKE_SYSTEMCTL)):
            (folder / "bin" / name).write_text(text, encoding="utf-8")
            (folder / "bin" / name).chmod(0o755)
        for host in hosts:
            for path in ("var/lib/redis", "var/log/redis"):
                (self.root(host) / path).mkdir(parents=True)
            for file in STACK_FOLDER.iterdir():
                self.install(host, file)
        for proxy in PROXY_HOSTS:
            (self.root(proxy) / "ports").write_text(f"{self.ports[proxy]} {free_port()}\n")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for process in self._scripts:
            kill_process_group(process)
        self.kill(*SENTINEL_HOSTS, *SERVER_HOSTS)
        for proxy in PROXY_HOSTS:
            self.repair(proxy)
            self.kill(proxy)

    def root(self, host):
        """Return the folder that stands in for a host's file system."""
        return self.folder / str(host)

    def path(self, host, name):
        """Return the path at which one of the lesson's files is installed on a host."""
        return self.root(host) / INSTALL_TARGETS[name][1].lstrip("/")

    def address(self, host):
        return f"127.0.0.{host}", self.ports[host]

    def start(self, *hosts, replicate=False):
        """Start the hosts' programs. Without `replicate`, every server is a master."""
        for host in hosts:
            if host in PROXY_HOSTS:
                assert self.run(host, self.folder / "bin/systemctl", "restart", "nutcracker").ok
                (self.root(host) / "systemctl.log").write_text("")
                continue
            program = "sentinel" if host in SENTINEL_HOSTS else "server"
            file = self.path(host, "sentinel.conf" if host in SENTINEL_HOSTS else "redis.conf")
            if replicate:
                line = "replicaof {} {}".format(*self.address(MASTER_OF_REPLICA[host]))
                file.write_text(re.sub(r"# replicaof .*", line, file.read_text()))
            if program == "server" and "bind-source-addr" not in file.read_text():
                # Otherwise every replica connects from 127.0.0.1, and is known by two addresses.
                file.write_text(f"{file.read_text()}bind-source-addr {self.address(host)[0]}\n")
            self._processes[host] = self._popen(host, [f"redis-{program}", file])
            (self.root(host) / "redis.pid").write_text(str(self._processes[host].pid))
        for host in hosts:
            until(lambda host=host: self._responds_to_ping(host), f"host {host} did not start")

    def start_all(self):
        """Start the whole stack, and wait until it is able to fail over."""

        def knows_all_peers(sentinel):
            with self.client(sentinel) as client:
                shards = client.sentinel_masters().values()
            return all(each["num-slaves"] == each["num-other-sentinels"] == 2 for each in shards)

        self.start(*MASTER_HOSTS.values(), *PROXY_HOSTS)
        self.start(*MASTER_OF_REPLICA, replicate=True)
        for master in MASTER_HOSTS.values():
            until(lambda master=master: self.good_replicas(master) == 2, "no replicas")
        self.start(*SENTINEL_HOSTS)
        until(lambda: all(map(knows_all_peers, SENTINEL_HOSTS)), "the Sentinels lack peers")

    def good_replicas(self, server):
        return self.ask(server, "INFO", "replication").get("min_slaves_good_slaves", 0)

    def kill(self, *hosts):
        for host in hosts:
            if host in PROXY_HOSTS:
                self.run(host, self.folder / "bin/systemctl", "stop", "nutcracker")
                continue
            if host in self._processes:
                kill_process_group(self._processes.pop(host))

    def hang(self, *hosts):
        """Suspend the hosts' programs: they accept connections but never answer."""
        for host in hosts:
            pid_file = self.root(host) / ("nutcracker.pid" if host in PROXY_HOSTS else "redis.pid")
            os.kill(int(pid_file.read_text()), signal.SIGSTOP)

    def fault(self, proxy, name):
        """Inject a fault: ssh-fails, ssh-hangs, systemctl-fails or systemctl-hangs."""
        (self.root(proxy) / name).touch()

    def repair(self, proxy):
        """Remove the faults that `fault` injected on a proxy host."""
        for pattern in ("*-fails", "*-hangs"):
            for file in self.root(proxy).glob(pattern):
                file.unlink()

    def spawn(self, host, program, *arguments, **variables):
        """Start a script of the lesson, given by its name, or any program, given by its path."""
        path = program if isinstance(program, Path) else self.path(host, program)
        self._scripts.append(self._popen(host, [path, *arguments], subprocess.PIPE, **variables))
        return self._scripts[-1]

    def run(self, host, program, *arguments, **variables):
        """Run a script or program on a host until it exits, and return its `Result`."""
        return Result(self.spawn(host, program, *arguments, **variables))

    def spawn_block(self, host, block, **variables):
        """Start a command block of the page on a host."""
        commands = self.with_local_paths(host, block)
        return self.spawn(host, Path(shutil.which("bash")), "-c", commands, **variables)

    def run_block(self, host, block):
        """Run a command block of the page that must succeed, and return its output."""
        result = Result(self.spawn_block(host, block))
        assert result.ok, result
        return result.output

    def move(self, proxy, shard, server, **variables):
        """Run move-shard.sh on a proxy host to point a shard at another server."""
        return self.run(proxy, "move-shard.sh", shard, *self.address(server), **variables)

    def notify(self, sentinel, shard, old, new):
        """Start the client-reconfig-script with the arguments that Sentinel gives it."""
        arguments = (shard, "leader", "start", *self.address(old), *self.address(new))
        return self.spawn(sentinel, "reconfigure-proxies.sh", *arguments)

    def point(self, sentinels, shard, server):
        """Point some Sentinels at another master, without waiting for a failover."""
        for sentinel in sentinels:
            self.ask(sentinel, "SENTINEL", "REMOVE", shard)
            self.ask(sentinel, "SENTINEL", "MONITOR", shard, *self.address(server), 2)

    def client(self, host, **options):
        if "password" not in options:
            options["username"], options["password"] = self.logins[host]
        return redis.Redis(
            port=self.ports[host],
            host="127.0.0.1",
            protocol=2,
            driver_info=None,  # nutcracker closes the connection on CLIENT SETINFO
            decode_responses=True,
            socket_timeout=10 * TIMEOUT_SCALE,
            retry=Retry(NoBackoff(), 0),
            **options,
        )

    def ask(self, host, *arguments, **options):
        """Send one command to a host on a new connection, and return the reply."""
        with self.client(host, **options) as client:
            return client.execute_command(*arguments)

    def is_replica(self, host):
        """Return whether a server is a replica. Sentinel kills its clients while it demotes it."""
        try:
            return self.ask(host, "ROLE")[0] == "slave"
        except redis.ConnectionError:
            return False

    def routes(self, proxy):
        """Return the servers that the running proxy routes keys to; None stands for errors."""
        hosts = {str(port): host for host, port in self.ports.items()}
        script = "return string.match(redis.call('INFO', 'server'), 'tcp_port:(%d+)')"
        found = set()
        for key in KEYS:
            try:
                found.add(hosts[self.ask(proxy, "EVAL", script, 1, key)])
            except redis.RedisError:
                found.add(None)
        return found

    def restarts(self, proxy):
        """Return how often the scripts have tried to restart a proxy."""
        return (self.root(proxy) / "systemctl.log").read_text().count("restart")

    def with_local_paths(self, host, text):
        """Return a file or commands, with absolute paths moved into a host's folder."""
        return re.sub(r"/(etc|var|usr/local)/", rf"{self.root(host)}\g<0>", text)

    def install(self, host, file):
        """Copy a lesson's file to a host, with passwords, and local addresses and paths."""
        text = PLACEHOLDER.sub(r"secret-\1", file.read_text(encoding="utf-8"))
        text = re.sub(r"(?m)^(bind 192\.168\.200\.)\d+", rf"\g<1>{host}", text)
        text = re.sub(
            r"(192\.168\.200\.(\d+)[ :])2?6379",
            lambda match: f"{match[1]}{self.ports[int(match[2])]}",
            text,
        )
        text = re.sub(r"\b(2?6379|22121)\b", str(self.ports[host]), text)
        text = text.replace("192.168.200.", "127.0.0.").replace("0.0.0.0", "127.0.0.1")
        path = self.path(host, file.name)
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(self.with_local_paths(host, text), encoding="utf-8")
        path.chmod(INSTALL_TARGETS[file.name][0])

    def _popen(self, host, arguments, output=subprocess.DEVNULL, **variables):
        environment = {
            "PATH": f"{self.folder / 'bin'}:{self.root(host)}/usr/local/bin:{self._search_path}",
            "HOST": self.root(host),
        } | variables
        return subprocess.Popen(
            [str(word) for word in arguments],
            env={name: str(value) for name, value in environment.items()},
            cwd=self.root(host),
            stdin=subprocess.DEVNULL,
            stdout=output,
            stderr=subprocess.STDOUT,
            text=True,
            start_new_session=True,
        )

    def _responds_to_ping(self, host):
        try:
            return self.ask(host, "PING")
        except redis.AuthenticationError:
            return True
        except redis.ConnectionError:
            return False


class Result:
    """Waits for a script to exit, and holds its exit status and output."""

    def __init__(self, process, seconds=20):
        self.output = process.communicate(timeout=seconds * TIMEOUT_SCALE)[0]
        self.status = process.returncode
        self.ok = self.status == 0

    def __repr__(self):
        return f"<exit status {self.status}: {self.output!r}>"


def kill_process_group(process):
    """Kill a process that a test started, with its process group."""
    if process.poll() is None:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)
        process.wait()
    if process.stdout:
        process.stdout.close()
