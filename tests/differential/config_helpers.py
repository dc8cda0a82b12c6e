"""Helpers for configuration tests: start a server from a file, and parse CONFIG GET replies."""

import contextlib
import sys
from collections.abc import Iterator
from pathlib import Path

from redislab.wire.replies import Reply
from tests.prerequisites import needs
from tests.servers import Address, free_port, started

OUR_PROGRAM = [sys.executable, "-m", "redislab", "server"]
# Directives whose values depend on where a server runs.
HOST_DIRECTIVES = {"port", "bind", "dir"}


def real_program() -> str:
    return needs("redis-server")


@contextlib.contextmanager
def server_from_file(program: list[str], path: Path, *options: str) -> Iterator[Address]:
    """Run a server with a configuration file, followed by command-line options."""
    port = free_port()
    with started([*program, str(path), "--port", str(port), *options], port) as address:
        yield address


def config_dict(reply: Reply) -> dict[bytes, bytes]:
    texts = [item.text or b"" for item in reply.items or ()]
    return dict(zip(texts[::2], texts[1::2], strict=True))
