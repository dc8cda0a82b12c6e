"""Read the addresses in a variable's value, and tell whether two are the same."""

from __future__ import annotations

import os
import re
import socket
from contextlib import suppress
from ipaddress import ip_address
from typing import TYPE_CHECKING, NamedTuple
from urllib.parse import unquote

if TYPE_CHECKING:
    from redislab.deployment import Addresses

_ANY_HOST = "*"
_DEFAULT_PORTS = (6379, 26379)
# A login may contain a list's separators, and so may a query, which ends before the next URL.
_LOGIN_OR_QUERY = re.compile(r"(?<=://)(?:(?!://)[^?])*@|\?.*?(?=[,;\s\"']+[\w+]+://|$)")
_ENTRY = re.compile(r"(?:[\w+]+://)?(?:\[([\w:.%]+)\]|([\w.%-]*))(?::(\d+))?(/[^\s,;\"']*)?")


class Address(NamedTuple):
    """A host and a port, or the path of a Unix socket and 0."""

    host: str
    port: int

    def __str__(self) -> str:
        return f"{self.host}:{self.port}" if self.port else self.host


def other_addresses(value: str, field: str, lab: Addresses) -> list[Address]:
    """Return where a variable for this field of the lab's addresses leads, apart from the lab."""
    found = []
    if field == "port":  # its host may come from anywhere
        found = [Address(_ANY_HOST, int(port)) for port in re.findall(r"\d+", value)[-1:]]
    elif field != "host" or not is_lab(Address(value.strip().lower(), lab.port), lab):
        is_ipv6 = field == "host" and value.count(":") > 1
        for entry in _ENTRY.finditer(f"[{value}]" if is_ipv6 else _LOGIN_OR_QUERY.sub("", value)):
            ipv6, name, port, path = entry.groups("")
            if entry[0].startswith(("/", "unix:", "redis+socket:", "socket:")):
                found.append(Address(unquote(name + path), 0))
            elif entry[0]:
                host = unquote(ipv6 or name or "localhost").lower()
                found += [Address(host, each) for each in ([int(port)] if port else _DEFAULT_PORTS)]
    return [each for each in found if not is_lab(each, lab)]


def is_lab(address: Address, lab: Addresses) -> bool:
    """Return whether an address is one of the lab's, by any name for this machine."""
    from redislab.deployment.access import HOST_NAMES  # which imports `ssl`

    hosts = {lab.host, *HOST_NAMES, "::1", _ANY_HOST}
    return address.host in hosts and address.port in ports_of(lab)


def ports_of(lab: Addresses) -> set[int]:
    """Return every port that leads to the lab."""
    nodes = (port for _, port in (*lab.nodes, *lab.sentinels))
    return {lab.port, int(lab.reader_url.rpartition(":")[2]), *nodes}


def is_same(known: Address, target: Address) -> bool:
    """Return whether a connection leads to a known address. Only an equal port costs a lookup."""
    if known.port != target.port:
        return False
    if not known.port:
        return os.path.realpath(known.host) == os.path.realpath(target.host)
    return known.host in {target.host, _ANY_HOST} or bool(_ips(known.host) & _ips(target.host))


def _ips(host: str) -> set[str]:
    """Return a host's IP addresses, with one name for all that mean this machine."""
    with suppress(OSError, ValueError):
        found = [ip_address(each[4][0]) for each in socket.getaddrinfo(host, None)]
        plain = [getattr(ip, "ipv4_mapped", None) or ip for ip in found]
        return {"localhost" if ip.is_loopback or ip.is_unspecified else str(ip) for ip in plain}
    return set()
