"""Run the command blocks of book/runbooks-stack.md on a `Deployment`, while a client writes."""

import re
import shlex
import shutil
import tempfile
import threading
import time
from contextlib import contextmanager
from itertools import count
from pathlib import Path

import pytest
import redis

from tests.book.sections import section_blocks
from tests.book.stack.deployment import (
    KEYS,
    PROXY_HOSTS,
    SENTINEL_HOSTS,
    SERVER_HOSTS,
    Deployment,
    Result,
)
from tests.conventions.source_files import ROOT
from tests.prerequisites import needs
from tests.procedures.functions import FUNCTIONS
from tests.procedures.harness import (
    EXISTING_KEYS,
    Outcome,
    count_existing_keys,
    longest_gap,
    slow_snapshots,
    store_existing_keys,
)
from tests.procedures.shown_commands import check_shown, recording_program, shown_commands, take_log
from tests.waiting import TIMEOUT_SCALE, until

RUNBOOKS = (ROOT / "book/runbooks-stack.md").read_text(encoding="utf-8")
ADMIN_HOST = 33
"""Every host's folder has all files, so any can stand in for the administrator's machine."""
ACCOUNTS = dict(
    zip(
        re.findall(r"(?m)^\|.*\| `(servers|sentinels)` \| `(\w+)` \|$", RUNBOOKS),
        [
            f"secret-{name}"
            for name in ("clients", "replication", "monitor", "admin", "sentinel", "lookup")
        ]
        + ["secret-exporter"] * 2,
        strict=True,
    )
)
"""The first password of each row in the page's table."""
WRITE_INTERVAL_S, SYNC_INTERVAL_S = 0.05, 15


def blocks(title):
    """Return the command blocks of one section of the page."""
    return section_blocks(RUNBOOKS, title)


def printed_variables(output):
    """Return the variables that `plan-restore` prints for the next steps."""
    [line] = re.findall(r"(?m)^SHARD=.*", output)
    return dict(word.split("=") for word in shlex.split(line))


def copied_keys(stack, host, output):
    """Return the keys in a server's safety copy, read in the way that a step has printed."""
    [command] = re.findall(r"To read them: (.*)", output)
    result = Result(spawn_block(stack, host, "$READ KEYS '*'", READ=command))
    assert result.ok, result
    return set(result.output.split())


def spawn_block(stack, host, block, ports=None, **variables):
    """Start a block on a host, after the page's first block. `ports` replaces a proxy's ports."""
    # The tests' servers don't run as the user redis.
    functions = FUNCTIONS.replace(" -o redis -g redis", "")
    for standard, port in (ports or {}).items():
        functions = re.sub(rf"\b{standard}\b", str(port), functions)
    file = stack.root(host) / "etc/redis-functions.sh"
    if not file.exists():
        file.write_text(stack.with_local_paths(host, functions), encoding="utf-8")
    [load] = re.findall(r"(?m)^source .*\n", RUNBOOKS)
    commands = stack.with_local_paths(host, load + block)
    variables = {"WAIT_LIMIT": int(120 * TIMEOUT_SCALE)} | variables
    return stack.spawn(host, Path(shutil.which("bash")), "-c", commands, **variables)


def run_block(stack, host, block, ports=None, *, seconds, may_skip=(), **variables):
    """Run a block until it exits. If it succeeds, it must have sent the commands that it shows."""
    if not shown_commands(block):
        return Result(spawn_block(stack, host, block, ports, **variables), seconds)
    folder = Path(tempfile.mkdtemp(dir=stack.folder))
    recorder, log = folder / "redis-cli", folder / "sent"
    recorder.write_text(recording_program(shutil.which("redis-cli"), log), encoding="utf-8")
    recorder.chmod(0o755)
    recorded = f"PATH={folder}:$PATH\n{block}"
    result = Result(spawn_block(stack, host, recorded, ports, **variables), seconds)
    if result.ok:
        check_shown(block, take_log(log), may_skip=may_skip)
    return result


def for_other_accounts(nodes, user):
    """Return the shown commands of "Change a password" that one row of its table doesn't need."""
    needed = {
        "CONFIG REWRITE": nodes == "servers",
        "SENTINEL FLUSHCONFIG": nodes == "sentinels",
        "CONFIG SET masterauth": user == "replication",
        "SENTINEL SET": user == "sentinel",
        "SENTINEL CONFIG SET": (nodes, user) == ("sentinels", "default"),
    }
    return [command for command, is_needed in needed.items() if not is_needed]


def skip_without_nutcracker(world="redis"):
    if world == "redis":
        needs("nutcracker")


@contextmanager
def operated_stack(pause=0, *, slow=True):
    """Start the whole stack with a writer and the proxies' timer, and yield its `Operator`."""
    skip_without_nutcracker()
    with tempfile.TemporaryDirectory() as folder, Deployment(Path(folder)) as stack:
        # A shard has about this many keys after three pauses, including the writer's.
        keys = len(EXISTING_KEYS) + int(pause / WRITE_INTERVAL_S)
        for host in (21, 24, 27) if slow else ():  # the procedures work on shard-1
            with stack.path(host, "redis.conf").open("a") as file:
                for setting in slow_snapshots("redis", keys).items():
                    print(*setting, file=file)
        stack.start_all()
        with stack.client(PROXY_HOSTS[0]) as client:
            store_existing_keys(client)
        operator = Operator(stack, pause)
        try:
            operator.expect_writes()
            yield operator
        finally:
            operator.stop()


class Operator:
    """Follows a runbook with `pause` seconds after each step, and counts the lost writes."""

    def __init__(self, stack, pause):
        self.stack, self.pause = stack, pause
        self.acknowledged, self.lost = {}, {}  # the time of the reply, by key
        self._stopped = threading.Event()
        self._threads = [threading.Thread(target=job) for job in (self._write, self._sync)]
        for thread in self._threads:
            thread.start()

    def spawn(self, block, host=ADMIN_HOST, **variables):
        return spawn_block(self.stack, host, block, **variables)

    def run(self, block, host=ADMIN_HOST, **variables):
        return run_block(self.stack, host, block, seconds=120, **variables)

    def step(self, block, *hosts, **variables):
        """Run a block that must succeed on each host, and then pause."""
        for host in hosts or [ADMIN_HOST]:
            result = self.run(block, host, **variables)
            assert result.ok, (block, result)
        self.wait()
        return result

    def retry(self, block, status=0, **variables):
        """Repeat a block for as long as Sentinel has no fresh report from a replica."""
        for _ in range(10):
            result = self.run(block, **variables)
            if "NOGOODSLAVE" not in result.output:
                break
            time.sleep(10)
        assert result.status == status, (block, result)
        return result

    def change_passwords(self):
        """Follow the runbook for every row of its table, with names such as new-servers-admin."""
        add, for_clients, for_lookup, switch = blocks("Change a password")
        changes = {
            (nodes, user): {"NODES": nodes, "ACCOUNT": user, "NEW": f"new-{nodes}-{user}"}
            for nodes, user in ACCOUNTS
        }
        clients = changes["servers", "default"]
        assert "add it first" in self.run(switch, **clients).output
        for row, change in changes.items():
            result = self.run(add, may_skip=for_other_accounts(*row), **change)
            assert result.ok, result
        report = self.status().output
        assert report.count("two passwords for exporter") == len(SERVER_HOSTS + SENTINEL_HOSTS)
        self.wait()
        assert "doesn't accept this password yet" in self.run(switch, **clients).output
        for host in PROXY_HOSTS:
            assert self.run(for_clients, host, **clients).ok
            self.stack.logins[host] = (None, clients["NEW"])
            assert self.run(for_lookup, host, **changes["sentinels", "proxy"]).ok
        self.wait()
        for row, change in changes.items():
            result = self.run(switch, may_skip=for_other_accounts(*row), **change)
            assert result.ok, result
        self.stack.logins |= dict.fromkeys(SERVER_HOSTS, ("admin", "new-servers-admin"))
        self.stack.logins |= dict.fromkeys(SENTINEL_HOSTS, (None, "new-sentinels-default"))

    def expect_only_new_passwords(self):
        for (nodes, user), old in ACCOUNTS.items():
            for host in SERVER_HOSTS if nodes == "servers" else SENTINEL_HOSTS:
                assert self.stack.ask(host, "AUTH", user, f"new-{nodes}-{user}")
                with pytest.raises(redis.AuthenticationError):
                    self.stack.ask(host, "AUTH", user, old)

    def wait(self):
        time.sleep(self.pause)

    def crash(self, *hosts):
        """Kill the hosts' programs, pause, and return when the last one died."""
        self.stack.kill(*hosts)
        crashed = time.monotonic()
        self.wait()
        return crashed

    def status(self):
        return self.run(*blocks("Check the stack"))

    def master(self, shard):
        _, port = self.stack.ask(SENTINEL_HOSTS[-1], "SENTINEL", "GET-MASTER-ADDR-BY-NAME", shard)
        return next(host for host, each in self.stack.ports.items() if each == int(port))

    def settle(self):
        # The check starts about a hundred processes, so don't repeat it at full speed.
        until(lambda: self.status().ok or time.sleep(4), lambda: self.status().output, seconds=60)

    def expect_writes(self):
        """Wait until both proxies accept writes for every shard, and the writer has had some."""

        def accepts_writes():
            try:
                return all(self.stack.ask(at, "SET", key, 1) for at in PROXY_HOSTS for key in KEYS)
            except redis.RedisError:
                return time.sleep(0.5)

        until(accepts_writes, "a shard refuses writes", seconds=60)
        enough = len(self.acknowledged) + 30
        until(lambda: len(self.acknowledged) >= enough, "the writer gets no replies")

    def finish(self):
        """Wait until the stack is healthy, and read every acknowledged write back."""
        self.settle()
        self.expect_writes()
        self.stop()
        keys = list(self.acknowledged)
        for proxy in PROXY_HOSTS:
            values = self.stack.ask(proxy, "MGET", *keys)
            missing = (key for key, value in zip(keys, values, strict=True) if value is None)
            self.lost |= {key: self.acknowledged[key] for key in missing}
        with self.stack.client(PROXY_HOSTS[0]) as client:
            return Outcome(len(keys), len(self.lost), count_existing_keys(client), self.outage())

    def outage(self):
        """Return the longest time so far in which shard-1 acknowledged no write."""
        times = self.acknowledged.copy()
        for shard in ("shard-2", "shard-3"):
            for key in self.stack.ask(self.master(shard), "KEYS", "*"):
                times.pop(key, None)
        return longest_gap(times.values())

    def stop(self):
        self._stopped.set()
        for thread in self._threads:
            thread.join()

    def _write(self):
        clients = {}
        for number in count():
            if self._stopped.wait(WRITE_INTERVAL_S):
                break
            proxy, key = PROXY_HOSTS[number % 2], f"write:{number}"
            if proxy not in clients:
                clients[proxy] = self.stack.client(proxy)
            try:
                clients[proxy].set(key, 1)
                self.acknowledged[key] = time.monotonic()
            except redis.RedisError:
                clients.pop(proxy).close()  # the password may have changed
        for client in clients.values():
            client.close()

    def _sync(self):
        """Stand in for sync-shards.timer."""
        while not self._stopped.wait(SYNC_INTERVAL_S):
            for proxy in PROXY_HOSTS:
                self.stack.run(proxy, "sync-shards.sh")
