"""Make a listening socket ignore handshakes, so that `connect` hangs as when packets vanish.

A full accept queue would do that for every host, but during a client's partition the nodes must
still reach each other. So the socket demands a TCP MD5 signature (RFC 2385) from some sources,
which they don't send. Linux then drops their SYNs without an answer, and counts them. That needs no
privileges, and leaves open connections alone. On other systems, a filter does nothing.
"""

import socket
import struct
import sys
from collections.abc import Collection
from functools import cache
from ipaddress import IPv4Network
from typing import Any

from redislab.worlds.real.ports import LOCALHOST

EVERYONE = "0.0.0.0/0"

# From tcp(7), socket(7) and Linux's headers; the module `socket` doesn't have all these names.
_TCP_MD5SIG_EXT, _TCP_MD5SIG_FLAG_PREFIX, _SO_MEMINFO = 32, 1, 55
_TCP_MD5SIG = struct.Struct("=H2x4s120xBBH4x80s")  # family, address, flags, prefix, length, key
_MEMINFO_DROPS = struct.Struct("=32xI")
_PROBE_SECONDS = 0.05


class SynFilter:
    """Drops the handshakes of some sources at one address. Use it from one thread."""

    def __init__(self) -> None:
        self._listener: Any = None
        self._sources: frozenset[str] = frozenset()
        self._drops = 0  # the socket's own count, when it was last read
        self._untaken = 0

    def attach(self, listener: Any) -> None:
        """Continue on a new listening socket, or with None before the current one closes."""
        sources = self._sources
        self.block(())
        self._listener, self._sources = listener, frozenset()
        self.block(sources)

    def block(self, sources: Collection[str]) -> None:
        """Drop the handshakes from exactly these IPv4 addresses or networks."""
        wanted = frozenset(sources if sources and can_drop_handshakes() else ())
        if self._listener is not None and wanted != self._sources:
            self._count()
            for source in wanted ^ self._sources:
                _require_signature(self._listener, source, is_required=source in wanted)
        self._sources = wanted

    def take_dropped(self) -> int:
        """Return the number of SYNs dropped since the last call, including retransmissions."""
        if self._listener is not None and self._sources:
            self._count()
        dropped, self._untaken = self._untaken, 0
        return dropped

    def _count(self) -> None:
        before, self._drops = self._drops, _read_drops(self._listener)
        if self._sources:
            self._untaken += self._drops - before


@cache
def can_drop_handshakes() -> bool:
    """Return whether this system drops and counts handshakes, by trying it."""
    if sys.platform != "linux":
        return False
    with socket.create_server((LOCALHOST, 0)) as listener, socket.socket() as client:
        try:
            _require_signature(listener, EVERYONE, is_required=True)
            client.settimeout(_PROBE_SECONDS)
            return client.connect_ex(listener.getsockname()) != 0 and _read_drops(listener) > 0
        except OSError, struct.error:
            return False


def _require_signature(listener: Any, source: str, *, is_required: bool) -> None:
    network, key = IPv4Network(source), b"redislab" * is_required
    address, prefix = network.network_address.packed, network.prefixlen
    value = _TCP_MD5SIG.pack(
        socket.AF_INET, address, _TCP_MD5SIG_FLAG_PREFIX, prefix, len(key), key
    )
    listener.setsockopt(socket.IPPROTO_TCP, _TCP_MD5SIG_EXT, value)


def _read_drops(listener: Any) -> int:
    value = listener.getsockopt(socket.SOL_SOCKET, _SO_MEMINFO, _MEMINFO_DROPS.size)
    return int(_MEMINFO_DROPS.unpack(value)[0])
