"""The `sim` world: nodes on the deterministic loop, with virtual time and a simulated network.

The simulation only runs while a caller waits: time passes when a client waits for a reply, in `run`
and in `run_for`. The same seed gives the same history, byte for byte.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import Callable, Coroutine, Iterable, Mapping, Sequence
from dataclasses import replace
from random import Random
from typing import TYPE_CHECKING, Any, cast

import redis
import redis.asyncio

from redislab.i18n.records import tr_record
from redislab.worlds.base import (
    BUS_PORT_OFFSET,
    CLIENT,
    OBSERVER,
    Address,
    AnyClient,
    LogLine,
    NodeHandle,
    NodeSpec,
    State,
    WorldError,
    add_jump,
    check_fraction,
    check_seconds,
    host_name,
)
from redislab.worlds.client_cleanup import aclose_client
from redislab.worlds.common import CommonWorld, Links
from redislab.worlds.floating_ip import FloatingAddress
from redislab.worlds.nodes import (
    Directives,
    LogLines,
    NodeFactory,
    Reloadable,
    Runnable,
    check_program,
    check_reload,
    config_name,
    directives,
    has_bus,
    node_factory,
    node_name,
    pool_config,
    render_config,
    requested_port,
    start,
)
from redislab.worlds.provided import ScriptFunction, ScriptRegistry
from redislab.worlds.proxies import is_proxy, stats_port
from redislab.worlds.sim import blocking
from redislab.worlds.sim.client import Driver, asyncio_connections, blocking_connections
from redislab.worlds.sim.containers import Containers
from redislab.worlds.sim.disk import SimDisk
from redislab.worlds.sim.faults import NetworkSettings
from redislab.worlds.sim.hosts import Process
from redislab.worlds.sim.journal import BYTES_MAX, MESSAGES_MAX, Journal
from redislab.worlds.sim.loop import MAX_WAIT_SECONDS, SimLoop
from redislab.worlds.sim.work import Work, Worker

if TYPE_CHECKING:
    from redislab.server import Environment


# Every simulation begins at the same moment, in seconds since the epoch: 2025-01-01, 00:00 UTC.
EPOCH = 1_735_689_600.0
# The port of the first node of each program; later nodes get the next free ports.
FIRST_PORTS = {"redis": 6379, "sentinel": 26379, "proxy": 22121}
# The port of the first floating address (virtual IP); later ones count up from it.
FLOATING_PORT = 22100
# A node's timers fire more often by the same factor, and each one costs real time.
MAX_CLOCK_RATE = 10_000
DATA_DIRECTORY = "/data"
# The simulated directory of the scripts that `SimWorld.provide` registers.
PROGRAM_DIRECTORY = "/usr/local/bin"


class _SimNode:
    """A simulated node: its spec, disk, log and current instance."""

    def __init__(self, spec: NodeSpec, handle: NodeHandle, disk: SimDisk) -> None:
        self.spec = spec
        self.handle = handle
        self.disk = disk
        self.file = f"{disk.directory}/{config_name(spec)}"
        self.runs = 0
        self.running: Runnable | None = None
        self.state: State = "stopped"
        self.log = LogLines()
        # The reload task started on resume; a loop holds only weak references to its tasks.
        self.task: asyncio.Task[bool] | None = None


class SimWorld(CommonWorld[_SimNode]):
    """The world that runs redislab nodes in virtual time.

    Args:
        seed: The seed for all randomness.
        faults: The network's fault settings.
        work: The CPU cost of serving requests; with None, nodes are never busy.
        messages_max: The number of messages that the journal keeps; None keeps all.
        bytes_max: The total size of the messages that it keeps; None keeps all.
        max_wait_s: The virtual seconds after which a call without a timeout is treated as a
            deadlock.
        make_node: A factory for all nodes, for tests; see `nodes.py`.

    Attributes:
        began_at: The world's start time in seconds since the epoch, which is always the same.
        log_watchers: Called with the node's name and each log line as it is written.
        containers: The addresses, published ports and stalls of the nodes that are containers.
    """

    name = "sim"
    began_at = EPOCH

    def __init__(
        self,
        *,
        seed: int = 0,
        faults: NetworkSettings | None = None,
        work: Work | None = None,
        messages_max: int | None = MESSAGES_MAX,
        bytes_max: int | None = BYTES_MAX,
        max_wait_s: float = MAX_WAIT_SECONDS,
        make_node: NodeFactory | None = None,
    ) -> None:
        self._journal = Journal(lambda: self.loop.now, messages_max, bytes_max)
        super().__init__(seed, self._journal)
        self._make_node = make_node
        self._work = work
        self.loop = SimLoop(seed, faults, self._journal, max_wait_s)
        self.loop.one_thread.expires_within = self._expires_within
        self.network = self.loop.network
        self.network.meter = self.meter
        self.containers = Containers(self.network, lambda name: self.state(name) == "running")
        self.log_watchers: list[Callable[[str, LogLine], object]] = []
        self._provided = ScriptRegistry(self.schedule)
        self._client_random = Random(f"clients/{seed}")
        self.network.process(CLIENT)
        self.network.process(OBSERVER)
        blocking.install(self.loop)

    @property
    def now(self) -> float:
        """Virtual seconds since the world began."""
        return self.loop.now

    @property
    def journal(self) -> Journal:
        """Every message and every event."""
        return self._journal

    # -- nodes ---------------------------------------------------------------------------------

    def start(self, spec: NodeSpec) -> NodeHandle:
        """Start a node and wait until it listens."""
        check_program(spec)
        if spec.real:
            raise WorldError(
                "the world 'sim' cannot run real programs: use world='live' or 'redis'"
            )
        port = requested_port(spec) or self._free_port(spec)
        name = node_name(spec, port)
        self._check_new(name)
        ip = self.containers.assign(name, port) if spec.container else self.network.host(name).ip
        handle = NodeHandle(name, name if spec.container == "names" else ip, port)
        node = self._nodes[name] = _SimNode(spec, handle, self._new_disk(spec, name))
        self.network.assign_address((ip, port), name)
        self.loop.addresses.add((handle.host, port))
        if is_proxy(spec):
            self.network.assign_address((handle.host, stats_port(port)), name)
        if has_bus(spec):
            self.network.assign_address((handle.host, port + BUS_PORT_OFFSET), name)
        try:
            self._launch(node)
        except BaseException:
            self.network.kill(name)
            del self._nodes[name]
            raise
        return handle

    def state(self, name: str) -> State:
        """Return a node's state."""
        return self._node(name).state

    def kill(self, name: str) -> None:
        """Kill a node like `kill -9`."""
        self.loop.one_thread.check()
        node = self._node(name)
        self.network.kill(name)
        self._record_exit(node, "killed", "kill")

    def power_off(self, name: str, unsynced_fraction: float | None = None) -> None:
        """Cut the power of a node's host. Its connections go silent without notifying peers.

        Args:
            name: The host name.
            unsynced_fraction: The fraction of unsynced data that reached the disk anyway; see
                `SimDisk.lose_power`.
        """
        node = self._node(name)
        if unsynced_fraction is not None:
            check_fraction(unsynced_fraction, "unsynced_fraction")
        self.network.crash(name)
        self._record_exit(node, "crashed", "crash")
        node.disk.lose_power(unsynced_fraction)

    def restart(self, name: str, *, wipe: bool = False, until_loaded: bool = True) -> None:
        """Restart a node at the same address, with its existing disk unless `wipe` is set."""
        node = self._node(name)
        self.loop.check_idle()  # before changing anything
        if node.state in {"running", "paused"}:
            self.kill(name)
        if wipe:
            config = node.disk.files()[node.file]
            node.disk.wipe()
            node.disk.put({node.file: config})
        self.network.boot(name)
        self._launch(node, until_loaded=until_loaded)

    def move(self, name: str, ip: str | None = None) -> None:
        """Give a stopped container another IP address, by default one that was never used.

        Raises:
            WorldError: The node is no container, is running, or the address is in use.
        """
        node = self._node(name)
        if not node.spec.container or node.running is not None:
            raise WorldError(f"only a stopped container can move, and {name} is not one")
        ip = self.containers.assign(name, node.handle.port, ip)
        if node.spec.container == "ips":
            node.handle = replace(node.handle, host=ip)
            self.loop.addresses.add((ip, node.handle.port))

    def first_config_file(self, name: str) -> bytes:
        """Return the configuration file that a node first started with."""
        node = self._node(name)
        return render_config(node.spec, self.direct(name), _directives(node))

    def pause(self, name: str) -> None:
        """Suspend a node like `SIGSTOP`."""
        node = self._node(name)
        if node.state == "running":
            self.network.pause(name)
            node.state = "paused"
            self._journal.event(name, "pause")

    def resume(self, name: str) -> None:
        """Resume a node like `SIGCONT`."""
        node = self._node(name)
        if node.state == "paused":
            node.state = "running"
            self._journal.event(name, "resume")
            self.network.resume(name)

    def drift(self, name: str, rate: float) -> None:
        """Make a host's clock run `rate` times as fast as true time."""
        self._check_hosts(name)
        if rate > MAX_CLOCK_RATE:
            raise ValueError(f"a clock's rate must be at most {MAX_CLOCK_RATE:,}, not {rate!r}")
        self.network.set_clock(name, rate=rate)
        self._journal.event(name, "drift", tr_record("clock runs at {rate:g}", rate=rate))

    def jump(self, name: str, seconds: float) -> None:
        """Make a host's clock jump ahead by `seconds`, or back if negative."""
        self._check_hosts(name)
        in_cluster = name in self._nodes and has_bus(self._nodes[name].spec)
        add_jump(self.network.host(name).clock.jumped, seconds, in_cluster=in_cluster)
        self.network.set_clock(name, jump=seconds)
        detail = tr_record("clock jumps by {seconds:g} s", seconds=seconds)
        self._journal.event(name, "jump", detail)

    def log(self, name: str) -> str:
        """Return the text of a node's log."""
        return self._node(name).log.text()

    def log_lines(self, name: str, since: int = 0) -> list[LogLine]:
        """Return a node's log lines, skipping the first `since`."""
        return self._node(name).log.lines(since)

    def running(self, name: str) -> Any:
        """Return the node object for white-box inspection, or None if it is not running."""
        return self._node(name).running

    def busy_seconds(self, name: str) -> float:
        """Return for how much longer a running node's thread is busy with the work it has begun."""
        process = self.network.host(name).process if self.state(name) == "running" else None
        return process.worker.now - self.loop.now if process and process.worker else 0.0

    def direct(self, name: str) -> Address:
        """Return the address that a node listens on."""
        handle = self._node(name).handle
        return handle.host, handle.port

    def provide(self, name: str, call: ScriptFunction) -> str:
        """Register a function as a script that nodes can run, and return its path."""
        path = f"{PROGRAM_DIRECTORY}/{name}"
        self._provided.calls[path] = call
        return path

    # -- floating addresses -------------------------------------------------------------------

    def announce(self, name: str, node: str) -> None:
        """Send gratuitous ARP for a floating address from a node's host."""
        receivers = [each for each in self.network.hosts if self.network.reaches(node, each)]
        self._floating[name].announce(node, receivers, self.now)

    def send(
        self, source: str, target: str, data: bytes, on_arrival: Callable[[bytes], None]
    ) -> None:
        """Send a datagram from one host to another."""
        self.network.send(source, target, data, on_arrival)

    def _create_floating_address(self, name: str, handles: Sequence[NodeHandle]) -> FloatingAddress:
        port = FLOATING_PORT + len(self._floating)
        floating = FloatingAddress(NodeHandle(name, self.network.plan.host, port))
        self.loop.addresses.add((floating.handle.host, port))
        backends = {each.name: (each.host, each.port) for each in handles}
        self.network.add_floating(floating, backends)
        return floating

    # -- disks ---------------------------------------------------------------------------------

    def disk(self, name: str) -> SimDisk:
        """Return a node's simulated disk."""
        return self._node(name).disk

    def files(self, name: str) -> dict[str, bytes]:
        """Return the files under a node's `dir` as programs see them, by relative path."""
        node = self._node(name)
        root = f"{node.disk.directory}/"
        return {
            path.removeprefix(root): data
            for path, data in node.disk.files().items()
            if path.startswith(root) and path != node.file
        }

    def put_files(self, name: str, files: Mapping[str, bytes]) -> None:
        """Write files into a node's `dir`."""
        disk = self._node(name).disk
        disk.put({f"{disk.directory}/{path}": data for path, data in files.items()})

    def remove_file(self, name: str, path: str) -> None:
        """Delete a file under a node's `dir`."""
        disk = self._node(name).disk
        disk.unlink(f"{disk.directory}/{path}")

    def limit_disk(self, name: str, size: int) -> None:
        """Set the size of a node's disk, in bytes."""
        self._node(name).disk.capacity_bytes = size

    def config_file(self, name: str) -> bytes:
        """Return a node's configuration file."""
        node = self._node(name)
        return bytes(node.disk.inode(node.file).content)

    def put_config_file(self, name: str, data: bytes) -> None:
        """Replace a node's configuration file."""
        node = self._node(name)
        node.disk.put({node.file: data})

    # -- time and code -------------------------------------------------------------------------

    def run[T](self, coroutine: Coroutine[Any, Any, T], timeout: float | None = None) -> T:
        """Run a coroutine in virtual time and return its result.

        The coroutine is canceled if it does not finish or the run is interrupted.

        Raises:
            TimeoutError: If it does not finish within `timeout` virtual seconds.
            DeadlockError: If it can never finish.
        """
        if timeout is not None:
            coroutine = _run_with_timeout(coroutine, timeout)
        return self._run_as(self.network.process(CLIENT), coroutine)

    def client_traffic(self) -> int:
        """Return the number of packets that hosts other than the nodes have sent."""
        return self.network.packets_from(self.network.hosts.keys() - {OBSERVER, *self._nodes})

    def check_thread(self) -> None:
        """Raise RuntimeError if this thread would get a wrong reply; see `threads.py`."""
        self.loop.one_thread.note_use()

    def check_idle(self) -> None:
        """Raise RuntimeError if the simulation is running."""
        self.loop.check_idle()

    def run_for(self, seconds: float) -> None:
        """Advance virtual time by `seconds`."""
        with self.loop.one_thread:
            self.loop.run_for(check_seconds(seconds))

    def run_until(self, moment: float) -> None:
        """Advance virtual time to exactly `moment`."""
        check_seconds(moment - self.now)
        with self.loop.one_thread:
            self.loop.run_until(moment)

    def schedule(self, seconds: float, action: Callable[[], object]) -> None:
        """Call `action` after `seconds` of virtual time, suspending the current run meanwhile."""
        self.loop.schedule_between_runs(check_seconds(seconds), action)

    def close(self) -> None:
        """Close all clients and stop the simulation."""
        if self.loop.is_closed():
            return
        with contextlib.suppress(Exception):
            self._run_as(self.network.process(OBSERVER), _close_clients(self._clients))
        self.loop.close()
        blocking.uninstall(self.loop)
        self._clients.clear()
        for node in self._nodes.values():
            if node.state in {"running", "paused"}:
                node.state = "stopped"

    # -- internals ----------------------------------------------------------------------------

    def _launch(self, node: _SimNode, *, until_loaded: bool = True) -> None:
        """Start a node's simulated process, writing its configuration file on the first run."""
        name = node.handle.name
        process = self.network.process(name)
        if self._work is not None:
            process.worker = Worker(self._work, process, self.loop)
        node.runs += 1
        if node.runs == 1:
            node.disk.put({node.file: self.first_config_file(name)})
        make_node = self._make_node or node_factory(node.spec, node.handle.port)
        running = process.context.run(make_node, node.file, self._environment(node, process))
        try:
            self._run_as(process, start(running, name, node.log, until_loaded=until_loaded))
        except BaseException:
            self.network.kill(name)
            node.disk.detach()
            node.state = "stopped"
            raise
        node.state = "running"
        node.running = running
        detail = tr_record("listens on port {port}", port=node.handle.port)
        self._journal.event(name, "start", detail)
        self._watch(node, running)

    def _environment(self, node: _SimNode, process: Process) -> Environment:
        """Build a node's `Environment` from its simulated clock, log and random source."""
        from redislab.server import Environment

        clock, worker = process.host.clock, process.worker
        scale = self._work.element_scale if self._work is not None else 0.0
        metered = worker if scale else None

        def log(line: str) -> None:
            if process.state != "dead":
                entry = node.log.append(self.loop.now, line)
                for watcher in self.log_watchers:
                    watcher(node.handle.name, entry)

        return Environment(
            name=node.handle.name,
            random=Random(f"{node.handle.name}/{node.runs}/{self.seed}"),
            unix_time=lambda: EPOCH + clock.to_local(self.loop.now),
            clock=lambda: clock.to_local(metered.now if metered else self.loop.now),
            log=log,
            process_id=process.number,
            cpu_time=lambda: (0.0, 0.0),
            rss=lambda: 0,
            disk=node.disk.mount(),
            directory=node.disk.directory,
            start_program=self._provided.start if self._provided.calls else None,
            programs=self._provided.calls,
            spend=metered.spend if metered else None,
            element_scale=scale,
            on_later_command=self.note_later_command,
            loopback=self.network.plan.host,
        )

    def _watch(self, node: _SimNode, running: Runnable) -> None:
        """Detect when a node stops on its own, as after SHUTDOWN."""
        stopped = getattr(running, "stopped", None)
        if stopped is None:
            return
        process = self.network.process(node.handle.name)

        async def end_process_when_stopped() -> None:
            await stopped.wait()
            # Let the node's last messages go out before its process ends.
            self.loop.schedule(self.loop.now, end_process, None)

        def end_process(_: object) -> None:
            if process.state != "dead":
                self.network.kill(node.handle.name)
                self._record_exit(node, "stopped", "stop")

        self.loop.create_task(end_process_when_stopped(), context=process.context.copy())

    def _record_exit(self, node: _SimNode, state: State, kind: str) -> None:
        """Set a stopped node's state, journal the event if it was up, and detach its disk."""
        if node.state in {"running", "paused"}:
            self._journal.event(node.handle.name, kind)
        node.state = state
        node.running = None
        node.disk.detach()

    def _run_as[T](self, process: Process, coroutine: Coroutine[Any, Any, T]) -> T:
        """Run a coroutine to completion in the context of a simulated process."""
        with contextlib.ExitStack() as stack:
            try:
                stack.enter_context(self.loop.one_thread)
                task = self.loop.create_task(coroutine, context=process.context.copy())
            except BaseException:
                coroutine.close()
                raise
            try:
                return self.loop.run_until_complete(task)
            except BaseException:
                # On an interrupt or deadlock, cancel the task so that it does not continue in a
                # later run.
                if not task.cancel() and not task.cancelled():
                    task.exception()  # retrieve it, or asyncio would log a warning
                raise

    def _expires_within(self, seconds: float) -> bool:
        """Return whether a key of any server expires within the next `seconds`."""
        servers: list[Any] = [node.running for node in self._nodes.values()]
        for server in (each for each in servers if hasattr(each, "engine")):
            now = server.now_ms()
            for database in server.engine.databases:
                if any(0 <= at - now < seconds * 1000 for at in database.expires.values()):
                    return True
        return False

    def _make_driver(self, at: str) -> Driver:
        """Return a `Driver` that runs the I/O of clients on the host `at`."""
        name = host_name(at)
        self.network.process(name)
        return Driver(self.loop, lambda: self.network.process(name), self._client_random)

    def _free_port(self, spec: NodeSpec) -> int:
        """Return the first unused port for the spec's program."""
        port = FIRST_PORTS[spec.program]
        while any(node.handle.port == port for node in self._nodes.values()):
            port += 1
        return port

    def _new_disk(self, spec: NodeSpec, name: str) -> SimDisk:
        def call_later(seconds: float, call: Callable[[], None]) -> None:
            self.loop.schedule(self.loop.now + seconds, lambda _: call(), None)

        return SimDisk(
            Random(f"disk/{name}/{self.seed}"),
            call_later,
            directory=str(spec.config.get("dir", DATA_DIRECTORY)),
            on_fault=lambda text: self._journal.event(name, "disk", text),
        )

    # -- implementation of `CommonWorld` ------------------------------------------------------

    def _check_reload(self, node: _SimNode, spec: NodeSpec) -> None:
        """Raise an error if the node cannot reload its configuration from `spec`."""
        check_reload(spec, node.handle, self.direct(node.handle.name))

    def _reload(self, node: _SimNode) -> None:
        """Rewrite a proxy's configuration file, and make the proxy reload it if it is up."""
        name, listen = node.handle.name, self.direct(node.handle.name)
        node.disk.put({node.file: render_config(node.spec, listen, {})})
        if node.running is None:
            return
        proxy = cast("Reloadable", node.running)
        process = self.network.process(name)

        def reload_config() -> Coroutine[Any, Any, bool]:
            return proxy.reload(pool_config(node.spec, listen, node.handle.port))

        if process.state == "running":
            self._run_as(process, reload_config())
            return

        def start_reload() -> None:
            # Use the configuration current at resume time, since pending signals coalesce.
            node.task = self.loop.create_task(reload_config())

        self.loop.call_soon(start_reload, context=process.context.copy())

    def _handle(self, name: str) -> NodeHandle:
        """Return where clients connect. They find a container by name, wherever it has moved."""
        handle = super()._handle(name)
        is_container = handle.name in self._nodes and self._nodes[handle.name].spec.container
        return replace(handle, host=handle.name) if is_container else handle

    def _hosts(self) -> Iterable[str]:
        return self.network.hosts

    @property
    def _links(self) -> Links:
        return self.network

    def connection_class(self, at: str, options: dict[str, Any]) -> type[redis.Connection]:
        """Return the blocking connection class for a host, and add defaults to `options`."""
        return blocking_connections(self._make_driver(at), options)

    def async_connection_class(
        self, at: str, options: dict[str, Any]
    ) -> type[redis.asyncio.Connection]:
        """Return the asyncio connection class for a host, and add defaults to `options`."""
        return asyncio_connections(self._make_driver(at), options, on_other_host=at != CLIENT)


def _directives(node: _SimNode) -> Directives:
    """Return the node's directives: those of its spec, plus its actual address."""
    config = directives(node.spec)
    config["port"] = str(node.handle.port)
    if node.spec.container:  # as in the official image
        config.setdefault("bind", "0.0.0.0")
        config.setdefault("protected-mode", "no")
    config.setdefault("bind", node.handle.host)
    config.pop("dir", None)  # the node already runs in that directory of the simulated disk
    return config


async def _close_clients(clients: list[AnyClient]) -> None:
    for client in clients:
        await aclose_client(client)


async def _run_with_timeout[T](coroutine: Coroutine[Any, Any, T], seconds: float) -> T:
    async with asyncio.timeout(seconds):
        return await coroutine


__all__ = ["EPOCH", "SimWorld"]
