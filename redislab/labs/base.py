"""What every lab is: a world with nodes in it, the same in all three worlds.

A lab is a context manager, and works without `with` as well: `close` it, run its cell again, or let
it go. What it knows of its nodes it learns over the Redis protocol, from a host of its own that no
fault of a scenario touches.
"""

from __future__ import annotations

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

from redislab.labs import registry
from redislab.labs.arguments import (
    WorldName,
    check_arguments,
    check_files,
    meant_node,
)
from redislab.labs.events import EventTable
from redislab.labs.limits import MAX_NODES, check_benchmark, check_duration, check_nodes
from redislab.labs.snapshot import NodeSnapshot, node_snapshot
from redislab.labs.table import table_html
from redislab.labs.talk import SILENCE_S, answer_once, exchange
from redislab.labs.timing import LOOK_SECONDS as LOOK_SECONDS  # noqa: PLC0414
from redislab.labs.timing import TimedLab
from redislab.worlds import make_world, progress
from redislab.worlds.base import (
    BOTH,
    CLIENT,
    OBSERVER,
    Journal,
    NodeHandle,
    NodeSpec,
    Record,
    World,
    check_span,
)
from redislab.worlds.forks import Origin

if TYPE_CHECKING:
    from redislab.benchmark import Result
    from redislab.worlds.programs import Server
    from redislab.worlds.sim.disk import SimDisk

T = TypeVar("T")
Named = NodeHandle | str

# How long the lab waits for a node to tell about itself.
ASK_SECONDS = 1.0


class Lab(TimedLab):
    """Nodes in a world.

    A method that takes a node takes its name, such as "redis-1", or its handle, such as
    `lab.master`. In a lab with one node, you can leave the node out.

    Args:
        world: The world that runs the nodes: "sim", "live" or "redis".
        seed: The source of everything that is left to chance.
        password: The password of the nodes, with which the lab watches them.
        options: Further arguments for the world; `redislab.labs.arguments.WorldOptions` lists them.

    Attributes:
        relayed: Whether faults can be put between two nodes. A lab with one node needs no such.
        keys_prefix: What the keys of its writers begin with.
        keys_expire_s: The seconds after which these keys expire. None keeps them.
    """

    relayed: bool = True
    _sections: tuple[str, ...] = ()  # of INFO, that are asked for; none means all
    keys_prefix: str = ""
    keys_expire_s: int | None = None
    _make_world: Callable[..., World] = staticmethod(make_world)

    def __init__(
        self, world: WorldName, seed: int, *, password: str | None = None, **options: Any
    ) -> None:
        check_arguments(type(self), world, options)
        registry.register(self)
        self.__world = self._make_world(world, seed=seed, relayed=self.relayed, **options)
        self.seed = seed
        self._password = password
        self._origin = Origin()
        # A simulation is copied whole, and its copy can be closed like any other.
        close = self.__world.close
        if world != "sim":
            close = partial(self._origin.end, close)
        self._closer = weakref.finalize(self, close)
        self._observers: dict[str, redis.Redis] = {}

    # -- life ----------------------------------------------------------------------------------

    def __enter__(self) -> Self:
        self._world.check_idle()
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()

    def close(self) -> None:
        """Stop all nodes, and leave no process, port or thread behind.

        You can call it again. After it, the lab still shows its events, logs and scenario.

        Raises:
            RuntimeError: A coroutine on the lab's own loop called it.
        """
        if not self.closed and self._origin.is_here:
            self._world.check_idle()
        self._closer()
        self._observers.clear()

    @property
    def closed(self) -> bool:
        """Whether the lab is closed."""
        return not self._closer.alive

    @property
    def nodes(self) -> dict[str, NodeHandle]:
        """All nodes by name, in the order in which they were started."""
        return self._record.nodes

    def find(self, node: Named | None = None) -> NodeHandle:
        """Return the handle of a node.

        Args:
            node: The name or handle of the node. None returns the first node.

        Raises:
            KeyError: The lab has no such node. The message names the nodes that it has.
            TypeError: The argument is neither a name nor a handle.
        """
        told: Any = node
        if not isinstance(told, str | NodeHandle | None):
            raise TypeError(f"one node at a time, by its name or its handle, not {told!r}")
        name = next(iter(self.nodes)) if node is None else str(node)
        if name not in self.nodes:
            there = ", ".join(self.nodes)
            raise KeyError(f"no node {name!r} in this lab, only {there}{meant_node(self, name)}")
        return self.nodes[name]

    @property
    def world(self) -> WorldName:
        """The name of the world: "sim", "live" or "redis"."""
        return cast("WorldName", self._record.name)

    @property
    def server(self) -> Server:
        """Which server runs here: ours in "sim" and "live", and a real one in "redis".

        As text it is "Valkey 9.1.2", for example. `lab.server.version >= (7, 0)` says whether it
        has what came with Redis 7.0. Nodes that `real_servers` chooses may be of the other kind.
        """
        return self._record.server

    @property
    def place(self) -> World:
        """The world itself, for what the lab has no method for.

        Raises:
            RuntimeError: The lab is closed, or this process was forked from the lab's own.
        """
        if self.closed:
            raise RuntimeError("the lab is closed")
        self._origin.check()
        self.__world.check_thread()
        return self.__world

    # All that a lab does goes through its world, so that one that is closed does nothing; and all
    # that it still knows then is in the record.
    _world = place

    @property
    def _record(self) -> Record:
        """What is known of its world, also when it is closed."""
        return self.__world

    def __repr__(self) -> str:
        if self.closed:
            return f"<{type(self).__name__} in {self.world}, closed>"
        nodes = ", ".join(f"{name} ({self._record.state(name)})" for name in self.nodes)
        seed = f" seed {self.seed}," if self.world == "sim" else ""
        return (
            f"<{type(self).__name__} in {self.world} with {self._served_by},{seed}"
            f" at {self.now:.3f} s: {nodes}>"
        )

    def _repr_html_(self) -> str:
        name, served = type(self).__name__, escape(self._served_by)
        return table_html(
            f"{name} in <code>{self.world}</code> with {served}, at {self.now:.3f} s",
            [
                (handle, "closed" if self.closed else self._record.state(handle.name))
                for handle in self.nodes.values()
            ],
        )

    @property
    def _served_by(self) -> str:
        """Which servers its nodes are, each once."""
        kinds = dict.fromkeys(self._record.server_of(name) for name in self.nodes)
        return " and ".join(str(each) for each in kinds if each) or str(self.server)

    # -- what can be done to nodes ---------------------------------------------------------------

    def kill(self, node: Named | None = None) -> None:
        """Kill a node, as `kill -9` does. Its process is gone at once; its files stay."""
        self._world.kill(self._one(node))

    def power_off(self, node: Named | None = None, *, kept: float | None = None) -> None:
        """Cut the power of a node's host. Other nodes get no notice, and unsynced data may be lost.

        Args:
            node: The node.
            kept: The share of unsynced data that reaches the disk all the same, from 0 to 1. None
                leaves it to chance.

        Raises:
            WorldError: The world is not "sim". Use `kill` there.
        """
        self._world.power_off(self._one(node), kept)

    def restart(self, node: Named | None = None, *, wipe: bool = False) -> None:
        """Start a node again, at the same address and with the files that it left.

        Args:
            node: The node.
            wipe: Deletes the files first.
        """
        self._world.restart(self._one(node), wipe=wipe)

    def pause(self, node: Named | None = None) -> None:
        """Stop a node, as `kill -STOP` does. It stands still, and its connections stay open."""
        self._world.pause(self._one(node))

    def resume(self, node: Named | None = None) -> None:
        """Let a paused node go on, as `kill -CONT` does."""
        self._world.resume(self._one(node))

    def cut(self, a: Named, b: Named, direction: str = BOTH) -> None:
        """Let nothing through between two hosts.

        Each node is a host of its own, by the name of the node. "client" is the host of the lab's
        clients and of all other programs.

        Args:
            a: The first host.
            b: The second host.
            direction: "both", or only one way: "a->b" or "b->a".
        """
        self._world.cut(str(a), str(b), direction)

    def delay(self, a: Named, b: Named, seconds: float, jitter: float = 0.0) -> None:
        """Add latency between two hosts.

        Args:
            a: The first host.
            b: The second host.
            seconds: The latency that is added to each way.
            jitter: Seconds of random latency on top of it, at most.
        """
        self._world.delay(str(a), str(b), seconds, jitter)

    def drop(self, a: Named, b: Named) -> None:
        """Break the connections between two hosts once.

        Data under way is lost, and both ends see a reset. New connections work.
        """
        self._world.drop(str(a), str(b))

    def heal(self, a: Named | None = None, b: Named | None = None) -> None:
        """Undo all cuts and delays, or only those between two hosts.

        Raises:
            ValueError: Only one host is named.
        """
        self._world.heal(*(None if host is None else str(host) for host in (a, b)))

    # -- what can be seen ------------------------------------------------------------------------

    @property
    def events(self) -> EventTable:
        """What happened so far, in order, as a table."""
        return EventTable(self.journal.events)

    @property
    def journal(self) -> Journal:
        """The journal of the world: all events, and in "sim" all messages."""
        return self._record.journal

    def log(self, node: Named | None = None) -> str:
        """The text of a node's log."""
        return self._record.log(self._one(node))

    def files(self, node: Named | None = None) -> dict[str, bytes]:
        """The files of a node.

        Returns:
            The bytes of each file, by its path below the node's `dir`.
        """
        return self._world.files(self._one(node))

    def put_files(self, files: Mapping[str, bytes], node: Named | None = None) -> None:
        """Write files into a node's `dir`, over those of the same names.

        Args:
            files: The bytes of each file, by its path below `dir`.
            node: The node.

        Raises:
            ValueError: A path leads out of `dir`.
            TypeError: The files are not bytes by path.
        """
        check_files(files)
        self._world.put_files(self._one(node), files)

    def disk(self, node: Named | None = None) -> SimDisk:
        """A node's simulated disk, which you can make fail.

        Raises:
            WorldError: The world is not "sim".
        """
        return self._world.disk(self._one(node))

    @abstractmethod
    def snapshot(self) -> Any:
        """What the nodes report about themselves now."""

    # -- talking to nodes ------------------------------------------------------------------------

    def client(self, node: Named | None = None, *, at: str = CLIENT, **options: Any) -> redis.Redis:
        """A blocking client of a node, from redis-py.

        Args:
            node: The node.
            at: The host that the client lives on. Faults between this host and the node affect it.
            options: Arguments for `redis.Redis`, such as `decode_responses=True`.
        """
        return self._world.client(self._one(node), at, **options)

    def async_client(
        self, node: Named | None = None, *, at: str = CLIENT, **options: Any
    ) -> redis.asyncio.Redis:
        """An asyncio client of a node, from redis-py.

        In "sim", only coroutines that `run` runs can use it.

        Args:
            node: The node.
            at: The host that the client lives on.
            options: Arguments for `redis.asyncio.Redis`.
        """
        return self._world.async_client(self._one(node), at, **options)

    def cli(self, command: str, node: Named | None = None, *, password: str | None = None) -> str:
        """What redis-cli prints for a command.

        Args:
            command: The command line, such as "INFO memory".
            node: The node that gets it.
            password: The password, as for redis-cli's -a.
        """
        if not isinstance(command, str):
            raise TypeError(f"a command is text, such as 'SET a 1', not {command!r}")
        return self.run(answer_once(self.find(self._one(node)), password, command))

    def exchange(
        self,
        data: bytes,
        node: Named | None = None,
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
            check_span(wait_s, "wait_s")
        return self.run(exchange(self.find(self._one(node)), data, wait_s, silence_s))

    def measure(
        self,
        test: str | Sequence[str | bytes] = "GET",
        node: Named | None = None,
        **options: Any,
    ) -> Result:
        """Load a node, and return the measured throughput and latencies.

        In "sim" the load runs in virtual time. Elsewhere it runs in a process of its own and
        bypasses all faults. To measure a node of ours in "live", make the lab with
        `own_process=True`.

        Args:
            test: The name of a test of redis-benchmark, or a command as a list of words.
            node: The node.
            options: Arguments for `redislab.benchmark.run`: `clients`, `requests`, `duration_s`,
                `payload` in bytes, `pipeline`, `rate` in requests a second, and others.
        """
        from redislab import benchmark

        host, port = self._world.direct(self._one(node))
        where: dict[str, Any] = {"host": host, "port": port, "password": self._password}
        settings = check_benchmark(benchmark.settings_for(test, **(where | options)))
        if self.world == "sim":
            return self.run(benchmark.coroutine(settings))
        return benchmark.run(settings)

    def benchmark(self, *words: str, node: Named | None = None) -> str:
        """The report that `redislab benchmark` prints for a node.

        Args:
            words: The options, as on the command line: `lab.benchmark("-t", "get", "-q")`.
            node: The node.

        In "sim" the load runs in virtual time, so the figures are computed and not measured.

        Raises:
            RuntimeError: The benchmark could not run. The message has its words.
        """
        from redislab.labs.reports import report

        return report(self, self._one(node), words, self._password)

    # -- for the labs ----------------------------------------------------------------------------

    @contextmanager
    def _making(self) -> Iterator[None]:
        """Several nodes are started in here: a lab that does not come about leaves nothing."""
        try:
            with progress.Progress(self._describe_start):
                yield
        except BaseException:
            self.close()
            raise

    def _describe_start(self) -> str:
        name = type(self).__name__
        return f"starting {name}, {len(self.nodes)} nodes up, {self.now:.1f} s of lab time"

    def _check_room(self, limit: int = MAX_NODES) -> None:
        """Raise ValueError if one more node would be too many."""
        states = [self._world.state(name) for name in self.nodes]
        check_nodes(1 + sum(state in {"running", "paused"} for state in states), limit)

    def _start(self, spec: NodeSpec) -> NodeHandle:
        progress.tick()
        try:
            return self._world.start(spec)
        except BaseException:
            self.close()
            raise

    def _one(self, node: Named | None) -> str:
        """The name of a node; None is the only one.

        Raises:
            KeyError: there is no such node, or None could be any of several.
        """
        if node is None and len(self.nodes) != 1:
            raise KeyError(f"which node? There are {', '.join(self.nodes) or 'none'}")
        return self.find(node).name

    def _ask(self, name: str) -> Mapping[str, Any] | None:
        """A node's INFO; None when it does not answer."""
        if self._world.state(name) != "running":
            return None
        client = self._observer(name)
        # A connection may still be of the node's earlier run: then a second one tells.
        for _ in range(2):
            try:
                return cast("Mapping[str, Any]", client.info(*self._sections))
            except redis.ConnectionError:
                client.connection_pool.disconnect()
            except redis.RedisError:
                client.connection_pool.disconnect()
                return None
        return None

    def _observer(self, name: str) -> redis.Redis:
        """A client of a node on a host of its own, that no fault of a scenario touches."""
        client = self._observers.get(name)
        if client is None:
            client = self._observers[name] = self._world.client(
                name,
                OBSERVER,
                password=self._password_of(name),
                socket_timeout=ASK_SECONDS,
                retry=Retry(NoBackoff(), 0),
                decode_responses=True,
            )
        return client

    def _password_of(self, name: str) -> str | None:
        """What a node asks for."""
        return self._password

    def _snapshot_of(self, handle: NodeHandle) -> NodeSnapshot:
        info = self._ask(handle.name)
        state = self._world.state(handle.name)
        return node_snapshot(handle.name, handle.host, handle.port, state, info)
