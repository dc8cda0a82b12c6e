"""Dataclasses for the proxy's configuration, which `conf.py` parses."""

from dataclasses import dataclass

from redislab.ring.distributions import DEFAULT_DISTRIBUTION
from redislab.ring.hashes import DEFAULT_HASH
from redislab.ring.servers import Server

# The bytes of a twemproxy mbuf taken by its header. A key must fit into the rest.
MBUF_HEADER_SIZE = 48
MBUF_SIZE = 16384


@dataclass(frozen=True, slots=True)
class Listen:
    """A pool's listen address.

    Attributes:
        text: The address as written in the file.
        host: A host, or a Unix socket path.
        port: The port, or 0 for a Unix socket.
        permissions: The mode of the socket file, or 0 for the system's default.
    """

    text: str
    host: str
    port: int
    permissions: int = 0


@dataclass(frozen=True, slots=True)
class PoolConfig:
    """One pool's configuration, with the names and defaults of nutcracker.yml.

    Attributes:
        name: The pool's name.
        listen: The address that clients connect to.
        servers: The servers in nutcracker's order.
        timeout: The request timeout in milliseconds, or -1 for no timeout.
        backlog: The size of the listen queue.
        client_connections: The maximum number of clients, or 0 for no limit.
        redis_auth: The password required from clients and sent to servers, or b"" for none.
        redis_db: The database to select on the servers. One that needs a password refuses that.
        server_retry_timeout: The time in milliseconds that a server stays ejected.
        explain_refusals: Whether to answer a refused request with an explanatory error instead of
            closing the connection as twemproxy does. A redislab extension.
    """

    name: str
    listen: Listen
    servers: tuple[Server, ...]
    hash: str = DEFAULT_HASH
    hash_tag: str = ""
    distribution: str = DEFAULT_DISTRIBUTION
    timeout: int = -1
    backlog: int = 512
    client_connections: int = 0
    redis: bool = False
    tcpkeepalive: bool = False
    redis_auth: bytes = b""
    redis_db: int = 0
    preconnect: bool = False
    auto_eject_hosts: bool = False
    server_connections: int = 1
    server_retry_timeout: int = 30_000
    server_failure_limit: int = 2
    explain_refusals: bool = False


@dataclass(frozen=True, slots=True)
class ProxyConfig:
    """The configuration of a whole proxy.

    Attributes:
        file: The name of the config file.
        pools: The pools in nutcracker's order: by name, shorter names first.
        mbuf_size: The -m option, which limits the length of a key.
        stats_host, stats_port: The stats address. Port 0 disables the stats.
    """

    file: str
    pools: tuple[PoolConfig, ...]
    mbuf_size: int = MBUF_SIZE
    stats_host: str = "127.0.0.1"
    stats_port: int = 0
