"""Read the addresses in a variable or an option, and find out what is at one."""

import os
import re
import socket
from contextlib import suppress
from ipaddress import IPv4Address, IPv6Address, ip_address
from typing import NamedTuple
from urllib.parse import unquote

DEFAULT_PORTS = (6379, 26379)
_HERE = "localhost"
# A login may contain a list's separators, and so may a query, which ends before the next URL.
_LOGIN_OR_QUERY = re.compile(r"(?<=://)(?:(?!://)[^?])*@|\?.*?(?=[,;\s\"']+[\w+]+://|$)")
_ENTRY = re.compile(r"(?:([\w+]+)://)?(?:\[([\w:.%]+)\]|([\w.%-]*))(?::(\d+|\*))?(/[^\s,;\"']*)?")
_SCHEME = re.compile(r"redis|valkey|sentinel|tcp|^$")  # unlike `memory://`
_PORT_MAX = 65535
_ANY_PORT = -1


class Address(NamedTuple):
    """A host and a port, or the path of a Unix socket and 0."""

    host: str
    port: int

    def __str__(self) -> str:
        host = f"[{self.host}]" if ":" in self.host else self.host
        return f"{host}:{self.port}" if self.port else self.host


def addresses_in(value: str, field: str = "url") -> list[Address]:
    """Return where a variable for this field leads. Without a value, that is the usual default."""
    if field == "port":
        return [Address(_HERE, int(port)) for port in re.findall(r"\d+", value or "6379")[-1:]]
    if field == "host":  # on this machine, the port decides
        return [] if _ips(value or _HERE) == {_HERE} else [Address(value, DEFAULT_PORTS[0])]
    found = []
    for entry in _ENTRY.finditer(_LOGIN_OR_QUERY.sub("", value) or _HERE):
        scheme, ipv6, name, port, path = entry.groups("")
        if entry[0].startswith("/") or scheme.endswith(("unix", "socket")):
            found.append(Address(unquote(name + path), 0))
        elif entry[0] and _SCHEME.search(scheme.lower()):
            ports = [_ANY_PORT if port == "*" else int(port)] if port else DEFAULT_PORTS
            found += [Address(unquote(ipv6 or name or _HERE).lower(), each) for each in ports]
    return found


def is_lab(address: Address) -> bool:
    """Return whether an address is that of a server which redislab has started in this process."""
    from redislab.worlds.real.ports import is_own_port

    return is_own_port(address.port) and _ips(address.host) == {_HERE}


def is_closed(address: Address) -> bool:
    """Return whether nothing can answer at an address, as far as that shows without connecting."""
    from redislab.worlds.real.ports import is_listening

    if not address.port:
        return not (address.host.startswith("\0") or os.path.exists(address.host))  # noqa: PTH110
    ips = _ips(address.host) if address.port <= _PORT_MAX else set()
    return not ips or (ips == {_HERE} and not is_listening(address.port))


def is_same(known: Address, target: Address) -> bool:
    """Return whether a connection leads to a known address. Only an equal port costs a lookup."""
    if not (known.port and target.port):
        paths = {os.path.realpath(each.host.replace("\0", "@")) for each in (known, target)}
        return known.port == target.port and len(paths) == 1
    if known.port not in {target.port, _ANY_PORT}:
        return False
    return known.host == target.host or bool(_ips(known.host) & _ips(target.host))


def _ips(host: str) -> set[str]:
    """Return a host's IP addresses, with one name for all that mean this machine."""
    with suppress(OSError, ValueError):
        found = [ip_address(each[4][0]) for each in socket.getaddrinfo(host.strip(), None)]
        plain = {getattr(ip, "ipv4_mapped", None) or ip for ip in found}
        return {_HERE if _is_here(ip) else str(ip) for ip in plain}
    return set()


def _is_here(ip: IPv4Address | IPv6Address) -> bool:
    if ip.is_loopback or ip.is_unspecified:
        return True
    with suppress(OSError), socket.socket() as probe:
        probe.bind((str(ip), 0))  # works only for an address of this machine
        return True
    return False
