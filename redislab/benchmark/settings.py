"""The settings of a benchmark run, which are sent to the generator process as JSON."""

from collections.abc import Mapping, Sequence
from dataclasses import KW_ONLY, asdict, dataclass, field, fields, replace
from typing import Any, Literal

from redislab.benchmark.workload import TESTS, Payloads, Workload, default_tests, encode

Arrivals = Literal["poisson", "uniform"]


class BenchmarkError(Exception):
    """The run cannot start or continue; the message is a single user-facing line."""


class ConnectError(BenchmarkError):
    """The server is unreachable, or the connection to it was lost."""


class ConnectionClosedError(ConnectError):
    """The server closed the connection instead of replying, as a proxy does to reject a command."""


class ReplyError(BenchmarkError):
    """The server replied with an error, and the run was set to stop on errors."""


@dataclass(frozen=True)
class Tls:
    """TLS options. Most fields are redis-benchmark's options of the same names.

    Attributes:
        check_hostname: Requires a certificate for the name in `sni`. redis-benchmark never does.
        key_password: Decrypts `key`.
        min_version: The oldest protocol to accept, as a value of `ssl.TLSVersion`.
        sni: The server name to send in the handshake. None sends no name.
        cacert, cacertdir: The file and the directory of trusted CA certificates. If both are None,
            the system's certificates are trusted.
        insecure: Whether to skip the verification of the server's certificate.
        cert: The file of the client certificate. None presents no certificate.
        key: The file of its private key. None reads the key from `cert`.
        ciphers: The OpenSSL cipher list for TLS 1.2 and older. None uses Python's default.
    """

    sni: str | None = None
    cacert: str | None = None
    cacertdir: str | None = None
    insecure: bool = False
    cert: str | None = None
    key: str | None = None
    ciphers: str | None = None
    _: KW_ONLY
    check_hostname: bool = False
    key_password: str | None = field(default=None, repr=False)
    min_version: int | None = None


@dataclass(frozen=True)
class Node:
    """A target server: its address and, in cluster mode, a hash tag for one of its slots.

    Attributes:
        host, port: The server's address.
        name: The node's cluster ID, or "" outside cluster mode.
        tag: A hash tag that maps to one of the node's slots, or None outside cluster mode.
    """

    host: str
    port: int
    name: str = ""
    tag: str | None = None


@dataclass(frozen=True, kw_only=True)
class Settings:
    """The settings for one run of one workload.

    Attributes:
        workload: The request to send.
        host, port: The server's address.
        unix_socket: The path of the server's socket; overrides host and port.
        nodes: The masters to load in cluster mode; overrides the addresses above.
        username, password: The credentials for AUTH.
        tls: None for plain TCP.
        db: The database that every connection selects.
        protocol: 2, or 3 to begin each connection with HELLO 3.
        tracking: Whether connections enable CLIENT TRACKING.
        clients: The number of parallel connections.
        requests: The total number of requests; None to limit only by `duration_s`.
        duration_s: The duration in seconds; None to limit only by `requests`.
        pipeline: The requests per batch; in the open loop, the maximum.
        keyspace: The number of distinct values for `__rand_int__`; None sends it literally.
        keepalive: False opens a new connection for each batch.
        rate: Requests per second, regardless of the server (the open loop); None sends the next
            request after each reply (the closed loop).
        arrivals: The distribution of due times: "poisson" (random) or "uniform" (evenly spaced).
        seed: The seed for random keys and arrivals.
        window_s: The length of each measurement window, in seconds.
        digits: The significant digits of latencies, 1 to 5.
        stop_on_error: Whether the first error ends the run. Otherwise errors are counted by kind
            and lost connections are reopened.
        reconnect: False ends the run on a lost connection, even without `stop_on_error`.
    """

    workload: Workload
    host: str = "127.0.0.1"
    port: int = 6379
    unix_socket: str | None = None
    nodes: tuple[Node, ...] = ()
    username: str | None = None
    password: str | None = field(default=None, repr=False)
    tls: Tls | None = None
    db: int = 0
    protocol: int = 2
    tracking: bool = False
    clients: int = 50
    requests: int | None = 100_000
    duration_s: float | None = None
    pipeline: int = 1
    keyspace: int | None = None
    keepalive: bool = True
    rate: float | None = None
    arrivals: Arrivals = "poisson"
    seed: int = 1
    window_s: float = 0.25
    digits: int = 3
    stop_on_error: bool = False
    reconnect: bool = True

    def __post_init__(self) -> None:
        """Validate the settings.

        Raises:
            ValueError: If a value is out of range, or the run has no stop condition.
        """
        if self.clients < 1:
            raise ValueError(f"clients must be at least 1, not {self.clients}")
        if self.pipeline < 1:
            raise ValueError(f"pipeline must be at least 1, not {self.pipeline}")
        if self.requests is None and self.duration_s is None:
            raise ValueError("a run needs a number of requests or a duration")
        if self.requests is not None and self.requests < 1:
            raise ValueError(f"requests must be at least 1, not {self.requests}")
        if self.duration_s is not None and self.duration_s <= 0:
            raise ValueError(f"duration must be positive, not {self.duration_s}")
        if self.rate is not None and self.rate <= 0:
            raise ValueError(f"rate must be positive, not {self.rate}")
        if self.rate is not None and not self.keepalive:
            raise ValueError("a fixed rate requires keepalive")
        if self.arrivals not in {"poisson", "uniform"}:
            raise ValueError(f'arrivals must be "poisson" or "uniform", not {self.arrivals!r}')
        if self.window_s <= 0:
            raise ValueError(f"window_s must be positive, not {self.window_s}")
        if self.protocol not in {2, 3}:
            raise ValueError(f"protocol must be 2 or 3, not {self.protocol}")

    @property
    def targets(self) -> tuple[Node, ...]:
        """The servers that connections are assigned to, round-robin."""
        return self.nodes or (Node(self.host, self.port),)

    def to_dict(self) -> dict[str, Any]:
        """Return JSON-compatible data that `from_dict` accepts."""
        return asdict(self) | {"workload": self.workload.to_dict()}

    @classmethod
    def from_dict(cls, data: Mapping[str, Any]) -> Settings:
        """Build settings from the output of `to_dict`."""
        values = {item.name: data[item.name] for item in fields(cls)}
        values["workload"] = Workload.from_dict(data["workload"])
        values["nodes"] = tuple(Node(**node) for node in data["nodes"])
        if (tls := data["tls"]) is not None:  # a stored result may have more fields
            values["tls"] = Tls(**{x.name: tls[x.name] for x in fields(Tls) if x.name in tls})
        return cls(**values)


def settings_for(
    test: str | Sequence[str | bytes], *, payload: int = 3, **options: Any
) -> Settings:
    """Build the settings for a named test or a custom command.

    Args:
        test: The name of a default test ("SET", "lrange_100", ...), or a command as a list of
            words.
        payload: The size of the written values, in bytes.
        **options: Fields of `Settings`. With `duration_s` and no `requests`, the number of requests
            is unlimited.

    Raises:
        ValueError: If the test is unknown, or an option is out of range.
        TypeError: If an option is unknown.
    """
    if "duration_s" in options:
        options.setdefault("requests", None)
    if not isinstance(test, str):
        return Settings(workload=Workload.command(test), **options)
    random_keys = options.get("keyspace") is not None
    found = default_tests([test], Payloads().take(payload), random_keys=random_keys)
    # "lrange_100" also selects the LPUSH that fills the list, so take the last workload.
    workload = next(reversed(list(found)), None)
    if workload is None:
        message = f"unknown test {test!r}; pass a command as a list, or one of "
        raise ValueError(message + ", ".join(TESTS))
    return Settings(workload=workload, **options)


def split_settings(settings: Settings, processes: int) -> list[Settings]:
    """Split a run into parts for up to `processes` processes, each with its own seed."""
    parts = []
    for index in range(min(processes, settings.clients)):
        count = min(processes, settings.clients)
        clients = _even_share(settings.clients, count, index)
        requests = settings.requests and max(1, _even_share(settings.requests, count, index))
        rate = settings.rate and settings.rate * clients / settings.clients
        nodes = settings.nodes
        rotated = nodes[index % len(nodes) :] + nodes[: index % len(nodes)] if nodes else ()
        parts.append(
            replace(
                settings,
                clients=clients,
                requests=requests,
                rate=rate,
                nodes=rotated,
                seed=settings.seed + index,
            )
        )
    return parts


def _even_share(whole: int, count: int, index: int) -> int:
    """Return the size of part `index` when `whole` is split evenly into `count` parts."""
    return whole // count + (1 if index < whole % count else 0)


@dataclass(frozen=True)
class Handshake:
    """The bytes that a new connection sends first, and the number of replies that they get."""

    data: bytes
    replies: int


def build_handshake(settings: Settings) -> Handshake:
    """Return the setup commands for a new connection."""
    commands: list[list[bytes]] = []
    if settings.password is not None:
        commands.append(auth_words(settings))
    if settings.tracking:
        commands.append([b"CLIENT", b"TRACKING", b"on"])
    if settings.db and not settings.nodes:
        commands.append([b"SELECT", b"%d" % settings.db])
    if settings.protocol == 3:
        commands.append([b"HELLO", b"3"])
    return Handshake(b"".join(map(encode, commands)), len(commands))


def auth_words(settings: Settings) -> list[bytes]:
    """Return the AUTH command as a list of words."""
    words = ["AUTH", *([settings.username] if settings.username else []), settings.password or ""]
    return [word.encode("utf-8", "surrogateescape") for word in words]


def error_kind(error: str) -> str:
    """Return the kind of an error reply, which is its first word."""
    return error.split(" ", 1)[0] or "error"
