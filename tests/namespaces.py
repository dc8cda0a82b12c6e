"""Hosts on a switch, each in a network namespace of its own, with no route to anything else."""

import os
import socket
import subprocess

from tests.prerequisites import needs, skip_or_fail


def needs_namespaces(*programs: str) -> None:
    """End the test unless this machine can run these programs in network namespaces."""
    if os.geteuid():
        skip_or_fail("no network namespaces for this user", "namespaces")
    for program in (*programs, "ip"):
        needs(program)
    name = f"redislab-{os.getpid()}-try"
    try:
        _ip(f"netns add {name}")
    except subprocess.CalledProcessError as failure:
        skip_or_fail(f"no network namespaces here: {failure.stderr.strip()}", "namespaces")
    _ip(f"netns del {name}")


class Switch:
    """The bridge `br0` in the namespace `name`, for the hosts of one /24 network."""

    def __init__(self) -> None:
        self.name = f"redislab-{os.getpid()}-switch"
        self._hosts: dict[str, str] = {}

    def open(self) -> None:
        _ip(f"netns add {self.name}")
        _ip(f"-n {self.name} link add br0 up type bridge")

    def close(self) -> None:
        for name in (self.name, *self._hosts.values()):
            subprocess.run(["ip", "netns", "del", name], check=False, capture_output=True)

    def add_host(self, address: str) -> str:
        """Connect a new namespace that has this address on `eth0`, and return its name."""
        port = _port(address)
        name = self._hosts[address] = f"redislab-{os.getpid()}-{port}"
        mac = "02:00:" + socket.inet_aton(address).hex(":")  # the same when a host returns
        _ip(f"netns add {name}")
        _ip(f"-n {name} link set lo up")
        _ip(f"-n {name} link add eth0 address {mac} type veth peer name {port} netns {self.name}")
        _ip(f"-n {name} addr add {address}/24 dev eth0")
        _ip(f"-n {name} link set eth0 up")
        _ip(f"-n {self.name} link set {port} up")
        self.plug(address, is_connected=True)
        return name

    def remove_host(self, address: str) -> None:
        """Remove a host without a last packet, so that its peers' connections stay open."""
        _ip(f"-n {self.name} link del {_port(address)}")
        _ip(f"netns del {self._hosts.pop(address)}")

    def plug(self, address: str, *, is_connected: bool) -> None:
        """Connect a host to the switch, or disconnect it."""
        where = "master br0" if is_connected else "nomaster"
        _ip(f"-n {self.name} link set {_port(address)} {where}")


def _port(address: str) -> str:
    return "port" + address.rpartition(".")[2]


def _ip(arguments: str) -> None:
    subprocess.run(["ip", *arguments.split()], check=True, capture_output=True, text=True)
