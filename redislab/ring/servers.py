"""The servers behind a proxy: their nutcracker.yml syntax, hashed label and order.

Ketama hashes a server's label. That is the server's name in the file, or else its host and port as
written there, omitting memcached's port 11211. Servers are sorted by label, shorter labels first,
before they are numbered, so a server's index does not depend on its position in the file. Follows
`conf_add_server` and `conf_validate_server` in `src/nc_conf.c` of twemproxy 0.5.0.
"""

from collections.abc import Iterable
from dataclasses import dataclass

# Omitted from a label so that ketama agrees with memcached clients.
MEMCACHED_PORT = 11211
PORT_MAX = 65535
INT_MAX = 2**31 - 1  # the largest C int
WEIGHT_MAX = INT_MAX

_SERVER_SYNTAX = '"hostname:port:weight [name]"'
BAD_FORMAT = f'has an invalid {_SERVER_SYNTAX}or "/path/unix_socket:weight [name]" format string'
BAD_WEIGHT = f"has an invalid weight in {_SERVER_SYNTAX} format string"
ZERO_WEIGHT = f"has a zero weight in {_SERVER_SYNTAX} format string"
BAD_PORT = f"has an invalid port in {_SERVER_SYNTAX} format string"


@dataclass(frozen=True, slots=True)
class Server:
    """One server of a pool.

    Attributes:
        host: The host, or a Unix socket path starting with a slash.
        port: The port, or 0 for a Unix socket.
        weight: The server's relative share of the keys, an integer of at least 1.
        name: The name from the config file, or empty.
    """

    host: str
    port: int
    weight: int = 1
    name: str = ""

    @property
    def label(self) -> bytes:
        """The bytes that ketama hashes for this server, as written in the config file."""
        if self.name:
            return self.name.encode(errors="surrogateescape")
        if self.port == MEMCACHED_PORT:
            return self.host.encode(errors="surrogateescape")
        # A socket path gets the colon but no port.
        return f"{self.host}:{self.port or ''}".encode(errors="surrogateescape")

    @property
    def address(self) -> str:
        """The server's address: "host:port" or a Unix socket path."""
        return f"{self.host}:{self.port}" if self.port else self.host

    def __str__(self) -> str:
        """Format the server as it is written in the config file."""
        return f"{self.address}:{self.weight}" + (f" {self.name}" if self.name else "")

    @classmethod
    def parse(cls, text: str) -> Server:
        """Parse "host:port:weight [name]" or "/path:weight [name]".

        The text is split from the right, as in twemproxy, so a host may contain colons but a path
        may not. A weight or port that overflows a C int is rejected, whereas twemproxy wraps
        around.

        Raises:
            ValueError: The text is invalid. The message is nutcracker's, without the directive
                prefix.
        """
        address, _, name = text.rpartition(" ") if " " in text else (text, "", "")
        is_path = text.startswith("/")
        host, colon, weight_text = address.rpartition(":")
        port_text = ""
        if colon and not is_path:
            host, colon, port_text = host.rpartition(":")
        if not colon or (is_path and ":" in host):
            raise ValueError(BAD_FORMAT)
        weight = parse_decimal(weight_text)
        if weight is None or weight > WEIGHT_MAX:
            raise ValueError(BAD_WEIGHT)
        if weight == 0:
            raise ValueError(ZERO_WEIGHT)
        port = 0 if is_path else parse_decimal(port_text)
        if port is None or not (is_path or 0 < port <= PORT_MAX):
            raise ValueError(BAD_PORT)
        if not name and port_text != str(port) and not is_path and port != MEMCACHED_PORT:
            # 07601 means port 7601, but it is hashed as written.
            name = f"{host}:{port_text}"
        return cls(host, port, weight, name)


def sort_servers(servers: Iterable[Server]) -> tuple[Server, ...]:
    """Sort servers as nutcracker numbers them: by label length, then by label bytes."""
    return tuple(sorted(servers, key=lambda server: (len(server.label), server.label)))


def parse_decimal(text: str) -> int | None:
    """Parse a string of only decimal digits, as nutcracker does; return None for anything else.

    A very long number is cut to its first digits, which still exceed every limit.
    """
    if not (text.isascii() and text.isdigit()):
        return None
    return int(text.lstrip("0")[:20] or "0")
