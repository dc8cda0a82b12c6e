"""Run the command blocks of a runbook in Bash, against a lab's nodes.

The shell's `cli`, `sentinel`, `systemctl` and `sleep` call back into Python, so the same blocks
work in virtual time. With real servers, the first two run the real redis-cli.
"""

import os
import re
import shlex
import socket
import subprocess
import tempfile
from contextlib import contextmanager, suppress
from pathlib import Path

import redis

from tests.book.sections import section_blocks
from tests.conventions.source_files import ROOT
from tests.procedures.functions import FUNCTIONS
from tests.procedures.shown_commands import check_shown

TIMEOUT = 400  # a slow operator's writer adds keys, and each key slows the snapshots down
POLLS = {"INFO", "ROLE"}
"""The commands that may fail without `-e` or a time limit, because the blocks poll with them."""

SHELL = r"""
source ./functions.sh
call() {
  local reply IFS=$'\t'
  printf '%s\n' "$*" >&"$CHANNEL"
  IFS= read -rd '' -u "$CHANNEL" reply || exit
  printf %s "${reply:1}"
  return "${reply:0:1}"
}
cli() { call cli "$ADMIN_PASSWORD" "${CLI_LIMIT-}" "$@"; }
systemctl() { call systemctl "$@"; }
sleep() { call sleep "$@"; }
SERVER=redis-server CLI=redis-cli WAIT_LIMIT=86400  # `Shell.run` has a limit in the lab's time
while IFS= read -rd '' -u "$CHANNEL" block; do
  eval "$block" > output 2>&1 <<< y
  printf 'done\t%s\n' $? >&"$CHANNEL"
done
"""


def blocks(page, title):
    """Return the command blocks of one section of book/runbooks-PAGE.md."""
    text = (ROOT / f"book/runbooks-{page}.md").read_text(encoding="utf-8")
    return section_blocks(text, title)


def address(node):
    return f"{node.host}:{node.port}"


def wait(lab, condition):
    lab.wait_until(condition, timeout=TIMEOUT, every=0.5)


@contextmanager
def lab_shell(lab, pause):
    """Yield a `Shell` in an empty folder, which waits `pause` seconds after each step."""
    ours, theirs = socket.socketpair()
    ours.settimeout(TIMEOUT)
    with (
        _folder_with_functions() as folder,
        subprocess.Popen(
            ["bash", "-c", SHELL],
            cwd=folder,
            env=os.environ
            | {"CHANNEL": str(theirs.fileno()), "TMPDIR": folder, "SAFETY_DIR": f"{folder}/copies"}
            # A simulated server has no files to copy.
            | {"SKIP_SAFETY_COPY": "yes" if lab.world == "sim" else ""},
            pass_fds=[theirs.fileno()],
        ) as process,
        ours,
        ours.makefile("rw", encoding="utf-8", newline="\n") as channel,
    ):
        theirs.close()
        try:
            yield Shell(lab, pause, channel, Path(folder))
        finally:
            process.kill()


@contextmanager
def _folder_with_functions():
    with tempfile.TemporaryDirectory() as folder:
        # Labs don't run as the user redis, and must leave this machine's own files alone.
        text = FUNCTIONS.replace(" -o redis -g redis", "").replace("/etc/", f"{folder}/etc/")
        Path(folder, "functions.sh").write_text(text, encoding="utf-8")
        yield folder


class Shell:
    """An operator's shell, which keeps its variables and functions from block to block."""

    def __init__(self, lab, pause, channel, folder):
        self.lab, self.pause, self._channel, self._folder = lab, pause, channel, folder
        self._host = None
        self._paths = {}

    def locate(self, servers):
        """Find each server's files, for DIR and CONF. A simulated one gets empty stand-ins."""
        for node in servers:
            if self.lab.world == "sim":
                folder = self._folder / node.name
                folder.mkdir()
                config = folder / "redis.conf"
                for path in (config, folder / "dump.rdb"):
                    path.touch()
            else:
                client = self.lab.client(node, decode_responses=True)
                folder, config = client.config_get("dir")["dir"], client.info()["config_file"]
            self._paths[node.name] = f"DIR={folder} CONF={config} NODE={address(node)}"

    def set(self, **variables):
        """Set variables to a text, to a node's address, or to those of a list of nodes."""
        for name, value in variables.items():
            items = value if isinstance(value, list) else [value]
            text = " ".join(address(each) if hasattr(each, "port") else str(each) for each in items)
            self.run(f"{name}={shlex.quote(text)}")

    def step(self, block, on=None, **shown):
        """Run a block that must succeed, pause, and return its output."""
        ok, output = self.run(block, on, **shown)
        assert ok, (block, output)
        self.lab.run_for(self.pause)
        return output

    def run(self, block, on=None, *, may_skip=(), is_idle=False):
        """Run a block on the host of the server `on`. Return whether it succeeded, and its text.

        A block that succeeds must have sent the commands that it shows; see `check_shown`.
        """
        self._host, deadline, sent = on, self.lab.now + TIMEOUT, []
        if self.lab.world == "sim" and "safety_copy" in block:
            may_skip = [*may_skip, "BGSAVE"]
        if on:
            block = f"{self._paths[on.name]}\n{block.replace('$ME:6379', address(on))}"
        if self.lab.world == "sim":  # which needs no installed programs
            block = block.replace("SERVER=redis-server CLI=redis-cli", "SERVER=true CLI=true")
        self._send(block)
        handlers = {"cli": self._cli, "systemctl": self._systemctl, "sleep": self._sleep}
        while True:
            name, *arguments = self._channel.readline().removesuffix("\n").split("\t")
            output = (self._folder / "output").read_text(encoding="utf-8", errors="replace")
            if name == "done":
                if arguments == ["0"]:
                    check_shown(block, sent, may_skip=may_skip, is_idle=is_idle)
                return arguments == ["0"], output
            assert name, f"the shell has exited: {output}"
            assert self.lab.now < deadline, (block, output[-500:])
            if name == "cli":
                sent.append(arguments[3:])
            ok, reply = handlers[name](*arguments)
            self._send(f"{int(not ok)}{reply}")

    def _send(self, text):
        self._channel.write(f"{text}\0")
        self._channel.flush()

    def _sleep(self, seconds):
        self.lab.run_for(float(seconds))
        return True, ""

    def _cli(self, password, limit, target, *words):
        [node] = [each for each in self.lab.nodes.values() if address(each) == target]
        is_checked = words[0] == "-e"
        send = self._simulated_cli if self.lab.world == "sim" else self._real_cli
        ok, reply = send(node, password, words[is_checked:])
        assert ok or is_checked or limit or words[0] in POLLS, (node, words, reply)
        if ok and words[is_checked] == "SHUTDOWN":
            self._wait_for_exit(node)
        return ok, reply

    def _real_cli(self, node, password, words):
        done = subprocess.run(
            ["redis-cli", "-h", node.host, "-p", str(node.port), "-e", *words],
            cwd=self._folder,
            env=os.environ | ({"REDISCLI_AUTH": password} if password else {}),
            capture_output=True,
            check=False,
        )
        return done.returncode == 0, (done.stdout + done.stderr).decode()

    def _simulated_cli(self, node, password, words):
        reply = "Could not connect"
        with suppress(OSError, redis.ConnectionError):
            reply = self.lab.cli(f"--raw {shlex.join(words)}", node, password=password or None)
        is_error = re.match(r"Could not connect|\(error\)|[A-Z]{3,} ", reply)
        return not is_error, reply.removesuffix("\n") + "\n"

    def _systemctl(self, action, *units):
        server = self._host.name
        nodes = {"redis-6379": server, "redis-26379": server.replace("redis", "sentinel")}
        for node in (nodes[unit] for unit in units if unit != "--now"):
            if action in {"stop", "disable", "restart"} and self._is_running(node):
                reply = self.lab.cli("SHUTDOWN", node)
                assert not reply.startswith("(error)"), reply
                self._wait_for_exit(node)
            if action in {"start", "enable", "restart"} and not self._is_running(node):
                self.lab.restart(node)
        return True, ""

    def _is_running(self, node):
        return self.lab.backend.state(str(node)) == "running"

    def _wait_for_exit(self, node):
        wait(self.lab, lambda _: not self._is_running(node))
