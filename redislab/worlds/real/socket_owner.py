"""Find the process that owns a local TCP connection.

On Linux, this queries netlink (sock_diag, `linux/inet_diag.h`) for the one socket, because
/proc/net/tcp lists every connection on the machine and is slow to read when there are many. That
file is the fallback. Other systems need psutil, which is a dependency on macOS for this reason.
"""

import contextlib
import os
import socket
import struct
import sys
from collections.abc import Callable, Iterable
from functools import partial
from pathlib import Path

from redislab.worlds.base import Address
from redislab.worlds.real.ports import TCP_TABLE

ProcessLister = Callable[[], Iterable[tuple[str, int]]]
OwnerFinder = Callable[[Address, Address], str | None]

_SOCK_DIAG_BY_FAMILY = 20
_NLM_F_REQUEST = 1
_ALL_STATES = 0xFFFFFFFF
_ANY_COOKIE = 0xFFFFFFFF
# The inode follows a 16-byte header and the first 68 bytes of an `inet_diag_msg`.
_NETLINK_HEADER = struct.Struct("=IHHII")
_DIAG_REQUEST = struct.Struct("=BBBBI")
_SOCKET_ID = struct.Struct("!HH4s12x4s12x")
_INTERFACE_AND_COOKIE = struct.Struct("=III")
_INODE = struct.Struct("=I")
_INODE_OFFSET = _NETLINK_HEADER.size + 68
_NETLINK_TIMEOUT_SECONDS = 0.2


def make_owner_finder(processes: ProcessLister) -> OwnerFinder | None:
    """Return a function that maps a connection's (local, remote) addresses to its owner or None.

    Return None if this machine has no way to tell. Each way is tried on a connection of our own,
    because a sandbox may offer an interface and not answer on it.

    Args:
        processes: Returns the current names and process IDs of the candidates.
    """
    ways = (
        partial(_find_by_inode, socket_inode),
        partial(_find_by_inode, _listed_inode),
        _find_with_psutil,
    )
    with socket.socket() as server, socket.socket() as client:
        server.bind(("127.0.0.1", 0))
        server.listen()
        client.connect(server.getsockname())
        for find in ways:
            if find(lambda: [("self", os.getpid())], client.getsockname(), server.getsockname()):
                return partial(find, processes)
    return None


def _find_with_psutil(processes: ProcessLister, local: Address, _remote: Address) -> str | None:
    try:
        import psutil
    except ImportError:
        return None
    for name, pid in processes():
        with contextlib.suppress(psutil.Error, OSError):
            for connection in psutil.Process(pid).net_connections("tcp"):
                if connection.laddr and connection.laddr.port == local[1]:
                    return name
    return None


def _find_by_inode(
    inode_of: Callable[[Address, Address], int | None],
    processes: ProcessLister,
    local: Address,
    remote: Address,
) -> str | None:
    inode = inode_of(local, remote)
    if inode is None:
        return None
    link = f"socket:[{inode}]"
    for name, pid in processes():
        # The process may be exiting.
        with contextlib.suppress(OSError), os.scandir(f"/proc/{pid}/fd") as entries:
            for entry in entries:
                with contextlib.suppress(OSError):
                    if str(Path(entry).readlink()) == link:
                        return name
    return None


def _listed_inode(local: Address, remote: Address) -> int | None:
    """Return what `socket_inode` does, from the table of all connections."""
    ends = " ".join(
        f"{int.from_bytes(socket.inet_aton(host), sys.byteorder):08X}:{port:04X}"
        for host, port in (local, remote)
    )
    with contextlib.suppress(OSError), TCP_TABLE.open(encoding="ascii") as table:
        for line in table:
            if ends in line and (inode := int(line.split()[9])):
                return inode
    return None


def socket_inode(local: Address, remote: Address) -> int | None:
    """Return the socket inode of an IPv4 TCP connection, or None if it is not found."""
    if not hasattr(socket, "AF_NETLINK"):
        return None
    ends = _SOCKET_ID.pack(
        local[1], remote[1], socket.inet_aton(local[0]), socket.inet_aton(remote[0])
    ) + _INTERFACE_AND_COOKIE.pack(0, _ANY_COOKIE, _ANY_COOKIE)
    request = _DIAG_REQUEST.pack(socket.AF_INET, socket.IPPROTO_TCP, 0, 0, _ALL_STATES) + ends
    header = _NETLINK_HEADER.pack(
        _NETLINK_HEADER.size + len(request), _SOCK_DIAG_BY_FAMILY, _NLM_F_REQUEST, 1, 0
    )
    try:
        with socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, 4) as netlink:
            netlink.settimeout(_NETLINK_TIMEOUT_SECONDS)
            netlink.send(header + request)
            answer = netlink.recv(4096)
    except OSError:
        return None
    if len(answer) < _INODE_OFFSET + _INODE.size:
        return None
    if _NETLINK_HEADER.unpack_from(answer)[1] != _SOCK_DIAG_BY_FAMILY:
        return None
    inode: int = _INODE.unpack_from(answer, _INODE_OFFSET)[0]
    return inode or None
