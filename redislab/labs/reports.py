"""What `redislab benchmark` prints for a node of a lab."""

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
    """Run the benchmark: in "sim" in virtual time, elsewhere in a process of its own.

    Args:
        lab: whose node it is.
        node: its name.
        words: the options of the command line.
        password: of the node.

    Raises:
        RuntimeError: the benchmark could not run; the message is what it said.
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
    # A proxy hangs up on such a question, and the benchmark goes on without.
    with made as client, suppress(redis.ConnectionError):
        told = client.config_get("save", "appendonly")
        config = ServerConfig(told["save"], told["appendonly"])
    try:
        return virtual(
            words, config, lambda settings: lab.run(benchmark.coroutine(check_benchmark(settings)))
        )
    except (benchmark.BenchmarkError, ValueError) as refusal:
        raise RuntimeError(str(refusal)) from None
