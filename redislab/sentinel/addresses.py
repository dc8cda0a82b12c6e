"""Sentinel addresses: IP addresses, and hostnames if `resolve-hostnames` is enabled.

A hostname is resolved when a connection is opened, and the result is cached in the state, so
comparisons never block. Follows `createSentinelAddr`, `sentinelAddrOrHostnameEqual` and
`announceSentinelAddr` in `src/sentinel.c` of Redis 7.0.
"""

import asyncio
import re
import socket
from functools import lru_cache

from redislab.sentinel.model import Address, SentinelState

PORT_MAX = 65535
_NUMERIC_HOST = re.compile(r"[0-9a-fA-FxX.]+")
# A label has at most 63 characters, and resolvers accept at most 253 in total.
_DNS_LABEL = r"[A-Za-z0-9_](?:[A-Za-z0-9_-]{0,61}[A-Za-z0-9_])?"
_HOST_NAME = re.compile(rf"(?=.{{1,253}}$){_DNS_LABEL}(?:\.{_DNS_LABEL})*\.?")


@lru_cache(maxsize=4096)
def normalize_ip(host: str) -> str:
    """Return an IP address in canonical form, or an empty string if the host is not one.

    Accepts the same variants as C: 0:0:0:0:0:0:0:1 becomes ::1, and 127.1 becomes 127.0.0.1.
    """
    try:
        if ":" in host:
            return socket.inet_ntop(socket.AF_INET6, socket.inet_pton(socket.AF_INET6, host))
        return socket.inet_ntoa(socket.inet_aton(host)) if _NUMERIC_HOST.fullmatch(host) else ""
    except OSError, ValueError:
        return ""


def is_ip(host: str) -> bool:
    """Return whether a host is an IP address."""
    return bool(normalize_ip(host))


def is_usable(state: SentinelState, host: str) -> bool:
    """Return whether a host is an IP address, or a valid hostname while those are enabled."""
    return is_ip(host) or (state.resolve_hostnames and _HOST_NAME.fullmatch(host) is not None)


def is_known(state: SentinelState, host: str) -> bool:
    """Return whether a host is an IP address or a name whose lookup has been attempted."""
    return is_ip(host) or host in state.resolved


def ip_of(state: SentinelState, host: str) -> str:
    """Return a host's IP address, or an empty string if it is unresolved."""
    return state.canonical_host(normalize_ip(host)) or state.resolved.get(host, "")


def announced_host(state: SentinelState, address: Address) -> str:
    """Return the host to announce for an address: its name or its IP, as configured."""
    if state.announce_hostnames:
        return state.canonical_host(address.host)
    return ip_of(state, address.host) or address.host


def is_host(state: SentinelState, address: Address, host: str) -> bool:
    """Return whether an address belongs to this host, by name or by resolved IP."""
    if address.host.lower() == host.lower():
        return True
    ip = ip_of(state, host)
    return bool(ip) and ip == ip_of(state, address.host)


def is_same(state: SentinelState, one: Address, other: Address) -> bool:
    """Return whether two addresses have the same host and port."""
    return one.port == other.port and is_host(state, one, other.host)


async def resolve(loop: asyncio.AbstractEventLoop, state: SentinelState, host: str) -> None:
    """Resolve a hostname and cache its IP address; on failure, the cached one is kept.

    Raises:
        OSError: The name cannot be resolved.
    """
    if is_ip(host):
        return
    state.resolved.setdefault(host, "")
    found = await loop.getaddrinfo(host, None, type=socket.SOCK_STREAM)
    state.resolved[host] = str(found[0][4][0])
