"""The `Lab` base class: a set of nodes with the same API in `sim`, `live` and `redis`.

A lab is a context manager. Without `with`, it closes when you call `close`, rerun the notebook cell
that created it, or drop the last reference; a running writer or application is such a reference.

This class has the public methods that all labs share, and passes each job on to one of its parts.
A part refers to its lab weakly, so that an unused lab still closes.
"""

from __future__ import annotations

import math
import sys
import weakref
from abc import ABC, abstractmethod
from collections.abc import Callable, Coroutine, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, contextmanager, nullcontext
from functools import cached_property, partial
from typing import TYPE_CHECKING, Any, ClassVar, Self, cast

import redis
import redis.asyncio

from redislab.i18n import tr
from redislab.i18n.names import unknown_name
from redislab.labs.core import node_table, readiness, registry, timing
from redislab.labs.core.arguments import (
    WorldName,
    attribute_named,
    check_arguments,
    check_bytes,
    check_files,
    check_number,
)
from redislab.labs.core.changes import Changes
from redislab.labs.core.events import EventTable
from redislab.labs.core.faults.faults import Faults
from redislab.labs.core.faults.injector import FaultInjector
from redislab.labs.core.faults.roles import Roles
from redislab.labs.core.limits import MAX_NODES, check_benchmark, check_duration, check_nodes
from redislab.labs.core.network import Side
from redislab.labs.core.observer import Observer
from redislab.labs.core.readiness import READY_SECONDS
from redislab.labs.core.streams import StreamProbe
from redislab.labs.core.timing import POLL_SECONDS, HasSnapshot
from redislab.labs.prompt.resp_client import SILENCE_S, CliConnection, Mode, exchange, run_in_lab
from redislab.labs.scenarios.actions import Action
from redislab.labs.scenarios.history import copy_containers
from redislab.labs.scenarios.kinds import LabKind
from redislab.labs.scenarios.recorder import Recorder
from redislab.labs.scenarios.scenario import Scenario
from redislab.labs.scenarios.validation import require_number
from redislab.worlds import make_world, progress
from redislab.worlds.any_thread import any_thread
from redislab.worlds.base import (
    BOTH,
    CLIENT,
    Event,
    Journal,
    LogLine,
    NodeHandle,
    NodeSpec,
    Relayed,
    World,
    WorldError,
    WorldRecord,
    both_or_none,
    check_seconds,
)
from redislab.worlds.forks import ForkGuard

if TYPE_CHECKING:
    from redislab.benchmark import Result
    from redislab.views.core.display import View
    from redislab.worlds.programs import Server
    from redislab.worlds.sim.disk import SimDisk
    from redislab.worlds.sim.world import SimWorld

NodeRef = NodeHandle | str


class Lab(ABC):
    """A set of nodes in a world, with methods to query them and inject faults.

    A method that takes a node accepts its name, such as "redis-1", or its handle, such as
    `lab.master`. In a lab with one node, you can omit the node.

    Args:
        world: The world that runs the nodes: "sim", "live" or "redis".
        seed: The seed for all random choices.
        password: The password that the lab uses to query its nodes.
        options: Options for the world; see `WorldOptions`.

    Attributes:
        seed: The seed for all random choices.
    """

    # What a subclass may set, in its body or before it calls this constructor.
    _kind: ClassVar[LabKind | None] = None  # how a scenario describes it; None records nothing
    _roles_class: ClassVar[type[Roles[Any]]] = Roles
    _observer_class: ClassVar[type[Observer]] = Observer
    _arguments: Mapping[str, Any] = {}  # of the constructor; see `_keep_arguments`
    _directives: Mapping[str, Any] = {}  # those that a new server gets
    _relayed: Relayed = True  # which connections go through a relay; see `worlds.real.routes`
    # What `client` logs in with. A password that is set only in `config` is left to the caller.
    _client_password: str | None = None
    _keys_expire_s: int | None = None  # the TTL of the keys that the lab's writers create
    _make_world: Callable[..., World] = staticmethod(make_world)
    # Changing this changes when a simulated lab's constructor returns, and so every stored history.
    _ready_poll_seconds = POLL_SECONDS

    _is_attached = False
    _horizon = math.inf  # during a replay, the lab time at which to stop
    _stops_early = False  # whether that is before the end of the run

    def __init__(
        self, world: WorldName, seed: int, *, password: str | None = None, **options: Any
    ) -> None:
        check_arguments(type(self), world, options)
        registry.register(self)
        self.__world = self._make_world(world, seed=seed, relayed=self._relayed, **options)
        self.seed = seed
        self._password = password or None
        self._origin = ForkGuard()
        # A fork copies the whole simulation, so the child can safely close its copy.
        close = self.__world.close
        if world != "sim":
            close = partial(self._origin.run_cleanup, close)
        self._closer = weakref.finalize(self, close)
        self._observer = self._observer_class(self)
        self._recorder = Recorder(self)
        self._changes = Changes(self)
        self._injector = FaultInjector(
            self, self._recorder, self._changes, self.roles, self._observer
        )
        self._adopted: list[weakref.ref[Lab]] = []
        # Objects that other modules attach to the lab by key, to share its lifetime.
        self._attachments: dict[str, Any] = {}
        registry.note_created(self)

    # -- lifecycle -----------------------------------------------------------------------------

    @any_thread()
    def __enter__(self) -> Self:
        self._world.check_idle()
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()
        if self.world == "sim":
            refusals = cast("SimWorld", self.__world).loop.refusals
            failure = cast("BaseException | None", exception[1]) if exception else None
            refusals.raise_swallowed(sys._getframe(1).f_code, failure)

    @any_thread()
    def close(self) -> None:
        """Stop all nodes and release all processes, ports and threads.

        This method is idempotent. A closed lab still provides its events, logs and scenario.

        Raises:
            RuntimeError: It was called from a coroutine on the lab's own event loop.
        """
        for other in filter(None, (each() for each in self._adopted)):
            other.close()
        if not self.closed and self._origin.in_owner_process:
            self._world.check_idle()
        self._closer()
        self._observer.clients.clear()
        self._recorder.close()

    @property
    def closed(self) -> bool:
        """Whether the lab is closed."""
        return not self._closer.alive

    @property
    def nodes(self) -> dict[str, NodeHandle]:
        """The node handles by name, in start order."""
        return self._world_record.nodes

    def find(self, node: NodeRef | None = None) -> NodeHandle:
        """Return the handle of a node.

        Args:
            node: The name or handle of the node. None returns the first node.

        Raises:
            KeyError: The lab has no such node. The message lists the existing nodes.
            TypeError: The argument is neither a name nor a handle.
        """
        argument: Any = node
        if not isinstance(argument, str | NodeHandle | None):
            raise TypeError(f"expected a single node name or handle, not {argument!r}")
        name = next(iter(self.nodes)) if node is None else str(node)
        if name not in self.nodes:
            raise KeyError(
                unknown_name("node", name, self.nodes, meant=attribute_named(self, name))
            )
        return self.nodes[name]

    @property
    def world(self) -> WorldName:
        """The name of the world: "sim", "live" or "redis"."""
        return cast("WorldName", self._world_record.name)

    @property
    def server(self) -> Server:
        """The server implementation: redislab in "sim" and "live", a real server in "redis".

        Its string form is "Valkey 9.1.2", for example. Use `lab.server.version >= (7, 0)` to check
        for Redis 7.0 features. Nodes selected with `real_servers` may run the other implementation.
        """
        return self._world_record.server

    @property
    def backend(self) -> World:
        """The underlying `World` object, for operations that the lab has no method for.

        Raises:
            RuntimeError: The lab is closed, or this process is a fork of the one that created it.
        """
        if self.closed:
            raise RuntimeError("the lab is closed; create a new one, or run its cell again")
        self._origin.check()
        self.__world.check_thread()
        return self.__world

    # Every operation goes through `_world`, so it fails once the lab is closed. Data that stays
    # readable after that comes from `_world_record`.
    _world = backend

    @property
    def _world_record(self) -> WorldRecord:
        """The world's read-only state, which is still available after the lab is closed."""
        return self.__world

    def __repr__(self) -> str:
        return node_table.describe(self)

    def _repr_html_(self) -> str:
        return node_table.table_html(self)

    # -- time -------------------------------------------------------------------------------------

    @property
    def now(self) -> float:
        """The lab time: seconds since the lab started, virtual in "sim" and real elsewhere."""
        return self._world_record.now

    def run[T](self, coroutine: Coroutine[Any, Any, T], timeout: float | None = None) -> T:
        """Run a coroutine on the lab's event loop, and return its result.

        Raises:
            TimeoutError: The coroutine did not finish within `timeout` seconds of lab time.
        """
        return timing.run(self, coroutine, timeout)

    def run_for(self, seconds: float) -> None:
        """Run the lab for a number of seconds. "sim" skips idle time, so it is usually faster.

        Raises:
            ValueError: The duration exceeds 30 days.
        """
        self._run_without_polling(seconds)

    def run_until(self, moment: float) -> None:
        """Run the lab until `now` reaches the given time, in seconds since the lab started.

        In "sim", the clock then shows exactly this time, whereas `run_for` may add rounding errors.
        """
        with timing.running_until(self, moment):
            if moment > self.now:
                self._world.run_until(moment)

    _run_until_without_polling = run_until  # a lab with proxies overrides only the public name

    def wait_until[SnapshotT](
        self: HasSnapshot[SnapshotT],
        condition: Callable[[SnapshotT], object],
        timeout: float,
        *,
        every: float = POLL_SECONDS,
    ) -> SnapshotT:
        """Run the lab until a condition holds, and return the snapshot that satisfies it.

            lab.wait_until(lambda now: now.master.up, timeout=60)

        Args:
            condition: A function that takes a snapshot and returns whether to stop.
            timeout: Seconds after which to give up, at most 30 days.
            every: Seconds between two snapshots.

        Raises:
            TimeoutError: The condition did not hold in time. Its note shows the last snapshot.
        """
        return cast("SnapshotT", timing.wait_until(cast("Lab", self), condition, timeout, every))

    def wait_until_ready(self, timeout: float = READY_SECONDS) -> None:
        """Run the lab until it is as healthy as a new one. This ends no fault and restarts no node.

        A lab is ready when all of these hold for the nodes that you haven't removed:

        - Every node runs, and every replica receives its master's writes.
        - The Sentinels know each other and all replicas, and agree on the master.
        - Cluster nodes agree on the slots, roles and epochs, and none suspects another.
        - The proxies answer and have no shard ejected, and one of them holds the virtual IP.
        - In real time, each Sentinel also has a working connection to every node.

        Args:
            timeout: Seconds after which to give up, at most 30 days.

        Raises:
            TimeoutError: The lab was not ready in time. Its note shows the last snapshot.
        """
        readiness.wait_until_ready(self, timeout)

    def after(self, seconds: float, action: Callable[..., object], *args: Any) -> None:
        """Schedule a function call after a delay: `lab.after(5, lab.pause, "redis-1")`.

        In "live" and "redis", the function runs in a thread. In "sim", it is called while the lab
        runs, for example during `run_for`, which can't return before the function has. So it may
        block, but if that holds up another such function, the run ends with a RuntimeError. If the
        function raises any other exception, the traceback is printed.

        Raises:
            TypeError: The action is not callable, such as the result of `lab.pause("redis-1")`.
        """
        timing.after(self, seconds, action, args)

    def clock(self) -> AbstractContextManager[None]:
        """Return a context manager that runs your own code on the lab's clock.

            with lab.clock():
                client.set("code", "1234", ex=60)
                time.sleep(61)  # returns at once in "sim"
                assert client.get("code") is None

        In "sim", `time.sleep` advances the simulation, and `time.time`, `time.monotonic`,
        `time.perf_counter` and `datetime.now` read its clock. That includes functions that a module
        has imported by name, but not one stored earlier in a local variable, an attribute or a
        default argument (`sched.scheduler()` is covered). `datetime` is covered in your own
        modules, but not in installed packages. Other threads keep the real clock, and get a
        RuntimeError if they use the lab, which the end of the block raises again if other code has
        caught it. In "live" and "redis" the lab's clock is the real one, so
        the block changes nothing.
        """
        world = self._world
        if world.name != "sim":
            return nullcontext()
        from redislab.worlds.sim.clock import ClientClock

        clock = ClientClock(cast("SimWorld", world), self.run_for)
        caller = sys._getframe(1)
        return clock.installed(caller.f_globals, caller.f_code)

    # -- fault injection -------------------------------------------------------------------------

    @property
    def faults(self) -> Faults:
        """The faults of production, such as `lab.faults.failover()`, and the active ones."""
        return Faults(self)

    @cached_property
    def roles(self) -> Roles[Lab]:
        """Which nodes are the masters and their replicas, in the same terms for every lab."""
        return self._roles_class(self)

    @property
    def cuts(self) -> tuple[tuple[str, str], ...]:
        """The active cuts, as (from, to)."""
        return self._injector.ledger.cuts()

    @property
    def delays(self) -> tuple[tuple[str, str, float], ...]:
        """The active delays, as (a, b, one-way seconds)."""
        return self._injector.ledger.delays()

    def kill(self, node: NodeRef | None = None) -> None:
        """Kill a node, like `kill -9`. The process ends immediately; its files remain.

        It stays down until `restart`, whereas `faults.crash` restarts it when the fault ends.
        """
        self._injector.apply("kill", self._node_name(node))

    def power_off(
        self, node: NodeRef | None = None, *, unsynced_fraction: float | None = None
    ) -> None:
        """Cut the power of a node's host. Peers are not notified, and unsynced data may be lost.

        Args:
            node: The node.
            unsynced_fraction: The fraction of unsynced data that still reaches the disk, from 0 to
                1. None picks it at random.

        Raises:
            WorldError: The world is not "sim". Use `kill` instead.
        """
        self._injector.apply(
            "power_off", self._node_name(node), unsynced_fraction=unsynced_fraction
        )

    def restart(self, node: NodeRef | None = None, *, wipe: bool = False) -> None:
        """Restart a node at the same address, with its existing files.

        Args:
            node: The node.
            wipe: Delete the files first.
        """
        name = self._node_name(node)
        self._injector.apply("restart", name, wipe=wipe)
        self._observer.paused_until.pop(name, None)

    def pause(self, node: NodeRef | None = None) -> None:
        """Suspend a node, like `kill -STOP`. Its connections stay open.

        It stays paused until `resume`, whereas `faults.freeze` resumes it when the fault ends.
        """
        self._injector.apply("pause", self._node_name(node))

    def resume(self, node: NodeRef | None = None) -> None:
        """Resume a paused node, like `kill -CONT`."""
        self._injector.apply("resume", self._node_name(node))

    def cut(self, a: NodeRef, b: NodeRef, direction: str = BOTH) -> None:
        """Block all traffic between two hosts.

        Each node runs on its own host, which has the node's name. The lab's clients and all other
        programs run on the host "client".

        Args:
            a: The first host.
            b: The second host.
            direction: "both", or one direction only: "a->b" or "b->a".
        """
        self._injector.apply("cut", str(a), str(b), direction=direction)

    def delay(self, a: NodeRef, b: NodeRef, seconds: float, jitter: float = 0.0) -> None:
        """Add latency between two hosts.

        It counts each direction. `faults.latency` counts round trips, from your code to every node.

        Args:
            a: The first host.
            b: The second host.
            seconds: The latency to add in each direction.
            jitter: The maximum additional random latency, in seconds.
        """
        self._injector.apply("delay", str(a), str(b), seconds=seconds, jitter=jitter)

    def drop(self, a: NodeRef, b: NodeRef) -> None:
        """Reset the open connections between two hosts.

        Data in flight is lost, and both ends see a reset. New connections work.
        """
        self._injector.apply("drop", str(a), str(b))

    def heal(self, a: NodeRef | None = None, b: NodeRef | None = None) -> None:
        """Remove all cuts and delays, or only those between two hosts.

        It returns at once, and dead nodes stay dead. `wait_until_ready` waits for the recovery.
        `faults.heal` ends every fault, restarts dead nodes, and waits.

        Raises:
            ValueError: Only one host is given.
        """
        self._injector.apply("heal", *((str(a), str(b)) if both_or_none(a, b) else ()))

    def partition(self, *sides: Side, between: Side = ()) -> None:
        """Partition the network, blocking all traffic between the sides.

        The hosts that you do not list form one more side, so `lab.partition(["redis-1", "client"])`
        isolates these two from all others. Earlier cuts remain. `heal` removes all of them.
        `faults.partition` takes the name of a common case instead of hosts.

        Args:
            sides: The hosts of each side: nodes, "client", and other hosts that have clients.
            between: Hosts that stay connected to all sides.

        Raises:
            ValueError: A host does not exist or is on two sides. Nothing is cut in that case.
        """
        self._injector.partition(sides, between)

    def drift(self, node: NodeRef, rate: float) -> None:
        """Make a host's clock run fast or slow.

        Args:
            node: The host.
            rate: The seconds that its clock advances per second of lab time, such as 1.01.

        Raises:
            WorldError: The world is not "sim", so clocks cannot be set.
        """
        check_number(rate, "rate must be a number, such as 1.01")
        self._injector.apply("drift", str(node), rate=rate)

    def jump(self, node: NodeRef, seconds: float) -> None:
        """Step a host's clock forward or backward.

        Args:
            node: The host.
            seconds: The size of the step. A negative number sets the clock back.

        Raises:
            ValueError: The host's jumps would add up to more than 10,000,000,000 seconds ahead
                (2,500,000,000 in a cluster) or 1,700,000,000 back.
            WorldError: The world is not "sim", so clocks cannot be set.
        """
        check_number(seconds, "seconds must be a number")
        self._injector.apply("jump", str(node), seconds=seconds)

    # -- inspection ------------------------------------------------------------------------------

    @property
    def events(self) -> EventTable:
        """The injected faults and `log_events`, in order, as a list that displays as a table."""
        found = [*self.journal.events, *self.log_events()]
        return EventTable(sorted(found, key=lambda event: event.time))

    def log_events(self) -> list[Event]:
        """Return the failovers and ejections that the nodes report, in a lab that has those."""
        return []

    @property
    def journal(self) -> Journal:
        """The world's journal: all events and, in "sim", all network messages."""
        return self._world_record.journal

    def log(self, node: NodeRef | None = None) -> str:
        """Return the text of a node's log."""
        return self._world_record.log(self._node_name(node))

    def log_lines(self, node: str) -> list[LogLine]:
        """Return the timestamped lines of a node's log."""
        return self._world_record.log_lines(node)

    def files(self, node: NodeRef | None = None) -> dict[str, bytes]:
        """Return the contents of a node's files, by path relative to the node's `dir`."""
        return self._world.files(self._node_name(node))

    def put_files(self, files: Mapping[str, bytes], node: NodeRef | None = None) -> None:
        """Write files into a node's `dir`, overwriting existing ones.

        Args:
            files: The contents of each file, by path relative to `dir`.
            node: The node.

        Raises:
            ValueError: A path points outside `dir`.
            TypeError: The files are not a mapping from path to bytes.
        """
        check_files(files)
        self._world.put_files(self._node_name(node), files)

    def disk(self, node: NodeRef | None = None) -> SimDisk:
        """Return a node's simulated disk, which supports fault injection.

        Raises:
            WorldError: The world is not "sim".
        """
        return self._world.disk(self._node_name(node))

    @abstractmethod
    def snapshot(self) -> Any:
        """Query the nodes and return their current state."""

    # -- clients and commands --------------------------------------------------------------------

    def client(
        self, node: NodeRef | None = None, *, at: str = CLIENT, **options: Any
    ) -> redis.Redis:
        """Return a blocking redis-py client for a node.

        Args:
            node: The node.
            at: The host that the client runs on. Faults between this host and the node affect it.
            options: Arguments for `redis.Redis`, such as `decode_responses=True`.
        """
        return self._world.client(self._node_or_default(node), at, **self._with_login(options))

    def async_client(
        self, node: NodeRef | None = None, *, at: str = CLIENT, **options: Any
    ) -> redis.asyncio.Redis:
        """Return an asyncio redis-py client for a node.

        In "sim", use it only in coroutines that you pass to `run`.

        Args:
            node: The node.
            at: The host that the client runs on.
            options: Arguments for `redis.asyncio.Redis`.
        """
        return self._world.async_client(
            self._node_or_default(node), at, **self._with_login(options)
        )

    def cli(self, command: str, node: NodeRef | None = None, *, password: str | None = None) -> str:
        """Run a command and return the reply as redis-cli would print it.

        Args:
            command: The command line, such as "INFO memory", "--raw GET a" or "--bigkeys".
                "help" lists the options and modes of redis-cli that work here.
            node: The node to send it to. None means the master, or the proxy that `client` uses. In
                a cluster it means the first running node, and only `-c` follows redirects.
            password: The password, like `redis-cli -a`. Without it, the command is sent without
                logging in, even if the lab has a password.

        Raises:
            DeadlockError: In "sim", no reply ever comes, as after `BLPOP q 0` on an empty list.
        """
        if not isinstance(command, str):
            raise TypeError(f"a command must be a string, such as 'SET a 1', not {command!r}")
        options = {"command": command} | ({} if password is None else {"password": password})
        name = self._node_or_default(node)
        with self._recorder.after("cli", name, **options):
            return run_in_lab(self, name, command, password)

    def exchange(
        self,
        data: bytes,
        node: NodeRef | None = None,
        *,
        wait_s: float = 1.0,
        silence_s: float = SILENCE_S,
    ) -> bytes:
        """Send raw bytes on a new connection, and return the bytes that come back.

        Args:
            data: The bytes to send.
            node: The node.
            wait_s: Seconds to wait for the first byte.
            silence_s: Seconds of silence after which the reply counts as complete.
        """
        check_bytes(data, "exchange")
        check_duration(silence_s, "silence_s")
        if wait_s is not None:
            check_seconds(wait_s, "wait_s")
        return self.run(exchange(self.find(self._node_name(node)), data, wait_s, silence_s))

    def measure(
        self,
        test: str | Sequence[str | bytes] = "GET",
        node: NodeRef | None = None,
        **options: Any,
    ) -> Result:
        """Benchmark a node and return the throughput and latencies.

        In "sim", the benchmark runs in virtual time. Elsewhere it runs in a separate process and
        bypasses all injected faults. To measure a redislab node in "live", create the lab with
        `own_process=True`.

        Args:
            test: The name of a redis-benchmark test, or a command as a list of arguments.
            node: The node.
            options: Arguments for `redislab.benchmark.run`: `clients`, `requests`, `duration_s`,
                `payload` in bytes, `pipeline`, `rate` in requests per second, and others.
        """
        from redislab import benchmark

        host, port = self._world.direct(self._node_name(node))
        target: dict[str, Any] = {"host": host, "port": port, "password": self._password}
        settings = check_benchmark(benchmark.settings_for(test, **(target | options)))
        if self.world == "sim":
            return self.run(benchmark.run_async(settings))
        return benchmark.run(settings)

    def benchmark(self, *args: str, node: NodeRef | None = None) -> str:
        """Run `redislab benchmark` against a node and return its output.

        In "sim", the benchmark runs in virtual time, so the figures are computed, not measured.

        Args:
            args: The command-line arguments: `lab.benchmark("-t", "get", "-q")`.
            node: The node.

        Raises:
            RuntimeError: The benchmark failed. The message contains its error output.
        """
        from redislab.labs.core.benchmark_report import benchmark_report

        name = self._node_name(node)
        return benchmark_report(self, name, args, self._password_of(name))

    def view(self, name: str = "") -> View:
        """Return a view of the lab: interactive in a notebook, and a recording on a book page.

        Args:
            name: The view, for labs that have several.

        Raises:
            ValueError: The lab has no such view.
        """
        from redislab.views.lab_views import view_of

        return view_of(self, name)

    # -- scenarios and replay ---------------------------------------------------------------------

    @property
    def actions(self) -> tuple[Action, ...]:
        """The recorded actions so far, including the lab's own polls of its nodes."""
        return tuple(self._recorder.history.actions)

    def scenario(self) -> Scenario:
        """Return the lab's arguments and actions so far, as a scenario that can be replayed.

        Raises:
            ValueError: It is a `CacheLab`, an argument cannot be serialized as JSON, or the cells'
                clients have sent more traffic than a scenario can hold.
        """
        return self._recorder.scenario(self._recorded_kind(), self._arguments)

    @classmethod
    def from_scenario(
        cls,
        scenario: Scenario | str | bytes,
        until: float | None = None,
        *,
        world: str | None = None,
    ) -> Self:
        """Create a lab and replay a scenario on it.

        Args:
            scenario: A `Scenario` or its JSON.
            until: The lab time to stop at, in seconds. None replays to the end.
            world: The world to run in. None means the scenario's own.

        Raises:
            ValueError: The scenario is invalid or for another type of lab. The message says why.
        """
        return cast("Self", cls._read_scenario(scenario).play(until, world=world))

    def fork(self, at: float | None = None) -> Self:
        """Return a new lab with the same history up to a given time, by replaying it.

        This lab is not changed. The fork closes when this lab is closed, when its cell runs again,
        or when you drop it. What your own clients have sent is replayed only in a `SingleLab` or a
        `ReplicationLab`; elsewhere, use `cli` or a writer.

        Args:
            at: The lab time to fork at, in seconds. None means now.

        Raises:
            WorldError: The world is not "sim", so the run is not reproducible.
        """
        if self.world != "sim":
            raise WorldError(f"a run in the world {self.world!r} cannot be replayed: use 'sim'")
        scenario = self.scenario()
        ends = math.inf if at is None else require_number(at, "a moment", -math.inf)
        other = scenario.play(min(ends, scenario.seconds))
        self._adopt(other)
        return cast("Self", other)

    def _attachment(self, cls: Callable[[Any], Any], owner: object) -> Any:
        """Return the one instance of a class, made from `owner`: this lab, or one that wraps it."""
        if cls.__name__ not in self._attachments:
            self._attachments[cls.__name__] = cls(owner)
        return self._attachments[cls.__name__]

    def _set_horizon(self, time: float, *, stops_early: bool) -> None:
        self._horizon, self._stops_early = time, stops_early

    @classmethod
    def _recorded_kind(cls) -> LabKind:
        if cls._kind is None:
            raise ValueError(f"scenarios are not available for a {cls.__name__}")
        return cls._kind

    @classmethod
    def _read_scenario(cls, scenario: Scenario | str | bytes) -> Scenario:
        """Parse a scenario for this type of lab; raise ValueError as `from_scenario` does."""
        if not isinstance(scenario, Scenario):
            scenario = Scenario.from_json(scenario)
        if scenario.lab != (name := cls._recorded_kind().name):
            raise ValueError(f"this scenario is for lab {scenario.lab!r}, not {name!r}")
        return scenario

    def _keep_arguments(self, arguments: Mapping[str, Any]) -> None:
        """Validate a constructor's `locals()` and options, and keep a copy for scenarios."""
        # Drop `self`, because the reference cycle would keep an unused lab alive.
        self._arguments = {k: copy_containers(v) for k, v in arguments.items() if v is not self}
        self._recorded_kind().check(self._arguments)

    # -- what subclasses override -----------------------------------------------------------------

    def _is_ready(self, now: Any) -> bool:
        """Return whether a snapshot shows a ready lab. A server that has started answers."""
        world = self._world_record
        return all(world.state(name) == "running" for name in world.nodes)

    def _passes_probes(self, streams: StreamProbe) -> bool:
        """Query the nodes for what a snapshot doesn't show."""
        return streams.has_arrived(map(self._observer.client, self._replicating_servers))

    @property
    def _replicating_servers(self) -> list[str]:
        """The names of the masters and replicas, in a lab that has replication."""
        return []

    def _node_or_default(self, node: NodeRef | None) -> str:
        """Resolve the node argument of a client or of `cli`. None means the lab's default."""
        return self._node_name(node)

    def _password_of(self, name: str) -> str | None:
        """Return the password that a node requires."""
        return self._password

    @property
    def _cli_modes(self) -> Mapping[bytes, Mode]:
        """The modes of redis-cli that only this kind of lab has, by their option."""
        return {}

    # -- helpers ----------------------------------------------------------------------------------

    @contextmanager
    def _starting_up(self) -> Iterator[None]:
        """Show progress while the nodes start; then begin to record, or close after a failure."""
        try:
            with any_thread(), progress.Progress(self._describe_start):
                yield
        except BaseException:
            self.close()
            raise
        self._recorder.history.is_started = self._kind is not None

    def _describe_start(self) -> str:
        """Return the progress message that is shown while the lab starts."""
        values = {"lab": type(self).__name__, "count": len(self.nodes), "now": self.now}
        return tr("starting {lab}, {count} nodes up, {now:.1f} s of lab time", **values)

    def _cli_connection(
        self, node: NodeHandle, password: str | None, *, timeout_s: float | None
    ) -> CliConnection:
        return CliConnection(
            node,
            password,
            timeout_s=timeout_s,
            peers=lambda: list(self.nodes.values()),
            modes=self._cli_modes,
        )

    def _require_drills(self, action: str) -> None:  # noqa: B027 - no subclass needs to override it
        """Do nothing: only a lab that is attached to other people's servers refuses actions."""

    def _own_key(self, key: str) -> str:
        """Return the name under which redislab may write a key. Only an attached lab changes it."""
        return key

    def _confine[T](self, client: T) -> T:
        """Return a client that applies `_own_key` to every key."""
        return client

    def _check_node_limit(self, limit: int = MAX_NODES) -> None:
        """Raise ValueError if one more node would exceed the limit."""
        states = [self._world.state(name) for name in self.nodes]
        check_nodes(1 + sum(state in {"running", "paused"} for state in states), limit)

    def _start(self, spec: NodeSpec) -> NodeHandle:
        """Start a node and return its handle; close the lab if that fails."""
        progress.tick()
        try:
            return self._world.start(spec)
        except BaseException:
            self.close()
            raise

    def _node_name(self, node: NodeRef | None) -> str:
        """Resolve a node argument to a name. None means the lab's only node.

        Raises:
            KeyError: There is no such node, or None is ambiguous.
        """
        if node is None and len(self.nodes) != 1:
            raise KeyError(f"specify a node; available: {', '.join(self.nodes) or 'none'}")
        return self.find(node).name

    def _with_login(self, options: dict[str, Any]) -> dict[str, Any]:
        """Add the lab's password to a client's options, unless they bring credentials."""
        if self._client_password is None or options.get("credential_provider"):
            return options
        return {"password": self._client_password, **options}

    def _run_without_polling(self, seconds: float) -> None:
        """Run the lab for a number of seconds, without the automatic polls of a subclass."""
        with timing.running_for(self, seconds):
            self._world.run_for(seconds)
        self._recorder.history.add_elapsed(seconds)

    def _brief_snapshot(self) -> Any:
        """Return a cheaper snapshot: in "sim", `info` has only the replication and keyspace fields.

        A view takes four snapshots per second, and the rest of INFO is most of their cost.
        """
        self._observer.sections = ("replication", "keyspace") if self.world == "sim" else ()
        try:
            return self.snapshot()
        finally:
            self._observer.sections = ()

    def _adopt(self, other: Lab) -> None:
        """Close another lab when this one closes. Does nothing if this lab is already closed."""
        if not self.closed:
            self._adopted.append(weakref.ref(other))
