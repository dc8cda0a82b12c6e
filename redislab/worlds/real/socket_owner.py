"""Find the process that owns a local TCP connection.

On Linux, this queries netlink (sock_diag, `linux/inet_diag.h`) for the one socket, because
/proc/net/tcp lists every connection on the machine and is slow to read when there are many. Other
systems use psutil, if it is installed.
"""

from __future__ import annotations

import contextlib
import os
import socket
import struct
from collections.abc import Callable, Iterable
from pathlib import Path

from redislab.worlds.base import Address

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


def make_owner_finder(processes: ProcessLister) -> OwnerFinder:
    """Return a function that maps a connection's (local, remote) addresses to its owner or None.

    Args:
        processes: Returns the current names and process IDs of the candidates.
    """
    if hasattr(socket, "AF_NETLINK"):
        return lambda local, remote: _find_owner_on_linux(processes, local, remote)
    try:
        import psutil
    except ImportError:
        return lambda _local, _remote: None

    def find_owner(local: Address, _remote: Address) -> str | None:
        for name, pid in processes():
            with contextlib.suppress(psutil.Error):
                for connection in psutil.Process(pid).net_connections("tcp"):
                    if connection.laddr and connection.laddr.port == local[1]:
                        return name
        return None

    return find_owner


def _find_owner_on_linux(processes: ProcessLister, local: Address, remote: Address) -> str | None:
    inode = socket_inode(local, remote)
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


def socket_inode(local: Address, remote: Address) -> int | None:
    """Return the socket inode of an IPv4 TCP connection, or None if it is not found."""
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
