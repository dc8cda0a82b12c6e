"""Allocate local ports that stay free until a server binds them.

Asking the kernel for a port (bind to port 0, read it, close) yields an ephemeral port, which any
outgoing connection may take a moment later: Linux uses 32768 to 60999 by default, and macOS 49152
and up. The server then cannot bind, or finds its port taken after being down for a while. The ports
allocated here are below those ranges, and so are their cluster bus ports, 10000 higher.

Other processes allocate from the same range, such as several notebooks or parallel tests. So the
ports are divided into blocks, and each process uses its own blocks. It claims a block by binding a
socket to the block's first port, which the kernel releases however the process ends.
"""

import contextlib
import errno
import os
import socket
from collections.abc import Iterator
from contextvars import ContextVar
from pathlib import Path
from threading import Lock

from redislab.worlds.base import BUS_PORT_OFFSET

LOCALHOST = "127.0.0.1"
# 99 blocks, from 10100 to 19999, with bus ports up to 29999. Starting at 10100 leaves 20000 and
# 30000 free for running `runtest-sentinel` by hand.
FIRST_PORT = 10_100
PORTS_PER_BLOCK = 100
BLOCK_COUNT = 99
# The number of blocks to use before reusing ports. A stopped server should find its port free much
# later, whereas a source port is only needed for one connection.
SERVER_PORT_BLOCKS = 6
SOURCE_PORT_BLOCKS = 1
TCP_TABLE = Path("/proc/net/tcp")
_LISTEN = "0A"  # the state, as that table has it


class PortBlocks:
    """A port range divided into blocks, which processes claim by binding the first port.

    Args:
        first: The first port of the first block.
        size: The number of ports per block.
        count: The number of blocks.
    """

    def __init__(
        self, first: int = FIRST_PORT, size: int = PORTS_PER_BLOCK, count: int = BLOCK_COUNT
    ) -> None:
        self._first = first
        self._size = size
        self._count = count

    def claim(self) -> tuple[range, int] | None:
        """Claim a free block; return its ports and a file descriptor that must stay open.

        The block's first port holds the claim and is not included. Return None if all are taken.
        """
        # Start at a different block than concurrent or earlier processes, whose connections may
        # still be closing.
        begin = os.getpid()
        for number in range(begin, begin + self._count):
            port = self._first + number % self._count * self._size
            guard = socket.socket()
            try:
                guard.bind((LOCALHOST, port))
            except OSError:
                guard.close()
            else:
                return range(port + 1, port + self._size), guard.detach()
        return None


class PortAllocator:
    """Allocates ports sequentially, claiming blocks on demand.

    Args:
        blocks: The blocks to claim from.
        target_blocks: The number of blocks to claim before reusing ports. More are claimed only if
            all of their ports are in use.
    """

    def __init__(self, blocks: PortBlocks, target_blocks: int) -> None:
        self._blocks = blocks
        self._target_blocks = target_blocks
        self._lock = Lock()
        self._guards: list[int] = []
        self._ports: list[int] = []
        self._index = 0

    def reset(self) -> None:
        """Release all blocks. Called in a forked child, because they belong to the parent."""
        self._lock = Lock()
        for guard in self._guards:
            socket.close(guard)
        self._guards, self._ports, self._index = [], [], 0

    def allocate(self, *, with_bus: bool = False) -> int:
        """Return the next free port; raise OSError if there is none.

        Args:
            with_bus: Whether the cluster bus port must also be free.
        """
        with self._lock:
            tried = 0
            while True:
                if self._index == len(self._ports):
                    self._claim_or_wrap_around(is_exhausted=tried >= len(self._ports))
                port = self._ports[self._index]
                self._index += 1
                tried += 1
                if can_bind(port) and not (with_bus and not can_bind(port + BUS_PORT_OFFSET)):
                    return port

    def _claim_or_wrap_around(self, *, is_exhausted: bool) -> None:
        """Claim another block of ports if one is needed and free; otherwise reuse the first."""
        if len(self._guards) < self._target_blocks or is_exhausted:
            found = self._blocks.claim()
            if found is not None:
                ports, guard = found
                self._ports += ports
                self._guards.append(guard)
                return
        if is_exhausted:
            raise OSError(
                errno.EADDRINUSE, "all ports for servers are in use, or claimed by other processes"
            )
        self._index = 0


_known_ports: ContextVar[dict[str, int] | None] = ContextVar("redislab_ports", default=None)
_own_ports: set[int] = set()
_port_blocks = PortBlocks()
_server_port_allocator = PortAllocator(_port_blocks, SERVER_PORT_BLOCKS)
_source_port_allocator = PortAllocator(_port_blocks, SOURCE_PORT_BLOCKS)
if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_server_port_allocator.reset)
    os.register_at_fork(after_in_child=_source_port_allocator.reset)


def free_port(*, with_bus: bool = False) -> int:
    """Return a free port of 127.0.0.1 for a server.

    The allocator wraps around after `SERVER_PORT_BLOCKS` blocks, and then reissues any port that
    is not bound, including that of a stopped server.

    Raises:
        OSError: If no port is left.
    """
    reserved = (_known_ports.get() or {}).values()
    while (port := _server_port_allocator.allocate(with_bus=with_bus)) in reserved:
        pass  # its node is about to start
    _own_ports.add(port)
    return port


def chosen_port(port: int | None) -> int | None:
    """Return the port that a user has chosen for a server, if any, and note it as ours."""
    if port and not is_listening(port):  # or else ours won't start
        _own_ports.add(port)
    return port


def is_own_port(port: int) -> bool:
    """Return whether this process has given a port to one of its servers."""
    return port in _own_ports


def node_port(name: str, *, with_bus: bool = False, is_retry: bool = False) -> int:
    """Return a port for a node: inside `reusing_ports`, the one that it had before.

    Args:
        name: What identifies the node in each lab of its kind.
        with_bus: Whether the cluster bus port must also be free.
        is_retry: Whether the last port was in use, so that the node needs a new one.
    """
    known = _known_ports.get()
    if known is None:
        return free_port(with_bus=with_bus)
    if is_retry or name not in known:
        known[name] = free_port(with_bus=with_bus)
    return known[name]


@contextlib.contextmanager
def reusing_ports(known: dict[str, int]) -> Iterator[None]:
    """Give the nodes that start in this block the ports in `known`, and add the new ones to it."""
    token = _known_ports.set(known)
    try:
        yield
    finally:
        _known_ports.reset(token)


def source_port() -> int:
    """Return a free source port of 127.0.0.1.

    Bind it promptly: the allocator wraps around after `SOURCE_PORT_BLOCKS` blocks, and then
    reissues any port that is not bound.
    """
    return _source_port_allocator.allocate()


@contextlib.contextmanager
def port_block() -> Iterator[range]:
    """Reserve a block of 99 consecutive ports, for a program that picks its own ports.

    Raises:
        OSError: If no block is left.
    """
    found = _port_blocks.claim()
    if found is None:
        raise OSError(errno.EADDRINUSE, "all port ranges are in use")
    ports, guard = found
    try:
        yield ports
    finally:
        socket.close(guard)


def can_bind(port: int) -> bool:
    """Return whether a port of 127.0.0.1 is free, including of connections still closing."""
    with socket.socket() as probe:
        try:
            probe.bind((LOCALHOST, port))
        except OSError:
            return False
        return True


def is_listening(port: int) -> bool:
    """Return whether a server listens on a port of this machine, without connecting to it."""
    # Binding also fails beside a socket that is only bound, so Linux's tables come first.
    if tables := [each for each in (TCP_TABLE, TCP_TABLE.with_name("tcp6")) if each.exists()]:
        rows = (line.split() for each in tables for line in each.read_text("ascii").splitlines())
        return any(row[3] == _LISTEN and row[1].endswith(f":{port:04X}") for row in rows)
    for host in (LOCALHOST, ""):
        try:
            socket.create_server((host, port)).close()
        except OSError as error:
            if error.errno == errno.EADDRINUSE:
                return True
    return False
