"""`Roles`: which of a lab's nodes are masters, and how to replace one or bring one back.

All queries go through the lab's observer, so they work while the client is cut off.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from typing import TYPE_CHECKING, Any, ClassVar, Final, cast
from weakref import proxy

import redis

from redislab.worlds.base import OBSERVER, NodeHandle

if TYPE_CHECKING:
    from redislab.labs.lab import Lab
    from redislab.labs.sentinel.containers import Orchestrator

Condition = Callable[[], bool]

# In real time, a Sentinel that stalls for two seconds stops acting for 30.
_TIMEOUT_SECONDS = {"sim": 120.0, "live": 60.0, "redis": 60.0}
_POLL_SECONDS = {"sim": 0.1, "live": 0.02, "redis": 0.02}
FAST_POLL_SECONDS = 0.02
RETURN_SECONDS = 5.0
"""How long the other nodes may take to notice that a master is back."""
# A replica that is further behind than this was held back by the test.
_CATCH_UP_SECONDS = 2.0


class Roles[LabT: Lab]:
    """The roles of independent servers, and the base class for labs with replicas or proxies.

    A scenario doesn't record these methods. It does record those of `lab.faults`.

    Attributes:
        is_replicated: Whether the masters can have replicas.
        redirects_clients: Whether clients leave the entry for the nodes' own addresses.
        lab: The lab.
        undo_error: The error that last kept a fault from ending.
    """

    is_replicated: ClassVar[bool] = False
    redirects_clients: ClassVar[bool] = False

    def __init__(self, lab: LabT) -> None:
        # A proxy, because a lab closes when its last reference is dropped.
        self.lab: Final = cast("LabT", proxy(lab))
        self.undo_error = ""

    @property
    def timeout(self) -> float:
        """How many seconds a fault or a repair waits for the nodes."""
        return _TIMEOUT_SECONDS[self.lab.world]

    # -- who is who ------------------------------------------------------------------------------

    def masters(self) -> list[str]:
        """Return the servers that are meant to take writes, even if they are down."""
        return self.servers()

    def replicas_of(self, master: str) -> list[str]:
        """Return the servers that could replace a master."""
        return []

    def heirs_of(self, server: str) -> list[str]:
        """Return the servers that may take over, without a query, which would change a replay."""
        return self.servers() if self.is_replicated else []

    def peers_of(self, master: str) -> list[str]:
        """Return the nodes that a master could be cut off from. Caches never talk to each other."""
        return [name for name in self.named("redis", "sentinel", "proxy") if name != master]

    def entry(self) -> NodeHandle:
        """Return where a new connection should go; raise LookupError if nobody knows."""
        return self.lab.find(self.masters()[0])

    def readers(self) -> list[NodeHandle]:
        """Return where a new connection for reading may go."""
        return [self.entry()]

    def named(self, *prefixes: str) -> list[str]:
        """Return the nodes whose names begin with a prefix, or all, without the removed ones."""
        names = (name for name in self.lab.nodes if name not in self.lab._changes.removed)
        return [name for name in names if name.startswith(prefixes or "")]

    def servers(self) -> list[str]:
        """Return the nodes that have data."""
        return self.named("redis", "cache")

    def is_running(self, node: str) -> bool:
        """Return whether a node is neither dead nor frozen."""
        return self.lab.backend.state(node) == "running"

    def is_dead(self, node: str) -> bool:
        """Return whether a node has no process."""
        return self.lab.backend.state(node) not in {"running", "paused"}

    def is_cut(self, a: str, b: str) -> bool:
        """Return whether the link between two hosts is cut in either direction."""
        return not {(a, b), (b, a)}.isdisjoint(self.lab.cuts)

    def require_working(self, server: str, consequence: str) -> None:
        """Raise RuntimeError if a server is down, is loading, or can't write its files."""
        if not self.is_running(server):
            raise RuntimeError(f"{server} is dead or frozen, so it {consequence}")
        info = self.send(server, "INFO", "persistence")
        if info["loading"] or "err" in {
            info["rdb_last_bgsave_status"],
            info["aof_last_write_status"],
        }:
            state = "is loading its data" if info["loading"] else "can't write to its disk"
            raise RuntimeError(f"{server} {state}, so it {consequence}")

    # -- changes of role -------------------------------------------------------------------------

    def check_failover(self) -> None:
        """Raise RuntimeError if waiting for a master's successor is hopeless."""

    def replace(self, master: str, *, wait: bool) -> None:
        """Have a replica take over from a dead master, and optionally wait until it has."""

    def hold_takeover(self, master: str) -> Callable[[], None] | None:
        """Keep a master's replicas from taking over by themselves, and return what ends that.

        Return None if they never do, or if the timeout has been set since the lab started.
        """
        return None

    def force_failover(self, master: str) -> None:
        """Begin a failover, whatever the timers say, and although the master may be running."""
        raise NotImplementedError

    def wait_for_successor(self, master: str) -> None:
        """Wait until clients are sent to another master."""
        raise NotImplementedError

    def end_tilt(self, *, only_accidental: bool = False) -> None:
        """Get the Sentinels out of TILT in real time, or only those that no fault has frozen."""

    def switch(self, master: str, replica: str) -> None:
        """Swap the roles of a master and a replica, without losing a write."""
        raise ValueError(f"a {self.lab.__class__.__name__} has no planned switchover")

    def rejoin(self, server: str) -> None:
        """Make a server that has restarted or was cut off follow its current master."""

    def prepare_repair(self) -> None:
        """Take note of what the operator has done during a fault, before the fault ends."""

    def prepare_return(self, nodes: Collection[str]) -> None:
        """Keep nodes that are about to come back from displacing their successors."""

    def resume_role(self, master: str) -> None:
        """Keep a master that has just restarted from replicating, if nobody else would."""

    def note_restart(self, node: str) -> None:
        """Take note that a node has the role in its configuration file again."""

    def orchestrator(self) -> Orchestrator:
        """Return what restarts the lab's containers; raise ValueError if it has none."""
        raise ValueError(
            "this fault needs containers, whose names and addresses exist only in a simulation:"
            " use SentinelLab('sim', containers='names')"
        )

    def slots_to_move(self, key: str | None, slots: Sequence[int] | None) -> list[int]:
        """Return the given slots, or else that of a key, or else some that have keys."""
        raise ValueError("only a cluster has slots to move")

    def open_slots(self, slots: list[int]) -> Callable[[], bool]:
        """Migrate slots halfway, and return the function that finishes, if the nodes are up."""
        raise NotImplementedError

    def wait_until_recovered(self) -> None:
        """Wait until the lab is ready again."""
        self.lab.wait_until_ready(self.timeout)

    def let_replicas_catch_up(self, master: str, timeout: float = _CATCH_UP_SECONDS) -> bool:
        """Wait for the writes so far, so that a test decides which writes a fault loses."""

        def offset(name: str) -> int:
            return int(self.info(name).get("master_repl_offset", 0))

        target = offset(master)
        replicas = self.connected_replicas(master)
        return self.poll(lambda: all(offset(each) >= target for each in replicas), timeout)

    def connected_replicas(self, master: str) -> list[str]:
        """Return a master's replicas that are running and can reach it."""
        running = filter(self.is_running, self.replicas_of(master))
        return [name for name in running if not self.is_cut(master, name)]

    def follow(self, server: str, master: str) -> None:
        """Send `REPLICAOF`, and wait for the link if it can come up."""
        target = self.lab.find(master)
        self.send(server, "REPLICAOF", target.host, target.port)
        if self.is_running(master) and not self.is_cut(server, master):
            self.wait(
                lambda: self.info(server).get("master_link_status") == "up",
                f"{server} did not sync with {master}",
            )

    def upstream_of(self, server: str) -> str | None:
        """Return the node that a server replicates: "" for a master, and None if that's unknown."""
        if self.is_running(server):
            with suppress(redis.RedisError):
                port = self.send(server, "INFO", "replication").get("master_port")
                names = {each.port: name for name, each in self.lab.nodes.items()}
                return "" if port is None else names.get(port)
        return None

    # -- commands and waiting --------------------------------------------------------------------

    def client(self, node: str) -> redis.Redis:
        """Return the lab's own client for a node, which no fault affects. It decodes replies."""
        return self.lab._observer.client(node)

    def send(self, node: str, *words: object) -> Any:
        """Send a command with that client, and return the reply."""
        client: Any = self.client(node)
        try:
            return client.execute_command(*words)
        except redis.ConnectionError:  # the connection may predate a restart
            return client.execute_command(*words)

    def patient_client(self, node: str, database: int = 0) -> redis.Redis:
        """Return a new client for commands that take long, or whose replies are binary."""
        password, timeout = self.lab._password_of(node), self.timeout
        return self.lab.backend.client(
            node, OBSERVER, db=database, password=password, socket_timeout=timeout
        )

    def info(self, node: str) -> Mapping[str, Any]:
        """Return a node's INFO fields, or nothing if it doesn't answer."""
        return self.lab._observer.info(node) or {}

    def setting(self, node: str, name: str) -> str:
        """Return the current value of a server's directive."""
        return str(self.send(node, "CONFIG GET", name)[name])

    @contextmanager
    def awake(self, node: str) -> Iterator[None]:
        """Resume a frozen node during this block."""
        is_frozen = self.lab.backend.state(node) == "paused"
        self.lab.backend.resume(node)
        try:
            yield
        finally:
            if is_frozen:
                self.lab.backend.pause(node)

    def wait(self, condition: Condition, problem: str, why: Callable[[], str] = str) -> None:
        """Run the lab until a condition holds, or raise TimeoutError with `problem` and `why`."""
        if not self.try_waiting(condition):
            raise self.timed_out(problem, why())

    def try_waiting(self, condition: Condition) -> bool:
        """Like `wait`, but return whether the condition held in time."""
        return self.poll(condition, self.timeout, _POLL_SECONDS[self.lab.world])

    def timed_out(self, problem: str, why: str = "") -> TimeoutError:
        """Return the error for a wait that has lasted for `timeout`."""
        return TimeoutError(". ".join(filter(None, [f"after {self.timeout:g} s, {problem}", why])))

    def poll(self, condition: Condition, timeout: float, every: float = FAST_POLL_SECONDS) -> bool:
        """Run the lab until a condition holds, and return whether it did in time."""
        self.lab.backend.check_idle()
        deadline = self.lab.now + timeout
        while True:
            with suppress(redis.ConnectionError, redis.TimeoutError):
                if condition():
                    return True
            if self.lab.now >= deadline:
                return False
            if self.lab._stops_early and self.lab.now > self.lab._horizon:
                raise TimeoutError("the replay ends during this fault")
            self.lab.run_for(every)
