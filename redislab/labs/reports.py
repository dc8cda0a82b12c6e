"""Run `redislab benchmark` against a lab node and return its output."""

from __future__ import annotations

import subprocess
import sys
from collections.abc import Sequence
from contextlib import suppress
from typing import TYPE_CHECKING

import redis

from redislab.labs.limits import check_benchmark

if TYPE_CHECKING:
    from redislab.labs.base import Lab


def report(lab: Lab, node: str, words: Sequence[str], password: str | None) -> str:
    """Run the benchmark and return its output: in virtual time in "sim", else in a subprocess.

    Args:
        lab: The lab that has the node.
        node: The name of the node.
        words: The command-line arguments.
        password: The node's password.

    Raises:
        RuntimeError: The benchmark failed. The message is its error output.
    """
    host, port = lab.place.direct(node)
    words = ["-h", host, "-p", str(port), *words]
    if lab.world == "sim":
        return _virtual(lab, node, words, password)
    line = [sys.executable, "-m", "redislab", "benchmark", *words]
    done = subprocess.run(line, capture_output=True, text=True, check=False)
    if done.returncode:
        raise RuntimeError(done.stderr.strip() or done.stdout.strip())
    return done.stdout


def _virtual(lab: Lab, node: str, words: Sequence[str], password: str | None) -> str:
    from redislab import benchmark
    from redislab.benchmark.command import virtual
    from redislab.benchmark.report import ServerConfig

    config = None
    made = lab.client(node, decode_responses=True, password=password)
    # A proxy closes the connection on CONFIG GET; the report then omits the configuration.
    with made as client, suppress(redis.ConnectionError):
        told = client.config_get("save", "appendonly")
        config = ServerConfig(told["save"], told["appendonly"])
    try:
        return virtual(
            words, config, lambda settings: lab.run(benchmark.coroutine(check_benchmark(settings)))
        )
    except (benchmark.BenchmarkError, ValueError) as refusal:
        raise RuntimeError(str(refusal)) from None
