"""Run `redislab benchmark` against a lab node and return its output."""

from __future__ import annotations

import subprocess
import sys
from collections.abc import Sequence
from contextlib import suppress
from typing import TYPE_CHECKING

import redis

from redislab.labs.core.limits import check_benchmark

if TYPE_CHECKING:
    from redislab.labs.lab import Lab


def benchmark_report(lab: Lab, node: str, args: Sequence[str], password: str | None) -> str:
    """Run the benchmark and return its output: in virtual time in "sim", else in a subprocess.

    Args:
        lab: The lab that has the node.
        node: The name of the node.
        args: The command-line arguments.
        password: The node's password.

    Raises:
        RuntimeError: The benchmark failed. The message is its error output.
    """
    host, port = lab.backend.direct(node)
    login = [] if password is None else ["-a", password]
    args = ["-h", host, "-p", str(port), *login, *args]
    if lab.world == "sim":
        return _run_in_virtual_time(lab, node, args, password)
    command = [sys.executable, "-m", "redislab", "benchmark", *args]
    process = subprocess.run(command, capture_output=True, text=True, check=False)
    if process.returncode:
        raise RuntimeError(process.stderr.strip() or process.stdout.strip())
    return process.stdout


def _run_in_virtual_time(lab: Lab, node: str, args: Sequence[str], password: str | None) -> str:
    from redislab import benchmark
    from redislab.benchmark.command import run_virtual
    from redislab.benchmark.report import ServerConfig

    config = None
    new_client = lab.client(node, decode_responses=True, password=password)
    # A proxy closes the connection on CONFIG GET; the report then omits the configuration.
    with new_client as client, suppress(redis.ConnectionError):
        values = client.config_get("save", "appendonly")
        config = ServerConfig(values["save"], values["appendonly"])
    try:
        return run_virtual(
            args, config, lambda settings: lab.run(benchmark.run_async(check_benchmark(settings)))
        )
    except (benchmark.BenchmarkError, ValueError) as error:
        raise RuntimeError(str(error)) from None
