"""Graceful shutdown, requested by SHUTDOWN or a signal.

First writes are paused while the replicas catch up (`shutdown-timeout`). Then the AOF is synced,
and an RDB file is saved if there are save points. If that fails, the node keeps running. Follows
`shutdownCommand` in `src/db.c`, and `prepareForShutdown` and `finishShutdown` in `src/server.c` of
Redis 7.0.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterable
from functools import partial
from typing import TYPE_CHECKING

from redislab import unmocked
from redislab.engine.errors import CommandError, syntax_error
from redislab.engine.table import Block, Reply, command
from redislab.server.persistence.appendfile import State
from redislab.server.persistence.disk import error_text, remove
from redislab.server.replication.replica import Replica
from redislab.server.system import ignore_signals, on_signals
from redislab.wire.resp import OK, error

if TYPE_CHECKING:
    from redislab.server.clients.client import Client
    from redislab.server.node import Node

_OPTIONS = frozenset({"nosave", "save", "now", "force", "abort"})
_DENY_BLOCKING_ERROR = "ERR SHUTDOWN without NOW or ABORT isn't allowed for DENY BLOCKING client"
_SHUTDOWN_FAILED_ERROR = "ERR Errors trying to SHUTDOWN. Check logs."
_PAUSE_REASON = "shutdown"
_SIGNALS = ("SIGTERM", "SIGINT")
_POLL_INTERVAL_S = 0.01  # between checks of the replicas' offsets
# The duration of a write pause that lasts until it is lifted explicitly.
_FOREVER_S = 1e9


@command("shutdown")
def shutdown(c: Client, args: list[bytes]) -> Reply:
    """SHUTDOWN [NOSAVE | SAVE] [NOW] [FORCE] [ABORT]: a successful shutdown sends no reply."""
    words = {word.lower().decode("latin-1") for word in args[1:]}
    if not words <= _OPTIONS or {"nosave", "save"} <= words:
        raise syntax_error()
    if "abort" in words:
        if len(words) > 1:
            raise syntax_error()
        if not c.node.shutdown.abort():
            raise CommandError("ERR No shutdown in progress.")
        return OK
    if c.deny_blocking and "now" not in words:
        raise CommandError(_DENY_BLOCKING_ERROR)
    slow = c.node.scripts.slow
    if slow.client is not None and "nosave" not in words:
        raise CommandError(slow.busy_message())
    return c.node.shutdown.request(c, words)


class Shutdown:
    """The shutdown procedure of one node.

    Attributes:
        by_signal: Whether a signal requested the shutdown.
        exit_hooks: Callbacks that run just before the final log line.
    """

    def __init__(self, node: Node) -> None:
        self.node = node
        self.by_signal = False
        self.exit_hooks: list[Callable[[], None]] = []
        self._task: asyncio.Task[None] | None = None
        self._signalled: list[str] | None = None  # the options of a pending signal
        self._waiting: dict[Client, Block] = {}
        self._deadline: float | None = None  # loop time; set while waiting for replicas

    @property
    def milliseconds_left(self) -> int | None:
        """The time left to wait for replicas, or None if not waiting."""
        if self._deadline is None:
            return None
        return max(int((self._deadline - self.node.loop_time()) * 1000), 0)

    def request(self, client: Client, options: Iterable[str]) -> Reply:
        """Start a shutdown and block the client, which gets a reply only if it fails."""
        block = Block((), 0, lambda _c, _key: None, b"")
        self._waiting[client] = block
        self.begin(options)
        return block

    def begin(self, options: Iterable[str]) -> None:
        """Start the shutdown.

        Args:
            options: SHUTDOWN options: "save", "nosave", "now", "force".
        """
        if self._task is None:
            self._task = self.node.loop.create_task(self._run(frozenset(options)))

    def begin_soon(self, options: list[str]) -> None:
        """Schedule a shutdown for the next cron run, after a signal."""
        self.by_signal = True
        self._signalled = options
        if self.node.persistence.loading.running:
            self.cron()  # the cron does not run during loading

    def cron(self) -> None:
        """Start the shutdown if a signal requested one."""
        if self._signalled is not None:
            options, self._signalled = self._signalled, None
            self.begin(options)

    def abort(self) -> bool:
        """Abort a pending shutdown; return whether that was possible."""
        if self._task is not None and self._deadline is not None:
            self._task.cancel()
        elif self._signalled is None:
            return False
        self._cancel()
        self.node.log.notice("Shutdown manually aborted.")
        return True

    def _cancel(self) -> None:
        """Cancel the shutdown: fail the waiting clients and unpause writes."""
        self._task = self._deadline = self._signalled = None
        self.by_signal = False
        waiting, self._waiting = self._waiting, {}
        for client, block in waiting.items():
            if client.blocked is block:
                self.node.count_error(_SHUTDOWN_FAILED_ERROR)
                self.node.blocking.release(client, error(_SHUTDOWN_FAILED_ERROR))
        self.node.unpause(_PAUSE_REASON)

    async def _run(self, options: frozenset[str]) -> None:
        """Wait for lagging replicas, persist the data and exit; cancel if persisting fails."""
        node = self.node
        if node.persistence.loading.running or not node.holds_data:
            options = (options - {"save"}) | {"nosave"}  # the dataset is incomplete or absent
        node.log.warning("User requested shutdown...")
        if "now" not in options and node.config.shutdown_timeout and self._lagging():
            await self._wait_for_replicas()
        self._deadline = None
        self._log_replica_status()
        node.suspend()
        try:
            ended = await self._finish(options)
        finally:
            node.resume()
        if not ended:
            node.log.warning(
                "Errors trying to shut down the server. Check the logs for more information."
            )
            self._cancel()
            return
        for call in self.exit_hooks:
            call()
        node.log.warning(f"{node.title} is now ready to exit, bye bye...")
        await node.stop()

    # -- replicas ----------------------------------------------------------------------------------

    def _lagging(self) -> list[Replica]:
        """Return the replicas that have not acknowledged the current offset."""
        replication = self.node.replication
        offset = replication.history.offset
        return [each for each in replication.masterside.replicas.values() if each.acked != offset]

    async def _wait_for_replicas(self) -> None:
        node = self.node
        if not node.pause_mode():
            node.replication.masterside.request_acks()
        node.pause(_FOREVER_S, "write", _PAUSE_REASON)
        node.log.notice("Waiting for replicas before shutting down.")
        self._deadline = node.loop_time() + node.config.shutdown_timeout
        while self._lagging() and node.loop_time() < self._deadline:
            await unmocked.asyncio_sleep(_POLL_INTERVAL_S)

    def _log_replica_status(self) -> None:
        node, lagging = self.node, self._lagging()
        offset = node.replication.history.offset
        for replica in lagging:
            lag = replica.lag(node.loop_time())
            node.log.warning(
                f"Lagging replica {replica.address} reported offset {offset - replica.acked} "
                f"behind master, lag={lag}, state={replica.info_state}."
            )
        count = len(node.replication.masterside.replicas)
        if count:
            node.log.notice(
                f"{count - len(lagging)} of {count} replicas are in sync when shutting down."
            )

    # -- files -------------------------------------------------------------------------------------

    async def _finish(self, options: frozenset[str]) -> bool:
        """Persist the data; return whether the node may exit."""
        node, persistence = self.node, self.node.persistence
        log, force = node.log, "force" in options
        if persistence.saving.running:
            log.warning("There is a child saving an .rdb. Killing it!")
            persistence.saving.cancel(log=False)
        if persistence.rewriting.running:
            if persistence.aof.state is State.WAITS_FOR_REWRITE:
                if not force:
                    log.warning("Writing initial AOF, can't exit.")
                    return False
                log.warning("Writing initial AOF. Exit anyway.")
            log.warning("There is a child rewriting the AOF. Killing it!")
            persistence.rewriting.cancel()
        if persistence.aof.state is not State.OFF:
            log.notice("Calling fsync() on the AOF file.")
            await self._sync_append_only_file()
        if "save" in options or (node.config.save and "nosave" not in options):
            log.notice("Saving the final RDB snapshot before exiting.")
            if not await persistence.saving.save():
                if not force:
                    log.warning("Error trying to save the DB, can't exit.")
                    return False
                log.warning("Error trying to save the DB. Exit anyway.")
        return True

    async def _sync_append_only_file(self) -> None:
        aof = self.node.persistence.aof
        await self.node.persistence.rewriting.wait_for_manifest()
        aof.flush(force=True)
        if aof.file is None:
            return
        try:
            await aof.file.sync()
        except OSError as failure:
            self.node.log.warning(f"Fail to fsync the AOF file: {error_text(failure)}.")


class Signals:
    """Signal handlers that shut down on SIGTERM or SIGINT; a second SIGINT exits immediately.

    As in Redis, SIGHUP is ignored, so the process outlives its terminal.
    """

    def __init__(self, node: Node, loop: asyncio.AbstractEventLoop) -> None:
        self.node = node
        self.loop = loop

    def listen(self) -> None:
        """Install the signal handlers."""
        ignore_signals("SIGHUP")
        on_signals(self.loop, {name: partial(self._on_signal, name) for name in _SIGNALS})

    def _on_signal(self, name: str) -> None:
        node, node_shutdown = self.node, self.node.shutdown
        if node_shutdown.by_signal and name == "SIGINT":
            self._log("You insist... exiting now.")
            remove(
                node.environment.disk,
                node.config.absolute(node.persistence.saving.temporary_name),
            )
            node.die(1)
            return
        if node.persistence.loading.running:
            self._log("Received shutdown signal during loading, scheduling shutdown.")
        else:
            self._log(f"Received {name} scheduling shutdown...")
        config = node.config
        options = config.shutdown_on_sigint if name == "SIGINT" else config.shutdown_on_sigterm
        node_shutdown.begin_soon(options.split())

    def _log(self, message: str) -> None:
        """Log a line in the format of Redis's signal handlers (`serverLogFromHandler`)."""
        environment = self.node.environment
        environment.log(
            f"{environment.process_id}:signal-handler ({int(environment.unix_time())}) {message}"
        )
