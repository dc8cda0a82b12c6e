"""The base class of the `live` and `redis` worlds, which run in real time on real sockets.

`RealWorld` owns what they share: addresses and routing (`routes.py`), one background thread
(`loop_thread.py`), a directory for files (`workspace.py`), clients and events. Each subclass
chooses a default kind of node (`factory.py`).
"""

from __future__ import annotations

import socket
import time
from abc import abstractmethod
from collections.abc import Callable, Collection, Coroutine, Iterator, Mapping, Sequence
from contextlib import suppress
from pathlib import Path, PurePosixPath
from random import Random
from threading import Event as Flag
from threading import Lock, Timer, current_thread
from typing import TYPE_CHECKING, Any, NoReturn

import redis
import redis.asyncio
from redis.backoff import ExponentialWithJitterBackoff
from redis.retry import Retry

from redislab.i18n.records import tr_record
from redislab.worlds import progress
from redislab.worlds.base import (
    CLIENT,
    CLIENT_RETRIES,
    OBSERVER,
    Address,
    LogLine,
    NodeHandle,
    NodeSpec,
    Relayed,
    State,
    WorldError,
    check_seconds,
    host_name,
)
from redislab.worlds.client_cleanup import close_client
from redislab.worlds.common import CommonWorld, Links
from redislab.worlds.floating_ip import FloatingAddress
from redislab.worlds.nodes import (
    check_program,
    config_name,
    has_bus,
    node_name,
    render_config,
    requested_port,
)
from redislab.worlds.programs import Server
from redislab.worlds.provided import ScriptFunction, ScriptRegistry, ScriptServer
from redislab.worlds.proxies import is_proxy
from redislab.worlds.real import descriptors
from redislab.worlds.real.connections import (
    RoutedAsyncConnection,
    RoutedConnection,
    RouteLookup,
    routed,
)
from redislab.worlds.real.datafiles import clear_directory, read_files
from redislab.worlds.real.journal import EventJournal
from redislab.worlds.real.loop_thread import CLOSE_SECONDS_MAX, LoopThread, Owner
from redislab.worlds.real.node import RealNode
from redislab.worlds.real.ports import LOCALHOST, chosen_port, node_port
from redislab.worlds.real.routes import NodeSite, Route, Routes, is_address_in_use
from redislab.worlds.real.socket_owner import make_owner_finder
from redislab.worlds.real.workspace import Workspace
from redislab.worlds.retries import set_async_retry

if TYPE_CHECKING:
    from ssl import SSLContext

    from redislab.worlds.sim.disk import SimDisk


# The number of ports to try, since a port that looks free may be taken before it is bound.
PORT_TRIES = 5
# The directory of the scripts that a lab provides.
SCRIPTS_DIRECTORY = "programs"
# The file descriptors that starting a node may take, for its listeners, files and pipes.
_DESCRIPTORS_TO_START = 8
# Even the coarse clock of Windows advances within this time.
_CLOCK_TICK_SECONDS = 0.02


class RealWorld(CommonWorld[RealNode]):
    """A world that runs nodes on real ports of 127.0.0.1, in real time.

    Args:
        seed: The seed for redislab's random numbers; timing is not deterministic.
        relayed: Whether to route all traffic between nodes through relays (`routes.py`), so that
            faults can be injected. With "outside", the lab's own clients bypass them until a fault.
        own_addresses: For tests: whether each host has its own loopback address. None enables that
            if the machine supports it.

    Attributes:
        began_at: The world's start time, in seconds since the epoch.
        provided: The scripts that the lab provides for nodes.
    """

    name: str

    def __init__(
        self, *, seed: int = 0, relayed: Relayed = False, own_addresses: bool | None = None
    ) -> None:
        self._began = time.monotonic()
        self.began_at = time.time()
        self._journal = EventJournal(self._began)
        super().__init__(seed, self._journal)
        self.workspace = Workspace()
        self._background: LoopThread | None = None
        self._routes = Routes(
            Random(f"network/{seed}"),
            self.background,
            relayed=relayed,
            own_addresses=own_addresses,
            meter=self.meter,
        )
        self._find_owner = make_owner_finder(self._processes) if relayed else None
        if self._find_owner is not None:
            self._routes.set_owner_finder(self._find_owner)
        self._owner = Owner(CLIENT)
        self._client_hosts: dict[str, None] = {CLIENT: None, OBSERVER: None}
        self._timers: list[Timer] = []
        self._timers_lock = Lock()
        # A scheduled action may be running in its thread when the world is closed.
        self._closed = Flag()
        self._closed_at: float | None = None
        self.provided = ScriptRegistry(self.schedule)
        self._script_server: ScriptServer | None = None

    @abstractmethod
    def make_node(self, spec: NodeSpec, handle: NodeHandle, site: NodeSite) -> RealNode:
        """Create a node of the kind that the spec asks for."""

    @property
    def now(self) -> float:
        """Seconds since the world started. The clock stops when the world is closed."""
        return (self._closed_at or time.monotonic()) - self._began

    @property
    def journal(self) -> EventJournal:
        """The journal of events."""
        return self._journal

    def background(self) -> LoopThread:
        """Return the thread that runs the world's loop, starting it on first use."""
        if self._background is None:
            if self._closed_at is not None:
                raise RuntimeError("the lab is closed")
            self._background = LoopThread(f"redislab-{self.name}")
            self._background.loop.routes = self._routes
        return self._background

    # -- nodes ---------------------------------------------------------------------------------

    def start(self, spec: NodeSpec) -> NodeHandle:
        """Start a node and wait until it listens.

        Raises:
            OSError: If a redislab node cannot bind its port.
            WorldError: If a process exits during startup; the message includes the end of its log.
        """
        is_auto_port = requested_port(spec) == 0
        for tries_left in reversed(range(PORT_TRIES)):
            handle = self._prepare(spec, is_retry=tries_left < PORT_TRIES - 1)
            try:
                self._create_and_launch(spec, handle)
            except (OSError, WorldError) as failure:
                if not (is_address_in_use(failure) and is_auto_port and tries_left):
                    raise
            else:
                break
        return handle

    def state(self, name: str) -> State:
        """Return a node's state; a node that exited on its own is "stopped"."""
        return self._node(name).poll()

    def kill(self, name: str) -> None:
        """Kill a node like `kill -9`."""
        node = self._node(name)
        if node.poll() in {"running", "paused"}:
            # Mark it down first, so that new connections are refused immediately, as by a kernel.
            self.mark_down(node)
            node.kill()
            node.state = "killed"
            self._journal.event(name, "kill")

    def power_off(self, name: str, unsynced_fraction: float | None = None) -> NoReturn:
        """Raise WorldError: only the simulation can cut a node's power."""
        raise WorldError(
            f"cannot simulate a power failure for {name}, a real node. Use `kill`, or the"
            " world 'sim'"
        )

    def restart(self, name: str, *, wipe: bool = False, until_loaded: bool = True) -> None:
        """Restart a node at the same address, with its existing files unless `wipe` is set."""
        self.kill(name)
        node = self._node(name)
        if wipe:
            if not node.directory.is_relative_to(self.workspace.path):
                raise WorldError(f"the lab did not create {node.directory}: wipe it yourself")
            clear_directory(node.directory, keep=node.support_files)
        self._launch(node, until_loaded=until_loaded)

    def pause(self, name: str) -> None:
        """Suspend a node like `SIGSTOP`."""
        node = self._node(name)
        if node.poll() == "running":
            node.pause()
            node.state = "paused"
            self._journal.event(name, "pause")

    def resume(self, name: str) -> None:
        """Resume a node like `SIGCONT`."""
        node = self._node(name)
        if node.state == "paused":
            node.state = "running"
            self._journal.event(name, "resume")
            node.resume()

    def server_of(self, name: str) -> Server | None:
        """Return the implementation and version of a server or Sentinel, or None for a proxy."""
        return self._node(name).server or super().server_of(name)

    def log(self, name: str) -> str:
        """Return the text of a node's log."""
        return self._node(name).log()

    def log_lines(self, name: str, since: int = 0) -> list[LogLine]:
        """Return a node's log lines, skipping the first `since`."""
        return self._node(name).log_lines()[since:]

    def process_id(self, name: str) -> int:
        """Return a running node's process ID; raise WorldError if it has no process of its own."""
        node = self._node(name)
        node.poll()
        if node.process_id is None:
            raise WorldError(f"{name} is not running in its own process")
        return node.process_id

    def direct(self, name: str) -> Address:
        """Return the address that a node listens on, bypassing the relays."""
        return self._node(name).site.private_address

    def provide(self, name: str, call: ScriptFunction) -> str:
        """Register a function as a script that nodes can run, and return its path."""
        path = self.workspace.ensure_directory(SCRIPTS_DIRECTORY) / name
        self.provided.calls[str(path)] = call
        if hasattr(socket, "AF_UNIX"):  # otherwise only redislab nodes can run it
            if self._script_server is None:
                self._script_server = ScriptServer(self.provided, path.parent, self.schedule)
                self.background().call(self._script_server.open())
            self._script_server.write(path)
        return str(path)

    # -- clients -------------------------------------------------------------------------------

    def client_traffic(self) -> int:
        """Return a number that grows whenever a client connects to a node or sends it something."""
        return self._routes.client_traffic()

    def relay_all_clients(self) -> None:
        """Let the meter see the new connections of the lab's own clients, too."""
        self._routes.relay_all_clients()

    def settle_clients(self) -> None:
        """Wait until the meter has seen what the clients have sent so far."""
        self._routes.settle()

    def drop_handshakes(self, names: Collection[str]) -> None:
        """Let the client's new connections hang at exactly these nodes, if the system can."""
        if any(is_proxy(node.spec) and node.is_process for node in self._nodes.values()):
            # Its connections to the servers come from the same address as the client's.
            names = [name for name in names if self._nodes[name].spec.program != "redis"]
        self._routes.drop_handshakes(names)

    def addresses_seen_by(self, name: str, clients: Collection[Address]) -> list[Address]:
        """Return the source addresses that a node sees for these connections to its relay."""
        relays = self._routes.site(name).relays
        return relays[0].forwarding_addresses(clients) if relays else list(clients)

    def accept_tls(self, context: SSLContext) -> None:
        """Let clients also use TLS at the nodes' addresses. The relays decrypt it."""
        self._routes.tls = context

    def close_clients(self, keep: Collection[object]) -> None:
        """Close the clients that this world has created, except some."""
        closing = [each for each in self._clients if not any(each is x for x in keep)]
        self._clients = [each for each in self._clients if any(each is x for x in keep)]
        for client in closing:
            close_client(client)

    @property
    def has_background_work(self) -> bool:
        """Whether a scheduled call is pending, or a task of the lab's clients is running."""
        is_running = any(not task.done() for task in list(self._owner.tasks))
        return is_running or any(timer.is_alive() for timer in self._timers)

    # -- floating addresses -------------------------------------------------------------------

    def announce(self, name: str, node: str) -> None:
        """Send gratuitous ARP for a floating address from a node's host."""
        self._routes.announce(name, node, self._hosts())

    def send(
        self, source: str, target: str, data: bytes, on_arrival: Callable[[bytes], None]
    ) -> None:
        """Send a datagram from one host to another."""
        self._routes.send(source, target, data, on_arrival)

    def _create_floating_address(
        self, name: str, _handles: Sequence[NodeHandle]
    ) -> FloatingAddress:
        return self._routes.add_floating(name)

    # -- files ---------------------------------------------------------------------------------

    @property
    def directory(self) -> Path:
        """The parent of all node directories, which may not exist yet."""
        return self.workspace.path

    def files(self, name: str) -> dict[str, bytes]:
        """Return the contents of all files under a node's `dir`, by relative path."""
        node = self._node(name)
        return read_files(node.directory, node.support_files)

    def put_files(self, name: str, files: Mapping[str, bytes]) -> None:
        """Write files into a node's `dir`."""
        directory = self._node(name).directory
        self.workspace.ensure_directory(name)
        for path, data in files.items():
            target = directory / PurePosixPath(path)
            target.parent.mkdir(parents=True, exist_ok=True)
            target.write_bytes(data)
        self._node(name).update_disk_limit()

    def remove_file(self, name: str, path: str) -> None:
        """Delete a file under a node's `dir`."""
        (self._node(name).directory / PurePosixPath(path)).unlink(missing_ok=True)
        self._node(name).update_disk_limit()

    def limit_disk(self, name: str, size: int) -> None:
        """Set the size of a node's disk in bytes; `disk_limit.py` says how a real one differs."""
        self._node(name).limit_disk(size)

    def config_file(self, name: str) -> bytes:
        """Return a node's configuration file."""
        node = self._node(name)
        return (node.home / config_name(node.spec)).read_bytes()

    def put_config_file(self, name: str, data: bytes) -> None:
        """Replace a node's configuration file."""
        node = self._node(name)
        (node.home / config_name(node.spec)).write_bytes(data)

    def disk(self, name: str) -> SimDisk:
        """Raise WorldError: only the simulation has simulated disks."""
        raise WorldError(
            f"{name} uses real files: read them with `files`; only the world 'sim' has disks"
            " with fault injection"
        )

    # -- time and code -------------------------------------------------------------------------

    def run[T](self, coroutine: Coroutine[Any, Any, T], timeout: float | None = None) -> T:
        """Run a coroutine on the world's loop, and return its result.

        Raises:
            TimeoutError: If it does not finish within `timeout` seconds.
        """
        return self.background().call(coroutine, self._owner, timeout)

    def check_idle(self) -> None:
        """Raise RuntimeError if called from the background thread."""
        if self._background is not None:
            self._background.check_not_in_loop()

    def run_for(self, seconds: float) -> None:
        """Sleep for `seconds`.

        Raises:
            RuntimeError: As soon as the world is closed.
            OSError: If nodes can't connect to each other for lack of file descriptors.
        """
        self.check_idle()
        began = self.now
        is_measurable = check_seconds(seconds) >= _CLOCK_TICK_SECONDS
        if is_measurable and not self._closed.wait(_CLOCK_TICK_SECONDS) and self.now == began:
            raise RuntimeError(
                "time.monotonic stands still, so the lab can't keep time. With freezegun, use"
                " freeze_time(..., ignore=['redislab'], real_asyncio=True)"
            )
        if progress.wait(self._closed, max(0.0, began + seconds - self.now)):
            raise RuntimeError("the lab is closed")
        descriptors.require(2 * descriptors.PER_HOP)

    def run_until(self, moment: float) -> None:
        """Sleep until `moment` on the world's clock, possibly a few microseconds longer."""
        self.run_for(max(0.0, moment - self.now))

    def schedule(self, seconds: float, action: Callable[[], object]) -> None:
        """Call `action` after `seconds`, in a separate thread."""
        timer = Timer(check_seconds(seconds), action)
        timer.name, timer.daemon = f"redislab-after-{seconds:g}-s", True
        with self._timers_lock:
            if self._closed.is_set():
                raise RuntimeError("the lab is closed")
            timer.start()
            self._timers = [*(each for each in self._timers if each.is_alive()), timer]

    def close(self) -> None:
        """Stop all nodes and release all resources."""
        with self._timers_lock:
            if self._closed.is_set():
                return
            self._closed.set()
        for timer in self._timers:
            timer.cancel()
        if self._background is not None:
            self._background.is_closing = True
        try:
            for node in list(self._nodes.values()):
                if node.state in {"running", "paused"}:
                    node.kill()
                    node.state = "stopped"
            for node in list(self._nodes.values()):
                with suppress(OSError):  # a node that never ran has no log
                    node.cache_log()
        finally:
            self._closed_at = time.monotonic()
            if self._background is not None:
                self._routes.close()
                if self._script_server is not None:
                    self._background.run_callback(self._script_server.close)
            for client in self._clients:
                close_client(client)
            self._clients.clear()
            for timer in self._timers:
                if timer is not current_thread():
                    timer.join(CLOSE_SECONDS_MAX)
            if self._background is not None:
                self._background.close()
            self.workspace.close()

    def mark_down(self, node: RealNode) -> None:
        """Record that a node has stopped listening."""
        node.process_id = None
        self._routes.set_status(node.handle.name, up=False)

    # -- internals ----------------------------------------------------------------------------

    def _create_and_launch(self, spec: NodeSpec, handle: NodeHandle) -> None:
        name = handle.name
        site = self._routes.add(
            name,
            (handle.host, handle.port),
            with_bus=has_bus(spec),
            is_sentinel=spec.program == "sentinel",
        )
        try:
            node = self._nodes[name] = self.make_node(spec, handle, site)
            self._launch(node)
        except BaseException:
            self._nodes.pop(name, None)
            self._routes.remove(name)
            raise

    def _launch(self, node: RealNode, *, until_loaded: bool = True) -> None:
        """Start a node's next run, mark its routes as up, and record a "start" event."""
        descriptors.require(_DESCRIPTORS_TO_START)
        node.runs += 1
        node.launch(until_loaded=until_loaded)
        node.state = "running"
        if self._closed.is_set():  # another thread closed the world during startup
            node.kill()
            node.state = "stopped"
            raise RuntimeError("the lab is closed")
        self._routes.set_status(node.handle.name, up=True)
        detail = tr_record("listens on port {port}", port=node.handle.port)
        self._journal.event(node.handle.name, "start", detail)

    def _prepare(self, spec: NodeSpec, *, is_retry: bool = False) -> NodeHandle:
        """Validate a spec, and choose the new node's name and public address."""
        if self._closed.is_set():
            raise RuntimeError("the lab is closed")
        check_program(spec)
        descriptors.require(_DESCRIPTORS_TO_START)
        port = chosen_port(requested_port(spec)) or node_port(
            spec.name or str(len(self._nodes)),
            with_bus=has_bus(spec) or is_proxy(spec),
            is_retry=is_retry,
        )
        name = node_name(spec, port)
        self._check_new(name)
        host = str(spec.config.get("bind", LOCALHOST)).split()[0].lstrip("-")
        return NodeHandle(name, LOCALHOST if host in {"*", "0.0.0.0"} else host, port)

    def _check_reload(self, node: RealNode, spec: NodeSpec) -> None:
        node.check_reload(spec)

    def _reload(self, node: RealNode) -> None:
        name = node.handle.name
        path = self.workspace.ensure_directory(name) / config_name(node.spec)
        path.write_bytes(render_config(node.spec, node.site.private_address, {}))
        state = node.poll()
        if state in {"running", "paused"} and not node.reload():
            self.restart(name)
            if state == "paused":
                self.pause(name)

    def _check_fault(self, a: str, b: str) -> None:
        if self._find_owner is not None:
            return
        # The relays take the connections of these nodes for the client's, or never see them.
        anonymous = [
            name
            for name, node in self._nodes.items()
            if node.is_process
            and (is_proxy(node.spec) or "bind-source-addr" not in node.site.directives)
        ]
        problem = "this machine can't tell which process a connection comes from. Install psutil"
        if not self._routes.relayed:
            problem = "the lab has no relay between nodes. Create it with relayed=True"
        if {a, b} <= self._nodes.keys() and {a, b} & set(anonymous):
            raise WorldError(f"a fault between {a} and {b} would have no effect, because {problem}")
        if self._routes.relayed is True and CLIENT in {a, b} and set(anonymous) - {a, b}:
            raise WorldError(
                f"a fault of the client would also hit connections between nodes, because {problem}"
            )

    def _processes(self) -> Iterator[tuple[str, int]]:
        """Yield the name and process ID of each node that has its own process."""
        for name, node in list(self._nodes.items()):
            if node.process_id is not None:
                yield name, node.process_id

    def _hosts(self) -> list[str]:
        return [*self._client_hosts, *self._nodes]

    @property
    def _links(self) -> Links:
        return self._routes

    def connection_class(self, at: str, options: dict[str, Any]) -> type[redis.Connection]:
        """Return the blocking connection class for a host, and add defaults to `options`."""
        options.setdefault("retry", Retry(ExponentialWithJitterBackoff(), CLIENT_RETRIES))
        find = self._route_lookup_for(at)

        def dial(host: str, port: int) -> Route | None:
            self.check_idle()  # blocking the loop would stop its nodes from replying
            return find(host, port)

        return routed(RoutedConnection, dial)

    def async_connection_class(
        self, at: str, options: dict[str, Any]
    ) -> type[redis.asyncio.Connection]:
        """Return the asyncio connection class for a host, and add defaults to `options`."""
        set_async_retry(options, ExponentialWithJitterBackoff())
        return routed(RoutedAsyncConnection, self._route_lookup_for(at))

    def _route_lookup_for(self, at: str) -> RouteLookup:
        """Register the client host `at`, and return a function that looks up its routes."""
        name = host_name(at)
        self._client_hosts.setdefault(name)

        def dial(host: str, port: int) -> Route | None:
            return self._routes.dial(name, host, port)

        return dial
