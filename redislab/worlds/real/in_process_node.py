"""A redislab server that runs on a background thread of this process, as in the `live` world.

A node is not a process here. Killing it drops its connections, timers and tasks. Pausing it stops
its timers and reads, while the kernel keeps accepting connections and data for it; a coroutine in
progress continues until its next await.
"""

from __future__ import annotations

import asyncio
import os
import time
from collections.abc import Sequence
from functools import partial
from random import Random
from typing import TYPE_CHECKING, cast

from redislab import unmocked
from redislab.wire.rdb import lzf
from redislab.worlds.base import LogLine, NodeHandle, NodeSpec
from redislab.worlds.nodes import (
    Directives,
    LogLines,
    NodeFactory,
    Reloadable,
    Runnable,
    pool_config,
    start,
)
from redislab.worlds.real.loop_thread import Owner
from redislab.worlds.real.node import RealNode
from redislab.worlds.real.running_clock import RunningClock
from redislab.worlds.real.world import RealWorld
from redislab.worlds.time_travel import true_time

if TYPE_CHECKING:
    from redislab.ring.proxy import ProxyConfig
    from redislab.server import Environment
    from redislab.server.environment import ChildProcess
    from redislab.server.files import FileSystem
    from redislab.worlds.real.routes import NodeSite


class InProcessNode(RealNode):
    """A redislab node that runs on the background thread."""

    def __init__(
        self,
        world: RealWorld,
        spec: NodeSpec,
        handle: NodeHandle,
        site: NodeSite,
        make_node: NodeFactory,
    ) -> None:
        super().__init__(world, spec, handle, site)
        self.owner = Owner(handle.name)
        self._make_node = make_node
        self._instance: Runnable | None = None
        self._files: FileSystem | None = None
        self._log = LogLines()
        self._clock = RunningClock()

    def launch(self, *, until_loaded: bool = True) -> None:
        """Start the node on the loop, with a new `Owner`."""
        self.owner, self._clock = Owner(self.handle.name), RunningClock()
        background = self.world.background()
        try:
            background.call(self._start_instance(self.owner, until_loaded), self.owner)
        except BaseException:
            background.run_callback(self.owner.kill)
            raise

    def kill(self) -> None:
        """Drop the node's connections, timers and tasks immediately."""
        self.world.background().call(self._kill())

    def pause(self) -> None:
        """Stop the node's timers and reads."""
        self.world.background().run_callback(partial(self._set_paused, is_paused=True))

    def resume(self) -> None:
        """Resume the node's timers and reads."""
        self.world.background().run_callback(partial(self._set_paused, is_paused=False))

    def reload(self) -> bool:
        """Reload the proxy's configuration immediately, or on resume if it is paused."""
        proxy, owner = cast("Reloadable", self._instance), self.owner
        background = self.world.background()

        def current_config() -> ProxyConfig:
            return pool_config(self.spec, self.site.private_address, self.handle.port)

        if self.state == "running":
            return background.call(proxy.reload(current_config()), owner)

        def start_reload() -> None:
            # Use the configuration current at resume time, since pending signals coalesce.
            owner.tasks.add(asyncio.get_running_loop().create_task(proxy.reload(current_config())))

        background.run_callback(lambda: owner.context().run(owner.fire, start_reload))
        return True

    def log(self) -> str:
        """Return the log text across all restarts."""
        return self._log.text()

    def log_lines(self) -> list[LogLine]:
        """Return the log lines across all restarts."""
        return self._log.lines(0)

    def directives(self) -> Directives:
        """Return the directives without `bind-source-addr`, which the loop handles instead."""
        config = super().directives()
        config.pop("bind-source-addr", None)
        return config

    def _set_paused(self, *, is_paused: bool) -> None:
        self._clock.set_paused(is_paused=is_paused)
        (self.owner.pause if is_paused else self.owner.resume)()

    async def _start_instance(self, owner: Owner, until_loaded: bool) -> None:
        running = self._make_node(str(self.configure()), self._environment(owner))
        await start(running, self.handle.name, self._log, until_loaded=until_loaded)
        self._instance = running
        stopped = getattr(running, "stopped", None)
        if stopped is not None:
            watch = asyncio.get_running_loop().create_task(self._watch_for_exit(owner, stopped))
            owner.tasks.add(watch)

    async def _watch_for_exit(self, owner: Owner, stopped: asyncio.Event) -> None:
        """Detect when the node stops on its own, as after SHUTDOWN."""
        await stopped.wait()
        if self.owner is owner and not owner.is_dead:
            self._instance = None
            self.mark_stopped()

    async def _kill(self) -> None:
        if self._files is not None:
            self._files.detach()
        running, self._instance = self._instance, None
        if running is not None:
            self.owner.context().run(running.abort)
        self.owner.kill()
        # Closing sockets takes one loop iteration, and a restart needs the port to be free.
        await unmocked.asyncio_sleep(0)

    def _environment(self, owner: Owner) -> Environment:
        """Build the node's `Environment`: its access to files, the log and child processes."""
        from redislab.server import Environment
        from redislab.server.main import file_system, start_program
        from redislab.server.system import cpu_time, rss
        from redislab.server.tls import make_contexts

        world, name = self.world, self.handle.name
        self._files = file_system(lambda: world.workspace.ensure_directory(name))
        self._files.free_bytes = self.free_bytes

        def log(line: str) -> None:
            if not owner.is_dead:
                self._log.append(world.now, line)

        def start_child_process(
            path: str, arguments: Sequence[str], directory: str
        ) -> ChildProcess:
            known = path in world.provided.calls
            return (world.provided.start if known else start_program)(path, arguments, directory)

        return Environment(
            name=name,
            random=Random(f"{name}/{self.runs}/{world.seed}"),
            unix_time=self._clock if self.spec.program == "sentinel" else true_time,
            clock=time.perf_counter,
            log=log,
            process_id=os.getpid(),
            cpu_time=cpu_time,
            rss=rss,
            disk=self._files,
            directory=str(world.workspace.path / name),
            start_program=start_child_process,
            programs=world.provided.calls,
            compress=lzf.compress,
            make_tls=make_contexts,
            on_later_command=world.note_later_command,
        )
