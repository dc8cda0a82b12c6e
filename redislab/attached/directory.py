"""The nodes that `redislab.attach` has found, and the endpoints at which they are reachable.

Servers announce addresses that are valid in their own network. Through a tunnel or a mapped port,
such an address leads nowhere, or to an unrelated server. So announced addresses are only keys into
this directory, and connections go to the endpoint at which a node has proved its identity.
"""

import socket
from dataclasses import dataclass

import redis

from redislab.attached.addresses import format_address
from redislab.attached.identity import ServerFingerprint
from redislab.worlds.base import Address
from redislab.worlds.programs import Server

UNKNOWN_SERVER = Server("Redis", (0,), (0,))


@dataclass(frozen=True, slots=True)
class Endpoint:
    """An address to connect to, with its TLS server name.

    Attributes:
        host: A host name, or one of its IP addresses.
        port: The port.
        name: The name that the TLS certificate must match.
    """

    host: str
    port: int
    name: str

    @classmethod
    def at(cls, address: Address) -> Endpoint:
        """Create an endpoint for an address, without resolving it."""
        return cls(*address, name=address[0])

    def __str__(self) -> str:
        return format_address((self.host, self.port))


@dataclass(eq=False, slots=True)
class Node:
    """One server or Sentinel, however many addresses it has.

    Attributes:
        endpoint: The verified endpoint; while it has a `problem`, the announced or last known one.
        is_sentinel: Whether it is a Sentinel.
        name: Its name in the lab, such as "redis-1".
        id: The ID that its peers use: a cluster node ID, a Sentinel ID, or else its run ID.
        run_id: The run ID from its INFO.
        is_given: Whether the user supplied the endpoint.
        announced: The address that its peers use.
        problem: The reason why the lab must not connect to it. Empty once it is verified.
        server: Its implementation and version.
        evidence: The data used to verify new connections. None until it is first verified.
    """

    endpoint: Endpoint
    is_sentinel: bool = False
    name: str = ""
    id: str = ""
    run_id: str = ""
    is_given: bool = False
    announced: Address | None = None
    problem: str = ""
    server: Server = UNKNOWN_SERVER
    evidence: ServerFingerprint | None = None

    def route(self) -> Endpoint:
        """Return the endpoint, or raise redis.ConnectionError if it must not be used."""
        if self.problem:
            raise redis.ConnectionError(f"{self.name} is unreachable: {self.problem}")
        return self.endpoint


class Directory:
    """The nodes of a lab. Only the lab's loop writes to it, and any thread may read it.

    Attributes:
        nodes: The nodes, in order of discovery.
        aliases: The nodes by their announced addresses.
        is_cluster: Whether they form a cluster.
    """

    def __init__(self) -> None:
        self.nodes: list[Node] = []
        self.aliases: dict[Address, Node] = {}
        self.is_cluster = False

    def add(self, node: Node) -> Node:
        """Add a node, and return it."""
        self.nodes.append(node)
        return node

    def named(self, name: str) -> Node:
        """Return the node with a name, or raise KeyError."""
        for node in self.nodes:
            if node.name == name:
                return node
        raise KeyError(f"no node {name!r}")

    def with_id(self, node_id: str) -> Node | None:
        """Return the node with this ID or run ID."""
        return next((n for n in self.nodes if node_id and node_id in {n.id, n.run_id}), None)

    def announced_at(self, address: Address) -> Node | None:
        """Return the node with an announced address, or None."""
        host, port = address[0], int(address[1])
        node = self.aliases.get((host, port))
        if node is None and self.is_cluster:
            # A cluster may leave the host out, and redis-py rewrites "localhost". A wrong guess
            # reaches another member, which redirects.
            same = {each for alias, each in list(self.aliases.items()) if alias[1] == port}
            node = same.pop() if len(same) == 1 else None
        return node

    def name_at(self, address: Address) -> str:
        """Return the name of the node at an announced address, or else the address."""
        node = self.announced_at(address)
        return node.name if node is not None and node.name else format_address(address)

    def route(self, address: Address) -> Node:
        """Return the usable node at an announced address, or raise redis.ConnectionError."""
        node = self.announced_at(address)
        if node is None:
            raise redis.ConnectionError(
                f"{format_address(address)} is not a known server of this lab"
            )
        node.route()
        return node


def endpoints_of(address: Address) -> list[Endpoint]:
    """Expand a name with several IP addresses, which may be different servers; IPv4 comes first.

    A name with one address is kept, so that it is looked up again after a failover by DNS.
    """
    host, port = address
    ips = ip_addresses(host, port)
    if len(ips) < 2:
        return [Endpoint.at(address)]
    return [Endpoint(number, port, host) for number in ips]


def ip_addresses(host: str, port: int) -> list[str]:
    """Resolve a host, IPv4 first. Return [] for an unknown host; connecting reports the error."""
    try:
        rows = socket.getaddrinfo(host, port, type=socket.SOCK_STREAM)
    except OSError, UnicodeError:
        return []
    return sorted(dict.fromkeys(str(row[4][0]) for row in rows), key=lambda each: ":" in each)
