"""Build the programs of `examples/clients` under `_build`, and name their libraries' versions."""

from __future__ import annotations

import fcntl
import filecmp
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
    """Copy these clients' folders, and install or compile what has changed.

    Raises:
        MissingError: A toolchain is missing, or it has failed.
    """
    leftovers = shutil.ignore_patterns("node_modules", "target", "__pycache__")
    BUILT.mkdir(parents=True, exist_ok=True)
    with (BUILT / "lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # test processes share these folders
        for name in dict.fromkeys(CLIENTS[client][0] for client in clients):
            shutil.copytree(SOURCES / name, BUILT / name, ignore=leftovers, dirs_exist_ok=True)
            if problem := _BUILDERS[name](BUILT / name):
                raise MissingError(f"cannot build examples/clients/{name}: {problem}")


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


def run_tool(folder: Path, *command: str) -> str:
    """Run a build tool, and return why it has failed, or ""."""
    if not shutil.which(command[0]):
        return f"{command[0]} is not installed"
    done = subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)
    output = (done.stdout + done.stderr).strip()
    return (output or f"exit code {done.returncode}") if done.returncode else ""


def _build_java(folder: Path) -> str:
    pom, previous = folder / "pom.xml", folder / "previous-pom.xml"
    # Old versions must leave the class path, but another process may be using the current ones.
    if not (previous.exists() and filecmp.cmp(pom, previous)):
        shutil.rmtree(folder / "target" / "dependency", ignore_errors=True)
        shutil.copy(pom, previous)
    return run_tool(folder, "mvn", "--batch-mode", "--quiet", "compile")


_BUILDERS: dict[str, Callable[[Path], str]] = {
    "python": lambda _folder: "",
    "node": node.install,
    "java": _build_java,
    "go": lambda folder: run_tool(folder, "go", "build", "-buildvcs=false", "."),
}
