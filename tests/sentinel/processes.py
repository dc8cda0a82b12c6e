"""Run Sentinels, real or redislab, and their monitored servers as processes."""

import contextlib
import sys
import tempfile
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from tests.prerequisites import needs
from tests.servers import Address, free_port, started

OUR_SENTINEL = (sys.executable, "-m", "redislab", "sentinel")
OUR_SERVER = (sys.executable, "-m", "redislab", "server")


def real_sentinel() -> tuple[str, ...]:
    """Return the command that starts the real redis-sentinel."""
    program = needs("redis-sentinel")
    return (program,)


def real_program() -> tuple[str, ...]:
    """Return the command that starts the real redis-server."""
    program = needs("redis-server")
    return (program,)


@dataclass(frozen=True)
class Sentinel(Address):
    """A running Sentinel process and its configuration file."""

    file: Path = Path()


@contextlib.contextmanager
def sentinel(
    program: tuple[str, ...], text: str = "", *, file: Path | None = None
) -> Iterator[Sentinel]:
    """Run a Sentinel with a configuration for the duration of the block.

    Args:
        program: The command that starts it, without the file name.
        text: The file's contents; a `port` line is prepended.
        file: The file's path; an existing file is used as is and must have a `port` line.
    """
    with tempfile.TemporaryDirectory(prefix="redislab-sentinel-") as folder:
        path = file or Path(folder) / "sentinel.conf"
        if not path.exists():
            path.write_text(f"port {free_port()}\n{text}")
        port = next(
            int(line.split()[1])
            for line in path.read_text().splitlines()
            if line.startswith("port ")
        )
        with started([*program, str(path)], port) as address:
            yield Sentinel(address.port, address.process, file=path)


@contextlib.contextmanager
def server(program: tuple[str, ...], *options: str, port: int = 0) -> Iterator[Address]:
    """Run a server without persistence for the duration of the block."""
    port = port or free_port()
    with started([*program, "--port", str(port), "--save", "", *options], port) as address:
        yield address
