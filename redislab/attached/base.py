"""`AttachedLab`, the base class of labs that are attached to existing servers.

`AttachedLab` does not inherit from the classes of `redislab.labs`, so a method that is added to one
of them is not exposed here by accident. It wraps one as a private backend (`backends.py`), and
lists its interface explicitly: calls that are forwarded unchanged (`Delegated`, `DelegatedMethod`),
calls that could disturb users and so require `drills=True`, and calls that only raise an
explanatory error.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from html import escape
from typing import TYPE_CHECKING, Any, ClassVar, NoReturn, Self, cast

import redis
from redis.exceptions import MovedError

from redislab.attached import rules
from redislab.attached.backends import (
    Backend,
)
from redislab.attached.connections import NodeCliSession
from redislab.attached.delegation import Delegated, DelegatedMethod
from redislab.attached.directory import Node
from redislab.attached.discovery import ReplicationFinder
from redislab.attached.identity import UnverifiedError
from redislab.attached.rules import DrillsOffError
from redislab.attached.world import ExternalWorld, Refusing, refuse
from redislab.i18n.records import tr_record
from redislab.labs.core.arguments import check_bytes
from redislab.labs.core.events import EventTable
from redislab.labs.core.timing import HasSnapshot
from redislab.labs.core.writer import NumberedWriter
from redislab.labs.lab import Lab, NodeRef
from redislab.labs.prompt.resp_client import (
    SILENCE_S,
    CliConnection,
    exchange_over,
)
from redislab.labs.replication.writer import FixedWriter
from redislab.worlds.base import Journal, NodeHandle, WorldError, check_rate
from redislab.worlds.programs import Server

if TYPE_CHECKING:
    from redislab.benchmark import Result

_BENCHMARK_TESTS = ("PING", "GET", "SET")
_MAX_HASH_TAG_ATTEMPTS = 5000  # the most hash tags to try when looking for one that a node serves


class WorldFacade:
    """The read-only part of its world that an attached lab exposes."""

    def __init__(self, world: ExternalWorld) -> None:
        self._backend = world

    name = Delegated[str]()
    now = Delegated[float]()
    nodes = Delegated[dict[str, NodeHandle]]()
    state = DelegatedMethod[str]()
    direct = DelegatedMethod[tuple[str, int]]()
    server_of = DelegatedMethod[Server | None]()


class AttachedLab:
    """The base class of labs that are attached to existing servers.

    Attributes:
        drills: Whether disruptive operations, which users may notice, are allowed.
        seed: The seed for the lab's own random choices.
        nodes: The node handles by name.
        find: A method that returns the handle of a node.
        server: The implementation and version of the first server that has answered.
        world: Always "redis".
        events: The events so far, in order, as a list that displays as a table.
        journal: The journal that holds the events.
        log: A method that returns the events that a node has published, as log text.
        now: The seconds since the lab was attached.
        run: A method that runs a coroutine on the lab's event loop and returns its result.
        run_for: A method that runs the lab for a number of seconds.
        run_until: A method that runs the lab until `now` reaches the given time.
        after: A method that schedules a function call after a delay in seconds.
        close: A method that disconnects the lab. The servers keep running.
        closed: Whether the lab is closed.
        actions: The actions that the lab has recorded.
        cuts, delays: Always empty, because an attached lab cannot inject network faults.
        client: A method that returns a blocking redis-py client.
    """

    _is_attached = True
    _backend_class: ClassVar[type] = Backend  # supplies the docstrings of delegated members

    def __init__(self, backend: Backend, *, drills: bool) -> None:
        self.drills = drills
        self._backend = backend
        self._watcher = backend.watcher
        self._world = backend.watcher.world
        self._started: list[NumberedWriter] = []

    # -- watching ----------------------------------------------------------------------------------

    nodes = Delegated[dict[str, NodeHandle]]()
    find = DelegatedMethod[NodeHandle]()
    server = Delegated[Server]()
    world = Delegated[str]()
    snapshot = DelegatedMethod[Any]()
    events = Delegated[EventTable]()
    journal = Delegated[Journal]()
    log = DelegatedMethod[str]()

    now = Delegated[float]()
    run = DelegatedMethod[Any]()
    run_for = DelegatedMethod[None]()
    run_until = DelegatedMethod[None]()
    after = DelegatedMethod[None]()
    close = DelegatedMethod[None]()
    closed = Delegated[bool]()

    actions = Delegated[tuple[Any, ...]]()
    cuts = Delegated[tuple[Any, ...]]()
    delays = Delegated[tuple[Any, ...]]()
    seed = Delegated[int]()

    # For `Internals`. The backend's parts stay hidden, because they send whatever they are given.
    _adopt = DelegatedMethod[None]()
    _attachment = DelegatedMethod[Any]()
    _brief_snapshot = DelegatedMethod[Any]()
    _confine = DelegatedMethod[Any]()
    _read_scenario = DelegatedMethod[Any]()
    _run_without_polling = DelegatedMethod[None]()

    def __enter__(self) -> Self:
        self._backend.__enter__()
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()

    def __repr__(self) -> str:
        if self.closed:
            return f"<{type(self).__name__}, closed>"
        shown = [f"{each.name} {each.host}:{each.port}" for each in self.nodes.values()][:6]
        more = len(self.nodes) - len(shown)
        rest = f" and {more} more" if more else ""
        if unreachable := self.unreachable:
            rest += f"; unreachable: {', '.join(unreachable)}"
        return f"<{type(self).__name__}, {self.server}: {', '.join(shown)}{rest}>"

    def _repr_html_(self) -> str:
        table = self._backend._repr_html_()
        notes = "".join(f"<p>{escape(reason)}</p>" for reason in self.unreachable.values())
        return table.replace(type(self._backend).__name__, type(self).__name__, 1) + notes

    @property
    def unreachable(self) -> dict[str, str]:
        """The given or announced addresses that the lab does not use, each with the reason."""
        return dict(self._watcher.unreachable)

    @property
    def backend(self) -> WorldFacade:
        """The names, addresses and states of the nodes."""
        return WorldFacade(self._world)

    @property
    def changed(self) -> int:
        """A counter that increases whenever a change is observed. Reading it sends no command."""
        return self._watcher.changed

    @property
    def is_writing(self) -> bool:
        """Whether any of the lab's writers is running."""
        return any(writer.is_running for writer in self._started)

    def wait_until[SnapshotT](
        self: HasSnapshot[SnapshotT],
        condition: Callable[[SnapshotT], object],
        timeout: float,
        **options: float,
    ) -> SnapshotT:
        """Wait until a condition holds, and return the snapshot that satisfies it.

        Args:
            condition: A function that takes a snapshot and returns whether to stop.
            timeout: Seconds after which to give up.
            options: `every`, the seconds between two snapshots.

        Raises:
            TimeoutError: The condition did not hold in time.
        """
        backend = cast("AttachedLab", self)._backend
        return cast("SnapshotT", backend.wait_until(condition, timeout, **options))

    def needs(self, seconds: float = 5.0, *, replicas: bool = True) -> dict[str, float]:
        """Measure the inputs for `redislab.choosing` from server statistics, without writing.

            recommend(lab.needs(), outage_s=60, lost_writes=1000)

        Args:
            seconds: The duration for which to count reads and writes. Sample at peak load.
            replicas: Whether to count the reads at replicas too.

        Raises:
            ConnectionError: A master is silent, or the lab can't reach a replica that is running.
            WorldError: The servers hide their shards or what a command does, or one has restarted.
        """
        from redislab.attached.usage import measure_usage

        finder = self._watcher.finder
        if isinstance(finder, ReplicationFinder) and finder.is_sharded:
            raise WorldError("needs() can't find all shards: allow this user to send CLUSTER NODES")
        before = self._statistics(replicas=replicas)
        began = self.now
        self.run_for(seconds)
        after = self._statistics(replicas=replicas)
        return measure_usage(before, after, self.now - began, self._world.describe)

    def _statistics(self, *, replicas: bool) -> dict[str, Mapping[str, Any]]:
        """Return INFO ALL by address, or raise ConnectionError if a server would be missed."""
        servers = {n: each for n, each in self._watcher.topology.items() if not n.is_sentinel}
        found: dict[str, Mapping[str, Any]] = {}
        for node, member in servers.items():
            is_empty = self._world.members.is_cluster and not member.slots
            try:
                info = self._backend.observer(node.name).info("all")
            except redis.RedisError as failure:
                if member.role != "replica" and not is_empty:
                    raise ConnectionError(
                        f"needs() would miss the data and traffic of {node.endpoint}: {failure}"
                    ) from failure
            else:
                if replicas or info.get("role") != "slave":
                    found[str(node.endpoint)] = info
        reasons = "".join(f"; {reason}" for reason in self.unreachable.values())
        if all(info.get("role") == "slave" for info in found.values()):
            raise ConnectionError(f"needs() can't reach a master{reasons}")
        # A replica that is down or hung serves no reads, but one that only we can't reach may.
        linked = sum(int(info.get("connected_slaves", 0)) for info in found.values())
        known = sum(each.role == "replica" and not n.problem for n, each in servers.items())
        if replicas and linked > known and reasons:
            raise ConnectionError(
                f"needs() would miss the reads at a replica{reasons}. Give its address to"
                " attach(), or pass replicas=False if your clients read only from masters"
            )
        return found

    # -- writing and measuring, below the lab's prefix ---------------------------------------------

    @property
    def keys_prefix(self) -> str:
        """The prefix of all keys that the lab writes. Set it to "" to let it write real keys."""
        return self._world.keyspace.prefix

    @keys_prefix.setter
    def keys_prefix(self, prefix: str) -> None:
        self._world.keyspace.prefix = prefix

    @property
    def keys_expire_s(self) -> int:
        """The TTL of those keys, in seconds. One that has no TTL gets it when the lab closes."""
        return self._world.keyspace.expire_s

    @keys_expire_s.setter
    def keys_expire_s(self, seconds: int) -> None:
        self._world.keyspace.expire_s = seconds

    # A writer asks any lab for these two.
    _keys_expire_s = keys_expire_s

    def _own_key(self, key: str) -> str:
        return cast("str", self._world.keyspace.name(key))

    def measure(
        self,
        test: str | Sequence[str | bytes] = "GET",
        node: NodeRef | None = None,
        **options: Any,
    ) -> Result:
        """Benchmark a server with one client for one second.

        More clients, pipelining or more than five seconds create a load that users may notice, and
        need `drills=True`.

        Args:
            test: "PING", "GET" or "SET" on one of the lab's keys, or a command as a list of words.
                A command that is not read-only needs drills.
            node: The server. None means the master, or the first node.
            options: As for every lab: `clients`, `duration_s`, `payload` in bytes, and others.

        Raises:
            DrillsOffError: If the load is heavy and drills are not allowed.
            ValueError: If the test is unknown.
            LookupError: If the test writes and no master is reachable.
            benchmark.ConnectError: If a connection is lost. With drills, `reconnect=True` continues
                instead.
        """
        from redislab import benchmark

        for name in rules.CONNECTION_OPTIONS:
            if name in options:
                raise TypeError(f"measure does not accept {name}=: it connects to a lab node")
        # The load generator cannot verify a new connection, which may lead to another server.
        options = {"clients": 1, "duration_s": 1.0, "reconnect": False, **options}
        if heavy := rules.heavy_option(options):
            shown = f"={options[heavy]}" if isinstance(options[heavy], int | float) else ""
            self._require_drills(f"a load with {heavy}{shown}")
        if node is None and _may_write(test):
            node = self._writable()
        target = self._node(node)
        words = self._benchmark_command(test, target.name, int(options.pop("payload", 3)))
        connection_options = self._world.connector.load_settings(
            self._world.access_of(target), target
        )
        settings = benchmark.settings_for(words, **(connection_options | options))
        self._verify(target, benchmark.ConnectError)
        result = benchmark.run(settings)
        tls = result.settings.tls and replace(result.settings.tls, key_password=None)
        return replace(result, settings=replace(result.settings, password=None, tls=tls))

    def _writable(self) -> NodeRef | None:
        """Return the node for a load that writes. None is the default node."""
        return None

    def _verify(self, node: Node, error: type[Exception]) -> None:
        """Verify a node on a new connection, for callers whose own connections cannot do it.

        Raises:
            redis.ConnectionError: If a different server answers. If none does, `error` is raised.
        """
        node.route()
        try:
            with self._world.plain_client(node) as client:
                client.connection_pool.get_connection()
        except UnverifiedError:
            raise
        except redis.RedisError as failure:
            raise error(str(failure)) from failure

    def _benchmark_command(
        self, test: str | Sequence[str | bytes], node: str, payload: int
    ) -> list[Any]:
        if not isinstance(test, str):
            words = list(test)
            if not words:
                raise ValueError("a command must not be empty")
            if not rules.is_plain_read(command := rules.command_word(words[0])):
                self._require_drills(f"a load of {command}")
            return words
        word = test.upper()
        if word not in _BENCHMARK_TESTS:
            raise ValueError(
                f"test must be one of {', '.join(_BENCHMARK_TESTS)}, or a command as a list"
            )
        if word == "PING":
            return [word]
        more = ["x" * payload, "EX", str(self.keys_expire_s)] if word == "SET" else []
        return [word, self._key_at(node, "measured"), *more]

    def _key_at(self, node: str, name: str) -> str:
        """Return a key under the lab's prefix that the node serves."""
        key, finder = self._own_key(name), self._watcher.finder
        if not (isinstance(finder, ReplicationFinder) and finder.is_sharded):
            return key
        # Without CLUSTER there is no slot map, but a node redirects keys that are not its own.
        for number in range(_MAX_HASH_TAG_ATTEMPTS):
            try:
                self._backend.observer(node).get(tagged := f"{key}:{{{number}}}")
            except MovedError:
                continue
            return tagged
        raise ValueError(f"{node} serves no slots: use a master")

    def _check_rate(self, rate: float) -> None:
        """Validate a writer's rate; one above `WRITE_RATE_MAX` needs `drills=True`."""
        check_rate(rate, "writes")
        if rate > rules.WRITE_RATE_MAX:
            self._require_drills(f"a writer with rate={rate:g}")

    def _fixed_writer(self, node: NodeHandle, rate: float) -> FixedWriter:
        """Start a writer that always writes to one node and ignores failovers."""
        name = self._key_at(node.name, f"write-{len(self._started) + 1}")
        writer = FixedWriter(cast("Any", self._backend), node, name=name, rate=rate)
        self._started.append(writer)
        return writer

    # -- the caller's own commands, which are sent as they are -------------------------------------

    client = DelegatedMethod[Any]()

    def async_client(self, node: NodeRef | None = None, **options: Any) -> Any:
        """Return an asyncio redis-py client, for `node` only if you name one."""
        client: Any = self._backend.async_client(node, **options)
        client.attached_lab = self  # for `Application.trace`, which gets only the client
        return client

    def cli(self, command: str, node: NodeRef | None = None, *, password: str | None = None) -> str:
        """Run a command and return redis-cli's output. It is authenticated, but not checked.

        Args:
            command: The command line, such as "INFO memory".
            node: The server. None means the master, or the first node.
            password: A password to use instead of the lab's.
        """
        talk = self._cli_connection(node, password, timeout_s=None)
        try:
            return cast("str", self.run(talk.run_line(command)))
        finally:
            if not self.closed:
                self.run(talk.close())

    def exchange(
        self,
        data: bytes,
        node: NodeRef | None = None,
        *,
        wait_s: float = 1.0,
        silence_s: float = SILENCE_S,
    ) -> bytes:
        """Send raw bytes on a new, unauthenticated connection and return the response."""
        check_bytes(data, "exchange")
        target = self._node(node)
        self._verify(target, ConnectionError)
        endpoint = target.route()

        async def send() -> bytes:
            streams = await self._world.connector.open(endpoint)
            return await exchange_over(*streams, data, wait_s, silence_s)

        return cast("bytes", self.run(send()))

    def _cli_connection(
        self, node: NodeRef | None, password: str | None, *, timeout_s: float | None
    ) -> CliConnection:
        target = self._node(node)
        access = self._world.access_of(target)
        return NodeCliSession(
            target, access, self._world.connector, password=password, timeout_s=timeout_s
        )

    def _node(self, node: NodeRef | None) -> Node:
        """Look up a node in the lab's directory; None selects the default node."""
        return self._world.members.named(self._backend.name_of(node))

    # -- drills ------------------------------------------------------------------------------------

    def pause_writes(self, seconds: float = 5.0, node: NodeRef | None = None) -> None:
        """Pause writes with `CLIENT PAUSE ... WRITE`; reads continue.

        Args:
            seconds: The duration, at most 30.
            node: The server. None means the master, or the first node.

        Raises:
            DrillsOffError: If drills are not allowed.
            ValueError: If the duration is out of range.
        """
        if not 0 < seconds <= rules.PAUSE_SECONDS_MAX:
            raise ValueError(
                f"writes can be paused for at most {rules.PAUSE_SECONDS_MAX:g} seconds"
            )
        name = self._backend.name_of(node)
        self._require_drills(f"CLIENT PAUSE at {name}")
        milliseconds = round(seconds * 1000)
        self._backend.observer(name).execute_command("CLIENT", "PAUSE", milliseconds, "WRITE")
        detail = tr_record("writes wait for up to {seconds:g} s", seconds=seconds)
        self._world.journal.event(name, "pause", detail)

    def resume_writes(self, node: NodeRef | None = None) -> None:
        """Send `CLIENT UNPAUSE`. This needs drills, since the pause may be an operator's."""
        name = self._backend.name_of(node)
        self._require_drills(f"CLIENT UNPAUSE at {name}")
        self._backend.observer(name).execute_command("CLIENT", "UNPAUSE")
        self._world.journal.event(name, "resume", tr_record("writes go on"))

    def _require_drills(self, action: str) -> None:
        """Raise DrillsOffError unless the lab allows disruptive actions (`drills=True`)."""
        if not self.drills:
            raise DrillsOffError(
                f"{action} may disrupt other clients. To allow it, attach with drills=True"
            )

    # -- unsupported operations, which raise an explanatory error ---------------------------------

    kill = power_off = restart = pause = resume = drift = jump = refuse
    cut = partition = delay = drop = heal = files = put_files = disk = refuse
    fork = from_scenario = refuse
    faults = roles = property(lambda _self: Refusing(), doc="Raises WorldError when it is used.")
    _recorder = Refusing()  # it can replay a client's bytes

    def failover(self, *_nodes: Any, **_options: Any) -> None:
        """Raise WorldError: only Sentinels and clusters can be asked for a failover."""
        raise WorldError(
            "a failover needs Sentinels or a cluster, and this lab has neither. If Sentinels watch"
            " these servers, attach to one of them"
        )

    def scenario(self) -> NoReturn:
        """Raise ValueError: what happened to these servers cannot be replayed."""
        raise ValueError("scenarios are not available for attached servers")

    def benchmark(self, *_words: str, **_options: Any) -> NoReturn:
        """Raise WorldError: it would write keys that are not the lab's own. Use `measure`."""
        raise WorldError("a benchmark would leave untracked keys behind: use lab.measure")


def _may_write(test: str | Sequence[str | bytes]) -> bool:
    """Whether a benchmark test or a custom command writes data."""
    if isinstance(test, str):
        return test.upper() == "SET"
    return any(rules.is_write(rules.command_word(word)) for word in test[:1])


# `%redis` finds a notebook's lab by its type. A virtual subclass inherits nothing.
Lab.register(AttachedLab)
