"""Run the blocks of book/routine-tasks.md in Bash, against a lab's nodes.

The shell's `sleep` calls back into Python, and in the simulation so does `cli`, so the same blocks
work in virtual time.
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
from tests.waiting import TIMEOUT_SCALE

TIMEOUT = 180 * TIMEOUT_SCALE

SHELL = r"""
source ./functions.sh
call() {
  local reply IFS=$'\t'
  printf '%s\n' "$*" >&"$CHANNEL"
  IFS= read -rd '' -u "$CHANNEL" reply || exit
  printf %s "${reply:1}"
  return "${reply:0:1}"
}
[ "$WORLD" != sim ] || cli() {
  local line
  [ "${*:2}" = -c ] || { call cli "$@"; return; }
  while read -r line; do eval "call cli $1 -c $line"; done
}
sleep() { call sleep "$@"; }
WAIT_LIMIT=86400  # `Shell.run` has a limit in the lab's time
while IFS= read -rd '' -u "$CHANNEL" block; do
  eval "$block" > output 2>&1 < /dev/null
  printf 'done\t%s\n' $? >&"$CHANNEL"
done
"""


def blocks(title):
    """Return the command blocks of one section of the page."""
    return section_blocks((ROOT / "book/routine-tasks.md").read_text(encoding="utf-8"), title)


def address(node):
    return f"{node.host}:{node.port}"


def wait(lab, condition):
    lab.wait_until(condition, timeout=TIMEOUT, every=0.5)


@contextmanager
def lab_shell(lab):
    """Yield a `Shell` in an empty folder."""
    ours, theirs = socket.socketpair()
    ours.settimeout(TIMEOUT)
    with (
        _folder_with_functions() as folder,
        subprocess.Popen(
            ["bash", "-c", SHELL],
            cwd=folder,
            env=os.environ | {"CHANNEL": str(theirs.fileno()), "WORLD": lab.world},
            pass_fds=[theirs.fileno()],
        ) as process,
        ours,
        ours.makefile("rw", encoding="utf-8", newline="\n") as channel,
    ):
        theirs.close()
        try:
            yield Shell(lab, channel, Path(folder))
        finally:
            process.kill()


@contextmanager
def _folder_with_functions():
    with tempfile.TemporaryDirectory() as folder:
        # Labs have no TLS, whatever this machine has in /etc/redis.
        text = FUNCTIONS.replace("/etc/", f"{folder}/etc/")
        Path(folder, "functions.sh").write_text(text, encoding="utf-8")
        yield folder


class Shell:
    """An operator's shell, which keeps its variables and functions from block to block."""

    def __init__(self, lab, channel, folder):
        self.lab, self._channel, self._folder = lab, channel, folder

    def set(self, **variables):
        """Set variables to a node's address, or to those of a list of nodes."""
        for name, value in variables.items():
            nodes = value if isinstance(value, list) else [value]
            self.step(f"{name}='{' '.join(map(address, nodes))}'")

    def step(self, block):
        """Run a block that must succeed, and return its output."""
        ok, output = self.run(block)
        assert ok, (block, output)
        return output

    def run(self, block):
        """Return whether a block succeeded, and what it printed."""
        deadline = self.lab.now + TIMEOUT
        self._send(block)
        while True:
            name, *arguments = self._channel.readline().removesuffix("\n").split("\t")
            output = (self._folder / "output").read_text(encoding="utf-8", errors="replace")
            if name == "done":
                return arguments == ["0"], output
            assert name, f"the shell has exited: {output}"
            assert self.lab.now < deadline, (block, output[-500:])
            ok, reply = {"cli": self._simulated_cli, "sleep": self._sleep}[name](*arguments)
            self._send(f"{int(not ok)}{reply}")

    def _send(self, text):
        self._channel.write(f"{text}\0")
        self._channel.flush()

    def _sleep(self, seconds):
        self.lab.run_for(float(seconds))
        return True, ""

    def _simulated_cli(self, target, *words):
        [node] = [each for each in self.lab.nodes.values() if address(each) == target]
        line = shlex.join(words[words[0] == "-e" :])
        reply = "Could not connect"
        with suppress(OSError, redis.ConnectionError):
            reply = self.lab.cli(line if words[0] == "--cluster" else f"--raw {line}", node)
        is_error = re.search(r"^(Could not connect|\(error\)|[A-Z]{3,} )|\[ERR]|\[WARNING]", reply)
        return not is_error, reply.removesuffix("\n") + "\n"
