"""What every world is: the protocol that a lab leans on, and the plain data that crosses it.

A world runs Redis nodes, owns their time, and does them harm when asked to. The same node code
runs in three of them (`sim`, `live`, `redis`), and whoever stands above this file cannot tell
which one it has: labs use a `World` and nothing else.

The names that faults act on are names of *hosts*. Every node is a host of its own, and so is every
client: `cut("client", "redis-6379")` cuts what runs between those two, whatever their addresses.
"""

from __future__ import annotations

from collections.abc import Callable, Coroutine, Mapping, Sequence
from dataclasses import dataclass, field
from numbers import Real
from typing import TYPE_CHECKING, Any, Literal, Protocol, TypeVar

import redis
import redis.asyncio

if TYPE_CHECKING:
    from redislab.worlds.programs import Server
    from redislab.worlds.sim.disk import SimDisk

T = TypeVar("T")
Address = tuple[str, int]
AnyClient = redis.Redis | redis.asyncio.Redis | redis.asyncio.RedisCluster

# The host that a lab's clients live on unless they say otherwise.
CLIENT = "client"
# The host that a lab watches its nodes from: no fault of a scenario touches it.
OBSERVER = "observer"

# How often a lab's client tries again. redis-py's own ten retries, within and without the
# connection, make a minute of silence of a paused node and ten of a cut: too long to watch.
CLIENT_RETRIES = 1

State = Literal["running", "paused", "killed", "crashed", "stopped"]

# What `cut` takes beside "a->b" and "b->a" with the names of the two hosts in their places.
BOTH = "both"

# How far jumps may move a simulated clock, in seconds. Further ahead, a float is too coarse for
# short timers. Further back, the clock would show a time before 1970.
MAX_JUMP_AHEAD = 10_000_000_000
MAX_JUMP_BACK = 1_700_000_000
# The cluster bus carries seconds since 1970 in 32 bits, which end in 2106.
MAX_CLUSTER_JUMP_AHEAD = 2_500_000_000


class WorldError(Exception):
    """A world cannot do what was asked of it; the message says why and what to do."""


class ProgramMissingError(WorldError):
    """A real program is not installed; the message names the package that has it."""


@dataclass(frozen=True, slots=True)
class NodeSpec:
    """What a node should be.

    Attributes:
        name: the name of its host, such as "redis-6379"; made from the port when empty.
        config: directives of its configuration file by name, each with what stands behind its
            name, or with a tuple of that for a directive that has several lines. A port of "0" or
            none means a free one. Of a proxy, see `proxies.py`.
        program: which program it is: "redis", "sentinel" or "proxy".
        real: whether it is the real program or ours; None is what the world's nodes are. `live`
            and `redis` run both kinds side by side, `sim` only ours.
    """

    name: str = ""
    config: Mapping[str, str | tuple[str, ...]] = field(default_factory=dict)
    program: str = "redis"
    real: bool | None = None


@dataclass(frozen=True, slots=True)
class NodeHandle:
    """A node of a lab. Its `str` is its name, so it can be given wherever a name is asked for."""

    name: str
    host: str
    port: int

    def __str__(self) -> str:
        return self.name


@dataclass(frozen=True, slots=True)
class Event:
    """Something that happened to a lab.

    Attributes:
        time: seconds since the lab began, on the lab's clock.
        node: the host that it happened to; empty for the network as a whole.
        kind: what happened, in a word: "start", "kill", "cut" ...
        detail: the rest, for a reader.
    """

    time: float
    node: str
    kind: str
    detail: str = ""


@dataclass(frozen=True, slots=True)
class LogLine:
    """A line of a node's log.

    Attributes:
        time: seconds since the lab began, on the lab's clock; the line itself has the node's own.
        text: the line, without its end.
    """

    time: float
    text: str


class Journal(Protocol):
    """What a world wrote down, in the order in which it happened."""

    @property
    def events(self) -> list[Event]:
        """The events so far."""
        ...

    def to_json(self) -> str:
        """All of it as one JSON text."""
        ...


class Record(Protocol):
    """What is known of a world, also when it is closed.

    Names are those of hosts. Every method that takes one raises KeyError for a name that is not
    known. Seconds are those of the world's clock: virtual in `sim`, real in `live` and `redis`.

    Attributes:
        name: "sim", "live" or "redis".
        began_at: when the world began, in seconds since the epoch, by the nodes' clocks.
    """

    name: str
    began_at: float

    @property
    def now(self) -> float:
        """Seconds since the world began; one that is closed stands still."""
        ...

    @property
    def journal(self) -> Journal:
        """What happened; in `sim` also every message."""
        ...

    @property
    def nodes(self) -> dict[str, NodeHandle]:
        """Every node ever started, by name."""
        ...

    @property
    def server(self) -> Server:
        """What a server or Sentinel is here that is not asked to be of the other kind."""
        ...

    @property
    def hosts(self) -> tuple[str, ...]:
        """Every host that a fault can be put beside: "client", wherever else clients are, nodes."""
        ...

    def state(self, name: str) -> State:
        """How a node is, as far as the world did it itself."""
        ...

    def server_of(self, name: str) -> Server | None:
        """Which server or Sentinel a node is; None for a proxy."""
        ...

    def log(self, name: str) -> str:
        """The text of a node's log."""
        ...

    def log_lines(self, name: str, since: int = 0) -> list[LogLine]:
        """The lines of a node's log, over all of its runs, but the first `since`."""
        ...


class World(Record, Protocol):
    """Runs nodes, owns their time, and does them harm."""

    def start(self, spec: NodeSpec) -> NodeHandle:
        """Start a node and wait until it listens; raises OSError or WorldError if it does not."""
        ...

    def kill(self, name: str) -> None:
        """`kill -9`: the process is gone at once, its host's kernel closes its connections."""
        ...

    def power_off(self, name: str, kept: float | None = None) -> None:
        """The node's host loses power: nobody is told, and what was not synced may be lost.

        Args:
            name: of the host.
            kept: the share of what was not synced that has reached its disk by itself; None leaves
                it to chance.

        Raises:
            WorldError: in the real worlds, which cannot take the power of their own machine.
        """
        ...

    def restart(self, name: str, *, wipe: bool = False) -> None:
        """Start a node again with its spec, at the same address; kills it first if it runs.

        Its files are as it left them, its configuration file with whatever it has rewritten in
        it. If `wipe` says so, all but that one are gone.
        """
        ...

    def reload(
        self, names: Sequence[str], config: Mapping[str, str | tuple[str, ...]], why: str = ""
    ) -> None:
        """Give proxies another configuration, all of them or none.

        Ours is sent SIGHUP, and drops no client; one that is paused reads its file when it goes
        on. nutcracker knows no such signal: it is started again, and its clients lose their
        connections. One of either kind that is down finds the file when it is started.

        Args:
            names: of the proxies.
            config: as a spec has it (see `proxies.py`), in place of the present one.
            why: what the events say of it.

        Raises:
            WorldError: a node is no proxy, or nutcracker would not take its file; the message has
                its words. Then nothing has changed.
        """
        ...

    def provide(self, name: str, call: Callable[[Sequence[str]], int]) -> str:
        """Provide a program for nodes that run programs, as a Sentinel does at events.

        Args:
            name: of the program.
            call: what it does. It gets the arguments, the path first, and returns the exit code.

        Returns:
            The path.
        """
        ...

    def pause(self, name: str) -> None:
        """`SIGSTOP`: the process stands still, its connections stay open and silent."""
        ...

    def resume(self, name: str) -> None:
        """`SIGCONT`: the process goes on, and finds that time has passed."""
        ...

    def cut(self, a: str, b: str, direction: str = BOTH) -> None:
        """Let nothing through between two hosts: "both" ways, or only "a->b" or "b->a"."""
        ...

    def partition(self, sides: Sequence[Sequence[str]]) -> None:
        """Let nothing through between any two hosts of different sides; one event tells of it."""
        ...

    def delay(self, a: str, b: str, seconds: float, jitter: float = 0.0) -> None:
        """Add one-way latency between two hosts, both ways, and up to `jitter` seconds more."""
        ...

    def drop(self, a: str, b: str) -> None:
        """Lose what is under way between two hosts: their connections break, new ones may stand."""
        ...

    def heal(self, a: str | None = None, b: str | None = None) -> None:
        """Undo every cut and every delay, or those between two hosts, both ways."""
        ...

    def add_address(self, name: str, nodes: Sequence[str]) -> NodeHandle:
        """Add an address that several nodes may have; see `floating.py`. Clients can use it.

        Args:
            name: of the address.
            nodes: those that may have it. None has it yet.
        """
        ...

    def hold(self, name: str, node: str, *, holds: bool) -> None:
        """Give a node's host a floating address, or take it away. Other hosts are not told."""
        ...

    def announce(self, name: str, node: str) -> None:
        """Send gratuitous ARP: all hosts that hear a node send there what is for an address."""
        ...

    def send(self, source: str, target: str, data: bytes, arrived: Callable[[bytes], None]) -> None:
        """Send a datagram from one host to another; for code on the world's loop.

        Args:
            source: the host that sends it.
            target: the host that gets it.
            data: its bytes.
            arrived: called with them when they arrive. What is lost is not sent again.
        """
        ...

    def client(self, node: str, at: str = CLIENT, **options: Any) -> redis.Redis:
        """A stock blocking client of a node, on host `at`."""
        ...

    def async_client(self, node: str, at: str = CLIENT, **options: Any) -> redis.asyncio.Redis:
        """A stock asyncio client of a node, on host `at`."""
        ...

    def connections(self, at: str, options: dict[str, Any]) -> type[redis.Connection]:
        """The class of a blocking client's connections on a host, for a pool of one's own.

        Args:
            at: the host.
            options: of the pool; what is missing in them is put in.
        """
        ...

    def async_connections(self, at: str, options: dict[str, Any]) -> type[redis.asyncio.Connection]:
        """The same for an asyncio client."""
        ...

    def keep(self, client: AnyClient) -> None:
        """Close a client of such a pool with the world, and not before."""
        ...

    def check_thread(self) -> None:
        """In a world without threads, warn or raise RuntimeError if this is a second one."""
        ...

    def check_idle(self) -> None:
        """Raises RuntimeError in the world's own loop, where nobody can wait for the world."""
        ...

    def run(self, coroutine: Coroutine[Any, Any, T], timeout: float | None = None) -> T:
        """Run a coroutine in the world, as code of the host "client", and return its result."""
        ...

    def run_for(self, seconds: float) -> None:
        """Let that much time pass."""
        ...

    def run_until(self, moment: float) -> None:
        """Let time pass up to a moment of the world's clock that is yet to come."""
        ...

    def put_off(self, seconds: float, action: Callable[[], object]) -> None:
        """Do something after so many seconds, unless the world is closed by then."""
        ...

    def files(self, name: str) -> dict[str, bytes]:
        """The files in a node's `dir` and below: their paths from there, and their bytes."""
        ...

    def put_files(self, name: str, files: Mapping[str, bytes]) -> None:
        """Lay files into a node's `dir`, in place of those of their names."""
        ...

    def disk(self, name: str) -> SimDisk:
        """A node's simulated disk; raises WorldError in the real worlds."""
        ...

    def direct(self, name: str) -> Address:
        """Where a node itself listens, past everything that a fault can be put into."""
        ...

    def close(self) -> None:
        """Stop everything and leave nothing behind. May be called again."""
        ...


def directions(a: str, b: str, direction: str) -> list[tuple[str, str]]:
    """The ordered pairs of hosts that a cut with this direction names.

    Raises:
        ValueError: for a direction that is neither "both" nor one of the two arrows.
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
            f'direction is "both", "a->b" or "b->a" (also with the names: "{a}->{b}"),'
            f" not {direction!r}"
        ) from None


def both_or_none(a: object, b: object) -> bool:
    """Whether two hosts are named, and not none; raises ValueError for one of them."""
    if (a is None) != (b is None):
        raise ValueError("a link has two ends: name both hosts, or none to mean every link")
    return a is not None


def _real(told: object) -> float:
    """A number, also one of numpy's; no number, as floats have it, for what is none."""
    try:
        return float(told) if isinstance(told, Real) else float("nan")
    except OverflowError:  # an int beyond all floats
        return float("nan")


def add_jump(total: float, seconds: float, *, in_cluster: bool) -> float:
    """Return the sum of a clock's jumps after one more; raises ValueError beyond the limits."""
    ahead = MAX_CLUSTER_JUMP_AHEAD if in_cluster else MAX_JUMP_AHEAD
    if seconds > ahead - total or seconds < -MAX_JUMP_BACK - total:
        before = f" after {total:,.0f} s of earlier jumps" if total else ""
        raise ValueError(
            f"the jumps of a clock add up to at most {ahead:,} s ahead and"
            f" {MAX_JUMP_BACK:,} s back, so it cannot jump by {seconds!r:.30} s{before}"
        )
    return total + seconds


def check_span(seconds: float, name: str = "seconds") -> float:
    """A length of time, checked; raises ValueError if it is negative or no number."""
    if not 0 <= _real(seconds) < float("inf"):
        raise ValueError(f"{name} is a number of seconds, zero or more, not {seconds!r}")
    return float(seconds)


def check_share(share: float, name: str) -> None:
    """Raises ValueError for a share that is none."""
    if not 0 <= _real(share) <= 1:
        raise ValueError(f"{name} is a share from 0 to 1, not {share!r}")


def check_rate(rate: float, what: str) -> float:
    """How often a second something is done, checked; raises ValueError if that is never."""
    if not 0 < _real(rate) < float("inf"):
        raise ValueError(f"rate is a number of {what} a second, above zero, not {rate!r}")
    return float(rate)


def host_name(host: object) -> str:
    """The name of a host, given as such or by a handle; raises TypeError for what is none."""
    if not isinstance(host, str | NodeHandle) or not str(host):
        raise TypeError(f"a host is a name, such as {CLIENT!r}, or a node, not {host!r}")
    return str(host)
