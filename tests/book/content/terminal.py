"""A reader's terminal: it runs shell steps in one folder, and reports what went wrong.

`redis-cli` exits with 0 after an error reply, so its output is kept for each line of the steps. An
error is expected only where the line's comment names its code, as in `# READONLY`, and then it must
occur, unless the comment says "may". The condition of a loop may get any error. A line whose
comment says `Ctrl-C` is interrupted.

A block that `with_output` has wrapped must print exactly what the lesson shows. Only the number of
`failed` lines in a row may differ, because it depends on the time that a failover takes.

The steps run as written, except that they get free ports, benchmarks send a tenth of their
requests, and the next step waits for a server that is still starting, as a person would.
"""

import contextlib
import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import psutil

from tests.waiting import TIMEOUT_SCALE, until

# What lessons 1.0 and 5.3 install. Debian has redis-sentinel in a package of its own.
INSTALLED = (
    *("redis-server", "redis-cli", "redis-benchmark", "redis-check-aof", "redis-check-rdb"),
    "nutcracker",
)
# What both Linux and macOS come with.
STANDARD = (
    *("awk", "bash", "cat", "chmod", "cksum", "cp", "cut", "date", "env", "grep", "head", "ls"),
    *("mkdir", "mktemp", "mv", "rm", "sed", "seq", "sleep", "sort", "tail", "tee", "tr", "wc"),
    *("paste", "xargs", "yes"),
)
# The lessons' ports without their last digit.
PORT_PREFIXES = ("639", "760", "2212", "2222")
_PORT = re.compile(rf"\b({'|'.join(PORT_PREFIXES)})(?=\d\b|[*?{{\[])")
_ERROR_CODES = re.compile(
    r"\b(ERR|ASK|MOVED|TRYAGAIN|CROSSSLOT|READONLY|MISCONF|OOM|[A-Z]+DOWN(?<!SHUTDOWN)|WRONG[A-Z]+"
    r"|NO(?:AUTH|PERM|QUORUM|REPLICAS|GOODSLAVE))\b"
)
# Outside a terminal, redis-cli marks an error reply only by an empty line after it.
_ERROR_REPLY = re.compile(r"(?m)^(?!OK )([A-Z]{3,}) .*\n\n|\[(ERR)\] .*")
_COMPLAINT = re.compile(r"(?m)^.*(?:command not found|Could not connect|Error from server).*")
_FUNCTIONS = r"""
set -e
wait_for_port() {  # any reply but LOADING will do
  until command redis-cli -p "$1" PING 2>/dev/null | grep -q '^[^L]'; do sleep 0.1; done
}
redis-server() {
  command redis-server "$@" || return
  if [[ "$*" = "--port "*"--daemonize yes"* ]]; then wait_for_port "$2"; fi
}
redis-cli() {
  if [ "$1" = -p ]; then wait_for_port "$2"; fi
  command redis-cli "$@" | tee -a "$RECORDS/line-${BASH_LINENO[0]}"
  return "${PIPESTATUS[0]}"
}
interrupt() { (exec "$@") & sleep 2; kill $!; }
environment() { env | grep -Ev '^(OLDPWD|_)='; }
environment > "$RECORDS/before"
trap 'environment > "$RECORDS/after"' EXIT
trap 'echo "$BASH_COMMAND" > "$RECORDS/command"' DEBUG
"""


def with_output(block: str, shown: str) -> str:
    """Return steps that run a block, and record its output beside the one that the lesson shows."""
    return (
        f'record=$(mktemp -d "$RECORDS/block-XXXXXX")\n'
        f"cat > \"$record/shown\" <<'SHOWN'\n{shown}SHOWN\n"
        f'{{\n{block}}} > "$record/printed" 2>&1\n'
    )


class Terminal:
    """Runs steps in `root / "work"`, with only the programs that a reader has."""

    def __init__(self, root: Path, ports: range) -> None:
        self.root = root.resolve()
        self.folder = self.root / "work"
        self.folder.mkdir()
        self._prefixes = {x: str(ports[0] // 10 + n) for n, x in enumerate(PORT_PREFIXES, 1)}
        self._programs = self.root / "bin"
        self._programs.mkdir()
        for name in (*INSTALLED, *STANDARD):
            (self._programs / name).symlink_to(shutil.which(name))
        (self._programs / "redislab").symlink_to(Path(sys.executable).with_name("redislab"))

    def run(self, steps: str, name: str = "steps", seconds: float = 120) -> list[str]:
        """Run steps in a new shell and return their problems. Its output stays under `root`."""
        steps = steps.replace("\\\n", "")
        ports = re.findall(r"(?:(?<!announce-)port| -p) ([1-9]\d*)\b", steps)
        if others := [port for port in ports if not _PORT.match(port)]:
            return [f"port {others[0]} is not one of the lessons' ports"]
        records = Path(tempfile.mkdtemp(prefix=f"{name}-", dir=self.root))
        try:
            failure = self._execute(steps, records, seconds * TIMEOUT_SCALE)
            problems = [failure] if failure else self._leftovers(records)
        finally:
            for process in self.processes():
                with contextlib.suppress(psutil.NoSuchProcess):
                    process.kill()
            until(lambda: not self.processes())
        problems += _COMPLAINT.findall(_read(records / "output"))[:1]
        for block in records.glob("block-*"):
            problems += _wrong_output(_read(block / "shown"), _read(block / "printed"))
        for number, line in enumerate(steps.splitlines(), _FUNCTIONS.count("\n") + 1):
            if (replies := records / f"line-{number}").exists():
                problems += _wrong_replies(line, _read(replies))
        return problems

    def processes(self) -> list[psutil.Process]:
        """Return what the steps have started. Daemons leave their group, but not the folder."""
        found = []
        for process in psutil.process_iter():
            with contextlib.suppress(psutil.Error):
                if Path(process.cwd()).is_relative_to(self.folder):
                    found.append(process)
        return found

    def _execute(self, steps: str, records: Path, seconds: float) -> str:
        """Return why the steps didn't reach their end, or ""."""
        steps = _PORT.sub(lambda found: self._prefixes[found[0]], steps)
        steps = re.sub(r"(benchmark .*(?:-n|--duration) \d+)0\b", r"\1", steps)
        steps = re.sub(r"(?m)^(?=\w.*#.*Ctrl-C)", "interrupt ", steps)
        (records / "steps.sh").write_text(_FUNCTIONS + steps, encoding="utf-8")
        paths = {"PATH": self._programs, "RECORDS": records, "TMPDIR": self.folder}
        with (records / "output").open("wb") as output:
            try:
                subprocess.run(
                    ["bash", records / "steps.sh"],
                    cwd=self.folder,
                    env={name: os.fspath(path) for name, path in paths.items()},
                    stdin=subprocess.DEVNULL,
                    stdout=output,
                    stderr=output,
                    timeout=seconds,
                    check=True,
                )
            except subprocess.SubprocessError as error:
                verb = "hangs" if isinstance(error, subprocess.TimeoutExpired) else "fails"
                command = _read(records / "command").strip()
                return f"`{command}` {verb}, after: {_read(records / 'output')[-400:]}"
        return ""

    def _leftovers(self, records: Path) -> list[str]:
        """Return what would get in the way of the next steps in the same terminal."""
        before, after = (set(_read(records / x).splitlines()) for x in ("before", "after"))
        deadline = time.monotonic() + 3 * TIMEOUT_SCALE  # for those that are just exiting
        until(lambda: not self.processes() or time.monotonic() > deadline)
        snapshots = [x.rename(records / x.name) for x in self.folder.glob("dump.rdb")]
        return [
            *(f"{x.name} is left, which any later server without --dir loads" for x in snapshots),
            *(f"the shell is left with {variable}" for variable in sorted(after - before)),
            *(f"{process.name()} is still running" for process in self.processes()),
        ]


def _wrong_replies(line: str, replies: str) -> list[str]:
    if re.match(r"\s*(until|while) ", line):
        return []
    comment = line.partition(" # ")[2]
    errors = {x[1] or x[2]: x[0].strip() for x in _ERROR_REPLY.finditer(replies)}
    named = re.findall(r"\w+", comment)
    promised = [] if "may" in named else _ERROR_CODES.findall(comment)
    return [
        *(f"`{line}` gets {text}" for code, text in errors.items() if code not in named),
        *(f"`{line}` gets no {x}" for x in promised if x not in errors),
    ]


def _wrong_output(shown: str, printed: str) -> list[str]:
    expected, actual = (re.sub(r"(?m)(^failed\n)+", "failed\n", x) for x in (shown, printed))
    return [] if actual == expected else [f"a block prints {printed!r}, not {shown!r}"]


def _read(path: Path) -> str:
    return path.read_text(encoding="utf-8", errors="replace")
