"""`Node`: one Redis server on plain asyncio.

`Node` owns the keyspace, the clients and all server components, each of which has its own file. Its
lifecycle is `start`, then `stop` or `abort`. The periodic work of `serverCron` (`src/server.c` of
Redis 7.0) is in `cron.py`, and the listening sockets are in `listeners.py`.
"""

from __future__ import annotations

import asyncio
import math
import traceback
from collections.abc import Callable, Mapping, Sequence
from typing import TYPE_CHECKING, ClassVar

from redislab import unmocked
from redislab.engine.errors import CommandError
from redislab.engine.keyspace import Engine
from redislab.engine.table import Block, Handler, Reply
from redislab.server import prechecks, transactions
from redislab.server.access.acl import Acl
from redislab.server.blocking import Blocking
from redislab.server.clients.client import Client
from redislab.server.clients.limits import Limits
from redislab.server.clients.memory import ClientMemory
from redislab.server.clients.tracking import Tracking
from redislab.server.commands import all_entries, build_table, ordered_handlers, quick_commands
from redislab.server.configuration.apply import apply_all
from redislab.server.costs import meter_for
from redislab.server.cron import Cron
from redislab.server.environment import Environment
from redislab.server.events import Events
from redislab.server.eviction import Eviction
from redislab.server.exits import ExitError
from redislab.server.host import Router
from redislab.server.latency import LatencyMonitor
from redislab.server.later_commands import report_if_later
from redislab.server.listeners import Listeners
from redislab.server.log import LEVELS, Log
from redislab.server.migratesockets import MigrateSockets
from redislab.server.monitor import feed, redact
from redislab.server.names import VERSION
from redislab.server.outbox import Outbox
from redislab.server.persistence import Persistence
from redislab.server.propagation import Propagation
from redislab.server.pubsub import PubSub
from redislab.server.replication.replication import Replication
from redislab.server.scripting.scripts import Scripts
from redislab.server.session import Session
from redislab.server.shutdown import Shutdown
from redislab.server.slowlog import SlowLog
from redislab.server.stats import Stats
from redislab.server.timers import call_later
from redislab.server.tls import Tls
from redislab.server.transactions import Watches
from redislab.wire.resp import error

if TYPE_CHECKING:
    from redislab.server.commands import Command
    from redislab.server.configuration.config import Config

__all__ = ["Environment", "Node", "Router"]

_CROSS_PROTOCOL_WARNING = (
    "Possible SECURITY ATTACK detected. It looks like somebody is sending POST or Host: commands "
    "to Redis. This is likely due to an attacker attempting to use Cross Protocol Scripting to "
    "compromise your Redis instance. Connection aborted."
)


class Node:
    """One Redis node. A Sentinel is a node too, with different commands and no data.

    Args:
        config: The directives from redis.conf and the command line.
        environment: The node's clocks, random source and log.

    Attributes:
        quick_commands: The fast-path commands, which a session runs for a plain client without
            checks. Empty while a check on node state can fail (`allows_fast_path`).
        bounded_commands: Replaces `quick_commands` while `maxmemory` is set. A session runs these
            without checks once it has reserved memory for them (`Eviction.has_room_for`).
        current: The client whose command is running.
        title: The program name in the final log line.
        holds_data: Whether the node has data that can be persisted and replicated.
        role, mode: As reported by HELLO and INFO: "master" or "replica"; "standalone".
        router: On a cluster node, redirects requests that belong to other nodes.
        serves_locally: On a cluster node, returns whether a single-key request can be served
            without further routing checks; None on other nodes.
        extra_checks: Checks that other components run before each command; each raises CommandError
            to reject it.
        slow_seconds: The minimum duration that the slow log or the latency monitor records.
        bus_connections, bus_bytes: On a cluster node, the number of cluster bus links and the
            memory they hold.
        costs: Charges commands for their work, in a simulation that asks for it; else None.
        stopped: Set once the node has stopped for any reason. Created by `start`.
        exit_code: Set if the node exited through `die`.
    """

    title: ClassVar[str] = "Redis"
    holds_data: ClassVar[bool] = True
    bus_connections = 0
    bus_bytes = 0

    def __init__(self, config: Config, environment: Environment) -> None:
        self.config = config
        self.environment = environment
        self.clock = environment.clock
        self.loop_time: Callable[[], float] = environment.clock
        self.random = environment.random
        self.run_id = f"{self.random.getrandbits(160):040x}"
        self.role, self.mode = "master", "standalone"
        self.engine = Engine(config.databases, self.now_ms, self.random)
        # All commands by lowercase name, then the data commands in the two spellings that clients
        # use, for the session's fast path.
        self.commands = build_table(config.renamed_commands, self.handlers(), config.commands)
        self._quick = quick_commands(self.commands)
        self._quick_reads = {k: entry for k, entry in self._quick.items() if not entry.writes}
        self.entries = all_entries(self.commands)
        self.costs = meter_for(self, environment)
        self.log = Log(environment, LEVELS[config.loglevel])
        self.client_memory = ClientMemory(self)
        self.stats = Stats(self)
        self.acl = Acl(self)
        self.pubsub = PubSub()
        self.watches = Watches(self)
        self.tracking = Tracking(self)
        self.blocking = Blocking(self)
        self.slowlog = SlowLog(self)
        self.latency = LatencyMonitor(self)
        self.propagation = Propagation(self)
        self.replication = Replication(self)
        self.outbox = Outbox(self)
        self.persistence = Persistence(self)
        self.eviction = Eviction(self)
        self.limits = Limits(self)
        self.scripts = Scripts(self)
        self.migrate_sockets = MigrateSockets(self)
        self.shutdown = Shutdown(self)
        self.cron = Cron(self)
        self.tls = Tls(self)
        self.listeners = Listeners(self, lambda: Session(self))
        self.clients: dict[int, Client] = {}
        self.current: Client | None = None
        self.monitors: dict[Client, None] = {}
        self.router: Router | None = None
        self.serves_locally: Callable[[Client, list[bytes]], bool] | None = None
        self.extra_checks: list[Callable[[Client, Command, list[bytes]], None]] = []
        self.bytes_in = self.bytes_out = self.reads = self.writes = 0
        self.slow_seconds = float("inf")
        self._next_client_id = 1
        # Client pauses: reason -> (mode "all" or "write", end time on the loop's clock).
        self.pauses: dict[str, tuple[str, float]] = {}
        self._postponed: dict[Client, list[bytes]] = {}
        self.asleep = False
        self._suspend_count = 0  # `suspend` calls without a matching `resume`
        self._awake_at, self._slept = -math.inf, 0.0  # a loop's clock can be negative
        self._warned_cross_protocol = float("-inf")
        self._handles: dict[asyncio.TimerHandle, None] = {}
        self.stopping = False
        self.exit_code: int | None = None
        self.events = Events(self)
        apply_all(self)
        self.refresh()

    @classmethod
    def handlers(cls) -> Mapping[bytes, Handler]:
        """Return the command handlers by full name."""
        return ordered_handlers()

    # -- lifecycle -----------------------------------------------------------------------------

    async def start(self) -> None:
        """Listen on the configured addresses and load the data.

        Raises:
            OSError: An address cannot be bound, for example because the port is in use.
            ExitError: The data cannot be loaded, or a shutdown was requested during startup.
        """
        self.loop = asyncio.get_running_loop()
        self.loop_time = self.loop.time
        self.started = self.loop.time()
        self.stopped = asyncio.Event()
        self.suspend()
        self.tls.start()
        await self.listeners.open()
        self._log_banner()
        try:
            await self.start_up()
        except ExitError as end:
            self.die(end.code)
            raise
        self.resume()
        self.cron.start()
        self.on_ready()

    async def start_up(self) -> None:
        """Initialize the node before it serves clients.

        Raises:
            ExitError: Initialization failed, or a shutdown was requested in the meantime.
        """
        self.log.warning("Server initialized")
        self.acl.start_up()
        await self.persistence.start_up()

    def on_ready(self) -> None:
        """Finish startup once clients are being served."""
        self.replication.start()
        self.log.notice("Ready to accept connections")

    def _log_banner(self) -> None:
        """Log the mode and port, as one line or as a banner (`always-show-logo`)."""
        port = self.config.port or self.config.tls_port
        if not self.config.always_show_logo:
            self.log.notice(f"Running mode={self.mode}, port={port}.")
            return
        lines = (
            f"redislab, as Redis {VERSION}",
            f"Running in {self.mode} mode",
            f"Port: {port}",
            f"PID: {self.environment.process_id}",
        )
        for line in lines:
            self.environment.log(f"    {line}")

    async def stop(self) -> None:
        """Close the listeners and all connections gracefully, without saving."""
        self._stop_components()
        self.outbox.release()
        for client in list(self.clients.values()):
            if client.session is not None:
                client.session.transport.close()
        await unmocked.asyncio_sleep(0)
        self.stopped.set()

    def abort(self) -> None:
        """Drop all connections immediately, like a kill, without finishing replies or saving.

        Acknowledged writes are still sent to replicas: Redis sends both in one loop iteration.
        """
        self.replication.masterside.flush()
        self._stop_components()
        for client in list(self.clients.values()):
            if client.session is not None:
                client.session.transport.abort()
        self.stopped.set()

    def die(self, code: int) -> None:
        """Exit immediately, like a process calling `exit`; unsent replies are dropped."""
        if not self.stopping:
            self.exit_code = code
            self.outbox.drop()
            self.abort()

    def _stop_components(self) -> None:
        self.stopping = True
        self.persistence.abandon()
        self.scripts.slow.abandon()
        self.migrate_sockets.close()
        self.listeners.close()
        self.cron.stop()
        self.replication.stop()
        for client in list(self.clients.values()):
            self.blocking.forget(client)
        for handle in self._handles:
            handle.cancel()
        self._handles.clear()

    def call_later(self, seconds: float, call: Callable[[], None]) -> asyncio.TimerHandle:
        """Schedule a callback that is canceled on stop; if it is late, sockets are read first."""
        handle: asyncio.TimerHandle

        def run_callback() -> None:
            nonlocal handle
            self._handles.pop(handle, None)
            del handle  # avoids a reference cycle
            call()

        handle = call_later(self.loop, seconds, run_callback)
        self._handles[handle] = None
        return handle

    # -- clients -------------------------------------------------------------------------------

    def refusal_reason(self, transport: asyncio.Transport) -> str | None:
        """Count a new connection and return why it is refused, or None to accept it."""
        self.stats.connections += 1
        return self.limits.refusal_reason(transport)

    def admit(self, session: Session) -> Client:
        """Create and register the client for a new connection."""
        client = Client(self, self.next_client_id(), session)
        self.listeners.set_client_addresses(client, session.transport)
        self.clients[client.id] = client
        self.client_memory.changed[client] = None
        self.eviction.recheck()
        if self.log.level == 0:
            self.log.verbose(f"Accepted {client.address}")
        return client

    def next_client_id(self) -> int:
        """Allocate a unique client ID."""
        self._next_client_id += 1
        return self._next_client_id - 1

    def new_engine(self) -> Engine:
        """Return an empty engine, for loading a dataset alongside the current one."""
        fresh = Engine(len(self.engine.databases), self.now_ms, self.random)
        fresh.limits = self.engine.limits
        fresh.expires_by_itself = self.engine.expires_by_itself
        fresh.maxmemory_policy = self.engine.maxmemory_policy
        return fresh

    def adopt(self, other: Engine) -> None:
        """Replace the current data with the data of another engine."""
        if self.engine.on_flushed is not None:
            self.engine.on_flushed()
        other.maxmemory_policy = self.engine.maxmemory_policy  # it may have changed meanwhile
        for own_db, other_db in zip(self.engine.databases, other.databases, strict=True):
            own_db.swap(other_db)
        self.events.reattach_databases()
        self.eviction.recheck()

    def rdb_aux_fields(self) -> dict[str, object]:
        """Return the aux fields that describe this node in an RDB file."""
        return {
            "redis-ver": VERSION,
            "redis-bits": 64,
            "ctime": int(self.environment.unix_time()),
            "used-mem": self.stats.used_memory(),
        }

    def unblock_for_role_change(self, error: bytes) -> None:
        """Unblock and disconnect blocked clients with an error when the node becomes a replica."""
        for client in list(self.blocking.requests):
            waits = client.blocked is not None and not client.blocked.is_done
            if waits and not client.postponed and client is not self.scripts.slow.client:
                self.blocking.release(client, error)
                client.close_soon()
                if client.session is not None:
                    self.loop.call_soon(client.session.flush)

    def close(self, client: Client) -> None:
        """Close a client's connection immediately, discarding unsent output."""
        session = client.session
        self.forget(client)
        if session is not None:
            session.client = None
            session.transport.abort()

    def forget(self, client: Client) -> None:
        """Remove a disconnected client from all components."""
        if self.clients.pop(client.id, None) is None:
            return
        self.client_memory.forget(client)
        self.blocking.forget(client)
        self.replication.forget(client)
        self._postponed.pop(client, None)
        self.tracking.disable(client)
        self.watches.forget(client)
        self.pubsub.forget(client)
        if self.monitors.pop(client, self) is None:
            self.refresh()

    def discard(self, client: Client) -> None:
        """Discard a client's transaction."""
        transactions.discard(client)

    def refresh_clients(self) -> None:
        """Recompute which clients can use the fast path after ACL users change."""
        for client in self.clients.values():
            client.refresh()

    # -- used by commands and sessions ----------------------------------------------------------

    def now_ms(self) -> int:
        """Return the node's Unix time in milliseconds."""
        return int(self.environment.unix_time() * 1000)

    def refresh(self) -> None:
        """Recompute which commands can use the fast path."""
        writable, limited = prechecks.accepts_writes(self), self.config.maxmemory
        self.quick_commands: dict[bytes, Command] = {}
        self.bounded_commands: dict[bytes, Command] = {}
        self.eviction.recheck()
        if not prechecks.allows_fast_path(self):
            return
        if limited:
            self.bounded_commands = self._quick if writable else self._quick_reads
        else:
            self.quick_commands = self._quick if writable else self._quick_reads

    def failure_reply(
        self, entry: Command | None, failure: CommandError, args: Sequence[bytes] = ()
    ) -> bytes:
        """Count a command that failed while running and return its error reply."""
        if entry is not None:
            entry.failed += 1
        self.count_error(failure.message)
        report_if_later(self.environment, args, failure.message)
        return error(failure.message)

    def crash_reply(self, args: list[bytes], bug: Exception) -> bytes:
        """Log the traceback of an unexpected exception in a command and return an error reply."""
        for line in "".join(traceback.format_exception(bug)).splitlines():
            self.log.warning(line)
        name = args[0].decode("utf-8", "replace")
        message = f"ERR internal error in '{name}': {type(bug).__name__}"
        self.count_error(message)
        return error(message)

    def reset_statistics(self) -> None:
        """Reset the statistics, for CONFIG RESETSTAT."""
        self.stats.reset()
        for entry in self.entries:
            entry.reset()
        engine = self.engine
        engine.hits = engine.misses = engine.expired_keys = engine.lazyfreed_objects = 0
        engine.expired_stale_fraction = 0.0
        self.persistence.reset_statistics()
        self.replication.reset_statistics()
        self.bytes_in = self.bytes_out = self.reads = self.writes = 0

    def user_lines(self) -> list[bytes]:
        """Return the arguments of each `user` line for CONFIG REWRITE."""
        return [b"%b %b" % (name, self.acl.users[name].describe()) for name in self.acl.names()]

    def count_error(self, message: str) -> None:
        """Count an error reply by its code, for `INFO errorstats`."""
        self.stats.count_error(message)

    def record_slow_command(self, client: Client, args: list[bytes], seconds: float) -> None:
        """Report a slow command to the slow log and the latency monitor."""
        if client is self.scripts.slow.client:
            return  # the script is still running; its duration is recorded when it ends
        entry = client.executing
        assert entry is not None
        self.slowlog.add(client, entry, args, seconds)
        self.latency.add("fast-command" if "fast" in entry.flags else "command", seconds)

    def note_protocol_error(self, client: Client, message: str) -> None:
        """Count and log a client's protocol error."""
        self.stats.count_error("ERR " + message)
        self.limits.log_protocol_error(client, message)

    def refuse_cross_protocol(self, client: Client) -> None:
        """Disconnect a client that sent HTTP, which suggests cross-protocol scripting."""
        now = self.loop_time()
        if now - self._warned_cross_protocol > 60:
            self._warned_cross_protocol = now
            self.log.warning(_CROSS_PROTOCOL_WARNING)
        self.close(client)

    def feed_monitors(self, client: Client, entry: Command, args: list[bytes]) -> None:
        """Send an executed command to the MONITOR clients."""
        if entry.flags.isdisjoint({"skip_monitor", "admin"}):
            feed(self, client, redact(entry, args))

    def check_query(self, session: Session) -> None:
        """Enforce the query buffer limit."""
        self.limits.check_query(session)

    def check_output(self, session: Session) -> None:
        """Enforce the output buffer limits."""
        self.limits.check_output(session)

    # -- propagation ------------ ---------------------------------------------------------------

    def propagate(self, client: Client, entry: Command, args: list[bytes]) -> None:
        """Propagate an executed command's changes to the replicas and the AOF."""
        self.propagation.command(client, args)
        client.write_offset = self.replication.history.offset

    def force_propagation(self) -> None:
        """Propagate the current command even though it changes no data, as for PUBLISH."""
        self.propagation.forced = True

    def begin_transaction(self) -> None:
        """Start a group of commands that are propagated atomically."""
        self.propagation.depth += 1

    def end_transaction(self) -> None:
        """End the atomic group and flush it."""
        self.propagation.depth -= 1
        self.propagation.flush()

    # -- pauses and sleep ------------------------------------------------------------------------

    def pause(self, seconds: float, mode: str, reason: str = "client") -> None:
        """Pause clients; two pauses for the same reason merge into the longer and stricter one."""
        ends = self.loop_time() + seconds
        before = self.pauses.get(reason)
        if before is not None:
            mode = "all" if "all" in {mode, before[0]} else mode
            ends = max(ends, before[1])
        self.pauses[reason] = mode, ends
        self.replication.update_engine_flags()
        if ends < math.inf:
            self.call_later(ends - self.loop_time(), self._check_pauses)

    def unpause(self, reason: str = "client") -> None:
        """End a pause."""
        if self.pauses.pop(reason, None) is not None:
            self.replication.update_engine_flags()
            self._resume_postponed()

    def pause_mode(self) -> str:
        """Return the current pause mode: "all", "write", or "" if not paused."""
        if not self.pauses:
            return ""
        self._check_pauses()
        modes = [mode for mode, _ in self.pauses.values()]
        return "all" if "all" in modes else "".join(modes[:1])

    def _check_pauses(self) -> None:
        """End the client pauses that have expired, and resume the postponed commands."""
        now = self.loop_time()
        expired = [reason for reason, (_, ends) in self.pauses.items() if ends <= now]
        for reason in expired:
            del self.pauses[reason]
        if expired:
            self.replication.update_engine_flags()
            self._resume_postponed()

    def sleep(self, seconds: float) -> None:
        """Stop serving clients for a while, as DEBUG SLEEP does, without blocking the loop."""
        self._awake_at = max(self._awake_at, self.loop_time() + seconds)
        self._slept += seconds
        self.asleep = True
        self.refresh()
        self.call_later(seconds, self._end_sleep)

    def _end_sleep(self) -> None:
        """Wake the node when the sleep timer fires; set the timer again if it was early."""
        # uvloop rounds to milliseconds, so its timers may be early. Read the clock before `_wake`
        # does: if the sleep ended in between the other way around, nothing would wake the node.
        rest = self._awake_at - self.loop_time()
        self._wake()
        if self.asleep and rest > 0:
            self.call_later(max(rest, 0.001), self._end_sleep)

    def sleep_remaining(self) -> float:
        """Return the seconds until a sleeping node wakes, or 0 if it is awake."""
        return max(self._awake_at - self.loop_time(), 1e-6) if self.asleep else 0.0

    def take_sleep(self) -> float:
        """Return and reset the seconds that the current command has slept."""
        slept, self._slept = self._slept, 0.0
        return slept

    def suspend(self) -> None:
        """Stop serving clients until `resume` is called; calls nest."""
        self._suspend_count += 1
        self.asleep = True
        self.refresh()

    def resume(self) -> None:
        """Undo one call to `suspend`."""
        self._suspend_count -= 1
        self._wake()

    def _wake(self) -> None:
        """Resume serving clients, unless the node is still suspended or sleeping."""
        if not self._suspend_count and self.loop_time() + 1e-9 >= self._awake_at:
            self.asleep = False
            self.blocking.serve_ready()
            self._resume_postponed()

    def postpone(self, client: Client, args: list[bytes]) -> Reply:
        """Defer a command until the pause or sleep ends."""
        client.postponed = True
        self._postponed[client] = args
        return Block((), 0, lambda _c, _key: None, b"")

    def _resume_postponed(self) -> None:
        self.refresh()
        postponed, self._postponed = self._postponed, {}
        for client, args in postponed.items():
            self.blocking.forget(client)
            client.postponed = False
            if client.session is not None:
                client.session.pending.insert(0, args)
                self.loop.call_soon(client.session.resume)
        self.replication.resume()
