"""Build the programs of `examples/clients` under `_build`, and name their libraries' versions."""

import hashlib
import json
import re
import shutil
import subprocess
import sys
from collections.abc import Callable, Iterable
from importlib import metadata
from pathlib import Path

from benchmarks.report import ROOT
from benchmarks.servers import MissingError
from book.tools import node

SOURCES = ROOT / "examples" / "clients"
BUILT = ROOT / "_build" / "clients"
_LEFTOVERS = {"node_modules", "target", "__pycache__"}
# These programs do little, so a JVM needs neither its optimizing compiler nor parallel GC.
JVM_OPTIONS = ("-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC")
_JAVA = ("java", *JVM_OPTIONS, "-cp", "target/classes:target/dependency/*")

# Each client's folder, and the command that starts its program there.
CLIENTS = {
    "redis-py": ("python", (sys.executable, "counter.py")),
    "ioredis": ("node", ("node", "ioredis.js")),
    "node-redis": ("node", ("node", "node-redis.js")),
    "Lettuce": ("java", (*_JAVA, "counter.LettuceCounter")),
    "Jedis": ("java", (*_JAVA, "counter.JedisCounter")),
    "Redisson": ("java", (*_JAVA, "counter.RedissonCounter")),
    "go-redis": ("go", ("./counter",)),
}


def build(clients: Iterable[str]) -> None:
    """Copy and build the folders of those clients whose sources have changed.

    Raises:
        MissingError: A toolchain is missing, or it has failed.
    """
    for client in clients:
        if is_built(client):
            continue
        name = CLIENTS[client][0]
        shutil.rmtree(BUILT / name, ignore_errors=True)  # old versions must leave the class path
        shutil.copytree(SOURCES / name, BUILT / name, ignore=shutil.ignore_patterns(*_LEFTOVERS))
        if problem := _BUILDERS[name](BUILT / name):
            raise MissingError(f"cannot build examples/clients/{name}: {problem}")
        _stamp(name).touch()


def is_built(client: str) -> bool:
    """Return whether a client's program was built from its current sources."""
    return _stamp(CLIENTS[client][0]).exists()


def go_problem() -> str:
    """Return why this machine's Go can't build the program, or ""."""
    return run_tool(SOURCES / "go", "go", "list", ".")


def versions() -> dict[str, str]:
    """Return the version of each client that its program is built with."""
    packages = json.loads((SOURCES / "node" / "package.json").read_bytes())["dependencies"]
    pom = (SOURCES / "java" / "pom.xml").read_text(encoding="utf-8")
    jars = dict(re.findall(r"([\w-]+)</artifactId>\s*<version>(\d+\.\d+\.\d+)", pom))
    [go] = re.findall(r"go-redis/v\d+ v(\S+)", (SOURCES / "go" / "go.mod").read_text("utf-8"))
    return {
        "redis-py": metadata.version("redis"),
        "ioredis": packages["ioredis"],
        "node-redis": packages["redis"],
        "Lettuce": jars["lettuce-core"],
        "Jedis": jars["jedis"],
        "Redisson": jars["redisson"],
        "go-redis": go,
    }


def run_tool(folder: Path, *command: str | Path) -> str:
    """Run a build tool, and return why it has failed, or ""."""
    if not shutil.which(command[0]):
        return f"{command[0]} is not installed"
    done = subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)
    output = (done.stdout + done.stderr).strip()
    return (output or f"exit code {done.returncode}") if done.returncode else ""


def _stamp(name: str) -> Path:
    """Return the file that marks a complete build of a folder's current sources."""
    digest = hashlib.sha256()
    for path in sorted((SOURCES / name).rglob("*")):
        if path.is_file() and _LEFTOVERS.isdisjoint(path.relative_to(SOURCES).parts):
            digest.update(path.name.encode() + path.read_bytes())
    return BUILT / name / f"built-{digest.hexdigest()[:8]}"


_BUILDERS: dict[str, Callable[[Path], str]] = {
    "python": lambda _folder: "",
    "node": node.install,
    "java": lambda folder: run_tool(folder, "mvn", "--batch-mode", "--quiet", "compile"),
    "go": lambda folder: run_tool(folder, "go", "build", "-buildvcs=false", "."),
}
