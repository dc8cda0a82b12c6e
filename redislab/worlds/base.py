"""`World`: the interface to a backend that runs a lab's servers (`sim`, `live` or `redis`).

A world runs Redis nodes, controls their time and injects faults. `sim` simulates redislab's
servers, `live` runs them on real ports, and `redis` runs the real programs. The `World` protocol
hides these differences from the labs.

Faults act on *hosts*, by name. Every node and every client is a separate host: `cut("client",
"redis-6379")` cuts the traffic between those two, whatever their addresses.
"""

from __future__ import annotations

from collections.abc import Callable, Coroutine, Mapping, Sequence
from dataclasses import dataclass, field
from numbers import Real
from typing import TYPE_CHECKING, Any, Literal, Protocol

import redis
import redis.asyncio

if TYPE_CHECKING:
    from redislab.worlds.meter import Meter
    from redislab.worlds.programs import Server
    from redislab.worlds.sim.disk import SimDisk

Address = tuple[str, int]
AnyClient = redis.Redis | redis.RedisCluster | redis.asyncio.Redis | redis.asyncio.RedisCluster

# The default host of a lab's clients.
CLIENT = "client"
# The host from which a lab monitors its nodes. A scenario's faults never affect it.
OBSERVER = "observer"

# The retry count of a lab's clients. With redis-py's default of ten retries, both inside and
# outside the connection, a client blocks for a minute on a paused node and for ten minutes on a cut
# link.
CLIENT_RETRIES = 1
# The offset of a node's cluster bus port from its client port.
BUS_PORT_OFFSET = 10_000

# Which connections go through a relay in real time: all, none, or those from outside the lab.
Relayed = bool | Literal["outside"]
State = Literal["running", "paused", "killed", "crashed", "stopped"]

# The default direction of `cut`. The others are "a->b" and "b->a", also with the host names.
BOTH = "both"

# How far jumps may move a simulated clock, in seconds. Further ahead, a float is too coarse for
# short timers. Further back, the clock would show a time before 1970.
MAX_CLOCK_JUMP_AHEAD = 10_000_000_000
MAX_CLOCK_JUMP_BACK = 1_700_000_000
# The cluster bus carries seconds since 1970 in 32 bits, which end in 2106.
MAX_CLUSTER_JUMP_AHEAD = 2_500_000_000


class NeedsLiveError(RuntimeError):
    """Code in a simulation needs real time or real sockets, which the world "live" has."""


class WorldError(Exception):
    """An operation failed in a world; the message explains why and what to do."""


class ProgramMissingError(WorldError):
    """A real program is not installed; the message names the package that provides it."""


@dataclass(frozen=True, slots=True)
class NodeSpec:
    """The specification of a node to start.

    Attributes:
        name: The host name, such as "redis-6379"; derived from the port if empty.
        config: Configuration file directives, mapped to their arguments, or to a tuple for a
            directive with several lines. A missing port or "0" selects a free port. For proxies,
            see `proxies.py`.
        program: "redis", "sentinel" or "proxy".
        real: Whether to run the real program instead of redislab's; None uses the world's default.
            `live` and `redis` can mix both kinds, while `sim` runs only redislab's.
        container: Only in `sim`: give it an IP address of its own, which can change. Its handle
            then has that address with "ips", and its name with "names".
    """

    name: str = ""
    config: Mapping[str, str | tuple[str, ...]] = field(default_factory=dict)
    program: str = "redis"
    real: bool | None = None
    container: Literal["", "ips", "names"] = ""


@dataclass(frozen=True, slots=True)
class NodeHandle:
    """A reference to a node. Its `str` is its name, so it is accepted wherever a name is.

    Attributes:
        name: The node's name in its lab, such as "redis-1".
        host, port: The node's address.
    """

    name: str
    host: str
    port: int

    def __str__(self) -> str:
        return self.name


@dataclass(frozen=True, slots=True)
class Event:
    """An event in a lab's journal.

    Attributes:
        time: Seconds since the lab started, on the lab's clock.
        node: The affected host, or empty for the whole network.
        kind: The event type: "start", "kill", "cut" ...
        detail: Human-readable details.
    """

    time: float
    node: str
    kind: str
    detail: str = ""


@dataclass(frozen=True, slots=True)
class LogLine:
    """A line of a node's log.

    Attributes:
        time: Seconds since the lab started, on the lab's clock. The timestamp in the text is from
            the node's clock.
        text: The line, without the line terminator.
    """

    time: float
    text: str


class Journal(Protocol):
    """A world's chronological record of events."""

    @property
    def events(self) -> list[Event]:
        """The events so far."""
        ...

    def event(self, node: str, kind: str, detail: str = "") -> None:
        """Record an event at the current time."""
        ...

    def to_json(self) -> str:
        """Serialize the journal as JSON."""
        ...


class WorldRecord(Protocol):
    """The read-only part of a world, which remains available after it is closed.

    Names are host names; every method raises KeyError for an unknown name. Times are on the world's
    clock: virtual in `sim`, real in `live` and `redis`.

    Attributes:
        name: "sim", "live" or "redis".
        began_at: The world's start time in seconds since the epoch, on the nodes' clocks.
        later_commands: The commands of later Redis versions that redislab's servers have refused.
        meter: Counts the clients' commands, errors and connections.
    """

    name: str
    began_at: float
    later_commands: list[str]
    meter: Meter

    @property
    def now(self) -> float:
        """Seconds since the world started. The clock stops when the world is closed."""
        ...

    @property
    def journal(self) -> Journal:
        """The journal of events; in `sim` it also has every message."""
        ...

    @property
    def nodes(self) -> dict[str, NodeHandle]:
        """Every node ever started, by name."""
        ...

    @property
    def server(self) -> Server:
        """The server implementation and version that servers and Sentinels use by default."""
        ...

    @property
    def hosts(self) -> tuple[str, ...]:
        """The hosts that faults can target: "client", other client hosts, and the nodes."""
        ...

    def state(self, name: str) -> State:
        """Return a node's state, as set by the world's own actions."""
        ...

    def server_of(self, name: str) -> Server | None:
        """Return the implementation and version of a server or Sentinel, or None for a proxy."""
        ...

    def log(self, name: str) -> str:
        """Return the text of a node's log."""
        ...

    def log_lines(self, name: str, since: int = 0) -> list[LogLine]:
        """Return a node's log lines across all restarts, skipping the first `since`."""
        ...


class World(WorldRecord, Protocol):
    """A backend that runs nodes, controls their time and injects faults."""

    def start(self, spec: NodeSpec) -> NodeHandle:
        """Start a node and wait until it listens; raise OSError or WorldError on failure."""
        ...

    def kill(self, name: str) -> None:
        """Kill a node like `kill -9`; its host's kernel closes its connections."""
        ...

    def power_off(self, name: str, unsynced_fraction: float | None = None) -> None:
        """Cut the power of a node's host. Peers are not notified, and unsynced data may be lost.

        Args:
            name: The host name.
            unsynced_fraction: The fraction of unsynced data that reached the disk anyway; None
                picks it at random.

        Raises:
            WorldError: In the real worlds, which cannot power off their own machine.
        """
        ...

    def restart(self, name: str, *, wipe: bool = False, until_loaded: bool = True) -> None:
        """Restart a node with its spec at the same address, killing it first if it is running.

        Its files are preserved, including any rewrites of its configuration file. With `wipe`, all
        files except the configuration file are deleted. Without `until_loaded`, it returns as soon
        as the node answers `LOADING`.
        """
        ...

    def reload(
        self, names: Sequence[str], config: Mapping[str, str | tuple[str, ...]], why: str = ""
    ) -> None:
        """Apply a new configuration to proxies, either to all of them or to none.

        A redislab proxy gets SIGHUP and keeps its clients; if paused, it reads the file when it
        resumes. nutcracker does not support that signal, so it is restarted and its clients are
        disconnected. A proxy that is down reads the file when it starts.

        Args:
            names: The proxy names.
            config: The replacement configuration, in the format of a spec (see `proxies.py`).
            why: The reason, recorded in the events.

        Raises:
            WorldError: If a node is not a proxy, or nutcracker rejects the file (the message quotes
                its error). Nothing is changed in that case.
        """
        ...

    def provide(self, name: str, call: Callable[[Sequence[str]], int]) -> str:
        """Register a function as a script that nodes can run, as Sentinel does on events.

        Args:
            name: The script's name.
            call: The function. It takes the arguments, path first, and returns the exit code.

        Returns:
            The script's path.
        """
        ...

    def pause(self, name: str) -> None:
        """Suspend a node like `SIGSTOP`; its connections stay open but unresponsive."""
        ...

    def resume(self, name: str) -> None:
        """Resume a node like `SIGCONT`; its clock has advanced during the pause."""
        ...

    def cut(self, a: str, b: str, direction: str = BOTH) -> None:
        """Block traffic between two hosts, in "both" directions or only "a->b" or "b->a"."""
        ...

    def partition(self, sides: Sequence[Sequence[str]]) -> None:
        """Block all traffic between hosts on different sides, recorded as a single event."""
        ...

    def delay(self, a: str, b: str, seconds: float, jitter: float = 0.0) -> None:
        """Add one-way latency between two hosts in both directions, plus up to `jitter` seconds."""
        ...

    def drop(self, a: str, b: str) -> None:
        """Discard in-flight data between two hosts and break their connections; new ones work."""
        ...

    def heal(self, a: str | None = None, b: str | None = None) -> None:
        """Remove all cuts and delays, or only those between two hosts, in both directions."""
        ...

    def add_address(self, name: str, nodes: Sequence[str]) -> NodeHandle:
        """Add a floating address that clients can connect to; see `floating_ip.py`.

        Args:
            name: The name of the address.
            nodes: The nodes that may hold it. Initially none does.
        """
        ...

    def hold(self, name: str, node: str, *, holds: bool) -> None:
        """Add or remove a floating address on a node's host, without notifying other hosts."""
        ...

    def announce(self, name: str, node: str) -> None:
        """Send gratuitous ARP, so that the hosts that receive it route the address to `node`."""
        ...

    def send(
        self, source: str, target: str, data: bytes, on_arrival: Callable[[bytes], None]
    ) -> None:
        """Send a datagram from one host to another. Must be called on the world's loop.

        Args:
            source: The sending host.
            target: The receiving host.
            data: The payload.
            on_arrival: Called with the payload on delivery. Lost datagrams are not retransmitted.
        """
        ...

    def client_traffic(self) -> int:
        """Return a number that grows whenever a client connects to a node or sends it something."""
        ...

    def relay_all_clients(self) -> None:
        """Let the meter see the new connections of the lab's own clients, too."""
        ...

    def settle_clients(self) -> None:
        """Wait until the meter has seen what the clients have sent so far."""
        ...

    def client(self, node: str, at: str = CLIENT, **options: Any) -> redis.Redis:
        """Return a stock blocking redis-py client for a node, running on host `at`."""
        ...

    def async_client(self, node: str, at: str = CLIENT, **options: Any) -> redis.asyncio.Redis:
        """Return a stock asyncio redis-py client for a node, running on host `at`."""
        ...

    def connection_class(self, at: str, options: dict[str, Any]) -> type[redis.Connection]:
        """Return the blocking connection class for a host, for use in a custom pool.

        Args:
            at: The host.
            options: The pool's options. Missing defaults are added in place.
        """
        ...

    def async_connection_class(
        self, at: str, options: dict[str, Any]
    ) -> type[redis.asyncio.Connection]:
        """Return the asyncio connection class for a host; see `connection_class`."""
        ...

    def register_client(self, client: AnyClient) -> None:
        """Keep a client with a custom pool alive, and close it when the world closes."""
        ...

    def check_thread(self) -> None:
        """In a single-threaded world, raise RuntimeError if this thread would get a wrong reply."""
        ...

    def check_idle(self) -> None:
        """Raise RuntimeError if called from the world's own loop, where blocking is impossible."""
        ...

    def run[T](self, coroutine: Coroutine[Any, Any, T], timeout: float | None = None) -> T:
        """Run a coroutine in the world, as code of the host "client", and return its result."""
        ...

    def run_for(self, seconds: float) -> None:
        """Let `seconds` pass on the world's clock."""
        ...

    def run_until(self, moment: float) -> None:
        """Let time pass until a future moment on the world's clock."""
        ...

    def schedule(self, seconds: float, action: Callable[[], object]) -> None:
        """Call `action` after `seconds`, unless the world has been closed by then."""
        ...

    def files(self, name: str) -> dict[str, bytes]:
        """Return the contents of all files under a node's `dir`, by relative path."""
        ...

    def put_files(self, name: str, files: Mapping[str, bytes]) -> None:
        """Write files into a node's `dir`, replacing files with the same names."""
        ...

    def remove_file(self, name: str, path: str) -> None:
        """Delete one of the files that `files` lists."""
        ...

    def limit_disk(self, name: str, size: int) -> None:
        """Set the size of a node's disk in bytes. Only the node is held to it, not `put_files`."""
        ...

    def config_file(self, name: str) -> bytes:
        """Return a node's configuration file, including the node's own rewrites."""
        ...

    def put_config_file(self, name: str, data: bytes) -> None:
        """Replace a node's configuration file, which it reads when it next starts."""
        ...

    def disk(self, name: str) -> SimDisk:
        """Return a node's simulated disk; raise WorldError in the real worlds."""
        ...

    def direct(self, name: str) -> Address:
        """Return the address that a node listens on, bypassing fault injection."""
        ...

    def close(self) -> None:
        """Stop all nodes and release all resources. Idempotent."""
        ...


def directions(a: str, b: str, direction: str) -> list[tuple[str, str]]:
    """Return the (source, target) host pairs that a cut in this direction affects.

    Raises:
        ValueError: If the direction is neither "both" nor one of the two arrows.
    """
    arrows = {
        BOTH: [(a, b), (b, a)],
        "a->b": [(a, b)],
        "b->a": [(b, a)],
        f"{a}->{b}": [(a, b)],
        f"{b}->{a}": [(b, a)],
    }
    try:
        return arrows[str(direction).replace(" ", "")]
    except KeyError:
        raise ValueError(
            f'direction must be "both", "a->b" or "b->a" (also with the names: "{a}->{b}"),'
            f" not {direction!r}"
        ) from None


def both_or_none(a: object, b: object) -> bool:
    """Return whether both hosts are given; raise ValueError if only one is."""
    if (a is None) != (b is None):
        raise ValueError("name both hosts of the link, or neither to select every link")
    return a is not None


def _to_float(value: object) -> float:
    """Convert a real number (including numpy's) to float; return NaN for anything else."""
    try:
        return float(value) if isinstance(value, Real) else float("nan")
    except OverflowError:  # an int too large for a float
        return float("nan")


def add_jump(total: float, seconds: float, *, in_cluster: bool) -> float:
    """Return the sum of a clock's jumps after one more; raises ValueError beyond the limits."""
    ahead = MAX_CLUSTER_JUMP_AHEAD if in_cluster else MAX_CLOCK_JUMP_AHEAD
    if seconds > ahead - total or seconds < -MAX_CLOCK_JUMP_BACK - total:
        before = f" after {total:,.0f} s of earlier jumps" if total else ""
        raise ValueError(
            f"a clock's total jumps are limited to {ahead:,} s ahead and"
            f" {MAX_CLOCK_JUMP_BACK:,} s back, so it cannot jump by {seconds!r:.30} s{before}"
        )
    return total + seconds


def check_seconds(seconds: float, name: str = "seconds") -> float:
    """Validate and return a duration; raise ValueError unless it is finite and non-negative."""
    if not 0 <= _to_float(seconds) < float("inf"):
        raise ValueError(f"{name} must be a non-negative number of seconds, not {seconds!r}")
    return float(seconds)


def check_fraction(fraction: float, name: str) -> None:
    """Raise ValueError unless the value is a number from 0 to 1."""
    if not 0 <= _to_float(fraction) <= 1:
        raise ValueError(f"{name} must be between 0 and 1, not {fraction!r}")


def check_rate(rate: float, unit: str) -> float:
    """Validate and return a per-second rate; raise ValueError unless it is finite and positive."""
    if not 0 < _to_float(rate) < float("inf"):
        raise ValueError(f"rate must be a positive number of {unit} per second, not {rate!r}")
    return float(rate)


def host_name(host: object) -> str:
    """Return a host's name, given a name or a handle; raise TypeError for anything else."""
    if not isinstance(host, str | NodeHandle) or not str(host):
        raise TypeError(f"a host must be a name, such as {CLIENT!r}, or a node, not {host!r}")
    return str(host)
