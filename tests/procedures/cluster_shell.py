"""Run the blocks of book/runbooks-cluster.md in Bash, against a `ClusterLab` in any world.

The shell hands `sleep` and `systemctl` to the lab over a socket, and in "sim" also `cli`. A
temporary folder stands in for /var/lib/redis, and has the files of the nodes that are stopped. Its
folder `etc` stands in for /etc/redis. As with systemd, an edited unit needs `daemon-reload`.
"""

import json
import os
import re
import shutil
import signal
import socket
import subprocess
import tempfile
from pathlib import Path

from redislab.wire.rdb.reader import RdbReader
from redislab.wire.rdb.report import checker_report
from redislab.worlds.real.datafiles import read_files
from tests.book.sections import section_blocks
from tests.conventions.source_files import ROOT
from tests.procedures.functions import FUNCTIONS
from tests.procedures.shown_commands import check_shown, recording_cli, take_log
from tests.waiting import TIMEOUT_SCALE
from tests.wire.rdb.handmade import Recorder

PAGE = (ROOT / "book/runbooks-cluster.md").read_text(encoding="utf-8")
TIMEOUT = 180 * TIMEOUT_SCALE
BRIDGE = r"""
lab() {
  local status text
  { printf '%s\037' "$@"; echo; } >&$LAB
  read -r status <&$LAB; IFS= read -r -d '' text <&$LAB
  printf %s "$text"; return $status
}
sleep() { lab sleep "$@" > /dev/null; }
systemctl() { lab systemctl "$@"; }
"""
SIMULATED_CLI = """
cli() {
  if [[ $# -gt 2 || ! ${2--c} =~ ^(-c|--no-raw)$ ]]; then lab cli "$@"; return; fi
  while read -r line; do lab line "$1" "--raw $2 $line"; done
}
redis-check-rdb() { lab check-rdb "$@"; }
compare_with_backup() { :; }   # which needs a real server to load the snapshot
SKIP_SAFETY_COPY=yes           # and so does a copy
installed_version() { running_version "$node"; }   # The simulation has only one.
"""
ON_ITS_HOST = re.compile(r'(?:empty_node|restore_master|is_on_this_host) "\$(\w+)"')


def blocks(title):
    """Return the command blocks of one section of the page."""
    return section_blocks(PAGE, title)


def quoted(words):
    """Return a line that redis-cli splits into these words."""
    return " ".join(json.dumps(word) if re.search(r"^$|[\s'\"]", word) else word for word in words)


class BlockError(AssertionError):
    def __init__(self, commands, output):
        super().__init__(f"{commands}\n{output}")
        self.output = output


class Shell:
    """The operator's shell. In the values of its variables, node names stand for addresses."""

    def __init__(self, lab, folder):
        self.lab, self.folder = lab, folder
        self.variables = {"SEED_NODE": "redis-2", "ADMIN_PASSWORD": "", "WAIT_LIMIT": int(TIMEOUT)}
        self.edited_units = []
        """Functions that change the nodes' program, and that the next `daemon-reload` calls."""
        self._directories = {}

    def run(self, commands, *, may_skip=(), **variables):
        """Run commands that must succeed, and return their output. The variables stay set.

        They must send what their comments show, except for what begins as in `may_skip`.
        """
        self.variables |= variables
        with tempfile.TemporaryDirectory() as scratch:
            log = Path(scratch, "sent")
            text = self._run_bash(commands, Path(scratch, "script"), log)
            sent = take_log(log)
        check_shown(commands, sent, may_skip=may_skip)
        return text

    def _run_bash(self, commands, script_file, log):
        if host := ON_ITS_HOST.search(commands):  # log in where the page says
            commands = f"ME=${{{host[1]}%:*}}\n{commands}"
        cli = SIMULATED_CLI if self.lab.world == "sim" else ""
        script = FUNCTIONS + BRIDGE + cli + recording_cli(log) + "SAFETY_DIR=copies\n" + commands
        script = script.replace(" -o redis -g redis", "")
        script = script.replace("/var/lib/redis", ".").replace("/etc/redis", "./etc")
        script_file.write_text(script, encoding="utf-8")  # It is too long for an argument.
        values = {
            name: re.sub(r"redis-\d+(?![\d.])", lambda found: self.address(found[0]), str(value))
            for name, value in self.variables.items()
        }
        ours, theirs = socket.socketpair()
        path = self.folder / "output"
        with ours, theirs, path.open("wb") as output:
            bash = subprocess.Popen(
                ["bash", script_file],
                cwd=self.folder,
                env=os.environ | values | {"LAB": str(theirs.fileno())},
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=output,
                pass_fds=[theirs.fileno()],
                start_new_session=True,
            )
            theirs.close()
            try:
                self._serve(ours)
            except BaseException as error:
                os.killpg(bash.pid, signal.SIGKILL)
                error.add_note(commands + path.read_text(encoding="utf-8")[-2000:])
                raise
            finally:
                bash.wait()
        text = path.read_text(encoding="utf-8")
        if bash.returncode:
            raise BlockError(commands, text)
        return text

    def address(self, node):
        return f"{self.lab.find(node).host}:{self.lab.find(node).port}"

    def data_folder(self, node):
        return self.folder / str(self.lab.find(node).port)

    def stop(self, node):
        lab = self.lab
        self.data_folder(node).mkdir(exist_ok=True)
        if not self._is_running(node):
            return
        self._find_directory(node)
        reply = self._send(node, "SHUTDOWN")
        assert "ERR" not in reply, reply
        lab.wait_until(lambda _: not self._is_running(node), TIMEOUT)
        self._copy_files(node)

    def crash(self, node):
        """Kill a node, and keep its files for the blocks that read them."""
        self._find_directory(node)
        self.lab.kill(node)
        self._copy_files(node)
        config = self.folder / f"etc/{self.lab.find(node).port}.conf"
        if not config.exists():
            config.parent.mkdir(exist_ok=True)
            config.write_text(f"dir {self.data_folder(node)}\nappendonly yes\n", encoding="utf-8")

    def start(self, node):
        lab, folder = self.lab, self.data_folder(node)
        files = read_files(folder, exclude=())
        if files:
            if lab.world == "sim":
                disk = lab.disk(node)
                config = {path: x for path, x in disk.files().items() if "redis.conf" in path}
                disk.wipe()
                disk.put(config)
            for name in {name.partition("/")[0] for name in lab.files(node)}:
                path = self._directories[str(node)] / name
                (shutil.rmtree if path.is_dir() else os.unlink)(path)
            lab.put_files(files, node)
        lab.restart(node, wipe=folder.exists() and not files)
        shutil.rmtree(folder, ignore_errors=True)

    def _find_directory(self, node):
        with self.lab.client(node) as client:
            self._directories[str(node)] = Path(client.config_get("dir")["dir"])

    def _copy_files(self, node):
        for name, content in self.lab.files(node).items():
            path = self.data_folder(node) / name
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(content)

    def _serve(self, connection):
        """Answer the shell's requests until it exits."""
        deadline = self.lab.now + TIMEOUT
        with connection.makefile(encoding="utf-8") as requests:
            for request in requests:
                assert self.lab.now < deadline, "the block is still waiting"
                has_failed, text = self._answer(request.split("\x1f")[:-1])
                connection.sendall(f"{has_failed:d}\n{text}\n\0".encode())

    def _answer(self, request):
        match request:
            case ["sleep", seconds]:
                self.lab.run_for(float(seconds))
            case ["systemctl", "stop" | "start" | "restart" | "disable" as action, unit]:
                if action in {"stop", "restart"}:
                    self.stop(self._node(unit))
                if action in {"start", "restart"}:
                    self.start(self._node(unit))
            case ["systemctl", "daemon-reload"]:
                while self.edited_units:
                    self.edited_units.pop(0)()
            case ["check-rdb", name]:
                reader = RdbReader(Recorder())
                reader.feed((self.folder / name).read_bytes())
                reader.finish()
                return False, "\n".join(checker_report(name, reader, None))
            case ["line", address, line]:
                return False, self._send(self._node(address), line)
            case ["cli", address, *words]:
                return self._simulate_cli(self._node(address), words)
            case _:
                raise ValueError(request)
        return False, ""

    def _simulate_cli(self, node, words):
        if not self._is_running(node):
            return True, ""  # redis-cli reports that on stderr
        if words[0] == "--rdb":
            assert self._send(node, "SAVE") == "OK"
            (self.folder / words[1]).write_bytes(self.lab.files(node)["dump.rdb"])
            return False, ""
        if words[0] == "-e":
            text = self._send(node, quoted(words[1:]))
            return text.startswith("(error)"), text
        text = self._send(node, quoted(words if words[0].startswith("--") else ["--raw", *words]))
        return bool(re.search(r"\[ERR]|\[WARNING]|with error", text)), text

    def _send(self, node, line):
        return self.lab.cli(line, node, password=self.variables["ADMIN_PASSWORD"] or None)

    def _node(self, address_or_unit):
        port = int(re.split(r"[:-]", address_or_unit)[-1])
        return next(node for node in self.lab.nodes.values() if node.port == port)

    def _is_running(self, node):
        return self.lab.backend.state(str(node)) == "running"
