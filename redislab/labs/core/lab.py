"""The `Lab` base class: a set of nodes with the same API in `sim`, `live` and `redis`.

A lab is a context manager. Without `with`, it closes when you call `close`, rerun the notebook cell
that created it, or drop the last reference; a running writer or application is such a reference.
It queries its nodes over the Redis protocol, from an observer host that injected faults do not
affect.
"""

from __future__ import annotations

import sys
import weakref
from abc import abstractmethod
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from functools import partial
from html import escape
from typing import TYPE_CHECKING, Any, Self, TypeVar, cast

import redis
import redis.asyncio
from redis.backoff import NoBackoff
from redis.retry import Retry

from redislab.i18n import tr
from redislab.labs.core import registry
from redislab.labs.core.arguments import (
    WorldName,
    check_arguments,
    check_files,
    did_you_mean_node,
)
from redislab.labs.core.events import EventTable
from redislab.labs.core.limits import MAX_NODES, check_benchmark, check_duration, check_nodes
from redislab.labs.core.node_table import table_html
from redislab.labs.core.readiness import ReadyLab
from redislab.labs.core.resp_client import SILENCE_S, Mode, exchange, run_cli_command
from redislab.labs.core.snapshot import NodeSnapshot, node_snapshot
from redislab.labs.core.timing import POLL_SECONDS as POLL_SECONDS  # noqa: PLC0414
from redislab.worlds import make_world, progress
from redislab.worlds.any_thread import any_thread
from redislab.worlds.base import (
    BOTH,
    CLIENT,
    OBSERVER,
    Journal,
    NodeHandle,
    NodeSpec,
    Relayed,
    World,
    WorldRecord,
    both_or_none,
    check_seconds,
)
from redislab.worlds.forks import ForkGuard

if TYPE_CHECKING:
    from redislab.benchmark import Result
    from redislab.worlds.programs import Server
    from redislab.worlds.sim.disk import SimDisk
    from redislab.worlds.sim.world import SimWorld

T = TypeVar("T")
NodeRef = NodeHandle | str

# Socket timeout for the lab's own queries to a node.
QUERY_TIMEOUT_SECONDS = 1.0


class Lab(ReadyLab):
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

    _relayed: Relayed = True  # which connections go through a relay; see `worlds.real.routes`
    _info_sections: tuple[str, ...] = ()  # INFO sections to request; empty means all
    # What `client` logs in with. A password that is set only in `config` is left to the caller.
    _client_password: str | None = None
    _keys_prefix: str = ""  # of the keys that the lab's writers create
    _keys_expire_s: int | None = None  # the TTL of those keys
    _make_world: Callable[..., World] = staticmethod(make_world)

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
        self._observers: dict[str, redis.Redis] = {}
        # The end of each node's known CLIENT PAUSE. Until then, polls would only time out.
        self._paused_until: dict[str, float] = {}
        # Objects that other modules attach to the lab by key, to share its lifetime.
        self._attachments: dict[str, Any] = {}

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
        if not self.closed and self._origin.in_owner_process:
            self._world.check_idle()
        self._closer()
        self._observers.clear()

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
            available = ", ".join(self.nodes)
            raise KeyError(
                f"no node {name!r} in this lab; nodes: {available}{did_you_mean_node(self, name)}"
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
        if self.closed:
            return f"<{type(self).__name__} in {self.world}, closed>"
        nodes = ", ".join(f"{name} ({self._world_record.state(name)})" for name in self.nodes)
        seed = f" seed {self.seed}," if self.world == "sim" else ""
        return (
            f"<{type(self).__name__} in {self.world} with {self._server_versions},{seed}"
            f" at {self.now:.3f} s: {nodes}>"
        )

    def _repr_html_(self) -> str:
        caption = tr(
            "{lab} in {world} with {servers}, at {now:.3f} s",
            lab=type(self).__name__,
            world=f"<code>{self.world}</code>",
            servers=escape(self._server_versions),
            now=self.now,
        )
        return table_html(
            caption,
            [
                (handle, "closed" if self.closed else self._world_record.state(handle.name))
                for handle in self.nodes.values()
            ],
        )

    @property
    def _server_versions(self) -> str:
        """The distinct server implementations of the nodes, as text."""
        kinds = dict.fromkeys(self._world_record.server_of(name) for name in self.nodes)
        return " and ".join(str(each) for each in kinds if each) or str(self.server)

    # -- fault injection -------------------------------------------------------------------------

    def kill(self, node: NodeRef | None = None) -> None:
        """Kill a node, like `kill -9`. The process ends immediately; its files remain."""
        self._apply("kill", self._node_name(node))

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
        self._apply("power_off", self._node_name(node), unsynced_fraction=unsynced_fraction)

    def restart(self, node: NodeRef | None = None, *, wipe: bool = False) -> None:
        """Restart a node at the same address, with its existing files.

        Args:
            node: The node.
            wipe: Delete the files first.
        """
        name = self._node_name(node)
        self._apply("restart", name, wipe=wipe)
        self._paused_until.pop(name, None)

    def pause(self, node: NodeRef | None = None) -> None:
        """Suspend a node, like `kill -STOP`. Its connections stay open."""
        self._apply("pause", self._node_name(node))

    def resume(self, node: NodeRef | None = None) -> None:
        """Resume a paused node, like `kill -CONT`."""
        self._apply("resume", self._node_name(node))

    def cut(self, a: NodeRef, b: NodeRef, direction: str = BOTH) -> None:
        """Block all traffic between two hosts.

        Each node runs on its own host, which has the node's name. The lab's clients and all other
        programs run on the host "client".

        Args:
            a: The first host.
            b: The second host.
            direction: "both", or one direction only: "a->b" or "b->a".
        """
        self._apply("cut", str(a), str(b), direction=direction)

    def delay(self, a: NodeRef, b: NodeRef, seconds: float, jitter: float = 0.0) -> None:
        """Add latency between two hosts.

        Args:
            a: The first host.
            b: The second host.
            seconds: The latency to add in each direction.
            jitter: The maximum additional random latency, in seconds.
        """
        self._apply("delay", str(a), str(b), seconds=seconds, jitter=jitter)

    def drop(self, a: NodeRef, b: NodeRef) -> None:
        """Reset the open connections between two hosts.

        Data in flight is lost, and both ends see a reset. New connections work.
        """
        self._apply("drop", str(a), str(b))

    def heal(self, a: NodeRef | None = None, b: NodeRef | None = None) -> None:
        """Remove all cuts and delays, or only those between two hosts.

        It returns at once, and dead nodes stay dead. `wait_until_ready` waits for the recovery.

        Raises:
            ValueError: Only one host is given.
        """
        self._apply("heal", *((str(a), str(b)) if both_or_none(a, b) else ()))

    def _apply(self, fault: str, *hosts: str, **arguments: Any) -> None:
        """Call the world's method for a row of `faults/table.py`."""
        getattr(self._world, fault)(*hosts, **arguments)

    # -- inspection ------------------------------------------------------------------------------

    @property
    def events(self) -> EventTable:
        """The events so far, in order, as a list that displays as a table."""
        return EventTable(self.journal.events)

    @property
    def journal(self) -> Journal:
        """The world's journal: all events and, in "sim", all network messages."""
        return self._world_record.journal

    def log(self, node: NodeRef | None = None) -> str:
        """Return the text of a node's log."""
        return self._world_record.log(self._node_name(node))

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
        handle, peers = self.find(self._node_or_default(node)), list(self.nodes.values())
        reply = partial(run_cli_command, handle, password, command, peers, self._cli_modes)
        if self.world != "sim":
            return self.run(reply())  # a client outside the lab may end any wait
        from redislab.labs.core.silence import reply_or_give_up, silence_cause
        from redislab.worlds.sim.loop import DeadlockError

        world = cast("SimWorld", self._world)
        if not (cause := silence_cause(world, command, handle.name, getattr(self, "cuts", ()))):
            return self.run(reply())
        try:
            return self.run(reply_or_give_up(world, reply()))
        except DeadlockError:
            raise DeadlockError(cause) from None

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

    # -- helpers for subclasses ------------------------------------------------------------------

    @property
    def _cli_modes(self) -> Mapping[bytes, Mode]:
        """The modes of redis-cli that only this kind of lab has, by their option."""
        return {}

    @contextmanager
    def _starting_up(self) -> Iterator[None]:
        """Show progress while the nodes start, and close the lab if startup fails."""
        try:
            with any_thread(), progress.Progress(self._describe_start):
                yield
        except BaseException:
            self.close()
            raise

    def _describe_start(self) -> str:
        """Return the progress message that is shown while the lab starts."""
        values = {"lab": type(self).__name__, "count": len(self.nodes), "now": self.now}
        return tr("starting {lab}, {count} nodes up, {now:.1f} s of lab time", **values)

    def _require_drills(self, action: str) -> None:
        """Do nothing: only a lab that is attached to other people's servers refuses actions."""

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

    def _node_or_default(self, node: NodeRef | None) -> str:
        """Resolve the node argument of a client or of `cli`. None means the lab's default."""
        return self._node_name(node)

    def _with_login(self, options: dict[str, Any]) -> dict[str, Any]:
        """Add the lab's password to a client's options, unless they bring credentials."""
        if self._client_password is None or options.get("credential_provider"):
            return options
        return {"password": self._client_password, **options}

    def _fetch_info(self, name: str) -> Mapping[str, Any] | None:
        """Return a node's INFO fields, or None if it does not respond."""
        if self._world.state(name) != "running" or self.now < self._paused_until.get(name, 0.0):
            return None
        client = self._observer(name)
        # The pooled connection may predate a restart of the node, so retry once.
        for _ in range(2):
            try:
                return cast("Mapping[str, Any]", client.info(*self._info_sections))
            except redis.ConnectionError:
                client.connection_pool.disconnect()
            except redis.RedisError:
                client.connection_pool.disconnect()
                return None
        return None

    def _observer(self, name: str) -> redis.Redis:
        """Return the cached client on the observer host, which injected faults do not affect."""
        self._world.check_idle()  # an open connection would block the loop until its timeout
        client = self._observers.get(name)
        if client is None:
            client = self._observers[name] = self._world.client(
                name,
                OBSERVER,
                password=self._password_of(name),
                socket_timeout=QUERY_TIMEOUT_SECONDS,
                retry=Retry(NoBackoff(), 0),
                decode_responses=True,
            )
        return client

    def _password_of(self, name: str) -> str | None:
        """Return the password that a node requires."""
        return self._password

    def _snapshot_of(self, handle: NodeHandle) -> NodeSnapshot:
        info = self._fetch_info(handle.name)
        state = self._world.state(handle.name)
        return node_snapshot(handle.name, handle.host, handle.port, state, info)
